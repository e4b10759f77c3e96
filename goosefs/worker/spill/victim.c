/* What is spilled: which file, in segments of which size, and which segment next.
 *
 * A file may be written at several places at once, as downloaders do. Each place is a stream. A segment that a stream is still
 * filling would have to come back at once, so it goes last. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/client/data_proto.h>

#include "store/written_priv.h"

#define STREAMS_MAX 64 /* of one file; the least recently written one is forgotten */
#define STREAM_GAP  (UINT64_C(256) << 10) /* between two writes of one stream */
#define QUOTAS_MIN  256 /* small segments still let a file grow to so many times the quota */

struct last_write {
    uint64_t from, to;
};

struct gfsi_worker_spill_streams {
    size_t n;
    struct last_write of[STREAMS_MAX]; /* the latest first */
};

/* ---- streams; under `io` -------------------------------------------------------------------- */

static size_t count_streams(const struct gfsi_worker_written_file *file)
{
    return file->streams != NULL ? file->streams->n : 0;
}

/* The latest stream whose last write overlaps [from, to). STREAMS_MAX: none. */
static size_t find_stream(const struct gfsi_worker_written_file *file, uint64_t from, uint64_t to)
{
    for (size_t i = 0; i < count_streams(file); i++) {
        if (file->streams->of[i].from < to && file->streams->of[i].to > from) {
            return i;
        }
    }
    return STREAMS_MAX;
}

void gfsi_worker_spill_note_write(struct gfsi_worker_written_file *file, uint64_t from, uint64_t to)
{
    if (file->streams == NULL && to > GFSI_SPILL_SEGMENT_MIN) {
        file->streams = calloc(1, sizeof(*file->streams));
    }

    struct gfsi_worker_spill_streams *streams = file->streams;

    if (streams == NULL) {
        return;
    }

    size_t i = find_stream(file, from > STREAM_GAP ? from - STREAM_GAP : 0, to + STREAM_GAP);

    if (i == STREAMS_MAX) {
        streams->n += streams->n < STREAMS_MAX;
        i = streams->n - 1;
    }
    if (streams->of[0].from != from || streams->of[0].to != to) { /* else it is tried again */
        atomic_store(&file->lacks_victim, false);
    }
    memmove(streams->of + 1, streams->of, i * sizeof(*streams->of));
    streams->of[0] = (struct last_write){from, to};
}

/* ---- segments ------------------------------------------------------------------------------- */

uint64_t gfsi_worker_written_segment_size(const struct gfsi_worker_written_file *file)
{
    return file->spill != NULL ? gfsi_worker_spill_log_info(file->spill).segment_size
                               : GFSI_SPILL_SEGMENT_MIN;
}

/* Halves `size` until `count` segments take at most a quarter of `room`. */
static uint64_t fit(uint64_t size, uint64_t count, uint64_t room)
{
    while (size > GFSI_SPILL_SEGMENT_MIN && size * count > room / 4) {
        size /= 2;
    }
    return size;
}

uint64_t gfsi_worker_spill_segment_max(const struct gfsi_worker_dir *dir)
{
    return fit(GFS_DATA_SNAPSHOT_UNIT, GFSI_SPILLS_MAX, dir->space.quota);
}

/* The cache is full, so the room that the file has now is its share. It will keep its first segment, and one for each stream. */
static uint64_t plan_size(const struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);
    const uint64_t max = gfsi_worker_spill_segment_max(file->object.dir);
    uint64_t size = fit(max, 1 + count_streams(file), file->object.space.bytes);

    while (size < max &&
           (atomic_load(&file->length) / size > GFSI_SPILL_SEGMENTS_MAX ||
            file->object.dir->space.quota / size > GFSI_SPILL_SEGMENTS_MAX / QUOTAS_MIN)) {
        size *= 2;
    }
    return size;
}

static bool is_sent(const struct gfsi_worker_written_file *file, uint64_t segment)
{
    for (const struct gfsi_worker_spill_job *job = file->spill_jobs; job != NULL; job = job->next) {
        if (job->segment == segment) {
            return true;
        }
    }
    return gfsi_worker_spill_log_find(file->spill, segment).number != 0;
}

