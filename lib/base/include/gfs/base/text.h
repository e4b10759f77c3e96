/* Text files as editors and shells save them: UTF-8 or UTF-16, with or without a byte order mark.
 *
 * Thread: any. */
#ifndef GFS_BASE_TEXT_H
#define GFS_BASE_TEXT_H

#include <stddef.h>
#include <stdint.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Drops a byte order mark and converts UTF-16 to UTF-8, in place; other bytes stay as they are. UTF-16 without a mark is
 * recognised if its first two characters are ASCII. The former bytes are wiped, so `text` may hold a secret.
 * GFS_EINVAL: a NUL, or broken UTF-16. The error starts with `name`. */
int gfs_text_decode(struct gfs_buf *text, const char *name, struct gfs_err *err);

/* gfs_file_read into an empty buffer, then gfs_text_decode. */
int gfs_text_read(const char *path, struct gfs_buf *out, struct gfs_err *err);

/* Removes white space and line ends from both ends, also no-break and zero-width spaces. */
void gfs_text_trim(struct gfs_buf *text);

/* The length of the white space character that `s` starts with, as gfs_text_trim counts them; 0: it is none. */
size_t gfs_text_space(const char *s);

/* The length of the UTF-8 character that `s` starts with (len > 0), and its code point. 0: the bytes are not UTF-8. */
size_t gfs_utf8_next(const char *s, size_t len, uint32_t *out_code);

/* Appends a code point as UTF-8. */
int gfs_utf8_append(struct gfs_buf *out, uint32_t code);

/* The code point of a UTF-16 surrogate pair; 0 if the two are not a pair. */
uint32_t gfs_utf16_pair(uint32_t high, uint32_t low);

#ifdef __cplusplus
}
#endif
#endif
