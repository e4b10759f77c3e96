/* copyFromLocal and cp: many files at a time. A file gets its name when it is whole: until then it has another one, beside it.
 *
 * The tree is walked in one thread, which makes directories and links. Files are collected, and copied in batches. */
#include "cli_priv.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/client/file.h>
#include <gfs/client/write.h>

#define CHUNK      ((size_t)4 << 20) /* for each thread */
#define BATCH      1024
#define DEPTH_MAX  256 /* the masters are asked for directories below that */
#define ERRORS_MAX 10  /* that are shown; the others are counted */

struct job {
    char *from, *to;
    uint64_t parent; /* the directory of `to` */
};

struct put {
    struct gfs_command *cmd;
    const char *from, *to; /* the roots */
    bool local;            /* `from` is on this machine */
    uint32_t client;       /* how the masters know the writer */
    size_t threads;
    struct job jobs[BATCH];
    size_t n_jobs;
    char at[GFSI_CLI_PATH_MAX]; /* the directory that is being filled */
    struct above { /* that, and those above it which are known: beginnings of its path */
        size_t len;
        uint64_t id;
    } above[DEPTH_MAX];
    size_t depth;
    uint64_t root_id; /* of the directory `to`, once it is made */
    size_t left_out;
    pthread_mutex_t mutex; /* what follows */
    struct gfsi_cli_progress progress;
    size_t copied, failed;
    int rc; /* the last failure that the others will have, too */
};

/* ---- one file -------------------------------------------------------------------------------- */

struct source {
    int fd; /* -1: the file is one of the masters' */
    struct gfs_client_file *file;
    uint32_t mode;
    struct stat opened; /* of `fd` */
};

static int open_source(const struct put *p, struct gfs_command *cmd, const char *path,
                       struct source *out)
{
    if (!p->local) {
        return gfsi_cli_open(cmd, path, NULL, &out->file, &out->mode);
    }
    out->fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (out->fd < 0 || fstat(out->fd, &out->opened) < 0) {
        return gfs_err_set_errno(&cmd->error, errno, "cannot read %s", path);
    }
    if (!S_ISREG(out->opened.st_mode)) {
        return gfs_err_set(&cmd->error, GFS_EINVAL, "%s is no regular file any more", path);
    }
    out->mode = out->opened.st_mode;
    return 0;
}

static void close_source(struct source *s)
{
    if (s->fd >= 0) {
        close(s->fd);
    }
    gfs_client_file_close(s->file);
}

static ssize_t read_source(const struct source *s, struct gfs_command *cmd, char *buf, uint64_t at)
{
    if (s->file != NULL) {
        return gfs_client_file_pread(s->file, buf, CHUNK, at, 0, &cmd->error);
    }

    const ssize_t n = pread(s->fd, buf, CHUNK, (off_t)at);

    return n >= 0 ? n : gfs_err_set_errno(&cmd->error, errno, "cannot read");
}

/* After the last of `length` bytes. A file that has grown passes for a log, whose beginning is a copy as good as any. */
static int check_source(const struct source *s, struct gfs_command *cmd, uint64_t length)
{
    const struct stat *then = &s->opened;
    struct stat now;

    if (s->file != NULL) {
        return length < gfs_client_file_length(s->file) ? gfsi_cli_source_changed(cmd) : 0;
    }
    if (fstat(s->fd, &now) < 0) {
        return gfs_err_set_errno(&cmd->error, errno, "cannot read");
    }

    const bool same = now.st_size == then->st_size && now.st_mtim.tv_sec == then->st_mtim.tv_sec &&
                      now.st_mtim.tv_nsec == then->st_mtim.tv_nsec;
    const bool grown = now.st_size > then->st_size && length >= (uint64_t)then->st_size;

    return same || grown ? 0 : gfsi_cli_source_changed(cmd);
}

