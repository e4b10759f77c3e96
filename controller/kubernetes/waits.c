/* Why pods do not start, in the words of Kubernetes: of their status, of kubelet's events, or of their set's. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/hash.h>
#include <gfs/kube/named.h>

#include "kubernetes/objects/helpers.h"
#include "kubernetes/restricted.h"

#define ASK_NS    (10 * GFS_NS_PER_S) /* between two lists of events about one object */
#define CREATE_NS (2 * GFS_NS_PER_S)  /* for a set to create a missing pod */

struct search {
    enum gfs_role role;
    char name[GFS_KUBE_NAME_MAX + 1];
    char uid[64];
    char text[GFS_WAITS_MAX];
};

static const json_t *not_scheduled(const json_t *pod)
{
    const json_t *scheduled = gfsi_kube_find_condition(pod, "PodScheduled");

    return strcmp(gfs_kube_text(scheduled, "status", NULL), "False") == 0 ? scheduled : NULL;
}

static bool is_in_creation(const json_t *waiting)
{
    const char *reason = gfs_kube_text(waiting, "reason", NULL);

    return strcmp(reason, "ContainerCreating") == 0 || strcmp(reason, "PodInitializing") == 0;
}

/* Of the first container that waits for more than its creation; else of the first that waits. */
static const json_t *waiting(const json_t *pod)
{
    static const char *const lists[] = {"initContainerStatuses", "containerStatuses"};
    const json_t *found = NULL;
    json_t *item = NULL;
    size_t i = 0;

    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        json_array_foreach(gfs_kube_at(pod, "status", lists[l], NULL), i, item)
        {
            const json_t *state = gfs_kube_at(item, "state", "waiting", NULL);

            if (state != NULL && (found == NULL || is_in_creation(found))) {
                found = state;
            }
        }
    }

    return found;
}

static bool is_being_created(const json_t *pod)
{
    return is_in_creation(waiting(pod));
}

static bool was_oom_killed(const json_t *pod)
{
    const json_t *container =
        json_array_get(gfs_kube_at(pod, "status", "containerStatuses", NULL), 0);

    return strcmp(gfs_kube_text(container, "lastState", "terminated", "reason", NULL),
                  "OOMKilled") == 0;
}

bool gfsi_kube_level_refusal(const json_t *pod, char out[GFS_WAITS_MAX])
{
    const json_t *status = json_object_get(pod, "status");
    const json_t *init =
        gfs_kube_named(json_object_get(status, "initContainerStatuses"), GFSI_KUBE_LEVEL_CHECK);
    const json_t *check =
        init != NULL
            ? init
            : gfs_kube_named(json_object_get(status, "containerStatuses"), GFSI_KUBE_LEVEL_CHECK);
    const char *which =
        gfs_kube_at(check, "state", "waiting", NULL) != NULL ? "lastState" : "state";
    const char *said = gfs_kube_text(check, which, "terminated", "message", NULL);

    if (strstr(said, "protocol level") == NULL) {
        return false;
    }

    snprintf(out, GFS_WAITS_MAX, "%.*s", (int)strcspn(said, "\n"), said);
    return true;
}

void gfsi_kube_pod_waits(const json_t *pod, char out[GFS_WAITS_MAX])
{
    const char *message = gfs_kube_text(not_scheduled(pod), "message", NULL);
    const char *reason = gfs_kube_text(waiting(pod), "reason", NULL);
    char refusal[GFS_WAITS_MAX];

    out[0] = '\0';
    if (gfsi_kube_level_refusal(pod, refusal)) {
        snprintf(out, GFS_WAITS_MAX,
                 "%.120s: change or remove spec.goosefsVersion and spec.fuse.image", refusal);
    } else if (message[0] != '\0') {
        snprintf(out, GFS_WAITS_MAX, "%s", message);
    } else if (gfsi_kube_ended(pod)) { /* kubelet has evicted or refused it */
        snprintf(out, GFS_WAITS_MAX, "%s", gfs_kube_text(pod, "status", "message", NULL));
    } else if (strcmp(reason, "CrashLoopBackOff") == 0 && was_oom_killed(pod)) {
        snprintf(out, GFS_WAITS_MAX,
                 "OOMKilled: raise resources.limits.memory in the GooseFSRuntime");
    } else if (strcmp(reason, "CrashLoopBackOff") == 0) { /* its message has the pause only */
        snprintf(out, GFS_WAITS_MAX, "it ends again and again: see kubectl logs --previous");
    } else if (reason[0] != '\0' && !is_being_created(pod)) {
        message = gfs_kube_text(waiting(pod), "message", NULL);
        snprintf(out, GFS_WAITS_MAX, "%s%s%s", reason, message[0] != '\0' ? ": " : "", message);
    }
}

