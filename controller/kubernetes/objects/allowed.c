/* Which directories of nodes and which images a runtime may name. */
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>

#include "kubernetes/objects/journal.h"
#include "kubernetes/objects/objects.h"

/* Whether a pattern of the comma list matches. */
static bool is_listed(const char *list, const char *text, int flags)
{
    while (list != NULL && *list != '\0') {
        size_t len = strcspn(list, ",");
        char pattern[PATH_MAX];

        snprintf(pattern, sizeof(pattern), "%.*s", (int)len, list);
        if (fnmatch(pattern, text, flags) == 0) {
            return true;
        }
        list += len + (list[len] == ',');
    }

    return false;
}

/* A directory inside of another allowed one is refused, too: a pod may have it, as the runtime's cache, and
 * put a symbolic link where the next runtime's directory is expected. */
int gfsi_kube_check_path(const char *path, const struct gfsi_kube_place *place, struct gfs_err *err)
{
    char normal[PATH_MAX] = "";
    int rc = gfs_path_normalize(path, normal, sizeof(normal));
    bool allowed = rc == 0 && is_listed(place->allowed_paths, normal, FNM_PATHNAME);
    char *slash = strrchr(normal, '/');

    while (allowed && slash != NULL && slash != normal) {
        *slash = '\0';
        allowed = !is_listed(place->allowed_paths, normal, FNM_PATHNAME);
        slash = strrchr(normal, '/');
    }

    return allowed ? 0
                   : gfs_err_set(err, GFS_EPERM,
                                 "runtimes may not use the directory %.200s of nodes, only %.500s: "
                                 "name one of these, or have it added to --allowed-host-paths of "
                                 "goosefsruntime-controller",
                                 path, place->allowed_paths);
}

int gfsi_kube_check_paths(const json_t *runtime, const struct gfs_object *parsed,
                          const struct gfsi_kube_place *place, struct gfs_err *err)
{
    const json_t *spec = json_object_get(runtime, "spec");
    int rc = strcmp(gfsi_kube_journal_kind(spec), "hostPath") == 0
                 ? gfsi_kube_check_path(gfsi_kube_journal_root(spec, place), place, err)
                 : 0;

    for (size_t level = 0; level < parsed->runtime->n_tiers; level++) {
        const struct gfs_tier *tier = &parsed->runtime->tiers[level];

        for (size_t i = 0; rc == 0 && !tier->in_pod && i < tier->n_paths; i++) {
            rc = gfsi_kube_check_path(tier->paths[i], place, err);
        }
    }

    return rc;
}

static json_t *allowed_disk(const char *path, const struct gfsi_kube_place *place)
{
    char normal[PATH_MAX] = "";
    const bool fits = gfs_path_normalize(path, normal, sizeof(normal)) == 0 &&
                      strpbrk(normal, "*?[\\") == NULL &&
                      !gfs_str_has_prefix(normal, GFS_DEFAULT_MEM_PATH) &&
                      gfsi_kube_check_path(normal, place, NULL) == 0;

    return fits ? json_string(normal) : NULL;
}

json_t *gfsi_kube_default_disk(const json_t *runtime, const struct gfsi_kube_place *place)
{
    json_t *disk =
        allowed_disk(gfsi_kube_journal_root(json_object_get(runtime, "spec"), place), place);
    const char *list = place->allowed_paths;

    while (disk == NULL && list != NULL && *list != '\0') {
        const size_t len = strcspn(list, ",");
        char path[PATH_MAX];

        snprintf(path, sizeof(path), "%.*s", (int)len, list);
        disk = allowed_disk(path, place);
        list += len + (list[len] == ',');
    }

    return disk;
}

static bool keeps_files(const struct gfs_runtime *runtime)
{
    for (size_t i = 0; i < runtime->n_tiers; i++) {
        if (runtime->tiers[i].in_pod) {
            return false;
        }
    }

    return true;
}

