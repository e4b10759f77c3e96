/* How a delegation begins, gets directories, and ends. */
#include "dircache/delegation_priv.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/thread.h>

#define TRUST_NS     (GFS_DELEGATION_TRUST_MS * GFS_NS_PER_MS)
#define BURST_NS     GFS_NS_PER_S          /* two changes within so long begin a delegation */
#define AGAIN_NS     (125 * GFS_NS_PER_MS) /* before a directory is asked for again */
#define NO_REPLY_NS  GFS_NS_PER_S          /* ... or any, after a failed call */
#define IDLE_NS      (2 * GFS_NS_PER_S)    /* without a change, a delegation ends */
#define AGE_NS       (30 * GFS_NS_PER_S)   /* the next one may get other workers */
#define RETRY_NS     (100 * GFS_NS_PER_MS)
#define STOP_NS      (2 * GFS_NS_PER_S)
#define LOG_MAX      (UINT64_C(16) << 20)
#define EMPTIED_MIN  3 /* removals in so many directories are taken for the removal of a tree */
#define REMOVALS_MIN 8 /* in a row without a delegation, before readers have to give way */
#define PAGE         1000
#define LISTINGS     3 /* changes that end meanwhile spoil one */

/* ---- directories ---------------------------------------------------------------------------- */

static struct gfsi_delegated_dir *place_of(const struct gfsi_delegation *d, uint64_t dir)
{
    size_t at = (size_t)((dir * UINT64_C(0x9e3779b97f4a7c15)) >> 32) % GFSI_DELEGATION_PLACES;

    while (d->dirs[at].id != 0 && d->dirs[at].id != dir) {
        at = (at + 1) % GFSI_DELEGATION_PLACES;
    }
    return &d->dirs[at];
}

struct gfsi_delegated_dir *gfsi_delegation_find(const struct gfsi_delegation *d, uint64_t dir)
{
    struct gfsi_delegated_dir *place = d->n_dirs > 0 ? place_of(d, dir) : NULL;

    return place != NULL && place->id != 0 ? place : NULL;
}

bool gfsi_delegation_add(struct gfsi_delegation *d, uint64_t dir, char *path, uint64_t created)
{
    struct gfsi_delegated_dir *place = place_of(d, dir);

    if (path == NULL || (place->id == 0 && d->n_dirs == GFS_DELEGATION_DIRS_MAX)) {
        free(path);
        return false;
    }

    d->n_dirs += place->id == 0;
    d->n_unleased += (size_t)(created != 0) - (size_t)(place->created != 0);
    free(place->path);
    *place = (struct gfsi_delegated_dir){
        .id = dir, .path = path, .moved = place->moved, .created = created};
    return true;
}

void gfsi_delegation_note_move(struct gfsi_delegation *d, uint64_t parent, const char *name)
{
    const struct gfsi_delegated_dir *above = gfsi_delegation_find(d, parent);
    char path[PATH_MAX];

    d->n_moves++;
    if (above == NULL || above->moved ||
        (size_t)snprintf(path, sizeof(path), "%s/%s", above->path, name) >= sizeof(path)) {
        gfsi_delegation_recall(d);
        return;
    }

    for (size_t i = 0; i < GFSI_DELEGATION_PLACES; i++) {
        d->dirs[i].moved |= d->dirs[i].id != 0 && gfs_path_is_within(d->dirs[i].path, path);
    }
}

/* ---- asking for a directory ----------------------------------------------------------------- */

/* With the lease's mutex. */
static bool is_worth_asking(struct gfsi_delegation *d, uint64_t dir, bool removes, int64_t now)
{
    const struct gfsi_lease *lease = d->lease;
    const bool bursts = d->state == GFSI_DELEGATION_HELD || now - d->last_change < BURST_NS;
    const size_t at = dir % GFSI_DELEGATION_TRIED;

    d->last_change = now;
    d->n_removals = bursts && removes ? d->n_removals + 1 : 0;
    if (!bursts || !lease->opts.delegates || lease->session == 0 || !lease->works || d->stop ||
        d->state == GFSI_DELEGATION_ENDING || now < d->not_before ||
        (d->tried[at].dir == dir && now < d->tried[at].again) ||
        (gfsi_delegation_has(d, dir) && gfsi_names_is_complete(lease->names, now, dir))) {
        return false;
    }

    d->tried[at].dir = dir;
    d->tried[at].again = now + AGAIN_NS;
    return true;
}

/* Directories that a recursive removal will come to. */
struct subtree {
    const struct gfsi_delegation *d;
    uint64_t asked;
    uint64_t dirs[GFS_DELEGATION_MORE_MAX];
    size_t n;
};