/* Stops at the first pod that says why it waits; one that is being created may have an event. */
static bool look_at_pod(void *arg, json_t *pod)
{
    struct search *s = arg;

    if (gfsi_kube_role(pod) != (int)s->role || gfsi_kube_deleting(pod)) {
        return true;
    }

    gfsi_kube_pod_waits(pod, s->text);
    if (s->text[0] != '\0' || is_being_created(pod)) {
        snprintf(s->name, sizeof(s->name), "%s", gfs_kube_name(pod));
        snprintf(s->uid, sizeof(s->uid), "%s", gfs_kube_uid(pod));
    }
    return s->text[0] == '\0';
}

struct events {
    const char *uid;
    char last[40]; /* a time as text: the greatest is the last */
    char text[GFS_WAITS_MAX];
};

/* "Unable to attach or mount volumes" only says that another event has the cause. */
static int look_at_event(void *arg, json_t *event)
{
    struct events *e = arg;
    const char *at = gfs_kube_text(event, "lastTimestamp", NULL);
    const char *message = gfs_kube_text(event, "message", NULL);

    if (strcmp(gfs_kube_text(event, "type", NULL), "Warning") == 0 &&
        strcmp(gfs_kube_text(event, "involvedObject", "uid", NULL), e->uid) == 0 &&
        strncmp(message, "Unable to attach or mount", 25) != 0 && strcmp(at, e->last) >= 0) {
        snprintf(e->last, sizeof(e->last), "%s", at);
        snprintf(e->text, sizeof(e->text), "%s", message);
    }

    return 0;
}

int gfsi_kube_last_warning(struct gfsi_kube *k, const char *ns, const char *name, const char *uid,
                           char out[GFS_WAITS_MAX])
{
    struct events events = {.uid = uid};
    char fields[GFS_KUBE_NAME_MAX + 32];
    const struct gfs_kube_selector selector = {.ns = ns, .fields = fields};

    snprintf(fields, sizeof(fields), "involvedObject.name=%s", name);

    int rc = gfs_kube_list(k->client, &gfs_kube_events, &selector, look_at_event, &events, NULL, 0,
                           NULL);

    if (rc == 0) {
        snprintf(out, GFS_WAITS_MAX, "%s", events.text);
    }

    return rc;
}

/* The object's last warning, as of at most ASK_NS ago. A new object's events are listed after `delay`. */
static const char *recent_warning(struct gfsi_kube_round *r, enum gfs_role role, const char *name,
                                  const char *uid, int64_t delay)
{
    struct gfsi_kube_warning *w = &r->kept->warnings[role];
    uint64_t about = gfs_hash_text(GFS_HASH_INIT, uid);
    int64_t now = gfs_clock_mono();

    if (w->about != about) {
        *w = (struct gfsi_kube_warning){.about = about, .due = now + delay};
    }
    if (now >= w->due) {
        bool in_system = role == GFS_ROLE_FUSE && r->kept->restricted;

        gfsi_kube_last_warning(r->k, in_system ? r->k->opts.lease_ns : r->ns, name, uid, w->text);
        w->due = now + ASK_NS;
    }

    return w->text;
}

struct neighbour {
    const struct gfsi_kube_round *round;
    bool shared; /* this data set's placement */
    char name[2 * GFS_KUBE_NAME_MAX + 2];
};

