/* Ends a delegation whose holder does not. Its workers fence the log, and send the tail with a heartbeat. A client acknowledges
 * a change only when all of its workers have the record, so the tail of any one worker has every acknowledged change. A worker
 * whose machine was rebooted may have less, so the others are then waited for: its log alone counts as incomplete. */
#include "service/leases/delegation_state_priv.h"

#include <inttypes.h>

#include <gfs/base/auto.h>
#include <gfs/ticket/change_log.h>

#include "quorum/quorum_priv.h"
#include "writeback/follow_priv.h"
#include "orphans/orphans_priv.h"
#include "writers/writers_priv.h"

#define HOLDER_MS  1000 /* that a holder has to end a recalled delegation */
#define FENCED_MS  (GFS_DELEGATION_TRUST_MS + 100)
#define GIVE_UP_MS 60000        /* that requests wait without a tail */
#define CUT_OFF_MS (15 * 60000) /* ... while the leader hears no worker at all */

/* ---- heartbeats ----------------------------------------------------------------------------- */

/* The worker's bit in w->reported; 0: it has no log of this delegation. */
static unsigned bit_of(const struct gfsi_master_watch *w, uint64_t worker)
{
    for (size_t i = 0; i < w->delegation.n_workers; i++) {
        if (w->delegation.workers[i] == worker) {
            return 1u << i;
        }
    }
    return 0;
}

static bool is_fencing(const struct gfsi_master_watch *w, int64_t now_ms)
{
    return w->abandoned || (w->recalled_ms != 0 && now_ms - w->recalled_ms >= HOLDER_MS);
}

/* A power failure may leave a log at its full length, with zeros in place of records. */
static uint64_t find_valid_end(const Goosefs__V1__LogTail *tail, uint64_t applied)
{
    size_t at = applied - tail->offset;
    const uint8_t *body = NULL;
    size_t len = 0;

    while (gfs_change_log_next(tail->records.data, tail->records.len, &at, &body, &len)) {
    }
    return tail->offset + at;
}

static void take_tail(struct gfsi_master_delegations *all, uint64_t worker,
                      const Goosefs__V1__LogTail *tail)
{
    struct gfsi_master_watch *w = gfsi_master_watch_find(all, tail->delegation, NULL);
    const int64_t now_ms = gfsi_master_now_ms();

    if (w == NULL || !is_fencing(w, now_ms) || bit_of(w, worker) == 0 ||
        tail->offset > w->delegation.applied || tail->records.len > GFS_CHANGE_LOG_TAIL_MAX) {
        return;
    }

    /* Batches have come since the fence was ordered, and more of the log fits now: the worker is asked again. */
    if (tail->offset < w->delegation.applied && tail->offset + tail->records.len < tail->length) {
        return;
    }

    const uint64_t end = find_valid_end(tail, w->delegation.applied);

    if (w->reported == 0 || end > w->tail_end) {
        gfs_buf_fini(&w->tail);
        gfs_buf_init(&w->tail, GFS_CHANGE_LOG_TAIL_MAX + 1);
        if (tail->records.len > 0 &&
            gfs_buf_append(&w->tail, tail->records.data, tail->records.len) != 0) {
            w->reported = 0; /* all workers are asked again */
            w->fenced_ms = 0;
            w->sound_length = 0;
            return;
        }
        w->tail_offset = tail->offset;
        w->tail_end = end;
    }

    w->has_doubt = w->has_doubt || tail->in_doubt;
    if (!tail->in_doubt && tail->length > w->sound_length) {
        w->sound_length = tail->length;
    }

    w->reported |= bit_of(w, worker);
    w->fenced_ms = w->fenced_ms != 0 ? w->fenced_ms : now_ms;
    gfs_ticker_wake(all->ticker);
}

static int add_fence(const struct gfsi_master_delegations *all, const struct gfsi_master_watch *w,
                     struct gfs_arena *arena, Goosefs__V1__WorkerHeartbeatResponse *response)
{
    Goosefs__V1__LogTail *fence = gfs_arena_alloc(arena, sizeof(*fence));

    if (response->fence_logs == NULL) {
        response->fence_logs =
            (Goosefs__V1__LogTail **)gfs_arena_alloc(arena, all->watches.n * sizeof(void *));
    }
    if (fence == NULL || response->fence_logs == NULL) {
        return GFS_ENOMEM;
    }

    goosefs__v1__log_tail__init(fence);
    fence->delegation = w->delegation.id;
    fence->writer = gfsi_master_delegation_writer(&w->delegation, w->delegation.id);
    fence->offset = w->delegation.applied;
    response->fence_logs[response->n_fence_logs++] = fence;
    return 0;
}

int gfsi_master_delegations_beat(struct gfsi_master_delegations *all,
                                 const Goosefs__V1__WorkerHeartbeatRequest *beat,
                                 struct gfs_arena *arena,
                                 Goosefs__V1__WorkerHeartbeatResponse *response)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    const int64_t now_ms = gfsi_master_now_ms();
    int rc = 0;

    for (size_t i = 0; i < beat->n_log_tails; i++) {
        take_tail(all, beat->worker->id, beat->log_tails[i]);
    }

    GFS_MAP_EACH (w, &all->watches, struct gfsi_master_watch, link) {
        const unsigned bit = bit_of(w, beat->worker->id);

        response->delegates |= bit != 0;
        if (rc == 0 && (bit & ~w->reported) != 0 && is_fencing(w, now_ms)) {
            rc = add_fence(all, w, arena, response);
        }
    }
    return rc;
}

