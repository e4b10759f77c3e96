/* What there is of a runtime, and the replacing of pods whose template has changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/kube_priv.h"
#include "kubernetes/objects/objects.h"
#include "kubernetes/objects/restricted.h"
#include "kubernetes/objects/rollout.h"
#include "kubernetes/restart.h"

/* The pods of a role that a rollout looks at. */
struct group {
    struct gfsi_kube_rollout_pod pods[GFS_WORKERS_MAX];
    char names[GFS_WORKERS_MAX][GFS_KUBE_NAME_MAX + 1];
    size_t n;
};

struct count {
    const struct gfsi_kube_round *round;
    struct gfs_observation *seen;
    const char *masters; /* present revision of the StatefulSet; "": its controller is behind */
    struct group group[GFS_ROLE_FUSE];
    char idle[GFS_KUBE_NAME_MAX + 1]; /* a stale worker that no node has taken */
};

struct filter {
    const struct gfsi_kube_round *round;
    bool (*each)(void *arg, json_t *object);
    void *arg;
};

static bool filter(void *arg, json_t *object)
{
    const struct filter *f = arg;
    const char *ns = gfsi_kube_tenant(object, f->round->k->opts.lease_ns);

    if ((ns[0] != '\0' && strcmp(ns, f->round->ns) != 0) ||
        strcmp(gfsi_kube_label(object, "release"), f->round->name) != 0) {
        return true;
    }

    return f->each(f->arg, object);
}

void gfsi_kube_each_own(const struct gfsi_kube_round *r, enum gfsi_kube_kind kind,
                        bool (*each)(void *arg, json_t *object), void *arg)
{
    struct filter f = {.round = r, .each = each, .arg = arg};

    gfs_kube_informer_each_with(r->k->informers[kind], "release", r->name, filter, &f);
}

int gfsi_kube_role(const json_t *object)
{
    const char *label = gfsi_kube_label(object, "role");

    for (int role = 0; role < GFS_ROLES; role++) {
        if (strncmp(label, "goosefs-", 8) == 0 &&
            strcmp(label + 8, gfs_role_name((enum gfs_role)role)) == 0) {
            return role;
        }
    }

    return -1;
}

json_t *gfsi_kube_own_named(const struct gfsi_kube_round *r, enum gfsi_kube_kind kind,
                            const char *suffix)
{
    char name[GFS_KUBE_NAME_MAX + 1];

    snprintf(name, sizeof(name), "%.200s-%s", r->name, suffix);

    json_t *set = gfsi_kube_get(r->k, kind, r->ns, name);

    if (gfsi_kube_is_own(set, r->ns, r->name)) {
        return set;
    }

    json_decref(set);
    return NULL;
}

json_t *gfsi_kube_clients_set(const struct gfsi_kube_round *r, bool in_system)
{
    char name[GFS_KUBE_NAME_MAX + 1];

    gfsi_kube_clients_name(r->ns, r->name, name);
    return in_system ? gfsi_kube_get(r->k, GFSI_KUBE_DAEMONSETS, r->k->opts.lease_ns, name)
                     : gfsi_kube_own_named(r, GFSI_KUBE_DAEMONSETS, gfs_role_name(GFS_ROLE_FUSE));
}

json_t *gfsi_kube_own_set(const struct gfsi_kube_round *r, enum gfs_role role)
{
    static const enum gfsi_kube_kind kinds[] = {GFSI_KUBE_STATEFULSETS, GFSI_KUBE_REPLICASETS};

    if (role == GFS_ROLE_FUSE) {
        return gfsi_kube_clients_set(r, r->kept->restricted);
    }

    json_t *set =
        role == GFS_ROLE_MASTER ? gfsi_kube_own_named(r, kinds[role], GFS_SHORT_MASTER) : NULL;

    return set != NULL ? set : gfsi_kube_own_named(r, kinds[role], gfs_role_name(role));
}

const json_t *gfsi_kube_find_condition(const json_t *object, const char *type)
{
    json_t *item = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(object, "status", "conditions", NULL), i, item)
    {
        if (strcmp(gfs_kube_text(item, "type", NULL), type) == 0) {
            return item;
        }
    }

    return NULL;
}

