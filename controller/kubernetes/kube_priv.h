/* The parts of the Kubernetes platform.
 *
 * Threads: informers only queue keys. Threads of their own take them (run.c); the
 * queue never gives one key to two of them, so a runtime belongs to the thread that took its key. What
 * several threads use is under `mutex`. */
#ifndef GFSI_CONTROLLER_KUBE_PRIV_H
#define GFSI_CONTROLLER_KUBE_PRIV_H

#include <pthread.h>
#include <stdbool.h>

#include <gfs/client/client.h>
#include <gfs/controller/kubernetes.h>
#include <gfs/controller/operation.h>
#include <gfs/controller/reconcile.h>
#include <gfs/kube/event.h>
#include <gfs/kube/informer.h>
#include <gfs/kube/queue.h>
#include <gfs/rpc/identity.h>

#include "kubernetes/objects/objects.h"
#include "kubernetes/pack.h"

#define GFSI_KUBE_MANAGER   "goosefsruntime-controller"
#define GFSI_KUBE_MANAGER_D "dataset-controller"
#define GFSI_KUBE_FINALIZER "goosefs-runtime-controller-finalizer"

enum gfsi_kube_kind {
    GFSI_KUBE_DATASETS,
    GFSI_KUBE_RUNTIMES,
    GFSI_KUBE_PODS,
    GFSI_KUBE_SERVICES,
    GFSI_KUBE_CONFIGMAPS,
    GFSI_KUBE_STATEFULSETS,
    GFSI_KUBE_REPLICASETS,
    GFSI_KUBE_DAEMONSETS,
    GFSI_KUBE_PLUGINS, /* the node plugin's DaemonSet */
    GFSI_KUBE_BUDGETS,
    GFSI_KUBE_POLICIES,
    GFSI_KUBE_VOLUMES,
    GFSI_KUBE_CLAIMS,
    GFSI_KUBE_SIDECARS, /* users' pods with a sidecar client */
    /* Those from here on may stay unknown: an older role has no right to see them, an older cluster does not have
     * the kind. */
    GFSI_KUBE_NODES,
    GFSI_KUBE_EVENTS, /* mount_failures.h */
    GFSI_KUBE_LOADS,  /* operations from here on */
    GFSI_KUBE_PROCESSES,
    GFSI_KUBE_BACKUPS,
    GFSI_KUBE_JOBS, /* of these */
    GFSI_KUBE_KINDS
};

/* What was written of one object last. */
struct gfsi_kube_applied {
    uint64_t name;    /* hash of "plural/name" */
    uint64_t content; /* hash of what was planned */
    uint64_t version; /* hash of the version it got (apply.c) */
};

/* Calls that read whole origins, of as many runtimes at a time. They take up to an hour; the next ones wait
 * for their turn, and rounds go on. */
#define GFSI_KUBE_LOADERS 8

/* What a user has asked the masters to compare. */
struct gfsi_kube_asked {
    bool begun, ended;
    struct gfs_comparison result; /* the request in it is known from the start */
};

/* A worker's pod that an update replaces, and the node to which its successor has to go (homes.c). */
struct gfsi_kube_return {
    char pod[GFS_KUBE_NAME_MAX + 1];
    char hostname[GFSI_KUBE_LABEL_MAX + 1]; /* "": there is no such pod */
    int64_t until;                          /* monotonic ns; then any node will do */
    char unfit
        [17]; /* a revision of which a successor did not get its node: none is sent there any more */
};

/* The last warning about the pod or set that holds up a role (waits.c). */
struct gfsi_kube_warning {
    uint64_t about; /* hash of the object's uid; 0: nothing holds the role up */
    int64_t due;    /* when to list its events next, monotonic ns */
    char text[GFS_WAITS_MAX];
};

/* Timers of journal_move.c, in monotonic ns. */
struct gfsi_kube_moving {
    int64_t since; /* the journal's node is being drained; 0: it is not */
    int64_t retry_at, evicted_by;
    int failures;
    bool overdue;
};

/* What is kept of a runtime and its data set between rounds, as long as the runtime exists. Small:
 * there may be hundreds. During a round it belongs to the thread that has the key. */
