/* Calls of a client that has leases: answered from what is known, or sent to the masters, whose answers add to it. */
#include "lease_priv.h"

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define PAGE       1000 /* of a listing without a limit */
#define ANSWER_MAX (UINT64_C(64) << 20)
#define NOT_KNOWN  1

/* ---- answers from memory: 0, GFS_ENOENT or NOT_KNOWN ---------------------------------------- */

static int answer_lookup(struct gfsi_lease *lease, const Goosefs__V1__LookupRequest *q,
                         ProtobufCMessage **out)
{
    struct gfs_buf buf gfs_auto_buf;
    uint64_t index;

    gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
    pthread_mutex_lock(&lease->mutex);
    const int rc =
        gfsi_names_lookup(lease->names, gfs_clock_mono(), q->parent_id, q->name, &buf, &index);
    pthread_mutex_unlock(&lease->mutex);
    if (rc != 1) {
        return rc == GFS_ENOENT ? rc : NOT_KNOWN;
    }
    Goosefs__V1__LookupResponse *r = malloc(sizeof(*r));
    if (r != NULL) {
        goosefs__v1__lookup_response__init(r);
        r->info = goosefs__v1__file_info__unpack(NULL, buf.len, (const uint8_t *)buf.data);
        r->index = index;
        *out = &r->base;
    }
    return r != NULL ? 0 : NOT_KNOWN;
}

static int answer_status(struct gfsi_lease *lease, const Goosefs__V1__GetStatusRequest *q,
                         ProtobufCMessage **out)
{
    struct gfs_buf buf gfs_auto_buf;
    uint64_t index;

    gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
    if (q->target == NULL || q->target->id == 0 || q->has_sync_interval || q->origin_error ||
        q->fresh || (q->target->inode != 0) != lease->opts.by_inode) {
        return NOT_KNOWN;
    }
    pthread_mutex_lock(&lease->mutex);
    const int rc = gfsi_names_find(lease->names, gfs_clock_mono(), q->target->id, &buf, &index);
    pthread_mutex_unlock(&lease->mutex);
    Goosefs__V1__GetStatusResponse *r = rc == 1 ? malloc(sizeof(*r)) : NULL;
    if (r != NULL) {
        goosefs__v1__get_status_response__init(r);
        r->info = goosefs__v1__file_info__unpack(NULL, buf.len, (const uint8_t *)buf.data);
        r->index = index;
        *out = &r->base;
    }
    return r != NULL ? 0 : NOT_KNOWN;
}

static bool unpack_page(const struct gfs_buf *buf, size_t max, Goosefs__V1__ListStatusResponse *r)
{
    struct gfsi_names_record record;

    r->entries = malloc(max * sizeof(*r->entries));
    for (size_t at = 0; r->entries != NULL && at < buf->len; at += record.length) {
        memcpy(&record, buf->data + at, sizeof(record));
        at += sizeof(record);
        Goosefs__V1__FileInfo *info =
            goosefs__v1__file_info__unpack(NULL, record.length, (const uint8_t *)buf->data + at);
        if (info == NULL) {
            return false;
        }
        info->node = record.partial ? 0 : info->node; /* the name has to be looked up */
        r->entries[r->n_entries++] = info;
    }
    return r->entries != NULL;
}

static int answer_list(struct gfsi_lease *lease, const Goosefs__V1__ListStatusRequest *q,
                       ProtobufCMessage **out)
{
    struct gfs_buf buf gfs_auto_buf;
    const size_t max = q->limit != 0 ? q->limit : PAGE;
    uint64_t index;
    bool more;

    gfs_buf_init(&buf, ANSWER_MAX);
    if (q->target == NULL || q->target->id == 0 || q->has_sync_interval || q->recursive ||
        q->tickets) {
        return NOT_KNOWN;
    }
    pthread_mutex_lock(&lease->mutex);
    const int rc = gfsi_names_list(lease->names, gfs_clock_mono(), q->target->id, q->after, max,
                                   &buf, &index, &more);
    pthread_mutex_unlock(&lease->mutex);
    Goosefs__V1__ListStatusResponse *r = rc == 1 ? malloc(sizeof(*r)) : NULL;
    if (r == NULL) {
        return NOT_KNOWN;
    }
    goosefs__v1__list_status_response__init(r);
    r->index = index;
    r->more = more;
    if (!unpack_page(&buf, max, r)) {
        goosefs__v1__list_status_response__free_unpacked(r, NULL);
        return NOT_KNOWN;
    }
    *out = &r->base;
    return 0;
}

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
                  const ProtobufCMessage *request, const ProtobufCMessage *response)
{
    const void *q = request;
    const void *r = response;

    pthread_mutex_lock(&lease->mutex);
    if (method == GFS_CLIENT_METHOD_lookup) {
        learn_lookup(lease, q, r);
    } else if (method == GFS_CLIENT_METHOD_list_status) {
        learn_list(lease, q, r);
    } else {
        learn_status(lease, q, r);
    }
    gfsi_names_trim(lease->names, gfs_clock_mono());
    const bool lost = lease->n_lost > 0;
    pthread_mutex_unlock(&lease->mutex);
    if (lost) {
        gfsi_lease_flush(lease);
    }
}