/* The first segment always stays: formats such as zip and HDF5 rewrite it last. So does the latest stream's. Other streams keep
 * theirs until a write needs that room. */
bool gfsi_worker_spill_choose_segment(struct gfsi_worker_spill_job *job, int fd)
{
    const struct gfsi_worker_written_file *file = job->file;
    const uint64_t size =
        file->spill != NULL ? gfsi_worker_written_segment_size(file) : plan_size(file);
    const uint64_t full = atomic_load(&file->length) / size;
    const uint64_t end = full < GFSI_SPILL_SEGMENTS_MAX ? full : GFSI_SPILL_SEGMENTS_MAX;
    size_t oldest = 0;

    job->size = size;
    for (uint64_t segment = 1; segment < end && oldest < STREAMS_MAX; segment++) {
        const off_t data = lseek(fd, (off_t)(GFSI_WRITTEN_HEADER + segment * size), SEEK_DATA);

        segment = data < 0 ? end : ((uint64_t)data - GFSI_WRITTEN_HEADER) / size;

        const size_t stream = find_stream(file, segment * size, (segment + 1) * size);

        if (segment < end && stream > oldest && !is_sent(file, segment)) {
            oldest = stream;
            job->segment = (uint32_t)segment;
        }
    }
    return oldest == STREAMS_MAX || (oldest > 0 && job->is_urgent && file->spill_jobs == NULL);
}

/* ---- files; under the store's mutex --------------------------------------------------------- */

/* Only a leader that sends labels says which files must not go to the origin. */
static bool may_spill(const struct gfsi_worker_written_file *file)
{
    return !file->shown.ended && !atomic_load(&file->sealed) && !atomic_load(&file->failed) &&
           file->shown.label.time_ms != 0 &&
           (file->shown.label.flags & (GFS_LABEL_KEPT | GFS_LABEL_LOG | GFS_LABEL_ORPHAN)) == 0;
}

/* Its room without the two segments that stay. */
static int64_t surplus(const struct gfsi_worker_written_file *file)
{
    return (int64_t)file->object.space.bytes - 2 * (int64_t)gfsi_worker_written_segment_size(file);
}

enum rank { HELD_UP, SLOW, READY };

/* So that an origin which fails or hangs does not keep the files of other mounts from spilling. */
static enum rank rank_of(const struct gfsi_worker_written_file *file, int64_t failed_after_ns)
{
    const struct gfsi_worker_spiller *s = &file->all->spiller;
    const struct gfsi_worker_spill_load load = gfsi_worker_spill_load_of(s, file->shown.mount_id);
    const int64_t failed_ns = atomic_load(&file->spill_failed_ns);

    if (atomic_load(&file->lacks_victim) ||
        atomic_load(&file->length) < 2 * gfsi_worker_written_segment_size(file) ||
        (failed_ns != 0 && failed_ns > failed_after_ns) || load.running >= GFSI_SPILLS_MAX) {
        return HELD_UP;
    }
    return load.quick < load.running ? SLOW : READY;
}

/* While closed files take two thirds of the dirty bytes, their uploads free room with less traffic. A file that has spilled
 * before does not wait for those. */
struct gfsi_worker_written_file *gfsi_worker_spill_choose_file(struct gfsi_worker_written *written,
                                                               const struct gfsi_worker_dir *dir,
                                                               int64_t failed_after_ns,
                                                               bool uploads)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    struct gfsi_worker_written_file *largest = NULL;
    enum rank best = HELD_UP;
    uint64_t open = 0;

    GFS_MAP_EACH (file, &written->by_id, struct gfsi_worker_written_file, in_table) {
        if (file->object.dir == dir && may_spill(file)) {
            const enum rank rank = rank_of(file, failed_after_ns);

            open += file->object.space.bytes;
            if (rank > best ||
                (rank == best && largest != NULL && surplus(file) > surplus(largest))) {
                largest = file;
                best = rank;
            }
        }
    }
    if (largest == NULL ||
        (uploads && largest->spill == NULL && open <= dir->space.bytes[GFSI_PRIORITY_DIRTY] / 3)) {
        return NULL;
    }
    gfsi_worker_object_pin(&largest->object);
    return largest;
}
