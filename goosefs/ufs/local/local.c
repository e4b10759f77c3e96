/* The driver of file://: a local directory, which no symbolic link leads out of. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/list.h>
#include <gfs/base/str.h>

#include "local/local.h"

/* ESTALE is about the NFS mount or a descriptor. It does not prove that another writer has changed the object. EBUSY
 * passes, as when an SMB client has the file open; write-back would take GFS_EPRECONDITION for an archived object. */
int gfsi_local_fail(const struct gfsi_local *local, const char *path, int errnum,
                    struct gfs_err *err)
{
    switch (errnum) {
    case ESTALE:
        return gfs_err_set(err, GFS_EUNAVAIL, "file://%s/%s: stale file handle", local->root, path);
    case EBUSY:
        return gfs_err_set(err, GFS_EBUSY, "file://%s/%s: resource busy", local->root, path);
    default: return gfs_err_set_errno(err, errnum, "file://%s/%s", local->root, path);
    }
}

int gfsi_local_open_how(const struct gfsi_local *local, const char *path, int flags,
                        uint64_t resolve, struct gfs_err *err)
{
    if (atomic_load(&local->cancelled)) {
        return gfs_err_set(err, GFS_ECANCELLED, "file system is closing");
    }

    /* The root is opened each time: it may be mounted or replaced after us. No link on the way leads
     * out of what is allowed, and none below out of the root. */
    const char *below = local->root + strlen(local->allowed);
    int root gfs_auto_fd =
        gfsi_ufs_open_beneath(local->allowed, below + strspn(below, "/"), O_PATH | O_DIRECTORY, 0);
    char dir[32];
    const int rc = root >= 0 ? gfsi_local_check_volume(local, root, err) : 0;

    if (rc < 0) {
        return rc;
    }
    snprintf(dir, sizeof(dir), "/proc/self/fd/%d", root);

    int fd = root < 0 ? root : gfsi_ufs_open_beneath(dir, path, flags, resolve);

    fd = fd == -ELOOP ? -ENOENT : fd; /* a link to itself is a dangling one */
    return fd >= 0 ? fd : gfsi_local_fail(local, path, -fd, err);
}

int gfsi_local_open(const struct gfsi_local *local, const char *path, int flags,
                    struct gfs_err *err)
{
    return gfsi_local_open_how(local, path, flags, RESOLVE_NO_SYMLINKS, err);
}

/* With an ACL, the group's bits of a mode are the ACL's mask, which may allow more than the group has. fgetxattr(2) takes no
 * descriptor of O_PATH. */
static bool overstates_group(int fd, mode_t mode)
{
    char path[32];

    if ((mode >> 3 & ~mode & S_IRWXO) == 0) {
        return false;
    }
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    return getxattr(path, GFSI_LOCAL_ACL, NULL, 0) > 0;
}

int gfsi_local_stat_fd(const struct gfsi_local *local, const char *path, int fd,
                       struct gfs_ufs_stat *out, struct gfs_err *err)
{
    struct stat st;

    if (fstat(fd, &st) < 0) {
        return gfsi_local_fail(local, path, errno, err);
    }

    bool directory = S_ISDIR(st.st_mode);

    if (!directory && !S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode)) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "file://%s/%s is neither file nor directory",
                           local->root, path);
    }
    *out = (struct gfs_ufs_stat){
        .type = directory ? GFS_UFS_DIRECTORY : GFS_UFS_FILE,
        .size_known = true,
        .version_exact = !directory,
        .link = S_ISLNK(st.st_mode),
        .mode = st.st_mode & 07777,
        .size = directory ? 0 : (uint64_t)st.st_size,
        .mtime_ms = gfs_clock_ms_of(&st.st_mtim),
        .mtime_ns = (uint32_t)(st.st_mtim.tv_nsec % 1000000),
        .mtime_granularity_ms = 1,
        .stored = {.has_mode = true,
                   .has_uid = true,
                   .has_gid = !overstates_group(fd, st.st_mode),
                   .mode = st.st_mode & 07777,
                   .uid = st.st_uid,
                   .gid = st.st_gid},
    };
    if (!directory) {
        /* Nanoseconds: a file replaced within one millisecond differs. Not the inode: masters and
         * workers have a volume mounted on different nodes, and cosfs, ossfs, s3fs or CIFS may give
         * a file another number on each. */
        snprintf(out->version, sizeof(out->version), "%lld.%09ld-%lld",
                 (long long)st.st_mtim.tv_sec, st.st_mtim.tv_nsec, (long long)st.st_size);
    }
    return 0;
}

