/* The FUSE mount of a dataset on this node: found, made, waited for, taken down. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/mounter/keeper_client.h>
#include <gfs/mounter/launch_proto.h>

#include "mount/generation_priv.h"
#include "mount/source_priv.h"

#define STAGE_WAIT_NS GFS_NS_PER_S /* of a stage for a pod; publishing waits for longer */

/* Can it be part of an id? No '.', which joins the parts. */
static bool is_plain(const char *part)
{
    return part[0] != '\0' && part[strspn(part, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0';
}

void gfsi_csi_fuse_keeper_id(const char *mount_root, const char *fluid_path,
                             char out[GFS_KEEPER_ID_MAX + 1])
{
    const char *below = gfsi_csi_path_below(fluid_path, mount_root);
    char text[GFSI_PATH_MAX + 1] = "";
    char *rest = text;
    const char *parts[4];
    const bool second = gfs_str_has_suffix(fluid_path, GFSI_SECOND_SUFFIX);

    gfs_str_copy(text, sizeof(text), below != NULL ? below : "");
    for (size_t i = 0; i < 4; i++) {
        parts[i] = strsep(&rest, "/");
    }
    /* {mount root}/goosefs/NS/NAME/goosefs-fuse */
    if (parts[3] == NULL || rest != NULL || strcmp(parts[0], "goosefs") != 0 ||
        !is_plain(parts[1]) || !is_plain(parts[2]) ||
        strcmp(parts[3], second ? "goosefs-fuse" GFSI_SECOND_SUFFIX : "goosefs-fuse") != 0 ||
        snprintf(out, GFS_KEEPER_ID_MAX + 1, "%s.%s%s", parts[1], parts[2],
                 second ? GFSI_SECOND_SUFFIX : "") > GFS_KEEPER_ID_MAX) {
        gfsi_csi_digest_of(fluid_path, out);
    }
}

/* ---- what is there ---- */

enum presence { ABSENT, ALIVE, DEAD, HUNG, FOREIGN };
static const char *const presence_names[] = {"nothing", "a living mount", "a dead mount",
                                             "a mount that hangs", "another file system"};

/* Asks the mount at fluid_path for a sign of life. */
static int ask_mount(struct gfsi_csi_node *node, const char *path, enum presence *out,
                     struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;
    int fd gfs_auto_fd = -1;
    int rc = gfsi_csi_path_open(node->rules.mount_root, path, &fd, err);

    if (rc < 0) {
        return rc;
    }
    rc = gfsi_csi_prober_check(node->prober, fd, node->probe_ns, &why);
    if (rc == GFS_EBUSY) {
        return gfs_err_set(err, rc, "%s", why.text);
    }
    if (rc < 0) {
        gfs_warn("csi", "mount does not answer", "path=%s error=%s", GFS_Q(path), GFS_Q(why.text));
    }
    if (rc == GFS_ETIMEOUT) {
        gfsi_csi_mark_hung(&node->locks, path);
        *out = HUNG;
        return 0;
    }
    *out = rc == 0 ? ALIVE : DEAD;
    return 0;
}

/* Looks at fluid_path. `ask`: a mount that is there must also answer. GFS_EUNAVAIL when it hangs:
 * applications may have it open and its client may recover, so it is left alone. */
static int look(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume, bool ask,
                enum presence *out, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    const char *path = volume->fluid_path;
    int rc = node->mounts.read(node->mounts.self, &table, err);

    if (rc == 0) {
        rc = gfsi_csi_path_check_way(table, node->rules.mount_root, path, err);
    }
    if (rc < 0) {
        return rc;
    }
    if (gfsi_csi_mounts_find(table, volume) == NULL) {
        *out = gfs_mounttable_find(table, path) == NULL ? ABSENT : FOREIGN;
    } else if (ask && gfsi_csi_is_hung(&node->locks, path)) {
        *out = HUNG;
    } else {
        *out = ALIVE;
        rc = ask ? ask_mount(node, path, out, err) : 0;
    }
    return rc == 0 && *out == HUNG
               ? gfs_err_set(err, GFS_EUNAVAIL, "the mount at %s does not answer", path)
               : rc;
}

/* A mount whose client is gone for good can only be taken down. */
static int remove_dead(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                       struct gfs_err *err)
{
    struct gfsi_csi_place place = GFSI_PLACE_INIT;
    int rc = gfsi_csi_place_open(NULL, node->rules.mount_root, volume->fluid_path, &place, err);

    if (rc == 0) {
        rc = gfsi_csi_node_unmount_all(node, &place, volume->fluid_path, err);
        gfsi_csi_place_close(&place);
    }
    return rc;
}

/* ---- this machine's keeper mounts ---- */

/* Callers get answers, now or when the client's successor is there. */
static bool is_served(uint32_t state)
{
    return state == GFS_KEEPER_SERVING || state == GFS_KEEPER_RESTARTING ||
           state == GFS_KEEPER_WAITING;
}

/* A first mount that is made anew beside a second one stays of the other kind. */
static int choose_kind(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                       struct gfs_keeper_spec *spec, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    int rc = node->mounts.read(node->mounts.self, &table, err);
    const struct gfs_mount_entry *second =
        rc == 0 ? gfsi_csi_source_find_second(table, volume) : NULL;

    if (second != NULL ? second->fs_read_only : volume->writable) {
        spec->options &= ~(uint32_t)GFS_KEEPER_READ_ONLY;
    }
    return rc;
}

static int keeper_mount(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                        const char *id, bool has_config, int64_t deadline, struct gfs_err *err)
{
    char runtime[GFSI_RUNTIME_PATH_SIZE];
    char config[GFSI_RUNTIME_PATH_SIZE];
    char log[GFSI_PATH_MAX + GFS_KEEPER_ID_MAX + 8] = "";
    const bool second = gfs_str_has_suffix(volume->fluid_path, GFSI_SECOND_SUFFIX);
    /* The configuration's web port is the first client's. */
    const char *argv[] = {node->fuse_program,
                          "--properties",
                          config,
                          volume->fluid_path,
                          second ? "--web-address=" : NULL,
                          NULL};
    struct gfs_keeper_spec spec =
        gfs_keeper_goosefs_spec(id, volume->fluid_path, volume->mount_type, argv);

    spec.log_path = log;

    gfsi_csi_runtime_path(volume->fluid_path, second ? "/" GFS_LAUNCH_SECOND : "", runtime);
    gfsi_csi_runtime_path(volume->fluid_path, GFSI_CLIENT_CONFIG, config);
    if (node->launch_mode == GFS_CSI_LAUNCH_POD) {
        spec.launch = runtime; /* the client's files are of its pod, which may come later */
    } else if (!has_config) {
        return gfs_err_set(err, GFS_EUNAVAIL,
                           "the runtime has not written %s yet: is it set up on this node?",
                           config);
    }
    if (node->fuse_log_dir[0] != '\0') {
        snprintf(log, sizeof(log), "%s/%s.log", node->fuse_log_dir, id);
    }

    int rc = choose_kind(node, volume, &spec, err);

    if (rc == 0) {
        rc = node->keeper.mount(node->keeper.self, &spec, deadline, err);
    }
    if (rc == GFS_EEXIST) {
        uint32_t state;

        /* Mounted by an earlier version of this plugin, with other arguments. It will do if it
         * serves. */
        rc = node->keeper.state(node->keeper.self, id, deadline, &state, err);
        if (rc == 0 && !is_served(state)) {
            rc = gfs_err_set(err, GFS_EUNAVAIL, "the mount is %s", gfs_keeper_state_name(state));
        }
    }
    return rc;
}

/* Compares what the keeper says with the mount table, and clears the way where they differ. 1: the
 * keeper is to mount; 0: the mount serves. */
static int is_to_mount(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                       const char *id, int64_t deadline, struct gfs_err *err)
{
    enum presence present;
    uint32_t state = 0;
    struct gfs_err why = GFS_ERR_INIT;
    int known = node->keeper.state(node->keeper.self, id, deadline, &state, &why);

    if (known < 0 && known != GFS_ENOENT && known != GFS_EUNAVAIL) {
        return gfs_err_set(err, known, "keeper: %s", gfs_err_text(&why, known));
    }

    int rc = look(node, volume, known < 0, &present, err);

    if (rc < 0) {
        return rc;
    }
    gfs_debug("csi", "compared keeper and mount table", "volume=%s mount=%s keeper=%s found=%s",
              GFS_Q(volume->id), id,
              GFS_Q(known == 0 ? gfs_keeper_state_name(state) : gfs_err_text(&why, known)),
              GFS_Q(presence_names[present]));
    if (present == FOREIGN) {
        return gfs_err_set(err, GFS_EPRECONDITION, "%s: something that is no %s is mounted there",
                           volume->fluid_path, volume->mount_type);
    }
    if (present == ALIVE && (known < 0 || is_served(state))) {
        return 0; /* when not the keeper's: of others, or the keeper is away while its mount goes on */
    }
    if (known == GFS_EUNAVAIL) {
        return gfs_err_set(err, known, "keeper: %s", gfs_err_text(&why, known));
    }
    if (known == 0 && state != GFS_KEEPER_STARTING) { /* mounting again joins one that starts */
        rc = node->keeper.unmount(node->keeper.self, id, GFS_KEEPER_LAZY, deadline, err);
        rc = rc == GFS_ENOENT ? 0 : rc;
    } else if (present == DEAD) {
        rc = remove_dead(node, volume, err);
    }
    return rc < 0 ? rc : 1;
}

static int mount_by_keeper(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                           int64_t deadline, bool *out_made, struct gfs_err *err)
{
    char id[GFS_KEEPER_ID_MAX + 1];
    char generation[GFSI_DIGEST_SIZE];

    gfsi_csi_fuse_keeper_id(node->rules.mount_root, volume->fluid_path, id);

    int rc = is_to_mount(node, volume, id, deadline, err);

    if (rc <= 0) {
        return rc;
    }
    gfsi_csi_generation_now(node, volume->fluid_path, generation);

    int64_t started = gfs_clock_mono();

    rc = keeper_mount(node, volume, id, generation[0] != '\0', deadline, err);
    if (rc == 0 || rc == GFS_ETIMEOUT) { /* mounted at once, served once a pod is there */
        gfsi_csi_generation_set(node, volume, generation);
    }
    if (rc < 0) {
        return gfs_err_wrap(err, rc, "mounting %s", volume->fluid_path);
    }
    gfs_info("csi", "mounted by the keeper", "volume=%s mount=%s path=%s ms=%lld",
             GFS_Q(volume->id), id, GFS_Q(volume->fluid_path),
             (long long)((gfs_clock_mono() - started) / GFS_NS_PER_MS));
    if (out_made != NULL) {
        *out_made = true;
    }
    return 0;
}

/* A pod may have to be started first: a publish waits for it, at most in part of the workers, a
 * stage does not; the keeper goes on with what was asked for, and asking again joins. */
static int mount_by_keeper_for_pod(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                                   bool wait, int64_t deadline, bool *out_made, struct gfs_err *err)
{
    int64_t until = gfs_clock_mono() + (wait ? node->wait_ns : STAGE_WAIT_NS);

    if (!gfsi_csi_wait_enter(&node->locks, node->wait_max)) {
        return gfs_err_set(err, GFS_EUNAVAIL, "%u calls wait for pods already", node->wait_max);
    }

    int rc = mount_by_keeper(node, volume, until < deadline ? until : deadline, out_made, err);

    gfsi_csi_wait_leave(&node->locks);
    if (rc != GFS_ETIMEOUT || !wait) {
        return rc == GFS_ETIMEOUT ? 0 : rc;
    }
    return gfs_err_set(err, GFS_EUNAVAIL, "no fuse pod serves %s yet", volume->fluid_path);
}

/* ---- a pod mounts ---- */

/* One look; a dead mount is taken down, with the path locked, so that a new mount is not taken for
 * the dead one. */
static int look_and_remove(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                           int64_t deadline, enum presence *out, struct gfs_err *err)
{
    struct gfsi_csi_lock lock;
    int rc = gfsi_csi_lock_take(&node->locks, &lock, volume->fluid_path, deadline, err);

    if (rc < 0) {
        return rc;
    }
    rc = look(node, volume, true, out, err);
    if (rc == 0 && *out == DEAD) {
        rc = remove_dead(node, volume, err);
        *out = ABSENT;
    }
    gfsi_csi_lock_release(&node->locks, &lock);
    if (rc == GFS_ENOENT) {
        *out = ABSENT; /* the directory is not there yet */
        return 0;
    }
    return rc;
}

/* With `wait` until there is a living mount, else until it was looked for. */
static int await_mount(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume, bool wait,
                       int64_t deadline, struct gfs_err *err)
{
    struct pollfd mountinfo = {.fd = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC),
                               .events = POLLPRI};
    int fd gfs_auto_fd = mountinfo.fd;
    int64_t until = gfs_clock_mono() + node->wait_ns;
    enum presence present = ABSENT;
    int rc = look_and_remove(node, volume, deadline, &present, err);

    if (rc < 0 || present == ALIVE || !wait) {
        return rc;
    }
    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "/proc/self/mountinfo");
    }
    if (!gfsi_csi_wait_enter(&node->locks, node->wait_max)) {
        return gfs_err_set(err, GFS_EUNAVAIL, "no %s is mounted at %s, and %u calls wait already",
                           volume->mount_type, volume->fluid_path, node->wait_max);
    }

    int64_t started = gfs_clock_mono();

    gfs_debug("csi", "waiting for a pod to mount", "volume=%s path=%s found=%s", GFS_Q(volume->id),
              GFS_Q(volume->fluid_path), GFS_Q(presence_names[present]));
    until = deadline < until ? deadline : until;
    while (rc == 0 && present != ALIVE) {
        int64_t left = until - gfs_clock_mono();

        if (left <= 0) {
            rc = gfs_err_set(err, GFS_EUNAVAIL, "no %s is mounted at %s yet", volume->mount_type,
                             volume->fluid_path);
            break;
        }
        /* A mount may also come alive without a change of the table: look again every second. */
        left = left > GFS_NS_PER_S ? GFS_NS_PER_S : left;
        poll(&mountinfo, 1, (int)(left / GFS_NS_PER_MS) + 1);
        rc = look_and_remove(node, volume, deadline, &present, err);
    }
    gfsi_csi_wait_leave(&node->locks);
    gfs_debug("csi", "waited for a pod to mount", "volume=%s found=%s ms=%lld", GFS_Q(volume->id),
              GFS_Q(presence_names[present]),
              (long long)((gfs_clock_mono() - started) / GFS_NS_PER_MS));
    return rc;
}

