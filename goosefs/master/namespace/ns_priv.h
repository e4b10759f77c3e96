/* The namespace: the replicated state machine over LMDB. Private to goosefs/master.
 *
 *   meta     "state"                  -> counters, applied index, epoch (struct gfsi_master_state)
 *            "ticket-keys"            -> the keys that sign read tickets, newest first
 *            others                   -> era_priv.h, delegation_priv.h, metadata_priv.h, order_priv.h
 *   edge     parent id be64, name     -> inode record: a listing is one cursor walk. Of a further
 *                                        name: the file's id be64
 *   inode    id be64                  -> key of its edge; also for the node of a changed file
 *   mount    id be32                  -> mount record
 *   setting  key                      -> value
 *   op       operation id             -> result
 *   oplog    sequence be64            -> operation id: the order in which `op` forgets
 *   mark     id be64                  -> what the origin does not have yet of an inode (ns_mark.c)
 *   todo     mount, mark, id be64     -> the same in the order of the log
 *   hidden   parent id be64, name     -> id of what the origin has there, and readers don't see
 *   settled  parent id be64, name     -> index at which the origin was changed there ...
 *   settledlog  index be64, that key  -> ... and the order in which `settled` forgets
 *   attr     id be64, name            -> an extended attribute; without a name: target of a link
 *   link     id be64, parent id be64, name -> a further name of a file (ns_link.c), and its object
 *
 * One writer (the apply thread), any number of readers, each on its own MVCC snapshot. The journal
 * is the truth: the database is not synced, and thrown away when it may have lost writes. */
#ifndef GFSI_NS_PRIV_H
#define GFSI_NS_PRIV_H

#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>

#define GFSI_ROOT_ID         UINT64_C(1)
#define GFSI_NAME_MAX        255   /* bytes of one component */
#define GFSI_PATH_MAX        4096  /* bytes of a path, NUL included */
#define GFSI_VERSION_MAX     128   /* bytes of a version text */
#define GFSI_OWNER_MAX       64    /* bytes of owner and group each */
#define GFSI_URI_MAX         2048  /* bytes of a UFS URI, NUL included */
#define GFSI_PROPS_MAX       256   /* properties of one mount ... */
#define GFSI_PROPS_BYTES_MAX 65536 /* ... and their bytes altogether */
#define GFSI_MOUNTS_MAX      1024
#define GFSI_OPS_MAX         10000 /* completed operations remembered */
#define GFSI_OP_ID_SIZE      16
#define GFSI_SETTLED_MAX     65536 /* names remembered at which the origin was changed */
#define GFSI_HOLDERS_MAX     8     /* that hold what has been written to one file */
#define GFSI_UPLOAD_MAX      512   /* bytes of the name of an upload in parts */
#define GFSI_WRITES_MAX      8    /* that may have changed one object, and whose end is not known */
#define GFSI_XATTRS_MAX      64   /* of one inode ... */
#define GFSI_XATTR_MAX       4096 /* ... and bytes of the value of each */
#define GFSI_LINKS_MAX       65535               /* further names of one file */
#define GFSI_STEPS_MAX       1000                /* at the origin, in one entry */
#define GFSI_LENGTH_MAX      (UINT64_C(1) << 62) /* of any file: workers take no more */
#define GFSI_TICKET_KEY_SIZE 32
#define GFSI_QUOTA           "goosefs.master.namespace.quota" /* among the settings */
#define GFSI_TTL_PREFIX      "ttl." /* ... as is this, with an inode's id in GFSI_POLICY_ID */
#define GFSI_POLICY_ID       "%020" PRIu64
#define GFSI_TICKET_KEYS     3 /* the next one, the one that signs, the one before */

struct gfsi_master_str {
    const char *s; /* not NUL-terminated in general */
    size_t len;
};

/* A uid or gid as an inode stores it, in `text`. */
static inline struct gfsi_master_str gfsi_master_id_text(uint32_t id, char text[16])
{
    return (struct gfsi_master_str){text, (size_t)snprintf(text, 16, "%" PRIu32, id)};
}

/* ---- what readers see ----------------------------------------------------------------------- */

