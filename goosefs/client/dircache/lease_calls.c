/* Calls of a client that has leases: answered from what is known, or sent to the masters, whose answers add to it. */
#include "dircache/lease_priv.h"

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/assert.h>

#include "dircache/delegation_priv.h"

#define RECHECK_NS GFS_NS_PER_S /* the leader waits half as long for the origin */

/* ---- what the masters' answers add ---------------------------------------------------------- */

static void learn_info(struct gfsi_lease *lease, const Goosefs__V1__FileInfo *info, uint64_t index)
{
    const int64_t now = gfs_clock_mono();

    if (info->directory) {
        gfsi_lease_want(lease, info->id, now);
        gfsi_names_learn_dir(lease->names, info, index);
    } else if (info->parent_id != 0 && info->name[0] != '\0') {
        gfsi_lease_want(lease, info->parent_id, now);
        gfsi_names_learn(lease->names, info->parent_id, info->name, info, index);
    }
}

/* Part of the directory, or all of it, may be worth a listing now. */
static void may_list(struct gfsi_lease *lease, uint64_t dir)
{
    const char *after;

    if (lease->to_list == 0 && gfsi_names_wants_list(lease->names, dir, &after)) {
        lease->to_list = dir;
        pthread_cond_signal(&lease->changed);
    }
}

static void learn_lookup(struct gfsi_lease *lease, const Goosefs__V1__LookupRequest *q,
                         const Goosefs__V1__LookupResponse *r)
{
    gfsi_lease_want(lease, q->parent_id, gfs_clock_mono());
    if (gfsi_delegation_has(lease->delegation, q->parent_id)) {
        gfsi_names_evict(lease->names, q->parent_id); /* a change of the name needs this answer */
    }
    gfsi_names_learn(lease->names, q->parent_id, q->name, r->info, r->index);
    if (r->info != NULL && r->info->directory) {
        learn_info(lease, r->info, r->index);
    }
    may_list(lease, q->parent_id);
}

static void learn_status(struct gfsi_lease *lease, const Goosefs__V1__GetStatusRequest *q,
                         const Goosefs__V1__GetStatusResponse *r)
{
    if (r->info == NULL) {
        return;
    }
    if (q->target != NULL && !r->info->directory) {
        gfsi_names_asked_ticket(lease->names, r->info->parent_id, q->target->id);
    }
    learn_info(lease, r->info, r->index);
    may_list(lease, r->info->parent_id);
}

static void learn_list(struct gfsi_lease *lease, const Goosefs__V1__ListStatusRequest *q,
                       const Goosefs__V1__ListStatusResponse *r)
{
    if (q->target != NULL && q->target->id != 0 && !q->recursive) {
        gfsi_lease_want(lease, q->target->id, gfs_clock_mono());
        gfsi_names_learn_page(lease->names, q->target->id, q->after, r);
        if (r->directory != NULL) {
            gfsi_names_learn_dir(lease->names, r->directory, r->index);
        }
    }
}

static void learn(struct gfsi_lease *lease, enum gfs_client_method method,
                  const ProtobufCMessage *request, const ProtobufCMessage *response, uint64_t stamp)
{
    const void *q = request;
    const void *r = response;

    pthread_mutex_lock(&lease->mutex);
    gfsi_names_answer_is_of(lease->names, stamp);
    if (method == GFS_CLIENT_METHOD_lookup) {
        learn_lookup(lease, q, r);
    } else if (method == GFS_CLIENT_METHOD_list_status) {
        learn_list(lease, q, r);
    } else {
        learn_status(lease, q, r);
    }
    gfsi_names_answer_is_of(lease->names, UINT64_MAX);
    gfsi_names_trim(lease->names, gfs_clock_mono());
    const bool lost = lease->n_lost > 0;
    pthread_mutex_unlock(&lease->mutex);
    if (lost) {
        gfsi_lease_flush(lease);
    }
}

