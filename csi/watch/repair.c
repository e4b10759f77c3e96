#include "watch/repair_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "mount/source_priv.h"

#define LOOK_PAUSE_NS    (100 * GFS_NS_PER_MS) /* between looks, at least */
#define LOOK_SHARE       10                    /* ... and so many times what the last one took */
#define RETRY_NS         (500 * GFS_NS_PER_MS) /* a bind stayed dead; doubled up to the maximum */
#define RETRY_MAX_NS     (30 * GFS_NS_PER_S)
#define REPAIR_NS        (10 * GFS_NS_PER_S)
#define CLEANUP_NS       (300 * GFS_NS_PER_S) /* between cleanups of the mount root */
#define CLEANUP_RETRY_NS (5 * GFS_NS_PER_S)   /* the keeper did not answer */

/* ---- what is dead ---- */

/* Asks once per connection and look. */
static int ask_connection(struct gfsi_csi_repair *r, unsigned minor, int fd)
{
    size_t i = 0;

    while (i < r->n_connections && r->connections[i].minor != minor) {
        i++;
    }
    if (i == GFSI_REPAIR_CONNECTIONS_MAX) {
        return GFS_EBUSY;
    }
    if (i == r->n_connections) {
        r->connections[i].minor = minor;
        r->connections[i].state =
            gfsi_csi_prober_check(r->node->prober, fd, r->node->probe_ns, NULL);
        r->n_connections++;
    }
    return r->connections[i].state;
}

/* The file system behind an O_PATH descriptor, without asking it. */
static int minor_of(int fd, unsigned *out)
{
    struct statx st;

    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, 0, &st) != 0) {
        return gfs_err_from_errno(errno);
    }
    *out = st.stx_dev_minor;
    return 0;
}

int gfsi_csi_repair_check_dead(struct gfsi_csi_repair *r, const struct gfsi_csi_place *place,
                               unsigned minor, struct gfs_err *err)
{
    int fd gfs_auto_fd = -1;
    unsigned now = 0;
    int rc = gfsi_csi_place_open_leaf(place, &fd, err);

    if (rc == 0) {
        rc = minor_of(fd, &now);
    }
    if (rc < 0) {
        return gfs_err_wrap(err, rc, "target");
    }
    /* An operation may have been faster, or its client still serves those who have it open. */
    rc = now == minor ? ask_connection(r, minor, fd) : 0;
    if (rc == 0) {
        return GFS_ECHANGED;
    }
    return rc == GFS_EUNAVAIL ? 0 : gfs_err_set(err, rc, "the old mount neither answers nor ends");
}

/* A bind for a pod, on top, of a FUSE mount that is not there any more: neither covered by another
 * mount, nor is its file system mounted where datasets are on this node. */
static bool is_suspect(const struct gfsi_csi_repair *r, const struct gfs_mount_entry *entry)
{
    const struct gfsi_csi_request_rules *rules = &r->node->rules;

    if (!gfs_str_has_prefix(entry->fstype, "fuse") ||
        gfsi_csi_path_below(entry->target, rules->kubelet_root) == NULL) {
        return false;
    }
    for (size_t i = 0; i < gfs_mounttable_count(r->table); i++) {
        const struct gfs_mount_entry *e = gfs_mounttable_at(r->table, i);

        if ((e->parent == entry->id && strcmp(e->target, entry->target) == 0) ||
            (gfsi_csi_mounts_same_fs(e, entry) &&
             gfsi_csi_path_below(e->target, rules->mount_root) != NULL)) {
            return false;
        }
    }
    return true;
}

/* ---- one target ---- */

static bool has_option(const char *options, const char *option)
{
    size_t len = strlen(option);
    const char *at = options;

    while (at != NULL && (strncmp(at, option, len) != 0 || (at[len] != '\0' && at[len] != ','))) {
        at = strchr(at, ',');
        at = at != NULL ? at + 1 : NULL;
    }
    return at != NULL;
}

/* The mount of the dead one's kind. Without one the first, which choose_flags may refuse. */
static void choose_source(struct gfsi_csi_repair *r, const struct gfs_mount_entry *dead)
{
    const struct gfs_mount_entry *second = gfsi_csi_source_find_second(r->table, &r->volume);

    if (second == NULL || second->fs_read_only != dead->fs_read_only ||
        !gfsi_csi_source_second(&r->volume, &r->source)) {
        r->source = r->volume;
    }
}

/* The bind that was published, below those of repairs. */
static const struct gfs_mount_entry *published_of(const struct gfsi_csi_repair *r,
                                                  const struct gfs_mount_entry *top)
{
    const struct gfs_mount_entry *entry = top;

    for (size_t i = gfs_mounttable_count(r->table); i > 0; i--) {
        const struct gfs_mount_entry *e = gfs_mounttable_at(r->table, i - 1);

        entry = strcmp(e->target, top->target) == 0 ? e : entry;
    }
    return entry;
}

