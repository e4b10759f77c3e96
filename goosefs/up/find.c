/* Which processes belong to a data set. Each runs as `PROGRAM --properties
 * DIR/run/NAME.HASH.properties`, so its command line says all: whose it is, its name, and whether
 * it has the configuration wanted now. Nothing has to be written down when a process starts, and
 * nothing can be missing after a crash. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/file.h>
#include <gfs/base/str.h>
#include <gfs/mounter/launch_proto.h>

#include "up_priv.h"

#define SUFFIX      ".properties"
#define CMDLINE_MAX 16384

const char *gfsi_up_program(enum gfsi_up_role role)
{
    static const char *const names[GFSI_UP_ROLES] = {"fuse-keeper", "goosefs-fuse",
                                                     "goosefs-worker", "goosefs-master"};

    return names[role];
}

void gfsi_up_processes_fini(struct gfsi_up_processes *list)
{
    for (size_t i = 0; i < list->n; i++) {
        if (list->items[i].pidfd >= 0) {
            close(list->items[i].pidfd);
        }
    }

    free(list->items);
    *list = (struct gfsi_up_processes){0};
}

static int add(struct gfsi_up_processes *list, const struct gfsi_up_process *process)
{
    struct gfsi_up_process *grown =
        reallocarray(list->items, list->n + 1, sizeof(struct gfsi_up_process));

    if (grown == NULL) {
        return GFS_ENOMEM;
    }

    list->items = grown;
    list->items[list->n++] = *process;
    return 0;
}

/* Names of pods are RUNTIME-ROLE-SUFFIX, and a runtime may be called anything. */
static enum gfsi_up_role role_of(const char *name)
{
    static const enum gfsi_up_role roles[GFS_ROLES] = {GFSI_UP_MASTER, GFSI_UP_WORKER,
                                                       GFSI_UP_CLIENT};

    for (int role = 0; role < GFS_ROLES; role++) {
        const char *word = gfs_role_name((enum gfs_role)role);
        const char *suffix = strrchr(name, '-');
        const size_t len = strlen(word);

        if (suffix != NULL && suffix - name > (ptrdiff_t)len &&
            suffix[-(ptrdiff_t)len - 1] == '-' && strncmp(suffix - len, word, len) == 0) {
            return roles[role];
        }
    }

    return GFSI_UP_KEEPER;
}

bool gfsi_up_parse_file(const char *file, struct gfsi_up_process *out)
{
    const char *dot = strchr(file, '.');
    char *end = NULL;

    if (dot == NULL || dot == file || dot - file >= GFSI_UP_NAME_MAX) {
        return false;
    }

    uint64_t hash = strtoull(dot + 1, &end, 16);

    if (end - dot != 17 || strcmp(end, SUFFIX) != 0) {
        return false;
    }

    snprintf(out->name, sizeof(out->name), "%.*s", (int)(dot - file), file);
    out->hash = hash;
    out->role = role_of(out->name);
    return true;
}

void gfsi_up_file(const char *dir, const struct gfsi_up_process *process,
                  char out[GFSI_UP_PATH_MAX])
{
    gfsi_up_path(out, "%s/run/%s.%016" PRIx64 SUFFIX, dir, process->name, process->hash);
}

bool gfsi_up_recognise(const char *cmdline, size_t len, const char *dir,
                       struct gfsi_up_process *out)
{
    const char *slash = strrchr(cmdline, '/');
    const char *program = slash != NULL ? slash + 1 : cmdline;
    size_t dir_len = strlen(dir);
    int role = 0;

    while (role < GFSI_UP_ROLES && strcmp(program, gfsi_up_program(role)) != 0) {
        role++;
    }
    for (size_t at = strlen(cmdline) + 1; role < GFSI_UP_ROLES && at < len;
         at += strlen(cmdline + at) + 1) {
        const char *arg = cmdline + at;

        if (strncmp(arg, dir, dir_len) == 0 && gfs_str_has_prefix(arg + dir_len, "/run/") &&
            gfsi_up_parse_file(arg + dir_len + strlen("/run/"), out)) {
            out->role = (enum gfsi_up_role)role;
            return true;
        }
    }

    return false;
}

/* Only root and clients count: any user can start a process with this command line. */
static bool read_cmdline(pid_t pid, struct gfs_buf *out)
{
    char path[64];
    struct stat st;

    snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
    gfs_buf_clear(out);
    return stat(path, &st) == 0 && (st.st_uid == 0 || st.st_uid == GFS_LAUNCH_ID) &&
           gfs_file_read(path, out, NULL) == 0 && out->len > 0;
}

