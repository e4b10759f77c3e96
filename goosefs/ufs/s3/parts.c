#include "s3/parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>

#include "s3/error.h"
#include "s3/page.h"
#include "s3/xml_tree.h"

#define PART_MAX 2048 /* bytes of one part's XML: it has some checksums, too */

/* Quotes are written as they are, or as an entity. */
static void unquote(char *text)
{
    char *to = text;

    for (const char *p = text; *p != '\0'; p++) {
        size_t entity = *p == '&' ? strcspn(p, ";") : 0;

        if (entity > 0 && p[entity] == ';') {
            p += entity;
        } else if (*p != '"') {
            *to++ = *p;
        }
    }
    *to = '\0';
}

void gfsi_s3_etag(const char *etag, char version[GFS_UFS_VERSION_MAX + 1])
{
    gfsi_s3_version(etag, 0, 0, version);
    if (version[0] == 'm') {
        version[0] = '\0'; /* not usable, so it was made of date and size */
    }
}

void gfsi_s3_etag_in(const char *body, char version[GFS_UFS_VERSION_MAX + 1])
{
    char etag[GFS_UFS_VERSION_MAX + 16];

    gfsi_s3_element(body, "ETag", etag, sizeof(etag));
    unquote(etag);
    gfsi_s3_etag(etag, version);
}

static int read_part(const char *at, size_t len, struct gfs_ufs_part *out)
{
    char text[PART_MAX];
    char number[16];
    char size[24];
    struct gfs_ufs_part part = {.number = 0};
    uint64_t n = 0;

    if (len >= sizeof(text)) {
        return GFS_EPROTO;
    }
    memcpy(text, at, len);
    text[len] = '\0';
    gfsi_s3_element(text, "PartNumber", number, sizeof(number));
    gfsi_s3_element(text, "Size", size, sizeof(size));
    gfsi_s3_etag_in(text, part.tag);
    if (gfs_parse_u64(number, GFSI_S3_PARTS_MAX, &n) < 0 || n == 0 || part.tag[0] != '"' ||
        gfs_parse_u64(size, INT64_MAX, &part.size) < 0) {
        return GFS_EPROTO;
    }
    part.number = (uint32_t)n;
    *out = part;
    return 0;
}

int gfsi_s3_parts_read(const char *page, uint32_t after, struct gfs_ufs_part *out, size_t max,
                       bool *more)
{
    static const char open[] = "<Part>";
    static const char close[] = "</Part>";
    const char *at = strstr(page, "<ListPartsResult");
    char truncated[8];
    size_t n = 0;

    if (at == NULL) {
        return GFS_EPROTO;
    }
    gfsi_s3_element(page, "IsTruncated", truncated, sizeof(truncated));
    while ((at = strstr(at, open)) != NULL) {
        const char *end = strstr(at, close);

        if (end == NULL || n == max ||
            read_part(at + sizeof(open) - 1, (size_t)(end - at) - sizeof(open) + 1, &out[n]) < 0 ||
            out[n].number <= after) {
            return GFS_EPROTO;
        }
        after = out[n++].number;
        at = end;
    }
    *more = strcmp(truncated, "true") == 0;
    return *more && n == 0 ? GFS_EPROTO : (int)n;
}

int gfsi_s3_parts_write(const struct gfs_ufs_part *parts, size_t count, struct gfs_buf *out)
{
    gfs_buf_puts(out,
                 "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    for (size_t i = 0; i < count; i++) {
        gfs_buf_printf(out, "<Part><PartNumber>%" PRIu32 "</PartNumber><ETag>", parts[i].number);
        gfsi_s3_xml_escape(parts[i].tag, strlen(parts[i].tag), out);
        gfs_buf_puts(out, "</ETag></Part>");
    }
    return gfs_buf_puts(out, "</CompleteMultipartUpload>");
}
