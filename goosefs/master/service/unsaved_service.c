/* GetUnsaved: how far the origins are behind, and which workers have what they lack. */
#include "service/change_priv.h"

#include <gfs/base/str.h>

#include "writeback/metadata_priv.h"
#include "writers/writers_priv.h"
#include "orphans/orphans_priv.h"
#include "replication/inventory_priv.h"
#include "registry/placement_priv.h"
#include "service/leases/delegation_priv.h"

#define CHANGES_MAX 100000
#define WORKERS_MAX 4096

struct count {
    struct gfsi_master_request *r;
    Goosefs__V1__GetUnsavedResponse response;
    Goosefs__V1__UnsavedWorker *workers;
    char error[GFS_ERR_TEXT_MAX];
    char kept_path[GFSI_PATH_MAX];
    char open_path[GFSI_PATH_MAX];
    char orphan_path[GFSI_PATH_MAX];
    char lost_path[GFSI_PATH_MAX];
    char stranded_path[GFSI_PATH_MAX];
    char open_by[GFS_ERR_TEXT_MAX];
};

/* NULL: there are too many. */
static Goosefs__V1__UnsavedWorker *find_worker(struct count *c, uint64_t id)
{
    size_t i = 0;

    while (i < c->response.n_workers && c->workers[i].id != id) {
        i++;
    }
    if (i == WORKERS_MAX) {
        return NULL;
    }
    if (i == c->response.n_workers) {
        goosefs__v1__unsaved_worker__init(&c->workers[i]);
        c->workers[i].id = id;
        c->response.workers[c->response.n_workers++] = &c->workers[i];
    }

    return &c->workers[i];
}

/* While none of its workers is sound, each counts as the only one. */
static void count_holders(struct count *c, const struct gfsi_master_inode *inode,
                          const struct gfsi_master_holders *at)
{
    bool sound[GFSI_HOLDERS_MAX];
    size_t n = 0;

    for (size_t i = 0; i < at->n; i++) {
        sound[i] = gfsi_master_inventory_counts(c->r->m->inventory, at->workers[i], inode, at);
        n += sound[i];
    }

    /* Without a good copy, those in doubt count. Without any, no repair will come, and a rollout must not wait for one. */
    n = n > 0 ? n
              : gfsi_master_inventory_holding(c->r->m->inventory, inode->id, at, GFSI_HELD_PARTLY,
                                              sound);
    n = n > 0 ? n
              : gfsi_master_inventory_holding(c->r->m->inventory, inode->id, at, GFSI_HELD_UNSEEN,
                                              sound);

    for (size_t i = 0; i < at->n; i++) {
        Goosefs__V1__UnsavedWorker *worker = find_worker(c, at->workers[i]);

        if (worker != NULL) {
            worker->files++;
            worker->alone += n == 0 || (n == 1 && sound[i]);
        }
    }
}

static void find_path(struct count *c, uint64_t id, char out[GFSI_PATH_MAX])
{
    if (gfsi_master_view_path(c->r->view, id, out, GFSI_PATH_MAX) != 0) {
        out[0] = '\0';
    }
}

/* Files that the origin does not get by itself, or not yet. The first of each kind stands for all. */
static void count_waiting(struct count *c, const struct gfsi_master_inode *inode,
                          const struct gfsi_master_holders *at)
{
    if ((inode->flags & GFSI_OPEN) != 0) {
        if (c->response.open++ == 0) {
            find_path(c, inode->id, c->open_path);
            gfsi_master_writers_describe(c->r->m->writers, inode->id, c->open_by);
        }
    } else if (at->kept && c->response.kept++ == 0) {
        find_path(c, inode->id, c->kept_path);
    }
}

static void count_loss(struct count *c, const struct gfsi_master_inode *inode,
                       const struct gfsi_master_holders *at)
{
    const enum gfsi_master_loss loss = gfsi_master_inventory_judge(
        c->r->m->inventory, gfsi_master_view_index(c->r->view), inode, at);

    if (loss == GFSI_LOSS_FINAL && c->response.lost++ == 0) {
        find_path(c, inode->id, c->lost_path);
    }
    if (loss == GFSI_LOSS_AWAY && c->response.stranded++ == 0) {
        find_path(c, inode->id, c->stranded_path);
    }
}

static int count_one(struct count *c, uint64_t id)
{
    struct gfsi_master_holders at;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(c->r->view, id, &inode);

    if (rc == 0 && gfsi_master_is_unnamed(&inode) && (inode.flags & GFSI_OPEN) == 0) {
        return 0; /* no origin will get it, and its client may be gone */
    }

    c->response.changes++;
    if (c->error[0] == '\0') {
        gfsi_master_follow_trouble(c->r->m->follow, id, c->error);
    }
    if (rc != 0 || (inode.flags & (GFSI_WRITTEN | GFSI_DIRECTORY | GFSI_SYMLINK)) != GFSI_WRITTEN) {
        return rc == GFS_ENOENT ? 0 : rc; /* one that was removed has a mark, too */
    }

    rc = gfsi_master_view_holders(c->r->view, id, &at);
    if (rc != 0) {
        return rc;
    }

    count_waiting(c, &inode, &at);
    if (inode.length == 0 && (inode.flags & GFSI_OPEN) == 0) {
        return 0; /* no worker is needed for it */
    }

    c->response.bytes += inode.length;
    count_holders(c, &inode, &at);
    count_loss(c, &inode, &at);
    return 0;
}

