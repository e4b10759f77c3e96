#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "mount/generation_priv.h"

int gfsi_csi_node_run(void *user, const struct gfsi_csi_request *request, int64_t deadline,
                      struct gfs_err *err)
{
    struct gfsi_csi_node *node = user;

    gfs_debug("csi", "operation runs", "op=%s volume=%s", gfsi_csi_kind_name(request->kind),
              GFS_Q(request->volume.id));
    switch (request->kind) {
    case GFSI_STAGE: return gfsi_csi_node_stage(node, request, deadline, err);
    case GFSI_UNSTAGE: return gfsi_csi_node_unstage(node, request, deadline, err);
    case GFSI_PUBLISH: return gfsi_csi_node_publish(node, request, deadline, err);
    case GFSI_UNPUBLISH: return gfsi_csi_node_unpublish(node, request, deadline, err);
    }
    return gfs_err_set(err, GFS_EINTERNAL, "unknown operation");
}

/* ---- what the journal says ---- */

/* Whether what the journal says of a target is so: its mount, or its link. */
static bool is_there(const struct gfsi_csi_node *node, const struct gfs_mounttable *table,
                     const struct gfsi_csi_use *use)
{
    struct gfsi_csi_place place = GFSI_PLACE_INIT;
    enum gfsi_csi_leaf leaf = GFSI_LEAF_NONE;

    if (gfs_mounttable_find(table, use->path) != NULL) {
        return true;
    }
    if (use->symlink &&
        gfsi_csi_place_open(table, node->rules.kubelet_root, use->path, &place, NULL) == 0) {
        gfsi_csi_place_leaf(&place, &leaf, NULL);
        gfsi_csi_place_close(&place);
    }
    return leaf == GFSI_LEAF_SYMLINK;
}

/* Targets in the journal that are not there any more (kubelet unpublished while the plugin was
 * away, or a reboot of a container) do not count. */
static int check_unpublished(struct gfsi_csi_node *node, const char *id, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    struct gfsi_csi_use use;
    int rc = node->mounts.read(node->mounts.self, &table, err);

    while (rc == 0 &&
           gfsi_csi_journal_find_other_use(node->journal, id, GFSI_PUBLISHED, "", &use) == 0) {
        if (is_there(node, table, &use)) {
            return gfs_err_set(err, GFS_EPRECONDITION, "the volume is still published at %s",
                               use.path);
        }
        rc = gfsi_csi_journal_drop(node->journal, id, GFSI_PUBLISHED, use.path, err);
    }
    return rc;
}

/* ---- stage ---- */

/* Is the volume staged already, and then with the same parameters? A volume's parameters never change. Where they differ,
 * the volume of the record went while another plugin served this node, or none, and a new one has its name. */
static int check_staged(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                        struct gfs_err *err)
{
    const char *id = request->volume.id;
    struct gfs_err why = GFS_ERR_INIT;
    struct gfsi_csi_volume known;
    struct gfsi_csi_use use;

    if (gfsi_csi_journal_find(node->journal, id, &known) < 0) {
        return 0;
    }
    /* An empty digest is that of a staging learnt from a publish, after the journal was lost. */
    if (gfsi_csi_volume_same_source(&known, &request->volume) &&
        (gfsi_csi_journal_find_use(node->journal, id, GFSI_STAGED, request->use.path, &use) < 0 ||
         use.digest[0] == '\0' || strcmp(use.digest, request->use.digest) == 0)) {
        return 0;
    }
    if (check_unpublished(node, id, &why) < 0) {
        return gfs_err_set(err, GFS_EEXIST,
                           "the volume is staged here with other parameters or capabilities: %s",
                           why.text);
    }
    gfs_info("csi", "another volume had this name, and is forgotten", "volume=%s", GFS_Q(id));
    return 0;
}

static int set_label(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                     int64_t deadline, struct gfs_err *err)
{
    if (node->labeler == NULL || volume->label_key[0] == '\0') {
        return 0;
    }

    int64_t started = gfs_clock_mono();
    int rc = node->labeler->set(node->labeler->self, volume->label_key, deadline, err);

    if (rc < 0) {
        gfs_warn("csi", "node not labelled", "volume=%s error=%s", GFS_Q(volume->id),
                 GFS_Q(gfs_err_text(err, rc)));
    } else {
        gfs_debug("csi", "node labelled", "volume=%s label=%s ms=%lld", GFS_Q(volume->id),
                  volume->label_key, (long long)((gfs_clock_mono() - started) / GFS_NS_PER_MS));
    }
    return rc;
}

/* In pod mode the label is what makes a fuse pod start. Without the label, the stage succeeds only
 * if a pod serves the mount anyway: one that runs already, or on every node. */
