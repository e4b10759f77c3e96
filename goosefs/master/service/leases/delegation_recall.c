/* Requests and entries that need a delegated directory, and the thread that recalls it for them. */
#include "service/leases/delegation_state_priv.h"

#include <stdlib.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/ticket/change_log.h>

#include "writeback/follow_priv.h"
#include "namespace/journal_priv.h"
#include "quorum/quorum_priv.h"
#include "service/leases/lease_priv.h"
#include "namespace/era_priv.h"
#include "writers/writers_priv.h"

#define TICK_MS      50
#define IDLE_TICK_MS 500
#define SILENT_MS    5000 /* a holder sends a batch, or ends its delegation, every 2 s */
#define MAKE_WAY_MS  5000
#define NUDGES_MAX   256 /* sessions in one tick */

/* ---- guards --------------------------------------------------------------------------------- */

static bool estimates(const ProtobufCMessage *message)
{
    const void *q = message;

    return (message->descriptor == &goosefs__v1__count_request__descriptor &&
            ((const Goosefs__V1__CountRequest *)q)->estimate) ||
           (message->descriptor == &goosefs__v1__get_unsaved_request__descriptor &&
            ((const Goosefs__V1__GetUnsavedRequest *)q)->estimate);
}

static int block(struct gfsi_master_request *r, uint64_t from, uint64_t to, uint64_t dir)
{
    if (estimates(r->message)) {
        return 0;
    }

    r->recall_from = from;
    r->recall_to = to;
    r->recall_dir = dir;
    return GFS_EBUSY;
}

bool gfsi_master_delegation_is_own(const struct gfsi_master_request *r,
                                   const struct gfsi_master_delegation *d)
{
    return d->session == gfsi_master_lease_session_of(r->message) &&
           !gfsi_master_era_predates(r->m->ns, raft_node_group(r->m->node), r->view, d->id);
}

int gfsi_master_delegation_guard(struct gfsi_master_request *r,
                                 const struct gfsi_master_inode *inode)
{
    const uint64_t dir = (inode->flags & GFSI_DIRECTORY) != 0 ? inode->id : inode->parent_id;
    struct gfsi_master_delegation d;
    /* A load has no call that could wait for a recall, and works with what the journal has. */
    const int rc =
        r->edited || r->call == NULL ? GFS_ENOENT : gfsi_master_view_delegated(r->view, dir, &d);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }
    return gfsi_master_delegation_is_own(r, &d) ? 0 : block(r, d.id, d.id, dir);
}

int gfsi_master_delegation_guard_id(struct gfsi_master_request *r, uint64_t id)
{
    struct gfsi_master_delegation d = {.id = id};
    const int rc = gfsi_master_view_next_delegation(r->view, &d);

    if (rc != 1 || id < d.next_id || gfsi_master_delegation_is_own(r, &d)) {
        return rc < 0 ? rc : 0;
    }
    return block(r, d.id, d.id, 0);
}

int gfsi_master_delegation_guard_entry(struct gfsi_master_request *r,
                                       const Goosefs__V1__JournalEntry *entry)
{
    uint64_t id = 0;
    uint64_t dir = 0;
    const int rc = gfsi_master_view_delegation_in_way(r->view, entry, &id, &dir);

    return rc == 1 ? block(r, id, dir == GFSI_ALL_DIRS ? UINT64_MAX : id, dir) : rc;
}

int gfsi_master_delegation_guard_all(struct gfsi_master_request *r)
{
    struct gfsi_master_delegation d = {.id = 0};
    struct gfsi_master_state state;
    const int rc = r->recalled_all ? 0 : gfsi_master_view_next_delegation(r->view, &d);

    r->recalled_all = true;
    gfsi_master_view_state(r->view, &state);
    return rc == 1 ? block(r, d.id, state.next_id - 1, 0) : rc;
}

/* ---- watches -------------------------------------------------------------------------------- */

struct gfsi_master_watch *gfsi_master_watch_find(struct gfsi_master_delegations *all, uint64_t id,
                                                 const struct gfsi_master_delegation *d)
{
    struct gfsi_master_watch *w = GFS_MAP_FIND(&all->watches, id, struct gfsi_master_watch, link);

    if (w != NULL || d == NULL) {
        return w;
    }

    w = calloc(1, sizeof(*w));
    if (w != NULL) {
        w->delegation = *d;
        w->heard_ms = gfsi_master_now_ms();
        w->in_journal = true;
        gfs_buf_init(&w->tail, GFSI_ENTRY_MAX);
        gfs_map_insert(&all->watches, &w->link, id);
    }
    return w;
}

