/* A writer that is gone would keep its file from the origin for ever. */
#include "writers/silent_writers_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/name.h>

#include "writers/writers_priv.h"
#include "quorum/quorum_priv.h"

/* The table of writers does not follow what the end of a delegation changes in the journal. */
static bool may_end(const struct gfs_master *m, struct gfsi_master_view *view,
                    struct gfsi_master_writer *writer)
{
    return gfsi_master_writer_is_silent(writer) &&
           gfsi_master_view_holders(view, writer->inode_id, &writer->at) == 0 &&
           gfsi_master_writer_may_end(m, writer);
}

/* A writer that only the journal knows: its minute begins with this leader. BUSY: at a later look. */
static int adopt(struct gfsi_master_silent *s, struct gfsi_master_view *view, uint64_t inode_id,
                 uint64_t number)
{
    struct gfsi_master_holders at = {.n = 0};

    (void)gfsi_master_view_holders(view, inode_id, &at);
    at.writer = number;

    const struct gfsi_master_writer writer = gfsi_master_writer_begin(view, inode_id, &at);
    return gfsi_master_writers_adopt(s->m->writers, s->term, &writer, s->m->ns);
}

void gfsi_master_silent_look(struct gfsi_master_silent *s, struct gfsi_master_view *view,
                             const struct gfsi_master_work *work)
{
    struct gfsi_master_writers *writers = s->m->writers;
    struct gfsi_master_writer writer;
    struct gfsi_master_inode inode;

    if (work->kind != GFSI_WORK_WAITS || work->writer == 0 || s->n == GFSI_SILENT_MAX ||
        gfsi_master_view_inode(view, work->inode_id, &inode) != 0 ||
        (inode.flags & GFSI_OPEN) == 0) {
        return;
    }

    if (!gfsi_master_writers_get(writers, s->term, inode.id, &writer) ||
        writer.at.writer != work->writer) {
        if (adopt(s, view, inode.id, work->writer) == GFS_ECHANGED) {
            s->inodes[s->n++] = inode.id; /* end_writer() has a fresh view */
        }
    } else if (may_end(s->m, view, &writer)) {
        s->inodes[s->n++] = inode.id;
    }
}

/* What is left of a file when its views are closed: the journal waits for them. */
struct half {
    uint64_t inode_id;
    uint64_t parent_id;
    uint64_t mark;
    bool removed; /* it has its hidden name already */
    char name[GFSI_NAME_MAX + 1];
};

/* Clients of GooseFS show no file that nobody has completed, and nobody else completes it. So a half one is removed, as if
 * somebody had done so while it was open: it gets its hidden name first, which is no other file's. If it is renamed or
 * written just now, the next look finds it again. */
static int discard(struct gfs_master *m, struct half *half)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__RenameEntry renaming = GOOSEFS__V1__RENAME_ENTRY__INIT;
    Goosefs__V1__RemoveEntry removal = GOOSEFS__V1__REMOVE_ENTRY__INIT;
    char hidden[GFS_NAME_HIDDEN_SIZE];
    int rc = 0;

    gfs_name_hidden(half->inode_id, hidden);
    gfs_warn("master", "a client of GooseFS is gone, and its half file is removed",
             "inode=%" PRIu64 " name=%s", half->inode_id, GFS_Q(half->name));
    if (!half->removed) {
        renaming.parent_id = renaming.to_parent_id = half->parent_id;
        renaming.name = (ProtobufCBinaryData){strlen(half->name), (uint8_t *)half->name};
        renaming.to_name = (ProtobufCBinaryData){strlen(hidden), (uint8_t *)hidden};
        renaming.no_replace = true;
        renaming.inode_id = half->inode_id;
        renaming.mark = half->mark;
        renaming.time_ms = gfs_clock_wall_ms();
        entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME;
        entry.rename = &renaming;
        rc = gfsi_master_propose(m, &entry, NULL, NULL);
    }

    removal.parent_id = half->parent_id;
    removal.name = (ProtobufCBinaryData){strlen(hidden), (uint8_t *)hidden};
    removal.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE;
    entry.remove = &removal;
    return rc != 0 ? rc : gfsi_master_propose(m, &entry, NULL, NULL);
}

/* Whether nobody else can want the file. One with further names is somebody's. */
static bool is_half(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                    const struct gfsi_master_holders *at, struct half *out)
{
    struct gfsi_master_work work;

    if (!gfs_sdk_is_proof(at->proof) || inode->links > 0 ||
        gfsi_master_view_work(view, inode->id, &work) != 0) {
        return false;
    }

    *out = (struct half){.inode_id = inode->id,
                         .parent_id = inode->parent_id,
                         .mark = work.mark,
                         .removed = gfsi_master_is_removed(inode)};
    memcpy(out->name, inode->name.s, inode->name.len);
    return true;
}

static void end_writer(struct gfsi_master_silent *s, uint64_t inode_id)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__WriteEntry write;
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_holders at;
    struct gfsi_master_writer writer;
    struct gfsi_master_inode inode;
    struct half half;
    bool discards = false;
    int rc = gfsi_master_view_open(s->m->ns, &view, NULL);

    rc = rc != 0 ? rc : gfsi_master_view_inode(view, inode_id, &inode);
    rc = rc != 0 ? rc : gfsi_master_view_holders(view, inode_id, &at);
    /* Since the look it may have reported, or another client may have taken the file over. */
    if (rc == 0 && (!gfsi_master_writers_get(s->m->writers, s->term, inode_id, &writer) ||
                    writer.at.writer != at.writer)) {
        if ((inode.flags & GFSI_OPEN) != 0) {
            (void)adopt(s, view, inode_id, at.writer);
        }
        rc = GFS_EABORTED;
    } else if (rc == 0 && !may_end(s->m, view, &writer)) {
        rc = GFS_EABORTED;
    }

    if (rc == 0) {
        discards = is_half(view, &inode, &at, &half);
    }

    if (rc == 0 && !discards) {
        gfsi_master_writers_end_entry(s->m, view, &inode, &at, &writer, &write);
        entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE;
        entry.write = &write;
    }

    gfsi_master_view_close(view);
    if (rc == 0) {
        rc = discards ? discard(s->m, &half) : gfsi_master_propose(s->m, &entry, NULL, NULL);
    }

    if (rc == 0) {
        gfsi_master_writers_closed(s->m->writers, inode_id, at.writer);
    }
}

void gfsi_master_silent_end(struct gfsi_master_silent *s)
{
    while (s->n > 0) {
        end_writer(s, s->inodes[--s->n]);
    }
}
