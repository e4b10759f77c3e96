/* The mode and owner of listed files whose origin stores none.
 *
 * The leader puts the defaults into each listing before it proposes the listing, so masters of all versions apply the same
 * values. A change of the defaults rewrites no inode. It records its time in a setting, and an inode that was compared with the
 * origin before that time is compared again on its next use (service/find.c). The same happens when a mount moves to another
 * commit. */
#include "origin/default_access_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/ufs/hub.h>

#include "namespace/owner_priv.h"
#include "origin/loader_priv.h"
#include "origin/origin_priv.h"
#include "quorum/quorum_priv.h"

#define SINCE_PREFIX "default-access."
#define KEY_SIZE     (sizeof(SINCE_PREFIX) + GFSI_ID_SIZE)

enum property { S3_MODE, MODE, DIRECTORY_MODE, UID, GID, N_PROPERTIES };

/* Behind "goosefs" or "alluxio". goosefs/ufs/prop_table.c documents them. */
static const char *const NAMES[N_PROPERTIES] = {
    [S3_MODE] = ".underfs.s3.default.mode",
    [MODE] = ".underfs.default.mode",
    [DIRECTORY_MODE] = ".underfs.default.directory.mode",
    [UID] = ".underfs.default.uid",
    [GID] = ".underfs.default.gid",
};

/* The inputs, from a mount's record or from its journal entry. */
struct options {
    const char *uri;
    bool for_all;
    bool has[N_PROPERTIES];
    uint32_t values[N_PROPERTIES];
};

static bool parse_mode(const char *text, uint64_t *out)
{
    const size_t len = strlen(text);

    *out = strtoull(text, NULL, 8);
    return len >= 3 && strspn(text, "01234567") == len && *out <= 07777;
}

/* Ignores other properties. */
static int take_property(struct options *options, const char *key, const char *value,
                         struct gfs_err *err)
{
    size_t i = 0;
    uint64_t number;

    while (i < N_PROPERTIES && !gfs_str_has_suffix(key, NAMES[i])) {
        i++;
    }

    if (i == N_PROPERTIES) {
        return 0;
    }

    const bool is_id = i == UID || i == GID;

    if (is_id ? gfs_parse_u64(value, UINT32_MAX - 1, &number) != 0 : !parse_mode(value, &number)) {
        return gfs_err_set(err, GFS_EINVAL, "%s: '%.100s' is not %s", key, value,
                           is_id ? "a numeric id" : "an octal mode such as 0644");
    }

    options->has[i] = true;
    options->values[i] = (uint32_t)number;
    return 0;
}

/* An origin without modes belongs to the dataset's owner. Stored modes may be wide, so its root keeps other users out. A group
 * that the mount names gets in. Root's ids stay empty, as clients show them anyway and objects need not store them. */
static void give_to(const struct gfsi_master_owner *owner, const struct options *o,
                    struct gfsi_master_default_access *out)
{
    if (!o->has[UID] && owner->uid != 0) {
        snprintf(out->owner, sizeof(out->owner), "%" PRIu32, owner->uid);
    }

    if (!o->has[GID] && owner->gid != 0) {
        snprintf(out->group, sizeof(out->group), "%" PRIu32, owner->gid);
    }

    if (!owner->allows_other) {
        out->write_bits &= 0200;
        out->for_owner = true;
        out->gate = o->has[GID] ? 07770 : 07700;
    }
}

static void derive(struct gfsi_master_view *view, const struct options *o,
                   struct gfsi_master_default_access *out)
{
    const enum property file = o->has[MODE] ? MODE : S3_MODE;
    const bool stores_modes = gfsi_master_origin_is_local(o->uri);
    struct gfsi_master_owner owner;
    const bool has_owner = gfsi_master_view_owner(view, &owner);

    *out = (struct gfsi_master_default_access){.file_mode = GFSI_NO_MODE,
                                               .directory_mode = GFSI_NO_MODE,
                                               .stores_modes = stores_modes,
                                               .lists_owners = stores_modes && has_owner,
                                               .gate = GFSI_NO_MODE};
    if (out->lists_owners) {
        return;
    }

    if (!stores_modes && o->has[file]) {
        out->file_mode = o->values[file];
        out->directory_mode = out->file_mode | (out->file_mode & 0444) >> 2;
    }

