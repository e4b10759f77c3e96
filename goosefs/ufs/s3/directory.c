/* Directories of a bucket. An empty one is kept by its marker, an empty object whose key ends in a
 * slash. Stores that are file systems underneath differ: some make a file of a marker, and some go on
 * listing a directory that has no objects. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>

#include "s3/write.h"

#define DEPTH_MAX 32   /* of directories without objects that are removed with their parent */
#define PEEK_KEYS 1000 /* likewise, in one directory */

/* The key of a directory's marker ("/") or placeholder ("/" and its name), also in the mount's root. */
static int key_of(const struct gfsi_s3 *s3, const char *path, const char *end, struct gfs_buf *out,
                  struct gfs_err *err)
{
    return gfsi_s3_key(s3, path[0] != '\0' ? path : end + 1, path[0] != '\0' ? end : "", out, err);
}

/* A bucket with a default retention wants a checksum with every PUT. */
static void put_headers(const struct gfsi_s3 *s3, const struct gfsi_s3_attributes *attributes,
                        struct gfsi_s3_headers *out)
{
    gfsi_s3_headers_add(out, GFSI_S3_EMPTY_MD5_LINE);
    for (const char *const *line = s3->create_headers; *line != NULL; line++) {
        gfsi_s3_headers_add(out, "%s", *line);
    }
    if (attributes->type != NULL) {
        gfsi_s3_headers_add(out, "content-type: %s", attributes->type);
    }
    for (size_t i = 0; i < attributes->metadata.count; i++) {
        gfsi_s3_headers_add(out, "%s", attributes->metadata.lines[i]);
    }
}

int gfsi_s3_tell_empty(struct gfsi_s3 *s3, const struct gfsi_s3_attributes *attributes,
                       const char *path, const char *end, struct gfsi_s3_reply *reply,
                       struct gfs_err *err)
{
    const bool puts = attributes != NULL;
    struct gfsi_s3_headers headers gfsi_s3_auto_headers = GFSI_S3_HEADERS_INIT;
    struct gfsi_s3_now now;
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);
    if (puts) {
        put_headers(s3, attributes, &headers);
    }
    *reply = (struct gfsi_s3_reply){.unproven = false};

    int rc = headers.error < 0 ? headers.error : key_of(s3, path, end, &key, err);
    const struct gfsi_s3_request request = {
        .method = puts ? GFSI_HTTP_PUT : GFSI_HTTP_DELETE,
        .key = gfs_buf_str(&key),
        .headers = puts ? headers.lines : NULL,
        .timeout_ns = s3->limits.metadata_timeout_ns,
    };

    rc = rc < 0 ? rc
                : gfsi_s3_tell(s3, &request, puts ? GFSI_S3_PROOF_ETAG : GFSI_S3_PROOF_DELETED,
                               NULL, reply, err);
    if ((reply->unproven || rc == GFS_ENOENT) &&
        gfsi_s3_look(s3, request.key, &now, NULL, NULL) == 0 && now.exists == puts) {
        return 0;
    }
    if (rc < 0 && !puts && reply->refusal.retained) {
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_MARK_DIRECTORIES, GFS_UFS_ABILITY_NO);
        return gfs_err_wrap(err, GFS_ENOTEMPTY, "%s", path);
    }
    if (rc < 0 && !puts && strstr(reply->refusal.code, "DirectoryNotEmpty") != NULL) {
        return gfs_err_wrap(err, GFS_ENOTEMPTY, "%s", path); /* old versions count, too */
    }
    return rc == GFS_ENOENT ? gfs_err_wrap(err, GFS_EUNAVAIL, "unexpected answer") : rc;
}

/* ---- making --------------------------------------------------------------------------------- */

/* 1: the marker has made a directory. 0: it has not; the empty file that it made instead is deleted. */
static int check_marker(struct gfsi_s3 *s3, const char *path, const char *key, struct gfs_err *err)
{
    struct gfsi_s3_listed listed;
    int rc = gfsi_s3_look_below(s3, path, err);

    if (rc != GFS_ENOENT) {
        return rc < 0 ? rc : 1;
    }
    rc = gfsi_s3_find(s3, key, false, &listed, err);
    if (rc < 0 || !listed.object) {
        return rc;
    }
    return listed.stat.size_known && listed.stat.size == 0
               ? gfsi_s3_remove(s3, path, listed.stat.version, err)
               : gfs_err_set(err, GFS_EEXIST, "%s: there is an object of this name", path);
}

