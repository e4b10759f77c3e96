/* What is in the cluster. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/list.h>
#include <gfs/controller/desired.h>

#include "kubernetes/objects/objects.h"
#include "migrate/cluster.h"

/* ---- Fluid itself ---- */

/* Fluid's Deployments select by `control-plane`, this project's by `app`. */
static bool selects_by(const json_t *deployment, const char *label)
{
    return gfs_kube_text(deployment, "spec", "selector", "matchLabels", label, NULL)[0] != '\0';
}

static int look_at_controllers(struct gfsi_migrate *m)
{
    const struct gfs_kube_resource *kind = &gfsi_migrate_deployments;
    json_auto_t *dataset = NULL;
    json_auto_t *engine = NULL;
    int rc = gfsi_migrate_get(m, kind, m->opts->ns, "dataset-controller", &dataset);

    rc = rc < 0 ? rc : gfsi_migrate_get(m, kind, m->opts->ns, "goosefsruntime-controller", &engine);
    if (rc < 0) {
        return rc;
    }

    const json_t *of_fluid = selects_by(engine, "control-plane") ? engine : dataset;

    m->seen.engine = selects_by(engine, "control-plane");
    m->seen.fluid = m->seen.engine || selects_by(dataset, "control-plane");
    m->seen.installed = selects_by(engine, "app") || selects_by(dataset, "app");
    m->seen.running =
        selects_by(engine, "app") &&
        json_integer_value(gfs_kube_at(engine, "status", "availableReplicas", NULL)) > 0;
    if (m->seen.fluid) {
        snprintf(m->helm, sizeof(m->helm), "%s",
                 gfsi_kube_annotation(of_fluid, GFSI_MIGRATE_RELEASE));
        snprintf(m->helm_ns, sizeof(m->helm_ns), "%s",
                 gfsi_kube_annotation(of_fluid, GFSI_MIGRATE_RELEASE_NS));
    }
    m->seen.helm = m->helm;
    return 0;
}

static int look_elsewhere(struct gfsi_migrate *m)
{
    json_auto_t *found = NULL;
    const int rc = m->opts->undo && !m->seen.installed
                       ? gfsi_migrate_list(m, &gfsi_migrate_deployments, NULL,
                                           "app=goosefsruntime-controller", &found)
                       : 0;
    json_t *deployment = NULL;
    size_t i = 0;

    json_array_foreach(found, i, deployment)
    {
        if (selects_by(deployment, "app")) {
            snprintf(m->seen.elsewhere, sizeof(m->seen.elsewhere), "%s",
                     gfs_kube_namespace(deployment));
        }
    }

    return rc;
}

static int look_for_others(struct gfsi_migrate *m)
{
    static const char *const engines[][2] = {
        {"alluxioruntimes", "AlluxioRuntime"}, {"jindoruntimes", "JindoRuntime"},
        {"juicefsruntimes", "JuiceFSRuntime"}, {"thinruntimes", "ThinRuntime"},
        {"efcruntimes", "EFCRuntime"},         {"vineyardruntimes", "VineyardRuntime"},
    };
    int rc = 0;

    m->seen.others = json_array();
    for (size_t i = 0; rc == 0 && i < sizeof(engines) / sizeof(engines[0]); i++) {
        const struct gfs_kube_resource kind = {"data.fluid.io", "v1alpha1", engines[i][0],
                                               engines[i][1], true};
        json_auto_t *found = NULL;
        json_t *runtime = NULL;
        size_t n = 0;

        rc = gfsi_migrate_list(m, &kind, NULL, NULL, &found);
        json_array_foreach(found, n, runtime)
        {
            json_array_append_new(m->seen.others, json_sprintf("%s/%s/%s", engines[i][1],
                                                               gfs_kube_namespace(runtime),
                                                               gfs_kube_name(runtime)));
        }
    }

    return rc;
}

/* Objects that are there. When those are gone by which the others are found, the copies know them. */
static int count_old(struct gfsi_migrate *m, const char *of, const json_t *found, size_t *out)
{
    *out = json_array_size(found);
    return *out > 0 ? 0 : gfsi_migrate_left(m, of, out);
}

