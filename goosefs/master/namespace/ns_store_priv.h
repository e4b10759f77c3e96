/* Inside of the namespace: environment, records, transactions. Only the ns_*.c files include it. */
#ifndef GFSI_NS_STORE_PRIV_H
#define GFSI_NS_STORE_PRIV_H

#include <pthread.h>
#include <stdatomic.h>

#include <lmdb.h>

#include "namespace/journal_priv.h"
#include "namespace/ns_priv.h"

enum gfsi_master_table {
    GFSI_T_META,
    GFSI_T_EDGE,
    GFSI_T_INODE,
    GFSI_T_MOUNT,
    GFSI_T_SETTING,
    GFSI_T_OP,
    GFSI_T_OPLOG,
    GFSI_T_MARK,
    GFSI_T_TODO,
    GFSI_T_HIDDEN,
    GFSI_T_SETTLED,
    GFSI_T_SETTLEDLOG,
    GFSI_T_ATTR,
    GFSI_T_LINK,
    GFSI_T_LOCK,
    GFSI_T_LOCKER, /* made of `lock` with each open */
    GFSI_N_TABLES,
};

/* One LMDB environment. Readers hold a reference and `lock` shared; the map is resized under the
 * exclusive lock only, as LMDB asks. */
struct gfsi_master_env {
    atomic_int refs;
    MDB_env *mdb;
    MDB_dbi table[GFSI_N_TABLES];
    pthread_rwlock_t lock;
    char *dir;
    atomic_llong held; /* bytes of the file that have blocks on the disk, if it can tell */
    bool remove;       /* delete the directory when the last reference goes */
};

/* CORRUPT when an earlier process left the database unusable. */
int gfsi_master_env_open(const char *dir, size_t map_bytes, struct gfsi_master_env **out,
                         struct gfs_err *err);
struct gfsi_master_env *gfsi_master_env_ref(struct gfsi_master_env *env);
void gfsi_master_env_unref(struct gfsi_master_env *env);
int gfsi_master_env_grow(struct gfsi_master_env *env, struct gfs_err *err);
/* Allocates the blocks that the database grows into next, so that what is committed can be applied
 * although others have filled the disk. NOSPC. Any thread. */
int gfsi_master_env_hold(struct gfsi_master_env *env);
void gfsi_master_env_remove_dir(const char *dir);

struct gfsi_master_ns {
    pthread_mutex_t mutex; /* guards `env` */
    struct gfsi_master_env *env;
    atomic_ullong applied;
    atomic_ullong applied_term; /* stored before `applied` */
    /* The Raft group and the first of its terms in which this process has seen a live leader; term 0: none. */
    atomic_ullong live_group;
    atomic_ullong live_term;
    char *dir;
    char *identity;
    char *boot_id;
    size_t map_bytes;
    uint64_t generation;
    int lock_fd;
};

/* The database is damaged: the next open drops it. */
void gfsi_master_ns_condemn(struct gfsi_master_ns *ns);

/* One moment of the database. A reader's is a snapshot; the apply thread's is its write
 * transaction, which the gfsi_master_tx_ functions change. */
struct gfsi_master_view {
    struct gfsi_master_env *env;
    MDB_txn *txn;
    struct gfsi_master_state state;
    uint64_t index;       /* of the entry that is applied */
    int64_t time_ms;      /* ... its time ... */
    bool tracks_metadata; /* ... and its fields of these names */
    bool splits_links;
    bool all_upgraded;
    bool keeps_order;
    uint32_t order_steps; /* changes of this entry that have got a position (order_priv.h) */
    int failure;          /* LMDB's code behind a GFS_EIO */
    uint64_t writes;      /* within the transaction */
    uint64_t reads;       /* records that were looked up: tests compare what questions cost */
    bool careful;         /* each entry has a transaction of its own within the batch's */
    const Goosefs__V1__JournalEntry *batch; /* whose records are being applied, or NULL */
    bool torn;                              /* an entry has failed halfway: again, carefully */
};

/* Keeps LMDB's error code in the view, and returns GFS_EIO. */
int gfsi_master_view_failed(struct gfsi_master_view *view, int code);

/* 0, NOENT or IO. */
int gfsi_master_view_get(struct gfsi_master_view *view, enum gfsi_master_table table,
                         const void *key, size_t len, MDB_val *out);

/* The first record whose key is `begin` or behind it. 1, 0 at the end, or IO. */
int gfsi_master_view_seek(struct gfsi_master_view *view, enum gfsi_master_table table,
                          const void *begin, size_t len, MDB_val *key, MDB_val *rec);
