/* One call on the namespace: barrier, view, perhaps a load from the origin, reply. */
#ifndef GFSI_REQUEST_PRIV_H
#define GFSI_REQUEST_PRIV_H

#include <sys/queue.h>

#include <protobuf-c/protobuf-c.h>

#include <gfs/base/arena.h>
#include <gfs/rpc/server.h>
#include <gfs/ticket/ticket.h>

#include "master_priv.h"
#include "namespace/ns_priv.h"
#include "origin/loader_priv.h"
#include "registry/leases_priv.h"

#include "goosefs_journal.pb-c.h"
#include "goosefs_master.pb-c.h"

struct gfsi_master_request;
struct gfsi_master_walk_turn;

STAILQ_HEAD(gfsi_master_requests, gfsi_master_request);

/* Of a subtree. */
struct gfsi_master_totals {
    uint64_t files;
    uint64_t directories;
    uint64_t length;
    uint64_t cached;
};

enum gfsi_master_kind {
    GFSI_READ,   /* looks at a few entries */
    GFSI_WALK,   /* reads whole subtrees: not on the threads that answer look-ups */
    GFSI_CHANGE, /* on the leader only; may block */
    GFSI_EDIT,   /* the same, but does not block; begins before the barrier */
};

/* What `run` answers besides 0 (it has replied) and a negative error. */
enum {
    GFSI_RUN_LOAD = 1, /* load inode r->load, then run again */
    GFSI_RUN_TREE = 2, /* load the subtree r->load, then run again with r->tree_loaded */
    GFSI_RUN_EDIT = 3, /* propose r->edit, then run again with r->edited */
    GFSI_RUN_SURE = 4, /* pass the barrier, then run again with r->sure */
    GFSI_RUN_WAIT = 5, /* for r->change, then run again */
};

/* On a thread of a pool, behind the barrier. May be called several times. */
typedef int (*gfsi_master_run)(struct gfsi_master_request *r, struct gfs_err *err);

struct gfsi_master_request {
    struct gfs_master *m;
    struct gfs_rpc_call *call;
    const ProtobufCMessage *message;
    gfsi_master_run run;
    enum gfsi_master_kind kind;
    uint64_t caller; /* whose turns it takes at the origins */

    /* Only while `run` runs. */
    struct gfsi_master_view *view;
    struct gfs_arena arena;        /* for the reply */
    struct gfs_ticket_key signing; /* once a ticket was asked for; number 0 before */
    struct {
        uint32_t id;
        bool writable;
    } last_mount; /* that an inode of the reply was in */

    uint64_t load;
    uint32_t load_mount;
    int64_t load_after_ms; /* as `fresh_after_ms` of a waiter */
    struct gfsi_master_waiter waiter;
    bool part;                     /* of the directory `load` will do, as in loader_priv.h */
    char below[GFSI_NAME_MAX + 1]; /* "", or how much of it is there */
    unsigned loads;                /* done so far; bounded */
    unsigned loads_recalled;       /* of these, the ones that all clients have heard of */
    uint64_t refreshed;            /* inode that was fetched again for this request */
    uint32_t
        known; /* not 0: only to compare it, and what is known of this mount will do if that fails */
    uint32_t
        mount_id; /* not 0: only to compare it. If this mount's origin is silent, nobody waits longer */
    uint64_t uncompared; /* an inode that was due for a comparison, which its origin has failed */
    bool unconfirmed;    /* the request fails because the origin has not confirmed an absence */
    bool known_root;     /* ... and it is the mount's root, which does not go by itself */
    bool tree_loaded;
    bool tree_force;
    bool estimate; /* of a subtree: paths that are too long to list are passed over */
    struct gfsi_master_walk_turn *turn; /* it walks now, also for others (walks.c) */
    STAILQ_ENTRY(gfsi_master_request) in_turn;
    struct gfsi_master_totals totals; /* if `counted` */
    bool counted;
    int64_t fresh_after_ms; /* what was compared with the origin before has to be again; 0: never */
    int64_t asked_ms;       /* wall clock, when the request came */
    int64_t least_ms;       /* what was compared so short ago is good enough */
    bool own_interval;      /* it says itself how fresh the answer has to be; else the mount does */

    /* The view has all that was committed when the request came. An edit does without: the journal has the last
     * word on it. What is answered otherwise, errors too, has to be sure. */
    bool sure;
    struct gfs_buf edit; /* a journal entry */
    bool edited;         /* it has been applied, with this result */
    int64_t result;
    bool ends_other;        /* ... which was the end of a silent writer, before the request's own */
    atomic_uint *in_flight; /* a counter of locks that includes this one until it ends; or NULL */
    bool behind_lock;       /* a lock of its client may have been waiting for its commit */
    uint64_t
        writer; /* that the request's own entry begins, unless a former one has the operation's id */

    uint32_t id;   /* for log lines */
    int64_t begin; /* 0 unless they are written */

    /* Leases: what waits until no other client answers for what the entry changes. */
    struct gfsi_lease_change change;
    uint64_t file;   /* that the entry is about, ... */
    uint64_t parent; /* ... and where it was */
    uint32_t links;
    uint64_t session; /* of the call Lease: a new one */

