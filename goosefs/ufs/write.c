/* The public functions that write: they check the arguments once for all drivers. */
#include <gfs/ufs/write.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "driver.h"
#include "http/url.h"

void gfsi_ufs_random_hex(char out[33])
{
    uint64_t random[2];

    while (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random)) {
    }
    snprintf(out, 33, "%016" PRIx64 "%016" PRIx64, random[0], random[1]);
}

/* ---- what drivers share --------------------------------------------------------------------- */

bool gfsi_ufs_is_temp(const char *name)
{
    return gfs_str_has_prefix(name, GFSI_UFS_TEMP_PREFIX);
}

bool gfsi_ufs_is_own_temp(const char *name)
{
    size_t len = strlen(GFSI_UFS_TEMP_PREFIX);

    return gfsi_ufs_is_temp(name) && strspn(name + len, "0123456789abcdef") == 32 &&
           name[len + 32] == '\0';
}

void gfsi_ufs_temp_name(char out[GFSI_UFS_TEMP_MAX])
{
    char random[33];

    gfsi_ufs_random_hex(random);
    snprintf(out, GFSI_UFS_TEMP_MAX, "%s%s", GFSI_UFS_TEMP_PREFIX, random);
}

void gfsi_ufs_made_by(const struct gfs_ufs_target *target, const char *version,
                      char out[GFSI_UFS_MADE_BY_MAX])
{
    snprintf(out, GFSI_UFS_MADE_BY_MAX, "%s/%s", target->id, version);
}

void gfsi_ufs_maker_of(const char *made_by, const char *version, char id[GFS_UFS_WRITE_ID_MAX + 1])
{
    size_t len = strcspn(made_by, "/");

    if (len <= GFS_UFS_WRITE_ID_MAX && made_by[len] == '/' &&
        strcmp(made_by + len + 1, version) == 0) {
        memcpy(id, made_by, len);
        id[len] = '\0';
    }
}

int gfsi_ufs_check_replaces(const char *shown, const char *replaces, const char *version,
                            struct gfs_err *err)
{
    if (replaces == NULL || strcmp(replaces, version != NULL ? version : "") == 0) {
        return 0;
    }
    if (replaces[0] == '\0') {
        return gfs_err_set(err, GFS_EEXIST, "%s: no object was expected, and there is version %s",
                           shown, version);
    }
    return version != NULL
               ? gfs_err_set(err, GFS_ECHANGED,
                             "%s: changed: version %s was expected, it is %s now", shown, replaces,
                             version)
               : gfs_err_set(err, GFS_ECHANGED, "%s: version %s was expected, and it is gone",
                             shown, replaces);
}

/* ---- arguments ------------------------------------------------------------------------------ */

static int unsupported(const struct gfs_ufs *ufs, const char *what, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EUNSUPPORTED, "%s: origins of the scheme %s can't %s", ufs->display,
                       ufs->scheme, what);
}

static const struct gfsi_ufs_writes *writes_of(const struct gfs_ufs *ufs)
{
    static const struct gfsi_ufs_writes none;

    return ufs->driver->writes != NULL ? ufs->driver->writes : &none;
}

static int check_name(const char *path, struct gfs_err *err)
{
    const char *slash = strrchr(path, '/');
    int rc = gfsi_ufs_check_path(path, err);

    if (rc < 0) {
        return rc;
    }
    if (path[0] == '\0') {
        return gfs_err_set(err, GFS_EINVAL, "the root of a mount can't be written");
    }
    return gfsi_ufs_is_temp(slash != NULL ? slash + 1 : path)
               ? gfs_err_set(err, GFS_EINVAL, "'%.256s': names that begin with %s are reserved",
                             path, GFSI_UFS_TEMP_PREFIX)
               : 0;
}

static int check_version(const char *version, struct gfs_err *err)
{
    return version != NULL && strlen(version) > GFS_UFS_VERSION_MAX
               ? gfs_err_set(err, GFS_EINVAL, "version is longer than %d bytes",
                             GFS_UFS_VERSION_MAX)
               : 0;
}

/* The target for the driver: `id` has room for one that is made up. */
static int check_target(const struct gfs_ufs_target *target, char id[33],
                        struct gfs_ufs_target *out, struct gfs_err *err)
{
    int rc = check_name(target->path, err);

    rc = rc < 0 ? rc : check_version(target->replaces, err);
    if (rc < 0) {
        return rc;
    }
    *out = *target;
    if (target->id == NULL) {
        gfsi_ufs_random_hex(id);
        out->id = id;
    }

