/* PinVersion: a worker has read the first bytes of a file that the masters know by an index row
 * only, and tells which exact version it was. The first worker decides; the others learn here which
 * one they have to have. Readers may wait for this, so what comes while one entry is being recorded
 * goes into the next one together. */
#include "service/request_priv.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/pool.h>

#include "namespace/journal_priv.h"
#include "quorum/quorum_priv.h"

#define THREADS 4 /* entries on their way to the disks at the same time */

/* One call. */
struct pin {
    struct gfs_rpc_call *call;
    const Goosefs__V1__PinVersionRequest *q; /* the call's */
    STAILQ_ENTRY(pin) next;
};

STAILQ_HEAD(pin_list, pin);

struct gfsi_master_pins {
    struct gfs_master *m;
    struct gfs_pool *pool;
    pthread_mutex_t mutex;
    struct pin_list waiting; /* as many as there may be calls */
};

/* The version in force, "" when the file has another one or is gone. NOENT while it is not known
 * exactly. */
static int find(struct gfsi_master_view *view, const Goosefs__V1__PinnedVersion *pin,
                struct gfs_arena *arena, char **out)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(view, pin->inode_id, &inode);

    if (rc == GFS_ENOENT || (rc == 0 && inode.version_id != pin->version_id)) {
        *out = (char *)(uintptr_t)protobuf_c_empty_string;
        return 0;
    }

    if (rc != 0 || (inode.flags & GFSI_VERSION_EXACT) == 0) {
        return rc != 0 ? rc : GFS_ENOENT;
    }

    *out = gfs_arena_dup(arena, inode.version.s, inode.version.len);
    return *out == NULL ? GFS_ENOMEM : 0;
}

/* Answers the call if all its versions are known. `settled`: what was proposed for it is applied;
 * before that, a version that this master does not know may only be too new for it. */
static int answer(struct gfs_master *m, const struct pin *pin, bool settled, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfs_arena arena gfs_auto_arena = GFS_ARENA_INIT(SIZE_MAX);
    Goosefs__V1__PinVersionResponse response = GOOSEFS__V1__PIN_VERSION_RESPONSE__INIT;
    int rc = gfsi_master_view_open(m->ns, &view, err);

    response.versions = gfs_arena_alloc(&arena, pin->q->n_pins * sizeof(char *));
    if (rc == 0 && response.versions == NULL) {
        rc = GFS_ENOMEM;
    }

    for (size_t i = 0; i < pin->q->n_pins && rc == 0; i++) {
        rc = find(view, pin->q->pins[i], &arena, &response.versions[i]);
        if (rc == 0 && *response.versions[i] == '\0' && !settled) {
            rc = GFS_ENOENT;
        } else if (rc == GFS_ENOENT && pin->q->lookup && raft_node_is_leader(m->node)) {
            response.versions[i] = pin->q->pins[i]->version;
            rc = 0;
        }
    }

    if (rc == 0) {
        response.n_versions = pin->q->n_pins;
        gfs_rpc_reply(pin->call, &response.base);
    }

    return rc;
}

/* Records the versions of all calls in one entry, then answers them. */
static void record(struct gfs_master *m, struct pin_list *pins, size_t n)
{
    Goosefs__V1__PinVersionsEntry__Pin *rows gfs_auto_free = calloc(n, sizeof(*rows));
    Goosefs__V1__PinVersionsEntry__Pin **list gfs_auto_free =
        calloc(n, sizeof(Goosefs__V1__PinVersionsEntry__Pin *));
    Goosefs__V1__PinVersionsEntry body = GOOSEFS__V1__PIN_VERSIONS_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfs_err err = GFS_ERR_INIT;
    struct pin *pin;
    int rc = rows == NULL || list == NULL ? GFS_ENOMEM : 0;

    for (pin = STAILQ_FIRST(pins); pin != NULL && rc == 0; pin = STAILQ_NEXT(pin, next)) {
        for (size_t i = 0; i < pin->q->n_pins; i++) {
            Goosefs__V1__PinVersionsEntry__Pin *row = &rows[body.n_pins];

            goosefs__v1__pin_versions_entry__pin__init(row);
            row->inode_id = pin->q->pins[i]->inode_id;
            row->version_id = pin->q->pins[i]->version_id;
            row->version = pin->q->pins[i]->version;
            list[body.n_pins++] = row;
        }
    }

    body.pins = list;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS;
    entry.pin_versions = &body;
    rc = rc != 0 ? rc : gfsi_master_propose(m, &entry, NULL, &err);
    while ((pin = STAILQ_FIRST(pins)) != NULL) {
        struct gfs_err one = err;
        int code = rc != 0 ? rc : answer(m, pin, true, &one);

        STAILQ_REMOVE_HEAD(pins, next);
        if (code != 0) {
            gfsi_master_fail(m, pin->call, code == GFS_EUNKNOWN ? GFS_EUNAVAIL : code, &one);
        }

        free(pin);
    }
}