/* The first record whose key begins with this number. 1, 0 if there is none, or IO. */
int gfsi_master_view_first_of(struct gfsi_master_view *view, enum gfsi_master_table table,
                              uint64_t number, MDB_val *key, MDB_val *rec);

/* ---- records -------------------------------------------------------------------------------- */

#define GFSI_EDGE_KEY_MAX    (8 + GFSI_NAME_MAX)
#define GFSI_INODE_FIXED     96
#define GFSI_INODE_REC_MAX   (GFSI_INODE_FIXED + GFSI_VERSION_MAX + 2 * GFSI_OWNER_MAX + 5 * 8)
#define GFSI_MOUNT_REC_MAX   (32 + GFSI_PATH_MAX + GFSI_URI_MAX + 2 * GFSI_PROPS_BYTES_MAX)
#define GFSI_STATE_REC_SIZE  88
#define GFSI_STATE_REC_QUOTA 80 /* with less than 2^64 bytes */
#define GFSI_STATE_REC_OLD   64 /* without a quota */

struct gfsi_master_edge_key {
    uint8_t bytes[GFSI_EDGE_KEY_MAX];
    size_t len;
};

void gfsi_master_edge_key(struct gfsi_master_edge_key *key, uint64_t parent, const char *name,
                          size_t len);
size_t gfsi_master_inode_encode(const struct gfsi_master_inode *inode,
                                uint8_t rec[GFSI_INODE_REC_MAX]);
/* IO when the record is damaged. */
int gfsi_master_inode_decode(const MDB_val *key, const MDB_val *rec, struct gfsi_master_inode *out);
int gfsi_master_mount_encode(const Goosefs__V1__MountEntry *mount, uint32_t id, uint64_t inode_id,
                             struct gfs_buf *out);
int gfsi_master_mount_decode(const MDB_val *rec, struct gfsi_master_mount *out);
/* Returns its length. */
size_t gfsi_master_state_encode(const struct gfsi_master_state *st,
                                uint8_t rec[GFSI_STATE_REC_SIZE]);
/* PRECONDITION: of another version; CORRUPT. */
int gfsi_master_state_decode(const MDB_val *rec, struct gfsi_master_state *out);
void gfsi_master_be64(uint8_t out[8], uint64_t v);
uint64_t gfsi_master_from_be64(const uint8_t in[8]);

/* ---- the write transaction ------------------------------------------------------------------ */

/* All return 0, a gfs error, or GFS_EIO when the database failed. No operation ends with GFS_EIO by
 * itself, so it always means the database. */
int gfsi_master_tx_put(struct gfsi_master_view *tx, enum gfsi_master_table table, const void *key,
                       size_t key_len, const void *value, size_t len);
int gfsi_master_tx_del(struct gfsi_master_view *tx, enum gfsi_master_table table, const void *key,
                       size_t len);

/* Strings of `inode` may point into the database. */
int gfsi_master_tx_put_inode(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);
/* Puts it under a new id and links it; does not touch the parent. */
int gfsi_master_tx_create(struct gfsi_master_view *tx, struct gfsi_master_inode *inode);
/* Gives a file that changed a new node; the former one is forgotten. Does not write the record.
 * Strings of `inode` must not point into the database. */
int gfsi_master_tx_renumber(struct gfsi_master_view *tx, struct gfsi_master_inode *inode);
/* To give an inode another name: cut it, change parent and name, paste it. */
int gfsi_master_tx_cut(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);
int gfsi_master_tx_paste(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);
/* Removes one inode; does not touch the parent's record. */
int gfsi_master_tx_remove(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);
/* Removes an inode with all below it; does not touch the parent's record. */
int gfsi_master_tx_remove_subtree(struct gfsi_master_view *tx, uint64_t id);
/* The first child of `dir` whose name is behind `after`. 1, 0 at the end. */
int gfsi_master_tx_next_child(struct gfsi_master_view *tx, uint64_t dir,
                              struct gfsi_master_str after, struct gfsi_master_inode *out);
/* An inode that is new in its directory, and has an id. */
int gfsi_master_tx_put_new(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);
/* `delta` directories more in a directory. Cut, paste and remove do it by themselves. */
int gfsi_master_tx_count_directories(struct gfsi_master_view *tx, uint64_t dir, int64_t delta);
/* Adds `delta` to a directory's child count. */
int gfsi_master_tx_count(struct gfsi_master_view *tx, uint64_t dir, int64_t delta);

