/* Volumes of masters and workers that the Dataset names: Secrets, claims of origins, and a backup. */
#include <stdio.h>
#include <string.h>

#include "kubernetes/objects/backup.h"
#include "kubernetes/objects/objects_priv.h"

/* The volume of a Secret, made on its first option. */
static json_t *secret_volume(const char *secret, json_t *mounts, json_t *volumes)
{
    json_t *volume = NULL;
    size_t i = 0;
    char name[32];

    json_array_foreach(volumes, i, volume)
    {
        if (strcmp(gfs_kube_text(volume, "secret", "secretName", NULL), secret) == 0) {
            return volume;
        }
    }

    snprintf(name, sizeof(name), "secret-%zu", json_array_size(volumes));
    volume = json_pack("{s:s, s:{s:s, s:i, s:[]}}", "name", name, "secret", "secretName", secret,
                       "defaultMode", 0400, "items");
    json_array_append_new(volumes, volume);
    json_array_append_new(mounts,
                          json_pack("{s:s, s:o, s:b}", "name", name, "mountPath",
                                    json_sprintf(GFS_SECRETS_DIR "/%s", secret), "readOnly", 1));
    return volume;
}

static void add_secrets(const json_t *options, json_t *mounts, json_t *volumes)
{
    json_t *option = NULL;
    size_t i = 0;

    json_array_foreach(options, i, option)
    {
        const json_t *ref = gfs_kube_at(option, "valueFrom", "secretKeyRef", NULL);
        const char *secret = json_string_value(json_object_get(ref, "name"));
        json_t *key = json_object_get(ref, "key");
        json_t *item = json_pack("{s:O*, s:O*}", "key", key, "path", key);
        json_t *items = NULL;
        size_t at = 0;

        if (secret != NULL && json_is_string(key)) {
            items = gfs_kube_at(secret_volume(secret, mounts, volumes), "secret", "items", NULL);
            while (at < json_array_size(items) && !json_equal(json_array_get(items, at), item)) {
                at++;
            }
            if (at == json_array_size(items)) {
                json_array_append(items, item);
            }
        }
        json_decref(item);
    }
}

/* The data set's encryptOptions as files GFS_SECRETS_DIR/SECRET/KEY, for pods that read origins. */
static void add_all_secrets(const struct gfsi_kube_build *b, const json_t *spec)
{
    const json_t *container = json_array_get(json_object_get(spec, "containers"), 0);
    json_t *mounts = json_object_get(container, "volumeMounts");
    json_t *volumes = json_object_get(spec, "volumes");
    json_t *mount = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(b->dataset, "mounts"), i, mount)
    {
        add_secrets(json_object_get(mount, "encryptOptions"), mounts, volumes);
    }
    add_secrets(json_object_get(b->dataset, "sharedEncryptOptions"), mounts, volumes);
}

/* Read-only, unless the data set can be written. */
static void add_claims(const struct gfsi_kube_build *b, const json_t *spec)
{
    const json_t *container = json_array_get(json_object_get(spec, "containers"), 0);
    json_t *mounts = json_object_get(container, "volumeMounts");
    json_t *volumes = json_object_get(spec, "volumes");

    for (size_t i = 0; i < b->plan->n_claims; i++) {
        const char *claim = b->plan->claims[i].name;
        int read_only = !b->plan->claims[i].writable;
        char name[32];

        snprintf(name, sizeof(name), "claim-%zu", i);
        json_array_append_new(volumes, json_pack("{s:s, s:{s:s, s:b}}", "name", name,
                                                 "persistentVolumeClaim", "claimName", claim,
                                                 "readOnly", read_only));
        json_array_append_new(mounts, json_pack("{s:s, s:o, s:b}", "name", name, "mountPath",
                                                json_sprintf(GFS_CLAIMS_DIR "/%s", claim),
                                                "readOnly", read_only));
    }
}

/* The volume that add_claims has for that claim, in `name`. A pod that has a claim in two volumes does not start. */
static bool find_claim(const struct gfs_plan *plan, const char *claim, char name[32])
{
    for (size_t i = 0; claim != NULL && i < plan->n_claims; i++) {
        if (strcmp(plan->claims[i].name, claim) == 0) {
            snprintf(name, 32, "claim-%zu", i);
            return true;
        }
    }

    return false;
}

/* spec.dataRestoreLocation. One master is enough that has the directory of that node, and each prefers it: as they
 * avoid each other, the first gets there. */
static void add_backup(const struct gfsi_kube_build *b, const json_t *spec)
{
    const json_t *container = json_array_get(json_object_get(spec, "containers"), 0);
    json_t *affinity = json_copy(json_object_get(spec, "affinity"));
    json_t *volume = NULL;
    json_t *mount = NULL;
    char name[32];

    gfsi_kube_backup_volume(b->plan->backup, b->plan->ns, b->plan->name, true, &volume, &mount);
    if (find_claim(b->plan, b->plan->backup->claim, name)) {
        json_object_set_new(mount, "name", json_string(name));
        json_decref(volume);
    } else {
        json_array_append_new(json_object_get(spec, "volumes"), volume);
    }
    json_array_append_new(json_object_get(container, "volumeMounts"), mount);
    if (b->plan->backup->claim == NULL && b->plan->backup_node != NULL) {
        json_object_set_new(affinity, "nodeAffinity",
                            json_pack("{s:[{s:i, s:{s:[{s:s, s:s, s:[s]}]}}]}",
                                      "preferredDuringSchedulingIgnoredDuringExecution", "weight",
                                      100, "preference", "matchExpressions", "key",
                                      GFSI_KUBE_HOSTNAME, "operator", "In", "values",
                                      b->plan->backup_node));
    }
    json_object_set_new((json_t *)(uintptr_t)spec, "affinity", affinity);
}

void gfsi_kube_add_dataset_volumes(const struct gfsi_kube_build *b, enum gfs_role role,
                                   const json_t *spec)
{
    add_all_secrets(b, spec);
    add_claims(b, spec);
    if (role == GFS_ROLE_MASTER && b->plan->backup != NULL) {
        add_backup(b, spec);
    }
}