/* Under the mutex. */
static void recall(struct gfsi_master_delegations *all, struct gfsi_master_watch *w)
{
    if (w != NULL && w->recalled_ms == 0) {
        w->recalled_ms = gfsi_master_now_ms();
        gfs_ticker_wake(all->ticker);
    }
}

bool gfsi_master_delegations_heard(struct gfsi_master_delegations *all,
                                   const struct gfsi_master_delegation *d)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    struct gfsi_master_watch *w = gfsi_master_watch_find(all, d->id, d);

    if (w == NULL) {
        return true;
    }
    w->heard_ms = gfsi_master_now_ms();
    return w->recalled_ms != 0;
}

void gfsi_master_delegations_abandon(struct gfsi_master_delegations *all,
                                     const struct gfsi_master_delegation *d)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    struct gfsi_master_watch *w = gfsi_master_watch_find(all, d->id, d);

    if (w != NULL) {
        w->abandoned = true;
        recall(all, w);
    }
}

bool gfsi_master_delegations_admit(struct gfsi_master_delegations *all, uint64_t dir)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);

    const int64_t now_ms = gfsi_master_now_ms();

    return gfsi_master_holdoff_admit(&all->holdoffs, now_ms, GFSI_ALL_DIRS) &&
           gfsi_master_holdoff_admit(&all->holdoffs, now_ms, dir);
}

/* What the services do beside the journal after a single change. */
static void follow_up(struct gfs_master *m, const ProtobufCBinaryData *records)
{
    const uint8_t *body = NULL;
    size_t len = 0;

    for (size_t at = 0; gfs_change_log_next(records->data, records->len, &at, &body, &len);) {
        Goosefs__V1__JournalEntry *record = NULL;

        if (gfsi_master_journal_decode(body, len, &record, NULL) != 0) {
            continue;
        }

        if (record->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE && record->write->closes) {
            gfsi_master_writers_closed(m->writers, record->write->inode_id, record->write->writer);
        }
        gfsi_master_journal_free(record);
    }
}

void gfsi_master_delegations_applied(struct gfsi_master_delegations *all,
                                     const ProtobufCBinaryData *records, bool ends)
{
    follow_up(all->m, records);
    if (ends) {
        gfs_ticker_wake(all->ticker);
    }
}

/* ---- inode ids ------------------------------------------------------------------------------ */

#define IDS_FIRST  4093
#define IDS_MIN    61
#define IDS_GROWTH 16 /* a burst of creates reaches the maximum with its fourth delegation */

uint32_t gfsi_master_delegations_take_count(struct gfsi_master_delegations *all, uint32_t client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    uint32_t *demand = &all->demands[client % GFSI_DEMAND_PLACES];
    const uint32_t count = *demand != 0 ? *demand : IDS_FIRST;

    *demand = count / 2 > IDS_MIN ? count / 2 : IDS_MIN;
    return count | 1; /* odd for the reason that GFSI_DELEGATION_GRANT has */
}

static uint64_t count_creates(const ProtobufCBinaryData *records)
{
    const uint8_t *body = NULL;
    uint64_t n = 0;
    size_t len = 0;

    for (size_t at = 0; gfs_change_log_next(records->data, records->len, &at, &body, &len);) {
        Goosefs__V1__JournalEntry *record = NULL;

        n += gfsi_master_journal_decode(body, len, &record, NULL) == 0 &&
             record->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE;
        gfsi_master_journal_free(record);
    }
    return n;
}

void gfsi_master_delegations_note_use(struct gfsi_master_delegations *all,
                                      const struct gfsi_master_delegation *d,
                                      const ProtobufCBinaryData *records)
{
    const uint64_t used = d->next_id - (d->id - d->count + 1) + count_creates(records);
    const uint32_t wanted = used * IDS_GROWTH < GFSI_DELEGATION_GRANT ? (uint32_t)used * IDS_GROWTH
                                                                      : GFSI_DELEGATION_GRANT;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    uint32_t *demand = &all->demands[(d->first_writer >> 32) % GFSI_DEMAND_PLACES];

    if (wanted > *demand) {
        *demand = wanted > IDS_MIN ? wanted : IDS_MIN;
    }
}

