#include "registry/load_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>

#define LIST_TRIES   5 /* of which the last ones wait long: the origin may be away for a moment */
#define VAIN_FAILED  4 /* rounds that may find no more, while parts fail ... */
#define VAIN_EVICTED 1 /* ... and while what was cached is gone again */
#define PAUSE_MS     1000  /* after the first one; then twice as long */
#define PAUSE_MAX_MS 30000 /* ... up to this */
#define HOPELESS     1000  /* failures, and nothing else */

void gfsi_load_begin(struct gfsi_load *l, unsigned copies)
{
    *l = (struct gfsi_load){.copies = copies};
}

static void end(struct gfsi_load *l, Goosefs__V1__LoadState state)
{
    l->phase = GFSI_LOAD_ENDED;
    l->state = state;
}

void gfsi_load_fail(struct gfsi_load *l, const char *why)
{
    gfs_str_copy(l->why, sizeof(l->why), why);
    end(l, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
}

static void pause_load(struct gfsi_load *l, int64_t now_ms, unsigned tries)
{
    int64_t ms = PAUSE_MS;

    for (unsigned i = 1; i < tries && ms < PAUSE_MAX_MS; i++) {
        ms *= 2;
    }

    l->next_ms = now_ms + (ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS);
}

/* ---- before the first round ----------------------------------------------------------------- */

void gfsi_load_listed(struct gfsi_load *l, int64_t now_ms, int rc, const char *why)
{
    if (rc == 0) {
        l->phase = GFSI_LOAD_COUNTS;
        l->vain = 0;
        *l->why = '\0';
        return;
    }

    if (rc == GFS_ENOENT || rc == GFS_ENAMETOOLONG || ++l->vain == LIST_TRIES) {
        gfsi_load_fail(l, why);
        return;
    }

    snprintf(l->why, sizeof(l->why), "waits for a listing: %.300s", why);
    pause_load(l, now_ms, l->vain);
}

void gfsi_load_count(struct gfsi_load *l, uint64_t bytes, unsigned copies)
{
    l->total.files++;
    l->total.bytes += bytes * copies;
}

/* What can't succeed is told before anything is asked of an origin. */
static bool fits(struct gfsi_load *l, const struct gfsi_load_cluster *cluster)
{
    char bytes[32];
    char room[32];
    char why[GFS_ERR_TEXT_MAX];

    l->capacity = cluster->capacity;
    /* More copies than workers mean all workers, once all have reported. */
    if (cluster->workers == 0 || (cluster->workers < l->copies && !cluster->settled)) {
        snprintf(why, sizeof(why), "%u copies are wanted, workers: %zu", l->copies,
                 cluster->workers);
    } else if (l->total.bytes > cluster->capacity) {
        snprintf(why, sizeof(why),
                 "it does not fit: %s with all copies, and the workers' caches keep %s (%" PRIu64
                 " and %" PRIu64 " bytes)",
                 gfs_format_size(l->total.bytes, bytes, sizeof(bytes)),
                 gfs_format_size(cluster->capacity, room, sizeof(room)), l->total.bytes,
                 cluster->capacity);
    } else {
        *l->why = '\0';
        return true;
    }

    if (cluster->settled) {
        gfsi_load_fail(l, why);
    } else {
        gfs_str_copy(l->why, sizeof(l->why), "waits until all workers have reported");
    }

    return false;
}

static void begin_round(struct gfsi_load *l, const struct gfsi_load_cluster *cluster)
{
    l->round++;
    l->pass = 0;
    l->now = (struct gfsi_load_sum){0};
    l->who = cluster->who;
    l->there = l->fetched = l->fetched_files = l->fetched_bytes = l->failed = l->homeless = 0;
    l->awaited = 0;
    l->was_hopeless = false;
    l->walked = false;
    l->n_missing = 0;
}

void gfsi_load_counted(struct gfsi_load *l, const struct gfsi_load_cluster *cluster)
{
    l->phase = GFSI_LOAD_LOADS;
    if (fits(l, cluster)) {
        begin_round(l, cluster);
    }
}

/* ---- rounds --------------------------------------------------------------------------------- */

static void show(struct gfsi_load *l)
{
    l->best.files_done =
        l->now.files_done > l->best.files_done ? l->now.files_done : l->best.files_done;
    l->best.bytes_done =
        l->now.bytes_done > l->best.bytes_done ? l->now.bytes_done : l->best.bytes_done;
}

static void note_missing(struct gfsi_load *l, uint64_t inode_id, const char *why)
{
    if (l->n_missing < GFSI_LOAD_MISSING_MAX) {
        struct gfsi_load_missing *missing = &l->missing[l->n_missing++];

        missing->inode_id = inode_id;
        snprintf(missing->why, sizeof(missing->why), "%.*s", GFSI_LOAD_WHY_MAX - 1, why);
    }
}

void gfsi_load_file_begins(struct gfsi_load *l, uint64_t bytes, bool last)
{
    l->now.files += last ? 1 : 0;
    l->now.bytes += bytes;
}

void gfsi_load_file_ends(struct gfsi_load *l, uint64_t inode_id, bool last, bool fetched, int rc,
                         const char *why)
{
    if (rc != 0) {
        l->homeless += l->pass == 0 ? 1 : 0;
        note_missing(l, inode_id, why);
        return;
    }

    l->now.files_done += last ? 1 : 0;
    if (fetched && l->round > 1) {
        l->fetched_files += last ? 1 : 0;
        note_missing(l, inode_id,
                     "it was cached, and is not any more: it was evicted, or has changed again");
    }

    show(l);
}

/* Not `there`: that number would fall with each upload, as it does with evictions. */
void gfsi_load_file_needs_no_part(struct gfsi_load *l, uint64_t bytes)
{
    l->now.bytes_done += bytes;
    show(l);
}

void gfsi_load_file_awaits_upload(struct gfsi_load *l)
{
    l->awaited++;
}

void gfsi_load_part_begins(struct gfsi_load *l)
{
    l->waits++;
}

void gfsi_load_part_ends(struct gfsi_load *l, uint64_t bytes, bool fetched, int rc)
{
    l->waits--;
    l->was_hopeless = l->was_hopeless || gfsi_load_is_hopeless(l);
    if (rc != 0) {
        l->failed++;
        return;
    }

    l->now.bytes_done += bytes;
    l->there += fetched ? 0 : 1;
    l->fetched += fetched ? 1 : 0;
    l->fetched_bytes += fetched ? bytes : 0;
    show(l);
}

void gfsi_load_walked(struct gfsi_load *l)
{
    l->walked = true;
}

bool gfsi_load_is_hopeless(const struct gfsi_load *l)
{
    return l->failed >= HOPELESS && l->there + l->fetched == 0;
}

bool gfsi_load_has_seen_all(const struct gfsi_load *l)
{
    return l->state == GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE ||
           (l->seen_all && !gfsi_load_is_hopeless(l));
}

/* Files may have come and gone since they were counted. */
static void finish(struct gfsi_load *l)
{
    l->total.files =
        l->now.files > l->total.files || l->failed == 0 ? l->now.files : l->total.files;
    l->total.bytes =
        l->now.bytes > l->total.bytes || l->failed == 0 ? l->now.bytes : l->total.bytes;
    l->best = l->now;
}

static void give_up(struct gfsi_load *l)
{
    char why[GFS_ERR_TEXT_MAX];

    finish(l);
    if (l->failed > 0) {
        /* The second pass may have made the other copies of a file whose home copy is missing. */
        const uint64_t most = l->total.files > l->homeless ? l->total.files - l->homeless : 0;

        l->best.files_done = l->best.files_done < most ? l->best.files_done : most;
        snprintf(why, sizeof(why), "%" PRIu64 " of %" PRIu64 " files are not cached: %s",
                 l->total.files - l->best.files_done, l->total.files,
                 l->n_missing > 0 ? l->missing[0].why : "");
        gfsi_load_fail(l, why);
        return;
    }

    l->best.files_done -= l->fetched_files;
    l->best.bytes_done -= l->fetched_bytes;
    snprintf(why, sizeof(why),
             "what it has cached does not stay, %" PRIu64 " of %" PRIu64
             " files: the caches are too small for it and what else is read, or files change again "
             "and again",
             l->fetched_files, l->total.files);
    gfsi_load_fail(l, why);
}

static void end_round(struct gfsi_load *l, int64_t now_ms, const struct gfsi_load_cluster *cluster)
{
    bool better = l->round == 1 || l->there > l->most || l->who != cluster->who;
    const bool all_there = l->failed == 0 && l->fetched == 0 && l->who == cluster->who;

    l->seen_all = l->seen_all || (!l->was_hopeless && !gfsi_load_is_hopeless(l));
    if (all_there && l->awaited == 0) {
        finish(l);
        *l->why = '\0';
        end(l, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
        return;
    }

    l->vain = better || all_there ? 0 : l->vain + 1;
    l->most = l->who != cluster->who || l->there > l->most ? l->there : l->most;
    if (l->vain > (l->failed > 0 ? VAIN_FAILED : VAIN_EVICTED)) {
        give_up(l);
        return;
    }

    *l->why = '\0';
    if (l->failed > 0) {
        snprintf(l->why, sizeof(l->why), "tries again what has failed: %.300s",
                 l->n_missing > 0 ? l->missing[0].why : "");
        pause_load(l, now_ms, l->vain);
    } else if (all_there) {
        snprintf(l->why, sizeof(l->why), "waits for the upload of %" PRIu64 " written files",
                 l->awaited);
        pause_load(l, now_ms, ++l->upload_waits);
    }

    begin_round(l, cluster);
}

static enum gfsi_load_step next_of_rounds(struct gfsi_load *l, int64_t now_ms,
                                          const struct gfsi_load_cluster *cluster)
{
    if (l->round == 0) {
        if (!fits(l, cluster)) {
            return l->phase == GFSI_LOAD_ENDED ? GFSI_LOAD_END : GFSI_LOAD_WAIT;
        }

        begin_round(l, cluster);
    }

    if (l->walked && l->waits == 0) {
        if (l->pass == 0 && l->copies > 1 && !gfsi_load_is_hopeless(l)) {
            l->pass++;
            l->walked = false;
        } else {
            end_round(l, now_ms, cluster);
        }
    }

    return l->phase == GFSI_LOAD_ENDED        ? GFSI_LOAD_END
           : l->walked || now_ms < l->next_ms ? GFSI_LOAD_WAIT
                                              : GFSI_LOAD_GIVE;
}

enum gfsi_load_step gfsi_load_next(struct gfsi_load *l, int64_t now_ms,
                                   const struct gfsi_load_cluster *cluster)
{
    switch (l->phase) {
    case GFSI_LOAD_LISTS: return now_ms < l->next_ms ? GFSI_LOAD_WAIT : GFSI_LOAD_LIST;
    case GFSI_LOAD_COUNTS: return GFSI_LOAD_COUNT;
    case GFSI_LOAD_LOADS: return next_of_rounds(l, now_ms, cluster);
    default: return GFSI_LOAD_END;
    }
}