static void show_progress(struct put *p, uint64_t bytes)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);

    gfsi_cli_progress_add(&p->progress, bytes);
}

static int write_bytes(struct put *p, struct gfs_command *cmd, const struct source *from,
                       struct gfs_writer *to)
{
    char *buf gfs_auto_free = malloc(CHUNK);
    ssize_t n = buf != NULL ? 1 : GFS_ENOMEM;
    uint64_t at = 0;

    for (; n > 0; at += (uint64_t)n) {
        n = read_source(from, cmd, buf, at);

        const int rc = n > 0 ? gfs_writer_pwrite(to, buf, (size_t)n, at, 0, &cmd->error) : (int)n;

        if (rc < 0) {
            return rc;
        }
        show_progress(p, (uint64_t)n);
    }

    const int rc = n < 0 ? (int)n : check_source(from, cmd, at);

    return rc < 0 ? rc : gfs_writer_report(to, 0, &cmd->error);
}

/* The masters know the whole length by then. `name` is not taken from anybody. */
static int give_name(struct gfs_command *cmd, uint64_t parent, const char *temporary,
                     const char *name)
{
    Goosefs__V1__RenameRequest request = GOOSEFS__V1__RENAME_REQUEST__INIT;
    Goosefs__V1__RenameResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_operation operation;

    request.parent_id = request.to_parent_id = parent;
    request.name = (char *)(uintptr_t)temporary;
    request.to_name = (char *)(uintptr_t)name;
    request.no_replace = true;
    request.operation_id = gfsi_cli_new_operation(&operation);
    return gfs_client_rename(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
}

/* The writer's own: what a file of the type CACHE_THROUGH promises, close(2) in a mount promises, too. */
static int end_writing(struct gfs_command *cmd, struct gfs_writer *writer, uint64_t inode)
{
    const bool through = gfs_writer_is_through(writer);
    const int rc = gfs_writer_close(writer, 0, &cmd->error);

    return rc < 0 || !through
               ? rc
               : gfs_client_wait_for_origin(gfsi_cli_client(cmd), inode, &cmd->error);
}

static int write_file(struct put *p, struct gfs_command *cmd, const struct job *job,
                      const struct source *from)
{
    Goosefs__V1__CreateRequest request = GOOSEFS__V1__CREATE_REQUEST__INIT;
    Goosefs__V1__CreateResponse *made gfsi_auto_answer = NULL;
    struct gfs_writer *writer = NULL;
    char temporary[64];

    snprintf(temporary, sizeof(temporary), ".copy-%08x-%zu", p->client, (size_t)(job - p->jobs));
    request.parent_id = job->parent;
    request.name = temporary;
    request.mode = from->mode & 0777;
    request.client = p->client;
    int rc = gfsi_cli_create(cmd, &request, &made);
    if (rc < 0) {
        return rc;
    }
    rc = made->write == NULL
             ? gfs_err_set(&cmd->error, GFS_EPROTO, "the masters gave no right to write")
             : gfs_writer_open(gfsi_cli_client(cmd), made->info, made->write, GFS_WRITER_CREATED, 0,
                               &writer, &cmd->error);
    rc = rc < 0 ? rc : write_bytes(p, cmd, from, writer);
    rc = rc < 0 ? rc : give_name(cmd, job->parent, temporary, strrchr(job->to, '/') + 1);
    if (rc == 0) {
        return end_writing(cmd, writer, made->info->id);
    }

    const struct gfs_err why = cmd->error;

    gfs_writer_close(writer, 0, NULL);
    gfsi_cli_remove(cmd, job->parent, temporary, false);
    cmd->error = why;
    return rc;
}

static int copy_file(struct put *p, struct gfs_command *cmd, const struct job *job)
{
    int rc = GFS_ECHANGED;

    /* Bytes are of one version, or the copy begins again. */
    for (int tries = 0; rc == GFS_ECHANGED && tries < GFSI_CLI_VERSIONS; tries++) {
        struct source from = {.fd = -1};

        rc = open_source(p, cmd, job->from, &from);
        rc = rc < 0 ? rc : write_file(p, cmd, job, &from);
        close_source(&from);
    }
    return rc;
}

static void run_job(void *arg, size_t i)
{
    struct put *p = arg;
    struct gfs_command cmd = *p->cmd; /* with an error of its own */
    int rc = 0;

    cmd.error = (struct gfs_err)GFS_ERR_INIT;
    pthread_mutex_lock(&p->mutex);
    rc = p->rc;
    pthread_mutex_unlock(&p->mutex);
    if (rc == 0) {
        rc = gfsi_cli_path_error(&cmd, copy_file(p, &cmd, &p->jobs[i]), p->jobs[i].to);

        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);

        p->copied += rc == 0;
        p->failed += rc < 0;
        p->rc = rc == GFS_ENOSPC || rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT ? rc : p->rc;
        if (rc < 0 && p->failed <= ERRORS_MAX) {
            gfsi_cli_print_error(&cmd, rc);
        }
    }
    free(p->jobs[i].from);
    free(p->jobs[i].to);
}

