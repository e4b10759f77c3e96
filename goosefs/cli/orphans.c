/* fsadmin orphans: lists, restores or discards. An orphan is discarded only after its restored copy is on the workers' disks
 * and in the journal, so the command may be killed and repeated at any point. */
#include "orphans_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/buf.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#define POLL_NS  (200 * GFS_NS_PER_MS)
#define WAIT_NS  (60 * GFS_NS_PER_S) /* for workers to report their files, or to delete some */
#define ID_CHARS 16

typedef Goosefs__V1__OrphansResponse page;

struct listing {
    struct gfs_buf pages; /* of page *, owned */
    struct gfs_buf files; /* of struct gfsi_cli_orphan */
    bool unchecked;
    bool overflow;
};

static struct gfsi_cli_orphan *files_of(const struct listing *l, size_t *n)
{
    *n = l->files.len / sizeof(struct gfsi_cli_orphan);
    return (struct gfsi_cli_orphan *)(void *)l->files.data;
}

static void listing_fini(struct listing *l)
{
    for (size_t i = 0; i < l->pages.len / sizeof(page *); i++) {
        goosefs__v1__orphans_response__free_unpacked(((page **)(void *)l->pages.data)[i], NULL);
    }
    gfs_buf_fini(&l->pages);
    gfs_buf_fini(&l->files);
}

/* ---- from copies to files ------------------------------------------------------------------- */

static uint64_t id_of(const Goosefs__V1__Orphan *copy)
{
    return gfs_label_file_key(copy->file->inode_id, copy->file->writer);
}

/* A worker that dropped out while the file was written, or was still copying it, has only a part. */
static int completeness(const Goosefs__V1__Orphan *copy)
{
    const struct gfs_label label = gfsi_cli_label_of(copy);

    if (copy->file->failed) {
        return 0;
    }
    if (copy->file->length < label.length || copy->file->length < copy->file->crc_length) {
        return 1;
    }
    return (label.flags & GFS_LABEL_CLOSED) != 0 || copy->file->ended ? 3 : 2;
}

static int by_completeness(const void *a, const void *b)
{
    const Goosefs__V1__Orphan *x = *(Goosefs__V1__Orphan *const *)a;
    const Goosefs__V1__Orphan *y = *(Goosefs__V1__Orphan *const *)b;
    const int order = completeness(y) - completeness(x);

    if (order != 0) {
        return order;
    }
    if (x->file->length != y->file->length) {
        return y->file->length > x->file->length ? 1 : -1;
    }
    return (int)x->file->in_doubt - (int)y->file->in_doubt;
}

static struct gfsi_cli_orphan merge(Goosefs__V1__Orphan **copies, size_t n)
{
    qsort(copies, n, sizeof(Goosefs__V1__Orphan *), by_completeness);

    const Goosefs__V1__WrittenFile *best = copies[0]->file;
    struct gfsi_cli_orphan o = {.id = id_of(copies[0]),
                                .copies = copies,
                                .n_copies = n,
                                .path = "",
                                .length = best->length,
                                .closed = completeness(copies[0]) == 3,
                                .truncated = completeness(copies[0]) < 2};

    for (size_t i = 0; i < n; i++) {
        const struct gfs_label label = gfsi_cli_label_of(copies[i]);

        if (o.path[0] == '\0' || label.time_ms > o.label.time_ms) {
            o.label = label;
            o.path = copies[i]->file->path;
        }
        if ((label.flags & GFS_LABEL_CLOSED) != 0) { /* what is behind was never acknowledged */
            o.truncated |= best->length < label.length;
            o.length = label.length < o.length ? label.length : o.length;
        }
    }
    while (o.n_best < n && completeness(copies[o.n_best]) == completeness(copies[0]) &&
           copies[o.n_best]->file->length >= o.length) {
        o.n_best++;
    }
    return o;
}

/* Of two files with one path, the one that had it last gets it. An unfinished copy of a file never had it. */
static int by_claim(const void *a, const void *b)
{
    const struct gfsi_cli_orphan *x = a;
    const struct gfsi_cli_orphan *y = b;
    const int x_had = x->closed || (x->label.flags & GFS_LABEL_CURRENT) != 0;
    const int y_had = y->closed || (y->label.flags & GFS_LABEL_CURRENT) != 0;
    const int order = strcmp(x->path, y->path);

    if (order != 0 || x_had != y_had) {
        return order != 0 ? order : y_had - x_had;
    }
    if (x->label.timeline == y->label.timeline && x->label.index != y->label.index) {
        return x->label.index < y->label.index ? 1 : -1;
    }
    return (y->label.time_ms > x->label.time_ms) - (y->label.time_ms < x->label.time_ms);
}

