/* The rules of leases: what is given, recalled and waited for. */
#include "registry/leases_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/assert.h>
#include <gfs/base/err.h>
#include <gfs/base/log.h>

#include "registry/lease_table_priv.h"

#define LOG "master"

/* Enough to tell sessions apart in a log; who knows the whole number can speak for the client. */
#define SHORT(session) ((unsigned)((session) % 65536))

int gfsi_leases_new(const struct gfsi_lease_limits *limits, struct gfsi_leases **out)
{
    struct gfsi_leases *l = calloc(1, sizeof(*l));

    if (l == NULL) {
        return GFS_ENOMEM;
    }

    if (gfs_hash_secret_init(&l->secret) != 0) {
        free(l);
        return GFS_EIO;
    }

    l->limits = limits != NULL ? *limits : (struct gfsi_lease_limits){0};
    l->limits.sessions = l->limits.sessions != 0 ? l->limits.sessions : GFSI_LEASE_SESSIONS_MAX;
    l->limits.of_session = l->limits.of_session != 0 ? l->limits.of_session : GFSI_LEASE_DIRS_MAX;
    l->limits.all = l->limits.all != 0 ? l->limits.all : GFSI_LEASES_MAX;
    TAILQ_INIT(&l->sessions);
    TAILQ_INIT(&l->owing);
    TAILQ_INIT(&l->ready);
    TAILQ_INIT(&l->dropped);
    TAILQ_INIT(&l->waiting);
    TAILQ_INIT(&l->out);
    TAILQ_INIT(&l->hot);
    for (size_t i = 0; i < GFSI_LEASE_SLOTS; i++) {
        TAILQ_INIT(&l->slots[i]);
    }

    *out = l;
    return 0;
}

void gfsi_leases_stats(const struct gfsi_leases *l, struct gfsi_lease_stats *out)
{
    *out = l->stats;
}

/* ---- recalls -------------------------------------------------------------------------------- */

static void recall_hold(struct gfsi_leases *l, struct gfsi_lease_hold *hold, int64_t now_ms)
{
    struct gfsi_lease_session *s = hold->session;

    TAILQ_REMOVE(&s->held, hold, in_session);
    TAILQ_INSERT_TAIL(&s->recalled, hold, in_session);
    if (s->n_recalled++ == 0) {
        TAILQ_INSERT_TAIL(&l->owing, s, in_owing);
    }

    hold->recall = ++s->recalls;
    hold->recalled_ms = now_ms;
    l->stats.recalls++;
    gfs_debug(LOG, "lease recalled", "session=%04x inode=%" PRIu64 " recall=%" PRIu64, SHORT(s->id),
              hold->dir->id, hold->recall);
    gfsi_lease_session_ready(l, s);
}

/* The client was silent for so long that it no longer answers for anything. It hears of that when it comes. */
static void lapse(struct gfsi_leases *l, struct gfsi_lease_session *s)
{
    gfsi_lease_session_clear(l, s);
    s->all = ++s->recalls;
    gfsi_lease_session_ready(l, s);
}

/* A change had to wait for it. */
static void punish(struct gfsi_leases *l, struct gfsi_lease_session *s, int64_t now_ms)
{
    size_t host = s->host % GFSI_LEASE_HOSTS;

    gfs_info(LOG, "a client did not answer for its leases, and gets none for a while",
             "session=%04x leases=%zu", SHORT(s->id), s->n_holds);
    lapse(l, s);
    s->banned_until = now_ms + GFSI_LEASE_SILENT;
    l->hosts[host].late = l->hosts[host].late_until > now_ms ? l->hosts[host].late + 1 : 1;
    l->hosts[host].late_until = s->banned_until;
    l->stats.late++;
}

static void recall_dir(struct gfsi_leases *l, struct gfsi_lease_dir *dir, uint64_t but,
                       int64_t now_ms)
{
    struct gfsi_lease_hold *hold = LIST_FIRST(&dir->holds);

    dir->changing++; /* so that it stays */
    while (hold != NULL) {
        struct gfsi_lease_hold *next = LIST_NEXT(hold, in_dir);
        struct gfsi_lease_session *s = hold->session;

        if (s->id != but && s->expires_ms <= now_ms) {
            lapse(l, s);
        } else if (s->id != but && hold->recall == 0) {
            recall_hold(l, hold, now_ms);
        }

        hold = next;
    }

    dir->changing--;
}

