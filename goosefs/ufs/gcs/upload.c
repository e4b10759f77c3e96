/* Uploads in parts. Each part is a hidden object. objects.compose joins them in levels, into one more hidden object, which
 * is then rewritten to its name:
 *
 *     PREFIX.goosefs-new-uploads/UPLOAD-0-00001 ... -0-00032  ->  UPLOAD-1-00001 \
 *                                UPLOAD-0-00033 ... -0-00064  ->  UPLOAD-1-00002 -> UPLOAD-2-00001  ->  KEY
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/str.h>

#include "content_type.h"
#include "gcs/gcs.h"

#define DIRECTORY   GFSI_UFS_TEMP_PREFIX "uploads/"
#define NAME_SIZE   (GFSI_GCS_NAME_MAX + 128)
#define PART_CLASS  "STANDARD" /* other classes charge for 30 days or more */
#define SOURCES_MAX 32         /* of one compose */
#define AT_ONCE     16         /* composes, or deletes */
#define PAGES_MAX   1000       /* of one upload's listing; beyond: GFS_EPROTO */
#define PAGE_FIELDS "kind,nextPageToken,items(name,generation,size,crc32c)"

#define COMPOSE_WORK_NS (60 * GFS_NS_PER_S)

/* Level 0 has the parts. The service refuses a name that is too long. */
static void name_of(const struct gfsi_blob_mount *mount, const char *upload, unsigned level,
                    uint32_t number, char out[NAME_SIZE])
{
    snprintf(out, NAME_SIZE, "%.*s" DIRECTORY "%.32s-%u-%05" PRIu32, GFSI_GCS_NAME_MAX,
             mount->prefix, upload, level, number);
}

/* A part's tag has its generation and its CRC32C. */
static void part_of(const struct gfsi_gcs_content *content, uint32_t number,
                    struct gfs_ufs_part *out)
{
    *out = (struct gfs_ufs_part){.number = number, .size = content->size};
    snprintf(out->tag, sizeof(out->tag), "%" PRIu64 ".%" PRIu32, content->generation, content->crc);
}

static bool content_of(const struct gfs_ufs_part *part, struct gfsi_gcs_content *out)
{
    char generation[sizeof(part->tag)];
    const size_t dot = strcspn(part->tag, ".");
    uint64_t crc = 0;

    snprintf(generation, sizeof(generation), "%.*s", (int)dot, part->tag);
    if (part->tag[dot] != '.' || gfs_parse_u64(generation, INT64_MAX, &out->generation) < 0 ||
        gfs_parse_u64(part->tag + dot + 1, UINT32_MAX, &crc) < 0) {
        return false;
    }
    out->size = part->size;
    out->crc = (uint32_t)crc;
    return true;
}

int gfsi_gcs_put_part(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                      uint32_t number, const struct gfs_ufs_source *source,
                      struct gfs_ufs_part *out, struct gfs_err *err)
{
    json_auto_t *properties = json_pack("{s:s}", "storageClass", PART_CLASS);
    char name[NAME_SIZE];
    const struct gfsi_blob_target target = {.key = name, .attributes.properties = properties};
    struct gfsi_gcs_content made;

    (void)key;
    if (properties == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    name_of(mount, upload, 0, number, name);

    const int rc = gfsi_gcs_insert(mount, &target, source, &made, err);

    if (rc == 0) {
        part_of(&made, number, out);
    }
    return rc;
}

/* ---- the objects of an upload --------------------------------------------------------------- */

struct walk {
    struct gfsi_blob_mount *mount;
    char prefix[NAME_SIZE]; /* up to the level */
    bool versions;          /* noncurrent ones, too */
    int (*take)(struct walk *walk, struct gfs_err *err);
    const json_t *items; /* of the page, for `take` */

