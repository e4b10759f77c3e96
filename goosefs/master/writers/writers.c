#include "writers/writers_priv.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/random.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/hash.h>
#include <gfs/base/map.h>
#include <gfs/base/str.h>

#include "master_priv.h"
#include "namespace/delegation_priv.h"
#include "quorum/transport_priv.h"

#define COPIES_OF_MOUNT ".user.file.replication.durable"

#define DEAF_MS (GFSI_WRITER_SILENT / 2) /* without a heartbeat of any worker */
#define STALL_MS                                                                                   \
    10000 /* without a pulse. With the 15 s between two reports, less than GFSI_WRITER_AWAY */

#define HOSTS 4096
#define LOOK  (GFS_MAP_SCAN_END / 1024) /* the share of the table that each new row looks through */

struct row {
    struct gfs_map_node link; /* by inode */
    struct gfsi_master_writer writer;
};

/* Long pauses in something that recurs. */
struct gaps {
    int64_t min_ms;   /* of a pause that counts */
    int64_t last_ms;  /* occurrence */
    int64_t ended_ms; /* the last pause; INT64_MIN: there was none */
};

struct gfsi_master_writers {
    pthread_mutex_t mutex;
    uint64_t term;
    int64_t term_ms;     /* when it began, monotonic */
    struct gaps deaf;    /* in the heartbeats of all workers */
    struct gaps stalled; /* in this master's proofs that it serves requests */
    uint32_t number;
    size_t max;
    uint64_t look_at;          /* a cursor of `rows` */
    uint32_t n_of_host[HOSTS]; /* by hash: some share a place */
    struct gfs_hash_secret secret;
    struct gfs_map rows;
};

struct gfsi_master_writer gfsi_master_writer_begin(const struct gfsi_master_view *view,
                                                   uint64_t inode_id,
                                                   const struct gfsi_master_holders *at)
{
    const uint64_t index = gfsi_master_view_index(view);

    return (struct gfsi_master_writer){.inode_id = inode_id,
                                       .session = index << 16,
                                       .index = index,
                                       .heard_ms = gfsi_master_now_ms(),
                                       .at = *at};
}

int gfsi_master_writers_new(size_t max, struct gfsi_master_writers **out)
{
    struct gfsi_master_writers *w = calloc(1, sizeof(*w));

    if (w == NULL) {
        return GFS_ENOMEM;
    }

    w->max = max;
    w->deaf = (struct gaps){DEAF_MS, gfs_clock_mono() / GFS_NS_PER_MS, INT64_MIN};
    w->stalled = (struct gaps){STALL_MS, w->deaf.last_ms, INT64_MIN};
    if (getrandom(&w->number, sizeof(w->number), 0) < 0 || gfs_hash_secret_init(&w->secret) != 0) {
        free(w);
        return GFS_EIO;
    }

    pthread_mutex_init(&w->mutex, NULL);
    *out = w;
    return 0;
}

static uint32_t *rows_of_host(struct gfsi_master_writers *w, uint64_t host)
{
    return &w->n_of_host[gfs_hash_number(&w->secret, host) % HOSTS];
}

static void forget(struct gfsi_master_writers *w, struct row *row)
{
    gfs_map_remove(&w->rows, &row->link);
    *rows_of_host(w, row->writer.host) -= 1;
    free(row);
}

static void forget_all(struct gfsi_master_writers *w)
{
    GFS_MAP_EACH (row, &w->rows, struct row, link) {
        forget(w, row);
    }
    gfs_map_fini(&w->rows);
}

void gfsi_master_writers_free(struct gfsi_master_writers *w)
{
    if (w != NULL) {
        forget_all(w);
        pthread_mutex_destroy(&w->mutex);
        free(w);
    }
}

/* Another master has led since, and heard of writers that this one did not. */
static void enter_term(struct gfsi_master_writers *w, uint64_t term)
{
    if (w->term < term) {
        forget_all(w);
        w->term = term;
        w->term_ms = gfsi_master_now_ms();
    }
}

static struct row *find(struct gfsi_master_writers *w, uint64_t inode_id)
{
    return GFS_MAP_FIND(&w->rows, inode_id, struct row, link);
}

/* `now_ms` during a pause. */
static int64_t gap_end(const struct gaps *gaps, int64_t now_ms)
{
    return now_ms - gaps->last_ms > gaps->min_ms ? now_ms : gaps->ended_ms;
}

void gfsi_master_writers_beat(struct gfsi_master_writers *w, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    w->deaf.ended_ms = gap_end(&w->deaf, now_ms);
    w->deaf.last_ms = now_ms;
}

int64_t gfsi_master_writers_deaf_until(struct gfsi_master_writers *w, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return gap_end(&w->deaf, now_ms);
}

