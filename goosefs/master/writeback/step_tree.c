/* Directories of buckets, which can neither be renamed nor deleted in one go. The entries of a directory are handled concurrently,
 * each subdirectory by a walk of its own. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/ufs/write.h>

#include "writeback/late_priv.h"
#include "writeback/moved_priv.h"

#define CLEARS_MAX 100   /* late uploads may come while others are deleted */
#define SKEW_MS    60000 /* between the clocks of masters and origins */
#define RENAMED    "renamed"
#define REFUSALS   3 /* failed attempts, 3.5 s, before an object is left behind */
#define PROBE      ".goosefs-probe"
#define DIRECTORY  "directory" /* in place of a size in the log of targets */
#define SIZE_TEXT  24

/* What all threads of a walk share. */
struct results {
    pthread_mutex_t mutex; /* also of the step's end, and of additions to the two logs */
    int rc;                /* the first failure of a copy */
    struct gfs_err err;
};

/* One walk, at one of its directories. */
struct tree {
    struct gfsi_master_job *job;
    struct results *results;
    const char *from;
    const char *to;       /* NULL: delete */
    const char *original; /* not NULL: delete only copies of what this directory lacks */
    size_t from_len;      /* of the paths at which the walk began */
    size_t to_len;
    struct gfsi_master_moved *sources;
    struct gfsi_master_moved *targets;
    bool is_new; /* copy: `to` did not exist before */
    int64_t
        since_ms; /* delete, after a copy by an older master: what is older has a copy; else 0 */
    int rc;
    char *after; /* copy: the last name of the page before, or NULL; owned by for_each */
    enum gfsi_master_copy_state *state; /* copy: of the branch's entry */
};

struct page {
    const struct tree *tree;
    const struct gfs_ufs_listing *listing;
    bool *skipped;                       /* for each entry */
    enum gfsi_master_copy_state *states; /* the same */
};

static int copy_tree(const struct tree *tree);
static int delete_tree(const struct tree *tree);
static int for_each(const struct tree *tree);

/* ---- copying -------------------------------------------------------------------------------- */

static const char *size_text(const struct gfs_ufs_stat *stat, char out[SIZE_TEXT])
{
    snprintf(out, SIZE_TEXT, "%" PRIu64, stat->size);
    return stat->type == GFS_UFS_DIRECTORY ? DIRECTORY : out;
}

static int join(const struct gfsi_master_job *job, const char *dir, const char *name,
                char out[GFSI_PATH_MAX])
{
    return (size_t)snprintf(out, GFSI_PATH_MAX, "%s/%s", dir, name) < GFSI_PATH_MAX
               ? 0
               : gfs_err_set(job->err, GFS_ENAMETOOLONG, "a path below %s is too long", dir);
}

static bool is_logged(const struct tree *tree, const char *to, const struct gfs_ufs_stat *stat)
{
    char size[SIZE_TEXT];

    return gfsi_master_moved_has(tree->targets, to + tree->to_len, size_text(stat, size));
}

static int skip_if_taken(void *arg, struct gfsi_master_job *job, size_t i)
{
    const struct page *page = arg;
    const struct gfs_ufs_entry *entry = gfs_ufs_listing_at(page->listing, i);
    struct gfs_ufs_stat there;
    char to[GFSI_PATH_MAX];
    int rc = join(job, page->tree->to, entry->name, to);

    if (rc == 0 && !is_logged(page->tree, to, &entry->stat)) {
        rc = gfs_ufs_stat_path(job->ufs, to, &there, job->err);
    }

    page->skipped[i] = rc == 0;
    return rc == GFS_ENOENT ? 0 : rc;
}