/* Whether something is mounted below the inode. 1 or 0. */
int gfsi_master_tx_has_mount_below(struct gfsi_master_view *tx, uint64_t id);
/* A listing must not remove it: a mount point, a local directory, or a directory above one. */
int gfsi_master_tx_is_protected(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);

/* ---- marks: what the origin does not have yet (ns_mark.c) ------------------------------------- */

enum gfsi_master_mark_flags {
    GFSI_MARK_DIRECTORY = 1u << 0,
    GFSI_MARK_TREE = 1u << 1, /* removed: a copy, to be deleted with all that is below it */
    /* Moved: the origin renames it, or has done so already. Only its end may change the inode. */
    GFSI_MARK_RENAMING = 1u << 3,
    GFSI_MARK_ASIDE = 1u << 4, /* ... not to its place, but out of the way */
    /* Moved: a copy of it may be under its name already. */
    GFSI_MARK_COPYING = 1u << 5,
    /* Written: stays with the workers until a PersistEntry. Such marks have a list of their own in `todo`. */
    GFSI_MARK_KEPT = 1u << 6,
    /* Open: its workers may have synced bytes behind its length. The next WriteEntry ends that. */
    GFSI_MARK_LAGS = 1u << 7,
    /* Written: a program has synced the file since it was created or truncated. */
    GFSI_MARK_SYNCED = 1u << 8,
    /* Open: as WriteEntry.flushed of the last entry. */
    GFSI_MARK_FLUSHED = 1u << 9,
    /* Written: it was truncated, and no program has closed or synced it since. It must not replace its object. */
    GFSI_MARK_UNFINISHED = 1u << 10,
    /* The object under its name is that of another file, which was removed or replaced. */
    GFSI_MARK_REPLACES = 1u << 11,
};

/* A walk up the origin's tree. Entries of earlier releases can break that tree: a directory that was recorded as lost, or the
 * unmount of "/". Applying a later entry must neither fail nor loop for that. */
struct gfsi_master_ascent {
    uint64_t seen;
    uint64_t steps;
};

/* Brent's cycle detection. */
static inline bool gfsi_master_ascent_loops(struct gfsi_master_ascent *up, uint64_t id)
{
    const bool loops = id == up->seen;

    up->steps++;
    up->seen = (up->steps & (up->steps - 1)) == 0 ? id : up->seen;
    return loops;
}

struct gfsi_master_mark {
    uint64_t number; /* index of the entry that set it */
    uint64_t writer; /* *open*: who may write; *removed*: the inode of which it is a copy, or 0 */
    uint64_t proof;  /* of the writer, below 2^62 */
    uint32_t mount_id;
    uint32_t flags;
    struct gfsi_master_edge_key at; /* *moved*, *removed*: the name under which the origin has it */
    uint64_t workers[GFSI_HOLDERS_MAX];
    size_t n_workers;
    /* *removed*: under the name `at`; else under the inode's own name. Of directories it says nothing. */
    struct gfsi_master_expected expected;
};

/* 0, NOENT, or IO. */
int gfsi_master_view_mark(struct gfsi_master_view *view, uint64_t id, struct gfsi_master_mark *out);
/* Id of what the origin has under a name, if that is not what readers see there. 0, NOENT, or IO. */
int gfsi_master_view_hidden(struct gfsi_master_view *view, const struct gfsi_master_edge_key *name,
                            uint64_t *out_id);

/* Sets the mark, or replaces it: what was begun for the former one has no effect any more. */
int gfsi_master_tx_mark(struct gfsi_master_view *tx, uint64_t id, struct gfsi_master_mark *mark);
/* Keeps its number: what was begun for it goes on. */
int gfsi_master_tx_amend(struct gfsi_master_view *tx, uint64_t id,
                         const struct gfsi_master_mark *mark);
int gfsi_master_tx_unmark(struct gfsi_master_view *tx, uint64_t id);
/* From now on the origin has `id` under the name mark->at, which readers don't see. */
int gfsi_master_tx_hide(struct gfsi_master_view *tx, uint64_t id, struct gfsi_master_mark *mark);
int gfsi_master_tx_unhide(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *name);
/* What the origin has under a name is of no use any more. */
int gfsi_master_tx_discard(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *name,
                           uint32_t mount_id, const struct gfsi_master_expected *expected,
                           bool directory);
