/* Recording a listing: what the origin showed becomes the children of a directory, batch by batch, while
 * the rest of a long one is still on its way. */
#include "origin/loader_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include <gfs/base/arena.h>
#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/ufs/spill.h>
#include <gfs/ufs/trial.h>

#include "namespace/dates_priv.h"
#include "namespace/journal_priv.h"
#include "namespace/ns_priv.h"
#include "namespace/owner_priv.h"
#include "origin/comparison_priv.h"
#include "origin/default_access_priv.h"
#include "origin/stored_access_priv.h"
#include "quorum/quorum_priv.h"
#include "quorum/transport_priv.h"

#define MAX_INFLIGHT 4 /* batches of one listing proposed and not yet applied */
#define DAY_MS       (INT64_C(24) * 3600 * 1000)

#define MAX_DOUBLES 1000

/* Of one batch, beyond which it takes no more: names and versions have room beside them in an entry of the journal. */
#define LINK_BYTES_MAX ((size_t)256 << 10)

/* What a child's entry borrows. */
struct kept {
    struct gfs_ufs_stat stat;
    struct gfsi_master_owners owners;
};

struct batch {
    Goosefs__V1__InodeEntry children[GFSI_BATCH_MAX];
    Goosefs__V1__InodeEntry *list[GFSI_BATCH_MAX];
    struct kept kept[GFSI_BATCH_MAX];
};

struct gfsi_master_record {
    struct gfs_master *m;
    int64_t before_ms;
    struct gfsi_master_flight flight;
    Goosefs__V1__SyncDirectoryEntry sync;
    Goosefs__V1__InodeEntry itself;
    struct gfsi_master_owners owners; /* of `itself` */
    bool root_differs; /* `itself` is the root of a directory origin, with another mode or owner */
    struct batch batch;
    size_t link_bytes; /* of the batch */
    struct gfsi_master_default_access defaults;
    struct gfsi_master_comparison *comparison; /* NULL: all children are recorded */
    /* Files that wait for the end. A bucket may have "a" and "a/b", and the page with the directory may be a
     * later one: recorded at once, the file would end the directory and all that is known below it. */
    struct gfs_ufs_entry doubles[MAX_DOUBLES];
    size_t n_doubles;
    struct gfs_arena names;
};

static void child_entry(const char *name, const struct gfs_ufs_stat *st, int64_t time_ms,
                        Goosefs__V1__InodeEntry *out)
{
    goosefs__v1__inode_entry__init(out);
    out->name.data = (uint8_t *)(uintptr_t)name;
    out->name.len = strlen(name);
    out->version = (char *)(uintptr_t)st->version;
    out->directory = st->type == GFS_UFS_DIRECTORY;
    out->length_unknown = st->type == GFS_UFS_FILE && !st->size_known;
    out->version_exact = st->version_exact;
    out->mode = st->mode;
    out->mtime_granularity_ms = st->mtime_granularity_ms;
    out->length = st->size;
    out->mtime_ms = st->mtime_ms;
    out->mtime_ns = st->mtime_ns;
    out->synced_ms = time_ms;
}

static void stat_from_inode(const struct gfsi_master_inode *inode, struct gfs_ufs_stat *out)
{
    *out = (struct gfs_ufs_stat){
        .type = (inode->flags & GFSI_DIRECTORY) != 0 ? GFS_UFS_DIRECTORY : GFS_UFS_FILE,
        .size_known = (inode->flags & GFSI_LENGTH_UNKNOWN) == 0,
        .version_exact = (inode->flags & GFSI_VERSION_EXACT) != 0,
        .mode = inode->mode,
        .size = inode->length,
        .mtime_ms = inode->mtime_ms,
        .mtime_ns = inode->mtime_ns,
        .mtime_granularity_ms = inode->mtime_granularity_ms,
    };
    memcpy(out->version, inode->version.s, inode->version.len);
    out->version[inode->version.len] = '\0';
}

/* A file that changes twice within a minute keeps its row if it keeps its size. When it was compared last
 * within that minute, and the minute is over, the file itself has to be asked, once. */
