/* What workers are told with their heartbeats: files to copy from each other (replicator.c). */
#include "replication/copy_table_priv.h"

#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/ticket/ticket.h>

/* The newest key is left alone until the next one comes, as for clients. */
static int sign(struct gfsi_master_view *view, const struct gfs_write_ticket *ticket,
                struct gfs_arena *arena, ProtobufCBinaryData *out)
{
    struct gfsi_master_ticket_key keys[GFSI_TICKET_KEYS];
    uint8_t bytes[GFS_TICKET_MAX];
    struct gfs_ticket_key key;
    int n = gfsi_master_view_ticket_keys(view, keys);

    if (n <= 0) {
        return n < 0 ? n : GFS_EUNAVAIL;
    }

    key.number = keys[n > 1].number;
    memcpy(key.key, keys[n > 1].key, sizeof(key.key));
    n = gfs_write_ticket_sign(&key, ticket, bytes, sizeof(bytes));
    if (n < 0) {
        return n;
    }

    out->len = (size_t)n;
    out->data = (uint8_t *)gfs_arena_dup(arena, (const char *)bytes, (size_t)n);
    return out->data == NULL ? GFS_ENOMEM : 0;
}

static int fill(const struct gfsi_master_copy *copy, struct gfsi_master_view *view,
                struct gfs_arena *arena, Goosefs__V1__CopyTask *out)
{
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    struct gfs_write_ticket ticket = {
        .inode_id = copy->inode_id, .file_id = copy->writer, .path = path};
    struct gfsi_master_holders at;
    int rc = gfsi_master_view_inode(view, copy->inode_id, &inode);

    rc = rc != 0 ? rc : gfsi_master_view_holders(view, copy->inode_id, &at);
    rc = rc == 0 && at.writer != copy->writer ? GFS_ESTALE : rc;
    rc = rc != 0 ? rc : gfsi_master_view_ufs_path(view, &inode, path, sizeof(path));
    if (rc != 0) {
        return rc;
    }

    ticket.mount_id = inode.mount_id;
    ticket.length_max = inode.length;
    goosefs__v1__copy_task__init(out);
    out->inode_id = copy->inode_id;
    out->writer = copy->writer;
    out->length = inode.length;
    out->mount_id = inode.mount_id;
    out->path = gfs_arena_strdup(arena, path);
    out->address = gfs_arena_strdup(arena, copy->from.address);
    out->worker = copy->from.worker;
    out->other_address = gfs_arena_strdup(arena, copy->other.address);
    out->other_worker = copy->other.worker;
    return out->path == NULL || out->address == NULL || out->other_address == NULL
               ? GFS_ENOMEM
               : sign(view, &ticket, arena, &out->ticket);
}

int gfsi_master_replicator_tasks(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                                 uint64_t worker, struct gfs_arena *arena,
                                 Goosefs__V1__WorkerHeartbeatResponse *response)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    for (size_t i = 0; i < GFSI_COPIES_MAX && response->n_copies < GFSI_WORKER_COPIES_MAX; i++) {
        Goosefs__V1__CopyTask *task;
        int rc;

        if (r->copies[i].state != GFSI_COPY_RUNS || r->copies[i].to != worker) {
            continue;
        }

        if (response->copies == NULL) {
            response->copies = gfs_arena_alloc(arena, GFSI_WORKER_COPIES_MAX * sizeof(task));
        }

        task = gfs_arena_alloc(arena, sizeof(*task));
        rc = task == NULL || response->copies == NULL ? GFS_ENOMEM
                                                      : fill(&r->copies[i], view, arena, task);
        if (rc == GFS_ENOMEM) {
            return rc;
        }

        if (rc == 0) {
            response->copies[response->n_copies++] = task;
        } else { /* it was uploaded, rewritten or removed, or there is no key yet */
            r->copies[i].state = GFSI_COPY_NONE;
        }
    }

    return 0;
}
