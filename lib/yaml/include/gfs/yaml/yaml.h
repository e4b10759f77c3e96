/* YAML text as jansson trees, with the place of every value. README.md has the rules and limits. */
#ifndef GFS_YAML_YAML_H
#define GFS_YAML_YAML_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_YAML_MAX_BYTES (1u << 20)
#define GFS_YAML_MAX_DOCS  64
#define GFS_YAML_MAX_NODES 20000
#define GFS_YAML_MAX_DEPTH 32

/* From 1; 0: the text as a whole. */
struct gfs_yaml_mark {
    int line;
    int column;
};

struct gfs_yaml_place;

struct gfs_yaml {
    json_t *docs[GFS_YAML_MAX_DOCS]; /* without the empty ones */
    size_t n;
    struct gfs_yaml_place *places;
    size_t n_places;
};

/* GFS_EINVAL: the text is refused, *at says where. GFS_ENOMEM. `at` may be NULL. An error quotes keys, but no
 * values. */
int gfs_yaml_parse(const char *bytes, size_t len, struct gfs_yaml *out, struct gfs_yaml_mark *at,
                   struct gfs_err *err);
void gfs_yaml_fini(struct gfs_yaml *yaml);

/* The first step of parsing: the bytes as UTF-8 text with LF line ends, which the caller frees. Errors as above, but `at`
 * is required. */
int gfs_yaml_decode(const char *bytes, size_t len, char **out, struct gfs_yaml_mark *at,
                    struct gfs_err *err);

/* The bytes of a file of at most GFS_YAML_MAX_BYTES. Initialises `out`, also on failure. */
int gfs_yaml_read_file(const char *path, struct gfs_buf *out, struct gfs_err *err);

/* A scalar as text: "3" of 3, "true" of true. The caller frees; NULL for null, objects and lists, and
 * when out of memory. */
char *gfs_yaml_text(const json_t *scalar);

/* Where a member of `in`, an object or list of this text, stands: the value of `key`, or item
 * `index` when `key` is NULL. *out_key (may be NULL) gets the place of the key itself. `in` NULL:
 * document `index`. */
struct gfs_yaml_mark gfs_yaml_find(const struct gfs_yaml *yaml, const json_t *in, const char *key,
                                   size_t index, struct gfs_yaml_mark *out_key);

/* How the boolean or number at that place was written: "0644" for 420, "no" for false. NULL for other values. */
const char *gfs_yaml_spelling(const struct gfs_yaml *yaml, const json_t *in, const char *key,
                              size_t index);

#ifdef __cplusplus
}
#endif
#endif
