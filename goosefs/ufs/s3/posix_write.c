/* Writes POSIX attributes to an object's metadata: with new bytes, or by a copy of the object onto itself. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "posix.h"
#include "s3/write.h"

#define RCLONE_MD5 GFSI_S3_META_PREFIX "md5chksum" /* of the bytes, where the ETag is none */

/* All probes have one name, so that each deletes what a killed process has left. It has the form of gfsi_ufs_temp_name. */
#define PROBE_NAME   GFSI_UFS_TEMP_PREFIX "00000000000000000000000000000000"
#define PROBE_ROUNDS 3 /* before a store counts as unable: another cluster's probe can spoil one */

/* ---- header lines --------------------------------------------------------------------------- */

/* As in gfsi_s3_attributes.metadata_bytes. */
static size_t counted_bytes(const char *line)
{
    return strlen(line) - strlen(GFSI_S3_META_PREFIX) - (strchr(line, ':') != NULL ? 2 : 1);
}

static bool is_outdated(const char *line, const struct gfs_ufs_access *access, bool new_bytes)
{
    struct gfsi_ufs_posix old = {.directory = false};
    char name[GFSI_UFS_POSIX_LINE_MAX];
    const size_t len = strcspn(line, ":;");

    snprintf(name, sizeof(name), "%.*s", (int)len, line);

    const enum gfsi_ufs_posix_field field = gfsi_ufs_posix_field_of(name);

    gfsi_ufs_posix_take(&old, name, line[len] == ':' ? line + len + 2 : "");
    return gfsi_ufs_posix_drops(access, field, new_bytes) ||
           (new_bytes && (old.access.type == S_IFLNK || strcmp(name, RCLONE_MD5) == 0));
}

bool gfsi_s3_attributes_set(struct gfsi_s3_attributes *attributes,
                            const struct gfs_ufs_access *access, bool new_bytes)
{
    static const struct gfs_ufs_access none;
    struct gfsi_s3_headers *headers = &attributes->metadata;
    char lines[GFSI_UFS_POSIX_LINK][GFSI_UFS_POSIX_LINE_MAX];
    size_t n = 0;
    size_t bytes = 0;
    size_t kept = 0;

    access = access != NULL ? access : &none;
    if (new_bytes && access->type == S_IFLNK) {
        gfsi_s3_attributes_fini(attributes); /* of a file that the link replaces */
    }
    for (size_t i = 0; i < headers->count; i++) {
        const char *line = GFS_TAKE_PTR(headers->lines[i]);

        if (is_outdated(line, access, new_bytes)) {
            const size_t size = counted_bytes(line);

            attributes->metadata_bytes -=
                size < attributes->metadata_bytes ? size : attributes->metadata_bytes;
        } else {
            headers->lines[kept++] = line;
        }
    }
    headers->count = kept;

    for (enum gfsi_ufs_posix_field f = GFSI_UFS_POSIX_MODE; f < GFSI_UFS_POSIX_LINK; f++) {
        if (gfsi_ufs_posix_line(access, f, lines[n])) {
            bytes += counted_bytes(lines[n++]);
        }
    }
    /* The user's metadata matter more. Stores differ in whether the prefix counts. */
    if (attributes->metadata_bytes + bytes + (kept + n) * strlen(GFSI_S3_META_PREFIX) >
        GFSI_S3_META_MAX) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        gfsi_s3_headers_add(headers, "%s", lines[i]);
    }
    attributes->metadata_bytes += bytes;
    return true;
}

/* ---- an object that exists ------------------------------------------------------------------ */

static int read_probe(void *arg, uint64_t offset, void *buffer, size_t len, struct gfs_err *err)
{
    (void)arg;
    (void)err;
    memcpy(buffer, &GFSI_S3_PROBE_TEXT[offset], len);
    return 0;
}

static bool may_pass(int rc)
{
    return gfs_err_retryable(rc) || rc == GFS_ECANCELLED || rc == GFS_EUNAUTH;
}

