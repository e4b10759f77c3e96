/* The properties that tie a mount to one commit of a repository, or to a volume. They are in the journal with the mount's other
 * properties, so all masters and workers know them, also after a restart. */
#include "service/request_priv.h"

#include <string.h>

#include <gfs/ufs/hub.h>
#include <gfs/ufs/ufs.h>

typedef Goosefs__V1__MountEntry__PropertiesEntry property;

static property *find(const Goosefs__V1__MountEntry *entry, const char *key)
{
    for (size_t i = 0; i < entry->n_properties; i++) {
        if (strcmp(entry->properties[i]->key, key) == 0) {
            return entry->properties[i];
        }
    }

    return NULL;
}

static int set(struct gfs_arena *arena, Goosefs__V1__MountEntry *entry, const char *key,
               const char *value)
{
    property *p = find(entry, key);

    if (p == NULL) {
        property **all = gfs_arena_alloc(arena, (entry->n_properties + 1) * sizeof(property *));

        p = gfs_arena_alloc(arena, sizeof(*p));
        if (all == NULL || p == NULL) {
            return GFS_ENOMEM;
        }

        goosefs__v1__mount_entry__properties_entry__init(p);
        if (entry->n_properties > 0) {
            memcpy(all, entry->properties, entry->n_properties * sizeof(property *));
        }
        all[entry->n_properties++] = p;
        entry->properties = all;
    }

    p->key = gfs_arena_strdup(arena, key);
    p->value = gfs_arena_strdup(arena, value);
    return p->key == NULL || p->value == NULL ? GFS_ENOMEM : 0;
}

int gfsi_master_mount_pin(struct gfsi_master_request *r, struct gfs_ufs *ufs,
                          Goosefs__V1__MountEntry *entry, struct gfs_err *err)
{
    struct gfs_props *added = gfs_props_new();
    int rc = added == NULL ? GFS_ENOMEM : gfs_ufs_pin(ufs, added, err);
    const bool has_commit = rc == 0 && gfs_props_get(added, GFS_UFS_HUB_COMMIT) != NULL;

    if (has_commit && entry->writable && !entry->read_only) {
        rc = gfs_err_set(err, GFS_EINVAL, "%s can't be written: mount it read-only",
                         gfs_ufs_display(ufs));
    }

    /* Only write-back loses data to a missing volume. */
    for (size_t i = 0; rc == 0 && (has_commit || entry->writable) && i < gfs_props_count(added);
         i++) {
        const char *key;
        const char *value;

        gfs_props_at(added, i, &key, &value);
        rc = set(&r->arena, entry, key, value);
        if (strcmp(key, GFS_UFS_HUB_COMMIT) == 0) {
            gfs_info(GFSI_LOG, "origin resolved", "origin=%s commit=%s",
                     GFS_Q(gfs_ufs_display(ufs)), GFS_Q(value));
        }
    }

    gfs_props_free(added);
    return rc;
}

int gfsi_master_mount_keep_pin(struct gfsi_master_request *r, const struct gfsi_master_mount *mount,
                               Goosefs__V1__MountEntry *entry)
{
    const char *at = mount->props;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < mount->n_props; i++) {
        const char *value;
        const char *key = gfsi_master_next_prop(&at, &value);

        if (gfs_ufs_is_pin(key) && find(entry, key) == NULL) {
            rc = set(&r->arena, entry, key, value);
        }
    }

    return rc;
}
