/* Deletes of many objects with DeleteObjects (docs/decisions/047-origin-requests.md).
 *
 * Each key carries its expected ETag. Until the store has shown that it compares these, a HEAD checks
 * each object first. A batch is never used where it protects less than a single DELETE does. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "s3/delete_xml.h"
#include "s3/write.h"

#define BATCH_MAX 256 /* keys; S3 takes 1000 */
#define BODY_MAX  ((size_t)4 << 20)
/* A batch is sent when its first HEAD is this old: a store that ignores ETags loses a write that comes in between. */
#define CHECKS_NS (100 * GFS_NS_PER_MS)

struct batch {
    struct gfsi_s3 *s3;
    const struct gfs_ufs_deletions *list;
    struct gfs_ufs_deletion *items[BATCH_MAX];
    struct gfsi_s3_delete_row rows[BATCH_MAX];
    size_t n;
    struct gfs_arena keys;
};

static enum gfs_ufs_ability_state state_of(const struct batch *b, enum gfsi_ufs_ability ability)
{
    return gfsi_ufs_ability(&b->s3->abilities, ability);
}

static void learn(const struct batch *b, enum gfsi_ufs_ability ability, bool can)
{
    gfsi_ufs_learn(&b->s3->abilities, ability, can ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
}

static int confirm(const struct batch *b, struct gfs_err *err)
{
    return b->list->may_delete == NULL || b->list->may_delete(b->list->arg)
               ? 0
               : gfs_err_set(err, GFS_EABORTED, "the caller has withdrawn the deletes");
}

/* ---- requests ------------------------------------------------------------------------------- */

/* Deletes the object of row `i`. With `probe`, sends that ability's header for a version that the object does not have. */
static int send_single(struct batch *b, size_t i, const enum gfsi_ufs_ability *probe,
                       struct gfs_err *err)
{
    struct gfsi_s3_reply reply;
    struct gfsi_s3_change change = {
        .action = GFSI_S3_DELETE,
        .request = {.method = GFSI_HTTP_DELETE,
                    .key = b->rows[i].key,
                    .timeout_ns = b->s3->limits.metadata_timeout_ns},
        .path = b->items[i]->path,
        .replaces = probe != NULL ? GFSI_S3_WRONG_VERSION : b->items[i]->version,
        .checked = true,
        .only = probe,
    };
    int rc = confirm(b, err);

    rc = rc < 0 ? rc : gfsi_s3_change(b->s3, &change, &reply, err);
    b->items[i]->deleted = rc == 0;
    return rc;
}

static int post(const struct batch *b, const struct gfs_buf *body, struct gfs_buf *answer,
                struct gfsi_s3_reply *reply, struct gfs_err *err)
{
    char md5[GFSI_S3_MD5_LINE_MAX];
    const char *const headers[] = {"content-type: application/xml", md5, NULL};
    const struct gfsi_s3_request request = {
        .method = GFSI_HTTP_POST,
        .key = "",
        .query = "delete=",
        .headers = headers,
        .timeout_ns = b->s3->limits.metadata_timeout_ns,
        .body = body->data,
        .body_len = body->len,
    };
    int rc = gfsi_s3_md5_line(body->data, body->len, md5, err);

    rc = rc < 0 ? rc : confirm(b, err);
    return rc < 0 ? rc : gfsi_s3_tell(b->s3, &request, GFSI_S3_PROOF_NONE, answer, reply, err);
}

/* Sends `n` rows from `first` on, and fills in their results. */
static int send_rows(struct batch *b, size_t first, size_t n, struct gfs_err *err)
{
    struct gfsi_s3_reply reply = {.unproven = false};
    struct gfs_buf body gfs_auto_buf;
    struct gfs_buf answer gfs_auto_buf;

    gfs_buf_init(&body, BODY_MAX);
    gfs_buf_init(&answer, BODY_MAX);

    const bool quoted = state_of(b, GFSI_CAN_QUOTE_ETAGS) != GFS_UFS_ABILITY_NO;
    int rc = gfsi_s3_delete_write(b->rows + first, n, quoted, &body) < 0
                 ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
                 : post(b, &body, &answer, &reply, err);

    /* A wrong "no" costs only speed. Policies that are limited to a prefix may refuse a request to the bucket. */
    if (rc < 0 && state_of(b, GFSI_CAN_DELETE_BATCHES) == GFS_UFS_ABILITY_UNKNOWN &&
        (gfsi_s3_may_be_unknown(&reply.refusal) || reply.refusal.status == 400 ||
         reply.refusal.status == 403)) {
        learn(b, GFSI_CAN_DELETE_BATCHES, false);
    }
    if (rc < 0) {
        return rc;
    }
    if (gfsi_s3_delete_read(answer.data, answer.len, b->rows + first, n) < 0) {
        return gfs_err_set(err, GFS_EPROTO, "%s: the answer to a batch delete is malformed",
                           b->s3->place.display);
    }
    for (size_t i = first; i < first + n; i++) {
        b->items[i]->deleted = b->rows[i].result == GFSI_S3_DELETED;
    }
    return 0;
}

/* ---- what the store compares ---------------------------------------------------------------- */

/* Sends a wrong ETag for each of the first two objects, in a batch and alone. A HEAD has just shown that both are to be
 * deleted, so a store that ignores the ETag does what is wanted. */
static int probe(struct batch *b, struct gfs_err *err)
{
    static const enum gfsi_ufs_ability single = GFSI_CAN_DELETE_IF_MATCH;

    b->rows[0].version = GFSI_S3_WRONG_VERSION;

    int rc = send_rows(b, 0, 1, err);

    b->rows[0].version = b->items[0]->version;
    if (rc < 0) {
        return state_of(b, GFSI_CAN_DELETE_BATCHES) == GFS_UFS_ABILITY_NO ? 0 : rc;
    }
    if (b->rows[0].result == GFSI_S3_MISMATCH) {
        learn(b, GFSI_CAN_BATCH_IF_MATCH, true);
    }
    if (b->rows[0].result != GFSI_S3_DELETED) {
        learn(b, GFSI_CAN_DELETE_BATCHES, b->rows[0].result == GFSI_S3_MISMATCH);
        return 0;
    }

    learn(b, GFSI_CAN_BATCH_IF_MATCH, false);
    rc = gfsi_ufs_lacks(&b->s3->abilities, single) ? 0 : send_single(b, 1, &single, err);
    if (rc == 0 || rc == GFS_ECHANGED) {
        learn(b, GFSI_CAN_DELETE_BATCHES, rc == 0);
    }
    return rc == GFS_EABORTED ? rc : 0;
}

/* ---- the list ------------------------------------------------------------------------------- */

/* `checked`: each row has had its HEAD. */
static int flush(struct batch *b, bool checked, struct gfs_err *err)
{
    int rc = b->n >= 2 && state_of(b, GFSI_CAN_DELETE_BATCHES) == GFS_UFS_ABILITY_UNKNOWN
                 ? probe(b, err)
                 : 0;
    size_t first = 0;

    while (first < b->n && b->items[first]->deleted) {
        first++;
    }
    if (rc < 0 || first == b->n) {
        return rc;
    }
    if (!checked ||
        (b->n - first >= 2 && state_of(b, GFSI_CAN_DELETE_BATCHES) == GFS_UFS_ABILITY_YES)) {
        return send_rows(b, first, b->n - first, err);
    }
    for (size_t i = first; rc == 0 && i < b->n; i++) {
        rc = send_single(b, i, NULL, err);
        rc = rc == GFS_ECHANGED ? 0 : rc;
    }
    return rc;
}

/* Adds an object to the batch, unless it is left to the caller. */
static int add(struct batch *b, struct gfs_ufs_deletion *item, bool check, struct gfs_err *err)
{
    struct gfsi_s3_now now = {.exists = false};
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(b->s3, item->path, "", &key, err);

    if (rc < 0 || !gfsi_s3_delete_takes(gfs_buf_str(&key), item->version)) {
        return rc;
    }
    rc = check ? gfsi_s3_look(b->s3, gfs_buf_str(&key), &now, NULL, err) : 0;
    if (rc < 0 || (check && (!now.exists || strcmp(now.version, item->version) != 0))) {
        return rc;
    }

    const char *kept = gfs_arena_strdup(&b->keys, gfs_buf_str(&key));

    if (kept == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    b->items[b->n] = item;
    b->rows[b->n++] = (struct gfsi_s3_delete_row){.key = kept, .version = item->version};
    return 0;
}

int gfsi_s3_remove_many(void *mount, const struct gfs_ufs_deletions *list, struct gfs_err *err)
{
    int rc = 0;

    for (size_t next = 0; rc == 0 && next < list->count;) {
        struct batch b = {.s3 = mount, .list = list, .keys = GFS_ARENA_INIT(BODY_MAX)};
        const enum gfs_ufs_ability_state batches = state_of(&b, GFSI_CAN_DELETE_BATCHES);
        const bool check = batches != GFS_UFS_ABILITY_YES ||
                           state_of(&b, GFSI_CAN_BATCH_IF_MATCH) != GFS_UFS_ABILITY_YES;
        const size_t max = batches == GFS_UFS_ABILITY_YES       ? BATCH_MAX
                           : batches == GFS_UFS_ABILITY_UNKNOWN ? 2
                                                                : 1;
        const int64_t until = gfs_clock_mono() + CHECKS_NS;

        while (rc == 0 && next < list->count && b.n < max &&
               (!check || b.n < 2 || gfs_clock_mono() < until)) {
            rc = add(&b, &list->items[next++], check, err);
        }
        rc = rc < 0 ? rc : flush(&b, check, err);
        gfs_arena_fini(&b.keys);
    }
    return rc;
}
