/* One runtime from Fluid's controller to this project's, and back.
 *
 * The label of the claim is the switch: this project's controller touches no object of a runtime whose claim it
 * does not take for its own (docs/decisions/011-whose-an-object-is.md). So the claim gets the label last, and loses it
 * first. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "kubernetes/objects/objects.h"
#include "migrate/cluster.h"

#define IMAGES                                                                                     \
    "migration.goosefs.data.fluid.io/images" /* annotation: a part of the spec, as JSON */
#define POLL_NS GFS_NS_PER_S

static const char *const of_fuse[] = {"image", "imageTag", "imagePullPolicy"};

#define N_OF_FUSE (sizeof(of_fuse) / sizeof(of_fuse[0]))

/* ---- images ---- */

void gfsi_migrate_drop_images(json_t *spec)
{
    json_object_del(spec, "goosefsVersion");
    for (size_t i = 0; i < N_OF_FUSE; i++) {
        json_object_del(json_object_get(spec, "fuse"), of_fuse[i]);
    }
}

/* What the spec says of images, and the patch that removes it; NULL: nothing. */
static json_t *images_of(const json_t *spec, json_t **removal)
{
    json_t *fuse = json_object();
    json_t *no_fuse = json_object();
    json_t *version = json_object_get(spec, "goosefsVersion");

    for (size_t i = 0; i < N_OF_FUSE; i++) {
        json_t *value = gfs_kube_at(spec, "fuse", of_fuse[i], NULL);

        if (value != NULL) {
            json_object_set(fuse, of_fuse[i], value);
            json_object_set_new(no_fuse, of_fuse[i], json_null());
        }
    }
    if (version == NULL && json_object_size(fuse) == 0) {
        json_decref(fuse);
        json_decref(no_fuse);
        return NULL;
    }

    *removal = json_pack("{s:o*, s:o}", "goosefsVersion", version != NULL ? json_null() : NULL,
                         "fuse", no_fuse);
    return json_pack("{s:O*, s:o}", "goosefsVersion", version, "fuse", fuse);
}

static int patch(struct gfsi_migrate *m, const struct gfs_kube_resource *resource,
                 const json_t *object, const char *sub, json_t *taken)
{
    const char *ns = resource->namespaced ? gfs_kube_namespace(object) : NULL;
    json_auto_t *change = taken;
    int rc = 0;

    if (change == NULL) {
        return gfs_err_set(m->err, GFS_ENOMEM, "out of memory");
    }

    do {
        rc = gfs_kube_merge_patch(m->client, resource, ns, gfs_kube_name(object), sub, change, NULL,
                                  m->err);
    } while (gfsi_migrate_again(m, rc));

    return rc;
}

static int remove_images(struct gfsi_migrate *m, const json_t *runtime)
{
    json_t *removal = NULL;
    json_auto_t *images = images_of(json_object_get(runtime, "spec"), &removal);
    char *text gfs_auto_free = images != NULL ? json_dumps(images, JSON_COMPACT) : NULL;

    return images != NULL ? patch(m, &gfs_kube_goosefsruntimes, runtime, NULL,
                                  json_pack("{s:{s:{s:s}}, s:o}", "metadata", "annotations", IMAGES,
                                            text, "spec", removal))
                          : 0;
}

static int return_images(struct gfsi_migrate *m, const json_t *runtime)
{
    const char *text = gfs_kube_text(runtime, "metadata", "annotations", IMAGES, NULL);
    json_t *images = json_loads(text, 0, NULL);

    return images != NULL ? patch(m, &gfs_kube_goosefsruntimes, runtime, NULL,
                                  json_pack("{s:{s:{s:n}}, s:o}", "metadata", "annotations", IMAGES,
                                            "spec", images))
                          : 0;
}

/* ---- whose the volume is ---- */

static int hand(struct gfsi_migrate *m, const struct gfs_kube_resource *resource,
                const json_t *object, bool over)
{
    if (object == NULL || gfsi_migrate_is_handed(object) == over) {
        return 0;
    }

    /* What one controller has said of dirty files does not hold for the other's masters. */
    return patch(m, resource, object, NULL,
                 json_pack("{s:{s:{s:o, s:n}}}", "metadata", "labels", "fluid.io/managed-by",
                           over ? json_string("fluid") : json_null(), GFSI_KUBE_UNSAVED));
}

/* ---- both directions ---- */

static int wait_ready(struct gfsi_migrate *m, const struct gfsi_migrate_runtime *r)
{
    const char *ns = gfs_kube_namespace(r->runtime);
    const char *name = gfs_kube_name(r->runtime);
    int64_t deadline = gfs_clock_mono() + m->opts->timeout_ns;

    for (;;) {
        json_auto_t *runtime = NULL;
        json_auto_t *dataset = NULL;
        int rc = gfsi_migrate_get(m, &gfs_kube_goosefsruntimes, ns, name, &runtime);

        rc = rc < 0 ? rc : gfsi_migrate_get(m, &gfs_kube_datasets, ns, name, &dataset);
        if (rc < 0 || dataset == NULL || runtime == NULL ||
            gfsi_migrate_is_ready(runtime, dataset)) {
            return rc;
        }
        if (gfs_clock_mono() > deadline) {
            return gfs_err_set(m->err, GFS_ETIMEOUT,
                               "%s/%s is not served yet: 'kubectl describe dataset -n %s %s' says "
                               "why",
                               ns, name, ns, name);
        }
        gfs_clock_sleep_until(gfs_clock_mono() + POLL_NS);
    }
}

static void name_of(const struct gfsi_migrate_runtime *r, char *out, size_t size)
{
    snprintf(out, size, "%s/%s", gfs_kube_namespace(r->runtime), gfs_kube_name(r->runtime));
}

int gfsi_migrate_take_runtime(struct gfsi_migrate *m, const struct gfsi_migrate_runtime *r)
{
    char of[2 * GFS_KUBE_NAME_MAX + 2];
    json_auto_t *old = NULL;
    int rc = gfsi_migrate_find(m, GFSI_MIGRATE_OF_OLD, r->runtime, &old);

    name_of(r, of, sizeof(of));
    rc = rc < 0 ? rc : remove_images(m, r->runtime);
    rc = rc < 0 ? rc : gfsi_migrate_take(m, of, old);
    rc = rc < 0 ? rc : hand(m, &gfs_kube_persistentvolumes, r->volume, true);
    rc = rc < 0 ? rc : hand(m, &gfs_kube_persistentvolumeclaims, r->claim, true);
    return rc < 0 ? rc : wait_ready(m, r);
}

/* Fluid finds out its status by itself; that of this project would let it believe that all is set up. */
int gfsi_migrate_return_runtime(struct gfsi_migrate *m, const struct gfsi_migrate_runtime *r)
{
    char of[2 * GFS_KUBE_NAME_MAX + 2];
    json_auto_t *own = NULL;
    int rc = gfsi_migrate_find(m, GFSI_MIGRATE_OF_OWN, r->runtime, &own);

    name_of(r, of, sizeof(of));
    rc = rc < 0 ? rc : gfsi_migrate_delete(m, own);
    rc = rc < 0 ? rc : return_images(m, r->runtime);
    rc = rc < 0 ? rc
                : patch(m, &gfs_kube_goosefsruntimes, r->runtime, "status",
                        json_pack("{s:n}", "status"));
    rc = rc < 0 ? rc : gfsi_migrate_restore(m, of);
    rc = rc < 0 ? rc : hand(m, &gfs_kube_persistentvolumes, r->volume, false);
    return rc < 0 ? rc : hand(m, &gfs_kube_persistentvolumeclaims, r->claim, false);
}
