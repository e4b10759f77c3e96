#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "mount/source_priv.h"

/* One publish under way. */
struct publish {
    struct gfsi_csi_node *node;
    const struct gfsi_csi_request *request;
    const struct gfsi_csi_volume *volume; /* the request's */
    const char *path;                     /* ... and target */
    struct gfsi_csi_volume source;        /* the volume at the mount that the target is to show */
    struct gfsi_csi_place target;
    bool created; /* the target directory is ours */
    bool mounted;
};

/* ---- what the journal says ---- */

/* Compares with what is known of the volume, and of others at the target. */
static int check_journal(const struct publish *p, struct gfs_err *err)
{
    const struct gfsi_csi_use *use = &p->request->use;
    const char *staging = p->request->staging;
    const char *id = p->volume->id;
    struct gfsi_csi_journal *journal = p->node->journal;
    struct gfsi_csi_volume known;
    struct gfsi_csi_use other;

    if (gfsi_csi_journal_find_use(journal, id, GFSI_PUBLISHED, p->path, &other) == 0 &&
        strcmp(other.digest, use->digest) != 0) {
        return gfs_err_set(err, GFS_EEXIST, "the volume is published here with other parameters");
    }
    /* When the journal was lost the request says all that is needed. */
    if (gfsi_csi_journal_find(journal, id, &known) == 0 &&
        !gfsi_csi_volume_same_source(&known, p->volume)) {
        return gfs_err_set(err, GFS_EPRECONDITION, "the volume was staged from another path");
    }
    if (staging[0] != '\0' && gfsi_csi_journal_count_uses(journal, id, GFSI_STAGED) > 0 &&
        gfsi_csi_journal_find_use(journal, id, GFSI_STAGED, staging, NULL) < 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "the volume is not staged at %s", staging);
    }
    if (gfsi_csi_journal_find_target(journal, p->path, id, NULL, NULL) == 0) {
        return gfs_err_set(err, GFS_EEXIST, "another volume is published at this target");
    }
    if (gfsi_csi_journal_find_other_use(journal, id, GFSI_PUBLISHED, p->path, &other) < 0) {
        return 0;
    }
    if (!gfsi_csi_mode_is_multi_target(use->access_mode) ||
        !gfsi_csi_mode_is_multi_target(other.access_mode)) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "the access mode allows one target only, and there is another");
    }
    if (strcmp(other.capability, use->capability) != 0) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "the volume is published elsewhere with another capability");
    }
    return 0;
}

/* A publish after the journal was lost: kubelet believes the volume staged and will unstage it. */
static int remember_staging(struct publish *p, struct gfs_err *err)
{
    struct gfsi_csi_use use = {.access_mode = p->request->use.access_mode};

    if (p->request->staging[0] == '\0' ||
        gfsi_csi_journal_count_uses(p->node->journal, p->volume->id, GFSI_STAGED) > 0) {
        return 0;
    }
    memcpy(use.path, p->request->staging, sizeof(use.path));
    return gfsi_csi_journal_put(p->node->journal, p->volume, GFSI_STAGED, &use, err);
}

/* ---- what the mount table says ---- */

/* Whether `at` shows what is to be published: the file system at `fuse`, at the sub path. */
static bool shows_volume(const struct publish *p, const struct gfs_mount_entry *fuse,
                         const struct gfs_mount_entry *at)
{
    char root[2 * GFSI_PATH_MAX];

    if (fuse == NULL || !gfsi_csi_mounts_same_fs(fuse, at)) {
        return false;
    }
    if (p->volume->sub_path[0] == '\0') {
        return strcmp(at->root, fuse->root) == 0;
    }
    return gfs_path_join(root, sizeof(root), fuse->root, p->volume->sub_path) == 0 &&
           strcmp(at->root, root) == 0;
}

/* "ro" of the mount itself: the file system below may be read-only whatever was asked for. */
static bool is_read_only_mount(const struct gfs_mount_entry *entry)
{
    return gfs_str_has_prefix(entry->options, "ro") &&
           (entry->options[2] == '\0' || entry->options[2] == ',');
}

/* Whether the right mount is at the target, in the right way. 1: yes; 0: the target is free now. A
 * mount that does not belong there is taken down first. */