/* Depth first: the limit then leaves a few whole subtrees for later requests, instead of the leaves of all. */
static bool add_to_subtree(void *arg, uint64_t dir)
{
    struct subtree *s = arg;

    if (s->n < GFS_DELEGATION_MORE_MAX && dir != s->asked && !gfsi_delegation_has(s->d, dir)) {
        s->dirs[s->n++] = dir;
        gfsi_names_subdirs(s->d->lease->names, dir, add_to_subtree, s);
    }
    return s->n < GFS_DELEGATION_MORE_MAX;
}

/* With the lease's mutex: what the names cache has below the directory, and below its parent if that is delegated. */
static void find_subtree(struct gfsi_delegation *d, uint64_t dir, struct subtree *out)
{
    struct gfsi_names *names = d->lease->names;
    const uint64_t parent = gfsi_names_parent(names, dir);

    gfsi_names_subdirs(names, dir, add_to_subtree, out);
    if (gfsi_delegation_has(d, parent)) {
        gfsi_names_subdirs(names, parent, add_to_subtree, out);
    }
}

static bool take_grant(const Goosefs__V1__DelegateResponse *r, struct gfsi_delegation_grant *out)
{
    const Goosefs__V1__WriteGrant *write = r->write;

    if (write == NULL || write->ticket.len != sizeof(out->ticket) || write->n_workers == 0 ||
        write->n_workers > GFSI_COPIES_MAX || r->count < 2 || r->count > r->delegation ||
        r->path_max >= GFS_TICKET_PATH_MAX) {
        return false;
    }

    *out = (struct gfsi_delegation_grant){.id = r->delegation,
                                          .first_writer = write->writer,
                                          .count = r->count,
                                          .copies = write->copies,
                                          .path_max = r->path_max,
                                          .origin_renames = r->origin_renames,
                                          .n_workers = write->n_workers};
    memcpy(out->workers, write->workers, write->n_workers * sizeof(write->workers[0]));
    memcpy(out->ticket, write->ticket.data, sizeof(out->ticket));
    return true;
}

/* The leader ends a delegation no earlier than TRUST_NS after it has fenced the log. So a log that was made by then is not
 * one that the workers have fenced and dropped already. */
static void begin(struct gfsi_delegation *d, const Goosefs__V1__DelegateResponse *response,
                  int64_t asked, uint32_t era)
{
    struct gfsi_delegation_grant grant;

    if (!take_grant(response, &grant)) {
        return;
    }

    const int rc = gfsi_delegation_open_log(d, &grant, asked + TRUST_NS);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->lease->mutex);
    d->grant = grant;
    d->state = GFSI_DELEGATION_HELD;
    d->began = d->used = gfs_clock_mono();
    pthread_cond_signal(&d->changed);
    if (rc != 0 || d->began >= asked + TRUST_NS || era != d->lease->era) {
        gfsi_delegation_recall(d);
    }
}

/* With the lease's mutex. */
static bool take_directory(struct gfsi_delegation *d, const Goosefs__V1__DelegateResponse *response,
                           const Goosefs__V1__FileInfo *info, int64_t asked, uint64_t stamp)
{
    struct gfsi_lease *lease = d->lease;
    Goosefs__V1__FileInfo dir = *info;
    const int64_t now = gfs_clock_mono();

    if (d->state != GFSI_DELEGATION_HELD || d->grant.id != response->delegation ||
        !gfsi_delegation_add(d, dir.id, strdup(strcmp(dir.path, "/") == 0 ? "" : dir.path), 0)) {
        return false;
    }

    if (response->recalled) {
        gfsi_names_recall(lease->names, dir.id, now);
    }
    gfsi_lease_want(lease, dir.id, now); /* first: trust prolongs an expired lease */

    const bool unchanged = stamp == gfsi_names_stamp(lease->names);
    gfsi_names_answer_is_of(lease->names, stamp);
    gfsi_names_trust(lease->names, now, &dir, response->index, asked + TRUST_NS,
                     dir.child_count == 0 && unchanged);
    gfsi_names_answer_is_of(lease->names, UINT64_MAX);
    return true;
}

static bool is_complete(struct gfsi_delegation *d, uint64_t dir)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->lease->mutex);

    return gfsi_names_is_complete(d->lease->names, gfs_clock_mono(), dir);
}

