#include "s3/page.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <libxml/parser.h>

#include <gfs/base/buf.h>
#include <gfs/base/str.h>

#include "posix.h"
#include "s3/s3.h"

enum part { PART_NONE, PART_OBJECT, PART_DIRECTORY };

/* An object or directory as the page has it. Stores that encode keys may say so at its very end. */
struct entry {
    char *key;
    const char *link; /* a target that the metadata have */
    struct gfs_ufs_stat stat;
};

struct gfsi_s3_page {
    const char *prefix;
    size_t max;
    struct gfs_ufs_listing *out;
    xmlParserCtxtPtr parser;
    int error;
    int depth;
    enum part part;
    struct gfs_buf text; /* of the element that is open */
    bool encoded;
    struct gfsi_s3_next next;

    struct gfs_arena keys;
    struct entry *entries;
    size_t count;
    size_t cap;

    char key[GFSI_S3_TEXT_MAX + 1]; /* these: of what is open */
    bool in_metadata;
    char link[GFS_UFS_PATH_MAX];
    struct gfsi_ufs_posix posix;
    char etag[GFS_UFS_VERSION_MAX + 1];
    struct gfs_ufs_stat stat;
};

/* ---- texts ---------------------------------------------------------------------------------- */

static int hex(char c)
{
    const char *digits = "0123456789abcdef";
    const char *at = c != '\0' ? strchr(digits, c | 0x20) : NULL;

    return at != NULL ? (int)(at - digits) : -1;
}

/* As forms are encoded: a plus is a blank. The result is never longer. */
static void decode(char *text)
{
    char *to = text;

    for (const char *p = text; *p != '\0'; p++) {
        int high = *p == '%' ? hex(p[1]) : -1;
        int low = high >= 0 ? hex(p[2]) : -1;

        if (low >= 0) {
            int byte = high << 4 | low;

            *to++ = (char)(byte != 0 ? byte : 1); /* like NUL, no name can have it */
            p += 2;
        } else {
            *to++ = (char)(*p == '+' ? ' ' : *p);
        }
    }
    *to = '\0';
}

int64_t gfsi_s3_time_ms(const char *text)
{
    struct tm parts = {0};
    const char *end = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);
    time_t seconds = end != NULL && (*end == '.' || *end == 'Z') ? timegm(&parts) : 0;

    return seconds > 0 ? (int64_t)seconds * 1000 : 0;
}

void gfsi_s3_version(const char *etag, int64_t mtime_ms, uint64_t size,
                     char out[GFS_UFS_VERSION_MAX + 1])
{
    const char *quote = etag[0] == '"' || gfs_str_has_prefix(etag, "W/") ? "" : "\"";
    size_t len = strlen(etag);
    bool usable = len > 0 && len < GFS_UFS_VERSION_MAX - 1 && strcmp(etag, "\"\"") != 0;

    for (size_t i = 0; i < len; i++) {
        usable = usable && isgraph((unsigned char)etag[i]);
    }
    if (usable) {
        snprintf(out, GFS_UFS_VERSION_MAX + 1, "%s%s%s", quote, etag, quote);
    } else {
        snprintf(out, GFS_UFS_VERSION_MAX + 1, "m%" PRId64 "-%" PRIu64, mtime_ms, size);
    }
}

bool gfsi_s3_is_archive_class(const char *name)
{
    return strcasecmp(name, "GLACIER") == 0 || strcasestr(name, "ARCHIVE") != NULL;
}

/* ---- entries -------------------------------------------------------------------------------- */

static int keep_entry(struct gfsi_s3_page *page)
{
    if (page->count == page->cap) {
        size_t cap = page->cap > 0 ? 2 * page->cap : 256;
        struct entry *entries = reallocarray(page->entries, cap, sizeof(*entries));

        if (entries == NULL) {
            return GFS_ENOMEM;
        }
        page->entries = entries;
        page->cap = cap;
    }
    if (page->part == PART_DIRECTORY) {
        page->stat =
            (struct gfs_ufs_stat){.type = GFS_UFS_DIRECTORY, .size_known = true, .mode = 0555};
    } else {
        struct gfs_ufs_stat *stat = &page->stat;

        stat->version_exact = stat->size_known;
        stat->stored = page->posix.access;
        gfsi_s3_version(page->etag, stat->mtime_ms, stat->size, stat->version);
        page->next.objects++;
        page->next.with_metadata += stat->metadata_read;
    }

    const struct entry entry = {
        .key = gfs_arena_strdup(&page->keys, page->key),
        .link = page->link[0] != '\0' ? gfs_arena_strdup(&page->keys, page->link) : "",
        .stat = page->stat,
    };

    if (entry.key == NULL || entry.link == NULL) {
        return GFS_ENOMEM;
    }
    page->entries[page->count++] = entry;
    return page->count <= page->max ? 0 : GFS_ERANGE;
}