static int label_and_mount(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                           int64_t deadline, bool *out_made, struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;
    int labelled = set_label(node, volume, deadline, &why);
    int rc = gfsi_csi_fuse_ensure(node, volume, labelled < 0, deadline, out_made, err);

    if (labelled == 0 || rc != GFS_EUNAVAIL) {
        return rc;
    }
    return gfs_err_wrap(err, labelled, "%s; and without the label", gfs_err_text(&why, labelled));
}

/* A final error leaves nothing: what only this stage brought goes. */
static void undo_stage(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                       int64_t deadline)
{
    struct gfs_err why = GFS_ERR_INIT;

    if (gfsi_csi_journal_find(node->journal, volume->id, NULL) == 0) {
        return;
    }

    int rc = gfsi_csi_fuse_cleanup(node, volume, deadline, &why);

    if (rc < 0) {
        gfs_warn("csi", "stage not undone", "volume=%s error=%s", GFS_Q(volume->id),
                 GFS_Q(gfs_err_text(&why, rc)));
    }
}

int gfsi_csi_node_stage(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                        int64_t deadline, struct gfs_err *err)
{
    const struct gfsi_csi_volume *volume = &request->volume;
    bool made = false;
    int rc = check_staged(node, request, err);

    if (rc < 0) {
        return rc;
    }
    rc = label_and_mount(node, volume, deadline, &made, err);
    if (rc == 0) {
        rc = gfsi_csi_journal_put(node->journal, volume, GFSI_STAGED, &request->use, err);
    }
    if (rc < 0 && (made || node->labeler != NULL)) {
        undo_stage(node, volume, deadline);
    }
    return rc;
}

/* ---- unstage ---- */

/* Does the mount go with its last staging? */
static bool is_to_clean(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume)
{
    return volume->clean_policy == GFS_CSI_CLEAN_ON_DEMAND ||
           (volume->clean_policy == GFS_CSI_CLEAN_ON_FUSE_CHANGED &&
            gfsi_csi_generation_changed(node, volume));
}

/* With the label locked, so that the check of labels does not set it again before the record is
 * gone. */
static int cleanup_and_forget(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                              const char *path, int64_t deadline, struct gfs_err *err)
{
    bool has_label = volume->label_key[0] != '\0';
    struct gfsi_csi_lock label;
    int rc =
        has_label ? gfsi_csi_lock_take(&node->locks, &label, volume->label_key, deadline, err) : 0;

    if (rc < 0) {
        return rc;
    }
    rc = gfsi_csi_fuse_cleanup(node, volume, deadline, err);
    if (rc == 0) {
        rc = gfsi_csi_journal_drop(node->journal, volume->id, GFSI_STAGED, path, err);
    }
    if (has_label) {
        gfsi_csi_lock_release(&node->locks, &label);
    }
    return rc;
}

int gfsi_csi_node_unstage(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                          int64_t deadline, struct gfs_err *err)
{
    const char *id = request->volume.id;
    const char *path = request->use.path;
    struct gfsi_csi_volume volume;

    if (gfsi_csi_journal_find_use(node->journal, id, GFSI_STAGED, path, NULL) < 0 ||
        gfsi_csi_journal_find(node->journal, id, &volume) < 0) {
        gfs_debug("csi", "not staged here, nothing to do", "volume=%s", GFS_Q(id));
        return 0;
    }

    bool last = gfsi_csi_journal_count_uses(node->journal, id, GFSI_STAGED) == 1;
    int rc = last ? check_unpublished(node, id, err) : 0;

    if (rc < 0) {
        return rc;
    }

    bool clean = last && is_to_clean(node, &volume);

    gfs_debug("csi", clean ? "the mount goes with its last staging" : "the mount stays",
              "volume=%s last=%d policy=%s", GFS_Q(id), last,
              gfsi_csi_clean_policy_name(volume.clean_policy));
    return clean ? cleanup_and_forget(node, &volume, path, deadline, err)
                 : gfsi_csi_journal_drop(node->journal, id, GFSI_STAGED, path, err);
}

/* ---- start ---- */

struct cleanup {
    const struct gfsi_csi_node *node;
    const struct gfs_mounttable *table;
};

static bool keep_use(void *arg, const struct gfsi_csi_use *use)
{
    const struct cleanup *c = arg;

    return is_there(c->node, c->table, use);
}

int gfsi_csi_node_reconcile(struct gfsi_csi_node *node, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    int rc = node->mounts.read(node->mounts.self, &table, err);

    if (rc == 0) {
        gfsi_csi_generation_cleanup(node, table);
        gfsi_csi_journal_cleanup(node->journal, keep_use,
                                 &(struct cleanup){.node = node, .table = table});
    }
    return rc;
}
