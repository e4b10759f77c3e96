/* Directories of a bucket: the keys that begin with its path and a slash, up to the next slash. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "s3/order.h"
#include "s3/page.h"
#include "s3/write.h"

#define ALL_KEYS        SIZE_MAX
#define OBJECT_KEYS     3    /* an object comes first among the keys that begin with its own */
#define DIRECTORY_KEYS  1000 /* "a/" comes after "a-1" and "a.2" */
#define EMPTY_PAGES_MAX 1000 /* in a row: a store may need some to pass many deleted keys */

int gfsi_s3_key(const struct gfsi_s3 *s3, const char *path, const char *end, struct gfs_buf *out,
                struct gfs_err *err)
{
    gfs_buf_puts(out, s3->place.prefix);
    gfs_buf_puts(out, path);
    gfs_buf_puts(out, path[0] != '\0' ? end : "");
    return out->error < 0
               ? gfs_err_set(err, GFS_ENAMETOOLONG, "%s: the path is too long", s3->place.display)
               : 0;
}

struct fetch {
    struct gfsi_s3 *s3;
    const char *prefix; /* of the directory */
    const char *start;  /* of the keys that are asked for; NULL: `prefix` */
    const char *after;  /* the key behind which the first page begins; may be NULL */
    struct gfs_ufs_listing *out;
    struct gfsi_s3_page *page;
    uint64_t bytes;  /* of the page */
    bool flat;       /* without a delimiter */
    size_t dropped;  /* prefixes without objects */
    bool attributes; /* are wanted ... */
    bool metadata;   /* ... and the listing is asked for them */
    bool refused;    /* the last request, perhaps for a parameter */
};

static int page_error(const struct fetch *f, int rc, struct gfs_err *err)
{
    const char *bucket = f->s3->place.bucket;

    switch (rc) {
    case GFS_ERANGE:
        return gfs_err_set(err, rc, "bucket %s: '%.200s' has more than %" PRIu32 " entries", bucket,
                           f->prefix, f->s3->limits.entries);
    case GFS_EPROTO:
        return gfs_err_set(err, rc,
                           "bucket %s: the answer is not the listing of a bucket: is the endpoint "
                           "an S3 store?",
                           bucket);
    default: return gfs_err_set(err, rc, "bucket %s: %s", bucket, gfs_err_string(rc));
    }
}

/* Nothing of a page that broke off is in the listing yet. */
static void on_restart(void *arg)
{
    struct fetch *f = arg;

    f->page = gfsi_s3_page_free(f->page);
    f->bytes = 0;
}

static int on_headers(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct fetch *f = arg;

    (void)answer;

    int rc = gfsi_s3_page_new(f->prefix, f->s3->limits.entries, f->out, &f->page);

    return rc < 0 ? page_error(f, rc, err) : 0;
}

static int on_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    struct fetch *f = arg;

    f->bytes += len;

    int rc =
        f->bytes > f->s3->limits.index_bytes ? GFS_EPROTO : gfsi_s3_page_feed(f->page, data, len);

    return rc < 0 ? page_error(f, rc, err) : 0;
}

static void add_param(struct gfs_buf *query, const char *name, const char *value)
{
    gfs_buf_printf(query, "%s%s=", query->len > 0 ? "&" : "", name);
    gfsi_url_encode_value(query, value);
}

/* Names in order, as the signature needs them. */
static int make_query(const struct fetch *f, const struct gfsi_s3_next *from, size_t enough,
                      struct gfs_buf *query, struct gfs_err *err)
{
    bool old = from->marker[0] != '\0' && from->token[0] == '\0';

    if (from->token[0] != '\0') {
        add_param(query, "continuation-token", from->token);
    }
    if (!f->flat) {
        add_param(query, "delimiter", "/");
    }
    add_param(query, "encoding-type", "url");
    if (old) {
        add_param(query, "marker", from->marker);
    } else {
        add_param(query, "list-type", "2");
    }
    if (enough != ALL_KEYS) {
        gfs_buf_printf(query, "&max-keys=%zu", enough);
    }
    if (f->metadata && !old) {
        add_param(query, "metadata", "true");
    }
    add_param(query, "prefix", f->start != NULL ? f->start : f->prefix);
    if (f->after != NULL && !old && from->token[0] == '\0') {
        add_param(query, "start-after", f->after);
    }
    return query->error < 0 ? page_error(f, GFS_ENAMETOOLONG, err) : 0;
}