/* Those of the published bind, and read-only if a container has that one so. */
static int choose_flags(struct gfsi_csi_repair *r, const struct gfs_mount_entry *dead,
                        struct gfsi_csi_mount_flags *out, struct gfs_err *err)
{
    const struct gfs_mount_entry *published = published_of(r, dead);
    bool read_only = published->read_only || r->use.read_only;

    if (dead->fs_read_only && !gfsi_csi_mounts_find(r->table, &r->source)->fs_read_only) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the dataset has no read-only mount");
    }
    if (!read_only && r->receivers == NULL) {
        int rc = gfsi_csi_receivers_read(r->node->proc_root, &r->receivers, err);

        if (rc < 0) {
            return gfs_err_wrap(err, rc, "mounts of containers");
        }
    }
    if (!read_only && gfsi_csi_receivers_any_read_only(r->receivers, published)) {
        gfs_warn("csi", "a container has the volume read-only, so all of its pod get it read-only",
                 "volume=%s path=%s", GFS_Q(r->volume.id), GFS_Q(r->use.path));
        read_only = true;
    }
    *out = (struct gfsi_csi_mount_flags){
        .read_only = read_only,
        .noexec = has_option(published->options, "noexec"),
        .noatime = has_option(published->options, "noatime"),
        .nodiratime = has_option(published->options, "nodiratime"),
    };
    return 0;
}

/* The directory at which nothing is mounted would answer too. */
static int check_alive(struct gfsi_csi_repair *r, int source, struct gfs_err *err)
{
    const struct gfs_mount_entry *mount = gfsi_csi_mounts_find(r->table, &r->source);
    unsigned minor = 0;
    int rc = minor_of(source, &minor);

    if (rc == 0) {
        rc = mount != NULL && mount->dev_minor == minor ? ask_connection(r, minor, source)
                                                        : GFS_ENOENT;
    }
    return rc == 0 ? 0 : gfs_err_set(err, rc, "no living mount at %s", r->source.fluid_path);
}

static int bind_over(struct gfsi_csi_repair *r, const struct gfs_mount_entry *entry,
                     const struct gfsi_csi_place *place, struct gfs_err *err)
{
    struct gfsi_csi_mounts *mounts = &r->node->mounts;
    int source gfs_auto_fd = -1;
    int target gfs_auto_fd = -1;
    struct gfsi_csi_mount_flags flags;

    choose_source(r, entry);

    int rc = gfsi_csi_fuse_open(r->node, &r->source, gfs_clock_mono() + REPAIR_NS, &source, err);

    if (rc == 0) {
        rc = check_alive(r, source, err);
    }
    if (rc == 0) {
        rc = choose_flags(r, entry, &flags, err);
    }
    /* Binds of earlier repairs go; the first one stays, containers have a copy of it. */
    for (size_t n = gfs_mounttable_depth(r->table, r->use.path); n > 1 && rc == 0; n--) {
        rc = mounts->unmount(mounts->self, place, r->use.path, true, err);
    }
    if (rc == 0) {
        rc = gfsi_csi_place_open_leaf(place, &target, err);
    }
    if (rc < 0) {
        return rc;
    }
    return mounts->bind(mounts->self,
                        &(struct gfsi_csi_bind){.source = source,
                                                .source_path = r->source.fluid_path,
                                                .target = target,
                                                .target_path = r->use.path,
                                                .flags = flags},
                        err);
}

/* With the target locked. GFS_ECHANGED: there is nothing to repair. */
static int repair_locked(struct gfsi_csi_repair *r, const struct gfs_mount_entry *entry,
                         struct gfs_err *err)
{
    struct gfsi_csi_node *node = r->node;
    struct gfsi_csi_place place = GFSI_PLACE_INIT;

    if (gfsi_csi_journal_find_use(node->journal, r->volume.id, GFSI_PUBLISHED, r->use.path, NULL) <
        0) {
        return GFS_ECHANGED;
    }

    int rc = gfsi_csi_place_open(r->table, node->rules.kubelet_root, r->use.path, &place, err);

    if (rc < 0) {
        return rc;
    }
    rc = gfsi_csi_repair_check_dead(r, &place, entry->dev_minor, err);
    if (rc == 0) {
        rc = bind_over(r, entry, &place, err);
    }
    gfsi_csi_place_close(&place);
    return rc;
}