/* The end of the page: keys become names. */
static int add_entry(struct gfsi_s3_page *page, struct entry *entry)
{
    size_t prefix_len = strlen(page->prefix);

    if (page->encoded) {
        decode(entry->key);
    }
    if (strncmp(entry->key, page->prefix, prefix_len) != 0) {
        return GFS_EPROTO; /* not what was asked for */
    }

    char *name = entry->key + prefix_len;
    size_t len = strlen(name);

    if (entry->stat.type == GFS_UFS_DIRECTORY) {
        name[len - (len > 0 && name[len - 1] == '/' ? 1 : 0)] = '\0';
        page->next.has_placeholders |= strcmp(name, GFSI_S3_SCRATCH_MARKER) == 0;
    } else if (len == 0) {
        page->next.marker_name = "/";
        return 0;
    } else if (strcmp(name, GFSI_UFS_PLACEHOLDER) == 0) {
        page->next.marker_name = "/" GFSI_UFS_PLACEHOLDER;
        page->next.has_placeholders |= prefix_len > 0; /* a bucket's root never has a marker */
    }
    return entry->link[0] != '\0'
               ? gfsi_ufs_listing_add_link(page->out, page->max, name, &entry->stat, entry->link)
               : gfsi_ufs_listing_add(page->out, page->max, name, &entry->stat);
}

static void take_object_part(struct gfsi_s3_page *page, const char *name, const char *text)
{
    struct gfs_ufs_stat *stat = &page->stat;

    if (strcmp(name, "Key") == 0) {
        gfs_str_copy(page->key, sizeof(page->key), text);
    } else if (strcmp(name, "Size") == 0) {
        stat->size_known = gfs_parse_u64(text, INT64_MAX, &stat->size) == 0;
    } else if (strcmp(name, "LastModified") == 0) {
        stat->mtime_ms = gfsi_s3_time_ms(text);
        stat->mtime_granularity_ms = stat->mtime_ms != 0 ? 1000 : 0;
    } else if (strcmp(name, "ETag") == 0) {
        gfs_str_copy(page->etag, sizeof(page->etag), text);
    } else if (strcmp(name, "StorageClass") == 0) {
        stat->archived = gfsi_s3_is_archive_class(text);
    }
}

static void take_page_part(struct gfsi_s3_page *page, const char *name, const char *text)
{
    struct gfsi_s3_next *next = &page->next;

    if (strcmp(name, "IsTruncated") == 0) {
        next->more = strcmp(text, "true") == 0;
    } else if (strcmp(name, "NextContinuationToken") == 0) {
        gfs_str_copy(next->token, sizeof(next->token), text);
    } else if (strcmp(name, "NextMarker") == 0) {
        gfs_str_copy(next->marker, sizeof(next->marker), text);
    } else if (strcmp(name, "EncodingType") == 0) {
        page->encoded = strcmp(text, "url") == 0;
    }
}

/* ---- XML ------------------------------------------------------------------------------------ */

static void on_start(void *arg, const xmlChar *name, const xmlChar *prefix, const xmlChar *uri,
                     int n_namespaces, const xmlChar **namespaces, int n_attributes,
                     int n_defaulted, const xmlChar **attributes)
{
    struct gfsi_s3_page *page = arg;
    const char *tag = (const char *)name;

    (void)prefix;
    (void)uri;
    (void)n_namespaces;
    (void)namespaces;
    (void)n_attributes;
    (void)n_defaulted;
    (void)attributes;
    page->depth++;
    gfs_buf_clear(&page->text);
    if (page->depth == 1 && strcmp(tag, "ListBucketResult") != 0) {
        page->error = GFS_EPROTO;
    }
    if (page->depth == 2) {
        bool object = strcmp(tag, "Contents") == 0;

        page->part = object                               ? PART_OBJECT
                     : strcmp(tag, "CommonPrefixes") == 0 ? PART_DIRECTORY
                                                          : PART_NONE;
        page->stat = (struct gfs_ufs_stat){.type = GFS_UFS_FILE, .mode = 0444};
        page->key[0] = '\0';
        page->etag[0] = '\0';
        page->link[0] = '\0';
        page->posix = (struct gfsi_ufs_posix){.link = page->link};
    }
    if (page->depth == 3) {
        page->in_metadata = page->part == PART_OBJECT && strcmp(tag, "UserMetadata") == 0;
    }
}