/* The page that begins at *next, which becomes the beginning of the one behind it. */
static int fetch_page(struct fetch *f, size_t enough, struct gfsi_s3_next *next, size_t *keys,
                      struct gfs_err *err)
{
    struct gfsi_s3_refusal refusal = {.status = 0};
    struct gfs_buf query gfs_auto_buf;

    gfs_buf_init(&query, GFSI_URL_MAX);

    int rc = make_query(f, next, enough, &query, err);

    if (rc < 0) {
        return rc;
    }

    const struct gfsi_s3_request request = {
        .key = "",
        .query = gfs_buf_str(&query),
        .timeout_ns = f->s3->limits.metadata_timeout_ns,
        .refusal = &refusal,
        .on_restart = on_restart,
        .on_headers = on_headers,
        .on_body = on_body,
        .arg = f,
    };

    rc = gfsi_s3_perform(f->s3, &request, NULL, err);
    if (rc == 0) {
        rc = gfsi_s3_page_finish(f->page, next, keys);
        rc = rc < 0 ? page_error(f, rc, err) : 0;
    } else if (rc == GFS_ENOENT && refusal.code[0] == '\0') {
        rc = page_error(f, GFS_EPROTO, err); /* a proxy's 404 does not say that nothing is there */
    }
    on_restart(f);
    f->refused = rc < 0 && gfsi_s3_may_be_unknown(&refusal);
    return rc;
}

/* "metadata=true" is an extension of MinIO, which other stores ignore or refuse. */
static int fetch_page_with_metadata(struct fetch *f, struct gfsi_s3_next *next, size_t *keys,
                                    struct gfs_err *err)
{
    struct gfsi_ufs_abilities *abilities = &f->s3->abilities;
    const bool known = gfsi_ufs_ability(abilities, GFSI_CAN_LIST_METADATA) == GFS_UFS_ABILITY_YES;

    f->metadata = !gfsi_ufs_lacks(abilities, GFSI_CAN_LIST_METADATA);

    int rc = fetch_page(f, ALL_KEYS, next, keys, err);

    if (f->metadata && f->refused && !known) {
        f->metadata = false;
        rc = fetch_page(f, ALL_KEYS, next, keys, err);
    }
    if (rc == 0 && next->objects > 0 && !known) {
        gfsi_ufs_learn(abilities, GFSI_CAN_LIST_METADATA,
                       next->with_metadata > 0 ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
    }
    return rc;
}

struct directory {
    struct gfsi_s3 *s3;
    const char *path;
};

static int ask_for_directory(void *arg, const char *name, struct gfs_err *err)
{
    const struct directory *dir = arg;
    char path[GFS_UFS_PATH_MAX];

    return gfsi_ufs_join(path, dir->path, name) ? gfsi_s3_look_below(dir->s3, path, err)
                                                : GFS_ENOENT;
}

/* What has arrived goes to a caller who takes pages. */
static int give_page(struct gfsi_s3 *s3, const char *path, struct gfsi_s3_order *order,
                     struct gfs_ufs_listing *out, struct gfs_err *err)
{
    struct directory dir = {s3, path};
    char below[GFSI_S3_NAME_MAX + 1];
    int rc = out->pages.page == NULL
                 ? 0
                 : gfsi_s3_order_page(order, out, ask_for_directory, &dir, below, err);

    return rc < 0 ? rc : gfsi_ufs_listing_give(out, below, err);
}

/* A marker with attributes saves the check of its prefix. But where empty prefixes abound, each would cost a HEAD every time. */
static int complete_page(struct fetch *f, const char *path, struct gfsi_s3_sample *sample,
                         struct gfs_err *err)
{
    const bool drops_first = gfsi_ufs_lacks(&f->s3->abilities, GFSI_CAN_DROP_EMPTY_DIRECTORIES);
    const size_t listed = f->out->count;
    int rc = drops_first ? gfsi_s3_empty_prefixes_drop(f->s3, path, sample, f->out, err) : 0;

