#include <gfs/base/str.h>

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <gfs/base/text.h>

int gfs_str_copy(char *dst, size_t size, const char *src)
{
    size_t len = strlen(src);
    if (len >= size) {
        return GFS_ERANGE;
    }
    memcpy(dst, src, len + 1);
    return GFS_OK;
}

bool gfs_str_has_prefix(const char *s, const char *prefix)
{
    return strncmp(s, prefix, strlen(prefix)) == 0;
}

bool gfs_str_has_suffix(const char *s, const char *suffix)
{
    size_t n = strlen(s);
    size_t m = strlen(suffix);
    return n >= m && memcmp(s + n - m, suffix, m) == 0;
}

int gfs_parse_i64(const char *s, int64_t min, int64_t max, int64_t *out)
{
    if (!isdigit((unsigned char)s[0]) && !(s[0] == '-' && isdigit((unsigned char)s[1]))) {
        return GFS_EINVAL;
    }
    char *end = NULL;
    errno = 0;
    long long v = strtoll(s, &end, 10);
    if (*end != '\0') {
        return GFS_EINVAL;
    }
    if (errno == ERANGE || v < min || v > max) {
        return GFS_ERANGE;
    }
    *out = v;
    return GFS_OK;
}

int gfs_parse_u64(const char *s, uint64_t max, uint64_t *out)
{
    if (!isdigit((unsigned char)s[0])) {
        return GFS_EINVAL;
    }
    char *end = NULL;
    errno = 0;
    unsigned long long v = strtoull(s, &end, 10);
    if (*end != '\0') {
        return GFS_EINVAL;
    }
    if (errno == ERANGE || v > max) {
        return GFS_ERANGE;
    }
    *out = v;
    return GFS_OK;
}

int gfs_parse_bool(const char *s, bool *out)
{
    static const struct {
        const char *word;
        bool value;
    } words[] = {{"true", true},   {"yes", true}, {"1", true},  {"on", true},
                 {"false", false}, {"no", false}, {"0", false}, {"off", false}};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcasecmp(s, words[i].word) == 0) {
            *out = words[i].value;
            return GFS_OK;
        }
    }
    return GFS_EINVAL;
}

/* Decimal digits with one optional point: no sign, exponent, hex, inf or locale. */
static int parse_decimal(const char *s, const char **end, double *out)
{
    const char *p = s;
    double v = 0;
    double scale = 1;
    size_t digits = 0;
    bool point = false;

    for (;; p++) {
        if (*p == '.' && !point) {
            point = true;
            continue;
        }
        if (!isdigit((unsigned char)*p)) {
            break;
        }
        if (++digits > 20) {
            return GFS_ERANGE;
        }
        v = v * 10 + (*p - '0');
        scale *= point ? 10 : 1;
    }
    if (digits == 0) {
        return GFS_EINVAL;
    }
    *out = v / scale;
    *end = p;
    return GFS_OK;
}

int gfs_parse_ratio(const char *s, double *out)
{
    const char *end = NULL;
    double v = 0;
    int rc = parse_decimal(s, &end, &v);
    if (rc < 0) {
        return rc;
    }
    if (*end != '\0') {
        return GFS_EINVAL;
    }
    if (v < 0 || v > 1) {
        return GFS_ERANGE;
    }
    *out = v;
    return GFS_OK;
}

static const char *skip_space(const char *s)
{
    for (size_t n = 0; (n = gfs_text_space(s)) > 0;) {
        s += n;
    }
    return s;
}

/* The length of the word at `s`: letters, also those beyond ASCII. */
static size_t word_length(const char *s)
{
    size_t len = 0;
    while ((isalpha((unsigned char)s[len]) || (unsigned char)s[len] >= 0x80) &&
           gfs_text_space(s + len) == 0) {
        len++;
    }
    return len;
}

/* Whether `words`, which are separated by blanks, have this one in any case. */
static bool is_among(const char *words, const char *word, size_t len)
{
    for (size_t n = 0; (n = strcspn(words, " ")) > 0; words += n + (words[n] == ' ')) {
        if (n == len && strncasecmp(words, word, len) == 0) {
            return true;
        }
    }
    return false;
}

int gfs_parse_size(const char *s, uint64_t *out_bytes)
{
    static const char *const units[] = {"b byte bytes", "k kb ki kib", "m mb mi mib", "g gb gi gib",
                                        "t tb ti tib",  "p pb pi pib", "e eb ei eib"};
    const char *unit = NULL;
    double v = 0;
    int rc = parse_decimal(skip_space(s), &unit, &v);
    if (rc < 0) {
        return rc;
    }
    unit = skip_space(unit);

    const size_t len = word_length(unit);
    size_t power = 0;
    while (len > 0 && !is_among(units[power], unit, len)) {
        if (++power == sizeof units / sizeof units[0]) {
            return GFS_EINVAL;
        }
    }
    if (*skip_space(unit + len) != '\0') {
        return GFS_EINVAL;
    }

    double bytes = ldexp(v, 10 * (int)power);
    if (bytes > (double)INT64_MAX) {
        return GFS_ERANGE;
    }
    *out_bytes = (uint64_t)bytes;
    return GFS_OK;
}