int gfsi_kube_check_writes(const struct gfs_plan *plan, const json_t *volume, struct gfs_err *err)
{
    const json_t *modes = gfs_kube_at(volume, "spec", "accessModes", NULL);
    const struct gfs_volume *v = &plan->volume;
    bool same = json_array_size(modes) == v->n_access_modes;

    for (size_t i = 0; same && i < v->n_access_modes; i++) {
        const char *mode = json_string_value(json_array_get(modes, i));

        same = mode != NULL && strcmp(mode, v->access_modes[i]) == 0;
    }
    if (volume != NULL && !same) {
        return gfs_err_set(err, GFS_EPERM,
                           GFSI_KUBE_MODES_FIXED
                           ": put them back, or delete the GooseFSRuntime and create it anew");
    }
    if (plan->writable && !keeps_files(plan->runtime)) {
        return gfs_err_set(err, GFS_EPERM,
                           "a data set that can be written needs workers whose disks outlive a "
                           "pod: spec.tieredstore.levels[].volumeType must be hostPath, not "
                           "emptyDir");
    }

    return 0;
}

/* The length of "registry:5000/name" in "registry:5000/name:tag@digest". */
static size_t repository(const char *image)
{
    size_t digest = strcspn(image, "@");
    const char *slash = memrchr(image, '/', digest);
    size_t last = slash != NULL ? (size_t)(slash - image) : 0;

    return last + strcspn(image + last, ":@");
}

bool gfsi_kube_may_use(const char *image, const struct gfsi_kube_place *place)
{
    char name[PATH_MAX];
    size_t len = repository(image);

    snprintf(name, sizeof(name), "%.*s", (int)len, image);
    return (len == repository(place->image) && strncmp(name, place->image, len) == 0) ||
           is_listed(place->allowed_images, name, 0) || is_listed(place->allowed_images, image, 0);
}

static void note_image(struct gfs_object *runtime, const char *field, const char *paths[2],
                       const struct gfsi_kube_place *place)
{
    const json_t *version = gfs_kube_at(runtime->tree, "spec", field, NULL);
    json_auto_t *image = gfsi_kube_named_image(version);
    const char *tag = gfs_kube_text(version, "imageTag", NULL);

    if (image != NULL && !gfsi_kube_may_use(json_string_value(image), place)) {
        gfs_object_ignore(runtime, paths[0],
                          "pods run %.100s; others need --allowed-images of "
                          "goosefsruntime-controller",
                          place->image);
    } else if (image == NULL && tag[0] != '\0') {
        gfs_object_ignore(runtime, paths[1], "it needs an image");
    }
}

static void note_client_fields(struct gfs_object *runtime)
{
    static const char why[] = "under Pod Security, clients run in the controller's namespace";
    const json_t *fuse = gfs_kube_at(runtime->tree, "spec", "fuse", NULL);

    if (json_object_get(fuse, "image") != NULL) {
        gfs_object_ignore(runtime, "spec.fuse.image", why);
    }
    if (json_object_get(fuse, "annotations") != NULL) {
        gfs_object_ignore(runtime, "spec.fuse.annotations", why);
    }
    if (gfs_kube_at(fuse, "resources", "requests", NULL) != NULL) {
        gfs_object_ignore(runtime, "spec.fuse.resources.requests", why);
    }
}

void gfsi_kube_note_ignored(struct gfs_object *runtime, const struct gfsi_kube_place *place)
{
    const char *version[] = {"spec.goosefsVersion.image", "spec.goosefsVersion.imageTag"};
    const char *client[] = {"spec.fuse.image", "spec.fuse.imageTag"};

    note_image(runtime, "goosefsVersion", version, place);
    if (place->restricted) {
        note_client_fields(runtime);
    } else {
        note_image(runtime, "fuse", client, place);
    }
    gfsi_kube_note_metadata(runtime);
    if (!place->launch_pod &&
        json_object_size(gfs_kube_at(runtime->tree, "spec", "fuse", "resources", NULL)) > 0) {
        gfs_object_ignore(runtime, "spec.fuse.resources",
                          "clients run in the node plugin's pods (launchMode: process)");
    }
}