struct gfsi_kube_kept {
    struct gfsi_kube_kept *next; /* mutex */
    char *key;
    char *uid;                      /* of the runtime */
    struct gfsi_kube_packed ds, rs; /* empty: no round has ended yet */
    struct gfsi_kube_applied *applied;
    size_t n_applied;
    struct gfs_rpc_identity *identity; /* towards the masters; mutex */
    int64_t certified_at;              /* when its certificates were written last, monotonic ns */
    int64_t renew_at;                  /* gfsi_kube_tls_keep_fresh */
    int next_secret;                   /* the role whose Secret is written next, after a failure */
    bool no_secret;                    /* ... and there is none yet */
    struct gfs_client *masters;        /* NULL: opened when it is needed; mutex */
    int refused, told; /* the number of masters that was refused, and told by an event; 0: none */
    int64_t cleaning_since;        /* monotonic ns; 0: not yet */
    int looked_for;                /* of the things that a deletion looks for at last (runtime.c) */
    char *addresses;               /* of the masters; mutex */
    bool loaded;                   /* the origin was walked in this process' life; mutex */
    struct gfsi_kube_asked *asked; /* NULL: for nothing; mutex */
    bool was_refused;              /* the last round was, see gfsi_kube_refuse */
    bool saved; /* the round has asked the masters, and no worker had written files alone */
    size_t ready_workers; /* in the last round */
    bool writes;          /* ... pods could write, and what they wrote was wanted */
    uint64_t alone;       /* ... so many files were with one worker alone */
    size_t judged;  /* workers that the round before saw, if too many and none was leaving; or 0 */
    size_t surplus; /* workers after the next step, while there are too many; or 0 */
    bool stay_told; /* an event says that they stay */
    bool given_up;  /* the Dataset had the annotation when it was last seen */
    bool rest_told; /* an event says that the deletion waits, while there is no Dataset */
    char home[17];  /* gfs_plan.home of the next round */
    size_t elsewhere; /* ... and how many nodes but that one have a worker */
    struct gfsi_kube_return back;
    int64_t all_back_by; /* restart.c: from then on any node will do, monotonic ns; 0: not set */
    struct gfsi_kube_moving moving;
    bool master_may_leave; /* a single one may be evicted: node_loss.c */
    bool volume_chosen;    /* gfsi_kube_choose_volume; mutex */
    bool volume_taken;     /* see gfs_volume_name; mutex */

    int64_t users_asked_at; /* for pods in the way of the deletion, monotonic ns; 0: never */
    int64_t placed_at;      /* gfsi_kube_place_clients; 0: never */
    bool clients_stay;      /* ... on all nodes */
    bool placed_blind;      /* ... before the nodes were listed */
    int64_t alone_since;    /* a round found no Dataset, monotonic ns; 0: none did */

    struct gfsi_kube_warning warnings[GFS_ROLES];

    bool has_writable_mount; /* in a read-only data set, when last listed; in status.applied too */

    bool restricted, level_read; /* restricted.h */

    char default_replicas[4]; /* defaults.c: "MASTERS,WORKERS"; "": none were chosen */

    char *bounds;       /* quotas.c; as JSON, NULL: not read yet */
    int64_t bounds_due; /* when to read them again, monotonic ns */

    char *nodes_left; /* cleanup.c: status.nodes as a deletion has written it last; or NULL */

    /* last_word.c */
    char client_label[GFS_LABEL_KEY_MAX];  /* of nodes that mount it, if it can be written; mutex */
    char sidecar_label[GFS_LABEL_KEY_MAX]; /* the same of pods with a sidecar for it */
    bool unused;                           /* mutex */
    struct gfs_unsaved last_answer;        /* that was `known` */
};

/* The argument of an informer's handler. */
struct gfsi_kube_source {
    struct gfsi_kube *kube;
    enum gfsi_kube_kind kind;
};