/* Nanoseconds; 0: it is no unit of time. */
static double time_unit(const char *word, size_t len)
{
    static const struct {
        const char *words;
        double ns;
    } units[] = {
        {"ns nanosecond nanoseconds", 1},
        {"us \u00b5s \u03bcs microsecond microseconds", 1e3},
        {"ms msec millis millisecond milliseconds", 1e6},
        {"s sec secs second seconds", 1e9},
        {"m min mins minute minutes", 6e10},
        {"h hr hrs hour hours", 3.6e12},
        {"d day days", 8.64e13},
        {"w week weeks", 6.048e14},
    };
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (is_among(units[i].words, word, len)) {
            return units[i].ns;
        }
    }
    return 0;
}

int gfs_parse_duration(const char *s, int64_t *out_ns)
{
    s = skip_space(s);

    const bool never = s[0] == '-' && s[1] == '1' && !isdigit((unsigned char)s[2]) && s[2] != '.';
    double larger = INFINITY; /* the parts of "1h30m" have falling units */
    double ns = 0;

    s += never;
    do {
        double v = 0;
        int rc = parse_decimal(s, &s, &v);
        if (rc < 0) {
            return rc;
        }
        s = skip_space(s);

        const size_t len = word_length(s);
        const double unit = len == 0 && isinf(larger) ? 1e6 : time_unit(s, len);
        s = skip_space(s + len);
        if (unit <= 0 || unit >= larger || (*s != '\0' && (len == 0 || never))) {
            return GFS_EINVAL;
        }
        ns += v * unit;
        larger = unit;
    } while (*s != '\0');

    if (ns > (double)INT64_MAX / 2) {
        return GFS_ERANGE;
    }
    *out_ns = never ? -1 : llround(ns);
    return GFS_OK;
}

const char *gfs_format_size(uint64_t bytes, char *buf, size_t size)
{
    static const char *const units[] = {"KB", "MB", "GB", "TB", "PB"};
    if (bytes <= 5120) {
        snprintf(buf, size, "%" PRIu64 "B", bytes);
        return buf;
    }
    double v = (double)bytes / 1024;
    size_t i = 0;
    while (v > 5120 && i + 1 < sizeof units / sizeof units[0]) {
        v /= 1024;
        i++;
    }
    snprintf(buf, size, "%.2f%s", v, units[i]);
    return buf;
}

bool gfs_utf8_valid(const char *s, size_t len)
{
    for (size_t at = 0, n = 0; at < len; at += n) {
        uint32_t code = (unsigned char)s[at];
        n = code < 0x80 ? 1 : gfs_utf8_next(s + at, len - at, &code);
        if (n == 0 || code < ' ' || code == 0x7f) {
            return false;
        }
    }
    return true;
}

bool gfs_name_valid(const char *name, size_t len)
{
    if (len == 0 || len > 255 || memchr(name, '/', len) != NULL ||
        memchr(name, '\0', len) != NULL) {
        return false;
    }
    return !(len == 1 && name[0] == '.') && !(len == 2 && name[0] == '.' && name[1] == '.');
}

bool gfs_dns1035_valid(const char *s)
{
    size_t len = strnlen(s, 64);
    if (len == 0 || len > 63 || !(s[0] >= 'a' && s[0] <= 'z') || s[len - 1] == '-') {
        return false;
    }
    return strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789-") == len;
}

int gfs_path_normalize(const char *path, char *out, size_t size)
{
    if (path[0] != '/') {
        return GFS_EINVAL;
    }
    if (strlen(path) + 1 > size) {
        return GFS_ENAMETOOLONG;
    }

    size_t at = 0;
    const char *p = path;
    while (*p != '\0') {
        p += strspn(p, "/");
        size_t n = strcspn(p, "/");
        if (n == 0) {
            break;
        }
        if (n == 2 && p[0] == '.' && p[1] == '.') {
            while (at > 0 && out[--at] != '/') {
            }
        } else if (!(n == 1 && p[0] == '.')) {
            out[at++] = '/';
            memcpy(out + at, p, n);
            at += n;
        }
        p += n;
    }
    if (at == 0) {
        out[at++] = '/';
    }
    out[at] = '\0';
    return GFS_OK;
}

bool gfs_path_is_within(const char *path, const char *dir)
{
    const size_t len = strcmp(dir, "/") == 0 ? 0 : strlen(dir);

    return strncmp(path, dir, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

int gfs_path_join(char *out, size_t size, const char *a, const char *b)
{
    size_t n = strlen(a);
    while (n > 0 && a[n - 1] == '/') {
        n--;
    }
    b += strspn(b, "/");
    int k = snprintf(out, size, "%.*s/%s", (int)n, a, b);
    return k < 0 || (size_t)k >= size ? GFS_ENAMETOOLONG : GFS_OK;
}

size_t gfs_str_distance(const char *a, const char *b, size_t b_len)
{
    uint16_t row[GFS_STR_DISTANCE_MAX + 1];
    if (b_len > GFS_STR_DISTANCE_MAX) {
        return SIZE_MAX;
    }
    for (size_t j = 0; j <= b_len; j++) {
        row[j] = (uint16_t)j;
    }
    for (size_t i = 0; a[i] != '\0'; i++) {
        uint16_t corner = row[0];
        row[0] = (uint16_t)(i + 1);
        for (size_t j = 0; j < b_len; j++) {
            uint16_t change = (uint16_t)(corner + (a[i] != b[j]));
            uint16_t edit = (uint16_t)((row[j] < row[j + 1] ? row[j] : row[j + 1]) + 1);
            corner = row[j + 1];
            row[j + 1] = change < edit ? change : edit;
        }
    }
    return row[b_len];
}
