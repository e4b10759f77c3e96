/* One request that writes, and what its answer proves. A status of 2xx proves nothing by itself: stores
 * send it before a copy or a completion has ended, and so do proxies with a page of their own
 * (docs/decisions/035-no-delete-without-proof.md). */
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "s3/error.h"
#include "s3/parts.h"
#include "s3/write.h"

#define BODY_MAX        ((size_t)4 << 20)
#define BYTES_PER_S_MIN (UINT64_C(16) << 20)  /* at which a store is expected to copy */
#define TRICKLE_MAX_NS  (3600 * GFS_NS_PER_S) /* for which blanks keep any request going */

struct telling {
    const char *key;
    enum gfsi_s3_proof proof;
    struct gfs_buf *body;
    struct gfsi_s3_reply *reply;
    int status;
};

int64_t gfsi_s3_work_ns(uint64_t size)
{
    uint64_t seconds = size == GFS_UFS_SIZE_ANY ? 0 : size / BYTES_PER_S_MIN;

    return (int64_t)(seconds < 86400 ? seconds : 86400) * GFS_NS_PER_S;
}

bool gfsi_s3_may_be_unknown(const struct gfsi_s3_refusal *refusal)
{
    static const char *const vague[] = {"", "InvalidArgument", "InvalidRequest", "BadRequest"};

    if (refusal->status == 501 || refusal->status == 405 ||
        strcasestr(refusal->code, "NotImplemented") != NULL) {
        return true;
    }
    for (size_t i = 0; refusal->status == 400 && i < sizeof(vague) / sizeof(vague[0]); i++) {
        if (strcmp(refusal->code, vague[i]) == 0) {
            return true;
        }
    }
    return refusal->status == 400 && strcasestr(refusal->code, "supported") != NULL;
}

static int on_headers(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct telling *t = arg;

    (void)err;
    *t->reply = (struct gfsi_s3_reply){.unproven = false};
    t->status = answer->status;
    gfs_buf_clear(t->body);
    gfsi_s3_etag(gfsi_http_answer_header(answer, "ETag"), t->reply->version);
    return 0;
}

static int on_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    const struct telling *t = arg;

    return gfs_buf_append(t->body, data, len) < 0
               ? gfs_err_set(err, GFS_EPROTO, "%s: the answer is too long", t->key)
               : 0;
}

static void on_restart(void *arg)
{
    const struct telling *t = arg;

    t->reply->unproven = false;
}

/* Some stores answer the copy of a part with the result of a whole copy. */
static bool has_result(const char *body, char version[GFS_UFS_VERSION_MAX + 1])
{
    static const char *const ends[] = {"</CopyObjectResult>", "</CopyPartResult>",
                                       "</CompleteMultipartUploadResult>"};

    gfsi_s3_etag_in(body, version);
    for (size_t i = 0; version[0] != '\0' && i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (strstr(body, ends[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool has_proof(const struct telling *t)
{
    const char *body = gfs_buf_str(t->body);

    switch (t->proof) {
    case GFSI_S3_PROOF_NONE: return true;
    case GFSI_S3_PROOF_ETAG:
        return t->status != 202 && t->reply->version[0] != '\0' &&
               strspn(body, " \r\n") == t->body->len;
    case GFSI_S3_PROOF_RESULT: return has_result(body, t->reply->version);
    case GFSI_S3_PROOF_DELETED: return t->status == 204;
    }
    return false;
}

static int unproven(const struct telling *t, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EUNAVAIL, "%s: the store answers %d without a result", t->key,
                       t->status);
}

/* An error from here makes the request go again. That is cheap for a copy or a completion; for the
 * others the caller looks at the object first. */
static int on_end(void *arg, struct gfs_err *err)
{
    const struct telling *t = arg;
    const char *body = gfs_buf_str(t->body);
    struct gfsi_s3_refusal *refusal = &t->reply->refusal;

    if (t->proof != GFSI_S3_PROOF_NONE && strstr(body, "<Error>") != NULL) {
        int rc = gfsi_s3_error(500, body, t->key, true, err);

        refusal->status = t->status;
        gfsi_s3_element(body, "Code", refusal->code, sizeof(refusal->code));
        return rc < 0 ? rc : gfs_err_set(err, GFS_EUNAVAIL, "%s: the store failed", t->key);
    }
    t->reply->unproven = !has_proof(t);
    return t->reply->unproven && t->proof == GFSI_S3_PROOF_RESULT ? unproven(t, err) : 0;
}

/* A store that refuses a request may close the connection before it has the whole body. Its answer is
 * lost, then, and the refusal looks like a store that is away. This asks for the same right and sends no
 * bytes: there is no such upload. Returns the refusal, or `rc`. */
static int refusal_or(int rc, struct gfsi_s3 *s3, const char *key, struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;
    const struct gfsi_s3_request request = {
        .method = GFSI_HTTP_PUT,
        .key = key,
        .query = "partNumber=1&uploadId=0",
        .timeout_ns = s3->limits.metadata_timeout_ns,
    };
    int now = gfsi_s3_perform(s3, &request, NULL, &why);

    return now == GFS_EPERM || now == GFS_EUNAUTH ? gfs_err_set(err, now, "%s", why.text) : rc;
}

int gfsi_s3_tell(struct gfsi_s3 *s3, const struct gfsi_s3_request *request,
                 enum gfsi_s3_proof proof, struct gfs_buf *body, struct gfsi_s3_reply *reply,
                 struct gfs_err *err)
{
    struct gfs_buf own gfs_auto_buf;
    struct gfsi_s3_request telling = *request;
    struct telling t = {
        .key = request->key, .proof = proof, .body = body != NULL ? body : &own, .reply = reply};

    gfs_buf_init(&own, BODY_MAX);
    *reply = (struct gfsi_s3_reply){.unproven = false};
    telling.refusal = &reply->refusal;
    telling.on_restart = on_restart;
    telling.on_headers = on_headers;
    telling.on_body = on_body;
    telling.on_end = on_end;
    telling.arg = &t;
    if (proof == GFSI_S3_PROOF_RESULT) {
        telling.timeout_ns = TRICKLE_MAX_NS + request->work_ns;
    }

    int rc = gfsi_s3_perform(s3, &telling, NULL, err);

    if (rc == 0) {
        return reply->unproven ? unproven(&t, err) : 0;
    }
    if (rc == GFS_ENOENT && reply->refusal.code[0] == '\0') {
        reply->unproven = proof == GFSI_S3_PROOF_DELETED;
        return gfs_err_wrap(err, GFS_EPROTO, "the answer is not the store's");
    }
    return rc == GFS_EUNAVAIL && reply->refusal.status == 0 && request->source != NULL &&
                   request->source->length > 0
               ? refusal_or(rc, s3, request->key, err)
               : rc;
}
