/* Links, modes, owners and times of listed objects. S3 lists no metadata, so each object costs a HEAD, and most buckets have
 * nothing to find. Therefore a sample of each page is requested, and the rest only if the sample or the directory's marker has
 * POSIX attributes. docs/decisions/053-posix-attributes-in-buckets.md */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "posix.h"
#include "props.h"
#include "s3/s3.h"
#include "s3/write.h"

#define READ_ATTRIBUTES "goosefs.underfs.s3.read.attributes"

#define SAMPLE_MIN    16  /* objects of a page, while the mount has credit; else one */
#define SAMPLE_CREDIT 128 /* HEADs of a mount that find nothing ... */
#define SAMPLE_ONE_OF 100 /* ... and one more for so many listed objects */
#define MISSES_MAX    256 /* in a directory with POSIX attributes, beyond one for each hit */
#define MARKED_MISSES_MAX                                                                          \
    10000 /* MISSES_MAX where the marker has attributes: a mount has written there */

bool gfsi_s3_reads_attributes(const struct gfsi_s3 *s3)
{
    return strcmp(gfsi_ufs_prop_text(s3->props, READ_ATTRIBUTES), "never") != 0;
}

/* ---- one object ----------------------------------------------------------------------------- */

/* The target in the body of an object. "": it has none that a link can have. */
static int read_target(struct gfsi_s3 *s3, const char *path, const struct gfs_ufs_stat *stat,
                       char out[GFS_UFS_PATH_MAX], struct gfs_err *err)
{
    const struct gfs_ufs_range range = {
        .path = path, .version = stat->version, .object_size = stat->size, .length = stat->size};
    char version[GFS_UFS_VERSION_MAX + 1];
    const bool fits = stat->size > 0 && stat->size < GFS_UFS_PATH_MAX;
    const int rc = fits ? gfsi_ufs_s3.read(s3, &range, out, version, err) : 0;

    out[rc == 0 && fits && memchr(out, '\0', stat->size) == NULL ? stat->size : 0] = '\0';
    return rc;
}

/* A HEAD. `link` gets a target that the metadata have, or "". */
static int look(struct gfsi_s3 *s3, const char *path, struct gfsi_s3_now *now,
                char link[GFS_UFS_PATH_MAX], struct gfs_err *err)
{
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);
    link[0] = '\0';

    const int rc = gfsi_s3_key(s3, path, "", &key, err);

    return rc < 0 ? rc : gfsi_s3_look_for_link(s3, gfs_buf_str(&key), now, link, err);
}

int gfsi_s3_link(void *mount, const char *path, char out[GFS_UFS_PATH_MAX], struct gfs_err *err)
{
    struct gfsi_s3_now now = {.exists = false};
    struct gfs_ufs_stat stat;
    int rc = look(mount, path, &now, out, err);

    if (rc < 0 || !now.exists) {
        return rc < 0 ? rc : gfs_err_set(err, GFS_ENOENT, "%s: there is no such object", path);
    }
    gfsi_s3_stat_of(mount, &now, &stat);
    if (out[0] == '\0' && (stat.link || gfs_str_has_suffix(path, GFS_UFS_RCLONE_SUFFIX))) {
        rc = read_target(mount, path, &stat, out, err);
    }
    return rc < 0 || out[0] != '\0' ? rc : gfs_err_set(err, GFS_EINVAL, "'%s' is no link", path);
}

/* ---- the entries of a page ------------------------------------------------------------------ */

enum outcome {
    MISS,
    DATED,
    HIT
}; /* DATED: a time alone, as rclone and gcsfuse give to every object */

struct candidate {
    struct gfs_ufs_entry *entry;
    size_t rank; /* in the sample */
    bool rclone; /* by its name, a link of rclone */
    enum outcome outcome;
    char *link; /* owned */
};

struct page {
    struct gfsi_s3 *s3;
    const char *path;
    struct candidate *next; /* of the running round */
};

static int fetch(struct gfsi_s3 *s3, const char *path, struct candidate *c, struct gfs_err *err)
{
    struct gfs_ufs_stat *stat = &c->entry->stat;
    struct gfsi_s3_now now = {.exists = false};
    char link[GFS_UFS_PATH_MAX] = "";
    int rc = 0;

    if (stat->type == GFS_UFS_DIRECTORY) {
        rc = gfsi_s3_read_directory_access(s3, path, &stat->stored, err);
        stat->metadata_read = rc == 0;
        c->outcome = gfs_ufs_access_is_empty(&stat->stored) ? MISS : HIT;
        return rc;
    }

    if (!stat->metadata_read) {
        rc = look(s3, path, &now, link, err);
        if (rc < 0 || !now.exists || now.size == GFS_UFS_SIZE_ANY) {
            return rc;
        }
        if (strcmp(now.version, stat->version) != 0) {
            gfsi_s3_stat_of(s3, &now, stat);
        }
        stat->metadata_read = true;
        stat->stored = now.stored;
    }

    /* The mode of a regular file shows that it only has such a name. */
    c->rclone = c->rclone && (!stat->stored.has_mode || stat->stored.type == S_IFLNK);
    if (link[0] == '\0' && (c->rclone || stat->stored.type == S_IFLNK)) {
        rc = read_target(s3, path, stat, link, err);
    }
    c->link = link[0] != '\0' ? strdup(link) : NULL;
    c->outcome = c->link != NULL || stat->stored.has_mode || stat->stored.has_uid ||
                         (stat->stored.has_mtime && now.id[0] != '\0')
                     ? HIT
                 : stat->stored.has_mtime ? DATED
                                          : MISS;
    return link[0] != '\0' && c->link == NULL ? GFS_ENOMEM : rc;
}