/* Returns what check_marker does. A store has to fail twice before it counts as one without markers. */
static int put_marker(struct gfsi_s3 *s3, const struct gfsi_s3_attributes *attributes,
                      const char *path, const char *key, struct gfs_err *err)
{
    bool known = gfsi_ufs_ability(&s3->abilities, GFSI_CAN_MARK_DIRECTORIES) == GFS_UFS_ABILITY_YES;
    int marked = 0;

    for (int i = 0; marked == 0 && i < 2; i++) {
        struct gfsi_s3_reply reply;
        int rc = gfsi_s3_tell_empty(s3, attributes, path, "/", &reply, err);

        if (known) {
            return rc < 0 ? rc : 1;
        }
        if (rc == 0 || reply.unproven) {
            marked = check_marker(s3, path, key, err);
        } else if (!gfsi_s3_may_be_unknown(&reply.refusal)) {
            return rc;
        }
    }
    return marked;
}

/* For a directory that has objects, in a store that may know no markers. */
static int mark_in_passing(struct gfsi_s3 *s3, const struct gfsi_s3_attributes *attributes,
                           const char *path, struct gfs_err *err)
{
    struct gfsi_s3_reply reply;
    const int rc = gfsi_s3_tell_empty(s3, attributes, path, "/", &reply, err);

    return rc == GFS_EPERM || rc == GFS_EUNAUTH || rc == GFS_ECANCELLED ? rc : 0;
}

static int make(struct gfsi_s3 *s3, const char *path, const struct gfsi_s3_attributes *attributes,
                struct gfs_err *err)
{
    enum gfs_ufs_ability_state state = gfsi_ufs_ability(&s3->abilities, GFSI_CAN_MARK_DIRECTORIES);
    struct gfsi_s3_reply reply;
    struct gfsi_s3_now now;
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(s3, path, "", &key, err);

    rc = rc < 0 ? rc : gfsi_s3_look(s3, gfs_buf_str(&key), &now, NULL, err);
    rc = rc < 0 || !now.delete_marker ? rc : gfsi_s3_check_below_delete_marker(s3, path, err);
    if (rc < 0) {
        return rc;
    }
    if (now.exists) {
        return gfs_err_set(err, GFS_EEXIST, "%s: there is an object of this name", path);
    }

    /* A directory that has objects shows nothing about markers. */
    int below = state == GFS_UFS_ABILITY_UNKNOWN ? gfsi_s3_look_below(s3, path, err) : GFS_ENOENT;

    if (below == 0) {
        return mark_in_passing(s3, attributes, path, err);
    }
    if (below != GFS_ENOENT) {
        return below;
    }

    int marked =
        state == GFS_UFS_ABILITY_NO ? 0 : put_marker(s3, attributes, path, gfs_buf_str(&key), err);

    rc = marked == 0
             ? gfsi_s3_tell_empty(s3, attributes, path, "/" GFSI_UFS_PLACEHOLDER, &reply, err)
             : marked;
    if (marked > 0) {
        gfsi_ufs_learn_if_unknown(&s3->abilities, GFSI_CAN_MARK_DIRECTORIES, GFS_UFS_ABILITY_YES);
    } else if (rc == 0) {
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_MARK_DIRECTORIES, GFS_UFS_ABILITY_NO);
    }
    return rc < 0 ? rc : 0;
}

int gfsi_s3_make_directory_with(void *mount, const char *path, const struct gfs_ufs_access *access,
                                struct gfs_err *err)
{
    struct gfsi_s3_attributes attributes gfsi_s3_auto_attributes = GFSI_S3_ATTRIBUTES_INIT;

    gfsi_s3_probe_locked_markers(mount);
    gfsi_s3_attributes_set(&attributes, access, true);
    return make(mount, path, &attributes, err);
}

int gfsi_s3_make_directory(void *mount, const char *path, struct gfs_err *err)
{
    return gfsi_s3_make_directory_with(mount, path, NULL, err);
}

/* ---- attributes ----------------------------------------------------------------------------- */

/* The end of the key that has a directory's attributes. A bucket's root can have no marker. */
static const char *carrier_of(const struct gfsi_s3 *s3, const char *path)
{
    return (path[0] == '\0' && s3->place.prefix[0] == '\0') ||
                   gfsi_ufs_lacks(&s3->abilities, GFSI_CAN_MARK_DIRECTORIES)
               ? "/" GFSI_UFS_PLACEHOLDER
               : "/";
}

