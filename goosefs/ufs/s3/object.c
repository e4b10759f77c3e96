/* One object as it is now: whether it exists, its version, and which write has made it. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#include "posix.h"
#include "s3/attributes.h"
#include "s3/page.h"
#include "s3/s3.h"

struct look {
    const struct gfsi_s3 *s3;
    const char *key;
    struct gfsi_s3_now now;
    struct gfsi_s3_attributes *attributes;
    char *link;
    bool recoded;
    bool like_marker;
};

/* Metadata travel with every copy of an object, and survive an edit by most tools. The binding shows
 * whether an id belongs to the object that carries it. */
void gfsi_s3_binding(const struct gfsi_s3 *s3, const char *key, uint64_t size,
                     char out[GFSI_S3_BINDING_MAX])
{
    uint64_t hash = gfs_hash_text(GFS_HASH_INIT, s3->place.bucket);
    int len = snprintf(out, GFSI_S3_BINDING_MAX, "%016" PRIx64,
                       gfs_hash_text(gfs_hash_byte(hash, '/'), key));

    if (size != GFS_UFS_SIZE_ANY) {
        snprintf(out + len, GFSI_S3_BINDING_MAX - (size_t)len, "-%" PRIu64, size);
    }
}

static void take_id(struct look *look, const struct gfsi_http_answer *answer)
{
    const char *binding = gfsi_http_answer_header(answer, GFSI_S3_BINDING_HEADER);
    char own[GFSI_S3_BINDING_MAX];

    gfsi_s3_binding(look->s3, look->key,
                    strchr(binding, '-') != NULL ? answer->size : GFS_UFS_SIZE_ANY, own);
    look->now.bound = strcmp(binding, own) == 0;
    if (look->now.bound || binding[0] == '\0') {
        gfs_str_copy(look->now.id, sizeof(look->now.id),
                     gfsi_http_answer_header(answer, GFSI_S3_ID_HEADER));
    }
}

bool gfsi_s3_is_recoded(const struct gfsi_http_answer *answer)
{
    return gfsi_http_answer_is_encoded(answer) &&
           (answer->size == GFS_UFS_SIZE_ANY ||
            gfs_str_has_prefix(gfsi_http_answer_header(answer, "ETag"), "W/"));
}

static void take_posix(void *arg, const char *name, const char *value)
{
    gfsi_ufs_posix_take(arg, name, value);
}

static int take_now(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct look *look = arg;
    struct gfsi_s3_now *now = &look->now;

    if (answer->status != 200 ||
        (gfsi_http_answer_header(answer, "ETag")[0] == '\0' && answer->last_modified_ms == 0)) {
        return gfs_err_set(err, GFS_EPROTO, "%s: the answer %d does not describe an object",
                           answer->url, answer->status);
    }
    *now = (struct gfsi_s3_now){
        .exists = true, .size = answer->size, .mtime_ms = answer->last_modified_ms};
    now->archived =
        gfsi_s3_is_archive_class(gfsi_http_answer_header(answer, "x-amz-storage-class")) ||
        gfsi_http_answer_header(answer, "x-amz-archive-status")[0] != '\0';
    gfsi_s3_version(gfsi_http_answer_header(answer, "ETag"), answer->last_modified_ms, answer->size,
                    now->version);
    take_id(look, answer);

    struct gfsi_ufs_posix posix = {.directory = gfs_str_has_suffix(look->key, "/") ||
                                                gfs_str_has_suffix(look->key, GFSI_UFS_PLACEHOLDER),
                                   .link = look->link};

    gfsi_http_answer_headers(answer, take_posix, &posix);
    now->stored = posix.access;
    look->like_marker = answer->size == 0 && (strstr(answer->content_type, "-directory") != NULL ||
                                              now->version[0] != '"');
    look->recoded = gfsi_s3_is_recoded(answer);
    if (look->attributes != NULL) {
        gfsi_s3_attributes_take(look->attributes, answer);
    }
    return 0;
}

