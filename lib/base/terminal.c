#include <gfs/base/terminal.h>

#include <stdlib.h>
#include <string.h>

#include <gfs/base/text.h>

#define ESCAPE_SIZE 8

/* Returns the length of the first character of `s`, and in `escape` how it is shown: "" for as it is. */
static size_t next(const char *s, size_t len, char escape[ESCAPE_SIZE])
{
    uint32_t code = 0;
    const size_t n = gfs_utf8_next(s, len, &code);

    escape[0] = '\0';
    if (n == 0) {
        snprintf(escape, ESCAPE_SIZE, "\\x%02x", (unsigned char)*s);
        return 1;
    }
    if (code < ' ' || (code >= 0x7f && code < 0xa0)) {
        snprintf(escape, ESCAPE_SIZE, "\\u%04x", (unsigned char)code);
    }
    return n;
}

bool gfs_terminal_is_plain(const char *text)
{
    char escape[ESCAPE_SIZE] = "";

    for (size_t len = strlen(text), at = 0; at < len && escape[0] == '\0';) {
        at += next(text + at, len - at, escape);
    }
    return escape[0] == '\0';
}

const char *gfs_terminal_escape(char *buf, size_t size, const char *text)
{
    size_t used = 0;

    for (size_t len = strlen(text), at = 0; at < len;) {
        char escape[ESCAPE_SIZE];
        const size_t n = next(text + at, len - at, escape);
        const size_t shown = escape[0] != '\0' ? strlen(escape) : n;

        if (used + shown + sizeof("...") > size) {
            memcpy(buf + used, "...", sizeof("..."));
            return buf;
        }
        memcpy(buf + used, escape[0] != '\0' ? escape : text + at, shown);
        used += shown;
        at += n;
    }
    buf[used] = '\0';
    return buf;
}

/* ---- the filter ---- */

struct filter {
    FILE *to;
    char held[4]; /* the start of a character, whose rest may come with the next write */
    size_t n_held;
};

/* Passes on the held bytes, unless they may yet become a character. */
static void drain(struct filter *f, bool all)
{
    while (f->n_held > 0) {
        char escape[ESCAPE_SIZE];
        const size_t n = next(f->held, f->n_held, escape);
        const unsigned char last = (unsigned char)f->held[f->n_held - 1];

        if (!all && strncmp(escape, "\\x", 2) == 0 && last >= 0x80 && f->n_held < sizeof(f->held)) {
            return;
        }
        if (escape[0] == '\0' || f->held[0] == '\n' || f->held[0] == '\t') {
            fwrite(f->held, 1, n, f->to);
        } else {
            fputs(escape, f->to);
        }
        f->n_held -= n;
        memmove(f->held, f->held + n, f->n_held);
    }
}

static ssize_t filter_write(void *cookie, const char *data, size_t len)
{
    struct filter *f = cookie;

    for (size_t at = 0; at < len;) {
        size_t plain = 0;

        while (f->n_held == 0 && at + plain < len && data[at + plain] >= ' ' &&
               (unsigned char)data[at + plain] < 0x7f) {
            plain++;
        }
        fwrite(data + at, 1, plain, f->to);
        at += plain;
        if (at < len) {
            f->held[f->n_held++] = data[at++];
            drain(f, false);
        }
    }
    return fflush(f->to) == 0 && !ferror(f->to) ? (ssize_t)len : 0;
}

static int filter_close(void *cookie)
{
    struct filter *f = cookie;

    drain(f, true);

    const int rc = fflush(f->to);

    free(f);
    return rc;
}

FILE *gfs_terminal_filter(FILE *to)
{
    static const cookie_io_functions_t io = {.write = filter_write, .close = filter_close};
    struct filter *f = calloc(1, sizeof(*f));
    FILE *stream = f != NULL ? fopencookie(f, "w", io) : NULL;

    if (stream == NULL) {
        free(f);
        return NULL;
    }

    f->to = to;
    return stream;
}
