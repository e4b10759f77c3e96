/* copyToLocal: a file appears under its name only when it is whole.
 *
 * Who could not read a file can't read its copy, whoever makes that. So modes are kept, and links stay links: other users
 * choose where they lead. The owner may change each copy all the same, as files of buckets and web sites say that nobody
 * may write them. */
#include "cli_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/str.h>
#include <gfs/client/file.h>

#define CHUNK (16u << 20)

struct copy {
    struct gfs_command *cmd;
    const char *from; /* the tree's root */
    const char *to;
    int root; /* the directory `to` */
    char *buf;
    size_t left_out;
    struct gfsi_cli_progress progress;
};

static int fail(struct copy *c, const char *what, const char *path)
{
    return gfs_err_set_errno(&c->cmd->error, errno, "cannot %s the copy of %s", what, path);
}

static int copy_bytes(struct copy *c, struct gfs_client_file *file, int fd)
{
    const uint64_t length = gfs_client_file_length(file);
    for (uint64_t at = 0; at < length;) {
        const ssize_t n = gfs_client_file_pread(file, c->buf, CHUNK, at, 0, &c->cmd->error);
        if (n <= 0) {
            return n < 0 ? (int)n : gfsi_cli_source_changed(c->cmd); /* its writer has cut it */
        }
        const int rc = gfs_write_all(fd, c->buf, (size_t)n);
        if (rc < 0) {
            return gfs_err_set(&c->cmd->error, rc, "cannot write: %s", gfs_err_string(rc));
        }
        at += (uint64_t)n;
        gfsi_cli_progress_add(&c->progress, (uint64_t)n);
    }
    return 0;
}

/* One version of the file, from its first byte to its last, into a new file that has its mode from the begin. */
static int copy_version(struct copy *c, const Goosefs__V1__FileInfo *info, const char *from,
                        int dir, const char *temporary)
{
    struct gfs_client_file *file = NULL;
    uint32_t mode = 0;
    int rc = gfsi_cli_open(c->cmd, from, info, &file, &mode);
    if (rc == 0) {
        unlinkat(dir, temporary, 0);
        int fd gfs_auto_fd = openat(dir, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                                    (mode & 0777) | S_IWUSR);
        rc = fd < 0 ? fail(c, "create", from) : copy_bytes(c, file, fd);
        if (rc == 0 && close(GFS_TAKE_FD(fd)) < 0) { /* NFS reports a full disk only now */
            rc = fail(c, "write", from);
        }
    }
    gfs_client_file_close(file);
    return rc;
}

