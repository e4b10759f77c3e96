/* Origins that do not answer.
 *
 * What is known of names is compared with their origin now and then. While that fails, readers get what is known, and
 * they get it at once: one question every two seconds finds out when the origin is back. An origin that refuses tells so by
 * itself. One that is silent would keep each reader for a minute, so a reader that has waited for a second is reason enough to
 * ask. Only who wants something that is not known, or asks for fresh names, always goes to the origin. The latter gets the
 * error when no answer comes.
 *
 *            a load fails, or is slow           no answer
 *   (unknown) ────────────────────────> asked ────────────> AWAY ──┐
 *       ^                                 │                  │  ^  │ asked again
 *       └──────── it answers ─────────────┴──────────────────┘  └──┘
 *
 * Only the leader asks origins, so only the leader knows. */
#include "origin/loader_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/pool.h>
#include <gfs/base/str.h>

#include "master_priv.h"
#include "origin/origin_priv.h"

#define ORIGINS_MAX                                                                                \
    256 /* that are looked after; with more, readers wait for the errors of the others */
#define RESTS       1024   /* of two inodes in one place, the later one counts */
#define REST_MS     5000   /* of a name that could not be compared */
#define PATIENCE_MS 1000   /* of a reader, before its origin is suspected */
#define PAUSE_MS    2000   /* between two questions */
#define ANSWER_MS   2000   /* clients ask again after 5 s: by then, they are to have an answer */
#define TOLD_MS     600000 /* between two lines about single names of a mount */
#define THREADS     4

struct suspect {
    struct gfsi_master_away *away;
    uint32_t mount_id; /* 0: free */
    bool asked;        /* a question is on its way, or waits for a thread */
    bool silent;
    int64_t asked_ms; /* monotonic, as all here; the last question */
    int64_t since_ms; /* if `silent` */
    int64_t told_ms;  /* the last line about a single name; 0: none */
    uint64_t inode; /* that could not be compared, with the reason; 0: none since the last answer */
    char why[256];
};

struct rest {
    uint64_t inode;
    int64_t until_ms;
};

struct gfsi_master_away {
    struct gfs_master *m;
    struct gfsi_master_origins *origins; /* for questions: they wait for no other request */
    struct gfs_pool *pool;
    pthread_mutex_t mutex; /* what follows */
    size_t n_silent;
    struct suspect suspects[ORIGINS_MAX];
    struct rest rests[RESTS];
};

int gfsi_master_away_new(struct gfs_master *m, struct gfsi_master_away **out)
{
    const struct gfs_pool_opts opts = {
        .name = "away", .threads = THREADS, .max_queue = ORIGINS_MAX};
    struct gfsi_master_away *away = calloc(1, sizeof(*away));
    int rc = away == NULL ? GFS_ENOMEM : 0;

    if (rc != 0) {
        return rc;
    }

    away->m = m;
    pthread_mutex_init(&away->mutex, NULL);
    rc = gfsi_master_origins_new(m->opts.local_roots, NULL, &away->origins);
    rc = rc != 0 ? rc : gfs_pool_new(&opts, &away->pool);
    if (rc != 0) {
        gfsi_master_away_free(away);
        return rc;
    }

    gfsi_master_origins_hurry(away->origins, ANSWER_MS * GFS_NS_PER_MS);
    *out = away;
    return 0;
}

void gfsi_master_away_stop(struct gfsi_master_away *away)
{
    if (away != NULL) {
        gfsi_master_origins_cancel(away->origins);
        gfs_pool_stop(away->pool);
    }
}

void gfsi_master_away_free(struct gfsi_master_away *away)
{
    if (away != NULL) {
        gfs_pool_free(away->pool);
        gfsi_master_origins_free(away->origins);
        pthread_mutex_destroy(&away->mutex);
        free(away);
    }
}

bool gfsi_master_away_excuses(int rc)
{
    switch (rc) {
    case 0:
    case GFS_ENOENT: /* it is gone */
    case GFS_ENOTLEADER:
    case GFS_EUNKNOWN:
    case GFS_EABORTED: /* it is on its way to another name */
    case GFS_ECANCELLED: return false;
    default: return true;
    }
}

/* ---- under the mutex ------------------------------------------------------------------------ */

static struct suspect *find(struct gfsi_master_away *away, uint32_t mount_id)
{
    for (size_t i = 0; i < ORIGINS_MAX; i++) {
        if (away->suspects[i].mount_id == mount_id) {
            return &away->suspects[i];
        }
    }

    return NULL;
}

/* In a free place, or that of an origin which has answered for longest; NULL: there is none. */
static struct suspect *find_or_add(struct gfsi_master_away *away, uint32_t mount_id)
{
    struct suspect *s = find(away, mount_id);
    struct suspect *place = NULL;