/* Logs the copies of a page before the first is made; not those whose name is taken. */
static int log_targets(const struct tree *tree, const struct gfs_ufs_listing *listing)
{
    struct gfsi_master_job *job = tree->job;
    const size_t n = gfs_ufs_listing_count(listing);
    bool *taken gfs_auto_free = calloc(n, sizeof(bool));
    struct page page = {.tree = tree, .listing = listing, .skipped = taken};
    struct gfsi_master_moved targets = gfsi_master_moved_borrow(tree->targets);
    int rc = taken == NULL  ? GFS_ENOMEM
             : tree->is_new ? 0
                            : gfsi_master_step_fork(job, n, skip_if_taken, &page);

    for (size_t i = 0; rc == 0 && i < n; i++) {
        const struct gfs_ufs_entry *entry = gfs_ufs_listing_at(listing, i);
        char to[GFSI_PATH_MAX];
        char size[SIZE_TEXT];

        rc = join(job, tree->to, entry->name, to);
        if (rc == 0 && !taken[i]) {
            gfsi_master_moved_add(&targets, to + tree->to_len, size_text(&entry->stat, size));
        }
    }

    if (rc == 0 && targets.loaded.len == 0 && tree->from[tree->from_len] == '\0') {
        rc = gfsi_master_moved_begin(job->m, targets.id, job->step->work.mark, job->err);
    }

    rc = rc != 0 ? rc : gfsi_master_moved_store(job->m, &targets, job->err);
    gfs_buf_fini(&targets.added);
    return rc;
}

/* Whether an error may be about the one object, such as a key that the masters may not use, and not go away. */
static bool is_refusal(int rc)
{
    return rc == GFS_EPERM || rc == GFS_EUNSUPPORTED || rc == GFS_EINVAL || rc == GFS_ERANGE ||
           rc == GFS_EFBIG;
}

/* Whether an object is a copy that a former attempt has made: 1 or 0. The log says only that it may be. Another writer's
 * checkpoint has the same size, and to read all bytes would cost more than the copy. */
static int is_copy(const struct tree *tree, const char *path, const struct gfs_ufs_stat *there,
                   const char *from, const struct gfs_ufs_stat *of)
{
    if (there->type != of->type || of->type == GFS_UFS_DIRECTORY) {
        return there->type == of->type;
    }

    /* A link's version is a digest of its text. A copy with the reported version is ours, whatever its length. */
    if (gfsi_master_same_etag(tree->job, there, of) ||
        ((of->link || *tree->state == GFSI_COPY_REPORTED) &&
         strcmp(there->version, of->version) == 0)) {
        return 1;
    }

    if (!is_logged(tree, path, there)) {
        return 0;
    }

    int rc = gfsi_master_same_ends(tree->job, from, of, path, there);

    /* Unreadable for good. The step's earlier failures may have had other causes, so this refusal has to come twice. */
    if (is_refusal(rc) && tree->job->step->failures >= REFUSALS) {
        rc = gfsi_master_same_ends(tree->job, from, of, path, there);
        rc = is_refusal(rc) ? 0 : rc;
    }

    return rc == GFS_EPRECONDITION ? 0 : rc; /* archived */
}

/* Somebody else may have something where a part of a directory is to go. Then that part gets another name. 1: *there is at
 * `to`, and may be replaced. 0: nothing is there. */
static int make_way(struct tree *tree, const struct gfs_ufs_stat *of, const char *from,
                    char to[GFSI_PATH_MAX], struct gfs_ufs_stat *there)
{
    struct gfsi_master_job *job = tree->job;
    char size[SIZE_TEXT];
    int rc = gfs_ufs_stat_path(job->ufs, to, there, job->err);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = is_copy(tree, to, there, from, of);
    if (rc != 0) {
        return rc;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tree->results->mutex);

    gfsi_master_copied_beside(job, from);
    rc = gfsi_master_conflict_below(
        job, to, GFSI_PATH_MAX, there->type == GFS_UFS_DIRECTORY ? "a directory" : there->version);
    if (rc == 0 && of->type == GFS_UFS_FILE) {
        gfsi_master_moved_add(tree->targets, to + tree->to_len, size_text(of, size));
        rc = gfsi_master_moved_store(job->m, tree->targets, job->err);
    }

    return rc != 0 ? rc : job->step->policy == GFSI_OVERWRITE;
}