    struct gfs_ufs_part *parts; /* of list_parts */
    size_t count;
};

static int walk_page(struct walk *walk, char token[GFSI_BLOB_TOKEN_MAX], struct gfs_err *err)
{
    const struct gfsi_http_request get = {.method = GFSI_HTTP_GET};
    struct gfsi_gcs_call call gfsi_auto_gcs_call;
    json_auto_t *answer = NULL;

    gfsi_gcs_call_init(&call, walk->mount, "", NULL);
    gfsi_gcs_call_add(&call, "prefix", walk->prefix);
    gfsi_gcs_call_add(&call, "versions", walk->versions ? "true" : "");
    gfsi_gcs_call_add(&call, "pageToken", token);
    gfsi_gcs_call_add(&call, "fields", PAGE_FIELDS);

    int rc = gfsi_gcs_perform_json(&call, &get, NULL, &answer, err);

    rc = rc < 0 ? rc : gfsi_gcs_page_token(answer, token, err);
    walk->items = json_object_get(answer, "items");

    /* Objects are deleted on this listing's word. */
    for (size_t i = 0; rc == 0 && i < json_array_size(walk->items); i++) {
        const json_t *item = json_array_get(walk->items, i);

        if (!gfs_str_has_prefix(gfsi_json_text(item, "name"), walk->prefix) ||
            !gfsi_gcs_is_generation(gfsi_json_text(item, "generation"))) {
            rc = gfs_err_set(err, GFS_EPROTO, "the answer is not the listing of '%.300s'",
                             walk->prefix);
        }
    }
    return rc < 0 ? rc : walk->take(walk, err);
}

static int walk_upload(struct walk *walk, const char *upload, struct gfs_err *err)
{
    char token[GFSI_BLOB_TOKEN_MAX] = "";

    snprintf(walk->prefix, sizeof(walk->prefix), "%.*s" DIRECTORY "%.32s-", GFSI_GCS_NAME_MAX,
             walk->mount->prefix, upload);
    for (int i = 0; i < PAGES_MAX; i++) {
        const int rc = walk_page(walk, token, err);

        if (rc < 0 || *token == '\0') {
            return rc;
        }
    }
    return gfs_err_set(err, GFS_EPROTO, "the pages of '%.300s' do not end", walk->prefix);
}

/* Names are listed in order, so numbers rise. What is left out is sent again. */
static int take_parts(struct walk *walk, struct gfs_err *err)
{
    (void)err;
    for (size_t i = 0; i < json_array_size(walk->items); i++) {
        const json_t *item = json_array_get(walk->items, i);
        const char *rest = gfsi_json_text(item, "name") + strlen(walk->prefix);
        struct gfsi_gcs_content content;
        uint64_t number = 0;

        if (gfs_str_has_prefix(rest, "0-") &&
            gfs_parse_u64(rest + 2, GFSI_GCS_PARTS_MAX, &number) == 0 &&
            number > (walk->count > 0 ? walk->parts[walk->count - 1].number : 0) &&
            gfsi_gcs_content_of(item, &content)) {
            part_of(&content, (uint32_t)number, &walk->parts[walk->count++]);
        }
    }
    return 0;
}

int gfsi_gcs_list_parts(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                        struct gfs_ufs_part **out, size_t *count, struct gfs_err *err)
{
    struct gfs_ufs_part *parts gfs_auto_free = calloc(GFSI_GCS_PARTS_MAX, sizeof(*parts));
    struct walk walk = {.mount = mount, .take = take_parts, .parts = parts};
    const int rc = parts != NULL ? walk_upload(&walk, upload, err)
                                 : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    (void)key;
    if (rc == 0) {
        *out = GFS_TAKE_PTR(parts);
        *count = walk.count;
    }
    return rc;
}

/* By generation, so that a bucket with versioning keeps no noncurrent version. */
static int drop_one(void *arg, size_t i, struct gfs_err *err)
{
    const struct walk *walk = arg;
    const json_t *item = json_array_get(walk->items, i);
    const struct gfsi_http_request request = {
        .method = GFSI_HTTP_DELETE, .timeout_ns = walk->mount->limits.metadata_timeout_ns};
    struct gfsi_gcs_call call gfsi_auto_gcs_call;

    gfsi_gcs_call_init(&call, walk->mount, "", gfsi_json_text(item, "name"));
    gfsi_gcs_call_add(&call, "generation", gfsi_json_text(item, "generation"));

    const int rc = gfsi_gcs_perform(&call, &request, err);

    return rc == GFS_ENOENT ? 0 : rc;
}

static int drop_page(struct walk *walk, struct gfs_err *err)
{
    return gfs_in_parallel(json_array_size(walk->items), AT_ONCE, drop_one, walk, err);
}

int gfsi_gcs_drop_parts(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                        struct gfs_err *err)
{
    struct walk walk = {.mount = mount, .versions = true, .take = drop_page};

    (void)key;
    return walk_upload(&walk, upload, err);
}

/* ---- completion ----------------------------------------------------------------------------- */

struct piece {
    uint32_t number;
    struct gfsi_gcs_content content;
};

struct level {
    struct gfsi_blob_mount *mount;
    const char *upload;
    unsigned depth; /* of `pieces` */
    struct piece *pieces;
    size_t count;
    struct piece *joined; /* the next level */
};

/* The request that joins the i-th group of pieces. *sum gets the size and checksum that the result must have. */
static json_t *compose_request_new(const struct level *level, size_t group,
                                   struct gfsi_gcs_content *sum)
{
    json_auto_t *sources = json_array();