    for (size_t i = 0; i < ORIGINS_MAX && s == NULL; i++) {
        struct suspect *each = &away->suspects[i];

        if (!each->asked && !each->silent &&
            (place == NULL || each->mount_id == 0 || each->asked_ms < place->asked_ms)) {
            place = each;
        }

        if (each->mount_id == 0) {
            break;
        }
    }

    if (s == NULL && place != NULL) {
        *place = (struct suspect){.away = away, .mount_id = mount_id};
    }

    return s != NULL ? s : place;
}

static struct rest *place_of(struct gfsi_master_away *away, uint64_t inode)
{
    return &away->rests[inode % RESTS];
}

/* ---- questions ------------------------------------------------------------------------------ */

static bool is_silence(int rc)
{
    return rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT;
}

struct answer {
    int rc; /* STALE: the mount is gone */
    struct gfs_err err;
    char path[GFSI_PATH_MAX]; /* of the mount */
};

static void ask(struct gfsi_master_away *away, uint32_t mount_id, struct answer *out)
{
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_origin *origin = NULL;
    struct gfsi_master_mount mount;

    out->rc = gfsi_master_view_open(away->m->ns, &view, &out->err);
    if (out->rc != 0) {
        return;
    }

    if (gfsi_master_view_mount(view, mount_id, &mount) != 0) {
        out->rc = GFS_ESTALE;
    } else {
        gfs_str_copy(out->path, sizeof(out->path), mount.path);
        out->rc = gfsi_master_origins_get(away->origins, &mount, &origin, &out->err);
    }

    gfsi_master_view_close(view);
    if (out->rc == 0) {
        out->rc = gfs_ufs_probe(gfsi_master_origin_ufs(origin), &out->err);
        gfsi_master_origin_put(away->origins, origin);
        gfsi_master_origins_drop(away->origins,
                                 mount_id); /* the next question takes a new connection */
    }
}

/* Under the mutex. True: it was not known before. */
static bool is_lost(struct suspect *s)
{
    if (s->silent) {
        return false;
    }

    s->silent = true;
    s->since_ms = gfsi_master_now_ms();
    gfs_metric_set(s->away->m->count.away, (int64_t)++s->away->n_silent);
    return true;
}

/* Under the mutex. True: it was away. What could not be compared is compared again. */
static bool is_back(struct suspect *s)
{
    if (!s->silent) {
        return false;
    }

    s->silent = false;
    gfs_metric_set(s->away->m->count.away, (int64_t)--s->away->n_silent);
    memset(s->away->rests, 0, sizeof(s->away->rests));
    return true;
}

static void tell_lost(const char *path, const char *why)
{
    gfs_warn(
        GFSI_LOG,
        "an origin does not answer: what is known and cached is served, and may be out of date",
        "mount=%s why=%s", GFS_Q(path), GFS_Q(why));
}

static void tell_back(const char *path, int64_t since_ms)
{
    gfs_info(GFSI_LOG, "an origin answers again: names are compared with it",
             "mount=%s away_s=%" PRId64, GFS_Q(path), (gfsi_master_now_ms() - since_ms) / 1000);
}

/* The origin answers, but not when it is asked for this name. One line each ten minutes, whatever the number of names. */
static void tell_name(const char *path, const struct suspect *s)
{
    gfs_warn(GFSI_LOG,
             "a name can't be compared with its origin: what is known of it is served, and may be "
             "out of "
             "date",
             "mount=%s inode=%" PRIu64 " why=%s", GFS_Q(path), s->inode, GFS_Q(s->why));
}

/* What has changed, for the log. */
enum news { NONE, LOST, BACK, NAME };

/* *out_before: the suspect as the answer finds it. */
static enum news take_answer(struct suspect *s, const struct answer *answer,
                             struct suspect *out_before)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->away->mutex);
    const int64_t now = gfsi_master_now_ms();
    enum news news = NONE;

    *out_before = *s;
    s->asked = false;
    if (answer->rc == GFS_ECANCELLED) {
        return NONE;
    }

    if (is_silence(answer->rc)) {
        gfs_str_copy(s->why, sizeof(s->why), gfs_err_text(&answer->err, answer->rc));
        return is_lost(s) ? LOST : NONE;
    }

    if (is_back(s)) {
        news = BACK;
    } else if (s->inode != 0 && (s->told_ms == 0 || now - s->told_ms > TOLD_MS)) {
        news = NAME;
        s->told_ms = now;
    }

    s->inode = 0;
    if (answer->rc == GFS_ESTALE) {
        s->mount_id = 0;
        return NONE;
    }

    return news;
}

