/* Questions of clients for leases, and their answers. */
#include <stdlib.h>

#include <gfs/base/err.h>

#include "registry/lease_table_priv.h"

/* ---- sessions ------------------------------------------------------------------------------- */

/* Where it comes from shows when it comes, not in the journal. */
static void set_host(struct gfsi_leases *l, struct gfsi_lease_session *s, uint64_t host)
{
    if (s->host == 0 && host != 0) {
        s->host = host;
        l->hosts[host % GFSI_LEASE_HOSTS].sessions++;
    }
}

int gfsi_leases_add(struct gfsi_leases *l, int64_t now_ms, uint64_t id, uint64_t host)
{
    struct gfsi_lease_session *s;
    int rc = l->stats.sessions >= l->limits.sessions ||
                     l->hosts[host % GFSI_LEASE_HOSTS].sessions >= GFSI_LEASE_OF_HOST_MAX
                 ? GFS_EBUSY
                 : gfsi_lease_session_add(l, id, &s);

    if (rc == 0) {
        set_host(l, s, host);
        s->heard_ms = now_ms;
        s->recalls = l->term << 32;
    }

    return rc;
}

void gfsi_leases_remove(struct gfsi_leases *l, uint64_t id)
{
    struct gfsi_lease_session *s = gfsi_lease_session_find(l, id);

    if (s != NULL) {
        gfsi_lease_session_remove(l, s);
    }
}

bool gfsi_leases_is_gone(const struct gfsi_leases *l, int64_t now_ms, uint64_t id)
{
    const struct gfsi_lease_session *s = gfsi_lease_session_find(l, id);

    return s != NULL && s->call == NULL && now_ms - s->heard_ms > GFSI_LEASE_GONE &&
           now_ms - s->told_ms > GFSI_LEASE_GONE;
}

uint64_t gfsi_leases_next_silent(struct gfsi_leases *l, int64_t now_ms)
{
    struct gfsi_lease_session *s = TAILQ_FIRST(&l->sessions);
    uint64_t id = s != NULL && now_ms - s->heard_ms > GFSI_LEASE_SILENT ? s->id : 0;

    if (id != 0) {
        gfsi_lease_session_remove(l, s);
    }

    return id;
}

/* ---- answers -------------------------------------------------------------------------------- */

/* Says what was recalled, and prolongs the lease. Neither a client that does not answer a recall nor a master that a
 * majority has left can do so for ever. */
static void answer(struct gfsi_leases *l, struct gfsi_lease_session *s, int64_t now_ms,
                   struct gfsi_lease_answer *out)
{
    const struct gfsi_lease_hold *hold = TAILQ_FIRST(&s->recalled);
    int64_t from = s->came_ms < l->confirmed_ms ? s->came_ms : l->confirmed_ms;

    from = hold != NULL && hold->recalled_ms < from ? hold->recalled_ms : from;
    *out = (struct gfsi_lease_answer){
        .call = s->call, .session = s->id, .ends_delegation = s->ends_delegation};
    s->ends_delegation = false;
    gfsi_lease_session_leave(l, s);
    s->call = NULL;
    s->told_ms = now_ms;
    if (from + GFSI_LEASE_MS > s->came_ms) {
        out->lease_ms = (uint32_t)(from + GFSI_LEASE_MS - s->came_ms);
    }

    if (from + GFSI_LEASE_MS + GFSI_LEASE_MARGIN > s->expires_ms) {
        s->expires_ms = from + GFSI_LEASE_MS + GFSI_LEASE_MARGIN;
    }

    if (s->n_recalled > GFSI_LEASE_TOLD_MAX) {
        gfsi_lease_recall_session(l, s, now_ms);
    }

    out->recall = s->recalls;
    out->recalled_all = s->all != 0 || s->n_recalled > GFSI_LEASE_TOLD_MAX;
    for (; !out->recalled_all && hold != NULL; hold = TAILQ_NEXT(hold, in_session)) {
        out->recalled[out->n++] = hold->dir->id;
    }
}

bool gfsi_leases_next_answer(struct gfsi_leases *l, int64_t now_ms, struct gfsi_lease_answer *out)
{
    struct gfsi_lease_session *s = TAILQ_FIRST(&l->dropped);

    if (s != NULL) {
        *out = (struct gfsi_lease_answer){.call = s->call, .rc = GFS_ENOTLEADER};
        TAILQ_REMOVE(&l->dropped, s, in_calls);
        free(s);
        return true;
    }

    s = TAILQ_FIRST(&l->ready);
    if (s != NULL) {
        answer(l, s, now_ms, out);
    }

    return s != NULL;
}

/* ---- questions ------------------------------------------------------------------------------ */

/* The client no longer answers for what was recalled up to this number. */
static void confirm(struct gfsi_leases *l, struct gfsi_lease_session *s, uint64_t done)
{
    struct gfsi_lease_hold *hold;

    while ((hold = TAILQ_FIRST(&s->recalled)) != NULL && hold->recall <= done) {
        gfsi_lease_hold_release(l, hold);
    }

    if (s->all != 0 && s->all <= done) {
        s->all = 0;
        if (s->awaited) {
            s->awaited = false;
            l->look = --l->n_awaited == 0 || l->look;
        }
    }
}

static bool has_room(const struct gfsi_leases *l, const struct gfsi_lease_session *s)
{
    return s->n_holds < l->limits.of_session && l->stats.leases < l->limits.all &&
           l->hosts[s->host % GFSI_LEASE_HOSTS].leases <= l->limits.all / 8;
}