enum gfsi_master_inode_flags {
    GFSI_DIRECTORY = 1u << 0,
    GFSI_LOADED = 1u << 1,      /* the children have been listed at the UFS */
    GFSI_MOUNT_POINT = 1u << 2, /* root of mount `mount_id` */
    GFSI_LOCAL = 1u << 3,       /* made here (parents of mount points): no UFS behind it */
    GFSI_LENGTH_UNKNOWN = 1u << 4,
    GFSI_VERSION_EXACT = 1u << 5,
    /* Marks: the origin is behind (ns_mark.c). */
    GFSI_OPEN = 1u << 6,    /* a file has a writer */
    GFSI_WRITTEN = 1u << 7, /* the origin has no such object, or an older one */
    GFSI_MOVED = 1u << 8,   /* the origin has it under another name */
    GFSI_ABSENT = 1u << 9,  /* with one of these: the origin has nothing of it under its name */
    /* Mode, owner, group and date were set here: listings don't change them. */
    GFSI_OWN = 1u << 10,
    GFSI_SYMLINK = 1u << 11,
    GFSI_SPECIAL = 1u << 12, /* a FIFO, socket or device: the origin never has it */
    /* Never in a record: the inode was found by a further name, which `parent_id` and `name` tell. */
    GFSI_LINK = 1u << 13,
    /* A client has said who may do what: the origin gets that, too, if it keeps modes. */
    GFSI_ACCESS = 1u << 14,
    GFSI_COUNTED = 1u << 15, /* `links` of a directory is right: below writable mounts */
    GFSI_STORED = 1u << 16,  /* mode, owner or group are from the object's metadata */
};
#define GFSI_MARKS (GFSI_OPEN | GFSI_WRITTEN | GFSI_MOVED)

/* Strings point into the database: valid while the view is open. */
struct gfsi_master_inode {
    uint64_t id;
    uint64_t node;      /* number of the present version: the id, until the file changes */
    uint64_t parent_id; /* 0 for the root */
    uint64_t length;
    uint64_t version_id;
    uint64_t child_count;
    union {
        uint64_t listing_id; /* directory: listing in progress, 0 = none */
        uint64_t edit_of;    /* file: FileInfo.edit_of */
    };
    uint64_t seen_id; /* listing of the parent that last saw it */
    int64_t mtime_ms;
    int64_t ctime_ms;
    int64_t synced_ms; /* directory: start of its last complete listing */
    int64_t atime_ms;  /* if it was set; 0: as mtime_ms */
    uint32_t mtime_ns; /* behind mtime_ms, less than a million */
    uint32_t atime_ns;
    uint32_t flags;
    uint32_t mode;
    uint32_t type;     /* GFSI_SPECIAL: as in st_mode ... */
    uint32_t device;   /* ... and in st_rdev */
    uint32_t links;    /* further names of a file; directories in a directory: each has a ".." */
    uint32_t mount_id; /* 0: none */
    uint32_t mtime_granularity_ms;
    uint32_t listed_min; /* date in the last index row that showed it, in minutes; 0: none did */
    struct gfsi_master_str name;
    struct gfsi_master_str version;
    struct gfsi_master_str owner;
    struct gfsi_master_str group;
};

/* Strings point into the database, too. */
struct gfsi_master_mount {
    uint32_t id;
    bool read_only;
    bool writable; /* false for mounts from before there was a choice, too */
    bool for_all;  /* ... and who may read a file of the origin may write it */
    bool shared;
    bool given_writable; /* as its entry had them: these two hold again when read_only ends */
    bool given_for_all;
    uint64_t inode_id;
    const char *path;
    const char *uri;
    size_t n_props;
    const char *props; /* key, value, key, value ..., each with its NUL */
};

/* Reads the pair at *at, which begins as mount->props, and moves *at behind it. Returns the key. */
static inline const char *gfsi_master_next_prop(const char **at, const char **value)
{
    const char *key = *at;

    *value = key + strlen(key) + 1;
    *at = *value + strlen(*value) + 1;
    return key;
}

/* The value of a mount's property, whose name is behind "goosefs" or "alluxio"; NULL: it has none. */
const char *gfsi_master_mount_option(const struct gfsi_master_mount *mount, const char *name);

