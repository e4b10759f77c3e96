/* Origins that are directories: what masters and workers have to have, and may read, of them. */
#include <string.h>

#include <gfs/base/list.h>

#include "desired/desired_priv.h"

#define LOCAL_ROOTS "goosefs.underfs.local.roots"

static struct gfs_plan_claim *find_claim(const struct gfs_plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->n_claims; i++) {
        if (strcmp(plan->claims[i].name, name) == 0) {
            return &plan->claims[i];
        }
    }

    return NULL;
}

/* One that several mounts are on is there once, writable if one of them is. */
static void add_claim(struct gfsi_plan_build *b, const struct gfs_dataset_mount *mount)
{
    struct gfs_plan_claim *claim = find_claim(b->plan, mount->claim);

    if (claim == NULL) {
        claim = &b->plan->claims[b->plan->n_claims++];
        claim->name = mount->claim;
        b->local_roots =
            gfsi_plan_textf(b, "%s," GFS_CLAIMS_DIR "/%s", b->local_roots, mount->claim);
    }
    claim->writable = claim->writable || mount->writable;
}

static void add_root(struct gfsi_plan_build *b, const char *path)
{
    struct gfs_buf item gfs_auto_buf;

    gfs_buf_init(&item, 2 * strlen(path));
    if (gfs_list_append(&item, path) < 0) {
        b->error = gfs_err_set(b->err, GFS_ENOMEM, "out of memory");
    }
    b->local_roots = gfsi_plan_textf(b, "%s,%s", b->local_roots, gfs_buf_str(&item));
}

/* Why this place can't have it; NULL when it can. */
static const char *refusal(const struct gfsi_plan_build *b, const struct gfs_dataset_mount *mount)
{
    bool cluster = b->facts->pods_dir[0] == '\0';

    if (mount->claim == NULL) {
        return cluster ? "directories of nodes can't be mounted: make a PersistentVolumeClaim for "
                         "it, and mount pvc://CLAIM/PATH"
                       : NULL;
    }
    if (!cluster) {
        return "PersistentVolumeClaims need Kubernetes: mount the directory itself, as "
               "local:///PATH";
    }

    return strcmp(mount->claim, b->plan->name) == 0 ? "that is the claim of this Dataset itself"
                                                    : NULL;
}

void gfsi_plan_origins(struct gfsi_plan_build *b)
{
    const struct gfs_dataset *dataset = b->dataset->dataset;

    b->plan->claims = gfsi_plan_zalloc(b, (dataset->n_mounts + 1) * sizeof(*b->plan->claims));
    b->local_roots = "";
    for (size_t i = 0; b->error == 0 && i < dataset->n_mounts; i++) {
        const struct gfs_dataset_mount *mount = &dataset->mounts[i];

        if (strncmp(mount->origin, "file://", 7) != 0) {
            continue;
        }

        const char *why = refusal(b, mount);

        if (why != NULL) {
            b->error =
                gfs_err_set(b->err, GFS_EINVAL, "mountPoint '%.200s': %s", mount->mount_point, why);
        } else if (mount->claim == NULL) {
            add_root(b, mount->origin + 7);
        } else {
            add_claim(b, mount);
        }
    }
}

void gfsi_plan_allow_origins(struct gfsi_plan_build *b, struct gfs_kvs *kvs)
{
    const char *set = gfs_kvs_get(kvs, LOCAL_ROOTS);

    if (b->local_roots[0] != '\0') {
        gfsi_plan_kvs_put(b, kvs, LOCAL_ROOTS,
                          set != NULL ? gfsi_plan_textf(b, "%s%s", set, b->local_roots)
                                      : b->local_roots + 1);
    }
}
