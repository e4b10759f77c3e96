/* From the targets of a load to parts of files, a page at a time: between two pages nothing is kept but where the walk is.
 *
 * Names and lengths that the masters don't know are asked of the origin while the files are counted. Then the page is walked
 * through once more. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/client/data_proto.h>

#include "origin/tree_priv.h"
#include "service/loads/load_job_priv.h"
#include "writeback/follow_priv.h"
#include "writers/writers_priv.h"

#define PAGE      1000
#define LACKS_MAX 128 /* questions to origins for one page */

_Static_assert(GFS_EXTENT_SIZE % GFSI_LOAD_PART == 0, "a part is in one extent");

/* ---- a page of files -------------------------------------------------------------------------- */

struct page {
    struct gfsi_load_job *job;
    struct gfsi_master_request r;
    bool counts;   /* else it gives */
    bool hopeless; /* it only looks for the end */
    bool full;     /* there is no room for more parts now */
    size_t looks;
    uint64_t lacks[LACKS_MAX]; /* inodes of which the origin has to tell more */
    size_t n_lacks;
    size_t unsure; /* names since the first of them: the next page begins there, and has as many */
    struct gfs_err err;
};

/* Whether the file that a link leads to is known; then *inode is it. */
static bool follow(struct page *page, const char *path, struct gfsi_master_inode *inode)
{
    char root[GFSI_PATH_MAX]; /* the target may have been renamed */
    char whole[2 * GFSI_PATH_MAX];
    char *found = gfs_arena_alloc(&page->r.arena, GFSI_PATH_MAX);
    int rc = found == NULL
                 ? GFS_ENOMEM
                 : gfsi_master_view_path(page->r.view, page->job->roots[page->job->target], root,
                                         sizeof(root));

    if (rc == 0) {
        snprintf(whole, sizeof(whole), "%s/%s", root, path);
        rc = gfsi_master_find_path(&page->r, whole, true, found, inode, NULL);
    }

    if (rc == GFSI_RUN_LOAD && page->counts && page->job->asked == 0) {
        page->lacks[page->n_lacks++] = page->r.load;
    }

    return rc == 0 && (inode->flags & (GFSI_DIRECTORY | GFSI_SYMLINK | GFSI_SPECIAL)) == 0;
}

static void count_file(struct page *page, const struct gfsi_master_inode *inode, bool counted)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&page->job->loads->mutex);

    struct gfsi_load_job *job = page->job;
    const unsigned copies = gfsi_load_copies(job);
    const uint64_t bytes = counted ? inode->length : 0;

    job->bytes[job->target] += bytes * copies;
    job->everywhere += copies > 1 && copies == job->loads->cluster.workers ? bytes : 0;
    gfsi_load_count(&job->rules, bytes, copies);
}

/* Under the mutex: the file gets no more parts. */
static void close_file(struct gfsi_load_job *job, int rc, const char *why)
{
    struct gfsi_load_file *file = job->file;

    if (rc != 0 && file->rc == 0) {
        file->rc = rc;
        snprintf(file->why, sizeof(file->why), "%.*s", GFSI_LOAD_WHY_MAX - 1, why);
        gfsi_load_part_begins(&job->rules);
        gfsi_load_part_ends(&job->rules, 0, false, rc);
    }

    file->whole = true;
    job->file = NULL;
    job->offset = 0;
    job->given = 0;
    gfsi_load_file_check(file);
}

/* Under the mutex. */
static int open_file(struct gfsi_load_job *job, const struct gfsi_master_inode *inode, bool counted)
{
    struct gfsi_load_file *file = calloc(1, sizeof(*file));

    if (file == NULL) {
        return GFS_ENOMEM;
    }

    file->job = job;
    file->inode_id = inode->id;
    file->version_id = inode->version_id;
    file->last = job->rules.pass > 0 || gfsi_load_copies(job) == 1;
    file->counted = counted;
    LIST_INSERT_HEAD(&job->files, file, in_job);
    gfsi_load_file_begins(&job->rules, counted ? inode->length * gfsi_load_copies_of_pass(job) : 0,
                          file->last);
    job->file = file;
    job->offset = 0;
    return 0;
}