bool gfsi_master_record_doubts(const struct gfsi_master_record *r, const char *name,
                               const struct gfs_ufs_stat *row)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;

    if (r->before_ms == 0 || row->mtime_ms < r->before_ms - DAY_MS ||
        gfs_ufs_row_may_hide(row, r->sync.synced_ms) ||
        gfsi_master_view_open(r->m->ns, &view, NULL) != 0 ||
        gfsi_master_view_child(view, r->sync.directory_id, name, strlen(name), &inode) != 0) {
        return false;
    }

    return (inode.flags & GFSI_VERSION_EXACT) != 0 && gfs_ufs_row_may_hide(row, inode.synced_ms);
}

bool gfsi_master_record_lacks_metadata(const struct gfsi_master_record *r, const char *name,
                                       const struct gfs_ufs_stat *row)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;

    return gfsi_master_view_open(r->m->ns, &view, NULL) != 0 ||
           gfsi_master_stored_wanted(view, r->sync.directory_id, name, row);
}

/* Date in an index row, in minutes; 0 for what is not from a row, or has no date. */
static uint32_t row_date(const struct gfs_ufs_stat *st)
{
    return st->type == GFS_UFS_FILE && !st->version_exact && st->mtime_granularity_ms != 0
               ? (uint32_t)(st->mtime_ms / 60000)
               : 0;
}

static void find_defaults(struct gfsi_master_view *view, uint64_t dir,
                          struct gfsi_master_default_access *out)
{
    struct gfsi_master_inode inode = {.mount_id = 0};

    (void)gfsi_master_view_inode(view, dir, &inode); /* if it is gone, the entry fails */
    gfsi_master_default_access_of(view, inode.mount_id, out);
}

/* Unlike an object's metadata, these are not written back: the file at the origin keeps them by itself. */
static void take_owners(const struct gfs_ufs_access *listed, struct gfsi_master_owners *texts,
                        Goosefs__V1__InodeEntry *out)
{
    gfsi_master_stored_apply(listed, texts, out);
    out->stored = false;
}

/* What the origin says of one child, for a journal entry, compared with what is known of it. `out` borrows the name, the
 * defaults, and a version from `now` or `kept`. True when it is a file, and a directory has its name so far. */
static bool compare_child(struct gfsi_master_view *view, uint64_t dir, const char *name,
                          const struct gfs_ufs_stat *now, int64_t time_ms,
                          const struct gfsi_master_default_access *defaults, struct kept *storage,
                          Goosefs__V1__InodeEntry *out)
{
    const struct gfs_ufs_stat *listed = now;
    struct gfs_ufs_stat *kept = &storage->stat;
    uint32_t listed_min = row_date(now);
    struct gfsi_master_inode inode;
    const bool found = gfsi_master_view_child(view, dir, name, strlen(name), &inode) == 0;
    bool known = now->type == GFS_UFS_FILE && found && (inode.flags & GFSI_LINK) == 0;
    bool same = false;

    if (known && (inode.flags & (GFSI_DIRECTORY | GFSI_LENGTH_UNKNOWN)) == 0) {
        stat_from_inode(&inode, kept);
        /* A row has no time zone, so against the object's own date it may be off by hours. Against the
         * row before it is exact, and shows also a file that is written each hour. */
        same =
            (gfs_ufs_stat_same(kept, now) || gfsi_master_stored_is_changing(view, &inode, now)) &&
            (listed_min == 0 || inode.listed_min == 0 || listed_min == inode.listed_min);
    }

    /* A row of an index tells less than the object's own answer, and that must not look like a new
     * version: what the namespace knows of a file stays when the listing shows no change. */
    if (same && (!now->version_exact || kept->version_exact)) {
        kept->mode = now->mode; /* chmod(2) makes no new version */
        now = kept;
    }

    child_entry(name, now, time_ms, out);
    gfsi_master_default_access_apply(defaults, out);
    if (defaults->lists_owners) {
        take_owners(&listed->stored, &storage->owners, out);
    } else if (listed->metadata_read) {
        gfsi_master_stored_apply(&listed->stored, &storage->owners, out);
    } else if (same || (found && out->directory && (inode.flags & GFSI_DIRECTORY) != 0)) {
        gfsi_master_stored_keep(&inode, &storage->owners, out);
    }

    out->mode = listed->link || (same && (inode.flags & GFSI_SYMLINK) != 0) ? 0777 : out->mode;
    out->mode = known && gfsi_master_is_removed(&inode) ? inode.mode : out->mode; /* access.c */
    out->same_as = same ? inode.version_id : 0;
    out->listed_min = listed_min;
    out->replaces_link = found && gfsi_master_stored_replaces_link(view, &inode, listed);
    return known && (inode.flags & GFSI_DIRECTORY) != 0;
}

