#include "orphans/orphans_priv.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/map.h>
#include <gfs/ticket/label.h>

#include "master_priv.h"
#include "registry/placement_priv.h"
#include "registry/registry_priv.h"

struct row {
    struct gfs_map_node link; /* by gfsi_master_file_key() */
    uint64_t worker;
    bool seen; /* in the worker's present pass through its list */
    bool discarded;
    Goosefs__V1__WrittenFile file;
    uint8_t label[GFS_LABEL_SIZE];
    char path[];
};

struct worker {
    uint64_t id;
    uint64_t pass_term;    /* in which all pages of its present pass were checked; 0: one was not */
    uint64_t checked_term; /* ... and those of its last whole pass */
    bool at_start;         /* its next page begins a pass */
    bool empty;            /* it has no written files */
    bool awaited;          /* it has yet to send the path of an orphan in this pass ... */
    bool was_awaited;      /* ... or had in the last one */
    bool overflow;
    bool had_overflow;
};

struct gfsi_master_orphans {
    struct gfsi_master_placement *placement;
    pthread_mutex_t mutex;
    uint64_t term; /* of the rows */
    struct gfs_map rows;
    size_t n_workers;
    struct worker workers[GFSI_WORKERS_MAX];
};

int gfsi_master_orphans_new(struct gfsi_master_placement *placement,
                            struct gfsi_master_orphans **out)
{
    struct gfsi_master_orphans *o = calloc(1, sizeof(*o));

    if (o == NULL) {
        return GFS_ENOMEM;
    }

    o->placement = placement;
    pthread_mutex_init(&o->mutex, NULL);
    *out = o;
    return 0;
}

static void forget(struct gfsi_master_orphans *o, struct row *row)
{
    gfs_map_remove(&o->rows, &row->link);
    free(row);
}

/* Forgets the rows of a worker that were not seen in its pass; worker 0: all rows. */
static void sweep(struct gfsi_master_orphans *o, uint64_t worker)
{
    GFS_MAP_EACH (row, &o->rows, struct row, link) {
        if (worker == 0 || (row->worker == worker && !row->seen)) {
            forget(o, row);
        } else if (row->worker == worker) {
            row->seen = false;
        }
    }
}

void gfsi_master_orphans_free(struct gfsi_master_orphans *o)
{
    if (o != NULL) {
        sweep(o, 0);
        gfs_map_fini(&o->rows);
        pthread_mutex_destroy(&o->mutex);
        free(o);
    }
}

/* Another master may have led since, and had orphans restored. */
static void enter_term(struct gfsi_master_orphans *o, uint64_t term)
{
    if (term > o->term) {
        sweep(o, 0);
        o->term = term;
    }
}

static bool is_live(const struct gfsi_master_orphans *o, uint64_t worker)
{
    return gfsi_master_placement_is_live(o->placement, worker, gfsi_master_now_ms());
}

static struct worker *find_worker(struct gfsi_master_orphans *o, uint64_t id)
{
    for (size_t i = 0; i < o->n_workers; i++) {
        if (o->workers[i].id == id) {
            return &o->workers[i];
        }
    }

    return NULL;
}

/* In a full table a worker that is away makes room. NULL: all live. */
static struct worker *add_worker(struct gfsi_master_orphans *o, uint64_t id)
{
    struct worker *w = find_worker(o, id);

    if (w != NULL) {
        return w;
    }

    w = o->n_workers < GFSI_WORKERS_MAX ? &o->workers[o->n_workers++] : NULL;
    for (size_t i = 0; w == NULL && i < o->n_workers; i++) {
        w = is_live(o, o->workers[i].id) ? NULL : &o->workers[i];
    }

    if (w != NULL) {
        *w = (struct worker){.id = id};
    }

    return w;
}

static struct row *new_row(uint64_t worker, const Goosefs__V1__WrittenFile *file)
{
    const struct gfs_label label = gfs_label_decode(file->label.data, file->label.len);
    size_t len = strnlen(file->path, 4095);
    struct row *row = calloc(1, sizeof(*row) + len + 1);

    if (row != NULL) {
        row->worker = worker;
        row->seen = true;
        gfs_label_encode(&label, row->label);
        memcpy(row->path, file->path, len);
        row->file = *file;
        row->file.base.n_unknown_fields = 0;
        row->file.base.unknown_fields = NULL;
        row->file.label = (ProtobufCBinaryData){sizeof(row->label), row->label};
        row->file.path = row->path;
    }

    return row;
}