struct gfsi_master_state {
    uint64_t applied_index;
    uint64_t applied_term;
    uint64_t next_id;
    uint64_t next_mount_id;
    uint64_t next_op;
    uint64_t mounts_epoch; /* rises with each change of the mount table; starts at 1 */
    uint64_t ticket_key;   /* number of the newest key; 0: none yet */
    uint64_t quota;        /* bytes that may be below writable mounts; 0: any number */
    uint64_t quota_used;   /* and are there, while there is a quota; modulo 2^64 */
    uint64_t quota_wraps;  /* the rest: files may have holes of any size */
    bool written;          /* clients have changed something: other versions can't read it */
};

/* Bytes below writable mounts, or the largest number if there are more. */
static inline uint64_t gfsi_master_quota_used(const struct gfsi_master_state *state)
{
    return state->quota_wraps != 0 ? UINT64_MAX : state->quota_used;
}

struct gfsi_master_ticket_key {
    uint64_t number;
    int64_t time_ms; /* when it was made */
    uint8_t key[GFSI_TICKET_KEY_SIZE];
};

/* ---- life ----------------------------------------------------------------------------------- */

struct gfsi_master_ns;

struct gfsi_master_ns_opts {
    const char *dir;      /* created if missing */
    const char *identity; /* of the journal it belongs to: with another one it is rebuilt */
    const char *boot_id;  /* NULL: the machine's; tests give their own */
    size_t map_bytes;     /* 0: 64 GiB of address space */
};

/* Opens or creates. A database of another journal, or one that was open when the machine went down,
 * is dropped: gfsi_master_ns_applied() is 0 then and the journal replays. PRECONDITION: made by
 * another version. */
int gfsi_master_ns_open(const struct gfsi_master_ns_opts *opts, struct gfsi_master_ns **out,
                        struct gfs_err *err);

/* Syncs and marks clean; no view may be open. NULL is fine. */
void gfsi_master_ns_close(struct gfsi_master_ns *ns);

/* The same without sync or mark: as if the process had been killed. */
void gfsi_master_ns_abandon(struct gfsi_master_ns *ns);

/* Index of the last applied entry. Any thread. */
uint64_t gfsi_master_ns_applied(struct gfsi_master_ns *ns);

/* Whether the disk has room for what the database grows into next; it is allocated ahead of time.
 * 0 or NOSPC. Any thread. */
int gfsi_master_ns_hold(struct gfsi_master_ns *ns);

struct gfsi_master_ns_entry {
    uint64_t index;
    uint64_t term;
    const void *data; /* JournalEntry */
    size_t len;
};

/* The result of a listing is how many children it has changed. With this bit it has removed a directory. */
#define GFSI_SYNC_PRUNED (INT64_C(1) << 62)

/* Applies a batch in one transaction. results[i]: >= 0, or the negative gfs error the operation
 * ended with (it changed nothing then). An entry with bad content has PROTO or INVAL as its
 * result. A negative answer: nothing was applied. NOSPC and NOMEM: try again later; else fatal: an
 * entry of a type that this version does not know, or the database failed. One thread. */
int gfsi_master_ns_apply(struct gfsi_master_ns *ns, const struct gfsi_master_ns_entry *entries,
                         size_t n, int64_t *results, struct gfs_err *err);

/* Writes a compact image to fd (offset 0) and says what it is consistent at. Any thread. */
int gfsi_master_ns_snapshot(struct gfsi_master_ns *ns, int fd, uint64_t *out_index,
                            struct gfs_err *err);

/* Replaces the whole state by the image in fd. Open views keep the old state. CORRUPT when it is
 * not an image of `index`. On the apply thread. */
int gfsi_master_ns_restore(struct gfsi_master_ns *ns, int fd, uint64_t index, struct gfs_err *err);

/* ---- reading -------------------------------------------------------------------------------- */

struct gfsi_master_view;

/* BUSY when too many views are open. Short-lived: a view pins old pages. */
int gfsi_master_view_open(struct gfsi_master_ns *ns, struct gfsi_master_view **out,
                          struct gfs_err *err);