static void repair_target(struct gfsi_csi_repair *r, const struct gfs_mount_entry *entry)
{
    struct gfsi_csi_node *node = r->node;
    struct gfs_err err = GFS_ERR_INIT;
    struct gfsi_csi_lock lock;

    if (gfsi_csi_journal_find_target(node->journal, entry->target, "", &r->volume, &r->use) < 0) {
        gfs_metric_add(r->cleaned, gfsi_csi_cleanup_target(r, entry) ? 1 : 0);
        return;
    }
    if (r->use.symlink || strcmp(entry->fstype, r->volume.mount_type) != 0) {
        return; /* not ours */
    }

    int rc = gfsi_csi_lock_take(&node->locks, &lock, r->use.path,
                                gfs_clock_mono() + GFSI_REPAIR_LOCK_NS, &err);

    if (rc == 0) {
        rc = repair_locked(r, entry, &err);
        gfsi_csi_lock_release(&node->locks, &lock);
    }
    if (rc == GFS_ECHANGED) {
        return;
    }
    if (rc < 0) {
        r->n_left++;
        gfs_debug("csi", "dead bind not repaired", "volume=%s path=%s error=%s",
                  GFS_Q(r->volume.id), GFS_Q(r->use.path), GFS_Q(gfs_err_text(&err, rc)));
        return;
    }
    r->n_repaired++;
    gfs_metric_add(r->repaired, 1);
    gfs_warn("csi", "dead bind repaired, open files of before are lost", "volume=%s path=%s",
             GFS_Q(r->volume.id), GFS_Q(r->use.path));
}

/* ---- the thread ---- */

static void look(struct gfsi_csi_repair *r)
{
    struct gfsi_csi_node *node = r->node;
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    r->n_connections = 0;
    r->n_repaired = 0;
    r->n_left = 0;
    if (node->mounts.read(node->mounts.self, &table, &err) < 0) {
        r->n_left = 1;
        r->cleanup_at = gfs_clock_mono() + CLEANUP_RETRY_NS;
        gfs_warn("csi", "mount table not read", "error=%s", GFS_Q(err.text));
        return;
    }
    r->table = table;
    for (size_t i = 0; i < gfs_mounttable_count(table); i++) {
        const struct gfs_mount_entry *entry = gfs_mounttable_at(table, i);

        if (!gfsi_csi_thread_wait(&r->thread, 0, -1)) {
            return;
        }
        if (is_suspect(r, entry)) {
            repair_target(r, entry);
        }
    }
    if (gfs_clock_mono() >= r->cleanup_at) {
        int rc = gfsi_csi_cleanup_mount_root(r);

        gfs_metric_add(r->cleaned, rc > 0 ? rc : 0);
        r->cleanup_at = gfs_clock_mono() + (rc < 0 ? CLEANUP_RETRY_NS : CLEANUP_NS);
    }
    gfs_metric_set(r->dead, (int64_t)r->n_left);
}

static int64_t smaller(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static void *run(void *arg)
{
    struct gfsi_csi_repair *r = arg;
    int64_t retry = RETRY_NS;
    bool again = true;

    while (again) {
        int64_t started = gfs_clock_mono();

        look(r);
        r->receivers = gfsi_csi_receivers_free(r->receivers);

        int64_t now = gfs_clock_mono();
        int64_t pause = smaller((now - started) * LOOK_SHARE, RETRY_MAX_NS);
        int64_t next = r->cleanup_at > now ? r->cleanup_at - now : 0;

        retry = r->n_left == 0 || r->n_repaired > 0 ? RETRY_NS : smaller(retry * 2, RETRY_MAX_NS);
        /* The pause is not cut short: what changed meanwhile is seen behind it. */
        again =
            gfsi_csi_thread_wait(&r->thread, pause > LOOK_PAUSE_NS ? pause : LOOK_PAUSE_NS, -1) &&
            gfsi_csi_thread_wait(&r->thread, r->n_left > 0 ? smaller(retry, next) : next,
                                 r->mountinfo);
    }
    return NULL;
}

int gfsi_csi_repair_start(struct gfsi_csi_node *node, struct gfs_metrics *metrics,
                          struct gfsi_csi_repair **out, struct gfs_err *err)
{
    struct gfsi_csi_repair *r = calloc(1, sizeof(*r));
    int mountinfo gfs_auto_fd = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);

    if (r == NULL || mountinfo < 0) {
        free(r);
        return gfs_err_set_errno(err, errno, "/proc/self/mountinfo");
    }
    r->node = node;
    r->mountinfo = mountinfo;
    r->repaired = gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "fluid_csi_binds_repaired_total", "",
                                  "Targets bound anew because the mount they showed had ended.");
    r->dead = gfs_metrics_get(metrics, GFS_METRIC_GAUGE, "fluid_csi_binds_dead", "",
                              "Targets whose mount has ended and that could not be repaired.");
    r->cleaned = gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "fluid_csi_orphans_swept_total", "",
                                 "Dead mounts that no record knew, taken down.");

    int rc = gfsi_csi_thread_start(&r->thread, run, r, err);

    if (rc < 0) {
        free(r);
        return rc;
    }
    mountinfo = -1; /* the thread has it */
    *out = r;
    return 0;
}

struct gfsi_csi_repair *gfsi_csi_repair_stop(struct gfsi_csi_repair *r)
{
    if (r != NULL) {
        gfsi_csi_thread_stop(&r->thread);
        close(r->mountinfo);
        free(r);
    }
    return NULL;
}
