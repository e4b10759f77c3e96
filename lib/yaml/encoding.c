/* From the bytes of a file to UTF-8 text with LF line ends (YAML 1.1, 5.1 and 5.2). */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/base/text.h>

#include "yaml_priv.h"

#define BOM         "\xef\xbb\xbf"
#define DECODED_MAX (2 * GFS_YAML_MAX_BYTES) /* UTF-16 grows by half at most */

struct gfs_yaml_mark gfsi_yaml_advance(struct gfs_yaml_mark mark, const char *from, const char *to)
{
    for (; from < to; from++) {
        if (*from == '\n') {
            mark = (struct gfs_yaml_mark){.line = mark.line + 1, .column = 1};
        } else if ((*from & 0xc0) != 0x80) {
            mark.column++;
        }
    }

    return mark;
}

size_t gfsi_yaml_utf8_span(const char *text, size_t len)
{
    uint32_t code = 0;
    size_t at = 0;
    size_t n = 0;

    while (at < len && (n = gfs_utf8_next(text + at, len - at, &code)) > 0) {
        at += n;
    }

    return at;
}

/* Also drops byte order marks at the start of any line, where `cat a.yaml b.yaml` leaves them. */
static void copy_lines(const char *text, struct gfs_buf *out)
{
    while (*text != '\0') {
        while (gfs_str_has_prefix(text, BOM)) {
            text += strlen(BOM);
        }

        size_t len = strcspn(text, "\r\n");

        gfs_buf_append(out, text, len);
        text += len;
        if (*text != '\0') {
            gfs_buf_puts(out, "\n");
            text += gfs_str_has_prefix(text, "\r\n") ? 2 : 1;
        }
    }
}

/* libfyaml may not return from broken UTF-8. */
static int check_characters(const struct gfs_buf *buf, struct gfs_yaml_mark *at,
                            struct gfs_err *err)
{
    const char *text = gfs_buf_str(buf);
    size_t valid = gfsi_yaml_utf8_span(text, buf->len);
    size_t i = 0;

    while (i < valid && ((unsigned char)text[i] >= ' ' || text[i] == '\n' || text[i] == '\t')) {
        i++;
    }
    if (i == buf->len) {
        return 0;
    }

    *at = gfsi_yaml_advance((struct gfs_yaml_mark){1, 1}, text, text + i);
    return i == valid ? gfs_err_set(err, GFS_EINVAL, "invalid UTF-8: save the file as UTF-8")
                      : gfs_err_set(err, GFS_EINVAL, "holds the control character U+%04X",
                                    (unsigned)text[i]);
}

/* Without a name, an error of gfs_text_decode is ":LINE: WHY". */
static int to_utf8(struct gfs_buf *text, struct gfs_yaml_mark *at, struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;
    char *rest = NULL;
    int rc = text->error < 0 ? text->error : gfs_text_decode(text, "", &why);

    if (rc != GFS_EINVAL) {
        return rc < 0 ? gfs_err_set(err, GFS_ENOMEM, "out of memory") : 0;
    }

    *at = (struct gfs_yaml_mark){.line = (int)strtol(why.text + 1, &rest, 10), .column = 1};
    return gfs_err_set(err, rc, "%s", rest + strspn(rest, ": "));
}

int gfs_yaml_decode(const char *bytes, size_t len, char **out, struct gfs_yaml_mark *at,
                    struct gfs_err *err)
{
    struct gfs_buf raw gfs_auto_buf;
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&raw, DECODED_MAX);
    gfs_buf_init(&text, DECODED_MAX);
    if (len > GFS_YAML_MAX_BYTES) {
        *at = (struct gfs_yaml_mark){0, 0};
        return gfs_err_set(err, GFS_EINVAL, "larger than 1 MiB");
    }

    gfs_buf_append(&raw, len > 0 ? bytes : "", len);

    int rc = to_utf8(&raw, at, err);

    if (rc == 0) {
        copy_lines(gfs_buf_str(&raw), &text);
        rc = check_characters(&text, at, err);
    }
    if (rc < 0) {
        return rc;
    }

    char *taken = gfs_buf_take(&text);

    if (taken == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    *out = taken;
    return 0;
}