void gfsi_master_view_close(struct gfsi_master_view *view); /* NULL is fine */
static inline void gfsi_master_view_auto(struct gfsi_master_view **view)
{
    gfsi_master_view_close(*view);
}
#define gfsi_master_auto_view __attribute__((cleanup(gfsi_master_view_auto)))

void gfsi_master_view_state(const struct gfsi_master_view *view, struct gfsi_master_state *out);
/* The last entry of the journal that it has. */
static inline uint64_t gfsi_master_view_index(const struct gfsi_master_view *view)
{
    struct gfsi_master_state state;

    gfsi_master_view_state(view, &state);
    return state.applied_index;
}

/* The highest id or node below `id` that an inode has. NOENT: there is none. */
int gfsi_master_view_id_before(struct gfsi_master_view *view, uint64_t id, uint64_t *out);

/* By id, or by the node of its present version. NOENT, or an error of the database (IO). The name
 * of a child is the one that was asked for. */
int gfsi_master_view_inode(struct gfsi_master_view *view, uint64_t id,
                           struct gfsi_master_inode *out);
int gfsi_master_view_child(struct gfsi_master_view *view, uint64_t parent, const char *name,
                           size_t len, struct gfsi_master_inode *out);

/* Absolute path of an inode. */
int gfsi_master_view_path(struct gfsi_master_view *view, uint64_t id, char *out, size_t size);

/* Path below its mount's URI, where the origin has it, or will have it if it has nothing yet.
 * PRECONDITION when no mount is above it. */
int gfsi_master_view_ufs_path(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                              char *out, size_t size);

/* Follows a normalised path as far as it is known. 0: *out is it. NOENT: *out is the deepest known
 * ancestor, *rest points at the first missing component. NOTDIR: *out is a file in the way. */
int gfsi_master_view_resolve(struct gfsi_master_view *view, const char *path,
                             struct gfsi_master_inode *out, const char **rest);

int gfsi_master_view_mount(struct gfsi_master_view *view, uint32_t id,
                           struct gfsi_master_mount *out);
/* Replaces *mount by the one with the next higher id; begin with id 0. 1, 0 at the end, or IO. */
int gfsi_master_view_next_mount(struct gfsi_master_view *view, struct gfsi_master_mount *mount);

/* Result of a completed operation; NOENT when it is not (or no more) known. */
int gfsi_master_view_op(struct gfsi_master_view *view, const uint8_t id[GFSI_OP_ID_SIZE],
                        int64_t *out_result);

/* The valid keys, newest first. Returns how many, or IO. */
int gfsi_master_view_ticket_keys(struct gfsi_master_view *view,
                                 struct gfsi_master_ticket_key out[GFSI_TICKET_KEYS]);

int gfsi_master_view_setting(struct gfsi_master_view *view, const char *key, char *out,
                             size_t size);
/* Replaces the key by the next one, cut when it is too long. 1, 0 at the end, or IO. */
int gfsi_master_view_next_setting(struct gfsi_master_view *view, char *key, size_t size);

/* Replaces *parent by the next directory that has a further name of the file; begin with 0. 1, 0 at the end, or IO. */
int gfsi_master_view_next_link_parent(struct gfsi_master_view *view, uint64_t id, uint64_t *parent);

/* An extended attribute; an empty name: where a symbolic link leads. NODATA. */
int gfsi_master_view_xattr(struct gfsi_master_view *view, uint64_t id, struct gfsi_master_str name,
                           struct gfsi_master_str *out);
/* Replaces *name by the next one; begin with an empty one. 1, 0 at the end, or IO. */
int gfsi_master_view_next_xattr(struct gfsi_master_view *view, uint64_t id,
                                struct gfsi_master_str *name);

/* ---- which files go to the origin, and when (ns_persist.c) ------------------------------------ */

enum gfsi_master_write_type {
    GFSI_ASYNC_THROUGH, /* the origin gets a file after it was closed */
    GFSI_CACHE_THROUGH, /* close(2) waits for that */
    GFSI_THROUGH,       /* the same */
    GFSI_MUST_CACHE,    /* a file stays with the workers until somebody asks for it */
};