static int run_batch(struct put *p)
{
    gfsi_cli_parallel(p->threads, p->n_jobs, run_job, p);
    p->n_jobs = 0;
    return p->rc;
}

/* ---- the tree -------------------------------------------------------------------------------- */

struct entry {
    const char *from, *below; /* its path, and that below the root: "" or "/x/y" */
    uint32_t type;            /* S_IFREG ... */
    uint32_t mode;
    uint64_t id; /* as the masters or stat(2) give it; a mount shows the masters' */
    const char *link;
};

static int make(struct put *p, uint64_t parent, const char *name, const struct entry *e,
                uint64_t *out_id)
{
    Goosefs__V1__CreateRequest request = GOOSEFS__V1__CREATE_REQUEST__INIT;
    Goosefs__V1__CreateResponse *made gfsi_auto_answer = NULL;

    request.parent_id = parent;
    request.name = (char *)(uintptr_t)name;
    request.directory = e->type == S_IFDIR;
    request.mode = e->type == S_IFDIR ? (e->mode & 0777) | S_IRWXU : 0777;
    request.link = (char *)(uintptr_t)(e->type == S_IFLNK ? e->link : "");

    const int rc = gfsi_cli_create(p->cmd, &request, &made);

    *out_id = rc == 0 ? made->info->id : 0;
    return rc;
}

static void enter(struct put *p, const char *dir, uint64_t id)
{
    gfs_str_copy(p->at, sizeof(p->at), dir);
    if (p->depth < DEPTH_MAX) {
        p->above[p->depth++] = (struct above){strlen(dir), id};
    }
}

/* The id of the directory where `to` is. The tree comes depth first, so mostly it is one of those above. */
static int find_parent(struct put *p, const char *to, uint64_t *out)
{
    const size_t len = (size_t)(strrchr(to, '/') - to);
    char dir[GFSI_CLI_PATH_MAX];

    while (p->depth > 0 && (p->above[p->depth - 1].len != len || memcmp(p->at, to, len) != 0)) {
        p->depth--;
    }
    if (p->depth == 0) {
        uint64_t id;

        snprintf(dir, sizeof(dir), "%.*s", (int)len, to);

        const int rc = gfsi_cli_find_directory(p->cmd, dir, &id);

        if (rc < 0) {
            return rc;
        }
        enter(p, dir, id);
    }
    *out = p->above[p->depth - 1].id;
    return 0;
}