/* The same for reading: a placeholder outranks the marker, also once the store takes markers again. */
static const char *first_read(const struct gfsi_s3 *s3, const char *path)
{
    return path[0] != '\0' && __atomic_load_n(&s3->has_placeholders, __ATOMIC_RELAXED)
               ? "/" GFSI_UFS_PLACEHOLDER
               : carrier_of(s3, path);
}

static int look_at(struct gfsi_s3 *s3, const char *path, const char *end, struct gfsi_s3_now *now,
                   struct gfsi_s3_attributes *attributes, struct gfs_err *err)
{
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = key_of(s3, path, end, &key, err);

    rc = rc < 0 ? rc : gfsi_s3_look(s3, gfs_buf_str(&key), now, attributes, err);
    return rc == GFS_EPROTO ? 0 : rc; /* not every store describes a marker */
}

int gfsi_s3_marker_access(struct gfsi_s3 *s3, const char *path, const char *end,
                          struct gfs_ufs_access *out, struct gfs_err *err)
{
    struct gfsi_s3_now now = {.exists = false};
    const int rc = look_at(s3, path, end, &now, NULL, err);

    *out = now.stored;
    out->type = S_IFDIR;
    return gfs_err_retryable(rc) || rc == GFS_ECANCELLED ? rc : 0;
}

int gfsi_s3_read_directory_access(struct gfsi_s3 *s3, const char *path, struct gfs_ufs_access *out,
                                  struct gfs_err *err)
{
    const char *end = first_read(s3, path);
    const int rc = gfsi_s3_marker_access(s3, path, end, out, err);

    /* The directory may be older than the bucket's retention. */
    return rc == 0 && path[0] != '\0' && end[1] != '\0' && gfs_ufs_access_is_empty(out)
               ? gfsi_s3_marker_access(s3, path, "/", out, err)
               : rc;
}

int gfsi_s3_directory_access(void *mount, const char *path, struct gfs_ufs_access *out,
                             struct gfs_err *err)
{
    gfsi_s3_probe_locked_markers(mount);
    return gfsi_s3_read_directory_access(mount, path, out, err);
}

int gfsi_s3_set_directory_access(struct gfsi_s3 *s3, const char *path,
                                 const struct gfs_ufs_access *access, struct gfs_err *err)
{
    struct gfsi_s3_attributes attributes gfsi_s3_auto_attributes = GFSI_S3_ATTRIBUTES_INIT;
    struct gfsi_s3_now now = {.exists = false};
    struct gfsi_s3_reply reply;

    /* An object in the bucket's root that nobody has asked for is not worth a time. */
    if (path[0] == '\0' && carrier_of(s3, path)[1] != '\0' && !access->has_mode) {
        return 0;
    }
    gfsi_s3_probe_locked_markers(s3);

    const char *end = first_read(s3, path);
    int rc = look_at(s3, path, end, &now, &attributes, err);

    /* The first placeholder of an older directory takes over from its marker. */
    if (rc == 0 && !now.exists && path[0] != '\0' && end[1] != '\0') {
        rc = look_at(s3, path, "/", &now, &attributes, err);
        end = carrier_of(s3, path);
    }
    if (rc < 0) {
        return rc;
    }
    if (now.exists && now.size != 0 && now.size != GFS_UFS_SIZE_ANY) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "%s: its marker has content", path);
    }
    gfsi_s3_attributes_set(&attributes, access, false);
    if (end[1] != '\0' || (now.exists && now.version[0] == '"')) {
        return gfsi_s3_tell_empty(s3, &attributes, path, end, &reply, err);
    }
    return path[0] == '\0' ? mark_in_passing(s3, &attributes, path, err)
                           : make(s3, path, &attributes, err);
}

/* ---- removing ------------------------------------------------------------------------------- */

/* Old versions keep a prefix listed, and a DELETE of it only adds a delete marker. */
static bool prefixes_stay(const struct gfsi_s3 *s3)
{
    return gfsi_ufs_lacks(&s3->abilities, GFSI_CAN_DELETE_EMPTY_PREFIXES);
}

/* For a directory without any key, which its parent still lists. */
static int drop_listed(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    struct gfsi_s3_reply reply;

    gfsi_ufs_learn(&s3->abilities, GFSI_CAN_DROP_EMPTY_DIRECTORIES, GFS_UFS_ABILITY_NO);

    const int rc = gfsi_s3_tell_empty(s3, NULL, path, "/", &reply, err);
    const int listed = rc < 0 && rc != GFS_ENOTEMPTY ? rc : gfsi_s3_is_listed_prefix(s3, path, err);

    if (listed == 1 && gfsi_s3_look_below(s3, path, NULL) == GFS_ENOENT) {
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_DELETE_EMPTY_PREFIXES, GFS_UFS_ABILITY_NO);
    }
    return listed < 0 ? listed : 0;
}

