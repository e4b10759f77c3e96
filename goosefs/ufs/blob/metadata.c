/* An object's metadata: POSIX attributes in the forms of posix.h, and the marks of our writes. Azure takes only
 * identifiers as names, so ours have no hyphen. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include <gfs/base/hash.h>

#include "blob/blob.h"
#include "json_text.h"
#include "posix.h"

#define WRITE_ID  "goosefs_write"
#define BINDING   "goosefs_key"    /* a hash of the key and size that the write was for */
#define SOURCE    "goosefs_source" /* a hash of a copy's source, its version, and the copy's key */
#define HASH_SIZE 17

#define HEADER_PREFIX "x-amz-meta-" /* posix.h takes names as S3 has them */

/* ---- POSIX attributes ----------------------------------------------------------------------- */

static enum gfsi_ufs_posix_field take(struct gfsi_ufs_posix *posix, const char *name,
                                      const json_t *value)
{
    char header[GFSI_UFS_POSIX_LINE_MAX];

    snprintf(header, sizeof(header), HEADER_PREFIX "%s", name);
    gfsi_ufs_posix_take(posix, header, json_is_string(value) ? json_string_value(value) : "");
    return gfsi_ufs_posix_field_of(header);
}

struct gfs_ufs_access gfsi_blob_access_of(json_t *metadata, bool directory, char *link)
{
    struct gfsi_ufs_posix posix = {.directory = directory, .access.type = directory ? S_IFDIR : 0};

    posix.link = link;
    for (void *at = json_object_iter(metadata); at != NULL;
         at = json_object_iter_next(metadata, at)) {
        take(&posix, json_object_iter_key(at), json_object_iter_value(at));
    }
    return posix.access;
}

static bool is_outdated(const char *name, const json_t *value, const struct gfs_ufs_access *access,
                        bool new_bytes)
{
    struct gfsi_ufs_posix old = {.directory = false};
    const enum gfsi_ufs_posix_field field = take(&old, name, value);

    return gfsi_ufs_posix_drops(access, field, new_bytes) ||
           (new_bytes && (old.access.type == S_IFLNK || strcasecmp(name, SOURCE) == 0));
}

json_t *gfsi_blob_metadata_new(json_t *old, const struct gfs_ufs_access *access, bool new_bytes)
{
    static const struct gfs_ufs_access none;
    json_auto_t *metadata = json_object();
    int rc = metadata != NULL ? 0 : -1;

    access = access != NULL ? access : &none;
    for (void *at = json_object_iter(old); rc == 0 && at != NULL;
         at = json_object_iter_next(old, at)) {
        const char *name = json_object_iter_key(at);
        json_t *value = json_object_iter_value(at);

        rc = is_outdated(name, value, access, new_bytes)
                 ? 0
                 : json_object_set_nocheck(metadata, name, value);
    }
    for (enum gfsi_ufs_posix_field f = GFSI_UFS_POSIX_MODE; rc == 0 && f < GFSI_UFS_POSIX_LINK;
         f++) {
        char line[GFSI_UFS_POSIX_LINE_MAX];

        if (gfsi_ufs_posix_line(access, f, line)) {
            const size_t colon = strcspn(line, ":");

            line[colon] = '\0';
            rc = json_object_set_new(metadata, line + strlen(HEADER_PREFIX),
                                     json_string(line + colon + 2));
        }
    }
    return rc == 0 ? json_incref(metadata) : NULL;
}

/* ---- marks ---------------------------------------------------------------------------------- */

static const char *mark_of(const struct gfsi_blob_object *object, const char *name)
{
    return gfsi_json_text(object->attributes.metadata, name);
}

static void hash_texts(const char *a, const char *b, const char *c, char out[HASH_SIZE])
{
    uint64_t hash = gfs_hash_bytes(GFS_HASH_INIT, a, strlen(a) + 1);

    hash = gfs_hash_bytes(hash, b, strlen(b) + 1);
    snprintf(out, HASH_SIZE, "%016" PRIx64, gfs_hash_text(hash, c));
}

static void binding_of(const char *key, uint64_t size, char out[HASH_SIZE])
{
    char digits[24];

    snprintf(digits, sizeof(digits), "%" PRIu64, size);
    hash_texts(key, digits, "", out);
}

int gfsi_blob_set_maker(json_t *metadata, const char *id, const char *key, uint64_t size)
{
    char binding[HASH_SIZE];

    if (*id == '\0') {
        json_object_del(metadata, WRITE_ID);
        json_object_del(metadata, BINDING);
        return 0;
    }
    binding_of(key, size, binding);
    return json_object_set_new(metadata, WRITE_ID, json_string(id)) == 0 &&
                   json_object_set_new(metadata, BINDING, json_string(binding)) == 0
               ? 0
               : GFS_ENOMEM;
}

const char *gfsi_blob_maker(const struct gfsi_blob_object *object, const char *key)
{
    const char *id = mark_of(object, WRITE_ID);
    char binding[HASH_SIZE];

    binding_of(key, object->size, binding);
    return strlen(id) <= GFS_UFS_WRITE_ID_MAX && strcmp(binding, mark_of(object, BINDING)) == 0
               ? id
               : "";
}

int gfsi_blob_set_source(json_t *metadata, const char *from, const char *version, const char *to)
{
    char hash[HASH_SIZE];

    hash_texts(from, version, to, hash);
    return json_object_set_new(metadata, SOURCE, json_string(hash)) == 0 ? 0 : GFS_ENOMEM;
}

bool gfsi_blob_is_copy(const struct gfsi_blob_object *object, const char *key, const char *from,
                       const struct gfsi_blob_object *source)
{
    char hash[HASH_SIZE];

    hash_texts(from, source->version, key, hash);
    return object->size == source->size && strcmp(hash, mark_of(object, SOURCE)) == 0;
}
