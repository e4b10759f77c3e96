/* Copies and renames. A copy counts only when a look shows it (docs/decisions/035-no-delete-without-proof.md). */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "blob/blob.h"
#include "content_type.h"

#define PART_SIZE (UINT64_C(256) << 20) /* of a copy that passes through this process */

struct copying {
    struct gfsi_blob_mount *mount;
    const char *path; /* of the source */
    const struct gfs_ufs_target *wanted;
    char from[GFSI_BLOB_KEY_MAX];
    char to[GFSI_BLOB_KEY_MAX];
    struct gfsi_blob_object source;
    struct gfsi_blob_object there;
    struct gfsi_blob_target target;
};

static void copying_fini(struct copying *c)
{
    gfsi_blob_object_fini(&c->source);
    gfsi_blob_object_fini(&c->there);
    gfsi_blob_attributes_fini(&c->target.attributes);
}

#define auto_copying __attribute__((cleanup(copying_fini)))

/* Makes both keys, and fills c->source. */
static int look_at_source(struct copying *c, const char *version, struct gfs_err *err)
{
    int rc = gfsi_blob_key(c->mount, c->path, "", c->from, err);

    rc = rc < 0 ? rc : gfsi_blob_key(c->mount, c->wanted->path, "", c->to, err);
    rc = rc < 0 ? rc : gfsi_blob_look(c->mount, c->from, &c->source, err);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : gfs_err_set(err, GFS_ENOENT, "%.300s: there is no such object", c->path);
    }
    return version == NULL || strcmp(version, c->source.version) == 0
               ? 0
               : gfs_err_set(err, GFS_ECHANGED, "%.300s: changed: version %s is not %s", c->path,
                             c->source.version, version);
}

/* Chooses the copy's condition. An earlier copy is replaced rather than believed: another program may have kept its marks. */
static int look_at_target(struct copying *c, struct gfs_err *err)
{
    const int found = gfsi_blob_look(c->mount, c->to, &c->there, err);

    if (found < 0) {
        return found;
    }
    if (c->there.directory) {
        return gfs_err_set(err, GFS_EEXIST, "%.300s: a directory has this name", c->wanted->path);
    }
    c->target.replaces = c->there.version;
    return gfsi_blob_is_copy(&c->there, c->to, c->from, &c->source)
               ? 0
               : gfsi_ufs_check_replaces(c->wanted->path, c->wanted->replaces,
                                         found == 1 ? c->there.version : NULL, err);
}

static int choose_attributes(struct copying *c)
{
    const struct gfsi_blob_attributes *old = &c->source.attributes;
    struct gfsi_blob_attributes *chosen = &c->target.attributes;
    const char *maker = gfsi_blob_maker(&c->source, c->from);
    const char *type = json_string_value(old->content_type);

    /* A file that was written under a temporary name gets the type of its final name. */
    chosen->content_type =
        type == NULL || (*maker != '\0' && strcmp(type, GFSI_UFS_DEFAULT_TYPE) == 0)
            ? json_string(gfsi_ufs_content_type(c->to))
            : json_incref(old->content_type);
    chosen->metadata = gfsi_blob_metadata_new(old->metadata, c->wanted->access, false);
    chosen->encoding = json_incref(old->encoding);
    chosen->properties = json_incref(old->properties);
    if (chosen->content_type == NULL || chosen->metadata == NULL) {
        return GFS_ENOMEM;
    }

    const int rc = gfsi_blob_set_maker(
        chosen->metadata, c->wanted->id != NULL ? c->wanted->id : maker, c->to, c->source.size);

    return rc < 0 ? rc : gfsi_blob_set_source(chosen->metadata, c->from, c->source.version, c->to);
}

/* ---- where the service can't copy ----------------------------------------------------------- */

static int pass_parts(struct copying *c, struct gfsi_ufs_reader *reader, char *version_out,
                      struct gfs_err *err)
{
    const struct gfsi_blob_service *service = c->mount->service;
    const uint64_t least = c->source.size / service->limits.parts_max + 1;
    const uint64_t usual =
        PART_SIZE < service->limits.part_max ? PART_SIZE : service->limits.part_max;
    const uint64_t size = least > usual ? least : usual;
    const size_t count = (size_t)((c->source.size + size - 1) / size);
    struct gfs_ufs_part *parts gfs_auto_free = calloc(count, sizeof(*parts));
    int rc = parts != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    char upload[33];

