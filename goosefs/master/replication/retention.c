/* What becomes of each written file that a worker reports. docs/decisions/038-delete-only-on-proof.md
 *
 *   the journal has the state   the journal names the file as the inode's content
 *   that the label describes    yes                         no
 *   yes                         label it                    release it; later keep it as cache, or drop it
 *   no                          orphan, until both agree    orphan
 *
 * Only a confirmed leader decides. */
#include "replication/retention_priv.h"

#include <stdlib.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/hash.h>
#include <gfs/base/log.h>
#include <gfs/base/map.h>

#include "replication/replicator_priv.h"
#include "orphans/timeline_priv.h"
#include "writers/writers_priv.h"
#include "orphans/orphans_priv.h"
#include "replication/inventory_priv.h"
#include "namespace/delegation_priv.h"
#include "namespace/era_priv.h"
#include "registry/placement_priv.h"

#define KEPT_MS      (INT64_C(60) * 1000)   /* readers who have just looked a file up go on */
#define PASS_MAX_MS  (INT64_C(3600) * 1000) /* a worker names its million files in that time */
#define SURE_MS      (INT64_C(10) * 1000)
#define FOLLOW_MS    1000         /* between two labels that differ only in their position */
#define LABELS_MAX   (512u << 10) /* bytes of the paths in one response; the other labels follow */
#define UNNEEDED_MAX 262144

/* A written file that a worker has, and the journal does not need. */
struct unneeded {
    struct gfs_map_node link; /* by gfs_label_file_key() */
    TAILQ_ENTRY(unneeded) by_seen;
    bool lasts; /* until the file is named again: it is over, and no worker was told to drop it */
    int64_t since_ms;
    int64_t seen_ms;
};

struct gfsi_master_retention {
    struct gfs_master *m;
    pthread_mutex_t mutex; /* held for a whole heartbeat */
    struct gfs_map unneeded;
    TAILQ_HEAD(, unneeded) unneeded_by_seen[2]; /* by `lasts`; oldest first */
};

/* One heartbeat. */
struct check {
    struct gfs_master *m;
    uint64_t term;
    struct gfsi_master_view *view;
    const Goosefs__V1__WorkerHeartbeatRequest *beat;
    struct gfs_arena *arena;
    Goosefs__V1__WorkerHeartbeatResponse *response;
    struct gfsi_master_state state;
    uint64_t group;
    uint64_t timeline;
    int64_t now_ms;
    size_t label_bytes;
};

/* One of its files. */
struct report {
    const Goosefs__V1__WrittenFile *file;
    struct gfs_label label;
    struct gfsi_master_inode inode; /* if `exists` */
    struct gfsi_master_holders at;  /* if `current` */
    bool exists;
    bool current;
};

/* ---- proofs --------------------------------------------------------------------------------- */

/* Whether the origin has what a worker has of a file, and readers of the file want just that. */
static bool is_cache(const struct report *r)
{
    return r->file->version_id != 0 && r->exists && r->inode.version_id == r->file->version_id &&
           (r->inode.flags & GFSI_WRITTEN) == 0;
}

/* Whether the journal has known the file, so that its silence means that the file was uploaded, replaced or removed. A file
 * without a timeline was stored by an earlier release: its inode id and session have to be of this group's past, or the
 * origin has to have its version. */
static bool is_accounted_for(const struct check *c, const struct report *r)
{
    const struct gfs_label *label = &r->label;
    const uint64_t session = r->file->session;

    if ((label->flags & GFS_LABEL_RELEASED) != 0) {
        return true; /* the journal that knew it has said so */
    }

    if (label->timeline != 0) {
        return label->timeline == c->timeline
                   ? label->index <= c->state.applied_index
                   : gfsi_master_timeline_includes(c->view, label->timeline, label->index);
    }

    if ((label->flags & GFS_LABEL_ORPHAN) == 0 && is_cache(r) &&
        r->file->length == r->inode.length) {
        return true;
    }

    return r->current || ((label->flags & GFS_LABEL_ORPHAN) == 0 && c->state.written &&
                          r->file->inode_id >= gfsi_master_era_first_id_of_group(c->view) &&
                          r->file->inode_id < c->state.next_id &&
                          (session == UINT64_MAX || session >> 16 <= c->state.applied_index));
}

