/* One change of an object under a condition.
 *
 * The condition is compared with a HEAD, because many stores ignore its header. The header is sent as
 * well, because only the store can compare in the same step as it writes. After every refusal the
 * object is looked at again, and only if the condition still holds is the request sent in another form.
 * The form that succeeds is remembered in the mount's abilities. The first HEAD is left out if the caller has
 * just sent one, or knows that the store enforces the condition.
 *
 * Any request may be sent again after an answer that got lost. PUT writes the same bytes once more, and
 * DELETE finds nothing. With a condition the repeat is refused, which is why objects have the id of
 * their write: an object with ours is a success. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "s3/write.h"

#define FORMS_MAX 10 /* requests for one change, not counting repeats for errors that pass */

static const struct {
    enum gfsi_ufs_ability if_absent;
    enum gfsi_ufs_ability if_match;
    enum gfsi_s3_proof proof;
} actions[] = {
    [GFSI_S3_PUT] = {GFSI_CAN_PUT_IF_ABSENT, GFSI_CAN_PUT_IF_MATCH, GFSI_S3_PROOF_ETAG},
    [GFSI_S3_COMPLETE] = {GFSI_CAN_COMPLETE_IF_ABSENT, GFSI_CAN_COMPLETE_IF_MATCH,
                          GFSI_S3_PROOF_RESULT},
    [GFSI_S3_COPY] = {GFSI_CAN_COPY_IF_ABSENT, GFSI_CAN_COPY_IF_MATCH, GFSI_S3_PROOF_RESULT},
    [GFSI_S3_DELETE] = {GFSI_CAN_DELETE_IF_MATCH, GFSI_CAN_DELETE_IF_MATCH, GFSI_S3_PROOF_DELETED},
};

/* How a request states its condition. */
struct form {
    bool standard; /* If-Match or If-None-Match */
    bool forbid;   /* the headers that OSS and COS have for "must be new"; others ignore them */
    bool quoted;
};

struct attempt {
    struct gfsi_s3 *s3;
    const struct gfsi_s3_change *change;
    struct gfsi_s3_reply *reply;
    const char *replaces; /* the change's, or the version of an earlier copy */
    enum gfsi_ufs_ability ability;
    struct form first;
    struct form form;
    bool requoted; /* the other quoting has been tried */
    bool doubted;  /* a vague refusal has been answered with the same form */
    int phantoms;  /* how often the store has said "it exists" of an object that a HEAD misses */
};

/* ---- the object ----------------------------------------------------------------------------- */

static bool has_size(const struct gfsi_s3_change *change, const struct gfsi_s3_now *now)
{
    return now->exists && (change->size == GFS_UFS_SIZE_ANY || change->size == now->size);
}

/* A copy has its source's id, whichever version of the source it is of. So the object that a copy is to replace is not that copy. */
static bool is_own(const struct gfsi_s3_change *change, const struct gfsi_s3_now *now)
{
    const bool is_former = change->source_version != NULL && change->replaces != NULL &&
                           strcmp(now->version, change->replaces) == 0;

    return has_size(change, now) && change->id != NULL && strcmp(now->id, change->id) == 0 &&
           !is_former;
}

static bool equals_source(const struct gfsi_s3_change *change, const struct gfsi_s3_now *now)
{
    return has_size(change, now) && change->source_version != NULL &&
           change->source_version[0] == '"' && strcmp(now->version, change->source_version) == 0;
}

/* An answer to a HEAD has no body that shows whose 404 it is: a proxy's, or that for a missing bucket. */
static int confirm_gone(struct gfsi_s3 *s3, const char *key, const char *path, struct gfs_err *err)
{
    struct gfsi_s3_listed listed;
    int rc = gfsi_s3_find(s3, key, false, &listed, err);

    if (rc == 0 && listed.object) {
        return gfs_err_set(err, GFS_EUNAVAIL, "%s: the store still lists it", path);
    }
    return rc < 0 ? rc : 1;
}

/* Negative: the condition fails, or nothing is known. 1: the object is as the change leaves it. */
static int check(struct attempt *a, const struct gfsi_s3_now *seen, struct gfs_err *err)
{
    const struct gfsi_s3_change *change = a->change;
    struct gfsi_s3_now now;
    int rc = seen != NULL ? 0 : gfsi_s3_look(a->s3, change->request.key, &now, NULL, err);

    if (rc < 0) {
        return rc;
    }
    seen = seen != NULL ? seen : &now;
    if (change->action == GFSI_S3_DELETE && !seen->exists) {
        return confirm_gone(a->s3, a->change->request.key, a->change->path, err);
    }
    if (is_own(change, seen)) {
        memcpy(a->reply->version, seen->version, sizeof(seen->version));
        return 1;
    }
    /* An equal ETag is not taken as proof that the copy was made: not every ETag is a checksum. */
    if (change->replaces != NULL && equals_source(change, seen)) {
        a->replaces = change->source_version;
    }
    return gfsi_ufs_check_replaces(change->path, a->replaces, seen->exists ? seen->version : NULL,
                                   err);
}

