/* Copies of single objects, and the proof that an object is one. */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/ufs/bulk.h>

#include "writeback/step_priv.h"

#define CHUNK ((size_t)4 << 20)
#define END   (UINT64_C(256) << 10)
/* Keys that a listing of a page's targets may have besides them. With more, others write there, or the store can't skip keys. */
#define OTHER_KEYS_MAX 1000

int gfsi_master_step_copy(struct gfsi_master_job *job, const char *from,
                          const struct gfs_ufs_stat *stat, const struct gfs_ufs_target *to,
                          enum gfs_ufs_copy_checks checks, char *version)
{
    __atomic_store_n(&job->step->untouched, false, __ATOMIC_RELAXED);

    const uint64_t unanswered = gfs_ufs_unanswered();
    const int rc = gfs_ufs_copy_checked(job->ufs, from, stat->version_exact ? stat->version : NULL,
                                        to, checks, version, job->err);

    /* The repeat of a request whose answer was lost may have met that request's copy. */
    if ((rc == GFS_EEXIST || rc == GFS_ECHANGED) && gfs_ufs_unanswered() != unanswered) {
        return gfs_err_wrap(job->err, GFS_EUNAVAIL, "the copy got no answer");
    }

    /* For a step, ABORTED means that it is outdated: it would be repeated at once, and never be reported. */
    return rc == GFS_EABORTED ? GFS_EUNAVAIL : rc;
}

bool gfsi_master_same_etag(struct gfsi_master_job *job, const struct gfs_ufs_stat *a,
                           const struct gfs_ufs_stat *b)
{
    struct gfs_ufs_write_limits limits = {.parts_max = 0};

    (void)gfs_ufs_write_limits_of(job->ufs, &limits, NULL);
    return limits.versions_are_digests && a->size == b->size && strcmp(a->version, b->version) == 0;
}

void gfsi_master_copies_list(struct gfsi_master_job *job, const char *to, const char *after,
                             const struct gfs_ufs_listing *page, enum gfsi_master_copy_state from,
                             enum gfsi_master_copy_state *states)
{
    const size_t n = gfs_ufs_listing_count(page);
    struct gfs_ufs_listing *rows = NULL;
    size_t at = 0;

    for (size_t i = 0; i < n; i++) {
        const struct gfs_ufs_entry *entry = gfs_ufs_listing_at(page, i);
        const struct gfs_ufs_entry *row;

        if (states[i] != from || entry->stat.type != GFS_UFS_FILE) {
            continue;
        }

        if (rows == NULL &&
            gfs_ufs_list_after(job->ufs, to, after, n + OTHER_KEYS_MAX, &rows, NULL) != 0) {
            return;
        }

        while ((row = gfs_ufs_listing_at(rows, at)) != NULL && strcmp(row->name, entry->name) < 0) {
            at++;
        }

        const bool is_listed = row != NULL && strcmp(row->name, entry->name) == 0;

        if (from == GFSI_COPY_UNCHECKED && !is_listed) {
            states[i] = GFSI_COPY_FREE;
        } else if (from == GFSI_COPY_REPORTED && is_listed && row->stat.type == GFS_UFS_FILE &&
                   gfsi_master_same_etag(job, &row->stat, &entry->stat)) {
            states[i] = GFSI_COPY_LISTED;
        }
    }

    gfs_ufs_listing_free(rows);
}

struct object {
    const char *path;
    const struct gfs_ufs_stat *stat;
};

static int read_chunk(struct gfsi_master_job *job, struct object object, uint64_t at, size_t len,
                      char *buffer)
{
    const struct gfs_ufs_range range = {.path = object.path,
                                        .version = object.stat->version,
                                        .object_size = object.stat->size,
                                        .offset = at,
                                        .length = len};

    return gfs_ufs_read(job->ufs, &range, buffer, NULL, job->err);
}

/* Whether two objects of one size are equal from `at` to `end`: 1 or 0. */
static int compare(struct gfsi_master_job *job, struct object a, struct object b, uint64_t at,
                   uint64_t end)
{
    char *buffer gfs_auto_free = malloc(2 * CHUNK);
    int rc = buffer != NULL ? 0 : GFS_ENOMEM;

    for (; rc == 0 && at < end; at += CHUNK) {
        const size_t len = end - at < CHUNK ? (size_t)(end - at) : CHUNK;

        rc = raft_node_is_leader(job->m->node) ? 0 : GFS_EABORTED;
        rc = rc != 0 ? rc : read_chunk(job, a, at, len, buffer);
        rc = rc != 0 ? rc : read_chunk(job, b, at, len, buffer + CHUNK);
        if (rc == 0 && memcmp(buffer, buffer + CHUNK, len) != 0) {
            return 0;
        }
    }

    return rc != 0 ? rc : 1;
}

int gfsi_master_same_bytes(struct gfsi_master_job *job, const struct gfs_ufs_stat *from,
                           const struct gfs_ufs_stat *to)
{
    if (to->type != GFS_UFS_FILE || to->size != from->size ||
        gfsi_master_same_etag(job, from, to)) {
        return to->type == GFS_UFS_FILE && to->size == from->size;
    }

    return compare(job, (struct object){job->step->work.from, from},
                   (struct object){job->step->work.to, to}, 0, from->size);
}

int gfsi_master_same_ends(struct gfsi_master_job *job, const char *from_path,
                          const struct gfs_ufs_stat *from, const char *to_path,
                          const struct gfs_ufs_stat *to)
{
    const struct object a = {from_path, from};
    const struct object b = {to_path, to};
    const uint64_t size = from->size;

    if (to->size != size) {
        return 0;
    }

    const int rc = compare(job, a, b, 0, size > 2 * END ? END : size);

    return rc == 1 && size > 2 * END ? compare(job, a, b, size - END, size) : rc;
}