/* 1: the scratch object has kept its bytes and got the time. */
static int copy_probe(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    const struct gfs_ufs_access access = {.has_mtime = true, .mtime_ms = 1000};
    const struct gfs_ufs_target target = {.path = path, .access = &access};
    char version[GFS_UFS_VERSION_MAX + 1];
    struct gfs_ufs_stat after;
    const int copied = gfsi_s3_copy_onto_itself(s3, &target, version, err);
    const int rc = gfsi_ufs_s3.stat(s3, path, &after, copied < 0 ? NULL : err);

    if ((rc == 0 && after.size != strlen(GFSI_S3_PROBE_TEXT)) ||
        (rc == GFS_ENOENT && copied == 0)) {
        return 0;
    }
    if (copied < 0) {
        return may_pass(copied) || copied == GFS_EPERM || rc == GFS_EPERM ? copied : 0;
    }
    return rc < 0 ? rc : after.stored.has_mtime && after.stored.mtime_ms == access.mtime_ms;
}

static int put_probe(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    const struct gfs_ufs_source source = {.length = strlen(GFSI_S3_PROBE_TEXT), .read = read_probe};
    const struct gfs_ufs_target target = {.path = path};
    char version[GFS_UFS_VERSION_MAX + 1];

    return gfsi_s3_put(s3, &target, &source, version, err);
}

/* As copy_probe. The scratch object lies in the mount's root, or beside the real object if the key is limited to that prefix. */
static int probe_self_copy(struct gfsi_s3 *s3, const char *beside, struct gfs_err *err)
{
    const char *slash = strrchr(beside, '/');
    char path[GFS_UFS_PATH_MAX + GFSI_UFS_TEMP_MAX] = PROBE_NAME;
    struct gfs_err why = GFS_ERR_INIT;
    int rc = put_probe(s3, path, err);

    if (rc == GFS_EPERM && slash != NULL) {
        snprintf(path, sizeof(path), "%.*s" PROBE_NAME, (int)(slash + 1 - beside), beside);
        rc = put_probe(s3, path, err);
    }
    for (int round = 0; rc == 0 && round < PROBE_ROUNDS; round++) {
        rc = round > 0 ? put_probe(s3, path, err) : 0;
        rc = rc < 0 ? rc : copy_probe(s3, path, err);
    }

    /* Without a verdict, the next change probes again, and repeats the delete. */
    const int removed = gfsi_s3_remove(s3, path, NULL, &why);

    return rc < 0 || !may_pass(removed)
               ? rc
               : gfs_err_set(err, removed, "%s", gfs_err_text(&why, removed));
}

/* A store that knows no copy takes the request for a put without bytes. So the first one of a mount goes to a scratch object. */
static int check_self_copy(struct gfsi_s3 *s3, const char *beside, struct gfs_err *err)
{
    if (gfsi_ufs_ability(&s3->abilities, GFSI_CAN_COPY_ONTO_ITSELF) == GFS_UFS_ABILITY_UNKNOWN) {
        const int rc = probe_self_copy(s3, beside, err);

        if (rc < 0) {
            return rc;
        }
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_COPY_ONTO_ITSELF,
                       rc > 0 ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
    }
    return gfsi_ufs_lacks(&s3->abilities, GFSI_CAN_COPY_ONTO_ITSELF)
               ? gfs_err_set(err, GFS_EUNSUPPORTED, "the store can't change an object's metadata")
               : 0;
}

int gfsi_s3_set_access(void *mount, const struct gfs_ufs_target *target,
                       char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct gfsi_s3 *s3 = mount;

    if (target->access->type == S_IFDIR) {
        return gfsi_s3_set_directory_access(s3, target->path, target->access, err);
    }

    /* The others wait for the first one's verdict. */
    pthread_mutex_lock(&s3->probe_mutex);

    const int rc = check_self_copy(s3, target->path, err);

    pthread_mutex_unlock(&s3->probe_mutex);
    return rc < 0 ? rc : gfsi_s3_copy_onto_itself(s3, target, version, err);
}