static int read_call(struct gfsi_lease *lease, enum gfs_client_method method,
                     const ProtobufCMessage *request, ProtobufCMessage **out, int64_t deadline,
                     struct gfs_err *err)
{
    const void *q = request;
    const bool lookup = method == GFS_CLIENT_METHOD_lookup;
    Goosefs__V1__LookupRequest absent;
    int rc = lookup                                    ? answer_lookup(lease, q, out)
             : method == GFS_CLIENT_METHOD_list_status ? answer_list(lease, q, out)
                                                       : answer_status(lease, q, out);

    if (rc == GFS_ENOENT) {
        return gfs_err_set(err, rc, "there is no such name");
    }
    if (rc != NOT_KNOWN) {
        return rc;
    }
    if (lookup) { /* only an answer says of when it is */
        absent = *(const Goosefs__V1__LookupRequest *)q;
        absent.may_be_absent = true;
        request = &absent.base;
    }
    rc = gfsi_client_ask_masters(lease->client, method, request, out, deadline, err);
    if (rc != 0) {
        return rc;
    }
    learn(lease, method, request, *out);
    if (lookup && ((const Goosefs__V1__LookupResponse *)(const void *)*out)->info == NULL) {
        protobuf_c_message_free_unpacked(*out, NULL);
        *out = NULL;
        return gfs_err_set(err, GFS_ENOENT, "there is no such name");
    }
    return 0;
}

/* ---- own changes ---------------------------------------------------------------------------- */

struct own {
    struct gfsi_names_change change;
    union {
        ProtobufCMessage base;
        Goosefs__V1__CreateRequest create;
        Goosefs__V1__OpenWriteRequest open_write;
        Goosefs__V1__WriteProgressRequest write_progress;
        Goosefs__V1__RemoveRequest remove;
        Goosefs__V1__RenameRequest rename;
        Goosefs__V1__LinkRequest link;
        Goosefs__V1__SetAttributesRequest set_attributes;
    } q; /* as the caller gave it, and the session */
};

/* Whose leases are not recalled for it. */
#define TAKE(method)                                                                               \
    do {                                                                                           \
        own->q.method = *(const __typeof__(own->q.method) *)request;                               \
        own->q.method.session = lease->session;                                                    \
    } while (0)

/* With the lock. False: the call changes nothing that is kept here. */
static bool begin(struct gfsi_lease *lease, enum gfs_client_method method, const void *request,
                  struct own *own)
{
    struct gfsi_names_change *change = &own->change;
    struct gfsi_names *names = lease->names;

    switch (method) {
    case GFS_CLIENT_METHOD_create:
        TAKE(create);
        gfsi_names_touch(names, change, own->q.create.parent_id, own->q.create.name);
        return true;
    case GFS_CLIENT_METHOD_remove:
        TAKE(remove);
        gfsi_names_touch(names, change, own->q.remove.parent_id, own->q.remove.name);
        return true;
    case GFS_CLIENT_METHOD_rename:
        TAKE(rename);
        gfsi_names_touch(names, change, own->q.rename.parent_id, own->q.rename.name);
        gfsi_names_touch(names, change, own->q.rename.to_parent_id, own->q.rename.to_name);
        if (own->q.rename.keep_as[0] != '\0') {
            gfsi_names_touch(names, change, own->q.rename.to_parent_id, own->q.rename.keep_as);
        }
        return true;
    case GFS_CLIENT_METHOD_link:
        TAKE(link);
        gfsi_names_touch(names, change, own->q.link.to_parent_id, own->q.link.to_name);
        gfsi_names_touch_node(names, change, own->q.link.id);
        return true;
    case GFS_CLIENT_METHOD_open_write:
        TAKE(open_write);
        gfsi_names_touch_node(names, change, own->q.open_write.id);
        return true;
    case GFS_CLIENT_METHOD_write_progress:
        TAKE(write_progress);
        gfsi_names_touch_node(names, change, own->q.write_progress.id);
        return true;
    case GFS_CLIENT_METHOD_set_attributes:
        TAKE(set_attributes);
        gfsi_names_touch_node(names, change, own->q.set_attributes.id);
        return true;
    default: return false;
    }
}

/* What an answer says: the object that was changed, its directory, and of when that is. */
struct said {
    const Goosefs__V1__FileInfo *info, *parent, *to_parent;
    uint64_t index;
};