/* An error of one object leaves it a plain file. One of the store ends the listing: else a link would stay a file. */
static int fetch_one(void *arg, size_t i, struct gfs_err *err)
{
    const struct page *page = arg;
    struct candidate *c = &page->next[i];
    char path[GFS_UFS_PATH_MAX];
    const int rc =
        gfsi_ufs_join(path, page->path, c->entry->name) ? fetch(page->s3, path, c, err) : 0;

    return rc == GFS_ECANCELLED || rc == GFS_ENOMEM || rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT ||
                   rc == GFS_EBUSY
               ? rc
               : 0;
}

static int fetch_all(struct page *page, size_t n, struct gfs_err *err)
{
    const int rc = gfs_in_parallel(n, page->s3->limits.parallel_heads, fetch_one, page, err);

    page->next += n;
    return rc;
}

/* ---- the sample ----------------------------------------------------------------------------- */

static int newest_first(const void *a, const void *b)
{
    const int64_t x = ((const struct candidate *)a)->entry->stat.mtime_ms;
    const int64_t y = ((const struct candidate *)b)->entry->stat.mtime_ms;

    return (x < y) - (x > y);
}

static int smallest_first(const void *a, const void *b)
{
    const uint64_t x = ((const struct candidate *)a)->entry->stat.size;
    const uint64_t y = ((const struct candidate *)b)->entry->stat.size;

    return (x > y) - (x < y);
}

static int by_rank(const void *a, const void *b)
{
    const size_t x = ((const struct candidate *)a)->rank;
    const size_t y = ((const struct candidate *)b)->rank;

    return (x > y) - (x < y);
}

/* In turns the newest, which a mount may have added to a data set, and the smallest, which may be links. */
static void order_sample(struct candidate *list, size_t n)
{
    qsort(list, n, sizeof(*list), newest_first);
    for (size_t i = 0; i < n; i++) {
        list[i].rank = 2 * i;
    }
    qsort(list, n, sizeof(*list), smallest_first);
    for (size_t i = 0; i < n; i++) {
        list[i].rank = list[i].rank < 2 * i + 1 ? list[i].rank : 2 * i + 1;
    }
    qsort(list, n, sizeof(*list), by_rank);
}

/* Takes up to `wanted` HEADs from the mount's credit, which `listed` objects add to. */
static size_t take_credit(struct gfsi_s3 *s3, size_t listed, size_t wanted)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s3->mutex);

    s3->sampled -= listed < s3->sampled ? listed : s3->sampled;

    const size_t left = SAMPLE_CREDIT - (s3->sampled + SAMPLE_ONE_OF - 1) / SAMPLE_ONE_OF;
    const size_t taken = wanted < left ? wanted : left;

    s3->sampled += taken * SAMPLE_ONE_OF;
    return taken;
}

/* Rounds of HEADs, until the page has used up what it may spend in vain. */
static int fetch_sample(struct page *page, size_t n, struct gfsi_s3_sample *sample,
                        struct gfs_err *err)
{
    const size_t misses_max = sample->marked ? MARKED_MISSES_MAX : MISSES_MAX;
    size_t misses_left = SAMPLE_MIN + n / SAMPLE_ONE_OF;
    int rc = 0;

    order_sample(page->next, n);
    for (size_t left = n; rc == 0 && left > 0;) {
        const struct candidate *round = page->next;
        size_t count = sample->found ? misses_max - sample->misses : 0;

        if (count == 0) {
            count =
                take_credit(page->s3, left == n ? n : 0, left < misses_left ? left : misses_left);
        }
        count = count == 0 && left == n ? 1 : count < left ? count : left;
        if (count == 0) {
            break;
        }

        rc = fetch_all(page, count, err);
        left -= count;
        for (size_t i = 0; i < count; i++) {
            const bool hit = round[i].outcome == HIT;

            misses_left -= round[i].outcome == MISS && misses_left > 0;
            sample->misses += !hit && sample->found && sample->misses < misses_max;
            sample->misses -= hit && sample->misses > 0;
            sample->found |= hit;
        }
    }
    return rc;
}

/* ---- a page --------------------------------------------------------------------------------- */