/* The same once the origin has the file `successor` under its present name. 0: once it has all files that are closed now. */
int gfsi_master_tx_discard_after(struct gfsi_master_view *tx,
                                 const struct gfsi_master_edge_key *name, uint32_t mount_id,
                                 const struct gfsi_master_expected *expected, bool directory,
                                 uint64_t successor);
/* What the origin has of an inode that nobody has written to, where it has it. */
void gfsi_master_expect_inode(const struct gfsi_master_inode *inode,
                              struct gfsi_master_expected *out);

/* An inode leaves its name: for another one, or for good. Changes its flags, not its record. */
int gfsi_master_tx_leave(struct gfsi_master_view *tx, struct gfsi_master_inode *inode,
                         bool removed);
/* An inode has got a name. Changes its flags and its mark, which it must have, but not its record. `done`: as for
 * gfsi_master_tx_order_change. */
int gfsi_master_tx_arrive(struct gfsi_master_view *tx, struct gfsi_master_inode *inode,
                          uint32_t done);
/* Instead of the delete `id`: the file or hard link that has the name by now replaces the object, so that the name is never without
 * one. 1, or 0 if the object has to be deleted. */
int gfsi_master_tx_leave_to_heir(struct gfsi_master_view *tx, uint64_t id,
                                 const struct gfsi_master_mark *removed);

/* Whether a listing that began at index `since` may lack the inode though it exists: it or something below it has a mark, is
 * known here alone, or has reached the origin since. 1 or 0. */
int gfsi_master_tx_is_ahead(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                            uint64_t since);

/* ---- listings that come too late (ns_settled.c) ------------------------------------------------ */

/* The origin has been changed under a name: listings that began before are not believed there. With an
 * empty name: all of a directory is elsewhere. */
int gfsi_master_tx_settle(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *name);
/* Whether a listing that began at `since` may say something about a name. 1 or 0. */
int gfsi_master_tx_believes(struct gfsi_master_view *tx, uint64_t dir, struct gfsi_master_str name,
                            uint64_t since);
/* Whether one may say something about a directory at all: 0, ABORTED, or PRECONDITION. */
int gfsi_master_tx_can_list(struct gfsi_master_view *tx, const struct gfsi_master_inode *dir,
                            uint64_t since);

/* ---- work at the origin (ns_work.c) ----------------------------------------------------------- */

/* 1: the work of `id` waits for that of *out, or for its writer if that is 0. */
int gfsi_master_find_blocker(struct gfsi_master_view *view, uint64_t id, uint64_t *out);
/* The name to which an inode is moved that is in the way. */
int gfsi_master_aside_name(struct gfsi_master_view *view, uint32_t mount_id, uint64_t id,
                           struct gfsi_master_edge_key *out);