/* One probe at a time: they have the same name. */
static bool takes_objects(const struct tree *tree)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tree->results->mutex);
    char path[GFSI_PATH_MAX];

    return join(tree->job, tree->to, PROBE, path) == 0 &&
           gfsi_master_step_probe(tree->job, path) == 0;
}

static int note_copy(struct tree *tree, const char *from, const struct gfs_ufs_stat *stat,
                     const char *version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tree->results->mutex);

    gfsi_master_moved_add(tree->sources, from + tree->from_len, stat->version);
    return gfsi_master_copied_note(tree->job, from, stat->version, version);
}

/* An object that can't be copied stays under its old name, so that the rest of the directory, and all that is written into
 * it, does not wait for ever. That needs an archived source, or a refusal that comes again while the target takes others. */
static int copy_file(struct tree *tree, const char *from, const struct gfs_ufs_target *to,
                     const struct gfs_ufs_stat *stat, enum gfs_ufs_copy_checks checks)
{
    struct gfsi_master_job *job = tree->job;
    char version[GFS_UFS_VERSION_MAX + 1] = "";
    int rc = gfsi_master_step_copy(job, from, stat, to, checks, version);
    bool stays = rc == GFS_EPRECONDITION;

    if (is_refusal(rc) && job->step->failures >= REFUSALS && takes_objects(tree)) {
        rc = gfsi_master_step_copy(job, from, stat, to, GFS_UFS_COPY_UNCHECKED, version);
        stays = is_refusal(rc);
    }

    if (stays) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tree->results->mutex);

        gfsi_master_conflict_uncopied(job, from, rc);
        gfsi_master_copied_beside(job, from);
        return 0;
    }

    if (rc == 0 && checks == GFS_UFS_COPY_CHECKED_AFTER && strcmp(version, stat->version) == 0) {
        *tree->state = GFSI_COPY_REPORTED;
        return 0;
    }

    return rc != 0 ? rc : note_copy(tree, from, stat, version);
}

/* Whether a copy needs no repeat. A source that is not older than a former attempt's copy may have got other attributes since. */
static bool is_finished(const struct tree *tree, const char *to, const struct gfs_ufs_stat *there,
                        const struct gfs_ufs_stat *of)
{
    return of->type == GFS_UFS_FILE && gfsi_master_same_etag(tree->job, there, of) &&
           (*tree->state == GFSI_COPY_REPORTED ||
            (there->mtime_ms > of->mtime_ms && is_logged(tree, to, there)));
}

/* GFS_EEXIST: another writer has taken the name since the listing. */
static int copy_to_free_name(struct tree *tree, const struct gfs_ufs_entry *entry, const char *from)
{
    char to[GFSI_PATH_MAX];
    const struct gfs_ufs_target target = {.path = to, .replaces = GFS_UFS_NO_OBJECT};
    const int rc = join(tree->job, tree->to, entry->name, to);

    return rc != 0 ? rc : copy_file(tree, from, &target, &entry->stat, GFS_UFS_COPY_CHECKED_AFTER);
}