/* A link that leads out of the mount is shown only to those who know it: a client has made it, or moved it or a directory
 * above it. The directories of a write trial and of spilled segments are never shown. */
static bool is_hidden(struct gfsi_master_view *view, uint64_t dir, const char *name,
                      const struct gfs_ufs_stat *stat, const char *link)
{
    const struct gfsi_master_str none = {"", 0};
    struct gfsi_master_inode inode;
    struct gfsi_master_str known;

    if (gfs_str_has_prefix(name, GFS_UFS_TRIAL_PREFIX) || strcmp(name, GFS_UFS_SPILL_DIR) == 0) {
        return true;
    }

    return stat->leads_out && (gfsi_master_view_child(view, dir, name, strlen(name), &inode) != 0 ||
                               (inode.flags & GFSI_SYMLINK) == 0 ||
                               gfsi_master_view_xattr(view, inode.id, none, &known) != 0 ||
                               known.len != strlen(link) || memcmp(known.s, link, known.len) != 0);
}

static void take_link(const char *link, Goosefs__V1__InodeEntry *out)
{
    out->link.data = (uint8_t *)(uintptr_t)link;
    out->link.len = link != NULL ? strlen(link) : 0;
    out->length =
        out->link.len > 0 ? out->link.len : out->length; /* some objects of links are empty */
}

/* Keeps a file for the end of the listing. False: there is no room. */
static bool set_aside(struct gfsi_master_record *r, const struct gfs_ufs_entry *entry)
{
    struct gfs_ufs_entry later = {.stat = entry->stat};

    if (r->n_doubles == MAX_DOUBLES) {
        return false;
    }

    later.name = gfs_arena_strdup(&r->names, entry->name);
    later.link = entry->link != NULL ? gfs_arena_strdup(&r->names, entry->link) : NULL;
    if (later.name == NULL || (later.link == NULL) != (entry->link == NULL)) {
        return false;
    }

    r->doubles[r->n_doubles++] = later;
    return true;
}

/* True when it is a file, and a directory has its name so far. */
static bool add_child(struct gfsi_master_record *r, struct gfsi_master_view *view,
                      const struct gfs_ufs_entry *entry)
{
    struct batch *batch = &r->batch;
    size_t i = r->sync.n_children++;
    bool doubled =
        compare_child(view, r->sync.directory_id, entry->name, &entry->stat, r->sync.synced_ms,
                      &r->defaults, &batch->kept[i], &batch->children[i]);

    batch->list[i] = &batch->children[i];
    take_link(entry->link, &batch->children[i]);
    r->link_bytes += batch->children[i].link.len;
    return doubled;
}

static bool has_room(const struct gfsi_master_record *r)
{
    return r->sync.n_children < GFSI_BATCH_MAX && r->link_bytes < LINK_BYTES_MAX;
}

static void take_marker(struct gfsi_master_record *r, const struct gfs_ufs_access *marker)
{
    static const struct gfs_ufs_stat directory = {.type = GFS_UFS_DIRECTORY, .mode = 0555};

    if (!gfs_ufs_access_is_empty(marker)) {
        child_entry("itself", &directory, r->sync.synced_ms, &r->itself);
        gfsi_master_default_access_apply(&r->defaults, &r->itself);
        gfsi_master_stored_apply(marker, &r->owners, &r->itself);
        r->sync.itself = &r->itself;
    }
}

static void take_root(struct gfsi_master_record *r, struct gfsi_master_view *view,
                      const struct gfs_ufs_access *root)
{
    static const struct gfs_ufs_stat directory = {.type = GFS_UFS_DIRECTORY};
    struct gfsi_master_inode known;

    child_entry(GFSI_LISTED_ROOT, &directory, r->sync.synced_ms, &r->itself);
    take_owners(root, &r->owners, &r->itself);
    r->root_differs = r->defaults.lists_owners &&
                      gfsi_master_view_inode(view, r->sync.directory_id, &known) == 0 &&
                      gfsi_master_view_take_access(view, &known, &r->itself);
    r->sync.itself = r->root_differs ? &r->itself : NULL;
}