static int count_fluid(struct gfsi_migrate *m)
{
    json_auto_t *found = NULL;
    int rc = 0;

    m->seen.kept = gfsi_migrate_count(m, GFSI_MIGRATE_FLUIDS);
    if (m->seen.fluid && m->helm[0] != '\0') {
        rc = gfsi_migrate_find(m, GFSI_MIGRATE_OF_FLUID, NULL, &found);
    }

    return rc < 0 ? rc : count_old(m, GFSI_MIGRATE_FLUIDS, found, &m->seen.old);
}

/* ---- runtimes ---- */

static bool has_claim(const json_t *pod, const char *claim, bool to_write)
{
    json_t *volume = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(pod, "spec", "volumes", NULL), i, volume)
    {
        const json_t *source = json_object_get(volume, "persistentVolumeClaim");

        if (strcmp(gfs_kube_text(source, "claimName", NULL), claim) == 0 &&
            !(to_write && json_is_true(json_object_get(source, "readOnly")))) {
            return !gfsi_kube_ended(pod);
        }
    }

    return false;
}

static int look_for_pods(struct gfsi_migrate *m, struct gfsi_migrate_runtime *r)
{
    const char *ns = gfs_kube_namespace(r->runtime);
    json_auto_t *pods = NULL;
    json_t *pod = NULL;
    size_t i = 0;
    int rc = gfsi_migrate_list(m, &gfs_kube_pods, ns, NULL, &pods);

    r->pods = json_array();
    r->writers = json_array();
    json_array_foreach(pods, i, pod)
    {
        json_auto_t *name = json_sprintf("%s/%s", ns, gfs_kube_name(pod));

        if (has_claim(pod, gfs_kube_name(r->runtime), false)) {
            json_array_append(r->pods, name);
        }
        if (has_claim(pod, gfs_kube_name(r->runtime), true)) {
            json_array_append(r->writers, name);
        }
    }

    return rc;
}

/* The claim is Fluid's or this project's only with this annotation, and so is its volume. */
static int look_at_volume(struct gfsi_migrate *m, struct gfsi_migrate_runtime *r)
{
    const char *ns = gfs_kube_namespace(r->runtime);
    const char *name = gfs_kube_name(r->runtime);
    char expected[GFS_VOLUME_NAME_MAX];
    int rc = gfsi_migrate_get(m, &gfs_kube_persistentvolumeclaims, ns, name, &r->claim);

    if (rc == 0 && strcmp(gfsi_kube_annotation(r->claim, "CreatedBy"), "fluid") != 0) {
        json_decref(r->claim);
        r->claim = NULL;
    }
    if (rc < 0 || r->claim == NULL) {
        return rc;
    }

    const char *volume = gfs_kube_text(r->claim, "spec", "volumeName", NULL);

    gfs_volume_name(ns, name, false, expected);
    if (strcmp(volume, name) == 0 && strcmp(volume, expected) != 0) {
        snprintf(
            r->why, sizeof(r->why),
            "its volume is called %.200s, as those of the first Fluids are: delete the Dataset "
            "and the GooseFSRuntime, and create them again afterwards",
            volume);
    }

    return volume[0] != '\0'
               ? gfsi_migrate_get(m, &gfs_kube_persistentvolumes, NULL, volume, &r->volume)
               : 0;
}

/* Both objects as this project will see them: without the images of the Java programs. */
static void judge(const struct gfsi_migrate *m, struct gfsi_migrate_runtime *r)
{
    json_auto_t *copy = json_deep_copy(r->runtime);
    struct gfs_object *runtime = NULL;
    struct gfs_object *dataset = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    gfsi_migrate_drop_images(json_object_get(copy, "spec"));

    int rc = gfs_object_read(copy, &runtime, &err);

    if (rc == 0 && r->dataset != NULL) {
        rc = gfs_object_read(r->dataset, &dataset, &err);
    }
    if (rc == 0) {
        rc = gfs_kubernetes_validate(dataset, runtime, m->opts->place, &err);
    }
    if (rc < 0 && r->why[0] == '\0') {
        snprintf(r->why, sizeof(r->why), "%s", gfs_err_text(&err, rc));
    }

    gfs_object_free(runtime);
    gfs_object_free(dataset);
}