static inline bool gfsi_master_waits_for_origin(enum gfsi_master_write_type type)
{
    return type == GFSI_CACHE_THROUGH || type == GFSI_THROUGH;
}

/* The type with this name, or INVAL. */
int gfsi_master_write_type_parse(const char *text, size_t len);
/* Whether this attribute gives an inode, and all below it, a write type. */
bool gfsi_master_is_write_type(struct gfsi_master_str name);
/* That of the inode, of the nearest directory above it that has one, of its mount, or `otherwise`. */
enum gfsi_master_write_type gfsi_master_view_write_type(struct gfsi_master_view *view,
                                                        const struct gfsi_master_inode *inode,
                                                        enum gfsi_master_write_type otherwise);

/* ---- what is left to do at the origin (ns_work.c) -------------------------------------------- */

/* What the origin has under one name, as far as the masters know. Anything else is somebody else's change, which is
 * not to be lost. */
struct gfsi_master_expected {
    bool known;                         /* else whatever is there may be replaced */
    char version[GFSI_VERSION_MAX + 1]; /* "": nothing is there */
    bool deleting;                      /* or nothing by now: the masters have begun to delete it */
    size_t n_writes;
    uint64_t writes[GFSI_WRITES_MAX]; /* or what one of these has made, the latest at the end */
    /* ... or any write of this series. It begins with the first upload to the name after the masters were sure of
     * `version`, and each upload's id has its number: so there is no limit to what may have failed since. No other
     * name or group of masters has the same one. 0: none has begun. */
    uint64_t series;
    char upload[GFSI_UPLOAD_MAX + 1]; /* in parts, begun and not completed; "": none */
    /* When the inode was moved or removed, by the leader's clock. Of other work: a time in the era of its bytes; not stored. */
    int64_t since_ms;
};

enum gfsi_master_work_kind {
    GFSI_WORK_WAITS,  /* for its writer, or for other work */
    GFSI_WORK_UPLOAD, /* to `to`, from the workers; a symbolic link: its target */
    GFSI_WORK_MKDIR,  /* `to` */
    GFSI_WORK_COPY, /* `to` becomes what `from` is, with all below. `from` stays: it is deleted later */
    GFSI_WORK_DELETE, /* `from` */
};

struct gfsi_master_work {
    uint64_t mark;
    uint64_t inode_id;
    uint64_t from_dir; /* DELETE: directory that `from` is in */
    uint64_t to_dir;   /* COPY: directory that `to` is in */
    enum gfsi_master_work_kind kind;
    bool directory;
    bool tree;  /* DELETE: with all below; else a directory that is not empty at the origin stays */
    bool aside; /* COPY: `to` is not its place, which others can't leave before it has moved */
    bool renaming; /* COPY: has begun as a rename; if `from` is not there, `to` is it */
    bool copying;  /* COPY: has begun as a copy, which `to` may be already */
    bool
        inherited; /* from an earlier era (era_priv.h): a lost history may have done it, and more */
    struct gfsi_master_expected expected; /* UPLOAD, COPY: at `to`; DELETE: at `from` */
    uint64_t writer;                      /* who has written it last, and may have it open */
    uint64_t length;                      /* of the file */
    uint64_t
        share;   /* whose it is: the same number for the same user on the same client; 0: removed */
    bool synced; /* UPLOAD: by a program, in this version or one that it continues */
    bool unfinished;     /* UPLOAD: its writer has truncated it, and is gone */
    bool is_edit;        /* UPLOAD: the file continues an earlier version */
    bool replaces_other; /* UPLOAD: the object at `to` is another file's */
    bool too_long;       /* WAITS, because a rename has made its path longer than GFSI_PATH_MAX */
    size_t n_workers;
    uint64_t workers[GFSI_HOLDERS_MAX];
    char from[GFSI_PATH_MAX]; /* paths as gfsi_master_view_ufs_path has them */
    char to[GFSI_PATH_MAX];
};

/* By this number the origin knows which write has made an object. */
static inline uint64_t gfsi_master_write_number(uint64_t inode_id, uint64_t writer)
{
    return writer != 0 ? writer : inode_id;
}

/* What a client has begun is its own by a secret that it gives with its number: the number is in tickets. Clients of
 * earlier versions have none, and 0 is of a master of such a version, which compared the numbers alone. */