void gfsi_master_writers_pulse(struct gfsi_master_writers *w, int64_t now_ms, bool refuses)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    w->stalled.ended_ms = refuses ? now_ms : gap_end(&w->stalled, now_ms);
    w->stalled.last_ms = now_ms;
}

int64_t gfsi_master_writers_stalled_until(struct gfsi_master_writers *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return gap_end(&w->stalled, gfs_clock_mono() / GFS_NS_PER_MS);
}

/* Silence says nothing while this master hears no worker either, or takes no reports. */
static int64_t silent_since(const struct gfsi_master_writers *w, const struct row *row)
{
    const int64_t now_ms = gfs_clock_mono() / GFS_NS_PER_MS;

    return MAX(row->writer.heard_ms, MAX(gap_end(&w->deaf, now_ms), gap_end(&w->stalled, now_ms)));
}

void gfsi_master_writers_each(struct gfsi_master_writers *w, uint64_t term,
                              void (*each)(void *arg, const struct gfsi_master_writer *writer),
                              void *arg)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    int64_t now_ms = gfsi_master_now_ms();

    enter_term(w, term);
    GFS_MAP_EACH (row, &w->rows, struct row, link) {
        if (now_ms - silent_since(w, row) <= gfsi_master_writer_patience(&row->writer)) {
            each(arg, &row->writer);
        }
    }
}

bool gfsi_master_writers_get(struct gfsi_master_writers *w, uint64_t term, uint64_t inode_id,
                             struct gfsi_master_writer *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    const struct row *row;

    enter_term(w, term);
    row = find(w, inode_id);
    if (row != NULL) {
        *out = row->writer;
        out->heard_ms = silent_since(w, row);
    }

    return row != NULL;
}

void gfsi_master_writers_describe(struct gfsi_master_writers *w, uint64_t inode_id,
                                  char out[GFS_ERR_TEXT_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    const struct row *row = find(w, inode_id);
    bool sdk = row != NULL && gfs_sdk_is_proof(row->writer.at.proof);

    if (row == NULL) {
        gfs_str_copy(out, GFS_ERR_TEXT_MAX, "somebody writes it");
        return;
    }

    snprintf(out, GFS_ERR_TEXT_MAX,
             "%s writes it, and was heard of %" PRId64 " s ago; after %" PRId64
             " s of silence the file is %s",
             sdk ? "one of GooseFS's own clients" : "a mount",
             (gfsi_master_now_ms() - row->writer.heard_ms) / 1000,
             gfsi_master_writer_patience(&row->writer) / 1000,
             sdk ? "removed" : "closed, once a worker has told its length");
}

bool gfsi_master_writers_is_new(struct gfsi_master_writers *w, uint64_t term)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    enter_term(w, term);
    return gfsi_master_now_ms() - w->term_ms <= GFSI_WRITER_SILENT;
}

/* Those whose files were removed are ended by nobody. Each new row looks for some of them, so that the table has room long
 * before it is full, and nobody waits for a look at all of it. */
static void forget_silent(struct gfsi_master_writers *w, int64_t now_ms)
{
    const uint64_t from = w->look_at % GFS_MAP_SCAN_END;

    for (w->look_at = from; w->look_at < from + LOOK && w->look_at < GFS_MAP_SCAN_END;) {
        for (struct gfs_map_node *at = gfs_map_scan(&w->rows, &w->look_at); at != NULL;) {
            struct row *row = GFS_MAP_ENTRY(at, struct row, link);

            at = at->next;
            if (now_ms - silent_since(w, row) > 2 * gfsi_master_writer_patience(&row->writer)) {
                forget(w, row);
            }
        }
    }
}

/* A host may have as many rows as are free. So one that wants all gets half, and others always find some. */
static int add(struct gfsi_master_writers *w, const struct gfsi_master_writer *writer,
               struct row **out)
{
    struct row *row;

    forget_silent(w, writer->heard_ms);
    if (*rows_of_host(w, writer->host) >= w->max - w->rows.n) {
        return GFS_EBUSY;
    }

    row = malloc(sizeof(*row));
    if (row == NULL) {
        return GFS_ENOMEM;
    }

    gfs_map_insert(&w->rows, &row->link, writer->inode_id);
    *out = row;
    return 0;
}

static int put(struct gfsi_master_writers *w, uint64_t term,
               const struct gfsi_master_writer *writer)
{
    uint64_t granted = 0;
    struct row *row;

    enter_term(w, term);
    row = find(w, writer->inode_id);
    if (row != NULL && row->writer.at.writer != writer->at.writer &&
        row->writer.index > writer->index) {
        return 0;
    }

    if (row != NULL) {
        *rows_of_host(w, row->writer.host) -= 1;
        granted = row->writer.at.writer == writer->at.writer ? row->writer.length_max : 0;
    } else {
        int rc = add(w, writer, &row);

        if (rc != 0) {
            return rc;
        }
    }

    *rows_of_host(w, writer->host) += 1;
    row->writer = *writer;
    row->writer.length_max = granted > writer->length_max ? granted : writer->length_max;
    return 0;
}