void gfsi_s3_stat_of(const struct gfsi_s3 *s3, const struct gfsi_s3_now *now,
                     struct gfs_ufs_stat *out)
{
    *out = (struct gfs_ufs_stat){
        .type = GFS_UFS_FILE,
        .size_known = true,
        .version_exact = true,
        .mode = 0444,
        .size = now->size,
        .mtime_ms = now->mtime_ms,
        .mtime_granularity_ms = now->mtime_ms != 0 ? 1000 : 0,
        .archived = now->archived,
        .metadata_read = gfsi_s3_reads_attributes(s3),
        .stored = now->stored,
    };
    out->link = out->metadata_read && now->stored.type == S_IFLNK;
    memcpy(out->version, now->version, sizeof(now->version));
}

int gfsi_s3_missing_or_refused(struct gfsi_s3 *s3, const char *key, struct gfs_err *err)
{
    struct gfsi_s3_listed listed;
    struct gfs_err why = GFS_ERR_INIT;
    int rc = gfsi_s3_find(s3, key, false, &listed, &why);

    if (rc < 0) { /* it has the store's words, which an answer to a HEAD lacks */
        return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
    }
    if (listed.object) {
        return GFS_EPERM;
    }
    gfsi_ufs_learn(&s3->abilities, GFSI_CAN_TELL_MISSING_KEYS, GFS_UFS_ABILITY_NO);
    return gfs_err_set(err, GFS_ENOENT, "%s: there is no such object", key);
}

static int head(struct gfsi_s3 *s3, struct look look, struct gfsi_s3_now *out, struct gfs_err *err)
{
    const char *key = look.key;
    struct gfsi_s3_refusal refusal = {.status = 0};
    struct gfsi_s3_request request = {
        .method = GFSI_HTTP_HEAD,
        .key = key,
        .accepts_gzip = true, /* as s3_read does, for the size of the stored bytes */
        .refusal = &refusal,
        .timeout_ns = s3->limits.metadata_timeout_ns,
        .on_headers = take_now,
        .arg = &look,
    };
    int rc = gfsi_s3_perform(s3, &request, NULL, err);

    if (rc == 0 && look.recoded) {
        request.accepts_gzip = false;
        rc = gfsi_s3_perform(s3, &request, NULL, err);
    }
    if (rc == GFS_ENOENT) {
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_TELL_MISSING_KEYS, GFS_UFS_ABILITY_YES);
    } else if (rc == GFS_EPERM && refusal.status == 403) {
        rc = gfsi_s3_missing_or_refused(s3, key, err);
    } else if (rc == GFS_ECHANGED) { /* no condition was sent */
        return gfs_err_wrap(err, GFS_EPROTO, "unexpected answer");
    }
    /* In a versioned bucket SeaweedFS answers a HEAD of "a" with the marker "a/". Markers have the
     * type httpd/unix-directory or application/x-directory. A directory without a marker has no ETag. */
    if (rc == 0 && look.like_marker && !gfs_str_has_suffix(key, "/")) {
        struct gfsi_s3_listed listed;

        rc = gfsi_s3_find(s3, key, false, &listed, err);
        rc = rc < 0 || listed.object ? rc : GFS_ENOENT;
    }
    if (rc == 0 || rc == GFS_ENOENT) {
        *out = rc == 0 ? look.now : (struct gfsi_s3_now){.delete_marker = refusal.delete_marker};
    }
    return rc == GFS_ENOENT ? 0 : rc;
}

int gfsi_s3_look(struct gfsi_s3 *s3, const char *key, struct gfsi_s3_now *out,
                 struct gfsi_s3_attributes *attributes, struct gfs_err *err)
{
    return head(s3, (struct look){.s3 = s3, .key = key, .attributes = attributes}, out, err);
}

int gfsi_s3_look_for_link(struct gfsi_s3 *s3, const char *key, struct gfsi_s3_now *out,
                          char link[GFS_UFS_PATH_MAX], struct gfs_err *err)
{
    return head(s3, (struct look){.s3 = s3, .key = key, .link = link}, out, err);
}
