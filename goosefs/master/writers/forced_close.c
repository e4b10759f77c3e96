/* When, and at which length, the leader closes the file of a silent writer (docs/decisions/015-written-files-on-workers.md). */
#include "writers/writers_priv.h"

#include <inttypes.h>

#include <gfs/base/log.h>

#include "master_priv.h"
#include "registry/placement_priv.h"

/* A heartbeat from around the writer's last report proves nothing: the writer or its successor may have written more since. */
static bool is_final(const struct gfsi_master_writer *writer, const struct gfsi_master_written *has)
{
    return has->heard_ms - writer->heard_ms > GFSI_WRITER_SILENT / 2;
}

static const struct gfsi_master_written *report_of(const struct gfsi_master_writer *writer,
                                                   uint64_t worker)
{
    for (size_t i = 0; i < writer->n_has; i++) {
        if (writer->has[i].worker == worker) {
            return &writer->has[i];
        }
    }

    return NULL;
}

/* A holder that has stayed and names no copy shows that nothing was written: the first write creates the file. One that was away
 * may have lost the file in a reboot. */
static bool awaits_holder(const struct gfs_master *m, const struct gfsi_master_writer *writer)
{
    const int64_t now_ms = gfsi_master_now_ms();
    bool awaits = false;

    for (size_t i = 0; i < writer->at.n; i++) {
        const uint64_t worker = writer->at.workers[i];
        const struct gfsi_master_written *has = report_of(writer, worker);
        const bool answered =
            (has != NULL && is_final(writer, has)) ||
            gfsi_master_placement_has_stayed(m->placement, worker, writer->heard_ms, now_ms);

        if (answered && (has == NULL || has->soundness == GFSI_COPY_SOUND)) {
            return false;
        }

        awaits |= !answered && gfsi_master_placement_is_awaited(m->placement, worker, now_ms);
    }

    return awaits;
}

/* Any copy that has not failed has all synced bytes, also after a reboot. */
static bool knows_synced_length(const struct gfsi_master_writer *writer)
{
    for (size_t i = 0; i < writer->at.n; i++) {
        const struct gfsi_master_written *has = report_of(writer, writer->at.workers[i]);

        if (has != NULL && is_final(writer, has) && has->soundness != GFSI_COPY_FAILED) {
            return true;
        }
    }

    return false;
}

bool gfsi_master_writer_is_silent(const struct gfsi_master_writer *writer)
{
    return gfsi_master_now_ms() - writer->heard_ms > gfsi_master_writer_patience(writer);
}

bool gfsi_master_writer_may_end(const struct gfs_master *m, const struct gfsi_master_writer *writer)
{
    return gfsi_master_writer_is_silent(writer) &&
           (!writer->at.lags || knows_synced_length(writer)) &&
           (gfs_sdk_is_proof(writer->at.proof) || !awaits_holder(m, writer));
}

/* Which reports count, from the best choice to the last. A holder's older report stays if a reboot has lost its copy. */
enum reports { FINAL, OF_LIVE_WORKERS, ANY };

static bool counts(const struct gfs_master *m, const struct gfsi_master_writer *writer,
                   const struct gfsi_master_written *has, enum reports which)
{
    return which == ANY ||
           (which == FINAL
                ? is_final(writer, has)
                : gfsi_master_placement_is_live(m->placement, has->worker, gfsi_master_now_ms()));
}

/* Each sound copy has all that was acknowledged, and may have a part of what was not. So the shortest is right. Without one,
 * the longest copy in doubt has lost least. UINT64_MAX: none has said anything. */
static uint64_t find_held(const struct gfs_master *m, const struct gfsi_master_holders *at,
                          const struct gfsi_master_writer *writer, enum reports which)
{
    struct gfsi_master_written best = {.length = UINT64_MAX};

    for (size_t i = 0; i < writer->n_has; i++) {
        const struct gfsi_master_written *has = &writer->has[i];
        const bool has_sound = best.soundness == GFSI_COPY_SOUND;
        const bool better = has->soundness == GFSI_COPY_SOUND
                                ? !has_sound || has->length < best.length
                                : !has_sound && has->length > best.length;

        if ((best.worker == 0 || better) && gfsi_master_is_holder(at, has->worker) &&
            counts(m, writer, has, which)) {
            best = *has;
        }
    }

    return best.length;
}

/* Whether a reboot has hit every copy, so that only unsynced bytes are missing. */
static bool have_all_rebooted(const struct gfsi_master_holders *at,
                              const struct gfsi_master_writer *writer)
{
    size_t n = 0;

    for (size_t i = 0; i < writer->n_has; i++) {
        const struct gfsi_master_written *has = &writer->has[i];

        n += gfsi_master_is_holder(at, has->worker) && has->soundness == GFSI_COPY_IN_DOUBT &&
             is_final(writer, has);
    }

    return n > 0 && n == at->n;
}

/* Whether the origin's object, if there is one, may be replaced by what a power failure has left. Unless the writer has truncated
 * the file, that rest begins with the last closed version, which the workers have synced. */
static bool may_replace_object(const struct gfsi_master_inode *inode)
{
    return (inode->flags & GFSI_ABSENT) != 0 || inode->edit_of != 0;
}

/* A worker that is gone with the writer did not live to say how much it has. What was reported counts unless a power failure
 * explains the lack: a worker may have lost synced bytes, and a writer reports a truncation before its workers get it. */
static uint64_t find_length(const struct gfs_master *m, const struct gfsi_master_inode *inode,
                            const struct gfsi_master_holders *at,
                            const struct gfsi_master_writer *writer)
{
    if (have_all_rebooted(at, writer) && may_replace_object(inode)) {
        return find_held(m, at, writer, FINAL);
    }

    uint64_t length = find_held(m, at, writer, FINAL);

    length = length != UINT64_MAX ? length : find_held(m, at, writer, OF_LIVE_WORKERS);
    length = length != UINT64_MAX ? length : find_held(m, at, writer, ANY);
    return length == UINT64_MAX || length < inode->length ? inode->length : length;
}

void gfsi_master_writers_end_entry(const struct gfs_master *m, struct gfsi_master_view *view,
                                   const struct gfsi_master_inode *inode,
                                   const struct gfsi_master_holders *at,
                                   const struct gfsi_master_writer *writer,
                                   Goosefs__V1__WriteEntry *out)
{
    uint64_t length = find_length(m, inode, at, writer);

    gfs_warn("master", "a writer is silent, and its file is closed",
             "inode=%" PRIu64 " writer=%016" PRIx64 " bytes=%" PRIu64, inode->id, at->writer,
             length);
    if (length < inode->length) {
        char path[GFSI_PATH_MAX];
        const int rc = gfsi_master_view_path(view, inode->id, path, sizeof(path));

        gfs_warn("master", "a reboot has lost the unsynced end of an open file",
                 "inode=%" PRIu64 " path=%s from=%" PRIu64 " to=%" PRIu64, inode->id,
                 GFS_Q(rc == 0 ? path : ""), length, inode->length);
    }

    goosefs__v1__write_entry__init(out);
    out->inode_id = inode->id;
    out->writer = at->writer;
    out->proof = at->proof;
    out->closes = true;
    out->length = length;
    out->mtime_ms = inode->mtime_ms;
    out->mtime_ns = inode->mtime_ns;
    out->workers = (uint64_t *)(uintptr_t)at->workers;
    out->n_workers = at->n;
    out->keep = gfsi_master_keeps_written(m, view, inode, at);
    out->mark = at->mark;
    out->keeps_ctime = true;
}
