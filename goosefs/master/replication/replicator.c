/* A writer replaces a worker that it loses. Nobody does that for a closed file, so the leader does: for files that
 * stay with the workers (MUST_CACHE), and for those whose upload fails, or waits for another change or a silent origin.
 * Others are at their origin sooner than copied.
 *
 *   (nothing) --- a worker is silent for 20 s ---> runs --- reported ---> done --- recorded ---> rests
 *       ^                                            |                                             |
 *       +--------------------------------------------+--- failed, or a worker of it is lost -------+
 *
 * A worker copies one file after the other, and not as fast as it can, so this can't take much of a network. What is lost with this leader, the
 * next one finds again.
 *
 * The same files are handed over when one of their workers is decommissioned, or has a failed disk: the new worker takes its
 * place in the mark. That needs no knowledge of silent workers, so a new leader begins with it at once.
 *
 * A holder that lacks a good copy (inventory_priv.h) gets the same task, and the mark stays as it is. */
#include "replication/copy_table_priv.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "replication/decommission_priv.h"
#include "replication/inventory_priv.h"
#include "writers/writers_priv.h"
#include "quorum/quorum_priv.h"
#include "registry/placement_priv.h"
#include "registry/registry_priv.h"

#define EACH     5000 /* ms between two searches */
#define REST     (INT64_C(30) * 1000)
#define SOON     1000 /* ms after a recorded copy: its rest, and the next search */
#define LOOK_MAX 2000 /* marks in one go */

typedef Goosefs__V1__ListWorkersResponse workers_list;

int gfsi_master_replicator_new(struct gfs_master *m, struct gfsi_master_replicator **out)
{
    struct gfsi_master_replicator *r = calloc(1, sizeof(*r));

    if (r == NULL) {
        return GFS_ENOMEM;
    }

    r->m = m;
    pthread_mutex_init(&r->mutex, NULL);
    *out = r;
    return 0;
}

void gfsi_master_replicator_free(struct gfsi_master_replicator *r)
{
    if (r != NULL) {
        pthread_mutex_destroy(&r->mutex);
        free(r);
    }
}

/* ---- which files ---------------------------------------------------------------------------- */

static bool disk_failed(struct gfsi_master_replicator *r, uint64_t worker)
{
    return gfsi_master_placement_disk_failed(r->m->placement, worker, gfsi_master_now_ms());
}

static bool must_leave(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                       uint64_t worker)
{
    return gfsi_master_is_decommissioned(view, worker) || disk_failed(r, worker);
}

/* A worker with one failed disk may have another. That is better than no copy, but no reason to give one up. */
static bool is_target(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                      const struct gfsi_master_copy *copy, uint64_t worker)
{
    return copy->replaces != 0 ? !must_leave(r, view, worker)
                               : !gfsi_master_is_decommissioned(view, worker);
}

/* Of the workers that have a file, those that were heard of not long ago. */
static size_t find_present(struct gfsi_master_replicator *r, const struct gfsi_master_holders *at,
                           uint64_t out[GFSI_HOLDERS_MAX])
{
    int64_t since_ms = gfsi_master_now_ms() - GFSI_WORKER_GONE;
    size_t n = 0;

    for (size_t i = 0; i < at->n; i++) {
        if (gfsi_master_placement_heard(r->m->placement, at->workers[i], since_ms)) {
            out[n++] = at->workers[i];
        }
    }

    return n;
}

/* Where others reach the worker that has the file; "" when it is not known. */
static void find_address(const workers_list *list, struct gfsi_master_copy_source *source)
{
    for (size_t i = 0; i < list->n_workers; i++) {
        if (list->workers[i]->id == source->worker) {
            gfs_str_copy(source->address, sizeof(source->address), list->workers[i]->data_address);
        }
    }
}

/* Under the mutex. */
static struct gfsi_master_copy *find_copy(struct gfsi_master_replicator *r, uint64_t writer)
{
    for (size_t i = 0; i < GFSI_COPIES_MAX; i++) {
        if (r->copies[i].state != GFSI_COPY_NONE && r->copies[i].writer == writer) {
            return &r->copies[i];
        }
    }

    return NULL;
}