void gfsi_lease_recall_session(struct gfsi_leases *l, struct gfsi_lease_session *s, int64_t now_ms)
{
    struct gfsi_lease_hold *hold;

    while ((hold = TAILQ_FIRST(&s->held)) != NULL) {
        recall_hold(l, hold, now_ms);
    }
}

/* Half of `out` is kept for the last bucket. */
size_t gfsi_leases_next_dirs(const struct gfsi_leases *l, uint64_t *at,
                             uint64_t out[GFSI_LEASE_LOOK])
{
    size_t n = 0;

    while (*at < GFS_MAP_SCAN_END && n < GFSI_LEASE_LOOK / 2) {
        for (const struct gfs_map_node *dir = gfs_map_scan(&l->dirs, at);
             dir != NULL && n < GFSI_LEASE_LOOK; dir = dir->next) {
            out[n++] = dir->key;
        }
    }

    return n;
}

void gfsi_leases_recall(struct gfsi_leases *l, int64_t now_ms, uint64_t id)
{
    struct gfsi_lease_dir *dir = id != 0 ? gfsi_lease_dir_find(l, id) : NULL;
    struct gfsi_lease_session *s;

    if (dir != NULL) {
        recall_dir(l, dir, 0, now_ms);
        gfsi_lease_dir_heat(l, dir, now_ms);
    }

    if (id == 0) {
        TAILQ_FOREACH(s, &l->sessions, by_heard)
        {
            gfsi_lease_recall_session(l, s, now_ms);
        }
    }
}

void gfsi_leases_contend(struct gfsi_leases *l, int64_t now_ms, uint64_t id)
{
    struct gfsi_lease_dir *dir = gfsi_lease_dir_find(l, id);

    if (dir != NULL) {
        dir->run.alone_from = dir->changed_until = now_ms + GFSI_LEASE_HOT;
    }
}

/* ---- changes -------------------------------------------------------------------------------- */

int gfsi_lease_change_add(struct gfsi_lease_change *change, uint64_t dir)
{
    size_t n = change->n;

    if (n >= GFSI_LEASE_FEW && (n & (n - 1)) == 0) { /* full: room for twice as many */
        uint64_t *more = realloc(change->more, 2 * n * sizeof(*more));

        if (more == NULL) {
            return GFS_ENOMEM;
        }

        if (change->more == NULL) {
            memcpy(more, change->few, sizeof(change->few));
        }

        change->more = more;
    }

    (change->more != NULL ? change->more : change->few)[change->n++] = dir;
    return 0;
}

static bool has_unconfirmed_recall(const struct gfsi_leases *l, int64_t by_ms)
{
    const struct gfsi_lease_session *s;

    TAILQ_FOREACH(s, &l->owing, in_owing)
    {
        if (TAILQ_FIRST(&s->recalled)->recalled_ms <= by_ms) {
            return true;
        }
    }

    return false;
}

/* Nobody else answers for what it changes; or it has failed. */
static bool may_go(const struct gfsi_leases *l, const struct gfsi_lease_change *change)
{
    const struct gfsi_lease_session *own =
        change->session != 0 ? gfsi_lease_session_find(l, change->session) : NULL;
    const uint64_t *dirs = gfsi_lease_change_dirs(change);

    if (change->rc != 0 || change->early || l->n_awaited > 0) {
        return change->rc != 0 || change->early;
    }

    for (size_t i = 0; i < change->n; i++) {
        const struct gfsi_lease_dir *dir = gfsi_lease_dir_find(l, dirs[i]);
        bool holds = own != NULL && dir->n_holds == 1 && LIST_FIRST(&dir->holds)->session == own;

        if (dir->n_holds > (holds ? 1 : 0)) {
            return false;
        }
    }

    return change->recalled_by_ms == 0 || !has_unconfirmed_recall(l, change->recalled_by_ms);
}