/* A copy or a completion is what a delete relies on, so its result is checked with a HEAD. */
static int confirm(struct attempt *a, struct gfs_err *err)
{
    const struct gfsi_s3_change *change = a->change;
    struct gfsi_s3_now now;
    int rc = gfsi_s3_look(a->s3, change->request.key, &now, NULL, err);

    if (rc < 0) {
        return rc;
    }

    const bool is_confirmed = now.exists && strcasecmp(now.version, a->reply->version) == 0;

    if (is_confirmed && !has_size(change, &now)) {
        a->reply->wrong_size = true;
        memcpy(a->reply->version, now.version, sizeof(now.version));
        return gfs_err_set(err, GFS_EUNAVAIL,
                           "%s: the store has made an object of %" PRIu64
                           " bytes instead of %" PRIu64,
                           change->path, now.size, change->size);
    }
    if (!is_confirmed && !is_own(change, &now) && !equals_source(change, &now)) {
        return gfs_err_set(err, GFS_EUNAVAIL,
                           "%s: the store reports version %s, and then does not have that object",
                           change->path, a->reply->version);
    }
    memcpy(a->reply->version, now.version, sizeof(now.version));
    return 0;
}

/* ---- forms ---------------------------------------------------------------------------------- */

static bool must_be_new(const struct attempt *a)
{
    return a->replaces != NULL && a->replaces[0] == '\0';
}

/* A weak ETag never matches, and a version of date and size is none. */
static bool is_strong(const char *version)
{
    return version != NULL && version[0] == '"' && strlen(version) > 2;
}

static void choose_form(struct attempt *a)
{
    const struct gfsi_ufs_abilities *abilities = &a->s3->abilities;
    const enum gfsi_ufs_ability *only = a->change->only;

    a->ability =
        must_be_new(a) ? actions[a->change->action].if_absent : actions[a->change->action].if_match;

    enum gfs_ufs_ability_state state = gfsi_ufs_ability(abilities, a->ability);

    a->first = (struct form){
        .standard = (must_be_new(a) || is_strong(a->replaces)) && state != GFS_UFS_ABILITY_NO,
        .forbid = must_be_new(a) && state != GFS_UFS_ABILITY_YES &&
                  !gfsi_ufs_lacks(abilities, GFSI_CAN_FORBID_OVERWRITE),
        .quoted = !gfsi_ufs_lacks(abilities, GFSI_CAN_QUOTE_ETAGS),
    };
    if (only != NULL) {
        a->first.forbid = *only == GFSI_CAN_FORBID_OVERWRITE;
        a->first.standard = !a->first.forbid;
    }
    a->form = a->first;
}

static const char *etag_line(char *line, size_t size, const char *name, const char *etag,
                             bool quoted)
{
    int cut = quoted ? 0 : 1;

    snprintf(line, size, "%s: %.*s", name, (int)strlen(etag) - 2 * cut, etag + cut);
    return line;
}

static int send_form(struct attempt *a, struct gfs_err *err)
{
    const struct gfsi_s3_change *change = a->change;
    struct gfsi_s3_request request = change->request;
    const char *lines[GFSI_S3_CONDITIONS_MAX + 1] = {NULL};
    char target[GFS_UFS_VERSION_MAX + 32];
    char source[GFS_UFS_VERSION_MAX + 32];
    size_t n = 0;

    if (a->form.standard) {
        lines[n++] = must_be_new(a) ? "If-None-Match: *"
                                    : etag_line(target, sizeof(target), "If-Match", a->replaces,
                                                a->form.quoted);
    }
    if (a->form.forbid) {
        lines[n++] = "x-cos-forbid-overwrite: true";
        lines[n++] = "x-oss-forbid-overwrite: true";
    }
    if (change->action == GFSI_S3_COPY && is_strong(change->source_version) &&
        !change->any_source) {
        lines[n++] = etag_line(source, sizeof(source), "x-amz-copy-source-if-match",
                               change->source_version, a->form.quoted);
    }
    request.conditions = lines;
    return gfsi_s3_tell(a->s3, &request, actions[change->action].proof, NULL, a->reply, err);
}

/* A condition that this store has taken before is never left out. */
static bool may_drop_standard(const struct attempt *a)
{
    enum gfs_ufs_ability_state state = gfsi_ufs_ability(&a->s3->abilities, a->ability);

    return a->form.standard && (state == GFS_UFS_ABILITY_UNKNOWN || state == GFS_UFS_ABILITY_NO);
}

