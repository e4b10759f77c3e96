/* Delegations in the namespace: directories that one client changes without asking, and the log in which the changes
 * arrive (docs/decisions/044-delegations.md). Their records are in the table `meta`:
 *
 *   "delegation", id be64              -> struct gfsi_master_delegation
 *   "delegated", directory be64        -> id be64
 *   "delegates", id be64, directory be64 -> nothing: the directories of one delegation
 *   "growing", id be64, inode be64     -> writer be64: an open file whose synced length may be only in the log
 *   "incomplete", id be64              -> a delegation that ended without the tail of its log */
#ifndef GFSI_DELEGATION_PRIV_H
#define GFSI_DELEGATION_PRIV_H

#include "goosefs_journal.pb-c.h"
#include "namespace/ns_priv.h"

#define GFSI_DELEGATION_IDS 65536 /* the most inode ids and writer numbers of one delegation */
/* How many it gets at most. Many tables place an inode by the low bits of its id, so ranges must not begin a power of two apart: this is
 * close to the golden ratio of both 65,536 and 2,048. */
#define GFSI_DELEGATION_GRANT 40177

struct gfsi_master_delegation {
    uint64_t id; /* the last of its inode ids, which no inode gets: its log has it */
    uint64_t count;
    uint64_t next_id; /* the journal knows of no inode of the range from here on */
    uint64_t first_writer;
    uint64_t proof;
    uint64_t session;
    uint64_t mount_id;
    uint64_t applied; /* bytes of the log */
    uint64_t n_dirs;
    uint64_t n_workers;
    uint64_t workers[GFSI_HOLDERS_MAX];
};

/* The number under which workers keep the file of an inode id of the range. */
static inline uint64_t gfsi_master_delegation_writer(const struct gfsi_master_delegation *d,
                                                     uint64_t inode_id)
{
    return d->first_writer + (d->count - 1 - (d->id - inode_id));
}

/* By its id; by one of its directories. 0, NOENT or IO. */
int gfsi_master_view_delegation(struct gfsi_master_view *view, uint64_t id,
                                struct gfsi_master_delegation *out);
int gfsi_master_view_delegated(struct gfsi_master_view *view, uint64_t dir,
                               struct gfsi_master_delegation *out);
/* The same of one that has ended without the tail of its log. */
int gfsi_master_view_incomplete(struct gfsi_master_view *view, uint64_t id,
                                struct gfsi_master_delegation *out);
/* Replaces *d by the one with the next higher id; begin with id 0. 1, 0 at the end, or IO. */
int gfsi_master_view_next_delegation(struct gfsi_master_view *view,
                                     struct gfsi_master_delegation *d);

/* What the journal knows of an inode id that names no inode. */
enum gfsi_master_pending {
    GFSI_NOT_PENDING,
    GFSI_PENDING,      /* a delegation's log may still create it, or it is that log */
    GFSI_PENDING_LOST, /* the part of the log that may have created it was never read */
};
/* One of the above, or IO. */
int gfsi_master_view_pending(struct gfsi_master_view *view, uint64_t inode_id);

#define GFSI_ALL_DIRS UINT64_MAX /* in place of a directory: every delegation is in the way */

/* 1: the entry has to wait for the end of delegation *out_id, because of directory *out_dir (0: of any that it has). 0, or IO. */
int gfsi_master_view_delegation_in_way(struct gfsi_master_view *view,
                                       const Goosefs__V1__JournalEntry *entry, uint64_t *out_id,
                                       uint64_t *out_dir);

/* ---- ns_entry_dirs.c ---- */

/* Gets each directory, some more than once; 0: it may be any. A result other than 0 ends the search, and is returned. */
struct gfsi_master_dirs {
    int (*add)(void *arg, uint64_t dir);
    void *arg;
};

/* The directories of which clients know something that the entry changes. */
int gfsi_master_view_entry_dirs(struct gfsi_master_view *view,
                                const Goosefs__V1__JournalEntry *entry,
                                const struct gfsi_master_dirs *out);
/* The same of an inode: the directories that have its names, and itself if it is one. */
int gfsi_master_view_inode_dirs(struct gfsi_master_view *view, uint64_t inode_id,
                                const struct gfsi_master_dirs *out);

#endif