/* ---- waiting -------------------------------------------------------------------------------- */

/* Under the mutex. */
static void need_end(struct gfsi_master_delegations *all, const struct gfsi_master_delegation *d)
{
    struct gfsi_master_watch *w = gfsi_master_watch_find(all, d->id, d);

    if (w != NULL && w->needed_ms == 0) {
        w->needed_ms = gfsi_master_now_ms();
    }
    recall(all, w);
}

void gfsi_master_delegations_wait(struct gfsi_master_delegations *all,
                                  struct gfsi_master_request *r)
{
    const bool leads = raft_node_is_leader(all->m->node);

    pthread_mutex_lock(&all->mutex);
    const bool waits = leads && !all->stopped;
    if (waits) {
        gfsi_master_holdoff_recall(&all->holdoffs, gfsi_master_now_ms(), r->recall_dir);
        STAILQ_INSERT_TAIL(&all->waiting, r, in_recall);
        gfs_ticker_wake(all->ticker);
    }
    pthread_mutex_unlock(&all->mutex);

    if (!waits) {
        gfsi_master_request_resume(r, GFS_ENOTLEADER, NULL);
    }
}

void gfsi_master_delegations_make_way(struct gfsi_master_delegations *all,
                                      const Goosefs__V1__JournalEntry *entry)
{
    const struct timespec moment = {.tv_nsec = 5 * GFS_NS_PER_MS};
    const int64_t until = gfs_clock_mono() + MAKE_WAY_MS * GFS_NS_PER_MS;
    struct gfs_master *m = all->m;

    while (raft_node_is_leader(m->node) && !atomic_load(&m->stopping) && gfs_clock_mono() < until) {
        struct gfsi_master_view *view = NULL;
        struct gfsi_master_delegation d;
        uint64_t id = 0;
        uint64_t dir = 0;
        const bool in_way = gfsi_master_view_open(m->ns, &view, NULL) == 0 &&
                            gfsi_master_view_delegation_in_way(view, entry, &id, &dir) == 1 &&
                            gfsi_master_view_delegation(view, id, &d) == 0;

        gfsi_master_view_close(view);
        if (!in_way) {
            return;
        }

        pthread_mutex_lock(&all->mutex);
        need_end(all, &d);
        if (dir == GFSI_ALL_DIRS) {
            GFS_MAP_EACH (w, &all->watches, struct gfsi_master_watch, link) {
                need_end(all, &w->delegation);
            }
        }
        /* Each round renews the hold-off, so the entry gets in before the next delegation. */
        gfsi_master_holdoff_recall(&all->holdoffs, gfsi_master_now_ms(), dir);
        gfsi_master_holdoff_resume(&all->holdoffs, gfsi_master_now_ms(), dir);
        pthread_mutex_unlock(&all->mutex);
        nanosleep(&moment, NULL);
    }
}

/* ---- the thread ----------------------------------------------------------------------------- */

/* Under the mutex: one watch for each delegation of the view, and none without a view. */
static void update_watches(struct gfsi_master_delegations *all, struct gfsi_master_view *view)
{
    struct gfsi_master_delegation d = {.id = 0};

    while (view != NULL && gfsi_master_view_next_delegation(view, &d) == 1) {
        struct gfsi_master_watch *w = gfsi_master_watch_find(all, d.id, &d);

        if (w != NULL) {
            w->delegation = d;
            w->in_journal = true;
        }
    }

    GFS_MAP_EACH (w, &all->watches, struct gfsi_master_watch, link) {
        if (!w->in_journal || view == NULL) {
            gfs_map_remove(&all->watches, &w->link);
            gfs_buf_fini(&w->tail);
            free(w);
        } else {
            w->in_journal = false; /* until the next look */
        }
    }
}

/* Under the mutex. Recalls what the request waits for; false: all of that has ended. */
static bool has_to_wait(struct gfsi_master_delegations *all, struct gfsi_master_view *view,
                        const struct gfsi_master_request *r)
{
    struct gfsi_master_delegation d = {.id = r->recall_from - 1};
    bool waits = false;

    while (gfsi_master_view_next_delegation(view, &d) == 1 && d.id <= r->recall_to) {
        need_end(all, &d);
        waits = true;
    }
    return waits && !gfs_rpc_call_cancelled(r->call);
}