/* Takes entries from *at on until the batch is full. */
static int fill_batch(struct gfsi_master_record *r, const struct gfs_ufs_listing *part, bool last,
                      size_t *at, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const struct gfs_ufs_access *itself = gfs_ufs_listing_access(part);
    size_t count = gfs_ufs_listing_count(part);
    int rc = gfsi_master_view_open(r->m->ns, &view, err);

    if (rc != 0) {
        return rc;
    }

    find_defaults(view, r->sync.directory_id, &r->defaults);
    if (!r->defaults.stores_modes) {
        take_marker(r, itself);
    } else if (itself->has_mode) {
        take_root(r, view, itself);
    }

    r->sync.n_children = 0;
    r->link_bytes = 0;
    for (; *at < count && has_room(r); ++*at) {
        const struct gfs_ufs_entry *entry = gfs_ufs_listing_at(part, *at);

        if (is_hidden(view, r->sync.directory_id, entry->name, &entry->stat, entry->link)) {
            continue;
        }

        const bool doubled = add_child(r, view, entry);
        const int wanted = r->comparison != NULL
                               ? gfsi_master_comparison_note(r->comparison, view,
                                                             r->batch.list[r->sync.n_children - 1])
                               : !(doubled && !last && set_aside(r, entry));

        if (wanted < 0) {
            return wanted;
        }

        if (wanted == 0) {
            r->link_bytes -= r->batch.children[--r->sync.n_children].link.len;
        }
    }

    while (last && r->n_doubles > 0 && has_room(r)) {
        add_child(r, view, &r->doubles[--r->n_doubles]);
    }

    return 0;
}

/* Listings store the dates of directories from this setting on. If this fails, the next listing tries again. */
static void begin_dates(struct gfs_master *m)
{
    struct gfsi_master_view *view = NULL;
    const bool lacks =
        gfsi_master_view_open(m->ns, &view, NULL) == 0 && !gfsi_master_view_dates_directories(view);

    gfsi_master_view_close(view);
    if (lacks) {
        (void)gfsi_master_propose_setting(m, GFSI_DIRECTORY_DATES, "1", NULL, NULL);
    }
}

int gfsi_master_record_new(struct gfs_master *m, uint64_t dir, int64_t before_ms, int64_t time_ms,
                           uint64_t since, struct gfsi_master_record **out, struct gfs_err *err)
{
    struct gfsi_master_record *r = calloc(1, sizeof(*r));

    if (r == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    begin_dates(m);
    r->m = m;
    r->before_ms = before_ms;
    r->flight = (struct gfsi_master_flight)GFSI_FLIGHT_INIT;
    r->names = (struct gfs_arena)GFS_ARENA_INIT(SIZE_MAX);
    r->sync = (Goosefs__V1__SyncDirectoryEntry)GOOSEFS__V1__SYNC_DIRECTORY_ENTRY__INIT;
    r->sync.directory_id = dir;
    r->sync.synced_ms = time_ms;
    r->sync.since = since;
    r->sync.first = true;
    r->sync.parted = true;
    r->sync.children = r->batch.list;
    /* Random: batches of another listing, perhaps of an earlier leader, must not mix with these. */
    if (getrandom(&r->sync.listing_id, sizeof(r->sync.listing_id), 0) < 0) {
        free(r);
        return gfs_err_set(err, GFS_ENOMEM, "no random number");
    }

    r->sync.listing_id |= 1; /* 0 means none */
    *out = r;
    return 0;
}

void gfsi_master_record_differences(struct gfsi_master_record *r, struct gfsi_master_comparison *c)
{
    r->comparison = c;
}

int gfsi_master_record_part(struct gfsi_master_record *r, const struct gfs_ufs_listing *part,
                            bool last, struct gfs_err *err)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    size_t count = gfs_ufs_listing_count(part);
    size_t at = 0;

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY;
    entry.sync_directory = &r->sync;
    do {
        int rc = fill_batch(r, part, last, &at, err);

        if (rc != 0) {
            return rc;
        }

        if (r->sync.n_children == 0 && !last && !r->root_differs) {
            break; /* all of them wait for the end, or are unchanged */
        }

        r->sync.last = last && at == count && r->n_doubles == 0;
        gfs_metric_add(r->m->count.loaded_entries, (int64_t)r->sync.n_children);
        /* The last batch removes the names that no batch had, so all others must have been applied. */
        rc = r->sync.last ? gfsi_master_flight_wait(&r->flight) : 0;
        rc = rc != 0 ? rc : gfsi_master_flight_propose(r->m, &r->flight, &entry, MAX_INFLIGHT);
        if (rc != 0) {
            return gfs_err_set(err, rc, "the listing could not be recorded: %s",
                               gfs_err_string(rc));
        }

        r->sync.first = false;
    } while (at < count || (last && !r->sync.last));

    return 0;
}

