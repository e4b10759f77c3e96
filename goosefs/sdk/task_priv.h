/* One call of a client while it is carried out, as a chain of calls of the master's own services:
 *
 *     start -> ask -> next -> ask -> next -> reply or fail
 *
 * Each step is a function. It ends with exactly one of ask, wait, reply and fail, and does not touch the task after that. */
#ifndef GFSI_SDK_TASK_PRIV_H
#define GFSI_SDK_TASK_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/queue.h>

#include <gfs/base/arena.h>
#include <gfs/base/clock.h>
#include <gfs/rpc/exchange.h>
#include <gfs/sdk/master.h>
#include <gfs/sdk/model.h>
#include <gfs/sdk/sessions.h>

#include "goosefs_master.pb-c.h"
#include "sdk.pb-c.h"

#define GFSI_SDK_LOG "sdk"

struct gfsi_sdk_task;
struct gfsi_sdk_workers;
struct gfsi_sdk_wait;

struct gfs_sdk_master {
    struct gfs_sdk_master_opts opts;
    struct gfs_sdk_sessions *sessions;
    uint32_t client; /* as which files are written. Random: workers keep files by it and a count */
    struct gfsi_sdk_workers *workers;
    struct gfsi_sdk_wait *wait;
    struct gfs_metric **client_metrics; /* as master_metrics.c has them */
};

/* `rc`: 0 or the error, which t->err has, too. `answer` is t->answer; NULL with an error. */
typedef void (*gfsi_sdk_next)(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer);

enum gfsi_sdk_service { GFSI_SDK_FS, GFSI_SDK_WORKERS };

/* GFS_EABORTED: an origin is just being told of another change of the same name, which takes it a moment. Clients
 * repeat their calls three times, and at once. So the master does it for them, with pauses of so many ms. */
#define GFSI_SDK_AGAIN_MS 50
#define GFSI_SDK_AGAIN    600

/* What was asked last. */
struct gfsi_sdk_asked {
    enum gfsi_sdk_service service;
    const char *method;
    const ProtobufCMessageDescriptor *type;
    uint8_t *request; /* packed */
    size_t len, size;
    gfsi_sdk_next next;
    unsigned times;
};

struct gfsi_sdk_task {
    struct gfs_sdk_master *m;
    struct gfs_rpc_call *call;         /* of the client; NULL for a listing, which has: */
    struct gfs_rpc_exchange *exchange; /* a reference */
    const ProtobufCMessage *message;
    struct gfs_rpc_caller caller; /* as which the master's services see it */
    enum gfs_sdk_trust trust;
    uint32_t uid; /* or GFS_SDK_NO_UID */
    struct gfs_arena arena;
    uint8_t operation[16]; /* the client's, or random */

    gfsi_sdk_next next;
    struct gfsi_sdk_asked asked;
    struct gfs_err err;
    ProtobufCMessage
        *answer; /* the last one; the one before is valid until the step after it has returned */
    ProtobufCMessage *kept; /* gfsi_sdk_keep */

    const char *path; /* normalised */
    void *state;      /* the call's own, in the arena, or: */
    void (*release)(void *state);

    STAILQ_ENTRY(gfsi_sdk_task) waits;
    int64_t due;
};

enum gfsi_sdk_kind {
    GFSI_SDK_ANY_MASTER,
    GFSI_SDK_READS_NAMES, /* the leader only, here and below */
    GFSI_SDK_CHANGES,     /* only for callers that are trusted */
};

/* Begins a call. `path` (may be NULL) and `common` (the same) come from the message. NULL: it has been answered
 * already. */
struct gfsi_sdk_task *gfsi_sdk_start(struct gfs_sdk_master *m, struct gfs_rpc_call *call,
                                     const ProtobufCMessage *message, const char *path,
                                     const Sdk__CommonOptions *common, enum gfsi_sdk_kind kind);
/* The same for a listing; takes a reference of the exchange, and `message` is only valid until the caller returns. */
struct gfsi_sdk_task *gfsi_sdk_start_listing(struct gfs_sdk_master *m,
                                             struct gfs_rpc_exchange *exchange, const char *path);

void gfsi_sdk_ask(struct gfsi_sdk_task *t, enum gfsi_sdk_service service, const char *method,
                  const ProtobufCMessage *request, gfsi_sdk_next next);
/* `next` runs after so many ms, or with GFS_ECANCELLED. */
void gfsi_sdk_wait(struct gfsi_sdk_task *t, int64_t ms, gfsi_sdk_next next);
void gfsi_sdk_reply(struct gfsi_sdk_task *t, const ProtobufCMessage *response);
/* The last step of calls that have nothing to tell. */
void gfsi_sdk_done(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer);
/* With what the clients know: status and words. `err` NULL: the task's. */
void gfsi_sdk_fail(struct gfsi_sdk_task *t, int code, const struct gfs_err *err);
void gfsi_sdk_end(struct gfsi_sdk_task *t); /* a listing that is complete */

