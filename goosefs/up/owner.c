#include "owner.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/arena.h>
#include <gfs/base/str.h>

struct id {
    const char *property;
    const char *client_property;
    const char *variable;
    bool is_group;
};

static const struct id UID = {"goosefs.security.owner.uid", "goosefs.fuse.uid", "SUDO_UID", false};
static const struct id GID = {"goosefs.security.owner.gid", "goosefs.fuse.gid", "SUDO_GID", true};

/* What the objects have the client show for files without an owner; NULL if they say nothing. */
static const char *find_client_id(const struct gfs_runtime *runtime, const struct id *id)
{
    const struct gfs_kvs *const places[] = {&runtime->fuse.properties, &runtime->fuse_options,
                                            &runtime->properties};
    const char *text = NULL;

    for (size_t i = 0; text == NULL && i < sizeof(places) / sizeof(places[0]); i++) {
        text = gfs_kvs_get(places[i], id->client_property);
    }

    return text;
}

static int find_id(const struct gfsi_up_objects *objects, const struct id *id, uint64_t *out,
                   struct gfs_err *err)
{
    const struct gfs_runtime *runtime = objects->runtime->runtime;
    const struct gfs_user *owner = &objects->dataset->dataset->owner;
    const char *named = find_client_id(runtime, id);
    const char *text = named != NULL ? named : getenv(id->variable);

    owner = owner->given ? owner : &runtime->run_as;
    if (named == NULL && owner->given) {
        *out = (uint64_t)(id->is_group ? owner->gid : owner->uid);
        return 0;
    }

    return gfs_parse_u64(text != NULL && text[0] != '\0' ? text : "0", UINT32_MAX - 1, out) == 0
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "%s is not a numeric id",
                             named != NULL ? id->client_property : id->variable);
}

/* A value that the user has written stays. */
static int suggest(struct gfs_object *runtime, struct gfs_component *to, const char *property,
                   uint64_t id, struct gfs_err *err)
{
    if (gfs_kvs_get(&runtime->runtime->properties, property) != NULL ||
        gfs_kvs_get(&to->properties, property) != NULL) {
        return 0;
    }

    const char *value = gfs_arena_printf(runtime->arena, "%" PRIu64, id);

    return value != NULL && gfs_kvs_set(&to->properties, runtime->arena, property, value) != NULL
               ? 0
               : gfs_err_set(err, GFS_ENOMEM, "out of memory");
}

int gfsi_up_set_owner(struct gfsi_up_objects *objects, bool allow_other, struct gfs_err *err)
{
    struct gfs_object *runtime = objects->runtime;
    struct gfs_component *master = &runtime->runtime->master;
    uint64_t uid = 0;
    uint64_t gid = 0;
    int rc = find_id(objects, &UID, &uid, err);

    rc = rc < 0 ? rc : find_id(objects, &GID, &gid, err);
    rc = rc < 0 ? rc : suggest(runtime, master, UID.property, uid, err);
    rc = rc < 0 ? rc : suggest(runtime, master, GID.property, gid, err);
    rc = rc < 0 ? rc : suggest(runtime, &runtime->runtime->worker, UID.property, uid, err);
    if (rc == 0 && allow_other &&
        gfs_kvs_set(&master->properties, runtime->arena, "goosefs.security.allow.other", "true") ==
            NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    return rc;
}