/* Whether an open file's label needs the position of its writer's last entry. A journal that is rolled back to before that entry
 * could close the file without synced bytes, and must not account for it. */
static bool is_behind(const struct report *r)
{
    return (r->inode.flags & GFSI_OPEN) != 0 && r->at.mark > r->label.index &&
           llabs(gfs_clock_wall_ms() - r->label.time_ms) >= FOLLOW_MS;
}

/* The label of an open file lags while the file grows. So a journal that an earlier group left may include the
 * label and still lack synced bytes. Such an orphan stays one when the shorter file is uploaded, replaced or removed. */
static bool may_have_lost_writes(const struct check *c, const struct report *r)
{
    const struct gfs_label *label = &r->label;

    return label->timeline != 0 && label->group != c->group &&
           (label->flags & (GFS_LABEL_CLOSED | GFS_LABEL_RELEASED)) == 0 &&
           ((r->exists && r->file->length > r->inode.length) ||
            (!r->current && (label->flags & GFS_LABEL_ORPHAN) != 0));
}

/* A journal that has lost entries may still have all that matters of a file: its path and its final length. */
static bool agrees(const struct check *c, const struct report *r)
{
    char path[GFSI_PATH_MAX];

    return r->current && (r->inode.flags & GFSI_OPEN) == 0 && r->inode.length == r->file->length &&
           gfsi_master_view_path(c->view, r->inode.id, path, sizeof(path)) == 0 &&
           gfs_hash_text(GFS_HASH_INIT, path) == r->label.path_hash;
}

/* Whether a client is copying the inode's bytes into the file, or still writes it after the inode was removed. */
static bool has_writer(const struct check *c, const struct report *r)
{
    struct gfsi_master_writer writer;

    return gfsi_master_writers_get(c->m->writers, c->term, r->file->inode_id, &writer) &&
           writer.at.writer == r->file->writer && c->now_ms - writer.heard_ms <= GFSI_WRITER_SILENT;
}

/* The journal learns of such a copy only when it is complete. A new leader may not have heard of its writer yet, and the
 * writer may have finished since the view was opened. */
static bool may_become_current(const struct check *c, const struct report *r)
{
    struct gfs_master *m = c->m;
    /* A worker lists a file that it is just creating as empty and without its label. */
    const bool may_be_copy = r->label.time_ms != 0 || r->file->length == 0;

    return r->exists && (r->label.flags & (GFS_LABEL_CURRENT | GFS_LABEL_RELEASED)) == 0 &&
           (gfsi_master_ns_applied(m->ns) != c->state.applied_index ||
            (may_be_copy && gfsi_master_writers_is_new(m->writers, c->term)));
}

/* A copy beside those that the journal counts on is spare only while one of these was seen to be good, and can be reached. */
static bool is_spare(const struct check *c, const struct report *r)
{
    return gfsi_master_inventory_holding(c->m->inventory, r->inode.id, &r->at, GFSI_HELD_GOOD,
                                         NULL) > 0 &&
           gfsi_master_replicator_has_too_many(c->m->replicator, c->view, c->beat->worker->id,
                                               r->file, &r->at);
}

/* ---- what the worker is told ---------------------------------------------------------------- */

/* `what`: drop, keep, release or orphan. */
#define ORDER(response, what, file)                                                                \
    do {                                                                                           \
        (response)->what##_written[(response)->n_##what##_written++] = (file)->writer;             \
        (response)->what##_inodes[(response)->n_##what##_inodes++] = (file)->inode_id;             \
    } while (0)

static void forget_before(struct gfsi_master_retention *t, bool lasts, int64_t seen_before_ms)
{
    struct unneeded *next;

    for (struct unneeded *row = TAILQ_FIRST(&t->unneeded_by_seen[lasts]);
         row != NULL && row->seen_ms < seen_before_ms; row = next) {
        next = TAILQ_NEXT(row, by_seen);
        TAILQ_REMOVE(&t->unneeded_by_seen[lasts], row, by_seen);
        gfs_map_remove(&t->unneeded, &row->link);
        free(row);
    }
}