    size_t len = strlen(out->id);

    return len > 0 && len <= GFS_UFS_WRITE_ID_MAX && strspn(out->id, GFSI_URL_ALNUM "-_.") == len
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "'%.100s' can't be the id of a write", out->id);
}

static int check_upload(const char *path, const char *upload, struct gfs_err *err)
{
    int rc = check_name(path, err);

    return rc < 0 || strlen(upload) <= GFS_UFS_UPLOAD_MAX
               ? rc
               : gfs_err_set(err, GFS_EINVAL, "the name of the upload is too long");
}

static int done(struct gfs_ufs *ufs, const char *what, const char *path, const char *version,
                int rc, struct gfs_err *err)
{
    rc = gfsi_ufs_believe(ufs, rc, err);
    gfs_debug("ufs", "wrote to origin", "operation=%s origin=%s path=%s version=%s result=%s", what,
              GFS_Q(ufs->display), GFS_Q(path), GFS_Q(rc == 0 ? version : ""),
              rc == 0 ? "OK" : gfs_err_name(rc));
    return rc;
}

/* ---- objects -------------------------------------------------------------------------------- */

int gfs_ufs_write_limits_of(const struct gfs_ufs *ufs, struct gfs_ufs_write_limits *out,
                            struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->limits == NULL) {
        return unsupported(ufs, "be written to", err);
    }
    writes->limits(ufs->mount, out);
    return 0;
}

const char *gfs_ufs_name_refusal(const struct gfs_ufs *ufs, const char *path)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    const char *slash = strrchr(path, '/');

    if (gfsi_ufs_is_temp(slash != NULL ? slash + 1 : path)) {
        return "names that begin with " GFSI_UFS_TEMP_PREFIX " are reserved";
    }
    return writes->name_refusal != NULL ? writes->name_refusal(ufs->mount, path) : NULL;
}

int gfs_ufs_put(struct gfs_ufs *ufs, const struct gfs_ufs_target *target,
                const struct gfs_ufs_source *source, char *version_out, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    struct gfs_ufs_write_limits limits;
    struct gfs_ufs_target checked;
    char version[GFS_UFS_VERSION_MAX + 1] = "";
    char id[33];

    if (writes->put == NULL) {
        return unsupported(ufs, "be written to", err);
    }

    int rc = check_target(target, id, &checked, err);

    if (rc < 0) {
        return rc;
    }
    writes->limits(ufs->mount, &limits);
    if (source->length > limits.put_max) {
        return gfs_err_set(err, GFS_ERANGE,
                           "%" PRIu64 " bytes are too many for one request to %s: at most %" PRIu64
                           ", more in parts",
                           source->length, ufs->display, limits.put_max);
    }
    rc = gfsi_ufs_check_root(ufs, err);
    rc = rc < 0 ? rc : writes->put(ufs->mount, &checked, source, version, err);
    if (rc == 0 && version_out != NULL) {
        memcpy(version_out, version, sizeof(version));
    }
    return done(ufs, "put", target->path, version, rc, err);
}

static int read_text(void *arg, uint64_t offset, void *buffer, size_t len, struct gfs_err *err)
{
    (void)err;
    memcpy(buffer, (const char *)arg + offset, len);
    return 0;
}

int gfs_ufs_put_link(struct gfs_ufs *ufs, const struct gfs_ufs_target *target, const char *text,
                     char *version_out, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    const struct gfs_ufs_source source = {
        .length = strlen(text), .read = read_text, .arg = (void *)(uintptr_t)text};
    char version[GFS_UFS_VERSION_MAX + 1];
    struct gfs_ufs_target checked;
    char id[33];
    int rc = check_target(target, id, &checked, err);

    version_out = version_out != NULL ? version_out : version;
    rc = rc < 0                     ? rc
         : writes->put_link != NULL ? writes->put_link(ufs->mount, &checked, text, version_out, err)
                                    : GFS_EUNSUPPORTED;
    if (rc != GFS_EUNSUPPORTED) {
        return done(ufs, "link", target->path, version_out, rc, err);
    }

    struct gfs_ufs_access access = {.type = 0};

    access = target->access != NULL ? *target->access : access;
    access.type = S_IFLNK;
    checked.access = &access;
    return gfs_ufs_put(ufs, &checked, &source, version_out, err);
}

