#include "tasks/recheck.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "store/written_priv.h"
#include "worker_priv.h"

#define PAGE    64
#define LOOK_NS GFS_NS_PER_S /* for suspects, and for errors of the disk */

enum verdict { UNVERIFIABLE, INTACT, DAMAGED };

/* A verdict, or an error. */
static int verify(struct gfsi_worker_pace *pace, struct gfsi_worker_written_file *file,
                  const struct gfsi_worker_written_entry *entry, struct gfs_err *err)
{
    if (!entry->ended || entry->crc_length != entry->length) {
        return UNVERIFIABLE;
    }

    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = {.file = file,
                                                                        .is_sequential = true};
    int rc = 0;

    for (uint64_t at = 0; at < entry->length && rc == 0;) {
        if (!gfsi_worker_pace_wait(pace, (uint32_t)reader.bytes_read)) {
            return gfs_err_set(err, GFS_ECANCELLED, "worker is stopping");
        }
        reader.bytes_read = 0;
        rc = gfsi_worker_written_verify_step(&reader, &at, entry->length, NULL);
    }
    if (rc == GFS_ENOMEM) {
        return gfs_err_set(err, rc, "out of memory");
    }
    return rc == 0 ? INTACT : reader.found_damage ? DAMAGED : UNVERIFIABLE;
}

int gfsi_worker_recheck_file(struct gfsi_worker_pace *pace, struct gfsi_worker_written_file *file,
                             const struct gfsi_worker_written_entry *entry, struct gfs_err *err)
{
    const int verdict = verify(pace, file, entry, err);

    return verdict < 0 ? verdict : verdict == INTACT;
}

/* Damage makes the operator remove a file, so it takes two reads: the origin may have sent a spilled segment wrong. An empty file
 * may have lost all its bytes, and had no checksum. */
static int judge(struct gfsi_worker_pace *pace, struct gfsi_worker_written_file *file,
                 struct gfsi_worker_written *written, struct gfsi_worker_written_id id)
{
    const uint64_t edits = gfsi_worker_written_edits(file);
    struct gfsi_worker_written_entry entry;
    int verdict = DAMAGED;

    for (int reads = 0; reads < 2 && verdict == DAMAGED; reads++) {
        verdict = gfsi_worker_written_describe(written, id, &entry) == 0 && entry.length > 0
                      ? verify(pace, file, &entry, NULL)
                      : UNVERIFIABLE;
    }
    if (verdict == DAMAGED && gfsi_worker_written_confirm_damage(file, edits)) {
        gfs_warn("worker", "a written file does not match its checksum",
                 "file=%" PRIx64 " inode=%" PRIu64, id.file_id, id.inode_id);
    }
    return verdict;
}

/* True: the file's doubt has ended. That says that its bytes are on the disk, which a read proves only after a reboot. */
static bool check(struct gfsi_worker_written *written, struct gfsi_worker_pace *pace,
                  struct gfsi_worker_written_id id, bool after_reboot)
{
    const struct gfs_write_ticket ticket = {.inode_id = id.inode_id, .file_id = id.file_id};
    struct gfsi_worker_written_file *file = NULL;
    const bool cleared = gfsi_worker_written_find(written, &ticket, &file, NULL) == 0 &&
                         judge(pace, file, written, id) == INTACT && after_reboot &&
                         gfsi_worker_written_end_doubt(file);

    gfsi_worker_written_unref(file);
    return cleared;
}

static void check_after_reboot(const struct gfs_worker *worker)
{
    struct gfsi_worker_written *written = gfsi_worker_store_written(worker->store);
    struct gfsi_worker_written_entry entries[PAGE];
    struct gfsi_worker_written_page page = {.entries = entries, .max = PAGE};
    struct gfsi_worker_pace pace = {.ticker = worker->recheck};
    size_t found = 0;
    size_t intact = 0;

    do {
        const size_t n = gfsi_worker_written_list(written, &page);

        for (size_t i = 0; i < n; i++) {
            const struct gfsi_worker_written_id id = {.inode_id = entries[i].inode_id,
                                                      .file_id = entries[i].file_id};

            found += entries[i].in_doubt;
            intact += entries[i].in_doubt && check(written, &pace, id, true);
        }
    } while (page.at != 0 && gfs_ticker_sleep(worker->recheck, 0));

    if (found > 0) {
        gfs_info("worker", "checked the unsynced files from before the reboot",
                 "intact=%zu in_doubt=%zu", intact, found - intact);
    }
}

int64_t gfsi_worker_recheck_tick(void *arg)
{
    const struct gfs_worker *worker = arg;
    struct gfsi_worker_written *written = gfsi_worker_store_written(worker->store);
    struct gfsi_worker_written_id id;

    check_after_reboot(worker);
    while (gfs_ticker_sleep(worker->recheck, LOOK_NS)) {
        gfsi_worker_written_check_idle(written);
        while (gfsi_worker_written_take_suspect(written, &id)) {
            check(written, &(struct gfsi_worker_pace){.ticker = worker->recheck}, id, false);
        }
    }
    return GFS_TICKER_IDLE;
}
