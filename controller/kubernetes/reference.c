/* Datasets that refer to another one: a volume and a claim in their own namespace, for the same mount on each node.
 * They have no GooseFSRuntime and no pods.
 *
 * The owner of the other Dataset decides who may: what is read there are his origins, with his credentials. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/kube_priv.h"
#include "kubernetes/quotas.h"

#define OF_NAME        "fluid.io/dataset.referring-name" /* Fluid's labels of volume and claim */
#define OF_NS          "fluid.io/dataset.referring-namespace"
#define OF             "goosefs.data.fluid.io/refers-to"
#define LOOK_NS        (15 * GFS_NS_PER_S) /* between looks at the other Dataset */
#define IN_USE_NS      (10 * GFS_NS_PER_S)
#define REFERENCES_MAX 100                /* that a status names */
#define WAIT_NS        (2 * GFS_NS_PER_S) /* ... while there is no volume because of it */

/* ---- who may ---- */

static bool is_shared(const json_t *original, const char *ns)
{
    const char *list =
        gfs_kube_text(original, "metadata", "annotations", GFS_ANNOTATION_SHARED, NULL);

    if (strcmp(gfs_kube_namespace(original), ns) == 0) {
        return true;
    }
    for (list += strspn(list, ", "); *list != '\0'; list += strspn(list, ", ")) {
        size_t len = strcspn(list, ", ");

        if ((len == 1 && *list == '*') || (len == strlen(ns) && strncmp(list, ns, len) == 0)) {
            return true;
        }
        list += len;
    }

    return false;
}

static bool is_runtimes(const json_t *dataset, const char *ns, const char *name)
{
    const json_t *runtime = json_array_get(gfs_kube_at(dataset, "status", "runtimes", NULL), 0);

    return strcmp(gfs_kube_text(runtime, "namespace", NULL), ns) == 0 &&
           strcmp(gfs_kube_text(runtime, "name", NULL), name) == 0;
}

/* Why there can't be a volume now, in `text`; "": there can. */
static void find_obstacle(const struct gfs_reference *of, const json_t *original,
                          const json_t *dataset, char text[GFS_ERR_TEXT_MAX])
{
    const char *ns = gfs_kube_namespace(dataset);

    text[0] = '\0';
    if (original == NULL) {
        snprintf(text, GFS_ERR_TEXT_MAX, "there is no Dataset %s in namespace %s", of->name,
                 of->ns);
    } else if (gfsi_kube_deleting(original) && !is_runtimes(dataset, of->ns, of->name)) {
        snprintf(text, GFS_ERR_TEXT_MAX, "the Dataset %s of namespace %s is being deleted",
                 of->name, of->ns);
    } else if (!is_shared(original, ns)) {
        snprintf(text, GFS_ERR_TEXT_MAX,
                 "the Dataset %s of namespace %s is not for others: it needs the "
                 "annotation " GFS_ANNOTATION_SHARED ": %s",
                 of->name, of->ns, ns);
    } else if (strcmp(gfs_kube_text(original, "status", "phase", NULL), "Bound") != 0) {
        snprintf(text, GFS_ERR_TEXT_MAX, "the Dataset %s of namespace %s is not Bound yet",
                 of->name, of->ns);
    } else if (!is_runtimes(original, of->ns, of->name)) {
        snprintf(text, GFS_ERR_TEXT_MAX,
                 "the Dataset %s of namespace %s has no GooseFSRuntime: it refers to "
                 "another one itself, or another engine has it",
                 of->name, of->ns);
    }
}

/* ---- volume and claim ---- */

/* An annotation, since our copy does not have the volume's attributes. */
static json_t *annotations_of(const struct gfs_reference *of)
{
    return json_pack("{s:s, s:o}", "CreatedBy", "fluid", OF,
                     json_sprintf("%s/%s/%s", of->ns, of->name, of->path));
}

static bool is_for(const json_t *object, const struct gfs_reference *of)
{
    json_auto_t *wanted = annotations_of(of);

    return strcmp(gfsi_kube_annotation(object, OF), gfs_kube_text(wanted, OF, NULL)) == 0;
}

/* A claim is there as long as a pod uses it, and others can use it meanwhile. So node plugins get an option with the
 * volume that they refuse. Without the annotation the volume is for nothing any more, and goes after its claim. */