bool gfsi_kube_pod_is(const json_t *pod, const char *condition)
{
    const json_t *found = gfsi_kube_find_condition(pod, condition);

    return strcmp(gfs_kube_text(found, "status", NULL), "True") == 0;
}

bool gfsi_kube_is_ready(const json_t *pod)
{
    return gfsi_kube_pod_is(pod, "Ready");
}

bool gfsi_kube_is_serving(const json_t *pod)
{
    return gfsi_kube_is_ready(pod) && !gfsi_kube_deleting(pod);
}

static bool is_stale(const struct count *c, int role, const json_t *pod)
{
    if (role == GFS_ROLE_WORKER) {
        return strcmp(gfsi_kube_annotation(pod, GFSI_KUBE_REVISION), c->round->workers) != 0;
    }

    return c->masters[0] != '\0' &&
           strcmp(gfsi_kube_label(pod, "controller-revision-hash"), c->masters) != 0;
}

static void note_pod(struct count *c, int role, const json_t *pod, bool ready)
{
    struct group *g = &c->group[role];
    bool placed = gfs_kube_at(pod, "spec", "nodeName", NULL) != NULL;
    bool stale = is_stale(c, role, pod);

    /* A worker that finds no node, now or ever, does not hold up the others. */
    if (role == GFS_ROLE_WORKER && !placed) {
        const char *home = c->round->plan->home;

        stale = stale ||
                strcmp(gfsi_kube_annotation(pod, GFSI_KUBE_HOME), home != NULL ? home : "") != 0;
        if (stale && !gfsi_kube_deleting(pod)) {
            snprintf(c->idle, sizeof(c->idle), "%s", gfs_kube_name(pod));
        }
        return;
    }
    if (g->n == GFS_WORKERS_MAX) {
        return;
    }

    snprintf(g->names[g->n], sizeof(g->names[0]), "%s", gfs_kube_name(pod));
    g->pods[g->n] = (struct gfsi_kube_rollout_pod){
        .name = g->names[g->n],
        .ready = ready,
        .stale = stale && !gfsi_kube_deleting(pod),
    };
    g->n++;
}

static bool count_pod(void *arg, json_t *pod)
{
    struct count *c = arg;
    int role = gfsi_kube_role(pod);

    if (role < 0) {
        return true;
    }

    bool ready = gfsi_kube_is_serving(pod);

    c->seen->current[role]++;
    c->seen->ready[role] += ready;
    if (role != GFS_ROLE_FUSE) {
        note_pod(c, role, pod, ready);
    }

    return true;
}

static void count_clients(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_FUSE);
    json_int_t n = json_integer_value(gfs_kube_at(set, "status", "desiredNumberScheduled", NULL));
    size_t nodes = n > 0 ? (size_t)n : 0;
    size_t pods = seen->current[GFS_ROLE_FUSE];

    r->plan->desired[GFS_ROLE_FUSE] = nodes > 0 ? nodes : 1; /* the nodes are not counted yet */
    seen->missing_clients = nodes > pods ? nodes - pods : 0;
}

/* What pods of the present template are labelled with; "" until the set's controller has seen it. */
static const char *masters_revision(const json_t *set)
{
    json_int_t seen = json_integer_value(gfs_kube_at(set, "status", "observedGeneration", NULL));
    json_int_t now = json_integer_value(gfs_kube_at(set, "metadata", "generation", NULL));

    return seen == now ? gfs_kube_text(set, "status", "updateRevision", NULL) : "";
}

static int replace(struct gfsi_kube_round *r, const char *name)
{
    json_auto_t *pod = gfsi_kube_get(r->k, GFSI_KUBE_PODS, r->ns, name);

    gfs_info("kubernetes", "replacing a pod of a former template", "pod=%s/%s", r->ns, name);
    return gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
}

