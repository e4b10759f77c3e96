/* Prefixes that a store lists although no object lies below them: deleted directories of a versioned bucket in MinIO or
 * SeaweedFS, and empty ones of stores that are file systems. They are no directories. Telling costs a listing for each prefix.
 * docs/decisions/073-prefixes-without-objects.md */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/hash.h>

#include "s3/s3.h"

#define REMEMBERED_MAX 65536 /* then all are forgotten, and checked again */
#define RECHECKS_MAX   32    /* of remembered prefixes, for a page of a periodic listing */
#define CHECKS_MAX     10000 /* of new prefixes, for a listing ... */
#define IN_VAIN_MAX    1000  /* ... of which so many may find objects ... */
#define IN_VAIN_SAMPLE 16    /* ... or so many while the store has shown no empty prefix */

/* ---- the prefixes that were empty ----------------------------------------------------------- */

struct remembered {
    struct gfs_map_node link; /* by the hash of the path */
    int64_t checked_ns;
};

/* With the lock. */
static struct remembered *find(const struct gfsi_s3 *s3, const char *path)
{
    return GFS_MAP_FIND(&s3->empty_prefixes, gfs_hash_text(GFS_HASH_INIT, path), struct remembered,
                        link);
}

void gfsi_s3_empty_prefixes_clear(struct gfsi_s3 *s3)
{
    GFS_MAP_EACH (prefix, &s3->empty_prefixes, struct remembered, link) {
        free(prefix);
    }
    gfs_map_fini(&s3->empty_prefixes);
}

bool gfsi_s3_empty_prefix_is_listed(struct gfsi_s3 *s3, const char *path)
{
    const bool listed = gfsi_s3_is_listed_prefix(s3, path, NULL) == 1;

    if (listed) {
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_DROP_EMPTY_DIRECTORIES, GFS_UFS_ABILITY_NO);
    }
    return listed;
}

static bool lists_empty_prefixes(const struct gfsi_s3 *s3)
{
    return gfsi_ufs_lacks(&s3->abilities, GFSI_CAN_DROP_EMPTY_DIRECTORIES);
}

void gfsi_s3_empty_prefix_remember(struct gfsi_s3 *s3, const char *path)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s3->mutex);
    struct remembered *prefix = find(s3, path);

    if (prefix == NULL) {
        if (s3->empty_prefixes.n >= REMEMBERED_MAX) {
            gfsi_s3_empty_prefixes_clear(s3);
        }
        prefix = malloc(sizeof(*prefix));
        if (prefix == NULL) {
            return;
        }
        gfs_map_insert(&s3->empty_prefixes, &prefix->link, gfs_hash_text(GFS_HASH_INIT, path));
    }
    prefix->checked_ns = gfs_clock_mono();
}

static void forget(struct gfsi_s3 *s3, const char *path)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s3->mutex);
    struct remembered *prefix = find(s3, path);

    if (prefix != NULL) {
        gfs_map_remove(&s3->empty_prefixes, &prefix->link);
        free(prefix);
    }
}

/* 0: the prefix is not remembered. */
static int64_t empty_at(struct gfsi_s3 *s3, const char *path)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s3->mutex);
    const struct remembered *prefix = find(s3, path);

    return prefix != NULL ? prefix->checked_ns : 0;
}

/* ---- the prefixes of a page ----------------------------------------------------------------- */

enum suspicion {
    HIDES_FILE, /* always checked, and a marker alone does not count */
    REQUIRED,   /* always checked */
    LEFT_OUT,   /* of an earlier listing */
    UNCHECKED,  /* new to the caller and to this process */
    SUSPICIONS,
};

struct suspect {
    struct gfs_ufs_entry *entry; /* gets type 0 if it is empty */
    enum suspicion why;
    int64_t empty_ns;
};

struct round {
    struct gfsi_s3 *s3;
    const char *dir;
    const struct suspect *suspects;
    enum gfs_ufs_listing_kind kind;
};

