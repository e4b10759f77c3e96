#include "fusedev.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "mounted.h"
#include "place.h"

/* The kernel queues INIT when the file system is made: this only bounds a surprise. */
#define INIT_WAIT_MS    5000
#define READ_BUF_MIN    8192 /* FUSE_MIN_READ_BUFFER */
#define OLD_MAX         16   /* layers of an earlier life taken off one mountpoint */
#define MOUNTPOINT_MODE 0755

/* Of struct fuse_in_header (linux/fuse.h): length, then opcode. */
#define OPCODE_INIT 26

/* The device minor of what is mounted there; UINT32_MAX: of no FUSE mount, or nothing is there. Asks no
 * file system. */
static uint32_t minor_at(int dir, const char *name)
{
    struct statx st;
    int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC | AT_EMPTY_PATH;

    return statx(dir, name, flags, 0, &st) == 0 && st.stx_dev_major == 0 ? st.stx_dev_minor
                                                                         : UINT32_MAX;
}

static int unmount_at(const struct gfsi_keeper_place *place, int flags)
{
    char path[GFS_KEEPER_PATH_MAX];

    gfsi_keeper_place_path(place, path, sizeof(path));
    return umount2(path, flags | UMOUNT_NOFOLLOW);
}

/* A mount of the same type that an earlier keeper left at the mountpoint goes; open files go on. */
static int detach_old(const struct gfs_keeper_spec *spec, const struct gfsi_keeper_place *place,
                      struct gfs_err *err)
{
    struct gfsi_keeper_mounted there;

    for (int i = 0; i < OLD_MAX; i++) {
        int rc = gfsi_keeper_mounted_at(spec->mountpoint, &there, err);

        if (rc != 0) {
            return rc;
        }
        if (there.depth == 0 || !gfs_str_has_prefix(there.fstype, "fuse")) {
            return 0; /* free, or an ordinary file system's root to mount upon */
        }
        if (strcmp(there.fstype, spec->fstype) != 0) {
            return gfs_err_set(err, GFS_EEXIST, "%s is already a mount of type %s",
                               spec->mountpoint, there.fstype);
        }
        if (unmount_at(place, MNT_DETACH) != 0) {
            return gfs_err_set_errno(err, errno, "detaching the old mount at %s", spec->mountpoint);
        }
    }
    return gfs_err_set(err, GFS_EBUSY, "more than %d old mounts at %s", OLD_MAX, spec->mountpoint);
}

/* ---- mounting ---- */

static int set_options(int fs, int fd, const struct gfs_keeper_spec *spec)
{
    const struct {
        uint32_t option;
        const char *name;
    } flags[] = {
        {GFS_KEEPER_ALLOW_OTHER, "allow_other"},
        {GFS_KEEPER_DEFAULT_PERMISSIONS, "default_permissions"},
        {GFS_KEEPER_READ_ONLY, "ro"},
    };
    char device[16];
    char max_read[16];
    const char *const values[][2] = {
        {"source", spec->source}, {"subtype", spec->fstype + strlen("fuse.")},
        {"fd", device},           {"rootmode", "40000"},
        {"user_id", "0"},         {"group_id", "0"},
        {"max_read", max_read},
    };
    int rc = 0;

    snprintf(device, sizeof(device), "%d", fd);
    snprintf(max_read, sizeof(max_read), "%u", spec->max_read != 0 ? spec->max_read : UINT32_MAX);
    for (size_t i = 0; rc == 0 && i < sizeof(values) / sizeof(values[0]); i++) {
        rc = fsconfig(fs, FSCONFIG_SET_STRING, values[i][0], values[i][1], 0);
    }
    for (size_t i = 0; rc == 0 && i < sizeof(flags) / sizeof(flags[0]); i++) {
        if ((spec->options & flags[i].option) != 0) {
            rc = fsconfig(fs, FSCONFIG_SET_FLAG, flags[i].name, NULL, 0);
        }
    }
    return rc;
}

