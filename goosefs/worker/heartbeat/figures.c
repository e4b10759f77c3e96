#include "heartbeat/figures.h"

#include <inttypes.h>

#include <gfs/base/metrics.h>

static uint64_t counter(struct gfs_metrics *metrics, const char *name)
{
    return (uint64_t)gfs_metric_value(gfs_metrics_get(metrics, GFS_METRIC_COUNTER, name, "", ""));
}

void gfsi_worker_figures_get(struct gfs_metrics *metrics, struct gfsi_worker_mounts *mounts,
                             struct gfsi_worker_figures *out)
{
    out->cached = counter(metrics, "goosefs_worker_cache_hit_bytes_total");
    out->missed = counter(metrics, "goosefs_worker_cache_miss_bytes_total");
    out->evicted = counter(metrics, "goosefs_worker_evicted_bytes_total");
    out->n_origins = gfsi_worker_mounts_origins(mounts, out->origins, GFSI_FIGURES_ORIGINS);
}

static struct gfsi_worker_origin find(const struct gfsi_worker_figures *figures, uint32_t mount_id)
{
    for (size_t i = 0; i < figures->n_origins; i++) {
        if (figures->origins[i].mount_id == mount_id) {
            return figures->origins[i];
        }
    }
    return (struct gfsi_worker_origin){.mount_id = mount_id};
}

void gfsi_worker_figures_fill(const struct gfsi_worker_figures *now,
                              const struct gfsi_worker_figures *before,
                              struct gfsi_worker_figures_message *out)
{
    goosefs__v1__worker_figures__init(&out->message);
    out->message.cached_bytes = now->cached - before->cached;
    out->message.missed_bytes = now->missed - before->missed;
    out->message.evicted_bytes = now->evicted - before->evicted;
    out->message.origins = out->pointers;
    for (size_t i = 0; i < now->n_origins; i++) {
        const struct gfsi_worker_origin *origin = &now->origins[i];
        const struct gfsi_worker_origin old = find(before, origin->mount_id);
        Goosefs__V1__OriginFigures *figures = &out->origins[out->message.n_origins];

        if (origin->reads == old.reads && origin->failures == old.failures &&
            origin->refused == old.refused) {
            continue;
        }
        goosefs__v1__origin_figures__init(figures);
        figures->mount_id = origin->mount_id;
        figures->bytes = origin->bytes - old.bytes;
        figures->reads = origin->reads - old.reads;
        figures->ns = origin->ns - old.ns;
        figures->failures = origin->failures - old.failures;
        figures->refused = origin->refused - old.refused;
        out->pointers[out->message.n_origins++] = figures;
    }
}

static void print_counter(const struct gfsi_worker_origin *origins, size_t n, const char *name,
                          const char *help, size_t offset, struct gfs_buf *out)
{
    gfs_buf_printf(out, "# HELP %s %s\n# TYPE %s counter\n", name, help, name);
    for (size_t i = 0; i < n; i++) {
        const char *origin = (const char *)&origins[i];

        gfs_buf_printf(out, "%s{mount=\"%" PRIu32 "\"} %" PRIu64 "\n", name, origins[i].mount_id,
                       *(const uint64_t *)(const void *)(origin + offset));
    }
}

/* A mount that goes takes its lines with it, so they are not in the registry, which only grows. */
void gfsi_worker_figures_print(struct gfsi_worker_mounts *mounts, struct gfs_buf *out)
{
    static const struct {
        const char *name;
        const char *help;
        size_t offset;
    } counters[] = {
        {"goosefs_worker_origin_read_bytes_total", "Bytes read from the origin of a mount",
         offsetof(struct gfsi_worker_origin, bytes)},
        {"goosefs_worker_origin_read_failures_total", "Reads of an origin that failed",
         offsetof(struct gfsi_worker_origin, failures)},
        {"goosefs_worker_origin_refusals_total", "Requests that an origin had too many of",
         offsetof(struct gfsi_worker_origin, refused)},
    };
    static const char seconds[] = "goosefs_worker_origin_read_seconds";
    struct gfsi_worker_origin origins[GFSI_FIGURES_ORIGINS];
    size_t n = gfsi_worker_mounts_origins(mounts, origins, GFSI_FIGURES_ORIGINS);

    gfs_buf_printf(out, "# HELP %s Reads from the origin of a mount\n# TYPE %s summary\n", seconds,
                   seconds);
    for (size_t i = 0; i < n; i++) {
        gfs_buf_printf(out,
                       "%s_sum{mount=\"%" PRIu32 "\"} %.9f\n%s_count{mount=\"%" PRIu32
                       "\"} %" PRIu64 "\n",
                       seconds, origins[i].mount_id, (double)origins[i].ns / 1e9, seconds,
                       origins[i].mount_id, origins[i].reads);
    }
    for (size_t i = 0; i < sizeof(counters) / sizeof(counters[0]); i++) {
        print_counter(origins, n, counters[i].name, counters[i].help, counters[i].offset, out);
    }
}
