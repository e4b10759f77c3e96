#include "fuse_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>

#define MOMENT (1 * GFS_NS_PER_MS)
#define TRIES  8 /* of a non-blocking request, while other processes close the file */
#define KEEP_NS                                                                                    \
    (15 * GFS_NS_PER_S)  /* the backend takes locks away from who is silent for a minute */
#define OWNERS     65536 /* places of `shares`, shared by many owners */
#define RELEASES   1024  /* places of `releases`, the same */
#define RELEASE_NS (5 * GFS_NS_PER_S)

/* The unlock of a closed file that has failed. No program would repeat it. */
struct failed_unlock {
    struct failed_unlock *next;
    uint64_t node;
    struct gfs_fuse_lock unlock;
};

struct gfsi_fuse_locks {
    struct gfs_fuse *fuse;
    struct gfsi_fuse_lock_waits *waits;
    pthread_mutex_t retrying; /* the next two, also while the backend is asked */
    struct failed_unlock *failed;
    size_t n_failed;
    pthread_mutex_t mutex;      /* all below */
    size_t asking;              /* requests that are at the backend */
    uint64_t asked;             /* so many were */
    bool any;                   /* the mount may have locks */
    uint8_t shares[OWNERS / 8]; /* who may have a shared lock by flock(2) */
    struct releases {
        uint32_t present, past;
    } releases[RELEASES]; /* RELEASE requests, by file */
    pthread_cond_t released;
    struct gfs_ticker *keeper;
};

/* ---- one question --------------------------------------------------------------------------- */

/* Who appends does so where the kernel believes the end to be, and the kernel does not ask. Storing the last byte tells
 * it that the file is longer. */
static bool tell_length(struct gfs_fuse *fuse, uint64_t node, uint64_t length)
{
    char last;

    return length == 0 || (gfsi_fuse_file_read(&fuse->inodes, node, 0, &last, 1, length - 1) == 1 &&
                           gfsi_fuse_notify_length(fuse, node, length, last) == 0);
}

/* What the kernel and this process have of the file may be older than the lock. The kernel holds nothing for a
 * request of a lock that this could wait for. */
static void refresh(struct gfs_fuse *fuse, uint64_t node)
{
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(&fuse->inodes, node);

    if (w != NULL) {
        gfsi_fuse_writer_put(&fuse->inodes, w);
        /* Nobody else writes the file now, but the lock's former holder may have done so until a moment ago. */
        gfsi_fuse_notify_drop_pages(fuse, node, 0, 0);
        return;
    }

    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;
    const bool known = b->ops->getattr(b->ctx, gfsi_fuse_backend_node(fuse, node), &attr) == 0;
    const uint64_t closed = known && !attr.open ? attr.version : 0;

    gfsi_fuse_file_outdated(&fuse->inodes, node);
    gfsi_fuse_pages_are(&fuse->inodes, node, 0);
    if (gfsi_fuse_pages_is_refreshed(&fuse->inodes, node, closed)) {
        gfsi_fuse_notify_drop_attributes(fuse, node);
        return;
    }

    const uint32_t epoch = gfsi_fuse_pages_distrust(&fuse->inodes, node);
    const bool dropped = gfsi_fuse_notify_drop_pages(fuse, node, 0, 0) == 0;
    const bool told = known && tell_length(fuse, node, attr.size);

    gfsi_fuse_pages_refreshed(&fuse->inodes, node, epoch, dropped && told ? closed : 0);
}

static void begin(struct gfsi_fuse_locks *l, bool takes)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    l->asking++;
    l->asked++;
    l->any |= takes;
}

/* Who waits here for what was given back need not wait for the end of its pause. */
static void end(struct gfsi_fuse_locks *l, bool gave)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    l->asking--;
    if (gave) {
        gfsi_fuse_lock_waits_hurry(l->waits);
    }
}

static void note_shared(struct gfsi_fuse_locks *l, const struct gfs_fuse_lock *want)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    if (want->whole && want->type == GFS_FUSE_LOCK_SHARED) {
        l->shares[want->owner % OWNERS / 8] |= (uint8_t)(1u << want->owner % 8);
    }
}