/* The store says that the condition fails, and a HEAD says that it holds. Ceph compares the ETag with its
 * quotes; some stores apply a copy's condition to the source. */
static bool next_after_mismatch(struct attempt *a)
{
    bool copies = a->change->action == GFSI_S3_COPY;
    bool has_etag = (a->form.standard && !must_be_new(a)) || copies;

    if (has_etag && !a->requoted) {
        a->requoted = true;
        a->form.quoted = !a->form.quoted;
        return true;
    }
    if (has_etag && may_drop_standard(a)) {
        a->form.quoted = a->first.quoted;
        a->form.standard = false;
        return true;
    }
    return false;
}

/* To versitygw an object exists while its latest version is a delete marker. The condition is left out
 * of this one request, after a second refusal and only if a listing lacks the key too. */
static bool next_after_phantom(struct attempt *a)
{
    struct gfsi_s3_listed listed;

    if (!must_be_new(a) || !a->form.standard) {
        return false;
    }
    a->form.quoted = a->first.quoted;
    if (++a->phantoms == 1 &&
        !gfsi_ufs_lacks(&a->s3->abilities, GFSI_CAN_CREATE_OVER_DELETE_MARKERS)) {
        return true;
    }
    if (gfsi_s3_find(a->s3, a->change->request.key, false, &listed, NULL) < 0 || listed.object) {
        return false;
    }
    a->form.standard = false;
    return true;
}

/* Leaves out the standard header, then the others instead, then both. A refusal that does not say "not
 * implemented" has to come twice first. */
static bool next_after_refusal(struct attempt *a)
{
    if (!a->form.forbid && !may_drop_standard(a)) {
        return false;
    }
    if (!a->doubted && strcmp(a->reply->refusal.code, "NotImplemented") != 0) {
        a->doubted = true;
    } else if (may_drop_standard(a)) {
        a->form.standard = false;
    } else {
        a->form.standard = a->first.standard;
        a->form.forbid = false;
    }
    return true;
}

