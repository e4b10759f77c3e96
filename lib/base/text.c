#include <gfs/base/text.h>

#include <stdbool.h>
#include <string.h>

#include <gfs/base/file.h>

size_t gfs_utf8_next(const char *s, size_t len, uint32_t *out_code)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    const unsigned char *p = (const unsigned char *)s;
    const size_t n = p[0] < 0x80 ? 1 : p[0] < 0xc0 ? 0 : p[0] < 0xe0 ? 2 : p[0] < 0xf0 ? 3 : 4;

    if (n == 0 || n > len || p[0] >= 0xf8) {
        return 0;
    }

    uint32_t code = n == 1 ? p[0] : p[0] & (0x7fu >> n);

    for (size_t i = 1; i < n; i++) {
        if ((p[i] & 0xc0) != 0x80) {
            return 0;
        }
        code = code << 6 | (p[i] & 0x3fu);
    }
    if (code < least[n] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) {
        return 0;
    }

    *out_code = code;
    return n;
}

int gfs_utf8_append(struct gfs_buf *out, uint32_t code)
{
    static const unsigned char lead[] = {0, 0, 0xc0, 0xe0, 0xf0};
    const size_t n = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    unsigned char bytes[4];

    for (size_t i = n - 1; i > 0; i--, code >>= 6) {
        bytes[i] = (unsigned char)(0x80 | (code & 0x3f));
    }
    bytes[0] = (unsigned char)(lead[n] | code);
    return gfs_buf_append(out, bytes, n);
}

uint32_t gfs_utf16_pair(uint32_t high, uint32_t low)
{
    return (high & ~0x3ffu) == 0xd800 && (low & ~0x3ffu) == 0xdc00
               ? 0x10000 + ((high & 0x3ff) << 10 | (low & 0x3ff))
               : 0;
}

/* ---- encodings ---- */

enum encoding { BYTES, UTF16_LE, UTF16_BE };

static enum encoding detect(const struct gfs_buf *text)
{
    const unsigned char *p = (const unsigned char *)text->data;

    if (text->len >= 2 && (memcmp(p, "\xff\xfe", 2) == 0 || memcmp(p, "\xfe\xff", 2) == 0)) {
        return p[0] == 0xff ? UTF16_LE : UTF16_BE;
    }
    if (text->len >= 4 && p[0] != 0 && p[1] == 0 && p[2] != 0 && p[3] == 0) {
        return UTF16_LE;
    }
    return text->len >= 4 && p[0] == 0 && p[1] != 0 && p[2] == 0 && p[3] != 0 ? UTF16_BE : BYTES;
}

/* 0 behind the end. */
static uint32_t unit_at(const struct gfs_buf *text, size_t at, enum encoding encoding)
{
    const unsigned char *p = (const unsigned char *)text->data;

    if (at + 2 > text->len) {
        return 0;
    }
    return encoding == UTF16_LE ? (uint32_t)p[at + 1] << 8 | p[at]
                                : (uint32_t)p[at] << 8 | p[at + 1];
}

static int convert(struct gfs_buf *text, enum encoding encoding, const char *name,
                   struct gfs_err *err)
{
    struct gfs_buf utf8 gfs_auto_buf;
    size_t line = 1;
    int rc = 0;

    /* All at once: growing would leave copies of a secret behind. */
    gfs_buf_init(&utf8, text->len * 2);
    gfs_buf_reserve(&utf8, utf8.max);
    for (size_t at = 0; rc == 0 && at < text->len; at += 2) {
        uint32_t code = unit_at(text, at, encoding);

        if (code >= 0xd800 && code < 0xe000) {
            at += 2;
            code = gfs_utf16_pair(code, unit_at(text, at, encoding));
        }
        line += code == '\n';
        rc = code != 0 ? gfs_utf8_append(&utf8, code) : GFS_EINVAL;
    }
    if (rc == 0) {
        explicit_bzero(text->data, text->len);
        gfs_buf_clear(text);
        rc = gfs_buf_append(text, utf8.data, utf8.len);
    }
    if (utf8.data != NULL) {
        explicit_bzero(utf8.data, utf8.len);
    }

    if (rc == GFS_EINVAL) {
        return gfs_err_set(err, rc, "%s:%zu: invalid UTF-16: save the file as UTF-8", name, line);
    }
    return rc < 0 ? gfs_err_set(err, rc, "%s is larger than %zu bytes in UTF-8", name, text->max)
                  : 0;
}

/* Keeps `len` bytes from `start` on, and wipes the rest. */
static void keep(struct gfs_buf *text, size_t start, size_t len)
{
    if (len < text->len) {
        memmove(text->data, text->data + start, len);
        explicit_bzero(text->data + len, text->len - len);
        text->len = len;
    }
}

int gfs_text_decode(struct gfs_buf *text, const char *name, struct gfs_err *err)
{
    const enum encoding encoding = detect(text);
    const int rc = encoding != BYTES ? convert(text, encoding, name, err) : 0;

    if (rc < 0) {
        return rc;
    }
    if (strncmp(gfs_buf_str(text), "\xef\xbb\xbf", 3) == 0) {
        keep(text, 3, text->len - 3);
    }

    const char *p = gfs_buf_str(text);
    size_t line = 1;

    for (; *p != '\0'; p++) {
        line += *p == '\n';
    }
    return p == gfs_buf_str(text) + text->len
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "%s:%zu: holds a NUL byte", name, line);
}

int gfs_text_read(const char *path, struct gfs_buf *out, struct gfs_err *err)
{
    const int rc = gfs_file_read(path, out, err);

    return rc < 0 ? rc : gfs_text_decode(out, path, err);
}

/* ---- white space ---- */

size_t gfs_text_space(const char *s)
{
    uint32_t c = 0;
    const size_t n = *s != '\0' ? gfs_utf8_next(s, strnlen(s, 4), &c) : 0;
    const bool space = c == ' ' || (c >= '\t' && c <= '\r') || c == 0xa0 ||
                       (c >= 0x2000 && c <= 0x200b) || c == 0x202f || c == 0x3000 || c == 0xfeff;

    return space ? n : 0;
}

void gfs_text_trim(struct gfs_buf *text)
{
    size_t start = 0;
    size_t end = 0;

    for (size_t at = 0; at < text->len;) {
        const size_t n = gfs_text_space(text->data + at);

        if (n == 0) {
            start = end == 0 ? at : start;
            end = at + 1;
        }
        at += n > 0 ? n : 1;
    }
    keep(text, start, end - start);
}