static inline bool gfsi_master_is_same_name(const struct gfsi_master_edge_key *a,
                                            const struct gfsi_master_edge_key *b)
{
    return a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* Copies the strings of an inode to `text`, so that they outlive the next change. */
#define GFSI_INODE_TEXT_MAX (GFSI_NAME_MAX + GFSI_VERSION_MAX + 2 * GFSI_OWNER_MAX)
void gfsi_master_inode_keep(struct gfsi_master_inode *inode, char text[GFSI_INODE_TEXT_MAX]);

/* ---- quota (ns_quota.c) ------------------------------------------------------------------------- */

/* Before a record of `edge` is replaced, or deleted (NULL). */
int gfsi_master_quota_replace(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *edge,
                              const void *rec, size_t len);
/* Counts all that is there. */
int gfsi_master_quota_count(struct gfsi_master_view *tx);
int gfsi_master_quota_set(struct gfsi_master_view *tx, const char *value);

/* Each operation checks first and changes then, so that one that fails has changed nothing. */
/* ns_numbers.c: where ids begin. */
int gfsi_master_numbers_of_group(struct gfsi_master_view *tx,
                                 const Goosefs__V1__JournalEntry *entry);
void gfsi_master_numbers_first_mount(struct gfsi_master_state *state, int64_t time_ms);

int64_t gfsi_master_apply_sync_directory(struct gfsi_master_view *tx,
                                         const Goosefs__V1__SyncDirectoryEntry *entry);
int64_t gfsi_master_apply_sync_child(struct gfsi_master_view *tx,
                                     const Goosefs__V1__SyncChildEntry *entry);
int64_t gfsi_master_apply_pin_versions(struct gfsi_master_view *tx,
                                       const Goosefs__V1__PinVersionsEntry *entry);
int64_t gfsi_master_apply_ticket_key(struct gfsi_master_view *tx,
                                     const Goosefs__V1__TicketKeyEntry *entry);
int64_t gfsi_master_apply_mount(struct gfsi_master_view *tx, const Goosefs__V1__MountEntry *entry);
int64_t gfsi_master_apply_remount(struct gfsi_master_view *tx,
                                  const Goosefs__V1__MountEntry *entry);
int64_t gfsi_master_apply_unmount(struct gfsi_master_view *tx,
                                  const Goosefs__V1__UnmountEntry *entry);
int64_t gfsi_master_apply_create(struct gfsi_master_view *tx,
                                 const Goosefs__V1__CreateEntry *entry);
int64_t gfsi_master_apply_remove(struct gfsi_master_view *tx,
                                 const Goosefs__V1__RemoveEntry *entry);
int64_t gfsi_master_apply_rename(struct gfsi_master_view *tx,
                                 const Goosefs__V1__RenameEntry *entry);
int64_t gfsi_master_apply_set_attributes(struct gfsi_master_view *tx,
                                         const Goosefs__V1__SetAttributesEntry *entry);
int64_t gfsi_master_apply_link(struct gfsi_master_view *tx, const Goosefs__V1__LinkEntry *entry);
int64_t gfsi_master_apply_write(struct gfsi_master_view *tx, const Goosefs__V1__WriteEntry *entry);
int64_t gfsi_master_apply_set_xattr(struct gfsi_master_view *tx,
                                    const Goosefs__V1__SetXattrEntry *entry);
int64_t gfsi_master_apply_origin_steps(struct gfsi_master_view *tx,
                                       const Goosefs__V1__OriginStepsEntry *entry);

int64_t gfsi_master_apply_upload(struct gfsi_master_view *tx,
                                 const Goosefs__V1__UploadEntry *entry);
int64_t gfsi_master_apply_holders(struct gfsi_master_view *tx,
                                  const Goosefs__V1__HoldersEntry *entry);
int64_t gfsi_master_apply_persist(struct gfsi_master_view *tx,
                                  const Goosefs__V1__PersistEntry *entry);
/* ns_apply.c: one change with its operation id. Returns its result. */
int64_t gfsi_master_apply_operation(struct gfsi_master_view *tx,
                                    const Goosefs__V1__JournalEntry *entry);

/* ns_delegation.c, ns_batch.c */
struct gfsi_master_delegation;
int64_t gfsi_master_apply_delegate(struct gfsi_master_view *tx,
                                   const Goosefs__V1__JournalEntry *entry);
int64_t gfsi_master_apply_batch(struct gfsi_master_view *tx,
                                const Goosefs__V1__JournalEntry *entry);
/* Adds a directory, and counts it in *d. Does not write the delegation's record. */
int gfsi_master_tx_delegate(struct gfsi_master_view *tx, struct gfsi_master_delegation *d,
                            uint64_t dir);
int gfsi_master_tx_put_delegation(struct gfsi_master_view *tx,
                                  const struct gfsi_master_delegation *d);
/* After a record with WriteEntry.syncs_growth. An incomplete end gives the file GFSI_MARK_LAGS, if this writer still has it open. */
int gfsi_master_tx_note_growing(struct gfsi_master_view *tx, const struct gfsi_master_delegation *d,
                                uint64_t inode_id, uint64_t writer);
int gfsi_master_tx_end_delegation(struct gfsi_master_view *tx,
                                  const struct gfsi_master_delegation *d, bool incomplete);

/* ns_change.c: what has to hold for a new name. *out is its directory. */
int gfsi_master_tx_check_new_name(struct gfsi_master_view *tx, uint64_t dir,
                                  const ProtobufCBinaryData *name, struct gfsi_master_inode *out);
/* Names were added to or removed from a directory. */
int gfsi_master_tx_touch(struct gfsi_master_view *tx, uint64_t dir, int64_t added, int64_t time_ms);

/* ---- further names of a file (ns_link.c) ----------------------------------------------------- */

/* The inode to which an edge leads, under the name of that edge. 0 or IO. */
int gfsi_master_view_edge(struct gfsi_master_view *view, const MDB_val *key, const MDB_val *rec,
                          struct gfsi_master_inode *out);
/* These two leave the number of names in the file's record as it is. */
int gfsi_master_tx_put_link(struct gfsi_master_view *tx, uint64_t id,
                            const struct gfsi_master_edge_key *name);
int gfsi_master_tx_del_link(struct gfsi_master_view *tx, uint64_t id,
                            const struct gfsi_master_edge_key *name);
/* Changes the number of further names in the file's record, and its ctime if `time_ms` is not 0. */
int gfsi_master_tx_count_links(struct gfsi_master_view *tx, uint64_t id, int delta,
                               int64_t time_ms);
/* Removes all further names of a file that goes. */
int gfsi_master_tx_forget_links(struct gfsi_master_view *tx, uint64_t id);
/* Removes one further name. */
int gfsi_master_tx_drop_link(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);
/* Removes the name under which the inode was found, and with the last name the inode. Does not touch the
 * parent's record. Strings of `inode` must not point into the database; its name is gone after it. */
int gfsi_master_tx_remove_name(struct gfsi_master_view *tx, struct gfsi_master_inode *inode,
                               int64_t time_ms);

/* Another tool has replaced or removed the object under the first name, so a further name with an up-to-date object takes its
 * place. Does not touch the parent's record. 1; 0: there is none, and nothing has changed. */
int gfsi_master_tx_split_first(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode);

/* Replaces *name by the next further name of a file; begin with an empty one. 1, 0 at the end, or IO. */
int gfsi_master_view_next_link(struct gfsi_master_view *view, uint64_t id,
                               struct gfsi_master_edge_key *name);
/* A further name is left: its object at the origin, if it has one, is of no use any more. */
int gfsi_master_tx_leave_link(struct gfsi_master_view *tx, const struct gfsi_master_inode *link);
/* The copy to a further name is to replace what is `expected` there. 1, or 0 if that is not known exactly. */
int gfsi_master_tx_link_takes_over(struct gfsi_master_view *tx, uint64_t id,
                                   const struct gfsi_master_edge_key *name,
                                   const struct gfsi_master_expected *expected);
/* Records the object of a further name, or that a copy begins. 1, or 0 if the name is gone. */
int gfsi_master_tx_link_copied(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *name,
                               const Goosefs__V1__MetadataSaved *saved);
/* Its object has been copied with its directory. 1, or 0 if it had another version than `former`. */
int gfsi_master_tx_link_moved(struct gfsi_master_view *tx, const struct gfsi_master_inode *link,
                              const char *former, const char *version);

/* ---- metadata that the origin lacks (ns_metadata.c) -------------------------------------------- */

/* Whether the origin lacks nothing of a further name. */
bool gfsi_master_view_link_is_saved(struct gfsi_master_view *view, uint64_t id,
                                    const struct gfsi_master_edge_key *name);
/* The time of an inode has changed, or with `access` its mode or owner. */
int gfsi_master_tx_note_attributes(struct gfsi_master_view *tx,
                                   const struct gfsi_master_inode *inode, bool access);
/* One further name of a file needs an object, or all do. */
int gfsi_master_tx_note_link(struct gfsi_master_view *tx, uint64_t id,
                             const struct gfsi_master_edge_key *name);
int gfsi_master_tx_note_links(struct gfsi_master_view *tx, uint64_t id);
/* Of an inode that goes, or of its further name `link`. */
int gfsi_master_tx_forget_metadata(struct gfsi_master_view *tx, uint64_t id,
                                   const struct gfsi_master_edge_key *link);
/* 1 if it has had an effect. */
int gfsi_master_tx_metadata_saved(struct gfsi_master_view *tx,
                                  const Goosefs__V1__MetadataSaved *saved);

/* ns_attr.c: the target of a symbolic link is the attribute without a name. */
int gfsi_master_tx_set_link(struct gfsi_master_view *tx, uint64_t id,
                            const ProtobufCBinaryData *to);
int gfsi_master_tx_forget_attrs(struct gfsi_master_view *tx, uint64_t id);

/* ns_lock.c. EABORTED: another owner's lock is in the way. RANGE: there are too many. */
int64_t gfsi_master_apply_lock(struct gfsi_master_view *tx, const Goosefs__V1__LockEntry *entry);
/* Of a file that goes. */
int gfsi_master_tx_forget_locks(struct gfsi_master_view *tx, uint64_t inode_id);
/* Makes the table `locker` anew: a master of a version before it may have changed the locks. */
int gfsi_master_tx_index_locks(struct gfsi_master_view *tx);
/* ns_locker.c: the locks of a file are replaced by others. Those that stay have the same order in both lists. */
struct gfsi_master_lock;
int gfsi_master_tx_count_locks(struct gfsi_master_view *tx, uint64_t inode_id,
                               const struct gfsi_master_lock *before, size_t n_before,
                               const struct gfsi_master_lock *after, size_t n_after);

#endif
