/* Copies and renames in a bucket. The store copies a small object with one request and a large one in
 * parts. Without part copies it gets one request for any size, and if it refuses that too, the bytes
 * pass through this process. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "content_type.h"
#include "s3/parts.h"
#include "s3/write.h"

#define PROBE_MAX (UINT64_C(16) << 20) /* bytes of an object that may be copied twice */

struct copy {
    struct gfsi_s3 *s3;
    const char *from;
    struct gfs_buf from_key;
    struct gfs_buf to_key;
    struct gfsi_s3_now source;
    struct gfsi_s3_attributes attributes;
    struct gfsi_s3_change change; /* without action and request */
    struct gfsi_s3_reply reply;
    bool onto_itself;
    bool one_of_many; /* GFS_UFS_COPY_CHECKED_AFTER */
    bool refused;     /* the way that was tried last, as such */
};

static void copy_fini(struct copy *c)
{
    gfs_buf_fini(&c->from_key);
    gfs_buf_fini(&c->to_key);
    gfsi_s3_attributes_fini(&c->attributes);
}

#define auto_copy __attribute__((cleanup(copy_fini)))

static int copy_init(struct copy *c, struct gfsi_s3 *s3, const char *from, const char *version,
                     const struct gfs_ufs_target *to, struct gfs_err *err)
{
    *c = (struct copy){.s3 = s3, .from = from, .attributes = GFSI_S3_ATTRIBUTES_INIT};
    gfs_buf_init(&c->from_key, GFSI_URL_MAX);
    gfs_buf_init(&c->to_key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(s3, from, "", &c->from_key, err);

    rc = rc < 0 ? rc : gfsi_s3_key(s3, to->path, "", &c->to_key, err);
    rc = rc < 0 ? rc : gfsi_s3_look(s3, gfs_buf_str(&c->from_key), &c->source, &c->attributes, err);
    if (rc == 0 && !c->source.exists) {
        rc = gfsi_s3_look_below(s3, from, err);
        return rc < 0 ? rc
                      : gfs_err_set(err, GFS_EUNSUPPORTED,
                                    "'%.256s' is a directory: a bucket copies and renames single "
                                    "objects",
                                    from);
    }
    if (rc == 0 && c->source.size == GFS_UFS_SIZE_ANY) {
        return gfs_err_set(err, GFS_EPROTO, "%s: the store does not tell the size", from);
    }
    c->change = (struct gfsi_s3_change){
        .request = {.key = gfs_buf_str(&c->to_key)},
        .path = to->path,
        .replaces = to->replaces,
        .id = to->id != NULL    ? to->id
              : c->source.bound ? c->source.id
                                : NULL,
        .size = c->source.size,
        .source_version = c->source.version,
    };
    /* A file that was written as "page.html.tmp" gets the type of its final name. */
    if (c->source.bound && c->attributes.type != NULL &&
        strcmp(c->attributes.type, GFSI_UFS_DEFAULT_TYPE) == 0) {
        c->attributes.type = NULL;
    }
    return rc < 0 ? rc : gfsi_ufs_check_replaces(from, version, c->source.version, err);
}

static struct gfsi_s3_creation creation_of(const struct copy *c)
{
    return (struct gfsi_s3_creation){
        .key = gfs_buf_str(&c->to_key),
        .id = c->onto_itself && c->source.bound ? c->source.id : c->change.id,
        .size = c->source.size,
        .attributes = &c->attributes,
    };
}

/* The source has the same customer key as the target, under other names. */
static int add_source(const struct copy *c, struct gfsi_s3_headers *headers, struct gfs_err *err)
{
    static const char customer[] = "x-amz-server-side-encryption-customer-";
    struct gfs_buf encoded gfs_auto_buf;

    gfs_buf_init(&encoded, GFSI_URL_MAX);
    if (gfsi_url_encode_path(&encoded, gfs_buf_str(&c->from_key)) < 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: the path is too long", c->from);
    }
    gfsi_s3_headers_add(headers, "x-amz-copy-source: /%s/%s", c->s3->place.bucket,
                        gfs_buf_str(&encoded));
    for (const char *const *line = c->s3->object_headers; *line != NULL; line++) {
        if (gfs_str_has_prefix(*line, customer)) {
            gfsi_s3_headers_add(headers, "x-amz-copy-source-%s", *line + strlen("x-amz-"));
        }
    }
    return headers->error < 0 ? gfs_err_set(err, headers->error, "%s has too many headers", c->from)
                              : 0;
}

/* 0 if the source still has the version that is being copied. */
static int check_source(const struct copy *c, struct gfs_err *err)
{
    struct gfsi_s3_now now;
    int rc = gfsi_s3_look(c->s3, gfs_buf_str(&c->from_key), &now, NULL, err);

    if (rc == 0 && !now.exists) {
        return gfs_err_set(err, GFS_ENOENT, "%s: there is no such object", c->from);
    }
    return rc < 0 ? rc : gfsi_ufs_check_replaces(c->from, c->source.version, now.version, err);
}

/* ---- with one request ----------------------------------------------------------------------- */

/* A copy to another key replaces metadata only to bind an id to that key. Else the store copies them, which also keeps
 * those that no header can carry. */
static bool replaces_metadata(const struct copy *c)
{
    return (c->change.id != NULL || c->onto_itself) && c->attributes.missing_metadata == NULL &&
           c->attributes.metadata.error == 0;
}

static bool is_due_for_probe(const struct copy *c)
{
    return c->one_of_many && c->source.size <= PROBE_MAX &&
           gfsi_ufs_ability(&c->s3->abilities, GFSI_CAN_COPY_IF_ABSENT) ==
               GFS_UFS_ABILITY_ACCEPTED &&
           __atomic_add_fetch(&c->s3->small_copies, 1, __ATOMIC_RELAXED) == GFSI_S3_PROBE_AFTER;
}

static int send_whole(struct gfsi_s3 *s3, void *arg, struct gfsi_s3_headers *headers,
                      struct gfsi_s3_reply *reply, struct gfs_err *err)
{
    struct copy *c = arg;
    struct gfsi_s3_change change = c->change;

    c->change.checked = false;
    if (replaces_metadata(c)) {
        gfsi_s3_headers_add(headers, "x-amz-metadata-directive: REPLACE");
    }
    change.action = GFSI_S3_COPY;
    change.request.method = GFSI_HTTP_PUT;
    change.request.headers = headers->lines;
    change.request.work_ns = gfsi_s3_work_ns(c->source.size);
    change.caller_confirms = c->one_of_many;
    change.probes = is_due_for_probe(c);

    int rc = add_source(c, headers, err);

    rc = rc < 0 ? rc : gfsi_s3_change(s3, &change, reply, err);
    /* A source that has changed is refused with the same status. */
    if (rc == 0 && reply->repeat_refused && check_source(c, NULL) == 0) {
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_COPY_IF_ABSENT, GFS_UFS_ABILITY_YES);
    }
    return rc;
}

