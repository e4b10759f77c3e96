/* fsadmin collectInfo: one archive with what a report of a bug needs. It is to be sent to others, so each text goes through
 * gfsi_cli_conceal(), also those that have no secrets by their nature. */
#include "collect_priv.h"

#include <fcntl.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/str.h>
#include <gfs/up/up.h>

#define LOG_MAX  ((size_t)4 << 20) /* the end of each log */
#define LOGS_MAX 64

/* Masters that don't answer are asked for so long by each command: the archive is wanted most when they don't. */
#define PATIENCE "-Dgoosefs.user.rpc.retry.max.duration=5s"

struct collect {
    struct gfs_command *cmd;
    struct gfsi_cli_secrets secrets;
    struct gfsi_cli_archive archive;
    size_t n_logs;
};

static void show_progress(const struct collect *c, const char *name)
{
    FILE *err = gfsi_cli_raw_err(c->cmd);

    if (gfsi_cli_is_terminal(err)) {
        fprintf(err, "\r%-40.40s\r", GFS_LINE(name));
        fflush(err);
    }
}

/* Takes the text out of the hands of its owner for a moment: it is changed. */
static void add(struct collect *c, const char *name, char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        text[i] = text[i] == '\0' ? '?' : text[i];
    }
    gfsi_cli_conceal(&c->secrets, text);
    gfsi_cli_archive_add(&c->archive, name, text, len);
    show_progress(c, name);
}

/* ---- what other commands say ----------------------------------------------------------------- */

static void add_command(struct collect *c, const char *name, const char *const *words)
{
    char *text gfs_auto_free = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);

    if (out == NULL) {
        return;
    }

    const int code = gfsi_cli_run_words(c->cmd, words, out);

    fprintf(out, "(exit code %d)\n", code);
    if (fclose(out) == 0) {
        add(c, name, text, len);
    }
}

static void add_commands(struct collect *c)
{
    static const struct {
        const char *name;
        const char *words[6];
    } commands[] = {
        {"version.txt", {"version"}},
        {"configuration.txt", {"getConf"}},
        {"doctor.txt", {PATIENCE, "fsadmin", "doctor"}},
        {"masters.txt", {PATIENCE, "fs", "masterInfo"}},
        {"quorum.txt", {PATIENCE, "fsadmin", "journal", "quorum", "info"}},
        {"report.txt", {PATIENCE, "fsadmin", "report"}},
        {"workers.txt", {PATIENCE, "fsadmin", "report", "capacity"}},
        {"metrics.txt", {PATIENCE, "fsadmin", "report", "metrics"}},
        {"mounts.txt", {PATIENCE, "fs", "mount"}},
        {"loads.txt", {PATIENCE, "fs", "load", "--list"}},
    };
    const char *const ps[] = {"ps", "--state-dir", gfs_cfg_str(c->cmd->cfg, "state-dir"), NULL};

    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        add_command(c, commands[i].name, commands[i].words);
    }
    add_command(c, "up.txt", ps);
}

/* ---- this machine ---------------------------------------------------------------------------- */

/* At most `max` bytes from the end. */
static void add_file(struct collect *c, const char *name, const char *path, size_t max)
{
    char *text gfs_auto_free = malloc(max + 1);
    int fd gfs_auto_fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    const off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;
    size_t len = 0;
    ssize_t n = 0;

    if (fd < 0 || text == NULL) {
        return;
    }
    lseek(fd, size > (off_t)max ? size - (off_t)max : 0, SEEK_SET);
    while (len < max && (n = read(fd, text + len, max - len)) > 0) {
        len += (size_t)n;
    }
    text[len] = '\0';
    /* A line that begins in the middle may be the end of a secret. */
    char *begin = size > (off_t)max ? text + strcspn(text, "\n") : text;
    add(c, name, begin, len - (size_t)(begin - text));
}

/* Space of local disks. Others are left out: the question to a server that is gone has no end. */
static void print_disks(FILE *out)
{
    FILE *mounts = setmntent("/proc/self/mounts", "r");
    struct mntent *m = NULL;
    struct statvfs st;

    while (mounts != NULL && (m = getmntent(mounts)) != NULL) {
        char size[32], left[32];

        if ((gfs_str_has_prefix(m->mnt_fsname, "/dev/") || strcmp(m->mnt_type, "tmpfs") == 0 ||
             strcmp(m->mnt_type, "overlay") == 0) &&
            statvfs(m->mnt_dir, &st) == 0 && st.f_blocks > 0) {
            fprintf(out, "%-10s %10s of %10s free, %lu of %lu inodes free, %s\n", m->mnt_type,
                    gfs_format_size((uint64_t)st.f_bavail * st.f_frsize, left, sizeof(left)),
                    gfs_format_size((uint64_t)st.f_blocks * st.f_frsize, size, sizeof(size)),
                    (unsigned long)st.f_favail, (unsigned long)st.f_files, m->mnt_dir);
        }
    }
    if (mounts != NULL) {
        endmntent(mounts);
    }
}