struct gfsi_kube {
    struct gfs_kubernetes_opts opts;
    struct gfs_kube_client *client;
    struct gfs_kube_recorder *recorder;
    struct gfs_kube_informer *informers[GFSI_KUBE_KINDS];
    struct gfsi_kube_source sources[GFSI_KUBE_KINDS];
    struct gfs_kube_queue *datasets, *runtimes, *loads, *nodes, *operations, *webhook, *refusals,
        *mount_failures;
    int64_t started; /* to work, monotonic ns */
    pthread_mutex_t mutex;
    pthread_mutex_t beginning; /* held while a Job is created: jobs.c */
    struct gfsi_kube_kept *kept;
    size_t n_open; /* connections to masters kept between rounds; mutex */
    struct gfs_client *loading[GFSI_KUBE_LOADERS]; /* calls under way; mutex */
    int64_t plugin_settles_at;                     /* plugin.c, monotonic ns; mutex */
    bool stopping;                                 /* mutex */
};

/* One round for one runtime and the data set of its name. */
struct gfsi_kube_round {
    struct gfsi_kube *k;
    const char *key;
    char ns[GFS_KUBE_NAME_MAX + 1];
    char name[GFS_KUBE_NAME_MAX + 1];
    json_t *runtime, *dataset; /* as the API server has them; NULL: it has none */
    json_t *nodes;             /* where its pods were, {"node": "letters"}; cleanup.h */
    json_t *operations;        /* that run on it, {"DataLoad": "a,b"} */
    json_t *references;        /* gfsi_kube_references; since gfsi_kube_round_open */
    struct gfs_err *err;
    /* Since gfsi_kube_round_open: */
    struct gfsi_kube_kept *kept;
    bool fresh;     /* the first round of the runtime in this process */
    bool was_saved; /* kept->saved of the round before */
    struct gfs_dataset_status ds;
    struct gfs_runtime_status rs;
    struct gfs_client *masters;
    /* Since gfsi_kube_plan: */
    struct gfs_object *dataset_object, *runtime_object;
    struct gfs_plan *plan;
    json_t *bounds;                     /* gfsi_kube_place.bounds */
    json_t *disk;                       /* the path of the default disk; NULL: the plan has none */
    json_t *directories;                /* gfsi_kube_objects.directories */
    char *applied;                      /* applied.c; NULL: nothing in this round */
    char workers[17];                   /* revision of the workers' template */
    char leader[GFS_KUBE_NAME_MAX + 1]; /* pod of the leading master; "": none answered */
    size_t live_workers;                /* that the masters count on */
    bool unmounted;       /* the status may forget the mounts that the spec has no more */
    bool unsettled;       /* the next round has something to do */
    bool held;            /* its sets stay as they are: upgrade.h */
    bool restarts;        /* it has pods that are replaced together: restart.h */
    char return_mark[32]; /* the plan borrows it */
    struct gfs_upgrade upgrade;
};

/* One round for a key ("ns/name"). Negative: again after the key's back-off; else again after so
 * many ns, 0: when something changes. */
int64_t gfsi_kube_reconcile_runtime(struct gfsi_kube *k, const char *key, struct gfs_err *err);
int64_t gfsi_kube_reconcile_dataset(struct gfsi_kube *k, const char *key, struct gfs_err *err);
/* The key is a node's name. nodes.c */
int64_t gfsi_kube_reconcile_node(struct gfsi_kube *k, const char *key, struct gfs_err *err);
/* The key is anything. webhook.c */
int64_t gfsi_kube_certify_webhook(struct gfsi_kube *k, const char *key, struct gfs_err *err);
/* The key is "dataloads/NS/NAME", and so on. operations.c */
int64_t gfsi_kube_reconcile_operation(struct gfsi_kube *k, const char *key, struct gfs_err *err);
/* Takes the label that lets the runtime's clients start off every node. */
int64_t gfsi_kube_unmark_nodes(struct gfsi_kube_round *r);

/* ---- beside.c: Fluid's own controllers in the same cluster ---- */
bool gfsi_kube_is_beside(const struct gfsi_kube *k);
/* Whether the Dataset (NULL: none) is bound to another kind of runtime than a GooseFSRuntime. Pure. */
bool gfsi_kube_is_taken(const json_t *dataset);
/* Whether the Dataset (NULL: none) is one to look after. */
bool gfsi_kube_is_ours(struct gfsi_kube *k, const json_t *dataset);
/* Which one dataset-controller puts on Datasets. */
const char *gfsi_kube_dataset_finalizer(const struct gfsi_kube *k);
/* A round of a runtime whose Dataset is taken. */
int64_t gfsi_kube_give_way(struct gfsi_kube_round *r);