static int by_suspicion_and_age(const void *a, const void *b)
{
    const struct suspect *x = a;
    const struct suspect *y = b;

    return x->why != y->why ? (int)x->why - (int)y->why
                            : (x->empty_ns > y->empty_ns) - (x->empty_ns < y->empty_ns);
}

/* The directory would hide this file. An empty object is likely an old form of marker. */
static bool has_file(const struct gfs_ufs_listing *listing, size_t first, const char *name)
{
    for (size_t i = first; i < listing->count; i++) {
        const struct gfs_ufs_entry *entry = &listing->entries[i];

        if (entry->stat.size > 0 && strcmp(entry->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* SUSPICIONS: none. */
static enum suspicion suspicion_of(const struct gfs_ufs_listing *listing, size_t first,
                                   const struct gfs_ufs_entry *entry, bool was_empty)
{
    const struct gfs_ufs_pages *pages = &listing->pages;

    if (has_file(listing, first, entry->name)) {
        return HIDES_FILE;
    }
    if (!gfs_ufs_access_is_empty(&entry->stat.stored)) {
        return SUSPICIONS; /* it has a marker */
    }
    if (pages->kind == GFS_UFS_LISTING_EXACT) {
        return REQUIRED;
    }
    if (!pages->lacks_metadata(pages->arg, entry->name, &entry->stat)) {
        return was_empty ? REQUIRED : SUSPICIONS;
    }
    return was_empty ? LEFT_OUT : UNCHECKED;
}

static void find_suspects(struct gfsi_s3 *s3, const char *dir, struct gfs_ufs_listing *listing,
                          size_t first, struct suspect *out, size_t counts[SUSPICIONS])
{
    char path[GFS_UFS_PATH_MAX];
    size_t n = 0;

    for (size_t i = first; i < listing->count; i++) {
        struct gfs_ufs_entry *entry = &listing->entries[i];

        if (entry->stat.type != GFS_UFS_DIRECTORY || !gfsi_ufs_join(path, dir, entry->name)) {
            continue;
        }

        const int64_t empty_ns = empty_at(s3, path);
        const enum suspicion why = suspicion_of(listing, first, entry, empty_ns != 0);

        if (why != SUSPICIONS) {
            out[n++] = (struct suspect){entry, why, empty_ns};
            counts[why]++;
        }
    }
    qsort(out, n, sizeof(*out), by_suspicion_and_age);
}

/* Whether a prefix whose check has failed would do harm in the listing. */
static bool fails_listing(const struct round *round, const struct suspect *suspect, int rc)
{
    return rc == GFS_ECANCELLED || round->kind == GFS_UFS_LISTING_EXACT ||
           (suspect->why <= REQUIRED && gfs_err_retryable(rc));
}

/* 1 or 0. */
static int is_bare_marker(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    struct gfs_ufs_listing *listing = gfsi_ufs_listing_new();
    bool marked = false;
    int rc = listing != NULL ? gfsi_s3_peek(s3, path, 2, false, listing, &marked, err) : GFS_ENOMEM;

    rc = rc < 0 ? rc : marked && listing->count + listing->skipped == 0;
    gfs_ufs_listing_free(listing);
    return rc;
}

static int check_one(void *arg, size_t i, struct gfs_err *err)
{
    const struct round *round = arg;
    const struct suspect *suspect = &round->suspects[i];
    char path[GFS_UFS_PATH_MAX];

    (void)gfsi_ufs_join(path, round->dir, suspect->entry->name);

    const int bare = suspect->why == HIDES_FILE ? is_bare_marker(round->s3, path, err) : 0;

    if (bare == 1) {
        suspect->entry->stat.type = 0;
        return 0;
    }

    const int rc = bare < 0 ? bare : gfsi_s3_look_below(round->s3, path, err);
    const bool can_wait = suspect->why == LEFT_OUT && round->kind == GFS_UFS_LISTING_PERIODIC;

    if (rc == GFS_ENOENT || (gfs_err_retryable(rc) && can_wait)) {
        suspect->entry->stat.type = 0;
        /* Any store lists a prefix whose last object is deleted a moment later. */
        if (lists_empty_prefixes(round->s3) || gfsi_s3_empty_prefix_is_listed(round->s3, path)) {
            gfsi_s3_empty_prefix_remember(round->s3, path);
        }
    } else if (rc == 0) {
        forget(round->s3, path);
    }
    return rc != GFS_ENOENT && fails_listing(round, suspect, rc) ? rc : 0;
}

static int check(struct round *round, size_t n, struct gfs_err *err)
{
    const int rc = gfs_in_parallel(n, round->s3->limits.parallel_heads, check_one, round, err);

    round->suspects += n;
    return rc;
}

/* Where mounts have written, a directory without a marker is an exception. */
static size_t in_vain_max(const struct gfsi_s3 *s3, const struct gfs_ufs_listing *listing,
                          const struct gfsi_s3_sample *sample)
{
    if (lists_empty_prefixes(s3)) {
        return IN_VAIN_MAX;
    }
    return listing->pages.kind != GFS_UFS_LISTING_FIRST || sample->found ? IN_VAIN_SAMPLE : 0;
}

static int check_unchecked(struct round *round, const struct gfs_ufs_listing *listing, size_t n,
                           struct gfsi_s3_sample *sample, struct gfs_err *err)
{
    int rc = 0;

    while (rc == 0 && n > 0 && sample->prefixes < CHECKS_MAX &&
           sample->full_prefixes < in_vain_max(round->s3, listing, sample)) {
        const struct suspect *checked = round->suspects;
        const size_t count = n < IN_VAIN_SAMPLE ? n : IN_VAIN_SAMPLE;

        rc = check(round, count, err);
        for (size_t i = 0; i < count; i++) {
            sample->full_prefixes += checked[i].entry->stat.type != 0;
        }
        sample->prefixes += count;
        n -= count;
    }
    return rc;
}

static void close_gaps(struct gfs_ufs_listing *listing, size_t first)
{
    size_t kept = first;

    for (size_t i = first; i < listing->count; i++) {
        if (listing->entries[i].stat.type != 0) {
            listing->entries[kept++] = listing->entries[i];
        }
    }
    listing->count = kept;
}

int gfsi_s3_empty_prefixes_drop(struct gfsi_s3 *s3, const char *dir, struct gfsi_s3_sample *sample,
                                struct gfs_ufs_listing *listing, struct gfs_err *err)
{
    const bool exact = listing->pages.kind == GFS_UFS_LISTING_EXACT;

    if ((!exact && listing->pages.lacks_metadata == NULL) || listing->count == sample->done) {
        return 0;
    }

    struct suspect *suspects gfs_auto_free =
        calloc(listing->count - sample->done, sizeof(*suspects));
    struct round round = {s3, dir, suspects, listing->pages.kind};
    size_t counts[SUSPICIONS] = {0};

    if (suspects == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    find_suspects(s3, dir, listing, sample->done, suspects, counts);

    const size_t believed =
        listing->pages.kind == GFS_UFS_LISTING_PERIODIC && counts[LEFT_OUT] > RECHECKS_MAX
            ? counts[LEFT_OUT] - RECHECKS_MAX
            : 0;
    int rc =
        check(&round, counts[HIDES_FILE] + counts[REQUIRED] + counts[LEFT_OUT] - believed, err);

    for (size_t i = 0; i < believed; i++) {
        round.suspects[i].entry->stat.type = 0;
    }
    round.suspects += believed;
    rc = rc < 0 ? rc : check_unchecked(&round, listing, counts[UNCHECKED], sample, err);
    close_gaps(listing, sample->done);
    return rc;
}
