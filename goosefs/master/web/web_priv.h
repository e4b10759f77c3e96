/* The web port: the page that people look at, its JSON, metrics and health.
 *
 * The leader knows most, so the other masters ask it for what they show (`forward.c`). A page is made while somebody looks
 * at it, and nothing is counted for one that nobody sees.
 *
 *   routes.c    which path is what          overview.c   the state of the cluster as JSON
 *   forward.c   asks the leader             health.c     what is wrong, from that JSON
 *   questions.c asks this master's services history.c    the last hours
 *   totals.c    how much of a mount is cached             events.c  the last lines of the log
 *   files.c     a directory                 page/        what the browser gets */
#ifndef GFSI_WEB_PRIV_H
#define GFSI_WEB_PRIV_H

#include <jansson.h>
#include <pthread.h>

#include <gfs/base/buf.h>
#include <gfs/http/http.h>

#include "goosefs_master.pb-c.h"
#include "master_priv.h"
#include "web/history_priv.h"

struct gfsi_events;
struct gfsi_questions;
struct gfsi_totals;

struct gfsi_master_web {
    struct gfs_master *m;
    struct gfs_http *http; /* NULL: there is no port */
    struct gfsi_history *history;
    struct gfsi_events *events;
    struct gfsi_questions *questions;
    struct gfsi_totals *totals;
};

/* ---- overview.c ----------------------------------------------------------------------------- */

/* NULL: the namespace can't be read, or there is no memory. May block for a moment. */
json_t *gfsi_master_overview(struct gfsi_master_web *web);

/* ---- forward.c ------------------------------------------------------------------------------ */

#define GFSI_PAGE_OVERVIEW "/api/v1/overview"
#define GFSI_PAGE_HISTORY  "/api/v1/history"

/* As the leader has it; as this master has it while there is none. Blocks up to two seconds. */
int gfsi_master_page_print(struct gfsi_master_web *web, const char *path, struct gfs_buf *out);

/* ---- files.c -------------------------------------------------------------------------------- */

/* What is known of a directory, without asking its origin: at most 200 entries behind `after`. NOENT, NOTDIR. */
int gfsi_master_files_print(struct gfs_master *m, const char *path, const char *after,
                            struct gfs_buf *out);

/* ---- questions.c ---------------------------------------------------------------------------- */

int gfsi_questions_new(struct gfs_master *m, struct gfsi_questions **out);
void gfsi_questions_free(struct gfsi_questions *q); /* behind the RPC server; NULL is fine */

/* What this master's services answer now, or did a moment ago. Waits half a second at most. Hold it until
 * gfsi_questions_release. NULL: there is no answer, as from a master that does not lead. */
void gfsi_questions_ask(struct gfsi_questions *q);
const Goosefs__V1__GetLoadsResponse *gfsi_questions_loads(struct gfsi_questions *q);
const Goosefs__V1__GetUnsavedResponse *gfsi_questions_unsaved(struct gfsi_questions *q);
void gfsi_questions_release(struct gfsi_questions *q);

/* ---- totals.c ------------------------------------------------------------------------------- */

struct gfsi_total {
    uint64_t files, bytes, cached;
};
int gfsi_totals_new(struct gfs_master *m, struct gfsi_totals **out);
void gfsi_totals_free(struct gfsi_totals *t); /* behind the pools; NULL is fine */
/* What is known of the files of a mount. Counted anew each minute, while somebody asks. False: not yet. */
bool gfsi_totals_get(struct gfsi_totals *all, uint32_t mount_id, struct gfsi_total *out);

/* ---- events.c ------------------------------------------------------------------------------- */

int gfsi_events_new(struct gfsi_events **out);
void gfsi_events_free(struct gfsi_events *e); /* NULL is fine */
/* The last lines that this process has logged, the newest first: [{"time", "level", "text"}, ...]. */
json_t *gfsi_events_json(struct gfsi_events *e);

#endif
