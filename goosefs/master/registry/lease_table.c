#include "registry/lease_table_priv.h"

#include <stdlib.h>

#include <gfs/base/err.h>

/* ---- sessions ------------------------------------------------------------------------------- */

struct gfsi_lease_session *gfsi_lease_session_find(const struct gfsi_leases *l, uint64_t id)
{
    return GFS_MAP_FIND(&l->by_id, id, struct gfsi_lease_session, link);
}

int gfsi_lease_session_add(struct gfsi_leases *l, uint64_t id, struct gfsi_lease_session **out)
{
    struct gfsi_lease_session *s = calloc(1, sizeof(*s));

    if (s == NULL) {
        return GFS_ENOMEM;
    }

    s->id = id;
    s->slot = -1;
    TAILQ_INIT(&s->held);
    TAILQ_INIT(&s->recalled);
    gfs_map_insert(&l->by_id, &s->link, id);
    TAILQ_INSERT_TAIL(&l->sessions, s, by_heard);
    l->stats.sessions++;
    *out = s;
    return 0;
}

void gfsi_lease_session_leave(struct gfsi_leases *l, struct gfsi_lease_session *s)
{
    if (s->is_ready) {
        TAILQ_REMOVE(&l->ready, s, in_calls);
    } else if (s->slot >= 0) {
        TAILQ_REMOVE(&l->slots[s->slot], s, in_calls);
    }

    s->is_ready = false;
    s->slot = -1;
}

void gfsi_lease_session_ready(struct gfsi_leases *l, struct gfsi_lease_session *s)
{
    if (!s->is_ready && s->call != NULL) {
        gfsi_lease_session_leave(l, s);
        TAILQ_INSERT_TAIL(&l->ready, s, in_calls);
        s->is_ready = true;
    }
}

void gfsi_lease_session_clear(struct gfsi_leases *l, struct gfsi_lease_session *s)
{
    struct gfsi_lease_hold *hold;

    while ((hold = TAILQ_FIRST(&s->held)) != NULL || (hold = TAILQ_FIRST(&s->recalled)) != NULL) {
        gfsi_lease_hold_release(l, hold);
    }
}

void gfsi_lease_session_remove(struct gfsi_leases *l, struct gfsi_lease_session *s)
{
    gfsi_lease_session_clear(l, s);
    if (s->awaited) {
        l->look = --l->n_awaited == 0 || l->look;
    }

    l->hosts[s->host % GFSI_LEASE_HOSTS].sessions -= s->host != 0 ? 1 : 0;
    l->stats.sessions--;
    gfs_map_remove(&l->by_id, &s->link);
    TAILQ_REMOVE(&l->sessions, s, by_heard);
    gfsi_lease_session_leave(l, s);
    if (s->call != NULL) {
        TAILQ_INSERT_TAIL(&l->dropped, s, in_calls);
    } else {
        free(s);
    }
}

/* ---- directories ---------------------------------------------------------------------------- */

struct gfsi_lease_dir *gfsi_lease_dir_find(const struct gfsi_leases *l, uint64_t id)
{
    return GFS_MAP_FIND(&l->dirs, id, struct gfsi_lease_dir, link);
}

struct gfsi_lease_dir *gfsi_lease_dir_get(struct gfsi_leases *l, uint64_t id)
{
    struct gfsi_lease_dir *dir = gfsi_lease_dir_find(l, id);

    if (dir == NULL && (dir = calloc(1, sizeof(*dir))) != NULL) {
        dir->id = id;
        LIST_INIT(&dir->holds);
        gfs_map_insert(&l->dirs, &dir->link, id);
    }

    return dir;
}

void gfsi_lease_dir_tidy(struct gfsi_leases *l, struct gfsi_lease_dir *dir)
{
    if (dir->changing == 0 && dir->n_holds == 0 && !dir->is_hot) {
        gfs_map_remove(&l->dirs, &dir->link);
        free(dir);
    }
}

void gfsi_lease_dir_heat(struct gfsi_leases *l, struct gfsi_lease_dir *dir, int64_t now_ms)
{
    if (dir->is_hot) {
        TAILQ_REMOVE(&l->hot, dir, in_hot);
    }

    dir->is_hot = true;
    dir->hot_until = now_ms + GFSI_LEASE_HOT;
    TAILQ_INSERT_TAIL(&l->hot, dir, in_hot);
}

/* ---- who holds which ------------------------------------------------------------------------ */

static uint64_t key_of_hold(const struct gfsi_leases *l, const struct gfsi_lease_session *s,
                            uint64_t dir)
{
    return gfs_hash_number(&l->secret, s->id) ^ dir;
}

struct gfsi_lease_hold *gfsi_lease_hold_find(const struct gfsi_leases *l,
                                             const struct gfsi_lease_session *s, uint64_t dir)
{
    GFS_MAP_EACH_OF (hold, &l->holds, key_of_hold(l, s, dir), struct gfsi_lease_hold, link) {
        if (hold->session == s && hold->dir->id == dir) {
            return hold;
        }
    }

    return NULL;
}

bool gfsi_lease_hold_add(struct gfsi_leases *l, struct gfsi_lease_session *s,
                         struct gfsi_lease_dir *dir)
{
    struct gfsi_lease_hold *hold = calloc(1, sizeof(*hold));

    if (hold == NULL) {
        return false;
    }

    hold->dir = dir;
    hold->session = s;
    gfs_map_insert(&l->holds, &hold->link, key_of_hold(l, s, dir->id));
    LIST_INSERT_HEAD(&dir->holds, hold, in_dir);
    TAILQ_INSERT_TAIL(&s->held, hold, in_session);
    dir->n_holds++;
    s->n_holds++;
    l->hosts[s->host % GFSI_LEASE_HOSTS].leases++;
    l->stats.leases++;
    return true;
}

void gfsi_lease_hold_release(struct gfsi_leases *l, struct gfsi_lease_hold *hold)
{
    struct gfsi_lease_session *s = hold->session;
    struct gfsi_lease_dir *dir = hold->dir;

    gfs_map_remove(&l->holds, &hold->link);
    LIST_REMOVE(hold, in_dir);
    TAILQ_REMOVE(hold->recall != 0 ? &s->recalled : &s->held, hold, in_session);
    if (hold->recall != 0 && --s->n_recalled == 0) {
        TAILQ_REMOVE(&l->owing, s, in_owing);
    }

    l->look = l->look || (hold->recall != 0 && !TAILQ_EMPTY(&l->waiting));
    free(hold);
    s->n_holds--;
    l->hosts[s->host % GFSI_LEASE_HOSTS].leases--;
    l->stats.leases--;
    dir->n_holds--;
    /* One that is left may be that of the session that wants to change it. */
    l->look = l->look || (dir->changing > 0 && dir->n_holds <= 1);
    gfsi_lease_dir_tidy(l, dir);
}
