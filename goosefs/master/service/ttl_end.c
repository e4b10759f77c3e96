/* What becomes of a file or a directory whose time to live has ended. The master calls its own services for that, so leases, origins
 * and open files are dealt with as for `goosefs fs rm` and `fs free`. */
#include "service/policy_priv.h"

#include <sys/random.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/rpc/client.h>

#define CALL_NS (60 * GFS_NS_PER_S)
#define PAGE    128 /* names that are removed in one turn, of each level */

#define FILE_SYSTEM (&goosefs__v1__file_system_master__descriptor)

struct call {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool done;
    int rc;
    struct gfs_err *err;
    ProtobufCMessage *answer;
};

static void on_answer(void *arg, const struct gfs_rpc_result *result, ProtobufCMessage *answer)
{
    struct call *call = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&call->mutex);

    call->rc = result->code != 0 ? gfs_err_set(call->err, result->code, "%s", result->text) : 0;
    call->answer = answer;
    call->done = true;
    pthread_cond_signal(&call->changed);
}

/* `out` may be NULL. */
static int ask(struct gfs_master *m, const ProtobufCServiceDescriptor *service, const char *method,
               const ProtobufCMessage *request, ProtobufCMessage **out, struct gfs_err *err)
{
    const struct gfs_rpc_caller caller = {.role = GFS_RPC_ADMIN,
                                          .deadline = gfs_clock_mono() + CALL_NS};
    struct call call = {.err = err};

    pthread_mutex_init(&call.mutex, NULL);
    gfs_cond_init(&call.changed);
    gfs_rpc_server_call_self(m->rpc, service, method, request, &caller, on_answer, &call);
    pthread_mutex_lock(&call.mutex);
    while (!call.done) {
        pthread_cond_wait(&call.changed, &call.mutex);
    }

    pthread_mutex_unlock(&call.mutex);
    pthread_cond_destroy(&call.changed);
    pthread_mutex_destroy(&call.mutex);
    if (out != NULL) {
        *out = call.answer;
    } else {
        protobuf_c_message_free_unpacked(call.answer, NULL);
    }

    return call.rc;
}

bool gfsi_ttl_holds(struct gfs_master *m, const struct gfsi_policy *ttl)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_policy now = *ttl;

    return gfsi_master_view_open(m->ns, &view, NULL) == 0 && gfsi_policy_get(view, &now) == 0 &&
           now.number == ttl->number && now.deletes == ttl->deletes;
}

int gfsi_ttl_free(struct gfs_master *m, const char *path, struct gfs_err *err)
{
    Goosefs__V1__FreeRequest q = GOOSEFS__V1__FREE_REQUEST__INIT;

    q.path = (char *)(uintptr_t)path;
    q.recursive = true;
    return ask(m, &goosefs__v1__worker_master__descriptor, "Free", &q.base, NULL, err);
}

/* NOTEMPTY: it is a directory that has something. NOENT: it has lost that name. */
static int remove_name(struct gfs_master *m, const Goosefs__V1__FileInfo *info, struct gfs_err *err)
{
    Goosefs__V1__RemoveRequest q = GOOSEFS__V1__REMOVE_REQUEST__INIT;
    uint8_t id[GFSI_OP_ID_SIZE];
    int rc;

    if (getrandom(id, sizeof(id), 0) != sizeof(id)) {
        return gfs_err_set(err, GFS_EIO, "no random numbers");
    }

    q.parent_id = info->parent_id;
    q.name = info->name;
    q.directory = info->directory;
    q.inode_id = info->id;
    q.operation_id = (ProtobufCBinaryData){sizeof(id), id};
    rc = ask(m, FILE_SYSTEM, "Remove", &q.base, NULL, err);
    return rc == GFS_EPRECONDITION
               ? gfs_err_set(err, rc, "something is mounted below it: unmount that")
               : rc;
}

/* Removes the first names of directory *dir. That becomes one of them which has something, or else 0. */
static int remove_page(struct gfs_master *m, uint64_t *dir, struct gfs_err *err)
{
    Goosefs__V1__ListStatusRequest q = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__ListStatusResponse *page = NULL;
    int rc;

    target.id = *dir;
    target.inode = true;
    q.target = &target;
    q.limit = PAGE;
    *dir = 0;
    rc = ask(m, FILE_SYSTEM, "ListStatus", &q.base, (ProtobufCMessage **)&page, err);
    if (rc == 0 && page->n_entries == 0) { /* and yet it was not empty a moment ago */
        rc = gfs_err_set(err, GFS_ENOTEMPTY, "a directory has names that can't be removed");
    }

    for (size_t i = 0; rc == 0 && *dir == 0 && i < page->n_entries; i++) {
        rc = remove_name(m, page->entries[i], err);
        *dir = rc == GFS_ENOTEMPTY ? page->entries[i]->id : 0;
        rc = rc == GFS_ENOTEMPTY || rc == GFS_ENOENT ? 0 : rc;
    }

    goosefs__v1__list_status_response__free_unpacked(page, NULL);
    return rc;
}

/* Each turn begins at the top, so a directory that was moved out of it meanwhile is left alone. */
int gfsi_ttl_remove(struct gfs_master *m, const struct gfsi_policy *ttl, struct gfs_err *err)
{
    Goosefs__V1__GetStatusRequest q = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__GetStatusResponse *status = NULL;
    uint64_t dir = ttl->inode_id;
    int rc;

    target.id = ttl->inode_id;
    target.inode = true;
    q.target = &target;
    rc = ask(m, FILE_SYSTEM, "GetStatus", &q.base, (ProtobufCMessage **)&status, err);
    rc = rc != 0 || gfsi_ttl_holds(m, ttl) ? rc : 1; /* else the name may be a hard link's by now */
    rc = rc != 0 ? rc : remove_name(m, status->info, err);
    goosefs__v1__get_status_response__free_unpacked(status, NULL);
    if (rc != GFS_ENOTEMPTY) {
        return rc; /* NOENT too: a later turn finds it under its new name, or gone */
    }

    do {
        rc = remove_page(m, &dir, err);
    } while (rc == 0 && dir != 0);

    return rc == 0 ? 1 : rc;
}