/* Under the mutex. A free place, or NULL: then the next search finds the file again. */
static struct gfsi_master_copy *find_place(struct gfsi_master_replicator *r)
{
    for (size_t i = 0; i < GFSI_COPIES_MAX; i++) {
        if (r->copies[i].state == GFSI_COPY_NONE) {
            return &r->copies[i];
        }
    }

    return NULL;
}

/* Under the mutex. Copies that a full worker has refused count too, or they would take all places. */
static bool is_busy(const struct gfsi_master_replicator *r, uint64_t worker)
{
    size_t n = 0;

    for (size_t i = 0; i < GFSI_COPIES_MAX; i++) {
        const struct gfsi_master_copy *copy = &r->copies[i];

        n += copy->to == worker && (copy->state == GFSI_COPY_RUNS ||
                                    (copy->state == GFSI_COPY_RESTS && copy->lacks_room));
    }

    return n >= GFSI_WORKER_COPIES_MAX;
}

/* Begins a copy, if there is a place for it: to copy->to, or else to a worker that is none of the n `workers`. These have room
 * for one more. */
static bool begin(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                  const workers_list *list, const struct gfsi_master_inode *inode,
                  const struct gfsi_master_holders *at, uint64_t *workers, size_t n,
                  struct gfsi_master_copy *copy)
{
    /* First, because with fewer workers than copies each search comes here for every dirty file. */
    if (copy->to == 0 &&
        !gfsi_master_placement_can_choose(r->m->placement, workers, n, gfsi_master_now_ms())) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    struct gfsi_master_copy *place = find_place(r);
    const uint64_t damaged = r->uploads.damaged_holder(r->uploads.arg, inode->id, at->writer);

    /* A copy of damaged bytes would get a checksum that matches them. */
    if (damaged == copy->from.worker) {
        return false;
    }

    for (size_t i = 0; i < n; i++) {
        if (workers[i] != copy->from.worker && workers[i] != damaged &&
            gfsi_master_placement_is_live(r->m->placement, workers[i], gfsi_master_now_ms())) {
            copy->other.worker = workers[i];
        }
    }

    if (copy->other.worker != 0 && disk_failed(r, copy->from.worker)) {
        const uint64_t failed = copy->from.worker;

        copy->from.worker = copy->other.worker;
        copy->other.worker = failed;
    }

    if (place == NULL || find_copy(r, at->writer) != NULL ||
        (!disk_failed(r, copy->replaces) &&
         !r->uploads.is_stalled(r->uploads.arg, view, inode, at))) {
        return false;
    }

    if (copy->to == 0 && gfsi_master_placement_choose(r->m->placement, 0, 1, gfsi_master_now_ms(),
                                                      workers, &n) > 0) {
        copy->to = workers[n - 1];
    }

    if (!gfsi_master_placement_ends_tasks(r->m->placement, copy->to, gfsi_master_now_ms()) ||
        !is_target(r, view, copy, copy->to) || is_busy(r, copy->to)) {
        return false;
    }

    copy->state = GFSI_COPY_RUNS;
    copy->writer = at->writer;
    find_address(list, &copy->from);
    find_address(list, &copy->other);
    *place = *copy;
    return true;
}

/* Begins to hand a file over, if it needs a worker that it must leave. Its live workers take turns as the source: one of them
 * may have lost the bytes. */
static bool hand_over(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                      const workers_list *list, const struct gfsi_master_inode *inode,
                      const struct gfsi_master_holders *at)
{
    struct gfsi_master_copy copy = {.inode_id = inode->id};
    uint64_t workers[GFSI_HOLDERS_MAX + 1];
    int64_t now_ms = gfsi_master_now_ms();
    size_t turn = (size_t)(now_ms / REST);
    size_t live = 0;

    for (size_t i = 0; i < at->n; i++) {
        uint64_t worker = at->workers[(i + turn) % at->n];

        workers[i] = worker;
        copy.replaces = must_leave(r, view, worker) ? worker : copy.replaces;
        if (gfsi_master_placement_is_live(r->m->placement, worker, now_ms)) {
            copy.from.worker = worker;
            live++;
        }
    }

    /* A silent holder is replaced before a failed disk, whose copy may be readable. */
    if (copy.replaces == 0 || live == 0 ||
        (live < at->n && !gfsi_master_is_decommissioned(view, copy.replaces)) ||
        gfsi_master_has_enough_staying(r->m, view, inode, at) ||
        !begin(r, view, list, inode, at, workers, at->n, &copy)) {
        return false;
    }

    gfs_info(GFSI_LOG, "a written file leaves a decommissioned or failed worker",
             "inode=%" PRIu64 " bytes=%" PRIu64 " worker=%016" PRIx64 " to=%016" PRIx64, inode->id,
             inode->length, copy.replaces, copy.to);
    return true;
}

