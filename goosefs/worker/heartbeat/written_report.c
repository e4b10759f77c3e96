#include "heartbeat/written_report.h"

#include <stdlib.h>

#include <gfs/base/clock.h>

#define REPORT_MAX  1000 /* files of one heartbeat, by the .proto */
#define REPORT_MIN  100  /* ... while a whole pass names no more: labels follow a rename at once */
#define ROW_NS      GFS_NS_PER_MS /* of the time between two heartbeats, for each file above that */
#define RELEASED_NS (10 * GFS_NS_PER_S) /* between two passes through the released files */
#define DUE_NS      (50 * GFS_NS_PER_S) /* the leader keeps a released file for a minute */
#define WHOLE_NS    (60 * GFS_NS_PER_S) /* between two passes that name files without a reason */
#define LONG_NS     (5 * GFS_NS_PER_S)  /* of a pass, after which open files are named beside it */
#define PATHS_MAX   (256u << 10)        /* bytes of the orphans' paths in one heartbeat */

struct gfsi_worker_written_report {
    struct gfsi_worker_written *written;
    int64_t filled_ns;
    bool ignored;           /* the master does not lead */
    uint64_t journal_index; /* of its last response */

    /* The pass through the files that are not released. */
    struct gfsi_worker_written_page pass;
    int64_t pass_ns;
    uint64_t changes;    /* of the files, when it began */
    bool repeats;        /* since it began, something may have changed the leader's verdicts */
    size_t named;        /* files in this pass ... */
    size_t named_before; /* ... and in the last one */
    int64_t open_ns;     /* when open files were last named beside it */

    /* The pass through the released ones. */
    struct gfsi_worker_written_page released;
    int64_t released_ns;
    int64_t whole_ns; /* of the last page of a pass that named all */
    bool is_whole;

    struct gfsi_worker_written_entry entries[REPORT_MAX];
    Goosefs__V1__WrittenFile rows[REPORT_MAX];
    Goosefs__V1__WrittenFile *list[REPORT_MAX];
    uint8_t labels[REPORT_MAX][GFS_LABEL_SIZE];
    char paths[PATHS_MAX];
};

struct gfsi_worker_written_report *
gfsi_worker_written_report_new(struct gfsi_worker_written *written)
{
    struct gfsi_worker_written_report *report = calloc(1, sizeof(*report));

    if (report != NULL) {
        report->written = written;
        report->pass = (struct gfsi_worker_written_page){
            .entries = report->entries, .paths = report->paths, .paths_size = PATHS_MAX};
        report->released =
            (struct gfsi_worker_written_page){.released = true, .entries = report->entries};
        report->released_ns = report->whole_ns = -WHOLE_NS;
    }
    return report;
}

void gfsi_worker_written_report_free(struct gfsi_worker_written_report *report)
{
    free(report);
}

static void add_row(struct gfsi_worker_written_report *report,
                    const struct gfsi_worker_written_entry *entry,
                    Goosefs__V1__WorkerHeartbeatRequest *out)
{
    Goosefs__V1__WrittenFile *row = &report->rows[out->n_written];
    uint8_t *label = report->labels[out->n_written];

    report->list[out->n_written++] = row;
    goosefs__v1__written_file__init(row);
    row->inode_id = entry->inode_id;
    row->writer = entry->file_id;
    row->length = entry->length;
    row->version_id = entry->version_id;
    row->session = entry->session;
    row->in_doubt = entry->in_doubt;
    row->damaged = entry->damaged;
    row->failed = entry->failed;
    gfs_label_encode(&entry->label, label);
    row->label = (ProtobufCBinaryData){GFS_LABEL_SIZE, label};
    if ((entry->label.flags & GFS_LABEL_ORPHAN) != 0) {
        row->path = (char *)(uintptr_t)entry->path;
        row->ended = entry->ended;
        row->crc_length = entry->crc_length;
        row->crc = entry->crc;
    }
}

/* A released file waits to become clean, which takes a version, or to be dropped. A clean one is evicted without an order. */
static bool is_due(const struct gfsi_worker_written_entry *entry, int64_t now)
{
    return !entry->clean && (entry->version_id != 0 || entry->released_ns == 0 ||
                             now - entry->released_ns >= DUE_NS);
}