static int drop_if_listed(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    const int listed = gfsi_s3_is_listed_prefix(s3, path, err);

    return listed <= 0 ? listed : drop_listed(s3, path, err);
}

static int not_empty(const char *path, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_ENOTEMPTY, "%s: the directory is not empty", path);
}

static int remove_at(struct gfsi_s3 *s3, const char *path, int depth, struct gfs_err *err);

/* A placeholder, or a scratch object that a master could not delete. */
static bool is_own(const struct gfs_ufs_entry *entry)
{
    return strcmp(entry->name, GFSI_UFS_PLACEHOLDER) == 0
               ? entry->stat.size == 0
               : gfsi_ufs_is_own_temp(entry->name) &&
                     entry->stat.size <= strlen(GFSI_S3_PROBE_TEXT);
}

/* Removes the subdirectories that the store lists without any key below them. Every object but our
 * own in the topmost directory ends this with GFS_ENOTEMPTY. */
static int remove_entries(struct gfsi_s3 *s3, const char *path,
                          const struct gfs_ufs_listing *listing, int depth, struct gfs_err *err)
{
    char below[GFS_UFS_PATH_MAX];
    struct gfsi_s3_reply reply;
    int rc = 0;

    for (size_t i = 0; i < listing->count; i++) {
        const struct gfs_ufs_entry *entry = &listing->entries[i];

        if (entry->stat.type == GFS_UFS_FILE && (depth > 0 || !is_own(entry))) {
            return not_empty(path, err);
        }
    }
    for (size_t i = 0; rc == 0 && i < listing->count; i++) {
        if (listing->entries[i].stat.type == GFS_UFS_DIRECTORY) {
            rc = depth < DEPTH_MAX && gfsi_ufs_join(below, path, listing->entries[i].name)
                     ? remove_at(s3, below, depth + 1, err)
                     : not_empty(path, err);
            /* Once that is learned, gfsi_s3_remove_directory begins again with one listing for all. */
            rc = rc == 0 && prefixes_stay(s3) ? not_empty(path, err) : rc;
        }
    }
    for (size_t i = 0; rc == 0 && i < listing->count; i++) {
        if (listing->entries[i].stat.type == GFS_UFS_FILE) {
            snprintf(below, sizeof(below), "/%s", listing->entries[i].name);
            rc = gfsi_s3_tell_empty(s3, NULL, path, below, &reply, err);
        }
    }
    return rc;
}

static int remove_at(struct gfsi_s3 *s3, const char *path, int depth, struct gfs_err *err)
{
    struct gfs_ufs_listing *listing = gfsi_ufs_listing_new();
    struct gfsi_s3_reply reply;
    bool marked = false;
    int rc = listing != NULL
                 ? gfsi_s3_peek(s3, path, PEEK_KEYS, prefixes_stay(s3), listing, &marked, err)
                 : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc == GFS_EPERM && prefixes_stay(s3)) { /* a policy may demand the delimiter */
        rc = gfsi_s3_peek(s3, path, PEEK_KEYS, false, listing, &marked, err);
    }
    if (rc == 0) {
        rc = listing->skipped > 0 || (marked && depth > 0)
                 ? not_empty(path, err)
                 : remove_entries(s3, path, listing, depth, err);
    }
    if (rc == 0 && listing->count + 1 >= PEEK_KEYS) {
        rc = gfs_err_set(err, GFS_EUNAVAIL, "%s: more empty directories are left", path);
    }
    gfs_ufs_listing_free(listing);
    if (rc < 0 && rc != GFS_ENOENT) {
        return rc;
    }
    if (marked) {
        return gfsi_s3_tell_empty(s3, NULL, path, "/", &reply, err);
    }
    if (prefixes_stay(s3)) {
        return 0;
    }
    return depth > 0 ? drop_listed(s3, path, err) : drop_if_listed(s3, path, err);
}

/* An object that others write between the requests stays, and the directory with it. */
int gfsi_s3_remove_directory(void *mount, const char *path, struct gfs_err *err)
{
    const bool stayed = prefixes_stay(mount);
    const int rc = remove_at(mount, path, 0, err);

    return rc == GFS_ENOTEMPTY && !stayed && prefixes_stay(mount) ? remove_at(mount, path, 0, err)
                                                                  : rc;
}