/* ---- asking the masters --------------------------------------------------------------------- */

/* With the session, if the request has a place for it: the masters do not recall this client's delegation then. */
static int ask_masters(struct gfsi_lease *lease, enum gfs_client_method method,
                       const ProtobufCMessage *request, ProtobufCMessage **out, bool *out_may_apply,
                       int64_t deadline, struct gfs_err *err)
{
    const ProtobufCMessageDescriptor *type = request->descriptor;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(type, "session");
    union {
        ProtobufCMessage base;
        char bytes[256];
    } copy;

    if (field != NULL) {
        GFS_ASSERT_LE(type->sizeof_message, sizeof(copy));
        memcpy(&copy, request, type->sizeof_message);
        pthread_mutex_lock(&lease->mutex);
        memcpy(copy.bytes + field->offset, &lease->session, sizeof(lease->session));
        pthread_mutex_unlock(&lease->mutex);
        request = &copy.base;
    }

    return gfsi_client_ask_to_change(lease->client, method, request, out, out_may_apply, deadline,
                                     err);
}

/* With the lock. Whether the answer may depend on changes that the masters have not got. */
static bool needs_log(struct gfsi_lease *lease, enum gfs_client_method method, const void *request)
{
    const Goosefs__V1__LookupRequest *lookup = request;
    const Goosefs__V1__ListStatusRequest *list = request;
    const Goosefs__V1__GetStatusRequest *status = request;
    const struct gfsi_delegation *d = lease->delegation;

    switch (method) {
    case GFS_CLIENT_METHOD_lookup:
        return gfsi_delegation_may_change_name(d, lookup->parent_id, lookup->name);
    case GFS_CLIENT_METHOD_list_status:
        return list->target == NULL || list->target->id == 0 || list->recursive ||
               gfsi_delegation_may_have(d, list->target->id);
    case GFS_CLIENT_METHOD_get_status:
        return status->target == NULL || status->target->id == 0 || !status->target->inode ||
               gfsi_delegation_may_change(d, status->target->id);
    default: return true;
    }
}

/* The same afterwards: it may have the attributes of a directory of delegation `id`. */
static bool shows_delegated(struct gfsi_lease *lease, uint64_t id, enum gfs_client_method method,
                            const void *response)
{
    const Goosefs__V1__LookupResponse *found = response;
    const Goosefs__V1__ListStatusResponse *page = response;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);

    if (lease->delegation->grant.id != id) {
        return true; /* it has ended, and its directories are not known any more */
    }
    if (method == GFS_CLIENT_METHOD_lookup) {
        return found->info != NULL && gfsi_delegation_has(lease->delegation, found->info->id);
    }

    for (size_t i = 0; method == GFS_CLIENT_METHOD_list_status && i < page->n_entries; i++) {
        if (page->entries[i]->directory &&
            gfsi_delegation_has(lease->delegation, page->entries[i]->id)) {
            return true;
        }
    }

    return false;
}

static int ask_and_learn(struct gfsi_lease *lease, enum gfs_client_method method,
                         const ProtobufCMessage *request, ProtobufCMessage **out, int64_t deadline,
                         struct gfs_err *err)
{
    pthread_mutex_lock(&lease->mutex);
    const uint64_t stamp = gfsi_names_stamp(lease->names);
    const uint64_t id = lease->delegation->grant.id;
    const bool pending = gfsi_delegation_is_pending(lease->delegation);
    const bool flushes = pending && needs_log(lease, method, request);
    pthread_mutex_unlock(&lease->mutex);

    int rc = flushes ? gfsi_delegation_flush(lease->delegation, deadline, err) : 0;
    rc = rc != 0 ? rc : ask_masters(lease, method, request, out, NULL, deadline, err);
    if (rc == 0 && pending && !flushes && shows_delegated(lease, id, method, *out)) {
        protobuf_c_message_free_unpacked(*out, NULL);
        *out = NULL;
        rc = gfsi_delegation_flush(lease->delegation, deadline, err);
        rc = rc != 0 ? rc : ask_masters(lease, method, request, out, NULL, deadline, err);
    }
    if (rc == 0) {
        learn(lease, method, request, *out, stamp);
    }