static void look(struct gfsi_leases *l)
{
    struct gfsi_lease_change *change = TAILQ_FIRST(&l->waiting);

    while (l->look && l->term != 0 && change != NULL) {
        struct gfsi_lease_change *next = TAILQ_NEXT(change, next);

        if (may_go(l, change)) {
            TAILQ_REMOVE(&l->waiting, change, next);
            TAILQ_INSERT_TAIL(&l->out, change, next);
        }

        change = next;
    }

    l->look = false;
}

/* Each change of a directory is counted there until it ends. */
static int count(struct gfsi_leases *l, int64_t now_ms, struct gfsi_lease_change *change)
{
    const uint64_t *dirs = gfsi_lease_change_dirs(change);

    change->number = ++l->n_changes;
    for (size_t i = 0; i < change->n; i++) {
        struct gfsi_lease_dir *dir = gfsi_lease_dir_get(l, dirs[i]);

        if (dir == NULL) {
            while (i > 0) {
                dir = gfsi_lease_dir_find(l, dirs[--i]);
                dir->changing--;
                gfsi_lease_dir_tidy(l, dir);
            }

            return GFS_ENOMEM;
        }

        if (dir->run.session != change->session) {
            dir->run = (struct gfsi_lease_run){.session = change->session,
                                               .first = change->number,
                                               .n_earlier = dir->changing,
                                               .alone_from = dir->changed_until};
        }

        dir->changing++;
    }

    change->term = l->term;
    for (size_t i = 0; i < change->n; i++) {
        recall_dir(l, gfsi_lease_dir_find(l, dirs[i]), change->session, now_ms);
    }

    return 0;
}

int gfsi_leases_begin(struct gfsi_leases *l, int64_t now_ms, struct gfsi_lease_change *change)
{
    int rc = l->term == 0 ? 0 : count(l, now_ms, change);

    if (rc != 0) {
        return rc;
    }

    if (l->term != 0 && may_go(l, change)) {
        return 1;
    }

    TAILQ_INSERT_TAIL(&l->waiting, change, next);
    return 0;
}

void gfsi_leases_end(struct gfsi_leases *l, int64_t now_ms, struct gfsi_lease_change *change)
{
    const uint64_t *dirs = gfsi_lease_change_dirs(change);

    for (size_t i = 0; change->term != 0 && change->term == l->term && i < change->n; i++) {
        struct gfsi_lease_dir *dir = gfsi_lease_dir_find(l, dirs[i]);

        dir->changing--;
        dir->changed_until = now_ms + GFSI_LEASE_HOT;
        if (change->number < dir->run.first) {
            dir->run.n_earlier--;
            dir->run.alone_from = dir->changed_until;
        }
        gfsi_lease_dir_heat(l, dir, now_ms);
    }

    free(change->more);
    *change = (struct gfsi_lease_change){0};
}

struct gfsi_lease_change *gfsi_leases_next_change(struct gfsi_leases *l)
{
    struct gfsi_lease_change *change;

    look(l);
    change = TAILQ_FIRST(&l->out);
    if (change != NULL) {
        TAILQ_REMOVE(&l->out, change, next);
    }

    return change;
}

bool gfsi_leases_has_news(const struct gfsi_leases *l)
{
    return l->look || !TAILQ_EMPTY(&l->out) || !TAILQ_EMPTY(&l->ready) || !TAILQ_EMPTY(&l->dropped);
}

/* ---- terms ---------------------------------------------------------------------------------- */

uint64_t gfsi_leases_term(const struct gfsi_leases *l)
{
    return l->term;
}