static int copy_whole(struct copy *c, struct gfs_err *err)
{
    struct gfsi_s3_creation creation = creation_of(c);
    struct gfsi_s3_attributes without_tags = c->attributes; /* the store copies them */

    without_tags.tags = NULL;
    creation.attributes = &without_tags;
    creation.store_copies_metadata = !replaces_metadata(c);
    creation.send = send_whole;
    creation.arg = c;

    int rc = gfsi_s3_create(c->s3, &creation, &c->reply, err);

    c->refused = rc < 0 && (gfsi_s3_may_be_unknown(&c->reply.refusal) ||
                            strcmp(c->reply.refusal.code, "EntityTooLarge") == 0);
    return rc;
}

/* ---- in parts ------------------------------------------------------------------------------- */

static int copy_range(const struct copy *c, const char *upload, uint64_t first,
                      struct gfs_ufs_part *part, struct gfsi_s3_reply *reply, struct gfs_err *err)
{
    struct gfsi_s3_headers headers gfsi_s3_auto_headers = GFSI_S3_HEADERS_INIT;

    if (part->size < c->source.size) { /* S3 takes no range of a source below 5 MB */
        gfsi_s3_headers_add(&headers, "x-amz-copy-source-range: bytes=%" PRIu64 "-%" PRIu64, first,
                            first + part->size - 1);
    }
    if (c->source.version[0] == '"' && !c->change.any_source) {
        gfsi_s3_headers_add(&headers, "x-amz-copy-source-if-match: %s", c->source.version);
    }

    int rc = add_source(c, &headers, err);

    return rc < 0 ? rc
                  : gfsi_s3_upload_copy_part(c->s3, c->change.path, upload, headers.lines, part,
                                             reply, err);
}