/* Also before each new lock, which a late unlock of the same owner would end. */
static int retry_unlocks(struct gfsi_fuse_locks *l)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->retrying);
    struct gfs_fuse_lock by;

    for (struct failed_unlock *o; (o = l->failed) != NULL; l->n_failed--) {
        const int rc =
            l->fuse->inodes.writing->lock(l->fuse->config.backend.ctx, o->node, &o->unlock, &by);

        if (gfs_err_retryable(rc)) {
            return rc;
        }
        l->failed = o->next;
        free(o);
    }
    return 0;
}

void gfsi_fuse_locks_retry_unlock(struct gfsi_fuse_locks *l, uint64_t node,
                                  const struct gfs_fuse_lock *unlock)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->retrying);
    struct failed_unlock *o = l->n_failed < GFS_SESSION_OWNERS_MAX ? malloc(sizeof(*o)) : NULL;

    if (o == NULL) {
        gfs_warn("fuse", "a closed file stays locked", "inode=%llu", (unsigned long long)node);
        return;
    }
    gfs_warn("fuse", "unlocking a closed file failed; retrying", "inode=%llu kind=%s",
             (unsigned long long)node, unlock->whole ? "flock" : "fcntl");
    *o = (struct failed_unlock){l->failed, gfsi_fuse_backend_node(l->fuse, node), *unlock};
    o->unlock.again = true;
    l->failed = o;
    l->n_failed++;
}

int gfsi_fuse_locks_ask(struct gfsi_fuse_locks *l, uint64_t node, const struct gfs_fuse_lock *want,
                        struct gfs_fuse_lock *out_by)
{
    struct gfs_fuse *fuse = l->fuse;
    bool takes = want->type != GFS_FUSE_UNLOCK;
    /* A file has one writer. Who has the lock next may be the next one, and sees what this one wrote. */
    int rc = gfsi_fuse_writer_yield(&fuse->inodes, node);

    if (want->type != GFS_FUSE_LOCK_EXCLUSIVE && gfs_err_retryable(rc)) {
        return rc;
    }
    if (rc != 0 && !takes) {
        gfs_warn("fuse", "a file is unlocked that could not be written to its end", "error=%s",
                 GFS_Q(gfs_err_string(rc)));
    }
    rc = takes ? retry_unlocks(l) : 0;
    if (rc != 0) {
        return rc;
    }
    begin(l, takes);
    rc = l->fuse->inodes.writing->lock(fuse->config.backend.ctx, gfsi_fuse_backend_node(fuse, node),
                                       want, out_by);
    end(l, !takes && rc == 0);
    if (takes && rc == 0) {
        note_shared(l, want);
        refresh(fuse, node);
    }
    return rc;
}

void gfsi_fuse_locks_grant(struct gfsi_fuse_locks *l, struct fuse_req *req, uint64_t node,
                           uint64_t handle, const struct gfs_fuse_lock *granted)
{
    /* Another thread may have closed the descriptor meanwhile. Then only the handle's RELEASE is left to end the lock. */
    if (!granted->whole) {
        (void)gfsi_fuse_lock_owners_add(&l->fuse->lock_owners, handle, node, granted->owner);
    }
    if (fuse_reply_err(req, 0) != 0) { /* the caller was killed */
        struct gfs_fuse_lock unlock = *granted;

        unlock.type = GFS_FUSE_UNLOCK;
        gfsi_fuse_locks_ask(l, node, &unlock, &(struct gfs_fuse_lock){.owner = 0});
    }
}

void gfsi_fuse_locks_exchange(struct gfsi_fuse_locks *l, uint64_t node,
                              const struct gfs_fuse_lock *want)
{
    const uint8_t bit = (uint8_t)(1u << want->owner % 8);
    uint8_t *at = &l->shares[want->owner % OWNERS / 8];
    struct gfs_fuse_lock former = *want;
    struct gfs_fuse_lock by;

    pthread_mutex_lock(&l->mutex);
    const bool had = (*at & bit) != 0;
    *at &= (uint8_t)~bit;
    pthread_mutex_unlock(&l->mutex);
    if (had) {
        former.type = GFS_FUSE_UNLOCK;
        former.again = true; /* a resent request must not take its result for a grant */
        gfsi_fuse_locks_ask(l, node, &former, &by);
    }
}