int gfs_ufs_maker(struct gfs_ufs *ufs, const char *path, char *id_out, char *version_out,
                  struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    char version[GFS_UFS_VERSION_MAX + 1] = "";
    char id[GFS_UFS_WRITE_ID_MAX + 1] = "";
    int rc = writes->maker == NULL ? unsupported(ufs, "be written to", err) : check_name(path, err);

    if (rc == 0) {
        rc = writes->maker(ufs->mount, path, id, version, err);
        rc = gfsi_ufs_believe(ufs, rc, err);
    }
    if (rc == 0 && id[0] == '\0') {
        return gfs_err_set(err, GFS_ENOENT, "%s: nobody knows which write has made it", path);
    }
    if (rc == 0) {
        memcpy(id_out, id, sizeof(id));
    }
    if (rc == 0 && version_out != NULL) {
        memcpy(version_out, version, sizeof(version));
    }
    return rc;
}

int gfs_ufs_set_access(struct gfs_ufs *ufs, const struct gfs_ufs_target *target, char *version_out,
                       struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    const bool has_markers = writes->make_directory_with != NULL;
    char version[GFS_UFS_VERSION_MAX + 1] = "";

    if (writes->set_access == NULL || (target->path[0] == '\0' && !has_markers)) {
        return unsupported(ufs, "keep this owner and mode", err);
    }

    int rc = target->path[0] == '\0' ? 0 : check_name(target->path, err);

    rc = rc < 0 ? rc : check_version(target->replaces, err);
    if (rc < 0) {
        return rc;
    }
    rc = writes->set_access(ufs->mount, target, version, err);
    if (rc == 0 && version_out != NULL) {
        memcpy(version_out, version, sizeof(version));
    }
    return done(ufs, "set_access", target->path, version, rc, err);
}

int gfs_ufs_directory_access(struct gfs_ufs *ufs, const char *path, struct gfs_ufs_access *out,
                             struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    const int rc = gfsi_ufs_check_path(path, err);

    *out = (struct gfs_ufs_access){.type = S_IFDIR};
    return rc < 0 || writes->directory_access == NULL
               ? rc
               : writes->directory_access(ufs->mount, path, out, err);
}

/* ---- uploads in parts ----------------------------------------------------------------------- */

#define IN_PARTS "be written in parts"

int gfs_ufs_upload_begin(struct gfs_ufs *ufs, const struct gfs_ufs_target *target, char *upload,
                         struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    struct gfs_ufs_target checked;
    char id[33];

    if (writes->upload_begin == NULL) {
        return unsupported(ufs, IN_PARTS, err);
    }

    int rc = check_target(target, id, &checked, err);

    return rc < 0 ? rc
                  : done(ufs, "upload_begin", target->path, "",
                         writes->upload_begin(ufs->mount, &checked, upload, err), err);
}

int gfs_ufs_upload_part(struct gfs_ufs *ufs, const char *path, const char *upload, uint32_t number,
                        const struct gfs_ufs_source *source, struct gfs_ufs_part *out,
                        struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    struct gfs_ufs_write_limits limits;

    if (writes->upload_part == NULL) {
        return unsupported(ufs, IN_PARTS, err);
    }

    int rc = check_upload(path, upload, err);

    if (rc < 0) {
        return rc;
    }
    writes->limits(ufs->mount, &limits);
    if (number == 0 || number > limits.parts_max || source->length > limits.part_max) {
        return gfs_err_set(err, GFS_ERANGE,
                           "part %" PRIu32 " of %" PRIu64 " bytes: %s takes %" PRIu32
                           " parts of at most %" PRIu64 " bytes",
                           number, source->length, ufs->display, limits.parts_max, limits.part_max);
    }
    return done(ufs, "upload_part", path, "",
                writes->upload_part(ufs->mount, path, upload, number, source, out, err), err);
}

int gfs_ufs_copy_part(struct gfs_ufs *ufs, const char *path, const char *upload, uint32_t number,
                      const struct gfs_ufs_range *from, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->copy_part == NULL) {
        return unsupported(ufs, "copy parts", err);
    }

    int rc = check_upload(path, upload, err);

    rc = rc < 0 ? rc : gfsi_ufs_check_path(from->path, err);
    return rc < 0 ? rc
                  : done(ufs, "copy_part", path, "",
                         writes->copy_part(ufs->mount, path, upload, number, from, err), err);
}