static int copy_part(struct copy *c, const char *upload, uint64_t first, struct gfs_ufs_part *part,
                     struct gfs_err *err)
{
    const int rc = copy_range(c, upload, first, part, &c->reply, err);

    /* A store that ignores the source takes the request for an empty part. */
    c->refused = rc < 0 && part->number == 1 &&
                 (c->reply.unproven || c->reply.refusal.status == 400 ||
                  c->reply.refusal.status == 411 || gfsi_s3_may_be_unknown(&c->reply.refusal));
    return rc;
}

static int relay_part(struct copy *c, const char *upload, uint64_t first, struct gfs_ufs_part *part,
                      struct gfs_err *err)
{
    struct gfsi_ufs_reader reader = {
        .driver = &gfsi_ufs_s3,
        .mount = c->s3,
        .path = c->from,
        .version = c->source.version,
        .size = c->source.size,
        .first = first,
    };
    const struct gfs_ufs_source source = gfsi_ufs_reader_source(&reader, part->size);
    int rc = gfsi_s3_upload_part(c->s3, c->change.path, upload, part->number, &source, part, err);

    gfs_buf_fini(&reader.chunk);
    return rc;
}

struct later_parts {
    const struct copy *copy;
    const char *upload;
    struct gfs_ufs_part *parts;
};

static int copy_later_part(void *arg, size_t i, struct gfs_err *err)
{
    const struct later_parts *l = arg;
    struct gfsi_s3_reply reply = {.unproven = false};

    return copy_range(l->copy, l->upload, (i + 1) * l->parts[0].size, &l->parts[i + 1], &reply,
                      err);
}

/* A store that ignores the range has made the first part of the whole source. Not every key may list parts, and some stores list
 * the sizes of encrypted parts, so nothing else counts. */
static int check_range(struct copy *c, const char *upload, struct gfs_err *err)
{
    struct gfs_ufs_part *listed gfs_auto_free = NULL;
    size_t n = 0;
    const int rc = gfsi_s3_upload_parts(c->s3, c->change.path, upload, &listed, &n, err);

    c->refused = rc == 0 && n > 0 && listed[0].size == c->source.size;
    if (c->refused) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "%s: the store ignores a part's range", c->from);
    }
    return gfs_err_retryable(rc) ? rc : 0;
}

/* The first part shows whether the store copies parts. A later one that fails is repeated alone, so that c->reply has the
 * refusal. */
static int send_parts(struct copy *c, const char *upload, bool relay, struct gfs_err *err)
{
    uint64_t size = c->source.size;
    uint64_t each = size / GFSI_S3_PARTS_MAX < GFSI_S3_COPY_PART ? GFSI_S3_COPY_PART
                                                                 : size / GFSI_S3_PARTS_MAX + 1;
    size_t count = size > 0 ? (size_t)((size + each - 1) / each) : 1;
    struct gfs_ufs_part *parts gfs_auto_free = calloc(count, sizeof(*parts));
    int rc = parts != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    for (size_t i = 0; rc == 0 && i < count; i++) {
        uint64_t left = size - i * each;

        parts[i].number = (uint32_t)(i + 1);
        parts[i].size = left < each ? left : each;
    }
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (i == 1 && !relay) {
            struct later_parts later = {.copy = c, .upload = upload, .parts = parts};

            (void)gfs_in_parallel(count - 1, GFSI_S3_COPY_PARTS_AT_ONCE, copy_later_part, &later,
                                  NULL);
        }
        if (parts[i].tag[0] == '\0') {
            rc = (relay ? relay_part : copy_part)(c, upload, i * each, &parts[i], err);
        }
        if (rc == 0 && i == 0 && count > 1 && !relay) {
            rc = check_range(c, upload, err);
        }
    }
    /* A store that ignores the source's condition may have copied parts of two versions. */
    rc = rc < 0 ? rc : check_source(c, err);
    return rc < 0 ? rc
                  : gfsi_s3_upload_finish(c->s3, &c->change, upload, parts, count, &c->reply, err);
}