static int look_and_copy(struct tree *tree, const struct gfs_ufs_entry *entry, const char *from)
{
    struct tree below = *tree;
    struct gfs_ufs_stat there;
    char to[GFSI_PATH_MAX];
    int taken = join(tree->job, tree->to, entry->name, to);

    taken = taken != 0 ? taken : make_way(tree, &entry->stat, from, to, &there);
    /* No directory can be made in the place of a file. */
    if (taken == 1 && entry->stat.type == GFS_UFS_DIRECTORY && there.type != GFS_UFS_DIRECTORY) {
        taken = gfs_ufs_delete(tree->job->ufs, to, there.version_exact ? there.version : NULL,
                               tree->job->err);
    }

    if (taken < 0) {
        return taken;
    }

    if (taken && is_finished(tree, to, &there, &entry->stat)) {
        return note_copy(tree, from, &entry->stat, there.version);
    }

    const struct gfs_ufs_target target = {.path = to,
                                          .replaces = !taken                ? GFS_UFS_NO_OBJECT
                                                      : there.version_exact ? there.version
                                                                            : NULL};

    below.from = from;
    below.to = to;
    below.is_new = !taken;

    /* Nobody has looked at the name that a conflict has given. */
    const bool checked = strcmp(to + strlen(tree->to) + 1, entry->name) == 0;

    return entry->stat.type == GFS_UFS_DIRECTORY
               ? copy_tree(&below)
               : copy_file(tree, from, &target, &entry->stat,
                           checked ? GFS_UFS_COPY_CHECKED_BEFORE : GFS_UFS_COPY_UNCHECKED);
}

static int copy_entry(struct tree *tree, const struct gfs_ufs_entry *entry, const char *from)
{
    const int rc =
        *tree->state == GFSI_COPY_FREE ? copy_to_free_name(tree, entry, from) : GFS_EEXIST;

    return rc == GFS_EEXIST ? look_and_copy(tree, entry, from) : rc;
}

/* ---- deleting ------------------------------------------------------------------------------- */

/* Whether nothing is lost with an object: it has a copy, is one, or is an upload that came too late and that workers still
 * have. 1 or 0. A write id alone proves nothing: other programs' copies and other data sets have one, too. */
static int may_go(const struct tree *tree, const char *path, const struct gfs_ufs_stat *stat)
{
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char size[SIZE_TEXT];

    if (gfsi_master_moved_has(tree->sources, path + tree->from_len, stat->version) ||
        gfsi_master_moved_has(tree->targets, path + tree->from_len, size_text(stat, size)) ||
        (stat->mtime_ms != 0 && stat->mtime_ms < tree->since_ms)) {
        const int newer = gfsi_master_conflict_is_newer(tree->job, path, stat);

        return newer < 0 ? newer : !newer;
    }

    const int rc = gfs_ufs_maker(tree->job->ufs, path, id, NULL, tree->job->err);
    bool kept;

    if (rc != 0) {
        return gfs_err_retryable(rc) ? rc : 0;
    }

    /* The older master has no log for the last SKEW_MS before its copy, and would delete any object with an id. */
    return (tree->since_ms != 0 && stat->mtime_ms != 0 &&
            stat->mtime_ms < tree->since_ms + SKEW_MS) ||
           (gfsi_master_late_made(tree->job, path, id, &kept) && !kept);
}

static void note_leftover(const struct tree *tree)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tree->results->mutex);

    tree->job->step->stays = true;
}

static int delete_entry(struct tree *tree, const struct gfs_ufs_entry *entry, const char *path)
{
    struct tree below = *tree;

    below.from = path;
    if (entry->stat.type == GFS_UFS_DIRECTORY) {
        return delete_tree(&below);
    }

    int rc = may_go(tree, path, &entry->stat);

    rc = rc == 1   ? gfs_ufs_delete(tree->job->ufs, path, entry->stat.version, tree->job->err)
         : rc == 0 ? GFS_ECHANGED
                   : rc;
    if (rc == GFS_ECHANGED) {
        gfs_info(GFSI_LOG, "an object in a moved directory has no copy, and stays there", "path=%s",
                 GFS_Q(path));
        note_leftover(tree);
        return 0;
    }

    return rc;
}

static bool has_deleted(const struct tree *tree, const char *original)
{
    struct gfsi_master_job *job = tree->job;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const struct gfsi_master_work *work = &job->step->work;

    return gfsi_master_view_open(job->m->ns, &view, NULL) == 0 &&
           gfsi_master_view_has_deleted(view, work->inode_id, original + strlen(work->from) + 1,
                                        tree->targets->since);
}

/* Between two attempts to copy a directory, its entries can be removed or moved at the old place. The first attempt's copies
 * of those entries would otherwise come back as files. If another tool has taken the original away, the copy may be the last. */