    rc = rc < 0 || !f->attributes ? rc : gfsi_s3_read_attributes(f->s3, path, sample, f->out, err);
    rc = rc < 0 || drops_first ? rc : gfsi_s3_empty_prefixes_drop(f->s3, path, sample, f->out, err);
    f->dropped += listed - f->out->count;
    return rc;
}

/* Ends when there are `enough` keys; *total counts them. */
static int fetch_pages(struct fetch *f, const char *path, size_t enough, size_t *total,
                       struct gfs_err *err)
{
    struct gfsi_s3_next *next gfs_auto_free = calloc(1, sizeof(*next));
    struct gfsi_s3_order order = {.none = false};
    struct gfsi_s3_sample sample = {.found = false};
    size_t empty = 0;
    int rc = next == NULL ? gfs_err_set(err, GFS_ENOMEM, "out of memory") : 0;

    while (rc == 0) {
        size_t keys = 0;

        sample.done = f->out->count;
        rc = f->attributes ? fetch_page_with_metadata(f, next, &keys, err)
                           : fetch_page(f, enough, next, &keys, err);
        sample.marker = next->marker_name;
        if (f->attributes && next->has_placeholders) {
            __atomic_store_n(&f->s3->has_placeholders, true, __ATOMIC_RELAXED);
        }
        rc = rc < 0 ? rc : complete_page(f, path, &sample, err);
        *total += keys;
        empty = keys > 0 ? 0 : empty + 1;
        if (rc < 0 || !next->more || *total >= enough) {
            break;
        }
        if (empty > EMPTY_PAGES_MAX || (next->token[0] == '\0' && next->marker[0] == '\0')) {
            rc = page_error(f, GFS_EPROTO, err);
        }
        rc = rc < 0 ? rc : give_page(f->s3, path, &order, f->out, err);
    }
    return rc;
}

static int walk(struct gfsi_s3 *s3, const char *path, size_t enough, bool flat,
                struct gfs_ufs_listing *out, size_t *total, struct gfs_err *err)
{
    struct gfs_buf prefix gfs_auto_buf;

    gfs_buf_init(&prefix, GFSI_URL_MAX);

    int rc = gfsi_s3_key(s3, path, "/", &prefix, err);
    struct fetch f = {.s3 = s3, .prefix = gfs_buf_str(&prefix), .out = out, .flat = flat};

    f.attributes = out->pages.lacks_metadata != NULL && gfsi_s3_reads_attributes(s3);
    *total = 0;
    rc = rc < 0 ? rc : fetch_pages(&f, path, enough, total, err);
    if (rc == 0 && f.dropped > 0 && f.dropped == *total) {
        gfsi_s3_empty_prefix_remember(s3, path);
    }
    if (rc == 0 && *total == 0 && prefix.len > 0) {
        rc = gfs_err_set(err, GFS_ENOENT, "bucket %s: no object lies below '%.300s'%s",
                         s3->place.bucket, gfs_buf_str(&prefix),
                         *path == '\0' ? GFSI_UFS_NO_ROOT_REMEDY : "");
    }
    return rc;
}

int gfsi_s3_list(void *mount, const char *path, struct gfs_ufs_listing *out, struct gfs_err *err)
{
    size_t total = 0;
    const int rc = walk(mount, path, ALL_KEYS, false, out, &total, err);

    /* The caller may have the name from the parent's listing, and would get it from there again and again. */
    if (rc == GFS_ENOENT && total == 0 && *path != '\0' && out->pages.lacks_metadata != NULL &&
        gfsi_s3_empty_prefix_is_listed(mount, path)) {
        gfsi_s3_empty_prefix_remember(mount, path);
        return 0;
    }
    return rc;
}

/* Prefixes are not checked for objects. */
int gfsi_s3_list_after(void *mount, const char *path, const char *after, size_t max,
                       struct gfs_ufs_listing *out, struct gfs_err *err)
{
    struct gfsi_s3_next *next gfs_auto_free = calloc(1, sizeof(*next));
    struct gfs_buf prefix gfs_auto_buf;
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&prefix, GFSI_URL_MAX);
    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(mount, path, "/", &prefix, err);

