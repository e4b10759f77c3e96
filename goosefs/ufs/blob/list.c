/* Directories: the keys that begin with a path and a slash, up to the next slash. Pages carry metadata, so only the target
 * of a symbolic link costs a request of its own. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#include "blob/blob.h"
#include "s3/order.h"

#define EMPTY_PAGES_MAX 1000 /* in a row: a service may need some to pass many deleted keys */
#define PEEK_ENTRIES    3    /* a marker, a placeholder, and one more */

struct gfsi_blob_entry {
    char *name; /* below the prefix; a directory's ends in a slash */
    char *link; /* NULL: none, or not read */
    struct gfs_ufs_stat stat;
};

/* ---- pages ---------------------------------------------------------------------------------- */

static int make_room(struct gfsi_blob_page *page)
{
    if (page->count < page->cap) {
        return 0;
    }

    const size_t cap = page->cap == 0 ? 64 : page->cap * 2;
    struct gfsi_blob_entry *entries = realloc(page->entries, cap * sizeof(*entries));

    if (entries == NULL) {
        return GFS_ENOMEM;
    }
    page->entries = entries;
    page->cap = cap;
    return 0;
}

static int add_entry(struct gfsi_blob_page *page, const char *name,
                     const struct gfsi_blob_object *object)
{
    const size_t len = strlen(name);
    const bool slash = len == 0 || name[len - 1] == '/';
    const bool directory = object == NULL || object->directory || slash;
    struct gfsi_blob_entry *entry = &page->entries[page->count];
    char link[GFS_UFS_PATH_MAX] = "";

    entry->stat =
        (struct gfs_ufs_stat){.type = GFS_UFS_DIRECTORY, .size_known = true, .mode = 0555};
    if (object != NULL) {
        gfsi_blob_stat_of(object, directory || strcmp(name, GFSI_UFS_PLACEHOLDER) == 0,
                          &entry->stat, link);
    }
    entry->link = *link != '\0' ? strdup(link) : NULL;
    entry->name = calloc(1, len + 2);
    if (entry->name == NULL || (*link != '\0' && entry->link == NULL)) {
        free(entry->name);
        free(entry->link);
        return GFS_ENOMEM;
    }
    memcpy(entry->name, name, len + 1);
    entry->name[len] = directory && !slash ? '/' : '\0';
    page->count++;
    return 0;
}

int gfsi_blob_page_add(struct gfsi_blob_page *page, const char *key,
                       struct gfsi_blob_object *object, struct gfs_err *err)
{
    int rc = 0;