    if (!stores_modes && o->has[DIRECTORY_MODE]) {
        out->directory_mode = o->values[DIRECTORY_MODE];
    }

    /* Write access is for all users only as long as the mount names no owner. */
    if (o->for_all) {
        out->write_bits = !o->has[UID] ? 0222 : stores_modes ? 0 : 0200;
    }

    if (o->has[UID]) {
        snprintf(out->owner, sizeof(out->owner), "%" PRIu32, o->values[UID]);
        out->for_owner = true;
    }

    if (o->has[GID]) {
        snprintf(out->group, sizeof(out->group), "%" PRIu32, o->values[GID]);
    }

    if (has_owner) {
        give_to(&owner, o, out);
    }
}

void gfsi_master_default_access_of(struct gfsi_master_view *view, uint32_t mount_id,
                                   struct gfsi_master_default_access *out)
{
    struct options options = {.uri = ""};
    struct gfsi_master_mount mount;

    if (gfsi_master_view_mount(view, mount_id, &mount) == 0) {
        const char *at = mount.props;

        options.uri = mount.uri;
        options.for_all = mount.for_all;
        for (size_t i = 0; i < mount.n_props; i++) {
            const char *value;
            const char *key = gfsi_master_next_prop(&at, &value);

            /* Earlier releases stored any value of s3.default.mode, and ignored it. */
            (void)take_property(&options, key, value, NULL);
        }
    }

    derive(view, &options, out);
}

void gfsi_master_default_access_apply(const struct gfsi_master_default_access *access,
                                      Goosefs__V1__InodeEntry *child)
{
    const uint32_t mode = child->directory ? access->directory_mode : access->file_mode;

    child->mode =
        mode != GFSI_NO_MODE ? mode : child->mode | ((child->mode >> 1) & access->write_bits);
    child->owner = (char *)(uintptr_t)access->owner;
    child->group = (char *)(uintptr_t)access->group;
}

void gfsi_master_default_access_root(struct gfsi_master_view *view, struct gfsi_master_inode *root,
                                     struct gfsi_master_default_access *storage)
{
    gfsi_master_default_access_of(view, root->mount_id, storage);
    if ((root->flags & (GFSI_ACCESS | GFSI_STORED)) == 0 &&
        storage->directory_mode != GFSI_NO_MODE) {
        root->mode = storage->directory_mode;
    } else if ((root->flags & (GFSI_ACCESS | GFSI_STORED)) == 0 && storage->for_owner) {
        root->mode &= 0755;
    }

    /* Neither chmod nor chown opens a private mount: `cp -a` and tar do both to the directory that they fill. */
    if (storage->gate != GFSI_NO_MODE) {
        root->mode &= storage->gate;
        root->owner.len = root->group.len = 0;
    }

    /* The root of a directory origin stays closed until the origin has told its mode. */
    if (storage->lists_owners && root->owner.len == 0) {
        root->mode = 0700;
    }

    if (root->owner.len == 0) {
        root->owner = (struct gfsi_master_str){storage->owner, strlen(storage->owner)};
    }

    if (root->group.len == 0) {
        root->group = (struct gfsi_master_str){storage->group, strlen(storage->group)};
    }
}

/* ---- changes of the defaults ---------------------------------------------------------------- */

int64_t gfsi_master_default_access_since(struct gfsi_master_view *view, uint32_t mount_id)
{
    char key[KEY_SIZE];
    char value[24];
    int64_t since_ms = 0;

    /* A time in the future comes from another leader's clock. No comparison could catch up with it. */
    snprintf(key, sizeof(key), SINCE_PREFIX "%" PRIu32, mount_id);
    return gfsi_master_view_setting(view, key, value, sizeof(value)) == 0 &&
                   gfs_parse_i64(value, 0, gfs_clock_wall_ms(), &since_ms) == 0
               ? since_ms
               : 0;
}

int gfsi_master_default_access_record_change(struct gfs_master *m, uint32_t mount_id,
                                             struct gfs_err *err)
{
    char key[KEY_SIZE];
    char value[24];