int gfsi_master_retention_new(struct gfs_master *m, struct gfsi_master_retention **out)
{
    struct gfsi_master_retention *t = calloc(1, sizeof(*t));

    if (t == NULL) {
        return GFS_ENOMEM;
    }

    t->m = m;
    pthread_mutex_init(&t->mutex, NULL);
    TAILQ_INIT(&t->unneeded_by_seen[0]);
    TAILQ_INIT(&t->unneeded_by_seen[1]);
    *out = t;
    return 0;
}

void gfsi_master_retention_free(struct gfsi_master_retention *t)
{
    if (t != NULL) {
        forget_before(t, false, INT64_MAX);
        forget_before(t, true, INT64_MAX);
        gfs_map_fini(&t->unneeded);
        pthread_mutex_destroy(&t->mutex);
        free(t);
    }
}

/* Whether a file has not been needed for long enough, or `at_once`. Without room for its row, the time begins when there is
 * some. `is_over`: the file is never needed again, so its row may wait for a worker's longest pass. */
static bool may_drop(struct gfsi_master_retention *t, uint64_t key, int64_t now_ms, bool at_once,
                     bool is_over)
{
    struct unneeded *row = GFS_MAP_FIND(&t->unneeded, key, struct unneeded, link);

    if (row != NULL) {
        TAILQ_REMOVE(&t->unneeded_by_seen[row->lasts], row, by_seen);
    } else {
        forget_before(t, true, now_ms - PASS_MAX_MS);
        forget_before(t, false, now_ms - 2 * KEPT_MS);
        row = t->unneeded.n < UNNEEDED_MAX ? malloc(sizeof(*row)) : NULL;
        if (row == NULL) {
            return at_once;
        }
        row->since_ms = now_ms;
        gfs_map_insert(&t->unneeded, &row->link, key);
    }

    const bool drops = at_once || now_ms - row->since_ms >= KEPT_MS;

    row->seen_ms = now_ms;
    row->lasts = is_over && !drops;
    TAILQ_INSERT_TAIL(&t->unneeded_by_seen[row->lasts], row, by_seen);
    return drops;
}

/* A spare copy, or a file that `is_over`, goes without the time for readers if the worker is short of room. */
static void drop_later(struct check *c, const struct report *r, bool is_over)
{
    const bool at_once = c->beat->short_of_room && (r->current || is_over);

    if (may_drop(c->m->retention, gfsi_master_file_key(r->file), c->now_ms, at_once, is_over)) {
        ORDER(c->response, drop, r->file);
    }
}

static void release(struct check *c, const struct report *r)
{
    if ((r->label.flags & GFS_LABEL_RELEASED) == 0) {
        ORDER(c->response, release, r->file);
    }
}

/* `anyway`: also a label that says the same, for its place in this journal. */
static int relabel(struct check *c, const struct report *r, bool anyway)
{
    struct gfs_label label;
    char path[GFSI_PATH_MAX];

    if (c->label_bytes > LABELS_MAX ||
        gfsi_master_label_make(c->m, c->view, &r->inode, r->file->writer, c->beat->worker->id,
                               &label, path) != 0 ||
        (!anyway && r->label.timeline != 0 && gfs_label_same(&label, &r->label))) {
        return 0;
    }

    Goosefs__V1__WrittenFile *row = gfs_arena_alloc(c->arena, sizeof(*row));
    uint8_t *bytes = gfs_arena_alloc(c->arena, GFS_LABEL_SIZE);
    char *copy = gfs_arena_strdup(c->arena, path);

    if (row == NULL || bytes == NULL || copy == NULL) {
        return GFS_ENOMEM;
    }

    goosefs__v1__written_file__init(row);
    gfs_label_encode(&label, bytes);
    row->inode_id = r->file->inode_id;
    row->writer = r->file->writer;
    row->label = (ProtobufCBinaryData){GFS_LABEL_SIZE, bytes};
    row->path = copy;
    row->version_id = r->inode.version_id; /* each holder of a closed file keeps it as cache */
    c->response->labels[c->response->n_labels++] = row;
    c->label_bytes += strlen(path);
    return 0;
}