/* ---- watch.c ---- */
/* The copy of the objects of that kind. */
struct gfs_kube_informer *gfsi_kube_informer(const struct gfsi_kube *k,
                                             const struct gfs_kube_resource *resource);
/* Starts the informers. */
int gfsi_kube_watch(struct gfsi_kube *k, struct gfs_err *err);
/* Waits for their first lists. GFS_ECANCELLED: stopped meanwhile. */
int gfsi_kube_await_lists(struct gfsi_kube *k, struct gfs_err *err);

/* ---- cleanup.c ---- */
/* Adds the nodes its pods are on to those of its status, in r->nodes; the next status has them. */
int gfsi_kube_note_nodes(struct gfsi_kube_round *r);
/* Ends the runtime's pods and removes what they left: 0 when that is done (or was given up), else
 * when to come back, ns. */
int64_t gfsi_kube_cleanup(struct gfsi_kube_round *r);

/* Deletes the pods that cleaned nodes. */
int64_t gfsi_kube_delete_cleaners(struct gfsi_kube_round *r);
/* Deletes them and claims of journals whose runtime is gone: made while it was being deleted, before our
 * copy had them. */
int64_t gfsi_kube_delete_orphans(struct gfsi_kube_round *r);

/* ---- bind.c ---- */
/* Whether the volume is for another claim than this one, or the claim was bound to another volume
 * of that name. Pure; NULL: there is none. */
bool gfsi_kube_misbound(const json_t *volume, const json_t *claim);
/* Gives the data set's volume to the claim there is. */
int gfsi_kube_rebind(struct gfsi_kube_round *r);

/* ---- observe.c ---- */
/* What there is; and where a template has changed, one pod is replaced (rollout.h). */
int gfsi_kube_observe(struct gfsi_kube_round *r, struct gfs_observation *seen);
/* The objects of a kind that are the runtime's: their label `release` is its name. Those without a
 * namespace may be of another namespace's runtime: `each` checks. Under the informer's lock. */
void gfsi_kube_each_own(const struct gfsi_kube_round *r, enum gfsi_kube_kind kind,
                        bool (*each)(void *arg, json_t *object), void *arg);
/* The role in the label of an object, -1 when it is none of a runtime. */
int gfsi_kube_role(const json_t *object);
/* Whether this condition of a pod is True. */
bool gfsi_kube_pod_is(const json_t *pod, const char *condition);
/* Of any object's status. NULL: it has none of that type. */
const json_t *gfsi_kube_find_condition(const json_t *object, const char *type);
bool gfsi_kube_is_ready(const json_t *pod);
/* Ready, and not being deleted. */
bool gfsi_kube_is_serving(const json_t *pod);
/* The runtime's object NAME-SUFFIX of this kind, a new reference; NULL when it is not there. */
json_t *gfsi_kube_own_named(const struct gfsi_kube_round *r, enum gfsi_kube_kind kind,
                            const char *suffix);
/* NAME-ROLE of the runtime, a new reference; NULL when it is not there. */
json_t *gfsi_kube_own_set(const struct gfsi_kube_round *r, enum gfs_role role);
/* The clients' set in the controller's namespace, or else in the runtime's; the same. */
json_t *gfsi_kube_clients_set(const struct gfsi_kube_round *r, bool in_system);

/* ---- delete.c ---- */
int64_t gfsi_kube_delete_runtime(struct gfsi_kube_round *r);

/* ---- users.c ---- */
/* Pods that use a data set's claim. */
struct gfsi_kube_users {
    size_t n;
    char ns[GFS_KUBE_NAME_MAX + 1]; /* of the claim and the pods */
    char claim[GFS_KUBE_NAME_MAX + 1];
    char first[GFS_KUBE_NAME_MAX + 1];
    char process[GFS_KUBE_NAME_MAX + 1]; /* the DataProcess that has made `first`; "": none */
};
/* Asks the API server. `object`: the Dataset or its runtime. */
int gfsi_kube_find_users(struct gfsi_kube *k, const json_t *object, struct gfsi_kube_users *out,
                         struct gfs_err *err);
/* 1 when pods use the data set, also by a Dataset that refers to it, and `object` is to be deleted: an event there names
 * one. 0: none does. */
