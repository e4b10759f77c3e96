/* A directory exists while it has a marker or any key below it. The marker has its mode, owner and time. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "blob/blob.h"

/* The root's marker would be outside of the mount, unless it is the prefix itself. */
static bool has_placeholder(const struct gfsi_blob_mount *mount, const char *path)
{
    return *path == '\0' && (*mount->prefix == '\0' || *mount->service->marker_end == '\0');
}

static int marker_key(const struct gfsi_blob_mount *mount, const char *path,
                      char key[GFSI_BLOB_KEY_MAX], struct gfs_err *err)
{
    return has_placeholder(mount, path)
               ? gfsi_blob_key(mount, GFSI_UFS_PLACEHOLDER, "", key, err)
               : gfsi_blob_key(mount, path, mount->service->marker_end, key, err);
}

/* 1: *out is the marker. 0: there is none. GFS_EEXIST: a file has the marker's key. */
static int look_at_marker(struct gfsi_blob_mount *mount, const char *path,
                          char key[GFSI_BLOB_KEY_MAX], struct gfsi_blob_object *out,
                          struct gfs_err *err)
{
    int rc = marker_key(mount, path, key, err);

    rc = rc < 0 ? rc : gfsi_blob_look(mount, key, out, err);
    return rc == 1 && *path != '\0' && *mount->service->marker_end == '\0' && !out->directory
               ? gfs_err_set(err, GFS_EEXIST, "%.300s: a file has this name", path)
               : rc;
}

int gfsi_blob_directory_access(void *mount, const char *path, struct gfs_ufs_access *out,
                               struct gfs_err *err)
{
    struct gfsi_blob_object marker gfsi_auto_blob_object = {.size = 0};
    char key[GFSI_BLOB_KEY_MAX];
    const int rc = look_at_marker(mount, path, key, &marker, err);

    if (rc == 1) {
        *out = gfsi_blob_access_of(marker.attributes.metadata, true, NULL);
    }
    return rc < 0 && rc != GFS_EEXIST ? rc : 0;
}

static int check_no_file(struct gfsi_blob_mount *mount, const char *path, struct gfs_err *err)
{
    struct gfsi_blob_object file gfsi_auto_blob_object = {.size = 0};
    char key[GFSI_BLOB_KEY_MAX];
    int rc = gfsi_blob_key(mount, path, "", key, err);

    rc = rc < 0 ? rc : gfsi_blob_look(mount, key, &file, err);
    return rc == 1 ? gfs_err_set(err, GFS_EEXIST, "%.300s: a file has this name", path) : rc;
}

static int read_nothing(void *arg, uint64_t offset, void *buffer, size_t len, struct gfs_err *err)
{
    (void)arg;
    (void)offset;
    (void)buffer;
    return len == 0 ? 0 : gfs_err_set(err, GFS_ERANGE, "a marker has no bytes");
}

static int put_marker(struct gfsi_blob_mount *mount, const char *path, const char *key,
                      const struct gfs_ufs_access *access, struct gfs_err *err)
{
    static const struct gfs_ufs_source empty = {.read = read_nothing};
    json_auto_t *metadata = gfsi_blob_metadata_new(NULL, access, true);
    const struct gfsi_blob_target target = {.key = key,
                                            .replaces = GFS_UFS_NO_OBJECT,
                                            .directory = !has_placeholder(mount, path),
                                            .attributes.metadata = metadata};
    char version[GFS_UFS_VERSION_MAX + 1];

    if (metadata == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const int rc =
        *path != '\0' && *mount->service->marker_end != '\0' ? check_no_file(mount, path, err) : 0;

    return rc < 0 ? rc : mount->service->put(mount, &target, &empty, version, err);
}

int gfsi_blob_make_directory_with(void *mount, const char *path,
                                  const struct gfs_ufs_access *access, struct gfs_err *err)
{
    struct gfsi_blob_object marker gfsi_auto_blob_object = {.size = 0};
    struct gfs_ufs_access typed = {.type = 0};
    char key[GFSI_BLOB_KEY_MAX];
    char version[GFS_UFS_VERSION_MAX + 1];
    int rc = marker_key(mount, path, key, err);

    typed = access != NULL ? *access : typed;
    typed.type = S_IFDIR;
    rc = rc < 0 ? rc : put_marker(mount, path, key, &typed, err);
    if (rc != GFS_ECHANGED && rc != GFS_EPROTO) {
        return rc;
    }

    rc = look_at_marker(mount, path, key, &marker, err);
    rc = rc == 1   ? gfsi_blob_update(mount, key, &marker, &typed, NULL, version, err)
         : rc == 0 ? GFS_ENOENT
                   : rc;
    return rc == GFS_ECHANGED || rc == GFS_ENOENT
               ? gfs_err_set(err, GFS_EUNAVAIL, "%.300s: the directory's marker was not confirmed",
                             path)
               : rc;
}

int gfsi_blob_set_directory_access(void *mount, const char *path,
                                   const struct gfs_ufs_access *access, struct gfs_err *err)
{
    /* A time alone is not worth a placeholder, which other tools list. */
    return has_placeholder(mount, path) && !access->has_mode
               ? 0
               : gfsi_blob_make_directory_with(mount, path, access, err);
}

int gfsi_blob_make_directory(void *mount, const char *path, struct gfs_err *err)
{
    return gfsi_blob_make_directory_with(mount, path, NULL, err);
}

/* A placeholder is there if the directory is the root of another mount. */
static int remove_placeholder(struct gfsi_blob_mount *mount, const char *path, struct gfs_err *err)
{
    char key[GFSI_BLOB_KEY_MAX];
    const int rc = gfsi_blob_key(mount, path, "/" GFSI_UFS_PLACEHOLDER, key, NULL) == 0
                       ? gfsi_blob_delete(mount, key, NULL, err)
                       : 0;

    return rc == GFS_ENOENT ? 0 : rc;
}

/* Other tools mark a directory with a slash at any service. Only a listing tells: a service with real directories may take
 * "a/" for "a". */
static int remove_marker_with_slash(struct gfsi_blob_mount *mount, const char *path,
                                    struct gfs_err *err)
{
    char key[GFSI_BLOB_KEY_MAX];
    int rc = *mount->service->marker_end == '\0' ? gfsi_blob_has_below(mount, path, true, err) : 0;

    if (rc == 1) {
        rc = gfsi_blob_key(mount, path, "/", key, err);
        rc = rc < 0 ? rc : gfsi_blob_delete(mount, key, NULL, err);
    }
    return rc == GFS_ENOENT ? 0 : rc;
}

int gfsi_blob_remove_directory(void *mount, const char *path, struct gfs_err *err)
{
    struct gfsi_blob_object marker gfsi_auto_blob_object = {.size = 0};
    char key[GFSI_BLOB_KEY_MAX];
    int rc = gfsi_blob_has_below(mount, path, false, err);

    if (rc == 1) {
        return gfs_err_set(err, GFS_ENOTEMPTY, "%.300s is not empty", path);
    }
    rc = rc < 0 ? rc : remove_placeholder(mount, path, err);
    rc = rc < 0 ? rc : remove_marker_with_slash(mount, path, err);
    rc = rc < 0 ? rc : look_at_marker(mount, path, key, &marker, err);
    rc = rc == 1 ? gfsi_blob_delete(mount, key, marker.version, err) : rc;
    if (rc == GFS_ECHANGED) {
        return gfs_err_set(err, GFS_EUNAVAIL, "%.300s: the directory's marker has just changed",
                           path);
    }
    return rc == GFS_EEXIST ? 0 : rc; /* the file of that name stays */
}