static int put_entry(struct put *p, const struct entry *e)
{
    char to[GFSI_CLI_PATH_MAX];
    uint64_t parent, id;

    if ((size_t)snprintf(to, sizeof(to), "%s%s", p->to, e->below) >= sizeof(to)) {
        return gfs_err_set(&p->cmd->error, GFS_ENAMETOOLONG, "%s%s is too long", p->to, e->below);
    }
    /* The source has reached the copy through a mount or a link. */
    if (e->type == S_IFDIR && p->root_id != 0 && e->id == p->root_id &&
        strcmp(strrchr(e->from, '/'), strrchr(p->to, '/')) == 0) {
        return gfs_err_set(&p->cmd->error, GFS_EINVAL, "%s can't be copied into itself", p->from);
    }

    int rc = find_parent(p, to, &parent);

    if (rc == 0 && (e->type == S_IFDIR || e->type == S_IFLNK)) {
        rc = make(p, parent, strrchr(to, '/') + 1, e, &id);
        if (rc == 0 && e->type == S_IFDIR) {
            enter(p, to, id);
            p->root_id = e->below[0] == '\0' ? id : p->root_id;
        }
        return gfsi_cli_path_error(p->cmd, rc, to);
    }
    if (rc == 0 && e->type != S_IFREG) {
        fprintf(p->cmd->err, "%s is left out: it is no file, directory or link\n", GFS_Q(e->from));
        p->left_out++;
        return 0;
    }
    if (rc == 0) {
        p->jobs[p->n_jobs] = (struct job){strdup(e->from), strdup(to), parent};
        if (p->jobs[p->n_jobs].from == NULL || p->jobs[p->n_jobs].to == NULL) {
            return gfs_err_set(&p->cmd->error, GFS_ENOMEM, "out of memory");
        }
        rc = ++p->n_jobs == BATCH ? run_batch(p) : 0;
    }
    return rc;
}

static int put_listed(void *arg, const Goosefs__V1__FileInfo *info, const char *path)
{
    struct put *p = arg;
    const struct entry e = {
        .from = path,
        .below = path + (strcmp(p->from, "/") == 0 ? 0 : strlen(p->from)),
        .type = info->directory         ? S_IFDIR
                : info->link[0] != '\0' ? S_IFLNK
                : info->special != 0    ? info->special
                                        : S_IFREG,
        .mode = info->mode,
        .id = info->id,
        .link = info->link,
    };

    return put_entry(p, &e);
}

struct local_walk {
    struct gfs_command *cmd;
    struct put *put; /* NULL: sizes are summed up */
    uint64_t bytes;
    size_t root_len;
    char path[GFSI_CLI_PATH_MAX];
    char link[GFSI_CLI_PATH_MAX];
};

static int unreadable(struct local_walk *w, int errnum)
{
    return gfs_err_set_errno(&w->cmd->error, errnum, "cannot read %s", w->path);
}

static int put_local(struct local_walk *w, const struct stat *st)
{
    const ssize_t n = S_ISLNK(st->st_mode) ? readlink(w->path, w->link, sizeof(w->link) - 1) : 0;
    const struct entry e = {.from = w->path,
                            .below = w->path + w->root_len,
                            .type = st->st_mode & S_IFMT,
                            .mode = st->st_mode,
                            .id = st->st_ino,
                            .link = w->link};

    if (n < 0) {
        return unreadable(w, errno);
    }
    w->link[n] = '\0';
    return put_entry(w->put, &e);
}

/* Hours may lie between a directory's listing and an entry's turn. */
static int skip_vanished(const struct local_walk *w)
{
    if (w->put != NULL) {
        fprintf(w->cmd->err, "%s is left out: it was removed during the copy\n", GFS_Q(w->path));
        w->put->left_out++;
    }
    return 0;
}

