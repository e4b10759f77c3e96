/* Decommission: records that workers are on their way out, or take part again, and tells what still needs them.
 * replication/replicator.c moves the files. */
#include "service/change_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "replication/decommission_priv.h"
#include "writeback/follow_priv.h"
#include "writers/writers_priv.h"
#include "orphans/orphans_priv.h"
#include "registry/placement_priv.h"

#define SETTLE_MS 6000 /* clients ask for the list of workers each 5 s */
#define CHECK_MS  1000
#define FILES_MAX 100000

typedef Goosefs__V1__DecommissionRequest request;
typedef Goosefs__V1__DecommissionState state;

/* ---- the records ---------------------------------------------------------------------------- */

/* The entries that a request needs. */
struct changes {
    uint64_t remove[GFSI_DECOMMISSIONED_MAX];
    size_t n_remove;
    uint64_t add[GFSI_DECOMMISSIONED_MAX];
    size_t n_add;
};

static bool has(const uint64_t *workers, size_t n, uint64_t worker)
{
    for (size_t i = 0; i < n; i++) {
        if (workers[i] == worker) {
            return true;
        }
    }

    return false;
}

static int oldest_first(const void *a, const void *b)
{
    const struct gfsi_master_decommissioned *x = a;
    const struct gfsi_master_decommissioned *y = b;

    return (x->since_ms > y->since_ms) - (x->since_ms < y->since_ms);
}

/* Records of workers that have stopped give way to new ones. */
static int make_room(struct gfs_master *m, struct gfsi_master_view *view, const request *q,
                     struct changes *c, struct gfs_err *err)
{
    struct gfsi_master_decommissioned all[GFSI_DECOMMISSIONED_MAX];
    int rc = gfsi_master_decommissioned_all(view, all);

    if (rc < 0) {
        return rc;
    }

    const size_t n = (size_t)rc;
    const size_t over =
        n + c->n_add > GFSI_DECOMMISSIONED_MAX ? n + c->n_add - GFSI_DECOMMISSIONED_MAX : 0;

    qsort(all, n, sizeof(all[0]), oldest_first);
    for (size_t i = 0; i < n && c->n_remove < over; i++) {
        if (!gfsi_master_placement_is_live(m->placement, all[i].worker, gfsi_master_now_ms()) &&
            !has(q->workers, q->n_workers, all[i].worker)) {
            c->remove[c->n_remove++] = all[i].worker;
        }
    }

    return c->n_remove == over ? 0
                               : gfs_err_set(err, GFS_ERANGE,
                                             "at most %d workers are decommissioned at a time: "
                                             "stop some of them first, or enable them",
                                             GFSI_DECOMMISSIONED_MAX);
}

static int plan(struct gfs_master *m, const request *q, struct changes *c, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    int64_t now_ms = gfsi_master_now_ms();
    bool takes_live = false;
    int rc = gfsi_master_view_open(m->ns, &view, err);

    for (size_t i = 0; rc == 0 && i < q->n_workers; i++) {
        bool recorded = gfsi_master_is_decommissioned(view, q->workers[i]);

        if (q->end && recorded) {
            c->remove[c->n_remove++] = q->workers[i];
        } else if (q->begin && !recorded) {
            c->add[c->n_add++] = q->workers[i];
            takes_live |= gfsi_master_placement_is_live(m->placement, q->workers[i], now_ms);
        }
    }

    if (rc != 0 || c->n_add == 0) {
        return rc;
    }

    if (takes_live &&
        gfsi_master_placement_others(m->placement, q->workers, q->n_workers, now_ms) == 0) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "no usable worker would be left: start another one first, or enable "
                           "one that is decommissioned");
    }

    return make_room(m, view, q, c, err);
}

