/* A group of masters that begins with a backup (goosefs.master.journal.init.from.backup).
 *
 *   nothing was ever mounted ── the leader has the file ──▶ "begun" in the journal ──▶ its records, as if the origins had been
 *   listed ──▶ "done"
 *
 * Who leads next after a failure begins again at the first record: what is there already stays as it is. Ids are given
 * anew, so nobody can take a file for one of before. Until "done" nothing else is mounted, and what is missing is asked of the
 * origins, as always. */
#include "service/backup_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>

#include "writeback/follow_priv.h"
#include "namespace/backup_priv.h"
#include "quota/quota_priv.h"
#include "quorum/quorum_priv.h"

#define SETTING  "backup" /* in the journal: "begun" or "done", and which one */
#define FLIGHT   64       /* entries that are proposed and not applied yet */
#define PAUSE_NS (200 * GFS_NS_PER_MS)
#define REST_NS  (2 * GFS_NS_PER_S) /* after a failure */

struct gfsi_master_restore {
    struct gfs_master *m;
    struct gfs_ticker *ticker;
    atomic_bool decided;
    unsigned tries;
    pthread_mutex_t mutex;
    char why[GFS_ERR_TEXT_MAX]; /* it does not go on; mutex */
};

/* ---- records to entries ---------------------------------------------------------------------- */

struct run {
    struct gfs_master *m;
    struct gfsi_master_flight flight;
    uint64_t since;   /* index at which it began */
    uint64_t listing; /* id of the one that is written */
    uint64_t records, skipped;
    struct gfs_buf top; /* the directories and mounts of a mounted "/", each between slashes */
};

typedef int record_fn(struct run *run, const Goosefs__V1__BackupRecord *record,
                      struct gfs_err *err);

/* 0: there is no such path. */
static uint64_t find(struct gfs_master *m, const char *path)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;
    const char *rest;

    return gfsi_master_view_open(m->ns, &view, NULL) == 0 &&
                   gfsi_master_view_resolve(view, path, &inode, &rest) == 0
               ? inode.id
               : 0;
}

/* Whether the entry itself is refused, and the rest does without it. ABORTED: somebody has asked the origin meanwhile. */
static bool is_final(int rc)
{
    return rc == GFS_EABORTED || (rc != GFS_ECANCELLED && !gfs_err_retryable(rc));
}

static int land(struct run *run, int rc)
{
    if (rc == 0) {
        return 0;
    }

    rc = gfsi_master_flight_end(&run->flight);
    run->flight = (struct gfsi_master_flight)GFSI_FLIGHT_INIT;
    run->skipped += is_final(rc);
    return is_final(rc) ? 0 : rc;
}

static bool is_mounted(struct gfs_master *m, const Goosefs__V1__MountEntry *entry,
                       bool *out_read_only)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;
    struct gfsi_master_mount mount;
    const char *rest;
    const bool found = gfsi_master_view_open(m->ns, &view, NULL) == 0 &&
                       gfsi_master_view_resolve(view, entry->path, &inode, &rest) == 0 &&
                       (inode.flags & GFSI_MOUNT_POINT) != 0 &&
                       gfsi_master_view_mount(view, inode.mount_id, &mount) == 0 &&
                       strcmp(mount.uri, entry->ufs_uri) == 0;

    *out_read_only = found && mount.read_only;
    return found;
}

/* A further record of a mount changes its mode (backup_make.c). */
static int restore_mount(struct run *run, Goosefs__V1__JournalEntry *entry, struct gfs_err *err)
{
    Goosefs__V1__JournalEntry own = *entry;
    bool read_only = false;
    const int rc = land(run, gfsi_master_flight_wait(&run->flight));
    const bool mounted = rc == 0 && is_mounted(run->m, entry->mount, &read_only);

    if (rc != 0 || (mounted && read_only == (entry->mount->read_only != 0))) {
        return rc;
    }

    entry->mount->time_ms = gfs_clock_wall_ms();
    if (mounted) {
        own.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT;
        own.remount = entry->mount;
    }

    return gfsi_master_propose(run->m, &own, NULL, err);
}

static int restore_entry(struct run *run, const char *path, Goosefs__V1__JournalEntry *entry)
{
    uint64_t id = find(run->m, path);
    int rc = id != 0 ? 0 : land(run, gfsi_master_flight_wait(&run->flight));

    id = id != 0 || rc != 0 ? id : find(run->m, path); /* its directory may have been on the way */
    if (rc != 0 || id == 0) {
        run->skipped += rc == 0;
        return rc;
    }

    if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY) {
        Goosefs__V1__SyncDirectoryEntry *sync = entry->sync_directory;

        if (sync->first && getrandom(&run->listing, sizeof(run->listing), 0) < 0) {
            return GFS_EIO;
        }

        sync->directory_id = id;
        sync->listing_id = run->listing | 1;
        sync->since = run->since;
        sync->parted = false;
    } else if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR) {
        entry->set_xattr->inode_id = id;
    } else {
        entry->set_attributes->inode_id = id;
        entry->set_attributes->restored = true;
    }

    return land(run, gfsi_master_flight_propose(run->m, &run->flight, entry, FLIGHT));
}