/* ---- the last batch ------------------------------------------------------------------------- */

static bool is_due(const struct gfsi_master_watch *w, int64_t now_ms, bool hears_workers)
{
    const int64_t patience_ms = hears_workers ? GIVE_UP_MS : CUT_OFF_MS;

    if (w->fenced_ms == 0) {
        return w->needed_ms != 0 && now_ms - w->needed_ms >= patience_ms;
    }

    const bool all = w->reported + 1 == 1u << w->delegation.n_workers;
    /* Deferred records reach the journal first, so a log may be shorter than `applied` and yet whole. */
    const bool damaged = w->sound_length == 0 && (w->has_doubt || w->delegation.applied > 0);

    /* A worker that has yet to answer may have the whole log. */
    return now_ms - w->fenced_ms >= (damaged && !all ? patience_ms : FENCED_MS) ||
           (w->abandoned && all);
}

/* Under the mutex. NULL: the client has lost nothing, or knows. */
static uint32_t *find_loss(struct gfsi_master_delegations *all, uint32_t client)
{
    for (size_t i = 0; client != 0 && i < all->n_given_up && i < GFSI_GIVEN_UP_PLACES; i++) {
        if (all->given_up[i] == client) {
            return &all->given_up[i];
        }
    }
    return NULL;
}

static void note_loss(struct gfsi_master_delegations *all, uint32_t client)
{
    if (find_loss(all, client) == NULL) {
        all->given_up[all->n_given_up++ % GFSI_GIVEN_UP_PLACES] = client;
    }
}

/* A watch with a tail stays until this thread removes it, but another heartbeat may replace the tail. */
static bool take_due(struct gfsi_master_delegations *all, Goosefs__V1__BatchEntry *batch,
                     struct gfs_buf *tail, struct gfsi_master_delegation *out)
{
    const int64_t now_ms = gfsi_master_now_ms();
    const bool hears_workers =
        gfsi_master_writers_deaf_until(all->m->writers, now_ms) <= now_ms - GIVE_UP_MS;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);

    GFS_MAP_EACH (w, &all->watches, struct gfsi_master_watch, link) {
        if (!is_due(w, now_ms, hears_workers) || w->retry_ms > now_ms ||
            (w->tail.len > 0 && gfs_buf_append(tail, w->tail.data, w->tail.len) != 0)) {
            continue;
        }

        /* A fence makes an empty log where a worker has none. A log is further ahead than a tail holds only if the journal has
         * lost batches. */
        const bool is_ahead = w->sound_length > w->delegation.applied + GFS_CHANGE_LOG_TAIL_MAX;

        batch->incomplete =
            w->sound_length == 0 || w->sound_length < w->delegation.applied || is_ahead;

        const uint32_t client = (uint32_t)(w->delegation.first_writer >> 32);
        if (w->fenced_ms == 0 || is_ahead || (batch->incomplete && w->has_doubt)) {
            note_loss(all, client);
        }

        w->retry_ms = now_ms + HOLDER_MS;
        batch->delegation = w->delegation.id;
        batch->offset = w->tail_offset;
        batch->records = (ProtobufCBinaryData){tail->len, (uint8_t *)tail->data};
        batch->ends = true;
        *out = w->delegation;
        return true;
    }
    return false;
}

bool gfsi_master_delegations_take_loss(struct gfsi_master_delegations *all, uint32_t client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    uint32_t *place = find_loss(all, client);

    if (place != NULL) {
        *place = 0;
    }
    return place != NULL;
}

bool gfsi_master_delegations_recover(struct gfsi_master_delegations *all)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__BatchEntry batch = GOOSEFS__V1__BATCH_ENTRY__INIT;
    struct gfs_buf tail gfs_auto_buf;
    struct gfsi_master_delegation ended;
    int64_t failed = 0;

    gfs_buf_init(&tail, GFS_CHANGE_LOG_TAIL_MAX + 1);
    if (!take_due(all, &batch, &tail, &ended)) {
        return false;
    }

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_BATCH;
    entry.batch = &batch;

    /* Twice: requests see the entry before this thread does, and a worker's list may end before the entry is applied. */
    const size_t n_suspects = batch.incomplete ? ended.n_workers : 0;

    gfsi_master_orphans_suspect(all->m->orphans, ended.workers, n_suspects);
    const int rc = gfsi_master_propose(all->m, &entry, &failed, NULL);
    gfsi_master_orphans_suspect(all->m->orphans, ended.workers, n_suspects);

    if (rc == 0) {
        GFS_LOG_(batch.incomplete ? GFS_LOG_WARN : GFS_LOG_INFO, GFSI_LOG,
                 batch.incomplete ? "ended a delegation without its whole log; changes may be lost"
                                  : "applied the log of a delegation whose client did not end it",
                 "delegation=%" PRIu64 " bytes=%zu failed=%" PRId64 " log_found=%d",
                 batch.delegation, tail.len, failed, !batch.incomplete);
        gfs_metric_add(all->m->count.recoveries, 1);
        gfsi_master_delegations_applied(all, &batch.records, false);
        gfsi_master_follow_changed(all->m->follow);
    }
    return true;
}