    if (!gfs_str_has_prefix(key, page->prefix) || page->count >= GFSI_BLOB_PAGE_MAX) {
        rc = gfs_err_set(err, GFS_EPROTO,
                         "the answer is not the page of '%.200s' that was asked for", page->prefix);
    } else if (object != NULL && !object->directory && object->version[0] == '\0') {
        rc = gfs_err_set(err, GFS_EPROTO, "%.200s: the listing names no version", key);
    } else if (make_room(page) < 0 || add_entry(page, key + strlen(page->prefix), object) < 0) {
        rc = gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (object != NULL) {
        gfsi_blob_attributes_fini(&object->attributes);
    }
    return rc;
}

void gfsi_blob_page_clear(struct gfsi_blob_page *page)
{
    for (size_t i = 0; i < page->count; i++) {
        free(page->entries[i].name);
        free(page->entries[i].link);
    }
    page->count = 0;
}

static bool is_own(const struct gfsi_blob_entry *entry)
{
    return entry->name[0] == '\0' || strcmp(entry->name, GFSI_UFS_PLACEHOLDER) == 0;
}

/* ---- walking through the pages of a directory ----------------------------------------------- */

struct walk {
    struct gfsi_blob_mount *mount;
    const char *path;
    char prefix[GFSI_BLOB_KEY_MAX];
    struct gfsi_blob_page page;
    size_t empty_pages;
    /* Brent's cycle detection: the token of the last page whose number was a power of two. */
    uint64_t pages;
    uint64_t token_hash;
};

static void walk_fini(struct walk *walk)
{
    gfsi_blob_page_clear(&walk->page);
    free(walk->page.entries);
}

#define auto_walk __attribute__((cleanup(walk_fini)))

/* 1: more pages follow. */
static int next_page(struct walk *walk, struct gfs_err *err)
{
    struct gfsi_blob_page *page = &walk->page;

    gfsi_blob_page_clear(page);
    page->prefix = walk->prefix;
    if (gfsi_blob_key(walk->mount, walk->path, "/", walk->prefix, NULL) < 0) {
        return 0; /* no key is that long */
    }

    const int rc = walk->mount->service->list(walk->mount, page, err);

    if (rc < 0 || page->token[0] == '\0') {
        return rc;
    }

    const uint64_t hash = gfs_hash_text(GFS_HASH_INIT, page->token);

    walk->empty_pages = page->count > 0 ? 0 : walk->empty_pages + 1;
    if (walk->empty_pages > EMPTY_PAGES_MAX || hash == walk->token_hash) {
        return gfs_err_set(err, GFS_EPROTO, "%s: the pages of '%.200s' do not end",
                           walk->mount->display, walk->path);
    }
    walk->pages++;
    walk->token_hash = (walk->pages & (walk->pages - 1)) == 0 ? hash : walk->token_hash;
    return 1;
}

int gfsi_blob_has_below(struct gfsi_blob_mount *mount, const char *path, bool own,
                        struct gfs_err *err)
{
    struct walk walk auto_walk = {.mount = mount, .path = path, .page.wanted = PEEK_ENTRIES};
    int more = 1;