/* A mount that is nowhere yet. */
static int make_mount(int fd, const struct gfs_keeper_spec *spec, int *out, struct gfs_err *err)
{
    int fs gfs_auto_fd = fsopen("fuse", FSOPEN_CLOEXEC);
    unsigned attributes = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV;

    if ((spec->options & GFS_KEEPER_READ_ONLY) != 0) {
        attributes |= MOUNT_ATTR_RDONLY;
    }
    if (fs < 0 || set_options(fs, fd, spec) != 0 ||
        fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) != 0) {
        return gfs_err_set_errno(err, errno, "making a mount of type %s", spec->fstype);
    }
    *out = fsmount(fs, FSMOUNT_CLOEXEC, attributes);
    return *out >= 0 ? 0 : gfs_err_set_errno(err, errno, "making a mount of type %s", spec->fstype);
}

/* The first request of every connection, before any other. */
static int record_init(int fd, struct gfs_session *session, struct gfs_err *err)
{
    char buf[READ_BUF_MIN];
    struct pollfd p = {.fd = fd, .events = POLLIN};
    uint32_t opcode;
    int ready;

    do {
        ready = poll(&p, 1, INIT_WAIT_MS);
    } while (ready < 0 && errno == EINTR);
    if (ready != 1 || (p.revents & POLLIN) == 0) {
        return gfs_err_set(err, GFS_EIO, "the kernel sent no FUSE INIT request");
    }

    ssize_t n = read(fd, buf, sizeof(buf));

    if (n < 0) {
        return gfs_err_set_errno(err, errno, "reading the FUSE INIT request");
    }
    if ((size_t)n < 2 * sizeof(uint32_t) || (size_t)n > sizeof(session->init_request)) {
        return gfs_err_set(err, GFS_EPROTO, "FUSE INIT request of %zd bytes", n);
    }
    memcpy(&opcode, buf + sizeof(uint32_t), sizeof(opcode));
    if (opcode != OPCODE_INIT) {
        return gfs_err_set(err, GFS_EPROTO, "first FUSE request is %u, not INIT", opcode);
    }
    memcpy(session->init_request, buf, (size_t)n);
    session->init_len = (uint32_t)n;
    __atomic_store_n(&session->init_state, (uint32_t)GFS_SESSION_INIT_RECORDED, __ATOMIC_RELEASE);
    return 0;
}

static int attach(int mount, const struct gfsi_keeper_place *place, bool *out_made_dir,
                  const char *mountpoint, struct gfs_err *err)
{
    bool made = mkdirat(place->parent, place->leaf, MOUNTPOINT_MODE) == 0;

    if (!made && errno != EEXIST) {
        return gfs_err_set_errno(err, errno, "creating mountpoint %s", mountpoint);
    }
    if (move_mount(mount, "", place->parent, place->leaf, MOVE_MOUNT_F_EMPTY_PATH) != 0) {
        int saved = errno;

        if (made) {
            unlinkat(place->parent, place->leaf, AT_REMOVEDIR);
        }
        return gfs_err_set_errno(err, saved, "mounting at %s", mountpoint);
    }
    *out_made_dir = made;
    return 0;
}

int gfsi_keeper_fusedev_mount(const struct gfs_keeper_spec *spec, struct gfs_session *session,
                              struct gfsi_keeper_fusedev *out, struct gfs_err *err)
{
    struct gfsi_keeper_place place gfs_auto_place = GFSI_KEEPER_PLACE_INIT;
    int fd gfs_auto_fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    int mount gfs_auto_fd = -1;
    bool made_dir = false;

    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "/dev/fuse (is the fuse module loaded?)");
    }

    int rc = gfsi_keeper_place_open(spec->mountpoint, true, &place, err);

    if (rc == 0) {
        rc = detach_old(spec, &place, err);
    }
    if (rc == 0) {
        rc = make_mount(fd, spec, &mount, err);
    }
    if (rc == 0) {
        rc = record_init(fd, session, err);
    }
    if (rc == 0) {
        rc = attach(mount, &place, &made_dir, spec->mountpoint, err);
    }
    if (rc == 0) {
        *out = (struct gfsi_keeper_fusedev){
            .minor = minor_at(mount, ""), .made_dir = made_dir, .fd = GFS_TAKE_FD(fd)};
    }
    return rc;
}

/* Is another mount on top of ours? */
static int check_uncovered(const char *mountpoint, struct gfs_err *err)
{
    struct gfsi_keeper_mounted there;
    int rc = gfsi_keeper_mounted_at(mountpoint, &there, err);

    return rc == 0 && there.depth > 0
               ? gfs_err_set(err, GFS_EPRECONDITION, "%s is covered by a mount of type %s",
                             mountpoint, there.fstype)
               : rc;
}

