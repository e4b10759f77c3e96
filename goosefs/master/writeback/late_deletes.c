/* Deletes that got no answer. Such a request may reach the origin after its repeat has succeeded, and would then destroy the next
 * object of that name. No condition prevents that: many stores ignore it, and a file that is renamed back has the same ETag. So
 * nothing is written to the path for a while. Paths are kept as hashes, and a collision only delays a step.
 *
 * The source of an unanswered rename is held likewise: a late rename or copy that finds no source replaces no target. */
#include <string.h>

#include <gfs/base/hash.h>
#include <gfs/base/log.h>

#include "writeback/late_priv.h"

#define HOLD_MS 30000

static size_t slot_of(uint32_t mount_id, const char *path, size_t len)
{
    return gfs_hash_bytes(GFS_HASH_INIT + mount_id, path, len) % GFSI_LATE_DELETES;
}

void gfsi_master_late_delete_note(const struct gfsi_master_step *step)
{
    struct gfsi_master_late_deletes *held = &step->follow->late_deletes;
    const char *path = step->work.from;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&step->follow->mutex);
    const int64_t now_ms = gfsi_master_now_ms();

    if (held->last_ms <= now_ms) {
        gfs_info(GFSI_LOG, "a delete or rename got no answer; write-back to the old path waits",
                 "path=%s ms=%d", GFS_Q(path), HOLD_MS);
    }

    held->last_ms = now_ms + HOLD_MS;
    held->at_ms[slot_of(step->mount_id, path, strlen(path))] = held->last_ms;
    for (const char *end = strchr(path, '/'); end != NULL; end = strchr(end + 1, '/')) {
        held->below_ms[slot_of(step->mount_id, path, (size_t)(end - path))] = held->last_ms;
    }
}

bool gfsi_master_late_delete_holds(const struct gfsi_master_follow *f, uint32_t mount_id,
                                   const char *path)
{
    const struct gfsi_master_late_deletes *held = &f->late_deletes;
    const int64_t now_ms = gfsi_master_now_ms();
    const size_t len = strlen(path);

    if (len == 0 || held->last_ms <= now_ms) {
        return false;
    }

    for (size_t i = 1; i <= len; i++) {
        if ((i == len || path[i] == '/') && held->at_ms[slot_of(mount_id, path, i)] > now_ms) {
            return true;
        }
    }

    return held->below_ms[slot_of(mount_id, path, len)] > now_ms;
}
