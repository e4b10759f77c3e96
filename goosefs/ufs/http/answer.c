/* What the headers of an answer say (RFC 9110). */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include <curl/curl.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#include "http/client.h"
#include "http/date.h"

#define RETRY_AFTER_MAX_S 86400 /* what is later counts as not said */

/* Of a chain of redirects, that of the last answer. */
const char *gfsi_http_answer_header(const struct gfsi_http_answer *answer, const char *name)
{
    struct curl_header *h = NULL;

    return curl_easy_header(answer->handle, name, 0, CURLH_HEADER, -1, &h) == CURLHE_OK ? h->value
                                                                                        : "";
}

/* "bytes 0-9/100", "bytes 0-9/" with an asterisk for a total that is not known. */
static void parse_content_range(struct gfsi_http_answer *answer, const char *value)
{
    int total = 0;

    if (strncasecmp(value, "bytes ", 6) == 0 &&
        sscanf(value + 6, "%" SCNu64 "-%*u/%n", &answer->range_first, &total) == 1 && total > 0) {
        gfs_parse_u64(value + 6 + total, INT64_MAX, &answer->size);
    }
}

bool gfsi_http_answer_find_range(struct gfsi_http_answer *answer)
{
    const char *range = gfsi_http_answer_header(answer, "Content-Range");
    uint64_t length = GFS_UFS_SIZE_ANY;
    uint64_t first = 0;
    uint64_t last = 0;

    if (strncasecmp(range, "bytes ", 6) != 0 ||
        sscanf(range + 6, "%" SCNu64 "-%" SCNu64, &first, &last) != 2) {
        return true;
    }
    gfs_parse_u64(gfsi_http_answer_header(answer, "Content-Length"), INT64_MAX, &length);
    if (length == GFS_UFS_SIZE_ANY) {
        return first == 0;
    }
    if (last >= first && length == last - first + 1) {
        answer->status = 206;
    }
    return true;
}

void gfsi_http_answer_headers(const struct gfsi_http_answer *answer,
                              void (*each)(void *arg, const char *name, const char *value),
                              void *arg)
{
    struct curl_header *h = NULL;

    while ((h = curl_easy_nextheader(answer->handle, CURLH_HEADER, -1, h)) != NULL) {
        each(arg, h->name, h->value);
    }
}

bool gfsi_http_answer_is_encoded(const struct gfsi_http_answer *answer)
{
    const char *coding = gfsi_http_answer_header(answer, "Content-Encoding");

    return coding[0] != '\0' && strcasecmp(coding, "identity") != 0;
}

/* An ETag goes into versions, logs and messages: one that is not printable or too long is
 * ignored. */
static void parse_etag(struct gfsi_http_answer *answer, const char *value)
{
    for (const char *p = value; *p != '\0'; p++) {
        if (!isgraph((unsigned char)*p)) {
            return;
        }
    }
    if (value[0] == '"' || gfs_str_has_prefix(value, "W/\"")) {
        gfs_str_copy(answer->etag, sizeof(answer->etag), value);
    }
}

void gfsi_http_answer_read(struct gfsi_http_answer *answer)
{
    answer->size = GFS_UFS_SIZE_ANY;
    answer->range_first = UINT64_MAX;
    if (answer->status == 206) {
        parse_content_range(answer, gfsi_http_answer_header(answer, "Content-Range"));
    } else {
        gfs_parse_u64(gfsi_http_answer_header(answer, "Content-Length"), INT64_MAX, &answer->size);
    }
    parse_etag(answer, gfsi_http_answer_header(answer, "ETag"));
    answer->last_modified_ms = gfsi_http_date_ms(gfsi_http_answer_header(answer, "Last-Modified"));
    snprintf(answer->content_type, sizeof(answer->content_type), "%.90s",
             gfsi_http_answer_header(answer, "Content-Type"));
}

/* draft-ietf-httpapi-ratelimit-headers: `"api";r=0;t=55` says that the quota is restored in 55 seconds. */
static int64_t quota_restored_after(const struct gfsi_http_answer *answer)
{
    const char *at = answer->status == 429 ? gfsi_http_answer_header(answer, "RateLimit") : "";
    char digits[8];
    uint64_t seconds = 0;

    while ((at = strchr(at, ';')) != NULL && sscanf(at, "; t = %7[0-9]", digits) != 1) {
        at++;
    }
    return at != NULL && gfs_parse_u64(digits, RETRY_AFTER_MAX_S, &seconds) == 0
               ? (int64_t)seconds * GFS_NS_PER_S
               : 0;
}

/* RFC 9110 10.2.3: seconds or a date. */
int64_t gfsi_http_answer_retry_after(const struct gfsi_http_answer *answer)
{
    const char *value = gfsi_http_answer_header(answer, "Retry-After");
    uint64_t seconds = 0;

    if (gfs_parse_u64(value, RETRY_AFTER_MAX_S, &seconds) == 0) {
        return (int64_t)seconds * GFS_NS_PER_S;
    }

    int64_t left = gfsi_http_date_ms(value) / 1000 - gfs_clock_wall_ms() / 1000;

    return left > 0 && left <= RETRY_AFTER_MAX_S ? left * GFS_NS_PER_S
                                                 : quota_restored_after(answer);
}

int gfsi_http_status_error(int status)
{
    if (status >= 200 && status <= 299) {
        return 0;
    }
    switch (status) {
    case 401:
    case 407: return GFS_EUNAUTH;
    case 403: return GFS_EPERM;
    case 404:
    case 410: return GFS_ENOENT;
    case 405:
    case 501: return GFS_EUNSUPPORTED;
    case 408:
    case 429: return GFS_EUNAVAIL;
    case 412:
    case 416: return GFS_ECHANGED;
    default: return status >= 500 && status <= 599 ? GFS_EUNAVAIL : GFS_EPROTO;
    }
}
