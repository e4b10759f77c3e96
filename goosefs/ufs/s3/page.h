/* One page of a listing: the XML of ListObjectsV2, or of the older ListObjects, to entries. Parsed as
 * it arrives; what is kept of it goes with the page. Not thread-safe. */
#ifndef GFSI_S3_PAGE_H
#define GFSI_S3_PAGE_H

#include <stdbool.h>

#include "driver.h"

#define GFSI_S3_TEXT_MAX 4096 /* bytes of one element's text: a key of 1 KiB, each byte as three */

struct gfsi_s3_page;

/* What follows a page. */
struct gfsi_s3_next {
    bool more;
    bool has_placeholders;   /* the page shows that directories have them in place of markers */
    const char *marker_name; /* as gfsi_s3_sample.marker */
    size_t objects;          /* on the page ... */
    size_t with_metadata;    /* ... and those that came with their metadata */
    char token[GFSI_S3_TEXT_MAX + 1];  /* for continuation-token */
    char marker[GFSI_S3_TEXT_MAX + 1]; /* of stores that know ListObjects only; decoded */
};

/* `prefix` is that of the request; it and `out` outlive the page. Entries over `max` are GFS_ERANGE.
 * Keys that no file system can hold are counted as skipped. */
int gfsi_s3_page_new(const char *prefix, size_t max, struct gfs_ufs_listing *out,
                     struct gfsi_s3_page **page);
struct gfsi_s3_page *gfsi_s3_page_free(struct gfsi_s3_page *page);

/* GFS_EPROTO: it is no listing. Once it fails it goes on failing. */
int gfsi_s3_page_feed(struct gfsi_s3_page *page, const char *data, size_t len);

/* The end of the page; *keys is how many keys and prefixes it had, usable or not. */
int gfsi_s3_page_finish(struct gfsi_s3_page *page, struct gfsi_s3_next *next, size_t *keys);

/* The version of an object: its ETag, as a header or a listing has it; date and size where the store
 * keeps none, as for files that it did not write itself. */
void gfsi_s3_version(const char *etag, int64_t mtime_ms, uint64_t size,
                     char out[GFS_UFS_VERSION_MAX + 1]);

/* Whether objects of this storage class may need a restore: GLACIER, DEEP_ARCHIVE, ColdArchive, ... */
bool gfsi_s3_is_archive_class(const char *name);

/* "2009-10-12T17:50:30.000Z" in ms since the epoch, to the second as headers have it; 0: it is no
 * such time. */
int64_t gfsi_s3_time_ms(const char *text);

#endif