/* ---- what operations ask for ---- */

static bool is_keepers(const struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume)
{
    return node->keeper.mount != NULL && strcmp(volume->mount_type, GFSI_GOOSEFS_TYPE) == 0;
}

int gfsi_csi_fuse_ensure(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                         bool wait, int64_t deadline, bool *out_made, struct gfs_err *err)
{
    bool by_keeper = is_keepers(node, volume);
    struct gfsi_csi_lock lock;
    int rc = by_keeper ? 0 : await_mount(node, volume, wait, deadline, err);

    if (rc == 0) {
        rc = gfsi_csi_lock_take(&node->locks, &lock, volume->fluid_path, deadline, err);
    }
    if (rc < 0) {
        return rc;
    }
    if (by_keeper) {
        rc = node->launch_mode == GFS_CSI_LAUNCH_POD
                 ? mount_by_keeper_for_pod(node, volume, wait, deadline, out_made, err)
                 : mount_by_keeper(node, volume, deadline, out_made, err);
    }
    if (rc == 0) {
        gfsi_csi_generation_see(node, volume);
    }
    gfsi_csi_lock_release(&node->locks, &lock);
    return rc;
}

int gfsi_csi_fuse_open(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                       int64_t deadline, int *out_fd, struct gfs_err *err)
{
    int root gfs_auto_fd = -1;
    int64_t left = deadline - gfs_clock_mono();
    mode_t mode;
    int fd;
    int rc = gfsi_csi_path_open(node->rules.mount_root, volume->fluid_path, &root, err);

    if (rc < 0) {
        return rc == GFS_ENOENT ? gfs_err_wrap(err, GFS_EUNAVAIL, "fluid_path") : rc;
    }
    if (volume->sub_path[0] == '\0') {
        *out_fd = GFS_TAKE_FD(root);
        return 0;
    }

    /* Walking asks the file system, so another process does it. */
    rc = gfsi_csi_prober_open(node->prober, root, volume->sub_path,
                              left < node->probe_ns ? left : node->probe_ns, &fd, &mode, err);
    if (rc < 0) {
        return gfs_err_wrap(err, rc, "fluid_sub_path");
    }
    if (!S_ISDIR(mode)) {
        close(fd);
        return gfs_err_set(err, GFS_ENOTDIR, "fluid_sub_path is not a directory");
    }
    *out_fd = fd;
    return 0;
}