    /* Delegations: `run` has failed with BUSY, and runs again once those from `recall_from` to `recall_to` have ended. */
    uint64_t recall_from;
    uint64_t recall_to;  /* 0: none */
    uint64_t recall_dir; /* that the request needs; 0: no particular one */
    bool recalled_all;
    STAILQ_ENTRY(gfsi_master_request) in_recall;
};

/* Takes the call over. */
void gfsi_master_request_start(struct gfs_master *m, struct gfs_rpc_call *call,
                               const ProtobufCMessage *message, gfsi_master_run run,
                               enum gfsi_master_kind kind);

/* Closes r->view early. Needed before anything is proposed: the apply thread waits for all views
 * when it has to enlarge the database. */
void gfsi_master_request_end_view(struct gfsi_master_request *r);

/* Prepares an entry to be proposed. GFSI_RUN_EDIT, or an error that says what is wrong with it. */
int gfsi_master_request_edit(struct gfsi_master_request *r, const Goosefs__V1__JournalEntry *entry,
                             struct gfs_err *err);

/* What it waited for without a thread has come: it runs again. With an error it ends. */
void gfsi_master_request_resume(struct gfsi_master_request *r, int rc, const struct gfs_err *err);

/* What r->change waited for has come, or can't. */
void gfsi_master_request_go_on(struct gfsi_lease_change *change);

/* The handler on_NAME of a method that `run` answers. */
#define GFSI_METHOD(name, run, kind)                                                               \
    static void on_##name(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)  \
    {                                                                                              \
        gfsi_master_request_start(user, call, request, run, kind);                                 \
    }

/* Fails a call the way all services do: NOTLEADER names the leader in the trailer, or becomes
 * UNAVAIL while there is none. */
void gfsi_master_fail(struct gfs_master *m, struct gfs_rpc_call *call, int code,
                      const struct gfs_err *err);

/* ---- find.c: the inode a request means ------------------------------------------------------ */

/* What has to be known of an inode before a request can be answered from it. */
enum {
    GFSI_NEED_CHILDREN = 1u << 0, /* a directory's listing */
    GFSI_NEED_FRESH = 1u << 1,    /* compared with the origin within the request's interval */
};

/* The request's own interval, in place of the master's. */
void gfsi_master_set_interval(struct gfsi_master_request *r, bool has_interval,
                              int64_t interval_ms);
/* What of this mount was compared before this moment is too old for the request; 0: nothing is. */
int64_t gfsi_master_fresh_after(const struct gfsi_master_request *r, uint32_t mount_id);

/* GFSI_RUN_LOAD when the inode has to be fetched from the origin first, which happens at most once
 * per inode and request; else 0. The length of a file is always needed. While the origin can't tell whether something has
 * changed, what is known has to do, unless the request has an interval of its own. */
int gfsi_master_need(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                     unsigned needs);

/* The inode at a path, which comes back normalised in `path` (GFSI_PATH_MAX bytes). Symbolic links on the way are
 * followed, one at the end only with `follow`, or with a slash behind it: who removes or changes what is there means the link. 0, GFSI_RUN_LOAD, or
 * an error that names the path. */
int gfsi_master_find_path(struct gfsi_master_request *r, const char *text, bool follow, char *path,
                          struct gfsi_master_inode *out, struct gfs_err *err);

/* The inode with this id, or with the node of its present version. STALE when it is gone, or the node is of a
 * former version: the client has to look it up again by name. UNAVAIL as long as nothing was ever mounted. */
int gfsi_master_find_id(struct gfsi_master_request *r, uint64_t id, struct gfsi_master_inode *out,
                        struct gfs_err *err);

/* `code`, or UNAVAIL when nothing was ever mounted: then the journal is new, and a client that asks
 * by id is older than it and waits for the mounts as it would for a leader. */
int gfsi_master_not_found(struct gfsi_master_request *r, int code, struct gfs_err *err);

/* The inode a message names by path or id. As above; path is "" when it was named by id. */
int gfsi_master_find(struct gfsi_master_request *r, const Goosefs__V1__PathOrId *target,
                     bool follow, char *path, struct gfsi_master_inode *out, struct gfs_err *err);

/* ---- info.c: messages in the request's arena; NOMEM ------------------------------------------ */

/* `path` and `ufs_path` belong to the arena, or are constants. */
int gfsi_master_info_file(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          const char *path, const char *ufs_path, Goosefs__V1__FileInfo *out);

/* FileInfo.rights; permit.c. */
uint64_t gfsi_master_rights_of(const struct gfsi_master_inode *inode);

/* Adds the ticket with which workers serve the file; `info` has its path at the origin. UNAVAIL while
 * there is no key yet. */
int gfsi_master_info_sign(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          Goosefs__V1__FileInfo *info, struct gfs_err *err);

/* Signs the ticket into the request's arena. */
int gfsi_master_info_sign_write_ticket(struct gfsi_master_request *r,
                                       const struct gfs_write_ticket *ticket,
                                       ProtobufCBinaryData *out, struct gfs_err *err);

