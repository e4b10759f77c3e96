/* Cleanup of a deleted runtime: its pods, journals, and what they left on nodes. objects/cleanup.h */
#include "kubernetes/objects/cleanup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/journals.h"
#include "kubernetes/applied.h"
#include "kubernetes/defaults.h"
#include "kubernetes/objects/journal.h"
#include "kubernetes/restricted.h"

#define POLL_NS     GFS_NS_PER_S
#define SPARE_NS    (30 * GFS_NS_PER_S) /* for pods to go and others to start */
#define PER_NODE_NS (1 * GFS_NS_PER_S)  /* on top, for what does not go at once */
#define AT_ONCE     64                  /* nodes being cleaned at the same time */

/* ---- while the runtime lives: where its pods have been ---- */

static bool note_pod(void *arg, json_t *pod)
{
    const struct gfsi_kube_round *r = arg;
    const char *node = gfs_kube_text(pod, "spec", "nodeName", NULL);
    int role = gfsi_kube_role(pod);
    char letter = role >= 0 ? gfsi_kube_leaves(r->runtime, (enum gfs_role)role) : (char)0;

    if (node[0] != '\0' && letter != 0) {
        gfsi_kube_nodes_add(r->nodes, node, letter);
    }

    return true;
}

static bool node_gone(struct gfsi_kube *k, const char *node)
{
    json_auto_t *found = gfsi_kube_get(k, GFSI_KUBE_NODES, "", node);

    return found == NULL &&
           gfs_kube_informer_wait_synced(k->informers[GFSI_KUBE_NODES], gfs_clock_mono());
}

/* A journal is where its volume is, also before and after its master's pod. */
static void note_journals(const struct gfsi_kube_round *r)
{
    json_auto_t *volumes = gfsi_kube_journals(r);
    json_t *volume = NULL;
    size_t i = 0;

    json_array_foreach(volumes, i, volume)
    {
        const char *node = gfsi_kube_annotation(volume, GFSI_KUBE_JOURNAL_NODE);

        if (node[0] != '\0' && !node_gone(r->k, node)) {
            gfsi_kube_nodes_add(r->nodes, node, 'm');
        }
    }
}

/* Our copy of the status may still have a node that was cleaned. A second cleaner's volumes would make its directories again. */
static const char *recorded_nodes(const struct gfsi_kube_round *r)
{
    return r->kept->nodes_left != NULL ? r->kept->nodes_left
                                       : gfs_kube_text(r->runtime, "status", "nodes", NULL);
}

int gfsi_kube_note_nodes(struct gfsi_kube_round *r)
{
    r->nodes = gfsi_kube_nodes_parse(recorded_nodes(r));
    gfsi_kube_each_own(r, GFSI_KUBE_PODS, note_pod, r);
    note_journals(r);
    return r->nodes != NULL ? 0 : gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
}

/* ---- when it is deleted ---- */

/* As far as the runtime's status does not have them yet. */
static int write_nodes(struct gfsi_kube_round *r)
{
    char *text gfs_auto_free = gfsi_kube_nodes_print(r->nodes);

    if (text == NULL) {
        gfs_warn("kubernetes", "too many nodes to remember", "runtime=%s", r->key);
        return 0;
    }
    if (strcmp(text, recorded_nodes(r)) == 0) {
        return 0;
    }

    json_auto_t *patch = json_pack("{s:{s:o}}", "status", "nodes",
                                   text[0] != '\0' ? json_string(text) : json_null());
    const int rc = gfs_kube_merge_patch(r->k->client, &gfs_kube_goosefsruntimes, r->ns, r->name,
                                        "status", patch, NULL, r->err);

    if (rc == 0) {
        free(r->kept->nodes_left);
        r->kept->nodes_left = GFS_TAKE_PTR(text);
    }
    return rc;
}

/* Readers before what they read from. */
static int delete_sets(struct gfsi_kube_round *r)
{
    static const struct gfs_kube_resource *const kinds[GFS_ROLES] = {
        &gfs_kube_statefulsets, &gfs_kube_replicasets, &gfs_kube_daemonsets};
    int rc = 0;

    for (int role = GFS_ROLES - 1; rc == 0 && role >= 0; role--) {
        json_auto_t *set = gfsi_kube_own_set(r, (enum gfs_role)role);

        rc = gfsi_kube_delete(r->k, kinds[role], set, r->err);
    }

    return rc;
}

/* Claims of a StatefulSet outlive it. With `runtime_gone` the API server is asked first whether the
 * runtime really is: these claims are the only copy of the log, and our copy may be behind. */
static int delete_journals(struct gfsi_kube_round *r, bool runtime_gone)
{
    int rc = 0;

    for (int i = 0; rc == 0 && i < GFS_MASTERS_MAX; i++) {
        json_auto_t *claim = gfsi_kube_journal_claim(r, i);
        json_auto_t *runtime = NULL;

        if (claim == NULL || gfsi_kube_deleting(claim)) {
            continue;
        }
        if (runtime_gone && (rc = gfs_kube_get(r->k->client, &gfs_kube_goosefsruntimes, r->ns,
                                               r->name, &runtime, r->err)) != GFS_ENOENT) {
            return rc;
        }

        runtime_gone = false;
        rc = gfsi_kube_delete(r->k, &gfs_kube_persistentvolumeclaims, claim, r->err);
    }

    return rc;
}