static int is_child(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

/* Not fts(3), which takes a failed readdir for the directory's end. */
static int visit_local(struct local_walk *w)
{
    const size_t len = strlen(w->path);
    struct dirent **children = NULL;
    struct stat st;

    if (lstat(w->path, &st) != 0) {
        return errno == ENOENT && len > w->root_len ? skip_vanished(w) : unreadable(w, errno);
    }
    w->bytes += S_ISREG(st.st_mode) ? (uint64_t)st.st_size : 0;

    int rc = w->put != NULL ? put_local(w, &st) : 0;
    const int n = rc == 0 && S_ISDIR(st.st_mode) ? scandir(w->path, &children, is_child, NULL) : 0;

    rc = n < 0 ? unreadable(w, errno) : rc;
    for (int i = 0; i < n; i++) {
        if (rc == 0) {
            const size_t room = sizeof(w->path) - len;

            rc = (size_t)snprintf(w->path + len, room, "/%s", children[i]->d_name) < room
                     ? visit_local(w)
                     : unreadable(w, ENAMETOOLONG);
        }
        free(children[i]);
    }
    free((void *)children);
    return rc;
}

/* Sums the sizes up (`p` NULL), or copies. `root` is absolute, and no link. */
static int walk_local(struct gfs_command *cmd, const char *root, struct put *p, uint64_t *bytes)
{
    struct local_walk w = {.cmd = cmd, .put = p, .root_len = strlen(root)};

    gfs_str_copy(w.path, sizeof(w.path), root);

    const int rc = visit_local(&w);

    if (p == NULL) {
        *bytes = w.bytes;
    }
    return rc;
}

/* ---- the commands ---------------------------------------------------------------------------- */

/* Nothing has the copy's name, and the directories above it are there. */
static int make_room(struct gfs_command *cmd, const char *to)
{
    Goosefs__V1__GetStatusResponse *there gfsi_auto_answer = NULL;
    char dir[GFSI_CLI_PATH_MAX];
    int rc = gfsi_cli_stat_path(cmd, to, false, &there);

    if (rc == 0) {
        return gfs_err_set(&cmd->error, GFS_EEXIST, "%s already exists", to);
    }
    if (rc != GFS_ENOENT) {
        return rc;
    }
    cmd->error = (struct gfs_err)GFS_ERR_INIT;
    snprintf(dir, sizeof(dir), "%.*s", (int)(strrchr(to, '/') - to), to);
    rc = dir[0] == '\0' ? 0 : gfsi_cli_make_directory(cmd, dir);
    if (rc == GFS_EEXIST) {
        cmd->error = (struct gfs_err)GFS_ERR_INIT;
        rc = 0;
    }
    return rc;
}

static int copy_tree(struct put *p, const Goosefs__V1__FileInfo *root)
{
    int rc = p->local ? walk_local(p->cmd, p->from, p, NULL) : put_listed(p, root, p->from);

    if (rc == 0 && !p->local && root->directory) {
        rc = gfsi_cli_walk(p->cmd, p->from, GFSI_CLI_RECURSIVE, put_listed, p);
    }
    return run_batch(p) < 0 && rc == 0 ? p->rc : rc;
}

static int run(struct put *p, const Goosefs__V1__FileInfo *root, uint64_t bytes)
{
    p->threads = (size_t)gfs_cfg_int(p->cmd->cfg, "thread");
    while (p->client == 0 && getrandom(&p->client, sizeof(p->client), 0) > 0) {
    }
    pthread_mutex_init(&p->mutex, NULL);
    gfsi_cli_progress_start(&p->progress, gfsi_cli_raw_err(p->cmd), p->from, bytes);

    const int rc = copy_tree(p, root);

    gfsi_cli_progress_end(&p->progress);
    pthread_mutex_destroy(&p->mutex);
    if (rc == 0 && p->failed == 0 && p->left_out > 0) {
        return gfs_err_set(&p->cmd->error, GFS_EUNSUPPORTED,
                           "%s was copied without %zu of its entries", p->from, p->left_out);
    }
    if (rc == 0 && p->failed == 0) {
        fprintf(p->cmd->out, "Copied %s%s to %s\n", p->local ? "file://" : "", p->from, p->to);
    }
    /* What has failed is told. */
    return p->failed == 0 || (rc < 0 && rc != p->rc)
               ? rc
               : gfs_err_set(&p->cmd->error, GFS_EIO, "%zu files were copied, %zu were not%s",
                             p->copied, p->failed, p->rc < 0 ? ", and it has stopped there" : "");
}

int gfsi_cli_run_copy_from_local(struct gfs_command *cmd)
{
    const char *from = cmd->operands[0];
    char root[GFSI_CLI_PATH_MAX], to[GFSI_CLI_PATH_MAX];
    struct put *p gfs_auto_free = calloc(1, sizeof(*p));
    uint64_t bytes = 0;

    from += gfs_str_has_prefix(from, "file://") ? strlen("file://") : 0;
    /* Absolute, so that it has a last name, and none of its parts is a link. */
    if (p == NULL || realpath(from, root) == NULL) {
        return gfs_err_set_errno(&cmd->error, errno, "cannot read %s", from);
    }

    int rc = gfsi_cli_path(cmd, 1, to);

    rc = rc < 0 ? rc : walk_local(cmd, root, NULL, &bytes);
    rc = rc < 0 ? rc : gfsi_cli_find_target(cmd, root, to);
    rc = rc < 0 ? rc : make_room(cmd, to);
    if (rc < 0) {
        return rc;
    }
    *p = (struct put){.cmd = cmd, .from = root, .to = to, .local = true};
    return run(p, NULL, bytes);
}

int gfsi_cli_run_cp(struct gfs_command *cmd)
{
    const bool from_here = gfs_str_has_prefix(cmd->operands[0], "file://");
    const bool to_here = gfs_str_has_prefix(cmd->operands[1], "file://");
    const bool recursive = gfs_cfg_bool(cmd->cfg, "-R") || gfs_cfg_bool(cmd->cfg, "-r");
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    Goosefs__V1__CountResponse *counted gfsi_auto_answer = NULL;
    char from[GFSI_CLI_PATH_MAX], to[GFSI_CLI_PATH_MAX];
    struct put *p gfs_auto_free = calloc(1, sizeof(*p));

    if (from_here && to_here) {
        return gfs_cfg_misuse(cmd, "both paths are of this machine: cp(1) copies them");
    }
    if (from_here || to_here) {
        return from_here ? gfsi_cli_run_copy_from_local(cmd) : gfsi_cli_run_copy_to_local(cmd);
    }

    int rc = gfsi_cli_stat(cmd, from, false, &status);

    /* As cp(1): only -R copies a link as a link. */
    if (rc == 0 && status->info->link[0] != '\0' && !recursive) {
        goosefs__v1__get_status_response__free_unpacked(GFS_TAKE_PTR(status), NULL);
        rc = gfsi_cli_stat_target(cmd, from, &status);
        if (rc == 0 && status->info->link[0] != '\0') {
            return gfs_err_set(
                &cmd->error, GFS_EINVAL,
                "%s leads to %.200s, which can't be followed here: -R copies the link", from,
                status->info->link);
        }
    }
    if (rc == 0 && status->info->directory && !recursive) {
        return gfs_err_set(&cmd->error, GFS_EISDIR, "%s is a directory: -R copies it", from);
    }
    rc = rc < 0 ? rc : gfsi_cli_path(cmd, 1, to);
    rc = rc < 0 ? rc : gfsi_cli_find_target(cmd, from, to);
    if (rc == 0 && status->info->directory && gfs_path_is_within(to, from)) {
        return gfs_err_set(&cmd->error, GFS_EINVAL, "%s can't be copied into itself", from);
    }
    rc = rc < 0 ? rc : gfsi_cli_count(cmd, from, &counted);
    rc = rc < 0 ? rc : make_room(cmd, to);
    if (rc < 0 || p == NULL) {
        return rc < 0 ? rc : gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");
    }
    *p = (struct put){.cmd = cmd, .from = from, .to = to};
    return run(p, status->info, counted->length);
}