static void ask_task(void *arg)
{
    struct suspect *s = arg;
    struct gfsi_master_away *away = s->away;
    struct answer *answer gfs_auto_free = calloc(1, sizeof(*answer));
    struct suspect before;

    pthread_mutex_lock(&away->mutex);
    before = *s; /* nobody takes its place while it is `asked` */
    s->asked = answer != NULL;
    pthread_mutex_unlock(&away->mutex);
    if (answer == NULL) {
        return;
    }

    ask(away, before.mount_id, answer);
    switch (take_answer(s, answer, &before)) {
    case LOST: tell_lost(answer->path, gfs_err_text(&answer->err, answer->rc)); break;
    case BACK:
        gfsi_master_origins_renew(away->m->origins, before.mount_id);
        tell_back(answer->path, before.since_ms);
        break;
    case NAME: tell_name(answer->path, &before); break;
    case NONE: break;
    }

    if (is_silence(answer->rc)) { /* also those who have come while it was known */
        struct gfs_err err = GFS_ERR_INIT;

        /* Not TIMEOUT: a caller would take that for the master's own silence. */
        gfs_err_set(&err, GFS_EUNAVAIL, "the origin of %s does not answer: %s", answer->path,
                    gfs_err_text(&answer->err, answer->rc));
        gfsi_master_loader_dismiss(away->m->loader, before.mount_id, &err);
    }
}

/* Under the mutex. */
static void suspect(struct suspect *s)
{
    const int64_t now = gfsi_master_now_ms();

    if (s != NULL && !s->asked && (s->asked_ms == 0 || now - s->asked_ms >= PAUSE_MS)) {
        s->asked = gfs_pool_submit(s->away->pool, 0, ask_task, s) == 0;
        s->asked_ms = now;
    }
}

/* ---- what others say and ask ---------------------------------------------------------------- */

bool gfsi_master_away_spares(struct gfsi_master_away *away, const struct gfsi_master_inode *inode)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&away->mutex);
    const struct suspect *s = away->n_silent == 0 ? NULL : find(away, inode->mount_id);
    const struct rest *rest = place_of(away, inode->id);

    return (s != NULL && s->silent) ||
           (rest->inode == inode->id && gfsi_master_now_ms() < rest->until_ms);
}

bool gfsi_master_away_is_silent(struct gfsi_master_away *away, uint32_t mount_id, int64_t *since_ms,
                                char why[256])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&away->mutex);
    const struct suspect *s = find(away, mount_id);

    if (s == NULL || !s->silent) {
        return false;
    }

    *since_ms = s->since_ms;
    gfs_str_copy(why, 256, s->why);
    return true;
}

void gfsi_master_away_note(struct gfsi_master_away *away, uint32_t mount_id, uint64_t inode, int rc,
                           const struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&away->mutex);
    struct rest *rest = place_of(away, inode);

    if (gfsi_master_away_excuses(rc)) {
        struct suspect *s = find_or_add(away, mount_id);

        *rest = (struct rest){inode, gfsi_master_now_ms() + REST_MS};
        if (s != NULL) {
            s->inode = inode;
            gfs_str_copy(s->why, sizeof(s->why), gfs_err_text(err, rc));
            suspect(s);
        }
    } else if (rc == 0 && rest->inode == inode) {
        rest->inode = 0;
    }
}

/* A question that gets no answer at all, as from a dead NFS server, is one, too. */
static bool is_stuck(const struct suspect *s)
{
    return s->asked && !s->silent && gfsi_master_now_ms() - s->asked_ms > 2 * ANSWER_MS;
}

static void tell_stuck(struct gfsi_master_away *away, uint32_t mount_id, const struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount;

    if (gfsi_master_view_open(away->m->ns, &view, NULL) == 0 &&
        gfsi_master_view_mount(view, mount_id, &mount) == 0) {
        tell_lost(mount.path, err->text);
    }
}

void gfsi_master_away_look(struct gfsi_master_away *away)
{
    const struct gfs_err err = {GFS_EUNAVAIL, "the origin does not even refuse"};
    const int64_t since_ms = gfsi_master_now_ms() - PATIENCE_MS;
    uint32_t mounts[ORIGINS_MAX];
    size_t n = gfsi_master_loader_overdue(away->m->loader, since_ms, mounts, ORIGINS_MAX);
    size_t n_stuck = 0;

    gfsi_master_loader_dismiss_cancelled(away->m->loader);
    pthread_mutex_lock(&away->mutex);
    for (size_t i = 0; i < n; i++) {
        suspect(find_or_add(away, mounts[i]));
    }

    for (size_t i = 0; i < ORIGINS_MAX; i++) {
        struct suspect *s = &away->suspects[i];

        if (is_stuck(s)) {
            is_lost(s);
            mounts[n_stuck++] = s->mount_id;
        } else if (s->silent && !raft_node_is_leader(away->m->node)) {
            is_back(s); /* that is for the leader to find out */
        } else if (s->silent) {
            suspect(s);
        }
    }

    pthread_mutex_unlock(&away->mutex);
    for (size_t i = 0; i < n_stuck; i++) {
        tell_stuck(away, mounts[i], &err);
        gfsi_master_loader_dismiss(away->m->loader, mounts[i], &err);
    }
}