/* ---- the pods that clean ---- */

struct cleaners {
    const char *system_ns;
    const char *ns;
    json_t *pods; /* {"name": pod} */
};

/* Elsewhere such labels are a tenant's. */
static bool find_cleaner(void *arg, json_t *pod)
{
    const struct cleaners *c = arg;

    if (strcmp(gfs_kube_namespace(pod), c->system_ns) == 0 &&
        gfsi_kube_role(pod) != GFS_ROLE_FUSE &&
        strcmp(gfsi_kube_label(pod, GFSI_KUBE_TENANT), c->ns) == 0) {
        json_object_set(c->pods, gfs_kube_name(pod), pod);
    }

    return true;
}

/* Those of the runtime, what is left of former ones of its name, and its helpers (objects/helpers.h); a new reference. */
static json_t *cleaners(const struct gfsi_kube_round *r)
{
    struct cleaners c = {.system_ns = r->k->opts.lease_ns, .ns = r->ns, .pods = json_object()};

    gfs_kube_informer_each_with(r->k->informers[GFSI_KUBE_PODS], "release", r->name, find_cleaner,
                                &c);
    return c.pods;
}

static int delete_helpers(struct gfsi_kube_round *r, bool cleaners_too)
{
    json_auto_t *pods = cleaners(r);
    const char *name = NULL;
    json_t *pod = NULL;
    int rc = 0;

    json_object_foreach(pods, name, pod)
    {
        if (rc == 0 &&
            (cleaners_too || strcmp(gfsi_kube_label(pod, "role"), GFSI_KUBE_CLEAN_ROLE) != 0)) {
            rc = gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
        }
    }

    return rc;
}

int64_t gfsi_kube_delete_cleaners(struct gfsi_kube_round *r)
{
    return delete_helpers(r, true);
}

/* Kubernetes does not collect objects of another namespace. Our copy of the runtimes may be behind. */
static int delete_orphaned_clients(struct gfsi_kube_round *r)
{
    json_auto_t *set = gfsi_kube_clients_set(r, true);
    int rc = set != NULL ? gfs_kube_get(r->k->client, &gfs_kube_goosefsruntimes, r->ns, r->name,
                                        NULL, r->err)
                         : 0;

    if (rc != GFS_ENOENT) {
        return rc;
    }

    rc = (int)gfsi_kube_tls_remove(r);
    return rc < 0 ? rc : gfsi_kube_delete_clients(r, true);
}

int64_t gfsi_kube_delete_orphans(struct gfsi_kube_round *r)
{
    int rc = delete_journals(r, true);

    rc = rc < 0 ? rc : delete_orphaned_clients(r);
    return rc < 0 ? rc : gfsi_kube_delete_cleaners(r);
}

/* What still stands in the way of nodes, and the pods that clean them. */
struct left {
    json_t *busy; /* {"node": true}: pods or journals of the runtime are there */
    json_t *cleaners;
};

static bool note_busy(void *arg, json_t *pod)
{
    const struct left *l = arg;
    const char *node = gfs_kube_text(pod, "spec", "nodeName", NULL);

    if (node[0] != '\0' && strcmp(gfsi_kube_label(pod, "role"), GFSI_KUBE_CLEAN_ROLE) != 0) {
        json_object_set_new(l->busy, node, json_true());
    }

    return true;
}

enum step { WAITING, DONE, GAVE_UP };

static int create_pod(struct gfsi_kube_round *r, const char *node, const char *letters)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    json_auto_t *pod = gfsi_kube_cleaner(r->runtime, r->runtime_object, node, letters, &place);

    return gfsi_kube_create(r, &gfs_kube_pods, pod);
}

/* One node: its pod is created, waited for and deleted. Negative errors. */
static int clean_node(struct gfsi_kube_round *r, const struct left *l, const char *node,
                      const char *letters, size_t *running)
{
    json_auto_t *name = gfsi_kube_cleaner_name(r->runtime, node);
    const json_t *pod = json_object_get(l->cleaners, json_string_value(name));
    const char *phase = gfs_kube_text(pod, "status", "phase", NULL);
    int step = node_gone(r->k, node) ? DONE : WAITING;
    int rc = 0;

    if (pod == NULL) {
        if (step == WAITING && json_object_get(l->busy, node) == NULL && *running < AT_ONCE) {
            (*running)++;
            rc = create_pod(r, node, letters);
        }
        return rc < 0 ? rc : step;
    }

    (*running)++;
    if (strcmp(phase, "Succeeded") == 0) {
        step = DONE;
    } else if (strcmp(phase, "Failed") == 0 && step == WAITING &&
               !gfsi_kube_pod_is(pod, "DisruptionTarget")) {
        step =
            GAVE_UP; /* one that was evicted, by a drain, say, has not failed: another one goes on */
    }
    if (step != WAITING || strcmp(phase, "Failed") == 0) {
        rc = gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
    }

    return rc < 0 ? rc : step;
}