int gfsi_local_stat(void *mount, const char *path, struct gfs_ufs_stat *out, struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    char link[GFS_UFS_PATH_MAX];

    gfsi_local_revalidate(local, path);

    const int rc = gfsi_local_look(local, path, out, link, err);

    if (rc == 0 && path[0] == '\0' && out->type != GFS_UFS_DIRECTORY) {
        return gfs_err_set(err, GFS_ENOTDIR, "file://%s is not a directory", local->root);
    }
    return rc;
}

#define PAGE 1000 /* entries of a long directory that are handed over together */

struct names {
    struct gfs_arena arena;
    const char **at;
    size_t n;
    size_t cap;
};

static int add_name(struct names *names, const char *name)
{
    if (names->n == names->cap) {
        size_t cap = names->cap == 0 ? 256 : 2 * names->cap;
        const char **at = reallocarray(names->at, cap, sizeof(*at));

        if (at == NULL) {
            return GFS_ENOMEM;
        }
        names->at = at;
        names->cap = cap;
    }
    names->at[names->n] = gfs_arena_strdup(&names->arena, name);
    return names->at[names->n++] != NULL ? 0 : GFS_ENOMEM;
}

static int open_directory(const struct gfsi_local *local, const char *path, int flags,
                          struct gfs_err *err)
{
    const int fd = gfsi_local_open(local, path, flags | O_DIRECTORY | O_NOFOLLOW, err);

    /* A link or a file is there now. Masters look what it is when they hear that the directory is gone. */
    return fd == GFS_ENOTDIR && path[0] != '\0'
               ? gfs_err_set(err, GFS_ENOENT, "file://%s/%s is no directory", local->root, path)
               : fd;
}

static int read_names(const struct gfsi_local *local, const char *path, struct names *out,
                      struct gfs_err *err)
{
    int fd gfs_auto_fd = open_directory(local, path, O_RDONLY, err);

    if (fd < 0) {
        return fd;
    }

    DIR *dir gfs_auto_dir = fdopendir(fd);

    if (dir == NULL) {
        return gfsi_local_fail(local, path, errno, err);
    }
    GFS_TAKE_FD(fd); /* owned by dir */

    for (;;) {
        errno = 0;

        const struct dirent *entry = readdir(dir);

        if (entry == NULL) {
            return errno != 0 ? gfsi_local_fail(local, path, errno, err) : 0;
        }
        if (out->n > local->max_entries) {
            return gfs_err_set(err, GFS_ERANGE, "file://%s/%s has more than %" PRIu32 " entries",
                               local->root, path, local->max_entries);
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            add_name(out, entry->d_name) < 0) {
            return gfs_err_set(err, GFS_ENOMEM, "out of memory");
        }
    }
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Gone since readdir, a device, or another user's FUSE mount. Another error is no reason to leave a name out: the masters would
 * take the file for deleted. */
static bool is_left_out(int rc)
{
    return rc == GFS_ENOENT || rc == GFS_ENOTDIR || rc == GFS_EPERM || rc == GFS_EUNSUPPORTED ||
           rc == GFS_ENAMETOOLONG;
}

/* An entry's error is about that entry only if the directory is still there, and may be searched. */
static int check_directory(const struct gfsi_local *local, const char *path, struct gfs_err *err)
{
    int dir gfs_auto_fd = open_directory(local, path, O_PATH, err);
    struct stat st;

    return dir < 0                         ? dir
           : fstatat(dir, ".", &st, 0) < 0 ? gfsi_local_fail(local, path, errno, err)
                                           : 0;
}

static int add_entry(const struct gfsi_local *local, struct gfs_ufs_listing *out, const char *name,
                     const struct gfs_ufs_stat *st, const char *link)
{
    return st->link ? gfsi_ufs_listing_add_link(out, local->max_entries, name, st, link)
                    : gfsi_ufs_listing_add(out, local->max_entries, name, st);
}

/* An entry whose path is too long to open is listed all the same, so that walks fail there and do not miss it. A link's
 * target cannot be checked without the path. */
static int look_within(const struct gfsi_local *local, const char *path, const char *name,
                       struct gfs_ufs_stat *out, struct gfs_err *err)
{
    int dir gfs_auto_fd = gfsi_local_open(local, path, O_PATH | O_DIRECTORY, err);