static int prune_entry(struct tree *tree, const struct gfs_ufs_entry *entry, const char *path)
{
    struct gfsi_master_job *job = tree->job;
    const bool directory = entry->stat.type == GFS_UFS_DIRECTORY;
    struct tree below = *tree;
    struct gfs_ufs_stat stat;
    char original[GFSI_PATH_MAX];
    char size[SIZE_TEXT];
    int rc = join(tree->job, tree->original, entry->name, original);

    below.from = path;
    below.original = original;
    rc = rc != 0 || !directory ? rc : for_each(&below);
    if (rc != 0 || !gfsi_master_moved_has(tree->targets, path + tree->from_len,
                                          size_text(&entry->stat, size))) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = has_deleted(tree, original) ? gfs_ufs_stat_path(job->ufs, original, &stat, job->err) : 0;
    if (!gfsi_master_is_gone(rc)) {
        return rc;
    }

    rc = directory ? gfs_ufs_remove_directory(job->ufs, path, job->err)
                   : gfs_ufs_delete(job->ufs, path, entry->stat.version, job->err);
    return rc == GFS_ENOENT || rc == GFS_ENOTEMPTY || rc == GFS_ECHANGED ? 0 : rc;
}

/* ---- all below a directory ------------------------------------------------------------------- */

static int on_entry(struct tree *tree, const struct gfs_ufs_entry *entry)
{
    char from[GFSI_PATH_MAX];
    int rc = gfsi_master_step_confirm(tree->job);

    rc = rc != 0 ? rc : join(tree->job, tree->from, entry->name, from);
    if (rc != 0) {
        return rc;
    }

    if (tree->original != NULL) {
        return prune_entry(tree, entry, from);
    }

    return tree->to != NULL ? copy_entry(tree, entry, from) : delete_entry(tree, entry, from);
}

/* The next attempt walks the whole tree again, so a failure stops all branches. Returns the first one. */
static int share_failure(const struct tree *tree, int rc)
{
    struct results *results = tree->results;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&results->mutex);

    if (results->rc != 0) {
        *tree->job->err = results->err;
    } else if (rc != 0) {
        results->rc = rc;
        results->err = *tree->job->err;
    }

    return results->rc;
}

static int on_branch(void *arg, struct gfsi_master_job *job, size_t i)
{
    const struct page *page = arg;
    const struct gfs_ufs_entry *entry = gfs_ufs_listing_at(page->listing, i);
    struct tree tree = *page->tree;

    tree.job = job;
    if (tree.to == NULL) {
        return page->skipped != NULL && page->skipped[i] ? 0 : on_entry(&tree, entry);
    }

    const uint64_t size = entry->stat.type == GFS_UFS_FILE ? entry->stat.size : 0;
    const unsigned taken = gfsi_master_copy_budget_take(job->budget, size, job->step->failures);
    int rc = share_failure(&tree, 0);

    tree.state = &page->states[i];
    rc = rc != 0 ? rc : share_failure(&tree, on_entry(&tree, entry));
    gfsi_master_copy_budget_give(job->budget, taken);
    return rc;
}

static int confirm_branch(void *arg, struct gfsi_master_job *job, size_t i)
{
    const struct page *page = arg;

    return page->states[i] == GFSI_COPY_REPORTED ? on_branch(arg, job, i) : 0;
}