/* Is the file system of fluid_path mounted anywhere else (a target that is still in use)? */
static int check_unused(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                        struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    int rc = node->mounts.read(node->mounts.self, &table, err);
    const struct gfs_mount_entry *mine = rc == 0 ? gfsi_csi_mounts_find(table, volume) : NULL;

    for (size_t i = 0; mine != NULL && i < gfs_mounttable_count(table); i++) {
        const struct gfs_mount_entry *e = gfs_mounttable_at(table, i);

        if (gfsi_csi_mounts_same_fs(e, mine) && strcmp(e->target, volume->fluid_path) != 0) {
            return gfs_err_set(err, GFS_EPRECONDITION, "%s is still mounted at %s",
                               volume->fluid_path, e->target);
        }
    }
    return rc;
}

static int unmount_by_keeper(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                             int64_t deadline, struct gfs_err *err)
{
    char id[GFS_KEEPER_ID_MAX + 1];

    gfsi_csi_fuse_keeper_id(node->rules.mount_root, volume->fluid_path, id);

    int rc = node->keeper.unmount(node->keeper.self, id, 0, deadline, err);

    if (rc == GFS_EPRECONDITION) {
        gfs_warn("csi", "busy mount detached", "volume=%s path=%s", GFS_Q(volume->id),
                 GFS_Q(volume->fluid_path));
        rc = node->keeper.unmount(node->keeper.self, id, GFS_KEEPER_LAZY, deadline, err);
    }
    return rc < 0 && rc != GFS_ENOENT ? gfs_err_wrap(err, rc, "unmounting %s", volume->fluid_path)
                                      : 0;
}