static bool is_listed(const char *list, const char *wanted)
{
    char item[2 * GFS_KUBE_NAME_MAX + 2];

    for (size_t i = 0; gfs_list_item(list, i, item, sizeof(item)) == 0; i++) {
        if (strcmp(item, wanted) == 0) {
            return true;
        }
    }

    return false;
}

static int look_at(struct gfsi_migrate *m, json_t *runtime, struct gfsi_migrate_runtime *r)
{
    const char *ns = gfs_kube_namespace(runtime);
    char of[2 * GFS_KUBE_NAME_MAX + 2];
    json_auto_t *old = NULL;
    json_auto_t *own = NULL;

    snprintf(of, sizeof(of), "%s/%s", ns, gfs_kube_name(runtime));
    r->runtime = json_incref(runtime);
    r->kept = gfsi_migrate_count(m, of);
    r->persisted = is_listed(m->opts->persisted, of);

    int rc = gfsi_migrate_get(m, &gfs_kube_datasets, ns, gfs_kube_name(runtime), &r->dataset);

    rc = rc < 0 ? rc : look_at_volume(m, r);
    rc = rc < 0 ? rc : look_for_pods(m, r);
    rc = rc < 0 ? rc : gfsi_migrate_find(m, GFSI_MIGRATE_OF_OLD, runtime, &old);
    if (rc == 0 && m->opts->undo) {
        rc = gfsi_migrate_find(m, GFSI_MIGRATE_OF_OWN, runtime, &own);
    }

    rc = rc < 0 ? rc : count_old(m, of, old, &r->old);
    r->own = json_array_size(own);
    if (rc == 0 && !m->opts->undo) {
        judge(m, r);
    }

    return rc;
}

static int look_at_runtimes(struct gfsi_migrate *m)
{
    json_auto_t *runtimes = NULL;
    json_t *runtime = NULL;
    size_t i = 0;
    int rc = gfsi_migrate_list(m, &gfs_kube_goosefsruntimes, NULL, NULL, &runtimes);

    if (rc < 0) {
        return rc;
    }

    m->seen.runtimes = calloc(json_array_size(runtimes) + 1, sizeof(*m->seen.runtimes));
    if (m->seen.runtimes == NULL) {
        return gfs_err_set(m->err, GFS_ENOMEM, "out of memory");
    }

    json_array_foreach(runtimes, i, runtime)
    {
        rc = rc < 0 ? rc : look_at(m, runtime, &m->seen.runtimes[m->seen.n++]);
    }

    return rc;
}

int gfsi_migrate_look(struct gfsi_migrate *m)
{
    static int (*const looks[])(struct gfsi_migrate * m) = {
        gfsi_migrate_load, look_at_controllers, look_elsewhere,
        look_for_others,   count_fluid,         look_at_runtimes,
    };
    int rc = 0;

    gfsi_migrate_forget(m);
    m->seen.ns = m->opts->ns;
    for (size_t i = 0; rc == 0 && i < sizeof(looks) / sizeof(looks[0]); i++) {
        rc = looks[i](m);
    }

    return rc;
}

void gfsi_migrate_forget(struct gfsi_migrate *m)
{
    for (size_t i = 0; i < m->seen.n; i++) {
        const struct gfsi_migrate_runtime *r = &m->seen.runtimes[i];

        json_decref(r->runtime);
        json_decref(r->dataset);
        json_decref(r->claim);
        json_decref(r->volume);
        json_decref(r->pods);
        json_decref(r->writers);
    }

    json_decref(m->seen.others);
    json_decref(m->kept);
    free(m->seen.runtimes);
    m->seen = (struct gfsi_migrate_seen){0};
    m->kept = NULL;
}
