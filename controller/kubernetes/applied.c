/* What a runtime was made of last. When its spec is changed into one that is refused, its pods and their files
 * are still those of the former one, and a deletion needs to know it. The record is in the runtime's status,
 * which its users can't write. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "kubernetes/applied.h"
#include "kubernetes/kube_priv.h"

#define DATA_FOLDER "goosefs.worker.data.folder"
#define TEXT_MAX    65536 /* a longer one is not kept */

static json_t *former(const struct gfsi_kube_round *r)
{
    return json_loads(gfs_kube_text(r->runtime, "status", "applied", NULL), 0, NULL);
}

/* The directories that outlive a pod as {PATH: true}, a new reference. */
static json_t *caches_of(const struct gfs_runtime *runtime)
{
    const char *own = gfs_kvs_get(&runtime->worker.properties, DATA_FOLDER);
    const char *folder = own != NULL ? own : gfs_kvs_get(&runtime->properties, DATA_FOLDER);
    json_t *paths = json_object();

    for (size_t level = 0; level < runtime->n_tiers; level++) {
        for (size_t i = 0; !runtime->tiers[level].in_pod && i < runtime->tiers[level].n_paths;
             i++) {
            json_auto_t *path = json_sprintf("%s%s%s", runtime->tiers[level].paths[i],
                                             folder != NULL ? " with " DATA_FOLDER "=" : "",
                                             folder != NULL ? folder : "");

            json_object_set_new(paths, json_string_value(path), json_true());
        }
    }

    return paths;
}

void gfsi_kube_applied_note(struct gfsi_kube_round *r, bool reached_workers)
{
    json_t *spec = json_object_get(r->runtime, "spec");
    json_t *journal = gfs_kube_at(spec, "master", "journal", NULL);
    char *addresses gfs_auto_free = gfsi_kube_master_addresses(r->plan);
    json_auto_t *all = json_pack("{s:s*, s:O*, s:{s:{s:O*}, s:O*}}", "masters", addresses, "disk",
                                 r->disk, "spec", "master", "journal", journal, "tieredstore",
                                 json_object_get(spec, "tieredstore"));

    if (gfsi_kube_takes_writes(r)) { /* an edit that the API server refuses can be undone */
        json_auto_t *before = reached_workers ? NULL : former(r);

        json_object_set_new(all, "caches",
                            reached_workers ? caches_of(r->plan->runtime)
                                            : json_incref(json_object_get(before, "caches")));
    }
    if (r->kept->default_replicas[0] != '\0') {
        json_object_set_new(all, "replicas", json_string(r->kept->default_replicas));
    }
    if (r->kept->restricted) {
        json_object_set_new(all, "restricted", json_true());
    }
    if (r->kept->has_writable_mount) {
        json_object_set_new(all, "writableMount", json_true());
    }
    free(r->applied);
    r->applied = json_dumps(all, JSON_COMPACT | JSON_SORT_KEYS);
}

void gfsi_kube_applied_status(const struct gfsi_kube_round *r, json_t *status)
{
    const char *text =
        r->applied != NULL ? r->applied : gfs_kube_text(r->runtime, "status", "applied", NULL);

    if (text[0] != '\0' && strlen(text) <= TEXT_MAX) {
        json_object_set_new(status, "applied", json_string(text));
    }
}

void gfsi_kube_applied_recall(struct gfsi_kube_round *r)
{
    json_auto_t *all = former(r);

    r->kept->restricted = r->kept->restricted || json_is_true(json_object_get(all, "restricted"));
    if (r->fresh) {
        r->kept->has_writable_mount = gfsi_kube_applied_has_writable_mount(r);
    }
}

bool gfsi_kube_applied_has_writable_mount(const struct gfsi_kube_round *r)
{
    json_auto_t *all = former(r);

    return json_is_true(json_object_get(all, "writableMount"));
}

json_t *gfsi_kube_applied_text(const struct gfsi_kube_round *r, const char *member)
{
    json_auto_t *all = former(r);
    json_t *text = json_object_get(all, member);

    return json_is_string(text) ? json_incref(text) : NULL;
}

bool gfsi_kube_applied_drops_cache(const struct gfsi_kube_round *r, char out[GFSI_KUBE_CACHE_SHOWN])
{
    json_auto_t *all = former(r);
    json_auto_t *planned = caches_of(r->plan->runtime);
    const char *path = NULL;
    json_t *value = NULL;

    json_object_foreach(json_object_get(all, "caches"), path, value)
    {
        if (json_object_get(planned, path) == NULL) {
            snprintf(out, GFSI_KUBE_CACHE_SHOWN, "%s", path);
            return true;
        }
    }

    return false;
}

int gfsi_kube_applied_connect(struct gfsi_kube_round *r)
{
    json_auto_t *all = former(r);
    const char *masters = gfs_kube_text(all, "masters", NULL);
    int rc = masters[0] != '\0' ? gfsi_kube_tls_provide(r) : GFS_ENOENT;

    return rc < 0 ? rc : gfsi_kube_connect(r, strdup(masters));
}

void gfsi_kube_applied_restore(struct gfsi_kube_round *r)
{
    json_auto_t *all = former(r);
    json_t *spec = json_object_get(all, "spec");
    json_t *policy = gfs_kube_at(r->runtime, "spec", "cleanCachePolicy", NULL);
    json_t *runtime = json_is_object(spec) ? json_copy(r->runtime) : NULL;

    if (runtime == NULL) {
        return;
    }
    if (policy != NULL) {
        json_object_set(spec, "cleanCachePolicy", policy);
    }
    json_object_set(runtime, "spec", spec);
    json_decref(r->runtime);
    r->runtime = runtime;
}
