/* Files that were removed while a client had them open, and whose client is gone: nobody else removes their hidden names.
 *
 * Clients that live touch theirs (goosefs/fuse/inode/removed.c), so the date of the last change tells when one was heard of. It
 * is in the journal, and each leader knows it. But it is of a wall clock, and those of leaders differ, or jump. So a leader
 * removes nothing before its own clock has gone steadily for so long that each client has touched its files by it. */
#include "writers/abandoned_files_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/name.h>

#include "quorum/quorum_priv.h"

#define HOUR      (INT64_C(3600) * 1000)
#define LOOK_EACH 250  /* ms between two parts of a pass through all directories */
#define LOOKS     1000 /* in a part: a few ms */
#define TURN_MAX  64   /* files that are removed in one go */

struct found {
    uint64_t inode_id;
    uint64_t parent_id;
    char name[GFS_NAME_HIDDEN_SIZE];
};

/* Whether dates can be compared with this leader's clock. */
static bool is_steady(struct gfsi_master_abandoned *a, uint64_t term, int64_t now_ms,
                      int64_t interval)
{
    int64_t offset = gfs_clock_wall_ms() - now_ms;

    if (a->term != term || offset - a->offset_ms > interval || a->offset_ms - offset > interval) {
        a->term = term;
        a->offset_ms = offset;
        a->steady_ms = now_ms + 2 * interval;
    }

    return now_ms >= a->steady_ms;
}

/* A file that has a writer is not looked at: a writer that is gone ends first (silent_writers.c). */
static size_t find(struct gfsi_master_abandoned *a, struct gfs_master *m, int64_t before_ms,
                   struct found *out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;
    size_t looks = LOOKS;
    size_t n = 0;
    int rc = gfsi_master_view_open(m->ns, &view, NULL);

    while (rc == 0 && n < TURN_MAX &&
           gfsi_master_view_next_removed(view, &a->at, &looks, &inode) == 1) {
        if (inode.ctime_ms < before_ms && (inode.flags & GFSI_OPEN) == 0) {
            out[n].inode_id = inode.id;
            out[n].parent_id = inode.parent_id;
            snprintf(out[n].name, sizeof(out[n].name), "%.*s", (int)inode.name.len, inode.name.s);
            n++;
        }
    }

    return n;
}

static void remove_all(struct gfs_master *m, const struct found *files, size_t n)
{
    struct gfsi_master_flight flight = GFSI_FLIGHT_INIT;

    for (size_t i = 0; i < n; i++) {
        Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
        Goosefs__V1__RemoveEntry removal = GOOSEFS__V1__REMOVE_ENTRY__INIT;

        gfs_info(GFSI_LOG, "a removed file is open nowhere any more, and goes", "inode=%" PRIu64,
                 files[i].inode_id);
        removal.parent_id = files[i].parent_id;
        removal.name.data = (uint8_t *)(uintptr_t)files[i].name;
        removal.name.len = strlen(files[i].name);
        removal.time_ms = gfs_clock_wall_ms();
        entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE;
        entry.remove = &removal;
        gfsi_master_flight_propose(m, &flight, &entry, TURN_MAX);
    }

    (void)gfsi_master_flight_end(&flight); /* the next pass finds what is still there */
}

void gfsi_master_abandoned_turn(struct gfsi_master_abandoned *a, struct gfs_master *m,
                                uint64_t term)
{
    int64_t interval = gfs_name_hidden_interval(m->opts.removed_timeout_ms, HOUR);
    int64_t before_ms = gfs_clock_wall_ms() - m->opts.removed_timeout_ms;
    int64_t now_ms = gfsi_master_now_ms();
    struct found files[TURN_MAX];
    int64_t pause_ms;

    if (m->opts.removed_timeout_ms < 0 || !is_steady(a, term, now_ms, interval) ||
        now_ms < a->look_ms) {
        return;
    }

    remove_all(m, files, find(a, m, before_ms, files));

    /* A pass reads a page of each directory, so there are few. */
    pause_ms = a->at.len == 0 ? m->opts.removed_timeout_ms / 8 : 0;
    a->look_ms = now_ms + (pause_ms > LOOK_EACH ? pause_ms : LOOK_EACH);
}
