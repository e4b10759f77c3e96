/* Inside `fluid-controller run --platform=local`. All of it belongs to the main thread. */
#ifndef GFSI_LOCAL_PRIV_H
#define GFSI_LOCAL_PRIV_H

#include <limits.h>
#include <stdio.h>
#include <sys/types.h>

#include <jansson.h>

#include <gfs/controller/local.h>
#include <gfs/controller/reconcile.h>
#include <gfs/rpc/server.h>

#define GFSI_LOCAL_PAIRS_MAX  256
#define GFSI_LOCAL_CALLS_MAX  256
#define GFSI_LOCAL_EVENTS_MAX 1000 /* the oldest is dropped */

/* A path that lives until the end of the block. */
#define GFSI_PATH(...) gfsi_local_format((char[PATH_MAX]){0}, __VA_ARGS__)
char *gfsi_local_format(char *out, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

struct gfsi_local_child {
    pid_t pid;        /* 0: not running */
    int64_t start_at; /* monotonic ns; not to be started before */
};

/* The Dataset and the GooseFSRuntime of one name, and their `goosefs up`. */
struct gfsi_local_pair {
    char ns[64], name[64];
    char key[128];                 /* the name for `goosefs down` */
    struct gfs_object *objects[2]; /* by kind; NULL: not applied */
    struct gfs_plan *plan;         /* NULL until both are there */
    int output[2];                 /* the children write to [1] */
    struct gfsi_local_child up, walk, down;
    int deleting; /* kinds to be deleted, as bits */
    bool readable, walked;
    char message[GFS_ERR_TEXT_MAX]; /* why it is not readable, or was not deleted */
    struct gfs_client *masters;
    struct gfs_dataset_status ds;
    struct gfs_runtime_status rs;
    json_t *pods; /* {NAME: {"pid", "restarts", "startedMs", "ready"}} */
};

struct gfsi_local_call {
    struct gfs_rpc_call *call;
    const ProtobufCMessage *request;
    bool begun;
};

struct gfsi_local {
    char state[PATH_MAX], mount_root[PATH_MAX], kubelet_root[PATH_MAX], bin[PATH_MAX];
    char node[HOST_NAME_MAX + 1];
    int64_t started_ms;
    struct gfsi_local_child plugin;
    struct gfsi_local_pair *pairs[GFSI_LOCAL_PAIRS_MAX]; /* NULL: free */
    json_t *events;
    int inbox[2]; /* a pipe of struct gfsi_local_call, from the server's thread */
    struct gfsi_local_call calls[GFSI_LOCAL_CALLS_MAX]; /* not answered yet */
    size_t n_calls;
};

/* ---- state.c ---- */

/* Locks the state directory, creating or migrating it if need be, and reads its objects. */
int gfsi_local_open(struct gfsi_local *local, int *out_lock, struct gfs_err *err);
char *gfsi_local_object_file(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                             enum gfs_object_kind kind, char out[PATH_MAX]);
struct gfsi_local_pair *gfsi_local_find(struct gfsi_local *local, const char *ns, const char *name);
/* Stores the object and takes it, also on failure. *out_verb: "created", "configured" or "unchanged". */
int gfsi_local_store(struct gfsi_local *local, struct gfs_object *object, bool create_only,
                     const char **out_verb, struct gfs_err *err);
/* Removes the objects in `kinds` (bits) from memory; the pair is freed with its last one. */
void gfsi_local_forget(struct gfsi_local_pair **slot, int kinds);

/* ---- migrate.c ---- */

/* GFS_EBUSY while processes that "fluid-local 1" recorded are running. */
int gfsi_local_check_stopped(const char *state, struct gfs_err *err);
/* Moves journals and caches to where `goosefs up` has them. May be interrupted and repeated. */
int gfsi_local_migrate(struct gfsi_local *local, struct gfs_err *err);

/* ---- children.c ---- */

/* Reads what the children printed, reaps them, and starts those that are due. */
void gfsi_local_supervise(struct gfsi_local *local);
void gfsi_local_kill(struct gfsi_local_child *child, int signal); /* and waits for its end */
void gfsi_local_stop(struct gfsi_local *local);
json_t *gfsi_local_ps(const struct gfsi_local *local); /* `goosefs ps`; NULL: it failed */

/* ---- observe.c ---- */

void gfsi_local_event(struct gfsi_local *local, const char *ns, const char *kind, const char *name,
                      bool warning, const char *reason, const char *message);
/* Brings pods and statuses up to date. Blocks for seconds while masters have no leader. */
void gfsi_local_observe(struct gfsi_local *local);

/* ---- resources.c ---- */

struct gfsi_local_resource {
    const char *name;    /* in messages */
    const char *aliases; /* " pods pod po " */
    const char *columns; /* separated by '|'; "+NAME" only with -o wide */
    bool namespaced;
    /* Appends the items of a pair, or with NULL those of the machine:
     * {"namespace", "name", "ready", "object", "cells"} */
    void (*list)(const struct gfsi_local *local, const struct gfsi_local_pair *pair, json_t *items);
};
const struct gfsi_local_resource *gfsi_local_resource(const char *alias); /* NULL: unknown */
/* Events by age, the others by namespace and name. `ns` NULL: of all; `name` "": all. */
json_t *gfsi_local_list(const struct gfsi_local *local, const struct gfsi_local_resource *resource,
                        const char *ns, const char *name);

/* ---- service.c ---- */

int gfsi_local_listen(struct gfsi_local *local, struct gfs_rpc_server **out, struct gfs_err *err);
/* Answers the calls that can be answered; with `stopping` refuses all. */
void gfsi_local_answer(struct gfsi_local *local, bool stopping);

#endif