bool gfsi_master_orphans_note(struct gfsi_master_orphans *o, uint64_t term, uint64_t worker,
                              const Goosefs__V1__WrittenFile *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&o->mutex);
    const struct gfs_label label = gfs_label_decode(file->label.data, file->label.len);
    struct worker *w = add_worker(o, worker);
    struct row *former = NULL;

    enter_term(o, term);
    GFS_MAP_EACH_OF (row, &o->rows, gfsi_master_file_key(file), struct row, link) {
        former = row->worker == worker ? row : former;
    }

    struct row *row = former != NULL || o->rows.n < GFSI_ORPHANS_MAX ? new_row(worker, file) : NULL;

    if (w != NULL) {
        w->awaited |= file->label.len > 0 && (label.flags & GFS_LABEL_ORPHAN) == 0;
        w->overflow |= row == NULL;
    }

    if (row == NULL) {
        return false;
    }

    if (former != NULL) {
        row->discarded = former->discarded;
        forget(o, former);
    }

    gfs_map_insert(&o->rows, &row->link, gfsi_master_file_key(file));
    return row->discarded;
}

bool gfsi_master_orphans_beat(struct gfsi_master_orphans *o, uint64_t term,
                              const Goosefs__V1__WorkerHeartbeatRequest *beat)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&o->mutex);
    const bool ends = beat->written_ends;
    struct worker *w = add_worker(o, beat->worker->id);

    if (w == NULL) {
        return false;
    }

    const bool begins = w->at_start || beat->sequence == 0;

    enter_term(o, term);
    w->at_start = ends;
    w->empty = begins && ends && beat->n_written == 0;
    w->pass_term = begins || w->pass_term == term ? term : 0;
    if (ends && (w->pass_term != 0 || w->empty)) {
        w->checked_term = w->pass_term;
        w->was_awaited = w->awaited;
        w->had_overflow = w->overflow;
        w->awaited = w->overflow = false;
        sweep(o, w->id);
    }

    return ends && w->pass_term != 0;
}

void gfsi_master_orphans_suspect(struct gfsi_master_orphans *o, const uint64_t *workers, size_t n)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&o->mutex);

    for (size_t i = 0; i < n; i++) {
        struct worker *w = find_worker(o, workers[i]);

        if (w != NULL) {
            w->empty = false;
            w->pass_term = w->checked_term = 0;
        }
    }
}

void gfsi_master_orphans_discard(struct gfsi_master_orphans *o, uint64_t term, uint64_t id,
                                 uint64_t shorter_than)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&o->mutex);
    struct gfs_map_node *next;

    enter_term(o, term);
    for (struct gfs_map_node *at = gfs_map_find(&o->rows, id); at != NULL; at = next) {
        struct row *row = GFS_MAP_ENTRY(at, struct row, link);

        next = gfs_map_find_next(at);
        if (shorter_than != 0 && row->file.length >= shorter_than) {
            continue;
        }

        row->discarded = true;
        if (!is_live(o, row->worker)) {
            forget(o, row);
        }
    }
}

static bool is_first(const struct gfsi_master_orphans *o, const struct row *row)
{
    return gfs_map_find(&o->rows, row->link.key) == &row->link;
}

static bool is_checked(const struct worker *w, uint64_t term)
{
    return w->empty || (w->checked_term == term && !w->was_awaited);
}

size_t gfsi_master_orphans_checked(struct gfsi_master_orphans *o, uint64_t term, uint64_t *out,
                                   size_t max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&o->mutex);
    size_t n = 0;

    for (size_t i = 0; i < o->n_workers && n < max; i++) {
        const struct worker *w = &o->workers[i];

        /* Orphans for which the table had no room may be anywhere among the worker's files. */
        if (is_checked(w, term) && !w->overflow && !w->had_overflow && is_live(o, w->id)) {
            out[n++] = w->id;
        }
    }

    return n;
}

struct gfsi_master_orphans_state
gfsi_master_orphans_each(struct gfsi_master_orphans *o, uint64_t term,
                         void (*each)(void *arg, const struct gfsi_master_orphan *orphan),
                         void *arg)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&o->mutex);
    struct gfsi_master_orphans_state state = {0, 0, false};

    enter_term(o, term);
    for (size_t i = 0; i < o->n_workers; i++) {
        const struct worker *w = &o->workers[i];
        const bool checked = is_checked(w, term);

        state.checked_workers += checked;
        state.unchecked_workers += !checked && is_live(o, w->id);
        state.overflow |= w->had_overflow && w->checked_term == term && is_live(o, w->id);
    }

    if (each != NULL) {
        GFS_MAP_EACH (row, &o->rows, struct row, link) {
            const struct gfsi_master_orphan orphan = {row->worker, &row->file, is_first(o, row)};

            each(arg, &orphan);
        }
    }

    return state;
}