/* Without a good copy, one in doubt goes to a holder that has none: it has the synced bytes. An absent holder may have a good one. */
static size_t plan_from_doubt(struct gfsi_master_replicator *r, uint64_t inode_id,
                              const struct gfsi_master_holders *at, struct gfsi_master_copy *copy,
                              uint64_t *sources)
{
    const uint64_t key = gfs_label_file_key(inode_id, at->writer);
    size_t n = 0;

    copy->to = 0;
    for (size_t i = 0; i < at->n; i++) {
        const uint64_t worker = at->workers[i];

        if (!gfsi_master_placement_ends_tasks(r->m->placement, worker, gfsi_master_now_ms())) {
            return 0;
        }

        const enum gfsi_master_held held = gfsi_master_inventory_held(r->m->inventory, worker, key);

        if (held == GFSI_HELD_IN_DOUBT || held == GFSI_HELD_PARTLY) {
            copy->from.worker = sources[n++] = worker;
        } else if (!disk_failed(r, worker)) {
            copy->to = worker;
        }
    }

    return n;
}

/* Begins to mend a holder's bad copy from a good one, which may be on a failing disk. */
static void repair(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                   const workers_list *list, const struct gfsi_master_inode *inode,
                   const struct gfsi_master_holders *at)
{
    struct gfsi_master_copy copy = {.inode_id = inode->id, .repairs = true};
    uint64_t sources[GFSI_HOLDERS_MAX + 1];
    size_t n = 0;

    for (size_t i = 0; i < at->n; i++) {
        const uint64_t worker = at->workers[i];

        if (gfsi_master_placement_ends_tasks(r->m->placement, worker, gfsi_master_now_ms()) &&
            !gfsi_master_inventory_lacks(r->m->inventory, worker, inode, at)) {
            copy.from.worker = sources[n++] = worker;
        } else if (gfsi_master_placement_is_sound(r->m->placement, worker, gfsi_master_now_ms())) {
            copy.to = worker;
        }
    }

    n = n > 0 ? n : plan_from_doubt(r, inode->id, at, &copy, sources);
    if (n > 0 && copy.to != 0 && begin(r, view, list, inode, at, sources, n, &copy)) {
        gfs_info(GFSI_LOG,
                 "a worker's copy of a written file is missing or damaged, and is repaired",
                 "inode=%" PRIu64 " bytes=%" PRIu64 " from=%016" PRIx64 " to=%016" PRIx64,
                 inode->id, inode->length, copy.from.worker, copy.to);
    }
}

/* Begins the copy of a file that has lost a worker. */
static bool replace_lost(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                         const workers_list *list, const struct gfsi_master_inode *inode,
                         const struct gfsi_master_holders *at)
{
    struct gfsi_master_copy copy = {.inode_id = inode->id};
    uint64_t workers[GFSI_HOLDERS_MAX + 1];
    const size_t n = find_present(r, at, workers);

    /* A new leader has to hear of all workers before it takes one for lost. */
    if (gfsi_master_now_ms() - r->leadership.begins_ms < GFSI_WORKER_GONE || n == 0 ||
        n >= gfsi_master_copies_of(r->m, view, inode->mount_id)) {
        return false;
    }

    copy.from.worker = workers[(size_t)(gfsi_master_now_ms() / REST) % n]; /* one may be damaged */
    if (!begin(r, view, list, inode, at, workers, n, &copy)) {
        return false;
    }

    gfs_info(GFSI_LOG, "a written file has lost a worker, and is copied",
             "inode=%" PRIu64 " bytes=%" PRIu64 " from=%016" PRIx64 " to=%016" PRIx64, inode->id,
             inode->length, copy.from.worker, copy.to);
    return true;
}