    if (rc < 0) {
        return rc;
    }
    if (next == NULL || gfs_buf_printf(&key, "%s%s", gfs_buf_str(&prefix), after) < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    struct fetch f = {.s3 = mount,
                      .prefix = gfs_buf_str(&prefix),
                      .after = *after != '\0' ? gfs_buf_str(&key) : NULL,
                      .out = out};

    for (size_t total = 0, keys = 0; total <= max; total += keys > 0 ? keys : 1) {
        rc = fetch_page(&f, ALL_KEYS, next, &keys, err);
        if (rc < 0 || (!next->more && total + keys <= max)) {
            return rc;
        }
        if (next->more && next->token[0] == '\0' && next->marker[0] == '\0') {
            return page_error(&f, GFS_EPROTO, err);
        }
    }
    return gfs_err_set(err, GFS_ERANGE, "'%.200s' has more than %zu keys", f.prefix, max);
}

int gfsi_s3_look_below(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    struct gfs_ufs_listing *listing = gfsi_ufs_listing_new();
    size_t total = 0;

    if (listing == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    int rc = walk(s3, path, 1, false, listing, &total, err);

    /* A prefix proves no object. Without a delimiter, some stores walk the whole tree and some policies forbid a listing:
     * after a timeout or a refusal the prefix counts. */
    if (rc == 0 && *path != '\0' && listing->count == total &&
        listing->entries[0].stat.type == GFS_UFS_DIRECTORY) {
        rc = walk(s3, path, 1, true, listing, &total, err);
        rc = rc == GFS_ENOENT || rc == GFS_ECANCELLED ||
                     (gfs_err_retryable(rc) && rc != GFS_ETIMEOUT)
                 ? rc
                 : 0;
    }
    gfs_ufs_listing_free(listing);
    return rc;
}

int gfsi_s3_peek(struct gfsi_s3 *s3, const char *path, size_t keys, bool flat,
                 struct gfs_ufs_listing *out, bool *marked, struct gfs_err *err)
{
    size_t total = 0;

    out->with_temps = true;

    int rc = walk(s3, path, keys, flat, out, &total, err);

    *marked = total > out->count + out->skipped;
    return rc;
}

/* SeaweedFS leaves out an empty directory if the prefix is its whole name. */
static char *without_last_character(const char *key)
{
    size_t len = strlen(key) - 1;

    while (len > 0 && ((unsigned char)key[len] & 0xc0) == 0x80) {
        len--;
    }
    return strndup(key, len);
}

int gfsi_s3_find(struct gfsi_s3 *s3, const char *key, bool as_directory, struct gfsi_s3_listed *out,
                 struct gfs_err *err)
{
    const char *slash = strrchr(key, '/');
    const char *name = slash != NULL ? slash + 1 : key;
    char *parent gfs_auto_free = strndup(key, (size_t)(name - key));
    char *start gfs_auto_free = as_directory ? without_last_character(key) : strdup(key);
    struct gfs_ufs_listing *listing =
        parent != NULL && start != NULL ? gfsi_ufs_listing_new() : NULL;
    struct fetch f = {.s3 = s3, .prefix = parent, .start = start, .out = listing};
    size_t total = 0;

    if (listing == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    listing->with_temps = true;

    int rc = fetch_pages(&f, "", as_directory ? DIRECTORY_KEYS : OBJECT_KEYS, &total, err);

    rc = rc == GFS_ENOENT ? 0 : rc; /* NoSuchKey, from stores that are file systems */
    *out = (struct gfsi_s3_listed){.object = false};
    for (size_t i = 0; rc == 0 && i < listing->count; i++) {
        const struct gfs_ufs_entry *entry = &listing->entries[i];

        if (strcmp(entry->name, name) == 0 && entry->stat.type == GFS_UFS_FILE) {
            out->object = true;
            out->stat = entry->stat;
        } else if (strcmp(entry->name, name) == 0) {
            out->directory = true;
        }
    }
    gfs_ufs_listing_free(listing);
    return rc;
}

int gfsi_s3_is_listed_prefix(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    struct gfsi_s3_listed listed = {.directory = false};
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(s3, path, "", &key, err);

    rc = rc < 0 ? rc : gfsi_s3_find(s3, gfs_buf_str(&key), true, &listed, err);
    return rc < 0 ? rc : listed.directory && !listed.object;
}