/* What does not answer, or has a lot, gets no more: the others are not to suffer for it. */
static bool may_get(const struct gfsi_leases *l, const struct gfsi_lease_session *s, int64_t now_ms)
{
    size_t host = s->host % GFSI_LEASE_HOSTS;
    bool late = l->hosts[host].late >= GFSI_LEASE_LATE_MAX && l->hosts[host].late_until > now_ms;

    return s->all == 0 && s->n_recalled <= GFSI_LEASE_TOLD_MAX && s->banned_until <= now_ms &&
           !late && has_room(l, s);
}

/* Whether the directory is at rest, which begins at `quiet_from`, or this session was the last to change it, and alone. */
static bool is_quiet_for(const struct gfsi_lease_dir *dir, uint64_t session, int64_t quiet_from,
                         int64_t now_ms)
{
    return (dir->changing == 0 && quiet_from <= now_ms) ||
           (dir->run.session == session && dir->run.n_earlier == 0 &&
            dir->run.alone_from <= now_ms);
}

bool gfsi_leases_is_uncontended(const struct gfsi_leases *l, int64_t now_ms, uint64_t session,
                                uint64_t id, bool recalls)
{
    const struct gfsi_lease_session *s = gfsi_lease_session_find(l, session);
    const struct gfsi_lease_dir *dir = gfsi_lease_dir_find(l, id);

    if (s == NULL || !may_get(l, s, now_ms)) {
        return false;
    }

    return dir == NULL ||
           (is_quiet_for(dir, session, dir->changed_until, now_ms) &&
            (recalls || dir->n_holds == (gfsi_lease_hold_find(l, s, id) != NULL ? 1u : 0u)));
}

bool gfsi_leases_is_recalled(const struct gfsi_leases *l, uint64_t session, uint64_t id)
{
    const struct gfsi_lease_session *s = gfsi_lease_session_find(l, session);
    const struct gfsi_lease_hold *hold = s != NULL ? gfsi_lease_hold_find(l, s, id) : NULL;

    return s == NULL || s->all != 0 || (hold != NULL && hold->recall != 0);
}

void gfsi_leases_end_delegation(struct gfsi_leases *l, uint64_t session)
{
    struct gfsi_lease_session *s = gfsi_lease_session_find(l, session);

    if (s != NULL) {
        s->ends_delegation = true;
        gfsi_lease_session_ready(l, s);
    }
}

static bool give(struct gfsi_leases *l, struct gfsi_lease_session *s, uint64_t id, int64_t now_ms)
{
    const struct gfsi_lease_hold *held = gfsi_lease_hold_find(l, s, id);
    struct gfsi_lease_dir *dir;
    bool given;

    if (held != NULL || !may_get(l, s, now_ms)) {
        return held != NULL && held->recall == 0;
    }

    dir = gfsi_lease_dir_get(l, id);
    if (dir == NULL) {
        return false;
    }

    given = is_quiet_for(dir, s->id, dir->hot_until, now_ms) && gfsi_lease_hold_add(l, s, dir);
    gfsi_lease_dir_tidy(l, dir);
    return given;
}

static bool wants_more(const struct gfsi_leases *l, const struct gfsi_lease_session *s,
                       const struct gfsi_lease_ask *ask)
{
    for (size_t i = 0; i < ask->n; i++) {
        if (gfsi_lease_hold_find(l, s, ask->dirs[i]) == NULL) {
            return true;
        }
    }

    return false;
}

static void park(struct gfsi_leases *l, struct gfsi_lease_session *s, int64_t now_ms,
                 uint32_t wait_ms)
{
    uint32_t max = s->n_holds == 0 ? GFSI_LEASE_REST_MAX : GFSI_LEASE_WAIT_MAX;
    int64_t until = now_ms + (wait_ms < max ? wait_ms : max);
    int64_t tick = until / GFSI_LEASE_TICK;

    l->tick = l->tick != 0 ? l->tick : now_ms / GFSI_LEASE_TICK; /* the first call of all */
    s->slot = (int)((tick > l->tick ? tick : l->tick + 1) % GFSI_LEASE_SLOTS);
    TAILQ_INSERT_TAIL(&l->slots[s->slot], s, in_calls);
}

int gfsi_leases_ask(struct gfsi_leases *l, int64_t now_ms, const struct gfsi_lease_ask *ask,
                    struct gfsi_lease_answer *out, struct gfsi_lease_answer *former)
{
    struct gfsi_lease_session *s = gfsi_lease_session_find(l, ask->session);
    bool gives = false;

    *former = (struct gfsi_lease_answer){.call = NULL};
    if (s == NULL) {
        return GFS_ENOENT;
    }

    set_host(l, s, ask->host);
    s->heard_ms = now_ms;
    TAILQ_REMOVE(&l->sessions, s, by_heard);
    TAILQ_INSERT_TAIL(&l->sessions, s, by_heard);
    confirm(l, s, ask->done < s->recalls ? ask->done : s->recalls);
    if (ask->wait_ms > GFSI_LEASE_WAIT_MAX && ask->n == 0) {
        gfsi_lease_session_clear(l, s);
    }

    if (s->call != NULL) {
        answer(l, s, now_ms, former);
    }

    /* A client caches half of its limit, and does not say which ones it has forgotten. */
    if (!has_room(l, s) && s->n_holds > l->limits.of_session / 2 && wants_more(l, s, ask)) {
        gfsi_lease_recall_session(l, s, now_ms);
    }

    for (size_t i = 0; i < ask->n; i++) {
        ask->granted[i] = give(l, s, ask->dirs[i], now_ms);
        gives = gives || ask->granted[i];
    }

    s->call = ask->call;
    s->came_ms = now_ms;
    if (gives || s->all != 0 || s->n_recalled > 0 || s->ends_delegation || ask->wait_ms == 0) {
        answer(l, s, now_ms, out);
        return 1;
    }

    park(l, s, now_ms, ask->wait_ms);
    return 0;
}