static bool look_at_neighbour(void *arg, json_t *pod)
{
    struct neighbour *n = arg;
    const char *ns = gfs_kube_namespace(pod);
    const char *name = gfsi_kube_label(pod, "release");
    bool own = strcmp(ns, n->round->ns) == 0 && strcmp(name, n->round->name) == 0;
    bool alone = strcmp(gfsi_kube_label(pod, "fluid.io/dataset-placement"), "Shared") != 0;

    if (gfsi_kube_role(pod) == GFS_ROLE_WORKER && !own && (alone || !n->shared) &&
        gfs_kube_text(pod, "spec", "nodeName", NULL)[0] != '\0') {
        snprintf(n->name, sizeof(n->name), "%s/%s", ns, name);
    }
    return n->name[0] == '\0';
}

/* The scheduler only says that rules forbid all nodes. */
static void explain_neighbour(struct gfsi_kube_round *r, char text[GFS_WAITS_MAX])
{
    struct neighbour n = {
        .round = r,
        .shared = strcmp(r->dataset_object->dataset->placement, "Shared") == 0,
    };

    if (strstr(text, "anti-affinity") == NULL) {
        return;
    }

    gfs_kube_informer_each_with(r->k->informers[GFSI_KUBE_PODS], "role", "goosefs-worker",
                                look_at_neighbour, &n);
    if (n.name[0] != '\0') {
        snprintf(text, GFS_WAITS_MAX,
                 "data set %.100s has workers on the nodes. To share them, both need "
                 "spec.placement: Shared",
                 n.name);
    }
}

static const char *remedy(const char *refusal)
{
    return strstr(refusal, "must specify") != NULL ? "; set resources in the GooseFSRuntime" : "";
}

/* Admission refuses a pod before it exists, so only its set has the reason. The start of that message names the
 * pod, which is another one with each attempt. */
static void explain_set(struct gfsi_kube_round *r, enum gfs_role role, char out[GFS_WAITS_MAX])
{
    static const char forbidden[] = " is forbidden: ";
    json_auto_t *set = gfsi_kube_own_set(r, role);

    if (set == NULL) {
        return;
    }

    const char *text = recent_warning(r, role, gfs_kube_name(set), gfs_kube_uid(set), CREATE_NS);
    const char *cause = strstr(text, forbidden);

    cause = cause != NULL ? cause + strlen(forbidden) : text;
    if (strstr(cause, "violates PodSecurity") != NULL) {
        gfsi_kube_become_restricted(r);
    }
    if (cause[0] != '\0') {
        const char *hint = remedy(cause);

        snprintf(out, GFS_WAITS_MAX, "a %s pod cannot be created: %.*s%s", gfs_role_name(role),
                 (int)(GFS_WAITS_MAX - 40 - strlen(hint)), cause, hint);
    }
}

static void explain_role(struct gfsi_kube_round *r, enum gfs_role role,
                         struct gfs_observation *seen)
{
    struct search s = {.role = role};
    const char *text = s.text;
    bool missing = role == GFS_ROLE_FUSE ? seen->missing_clients > 0
                                         : seen->current[role] < r->plan->desired[role];

    if (missing) {
        explain_set(r, role, seen->waits[role]);
        return;
    }
    if (seen->ready[role] < seen->current[role]) {
        gfsi_kube_each_own(r, GFSI_KUBE_PODS, look_at_pod, &s);
    }
    if (s.name[0] == '\0') {
        r->kept->warnings[role].about = 0;
    } else if (s.text[0] == '\0') { /* volumes that can't be mounted are in no status */
        text = recent_warning(r, role, s.name, s.uid, 0);
    } else if (role == GFS_ROLE_WORKER) {
        explain_neighbour(r, s.text);
    }
    if (text[0] != '\0') {
        snprintf(seen->waits[role], GFS_WAITS_MAX, "pod %.100s: %.210s", s.name, text);
    }
}

void gfsi_kube_explain_waits(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    for (int role = 0; role < GFS_ROLES; role++) {
        explain_role(r, (enum gfs_role)role, seen);
    }
}