static int close_volume(struct gfsi_kube_round *r, const json_t *volume)
{
    if (gfsi_kube_label(volume, OF_NAME)[0] == '\0' ||
        gfsi_kube_annotation(volume, OF)[0] == '\0') {
        return 0;
    }

    int rc = gfsi_kube_patch(r->k, &gfs_kube_persistentvolumes, volume,
                             json_pack("{s:{s:{s:n}}, s:{s:[s]}}", "metadata", "annotations", OF,
                                       "spec", "mountOptions", GFS_MOUNT_OPTION_CLOSED),
                             r->err);

    return rc == GFS_ENOENT ? 0 : rc;
}

/* Takes them away when they are not for `of`; NULL: in any case. Those of a runtime have no such label. */
static int64_t remove_former(struct gfsi_kube_round *r, const struct gfs_reference *of)
{
    json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);
    json_auto_t *volume = gfsi_kube_own_volume(r);
    bool closed =
        gfsi_kube_label(volume, OF_NAME)[0] != '\0' && gfsi_kube_annotation(volume, OF)[0] == '\0';

    if (gfsi_kube_is_own(claim, r->ns, r->name) && gfsi_kube_label(claim, OF_NAME)[0] != '\0' &&
        (of == NULL || closed || !is_for(claim, of))) {
        int rc = close_volume(r, volume);

        rc = rc == 0 ? gfsi_kube_delete(r->k, &gfs_kube_persistentvolumeclaims, claim, r->err) : rc;
        return rc < 0 ? rc : GFS_NS_PER_S; /* a pod that uses it keeps it, and the volume */
    }
    if (gfsi_kube_label(volume, OF_NAME)[0] != '\0' && (of == NULL || !is_for(volume, of))) {
        int rc = gfsi_kube_delete(r->k, &gfs_kube_persistentvolumes, volume, r->err);

        return rc < 0 ? rc : GFS_NS_PER_S;
    }

    return 0;
}

/* The other data set's volume as the API server has it; its attributes are not in our copy. */
static int get_original(struct gfsi_kube_round *r, const struct gfs_reference *of, json_t **out)
{
    struct gfsi_kube_round other = {.k = r->k};

    snprintf(other.ns, sizeof(other.ns), "%s", of->ns);
    snprintf(other.name, sizeof(other.name), "%s", of->name);

    json_auto_t *known = gfsi_kube_own_volume(&other);

    return known == NULL ? gfs_err_set(r->err, GFS_ENOENT, "%s/%s has no volume", of->ns, of->name)
                         : gfs_kube_get(r->k->client, &gfs_kube_persistentvolumes, NULL,
                                        gfs_kube_name(known), out, r->err);
}

static json_t *labels_of(const struct gfs_reference *of)
{
    return json_pack("{s:s, s:s, s:s}", "fluid.io/managed-by", "fluid", OF_NAME, of->name, OF_NS,
                     of->ns);
}

static json_t *make_volume(const struct gfsi_kube_round *r, const struct gfs_reference *of,
                           const char *name, const json_t *original)
{
    const json_t *spec = json_object_get(original, "spec");
    json_t *attributes = json_deep_copy(gfs_kube_at(spec, "csi", "volumeAttributes", NULL));

    json_object_del(attributes, "writable");
    if (of->path[0] != '\0') {
        json_object_set_new(attributes, "fluid_sub_path", json_string(of->path));
    }

    return json_pack(
        "{s:s, s:s, s:{s:s, s:o, s:o}, s:{s:s, s:O, s:[s], s:s, s:{s:s, s:s, s:s, s:s}, s:O*, "
        "s:{s:s, s:s, s:o}}}",
        "apiVersion", "v1", "kind", "PersistentVolume", "metadata", "name", name, "labels",
        labels_of(of), "annotations", annotations_of(of), "spec", "storageClassName", "fluid",
        "capacity", json_object_get(spec, "capacity"), "accessModes", "ReadOnlyMany",
        "persistentVolumeReclaimPolicy", "Retain", "claimRef", "apiVersion", "v1", "kind",
        "PersistentVolumeClaim", "namespace", r->ns, "name", r->name, "nodeAffinity",
        json_object_get(spec, "nodeAffinity"), "csi", "driver",
        gfs_kube_text(spec, "csi", "driver", NULL), "volumeHandle", name, "volumeAttributes",
        attributes);
}