/* A ticket for the file, or why there is none. */
static int sign(struct page *page, const struct gfsi_master_inode *inode,
                ProtobufCBinaryData *ticket, struct gfs_err *err)
{
    Goosefs__V1__FileInfo info;
    const char *path = "";
    int rc;

    if ((inode->flags & GFSI_LENGTH_UNKNOWN) != 0) {
        (void)gfsi_master_loader_begin(page->r.m->loader, GFSI_LOAD_CALLER, inode->mount_id,
                                       inode->id);
        return gfs_err_set(err, GFS_EUNAVAIL, "its origin does not tell its length");
    }

    rc = gfsi_master_info_ufs_path(&page->r, inode, &path);
    rc = rc != 0 ? rc : gfsi_master_info_file(&page->r, inode, "", path, &info);
    rc = rc != 0 ? rc : gfsi_master_info_sign(&page->r, inode, &info, err);
    if (rc != 0) {
        return rc;
    }

    *ticket = info.ticket;
    return ticket->len == 0
               ? gfs_err_set(err, GFS_ENAMETOOLONG, "its path at the origin is too long")
               : 0;
}

/* Workers get further copies from the origin, so a load that wants some waits for the upload. Not for a file that has none
 * coming, nor for a version from after the first round, and pins leave the copies to their next run. */
static bool needs_upload(const struct page *page, const struct gfsi_master_inode *inode)
{
    const struct gfsi_load_job *job = page->job;
    struct gfsi_master_holders at;

    return job->rules.pass > 0 && job->info->spares == 0 && inode->length > 0 &&
           (inode->flags & GFSI_OPEN) == 0 && inode->node < job->horizon &&
           gfsi_master_view_holders(page->r.view, inode->id, &at) == 0 && !at.kept &&
           at.n < gfsi_load_copies(job);
}

#define AWAITS_UPLOAD 1

/* What the origin does not have yet is cached where it is, as long as a worker that has it is there. */
static int check_written(struct page *page, const struct gfsi_master_inode *inode,
                         struct gfs_err *err)
{
    char why[GFS_ERR_TEXT_MAX] = "";

    if (gfsi_master_info_cached(page->r.m, page->r.view, inode) != inode->length) {
        return gfs_err_set(err, GFS_EUNAVAIL,
                           "the origin does not have it yet, and no live worker has it whole");
    }

    if (!needs_upload(page, inode)) {
        return 0;
    }

    return gfsi_master_follow_await(page->r.m->follow, page->r.view, inode, false, why) == 0
               ? AWAITS_UPLOAD
               : gfs_err_set(err, GFS_EUNAVAIL, "its write-back fails: %s", why);
}

/* Under the mutex. 1: there is no room for more parts now. */
static int give_parts(struct gfsi_load_job *job, const struct gfsi_master_inode *inode,
                      const ProtobufCBinaryData *ticket)
{
    struct gfsi_master_loads *loads = job->loads;

    while (job->offset < inode->length) {
        char why[GFSI_LOAD_WHY_MAX];
        uint64_t left = inode->length - job->offset;
        const uint32_t *workers = NULL;
        const size_t n = gfsi_load_place(job, inode->id, job->offset, &workers, why);
        struct gfsi_load_part part = {.file = job->file,
                                      .load = job->number,
                                      .offset = job->offset,
                                      .length = left < GFSI_LOAD_PART ? left : GFSI_LOAD_PART,
                                      .replica = job->rules.pass > 0,
                                      .ticket_len = ticket->len};

        if (n == 0) {
            close_file(job, GFS_EUNAVAIL, why);
            return 0;
        }

        for (; job->given < n; job->given++) {
            part.worker = loads->ids[workers[job->given]];
            if (gfsi_load_parts_add(loads->parts, &part, ticket->data, job->rules.waits) != 0) {
                return 1;
            }

            gfsi_load_part_begins(&job->rules);
            job->file->parts++;
        }

        job->given = 0;
        job->offset += part.length;
    }

    close_file(job, 0, "");
    return 0;
}

/* 1: the rest of the file, or all of it, has to wait. */
static int give_file(struct page *page, const struct gfsi_master_inode *inode, bool counted)
{
    struct gfsi_load_job *job = page->job;
    ProtobufCBinaryData ticket = {0, NULL};
    struct gfs_err err = GFS_ERR_INIT;
    bool written = (inode->flags & GFSI_WRITTEN) != 0;
    int rc = written ? check_written(page, inode, &err)
             : inode->length == 0 && (inode->flags & GFSI_LENGTH_UNKNOWN) == 0
                 ? 0
                 : sign(page, inode, &ticket, &err);

    if (rc == GFS_ENOMEM || rc == GFS_EIO) {
        return rc;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&job->loads->mutex);

    if (job->file != NULL &&
        (job->file->inode_id != inode->id || job->file->version_id != inode->version_id)) {
        close_file(job, GFS_ECHANGED, "it has changed meanwhile");
    }

    if (rc == AWAITS_UPLOAD) {
        gfsi_load_file_awaits_upload(&job->rules);
        return 0;
    }

    if (job->file == NULL && open_file(job, inode, counted) != 0) {
        return GFS_ENOMEM;
    }

    if (rc != 0 || ticket.len == 0) {
        if (rc == 0 && counted) {
            gfsi_load_file_needs_no_part(&job->rules,
                                         inode->length * gfsi_load_copies_of_pass(job));
        }

        close_file(job, rc, gfs_err_text(&err, rc));
        return 0;
    }

    return give_parts(job, inode, &ticket);
}