/* ---- files that are closed at the same time ------------------------------------------------- */

void gfsi_fuse_locks_release_begin(struct gfsi_fuse_locks *l, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    l->releases[node % RELEASES].present++;
}

void gfsi_fuse_locks_release_end(struct gfsi_fuse_locks *l, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    l->releases[node % RELEASES].present--;
    l->releases[node % RELEASES].past++;
    pthread_cond_broadcast(&l->released);
}

static uint32_t past_releases(struct gfsi_fuse_locks *l, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    return l->releases[node % RELEASES].past;
}

/* Whether more than `past` have ended, once those that are served now have. The kernel hands requests out in their order,
 * so one that came earlier has a thread by now; it may need a moment to say so. */
static bool was_released(struct gfsi_fuse_locks *l, uint64_t node, uint32_t past)
{
    const int64_t now = gfs_clock_mono();
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);
    const struct releases *r = &l->releases[node % RELEASES];

    while (r->past == past &&
           gfs_cond_wait(&l->released, &l->mutex, now + (r->present > 0 ? RELEASE_NS : MOMENT))) {
    }
    return r->past != past;
}

int gfsi_fuse_locks_try(struct gfsi_fuse_locks *l, uint64_t node, const struct gfs_fuse_lock *want,
                        struct gfs_fuse_lock *out_by)
{
    struct gfs_fuse *fuse = l->fuse;

    for (int tries = 0;; tries++) {
        const uint32_t past = past_releases(l, node);
        const int rc =
            want->test
                ? l->fuse->inodes.writing->lock(fuse->config.backend.ctx,
                                                gfsi_fuse_backend_node(fuse, node), want, out_by)
                : gfsi_fuse_locks_ask(l, node, want, out_by);

        if (rc != 1 || tries == TRIES || !was_released(l, node, past)) {
            return rc;
        }
    }
}

struct gfsi_fuse_lock_waits *gfsi_fuse_locks_waits(struct gfsi_fuse_locks *l)
{
    return l->waits;
}

/* ---- life ----------------------------------------------------------------------------------- */

static int64_t keep(void *arg)
{
    struct gfsi_fuse_locks *l = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);
    const uint64_t asked = l->asked;
    const bool quiet = l->asking == 0;

    if (l->any) {
        pthread_mutex_unlock(&l->mutex);
        int rc = l->fuse->inodes.writing->keep_locks(l->fuse->config.backend.ctx);
        if (rc > 0) {
            retry_unlocks(l);
        }
        pthread_mutex_lock(&l->mutex);
        if (rc == 0 && quiet && asked == l->asked) {
            l->any = false;
        }
    }
    return KEEP_NS;
}

struct gfsi_fuse_locks *gfsi_fuse_locks_new(struct gfs_fuse *fuse, bool inherited)
{
    struct gfsi_fuse_locks *l = calloc(1, sizeof(*l));

    if (l == NULL) {
        return NULL;
    }
    l->fuse = fuse;
    l->any = inherited;
    memset(l->shares, inherited ? 0xff : 0, sizeof(l->shares));
    pthread_mutex_init(&l->mutex, NULL);
    pthread_mutex_init(&l->retrying, NULL);
    gfs_cond_init(&l->released);
    l->waits = gfsi_fuse_lock_waits_new(l, &fuse->set_aside);
    if (l->waits == NULL || gfs_ticker_start("lock-renewal", keep, l, &l->keeper, NULL) != 0) {
        gfsi_fuse_locks_free(l);
        return NULL;
    }
    return l;
}

void gfsi_fuse_locks_free(struct gfsi_fuse_locks *l)
{
    if (l == NULL) {
        return;
    }
    gfs_ticker_free(l->keeper);
    gfsi_fuse_lock_waits_free(l->waits);
    for (struct failed_unlock *o; (o = l->failed) != NULL; free(o)) {
        l->failed = o->next;
    }
    pthread_mutex_destroy(&l->retrying);
    pthread_cond_destroy(&l->released);
    pthread_mutex_destroy(&l->mutex);
    free(l);
}
