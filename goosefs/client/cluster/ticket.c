/* Tickets of open files: the masters sign them, workers want one with each request. */
#include "read/file_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/client/lease.h>

struct gfsi_client_ticket *gfsi_client_ticket_new(const ProtobufCBinaryData *data)
{
    struct gfsi_client_ticket *ticket = malloc(sizeof(*ticket) + data->len);
    if (ticket != NULL) {
        ticket->refs = 1;
        ticket->n_workers = 0;
        ticket->length = 0;
        ticket->len = (uint16_t)data->len;
        if (data->len > 0) {
            memcpy(ticket->data, data->data, data->len);
        }
    }
    return ticket;
}

struct gfsi_client_ticket *gfsi_client_ticket_of(const Goosefs__V1__FileInfo *info)
{
    struct gfsi_client_ticket *ticket = gfsi_client_ticket_new(&info->ticket);
    if (ticket == NULL) {
        return NULL;
    }
    ticket->length = info->length;
    for (size_t i = 0; i < info->n_written_on && i < GFSI_COPIES_MAX; i++) {
        ticket->workers[ticket->n_workers++] = info->written_on[i];
    }
    return ticket;
}

struct gfsi_client_ticket *gfsi_client_ticket_get(struct gfs_client_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->mutex);
    file->ticket->refs++;
    return file->ticket;
}

static void unref(struct gfsi_client_ticket *ticket)
{
    if (--ticket->refs == 0) {
        free(ticket);
    }
}

void gfsi_client_ticket_put(struct gfs_client_file *file, struct gfsi_client_ticket *ticket)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->mutex);
    unref(ticket);
}

/* The masters' present ticket for this version. */
static int ask_masters(const struct gfs_client_file *file, bool at_origin, bool was_written,
                       int64_t deadline, struct gfsi_client_ticket **out, struct gfs_err *err)
{
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    Goosefs__V1__GetStatusResponse *response = NULL;
    target.id = file->node;
    request.target = &target;
    request.has_sync_interval = at_origin; /* 0: now */
    request.fresh = true;
    gfs_client_forget(file->client, file->node);
    gfs_client_forget(file->client, file->inode_id);
    int rc = gfs_client_get_status(file->client, &request, &response, deadline, err);
    if (rc == GFS_ESTALE || rc == GFS_ENOENT) {
        return GFS_ECHANGED;
    }
    if (rc < 0) {
        return rc;
    }
    const Goosefs__V1__FileInfo *info = response->info;
    /* A written file keeps its node when its origin has got it, but not its version. */
    const bool same = info != NULL && (info->version_id == file->version_id || was_written);
    if (!same) {
        rc = GFS_ECHANGED;
    } else if (info->ticket.len == 0 || info->ticket.len > GFS_DATA_TICKET_MAX) {
        rc = gfs_err_set(err, GFS_EPROTO, "the masters gave no ticket");
    } else {
        *out = gfsi_client_ticket_of(info);
        rc = *out == NULL ? GFS_ENOMEM : 0;
    }
    goosefs__v1__get_status_response__free_unpacked(response, NULL);
    return rc;
}

/* Locked. Waits while another thread asks. 1: this one has to; 0: there is a new ticket already. */
static int begin(struct gfs_client_file *file, const struct gfsi_client_ticket *old)
{
    while (file->renewing) {
        gfs_cond_wait(&file->changed, &file->mutex, INT64_MAX);
    }
    if (file->gone) {
        return GFS_ECHANGED;
    }
    file->renewing = file->ticket == old;
    return file->renewing ? 1 : 0;
}

int gfsi_client_ticket_renew(struct gfs_client_file *file, const struct gfsi_client_ticket *old,
                             int why, int64_t deadline, struct gfs_err *err)
{
    struct gfsi_client_ticket *fresh = NULL;
    pthread_mutex_lock(&file->mutex);
    int rc = begin(file, old);
    pthread_mutex_unlock(&file->mutex);
    if (rc == 1) {
        rc = ask_masters(file, why == GFS_ECHANGED, old->n_workers > 0, deadline, &fresh, err);
        gfs_debug("client", "ticket asked for again", "inode=%llu why=%s result=%s",
                  (unsigned long long)file->inode_id, gfs_err_name(why),
                  rc == 0 ? "ok" : gfs_err_name(rc));

        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->mutex);
        if (fresh != NULL) {
            /* Only a writer changes the length of a version. */
            fresh->length = old->n_workers > 0 ? fresh->length : old->length;
            unref(file->ticket);
            file->ticket = fresh;
        }
        file->gone = rc == GFS_ECHANGED;
        file->renewing = false;
        pthread_cond_broadcast(&file->changed);
    }
    return rc == GFS_ECHANGED
               ? gfs_err_set(err, rc, "the file has changed at its origin: open it again")
               : rc;
}