/* The entry as it is listed if it is a link of rclone. False: it can't be one. */
static bool as_rclone_link(const struct gfs_ufs_entry *entry, char name[GFS_UFS_PATH_MAX],
                           struct gfs_ufs_stat *stat)
{
    const size_t len = strlen(entry->name);
    const size_t suffix = strlen(GFS_UFS_RCLONE_SUFFIX);

    if (entry->stat.type != GFS_UFS_FILE || len <= suffix ||
        !gfs_str_has_suffix(entry->name, GFS_UFS_RCLONE_SUFFIX)) {
        return false;
    }
    *stat = entry->stat;
    snprintf(name, GFS_UFS_PATH_MAX, "%.*s", (int)(len - suffix), entry->name);
    return stat->size > 0 && stat->size < GFS_UFS_PATH_MAX && gfs_name_valid(name, len - suffix) &&
           snprintf(stat->version, sizeof(stat->version), GFS_UFS_RCLONE_VERSION "%s",
                    entry->stat.version) <= GFS_UFS_VERSION_MAX;
}

static int rename_rclone_link(struct gfs_ufs_listing *listing, struct gfs_ufs_entry *entry)
{
    char name[GFS_UFS_PATH_MAX];
    struct gfs_ufs_stat stat;

    if (as_rclone_link(entry, name, &stat)) {
        entry->stat = stat;
        entry->name = gfs_arena_strdup(&listing->names, name);
    }
    return entry->name != NULL ? 0 : GFS_ENOMEM;
}

/* Fills `list` from the front with the known links, whose targets have to be read, and from the back with the entries that may
 * be sampled. */
static int choose(struct gfs_ufs_listing *listing, size_t first, struct candidate *list,
                  size_t *n_links, size_t *n_others)
{
    const struct gfs_ufs_pages *pages = &listing->pages;
    char name[GFS_UFS_PATH_MAX];
    struct gfs_ufs_stat stat;
    int rc = 0;

    for (size_t i = first; rc == 0 && i < listing->count; i++) {
        struct gfs_ufs_entry *entry = &listing->entries[i];
        const bool rclone = as_rclone_link(entry, name, &stat);

        entry->stat.link = entry->stat.stored.type == S_IFLNK;
        if (entry->link != NULL || (entry->stat.metadata_read && !entry->stat.link && !rclone)) {
            continue;
        }
        if (!pages->lacks_metadata(pages->arg, rclone ? name : entry->name,
                                   rclone ? &stat : &entry->stat)) {
            rc = rename_rclone_link(listing, entry);
        } else if (rclone || entry->stat.link) {
            list[(*n_links)++] = (struct candidate){.entry = entry, .rclone = rclone};
        } else {
            list[listing->count - first - ++*n_others] = (struct candidate){.entry = entry};
        }
    }
    return rc;
}

static int keep_link(struct gfs_ufs_listing *listing, const struct candidate *c)
{
    c->entry->stat.link = c->link != NULL;
    if (c->link == NULL) {
        return 0;
    }
    c->entry->link = gfs_arena_strdup(&listing->names, c->link);
    return c->entry->link == NULL ? GFS_ENOMEM
           : c->rclone            ? rename_rclone_link(listing, c->entry)
                                  : 0;
}

static int read_marker(struct gfsi_s3 *s3, const char *path, struct gfsi_s3_sample *sample,
                       struct gfs_ufs_listing *listing, struct gfs_err *err)
{
    const int rc = sample->marker == NULL || !gfs_ufs_access_is_empty(&listing->access)
                       ? 0
                       : gfsi_s3_marker_access(s3, path, sample->marker, &listing->access, err);

    sample->marked = !gfs_ufs_access_is_empty(&listing->access);
    sample->found |= sample->marked;
    return rc;
}

int gfsi_s3_read_attributes(struct gfsi_s3 *s3, const char *path, struct gfsi_s3_sample *sample,
                            struct gfs_ufs_listing *listing, struct gfs_err *err)
{
    const bool always = strcmp(gfsi_ufs_prop_text(s3->props, READ_ATTRIBUTES), "always") == 0;
    const size_t n = listing->count - sample->done;
    struct candidate *list gfs_auto_free = calloc(n + 1, sizeof(*list));
    struct page page = {.s3 = s3, .path = path, .next = list};
    size_t n_links = 0;
    size_t n_others = 0;

    if (list == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    int rc = read_marker(s3, path, sample, listing, err);

    rc = rc < 0 ? rc : choose(listing, sample->done, list, &n_links, &n_others);
    rc = rc < 0 ? rc : fetch_all(&page, n_links, err);
    for (size_t i = sample->done; i < listing->count; i++) {
        sample->found |= listing->entries[i].stat.stored.has_mode;
    }
    page.next = list + n - n_others;
    if (rc == 0) {
        rc = always ? fetch_all(&page, n_others, err) : fetch_sample(&page, n_others, sample, err);
    }
    for (size_t i = 0; i < n; i++) {
        rc = rc < 0 || list[i].entry == NULL ? rc : keep_link(listing, &list[i]);
        free(list[i].link);
    }
    return rc;
}