/* ---- asking the leader ---------------------------------------------------------------------- */

static int add_page(struct gfs_command *cmd, struct listing *l, page *p, uint64_t *after)
{
    const uint64_t before = *after;
    int rc = gfs_buf_append(&l->pages, &p, sizeof(page *));

    if (rc < 0) {
        goosefs__v1__orphans_response__free_unpacked(p, NULL);
        return rc;
    }
    for (size_t i = 0; i < p->n_orphans; i++) {
        if (p->orphans[i]->file == NULL) {
            return gfs_err_set(&cmd->error, GFS_EPROTO, "the master's answer is incomplete");
        }
    }
    l->unchecked |= p->unchecked_workers > 0;
    l->overflow |= p->overflow;
    for (size_t i = 0, end = 0; rc == 0 && i < p->n_orphans; i = end) {
        *after = id_of(p->orphans[i]);
        while (end < p->n_orphans && id_of(p->orphans[end]) == *after) {
            end++;
        }

        const struct gfsi_cli_orphan orphan = merge(p->orphans + i, end - i);

        rc = gfs_buf_append(&l->files, &orphan, sizeof(orphan));
    }
    return rc < 0 ? rc : p->more && *after > before;
}

static int list_once(struct gfs_command *cmd, struct listing *l)
{
    Goosefs__V1__OrphansRequest request = GOOSEFS__V1__ORPHANS_REQUEST__INIT;
    int rc = 1;

    *l = (struct listing){.unchecked = false};
    gfs_buf_init(&l->pages, SIZE_MAX);
    gfs_buf_init(&l->files, SIZE_MAX);
    while (rc == 1) {
        page *p = NULL;

        rc = gfs_client_orphans(gfsi_cli_client(cmd), &request, &p, 0, &cmd->error);
        rc = rc < 0 ? rc : add_page(cmd, l, p, &request.after);
    }
    return rc;
}

/* Waits until the leader has seen the files of all live workers. Finish *l also after a failure. */
static int list(struct gfs_command *cmd, struct listing *l)
{
    const int64_t deadline = gfs_clock_mono() + WAIT_NS;
    size_t n = 0;
    int rc = 0;

    while ((rc = list_once(cmd, l)) == 0 && l->unchecked) {
        if (gfs_clock_mono() > deadline) {
            return gfs_err_set(&cmd->error, GFS_ETIMEOUT,
                               "workers are still reporting their files: try again");
        }
        listing_fini(l);
        gfs_clock_sleep_until(gfs_clock_mono() + POLL_NS);
    }

    struct gfsi_cli_orphan *files = files_of(l, &n);

    if (n > 0) {
        qsort(files, n, sizeof(*files), by_claim);
    }
    return rc;
}

/* The copies of a file that the command has dealt with. A longer one may show up later. */
struct resolved {
    uint64_t id; /* first, for by_number */
    uint64_t shorter_than;
};

static struct resolved resolved_of(const struct gfsi_cli_orphan *o)
{
    struct resolved r = {.id = o->id};

    for (size_t i = 0; i < o->n_copies; i++) {
        const uint64_t length = o->copies[i]->file->length;

        r.shorter_than = length >= r.shorter_than ? length + 1 : r.shorter_than;
    }
    return r;
}

