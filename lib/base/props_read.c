/* The syntax of java.util.Properties.load. As in GooseFS, blanks behind a value do not count. Warnings and errors quote no
 * value, which may be a password. */
#include "props_priv.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/file.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>
#include <gfs/base/text.h>

#define FILE_MAX     (1024 * 1024)
#define WARNINGS_MAX 20
#define BLANKS       " \t\f"

struct reader {
    struct gfs_props *props;
    struct gfsi_props_reading *reading;
    struct gfs_err *err;
    bool generated;        /* all lines are literal */
    bool literal;          /* the next line is */
    size_t number;         /* of the first line of `joined` */
    struct gfs_buf joined; /* a line and its continuations, in UTF-8 */
    struct gfs_buf key, value;
};

void gfsi_props_warn(struct gfsi_props_reading *reading, size_t line, const char *text)
{
    if (reading->warnings != NULL && reading->n_warnings++ <= WARNINGS_MAX) {
        fprintf(reading->warnings, "%s:%zu: warning: %s\n", GFS_LINE(reading->name), line,
                reading->n_warnings > WARNINGS_MAX ? "further warnings are left out"
                                                   : GFS_LINE(text));
    }
}

static void warn(struct reader *r, const char *text)
{
    gfsi_props_warn(r->reading, r->number, text);
}

static int refuse(const struct reader *r, const char *text)
{
    return gfs_err_set(r->err, GFS_EINVAL, "%s:%zu: %s", r->reading->name, r->number, text);
}

static bool is_blank(char c)
{
    return c != '\0' && strchr(BLANKS, c) != NULL;
}

/* ---- escapes ---- */

/* The UTF-16 unit of "\uXXXX"; 0 for anything else. */
static uint32_t unit_of(const char *p)
{
    char digits[5] = "";

    if (p[0] == '\\' && p[1] == 'u') {
        snprintf(digits, sizeof(digits), "%.4s", p + 2);
    }
    return strspn(digits, "0123456789abcdefABCDEF") == 4 ? (uint32_t)strtoul(digits, NULL, 16) : 0;
}

/* Returns the length of the escape at `p`. */
static int put_escape(struct reader *r, const char *p, struct gfs_buf *out)
{
    static const char letters[] = "tnrf";
    const char *letter = strchr(letters, p[1]);

    if (p[1] == 'u') {
        const uint32_t unit = unit_of(p);
        const bool half = unit >= 0xd800 && unit < 0xe000;
        const uint32_t code = half ? gfs_utf16_pair(unit, unit_of(p + 6)) : unit;

        if (code == 0) {
            return refuse(r, half ? "\\uXXXX is half of a surrogate pair"
                                  : "\\u needs four hexadecimal digits, not all 0; write \\\\ for "
                                    "a backslash");
        }
        gfs_utf8_append(out, code);
        return half ? 12 : 6;
    }

    if (letter == NULL && strchr("\\=: #!$", p[1]) == NULL) {
        warn(r, "a backslash that starts no escape is dropped, as in Java; write \\\\ to keep it");
    }
    gfs_buf_append(out, letter != NULL ? &"\t\n\r\f"[letter - letters] : p + 1, 1);
    return 2;
}

/* ${file:PATH} is a secret's file, which the origin drivers read. */
static bool is_reference(const char *p)
{
    if (p[0] != '$' || p[1] != '{' || gfs_str_has_prefix(p, "${file:")) {
        return false;
    }

    const size_t len = strcspn(p + 2, "{}\\");

    return len > 0 && p[2 + len] == '}';
}

static int read_value(struct reader *r, const char *p)
{
    size_t len = 0; /* without the blanks at the end */

    while (*p != '\0') {
        int n = 1;

        if (*p == '\\') {
            n = put_escape(r, p, &r->value);
        } else if (is_reference(p)) {
            gfs_buf_puts(&r->value, GFSI_PROPS_REFERENCE);
            n = 2;
        } else {
            gfs_buf_append(&r->value, p, 1);
        }
        if (n < 0) {
            return n;
        }
        if (*p == '\\' && is_blank(p[1]) && p[1 + strspn(p + 1, BLANKS)] == '\0') {
            warn(r, "a blank follows the last backslash, so the line is not continued");
        }
        len = is_blank(*p) ? len : r->value.len;
        p += n;
    }
    if (len < r->value.len) {
        r->value.len = len;
        r->value.data[len] = '\0';
    }
    return 0;
}

