#include "watch/receivers_priv.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/hash.h>
#include <gfs/base/str.h>

struct receiver {
    uint64_t root; /* its hash */
    int peer_group, master_group;
    bool read_only;
    bool reached; /* in the present search */
};

struct gfsi_csi_receivers {
    struct gfs_buf mounts; /* struct receiver */
    struct gfs_buf views;  /* uint64_t, of the tables that were read */
};

struct gfsi_csi_receivers *gfsi_csi_receivers_free(struct gfsi_csi_receivers *r)
{
    if (r != NULL) {
        gfs_buf_fini(&r->mounts);
        gfs_buf_fini(&r->views);
        free(r);
    }
    return NULL;
}

/* ---- reading ---- */

/* Processes with one mount namespace and one root have one table. 0: not known. */
static uint64_t view_of(const char *proc_root, const char *pid)
{
    static const char *const links[] = {"ns/mnt", "root"};
    uint64_t view = GFS_HASH_INIT;

    for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++) {
        char path[PATH_MAX], text[PATH_MAX];

        snprintf(path, sizeof(path), "%s/%s/%s", proc_root, pid, links[i]);

        ssize_t n = readlink(path, text, sizeof(text));

        if (n < 0) {
            return 0;
        }
        view = gfs_hash_bytes(view, text, (size_t)n);
    }
    return view;
}

/* A service of systemd, or an agent with the node's root, has the target itself, often read-only.
 * That is no volumeMount. */
static bool is_read_only_in_container(const struct gfs_mount_entry *entry)
{
    return entry->read_only && strstr(entry->target, "/volumes/kubernetes.io~csi/") == NULL;
}

static int add_process(struct gfsi_csi_receivers *r, const char *proc_root, const char *pid,
                       struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    const uint64_t view = view_of(proc_root, pid);
    char path[PATH_MAX];

    for (size_t at = 0; view != 0 && at < r->views.len; at += sizeof(view)) {
        if (memcmp(r->views.data + at, &view, sizeof(view)) == 0) {
            return 0;
        }
    }
    snprintf(path, sizeof(path), "%s/%s/mountinfo", proc_root, pid);

    int rc = gfs_mounttable_read(path, &table, err);

    if (rc < 0) {
        return view_of(proc_root, pid) == 0 ? 0 : rc; /* a process that has ended has neither */
    }
    for (size_t i = 0; i < gfs_mounttable_count(table); i++) {
        const struct gfs_mount_entry *e = gfs_mounttable_at(table, i);
        const struct receiver mount = {.root = gfs_hash_text(GFS_HASH_INIT, e->root),
                                       .peer_group = e->peer_group,
                                       .master_group = e->master_group,
                                       .read_only = is_read_only_in_container(e)};

        if (gfs_str_has_prefix(e->fstype, "fuse")) {
            gfs_buf_append(&r->mounts, &mount, sizeof(mount));
        }
    }
    gfs_buf_append(&r->views, &view, sizeof(view));
    return r->mounts.error == 0 && r->views.error == 0
               ? 0
               : gfs_err_set(err, GFS_EBUSY, "no room for the mount tables of this node");
}

int gfsi_csi_receivers_read(const char *proc_root, struct gfsi_csi_receivers **out,
                            struct gfs_err *err)
{
    DIR *dir gfs_auto_dir = opendir(proc_root);

    if (dir == NULL) {
        return gfs_err_set_errno(err, errno, "%s", proc_root);
    }

    struct gfsi_csi_receivers *r = calloc(1, sizeof(*r));
    int rc = 0;

    if (r == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    gfs_buf_init(&r->mounts, GFSI_RECEIVERS_MAX * sizeof(struct receiver));
    gfs_buf_init(&r->views, GFSI_RECEIVERS_MAX * sizeof(uint64_t));
    for (const struct dirent *entry; rc == 0 && (entry = readdir(dir)) != NULL;) {
        if (isdigit((unsigned char)entry->d_name[0])) {
            rc = add_process(r, proc_root, entry->d_name, err);
        }
    }
    if (rc == 0 && r->views.len == 0) {
        rc = gfs_err_set(err, GFS_EINVAL, "%s shows no process", proc_root);
    }
    if (rc < 0) {
        gfsi_csi_receivers_free(r);
        return rc;
    }
    *out = r;
    return 0;
}

/* ---- searching ---- */

/* Marks the members of `group` and its slaves. Returns whether any of them was not marked before. */
static bool reach(struct receiver *mounts, size_t n, int group)
{
    bool more = false;

    for (size_t i = 0; group != 0 && i < n; i++) {
        if (!mounts[i].reached &&
            (mounts[i].peer_group == group || mounts[i].master_group == group)) {
            mounts[i].reached = true;
            more = true;
        }
    }
    return more;
}

bool gfsi_csi_receivers_any_read_only(struct gfsi_csi_receivers *r,
                                      const struct gfs_mount_entry *target)
{
    struct receiver *mounts = (void *)r->mounts.data;
    const size_t n = r->mounts.len / sizeof(*mounts);
    const uint64_t root = gfs_hash_text(GFS_HASH_INIT, target->root);
    bool any = false;

    /* A slave may be shared in turn, as with a container runtime in a mount namespace of its own. */
    for (bool more = reach(mounts, n, target->peer_group); more;) {
        more = false;
        for (size_t i = 0; i < n; i++) {
            if (mounts[i].reached && mounts[i].master_group != 0) {
                more |= reach(mounts, n, mounts[i].peer_group);
            }
        }
    }
    /* The bind of a subPath lacks the directory that is mounted on. */
    for (size_t i = 0; i < n; i++) {
        any |= mounts[i].reached && mounts[i].read_only && mounts[i].root == root;
        mounts[i].reached = false;
    }
    return any;
}
