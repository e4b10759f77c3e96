/* Settles abilities that ordinary writes leave open. A store shows that it enforces a condition only
 * when it gets one that fails, which no ordinary write sends: the HEAD before has found the conflict. */
#include <string.h>

#include <gfs/base/auto.h>

#include "s3/write.h"

#define TAGS "goosefs=trial"

static int read_nothing(void *arg, uint64_t offset, void *buffer, size_t len, struct gfs_err *err)
{
    (void)arg;
    (void)offset;
    (void)err;
    memset(buffer, 0, len);
    return 0;
}

static int try_completion(struct gfsi_s3 *s3, const struct gfsi_s3_change *change,
                          struct gfsi_s3_reply *reply, struct gfs_err *err)
{
    const struct gfs_ufs_target target = {
        .path = change->path, .replaces = GFS_UFS_NO_OBJECT, .id = "trial"};
    const struct gfs_ufs_source source = {.length = 1, .read = read_nothing};
    char upload[GFS_UFS_UPLOAD_MAX + 1];
    struct gfs_ufs_part part;
    int rc = gfsi_s3_upload_begin(s3, &target, upload, err);

    if (rc < 0) {
        return rc;
    }
    rc = gfsi_s3_upload_part(s3, target.path, upload, 1, &source, &part, err);
    rc = rc < 0 ? rc : gfsi_s3_upload_finish(s3, change, upload, &part, 1, reply, err);
    if (rc < 0) {
        gfsi_s3_upload_abort(s3, target.path, upload, NULL);
    }
    return rc;
}

/* Sends a request whose condition fails for the object `to`. */
static int try_condition(struct gfsi_s3 *s3, enum gfsi_ufs_ability ability, const char *from,
                         struct gfsi_s3_change *change, struct gfsi_s3_reply *reply,
                         struct gfs_err *err)
{
    bool absent = ability == GFSI_CAN_PUT_IF_ABSENT || ability == GFSI_CAN_COMPLETE_IF_ABSENT ||
                  ability == GFSI_CAN_COPY_IF_ABSENT || ability == GFSI_CAN_FORBID_OVERWRITE;
    const struct gfs_ufs_target to = {
        .path = change->path, .replaces = absent ? GFS_UFS_NO_OBJECT : GFSI_S3_WRONG_VERSION};

    change->replaces = to.replaces;
    if (ability == GFSI_CAN_COPY_IF_ABSENT || ability == GFSI_CAN_COPY_IF_MATCH) {
        return gfsi_s3_try_copy(s3, ability, from, &to, reply, err);
    }
    if (ability == GFSI_CAN_COMPLETE_IF_ABSENT || ability == GFSI_CAN_COMPLETE_IF_MATCH) {
        return try_completion(s3, change, reply, err);
    }
    if (ability == GFSI_CAN_DELETE_IF_MATCH) {
        change->action = GFSI_S3_DELETE;
        change->request =
            (struct gfsi_s3_request){.method = GFSI_HTTP_DELETE, .key = change->request.key};
    }
    return gfsi_s3_change(s3, change, reply, err);
}

/* 1: an object keeps the tags that it is written with. */
static int try_tags(struct gfsi_s3 *s3, const struct gfsi_s3_request *put, struct gfs_err *err)
{
    static const char *const tagging[] = {"x-amz-tagging: " TAGS, NULL};
    struct gfsi_s3_attributes attributes gfsi_s3_auto_attributes = GFSI_S3_ATTRIBUTES_INIT;
    struct gfsi_s3_request request = *put;
    struct gfsi_s3_reply reply;

    request.conditions = tagging;

    int rc = gfsi_s3_tell(s3, &request, GFSI_S3_PROOF_ETAG, NULL, &reply, err);

    if (rc < 0) {
        return rc == GFS_EPERM || gfsi_s3_may_be_unknown(&reply.refusal) ? 0 : rc;
    }
    rc = gfsi_s3_read_tags(s3, request.key, &attributes, err);
    return rc < 0 ? rc : attributes.tags != NULL && strcmp(attributes.tags, TAGS) == 0;
}

/* 1: the store has the ability. 0: it has not. */
static int try_one(struct gfsi_s3 *s3, enum gfsi_ufs_ability ability, const char *from,
                   const char *to, const char *key, struct gfs_err *err)
{
    const char *lines[GFSI_S3_HEADERS_MAX + 2] = {GFSI_S3_EMPTY_MD5_LINE};
    const struct gfs_ufs_target target = {.path = to};
    struct gfsi_s3_reply reply = {.unproven = false};
    struct gfsi_s3_change change = {
        .action = GFSI_S3_PUT,
        .request = {.method = GFSI_HTTP_PUT, .key = key, .headers = lines},
        .path = to,
        .size = GFS_UFS_SIZE_ANY,
        .only = &ability,
    };

    memcpy(lines + 1, s3->create_headers, sizeof(s3->create_headers));
    if (ability == GFSI_CAN_TAG) {
        return try_tags(s3, &change.request, err);
    }
    if (ability == GFSI_CAN_COPY_PARTS) {
        int rc = gfsi_s3_try_copy(s3, ability, from, &target, &reply, err);

        return rc == 0 ? 1 : rc == GFS_EUNSUPPORTED ? 0 : rc;
    }

    int rc = try_condition(s3, ability, from, &change, &reply, err);

    if (rc == GFS_ECHANGED || rc == GFS_EEXIST) {
        return 1;
    }
    return rc == 0 || reply.unproven || reply.refusal.status == 304 ||
                   gfsi_s3_may_be_unknown(&reply.refusal)
               ? 0
               : rc;
}

int gfsi_s3_try_ability(void *mount, enum gfsi_ufs_ability ability, const char *from,
                        const char *to, struct gfs_err *err)
{
    struct gfsi_s3 *s3 = mount;
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    /* A store that has refused a condition that held would refuse this one, too, and seem able. */
    if (gfsi_ufs_lacks(&s3->abilities, ability)) {
        return 0;
    }

    int rc = gfsi_s3_key(s3, to, "", &key, err);

    rc = rc < 0 ? rc : try_one(s3, ability, from, to, gfs_buf_str(&key), err);
    if (rc >= 0) {
        gfsi_ufs_learn(&s3->abilities, ability, rc > 0 ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
    }
    return rc < 0 ? rc : 0;
}