/* The last answer stays valid until the task ends, or another one is kept. */
const ProtobufCMessage *gfsi_sdk_keep(struct gfsi_sdk_task *t);

/* Whether nobody waits for the task any more. */
bool gfsi_sdk_is_cancelled(const struct gfsi_sdk_task *t);

/* The id of the n-th change that the client's operation consists of: the same when it is repeated. `buf` has 16 bytes. */
ProtobufCBinaryData gfsi_sdk_operation(const struct gfsi_sdk_task *t, unsigned n, uint8_t *buf);

/* ---- master_status.c ---- */

/* Asks what there is at a path. `options` may be NULL. */
void gfsi_sdk_look(struct gfsi_sdk_task *t, const char *path, const Sdk__GetStatusOptions *options,
                   gfsi_sdk_next next);
/* The same to change the name itself, also when it is a symbolic link. */
void gfsi_sdk_find(struct gfsi_sdk_task *t, const char *path, gfsi_sdk_next next);

/* As clients see it, in the task's arena; NULL: out of memory. `path` as it is to be. */
Sdk__FileInfo *gfsi_sdk_info(struct gfsi_sdk_task *t, const Goosefs__V1__FileInfo *info,
                             const char *path);

#define GFSI_SDK_SEES  010
#define GFSI_SDK_READS 04
/* Whether the caller may do this. `for_all`: as GetStatusResponse has it. 0, or an error in t->err. */
int gfsi_sdk_check_access(struct gfsi_sdk_task *t, uint32_t for_all, uint32_t wanted);

void gfsi_sdk_on_get_status(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user);
void gfsi_sdk_on_check_access(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                              void *user);
void gfsi_sdk_on_get_mount_table(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                                 void *user);

/* ---- master_list.c ---- */
int gfsi_sdk_list_serve(struct gfs_sdk_master *m, struct gfs_err *err);

/* ---- master_workers.c ---- */

/* Those that serve such clients, as they were a second ago at most. */
struct gfsi_sdk_live {
    atomic_uint refs;
    size_t n;
    uint64_t ids[];
};
int gfsi_sdk_workers_new(struct gfsi_sdk_workers **out);
void gfsi_sdk_workers_free(struct gfsi_sdk_workers *w);
/* NULL: not known yet. Put it back. */
struct gfsi_sdk_live *gfsi_sdk_workers_get(struct gfs_sdk_master *m);
void gfsi_sdk_workers_put(struct gfsi_sdk_live *live); /* NULL is fine */
void gfsi_sdk_on_get_workers(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                             void *user);

/* ---- master_metrics.c ---- */
int gfsi_sdk_metrics_new(struct gfs_sdk_master *m);
void gfsi_sdk_on_metrics(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user);

/* ---- master_change.c, master_remove.c, master_write.c ---- */

/* A directory in which something is made. */
struct gfsi_sdk_dir {
    uint64_t id;
    uint32_t uid; /* who owns what is made there, if the caller has no number */
    uint32_t gid;
};
struct gfsi_sdk_way {
    const char *path; /* of the directory */
    bool whole; /* all that is missing of it is made; else it has to be there, but for `last` */
    bool last;  /* its last part is made */
    uint32_t mode;
    void (*then)(struct gfsi_sdk_task *t); /* `dir` is there */
    struct gfsi_sdk_dir dir;
    bool made; /* it was not there before */

    size_t at;       /* bytes of the path that are looked at, or are there */
    size_t taken_at; /* `at` of the last directory whose name was taken; 0: none */
};
/* `way` belongs to the task's arena. Takes the operation's changes from 100 on. */
void gfsi_sdk_make_way(struct gfsi_sdk_task *t, struct gfsi_sdk_way *way);
/* The directory part and the name of a path; false for "/". */
bool gfsi_sdk_split(struct gfsi_sdk_task *t, const char *path, const char **out_dir,
                    const char **out_name);
uint32_t gfsi_sdk_mode(const Sdk__Mode *mode, uint32_t otherwise);

void gfsi_sdk_on_create_directory(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                                  void *user);
void gfsi_sdk_on_rename(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user);
void gfsi_sdk_on_set_attribute(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                               void *user);
void gfsi_sdk_on_free(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user);
void gfsi_sdk_on_persist(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user);
void gfsi_sdk_on_remove(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user);
void gfsi_sdk_on_create_file(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                             void *user);
void gfsi_sdk_on_complete_file(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                               void *user);
void gfsi_sdk_on_commit_location(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                                 void *user);
void gfsi_sdk_on_remove_blocks(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                               void *user);

/* ---- task.c: tasks that wait for the clock ---- */
int gfsi_sdk_wait_new(struct gfsi_sdk_wait **out, struct gfs_err *err);
void gfsi_sdk_wait_stop(struct gfsi_sdk_wait *w);
void gfsi_sdk_wait_free(struct gfsi_sdk_wait *w);

#endif