/* ---- properties ---- */

static int store(struct reader *r, bool literal)
{
    const char *key = gfs_buf_str(&r->key);
    const char *value = gfs_buf_str(&r->value);
    int rc = r->key.error < 0 ? r->key.error : r->value.error;

    if (key[0] == '\0') {
        return refuse(r, "expected key=value");
    }
    rc = rc < 0 ? rc : gfs_props_set(r->props, key, value);
    if (rc == GFS_ERANGE) {
        return gfs_err_set(r->err, rc,
                           "%s:%zu: the limits are %d bytes for a key, %d for a value, and %d "
                           "properties",
                           r->reading->name, r->number, GFSI_PROPS_KEY_MAX, GFSI_PROPS_VALUE_MAX,
                           GFSI_PROPS_MAX);
    }
    if (rc < 0) {
        return rc;
    }

    struct gfsi_prop *prop = gfsi_props_find(r->props, key);

    prop->line = r->number;
    if (!literal && strstr(value, GFSI_PROPS_REFERENCE) != NULL) {
        prop->state = GFSI_PROP_PENDING;
    }
    gfs_buf_clear(&r->key);
    gfs_buf_clear(&r->value);
    return 0;
}

/* Java takes any line for a property. These lines are hardly meant as it reads them. */
static void check_key(struct reader *r, bool has_separator, const char *value)
{
    const char *key = gfs_buf_str(&r->key);
    bool ascii = true;

    for (const char *p = key; *p != '\0'; p++) {
        ascii = ascii && (unsigned char)*p < 0x80;
    }
    if (!ascii) {
        warn(r, "the key has a character that is not ASCII, such as a no-break space");
    } else if (!has_separator && value[0] == '\0') {
        warn(r, "the line has no '=', so it sets an empty value");
    } else if (!has_separator && strchr(key, '.') == NULL) {
        warn(r, "the key ends at the first blank, so only the first word counts as the key");
    } else if (gfs_str_has_prefix(key, "-D") || strpbrk(key, "\"'") != NULL) {
        warn(r, "-D and quotes are part of the key: remove them");
    } else if (value[0] == '"' || value[0] == '\'') {
        warn(r, "quotes are part of the value, as in Java");
    }
}

static int read_joined(struct reader *r)
{
    const char *p = gfs_buf_str(&r->joined);

    if (r->joined.error < 0) {
        return r->joined.error;
    }
    if (gfs_str_has_prefix(p, "<?xml") || gfs_str_has_prefix(p, "<configuration")) {
        return refuse(r, "expected key=value, not XML");
    }
    for (int n = 0; *p != '\0' && strchr("=:" BLANKS, *p) == NULL; p += n) {
        if (*p == '\\') {
            n = put_escape(r, p, &r->key);
        } else {
            n = 1;
            gfs_buf_append(&r->key, p, 1);
        }
        if (n < 0) {
            return n;
        }
    }
    p += strspn(p, BLANKS);

    const bool has_separator = *p == '=' || *p == ':';

    p += has_separator;
    p += strspn(p, BLANKS);
    check_key(r, has_separator, p);

    const int rc = read_value(r, p);

    gfs_buf_clear(&r->joined);
    return rc < 0 ? rc : store(r, false);
}

static int read_literal(struct reader *r, const char *line, size_t len)
{
    const char *end = line + len;
    const char *value = memchr(line, '=', len);

    if (value == NULL) {
        return refuse(r, "expected key=value");
    }
    if (r->generated && gfsi_props_needs_literal(line, len)) {
        warn(r, "the file looks generated by version 0.1.0, so backslashes and ${...} are text; "
                "add a comment line to read it as Java does");
    }

    gfs_buf_append(&r->key, line, (size_t)(value - line));
    value += 1 + strspn(value + 1, BLANKS);
    while (end > value && is_blank(end[-1])) {
        end--;
    }
    gfs_buf_append(&r->value, value, (size_t)(end - value));
    return store(r, true);
}