/* Under a name that nobody has: gfs_volume_name. */
static int create_volume(struct gfsi_kube_round *r, const struct gfs_reference *of,
                         const json_t *original)
{
    int rc = GFS_EEXIST;

    for (int taken = 0; taken < 2 && rc == GFS_EEXIST; taken++) {
        char name[GFS_VOLUME_NAME_MAX];
        json_auto_t *there = NULL;

        gfs_volume_name(r->ns, r->name, taken == 1, name);

        json_auto_t *volume = make_volume(r, of, name, original);

        rc = volume != NULL ? gfs_kube_create(r->k->client, &gfs_kube_persistentvolumes, NULL,
                                              volume, NULL, r->err)
                            : gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
        if (rc == GFS_EEXIST &&
            gfs_kube_get(r->k->client, &gfs_kube_persistentvolumes, NULL, name, &there, r->err) ==
                0 &&
            gfsi_kube_is_own(there, r->ns, r->name)) {
            return GFS_EABORTED; /* by an attempt of before: our copy will have it */
        }
    }

    return rc;
}

static int create_claim(struct gfsi_kube_round *r, const struct gfs_reference *of,
                        const json_t *volume, const char *capacity)
{
    json_t *size = NULL;
    int rc = gfsi_kube_claim_request(r, capacity, &size);

    if (rc < 0) {
        return rc;
    }

    json_auto_t *claim = json_pack(
        "{s:s, s:s, s:{s:s, s:s, s:o, s:o, s:[{s:s, s:s, s:s, s:s}]}, s:{s:s, s:s, s:[s], "
        "s:{s:{s:o}}}}",
        "apiVersion", "v1", "kind", "PersistentVolumeClaim", "metadata", "name", r->name,
        "namespace", r->ns, "labels", labels_of(of), "annotations", annotations_of(of),
        "ownerReferences", "apiVersion", "data.fluid.io/v1alpha1", "kind", "Dataset", "name",
        r->name, "uid", gfs_kube_uid(r->dataset), "spec", "storageClassName", "fluid", "volumeName",
        gfs_kube_name(volume), "accessModes", "ReadOnlyMany", "resources", "requests", "storage",
        size);

    if (claim == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }

    rc =
        gfs_kube_create(r->k->client, &gfs_kube_persistentvolumeclaims, r->ns, claim, NULL, r->err);
    return rc == GFS_EEXIST ? gfsi_kube_refuse(r, &gfs_kube_persistentvolumeclaims, r->name) : rc;
}

static int provide(struct gfsi_kube_round *r, const struct gfs_reference *of)
{
    json_auto_t *volume = gfsi_kube_own_volume(r);
    json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);
    json_auto_t *original = NULL;

    if (volume != NULL && gfsi_kube_is_own(claim, r->ns, r->name)) {
        return gfsi_kube_rebind(r);
    }

    int rc = get_original(r, of, &original);

    if (rc == 0 && volume == NULL) {
        rc = create_volume(r, of, original);
        return rc < 0 ? rc : GFS_EABORTED; /* the claim when our copy has the volume */
    }

    return rc < 0 ? rc
                  : create_claim(r, of, volume,
                                 gfs_kube_text(original, "spec", "capacity", "storage", NULL));
}

/* ---- what the user sees ---- */

/* The other data set's figures, and whether pods can use it from here. */
static int tell(struct gfsi_kube_round *r, const json_t *original, const char *obstacle)
{
    static const char *const figures[] = {"ufsTotal", "fileNum", "cacheStates", "hcfs", "runtimes"};
    const json_t *former = json_array_get(gfs_kube_at(r->dataset, "status", "conditions", NULL), 0);
    bool bound = obstacle[0] == '\0';
    const char *message = bound ? "uses the cache of the Dataset it refers to" : obstacle;
    bool same = strcmp(gfs_kube_text(former, "message", NULL), message) == 0;
    char now[32];

    gfs_clock_format_rfc3339(gfs_clock_wall_ms(), now, sizeof(now));

    const char *since = same ? gfs_kube_text(former, "lastTransitionTime", NULL) : now;
    json_t *status =
        json_pack("{s:s, s:[{s:s, s:s, s:s, s:s, s:s, s:s}]}", "phase",
                  bound ? "Bound" : "NotBound", "conditions", "type", "Ready", "status",
                  bound ? "True" : "False", "reason", bound ? "DatasetReady" : "NotReferred",
                  "message", message, "lastUpdateTime", since, "lastTransitionTime", since);

    for (size_t i = 0; bound && i < sizeof(figures) / sizeof(figures[0]); i++) {
        json_t *figure = gfs_kube_at(original, "status", figures[i], NULL);

        if (figure != NULL) {
            json_object_set(status, figures[i], figure);
        }
    }

    return gfsi_kube_status_write(r->k, &gfs_kube_datasets, r->dataset, status, r->err);
}