static int discard(struct gfs_command *cmd, struct resolved r)
{
    Goosefs__V1__OrphansRequest request = GOOSEFS__V1__ORPHANS_REQUEST__INIT;
    page *answer gfsi_auto_answer = NULL;

    request.discard = &r.id;
    request.shorter_than = r.shorter_than;
    request.n_discard = 1;
    return gfs_client_orphans(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
}

static int by_number(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) -
           (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* The order to discard is in the leader's memory only, so it is repeated until the workers have carried it out. */
static int await_deleted(struct gfs_command *cmd, struct resolved *ids, size_t n_ids)
{
    const int64_t deadline = gfs_clock_mono() + WAIT_NS;
    size_t left = n_ids;
    int rc = 0;

    qsort(ids, n_ids, sizeof(*ids), by_number);
    while (rc == 0 && left > 0) {
        struct listing l;
        size_t n = 0;

        if (gfs_clock_mono() > deadline) {
            return gfs_err_set(
                &cmd->error, GFS_ETIMEOUT,
                "workers have not deleted %zu orphans yet: run the command again. An "
                "orphan that was appended to a dirty file stays until that file is "
                "uploaded, replaced or removed",
                left);
        }
        gfs_clock_sleep_until(gfs_clock_mono() + POLL_NS);
        rc = list(cmd, &l);
        left = 0;

        const struct gfsi_cli_orphan *files = files_of(&l, &n);

        for (size_t i = 0; rc == 0 && i < n; i++) {
            const struct resolved *r = bsearch(&files[i].id, ids, n_ids, sizeof(*ids), by_number);

            if (r != NULL && resolved_of(&files[i]).shorter_than > r->shorter_than) {
                rc = gfs_err_set(&cmd->error, GFS_ECHANGED,
                                 "a worker has reported a longer copy of orphan %016" PRIx64
                                 ", which is kept: run the command again",
                                 r->id);
            } else if (r != NULL) {
                left++;
                rc = discard(cmd, *r);
            }
        }
        listing_fini(&l);
    }
    return rc;
}

/* ---- the command ---------------------------------------------------------------------------- */

static const char *state_of(const struct gfsi_cli_orphan *o)
{
    bool live = false;

    for (size_t i = 0; i < o->n_best; i++) {
        live = live || o->copies[i]->live;
    }
    return !live ? "worker-away" : o->truncated ? "damaged" : o->closed ? "closed" : "open";
}

static bool is_named(const struct gfs_command *cmd, size_t operand, uint64_t id)
{
    char text[ID_CHARS + 1];

    snprintf(text, sizeof(text), "%016" PRIx64, id);
    return strcmp(cmd->operands[operand], text) == 0 || strcmp(cmd->operands[operand], "all") == 0;
}

static bool is_chosen(const struct gfs_command *cmd, uint64_t id)
{
    bool chosen = cmd->n_operands == 0;

    for (size_t i = 0; i < cmd->n_operands; i++) {
        chosen = chosen || is_named(cmd, i, id);
    }
    return chosen;
}

static int check_operands(struct gfs_command *cmd, const struct gfsi_cli_orphan *files, size_t n)
{
    for (size_t k = 0; k < cmd->n_operands; k++) {
        bool found = strcmp(cmd->operands[k], "all") == 0;

        for (size_t i = 0; i < n; i++) {
            found = found || is_named(cmd, k, files[i].id);
        }
        if (!found) {
            return gfs_err_set(&cmd->error, GFS_ENOENT, "no orphan has the id %.40s",
                               cmd->operands[k]);
        }
    }
    return 0;
}

static int print(struct gfs_command *cmd, const struct gfsi_cli_orphan *files, size_t n)
{
    struct gfsi_cli_rows rows = {.cmd = cmd};
    int rc = 0;

    if (!gfsi_cli_json(cmd)) {
        fprintf(cmd->out, n == 0 ? "No orphaned files.\n"
                                 : "ID                      BYTES COPIES STATE       PATH\n");
    }
    for (size_t i = 0; rc == 0 && i < n; i++) {
        const struct gfsi_cli_orphan *o = &files[i];
        char id[ID_CHARS + 1];

        snprintf(id, sizeof(id), "%016" PRIx64, o->id);
        if (is_chosen(cmd, o->id) && gfsi_cli_json(cmd)) {
            rc = gfsi_cli_rows_add(
                &rows, json_pack("{s:s,s:o,s:I,s:I,s:s}", "id", id, "path",
                                 o->path[0] == '/' ? gfsi_cli_json_text(o->path) : json_null(),
                                 "bytes", (json_int_t)o->length, "copies", (json_int_t)o->n_copies,
                                 "state", state_of(o)));
        } else if (is_chosen(cmd, o->id)) {
            fprintf(cmd->out, "%s %12" PRIu64 " %6zu %-11s %s\n", id, o->length, o->n_copies,
                    state_of(o), o->path[0] == '/' ? GFS_LINE(o->path) : "(unknown)");
        }
    }
    if (gfsi_cli_json(cmd)) {
        gfsi_cli_rows_end(&rows);
    }
    return rc;
}

/* `to` NULL: it is given up. */
static int resolve(struct gfs_command *cmd, const struct gfsi_cli_orphan *o, const char *to,
                   size_t *n_beside)
{
    bool beside = false;
    char path[GFSI_CLI_PATH_MAX];
    const int found = to != NULL ? gfsi_cli_orphan_restore(cmd, o, to, path, &beside) : 0;
    const int rc = found < 0 ? found : discard(cmd, resolved_of(o));

    if (rc < 0) {
        return gfs_err_wrap(&cmd->error, rc, "orphan %016" PRIx64 " is kept", o->id);
    }
    fprintf(cmd->out, "%016" PRIx64 " %s %s\n", o->id,
            to == NULL   ? "discarded"
            : found == 1 ? "is already at"
                         : "restored to",
            to == NULL ? o->path : path);
    fflush(cmd->out);
    *n_beside += beside ? 1 : 0;
    return 0;
}

static int resolve_all(struct gfs_command *cmd, const struct gfsi_cli_orphan *files, size_t n,
                       const char *to)
{
    struct resolved *done = calloc(n + 1, sizeof(*done));
    size_t n_done = 0, n_beside = 0, failed = 0;
    int rc = done != NULL ? 0 : gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");

    for (size_t i = 0; rc == 0 && i < n; i++) {
        const int one = is_chosen(cmd, files[i].id) ? resolve(cmd, &files[i], to, &n_beside) : 1;

        if (one == 0) {
            done[n_done++] = resolved_of(&files[i]);
        } else if (one == GFS_EUNAVAIL || one == GFS_ETIMEOUT) {
            rc = one; /* the others would wait as long */
        } else if (one < 0) {
            gfsi_cli_print_error(cmd, one);
            failed++;
        }
        cmd->error = rc == 0 ? (struct gfs_err)GFS_ERR_INIT : cmd->error;
    }
    if (n_beside > 0) {
        fprintf(cmd->out,
                "%zu file(s) came back as PATH.orphan-ID or PATH.copy-WORKER-ID. PATH has other "
                "content, possibly an older version. Before jobs resume, compare them and rename "
                "the one to keep to PATH.\n",
                n_beside);
    }
    rc = rc < 0 ? rc : await_deleted(cmd, done, n_done);
    free(done);
    return rc < 0 || failed == 0 ? rc
                                 : gfs_err_set(&cmd->error, GFS_EIO, "%zu of %zu orphans remain",
                                               failed, failed + n_done);
}

int gfsi_cli_run_orphans(struct gfs_command *cmd)
{
    const bool restores = gfs_cfg_bool(cmd->cfg, "restore");
    const bool discards = gfs_cfg_bool(cmd->cfg, "discard");
    const char *dir = gfs_cfg_str(cmd->cfg, "to");
    const bool has_dir = dir != NULL && dir[0] != '\0';
    char to[GFSI_CLI_PATH_MAX] = "";
    struct listing l;
    size_t n = 0;

    if (discards && (restores || cmd->n_operands == 0)) {
        return gfs_cfg_misuse(
            cmd, "--discard deletes the only copies: give it ids or 'all', and no --restore");
    }
    if (has_dir && (!restores || dir[0] != '/' || gfs_path_normalize(dir, to, sizeof(to)) < 0)) {
        return gfs_cfg_misuse(cmd, "--to needs --restore, and an absolute path in the namespace");
    }

    int rc = list(cmd, &l);
    const struct gfsi_cli_orphan *files = files_of(&l, &n);

    rc = rc < 0 ? rc : check_operands(cmd, files, n);
    if (rc == 0) {
        rc = n > 0 && (restores || discards) ? resolve_all(cmd, files, n,
                                                           discards               ? NULL
                                                           : strcmp(to, "/") == 0 ? ""
                                                                                  : to)
                                             : print(cmd, files, n);
    }
    if (rc == 0 && l.overflow) {
        fprintf(cmd->err,
                "There are more orphans than the leader lists at once: run the command again.\n");
    }
    listing_fini(&l);
    return rc;
}