    gfsi_ufs_random_hex(upload);
    for (size_t i = 0; parts != NULL && rc == 0 && i < count; i++) {
        reader->first = i * size;

        const uint64_t left = c->source.size - reader->first;
        const struct gfs_ufs_source source =
            gfsi_ufs_reader_source(reader, left < size ? left : size);

        rc = service->put_part(c->mount, c->to, upload, (uint32_t)i + 1, &source, &parts[i], err);
        parts[i].number = (uint32_t)i + 1;
        parts[i].size = source.length;
        gfs_buf_fini(&reader->chunk);
    }
    rc = rc < 0 ? rc
                : service->complete(c->mount, &c->target, upload, parts, count, version_out, err);
    if (service->drop_parts != NULL) {
        (void)service->drop_parts(c->mount, c->to, upload, NULL);
    }
    return rc;
}

static int pass_through(struct copying *c, char *version_out, struct gfs_err *err)
{
    static const struct gfsi_ufs_driver reads = {.read = gfsi_blob_read};
    struct gfsi_ufs_reader reader = {.driver = &reads,
                                     .mount = c->mount,
                                     .path = c->path,
                                     .version = c->source.version,
                                     .size = c->source.size};

    if (c->source.size > PART_SIZE || c->source.size > c->mount->service->limits.put_max) {
        return pass_parts(c, &reader, version_out, err);
    }

    const struct gfs_ufs_source source = gfsi_ufs_reader_source(&reader, c->source.size);
    const int rc = c->mount->service->put(c->mount, &c->target, &source, version_out, err);

    gfs_buf_fini(&reader.chunk);
    return rc;
}

/* ---- copies --------------------------------------------------------------------------------- */

/* Readers would take a copy of the wrong length for the file, and the next attempt for another tool's object. But it is all that
 * is left of a source that has been deleted or replaced since. */
static int discard_copy(const struct copying *c, struct gfs_err *err)
{
    struct gfsi_blob_object now = {.size = 0};

    if (gfsi_blob_look(c->mount, c->from, &now, NULL) == 1 &&
        strcmp(now.version, c->source.version) == 0) {
        (void)gfsi_blob_delete(c->mount, c->to, c->there.version, NULL);
    }
    gfsi_blob_object_fini(&now);
    return gfs_err_set(err, GFS_EUNAVAIL,
                       "%.300s: the store has made an object of %" PRIu64
                       " bytes instead of %" PRIu64,
                       c->wanted->path, c->there.size, c->source.size);
}

static int copy_once(struct copying *c, char *version_out, struct gfs_err *err)
{
    char version[GFS_UFS_VERSION_MAX + 1] = "";
    int rc = c->mount->service->copy(c->mount, c->from, &c->source, &c->target, version, err);

    rc = rc == GFS_EUNSUPPORTED ? pass_through(c, version, err) : rc;
    rc = rc < 0 ? rc : gfsi_blob_look(c->mount, c->to, &c->there, err);
    if (rc < 0) {
        return rc;
    }
    if (rc == 1 && strcmp(version, c->there.version) == 0 && c->there.size != c->source.size) {
        return discard_copy(c, err);
    }
    if (rc == 0 || strcmp(version, c->there.version) != 0 ||
        !gfsi_blob_is_copy(&c->there, c->to, c->from, &c->source)) {
        return gfs_err_set(err, GFS_EUNAVAIL, "%.300s: the copy was confirmed, and is not there",
                           c->wanted->path);
    }
    memcpy(version_out, version, sizeof(version));
    return 0;
}