int gfs_ufs_upload_parts(struct gfs_ufs *ufs, const char *path, const char *upload,
                         struct gfs_ufs_part **out, size_t *count, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->upload_parts == NULL) {
        return unsupported(ufs, IN_PARTS, err);
    }

    int rc = check_upload(path, upload, err);

    return rc < 0 ? rc
                  : done(ufs, "upload_parts", path, "",
                         writes->upload_parts(ufs->mount, path, upload, out, count, err), err);
}

int gfs_ufs_upload_complete(struct gfs_ufs *ufs, const struct gfs_ufs_target *target,
                            const char *upload, const struct gfs_ufs_part *parts, size_t count,
                            char *version_out, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    struct gfs_ufs_target checked;
    char version[GFS_UFS_VERSION_MAX + 1] = "";
    char id[33];

    if (writes->upload_complete == NULL) {
        return unsupported(ufs, IN_PARTS, err);
    }

    int rc = check_target(target, id, &checked, err);

    rc = rc < 0 ? rc : check_upload(target->path, upload, err);
    if (rc < 0) {
        return rc;
    }
    for (size_t i = 0; i < count; i++) {
        if (parts[i].number <= (i > 0 ? parts[i - 1].number : 0)) {
            return gfs_err_set(err, GFS_EINVAL, "parts are not in the order of their numbers");
        }
    }
    if (count == 0) {
        return gfs_err_set(err, GFS_EINVAL, "an upload without parts can't be completed");
    }
    rc = writes->upload_complete(ufs->mount, &checked, upload, parts, count, version, err);
    if (rc == 0 && version_out != NULL) {
        memcpy(version_out, version, sizeof(version));
    }
    return done(ufs, "upload_complete", target->path, version, rc, err);
}

int gfs_ufs_upload_abort(struct gfs_ufs *ufs, const char *path, const char *upload,
                         struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->upload_abort == NULL) {
        return unsupported(ufs, IN_PARTS, err);
    }

    int rc = check_upload(path, upload, err);

    return rc < 0 ? rc
                  : done(ufs, "upload_abort", path, "",
                         writes->upload_abort(ufs->mount, path, upload, err), err);
}

/* ---- names ---------------------------------------------------------------------------------- */

static int check_two(const char *from, const char *version, const char *to, struct gfs_err *err)
{
    int rc = check_name(from, err);

    rc = rc < 0 ? rc : check_version(version, err);
    return rc < 0 ? rc : check_name(to, err);
}

int gfs_ufs_copy_checked(struct gfs_ufs *ufs, const char *from, const char *version,
                         const struct gfs_ufs_target *to, enum gfs_ufs_copy_checks checks,
                         char *version_out, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    char copied[GFS_UFS_VERSION_MAX + 1] = "";
    struct gfs_ufs_target checked;
    char id[33];

    if (writes->put == NULL) {
        return unsupported(ufs, "be written to", err);
    }

    int rc = check_two(from, version, to->path, err);

    rc = rc < 0 ? rc : check_target(to, id, &checked, err);
    if (rc < 0) {
        return rc;
    }
    if (strcmp(from, to->path) == 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%.256s' can't be copied onto itself", from);
    }
    rc = writes->copy != NULL
             ? writes->copy(ufs->mount, from, version, to, checks, copied, err)
             : gfsi_ufs_copy_through(ufs, from, version, &checked,
                                     to->id == NULL && to->access == NULL, copied, err);
    if (rc == 0 && version_out != NULL) {
        memcpy(version_out, copied, sizeof(copied));
    }
    return done(ufs, "copy", to->path, copied, rc, err);
}

int gfs_ufs_copy_to(struct gfs_ufs *ufs, const char *from, const char *version,
                    const struct gfs_ufs_target *to, char *version_out, struct gfs_err *err)
{
    return gfs_ufs_copy_checked(ufs, from, version, to, GFS_UFS_COPY_UNCHECKED, version_out, err);
}

int gfs_ufs_list_after(struct gfs_ufs *ufs, const char *path, const char *after, size_t max,
                       struct gfs_ufs_listing **out, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    int rc = writes->list_after != NULL ? gfsi_ufs_check_path(path, err)
                                        : unsupported(ufs, "list a part of a directory", err);

    if (rc < 0) {
        return rc;
    }

    struct gfs_ufs_listing *listing = gfsi_ufs_listing_new();

    rc = listing != NULL ? writes->list_after(ufs->mount, path, after, max, listing, err)
                         : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    if (rc < 0) {
        gfs_ufs_listing_free(listing);
        return rc;
    }
    gfsi_ufs_listing_finish(listing);
    *out = listing;
    return 0;
}

