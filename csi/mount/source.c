#include "mount/source_priv.h"

#include <stdio.h>
#include <string.h>

#include "mount/generation_priv.h"

bool gfsi_csi_source_second(const struct gfsi_csi_volume *volume, struct gfsi_csi_volume *out)
{
    *out = *volume;
    return snprintf(out->fluid_path, sizeof(out->fluid_path), "%s" GFSI_SECOND_SUFFIX,
                    volume->fluid_path) < (int)sizeof(out->fluid_path);
}

const struct gfs_mount_entry *gfsi_csi_source_find_second(const struct gfs_mounttable *table,
                                                          const struct gfsi_csi_volume *volume)
{
    struct gfsi_csi_volume second;

    return gfsi_csi_source_second(volume, &second) ? gfsi_csi_mounts_find(table, &second) : NULL;
}

/* Leaves *out as it is if nothing is mounted. */
static int read_kind(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                     bool *out_writable, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    int rc = node->mounts.read(node->mounts.self, &table, err);
    const struct gfs_mount_entry *mount = rc == 0 ? gfsi_csi_mounts_find(table, volume) : NULL;

    if (mount != NULL) {
        *out_writable = !mount->fs_read_only;
    }
    return rc;
}

/* Fluid's runtimes mount by themselves, one of them with our type. They have no configuration for
 * our client, and the keeper does not know their mounts. */
static bool is_other_engines(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                             int64_t deadline)
{
    char generation[GFSI_DIGEST_SIZE];
    char id[GFS_KEEPER_ID_MAX + 1];
    uint32_t state;

    if (strcmp(volume->mount_type, GFSI_GOOSEFS_TYPE) != 0) {
        return true;
    }
    gfsi_csi_generation_now(node, volume->fluid_path, generation);
    gfsi_csi_fuse_keeper_id(node->rules.mount_root, volume->fluid_path, id);
    return generation[0] == '\0' &&
           (node->keeper.mount == NULL ||
            node->keeper.state(node->keeper.self, id, deadline, &state, NULL) == GFS_ENOENT);
}

int gfsi_csi_source_ensure(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                           int64_t deadline, struct gfsi_csi_volume *out, struct gfs_err *err)
{
    const struct gfsi_csi_volume *volume = &request->volume;
    const bool writes = volume->writable && !request->use.read_only;

    *out = *volume;
    out->writable = writes;

    int rc = read_kind(node, volume, &out->writable, err);

    if (rc < 0 || out->writable == writes || is_other_engines(node, volume, deadline)) {
        return rc;
    }
    if (node->keeper.mount == NULL) {
        return request->use.read_only
                   ? gfs_err_set(
                         err, GFS_EPRECONDITION,
                         "%s is writable, and a read-only mount beside it needs fuse-keeper",
                         volume->fluid_path)
                   : 0;
    }
    if (!gfsi_csi_source_second(volume, out)) {
        return gfs_err_set(err, GFS_EINVAL, "fluid_path is too long for a second mount");
    }
    out->writable = writes;
    return gfsi_csi_fuse_ensure(node, out, !request->skip_ready_check, deadline, NULL, err);
}