/* Field 22 of /proc/PID/stat: its start, in ticks after boot. */
int64_t gfsi_up_uptime(pid_t pid)
{
    struct gfs_buf text gfs_auto_buf;
    struct timespec boot = {0};
    char path[64];

    gfs_buf_init(&text, 4096);
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (gfs_file_read(path, &text, NULL) < 0) {
        return 0;
    }

    /* The command's name, field 2, may hold anything; the last ')' ends it. */
    const char *at = strrchr(gfs_buf_str(&text), ')');

    for (int field = 2; at != NULL && field < 22; field++) {
        at = strchr(at + 1, ' ');
    }

    clock_gettime(CLOCK_BOOTTIME, &boot);
    return at != NULL ? boot.tv_sec - strtoll(at + 1, NULL, 10) / sysconf(_SC_CLK_TCK) : 0;
}

/* The descriptor first, then the command line once more: from then on the number cannot change
 * hands. A process that our servers fork has their command line until it runs its own program; only
 * the servers lead sessions. */
static bool look(pid_t pid, const char *dir, struct gfs_buf *cmdline, struct gfsi_up_process *out)
{
    if (!read_cmdline(pid, cmdline) || !gfsi_up_recognise(cmdline->data, cmdline->len, dir, out) ||
        (out->role != GFSI_UP_CLIENT && getsid(pid) != pid)) {
        return false;
    }

    int fd gfs_auto_fd = (int)syscall(SYS_pidfd_open, pid, 0);

    if (fd < 0 || !read_cmdline(pid, cmdline) ||
        !gfsi_up_recognise(cmdline->data, cmdline->len, dir, out)) {
        return false;
    }

    out->pid = pid;
    out->up_s = gfsi_up_uptime(pid);
    out->pidfd = GFS_TAKE_FD(fd);
    return true;
}

int gfsi_up_find(const char *dir, struct gfsi_up_processes *out, struct gfs_err *err)
{
    DIR *proc gfs_auto_dir = opendir("/proc");
    struct gfs_buf cmdline gfs_auto_buf;
    int rc = 0;

    *out = (struct gfsi_up_processes){0};
    gfs_buf_init(&cmdline, CMDLINE_MAX);
    if (proc == NULL) {
        return gfs_err_set(err, GFS_EIO, "cannot read /proc: is it mounted?");
    }

    for (struct dirent *e = NULL; rc == 0 && (e = readdir(proc)) != NULL;) {
        struct gfsi_up_process process = {.pidfd = -1};
        int64_t pid = 0;

        if (gfs_parse_i64(e->d_name, 2, INT32_MAX, &pid) == 0 &&
            look((pid_t)pid, dir, &cmdline, &process)) {
            rc = add(out, &process);
        }
    }
    if (rc < 0) {
        gfsi_up_processes_fini(out);
    }

    return rc;
}

static int by_name(const void *a, const void *b)
{
    const struct gfsi_up_process *pa = a;
    const struct gfsi_up_process *pb = b;

    return strcmp(pa->name, pb->name);
}

int gfsi_up_list(const char *dir, struct gfsi_up_processes *out, struct gfs_err *err)
{
    struct gfsi_up_processes running gfsi_auto_up_processes = {0};
    char path[GFSI_UP_PATH_MAX];
    int rc = gfsi_up_find(dir, &running, err);

    *out = (struct gfsi_up_processes){0};
    gfsi_up_path(path, "%s/run", dir);

    DIR *files gfs_auto_dir = opendir(path);

    for (struct dirent *e = NULL;
         rc == 0 && files != NULL && (errno = 0, e = readdir(files)) != NULL;) {
        struct gfsi_up_process process = {.pidfd = -1};

        if (!gfsi_up_parse_file(e->d_name, &process)) {
            continue;
        }
        for (size_t i = 0; i < running.n; i++) {
            if (strcmp(running.items[i].name, process.name) == 0) {
                process = running.items[i];
                running.items[i].pidfd = -1; /* moved */
            }
        }
        rc = add(out, &process);
    }
    /* A worker that is missing from the list would lose its cache without a check. */
    if (rc == 0 && errno != 0 && errno != ENOENT && errno != ENOTDIR) {
        rc = gfs_err_set_errno(err, errno, "cannot list %s", path);
    }
    if (rc < 0) {
        gfsi_up_processes_fini(out);
        return rc;
    }

    if (out->n > 0) {
        qsort(out->items, out->n, sizeof(*out->items), by_name);
    }

    return 0;
}