static int copy(struct copying *c, bool checked, char *version_out, struct gfs_err *err)
{
    char version[GFS_UFS_VERSION_MAX + 1];

    if (c->source.directory) {
        return gfs_err_set(err, GFS_EISDIR, "%.300s is a directory", c->path);
    }
    if (choose_attributes(c) < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    c->target.key = c->to;
    c->target.replaces = c->wanted->replaces;

    int rc = checked && c->wanted->replaces != NULL ? 0 : look_at_target(c, err);

    if (rc < 0) {
        return rc;
    }
    rc = copy_once(c, version_out, err);
    if (rc != GFS_ECHANGED && rc != GFS_ENOENT) {
        return rc;
    }

    /* The source has changed, the target has, or the first try got through and its answer did not. */
    memcpy(version, c->source.version, sizeof(version));
    rc = look_at_source(c, version, err);
    rc = rc < 0 ? rc : look_at_target(c, err);
    if (rc < 0) {
        return rc;
    }
    rc = copy_once(c, version_out, err);
    return rc == GFS_ECHANGED || rc == GFS_ENOENT
               ? gfs_err_set(err, GFS_EUNAVAIL, "%.300s: refused for a condition that held",
                             c->wanted->path)
               : rc;
}

int gfsi_blob_copy(void *mount, const char *from, const char *version,
                   const struct gfs_ufs_target *to, enum gfs_ufs_copy_checks checks,
                   char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct copying c auto_copying = {.mount = mount, .path = from, .wanted = to};
    const int rc = look_at_source(&c, version, err);

    return rc < 0 ? rc : copy(&c, checks == GFS_UFS_COPY_CHECKED_BEFORE, version_out, err);
}

/* ---- renames -------------------------------------------------------------------------------- */

/* The target always has a condition. A request that arrives after its repeat must not replace a later file of that name. */
static int rename_at_once(struct copying *c, struct gfs_err *err)
{
    struct gfsi_blob_mount *mount = c->mount;
    const char *to = c->wanted->path;
    const char *slash = strrchr(to, '/');
    const char *replaces = GFS_UFS_NO_OBJECT;
    char parent[GFS_UFS_PATH_MAX];
    int rc = mount->service->rename(mount, c->from, &c->source, c->to, replaces, err);

    if (rc == GFS_ENOTDIR && slash != NULL) {
        gfs_str_copy(parent, sizeof(parent), to);
        parent[slash - to] = '\0';
        rc = gfsi_blob_make_directory(mount, parent, err);
    } else if ((rc == GFS_ECHANGED || rc == GFS_EEXIST) && c->source.directory) {
        rc = gfsi_blob_remove_directory(mount, to, err);
    } else if (rc == GFS_ECHANGED) {
        rc = gfsi_blob_look(mount, c->to, &c->there, err);
        replaces = rc == 1 ? c->there.version : replaces;
    } else {
        return rc;
    }
    rc = rc < 0 ? rc : mount->service->rename(mount, c->from, &c->source, c->to, replaces, err);
    return rc == GFS_ECHANGED && c->source.directory
               ? gfs_err_set(err, GFS_EEXIST, "%.300s exists", to)
               : rc;
}

int gfsi_blob_rename(void *mount, const char *from, const char *version, const char *to,
                     struct gfs_err *err)
{
    const struct gfs_ufs_target target = {.path = to};
    struct copying c auto_copying = {.mount = mount, .path = from, .wanted = &target};
    char copied[GFS_UFS_VERSION_MAX + 1];
    int rc = look_at_source(&c, version, err);

    if (rc == GFS_ENOENT) {
        const int below = gfsi_blob_has_below(mount, from, true, err);

        c.source.directory = below == 1;
        rc = below == 0 ? rc : below < 0 ? below : GFS_EUNSUPPORTED;
    } else if (rc == 0) {
        rc = c.mount->renames ? rename_at_once(&c, err) : GFS_EUNSUPPORTED;
    }
    if (rc != GFS_EUNSUPPORTED) {
        return rc;
    }
    /* After a lost answer, masters know a renamed file by its version, which a copy does not keep. */
    if (c.source.directory || c.mount->renames) {
        return gfs_err_set(err, rc, "%s can't rename '%.300s' in one step", c.mount->display, from);
    }
    rc = copy(&c, false, copied, err);
    if (rc < 0) {
        return rc;
    }
    rc = gfsi_blob_delete(mount, c.from, c.source.version, err);
    return rc == GFS_ENOENT ? 0 : rc;
}
