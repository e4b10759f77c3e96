/* mount and report: what Fluid executes in the first master. It reads standard output, so nothing else may be there. */
#include <gfs/fluid/fluid.h>

#include <stdio.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/controller/masters.h>

#include "fluid_priv.h"

static void print(FILE *out, json_t *object)
{
    json_dumpf(object, out, JSON_COMPACT);
    fputc('\n', out);
    json_decref(object);
}

static void free_mounts(Goosefs__V1__ListMountsResponse **list)
{
    goosefs__v1__list_mounts_response__free_unpacked(*list, NULL);
}

/* What the Dataset has no more. */
static int unmount_former(struct gfs_client *masters, const struct gfs_dataset *dataset,
                          struct gfs_err *err)
{
    const Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list __attribute__((cleanup(free_mounts))) = NULL;
    int rc = gfs_client_list_mounts(masters, &request, &list, 0, err);

    for (size_t i = 0; rc >= 0 && i < list->n_mounts; i++) {
        rc = gfs_masters_unmount_former(masters, dataset, list->mounts[i]->path, err);
    }

    return rc < 0 ? rc : 0;
}

static int mount_all(struct gfs_client *masters, const struct gfs_dataset *dataset,
                     struct gfs_err *err)
{
    int rc = unmount_former(masters, dataset, err);

    /* Another origin at a path takes the mounts inside it away, so all but the last one are visited twice. */
    for (size_t i = 0; rc == 0 && i + 1 < 2 * dataset->n_mounts; i++) {
        const struct gfs_dataset_mount *mount = &dataset->mounts[i % dataset->n_mounts];

        rc = gfs_masters_mount(masters, mount, err);
        if (rc < 0) {
            gfs_err_wrap(err, rc, "mount %s", mount->path);
        }
    }

    return rc;
}

/* The paths as Fluid has written them. Claims and directories it takes for its own affair. */
static json_t *mounted(const json_t *config)
{
    json_t *paths = json_array();
    json_t *mount = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(config, "mounts"), i, mount)
    {
        const char *origin = json_string_value(json_object_get(mount, "mountPoint"));

        if (!gfs_str_has_prefix(origin, "pvc://") && !gfs_str_has_prefix(origin, "local://")) {
            json_array_append(paths, json_object_get(mount, "path"));
        }
    }

    return json_pack("{s:o}", "mounted", paths);
}

int gfs_fluid_mount(struct gfs_command *cmd)
{
    struct gfsi_fluid f gfsi_auto_fluid = {0};
    struct gfs_client *masters = NULL;
    int rc = gfsi_fluid_load_config(false, &f, &cmd->error);

    rc = rc < 0 ? rc : gfsi_fluid_connect(&f, &masters, &cmd->error);
    rc = rc < 0 ? rc : mount_all(masters, f.dataset->dataset, &cmd->error);
    if (rc == 0) {
        print(cmd->out, mounted(f.config));
    }

    gfs_client_free(masters);
    return rc;
}

static void print_figures(FILE *out, const struct gfs_observation *seen)
{
    char cached[32], capacity[32], total[32], percent[16];

    /* Nobody counts hits for the whole of a data set. */
    print(out,
          json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "cached",
                    gfs_status_size(seen->cached, cached, sizeof(cached)), "cachedPercentage",
                    gfs_status_percent(seen->cached, seen->ufs_total, percent, sizeof(percent)),
                    "cacheCapacity", gfs_status_size(seen->capacity, capacity, sizeof(capacity)),
                    "cacheHitRatio", "", "ufsTotal",
                    gfs_status_size(seen->ufs_total, total, sizeof(total)), "fileNum",
                    json_sprintf("%llu", (unsigned long long)seen->files)));
}

int gfs_fluid_report(struct gfs_command *cmd)
{
    struct gfsi_fluid f gfsi_auto_fluid = {0};
    struct gfs_client *masters = NULL;
    struct gfs_masters_view view;
    struct gfs_observation seen = {0};
    struct gfs_dataset_status *status gfs_auto_free = calloc(1, sizeof(*status));
    int rc = status != NULL ? gfsi_fluid_load_config(false, &f, &cmd->error)
                            : gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");

    rc = rc < 0 ? rc : gfsi_fluid_connect(&f, &masters, &cmd->error);
    if (rc == 0) {
        status->phase = GFS_DATASET_BOUND; /* the others are not asked for their caches */
        gfs_masters_observe(masters, f.dataset->dataset, true, status, &seen, &view);
        rc = seen.cache_known ? 0
                              : gfs_err_set(&cmd->error, GFS_EUNAVAIL,
                                            "the masters do not tell: is there a leader?");
    }
    if (rc == 0) {
        print_figures(cmd->out, &seen);
    }

    gfs_client_free(masters);
    return rc;
}
