/* The stages of the reader: bytes to text (encoding.c), text to a graph of nodes (compose.c, scalar.c), and the
 * graph to trees (yaml.c). */
#ifndef GFSI_YAML_PRIV_H
#define GFSI_YAML_PRIV_H

#include <gfs/base/arena.h>
#include <gfs/base/buf.h>
#include <gfs/yaml/yaml.h>

#define GFSI_YAML_NBSP "\xc2\xa0"

#define GFSI_YAML_TOO_MANY "too many YAML nodes in one file (at most 20000, with aliases expanded)"
#define GFSI_YAML_TOO_DEEP "nested too deeply (at most 32 levels)"

enum gfsi_yaml_kind { GFSI_YAML_SCALAR, GFSI_YAML_LIST, GFSI_YAML_MAPPING };

struct gfsi_yaml_entry;

/* An alias is a second pointer to its anchor's node. Mappings have their merge keys applied. */
struct gfsi_yaml_node {
    enum gfsi_yaml_kind kind;
    json_t *value;    /* of a scalar; the graph owns it */
    const char *text; /* of a scalar, as written */
    struct gfsi_yaml_entry *first, *last;
};

/* A member of a mapping, an item of a list, or a document. */
struct gfsi_yaml_entry {
    const char *key; /* NULL outside mappings */
    struct gfs_yaml_mark key_at, at;
    const struct gfsi_yaml_node *node;
    bool merged; /* it came through a merge key */
    struct gfsi_yaml_entry *next;
};

struct gfsi_yaml_graph {
    struct gfs_arena arena;
    json_t *values;             /* a list that owns the values of scalars */
    struct gfsi_yaml_node docs; /* a list, without empty documents */
};

/* GFS_EINVAL with *at, or GFS_ENOMEM. The caller releases the graph's arena and values in any case. */
int gfsi_yaml_compose(const char *text, struct gfsi_yaml_graph *graph, struct gfs_yaml_mark *at,
                      struct gfs_err *err);

/* The value of a scalar. `tag` is its full tag, or NULL; `plain` means without quotes. GFS_EINVAL, GFS_ENOMEM. */
int gfsi_yaml_resolve(const char *text, const char *tag, bool plain, json_t **out,
                      struct gfs_err *err);

/* libfyaml 0.7 knows the length of a folded scalar, but drops an empty line before a more indented one. Folds the lines at `raw`
 * again, into `len` bytes; `wrong` is libfyaml's text. */
void gfsi_yaml_refold(const char *raw, const char *wrong, char *out, size_t len);

/* The mark of `to`, given the mark of `from`, which is earlier in the same text. */
struct gfs_yaml_mark gfsi_yaml_advance(struct gfs_yaml_mark mark, const char *from, const char *to);

/* The length of the longest prefix that is UTF-8. */
size_t gfsi_yaml_utf8_span(const char *text, size_t len);

#endif