static int check_target(struct publish *p, const struct gfs_mounttable *table, struct gfs_err *err)
{
    const struct gfs_mount_entry *fuse = gfs_mounttable_find(table, p->volume->fluid_path);
    const struct gfs_mount_entry *at = gfs_mounttable_find(table, p->path);

    if (at == NULL) {
        return 0;
    }
    if (!shows_volume(p, fuse, at)) {
        fuse = gfsi_csi_source_find_second(table, p->volume);
    }
    if (!p->request->use.symlink && shows_volume(p, fuse, at)) {
        /* A copy of a read-only mount is read-only whatever was asked for, and a repair may be. */
        const bool repaired = gfs_mounttable_depth(table, p->path) > 1;

        if (is_read_only_mount(at) == (p->request->use.read_only || is_read_only_mount(fuse)) ||
            (repaired && is_read_only_mount(at))) {
            gfs_debug("csi", "published here already", "volume=%s path=%s", GFS_Q(p->volume->id),
                      GFS_Q(p->path));
            return 1;
        }
        return gfs_err_set(err, GFS_EEXIST, "the volume is published here %s",
                           is_read_only_mount(at) ? "read-only" : "writable");
    }
    if (strcmp(at->fstype, p->volume->mount_type) != 0 &&
        gfsi_csi_journal_find_use(p->node->journal, p->volume->id, GFSI_PUBLISHED, p->path, NULL) <
            0) {
        return gfs_err_set(err, GFS_EEXIST, "something else is mounted at %s", p->path);
    }

    /* A mount of a client that is gone for good (a new one has another file system below). */
    gfs_info("csi", "stale mount replaced", "volume=%s path=%s", GFS_Q(p->volume->id),
             GFS_Q(p->path));
    return gfsi_csi_node_unmount_all(p->node, &p->target, p->path, err);
}

/* ---- binding ---- */

/* A mount serves pods of many groups at once, so none can be made its owner. What the pod's group
 * needs is there when everybody may read; owners and modes below are the dataset's. */
static int check_group(struct publish *p, int source, int64_t deadline, struct gfs_err *err)
{
    int64_t left = deadline - gfs_clock_mono();
    int fd gfs_auto_fd = -1;
    mode_t mode = 0;

    if (!p->request->for_group) {
        return 0;
    }

    int rc =
        gfsi_csi_prober_open(p->node->prober, source, ".",
                             left < p->node->probe_ns ? left : p->node->probe_ns, &fd, &mode, err);

    if (rc < 0) {
        return gfs_err_wrap(err, rc, "mode of the volume");
    }
    if ((mode & (S_IROTH | S_IXOTH)) != (S_IROTH | S_IXOTH)) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "volume_mount_group: the volume's mode %03o does not let others read",
                           (unsigned)(mode & 0777));
    }
    return 0;
}

static int verify(struct publish *p, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    int rc = p->node->mounts.read(p->node->mounts.self, &table, err);

    if (rc < 0) {
        return rc;
    }

    const struct gfs_mount_entry *at = gfs_mounttable_find(table, p->path);

    if (at == NULL || (p->request->use.read_only && !at->read_only)) {
        return gfs_err_set(err, GFS_EINTERNAL, "the mount at %s is not what was asked for",
                           p->path);
    }
    /* The mount at fluid_path may have gone just before it was opened: a bare directory is no
     * volume. */
    if (!p->request->skip_ready_check && strcmp(at->fstype, p->volume->mount_type) != 0) {
        return gfs_err_set(err, GFS_EUNAVAIL, "no %s is mounted at %s any more",
                           p->volume->mount_type, p->source.fluid_path);
    }
    if (strcmp(at->fstype, p->volume->mount_type) == 0 && at->fs_read_only == p->source.writable) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the file system at %s is %s", p->source.fluid_path,
                           at->fs_read_only ? "read-only" : "writable");
    }
    return 0;
}

/* A former version linked what is bound now. */
static int remove_link(const struct publish *p, struct gfs_err *err)
{
    struct gfsi_csi_use use;

    return gfsi_csi_journal_find_use(p->node->journal, p->volume->id, GFSI_PUBLISHED, p->path,
                                     &use) == 0 &&
                   use.symlink
               ? gfsi_csi_place_remove(&p->target, err)
               : 0;
}

static int bind_target(struct publish *p, int64_t deadline, struct gfs_err *err)
{
    int source gfs_auto_fd = -1;
    int target gfs_auto_fd = -1;
    struct gfsi_csi_bind bind = {
        .source_path = p->source.fluid_path, .target_path = p->path, .flags = p->request->flags};
    int rc = gfsi_csi_fuse_open(p->node, &p->source, deadline, &source, err);

    if (rc < 0 || (rc = check_group(p, source, deadline, err)) < 0 ||
        (rc = remove_link(p, err)) < 0 ||
        (rc = gfsi_csi_place_mkdir(&p->target, &p->created, err)) < 0 ||
        (rc = gfsi_csi_place_open_leaf(&p->target, &target, err)) < 0) {
        return rc;
    }
    bind.source = source;
    bind.target = target;
    bind.flags.read_only = p->request->use.read_only;
    rc = p->node->mounts.bind(p->node->mounts.self, &bind, err);
    if (rc < 0) {
        return rc;
    }
    p->mounted = true;
    gfs_debug("csi", "bound", "volume=%s source=%s sub_path=%s path=%s read_only=%d",
              GFS_Q(p->volume->id), GFS_Q(p->source.fluid_path), GFS_Q(p->volume->sub_path),
              GFS_Q(p->path), bind.flags.read_only);
    return verify(p, err);
}

/* Fluid's other method: a link to the mount itself, for nodes where binds do not propagate. Never to what is in the
 * mount (request/request.c). */