/* NULL: this type of message has no such field. */
const void *gfsi_master_message_field(const ProtobufCMessage *message, const char *name);

/* A ticket for the file that workers keep for a writer; session 0: to read it. A write ticket has a label. */
int gfsi_master_info_sign_written(struct gfsi_master_request *r,
                                  const struct gfsi_master_inode *inode, uint64_t writer,
                                  uint64_t session, ProtobufCBinaryData *out, struct gfs_err *err);

/* The key that signs. UNAVAIL: there is none yet. */
int gfsi_master_info_signing_key(struct gfsi_master_view *view, struct gfs_ticket_key *out);

/* The valid keys, for workers. */
int gfsi_master_info_ticket_keys(struct gfs_arena *arena, struct gfsi_master_view *view,
                                 Goosefs__V1__WorkerHeartbeatResponse *out);

/* Bytes of a file's present version that live workers have, at most its length; 0 for a
 * directory. */
uint64_t gfsi_master_info_cached(struct gfs_master *m, struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *inode);

/* The path of an inode below its mount's URI, "" where nothing is mounted. */
int gfsi_master_info_ufs_path(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                              const char **out);

/* "dir/name"; dir "" gives "name". */
char *gfsi_master_info_join(struct gfs_arena *arena, const char *dir, struct gfsi_master_str name);

/* Where user and password stand in the URI of an origin: behind the returned bytes, before *host. They
 * are for workers only. */
size_t gfsi_master_info_user(const char *uri, const char **host);

/* The whole mount table. Strings point into the database. */
int gfsi_master_info_mounts(struct gfs_arena *arena, struct gfsi_master_view *view,
                            Goosefs__V1__MountInfo ***out, size_t *out_n);

/* ---- walks.c: equal questions about the subtree r->load share an answer ----------------------- */

int gfsi_master_walks_new(struct gfs_master *m, struct gfsi_master_walks **out);
void gfsi_master_walks_free(struct gfsi_master_walks *walks); /* no call may come any more */
/* 0: the request is to walk itself. 1: it waits for another one's answer, and may be gone by now. */
int gfsi_master_walks_join(struct gfsi_master_request *r);
/* The request ends, with r->totals if it has counted. */
void gfsi_master_walks_end(struct gfsi_master_request *r, int rc, const struct gfs_err *err);

/* ---- the services --------------------------------------------------------------------------- */

int gfsi_master_fs_service_add(struct gfs_master *m, struct gfs_err *err);
int gfsi_master_meta_service_add(struct gfs_master *m, struct gfs_err *err);
int gfsi_master_worker_service_add(struct gfs_master *m, struct gfs_err *err);

/* pins.c */
int gfsi_master_pins_new(struct gfs_master *m, struct gfsi_master_pins **out);
void gfsi_master_pins_free(struct gfsi_master_pins *pins); /* no call may come any more */
void gfsi_master_on_pin_version(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                                void *user);

int gfsi_master_run_list_status(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_count(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_load_metadata(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_mount(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_unmount(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_get_unsaved(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_orphans(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_try_writes(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_decommission(struct gfsi_master_request *r, struct gfs_err *err);

enum gfsi_master_mount_change {
    GFSI_MOUNT_UNMOUNT,
    GFSI_MOUNT_AMEND, /* to read-only: the origin is to get no more changes */
    /* To read-only, where an open file could not be closed. Closed files do not stand in the way: they are still uploaded,
     * and a data set that is started read-only has to come up. */
    GFSI_MOUNT_UPDATE,
};
/* mount_users.c: PRECONDITION, with the cause, if writers or unsaved changes stand in the way. */
int gfsi_master_mount_check_unused(struct gfsi_master_request *r, struct gfsi_master_view *view,
                                   uint32_t mount_id, const char *path,
                                   enum gfsi_master_mount_change change, struct gfs_err *err);

/* mount_amend.c: proposes an update that may make a writable mount read-only. Under `amend_mutex`. */
int gfsi_master_mount_update(struct gfsi_master_request *r, const Goosefs__V1__MountEntry *after,
                             struct gfs_err *err);
/* ... a MountRequest with `amend`, for this normalised path. */
int gfsi_master_mount_amend(struct gfsi_master_request *r, const char *path, struct gfs_err *err);
/* mount_service.c: whether the origin can be listed with these options, which get its pin. Blocks. */
int gfsi_master_mount_try(struct gfsi_master_request *r, Goosefs__V1__MountEntry *mount,
                          struct gfs_err *err);

/* mount_pin.c: the properties of gfs_ufs_pin. What is added to an entry is in the request's arena. */

struct gfs_ufs;
/* Asks the origin for its pin, and sets that in the entry. Blocks. */
int gfsi_master_mount_pin(struct gfsi_master_request *r, struct gfs_ufs *ufs,
                          Goosefs__V1__MountEntry *entry, struct gfs_err *err);
/* Adds the pin of the mount that the entry updates, as far as the entry has none of its own. */
int gfsi_master_mount_keep_pin(struct gfsi_master_request *r, const struct gfsi_master_mount *mount,
                               Goosefs__V1__MountEntry *entry);

#endif