static int take_off(const struct gfsi_keeper_place *place, const char *mountpoint, bool lazy,
                    struct gfs_err *err)
{
    if (unmount_at(place, 0) == 0) {
        return 0;
    }
    if (errno == EBUSY && !lazy) {
        return gfs_err_set(err, GFS_EPRECONDITION, "%s is in use", mountpoint);
    }
    return errno == EBUSY && unmount_at(place, MNT_DETACH) == 0
               ? 0
               : gfs_err_set_errno(err, errno, "unmounting %s", mountpoint);
}

int gfsi_keeper_fusedev_unmount(const struct gfsi_keeper_fusedev *dev, const char *mountpoint,
                                bool lazy, bool *out_detached, struct gfs_err *err)
{
    struct gfsi_keeper_place place gfs_auto_place = GFSI_KEEPER_PLACE_INIT;
    int rc = 0;

    /* Who took the directory away has unmounted. */
    if (gfsi_keeper_place_open(mountpoint, false, &place, NULL) == 0) {
        if (minor_at(place.parent, place.leaf) == dev->minor) {
            rc = take_off(&place, mountpoint, lazy, err);
        } else if (!lazy && gfsi_keeper_fusedev_alive(dev)) {
            rc = check_uncovered(mountpoint, err);
        }
        if (rc == 0 && dev->made_dir) {
            unlinkat(place.parent, place.leaf, AT_REMOVEDIR); /* unless it is used again */
        }
    }
    /* Open files, or bind mounts elsewhere, keep the connection going. */
    if (rc == 0) {
        *out_detached = gfsi_keeper_fusedev_alive(dev);
    }
    return rc;
}

bool gfsi_keeper_fusedev_alive(const struct gfsi_keeper_fusedev *dev)
{
    struct pollfd p = {.fd = dev->fd, .events = 0};

    return poll(&p, 1, 0) <= 0 || (p.revents & (POLLERR | POLLHUP | POLLNVAL)) == 0;
}

int gfsi_keeper_fusedev_read_ahead(uint32_t minor, uint32_t kb, struct gfs_err *err)
{
    char path[64];
    char text[16];

    snprintf(path, sizeof(path), "/sys/class/bdi/0:%u/read_ahead_kb", minor);

    int fd gfs_auto_fd = open(path, O_WRONLY | O_CLOEXEC);
    int len = snprintf(text, sizeof(text), "%u", kb);

    return fd >= 0 && write(fd, text, (size_t)len) == len
               ? 0
               : gfs_err_set_errno(err, errno, "%s", path);
}

/* ---- the connection's files ---- */

/* Of the control file system, which need not be mounted anywhere; in containers it is not. */
static int open_control(uint32_t minor, const char *name, int flags)
{
    int fs gfs_auto_fd = fsopen("fusectl", FSOPEN_CLOEXEC);
    int root gfs_auto_fd = -1;
    char path[32];

    if (fs < 0 || fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) != 0 ||
        (root = fsmount(fs, FSMOUNT_CLOEXEC, 0)) < 0) {
        return -1;
    }
    snprintf(path, sizeof(path), "%u/%s", minor, name);
    return openat(root, path, flags | O_CLOEXEC);
}

int64_t gfsi_keeper_fusedev_waiting(uint32_t minor)
{
    char text[32];
    int64_t waiting = 0;
    int fd gfs_auto_fd = open_control(minor, "waiting", O_RDONLY);
    ssize_t n = fd >= 0 ? read(fd, text, sizeof(text) - 1) : -1;

    if (n <= 0) {
        return -1;
    }
    text[n] = '\0';
    text[strcspn(text, "\n")] = '\0';
    return gfs_parse_i64(text, 0, UINT32_MAX, &waiting) == 0 ? waiting : -1;
}

int gfsi_keeper_fusedev_abort(const struct gfsi_keeper_fusedev *dev, struct gfs_err *err)
{
    int fd gfs_auto_fd = open_control(dev->minor, "abort", O_WRONLY);

    /* Another mount may have the minor by now, unless the device is still alive after the open. */
    if (!gfsi_keeper_fusedev_alive(dev)) {
        return 0;
    }
    return fd >= 0 && write(fd, "1", 1) == 1
               ? 0
               : gfs_err_set_errno(err, errno, "aborting connection %u", dev->minor);
}