    if (dir < 0) {
        return dir;
    }

    int fd gfs_auto_fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    int rc = fd >= 0 ? gfsi_local_stat_fd(local, path, fd, out, err)
                     : gfsi_local_fail(local, path, errno, err);

    return rc == 0 && out->link ? GFS_ENAMETOOLONG : rc;
}

/* Looking at each entry takes far longer than reading the names. So these are sorted first: who wants pages
 * knows with each how far it is. */
static int list_names(const struct gfsi_local *local, const char *path, const struct names *names,
                      struct gfs_ufs_listing *out, struct gfs_err *err)
{
    for (size_t i = 0; i < names->n; i++) {
        char full[GFS_UFS_PATH_MAX];
        struct gfs_err why = GFS_ERR_INIT;
        char link[GFS_UFS_PATH_MAX];
        struct gfs_ufs_stat st;
        int rc = gfsi_ufs_join(full, path, names->at[i])
                     ? gfsi_local_look(local, full, &st, link, &why)
                     : look_within(local, path, names->at[i], &st, &why);

        if (rc < 0 && !is_left_out(rc)) {
            return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
        }
        if (rc < 0) {
            rc = check_directory(local, path, err);
            if (rc < 0) {
                return rc;
            }
            continue;
        }
        rc = add_entry(local, out, names->at[i], &st, link);
        if (rc < 0) {
            return gfs_err_set(err, rc, "file://%s/%s has more than %" PRIu32 " entries",
                               local->root, path, local->max_entries);
        }
        rc = out->count < PAGE ? 0 : gfsi_ufs_listing_give(out, names->at[i], err);
        if (rc < 0) {
            return rc;
        }
    }
    return 0;
}

/* The root is in no other listing. */
static int stat_root(const struct gfsi_local *local, struct gfs_ufs_access *out,
                     struct gfs_err *err)
{
    int fd gfs_auto_fd = open_directory(local, "", O_PATH, err);
    struct gfs_ufs_stat st;
    const int rc = fd < 0 ? fd : gfsi_local_stat_fd(local, "", fd, &st, err);

    if (rc == 0) {
        *out = st.stored;
    }
    return rc;
}

static int local_list(void *mount, const char *path, struct gfs_ufs_listing *out,
                      struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    struct names names = {.arena = GFS_ARENA_INIT(SIZE_MAX)};

    gfsi_local_revalidate(local, path);

    int rc = read_names(local, path, &names, err);

    rc = rc == 0 && path[0] == '\0' ? stat_root(local, &out->access, err) : rc;
    if (rc == 0 && names.n > 0) {
        qsort(names.at, names.n, sizeof(*names.at), compare_names);
        rc = list_names(local, path, &names, out, err);
    }
    gfs_arena_fini(&names.arena);
    free(names.at);
    return rc;
}

/* The version now, from the descriptor that is read: a replaced file keeps its old descriptor. */
static int check_version(const struct gfsi_local *local, int fd, const struct gfs_ufs_range *range,
                         struct gfs_ufs_stat *st, struct gfs_err *err)
{
    int rc = gfsi_local_stat_fd(local, range->path, fd, st, err);