/* In a new directory, listings stand in for most looks at targets (docs/decisions/047-origin-requests.md). */
static int copy_page(struct tree *tree, const struct gfs_ufs_listing *part)
{
    struct gfsi_master_job *job = tree->job;
    const size_t n = gfs_ufs_listing_count(part);
    const char *after = tree->after != NULL ? tree->after : "";
    enum gfsi_master_copy_state *states gfs_auto_free = calloc(n, sizeof(*states));
    struct page page = {.tree = tree, .listing = part, .states = states};
    bool has_unlisted = false;
    int rc = states != NULL ? log_targets(tree, part) : GFS_ENOMEM;

    if (rc == 0 && tree->is_new) {
        gfsi_master_copies_list(job, tree->to, after, part, GFSI_COPY_UNCHECKED, states);
    }

    rc = rc != 0 ? rc : gfsi_master_step_fork(job, n, on_branch, &page);
    if (rc != 0) {
        return rc;
    }

    gfsi_master_copies_list(job, tree->to, after, part, GFSI_COPY_REPORTED, states);
    for (size_t i = 0; rc == 0 && i < n; i++) {
        const struct gfs_ufs_entry *entry = gfs_ufs_listing_at(part, i);
        char from[GFSI_PATH_MAX];

        has_unlisted |= states[i] == GFSI_COPY_REPORTED;
        if (states[i] == GFSI_COPY_LISTED) {
            rc = join(job, tree->from, entry->name, from);
            rc = rc != 0 ? rc : note_copy(tree, from, &entry->stat, entry->stat.version);
        }
    }

    free(tree->after);
    tree->after = strdup(gfs_ufs_listing_at(part, n - 1)->name); /* NULL only costs requests */
    return rc != 0 || !has_unlisted ? rc : gfsi_master_step_fork(job, n, confirm_branch, &page);
}

static int on_page(void *arg, const struct gfs_ufs_listing *part, const char *below,
                   struct gfs_err *err)
{
    struct tree *tree = arg;
    size_t n = gfs_ufs_listing_count(part);
    const bool deletes = tree->rc == 0 && tree->to == NULL && tree->original == NULL && n > 1;
    bool *deleted gfs_auto_free = deletes ? calloc(n, sizeof(bool)) : NULL;
    struct page page = {.tree = tree, .listing = part, .skipped = deleted};

    (void)below;
    (void)err;
    if (deleted != NULL) {
        gfsi_master_deletes_copied(tree->job, tree->from, tree->from_len, tree->sources, part,
                                   deleted);
        while (n > 0 && deleted[n - 1]) { /* usually all: then no thread is started */
            n--;
        }
    }

    if (tree->rc == 0 && n > 0) {
        tree->rc = tree->to != NULL ? copy_page(tree, part)
                                    : gfsi_master_step_fork(tree->job, n, on_branch, &page);
    }

    return tree->rc;
}

static int for_each(const struct tree *tree)
{
    struct tree now = *tree;
    const struct gfs_ufs_pages pages = {
        .page = on_page, .arg = &now, .kind = GFS_UFS_LISTING_EXACT};
    struct gfs_ufs_listing *last = NULL;

    now.after = NULL;

    int rc = gfs_ufs_list_pages(now.job->ufs, now.from, &pages, &last, now.job->err);

    rc = rc != 0 ? rc : on_page(&now, last, "", NULL);
    gfs_ufs_listing_free(last);
    free(now.after);
    return rc;
}

/* A volume may refuse every mode. Files must not enter a directory that is open to more users than their source. */
static int protect_target(const struct tree *tree, const struct gfs_ufs_access *access)
{
    struct gfsi_master_job *job = tree->job;
    const struct gfs_ufs_target target = {.path = tree->to, .access = access};
    struct gfs_ufs_access now;
    const int rc = gfs_ufs_set_access(job->ufs, &target, NULL, job->err);

    if (rc == 0 || rc == GFS_EUNSUPPORTED) {
        return 0;
    }

    return gfs_ufs_directory_access(job->ufs, tree->to, &now, NULL) == 0 &&
                   (now.mode & ~access->mode & (S_IRWXG | S_IRWXO)) == 0
               ? 0
               : rc;
}

/* In a file system, another writer's directory keeps its mode and owner. An empty one may be from an attempt that failed before
 * it had set the mode, and is made anew. */