/* What a writer has sent and never told of counts in no quota, and would stay with the worker as long as the file. A writer
 * that has closed its file can't open it again, so this stays true. */
static int cut(struct check *c, const struct report *r)
{
    if ((r->inode.flags & GFSI_OPEN) != 0 || r->file->length <= r->inode.length) {
        return 0;
    }

    Goosefs__V1__WrittenFile *row = gfs_arena_alloc(c->arena, sizeof(*row));

    if (row == NULL) {
        return GFS_ENOMEM;
    }

    goosefs__v1__written_file__init(row);
    row->inode_id = r->file->inode_id;
    row->writer = r->file->writer;
    row->length = r->inode.length;
    c->response->cuts[c->response->n_cuts++] = row;
    return 0;
}

/* A discarded orphan that the journal needs stays, as an ordinary file. */
static int keep_orphan(struct check *c, const struct report *r)
{
    if (!gfsi_master_orphans_note(c->m->orphans, c->term, c->beat->worker->id, r->file)) {
        if ((r->label.flags & GFS_LABEL_ORPHAN) == 0) {
            ORDER(c->response, orphan, r->file);
        }

        return 0;
    }

    if (r->current) {
        return relabel(c, r, true);
    }

    ORDER(c->response, drop, r->file);
    return 0;
}

static int decide(struct check *c, const struct report *r)
{
    if (!r->current && has_writer(c, r)) {
        if (!r->exists && is_accounted_for(c, r)) {
            release(c, r);
        }

        return 0;
    }

    if (!is_accounted_for(c, r)) {
        return agrees(c, r) ? relabel(c, r, true) : keep_orphan(c, r);
    }

    if (may_have_lost_writes(c, r)) {
        /* An open file keeps its label until it is closed: a new one would name this group. */
        return r->current && (r->inode.flags & GFSI_OPEN) != 0 ? 0 : keep_orphan(c, r);
    }

    if (r->current) {
        int rc = relabel(c, r, is_behind(r));

        if (is_spare(c, r)) {
            drop_later(c, r, false);
        }

        return rc != 0 ? rc : cut(c, r);
    }

    const bool is_over = !may_become_current(c, r);

    /* A silent writer that was copying must not return and open what the workers have dropped. */
    if (is_over && r->exists) {
        gfsi_master_writers_closed(c->m->writers, r->file->inode_id, r->file->writer);
    }

    if (is_over) {
        release(c, r);
    }

    if (is_cache(r)) {
        ORDER(c->response, keep, r->file);
    } else {
        drop_later(c, r, is_over);
    }

    return 0;
}

static enum gfsi_master_held held_as(const struct report *r)
{
    if (r->file->failed) {
        return GFSI_HELD_UNSEEN;
    }
    if (r->file->length < r->inode.length || r->file->damaged) {
        return r->file->in_doubt ? GFSI_HELD_PARTLY : GFSI_HELD_UNSEEN;
    }

    return r->file->in_doubt ? GFSI_HELD_IN_DOUBT : GFSI_HELD_GOOD;
}

/* A database that fails to answer proves nothing. */
static int check_file(struct check *c, const Goosefs__V1__WrittenFile *file)
{
    struct report r = {.file = file, .label = gfs_label_decode(file->label.data, file->label.len)};
    const int inode_rc = gfsi_master_view_inode(c->view, file->inode_id, &r.inode);
    const int mark_rc = gfsi_master_view_holders(c->view, file->inode_id, &r.at);

    if ((inode_rc != 0 && inode_rc != GFS_ENOENT) || (mark_rc != 0 && mark_rc != GFS_ENOENT)) {
        return 0;
    }

    r.exists = inode_rc == 0;
    const int pending =
        r.exists ? GFSI_NOT_PENDING : gfsi_master_view_pending(c->view, file->inode_id);
    if (pending < 0 || pending == GFSI_PENDING) {
        return 0;
    }
    if ((r.label.flags & GFS_LABEL_LOG) != 0) {
        /* Its delegation has ended, unless a leader that has replaced this one granted it. */
        if (r.label.group != c->group || r.label.index <= c->state.applied_index) {
            ORDER(c->response, drop, file);
        }
        return 0;
    }
    if (pending == GFSI_PENDING_LOST && (r.label.flags & GFS_LABEL_RELEASED) == 0) {
        return keep_orphan(c, &r);
    }

    r.current = r.exists && mark_rc == 0 && r.at.writer == file->writer;
    if (r.current && held_as(&r) != GFSI_HELD_UNSEEN) {
        gfsi_master_inventory_note(c->m->inventory, c->beat->worker->id, gfsi_master_file_key(file),
                                   held_as(&r), false);
    }

    return decide(c, &r);
}