int gfsi_master_record_wait(struct gfsi_master_record *r, struct gfs_err *err)
{
    int rc = gfsi_master_flight_wait(&r->flight);

    return rc == 0
               ? 0
               : gfs_err_set(err, rc, "the listing could not be recorded: %s", gfs_err_string(rc));
}

void gfsi_master_record_free(struct gfsi_master_record *r)
{
    if (r != NULL) {
        gfsi_master_flight_end(&r->flight);
        gfs_arena_fini(&r->names);
        free(r);
    }
}

int gfsi_master_apply_listing(struct gfs_master *m, uint64_t dir, int64_t time_ms, uint64_t since,
                              const struct gfs_ufs_listing *listing, struct gfs_err *err)
{
    struct gfsi_master_record *record = NULL;
    int rc = gfsi_master_record_new(m, dir, 0, time_ms, since, &record, err);

    rc = rc != 0 ? rc : gfsi_master_record_part(record, listing, true, err);
    rc = rc != 0 ? rc : gfsi_master_record_wait(record, err);
    gfsi_master_record_free(record);
    return rc;
}

int gfsi_master_find_at_origin(struct gfs_ufs *ufs, const char *path, struct gfsi_master_found *out,
                               struct gfs_err *err)
{
    int rc = gfs_ufs_stat_path(ufs, path, &out->stat, err);

    out->link[0] = '\0';
    if (rc != 0 || !out->stat.link) {
        return rc;
    }

    rc = gfs_ufs_link(ufs, path, out->link, err);
    out->stat.link = rc == 0;
    return rc == GFS_EINVAL && out->stat.metadata_read ? 0 : rc; /* its body is no target */
}

int gfsi_master_find_rclone_link(struct gfs_ufs *ufs, const char *path,
                                 struct gfsi_master_found *out, struct gfs_err *err)
{
    char object[GFSI_PATH_MAX + sizeof(GFS_UFS_RCLONE_SUFFIX)];
    char version[GFS_UFS_VERSION_MAX + sizeof(GFS_UFS_RCLONE_VERSION)];

    snprintf(object, sizeof(object), "%s" GFS_UFS_RCLONE_SUFFIX, path);

    int rc = gfs_ufs_stat_path(ufs, object, &out->stat, err);

    rc = rc != 0 ? rc : gfs_ufs_link(ufs, object, out->link, err);
    if (rc != 0) {
        return rc == GFS_EINVAL ? GFS_ENOENT : rc;
    }

    snprintf(version, sizeof(version), GFS_UFS_RCLONE_VERSION "%s", out->stat.version);
    gfs_str_copy(out->stat.version, sizeof(out->stat.version), version);
    out->stat.link = true;
    return 0;
}

int gfsi_master_record_child(struct gfs_master *m, uint64_t dir, const char *name, uint64_t since,
                             int64_t time_ms, const struct gfsi_master_found *found,
                             struct gfs_err *err)
{
    static const struct gfs_ufs_stat gone;
    struct gfsi_master_default_access defaults;
    struct kept kept;
    Goosefs__V1__InodeEntry child;
    Goosefs__V1__SyncChildEntry sync = GOOSEFS__V1__SYNC_CHILD_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_view *view = NULL;
    bool hidden;

    begin_dates(m);

    int rc = gfsi_master_view_open(m->ns, &view, err);

    if (rc != 0) {
        return rc;
    }

    find_defaults(view, dir, &defaults);
    hidden = found != NULL && is_hidden(view, dir, name, &found->stat, found->link);
    compare_child(view, dir, name, found == NULL ? &gone : &found->stat, time_ms, &defaults, &kept,
                  &child);
    gfsi_master_view_close(view); /* nothing of `child` is in the database */
    if (hidden) {
        return gfs_err_set(err, GFS_ENOENT, "it is a link that leads out of the mount");
    }

    take_link(found != NULL ? found->link : NULL, &child);
    sync.directory_id = dir;
    sync.child = &child;
    sync.removed = found == NULL;
    sync.since = since;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_CHILD;
    entry.sync_child = &sync;
    return gfsi_master_propose(m, &entry, NULL, err);
}