/* Replaces no file that has appeared during the copy. NFS has no such rename. */
static int give_name(int dir, const char *temporary, const char *to)
{
    struct stat st;

    if (renameat2(dir, temporary, dir, to, RENAME_NOREPLACE) == 0) {
        return 0;
    }
    if (errno != EINVAL && errno != ENOSYS) {
        return -1;
    }
    if (fstatat(dir, to, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        errno = EEXIST;
        return -1;
    }
    return renameat(dir, temporary, dir, to);
}

/* `to`: a name in `dir`. */
static int copy_file(struct copy *c, const Goosefs__V1__FileInfo *info, const char *from, int dir,
                     const char *to)
{
    char temporary[32];
    uint64_t unique; /* pods that share a directory often have the same process id */
    if (getrandom(&unique, sizeof(unique), 0) != (ssize_t)sizeof(unique)) {
        return fail(c, "name", from);
    }
    snprintf(temporary, sizeof(temporary), ".copy-%016" PRIx64, unique);
    int rc = copy_version(c, info, from, dir, temporary);
    for (int tries = 1; rc == GFS_ECHANGED && tries < GFSI_CLI_VERSIONS; tries++) {
        rc = copy_version(c, NULL, from, dir, temporary);
    }
    if (rc == 0 && give_name(dir, temporary, to) < 0) {
        rc = fail(c, "name", from);
    }
    if (rc < 0) {
        unlinkat(dir, temporary, 0);
    }
    return rc;
}

/* The directory of `path`, which lies below the copy's root, and the path's last name. Links of the tree are there already,
 * and lead anywhere. */
static int open_parent(struct copy *c, const char *path, const char **name)
{
    const struct open_how how = {.flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
                                 .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
    char parent[GFSI_CLI_PATH_MAX] = ".";
    const char *slash = strrchr(path, '/');
    *name = slash != NULL ? slash + 1 : path;
    if (slash != NULL) {
        snprintf(parent, sizeof(parent), "%.*s", (int)(slash - path), path);
    }
    return (int)syscall(SYS_openat2, c->root, parent, &how, sizeof(how));
}

static int copy_entry(void *arg, const Goosefs__V1__FileInfo *info, const char *path)
{
    struct copy *c = arg;
    char normal[GFSI_CLI_PATH_MAX];
    /* The names come from elsewhere: none may lead out of the destination. */
    const size_t root = strcmp(c->from, "/") == 0 ? 0 : strlen(c->from);
    if (gfs_path_normalize(path, normal, sizeof(normal)) < 0 || strcmp(normal, path) != 0 ||
        strncmp(path, c->from, root) != 0 || path[root] != '/') {
        return gfs_err_set(&c->cmd->error, GFS_EPROTO, "the master listed '%.200s' below %s", path,
                           c->from);
    }
    if (info->special != 0) {
        fprintf(c->cmd->err, "%s is left out: it is no file, directory or link\n", GFS_LINE(path));
        c->left_out++;
        return 0;
    }
    const char *name;
    int dir gfs_auto_fd = open_parent(c, path + root + 1, &name);
    if (dir < 0 && (errno == ELOOP || errno == ENOTDIR)) {
        fprintf(c->cmd->err, "%s is left out: its directory was none a moment ago\n",
                GFS_LINE(path));
        c->left_out++;
        return 0;
    }
    if (dir < 0) {
        return fail(c, "find the directory of", path);
    }
    if (info->directory) {
        return mkdirat(dir, name, (info->mode & 0777) | S_IRWXU) == 0 ? 0 : fail(c, "make", path);
    }
    if (info->link[0] != '\0') {
        return symlinkat(info->link, dir, name) == 0 ? 0 : fail(c, "make", path);
    }
    return copy_file(c, info, path, dir, name);
}

/* Where a copy of `path` goes: into `to` when that is a directory; it must not exist yet. */
static int destination(struct gfs_command *cmd, const char *path, const char *to,
                       char out[GFSI_CLI_PATH_MAX])
{
    if (gfs_str_has_prefix(to, "file://")) {
        to += strlen("file://");
    }
    struct stat st;
    int rc;
    if (stat(to, &st) == 0 && S_ISDIR(st.st_mode)) {
        const char *slash = strrchr(path, '/');
        rc = gfs_path_join(out, GFSI_CLI_PATH_MAX, to, slash[1] != '\0' ? slash + 1 : "root");
    } else {
        rc = gfs_str_copy(out, GFSI_CLI_PATH_MAX, to);
    }
    if (rc < 0) {
        return gfs_err_set(&cmd->error, rc, "%s is too long", to);
    }
    for (size_t len = strlen(out); len > 1 && out[len - 1] == '/'; len--) {
        out[len - 1] = '\0';
    }
    if (lstat(out, &st) == 0) {
        return gfs_err_set(&cmd->error, GFS_EEXIST, "%s already exists", out);
    }
    return 0;
}

/* The directory in which the copy gets its name; it is made if it is not there. */
static int open_destination(struct copy *c, const char **name)
{
    char parent[GFSI_CLI_PATH_MAX];
    const char *slash = strrchr(c->to, '/');
    *name = slash != NULL ? slash + 1 : c->to;
    snprintf(parent, sizeof(parent), "%.*s", slash != NULL ? (int)(*name - c->to) : 1,
             slash != NULL ? c->to : ".");
    const int rc = gfs_mkdirs(parent, 0777, &c->cmd->error);
    const int fd = rc < 0 ? rc : open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 || rc < 0 ? fd : fail(c, "find the directory of", c->from);
}

static int copy_tree(struct copy *c, const Goosefs__V1__FileInfo *info)
{
    const char *name;
    if (!info->directory) {
        int dir gfs_auto_fd = open_destination(c, &name);
        gfsi_cli_progress_start(&c->progress, gfsi_cli_raw_err(c->cmd), c->from, info->length);
        return dir < 0 ? dir : copy_file(c, info, c->from, dir, name);
    }
    Goosefs__V1__CountResponse *counted gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_count(c->cmd, c->from, &counted);
    if (rc < 0) {
        return rc;
    }
    gfsi_cli_progress_start(&c->progress, gfsi_cli_raw_err(c->cmd), c->from, counted->length);
    int dir gfs_auto_fd = open_destination(c, &name);
    if (dir < 0) {
        return dir;
    }
    int root gfs_auto_fd = mkdirat(dir, name, (info->mode & 0777) | S_IRWXU) == 0
                               ? openat(dir, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
                               : -1;
    if (root < 0) {
        return fail(c, "make", c->from);
    }
    c->root = root;
    return gfsi_cli_walk(c->cmd, c->from, GFSI_CLI_RECURSIVE | GFSI_CLI_TICKETS, copy_entry, c);
}

int gfsi_cli_run_copy_to_local(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX], to[GFSI_CLI_PATH_MAX];
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    int rc = gfsi_cli_stat(cmd, path, false, &status);
    if (rc == 0) {
        rc = destination(cmd, path, cmd->operands[1], to);
    }
    if (rc < 0) {
        return rc;
    }
    char *buf gfs_auto_free = malloc(CHUNK);
    if (buf == NULL) {
        return gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");
    }
    struct copy c = {.cmd = cmd, .from = path, .to = to, .root = -1, .buf = buf};
    rc = copy_tree(&c, status->info);
    gfsi_cli_progress_end(&c.progress);
    if (rc == 0 && c.left_out > 0) {
        rc = gfs_err_set(&cmd->error, GFS_EUNSUPPORTED, "%s was copied without %zu of its entries",
                         path, c.left_out);
    }
    if (rc == 0) {
        fprintf(cmd->out, "Copied %s to file://%s\n", path, to);
    }
    return rc;
}
