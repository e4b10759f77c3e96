/* Where a backup of a namespace is. */
#include <stddef.h>
#include <string.h>

#include <gfs/base/str.h>

#include "api/fields_priv.h"

bool gfsi_plan_read_location(const struct gfsi_plan_node *node, void *out)
{
    struct gfs_location at = {.text = NULL};
    char path[1024];

    if (!gfsi_plan_read_text(node, &at.text)) {
        return false;
    }
    if (at.text[0] == '\0') { /* as Fluid's programs write what is not there */
        return true;
    }

    bool claimed = gfs_str_has_prefix(at.text, "pvc://");
    const char *rest = claimed ? at.text + strlen("pvc://") : at.text + strlen("local://");
    size_t len = claimed ? strcspn(rest, "/") : 0;

    if ((!claimed && !gfs_str_has_prefix(at.text, "local:///")) || (claimed && len == 0) ||
        gfs_path_normalize(rest[len] != '\0' ? rest + len : "/", path, sizeof(path)) < 0) {
        gfsi_plan_error(node, "%s '%.100s' must be pvc://CLAIM/PATH or local:///PATH", node->path,
                        at.text);
        return false;
    }

    at.claim = claimed ? gfs_arena_printf(node->ctx->arena, "%.*s", (int)len, rest) : NULL;
    at.path = gfs_arena_strdup(node->ctx->arena, path + claimed);
    if (at.path == NULL || (claimed && at.claim == NULL)) {
        node->ctx->nomem = true;
        return false;
    }
    if (claimed && !gfsi_plan_is_word(at.claim)) {
        gfsi_plan_error(node, "%s '%.100s': that can't be a PersistentVolumeClaim", node->path,
                        at.text);
        return false;
    }

    *(struct gfs_location *)out = at;
    return true;
}

#define OF(member) .at = offsetof(struct gfs_dataset, member)

const struct gfsi_plan_field gfsi_plan_restore[] = {
    {.name = "path", OF(backup), .read = gfsi_plan_read_location},
    {.name = "nodeName", OF(backup_node), .read = gfsi_plan_read_text},
    {.name = NULL},
};