    snprintf(key, sizeof(key), SINCE_PREFIX "%" PRIu32, mount_id);
    snprintf(value, sizeof(value), "%" PRId64, gfs_clock_wall_ms());
    return gfsi_master_propose_setting(m, key, value, NULL, err);
}

/* The id of the mount at `path` if its defaults differ from `options`; else 0. */
static uint32_t find_changed(struct gfs_master *m, const char *path, const struct options *options)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_default_access before;
    struct gfsi_master_default_access after;
    struct gfsi_master_inode root;
    const char *rest;

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0 ||
        gfsi_master_view_resolve(view, path, &root, &rest) != 0) {
        return 0;
    }

    gfsi_master_default_access_of(view, root.mount_id, &before);
    derive(view, options, &after);

    const bool same =
        before.file_mode == after.file_mode && before.directory_mode == after.directory_mode &&
        before.write_bits == after.write_bits && strcmp(before.owner, after.owner) == 0 &&
        strcmp(before.group, after.group) == 0;

    return same ? 0 : root.mount_id;
}

/* The mount point's inode if the entry moves its mount to another commit; else 0. */
static uint64_t find_moved(struct gfs_master *m, const Goosefs__V1__MountEntry *entry,
                           uint32_t *out_mount_id)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount;
    struct gfsi_master_inode root;
    const char *rest;

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0 ||
        gfsi_master_view_resolve(view, entry->path, &root, &rest) != 0 ||
        gfsi_master_view_mount(view, root.mount_id, &mount) != 0) {
        return 0;
    }

    const char *commit = gfsi_master_mount_commit(&mount);

    for (size_t i = 0; commit != NULL && i < entry->n_properties; i++) {
        if (strcmp(entry->properties[i]->key, GFS_UFS_HUB_COMMIT) == 0 &&
            strcmp(entry->properties[i]->value, commit) != 0) {
            *out_mount_id = mount.id;
            return root.id;
        }
    }

    return 0;
}

static bool is_stopping(void *arg)
{
    return atomic_load(&((struct gfs_master *)arg)->stopping);
}

static void on_listed(void *arg, int rc, const struct gfs_err *err)
{
    (void)arg;
    if (rc == 0) {
        gfs_info(GFSI_LOG, "mount's new commit listed", "result=ok");
    } else {
        gfs_warn(GFSI_LOG, "cannot list a mount's new commit; directories follow on their next use",
                 "error=%s", GFS_Q(gfs_err_text(err, rc)));
    }
}

/* Clients with a lease on a directory do not ask for it again. A listing that changes the directory recalls the lease. */
static void list_new_commit(struct gfs_master *m, uint64_t root)
{
    const struct gfsi_master_tree_opts opts = {.root = root,
                                               .fresh_after_ms = gfs_clock_wall_ms(),
                                               .cancelled = is_stopping,
                                               .done = on_listed,
                                               .arg = m};
    const int rc = gfsi_master_tree_load(m, &opts);

    if (rc != 0) {
        on_listed(m, rc, NULL);
    }
}

int gfsi_master_propose_mount(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                              int64_t *out_result, struct gfs_err *err)
{
    const bool remounts = entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT;
    const Goosefs__V1__MountEntry *mount = remounts ? entry->remount : entry->mount;
    struct options options = {.uri = mount->ufs_uri,
                              .for_all = mount->for_all && mount->writable && !mount->read_only};
    int rc = 0;

    for (size_t i = 0; i < mount->n_properties && rc == 0; i++) {
        rc = take_property(&options, mount->properties[i]->key, mount->properties[i]->value, err);
    }

    uint32_t changed = rc == 0 && remounts ? find_changed(m, mount->path, &options) : 0;
    const uint64_t moved = rc == 0 && remounts ? find_moved(m, mount, &changed) : 0;

    /* The first record survives a crash right after the entry. The second covers listings between the two. */
    rc = changed != 0 ? gfsi_master_default_access_record_change(m, changed, err) : rc;
    rc = rc != 0 ? rc : gfsi_master_propose(m, entry, out_result, err);
    rc = rc != 0 || changed == 0 ? rc : gfsi_master_default_access_record_change(m, changed, err);
    if (rc == 0 && moved != 0) {
        list_new_commit(m, moved);
    }

    return rc;
}
