/* Which written files this worker has. Heartbeats go through the list at a fixed pace. A released file only waits to be
 * dropped, so most passes leave it out. */
#include "uploads.h"

#include <stdlib.h>

#include "worker_priv.h"
#include "written.h"

#include <gfs/base/clock.h>

#define REPORT_MAX 1000 /* files of one heartbeat, by the .proto */
#define REPORT_MIN 100  /* ... while a whole pass names no more: labels follow a rename at once */
#define ROW_NS     GFS_NS_PER_MS /* of the time between two heartbeats, for each file above that */
#define FULL_NS    (10 * GFS_NS_PER_S) /* between two passes with the released files */
#define PATHS_MAX  (256u << 10)        /* bytes of the orphans' paths in one heartbeat */

struct gfsi_worker_written_report {
    uint64_t at; /* the next one of the list */
    int64_t filled_ns;
    int64_t full_ns; /* when the last full pass began */
    bool is_full;
    size_t named;        /* files that are not released, in this pass ... */
    size_t named_before; /* ... and in the last one */
    struct gfsi_worker_written_entry names[REPORT_MAX];
    Goosefs__V1__WrittenFile rows[REPORT_MAX];
    Goosefs__V1__WrittenFile *list[REPORT_MAX];
    uint8_t labels[REPORT_MAX][GFS_LABEL_SIZE];
    char paths[PATHS_MAX];
};

struct gfsi_worker_written_report *gfsi_worker_written_report_new(void)
{
    return calloc(1, sizeof(struct gfsi_worker_written_report));
}

void gfsi_worker_written_report_free(struct gfsi_worker_written_report *report)
{
    free(report);
}

static void fill_row(const struct gfsi_worker_written_entry *entry, uint8_t label[GFS_LABEL_SIZE],
                     Goosefs__V1__WrittenFile *row)
{
    goosefs__v1__written_file__init(row);
    row->inode_id = entry->inode_id;
    row->writer = entry->file_id;
    row->length = entry->length;
    row->version_id = entry->version_id;
    row->session = entry->session;
    gfs_label_encode(&entry->label, label);
    row->label = (ProtobufCBinaryData){GFS_LABEL_SIZE, label};
    if ((entry->label.flags & GFS_LABEL_ORPHAN) != 0) {
        row->path = (char *)(uintptr_t)entry->path;
        row->ended = entry->ended;
        row->failed = entry->failed;
        row->crc_length = entry->crc_length;
        row->crc = entry->crc;
    }
}

void gfsi_worker_written_report_fill(struct gfsi_worker_written_report *report,
                                     const struct gfs_worker *worker, bool hurries,
                                     Goosefs__V1__WorkerHeartbeatRequest *out)
{
    struct gfsi_worker_written *written = gfsi_worker_store_written(worker->store);
    const int64_t now = gfs_clock_mono();
    const bool is_short = gfsi_worker_written_is_short(written);
    const bool few = report->named <= REPORT_MIN && report->named_before <= REPORT_MIN;
    const int64_t rows = (few || is_short ? REPORT_MIN : 1) + (now - report->filled_ns) / ROW_NS;
    const size_t max = hurries || rows > REPORT_MAX ? REPORT_MAX : (size_t)rows;

    if (report->at == 0) {
        report->is_full = now - report->full_ns >= FULL_NS;
        report->full_ns = report->is_full ? now : report->full_ns;
        report->named_before = report->named;
        report->named = 0;
    }

    const size_t n = gfsi_worker_written_list_paths(written, &report->at, report->names, max,
                                                    report->paths, PATHS_MAX);

    report->filled_ns = now;
    out->short_of_room = is_short;
    out->labels = true;
    out->written_ends = report->at == 0;
    out->written = report->list;
    out->n_written = 0;
    for (size_t i = 0; i < n; i++) {
        const bool released = (report->names[i].label.flags & GFS_LABEL_RELEASED) != 0;

        report->named += !released;
        if (!released || report->is_full || is_short || hurries) {
            fill_row(&report->names[i], report->labels[i], &report->rows[i]);
            report->list[out->n_written++] = &report->rows[i];
        }
    }
}