int gfsi_master_writers_put(struct gfsi_master_writers *w, uint64_t term,
                            const struct gfsi_master_writer *writer)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return put(w, term, writer);
}

int gfsi_master_writers_adopt(struct gfsi_master_writers *w, uint64_t term,
                              const struct gfsi_master_writer *writer, struct gfsi_master_ns *ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return gfsi_master_ns_applied(ns) > writer->index ? GFS_ECHANGED : put(w, term, writer);
}

void gfsi_master_writers_grant(struct gfsi_master_writers *w, uint64_t inode_id, uint64_t writer,
                               uint64_t length_max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct row *row = find(w, inode_id);

    if (row != NULL && row->writer.at.writer == writer && row->writer.length_max < length_max) {
        row->writer.length_max = length_max;
    }
}

uint32_t gfsi_master_writers_number(struct gfsi_master_writers *w, uint32_t count)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    w->number = w->number <= UINT32_MAX - count ? w->number + count : count;
    return w->number - count + 1;
}

static enum gfsi_master_soundness soundness_of(const Goosefs__V1__WrittenFile *file)
{
    return file->failed ? GFSI_COPY_FAILED : file->in_doubt ? GFSI_COPY_IN_DOUBT : GFSI_COPY_SOUND;
}

void gfsi_master_writers_has(struct gfsi_master_writers *w, uint64_t term, uint64_t worker,
                             const Goosefs__V1__WrittenFile *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct gfsi_master_writer *writer;
    struct row *row;
    size_t i = 0;

    enter_term(w, term);
    row = find(w, file->inode_id);
    if (row == NULL || row->writer.at.writer != file->writer) {
        return;
    }

    writer = &row->writer;
    while (i < writer->n_has && writer->has[i].worker != worker) {
        i++;
    }

    /* A file that stays open may move from worker to worker. */
    if (i == GFSI_HOLDERS_MAX && gfsi_master_is_holder(&writer->at, worker)) {
        for (i = 0; gfsi_master_is_holder(&writer->at, writer->has[i].worker); i++) {
        }
    }

    if (i < GFSI_HOLDERS_MAX) {
        writer->has[i] = (struct gfsi_master_written){.worker = worker,
                                                      .length = file->failed ? 0 : file->length,
                                                      .heard_ms = gfsi_master_now_ms(),
                                                      .soundness = soundness_of(file)};
        writer->n_has += i == writer->n_has ? 1 : 0;
    }
}

bool gfsi_master_is_holder(const struct gfsi_master_holders *at, uint64_t worker)
{
    for (size_t i = 0; i < at->n; i++) {
        if (at->workers[i] == worker) {
            return true;
        }
    }

    return false;
}

size_t gfsi_master_copies_of(const struct gfs_master *m, struct gfsi_master_view *view,
                             uint32_t mount_id)
{
    struct gfsi_master_mount mount;
    int64_t n = m->opts.write_copies;

    if (gfsi_master_view_mount(view, mount_id, &mount) == 0) {
        const char *value = gfsi_master_mount_option(&mount, COPIES_OF_MOUNT);
        int64_t own;

        n = value != NULL && gfs_parse_i64(value, 1, GFSI_HOLDERS_MAX, &own) == 0 ? own : n;
    }

    return n < GFSI_HOLDERS_MAX ? (size_t)n : GFSI_HOLDERS_MAX;
}

void gfsi_master_writers_closed(struct gfsi_master_writers *w, uint64_t inode_id, uint64_t writer)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct row *row = find(w, inode_id);

    if (row != NULL && row->writer.at.writer == writer) {
        forget(w, row);
    }
}

bool gfsi_master_keeps(const struct gfs_master *m, struct gfsi_master_view *view,
                       const struct gfsi_master_inode *inode)
{
    return gfsi_master_view_write_type(view, inode, (enum gfsi_master_write_type)m->write_type) ==
           GFSI_MUST_CACHE;
}

bool gfsi_master_keeps_written(const struct gfs_master *m, struct gfsi_master_view *view,
                               const struct gfsi_master_inode *inode,
                               const struct gfsi_master_holders *at)
{
    enum gfs_sdk_write_type type =
        gfs_sdk_is_proof(at->proof) ? gfs_sdk_proof_read(at->proof).type : GFS_SDK_UNSPECIFIED;

    return type == GFS_SDK_UNSPECIFIED
               ? gfsi_master_keeps(m, view, inode)
               : type == GFS_SDK_MUST_CACHE || type == GFS_SDK_TRY_CACHE || type == GFS_SDK_NONE;
}