static int make_target(const struct tree *tree, const struct gfs_ufs_access *access)
{
    struct gfsi_master_job *job = tree->job;

    if (job->step->at_bucket) {
        return gfs_ufs_make_directory_with(job->ufs, tree->to, access, job->err);
    }

    int rc = tree->is_new ? 0 : gfs_ufs_remove_directory(job->ufs, tree->to, job->err);

    if (rc == GFS_ENOTEMPTY) {
        return 0;
    }

    rc = rc != 0 && rc != GFS_ENOTDIR ? rc : gfs_ufs_make_directory(job->ufs, tree->to, job->err);
    return rc != 0 ? rc : protect_target(tree, access);
}

static int copy_tree(const struct tree *tree)
{
    struct gfs_err *err = tree->job->err;
    struct gfs_ufs_access access;
    int rc = gfs_ufs_directory_access(tree->job->ufs, tree->from, &access, err);

    /* Without a marker, the renamed directory would vanish with the removal of its last entry, and no further attempt would prune
     * that entry's copy. */
    if (rc == 0 && tree->job->step->at_bucket && tree->from[tree->from_len] == '\0' &&
        gfs_ufs_access_is_empty(&access)) {
        rc = gfs_ufs_make_directory(tree->job->ufs, tree->from, err);
        rc = gfs_err_retryable(rc) || rc == GFS_EUNAUTH ? rc : 0;
    }

    rc = rc != 0 ? rc : make_target(tree, &access);
    return rc != 0 ? rc : for_each(tree);
}

static int delete_tree(const struct tree *tree)
{
    int rc = for_each(tree);

    rc = rc != 0 && rc != GFS_ENOENT ? rc : gfsi_master_remove_directory(tree->job, tree->from);
    /* What others have put there since stays, and the rest of the tree goes all the same. */
    if (rc == GFS_ENOTEMPTY) {
        note_leftover(tree);
    }

    return rc == GFS_ENOENT || rc == GFS_ENOTEMPTY ? 0 : rc;
}

int gfsi_master_remove_directory(struct gfsi_master_job *job, const char *path)
{
    struct gfs_err *err = job->err;
    int rc = gfs_ufs_remove_directory(job->ufs, path, err);

    for (int i = 0; rc == GFS_ENOTEMPTY && i < CLEARS_MAX; i++) {
        int n = gfsi_master_late_clear(job, path);

        if (n <= 0) {
            return n < 0 ? n : rc;
        }

        rc = gfs_ufs_remove_directory(job->ufs, path, err);
    }

    return rc;
}

/* ---- a directory that moves ------------------------------------------------------------------- */

/* Deletes what a directory has left there. `how` it has moved: RENAMED; "0 LOG" after a copy, or "TIME" where an earlier
 * release kept no log of sources; "" where a copy to this place was given up. */
static int clear(struct gfsi_master_job *job, uint64_t parent_id, const char *path, const char *how)
{
    if (strcmp(how, RENAMED) == 0) { /* nothing was left */
        return gfsi_master_remove_directory(job, path);
    }

    struct gfs_err *err = job->err;
    struct gfsi_master_moved sources;
    struct gfsi_master_moved targets;
    char *end = NULL;
    const int64_t since_ms = strtoll(how, &end, 10);
    const uint64_t log = strtoull(end, NULL, 10);
    const uint64_t given_up = *how == '\0' ? gfsi_master_moved_targets(parent_id, path) : 0;
    struct results results = {.mutex = PTHREAD_MUTEX_INITIALIZER};
    const struct tree tree = {.job = job,
                              .results = &results,
                              .from = path,
                              .from_len = strlen(path),
                              .sources = &sources,
                              .targets = &targets,
                              .since_ms = log == 0 ? since_ms : 0};
    int rc = gfsi_master_moved_load(job->m, log, &sources, err);
    const int other = gfsi_master_moved_load(job->m, given_up, &targets, err);

    rc = rc != 0 ? rc : other != 0 ? other : delete_tree(&tree);
    rc = rc != 0 ? rc : gfsi_master_moved_erase(job->m, log, err);
    rc = rc != 0 ? rc
                 : gfsi_master_moved_erase(job->m, gfsi_master_moved_targets(parent_id, path), err);
    gfsi_master_moved_fini(&sources);
    gfsi_master_moved_fini(&targets);
    return rc;
}