static void plan(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                 const workers_list *list, uint64_t inode_id)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_holders at;

    if (gfsi_master_view_holders(view, inode_id, &at) != 0 || at.n == 0 ||
        gfsi_master_view_inode(view, inode_id, &inode) != 0 ||
        (inode.flags & (GFSI_WRITTEN | GFSI_OPEN)) != GFSI_WRITTEN || inode.length == 0) {
        return;
    }

    const enum gfsi_master_loss loss =
        gfsi_master_inventory_judge(r->m->inventory, gfsi_master_view_index(view), &inode, &at);

    r->n_lost += loss != GFSI_LOSS_NONE && !gfsi_master_is_removed(&inode);
    if (loss == GFSI_LOSS_FINAL) {
        return; /* no copy could complete */
    }

    if (!hand_over(r, view, list, &inode, &at) && !replace_lost(r, view, list, &inode, &at)) {
        repair(r, view, list, &inode, &at);
    }
}

static void rewind_search(struct gfsi_master_replicator *r)
{
    r->n_lost = 0;
    r->search_at = (struct gfsi_master_todo){.mount_id = 0};
}

static void search(struct gfsi_master_replicator *r, const workers_list *list)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    int more = gfsi_master_view_open(r->m->ns, &view, NULL) == 0 ? 1 : GFS_EIO;

    for (int i = 0; more == 1 && i < LOOK_MAX; i++) {
        more = gfsi_master_view_next_todo(view, &r->search_at);
        if (more == 1) {
            plan(r, view, list, r->search_at.inode_id);
        }
    }

    if (more == 0) {
        gfs_metric_set(r->m->count.lost_files, r->n_lost);
    }

    if (more != 1) {
        rewind_search(r);
        r->search_ms = gfsi_master_now_ms() + EACH;
    }
}

/* ---- the end of copies ---------------------------------------------------------------------- */

/* The workers of a file with the one that has copied it. 0: the copy is too many. A lost worker may be back with its own,
 * or a decommissioned one takes part again. */
static size_t find_holders(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                           const struct gfsi_master_copy *copy, uint64_t out[GFSI_HOLDERS_MAX])
{
    struct gfsi_master_inode inode;
    struct gfsi_master_holders at;
    bool found = false;
    size_t n;

    if (gfsi_master_view_inode(view, copy->inode_id, &inode) != 0 ||
        gfsi_master_view_holders(view, copy->inode_id, &at) != 0 ||
        !is_target(r, view, copy, copy->to)) {
        return 0;
    }

    if (copy->replaces != 0) {
        for (size_t i = 0; i < at.n; i++) {
            found = found || at.workers[i] == copy->replaces;
            out[i] = at.workers[i] == copy->replaces ? copy->to : at.workers[i];
        }

        return found && must_leave(r, view, copy->replaces) ? at.n : 0;
    }

    n = find_present(r, &at, out);
    if (n == 0 || n >= gfsi_master_copies_of(r->m, view, inode.mount_id)) {
        return 0;
    }

    out[n] = copy->to;
    return n + 1;
}

/* A worker may have many files to copy, so their places are not kept for long. */
static void hurry(struct gfsi_master_replicator *r, uint64_t writer)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    struct gfsi_master_copy *copy = find_copy(r, writer);
    int64_t soon_ms = gfsi_master_now_ms() + SOON;

    if (copy != NULL) {
        copy->rests_ms = soon_ms;
    }

    r->search_ms = r->search_ms < soon_ms ? r->search_ms : soon_ms;
}

