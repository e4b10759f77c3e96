/*              mode               owner      time                      symbolic link
 *   s3fs       st_mode, decimal   uid, gid   mtime: seconds.fraction   by the mode; the body has the target
 *   GeeseFS    the same           the same   the same                  --symlink-target, percent-encoded
 *   rclone     st_mode, octal     the same   the same                  NAME.rclonelink (s3/posix_list.c)
 *   gcsfuse                                  gcsfuse_mtime: RFC 3339   gcsfuse_symlink_target, or as gsutil
 *   gsutil     goog-reserved-posix-mode, -uid, -gid, goog-reserved-file-mtime, and -is-symlink with the target as body */
#include "posix.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#define SECONDS_MAX INT64_C(253402300799) /* the end of the year 9999 */

/* ---- modes and owners ----------------------------------------------------------------------- */

static bool read_digits(const char *text, int base, uint32_t max, uint32_t *out)
{
    const size_t len = strlen(text);

    if (len == 0 || len > 10 || strspn(text, base == 8 ? "01234567" : "0123456789") != len) {
        return false;
    }

    const unsigned long long value = strtoull(text, NULL, base);

    *out = (uint32_t)value;
    return value <= max;
}

static bool has_type_of(const struct gfsi_ufs_posix *posix, uint32_t mode)
{
    return posix->directory ? S_ISDIR(mode) : S_ISREG(mode) || S_ISLNK(mode);
}

/* The type tells the base: no text is the st_mode of a file in both, or of a directory. Without a type it is octal, as
 * chmod takes it, except for 0644 and 0664 in decimal: as octal numbers they are of no use. */
static void take_mode(struct gfsi_ufs_posix *posix, const char *text)
{
    const bool is_decimal = strcmp(text, "420") == 0 || strcmp(text, "436") == 0;
    uint32_t mode = 0;

    if ((read_digits(text, 10, UINT16_MAX, &mode) && has_type_of(posix, mode)) ||
        (read_digits(text, 8, UINT16_MAX, &mode) && has_type_of(posix, mode)) ||
        (!is_decimal && read_digits(text, 8, 07777, &mode)) || read_digits(text, 10, 0777, &mode)) {
        posix->access.has_mode = true;
        posix->access.mode = mode & 07777;
        posix->access.type = S_ISLNK(mode) ? S_IFLNK : posix->access.type;
    }
}

static void take_id(const char *text, bool *has, uint32_t *id)
{
    uint32_t value = 0;

    if (read_digits(text, 10, UINT32_MAX - 1, &value)) {
        *has = true;
        *id = value;
    }
}

static void take_uid(struct gfsi_ufs_posix *posix, const char *text)
{
    take_id(text, &posix->access.has_uid, &posix->access.uid);
}

static void take_gid(struct gfsi_ufs_posix *posix, const char *text)
{
    take_id(text, &posix->access.has_gid, &posix->access.gid);
}

/* ---- times ---------------------------------------------------------------------------------- */

/* An optional ".DIGITS" in nanoseconds. Returns its end. */
static const char *read_fraction(const char *text, int64_t *ns)
{
    *ns = 0;
    if (*text != '.') {
        return text;
    }

    int64_t unit = GFS_NS_PER_S;

    for (text++; isdigit((unsigned char)*text); text++) {
        unit /= 10;
        *ns += unit * (*text - '0');
    }
    return text;
}

static bool read_seconds(const char *text, int64_t *seconds, int64_t *ns)
{
    const bool negative = text[0] == '-';
    const size_t digits = strspn(text + negative, "0123456789");

    if (digits == 0 || digits > 12 || *read_fraction(text + negative + digits, ns) != '\0') {
        return false;
    }

    *seconds = strtoll(text, NULL, 10);
    if (negative && *ns != 0) {
        *seconds -= 1;
        *ns = GFS_NS_PER_S - *ns;
    }
    return true;
}

static bool read_rfc3339(const char *text, int64_t *seconds, int64_t *ns)
{
    struct tm parts = {0};
    struct tm zone = {0};
    const char *end = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);

    end = end != NULL ? strptime(read_fraction(end, ns), "%z", &zone) : NULL;
    *seconds = (int64_t)timegm(&parts) - zone.tm_gmtoff;
    return end != NULL && *end == '\0';
}

static void take_mtime(struct gfsi_ufs_posix *posix, const char *text)
{
    int64_t seconds = 0;
    int64_t ns = 0;

    if ((read_seconds(text, &seconds, &ns) || read_rfc3339(text, &seconds, &ns)) &&
        llabs(seconds) <= SECONDS_MAX) {
        posix->access.has_mtime = true;
        posix->access.mtime_ms = seconds * 1000 + ns / GFS_NS_PER_MS;
        posix->access.mtime_ns = (uint32_t)(ns % GFS_NS_PER_MS);
    }
}

static void format_mtime(const struct gfs_ufs_access *access, char out[GFSI_UFS_POSIX_LINE_MAX])
{
    const bool negative = access->mtime_ms < 0;
    const bool borrows = negative && access->mtime_ns != 0;
    const int64_t ms = negative ? -(access->mtime_ms + borrows) : access->mtime_ms;
    const int64_t ns =
        ms % 1000 * GFS_NS_PER_MS + (borrows ? GFS_NS_PER_MS - access->mtime_ns : access->mtime_ns);

    /* GeeseFS reads whole seconds only. */
    snprintf(out, GFSI_UFS_POSIX_LINE_MAX,
             ns != 0 ? "x-amz-meta-mtime: %s%" PRId64 ".%09" PRId64
                     : "x-amz-meta-mtime: %s%" PRId64,
             negative ? "-" : "", ms / 1000, ns);
}

