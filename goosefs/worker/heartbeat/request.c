/* What one heartbeat says. */
#include <stdlib.h>

#include <gfs/base/clock.h>
#include <gfs/base/version.h>

#include "heartbeat/link_priv.h"

#define FIGURES_NS (60 * GFS_NS_PER_S) /* older figures are not reported */

/* protobuf-c has no constant strings; it only reads these. */
static char *text(const char *s)
{
    return (char *)(uintptr_t)s;
}

static void fill_worker(struct gfsi_worker_master *m, struct gfsi_worker_heartbeat *r)
{
    const struct gfs_worker *worker = m->link->worker;

    goosefs__v1__worker_info__init(&r->worker);
    r->worker.id = worker->id;
    r->worker.host = text(worker->config.hostname);
    r->worker.data_address = text(worker->data_address);
    r->worker.local_socket = text(worker->local_socket);
    r->worker.web_port = m->link->web_port;
    r->worker.start_time_ms = m->link->start_ms;
    r->worker.leaving = m->leaving;
    r->worker.version = text(gfs_version());
    r->worker.sdk_port = worker->sdk != NULL ? gfsi_worker_server_port(worker->server) : 0;
    r->worker.zone = text(gfsi_worker_zone_name(worker->zone));
    r->worker.time_ms = gfs_clock_wall_ms();
    r->worker.kept_s = gfsi_worker_store_kept_s(worker->store);
    r->worker.room = gfsi_worker_written_room(gfsi_worker_store_written(worker->store));
    r->worker.disk_error = text(gfsi_worker_store_disk_error(worker->store));
    r->worker.damaged = gfsi_worker_store_damaged(worker->store);
    r->worker.n_tiers = gfsi_worker_store_usage(worker->store, r->usage, GFS_WORKER_DIRS_MAX);
    r->worker.tiers = r->tier_pointers;
    for (size_t i = 0; i < r->worker.n_tiers; i++) {
        goosefs__v1__tier_info__init(&r->tiers[i]);
        r->tiers[i].alias = r->usage[i].alias;
        r->tiers[i].capacity = r->usage[i].capacity;
        r->tiers[i].used = r->usage[i].used;
        r->tiers[i].usable = r->usage[i].usable;
        r->tier_pointers[i] = &r->tiers[i];
    }
}

static void fill_failing(const struct gfsi_worker_master *m, struct gfsi_worker_heartbeat *r)
{
    r->worker.n_failing_mounts = gfsi_worker_mounts_failing(m->link->worker->mounts, r->failing);
    r->worker.failing_mounts = r->mount_pointers;
    for (size_t i = 0; i < r->worker.n_failing_mounts; i++) {
        goosefs__v1__failing_mount__init(&r->mounts[i]);
        r->mounts[i].path = r->failing[i].path;
        r->mounts[i].since_ms = r->failing[i].since_ms;
        r->mounts[i].error = r->failing[i].error;
        r->mount_pointers[i] = &r->mounts[i];
    }
}

/* A master that was away for long gets nothing of that time. */
static void fill_figures(const struct gfsi_worker_master *m, struct gfsi_worker_heartbeat *r)
{
    const struct gfs_worker *worker = m->link->worker;

    gfsi_worker_figures_get(worker->metrics, worker->mounts, &r->now);
    if (m->told_ns != 0 && gfs_clock_mono() - m->told_ns < FIGURES_NS) {
        gfsi_worker_figures_fill(&r->now, &m->told, &r->figures);
        r->message.figures = &r->figures.message;
    }
}

/* The next page of cached files for this master; the first of a full report if the master has missed too much. */
static size_t find_cached(struct gfsi_worker_master *m, uint64_t *next)
{
    struct gfsi_worker_store *store = m->link->worker->store;

    for (;;) {
        bool complete = true;

        m->begun = m->sequence == 0 ? gfsi_worker_store_last_change(store) : m->begun;

        const size_t n = gfsi_worker_store_changes(store, m->since, m->begun, m->cached,
                                                   GFSI_HEARTBEAT_FILES, next, &complete);

        if (complete) {
            return n;
        }
        m->sequence = 0;
        m->since = 0;
    }
}

int gfsi_worker_heartbeat_fill(struct gfsi_worker_master *m, struct gfsi_worker_heartbeat *r,
                               uint64_t *next)
{
    const size_t n = find_cached(m, next);

    *r = (struct gfsi_worker_heartbeat){.files = calloc(n + 1, sizeof(*r->files)),
                                        .file_pointers =
                                            calloc(n + 1, sizeof(Goosefs__V1__CachedFile *))};
    if (r->files == NULL || r->file_pointers == NULL) {
        return GFS_ENOMEM;
    }
    fill_worker(m, r);
    fill_failing(m, r);
    goosefs__v1__worker_heartbeat_request__init(&r->message);
    r->message.worker = &r->worker;
    r->message.sequence = m->sequence;
    r->message.n_cached = n;
    r->message.cached = r->file_pointers;
    for (size_t i = 0; i < n; i++) {
        goosefs__v1__cached_file__init(&r->files[i]);
        r->files[i].inode_id = m->cached[i].inode_id;
        r->files[i].version_id = m->cached[i].version_id;
        r->files[i].bytes = m->cached[i].bytes;
        r->files[i].extra_bytes = m->cached[i].extra_bytes;
        r->file_pointers[i] = &r->files[i];
    }
    gfsi_worker_written_report_fill(m->written, gfs_clock_mono(), m->leads && m->passes < 2,
                                    &r->message);
    r->message.log_tails = m->tails.list;
    r->message.n_log_tails = m->tails.n;
    r->message.mounts_epoch = gfsi_worker_mounts_epoch(m->link->worker->mounts);
    fill_figures(m, r);
    return (int)n;
}