static struct said said_by(enum gfs_client_method method, const void *response)
{
#define SAID(type, ...)                                                                            \
    {                                                                                              \
        const Goosefs__V1__##type##Response *r = response;                                         \
        return (struct said){.index = r->index, __VA_ARGS__};                                      \
    }
    switch (method) {
    case GFS_CLIENT_METHOD_create: SAID(Create, .info = r->info, .parent = r->parent)
    case GFS_CLIENT_METHOD_remove: SAID(Remove, .parent = r->parent)
    case GFS_CLIENT_METHOD_rename:
        SAID(Rename, .info = r->info, .parent = r->parent, .to_parent = r->to_parent)
    case GFS_CLIENT_METHOD_link: SAID(Link, .info = r->info, .parent = r->parent)
    case GFS_CLIENT_METHOD_open_write: SAID(OpenWrite, .info = r->info)
    case GFS_CLIENT_METHOD_write_progress: SAID(WriteProgress, .info = r->info)
    case GFS_CLIENT_METHOD_set_attributes: SAID(SetAttributes, .info = r->info)
    default: return (struct said){.index = 0};
    }
#undef SAID
}

/* With the lock. */
static void take_result(struct gfsi_lease *lease, enum gfs_client_method method, struct own *own,
                        const struct said *said)
{
    struct gfsi_names *names = lease->names;
    const Goosefs__V1__FileInfo *info = said->info;

    if (said->parent != NULL) {
        gfsi_names_learn_dir(names, said->parent, said->index);
    }
    if (said->to_parent != NULL) {
        gfsi_names_learn_dir(names, said->to_parent, said->index);
    }
    if (method == GFS_CLIENT_METHOD_remove) {
        gfsi_names_result(names, &own->change, own->q.remove.parent_id, own->q.remove.name, NULL,
                          said->index);
    } else if (method == GFS_CLIENT_METHOD_rename && !own->q.rename.exchange) {
        gfsi_names_result(names, &own->change, own->q.rename.parent_id, own->q.rename.name, NULL,
                          said->index);
    } else if (method == GFS_CLIENT_METHOD_rename) {
        gfsi_names_recall(names, 0, gfs_clock_mono()); /* the answer tells of one of the two only */
    }
    if (info != NULL && info->directory) {
        gfsi_names_learn_dir(names, info, said->index);
    }
    if (info != NULL && info->parent_id != 0 && info->name[0] != '\0') {
        gfsi_names_result(names, &own->change, info->parent_id, info->name, info, said->index);
    }
}

/* Whether the change may have been made, or may still be. */
static bool is_open(int rc)
{
    return rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT || rc == GFS_ECANCELLED || rc == GFS_EUNKNOWN ||
           rc == GFS_ENOTLEADER || rc == GFS_EABORTED || rc == GFS_EPROTO;
}

static void end(struct gfsi_lease *lease, enum gfs_client_method method, struct own *own, int rc,
                const ProtobufCMessage *response)
{
    const struct said said = rc == 0 ? said_by(method, response) : (struct said){.index = 0};
    /* Masters do not tell a client of its own changes. So one that is made later must be that of another session. */
    const bool lost = is_open(rc) || (rc == 0 && said.index == 0);

    pthread_mutex_lock(&lease->mutex);
    gfsi_names_changed(lease->names, &own->change, said.index);
    if (lost) {
        lease->restart = lease->session != 0;
        gfsi_names_recall(lease->names, 0, gfs_clock_mono());
        pthread_cond_signal(&lease->changed);
    } else if (rc == 0) {
        take_result(lease, method, own, &said);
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
    struct own own = {.change = {.n = 0}};

    __atomic_store_n(&lease->used, gfs_clock_mono(), __ATOMIC_RELAXED);
    if (method == GFS_CLIENT_METHOD_lookup || method == GFS_CLIENT_METHOD_get_status ||
        method == GFS_CLIENT_METHOD_list_status) {
        return read_call(lease, method, request, out, deadline, err);
    }
    pthread_mutex_lock(&lease->mutex);
    const bool changes = begin(lease, method, request, &own);
    pthread_mutex_unlock(&lease->mutex);
    const int rc = gfsi_client_ask_masters(lease->client, method, changes ? &own.q.base : request,
                                           out, deadline, err);
    if (changes) {
        end(lease, method, &own, rc, rc == 0 ? *out : NULL);
    }
    return rc;
}

/* ---- for kernels ---------------------------------------------------------------------------- */

bool gfs_client_tell(struct gfs_client *client, uint64_t node, uint64_t index,
                     struct gfs_lease_told *out)
{
    struct gfsi_lease *lease = client->lease;

    if (lease == NULL) {
        return false;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
    gfsi_names_tell(lease->names, gfs_clock_mono(), node, index, &out->name_ns, &out->attr_ns);
    return lease->works;
}

int64_t gfs_client_watch(struct gfs_client *client, uint64_t node, uint64_t index, int64_t ns)
{
    if (client->lease == NULL) {
        return 0;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->lease->mutex);
    return gfsi_names_watch(client->lease->names, gfs_clock_mono(), node, index, ns);
}

void gfs_client_forget(struct gfs_client *client, uint64_t node)
{
    if (client->lease != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->lease->mutex);
        gfsi_names_forget(client->lease->names, node);
    }
}