/* `holds`: a pod of the group has what is nowhere else, and it works. */
static int roll(struct gfsi_kube_round *r, const struct gfs_observation *seen, struct group *g,
                size_t wanted, bool holds)
{
    size_t i = 0;

    switch (gfsi_kube_rollout_next(g->pods, g->n, wanted, &i)) {
    case GFSI_ROLLOUT_REPLACE:
        if (holds && g->pods[i].ready && !gfsi_kube_needs_new_volumes(r, seen, g->pods[i].name)) {
            return 0;
        }
        return gfsi_kube_prepare_return(r, g->pods[i].name) ? replace(r, g->pods[i].name) : 0;
    case GFSI_ROLLOUT_HAND_OVER: return gfsi_kube_masters_hand_over(r);
    default: return 0;
    }
}

static int roll_all(struct gfsi_kube_round *r, struct count *c)
{
    struct group *masters = &c->group[GFS_ROLE_MASTER];

    if (r->held) {
        return 0;
    }
    if (r->restarts) {
        return gfsi_kube_restart(r);
    }

    gfsi_kube_end_return(r);
    if (c->idle[0] != '\0') {
        return replace(r, c->idle);
    }
    for (size_t i = 0; i < masters->n; i++) {
        masters->pods[i].leader = strcmp(masters->pods[i].name, r->leader) == 0;
    }

    int rc = roll(r, c->seen, masters, r->plan->desired[GFS_ROLE_MASTER], false);

    /* The worker that scaling removes may still look ready, and have the other copy. */
    const bool holds = !r->kept->saved || r->kept->surplus != 0;

    return rc < 0 ? rc : roll(r, c->seen, &c->group[GFS_ROLE_WORKER], 0, holds);
}

/* The next round records a change in the status. Masters unmount only an origin that has everything. */
static void note_writable_mount(struct gfsi_kube_round *r, const struct gfs_observation *seen)
{
    if (seen->mounts_listed && !r->plan->writable &&
        seen->has_writable_mount != r->kept->has_writable_mount) {
        r->kept->has_writable_mount = seen->has_writable_mount;
        r->kept->last_answer = (struct gfs_unsaved){0};
        r->unsettled = true;
    }
}

int gfsi_kube_observe(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    struct count *c gfs_auto_free = calloc(1, sizeof(*c));
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    json_auto_t *pv = gfsi_kube_own_volume(r);
    json_auto_t *pvc = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);

    if (c == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }

    c->round = r;
    c->seen = seen;
    c->masters = masters_revision(set);
    seen->now_ms = gfs_clock_wall_ms();
    gfsi_kube_each_own(r, GFSI_KUBE_PODS, count_pod, c);
    count_clients(r, seen);
    seen->volume_ready = pv != NULL && gfsi_kube_is_own(pvc, r->ns, r->name);
    seen->upgrade = r->upgrade;
    /* Masters that are to be replaced together would refuse each call until its deadline. */
    if (seen->current[GFS_ROLE_MASTER] > 0 && !r->held && !r->restarts) {
        bool had_clients = gfsi_kube_may_have_clients(r);

        gfsi_kube_masters_observe(r, seen);
        note_writable_mount(r, seen);
        gfsi_kube_check_reports(&seen->unsaved, seen->ready[GFS_ROLE_WORKER]);
        gfsi_kube_note_word(r, &seen->unsaved, had_clients);
        gfsi_kube_compared(r->k, r->key, &seen->compared);
    }
    r->kept->writes = gfsi_kube_takes_writes(r) && !gfsi_kube_is_given_up(r->dataset);
    r->kept->alone = seen->unsaved.alone;
    r->kept->ready_workers = seen->ready[GFS_ROLE_WORKER];
    r->unsettled = r->unsettled || seen->unsaved.checking;
    /* Nothing is written before it is bound. While the masters count on a worker whose pod is leaving, its files seem
     * to have company. */
    r->kept->saved = !gfsi_kube_takes_writes(r) || r->ds.phase != GFS_DATASET_BOUND ||
                     (seen->unsaved.known && !seen->unsaved.checking && seen->unsaved.alone == 0 &&
                      seen->unsaved.changes < GFS_UNSAVED_MAX &&
                      r->live_workers <= seen->ready[GFS_ROLE_WORKER]);
    gfsi_kube_explain_waits(r, seen);

    int rc = gfsi_kube_once(r, seen->crowd);

    return rc < 0 ? rc : roll_all(r, c);
}