static void record_waiting(void *arg)
{
    struct gfsi_master_pins *pins = arg;

    pthread_mutex_lock(&pins->mutex);
    while (!STAILQ_EMPTY(&pins->waiting)) {
        struct pin_list batch = STAILQ_HEAD_INITIALIZER(batch);
        struct pin *pin;
        size_t n = 0;

        while ((pin = STAILQ_FIRST(&pins->waiting)) != NULL &&
               n + pin->q->n_pins <= GFSI_BATCH_MAX) {
            STAILQ_REMOVE_HEAD(&pins->waiting, next);
            STAILQ_INSERT_TAIL(&batch, pin, next);
            n += pin->q->n_pins;
        }

        pthread_mutex_unlock(&pins->mutex);
        record(pins->m, &batch, n);
        pthread_mutex_lock(&pins->mutex);
    }

    pthread_mutex_unlock(&pins->mutex);
}

int gfsi_master_pins_new(struct gfs_master *m, struct gfsi_master_pins **out)
{
    const struct gfs_pool_opts opts = {.name = "pins", .threads = THREADS, .max_queue = THREADS};
    struct gfsi_master_pins *pins = calloc(1, sizeof(*pins));

    if (pins == NULL) {
        return GFS_ENOMEM;
    }

    pins->m = m;
    STAILQ_INIT(&pins->waiting);
    pthread_mutex_init(&pins->mutex, NULL);
    if (gfs_pool_new(&opts, &pins->pool) != 0) {
        gfsi_master_pins_free(pins);
        return GFS_ENOMEM;
    }

    *out = pins;
    return 0;
}

void gfsi_master_pins_free(struct gfsi_master_pins *pins)
{
    if (pins == NULL) {
        return;
    }

    gfs_pool_free(pins->pool);
    pthread_mutex_destroy(&pins->mutex);
    free(pins);
}

static bool is_valid(const Goosefs__V1__PinVersionRequest *q)
{
    for (size_t i = 0; i < q->n_pins; i++) {
        size_t len = strlen(q->pins[i]->version);

        if (len == 0 || len > GFSI_VERSION_MAX) {
            return false;
        }
    }

    return q->n_pins > 0 && q->n_pins <= GFSI_BATCH_MAX;
}

static int start(struct gfs_master *m, const struct pin *pin, struct gfs_err *err)
{
    struct pin *waiting;
    int rc;

    if (!is_valid(pin->q)) {
        return gfs_err_set(err, GFS_EINVAL, "no exact versions are given, or too many");
    }

    rc = answer(m, pin, false, err);
    if (rc != GFS_ENOENT) {
        return rc;
    }

    if (!raft_node_is_leader(m->node)) {
        return GFS_ENOTLEADER;
    }

    waiting = malloc(sizeof(*waiting));
    if (waiting == NULL) {
        return GFS_ENOMEM;
    }

    *waiting = *pin;
    pthread_mutex_lock(&m->pins->mutex);
    STAILQ_INSERT_TAIL(&m->pins->waiting, waiting, next);
    pthread_mutex_unlock(&m->pins->mutex);
    (void)gfs_pool_submit(m->pins->pool, 0, record_waiting, m->pins); /* BUSY: others are queued */
    return 0;
}

void gfsi_master_on_pin_version(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                                void *user)
{
    struct gfs_master *m = user;
    struct pin pin = {.call = call, .q = (const Goosefs__V1__PinVersionRequest *)request};
    struct gfs_err err = GFS_ERR_INIT;
    int rc = atomic_load(&m->stopping) ? GFS_ENOTLEADER : start(m, &pin, &err);

    if (rc != 0) {
        gfsi_master_fail(m, call, rc, &err);
    }
}