int gfs_ufs_copy(struct gfs_ufs *ufs, const char *from, const char *version, const char *to,
                 char *version_out, struct gfs_err *err)
{
    const struct gfs_ufs_target target = {.path = to};

    return gfs_ufs_copy_to(ufs, from, version, &target, version_out, err);
}

int gfs_ufs_rename(struct gfs_ufs *ufs, const char *from, const char *version, const char *to,
                   struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->rename == NULL) {
        return unsupported(ufs, "rename objects", err);
    }

    int rc = check_two(from, version, to, err);

    if (rc < 0) {
        return rc;
    }
    /* A bucket would copy it, and then delete both. */
    if (strcmp(from, to) == 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%.256s' can't be renamed to itself", from);
    }
    return done(ufs, "rename", from, "", writes->rename(ufs->mount, from, version, to, err), err);
}

int gfs_ufs_delete(struct gfs_ufs *ufs, const char *path, const char *version, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->remove == NULL) {
        return unsupported(ufs, "delete objects", err);
    }

    int rc = check_name(path, err);

    rc = rc < 0 ? rc : check_version(version, err);
    if (rc < 0) {
        return rc;
    }
    rc = done(ufs, "delete", path, "", writes->remove(ufs->mount, path, version, err), err);
    return rc == GFS_ENOENT ? 0 : rc;
}

int gfs_ufs_confirm_gone(struct gfs_ufs *ufs, const char *path, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    return writes->confirm_gone != NULL ? writes->confirm_gone(ufs->mount, path, err) : 0;
}

int gfs_ufs_delete_many(struct gfs_ufs *ufs, const struct gfs_ufs_deletions *list,
                        struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    int rc = writes->remove_many != NULL ? 0 : unsupported(ufs, "delete in batches", err);

    for (size_t i = 0; i < list->count; i++) {
        list->items[i].deleted = false;
        rc = rc < 0 ? rc : check_name(list->items[i].path, err);
        rc = rc < 0 ? rc : check_version(list->items[i].version, err);
    }
    return rc < 0 || list->count == 0 ? rc
                                      : done(ufs, "delete_many", list->items[0].path, "",
                                             writes->remove_many(ufs->mount, list, err), err);
}

int gfs_ufs_make_directory(struct gfs_ufs *ufs, const char *path, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->make_directory == NULL) {
        return unsupported(ufs, "make directories", err);
    }

    int rc = check_name(path, err);

    rc = rc < 0 ? rc : gfsi_ufs_check_root(ufs, err);
    return rc < 0 ? rc
                  : done(ufs, "make_directory", path, "",
                         writes->make_directory(ufs->mount, path, err), err);
}

int gfs_ufs_make_directory_with(struct gfs_ufs *ufs, const char *path,
                                const struct gfs_ufs_access *access, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    const struct gfs_ufs_target target = {.path = path, .access = access};
    int rc = check_name(path, err);

    if (rc == 0 && writes->make_directory_with != NULL) {
        return done(ufs, "make_directory", path, "",
                    writes->make_directory_with(ufs->mount, path, access, err), err);
    }
    rc = rc < 0 ? rc : gfs_ufs_make_directory(ufs, path, err);
    return rc < 0 || writes->set_access == NULL ? rc : gfs_ufs_set_access(ufs, &target, NULL, err);
}

int gfs_ufs_remove_directory(struct gfs_ufs *ufs, const char *path, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);

    if (writes->remove_directory == NULL) {
        return unsupported(ufs, "remove directories", err);
    }

    int rc = check_name(path, err);

    if (rc < 0) {
        return rc;
    }
    rc = writes->remove_directory(ufs->mount, path, err);
    rc = done(ufs, "remove_directory", path, "", rc, err);
    return rc == GFS_ENOENT ? 0 : rc;
}

int gfs_ufs_clean(struct gfs_ufs *ufs, const char *path, struct gfs_err *err)
{
    const struct gfsi_ufs_writes *writes = writes_of(ufs);
    int rc = gfsi_ufs_check_path(path, err);

    if (rc < 0 || writes->clean == NULL) {
        return rc < 0 ? rc : unsupported(ufs, "tell who still writes", err);
    }
    return writes->clean(ufs->mount, path, err);
}