    for (size_t i = group * SOURCES_MAX; i < level->count && i < (group + 1) * SOURCES_MAX; i++) {
        const struct gfsi_gcs_content *content = &level->pieces[i].content;
        char name[NAME_SIZE];
        char generation[24];

        name_of(level->mount, level->upload, level->depth, level->pieces[i].number, name);
        snprintf(generation, sizeof(generation), "%" PRIu64, content->generation);
        if (json_array_append_new(
                sources, json_pack("{s:s, s:s}", "name", name, "generation", generation)) < 0) {
            return NULL;
        }
        sum->crc = gfs_crc32c_join(sum->crc, content->crc, content->size);
        sum->size += content->size;
    }
    return json_pack("{s:O, s:{s:s, s:s}}", "sourceObjects", sources, "destination", "contentType",
                     GFSI_UFS_DEFAULT_TYPE, "storageClass", PART_CLASS);
}

static int compose(void *arg, size_t group, struct gfs_err *err)
{
    const struct level *level = arg;
    const struct gfsi_http_request request = {.work_ns = COMPOSE_WORK_NS};
    struct piece *made = &level->joined[group];
    struct gfsi_gcs_content sum = {.size = 0};
    json_auto_t *body = compose_request_new(level, group, &sum);
    json_auto_t *answer = NULL;
    struct gfsi_gcs_call call gfsi_auto_gcs_call;
    char name[NAME_SIZE];

    made->number = (uint32_t)group + 1;
    name_of(level->mount, level->upload, level->depth + 1, made->number, name);
    gfsi_gcs_call_init(&call, level->mount, "", name);
    gfs_buf_puts(&call.url, "/compose");

    const int rc = body != NULL ? gfsi_gcs_perform_json(&call, &request, body, &answer, err)
                                : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc < 0) {
        return rc;
    }
    if (!gfsi_gcs_content_of(answer, &made->content)) {
        return gfs_err_set(err, GFS_EPROTO, "%.300s: the answer confirms no object", name);
    }
    return made->content.size == sum.size && made->content.crc == sum.crc
               ? 0
               : gfs_err_set(err, GFS_EABORTED, "%.300s: its CRC32C is not that of its parts",
                             name);
}

/* Leaves one piece. */
static int join_levels(struct level *level, struct gfs_err *err)
{
    while (level->count > 1) {
        const size_t groups = (level->count + SOURCES_MAX - 1) / SOURCES_MAX;
        const int rc = gfs_in_parallel(groups, AT_ONCE, compose, level, err);

        if (rc < 0) {
            return rc;
        }
        memcpy(level->pieces, level->joined, groups * sizeof(*level->pieces));
        level->count = groups;
        level->depth++;
    }
    return 0;
}

int gfsi_gcs_complete(struct gfsi_blob_mount *mount, const struct gfsi_blob_target *target,
                      const char *upload, const struct gfs_ufs_part *parts, size_t count,
                      char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct piece *pieces gfs_auto_free = calloc(count + 1, sizeof(*pieces));
    struct piece *joined gfs_auto_free = calloc(count / SOURCES_MAX + 1, sizeof(*joined));
    struct level level = {mount, upload, 0, pieces, count, joined};
    char name[NAME_SIZE];

    if (pieces == NULL || joined == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    for (size_t i = 0; i < count; i++) {
        pieces[i].number = parts[i].number;
        if (!content_of(&parts[i], &pieces[i].content)) {
            return gfs_err_set(err, GFS_EINVAL, "%.300s: part %" PRIu32 " has no valid tag",
                               target->key, parts[i].number);
        }
    }

    int rc = join_levels(&level, err);

    if (rc == 0) {
        name_of(mount, upload, level.depth, pieces[0].number, name);
        rc = gfsi_gcs_rewrite(mount, name, &pieces[0].content, target, version_out, err);
    }
    return rc == GFS_ENOENT
               ? gfs_err_set(err, GFS_EABORTED, "%.300s: parts of its upload are gone", target->key)
               : rc;
}