int gfsi_kube_tell_users(struct gfsi_kube *k, const json_t *object, const char *reason,
                         struct gfs_err *err);
/* The same of pods that use it by a Dataset that refers to it, and by none of its own. */
int gfsi_kube_tell_referring(struct gfsi_kube *k, const json_t *object, const char *reason,
                             struct gfs_err *err);
/* The same while a runtime waits for its claim to go. */
void gfsi_kube_explain_claim(struct gfsi_kube_round *r, const json_t *claim);
/* On which nodes pods NAME-fuse are, where spec.fuse.global alone does not decide: plan->fuse_global. */
void gfsi_kube_place_clients(struct gfsi_kube_round *r);

/* ---- alone.c ---- */
#define GFSI_KUBE_ALONE_NS (30 * GFS_NS_PER_S) /* between looks for a name that is similar */
/* What to do about an object of that kind which does not exist, and whose partner does. */
void gfsi_kube_explain_alone(struct gfsi_kube *k, enum gfsi_kube_kind missing, const char *ns,
                             const char *name, char out[GFS_ERR_TEXT_MAX]);
/* A round of a runtime without a Dataset. */
int64_t gfsi_kube_await_dataset(struct gfsi_kube_round *r);

/* ---- waits.c ---- */
/* What the status of a pod says about why it does not run; "" when it says nothing. Pure. */
void gfsi_kube_pod_waits(const json_t *pod, char out[GFS_WAITS_MAX]);
/* Whether the pod has found that its image is of another protocol level; `out` then has its words. Pure. */
bool gfsi_kube_level_refusal(const json_t *pod, char out[GFS_WAITS_MAX]);
/* The last warning among the events of an object, "" when there is none. An older role may have no right to see events: an
 * error, and `out` stays as it is. */
int gfsi_kube_last_warning(struct gfsi_kube *k, const char *ns, const char *name, const char *uid,
                           char out[GFS_WAITS_MAX]);
/* Sets seen->waits for each role with a pod that does not start or cannot be created. */
void gfsi_kube_explain_waits(struct gfsi_kube_round *r, struct gfs_observation *seen);

/* ---- round.c ---- */
int gfsi_kube_round_open(struct gfsi_kube_round *r);
/* Keeps what the next round needs and frees the rest. */
void gfsi_kube_round_close(struct gfsi_kube_round *r);
void gfsi_kube_forget(struct gfsi_kube *k, const char *key);
/* NULL: nothing is kept. Under the mutex, as long as it is held. */
struct gfsi_kube_kept *gfsi_kube_find_kept(struct gfsi_kube *k, const char *key);
bool gfsi_kube_loaded(struct gfsi_kube *k, const char *key);
void gfsi_kube_set_loaded(struct gfsi_kube *k, const char *key);
/* A client of the runtime's masters for a call beside its rounds; NULL: none is known. */
struct gfs_client *gfsi_kube_masters_client(struct gfsi_kube *k, const char *key);
/* Reads both objects, plans, and connects to the masters. GFS_EINVAL: the user's mistake, in err. */
int gfsi_kube_plan(struct gfsi_kube_round *r);
/* To the masters at `addresses` (taken; NULL: out of memory). */
int gfsi_kube_connect(struct gfsi_kube_round *r, char *addresses);
struct gfsi_kube_place gfsi_kube_place_of(const struct gfsi_kube *k);
/* The same, with what is known of the runtime's namespace. */
struct gfsi_kube_place gfsi_kube_place_in(const struct gfsi_kube_round *r);

/* ---- names.c ---- */
/* GFS_EEXIST when the data set's claim is not the runtime's. It is made last, and looked for at once. */
int gfsi_kube_check_claim(struct gfsi_kube_round *r);
/* The data set's volume in our copy, whatever its name; a new reference. */
json_t *gfsi_kube_own_volume(const struct gfsi_kube_round *r);
/* Decides how the volume is called, once: kept->volume_taken. */
int gfsi_kube_choose_volume(struct gfsi_kube_round *r);
/* gfs_facts.short_masters */
bool gfsi_kube_has_short_masters(struct gfsi_kube_round *r);

