/* Which written files this worker has: the masters hear of some with each heartbeat. */
#include "uploads.h"

#include <stdlib.h>

#include "worker_priv.h"
#include "written.h"

#include <gfs/base/clock.h>

#define REPORT_MAX 1000 /* files of one heartbeat, by the .proto */
#define REPORT_MIN 100
#define ROW_NS     GFS_NS_PER_MS /* of the time between two heartbeats, for each file above that */
#define PATHS_MAX  (256u << 10)  /* bytes of the orphans' paths in one heartbeat */

struct gfsi_worker_written_report {
    uint64_t at; /* the next one of the list */
    int64_t filled_ns;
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
    const int64_t now = gfs_clock_mono();
    const int64_t rows = REPORT_MIN + (now - report->filled_ns) / ROW_NS;
    const size_t max = hurries || rows > REPORT_MAX ? REPORT_MAX : (size_t)rows;

    report->filled_ns = now;
    out->short_of_room = gfsi_worker_written_is_short(gfsi_worker_store_written(worker->store));
    out->written = report->list;
    out->n_written =
        gfsi_worker_written_list_paths(gfsi_worker_store_written(worker->store), &report->at,
                                       report->names, max, report->paths, PATHS_MAX);
    out->labels = true;
    out->written_ends = report->at == 0;
    for (size_t i = 0; i < out->n_written; i++) {
        fill_row(&report->names[i], report->labels[i], &report->rows[i]);
        report->list[i] = &report->rows[i];
    }
}