static int take_down(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                     int64_t deadline, struct gfs_err *err)
{
    struct gfsi_csi_volume second;
    int rc = check_unused(node, volume, err);

    if (rc < 0 || !is_keepers(node, volume)) {
        return rc;
    }
    if (gfsi_csi_source_second(volume, &second) &&
        ((rc = check_unused(node, &second, err)) < 0 ||
         (rc = unmount_by_keeper(node, &second, deadline, err)) < 0)) {
        return rc;
    }
    return unmount_by_keeper(node, volume, deadline, err);
}

int gfsi_csi_fuse_cleanup(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                          int64_t deadline, struct gfs_err *err)
{
    struct gfsi_csi_lock lock;
    int rc = gfsi_csi_lock_take(&node->locks, &lock, volume->fluid_path, deadline, err);

    if (rc < 0) {
        return rc;
    }
    if (!gfsi_csi_journal_shares_mount(node->journal, volume->id, volume->fluid_path)) {
        rc = take_down(node, volume, deadline, err);
        if (rc == 0 && node->labeler != NULL && volume->label_key[0] != '\0') {
            rc = node->labeler->remove(node->labeler->self, volume->label_key, deadline, err);
        }
    }
    gfsi_csi_lock_release(&node->locks, &lock);
    return rc;
}