/* Paths of a load may lie within one another. A file belongs to the one that wants the most copies, or to the first of them. */
static bool is_of_other(const struct gfsi_load_job *job, const char *path)
{
    const Goosefs__V1__LoadTarget *own = job->info->targets[job->target];
    char whole[2 * GFSI_PATH_MAX] = "";

    for (size_t i = 0; i < job->info->n_targets; i++) {
        const Goosefs__V1__LoadTarget *other = job->info->targets[i];
        const unsigned wanted = gfsi_load_copies_wanted(other);

        if (i == job->target || job->left_out[i] || wanted < gfsi_load_copies_wanted(own) ||
            (wanted == gfsi_load_copies_wanted(own) && i > job->target)) {
            continue;
        }

        if (gfs_path_is_within(own->path, other->path)) {
            return true;
        }

        if (gfs_path_is_within(other->path, own->path)) {
            if (*whole == '\0') {
                snprintf(whole, sizeof(whole), "%s/%s",
                         strcmp(own->path, "/") == 0 ? "" : own->path, path);
            }

            if (gfs_path_is_within(whole, other->path)) {
                return true;
            }
        }
    }

    return false;
}

/* One name. 1: the page ends before it. A link's bytes are counted where they lie. */
static int visit(struct page *page, const struct gfsi_master_inode *inode, const char *path)
{
    struct gfsi_master_inode target = *inode;
    bool counted = (inode->flags & (GFSI_LINK | GFSI_SYMLINK)) == 0;

    if ((inode->flags & (GFSI_DIRECTORY | GFSI_SPECIAL)) != 0 || gfsi_master_is_removed(inode) ||
        inode->id >= page->job->horizon || is_of_other(page->job, path) ||
        ((inode->flags & GFSI_SYMLINK) != 0 && !follow(page, path, &target))) {
        return 0;
    }

    if (!page->counts) {
        page->full = !page->hopeless && give_file(page, &target, counted) != 0;
        return page->full ? 1 : 0;
    }

    if ((target.flags & GFSI_LENGTH_UNKNOWN) != 0 && page->job->asked == 0) {
        page->lacks[page->n_lacks++] = target.id;
    } else if (page->n_lacks == 0) {
        count_file(page, &target, counted);
    }

    return 0;
}

/* A page cannot end at an entry without a path. A load fails there; the pins go on without it. */
static int pass_over(struct page *page, const struct gfsi_master_inode *inode)
{
    if (page->err.code != GFS_ENAMETOOLONG) {
        gfsi_master_tree_too_long(page->r.view, inode, &page->err);
    }

    if (!page->job->lenient) {
        return GFS_ENAMETOOLONG;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&page->job->loads->mutex);

    page->job->lacks = page->err;
    page->looks--;
    return 0;
}

#define END 2 /* of a walk */

/* Goes on with the present target. 1: that was all of it; 0: the page ends. */
static int walk_target(struct page *page)
{
    struct gfsi_load_job *job = page->job;
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_inode inode;
    const char *path;
    int rc = gfsi_master_view_inode(page->r.view, job->roots[job->target], &inode);

    if (rc != 0 || (inode.flags & GFSI_DIRECTORY) == 0) {
        rc = rc == 0 ? visit(page, &inode, "") : rc;
        page->unsure += page->n_lacks > 0 ? 1 : 0;
        return rc == GFS_ENOENT || rc == 0 ? 1 : rc < 0 ? rc : 0;
    }

    rc = gfsi_master_walk_open(page->r.view, inode.id, &walk);
    if (rc == 0) {
        gfsi_master_walk_all(walk);
    }

    rc = rc != 0 || *job->after == '\0' ? rc : gfsi_master_walk_after(walk, job->after);
    while (rc == 0 && page->looks++ < (job->asked > 0 ? job->asked : PAGE) &&
           page->n_lacks < LACKS_MAX) {
        rc = gfsi_master_walk_next(walk, &inode, &path);
        if (rc != 1) {
            rc = rc == 0 ? END : rc;
            break;
        }

        if (*path == '\0') {
            rc = pass_over(page, &inode);
            continue;
        }

        rc = visit(page, &inode, path);
        page->unsure += page->n_lacks > 0 ? 1 : 0;
        if (rc == 0 && page->n_lacks == 0) {
            gfs_str_copy(job->after, sizeof(job->after), path);
        }
    }

    gfsi_master_walk_close(walk);
    return rc == END ? 1 : rc < 0 ? rc : 0;
}