/* The mutex keeps two requests from taking the last two workers. */
static int change(struct gfs_master *m, const request *q, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&m->decommission_mutex);
    struct changes c = {.n_add = 0};
    int rc = plan(m, q, &c, err);

    for (size_t i = 0; rc == 0 && i < c.n_remove; i++) {
        rc = gfsi_master_decommission_put(m, c.remove[i], false, err);
        if (rc == 0 && q->end) {
            gfs_info(GFSI_LOG, "worker is enabled", "id=%016" PRIx64, c.remove[i]);
        }
    }

    for (size_t i = 0; rc == 0 && i < c.n_add; i++) {
        rc = gfsi_master_decommission_put(m, c.add[i], true, err);
        if (rc == 0) {
            gfs_info(GFSI_LOG, "worker is decommissioned", "id=%016" PRIx64, c.add[i]);
        }
    }

    return rc;
}

/* ---- what needs a worker -------------------------------------------------------------------- */

struct row {
    state state;
    uint64_t file; /* inodes that stand for all; 0: none */
    uint64_t open_file;
    char error[GFS_ERR_TEXT_MAX];
};

struct count {
    struct gfs_master *m;
    struct gfsi_master_view *view;
    struct row *rows;
    size_t n;
    size_t files;
};

static bool is_on(const struct gfsi_master_holders *at, const struct row *row)
{
    return has(at->workers, at->n, row->state.id);
}

/* Workers that a writer was given, and of which the journal does not know yet. */
static void count_writer(void *arg, const struct gfsi_master_writer *writer)
{
    struct count *c = arg;
    struct gfsi_master_holders at;
    bool recorded = gfsi_master_view_holders(c->view, writer->inode_id, &at) == 0 &&
                    at.writer == writer->at.writer;
    struct gfsi_master_inode inode;

    if (gfsi_master_view_inode(c->view, writer->inode_id, &inode) != 0 ||
        ((inode.flags & GFSI_OPEN) == 0 && (recorded || !writer->copies))) {
        return;
    }

    for (size_t i = 0; i < c->n; i++) {
        if (is_on(&writer->at, &c->rows[i]) && !(recorded && is_on(&at, &c->rows[i]))) {
            c->rows[i].state.open++;
            c->rows[i].open_file = writer->inode_id;
        }
    }
}

static void count_closed(struct count *c, struct row *row, const struct gfsi_master_inode *inode,
                         const struct gfsi_master_holders *at)
{
    if (inode->length == 0 || gfsi_master_has_enough_staying(c->m, c->view, inode, at)) {
        return;
    }

    c->files++;
    row->state.files++;
    row->state.bytes += inode->length;
    row->file = row->file != 0 ? row->file : inode->id;
    if (row->error[0] == '\0') {
        gfsi_master_follow_trouble(c->m->follow, inode->id, row->error);
    }

    if (gfsi_master_placement_others(c->m->placement, at->workers, at->n, gfsi_master_now_ms()) ==
            0 &&
        row->state.without_place++ == 0) {
        row->file = inode->id;
    }
}

static int count_mark(struct count *c, uint64_t id)
{
    struct gfsi_master_holders at;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(c->view, id, &inode);

    rc = rc != 0 ? rc : gfsi_master_view_holders(c->view, id, &at);
    if (rc != 0 || (inode.flags & (GFSI_WRITTEN | GFSI_DIRECTORY | GFSI_SYMLINK)) != GFSI_WRITTEN) {
        return rc == GFS_ENOENT ? 0 : rc; /* one that was removed has a mark, too */
    }

    for (size_t i = 0; i < c->n; i++) {
        struct row *row = &c->rows[i];

        if (!is_on(&at, row)) {
            continue;
        }

        if ((inode.flags & GFSI_OPEN) != 0) {
            row->state.open++;
            row->open_file = id;
        } else if (c->files < FILES_MAX || row->state.files == 0) { /* 0 has to be true */
            count_closed(c, row, &inode, &at);
        }
    }

    return 0;
}

static void count_orphan(void *arg, const struct gfsi_master_orphan *orphan)
{
    struct count *c = arg;

    for (size_t i = 0; i < c->n; i++) {
        if (c->rows[i].state.id == orphan->worker) {
            c->rows[i].state.orphans++;
            c->rows[i].state.files++;
            c->rows[i].state.bytes += orphan->file->length;
        }
    }
}