#define GFSI_PROOF_MAX  ((UINT64_C(1) << 62) - 1)
#define GFSI_PROOF_NONE 1

/* A client's proof as it came with a request. */
static inline uint64_t gfsi_master_proof(uint64_t given)
{
    given &= GFSI_PROOF_MAX;
    return given > GFSI_PROOF_NONE ? given : GFSI_PROOF_NONE;
}

/* Whether who gives `proof` may go on with what was begun with `kept`, if the numbers are the same. */
static inline bool gfsi_master_proves(uint64_t kept, uint64_t proof)
{
    return kept <= GFSI_PROOF_NONE || proof == 0 || kept == proof;
}

/* Who has written a file last, and may have it open; and the workers that have its bytes. */
struct gfsi_master_holders {
    bool kept;   /* the file stays with them until somebody asks for it at the origin */
    bool lags;   /* they may have synced bytes behind the length of an open file */
    bool synced; /* as the flags of the mark */
    bool flushed;
    bool unfinished;
    uint64_t writer; /* 0: nobody */
    uint64_t proof;  /* the writer's; secret */
    uint64_t mark;   /* its number: another one when the file gets another name, or other bytes */
    size_t n;
    uint64_t workers[GFSI_HOLDERS_MAX];
};

/* Whether the origin has something under a name that readers don't see there: a step will move or delete it. 1 or 0. */
int gfsi_master_view_hides(struct gfsi_master_view *view, uint64_t dir, const char *name,
                           size_t len);
/* ... or under any name in a directory. */
int gfsi_master_view_hides_some(struct gfsi_master_view *view, uint64_t dir);

/* Whose object or directory the origin has under a name: not always the one that readers see there. NOENT: nobody's. */
int gfsi_master_view_at_origin(struct gfsi_master_view *view, uint64_t dir, const char *name,
                               size_t len, uint64_t *out_id);
/* ns_deleted.c: whether write-back has deleted `path` below `dir`, or a directory above it, after the index `since`, or is
 * about to. It must have made nothing below `dir` since then. A name that only a listing has taken away does not count. */
bool gfsi_master_view_has_deleted(struct gfsi_master_view *view, uint64_t dir, const char *path,
                                  uint64_t since);

/* Whether a marked inode exists, is closed, and its work has this share. Costs the same at any depth. */
bool gfsi_master_view_has_share(struct gfsi_master_view *view, uint64_t id, uint64_t share);

/* NOENT when the inode has no mark: the origin has it. */
int gfsi_master_view_holders(struct gfsi_master_view *view, uint64_t id,
                             struct gfsi_master_holders *out);

/* The inode whose work has to be done before that of `id` and of all others in between; `id` if it waits for none. */
uint64_t gfsi_master_view_last_blocker(struct gfsi_master_view *view, uint64_t id);

/* What is left to do for one inode; NOENT when it has no mark. */
int gfsi_master_view_work(struct gfsi_master_view *view, uint64_t id,
                          struct gfsi_master_work *work);
/* The inode of the mark that comes after *at, over all mounts; begin with all zero. 1, 0 at the end, or an
 * error. */
struct gfsi_master_todo {
    uint64_t mount_id;
    uint64_t mark;
    uint64_t inode_id;
};
int gfsi_master_view_next_todo(struct gfsi_master_view *view, struct gfsi_master_todo *at);
#define GFSI_TODO_KEPT (UINT64_C(1) << 32) /* in keys of `todo`, beside the mount */
/* 1: the origin of this mount lacks a change, or a file is being written there. 0, or an error. */
int gfsi_master_view_is_behind(struct gfsi_master_view *view, uint32_t mount_id);
/* Finds a mount that would lose its place if the mount at inode `point` went. 1 or 0. */
int gfsi_master_view_nested_mount(struct gfsi_master_view *view, uint64_t point,
                                  struct gfsi_master_mount *out);

/* What a directory has left at its old place, and nobody has deleted yet. */
struct gfsi_master_left {
    uint64_t parent_id;
    char path[GFSI_PATH_MAX];       /* as gfsi_master_view_ufs_path has it */
    char how[GFSI_VERSION_MAX + 1]; /* it has moved: OriginStepsEntry.Step.version */
};