/* ---- lines ---- */

static void join(struct reader *r, const char *line, size_t len)
{
    uint32_t code = 0;
    size_t n = 1;

    for (size_t at = 0; at < len && n > 0; at += n) {
        n = gfs_utf8_next(line + at, len - at, &code);
    }
    if (n > 0) {
        gfs_buf_append(&r->joined, line, len);
        return;
    }

    warn(r, "the line is not UTF-8, and is read as ISO 8859-1");
    for (size_t at = 0; at < len; at++) {
        gfs_utf8_append(&r->joined, (unsigned char)line[at]);
    }
}

/* `line` has no blanks in front. */
static int read_line(struct reader *r, const char *line, size_t len, size_t number)
{
    if (r->joined.len == 0) {
        const bool literal = r->literal || r->generated;

        r->number = number;
        r->literal =
            len == strlen(GFSI_PROPS_LITERAL) && memcmp(line, GFSI_PROPS_LITERAL, len) == 0;
        if (len == 0 || line[0] == '#' || line[0] == '!') {
            return 0;
        }
        if (literal) {
            return read_literal(r, line, len);
        }
    }

    size_t backslashes = 0;

    while (backslashes < len && line[len - 1 - backslashes] == '\\') {
        backslashes++;
    }
    join(r, line, len - backslashes % 2);
    return backslashes % 2 == 1 ? r->joined.error : read_joined(r);
}

static int read_lines(struct reader *r, const char *p)
{
    int rc = 0;

    for (size_t number = 1; rc == 0 && *p != '\0'; number++) {
        p += gfs_str_has_prefix(p, "\xef\xbb\xbf") ? 3 : 0; /* of files that were concatenated */
        p += strspn(p, BLANKS);

        const size_t len = strcspn(p, "\r\n");

        rc = read_line(r, p, len, number);
        p += len;
        p += *p == '\r';
        p += *p == '\n';
    }
    return rc == 0 && r->joined.len > 0 ? read_joined(r) : rc;
}

static int read_text(struct gfs_props *props, struct gfs_buf *text,
                     struct gfsi_props_reading *reading, struct gfs_err *err)
{
    struct reader r = {.props = props, .reading = reading, .err = err};

    free(props->file);
    props->file = strdup(reading->name);

    int rc = props->file != NULL ? gfs_text_decode(text, reading->name, err) : GFS_ENOMEM;

    if (rc < 0) {
        return rc;
    }

    gfs_buf_init(&r.joined, 2 * text->len);
    gfs_buf_init(&r.key, 2 * text->len);
    gfs_buf_init(&r.value, 2 * text->len);
    r.generated = gfsi_props_is_generated(gfs_buf_str(text));
    rc = read_lines(&r, gfs_buf_str(text));
    gfs_buf_fini(&r.joined);
    gfs_buf_fini(&r.key);
    gfs_buf_fini(&r.value);
    return rc < 0 ? rc : gfsi_props_expand(props, reading, err);
}

int gfsi_props_load(struct gfs_props *props, struct gfsi_props_reading *reading,
                    struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, FILE_MAX);

    const int rc = gfs_file_read(reading->name, &text, err);

    return rc < 0 ? rc : read_text(props, &text, reading, err);
}

int gfs_props_load(struct gfs_props *props, const char *file, struct gfs_err *err)
{
    return gfsi_props_load(props, &(struct gfsi_props_reading){.name = file}, err);
}

int gfs_props_parse(struct gfs_props *props, const char *text, size_t len, const char *name,
                    struct gfs_err *err)
{
    struct gfs_buf copy gfs_auto_buf;

    gfs_buf_init(&copy, FILE_MAX);

    const int rc = gfs_buf_append(&copy, text, len);

    return rc < 0 ? gfs_err_set(err, rc, "'%s' is larger than %d bytes", name, FILE_MAX)
                  : read_text(props, &copy, &(struct gfsi_props_reading){.name = name}, err);
}
