/* Names and messages that others chose, on their way to a terminal. A control character (C0, DEL, C1) is shown as \u001b,
 * which is also its spelling in JSON, and a byte that is not UTF-8 as \x9b.
 *
 * Thread: any; a filter is as safe as other streams of stdio. */
#ifndef GFS_BASE_TERMINAL_H
#define GFS_BASE_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Whether `text` is UTF-8 without control characters. */
bool gfs_terminal_is_plain(const char *text);

/* `text` as one line; cut, with "..." at its end, if it does not fit. size >= 16. Returns buf. */
const char *gfs_terminal_escape(char *buf, size_t size, const char *text);

/* For an argument of printf. Evaluates `text` twice. */
struct gfs_terminal_line {
    char buf[8192];
};
#define GFS_LINE(text)                                                                             \
    (gfs_terminal_is_plain(text) ? (const char *)(text)                                            \
                                 : gfs_terminal_escape((struct gfs_terminal_line){{0}}.buf,        \
                                                       sizeof(struct gfs_terminal_line), text))

/* A stream that writes to `to` and escapes all but tabs and line feeds. Flushing it flushes `to`; closing it leaves `to`
 * open. NULL: out of memory. */
FILE *gfs_terminal_filter(FILE *to);

#ifdef __cplusplus
}
#endif
#endif