static void add_machine(struct collect *c)
{
    static const char *const files[][2] = {
        {"machine/system.txt", "/etc/os-release"},   {"machine/memory.txt", "/proc/meminfo"},
        {"machine/load.txt", "/proc/loadavg"},       {"machine/mounts.txt", "/proc/self/mountinfo"},
        {"machine/limits.txt", "/proc/self/limits"},
    };
    char *text gfs_auto_free = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);
    struct utsname u;

    if (out != NULL && uname(&u) == 0) {
        fprintf(out, "%s %s %s %s\n%ld processors\n\n", u.sysname, u.release, u.version, u.machine,
                sysconf(_SC_NPROCESSORS_ONLN));
        print_disks(out);
    }
    if (out != NULL && fclose(out) == 0) {
        add(c, "machine/kernel-and-disks.txt", text, len);
    }
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        add_file(c, files[i][0], files[i][1], LOG_MAX);
    }
}

/* ---- goosefs up ------------------------------------------------------------------------------ */

static int learn_secrets(void *arg, const char *data_set, const char *path)
{
    struct collect *c = arg;
    struct gfs_props *props = gfs_props_new();

    (void)data_set;
    if (props != NULL && gfs_props_load(props, path, NULL) == 0) {
        for (size_t i = 0; i < gfs_props_count(props); i++) {
            const char *key, *value;

            gfs_props_at(props, i, &key, &value);
            gfsi_cli_secrets_add(&c->secrets, key, value);
        }
    }
    gfs_props_free(props);
    return 0;
}

static int add_log(void *arg, const char *data_set, const char *path)
{
    struct collect *c = arg;
    char name[80];

    snprintf(name, sizeof(name), "logs/%.30s/%.40s", data_set, strrchr(path, '/') + 1);
    add_file(c, name, path, LOG_MAX);
    return ++c->n_logs == LOGS_MAX;
}

/* ---- all of it ------------------------------------------------------------------------------- */

static void find_secrets(struct collect *c, const char *state_dir)
{
    const struct gfs_props *file = gfs_cfg_file(c->cmd->cfg);

    for (size_t i = 0; i < gfs_props_count(file); i++) {
        const char *key, *value;

        gfs_props_at(file, i, &key, &value);
        gfsi_cli_secrets_add(&c->secrets, key, value);
        gfsi_cli_secrets_add(&c->secrets, key, gfs_cfg_property(c->cmd->cfg, key));
    }
    gfs_up_each_file(state_dir, GFS_UP_CONFIGURATIONS, learn_secrets, c, NULL);
}

static void fill(struct collect *c)
{
    const char *state_dir = gfs_cfg_str(c->cmd->cfg, "state-dir");

    find_secrets(c, state_dir);
    add_commands(c);
    add_machine(c);
    gfs_up_each_file(state_dir, GFS_UP_LOGS, add_log, c, NULL);
    gfsi_cli_secrets_fini(&c->secrets);
    show_progress(c, "");
}

int gfsi_cli_run_collect(struct gfs_command *cmd)
{
    struct collect c = {.cmd = cmd};
    struct gfsi_cli_new_file file;
    char top[64];
    int rc = gfsi_cli_new_file_open(cmd, "report", ".tar.gz", &file);

    if (rc == 0) {
        snprintf(top, sizeof(top), "%.*s", (int)strcspn(file.name, "."), file.name);
        rc = gfsi_cli_archive_open(&c.archive, fcntl(file.fd, F_DUPFD_CLOEXEC, 0), top);
    }
    if (rc == 0) {
        fill(&c);
        rc = gfsi_cli_archive_close(&c.archive);
        rc = rc < 0 ? gfs_err_set(&cmd->error, rc, "cannot write %.200s", file.name)
                    : gfsi_cli_new_file_keep(cmd, &file);
    }
    if (rc == 0) {
        fprintf(cmd->out,
                "Wrote %s%s%s. Secrets were taken out; look through it before you send it.\n",
                file.dir, gfsi_cli_new_file_slash(&file), file.name);
    }
    gfsi_cli_new_file_close(&file);
    return rc;
}