static int copy_parts(struct copy *c, bool relay, struct gfs_err *err)
{
    const struct gfsi_s3_creation creation = creation_of(c);
    char upload[GFS_UFS_UPLOAD_MAX + 1];

    c->refused = false;
    c->change.checked = false; /* the completion comes much later */
    c->reply = (struct gfsi_s3_reply){.unproven = false};

    int rc = gfsi_s3_check(c->s3, &c->change, &c->reply, err);

    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    rc = gfsi_s3_read_tags(c->s3, gfs_buf_str(&c->from_key), &c->attributes, err);
    rc = rc < 0 ? rc : gfsi_s3_upload_create(c->s3, &creation, upload, err);
    if (rc < 0) {
        return rc;
    }
    rc = send_parts(c, upload, relay, err);
    if (rc < 0) {
        gfsi_s3_upload_abort(c->s3, c->change.path, upload, NULL);
    }
    return rc == GFS_EABORTED ? gfs_err_wrap(err, GFS_EUNAVAIL, "the copy has failed") : rc;
}

/* ---- the ways in turn ----------------------------------------------------------------------- */

static void learn(const struct copy *c, enum gfsi_ufs_ability ability, bool can)
{
    gfsi_ufs_learn(&c->s3->abilities, ability, can ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
}

/* A slower way is remembered only when it has worked, and the faster one was refused twice. */
static int copy_any_way(struct copy *c, struct gfs_err *err)
{
    const struct gfsi_ufs_abilities *abilities = &c->s3->abilities;
    bool large = c->source.size > GFSI_S3_COPY_PART;
    bool by_parts = large && !gfsi_ufs_lacks(abilities, GFSI_CAN_COPY_PARTS);
    bool whole = !gfsi_ufs_lacks(abilities, GFSI_CAN_COPY);
    int rc = 0;

    c->refused = true;
    for (int i = 0; by_parts && c->refused && i < 2; i++) {
        rc = copy_parts(c, false, err);
    }
    if (by_parts && !c->refused) {
        if (rc == 0) {
            learn(c, GFSI_CAN_COPY_PARTS, true);
        }
        return rc;
    }
    for (int i = 0; whole && c->refused && i < 2; i++) {
        rc = copy_whole(c, err);
    }

    bool relays = c->refused;

    rc = relays ? copy_parts(c, true, err) : rc;
    if (rc == 0 && by_parts) {
        learn(c, GFSI_CAN_COPY_PARTS, false);
    }
    /* A large object may only be too large, and a store that has copied before can copy. */
    if (rc == 0 && !relays) {
        learn(c, GFSI_CAN_COPY, true);
    } else if (rc == 0 && !large) {
        gfsi_ufs_learn_if_unknown(&c->s3->abilities, GFSI_CAN_COPY, GFS_UFS_ABILITY_NO);
    }
    return rc;
}

/* Says "archived", "gone" or "changed" only if that is so. */
static int explain(struct copy *c, int rc, struct gfs_err *err)
{
    const char *code = c->reply.refusal.code;
    struct gfs_err why = GFS_ERR_INIT;

    if (strcmp(code, "InvalidObjectState") == 0 ||
        strcmp(code, "ObjectNotInActiveTierError") == 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "%s is archived: restore it first", c->from);
    }
    if (rc != GFS_ENOENT && (rc != GFS_ECHANGED || c->reply.refusal.status == 0)) {
        return rc;
    }

    int now = check_source(c, &why);

    now = now < 0 ? now : gfsi_s3_check(c->s3, &c->change, &c->reply, &why);
    if (now != 0) {
        return now > 0 ? 0 : gfs_err_set(err, now, "%s", gfs_err_text(&why, now));
    }
    return gfs_err_wrap(err, GFS_EUNAVAIL, "refused, though the source is as expected");
}

/* SeaweedFS compares the source of a copy with another ETag than the one that it shows for an object
 * that was uploaded in large parts. */
static int copy(struct copy *c, struct gfs_err *err)
{
    bool multipart = strchr(c->source.version, '-') != NULL;

    c->change.any_source =
        multipart && gfsi_ufs_lacks(&c->s3->abilities, GFSI_CAN_MATCH_MULTIPART_SOURCES);

    int rc = copy_any_way(c, err);

    if (multipart && !c->change.any_source && rc == GFS_ECHANGED &&
        c->reply.refusal.status == 412 && check_source(c, NULL) == 0) {
        c->change.any_source = true;
        rc = copy_any_way(c, err);
    }
    /* Readers would take it for the file, and the next attempt for another tool's object. */
    if (rc < 0 && c->reply.wrong_size && !c->onto_itself && check_source(c, NULL) == 0) {
        (void)gfsi_s3_remove(c->s3, c->change.path, c->reply.version, NULL);
    }
    if (rc < 0 || !c->change.any_source) {
        return rc < 0 ? explain(c, rc, err) : 0;
    }
    rc = check_source(c, err);
    if (rc == 0) {
        learn(c, GFSI_CAN_MATCH_MULTIPART_SOURCES, false);
    }
    return rc;
}