static int restore_record(struct run *run, const Goosefs__V1__BackupRecord *record,
                          struct gfs_err *err)
{
    char path[GFSI_PATH_MAX];

    run->records++;
    if (record->entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT) {
        return restore_mount(run, record->entry, err);
    }

    snprintf(path, sizeof(path), "%.*s", (int)record->path.len, (const char *)record->path.data);
    return restore_entry(run, path, record->entry);
}

static int note_top(struct run *run, const void *name, size_t len)
{
    const int rc = gfs_buf_append(&run->top, name, len);

    return rc != 0 ? rc : gfs_buf_append(&run->top, "/", 1);
}

/* A mount from before "/" was mounted may have parents that no origin has. Only a mount makes them, and only while "/" is no
 * mount point. The records of "/" come first, and lack these parents. */
static int restore_early_mount(struct run *run, const Goosefs__V1__BackupRecord *record,
                               struct gfs_err *err)
{
    Goosefs__V1__JournalEntry *entry = record->entry;
    int rc = 0;

    if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY &&
        record->path.len == 1) {
        for (size_t i = 0; rc == 0 && i < entry->sync_directory->n_children; i++) {
            const Goosefs__V1__InodeEntry *child = entry->sync_directory->children[i];

            rc = child->directory ? note_top(run, child->name.data, child->name.len) : 0;
        }
    }
    if (entry->body_case != GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT ||
        entry->mount->path[0] != '/' || (run->top.len == 0 && entry->mount->path[1] != '\0')) {
        return rc;
    }

    const char *path = entry->mount->path;
    const size_t len = strcspn(path + 1, "/");

    if (path[1 + len] == '\0') {
        return note_top(run, path + 1, len);
    }

    rc = memmem(run->top.data, run->top.len, path, len + 2) != NULL
             ? 0
             : restore_mount(run, entry, err);
    return rc == GFS_ENOENT ? 0 : rc; /* within another mount, whose listing comes later */
}

/* ---- the file -------------------------------------------------------------------------------- */

/* `take` NULL: only reads it. */
static int read_file(const struct gfsi_master_restore *r, struct run *run, record_fn *take,
                     Goosefs__V1__BackupBegin *out, struct gfs_err *err)
{
    const char *path = r->m->opts.backup;
    const Goosefs__V1__BackupBegin *begin = NULL;
    struct gfsi_backup_reader *reader = NULL;
    Goosefs__V1__BackupRecord *record = NULL;

    path += gfs_str_has_prefix(path, "file://") ? strlen("file://") : 0;

    int rc = gfsi_backup_open(path, &reader, &begin, err);

    if (rc == 0) {
        out->time_ms = begin->time_ms;
        out->missing = begin->missing;
    }

    while (rc == 0 && (rc = gfsi_backup_next(reader, &record, err)) == 1) {
        rc = atomic_load(&r->m->stopping) ? GFS_ECANCELLED
             : take != NULL               ? take(run, record, err)
                                          : 0;
        gfsi_backup_record_free(record);
    }

    gfsi_backup_close(reader);
    return rc;
}

static int note(struct gfs_master *m, const char *state, int64_t time_ms, struct gfs_err *err)
{
    char value[64];

    snprintf(value, sizeof(value), "%s %" PRId64, state, time_ms);
    return gfsi_master_propose_setting(m, SETTING, value, NULL, err);
}

/* Reads all of the file before it believes any of it. */
static int restore(struct gfsi_master_restore *r, struct gfs_err *err)
{
    Goosefs__V1__BackupBegin begin = GOOSEFS__V1__BACKUP_BEGIN__INIT;
    struct run run = {.m = r->m, .flight = GFSI_FLIGHT_INIT};
    int rc = read_file(r, &run, NULL, &begin, err);

    rc = rc != 0 ? rc : note(r->m, "begun", begin.time_ms, err);
    rc = rc != 0 ? rc : gfsi_master_ticket_keys_ensure(r->m, err);
    gfs_buf_init(&run.top, SIZE_MAX);
    rc = rc != 0 ? rc : read_file(r, &run, restore_early_mount, &begin, err);
    gfs_buf_fini(&run.top);
    if (rc == 0) {
        run.since = gfsi_master_ns_applied(r->m->ns);
        rc = read_file(r, &run, restore_record, &begin, err);
    }

    int landed = land(&run, gfsi_master_flight_wait(&run.flight));

    gfsi_master_flight_end(&run.flight);
    rc = rc != 0 ? rc : landed;
    rc = rc != 0 ? rc : note(r->m, "done", begin.time_ms, err);
    if (rc == 0) {
        char when[32];

        gfs_clock_format_rfc3339(begin.time_ms, when, sizeof(when));
        gfsi_master_quota_record(r->m);
        gfs_info(GFSI_LOG, "backup restored",
                 "of=%s records=%" PRIu64 " skipped=%" PRIu64
                 " changes_that_origins_did_not_have=%" PRIu64,
                 when, run.records, run.skipped, begin.missing);
    }

    return rc;
}