/* "" when there is none, or no memory. */
static char *path_of(struct count *c, struct gfs_arena *arena, uint64_t id)
{
    char path[GFSI_PATH_MAX];
    char *copy = id != 0 && gfsi_master_view_path(c->view, id, path, sizeof(path)) == 0
                     ? gfs_arena_strdup(arena, path)
                     : NULL;

    return copy != NULL ? copy : (char *)(uintptr_t)protobuf_c_empty_string;
}

static void begin_row(struct count *c, struct row *row, uint64_t worker)
{
    int64_t since_ms = gfsi_master_decommissioned_since(c->view, worker);
    int64_t age_ms = gfs_clock_wall_ms() - since_ms; /* below 0: by another leader's clock */

    *row = (struct row){.state = GOOSEFS__V1__DECOMMISSION_STATE__INIT};
    row->state.id = worker;
    row->state.decommissioned = since_ms != 0;
    row->state.live = gfsi_master_placement_is_live(c->m->placement, worker, gfsi_master_now_ms());
    row->state.settles_ms =
        row->state.live && age_ms >= 0 && age_ms < SETTLE_MS ? SETTLE_MS - age_ms : 0;
    row->state.error = row->error;
}

static int answer(struct gfsi_master_request *r, const request *q, struct gfs_err *err)
{
    Goosefs__V1__DecommissionResponse response = GOOSEFS__V1__DECOMMISSION_RESPONSE__INIT;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct row *rows gfs_auto_free = calloc(q->n_workers, sizeof(*rows));
    state *states[GFSI_DECOMMISSIONED_MAX];
    struct gfsi_master_todo at = {0, 0, 0};
    uint64_t term = gfsi_master_write_term(r);
    int rc = rows == NULL ? GFS_ENOMEM : gfsi_master_view_open(r->m->ns, &view, err);

    if (rc != 0) {
        return rc;
    }

    struct count c = {.m = r->m, .view = view, .rows = rows, .n = q->n_workers};

    for (size_t i = 0; i < c.n; i++) {
        begin_row(&c, &rows[i], q->workers[i]);
    }

    gfsi_master_writers_each(r->m->writers, term, count_writer, &c);
    while (rc == 0 && (rc = gfsi_master_view_next_todo(view, &at)) == 1) {
        rc = count_mark(&c, at.inode_id);
    }

    if (rc != 0) {
        return rc;
    }

    /* A new leader has to see the workers' files before it knows of orphans. */
    const struct gfsi_master_orphans_state orphans =
        gfsi_master_orphans_each(r->m->orphans, term, count_orphan, &c);
    const bool unchecked = orphans.unchecked_workers > 0 || orphans.overflow;

    for (size_t i = 0; i < c.n; i++) {
        rows[i].state.settles_ms += unchecked && rows[i].state.settles_ms == 0 ? CHECK_MS : 0;
        rows[i].state.path = path_of(&c, &r->arena, rows[i].file);
        rows[i].state.open_path = path_of(&c, &r->arena, rows[i].open_file);
        states[i] = &rows[i].state;
    }

    response.workers = states;
    response.n_workers = c.n;
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

int gfsi_master_run_decommission(struct gfsi_master_request *r, struct gfs_err *err)
{
    const request *q = (const request *)r->message;
    int rc;

    if (q->n_workers == 0 || q->n_workers > GFSI_DECOMMISSIONED_MAX || (q->begin && q->end)) {
        return gfs_err_set(err, GFS_EINVAL, "expected 1 to %d workers, and one thing to do",
                           GFSI_DECOMMISSIONED_MAX);
    }

    gfsi_master_request_end_view(r);
    rc = q->begin || q->end ? change(r->m, q, err) : 0;
    return rc != 0 ? rc : answer(r, q, err);
}