static void learn_form(const struct attempt *a)
{
    struct gfsi_ufs_abilities *abilities = &a->s3->abilities;

    if (a->phantoms > 0 && !a->form.standard) {
        gfsi_ufs_learn(abilities, GFSI_CAN_CREATE_OVER_DELETE_MARKERS, GFS_UFS_ABILITY_NO);
    } else if (a->first.standard) {
        gfsi_ufs_learn(abilities, a->ability,
                       a->form.standard ? GFS_UFS_ABILITY_ACCEPTED : GFS_UFS_ABILITY_NO);
    }
    if (a->first.forbid) {
        gfsi_ufs_learn(abilities, GFSI_CAN_FORBID_OVERWRITE,
                       a->form.forbid ? GFS_UFS_ABILITY_ACCEPTED : GFS_UFS_ABILITY_NO);
    }
    if (a->form.quoted != a->first.quoted) {
        gfsi_ufs_learn(abilities, GFSI_CAN_QUOTE_ETAGS,
                       a->form.quoted ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
    } else if (a->form.quoted && a->form.standard && !must_be_new(a)) {
        gfsi_ufs_learn(abilities, GFSI_CAN_QUOTE_ETAGS, GFS_UFS_ABILITY_ACCEPTED);
    }
}

/* ---- the change ----------------------------------------------------------------------------- */

/* A failure that the object does not explain. Callers take GFS_ECHANGED and GFS_EEXIST for a conflict
 * and GFS_ENOENT for a missing upload or source; a copy's caller looks at the source itself. */
static int unexplained(const struct attempt *a, int rc, struct gfs_err *err)
{
    enum gfsi_s3_action action = a->change->action;
    bool misleads = rc == GFS_EEXIST || (rc == GFS_ECHANGED && action != GFSI_S3_COPY) ||
                    (rc == GFS_ENOENT && (action == GFSI_S3_PUT || action == GFSI_S3_DELETE));

    return misleads ? gfs_err_wrap(err, GFS_EUNAVAIL, "refused, though the object is as expected")
                    : rc;
}

/* 1: try again, in the form that is set now. Else the result of the change. */
static int after_failure(struct attempt *a, int rc, struct gfs_err *err)
{
    const struct gfsi_s3_refusal *refusal = &a->reply->refusal;
    const char *replaces = a->replaces;
    bool mismatch = rc == GFS_ECHANGED || refusal->status == 304;
    bool unknown = gfsi_s3_may_be_unknown(refusal);
    struct gfs_err why = GFS_ERR_INIT;

    if (!mismatch && !unknown && !a->reply->unproven && rc != GFS_EEXIST && rc != GFS_ENOENT &&
        rc != GFS_EABORTED) {
        return rc;
    }

    int now = check(a, NULL, &why);

    if (now > 0) {
        return 0;
    }
    if (now < 0) {
        return gfs_err_set(err, now, "%s", gfs_err_text(&why, now));
    }
    if (a->replaces != replaces && rc != GFS_EABORTED) {
        choose_form(a);
        return 1;
    }
    return (mismatch && (next_after_mismatch(a) || next_after_phantom(a))) ||
                   (unknown && next_after_refusal(a))
               ? 1
               : unexplained(a, rc, err);
}

/* Repeats a copy in the form that has just succeeded. It follows a HEAD of the target, as does every copy at a store that
 * ignores the condition. Such a store makes the copy anew. */
static int probe_copy(struct attempt *a, struct gfs_err *err)
{
    struct gfsi_s3_reply again;
    struct attempt repeat = *a;

    repeat.reply = &again;

    const int rc = send_form(&repeat, NULL);

    if (rc == GFS_ECHANGED && again.refusal.status == 412) {
        a->reply->repeat_refused = true;
        return 0;
    }
    if (rc == 0) {
        memcpy(a->reply->version, again.version, sizeof(again.version));
    }
    return confirm(a, err);
}

/* After the store has reported a success. */
static int finish(struct attempt *a, struct gfs_err *err)
{
    const struct gfsi_s3_change *change = a->change;
    const bool probes = change->probes && must_be_new(a) && a->form.standard;

    if (actions[change->action].proof != GFSI_S3_PROOF_RESULT ||
        (change->caller_confirms && !probes &&
         strcmp(a->reply->version, change->source_version) == 0)) {
        return 0;
    }

    const int rc = confirm(a, err);

    return rc == 0 && probes ? probe_copy(a, err) : rc;
}

int gfsi_s3_check(struct gfsi_s3 *s3, const struct gfsi_s3_change *change,
                  struct gfsi_s3_reply *reply, struct gfs_err *err)
{
    struct attempt a = {.s3 = s3, .change = change, .reply = reply, .replaces = change->replaces};

    return change->replaces != NULL ? check(&a, NULL, err) : 0;
}

int gfsi_s3_change(struct gfsi_s3 *s3, struct gfsi_s3_change *change, struct gfsi_s3_reply *reply,
                   struct gfs_err *err)
{
    struct attempt a = {.s3 = s3, .change = change, .reply = reply, .replaces = change->replaces};
    const struct gfsi_s3_now *seen = GFS_TAKE_PTR(change->seen);
    const bool checks = change->replaces != NULL && change->only == NULL && !change->checked;

    change->checked = false;
    *reply = (struct gfsi_s3_reply){.unproven = false};

    int rc = checks ? check(&a, seen, err) : 0;

    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    choose_form(&a);
    if (change->only != NULL) {
        return send_form(&a, err);
    }
    for (int i = 0; i < FORMS_MAX; i++) {
        rc = send_form(&a, err);
        if (rc == 0) {
            learn_form(&a);
            return finish(&a, err);
        }
        rc = after_failure(&a, rc, err);
        if (rc <= 0) {
            return rc;
        }
    }
    return gfs_err_wrap(err, GFS_EUNAVAIL, "refused in every form");
}

void gfsi_s3_probe_put(struct gfsi_s3 *s3, const struct gfsi_s3_change *change,
                       struct gfsi_s3_reply *reply)
{
    struct gfsi_s3_reply again;
    struct attempt a = {.s3 = s3, .change = change, .reply = &again, .replaces = change->replaces};

    choose_form(&a);

    const int rc = send_form(&a, NULL);

    if (rc == GFS_ECHANGED && again.refusal.status == 412) {
        gfsi_ufs_learn(&s3->abilities, a.ability, GFS_UFS_ABILITY_YES);
    } else if (rc == 0 || check(&a, NULL, NULL) == 1) {
        /* With some encryptions the same bytes get another ETag. */
        memcpy(reply->version, again.version, sizeof(again.version));
    }
}

int gfsi_s3_confirm_gone(void *mount, const char *path, struct gfs_err *err)
{
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(mount, path, "", &key, err);

    rc = rc < 0 ? rc : confirm_gone(mount, gfs_buf_str(&key), path, err);
    return rc < 0 ? rc : 0;
}

int gfsi_s3_remove(void *mount, const char *path, const char *version, struct gfs_err *err)
{
    struct gfsi_s3 *s3 = mount;
    struct gfsi_s3_reply reply;
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(s3, path, "", &key, err);
    struct gfsi_s3_change change = {
        .action = GFSI_S3_DELETE,
        .request = {.method = GFSI_HTTP_DELETE,
                    .key = gfs_buf_str(&key),
                    .timeout_ns = s3->limits.metadata_timeout_ns},
        .path = path,
        .replaces = version,
    };

    return rc < 0 ? rc : gfsi_s3_change(s3, &change, &reply, err);
}