/* The caller may be waiting for the origin, so directories rest no longer. Each new file changes the time of its directory:
 * times count only when nothing else is left. */
static int count_metadata(struct count *c)
{
    struct gfsi_master_metadata at = {.inode_id = 0};
    uint64_t times = 0;
    uint64_t n = 0;
    int rc = 0;

    while (n < CHANGES_MAX && (rc = gfsi_master_view_next_metadata(c->r->view, &at)) == 1) {
        times += !at.access;
        n++;
    }

    if (n > 0) {
        gfsi_master_metadata_wanted(c->r->m->follow);
    }

    if (n > 0 && c->error[0] == '\0') {
        gfsi_master_metadata_trouble(c->r->m->follow, c->error);
    }

    c->response.changes += c->response.changes == 0 && times == n ? times : n - times;
    return rc < 0 ? rc : 0;
}

/* Of those that were not recalled, the journal may lack changes. */
static int count_delegations(struct count *c)
{
    struct gfsi_master_delegation d = {.id = 0};
    int rc = 0;

    while ((rc = gfsi_master_view_next_delegation(c->r->view, &d)) == 1) {
        struct gfsi_master_holders at = {.n = d.n_workers};

        memcpy(at.workers, d.workers, sizeof(at.workers));
        count_holders(c, &(struct gfsi_master_inode){.flags = GFSI_OPEN}, &at);
        c->response.changes++;
    }

    return rc;
}

/* Orphans count as changes, so that whatever waits for the origin waits for them, too. Nobody copies an orphan to another
 * worker: each holder counts as the only one. */
static void count_orphan(void *arg, const struct gfsi_master_orphan *orphan)
{
    struct count *c = arg;
    Goosefs__V1__UnsavedWorker *worker = find_worker(c, orphan->worker);

    if (worker != NULL) {
        worker->files++;
        worker->alone++;
    }

    if (orphan->first) {
        c->response.orphans++;
        c->response.orphan_bytes += orphan->file->length;
    }

    if (orphan->file->path[0] == '/' &&
        (c->orphan_path[0] == '\0' || strcmp(orphan->file->path, c->orphan_path) < 0)) {
        gfs_str_copy(c->orphan_path, sizeof(c->orphan_path), orphan->file->path);
    }
}

static void count_orphans(struct count *c)
{
    const uint64_t term = gfsi_master_write_term(c->r);

    c->response.n_checked =
        gfsi_master_orphans_checked(c->r->m->orphans, term, c->response.checked, WORKERS_MAX);

    const struct gfsi_master_orphans_state state =
        gfsi_master_orphans_each(c->r->m->orphans, term, count_orphan, c);

    c->response.changes += c->response.orphans;
    c->response.bytes += c->response.orphan_bytes;
    c->response.orphan_path = c->orphan_path;
    c->response.checked_workers = state.checked_workers;
    /* When a full table has just been emptied, the next orphans are yet to be reported. */
    c->response.unchecked_workers =
        state.unchecked_workers + (state.overflow && c->response.orphans == 0);
}

static void answer(struct count *c)
{
    char conflict[GFS_ERR_TEXT_MAX];

    if (c->error[0] == '\0') {
        gfsi_master_follow_name_trouble(c->r->m->follow, c->r->view, c->error);
    }

    if (c->error[0] == '\0') {
        gfsi_master_follow_too_long(c->r->m->follow, c->error);
    }

    gfsi_master_follow_conflict(c->r->m->follow, conflict);
    c->response.conflict = conflict;
    c->response.error = c->error;
    c->response.kept_path = c->kept_path;
    c->response.open_path = c->open_path;
    c->response.lost_path = c->lost_path;
    c->response.stranded_path = c->stranded_path;
    c->response.open_by = c->open_by;
    gfs_rpc_reply(c->r->call, &c->response.base);
}

int gfsi_master_run_get_unsaved(struct gfsi_master_request *r, struct gfs_err *err)
{
    struct count c = {.r = r, .response = GOOSEFS__V1__GET_UNSAVED_RESPONSE__INIT};
    struct gfsi_master_todo at = {0, 0, 0};
    int rc = gfsi_master_delegation_guard_all(r);

    (void)err;
    /* Callers that poll ask for an estimate. The others may be waiting to stop or delete workers. */
    if (!((const Goosefs__V1__GetUnsavedRequest *)r->message)->estimate) {
        gfsi_master_follow_waive_all(r->m->follow);
    }

    c.workers = gfs_arena_alloc(&r->arena, WORKERS_MAX * sizeof(*c.workers));
    c.response.workers = gfs_arena_alloc(&r->arena, WORKERS_MAX * sizeof(*c.response.workers));
    c.response.checked = gfs_arena_alloc(&r->arena, WORKERS_MAX * sizeof(*c.response.checked));
    if (c.workers == NULL || c.response.workers == NULL || c.response.checked == NULL) {
        return GFS_ENOMEM;
    }

    while (rc == 0 && c.response.changes < CHANGES_MAX &&
           (rc = gfsi_master_view_next_todo(r->view, &at)) == 1) {
        rc = count_one(&c, at.inode_id);
    }
    rc = rc != 0 ? rc : count_delegations(&c);
    if (rc == 0) {
        count_orphans(&c);
        rc = count_metadata(&c);
    }
    if (rc == 0) {
        answer(&c);
    }

    return rc;
}