/* The Dataset can't be understood. If it was a reference, its volume stays and pods go on, as with others. */
static int keep(struct gfsi_kube_round *r)
{
    json_auto_t *volume = gfsi_kube_own_volume(r);

    return gfsi_kube_label(volume, OF_NAME)[0] != '\0' ? tell(r, NULL, r->err->text) : 0;
}

static int64_t refer(struct gfsi_kube_round *r, const struct gfs_reference *of)
{
    json_auto_t *original = gfsi_kube_get(r->k, GFSI_KUBE_DATASETS, of->ns, of->name);
    bool allowed = original != NULL && is_shared(original, r->ns);
    char obstacle[GFS_ERR_TEXT_MAX];

    find_obstacle(of, original, r->dataset, obstacle);

    int64_t next = remove_former(r, allowed ? of : NULL);
    int rc = next < 0 ? (int)next : 0;

    if (next > 0 && obstacle[0] == '\0') {
        snprintf(obstacle, sizeof(obstacle), "pods still use the claim of the former reference");
    } else if (next == 0 && obstacle[0] == '\0') {
        rc = provide(r, of);
    }
    if (rc == GFS_EEXIST) { /* somebody has to do something */
        snprintf(obstacle, sizeof(obstacle), "%s", gfs_err_text(r->err, rc));
        rc = 0;
    }
    if (rc == 0) {
        rc = tell(r, original, obstacle);
    }
    if (rc < 0) {
        return rc;
    }

    return obstacle[0] != '\0' ? WAIT_NS : LOOK_NS;
}

int64_t gfsi_kube_refer(struct gfsi_kube_round *r)
{
    struct gfs_object *object = NULL;
    bool there = r->dataset != NULL && !gfsi_kube_deleting(r->dataset);
    int rc = there ? gfs_object_read(r->dataset, &object, r->err) : 0;

    if (rc < 0) {
        return rc == GFS_EINVAL ? keep(r) : rc;
    }

    const struct gfs_reference *of = there ? gfs_dataset_reference(object->dataset) : NULL;
    int64_t next = of != NULL ? refer(r, of) : remove_former(r, NULL);

    gfs_object_free(object);
    return next;
}

int64_t gfsi_kube_end_reference(struct gfsi_kube_round *r)
{
    json_auto_t *volume = gfsi_kube_own_volume(r);
    json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);
    struct gfs_object *object = NULL;
    struct gfs_err ignored;

    if (r->dataset == NULL || (gfsi_kube_label(volume, OF_NAME)[0] == '\0' &&
                               gfsi_kube_label(claim, OF_NAME)[0] == '\0')) {
        return 0;
    }

    /* A mistake, or a runtime that it can't have, takes the volume from nobody. */
    int rc = gfs_object_read(r->dataset, &object, &ignored);
    bool ended = rc == 0 && gfs_dataset_reference(object->dataset) == NULL;

    gfs_object_free(object);
    return ended ? remove_former(r, NULL) : 0;
}

/* ---- the other way round ---- */

struct search {
    const char *ns, *name;
    const json_t *dataset;
    json_t *found; /* [{the referring Dataset}] */
};

static bool find_referring(void *arg, json_t *dataset)
{
    const struct search *s = arg;

    bool itself = strcmp(gfs_kube_namespace(dataset), s->ns) == 0 &&
                  strcmp(gfs_kube_name(dataset), s->name) == 0;

    /* Nobody else can hold up its deletion. */
    if (!itself && is_runtimes(dataset, s->ns, s->name) &&
        (s->dataset == NULL || is_shared(s->dataset, gfs_kube_namespace(dataset)))) {
        json_array_append(s->found, dataset);
    }

    return true;
}