/* `paced` rows may be named without a reason. `urgent`: all files have one. */
static void add_released(struct gfsi_worker_written_report *report, int64_t now, size_t paced,
                         bool urgent, Goosefs__V1__WorkerHeartbeatRequest *out)
{
    const size_t share = report->named_before > REPORT_MIN || report->pass.at != 0
                             ? REPORT_MAX / 2
                             : REPORT_MAX - REPORT_MIN;

    if (report->released.at == 0) {
        if (!urgent && now - report->released_ns < RELEASED_NS) {
            return;
        }
        report->released_ns = now;
        report->is_whole = now - report->whole_ns >= WHOLE_NS;
    }

    const bool all = urgent || report->is_whole;

    report->released.max = all && paced < share ? paced : share;

    const size_t n = gfsi_worker_written_list(report->written, &report->released);

    report->whole_ns = report->is_whole ? now : report->whole_ns;
    for (size_t i = 0; i < n; i++) {
        if (all || is_due(&report->entries[i], now)) {
            add_row(report, &report->entries[i], out);
        }
    }
}

/* The leader's verdict on a closed file follows from the file and the journal. If neither has changed, a long list can wait. */
static bool is_settled(struct gfsi_worker_written_report *report, int64_t now)
{
    return !report->repeats && report->named > REPORT_MIN && now - report->pass_ns < WHOLE_NS &&
           report->changes == gfsi_worker_written_changes(report->written);
}

/* The leader closes a silent writer's file at the length that its workers have named last. A pass may take longer than that
 * writer's minute. So open files get half of what the released ones leave of a heartbeat: 250 to 500 rows a second. */
static void add_open(struct gfsi_worker_written_report *report, int64_t now,
                     Goosefs__V1__WorkerHeartbeatRequest *out)
{
    if (report->pass.at == 0 || now - report->pass_ns < LONG_NS ||
        now - report->open_ns < GFS_NS_PER_S) {
        return;
    }

    const size_t n = gfsi_worker_written_list_open(report->written, report->entries,
                                                   (REPORT_MAX - out->n_written) / 2);

    report->open_ns = now;
    for (size_t i = 0; i < n; i++) {
        add_row(report, &report->entries[i], out);
    }
}

static void add_unreleased(struct gfsi_worker_written_report *report, int64_t now, size_t paced,
                           bool urgent, Goosefs__V1__WorkerHeartbeatRequest *out)
{
    if (report->pass.at == 0) {
        if (!urgent && is_settled(report, now)) {
            return;
        }
        report->pass_ns = now;
        report->changes = gfsi_worker_written_changes(report->written);
        report->repeats = false;
        report->named_before = report->named;
        report->named = 0;
    }
    report->pass.max = paced < REPORT_MAX - out->n_written ? paced : REPORT_MAX - out->n_written;

    const size_t n = gfsi_worker_written_list(report->written, &report->pass);

    for (size_t i = 0; i < n; i++) {
        const struct gfsi_worker_written_entry *entry = &report->entries[i];

        /* An open file grows, and an operator may discard an orphan, without a new record or journal entry. */
        report->repeats |= !entry->ended || (entry->label.flags & GFS_LABEL_ORPHAN) != 0;
        add_row(report, entry, out);
    }
    report->named += n;
    out->written_ends = report->pass.at == 0;
}

void gfsi_worker_written_report_fill(struct gfsi_worker_written_report *report, int64_t now,
                                     bool hurries, Goosefs__V1__WorkerHeartbeatRequest *out)
{
    const bool is_short = gfsi_worker_written_is_short(report->written);
    const bool few = report->named <= REPORT_MIN && report->named_before <= REPORT_MIN;
    const int64_t rows = (few || is_short ? REPORT_MIN : 1) + (now - report->filled_ns) / ROW_NS;
    const size_t paced = hurries || rows > REPORT_MAX ? REPORT_MAX : (size_t)rows;

    report->filled_ns = now;
    out->short_of_room = is_short;
    out->written = report->list;
    out->n_written = 0;
    if (report->ignored) { /* a follower learns only whether the list is empty */
        struct gfsi_worker_written_page first = {.entries = report->entries, .max = 1};

        out->written_ends = gfsi_worker_written_list(report->written, &first) == 0;
        report->pass.at = 0;
        return;
    }
    add_released(report, now, paced, is_short || hurries, out);
    add_open(report, now, out);
    add_unreleased(report, now, paced, is_short || hurries, out);
}

void gfsi_worker_written_report_answered(struct gfsi_worker_written_report *report,
                                         const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    const uint64_t index = response != NULL ? response->written_index : 0;

    /* A busy worker skips orders, and relies on getting them again. */
    report->repeats |= index == 0 || index != report->journal_index ||
                       response->n_labels + response->n_release_written +
                               response->n_orphan_written + response->n_cuts >
                           0;
    report->journal_index = index;
    /* The leader forgets the orphans that a pass has not named, so a pass with a gap begins again. */
    if (response == NULL || response->resend_all) {
        report->pass.at = 0;
        report->repeats = true;
    }
    report->ignored = response != NULL && response->ignores_written;
}