static int check_files(struct check *c)
{
    Goosefs__V1__WorkerHeartbeatResponse *response = c->response;
    const size_t n = c->beat->n_written;
    uint64_t *numbers = gfs_arena_alloc(c->arena, (8 * n + 1) * sizeof(uint64_t));
    Goosefs__V1__WrittenFile **rows =
        gfs_arena_alloc(c->arena, (2 * n + 1) * sizeof(Goosefs__V1__WrittenFile *));
    int rc = 0;

    if (numbers == NULL || rows == NULL) {
        return GFS_ENOMEM;
    }

    response->proves_drops = true;
    response->written_index = c->state.applied_index + 1;
    response->drop_written = numbers;
    response->keep_written = numbers + n;
    response->release_written = numbers + 2 * n;
    response->orphan_written = numbers + 3 * n;
    response->drop_inodes = numbers + 4 * n;
    response->keep_inodes = numbers + 5 * n;
    response->release_inodes = numbers + 6 * n;
    response->orphan_inodes = numbers + 7 * n;
    response->labels = rows;
    response->cuts = rows + n;
    for (size_t i = 0; rc == 0 && i < n; i++) {
        rc = check_file(c, c->beat->written[i]);
    }

    if (response->n_orphan_written > 0) {
        gfs_warn(GFSI_LOG, "a worker holds written files that are not in the journal",
                 "worker=%s files=%zu see=%s", GFS_Q(c->beat->worker->host),
                 response->n_orphan_written, GFS_Q("goosefs fsadmin orphans"));
    }

    return rc;
}

int gfsi_master_retention_beat(struct gfsi_master_retention *t,
                               struct gfsi_master_leadership leadership,
                               struct gfsi_master_view *view,
                               const Goosefs__V1__WorkerHeartbeatRequest *beat,
                               struct gfs_arena *arena,
                               Goosefs__V1__WorkerHeartbeatResponse *response)
{
    const bool leads = raft_node_is_leader(t->m->node);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct check c = {.m = t->m,
                      .term = leadership.term,
                      .view = view,
                      .beat = beat,
                      .arena = arena,
                      .response = response,
                      .group = raft_node_group(t->m->node),
                      .timeline = gfsi_master_timeline_current(view),
                      .now_ms = gfsi_master_now_ms()};

    for (size_t i = 0; c.term != 0 && i < beat->n_written; i++) {
        gfsi_master_writers_has(t->m->writers, c.term, beat->worker->id, beat->written[i]);
    }

    gfsi_master_view_state(view, &c.state);

    /* Not a master that was replaced, lags behind, or has yet to end its predecessor's timeline. */
    const bool decides = leads && c.term != 0 && leadership.sure_ms != 0 &&
                         c.now_ms - leadership.sure_ms <= SURE_MS &&
                         (!c.state.written || (c.timeline != 0 && c.state.applied_term == c.term));

    gfsi_master_inventory_beat(t->m->inventory, leads ? c.term : 0, beat->worker->id,
                               c.state.applied_index);

    const int rc = decides ? check_files(&c) : 0;

    response->ignores_written = !leads;
    if (gfsi_master_orphans_beat(t->m->orphans, decides && rc == 0 ? c.term : 0, beat)) {
        gfsi_master_inventory_end_pass(t->m->inventory, beat->worker->id, c.state.applied_index);
    }

    return rc;
}