/* The next one of a mount. 1 or 0. */
int gfsi_master_view_next_left(struct gfsi_master_view *view, struct gfsi_master_todo *at,
                               struct gfsi_master_left *out);

/* Children in byte order of their names, behind `after` ("" = from the first). */
struct gfsi_master_cursor;
int gfsi_master_cursor_open(struct gfsi_master_view *view, uint64_t dir, const char *after,
                            size_t after_len, struct gfsi_master_cursor **out);
int gfsi_master_cursor_next(struct gfsi_master_cursor *c,
                            struct gfsi_master_inode *out);  /* 1, 0 at the end, error */
void gfsi_master_cursor_close(struct gfsi_master_cursor *c); /* NULL is fine */

/* ns_removed.c: files that were removed while a client has them open. */

/* Whether the inode's name is a hidden one. It is that client's: nobody else finds the file by it. */
bool gfsi_master_is_removed(const struct gfsi_master_inode *inode);
/* Whether O_TMPFILE has created the inode, and nobody has linked it yet. Its hidden name was chosen before its id, and so
 * has another number. The origin never gets such a file. */
bool gfsi_master_is_unnamed(const struct gfsi_master_inode *inode);

struct gfsi_master_removed_at {
    uint8_t key[8 + GFSI_NAME_MAX + 1];
    size_t len;
};
/* The next one behind *at; begin with all zero. 1; 0 at the end, and *at is all anew; BUSY: *looks is 0, and it goes on from
 * *at; or IO. A look costs the same whatever it finds. */
int gfsi_master_view_next_removed(struct gfsi_master_view *view, struct gfsi_master_removed_at *at,
                                  size_t *looks, struct gfsi_master_inode *out);

/* Everything below a directory, depth first, names in byte order. */
struct gfsi_master_walk;
int gfsi_master_walk_open(struct gfsi_master_view *view, uint64_t dir,
                          struct gfsi_master_walk **out);
/* Continues behind this path (relative to the directory) instead of at the first. */
int gfsi_master_walk_after(struct gfsi_master_walk *w, const char *path);
/* Renames can make paths too long. Such a one is the end of a walk (NAMETOOLONG), but of one for which this was called first: there
 * it is "". Entries of the journal must not call it: older masters don't. */
void gfsi_master_walk_all(struct gfsi_master_walk *w);
/* 1 with *out and its path relative to the start (borrowed until the next call); 0 at the end. */
int gfsi_master_walk_next(struct gfsi_master_walk *w, struct gfsi_master_inode *out,
                          const char **path);
/* Leaves out everything below the entry that came last. */
void gfsi_master_walk_prune(struct gfsi_master_walk *w);
void gfsi_master_walk_close(struct gfsi_master_walk *w);

/* ns_depth.c: whether something below a directory has a path of more than `room` bytes, counted from the directory, with the
 * slash behind it. 1 or 0. BUSY: not known after `looks_max` entries. */
int gfsi_master_view_outgrows(struct gfsi_master_view *view, uint64_t dir, size_t room,
                              size_t looks_max);

/* Files and directories, the root included; mounts. */
uint64_t gfsi_master_view_inodes(struct gfsi_master_view *view);
uint64_t gfsi_master_view_mounts(struct gfsi_master_view *view);

/* Digest over every table: equal on two masters at the same applied index, or one of them is
 * wrong. Reads everything. */
int gfsi_master_view_digest(struct gfsi_master_view *view, uint64_t *out);

/* 64-bit id of one version of a file; never 0. `node` is 0 for the first version: an object that
 * goes back to an earlier state is a new version all the same. */
uint64_t gfsi_master_version_id(const char *version, size_t len, uint64_t length, uint64_t node);

/* ---- small files of "key=value" lines: METASTORE/STATE, JOURNAL/IDENTITY --------------------- */

struct gfsi_master_value {
    char s[256];
};

/* The value of a key, cut when it is too long; "" when the text does not have the key. */
struct gfsi_master_value gfsi_master_line_value(const struct gfs_buf *text, const char *key);
#endif
