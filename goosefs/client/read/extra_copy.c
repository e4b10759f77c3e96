/* Reads through this node's worker, which keeps an extra copy of models and of what the node reads again. Whatever that worker
 * does not serve is read from the home worker. docs/decisions/067-extra-copies-and-fan-out.md */
#include "read/file_priv.h"
#include "read/rereads.h"

#include <inttypes.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define FAILED_NS (1 * GFS_NS_PER_S)  /* without copies, after the node's worker has failed */
#define HUNG_NS   (30 * GFS_NS_PER_S) /* ... if that took seconds to notice */
#define SHARE     2 /* a model is copied at its first read if the worker could hold so many */

static struct gfsi_client_reread reread_of(const struct gfs_client_file *file,
                                           const struct gfsi_client_chunk *chunk)
{
    return (struct gfsi_client_reread){file->inode_id, file->version_id, file->length,
                                       chunk->offset, chunk->length};
}

bool gfsi_client_read_extra_copy(struct gfs_client_file *file,
                                 const struct gfsi_client_workers *workers,
                                 const struct gfsi_client_worker *home,
                                 const struct gfsi_client_ask *ask,
                                 struct gfsi_client_chunk *chunks, size_t n, int64_t patience,
                                 int64_t deadline)
{
    struct gfsi_client_rereads *rereads = file->client->rereads;
    struct gfsi_client_worker *near = workers->near;
    struct gfsi_client_chunk asked[GFSI_CHUNKS_MAX];
    bool wanted[GFSI_CHUNKS_MAX];
    size_t k = 0;

    if (near == NULL || atomic_load(&home->place) != GFSI_WORKER_ELSEWHERE ||
        atomic_load(&near->copies_from) > gfs_clock_mono()) {
        return false;
    }

    const bool model = file->named_as_model && file->length <= workers->near_capacity / SHARE;

    for (size_t i = 0; i < n; i++) {
        const struct gfsi_client_reread read = reread_of(file, &chunks[i]);
        const enum gfsi_client_source source = chunks[i].done ? GFSI_READ_HOME
                                               : model        ? GFSI_READ_COPY
                                                       : gfsi_client_rereads_note(rereads, &read);

        wanted[i] = source != GFSI_READ_HOME;
        if (wanted[i]) {
            asked[k] = chunks[i];
            asked[k++].flags = GFS_DATA_KEEP | (source == GFSI_READ_COPIED ? GFS_DATA_HERE : 0);
        }
    }
    if (k == 0) {
        return false;
    }

    struct gfs_err err = GFS_ERR_INIT;
    const int rc = gfsi_client_request(ask, near, asked, k, patience, deadline, &err);
    bool all = true;

    if (rc < 0 && rc != GFS_EPRECONDITION) {
        gfs_debug("client", "no extra copy", "worker=%s inode=%" PRIu64 " error=%s", near->address,
                  file->inode_id, GFS_Q(gfs_err_text(&err, rc)));
        atomic_store(&near->copies_from,
                     gfs_clock_mono() + (rc == GFS_ETIMEOUT ? HUNG_NS : FAILED_NS));
    }
    k = 0;
    for (size_t i = 0; i < n; i++) {
        const struct gfsi_client_reread read = reread_of(file, &chunks[i]);

        chunks[i].done = wanted[i] ? asked[k++].done : chunks[i].done;
        if (wanted[i] && !chunks[i].done && !model) {
            gfsi_client_rereads_missed(rereads, &read);
        }
        all = all && chunks[i].done;
    }
    return all;
}