/* No store sends one. It could declare entities that grow without end. */
static void on_doctype(void *arg, const xmlChar *name, const xmlChar *id, const xmlChar *uri)
{
    struct gfsi_s3_page *page = arg;

    (void)name;
    (void)id;
    (void)uri;
    page->error = GFS_EPROTO;
    xmlStopParser(page->parser);
}

static void on_text(void *arg, const xmlChar *text, int len)
{
    struct gfsi_s3_page *page = arg;

    gfs_buf_append(&page->text, text, (size_t)len); /* too long: dropped at its end */
}

static void on_end(void *arg, const xmlChar *name, const xmlChar *prefix, const xmlChar *uri)
{
    struct gfsi_s3_page *page = arg;
    const char *tag = (const char *)name;
    const char *text = page->text.error == 0 ? gfs_buf_str(&page->text) : "";

    (void)prefix;
    (void)uri;
    if (page->error == 0 && page->depth == 4 && page->in_metadata) {
        /* MinIO names each element after its header. Other forms are not understood, so they do not count. */
        page->stat.metadata_read |= strchr(tag, '-') != NULL;
        gfsi_ufs_posix_take(&page->posix, tag, text);
    } else if (page->error == 0 && page->depth == 3 && page->part == PART_OBJECT) {
        take_object_part(page, tag, text);
    } else if (page->error == 0 && page->depth == 3 && page->part == PART_DIRECTORY &&
               strcmp(tag, "Prefix") == 0) {
        take_object_part(page, "Key", text);
    } else if (page->error == 0 && page->depth == 2 && page->part != PART_NONE) {
        page->error = keep_entry(page);
    } else if (page->error == 0 && page->depth == 2) {
        take_page_part(page, tag, text);
    }
    gfs_buf_clear(&page->text);
    page->depth--;
}

int gfsi_s3_page_new(const char *prefix, size_t max, struct gfs_ufs_listing *out,
                     struct gfsi_s3_page **out_page)
{
    static xmlSAXHandler handlers = {
        .initialized = XML_SAX2_MAGIC,
        .internalSubset = on_doctype,
        .startElementNs = on_start,
        .endElementNs = on_end,
        .characters = on_text,
        .cdataBlock = on_text,
    };
    struct gfsi_s3_page *page = calloc(1, sizeof(*page));

    if (page == NULL) {
        return GFS_ENOMEM;
    }
    page->prefix = prefix;
    page->max = max;
    page->out = out;
    page->keys.max = SIZE_MAX; /* the number of entries is limited */
    gfs_buf_init(&page->text, GFSI_S3_TEXT_MAX);
    page->parser = xmlCreatePushParserCtxt(&handlers, page, NULL, 0, NULL);
    if (page->parser == NULL) {
        gfsi_s3_page_free(page);
        return GFS_ENOMEM;
    }
    xmlCtxtUseOptions(page->parser, XML_PARSE_NONET);
    *out_page = page;
    return 0;
}

struct gfsi_s3_page *gfsi_s3_page_free(struct gfsi_s3_page *page)
{
    if (page != NULL) {
        xmlFreeParserCtxt(page->parser);
        gfs_buf_fini(&page->text);
        gfs_arena_fini(&page->keys);
        free(page->entries);
        free(page);
    }
    return NULL;
}

int gfsi_s3_page_feed(struct gfsi_s3_page *page, const char *data, size_t len)
{
    if (page->error == 0 && xmlParseChunk(page->parser, data, (int)len, 0) != 0 &&
        page->error == 0) {
        page->error = GFS_EPROTO;
    }
    return page->error;
}

int gfsi_s3_page_finish(struct gfsi_s3_page *page, struct gfsi_s3_next *next, size_t *keys)
{
    if (page->error == 0 && xmlParseChunk(page->parser, "", 0, 1) != 0 && page->error == 0) {
        page->error = GFS_EPROTO;
    }
    for (size_t i = 0; page->error == 0 && i < page->count; i++) {
        page->error = add_entry(page, &page->entries[i]);
    }
    if (page->error == 0) {
        if (page->encoded) {
            decode(page->next.marker);
        }
        *next = page->next;
        *keys = page->count;
    }
    return page->error;
}