static int link_target(struct publish *p, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    const char *source = p->source.fluid_path;
    char now[GFSI_PATH_MAX + 2];
    int rc = p->node->mounts.read(p->node->mounts.self, &table, err);

    if (rc < 0) {
        return rc;
    }

    const struct gfs_mount_entry *fuse = gfs_mounttable_find(table, source);

    if (p->volume->sub_path[0] != '\0') {
        return gfs_err_set(err, GFS_EPERM, "no symbolic link leads into a data set");
    }
    if (p->request->use.read_only && (fuse == NULL || !fuse->read_only)) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "a symbolic link cannot make a writable mount read-only");
    }

    ssize_t n = readlinkat(p->target.parent, p->target.leaf, now, sizeof(now) - 1);

    if (n >= 0 && (size_t)n == strlen(source) && memcmp(now, source, (size_t)n) == 0) {
        return 0;
    }

    rc = gfsi_csi_place_remove(&p->target, err);
    if (rc < 0) {
        return rc;
    }
    if (symlinkat(source, p->target.parent, p->target.leaf) < 0) {
        return gfs_err_set_errno(err, errno, "link at %s", p->path);
    }
    p->created = true;
    return 0;
}

static void undo_publish(struct publish *p)
{
    struct gfs_err why = GFS_ERR_INIT;
    /* Ours is the top one at the place, whatever the path to it is called by now. */
    int rc = p->mounted ? gfsi_csi_node_unmount_top(p->node, &p->target, p->path, &why) : 0;

    if (rc == 0 && p->created) {
        rc = gfsi_csi_place_remove(&p->target, &why);
    }
    if (rc < 0) {
        gfs_warn("csi", "publish not undone", "volume=%s path=%s error=%s", GFS_Q(p->volume->id),
                 GFS_Q(p->path), GFS_Q(gfs_err_text(&why, rc)));
    }
}

/* The part that needs the mount table and the target's parent directory. */
static int mount_target(struct publish *p, int64_t deadline, struct gfs_err *err)
{
    struct gfsi_csi_node *node = p->node;
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    int rc = node->mounts.read(node->mounts.self, &table, err);

    if (rc == 0) {
        rc = gfsi_csi_place_open(table, node->rules.kubelet_root, p->path, &p->target, err);
    }
    if (rc < 0) {
        return rc == GFS_ENOENT ? gfs_err_wrap(err, GFS_EPRECONDITION, "target_path") : rc;
    }

    rc = check_target(p, table, err);
    if (rc == 0) {
        rc = gfsi_csi_source_ensure(node, p->request, deadline, &p->source, err);
    }
    if (rc == 0) {
        rc = p->request->use.symlink ? link_target(p, err) : bind_target(p, deadline, err);
    }
    if (rc >= 0) {
        rc = remember_staging(p, err);
    }
    if (rc == 0) {
        rc = gfsi_csi_journal_put(node->journal, p->volume, GFSI_PUBLISHED, &p->request->use, err);
    }
    if (rc < 0) {
        undo_publish(p);
    }
    gfsi_csi_place_close(&p->target);
    return rc;
}

int gfsi_csi_node_publish(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                          int64_t deadline, struct gfs_err *err)
{
    struct publish p = {.node = node,
                        .request = request,
                        .volume = &request->volume,
                        .path = request->use.path,
                        .target = GFSI_PLACE_INIT};
    struct gfsi_csi_lock target;
    int rc = gfsi_csi_lock_take(&node->locks, &target, p.path, deadline, err);

    if (rc < 0) {
        return rc;
    }
    rc = check_journal(&p, err);
    if (rc == 0 && !request->skip_ready_check) {
        rc = gfsi_csi_fuse_ensure(node, p.volume, true, deadline, NULL, err);
    }
    if (rc == 0) {
        rc = mount_target(&p, deadline, err);
    }
    gfsi_csi_lock_release(&node->locks, &target);
    return rc;
}

/* ---- unpublish ---- */

static int unmount_target(struct gfsi_csi_node *node, const char *path, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    struct gfsi_csi_place place = GFSI_PLACE_INIT;
    int rc = node->mounts.read(node->mounts.self, &table, err);

    if (rc == 0) {
        rc = gfsi_csi_place_open(table, node->rules.kubelet_root, path, &place, err);
    }
    if (rc < 0) {
        return rc == GFS_ENOENT ? 0 : rc; /* no parent, no target */
    }
    if (gfs_mounttable_find(table, path) != NULL) {
        rc = gfsi_csi_node_unmount_all(node, &place, path, err);
    }
    if (rc == 0) {
        rc = gfsi_csi_place_remove(&place, err);
    }
    gfsi_csi_place_close(&place);
    return rc;
}

int gfsi_csi_node_unpublish(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                            int64_t deadline, struct gfs_err *err)
{
    const char *path = request->use.path;
    struct gfsi_csi_lock target;
    int rc = gfsi_csi_lock_take(&node->locks, &target, path, deadline, err);

    if (rc < 0) {
        return rc;
    }
    rc = unmount_target(node, path, err);
    if (rc == 0) {
        rc = gfsi_csi_journal_drop(node->journal, request->volume.id, GFSI_PUBLISHED, path, err);
    }
    gfsi_csi_lock_release(&node->locks, &target);
    return rc;
}