/* Who the controller is to the runtime's masters from now on (taken; NULL: plain text). */
void gfsi_kube_identify(struct gfsi_kube_round *r, struct gfs_rpc_identity *identity);

/* ---- once.c ---- */
/* Chooses the node whose pods get a ReadWriteOnce volume, and names the pods that wait; "": none does. */
int gfsi_kube_once(struct gfsi_kube_round *r, char waits[GFS_WAITS_MAX]);

/* ---- unsaved.c ---- */
#define GFSI_KUBE_SAVE_NS (2 * GFS_NS_PER_S) /* between looks at what the origins lack */
/* Whether it has the annotation GFS_ANNOTATION_FORGET. */
bool gfsi_kube_is_given_up(const json_t *object);
/* Whether workers may have dirty files. `goosefs fs mount` adds writable origins to any data set. */
bool gfsi_kube_takes_writes(const struct gfsi_kube_round *r);
/* Whether a Dataset may go: nobody has written, its origins have everything, or its user gives it up. Pure. */
bool gfsi_kube_is_saved(const json_t *dataset);
/* While a worker has written files alone, the plan keeps all workers there are. Else one leaves at a time: two could
 * have the only copies of a file. */
void gfsi_kube_keep_workers(struct gfsi_kube_round *r);
/* For a round that is refused: pods go on writing, and the controller does not sample dirty files. */
int gfsi_kube_close_budget(struct gfsi_kube_round *r);
/* Sets the label GFSI_KUBE_UNSAVED, by which an admission policy refuses the deletion of the namespace. At the end of any round. */
int gfsi_kube_label_unsaved(struct gfsi_kube_round *r);
/* GFS_EPERM while the plan would take a cache directory away from under dirty files. */
int gfsi_kube_check_caches(struct gfsi_kube_round *r);
/* How many workers the set gets that was `asked` for so many and has `there`. Pure. */
size_t gfsi_kube_next_workers(size_t wanted, size_t asked, size_t there, bool saved);
/* The condition of a Dataset that is being deleted, and once an event. */
void gfsi_kube_tell_unsaved(struct gfsi_kube_round *r, const struct gfs_unsaved *unsaved);
/* For a Dataset that is deleted while it or its runtime is refused: 0, or when to come back, ns. */
int64_t gfsi_kube_leave(struct gfsi_kube_round *r);
/* Completes the masters' answer: a new leader knows nothing of the orphans on a worker that has not reported yet. */
void gfsi_kube_check_reports(struct gfs_unsaved *unsaved, size_t ready_workers);
/* Whether a runtime that is being deleted has to be upgraded first, because only its masters can tell what is unsaved. */
bool gfsi_kube_upgrades_first(const struct gfsi_kube_round *r);
/* Before a runtime is deleted: 0, or when to come back, ns. */
int64_t gfsi_kube_await_saved(struct gfsi_kube_round *r);

/* ---- reference.c ---- */
/* A round for a Dataset without a GooseFSRuntime, or for none. */
int64_t gfsi_kube_refer(struct gfsi_kube_round *r);
/* Removes the volume of a Dataset that was one and has a cache of its own now. 0, or when to come back, ns. */
int64_t gfsi_kube_end_reference(struct gfsi_kube_round *r);
/* Before a runtime is deleted: pods of other namespaces may read its mounts. The same. */
int64_t gfsi_kube_await_referring(struct gfsi_kube_round *r);
/* The Datasets that refer to this one and are Bound, as ["NS/NAME"]: a new array. */
json_t *gfsi_kube_references(struct gfsi_kube *k, const char *ns, const char *name);
/* Whether there are any and `object`, the Dataset or its runtime, is to be deleted: an event there names one. */
bool gfsi_kube_tell_references(struct gfsi_kube *k, const json_t *object, const char *reason);
/* Has the Dataset looked at that a changed one refers to, or did. On an informer's thread. */
void gfsi_kube_reference_changed(struct gfsi_kube *k, const json_t *before, const json_t *now);
/* The same of the first Dataset that refers to this one and whose claim is used. */
int gfsi_kube_find_referring_users(struct gfsi_kube *k, const char *ns, const char *name,
                                   struct gfsi_kube_users *out, struct gfs_err *err);