    while (more == 1) {
        more = next_page(&walk, err);
        for (size_t i = 0; more >= 0 && i < walk.page.count; i++) {
            if (own || !is_own(&walk.page.entries[i])) {
                return 1;
            }
        }
    }
    return more;
}

/* ---- listings ------------------------------------------------------------------------------- */

/* The order of keys; a directory's marker before its prefix. */
static int compare_entries(const void *a, const void *b)
{
    const struct gfsi_blob_entry *x = a;
    const struct gfsi_blob_entry *y = b;
    const int order = strcmp(x->name, y->name);

    return order != 0 ? order : y->stat.metadata_read - x->stat.metadata_read;
}

struct links {
    const struct walk *walk;
    size_t *indexes; /* of the page's entries */
};

/* A link that has changed or can't be read shows as a plain file. A failure of the service ends the listing. */
static int read_link(void *arg, size_t i, struct gfs_err *err)
{
    const struct links *links = arg;
    struct gfsi_blob_entry *entry = &links->walk->page.entries[links->indexes[i]];
    char path[GFS_UFS_PATH_MAX];
    char link[GFS_UFS_PATH_MAX] = "";
    const int rc = gfsi_ufs_join(path, links->walk->path, entry->name)
                       ? gfsi_blob_read_link(links->walk->mount, path, &entry->stat, link, err)
                       : 0;

    entry->stat.link = *link != '\0';
    entry->link = entry->stat.link ? strdup(link) : NULL;
    if (entry->stat.link && entry->link == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    return rc == GFS_ECANCELLED || rc == GFS_ENOMEM || rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT ||
                   rc == GFS_EBUSY
               ? rc
               : 0;
}

static int read_links(const struct walk *walk, const struct gfs_ufs_pages *pages,
                      struct gfs_err *err)
{
    size_t *indexes gfs_auto_free = calloc(walk->page.count + 1, sizeof(*indexes));
    struct links links = {walk, indexes};
    size_t n = 0;

    if (indexes == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    for (size_t i = 0; i < walk->page.count; i++) {
        struct gfsi_blob_entry *entry = &walk->page.entries[i];

        entry->stat.link = entry->stat.link && pages->lacks_metadata != NULL;
        if (entry->stat.link && entry->link == NULL &&
            pages->lacks_metadata(pages->arg, entry->name, &entry->stat)) {
            indexes[n++] = i;
        }
    }
    return gfs_in_parallel(n, walk->mount->limits.parallel_heads, read_link, &links, err);
}

static int take_page(const struct walk *walk, struct gfs_ufs_listing *out, struct gfs_err *err)
{
    const struct gfsi_blob_page *page = &walk->page;
    const size_t max = walk->mount->limits.entries;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < page->count; i++) {
        struct gfsi_blob_entry *entry = &page->entries[i];

        if (is_own(entry)) {
            out->access = entry->stat.stored;
            continue;
        }
        while (i + 1 < page->count && strcmp(entry->name, page->entries[i + 1].name) == 0) {
            i++;
        }
        if (entry->stat.type == GFS_UFS_DIRECTORY) {
            entry->name[strlen(entry->name) - 1] = '\0';
        }
        rc = entry->stat.link && entry->link != NULL
                 ? gfsi_ufs_listing_add_link(out, max, entry->name, &entry->stat, entry->link)
                 : gfsi_ufs_listing_add(out, max, entry->name, &entry->stat);
    }
    if (rc == GFS_ERANGE) {
        return gfs_err_set(err, rc, "%s: '%.200s' has more than %zu entries", walk->mount->display,
                           walk->path, max);
    }
    return rc < 0 ? gfs_err_set(err, rc, "out of memory") : 0;
}

static int ask_for_directory(void *arg, const char *name, struct gfs_err *err)
{
    const struct walk *walk = arg;
    char path[GFS_UFS_PATH_MAX];
    const int found = gfsi_ufs_join(path, walk->path, name)
                          ? gfsi_blob_has_below(walk->mount, path, true, err)
                          : 0;

    return found < 0 ? found : found == 1 ? 0 : GFS_ENOENT;
}

static int give_page(struct walk *walk, struct gfsi_s3_order *order, struct gfs_ufs_listing *out,
                     struct gfs_err *err)
{
    char below[GFSI_S3_NAME_MAX + 1] = "";
    const int rc = out->pages.page == NULL
                       ? 0
                       : gfsi_s3_order_page(order, out, ask_for_directory, walk, below, err);

    return rc < 0 ? rc : gfsi_ufs_listing_give(out, below, err);
}

/* A directory without keys below it exists if it is a bucket's root, or if it has a marker without a slash. */
static int check_empty(struct gfsi_blob_mount *mount, const char *path, struct gfs_ufs_listing *out,
                       struct gfs_err *err)
{
    struct gfs_ufs_stat stat;
    const int rc = gfsi_blob_stat(mount, path, &stat, err);

    if (rc == 0 && stat.type != GFS_UFS_DIRECTORY) {
        return gfs_err_set(err, GFS_ENOENT, "%s: no object lies below '%.300s'", mount->display,
                           path);
    }
    if (rc == 0) {
        out->access = stat.stored;
    }
    return rc;
}

int gfsi_blob_list(void *mount, const char *path, struct gfs_ufs_listing *out, struct gfs_err *err)
{
    struct walk walk auto_walk = {.mount = mount, .path = path};
    struct gfsi_s3_order order = {.none = false};
    bool any = false;
    int more = 1;

    while (more == 1) {
        more = next_page(&walk, err);
        if (more >= 0 && walk.page.count > 0) {
            any = true;
            qsort(walk.page.entries, walk.page.count, sizeof(*walk.page.entries), compare_entries);

            int rc = read_links(&walk, &out->pages, err);

            rc = rc < 0 ? rc : take_page(&walk, out, err);
            rc = rc < 0 || more == 0 ? rc : give_page(&walk, &order, out, err);
            more = rc < 0 ? rc : more;
        }
    }
    return more < 0 || any ? more : check_empty(mount, path, out, err);
}