/* The names cache learns the pages. */
static void list(struct gfsi_delegation *d, uint64_t dir, int64_t deadline)
{
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    char after[NAME_MAX + 1] = "";

    target.id = dir;
    request.target = &target;
    request.after = after;
    request.limit = PAGE;
    for (bool more = true; more;) {
        Goosefs__V1__ListStatusResponse *page = NULL;

        more = gfs_client_list_status(d->lease->client, &request, &page, deadline, NULL) == 0 &&
               page->more && page->n_entries > 0 &&
               gfs_str_copy(after, sizeof(after), page->entries[page->n_entries - 1]->name) == 0;
        goosefs__v1__list_status_response__free_unpacked(page, NULL);
    }
}

bool gfsi_delegation_acquire(struct gfsi_delegation *d, uint64_t dir, bool removes)
{
    Goosefs__V1__DelegateRequest request = GOOSEFS__V1__DELEGATE_REQUEST__INIT;
    Goosefs__V1__DelegateResponse *response = NULL;
    struct gfsi_lease *lease = d->lease;
    struct subtree more = {.d = d, .asked = dir};
    uint8_t id[GFS_CLIENT_OPERATION_ID];
    pthread_mutex_t *acquiring gfs_auto_mutex = gfs_lock(&d->acquiring);
    const int64_t asked = gfs_clock_mono();

    pthread_mutex_lock(&lease->mutex);
    const bool asks = is_worth_asking(d, dir, removes, asked);
    const bool flushes = gfsi_delegation_may_have(d, dir);
    const uint64_t stamp = gfsi_names_stamp(lease->names);
    const uint32_t era = lease->era;
    const uint64_t n_moves = d->n_moves, n_recalls = d->n_recalls;
    request.session = lease->session;
    request.delegation = d->grant.id;
    request.recalls = d->n_removals >= REMOVALS_MIN;
    if (asks && removes && d->grant.id != 0 && ++d->n_emptied >= EMPTIED_MIN) {
        find_subtree(d, dir, &more);
    }
    pthread_mutex_unlock(&lease->mutex);
    if (!asks || (flushes && gfsi_delegation_flush(d, asked + TRUST_NS, NULL) != 0)) {
        return false;
    }

    gfs_client_operation_id(id);
    request.operation_id = (ProtobufCBinaryData){sizeof(id), id};
    request.client = lease->opts.client;
    request.proof = lease->client->proof;
    request.directory_id = dir;
    request.more = more.dirs;
    request.n_more = more.n;
    const int rc = gfsi_client_ask_masters(lease->client, GFS_CLIENT_METHOD_delegate, &request.base,
                                           (ProtobufCMessage **)&response, asked + TRUST_NS, NULL);
    bool has = rc == 0 && response->delegation != 0 && response->directory != NULL &&
               response->directory->id == dir;
    gfs_debug("client", has ? "a directory is delegated" : "a directory is not delegated",
              "inode=%" PRIu64 " why=%s", dir,
              GFS_Q(rc == 0 ? response->refusal : gfs_err_string(rc)));
    const bool begins = rc == 0 && response->delegation != 0 && request.delegation == 0;
    if (begins) {
        begin(d, response, asked, era);
    }

    pthread_mutex_lock(&lease->mutex);
    /* A recall may have overtaken the answer, and after a move it may have former paths. */
    if ((begins && (!has || n_recalls != d->n_recalls)) || (has && n_moves != d->n_moves)) {
        gfsi_delegation_recall(d);
    }
    has = has && take_directory(d, response, response->directory, asked, stamp);
    for (size_t i = 0; has && i < response->n_more; i++) {
        take_directory(d, response, response->more[i], asked, stamp);
    }
    d->not_before = rc != 0 ? gfs_clock_mono() + NO_REPLY_NS : d->not_before;
    pthread_mutex_unlock(&lease->mutex);

    const bool lists = has && response->directory->child_count <= GFSI_DELEGATION_LISTED;
    goosefs__v1__delegate_response__free_unpacked(response, NULL);
    for (int i = 0; lists && i < LISTINGS && !is_complete(d, dir); i++) {
        list(d, dir, asked + TRUST_NS);
    }

    /* A directory that keeps losing its listing spends at most half of the time here. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
    d->tried[dir % GFSI_DELEGATION_TRIED].again += 2 * (gfs_clock_mono() - asked);
    return has;
}

/* ---- the thread ----------------------------------------------------------------------------- */

void gfsi_delegation_recall(struct gfsi_delegation *d)
{
    if (d->state == GFSI_DELEGATION_HELD) {
        d->state = GFSI_DELEGATION_ENDING;
        pthread_cond_signal(&d->changed);
    }
}

/* With the lease's mutex: when there is something to do. */
static int64_t next_turn(struct gfsi_delegation *d, int64_t now)
{
    if (d->state == GFSI_DELEGATION_HELD &&
        (d->stop || now >= d->used + IDLE_NS || now >= d->began + AGE_NS || d->length > LOG_MAX ||
         d->n_created + 1 == d->grant.count || d->n_dirs == GFS_DELEGATION_DIRS_MAX)) {
        gfsi_delegation_recall(d);
    }

    if (d->state != GFSI_DELEGATION_HELD) {
        return d->state == GFSI_DELEGATION_ENDING || gfsi_deferred_is_orphaned(&d->deferred)
                   ? now
                   : INT64_MAX;
    }
    return d->applied < d->length ? d->send_at : d->used + IDLE_NS;
}

static void *run(void *arg)
{
    struct gfsi_delegation *d = arg;
    pthread_mutex_t *mutex = &d->lease->mutex;

    pthread_mutex_lock(mutex);
    for (bool last = false; !last;) {
        const int64_t now = gfs_clock_mono();
        const int64_t at = next_turn(d, now);
        const bool ends = d->state == GFSI_DELEGATION_ENDING;

        last = d->stop;
        if (at > now) {
            if (!last) {
                gfs_cond_wait(&d->changed, mutex, at);
            }
            continue;
        }

        pthread_mutex_unlock(mutex);
        const int rc = ends ? gfsi_delegation_end(d, now + STOP_NS, NULL)
                            : gfsi_delegation_flush(d, now + STOP_NS, NULL);
        pthread_mutex_lock(mutex);
        if (rc != 0 && !d->stop) {
            gfs_cond_wait(&d->changed, mutex, gfs_clock_mono() + RETRY_NS);
        }
    }
    pthread_mutex_unlock(mutex);
    return NULL;
}

int gfsi_delegation_new(struct gfsi_lease *lease, struct gfsi_delegation **out)
{
    struct gfsi_delegation *d = calloc(1, sizeof(*d));

    if (d == NULL) {
        return GFS_ENOMEM;
    }

    d->lease = lease;
    gfsi_deferred_init(&d->deferred, lease->opts.deferred, lease->opts.deferred_size);
    d->inherited = (lease->opts.succeeds && lease->opts.client != 0) ||
                   gfsi_deferred_is_orphaned(&d->deferred);
    pthread_mutex_init(&d->acquiring, NULL);
    pthread_mutex_init(&d->logging, NULL);
    pthread_mutex_init(&d->sending, NULL);
    gfs_cond_init(&d->changed);
    gfs_buf_init(&d->closes, GFSI_CLOSES_MAX);
    if (lease->opts.delegates) {
        d->dirs = calloc(GFSI_DELEGATION_PLACES, sizeof(*d->dirs));
        d->tail = malloc(GFS_CHANGE_LOG_TAIL_MAX);
        d->thread_started = d->dirs != NULL && d->tail != NULL &&
                            gfs_thread_start(&d->thread, "delegation", run, d) == 0;
        if (!d->thread_started) {
            gfsi_delegation_free(d);
            return GFS_ENOMEM;
        }
    }

    *out = d;
    return 0;
}

void gfsi_delegation_stop(struct gfsi_delegation *d)
{
    pthread_mutex_lock(&d->lease->mutex);
    const bool joins = d->thread_started && !d->stop;
    d->stop = true;
    pthread_cond_signal(&d->changed);
    pthread_mutex_unlock(&d->lease->mutex);
    if (joins) {
        pthread_join(d->thread, NULL);
    }
}

int gfs_client_flush_deferred(struct gfs_client *client, int64_t deadline, struct gfs_err *err)
{
    return client->lease != NULL
               ? gfsi_delegation_commit_deferred(client->lease->delegation, deadline, err)
               : 0;
}

void gfs_client_stop_deferring(struct gfs_client *client)
{
    if (client->lease == NULL) {
        return;
    }

    struct gfsi_delegation *d = client->lease->delegation;

    pthread_mutex_lock(&d->lease->mutex);
    d->deferred.stopped = true;
    pthread_mutex_unlock(&d->lease->mutex);
    (void)gfsi_delegation_commit_deferred(d, gfs_clock_mono() + STOP_NS, NULL);
}

void gfsi_delegation_free(struct gfsi_delegation *d)
{
    if (d == NULL) {
        return;
    }

    gfsi_delegation_stop(d);
    gfsi_delegation_reset(d);
    free(d->dirs);
    free(d->tail);
    gfs_buf_fini(&d->closes);
    pthread_cond_destroy(&d->changed);
    pthread_mutex_destroy(&d->sending);
    pthread_mutex_destroy(&d->logging);
    pthread_mutex_destroy(&d->acquiring);
    free(d);
}