    if (rc < 0) {
        return rc;
    }
    if (st->type != GFS_UFS_FILE) {
        return gfs_err_set(err, GFS_EISDIR, "file://%s/%s is not a file", local->root, range->path);
    }
    if ((range->version != NULL && strcmp(range->version, st->version) != 0) ||
        (range->object_size != GFS_UFS_SIZE_ANY && range->object_size != st->size) ||
        range->offset + range->length > st->size) {
        return gfs_err_set(err, GFS_ECHANGED, "file://%s/%s changed: it is version %s now",
                           local->root, range->path, st->version);
    }
    return 0;
}

static int read_range(const struct gfsi_local *local, const struct gfs_ufs_range *range,
                      char *buffer, char *version_out, struct gfs_err *err)
{
    int fd gfs_auto_fd = gfsi_local_open(local, range->path, O_RDONLY, err);
    struct gfs_ufs_range again = *range;
    struct gfs_ufs_stat before;
    struct gfs_ufs_stat after;
    uint64_t done = 0;
    ssize_t n = 1;

    if (fd < 0) {
        return fd;
    }

    int rc = check_version(local, fd, range, &before, err);

    if (rc < 0) {
        return rc;
    }
    while (n > 0 && done < range->length) {
        n = pread(fd, buffer + done, (size_t)(range->length - done), (off_t)(range->offset + done));
        done += n > 0 ? (uint64_t)n : 0;
    }
    if (n < 0) {
        return gfsi_local_fail(local, range->path, errno, err);
    }

    /* Files can be rewritten in place: the bytes are of one version when it is the same
     * afterwards. */
    again.version = before.version;
    rc = check_version(local, fd, &again, &after, err);
    if (rc == 0 && n == 0) {
        rc = gfs_err_set(err, GFS_ECHANGED, "file://%s/%s ends early", local->root, range->path);
    }
    if (rc == 0) {
        memcpy(version_out, before.version, sizeof(before.version));
    }
    return rc;
}

static int local_read(void *mount, const struct gfs_ufs_range *range, char *buffer,
                      char *version_out, struct gfs_err *err)
{
    const int rc = read_range(mount, range, buffer, version_out, err);

    if (rc != GFS_ENOENT && rc != GFS_ECHANGED) {
        return rc;
    }
    gfsi_local_revalidate(mount, range->path);
    return read_range(mount, range, buffer, version_out, err);
}

static struct gfsi_ufs_abilities *local_abilities(void *mount)
{
    struct gfsi_local *local = mount;

    return &local->abilities;
}

static void local_cancel(void *mount)
{
    struct gfsi_local *local = mount;

    atomic_store(&local->cancelled, true);
}

static void local_close(void *mount)
{
    struct gfsi_local *local = mount;

    if (local != NULL) {
        free(local->uri);
        free(local->root);
        free(local->allowed);
    }
    free(local);
}

/* The directory of the list below which `path` lies, or NULL. */
static char *find_allowed(const char *list, const char *path)
{
    char dir[GFS_UFS_URI_MAX];
    int rc = 0;

    for (size_t i = 0; (rc = gfs_list_item(list, i, dir, sizeof(dir))) != GFS_ENOENT; i++) {
        size_t len = strlen(dir);

        while (len > 1 && dir[len - 1] == '/') {
            dir[--len] = '\0';
        }
        if (rc == 0 && dir[0] == '/' && gfs_path_is_within(path, dir)) {
            return strdup(dir);
        }
    }
    return NULL;
}

static int local_open(const char *uri, const struct gfs_props *props,
                      const struct gfs_ufs_limits *limits, void **mount, const char **display,
                      struct gfs_err *err)
{
    const char *root = strstr(uri, "://") + 3;

    if (root[0] != '/') {
        return gfs_err_set(err, GFS_EINVAL,
                           "'%s' names a host: a local directory is file:///absolute/path", uri);
    }

    char path[GFS_UFS_URI_MAX];

    if (gfs_path_normalize(root, path, sizeof(path)) < 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' has no plain path", uri);
    }

    struct gfsi_local *local = calloc(1, sizeof(*local));

    if (local == NULL || (local->uri = strdup(uri)) == NULL ||
        (local->root = strdup(path)) == NULL) {
        local_close(local);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    local->allowed = find_allowed(limits->local_roots, path);
    if (local->allowed == NULL) {
        local_close(local);
        return gfs_err_set(err, GFS_EPERM,
                           "%s does not lie below a directory of " GFS_UFS_LOCAL_ROOTS, uri);
    }
    if (gfsi_local_expect_volume(local, props, err) < 0) {
        local_close(local);
        return GFS_EINVAL;
    }
    local->max_entries = limits->entries;
    local->abilities.kind = GFSI_UFS_LOCAL;
    local->abilities.origin = local->uri;
    *mount = local;
    *display = local->uri;
    return 0;
}

const struct gfsi_ufs_driver gfsi_ufs_local = {
    .has_root = true,
    .writes = &gfsi_local_writes,
    .open = local_open,
    .pin = gfsi_local_pin_volume,
    .stat = gfsi_local_stat,
    .list = local_list,
    .link = gfsi_local_link,
    .read = local_read,
    .abilities = local_abilities,
    .cancel = local_cancel,
    .close = local_close,
};