/* ---- last_word.c ---- */
/* False until the nodes have been listed once. */
bool gfsi_kube_knows_nodes(const struct gfsi_kube_round *r);
bool gfsi_kube_has_sidecars(const struct gfsi_kube_round *r);
/* Whether a node or a sidecar has the data set mounted, as far as we know, or GooseFS's own clients are let in. */
bool gfsi_kube_may_have_clients(const struct gfsi_kube_round *r);
/* False under a clean policy that leaves a node's label when its last pod has gone: a wait for that label would never end. */
bool gfsi_kube_labels_show_use(const struct gfsi_kube_round *r);
/* Whether a node or a sidecar has it mounted, without node labels that do not show use. */
bool gfsi_kube_is_in_use(const struct gfsi_kube_round *r);
/* Keeps what the masters have said; `had_clients`: gfsi_kube_may_have_clients, before they were asked. */
void gfsi_kube_note_word(struct gfsi_kube_round *r, const struct gfs_unsaved *unsaved,
                         bool had_clients);
/* Whether the masters have said that the origins have everything, and no client could write since. */
bool gfsi_kube_is_unused(struct gfsi_kube_round *r);
/* The labels of a node have changed, or a pod with a sidecar. Either object may be NULL. */
void gfsi_kube_note_mounts(struct gfsi_kube *k, enum gfsi_kube_kind kind, const json_t *before,
                           const json_t *now);
/* Whether the runtime is being deleted and has neither masters nor what makes them. */
bool gfsi_kube_masters_gone(struct gfsi_kube_round *r);
/* What is known of the origins then. */
void gfsi_kube_last_word(struct gfsi_kube_round *r, struct gfs_unsaved *out);

/* ---- zones.c ---- */
/* Sends the masters the zone of each worker's node. The next round repeats a failed call. */
void gfsi_kube_tell_zones(struct gfsi_kube_round *r);

/* ---- homes.c ---- */
/* Labels the nodes of workers. Finds one that has files which nobody else has, and no worker: the next round has one
 * start there. */
int gfsi_kube_find_homes(struct gfsi_kube_round *r, struct gfs_observation *seen);
/* Before `name` is replaced. True: it may be deleted now. The successor of a worker goes to its node, if that is possible. */
bool gfsi_kube_prepare_return(struct gfsi_kube_round *r, const char *name);
/* Whether the worker `name` has to be replaced although it has sole copies: write-back fails, it lacks a Secret or claim that the
 * Dataset has got since, and its successor can come to its node. */
bool gfsi_kube_needs_new_volumes(const struct gfsi_kube_round *r,
                                 const struct gfs_observation *seen, const char *name);
/* Notices that the successor has got a node, or has waited for too long. */
void gfsi_kube_end_return(struct gfsi_kube_round *r);

/* ---- tls.c ---- */
/* Where the runtime's processes find their certificates, unless the user says otherwise. "": it was
 * made without. */
const char *gfsi_kube_tls_dir(const struct gfsi_kube_round *r);
/* Issues what is due, and writes the Secrets of the pods. Without a plan, too: that of an object which is
 * not valid any more, while its pods go on. */
int gfsi_kube_tls_provide(struct gfsi_kube_round *r);
/* The same once an hour, for pods that go on while the runtime waits for its deletion or lacks its Dataset. Logs a failure. */
void gfsi_kube_tls_keep_fresh(struct gfsi_kube_round *r);
int64_t gfsi_kube_tls_remove(struct gfsi_kube_round *r);

/* ---- apply.c ---- */
/* A new reference from the copy, NULL when it is not there. */
json_t *gfsi_kube_get(struct gfsi_kube *k, enum gfsi_kube_kind kind, const char *ns,
                      const char *name);
/* Writes what is missing, differs from the plan or was changed by others. GFS_EEXIST: an object of that
 * name is not the runtime's. It stays as it is; the text tells the user what to do. */
int gfsi_kube_apply_all(struct gfsi_kube_round *r, struct gfsi_kube_objects *objects);
/* Creates an object (NULL: out of memory) unless one has its name. */
int gfsi_kube_create(struct gfsi_kube_round *r, const struct gfs_kube_resource *resource,
                     json_t *object);
/* That error. */
int gfsi_kube_refuse(struct gfsi_kube_round *r, const struct gfs_kube_resource *resource,
                     const char *name);
