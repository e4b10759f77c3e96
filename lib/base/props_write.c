/* Writes properties in Java's syntax. docs/decisions/066-java-properties.md */
#include "props_priv.h"

#include <string.h>

#include <gfs/base/str.h>

static bool has_control(const char *text)
{
    while ((unsigned char)*text >= ' ') {
        text++;
    }
    return *text != '\0';
}

static void put_escaped(struct gfs_buf *out, const char *text, const char *special)
{
    for (; *text != '\0'; text++) {
        if ((unsigned char)*text < ' ') {
            gfs_buf_printf(out, "\\u%04x", (unsigned char)*text);
        } else {
            gfs_buf_printf(out, "%s%c", strchr(special, *text) != NULL ? "\\" : "", *text);
        }
    }
}

int gfs_props_print(struct gfs_buf *out, const char *key, const char *value)
{
    static const char special_in_key[] = "\\=: #!";

    const bool fits_line =
        !has_control(key) && !has_control(value) && strpbrk(key, special_in_key) == NULL;

    if (fits_line && !gfsi_props_needs_literal(value, strlen(value))) {
        return gfs_buf_printf(out, "%s=%s\n", key, value);
    }
    if (fits_line && !gfs_utf8_valid(value, strlen(value))) { /* a path may be any bytes */
        return gfs_buf_printf(out, GFSI_PROPS_LITERAL "\n%s=%s\n", key, value);
    }

    gfs_buf_puts(out, "# escaped\n"); /* a file with a comment is not taken for one of 0.1.0 */
    put_escaped(out, key, special_in_key);
    gfs_buf_puts(out, "=");
    put_escaped(out, value, "\\$");
    return gfs_buf_puts(out, "\n");
}