void gfsi_leases_leave(struct gfsi_leases *l)
{
    struct gfsi_lease_session *s;
    struct gfsi_lease_change *change;

    while ((s = TAILQ_FIRST(&l->sessions)) != NULL) {
        gfsi_lease_session_remove(l, s);
    }

    TAILQ_CONCAT(&l->out, &l->waiting, next);
    TAILQ_FOREACH(change, &l->out, next)
    {
        change->rc = GFS_ENOTLEADER;
    }

    GFS_MAP_EACH (dir, &l->dirs, struct gfsi_lease_dir, link) {
        free(dir); /* changes that go on are of another term */
    }

    gfs_map_fini(&l->dirs);
    gfs_map_fini(&l->holds);
    gfs_map_fini(&l->by_id);
    TAILQ_INIT(&l->hot);
    l->term = 0;
    l->n_awaited = 0;
    l->look = false;
}

void gfsi_leases_free(struct gfsi_leases *l)
{
    if (l != NULL) {
        gfsi_leases_leave(l);
        free(l);
    }
}

int gfsi_leases_enter(struct gfsi_leases *l, uint64_t term, int64_t elected_ms,
                      const uint64_t *sessions, size_t n)
{
    struct gfsi_lease_session *s = NULL;
    struct gfsi_lease_change *change;

    GFS_ASSERT(l->term == 0 && term != 0);
    for (size_t i = 0; i < n; i++) {
        int rc = gfsi_lease_session_add(l, sessions[i], &s);

        if (rc != 0) {
            gfsi_leases_leave(l);
            return rc;
        }

        /* Higher than any number of a former leader, so what the client knew of that one confirms nothing. */
        s->recalls = term << 32 | 1;
        s->all = s->recalls;
        s->awaited = true;
        s->heard_ms = elected_ms;
        l->n_awaited++;
    }

    l->term = term;
    l->confirmed_ms = elected_ms;
    l->open_ms = elected_ms + GFSI_LEASE_MS + GFSI_LEASE_MARGIN;
    TAILQ_FOREACH(change, &l->waiting, next)
    {
        change->rc = count(l, elected_ms, change);
    }

    l->look = true;
    return 0;
}

void gfsi_leases_confirm(struct gfsi_leases *l, int64_t time_ms)
{
    l->confirmed_ms = time_ms > l->confirmed_ms ? time_ms : l->confirmed_ms;
}

/* ---- time ----------------------------------------------------------------------------------- */

static void stop_awaiting(struct gfsi_leases *l)
{
    struct gfsi_lease_session *s;

    gfs_info(LOG, "clients of the former leader did not come: changes go on", "sessions=%zu",
             l->n_awaited);
    TAILQ_FOREACH(s, &l->sessions, by_heard)
    {
        s->awaited = false;
    }

    l->n_awaited = 0;
    l->look = true;
}

static void cool(struct gfsi_leases *l, int64_t now_ms)
{
    struct gfsi_lease_dir *dir;

    while ((dir = TAILQ_FIRST(&l->hot)) != NULL && dir->hot_until <= now_ms) {
        TAILQ_REMOVE(&l->hot, dir, in_hot);
        dir->is_hot = false;
        gfsi_lease_dir_tidy(l, dir);
    }
}

bool gfsi_leases_tick(struct gfsi_leases *l, int64_t now_ms)
{
    int64_t tick = now_ms / GFSI_LEASE_TICK;
    struct gfsi_lease_session *s = TAILQ_FIRST(&l->owing);

    l->tick = tick - l->tick > GFSI_LEASE_SLOTS ? tick - GFSI_LEASE_SLOTS : l->tick;
    while (l->tick < tick) {
        struct gfsi_lease_sessions *slot = &l->slots[++l->tick % GFSI_LEASE_SLOTS];
        struct gfsi_lease_session *waits;

        while ((waits = TAILQ_FIRST(slot)) != NULL) {
            gfsi_lease_session_ready(l, waits);
        }
    }

    while (s != NULL) {
        struct gfsi_lease_session *next = TAILQ_NEXT(s, in_owing);

        if (s->expires_ms <= now_ms) {
            punish(l, s, now_ms);
        }

        s = next;
    }

    if (l->n_awaited > 0 && l->open_ms <= now_ms) {
        stop_awaiting(l);
    }

    cool(l, now_ms);
    return !TAILQ_EMPTY(&l->sessions) || !TAILQ_EMPTY(&l->waiting) || !TAILQ_EMPTY(&l->hot);
}