    return rc;
}

/* With the lock. The holder of a delegation misses each name that it creates, and must not wait for those. */
static bool begin_recheck(struct gfsi_lease *lease, const Goosefs__V1__LookupRequest *q)
{
    return (q->again || !gfsi_delegation_may_have(lease->delegation, q->parent_id)) &&
           gfsi_recheck_begin(&lease->recheck, gfs_clock_mono(), q->parent_id, q->again);
}

/* `is_absent`: the lease says so. That answer stands unless the masters find the name in time, or say that its origin has not
 * confirmed the absence. */
static int ask_for_name(struct gfsi_lease *lease, Goosefs__V1__LookupRequest q, bool is_absent,
                        ProtobufCMessage **out, int64_t deadline, struct gfs_err *err)
{
    const int64_t now = gfs_clock_mono();

    q.may_be_absent = true; /* only an answer says of when it is */
    q.read_only = !lease->opts.by_inode;
    pthread_mutex_lock(&lease->mutex);
    is_absent = is_absent && (now >= lease->recheck.away_until ||
                              gfsi_delegation_may_have(lease->delegation, q.parent_id));
    q.again = gfsi_recheck_take_again(&lease->recheck, now, q.parent_id, q.name);
    const bool rechecks = is_absent && begin_recheck(lease, &q);
    pthread_mutex_unlock(&lease->mutex);

    int rc = is_absent ? GFS_ENOENT : 0;

    if (rechecks) {
        rc = ask_and_learn(lease, GFS_CLIENT_METHOD_lookup, &q.base, out, now + RECHECK_NS, err);
        rc = rc == 0 || rc == GFS_EIO || rc == GFS_EABORTED ? rc : GFS_ENOENT;
    }
    if (!is_absent || rc == GFS_EABORTED) {
        rc = ask_and_learn(lease, GFS_CLIENT_METHOD_lookup, &q.base, out, deadline, err);
    }
    if (rc == 0 && ((const Goosefs__V1__LookupResponse *)(const void *)*out)->info == NULL) {
        protobuf_c_message_free_unpacked(*out, NULL);
        *out = NULL;
        rc = GFS_ENOENT;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
    if (rechecks) {
        gfsi_recheck_end(&lease->recheck, q.parent_id);
    }
    if (rc == GFS_EIO) {
        gfsi_recheck_origin_failed(&lease->recheck, gfs_clock_mono());
    }
    if (rc != GFS_ENOENT) {
        return rc;
    }
    gfsi_recheck_missed(&lease->recheck, now, q.parent_id, q.name);
    return gfs_err_set(err, GFS_ENOENT, "there is no such name");
}

static int read_call(struct gfsi_lease *lease, enum gfs_client_method method,
                     const ProtobufCMessage *request, ProtobufCMessage **out, int64_t deadline,
                     struct gfs_err *err)
{
    const void *q = request;
    const bool lookup = method == GFS_CLIENT_METHOD_lookup;
    const int rc = gfsi_lease_answer(lease, method, q, out);

    if (rc == 0) {
        return 0;
    }

    return lookup ? ask_for_name(lease, *(const Goosefs__V1__LookupRequest *)q, rc == GFS_ENOENT,
                                 out, deadline, err)
                  : ask_and_learn(lease, method, request, out, deadline, err);
}

/* ---- own changes ---------------------------------------------------------------------------- */

/* With the lock. False: the call changes nothing that is kept here. */
static bool begin(struct gfsi_lease *lease, enum gfs_client_method method, const void *request,
                  struct gfsi_names_change *change)
{
    const Goosefs__V1__CreateRequest *create = request;
    const Goosefs__V1__RemoveRequest *remove = request;
    const Goosefs__V1__RenameRequest *rename = request;
    const Goosefs__V1__LinkRequest *link = request;
    struct gfsi_names *names = lease->names;

    switch (method) {
    case GFS_CLIENT_METHOD_create:
        gfsi_names_touch(names, change, create->parent_id, create->name);
        return true;
    case GFS_CLIENT_METHOD_remove:
        gfsi_names_touch(names, change, remove->parent_id, remove->name);
        return true;
    case GFS_CLIENT_METHOD_rename:
        gfsi_names_touch(names, change, rename->parent_id, rename->name);
        gfsi_names_touch(names, change, rename->to_parent_id, rename->to_name);
        if (rename->keep_as[0] != '\0') {
            gfsi_names_touch(names, change, rename->to_parent_id, rename->keep_as);
        }
        return true;
    case GFS_CLIENT_METHOD_link:
        gfsi_names_touch(names, change, link->to_parent_id, link->to_name);
        gfsi_names_touch_node(names, change, link->id);
        return true;
    case GFS_CLIENT_METHOD_open_write:
        gfsi_names_touch_node(names, change, ((const Goosefs__V1__OpenWriteRequest *)request)->id);
        return true;
    case GFS_CLIENT_METHOD_write_progress:
        gfsi_names_touch_node(names, change,
                              ((const Goosefs__V1__WriteProgressRequest *)request)->id);
        return true;
    case GFS_CLIENT_METHOD_set_attributes:
        gfsi_names_touch_node(names, change,
                              ((const Goosefs__V1__SetAttributesRequest *)request)->id);
        return true;
    case GFS_CLIENT_METHOD_set_xattr:
        gfsi_names_touch_node(names, change, ((const Goosefs__V1__SetXattrRequest *)request)->id);
        return true;
    default: return false;
    }
}

/* What an answer says: the object that was changed, its directory, and of when that is. */
struct said {
    const Goosefs__V1__FileInfo *info, *parent, *to_parent;
    uint64_t index;
    bool writes; /* the client has a grant to write the file */
};

static struct said said_by(enum gfs_client_method method, const void *response)
{
#define SAID(type, ...)                                                                            \
    {                                                                                              \
        const Goosefs__V1__##type##Response *r = response;                                         \
        return (struct said){.index = r->index, __VA_ARGS__};                                      \
    }
    switch (method) {
    case GFS_CLIENT_METHOD_create:
        SAID(Create, .info = r->info, .parent = r->parent, .writes = r->write != NULL)
    case GFS_CLIENT_METHOD_remove: SAID(Remove, .parent = r->parent)
    case GFS_CLIENT_METHOD_rename:
        SAID(Rename, .info = r->info, .parent = r->parent, .to_parent = r->to_parent)
    case GFS_CLIENT_METHOD_link: SAID(Link, .info = r->info, .parent = r->parent)
    case GFS_CLIENT_METHOD_open_write: SAID(OpenWrite, .info = r->info, .writes = r->write != NULL)
    case GFS_CLIENT_METHOD_write_progress:
        SAID(WriteProgress, .info = r->info, .writes = r->write != NULL)
    case GFS_CLIENT_METHOD_set_attributes: SAID(SetAttributes, .info = r->info)
    case GFS_CLIENT_METHOD_set_xattr: SAID(SetXattr, .info = r->info)
    default: return (struct said){.index = 0};
    }
#undef SAID
}

/* With the lock. */
static void take_result(struct gfsi_lease *lease, enum gfs_client_method method,
                        const void *request, struct gfsi_names_change *change,
                        const struct said *said)
{
    const Goosefs__V1__CreateRequest *create = request;
    const Goosefs__V1__RemoveRequest *remove = request;
    const Goosefs__V1__RenameRequest *rename = request;
    struct gfsi_names *names = lease->names;
    const Goosefs__V1__FileInfo *info = said->info;
    const Goosefs__V1__FileInfo *const changed[] = {info, said->parent, said->to_parent};

    for (size_t i = 0; i < sizeof(changed) / sizeof(changed[0]); i++) {
        if (changed[i] != NULL) {
            lease->changed_at[changed[i]->id % GFSI_LEASE_CHANGED] = gfs_clock_mono();
        }
    }
    if (said->parent != NULL) {
        gfsi_names_learn_dir(names, said->parent, said->index);
    }
    if (said->to_parent != NULL) {
        gfsi_names_learn_dir(names, said->to_parent, said->index);
    }
    if (method == GFS_CLIENT_METHOD_create && create->unnamed) {
        gfsi_names_result(names, change, create->parent_id, create->name, NULL, said->index);
    } else if (method == GFS_CLIENT_METHOD_remove) {
        gfsi_names_result(names, change, remove->parent_id, remove->name, NULL, said->index);
    } else if (method == GFS_CLIENT_METHOD_rename && !rename->exchange) {
        gfsi_names_result(names, change, rename->parent_id, rename->name, NULL, said->index);
    } else if (method == GFS_CLIENT_METHOD_rename) {
        gfsi_names_recall(names, 0, gfs_clock_mono()); /* the answer tells of one of the two only */
    }
    if (info != NULL && info->directory) {
        gfsi_names_learn_dir(names, info, said->index);
    }
    /* The delegation has the paths of its directories. The answer to an exchange tells of one of the two only. */
    if (method == GFS_CLIENT_METHOD_rename &&
        (rename->exchange || info == NULL || info->directory)) {
        gfsi_delegation_note_move(lease->delegation, rename->parent_id, rename->name);
        gfsi_delegation_note_move(lease->delegation, rename->to_parent_id, rename->to_name);
    }
    if (info != NULL && info->parent_id != 0 && info->name[0] != '\0') {
        gfsi_names_result(names, change, info->parent_id, info->name, info, said->index);
    }
}

/* Whether the change may have been made, or may still be. */
static bool is_open(int rc)
{
    return rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT || rc == GFS_ECANCELLED || rc == GFS_EUNKNOWN ||
           rc == GFS_ENOTLEADER || rc == GFS_EABORTED || rc == GFS_EPROTO || rc == GFS_ENOMEM ||
           rc == GFS_EIO;
}

/* The version of a file that this client writes, if the names cache knows; else 0. */
static uint64_t own_version(struct gfsi_lease *lease, uint64_t id)
{
    struct gfs_buf buf gfs_auto_buf;
    uint64_t index;

    gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
    Goosefs__V1__FileInfo *info =
        gfsi_names_find(lease->names, gfs_clock_mono(), id, &buf, &index) == 1
            ? goosefs__v1__file_info__unpack(NULL, buf.len, (const uint8_t *)buf.data)
            : NULL;
    const uint64_t version = info != NULL && info->open ? info->node : 0;

    goosefs__v1__file_info__free_unpacked(info, NULL);
    return version;
}

/* `own`: this version stays in the names cache although it is open, so that its close can be delegated. */
static void end(struct gfsi_lease *lease, enum gfs_client_method method, const void *request,
                struct gfsi_names_change *change, uint64_t own, int rc,
                const ProtobufCMessage *response)
{
    const struct said said = rc == 0 ? said_by(method, response) : (struct said){.index = 0};
    /* Masters do not tell a client of its own changes. So one that is made later must be that of another session.
     * Those that give SetXattr no index let nothing be cached about extended attributes. */
    const bool lost =
        is_open(rc) || (rc == 0 && said.index == 0 && method != GFS_CLIENT_METHOD_set_xattr);

    pthread_mutex_lock(&lease->mutex);
    gfsi_names_changed(lease->names, change, said.index);
    if (lost) {
        lease->restart = lease->session != 0;
        gfsi_names_recall(lease->names, 0, gfs_clock_mono());
        pthread_cond_signal(&lease->changed);
    } else if (rc == 0) {
        change->writes =
            (said.writes || (said.info != NULL && own != 0 && said.info->node == own)) &&
            lease->opts.delegates;
        /* A directory that the answer describes may have been changed under the delegation meanwhile. */
        gfsi_names_answer_is_of(lease->names, change->touched[0].stamp);
        take_result(lease, method, request, change, &said);
        gfsi_names_answer_is_of(lease->names, UINT64_MAX);
        gfsi_names_trim(lease->names, gfs_clock_mono());
    }
    const bool flush = lease->n_lost > 0;
    pthread_mutex_unlock(&lease->mutex);
    if (flush || lost) {
        gfsi_lease_flush(lease);
    }
}

int gfsi_lease_call(struct gfsi_lease *lease, enum gfs_client_method method,
                    const ProtobufCMessage *request, ProtobufCMessage **out, int64_t deadline,
                    struct gfs_err *err)
{
    struct gfsi_names_change change = {.n = 0};

    __atomic_store_n(&lease->used, gfs_clock_mono(), __ATOMIC_RELAXED);
    if (method == GFS_CLIENT_METHOD_lookup || method == GFS_CLIENT_METHOD_get_status ||
        method == GFS_CLIENT_METHOD_list_status) {
        return read_call(lease, method, request, out, deadline, err);
    }
    /* These depend on no change, so they do not wait for a flush, which a full journal refuses. */
    if (method == GFS_CLIENT_METHOD_list_workers || method == GFS_CLIENT_METHOD_get_master_info ||
        method == GFS_CLIENT_METHOD_keep_locks) {
        return gfsi_client_ask_masters(lease->client, method, request, out, deadline, err);
    }

    int rc = method == GFS_CLIENT_METHOD_write_progress
                 ? GFSI_NOT_DELEGATED /* the writer knows which reports may be */
                 : gfsi_delegation_change(lease->delegation, method, request, out, deadline, err);
    if (rc != GFSI_NOT_DELEGATED) {
        return rc;
    }

    const Goosefs__V1__SetXattrRequest *set = (const void *)request;
    const uint64_t own = method == GFS_CLIENT_METHOD_set_xattr ? own_version(lease, set->id) : 0;

    /* Once the change has begun, nothing that it touches is changed under the delegation. */
    pthread_mutex_lock(&lease->mutex);
    const bool changes = begin(lease, method, request, &change);
    pthread_mutex_unlock(&lease->mutex);

    deadline = gfsi_client_deadline(lease->client, deadline);
    rc = gfsi_delegation_flush(lease->delegation, deadline, err);
    bool may_apply = false;
    rc = rc != 0 ? rc : ask_masters(lease, method, request, out, &may_apply, deadline, err);
    if (changes) {
        /* A full journal or queue says nothing of an earlier try, also of a predecessor's. */
        const bool is_pending =
            (rc == GFS_EBUSY || rc == GFS_ENOSPC) &&
            (may_apply || (lease->opts.is_repeated != NULL && lease->opts.is_repeated()));
        const int outcome = is_pending ? GFS_EUNKNOWN : rc;

        end(lease, method, request, &change, own, outcome, rc == 0 ? *out : NULL);
    }

    return rc;
}

int gfs_client_flush(struct gfs_client *client, int64_t deadline, struct gfs_err *err)
{
    struct gfsi_lease *lease = client->lease;
    const int rc = lease != NULL ? gfsi_delegation_sync(lease->delegation, deadline, err) : 0;

    if (lease == NULL || rc != 0) {
        return rc;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
    const bool lost = lease->delegation->lost;

    lease->delegation->lost = false;
    return lost ? gfs_err_set(err, GFS_EIO, "changes under a delegation are lost") : 0;
}