/* Something of the runtime stays: an event says where. */
static void report_left(struct gfsi_kube_round *r, const char *why, const json_t *nodes)
{
    char text[1024];
    size_t len = 0;
    const char *node = NULL;
    json_t *value = NULL;

    len = (size_t)snprintf(text, sizeof(text),
                           "files of the runtime (uid %.40s) stay on %zu node(s), %.100s:",
                           gfs_kube_uid(r->runtime), json_object_size(nodes), why);
    json_object_foreach((json_t *)(uintptr_t)nodes, node, value)
    {
        if (len + strlen(node) + 8 > sizeof(text)) {
            break;
        }
        len += (size_t)snprintf(text + len, sizeof(text) - len, " %s", node);
    }
    gfs_warn("kubernetes", "not all files removed", "runtime=%s message=%s", r->key, GFS_Q(text));
    gfsi_kube_event(r->k, r->runtime, true, "ErrorProcessRuntime", text);
}

static int64_t deadline_of(struct gfsi_kube_round *r, size_t nodes)
{
    if (r->kept->cleaning_since == 0) {
        r->kept->cleaning_since = gfs_clock_mono();
    }

    return r->kept->cleaning_since + (int64_t)gfsi_kube_clean_seconds(r->runtime) * GFS_NS_PER_S +
           SPARE_NS + (int64_t)nodes * PER_NODE_NS;
}

/* Takes the cleaned nodes out of r->nodes; those given up are in `failed` then. */
static int clean_nodes(struct gfsi_kube_round *r, json_t *failed)
{
    json_auto_t *volumes = gfsi_kube_journals(r);
    json_auto_t *busy = json_object();
    json_auto_t *pods = cleaners(r);
    struct left l = {.busy = busy, .cleaners = pods};
    const char *node = NULL;
    json_t *value = NULL;
    void *next = NULL;
    size_t running = 0;
    size_t i = 0;

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, note_busy, &l);
    json_array_foreach(volumes, i, value) /* a journal's directory is removed after its volume */
    {
        json_object_set_new(busy, gfsi_kube_annotation(value, GFSI_KUBE_JOURNAL_NODE), json_true());
    }
    json_object_foreach_safe(r->nodes, next, node, value)
    {
        int rc = clean_node(r, &l, node, json_string_value(value), &running);

        if (rc < 0) {
            return rc;
        }
        if (rc == GAVE_UP) {
            json_object_set(failed, node, value);
        }
        if (rc != WAITING) {
            json_object_del(r->nodes, node);
        }
    }

    return 0;
}

static int64_t cleanup_nodes(struct gfsi_kube_round *r)
{
    int64_t deadline = deadline_of(r, json_object_size(r->nodes));
    json_auto_t *failed = json_object();
    int rc = clean_nodes(r, failed);

    if (json_object_size(failed) > 0) {
        report_left(r, "its removal failed", failed);
    }
    if (rc == GFS_EPERM || (json_object_size(r->nodes) > 0 && gfs_clock_mono() > deadline)) {
        report_left(r, rc == GFS_EPERM ? "no pod may be made" : "removing took too long", r->nodes);
        json_object_clear(r->nodes);
        rc = 0;
    }

    int written = write_nodes(r);

    rc = rc < 0 ? rc : written;
    if (rc < 0) {
        return rc;
    }

    return json_object_size(r->nodes) > 0 ? POLL_NS : 0;
}

int64_t gfsi_kube_cleanup(struct gfsi_kube_round *r)
{
    gfsi_kube_applied_restore(r);

    int rc = gfsi_kube_note_nodes(r);

    /* Written down first: with its last pod or volume a node would be forgotten. */
    rc = rc < 0 ? rc : write_nodes(r);
    if (rc == 0) {
        rc = delete_sets(r);
    }
    if (rc == 0) {
        rc = delete_helpers(r, false);
    }
    if (rc == 0) {
        rc = delete_journals(r, false);
    }
    if (rc == 0) {
        rc = gfsi_kube_delete_directory_claims(r);
    }
    if (rc == 0) {
        rc = gfsi_kube_journals_cleanup(r);
    }
    if (rc < 0 || json_object_size(r->nodes) == 0) {
        return rc;
    }

    gfs_object_free(r->runtime_object);
    r->runtime_object = NULL;
    rc = gfs_object_read(r->runtime, &r->runtime_object, r->err);
    if (rc == GFS_EINVAL) {
        report_left(r, "its object is not valid", r->nodes);
        return 0;
    }

    const struct gfsi_kube_place place = gfsi_kube_place_of(r->k);

    if (rc == 0) {
        gfsi_kube_add_default_disk(r, false);
    }
    if (rc == 0 && gfsi_kube_check_paths(r->runtime, r->runtime_object, &place, r->err) < 0) {
        report_left(r, "its directories are not allowed", r->nodes);
        return 0;
    }

    return rc < 0 ? rc : cleanup_nodes(r);
}