/* ---- links ---------------------------------------------------------------------------------- */

static void take_target(struct gfsi_ufs_posix *posix, const char *text)
{
    if (!posix->directory && text[0] != '\0' && strlen(text) < GFS_UFS_PATH_MAX) {
        posix->access.type = S_IFLNK;
        if (posix->link != NULL) {
            gfs_str_copy(posix->link, GFS_UFS_PATH_MAX, text);
        }
    }
}

static void take_encoded_target(struct gfsi_ufs_posix *posix, const char *text)
{
    char target[GFS_UFS_PATH_MAX + 1];
    size_t len = 0;

    for (; *text != '\0' && len < GFS_UFS_PATH_MAX; text++) {
        target[len++] = *text;
        if (*text == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2])) {
            const char digits[] = {text[1], text[2], '\0'};

            target[len - 1] = (char)strtoul(digits, NULL, 16);
            text += 2;
        }
    }
    target[len] = '\0';
    if (strlen(target) == len) {
        take_target(posix, target);
    }
}

static void take_is_link(struct gfsi_ufs_posix *posix, const char *text)
{
    if (!posix->directory && strcasecmp(text, "true") == 0) {
        posix->access.type = S_IFLNK;
    }
}

/* ---- headers -------------------------------------------------------------------------------- */

static const struct form {
    const char *name;
    enum gfsi_ufs_posix_field field;
    void (*take)(struct gfsi_ufs_posix *posix, const char *text);
} forms[] = {
    {"mode", GFSI_UFS_POSIX_MODE, take_mode},
    {"goog-reserved-posix-mode", GFSI_UFS_POSIX_MODE, take_mode},
    {"uid", GFSI_UFS_POSIX_UID, take_uid},
    {"goog-reserved-posix-uid", GFSI_UFS_POSIX_UID, take_uid},
    {"gid", GFSI_UFS_POSIX_GID, take_gid},
    {"goog-reserved-posix-gid", GFSI_UFS_POSIX_GID, take_gid},
    {"mtime", GFSI_UFS_POSIX_MTIME, take_mtime},
    {"gcsfuse_mtime", GFSI_UFS_POSIX_MTIME, take_mtime},
    {"goog-reserved-file-mtime", GFSI_UFS_POSIX_MTIME, take_mtime},
    {"--symlink-target", GFSI_UFS_POSIX_LINK, take_encoded_target},
    {"gcsfuse_symlink_target", GFSI_UFS_POSIX_LINK, take_target},
    {"goog-reserved-file-is-symlink", GFSI_UFS_POSIX_LINK, take_is_link},
    {"is_symlink", GFSI_UFS_POSIX_LINK, take_is_link}, /* BlobFuse */
};

static const struct form *find_form(const char *name)
{
    static const char *const prefixes[] = {"x-amz-meta-", "x-goog-meta-", "x-cos-meta-",
                                           "x-oss-meta-"};

    for (size_t p = 0; p < sizeof(prefixes) / sizeof(prefixes[0]); p++) {
        const size_t len = strlen(prefixes[p]);

        if (strncasecmp(name, prefixes[p], len) != 0) {
            continue;
        }
        for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
            if (strcasecmp(name + len, forms[i].name) == 0) {
                return &forms[i];
            }
        }
    }
    return NULL;
}

void gfsi_ufs_posix_take(struct gfsi_ufs_posix *posix, const char *name, const char *value)
{
    const struct form *form = find_form(name);

    if (form != NULL && value[strspn(value, " \t\r\n")] != '\0') {
        form->take(posix, value);
    }
}

enum gfsi_ufs_posix_field gfsi_ufs_posix_field_of(const char *name)
{
    const struct form *form = find_form(name);

    return form != NULL ? form->field : GFSI_UFS_POSIX_NONE;
}

bool gfsi_ufs_posix_line(const struct gfs_ufs_access *access, enum gfsi_ufs_posix_field field,
                         char out[GFSI_UFS_POSIX_LINE_MAX])
{
    const bool link = access->type == S_IFLNK;

    switch (field) {
    case GFSI_UFS_POSIX_MODE:
        snprintf(out, GFSI_UFS_POSIX_LINE_MAX, "x-amz-meta-mode: %" PRIu32,
                 (access->type != 0 ? access->type : S_IFREG) | (link ? 0777 : access->mode));
        return access->has_mode || link;
    case GFSI_UFS_POSIX_UID:
        snprintf(out, GFSI_UFS_POSIX_LINE_MAX, "x-amz-meta-uid: %" PRIu32, access->uid);
        return access->has_uid;
    case GFSI_UFS_POSIX_GID:
        snprintf(out, GFSI_UFS_POSIX_LINE_MAX, "x-amz-meta-gid: %" PRIu32, access->gid);
        return access->has_gid;
    case GFSI_UFS_POSIX_MTIME: format_mtime(access, out); return access->has_mtime;
    default: return false;
    }
}

bool gfsi_ufs_posix_drops(const struct gfs_ufs_access *access, enum gfsi_ufs_posix_field field,
                          bool new_bytes)
{
    char replacement[GFSI_UFS_POSIX_LINE_MAX];

    return gfsi_ufs_posix_line(access, field, replacement) ||
           (new_bytes && (field == GFSI_UFS_POSIX_MTIME ||
                          (access->inherits_none && field != GFSI_UFS_POSIX_NONE)));
}
