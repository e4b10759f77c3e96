/* Which written files the next heartbeat to one master names. docs/decisions/057-written-files-in-heartbeats.md */
#ifndef GFSI_WORKER_WRITTEN_REPORT_H
#define GFSI_WORKER_WRITTEN_REPORT_H

#include <goosefs_master.pb-c.h>

#include "store/written.h"

struct gfsi_worker_written_report;

/* NULL: out of memory. */
struct gfsi_worker_written_report *
gfsi_worker_written_report_new(struct gfsi_worker_written *written);
void gfsi_worker_written_report_free(struct gfsi_worker_written_report *report); /* NULL is fine */

/* Quick heartbeats get short pages, unless a new leader `hurries` to see the whole list. The rows are valid until the next call.
 * `now` is monotonic. */
void gfsi_worker_written_report_fill(struct gfsi_worker_written_report *report, int64_t now,
                                     bool hurries, Goosefs__V1__WorkerHeartbeatRequest *out);

/* The master's response; NULL: none came. */
void gfsi_worker_written_report_answered(struct gfsi_worker_written_report *report,
                                         const Goosefs__V1__WorkerHeartbeatResponse *response);

#endif