/* Merges `patch` (taken) into the object. */
int gfsi_kube_patch(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                    const json_t *object, json_t *patch, struct gfs_err *err);
/* Adds or removes a finalizer; nothing to do is success. */
int gfsi_kube_finalizer(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                        const json_t *object, const char *finalizer, bool present,
                        struct gfs_err *err);
/* This very object: not one that has got its name since. NULL, or deleted already: success. */
int gfsi_kube_delete(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                     const json_t *object, struct gfs_err *err);
/* After a look at the API server, and only if it is the runtime's. */
int gfsi_kube_delete_own(struct gfsi_kube_round *r, const struct gfs_kube_resource *resource,
                         const char *name);
void gfsi_kube_event(struct gfsi_kube *k, const json_t *object, bool warning, const char *reason,
                     const char *message);

/* ---- operations.c ---- */
/* Sets r->operations. */
int gfsi_kube_note_operations(struct gfsi_kube_round *r);
/* Has those looked at that wait, and name a Dataset or an operation of this name. On an informer's thread. */
void gfsi_kube_wake_operations(struct gfsi_kube *k, const char *ns, const char *name);
/* Has an operation looked at, those that wait for it, and the data set when it begins or ends. On an informer's
 * thread. */
void gfsi_kube_operation_changed(struct gfsi_kube *k, enum gfsi_kube_kind kind,
                                 const json_t *before, const json_t *now);

/* Has the operation looked at that the Job belongs to. jobs.c */
void gfsi_kube_job_changed(struct gfsi_kube *k, const json_t *job);

/* ---- operation_status.c: pure ---- */
json_t *gfsi_kube_operation_status(const struct gfs_operation_status *status);
void gfsi_kube_operation_restore(const json_t *operation, struct gfs_operation_status *out);

/* ---- status.c: pure ---- */
/* "2026-01-31T12:00:00Z" in milliseconds; 0: it is no time. */
int64_t gfsi_kube_time(const char *text);
/* The time of the last change is also in the member `second`. */
json_t *gfsi_kube_conditions(const struct gfs_conditions *conditions, const char *second);
void gfsi_kube_restore_conditions(const json_t *status, struct gfs_conditions *out);
json_t *gfsi_kube_dataset_status(const struct gfsi_kube_round *r);
json_t *gfsi_kube_runtime_status(const struct gfsi_kube_round *r);
/* What a former instance of the controller wrote into both objects. */
void gfsi_kube_status_restore(struct gfsi_kube_round *r);
/* Writes `status` (taken) as the subresource unless the object has it already. */
int gfsi_kube_status_write(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                           const json_t *object, json_t *status, struct gfs_err *err);
/* The same for a status that follows from the former one: GFS_EABORTED when `object` is not the latest. */
int gfsi_kube_status_follow(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                            const json_t *object, json_t *status, struct gfs_err *err);

/* ---- masters.c: calls to the masters; they block for a bounded time ---- */
void gfsi_kube_masters_observe(struct gfsi_kube_round *r, struct gfs_observation *seen);
/* Adds the ids of live workers to `ids`, by pod, and if they are wanted the numbers of files that a worker has alone
 * to `alone`, by id. False: the masters do not answer. */
bool gfsi_kube_masters_holders(struct gfsi_kube_round *r, bool wanted, json_t *ids, json_t *alone);
/* GFS_EPERM while an edit would take a mount's Secret or claim away from the write-back that needs it. */
int gfsi_kube_masters_check_mounts(struct gfsi_kube_round *r);
/* Unmounts origins that the status of the data set has and its spec has no more. */
int gfsi_kube_masters_unmount_former(struct gfsi_kube_round *r);
/* Leadership to the best follower. */
int gfsi_kube_masters_hand_over(struct gfsi_kube_round *r);
void gfsi_kube_load(struct gfsi_kube *k, const char *key); /* on a loader's thread */
/* Has a loader compare everything with the origins, unless it does already. */
int gfsi_kube_compare(struct gfsi_kube_round *r, const char *request);
/* The outcome, when there is one. */
void gfsi_kube_compared(struct gfsi_kube *k, const char *key, struct gfs_comparison *out);

#endif