static int walk_page(struct page *page)
{
    struct gfsi_load_job *job = page->job;
    struct gfsi_master_state state;
    int rc = gfsi_load_look(job, &page->r, &page->err);

    /* Beside a writer, each round would find files to fetch, and the load would never end. */
    if (rc == 0 && job->rules.round <= 1) {
        gfsi_master_view_state(page->r.view, &state);
        job->horizon = state.next_id;
    }

    while (rc == 0 && job->target < job->info->n_targets) {
        rc = !job->left_out[job->target] && (page->counts || gfsi_load_copies_of_pass(job) > 0)
                 ? walk_target(page)
                 : 1;
        if (rc != 1 || page->n_lacks > 0) {
            break;
        }

        job->target++;
        *job->after = '\0';
        rc = 0;
    }

    gfsi_load_look_end(job, &page->r);
    return rc < 0 ? rc : 0;
}

/* Without an answer to some, the next page asks again. */
static bool ask_for_lacks(struct page *page)
{
    size_t n = 0;

    while (n < page->n_lacks && gfsi_load_ask(page->job, page->lacks[n], false, true) == 0) {
        n++;
    }

    page->job->asked = n == page->n_lacks ? page->unsure : 0;
    return false;
}

/* Under the mutex. The rest is counted again: it may lie within that target. */
static void leave_out_largest(struct gfsi_load_job *job)
{
    char bytes[32];
    char room[32];
    size_t largest = 0;

    for (size_t i = 1; i < job->info->n_targets; i++) {
        largest = job->bytes[i] > job->bytes[largest] ? i : largest;
    }

    gfs_err_set(
        &job->lacks, GFS_ENOSPC,
        "%.200s is left out, and may be evicted: all pins have %s, and the workers' caches keep %s",
        job->info->targets[largest]->path,
        gfs_format_size(job->rules.total.bytes, bytes, sizeof(bytes)),
        gfs_format_size(job->loads->cluster.capacity, room, sizeof(room)));
    job->left_out[largest] = true;
    job->rules.total = (struct gfsi_load_sum){0};
    memset(job->bytes, 0, sizeof(job->bytes));
}

static void end_walk(struct gfsi_load_job *job, bool counts)
{
    struct gfsi_master_loads *loads = job->loads;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->mutex);

    job->target = 0;
    if (job->file != NULL) {
        close_file(job, GFS_ECHANGED, "it was removed meanwhile");
    }

    if (!counts) {
        gfsi_load_walked(&job->rules);
        return;
    }

    if (job->lenient && loads->cluster.workers > 0 &&
        job->rules.total.bytes > loads->cluster.capacity) {
        leave_out_largest(job);
        return;
    }

    /* Pins stay on the workers that have room. */
    if (job->info->spares == 0 && loads->cluster.settled && !gfsi_load_fits_everywhere(job)) {
        return;
    }

    gfsi_load_counted(&job->rules, &loads->cluster);
    GFS_LOG_(job->lenient ? GFS_LOG_DEBUG : GFS_LOG_INFO, GFSI_LOG, "load has begun",
             "load=%s files=%" PRIu64 " bytes=%" PRIu64 " workers=%zu capacity=%" PRIu64,
             GFS_Q(job->info->id), job->rules.total.files, job->rules.total.bytes,
             loads->cluster.workers, loads->cluster.capacity);
}

bool gfsi_load_walk(struct gfsi_load_job *job, bool counts)
{
    struct page page = {.job = job, .counts = counts};
    bool waits;
    int rc;

    pthread_mutex_lock(&job->loads->mutex);
    waits = job->questions > 0;
    page.hopeless = gfsi_load_is_hopeless(&job->rules);
    pthread_mutex_unlock(&job->loads->mutex);
    if (waits) {
        return false;
    }

    rc = walk_page(&page);
    if (rc < 0) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&job->loads->mutex);

        gfsi_load_fail(&job->rules, gfs_err_text(&page.err, rc));
        return true;
    }

    if (page.n_lacks > 0) {
        return ask_for_lacks(&page);
    }

    job->asked = 0;
    if (job->target == job->info->n_targets) {
        end_walk(job, counts);
    }

    return !page.full;
}
