#include "orphans/timeline_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>

#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#include "namespace/timeline_end_priv.h"
#include "writers/writers_priv.h"
#include "quorum/quorum_priv.h"
#include "quorum/transport_priv.h"

#define GROUP "timeline.group" /* "GROUP FIRST": the first inode id or node of that group */

static bool read_end(struct gfsi_master_view *view, uint64_t timeline, uint64_t *out)
{
    char key[GFSI_TIMELINE_TEXT];
    char value[GFSI_TIMELINE_TEXT];

    snprintf(key, sizeof(key), GFSI_TIMELINE_END, timeline);
    return gfsi_master_view_setting(view, key, value, sizeof(value)) == 0 &&
           gfs_parse_u64(value, UINT64_MAX, out) == 0;
}

static bool read_group(struct gfsi_master_view *view, uint64_t *out_group, uint64_t *out_first)
{
    char value[GFSI_TIMELINE_TEXT];

    return gfsi_master_view_setting(view, GROUP, value, sizeof(value)) == 0 &&
           sscanf(value, "%" SCNx64 " %" SCNu64, out_group, out_first) == 2;
}

static int record_group(struct gfs_master *m, uint64_t first)
{
    char value[GFSI_TIMELINE_TEXT];

    snprintf(value, sizeof(value), "%016" PRIx64 " %" PRIu64, raft_node_group(m->node), first);
    return gfsi_master_propose_setting(m, GROUP, value, NULL, NULL);
}

void gfsi_master_timeline_begin(struct gfs_master *m, uint64_t term)
{
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_state state;
    char key[GFSI_TIMELINE_TEXT];
    char value[GFSI_TIMELINE_TEXT];
    uint64_t end = 0;
    uint64_t id = 0;
    uint64_t group = 0;
    uint64_t first = 0;

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0) {
        return; /* the next turn does it */
    }

    const struct gfsi_master_timeline last = gfsi_master_view_last_timeline(view);
    const bool has_end = read_end(view, last.id, &end);
    const bool has_group = read_group(view, &group, &first);

    gfsi_master_view_state(view, &state);
    gfsi_master_view_close(view); /* the journal waits for views */
    if (!state.written || last.term >= term || state.applied_term > term ||
        getrandom(&id, sizeof(id), 0) != (ssize_t)sizeof(id)) {
        return;
    }

    if ((!has_group || group != raft_node_group(m->node)) &&
        record_group(m, has_group ? state.next_id : 0) != 0) {
        return;
    }

    /* Apply has recorded the end, unless no later term has an entry yet, or an older master led or applied the first one. It is
     * proposed all the same, for such masters. */
    end = has_end ? end : state.applied_index;
    snprintf(key, sizeof(key), GFSI_TIMELINE_END, last.id);
    snprintf(value, sizeof(value), "%" PRIu64, end);
    if (last.id != 0 && gfsi_master_propose_setting(m, key, value, NULL, NULL) != 0) {
        return;
    }

    snprintf(value, sizeof(value), "%016" PRIx64 " %" PRIu64, id | 1, term);
    (void)gfsi_master_propose_setting(m, GFSI_TIMELINE, value, NULL, NULL);
}

uint64_t gfsi_master_timeline_current(struct gfsi_master_view *view)
{
    const struct gfsi_master_timeline last = gfsi_master_view_last_timeline(view);
    struct gfsi_master_state state;

    gfsi_master_view_state(view, &state);
    return last.term == state.applied_term ? last.id : 0;
}

bool gfsi_master_timeline_includes(struct gfsi_master_view *view, uint64_t timeline, uint64_t index)
{
    uint64_t end = 0;

    return read_end(view, timeline, &end) && index <= end;
}

bool gfsi_master_timeline_predates_group(const struct gfs_master *m, struct gfsi_master_view *view,
                                         uint64_t number)
{
    uint64_t group = 0;
    uint64_t first = 0;

    return read_group(view, &group, &first) &&
           (group != raft_node_group(m->node) || number < first);
}

/* ---- labels --------------------------------------------------------------------------------- */

static bool parse_id(struct gfsi_master_str text, uint32_t *out)
{
    char number[GFSI_OWNER_MAX + 1];
    uint64_t id = 0;

    snprintf(number, sizeof(number), "%.*s", (int)text.len, text.len > 0 ? text.s : "");
    if (gfs_parse_u64(number, UINT32_MAX - 1, &id) != 0) {
        return false;
    }

    *out = (uint32_t)id;
    return true;
}

/* `at` NULL: the journal does not name the file yet. A closed file spills only while it is replicated. */
static bool forbids_spilling(struct gfs_master *m, struct gfsi_master_view *view,
                             const struct gfsi_master_inode *inode,
                             const struct gfsi_master_holders *at)
{
    if (at != NULL && (inode->flags & GFSI_OPEN) == 0) {
        return at->kept;
    }

    return at != NULL ? gfsi_master_keeps_written(m, view, inode, at)
                      : gfsi_master_keeps(m, view, inode);
}

int gfsi_master_label_make(struct gfs_master *m, struct gfsi_master_view *view,
                           const struct gfsi_master_inode *inode, uint64_t writer, uint64_t worker,
                           struct gfs_label *out, char path[GFSI_PATH_MAX])
{
    struct gfsi_master_holders at;
    int rc = gfsi_master_view_path(view, inode->id, path, GFSI_PATH_MAX);

    if (rc != 0) {
        return rc;
    }

    *out = (struct gfs_label){
        .group = raft_node_group(m->node),
        .timeline = gfsi_master_timeline_current(view),
        .index = gfsi_master_view_index(view),
        .time_ms = gfs_clock_wall_ms(),
        .parent_id = inode->parent_id,
        .path_hash = gfs_hash_text(GFS_HASH_INIT, path),
        .mode = inode->mode,
        /* An unnamed file may be linked at any moment, and another node's link can race with a removal. */
        .flags =
            gfsi_master_is_removed(inode) && !gfsi_master_is_unnamed(inode) && inode->links == 0
                ? GFS_LABEL_RELEASED
                : 0,
    };
    if (parse_id(inode->owner, &out->uid) && parse_id(inode->group, &out->gid)) {
        out->flags |= GFS_LABEL_OWNED;
    }

    const bool current = gfsi_master_view_holders(view, inode->id, &at) == 0 && at.writer == writer;

    if (forbids_spilling(m, view, inode, current ? &at : NULL)) {
        out->flags |= GFS_LABEL_KEPT;
    }

    if (!current) {
        return 0;
    }

    /* Length and date of an open file change all the time, and are left out. */
    out->flags |= GFS_LABEL_CURRENT;
    if ((inode->flags & GFSI_OPEN) == 0 && gfsi_master_is_holder(&at, worker)) {
        out->flags |= GFS_LABEL_CLOSED;
        out->length = inode->length;
        out->mtime_ms = inode->mtime_ms;
        out->mtime_ns = inode->mtime_ns;
    }

    return 0;
}