static void record(struct gfsi_master_replicator *r, const struct gfsi_master_copy *copy)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__HoldersEntry holders = GOOSEFS__V1__HOLDERS_ENTRY__INIT;
    uint64_t workers[GFSI_HOLDERS_MAX];
    struct gfsi_master_view *view = NULL;
    size_t n;

    if (gfsi_master_view_open(r->m->ns, &view, NULL) != 0) {
        return;
    }

    n = find_holders(r, view, copy, workers);
    gfsi_master_view_close(view); /* the journal waits for views */
    if (n == 0) {
        return;
    }

    holders.inode_id = copy->inode_id;
    holders.writer = copy->writer;
    holders.workers = workers;
    holders.n_workers = n;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_HOLDERS;
    entry.holders = &holders;
    /* After a failure it is copied again. */
    if (gfsi_master_propose(r->m, &entry, NULL, NULL) == 0) {
        hurry(r, copy->writer);
    }
}

/* The next one that is to be recorded, which rests from now on. Others whose worker is lost or hangs, or whose rest is over,
 * make room. */
static bool next_done(struct gfsi_master_replicator *r, struct gfsi_master_copy *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    int64_t now_ms = gfsi_master_now_ms();

    for (size_t i = 0; i < GFSI_COPIES_MAX; i++) {
        struct gfsi_master_copy *copy = &r->copies[i];

        if (copy->state == GFSI_COPY_DONE) {
            copy->state = GFSI_COPY_RESTS;
            copy->rests_ms = now_ms + REST;
            *out = *copy;
            return true;
        }

        if ((copy->state == GFSI_COPY_RESTS && copy->rests_ms <= now_ms) ||
            (copy->state == GFSI_COPY_RUNS &&
             (!gfsi_master_placement_is_live(r->m->placement, copy->from.worker, now_ms) ||
              !gfsi_master_placement_ends_tasks(r->m->placement, copy->to, now_ms)))) {
            copy->state = GFSI_COPY_NONE;
        }
    }

    return false;
}

void gfsi_master_replicator_turn(struct gfsi_master_replicator *r,
                                 struct gfsi_master_leadership leadership,
                                 struct gfsi_master_upload_state uploads)
{
    struct gfsi_master_copy copy;
    workers_list *list;

    if (leadership.term != r->leadership.term) {
        rewind_search(r);
        gfs_metric_set(r->m->count.lost_files, 0);
    }

    r->leadership = leadership;
    r->uploads = uploads;
    if (leadership.term == 0 || gfsi_master_now_ms() < leadership.begins_ms) {
        return;
    }

    while (next_done(r, &copy)) {
        gfsi_master_inventory_note(r->m->inventory, copy.to,
                                   gfs_label_file_key(copy.inode_id, copy.writer), GFSI_HELD_GOOD,
                                   true);
        if (copy.repairs) {
            hurry(r, copy.writer);
        } else {
            record(r, &copy);
        }
    }

    if (gfsi_master_now_ms() < r->search_ms) {
        return;
    }

    list = gfsi_master_registry_list(r->m->registry, gfs_clock_mono() / GFS_NS_PER_MS);
    if (list != NULL) {
        search(r, list);
        goosefs__v1__list_workers_response__free_unpacked(list, NULL);
    }
}

/* ---- workers -------------------------------------------------------------------------------- */

void gfsi_master_replicator_report(struct gfsi_master_replicator *r,
                                   const Goosefs__V1__ReportUploadRequest *q)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    struct gfsi_master_copy *copy = find_copy(r, q->copied);

    if (copy == NULL || copy->inode_id != q->inode_id || copy->state != GFSI_COPY_RUNS ||
        q->copied_to != copy->to) {
        return;
    }

    copy->state = q->error == 0 ? GFSI_COPY_DONE : GFSI_COPY_RESTS;
    copy->lacks_room = q->error == GFS_ENOSPC;
    copy->rests_ms = gfsi_master_now_ms() + REST;
}

bool gfsi_master_replicator_has_too_many(struct gfsi_master_replicator *r,
                                         struct gfsi_master_view *view, uint64_t worker,
                                         const Goosefs__V1__WrittenFile *file,
                                         const struct gfsi_master_holders *at)
{
    struct gfsi_master_inode inode;

    if (gfsi_master_is_holder(at, worker)) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    /* It may be the one that copies. */
    return find_copy(r, file->writer) == NULL &&
           gfsi_master_view_inode(view, file->inode_id, &inode) == 0 &&
           (inode.flags & GFSI_OPEN) == 0;
}