/* ---- when ------------------------------------------------------------------------------------ */

enum state { UNKNOWN, EMPTY, BEGUN, OVER, OTHERS };

static enum state look(struct gfs_master *m)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    char value[64] = "";

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0) {
        return UNKNOWN;
    }

    gfsi_master_view_setting(view, SETTING, value, sizeof(value));
    if (value[0] != '\0') {
        return gfs_str_has_prefix(value, "done") ? OVER : BEGUN;
    }

    return gfsi_master_view_mounts(view) > 0 || gfsi_master_view_inodes(view) > 1 ? OTHERS : EMPTY;
}

static void transferred(void *arg, int status)
{
    (void)arg;
    (void)status;
}

/* Perhaps only one of the masters has the file: each gets its turn as the leader. */
static void pass_on(struct gfsi_master_restore *r)
{
    size_t n = r->m->members.n;

    if (n > 1) {
        uint64_t next = (r->m->members.self + r->tries++ % (n - 1)) % n + 1;

        raft_node_transfer(r->m->node, next, transferred, NULL);
    }
}

static void fail(struct gfsi_master_restore *r, int rc, const struct gfs_err *err)
{
    const char *why = gfs_err_text(err, rc);
    bool known;

    pthread_mutex_lock(&r->mutex);
    known = strcmp(r->why, why) == 0;
    gfs_str_copy(r->why, sizeof(r->why), why);
    pthread_mutex_unlock(&r->mutex);
    if (!known) {
        gfs_error(GFSI_LOG, "the backup is not restored, and nothing can be mounted",
                  "file=%s why=%s", GFS_Q(r->m->opts.backup), GFS_Q(why));
    }
}

/* Returns the pause before the next step, 0 when there is none. */
static int64_t step(struct gfsi_master_restore *r)
{
    struct gfs_err err = GFS_ERR_INIT;
    enum state state = look(r->m);
    int rc;

    if (state == OTHERS) {
        gfs_warn(GFSI_LOG, "the masters have a namespace, so the backup is not restored", "file=%s",
                 GFS_Q(r->m->opts.backup));
    }

    if (state == OTHERS || state == OVER) {
        return 0;
    }

    if (!raft_node_is_leader(r->m->node) || !gfsi_master_still_leads(r->m) || look(r->m) != state ||
        state == UNKNOWN) {
        return PAUSE_NS;
    }

    rc = restore(r, &err);
    if (rc == 0) {
        return 0;
    }

    if (rc != GFS_ENOTLEADER && rc != GFS_EUNKNOWN && !atomic_load(&r->m->stopping)) {
        fail(r, rc, &err);
        pass_on(r);
    }

    return REST_NS;
}

static int64_t tick(void *arg)
{
    struct gfsi_master_restore *r = arg;
    const int64_t pause = atomic_load(&r->m->stopped) ? GFS_TICKER_IDLE : step(r);

    atomic_store(&r->decided, pause == 0);
    return pause == 0 ? GFS_TICKER_IDLE : pause;
}

/* ---- life ------------------------------------------------------------------------------------ */

int gfsi_master_restore_new(struct gfs_master *m, struct gfsi_master_restore **out)
{
    struct gfsi_master_restore *r;

    if (*m->opts.backup == '\0') {
        return 0;
    }

    r = calloc(1, sizeof(*r));
    if (r == NULL) {
        return GFS_ENOMEM;
    }

    r->m = m;
    pthread_mutex_init(&r->mutex, NULL);
    *out = r;
    return 0;
}

int gfsi_master_restore_start(struct gfsi_master_restore *r, struct gfs_err *err)
{
    return r == NULL ? 0 : gfs_ticker_start("restore", tick, r, &r->ticker, err);
}

void gfsi_master_restore_join(struct gfsi_master_restore *r)
{
    if (r != NULL) {
        r->ticker = gfs_ticker_free(r->ticker);
    }
}

void gfsi_master_restore_free(struct gfsi_master_restore *r)
{
    if (r != NULL) {
        pthread_mutex_destroy(&r->mutex);
        free(r);
    }
}

int gfsi_master_restore_check(struct gfsi_master_restore *r, struct gfs_err *err)
{
    if (r == NULL || atomic_load(&r->decided)) {
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    return gfs_err_set(err, GFS_EUNAVAIL, "the masters restore the backup %.256s first%s%s",
                       r->m->opts.backup, r->why[0] != '\0' ? ", which fails: " : "", r->why);
}