int gfsi_s3_copy(void *mount, const char *from, const char *version,
                 const struct gfs_ufs_target *to, enum gfs_ufs_copy_checks checks,
                 char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct copy c auto_copy;
    int rc = copy_init(&c, mount, from, version, to, err);

    c.one_of_many = checks == GFS_UFS_COPY_CHECKED_AFTER;
    c.change.checked =
        checks == GFS_UFS_COPY_CHECKED_BEFORE ||
        (c.one_of_many && to->replaces != NULL && to->replaces[0] == '\0' &&
         gfsi_ufs_ability(&c.s3->abilities, GFSI_CAN_COPY_IF_ABSENT) == GFS_UFS_ABILITY_YES);
    rc = rc < 0 ? rc : copy(&c, err);
    if (rc == 0) {
        memcpy(version_out, c.reply.version, sizeof(c.reply.version));
    }
    return rc;
}

int gfsi_s3_copy_part(void *mount, const char *path, const char *upload, uint32_t number,
                      const struct gfs_ufs_range *from, struct gfs_err *err)
{
    struct gfsi_s3 *s3 = mount;

    if (gfsi_ufs_lacks(&s3->abilities, GFSI_CAN_COPY_PARTS)) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "the store copies no parts");
    }

    const struct gfs_ufs_target to = {.path = path};
    struct gfs_ufs_part part = {.number = number, .size = from->length};
    struct copy c auto_copy;
    const int rc = copy_init(&c, s3, from->path, from->version, &to, err);

    return rc < 0 ? rc : copy_range(&c, upload, from->offset, &part, &c.reply, err);
}

int gfsi_s3_copy_onto_itself(struct gfsi_s3 *s3, const struct gfs_ufs_target *target,
                             char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct copy c auto_copy;
    int rc = copy_init(&c, s3, target->path, target->replaces, target, err);

    c.onto_itself = true;
    c.change.id = NULL; /* the object has it before the copy, so it proves nothing */
    c.change.replaces = c.source.version;
    c.change.checked = true;
    if (rc == 0 &&
        (!replaces_metadata(&c) || !gfsi_s3_attributes_set(&c.attributes, target->access, false))) {
        return gfs_err_set(err, GFS_ERANGE, "%s: its metadata can't be extended", target->path);
    }
    rc = rc < 0 ? rc : copy(&c, err);
    if (rc < 0 && c.reply.unproven) {
        return gfs_err_wrap(err, GFS_EPROTO, "the copy is not confirmed");
    }
    if (rc == 0 && strcmp(c.reply.version, c.source.version) != 0) {
        memcpy(version_out, c.reply.version, sizeof(c.reply.version));
    }
    return rc;
}

/* The version that was copied is the one that goes: bytes that others write meanwhile stay. */
int gfsi_s3_rename(void *mount, const char *from, const char *version, const char *to,
                   struct gfs_err *err)
{
    const struct gfs_ufs_target target = {.path = to};
    struct copy c auto_copy;
    int rc = copy_init(&c, mount, from, version, &target, err);

    rc = rc < 0 ? rc : copy(&c, err);
    return rc < 0 ? rc : gfsi_s3_remove(mount, from, c.source.version, err);
}

int gfsi_s3_try_copy(struct gfsi_s3 *s3, enum gfsi_ufs_ability ability, const char *from,
                     const struct gfs_ufs_target *to, struct gfsi_s3_reply *reply,
                     struct gfs_err *err)
{
    struct copy c auto_copy;
    int rc = copy_init(&c, s3, from, NULL, to, err);

    if (rc == 0 && ability == GFSI_CAN_COPY_PARTS) {
        rc = copy_parts(&c, false, err);
        rc = c.refused ? GFS_EUNSUPPORTED : rc;
    } else if (rc == 0) {
        c.change.only = &ability;
        rc = copy_whole(&c, err);
    }
    *reply = c.reply;
    return rc;
}