/* What other directories have left below this one would be copied with it, and nobody knew then what that is. */
static int clear_below(struct gfsi_master_job *job, const char *dir)
{
    struct gfsi_master_todo at = {.mount_id = job->step->mount_id};
    struct gfsi_master_left left;
    size_t len = strlen(dir);
    int rc = 1;

    while (rc == 1) {
        struct gfsi_master_view *view gfsi_master_auto_view = NULL;

        rc = gfsi_master_view_open(job->m->ns, &view, job->err);
        rc = rc != 0 ? rc : gfsi_master_view_next_left(view, &at, &left);
        gfsi_master_view_close(view); /* the journal waits for views */
        view = NULL;
        if (rc == 1 && strncmp(left.path, dir, len) == 0 && left.path[len] == '/') {
            rc = clear(job, left.parent_id, left.path, left.how);
            rc = rc == 0 || rc == GFS_ENOTEMPTY ? 1 : rc;
        }
    }

    return rc;
}

/* Only while the source exists: else the copies may be all that is left of it. */
static int prune_former_attempt(const struct tree *copy)
{
    const struct tree tree = {.job = copy->job,
                              .results = copy->results,
                              .from = copy->to,
                              .original = copy->from,
                              .from_len = copy->to_len,
                              .targets = copy->targets};
    struct gfs_ufs_stat source;

    if (copy->is_new || copy->targets->loaded.len == 0) {
        return 0;
    }

    int rc = gfs_ufs_stat_path(tree.job->ufs, copy->from, &source, tree.job->err);

    rc = rc != 0 ? rc : for_each(&tree);
    return gfsi_master_is_gone(rc) ? 0 : rc;
}

int gfsi_master_copy_directory(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    struct gfsi_master_moved sources;
    struct gfsi_master_moved targets;
    struct gfs_ufs_stat there;
    int rc = clear_below(job, step->work.from);
    const int taken = rc != 0 ? rc : gfsi_master_step_look(job, &there);

    if (taken < 0) {
        return taken;
    }

    struct results results = {.mutex = PTHREAD_MUTEX_INITIALIZER};
    const struct tree tree = {.job = job,
                              .results = &results,
                              .from = step->work.from,
                              .to = step->work.to,
                              .from_len = strlen(step->work.from),
                              .to_len = strlen(step->work.to),
                              .sources = &sources,
                              .targets = &targets,
                              .is_new = !taken};
    const int other = gfsi_master_moved_load(
        job->m, gfsi_master_moved_targets(step->work.to_dir, step->work.to), &targets, &step->err);

    const uint64_t log = gfsi_master_moved_sources(step->work.inode_id, step->work.mark);

    rc = gfsi_master_moved_load(job->m, log, &sources, &step->err);
    rc = rc != 0 ? rc : other != 0 ? other : prune_former_attempt(&tree);
    rc = rc != 0 ? rc : copy_tree(&tree);
    rc = rc != 0 ? rc : gfsi_master_step_confirm(job); /* else nothing would erase the log */
    rc = rc != 0 ? rc : gfsi_master_moved_store(job->m, &sources, &step->err);
    rc = gfsi_master_copied_end(job, rc);
    gfsi_master_moved_fini(&sources);
    gfsi_master_moved_fini(&targets);

    snprintf(step->version, sizeof(step->version), "0 %" PRIu64, log); /* as clear() reads it */
    return rc;
}

void gfsi_master_directory_renamed(struct gfsi_master_step *step)
{
    gfs_str_copy(step->version, sizeof(step->version), RENAMED);
}

int gfsi_master_clear_directory(struct gfsi_master_job *job)
{
    return clear(job, job->step->work.from_dir, job->step->work.from,
                 job->step->work.expected.version);
}