/* Under the mutex. Returns how many sessions have to be asked to end their delegation. */
static size_t find_recalled(struct gfsi_master_delegations *all, uint64_t sessions[NUDGES_MAX])
{
    const int64_t now_ms = gfsi_master_now_ms();
    size_t n = 0;

    GFS_MAP_EACH (w, &all->watches, struct gfsi_master_watch, link) {
        if (now_ms - w->heard_ms > SILENT_MS) {
            recall(all, w);
        }
        if (w->recalled_ms != 0 && !w->nudged && !w->abandoned && n < NUDGES_MAX) {
            sessions[n++] = w->delegation.session;
            w->nudged = true;
        }
    }
    return n;
}

static void take_turn(struct gfsi_master_delegations *all)
{
    struct gfsi_master_requests ready = STAILQ_HEAD_INITIALIZER(ready);
    struct gfsi_master_requests asked = STAILQ_HEAD_INITIALIZER(asked);
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_request *r = NULL;
    uint64_t sessions[NUDGES_MAX];

    /* The requests are taken before the view is opened, so the view has the delegations that they have met. */
    pthread_mutex_lock(&all->mutex);
    STAILQ_CONCAT(&asked, &all->waiting);
    const bool stopped = all->stopped;
    pthread_mutex_unlock(&all->mutex);

    const bool leads = !stopped && raft_node_is_leader(all->m->node);
    const int rc = leads ? gfsi_master_view_open(all->m->ns, &view, NULL) : GFS_ENOTLEADER;

    pthread_mutex_lock(&all->mutex);
    if (rc == 0 || !leads) {
        update_watches(all, view);
    }
    while ((r = STAILQ_FIRST(&asked)) != NULL) {
        struct gfsi_master_requests *to =
            rc == 0 && has_to_wait(all, view, r) ? &all->waiting : &ready;

        STAILQ_REMOVE_HEAD(&asked, in_recall);
        STAILQ_INSERT_TAIL(to, r, in_recall);
        if (to == &ready) {
            gfsi_master_holdoff_resume(&all->holdoffs, gfsi_master_now_ms(), r->recall_dir);
        }
    }
    const size_t n = find_recalled(all, sessions);
    pthread_mutex_unlock(&all->mutex);
    gfsi_master_view_close(view);

    for (size_t i = 0; i < n; i++) {
        gfsi_master_lease_end_delegation(all->m->leases, sessions[i]);
    }
    while ((r = STAILQ_FIRST(&ready)) != NULL) {
        STAILQ_REMOVE_HEAD(&ready, in_recall);
        r->recall_to = 0;
        gfsi_master_request_resume(r, rc, NULL);
    }
}

static int64_t tick(void *arg)
{
    struct gfsi_master_delegations *all = arg;

    take_turn(all);
    if (gfsi_master_delegations_recover(all)) {
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    return (all->watches.n > 0 ? TICK_MS : IDLE_TICK_MS) * GFS_NS_PER_MS;
}

int gfsi_master_delegations_new(struct gfs_master *m, struct gfsi_master_delegations **out)
{
    struct gfsi_master_delegations *all = calloc(1, sizeof(*all));

    if (all == NULL) {
        return GFS_ENOMEM;
    }

    all->m = m;
    STAILQ_INIT(&all->waiting);
    pthread_mutex_init(&all->mutex, NULL);
    *out = all;
    return 0;
}

int gfsi_master_delegations_start(struct gfsi_master_delegations *all, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);

    return gfs_ticker_start("delegations", tick, all, &all->ticker, err);
}

void gfsi_master_delegations_stop(struct gfsi_master_delegations *all)
{
    if (all == NULL) {
        return;
    }

    pthread_mutex_lock(&all->mutex);
    all->stopped = true;
    pthread_mutex_unlock(&all->mutex);
    gfs_ticker_stop(all->ticker);
    take_turn(all); /* answers the requests that wait */
}

void gfsi_master_delegations_free(struct gfsi_master_delegations *all)
{
    if (all != NULL) {
        update_watches(all, NULL);
        gfs_map_fini(&all->watches);
        gfs_ticker_free(all->ticker);
        pthread_mutex_destroy(&all->mutex);
        free(all);
    }
}