/* The Datasets that refer to this one and are Bound. */
static json_t *referring(struct gfsi_kube *k, const char *ns, const char *name)
{
    json_auto_t *original = gfsi_kube_get(k, GFSI_KUBE_DATASETS, ns, name);
    struct search s = {.ns = ns, .name = name, .dataset = original, .found = json_array()};

    gfs_kube_informer_each_with(k->informers[GFSI_KUBE_DATASETS], "name", name, find_referring, &s);
    return s.found;
}

json_t *gfsi_kube_references(struct gfsi_kube *k, const char *ns, const char *name)
{
    json_auto_t *found = referring(k, ns, name);
    json_t *list = json_array();
    json_t *dataset = NULL;
    size_t i = 0;

    json_array_foreach(found, i, dataset)
    {
        if (i < REFERENCES_MAX) {
            json_array_append_new(
                list, json_sprintf("%s/%s", gfs_kube_namespace(dataset), gfs_kube_name(dataset)));
        }
    }

    return list;
}

int gfsi_kube_find_referring_users(struct gfsi_kube *k, const char *ns, const char *name,
                                   struct gfsi_kube_users *out, struct gfs_err *err)
{
    json_auto_t *found = referring(k, ns, name);
    json_t *dataset = NULL;
    size_t i = 0;
    int rc = 0;

    out->n = 0;
    json_array_foreach(found, i, dataset)
    {
        rc = rc == 0 && out->n == 0 ? gfsi_kube_find_users(k, dataset, out, err) : rc;
    }

    return rc;
}

bool gfsi_kube_tell_references(struct gfsi_kube *k, const json_t *object, const char *reason)
{
    json_auto_t *list = gfsi_kube_references(k, gfs_kube_namespace(object), gfs_kube_name(object));
    const char *first = json_string_value(json_array_get(list, 0));
    char text[900];

    if (first == NULL) {
        return false;
    }

    snprintf(text, sizeof(text),
             "deletion waits: %zu Dataset(s) refer to it (status.datasetRef), e.g. %.320s. Delete "
             "them first, or take their namespaces out of the annotation " GFS_ANNOTATION_SHARED,
             json_array_size(list), first);
    gfsi_kube_event(k, object, true, reason, text);
    return true;
}

int64_t gfsi_kube_await_referring(struct gfsi_kube_round *r)
{
    int rc = gfsi_kube_tell_referring(r->k, r->runtime, "ErrorProcessRuntime", r->err);

    /* A runtime may be replaced while others refer to its Dataset. Both together go when the Dataset may. */
    if (rc == 0 && r->dataset != NULL && gfsi_kube_deleting(r->dataset)) {
        rc = gfsi_kube_tell_references(r->k, r->runtime, "ErrorProcessRuntime");
    }

    return rc > 0 ? IN_USE_NS : rc;
}

static void wake(struct gfsi_kube *k, const json_t *dataset)
{
    const json_t *runtime = json_array_get(gfs_kube_at(dataset, "status", "runtimes", NULL), 0);
    const char *ns = gfs_kube_text(runtime, "namespace", NULL);
    const char *name = gfs_kube_text(runtime, "name", NULL);
    char key[GFS_KUBE_KEY_MAX];

    if (name[0] == '\0' || (strcmp(ns, gfs_kube_namespace(dataset)) == 0 &&
                            strcmp(name, gfs_kube_name(dataset)) == 0)) {
        return;
    }

    snprintf(key, sizeof(key), "%s/%s", ns, name);
    if (k->runtimes != NULL) {
        gfs_kube_queue_add(k->runtimes, key);
    }
    if (k->datasets != NULL) {
        gfs_kube_queue_add(k->datasets, key);
    }
}

void gfsi_kube_reference_changed(struct gfsi_kube *k, const json_t *before, const json_t *now)
{
    if (!json_equal(gfs_kube_at(before, "status", "runtimes", NULL),
                    gfs_kube_at(now, "status", "runtimes", NULL))) {
        wake(k, before);
        wake(k, now);
    }
}
