/* From the graph of nodes to jansson trees. Each alias becomes a copy, within the limits of a file. */
#include <gfs/yaml/yaml.h>

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>

#include "yaml_priv.h"

#define GRAPH_BYTES (32u << 20) /* more than the limits of a file can fill */
#define PLACES_STEP 256

struct gfs_yaml_place {
    const json_t *in; /* NULL: a document */
    const char *key;  /* `in` owns it; NULL: the value is item or document `index` */
    size_t index;
    struct gfs_yaml_mark key_at, at;
    char *spelling; /* of a boolean or number */
};

struct expansion {
    struct gfs_yaml *yaml;
    size_t n_nodes;
    size_t n_bytes;
    struct gfs_yaml_mark at; /* of a refusal */
    struct gfs_err *err;
};

static int out_of_memory(struct gfs_err *err)
{
    return gfs_err_set(err, GFS_ENOMEM, "out of memory");
}

static int check_limits(struct expansion *x, const struct gfsi_yaml_entry *entry, size_t depth)
{
    const struct gfsi_yaml_node *node = entry->node;

    x->at = entry->at;
    x->n_nodes += entry->key != NULL ? 2 : 1;
    x->n_bytes += entry->key != NULL ? strlen(entry->key) : 0;
    x->n_bytes += node->text != NULL ? strlen(node->text) : 0;
    if (x->n_nodes > GFS_YAML_MAX_NODES) {
        return gfs_err_set(x->err, GFS_EINVAL, GFSI_YAML_TOO_MANY);
    }
    if (x->n_bytes > GFS_YAML_MAX_BYTES) {
        return gfs_err_set(x->err, GFS_EINVAL, "larger than 1 MiB with aliases expanded");
    }
    if (node->kind != GFSI_YAML_SCALAR && depth == GFS_YAML_MAX_DEPTH) {
        return gfs_err_set(x->err, GFS_EINVAL, GFSI_YAML_TOO_DEEP);
    }

    return 0;
}

/* Puts `value` (taken, may be NULL) into `in`, or among the documents, and notes its place. */
static int put(struct expansion *x, json_t *in, const struct gfsi_yaml_entry *entry, json_t *value)
{
    struct gfs_yaml *yaml = x->yaml;
    struct gfs_yaml_place place = {.in = in, .key_at = entry->key_at, .at = entry->at};

    if (value == NULL) {
        return out_of_memory(x->err);
    }
    if (in == NULL) {
        place.index = yaml->n;
        yaml->docs[yaml->n++] = value;
    } else if (entry->key == NULL) {
        place.index = json_array_size(in);
        if (json_array_append_new(in, value) < 0) {
            return out_of_memory(x->err);
        }
    } else if (json_object_set_new(in, entry->key, value) == 0) {
        place.key = json_object_iter_key(json_object_iter_at(in, entry->key));
    } else {
        return out_of_memory(x->err);
    }

    if (yaml->n_places % PLACES_STEP == 0) {
        struct gfs_yaml_place *more =
            realloc(yaml->places, (yaml->n_places + PLACES_STEP) * sizeof(*more));

        if (more == NULL) {
            return out_of_memory(x->err);
        }
        yaml->places = more;
    }
    if (json_is_boolean(value) || json_is_number(value)) {
        place.spelling = strdup(entry->node->text);
        if (place.spelling == NULL) {
            return out_of_memory(x->err);
        }
    }

    yaml->places[yaml->n_places++] = place;
    return 0;
}

/* Copies the entries of `from` into `in`, which has `depth` levels around its members. */
static int expand(struct expansion *x, const struct gfsi_yaml_node *from, json_t *in, size_t depth)
{
    for (const struct gfsi_yaml_entry *entry = from->first; entry != NULL; entry = entry->next) {
        const struct gfsi_yaml_node *node = entry->node;
        int rc = check_limits(x, entry, depth);

        if (rc < 0) {
            return rc;
        }

        json_t *value = node->kind == GFSI_YAML_MAPPING ? json_object()
                        : node->kind == GFSI_YAML_LIST  ? json_array()
                                                        : json_incref(node->value);

        rc = put(x, in, entry, value);
        rc = rc < 0 ? rc : expand(x, node, value, depth + 1);
        if (rc < 0) {
            return rc;
        }
    }

    return 0;
}

int gfs_yaml_parse(const char *bytes, size_t len, struct gfs_yaml *out, struct gfs_yaml_mark *at,
                   struct gfs_err *err)
{
    struct gfs_yaml yaml = {.n = 0};
    struct gfsi_yaml_graph graph = {.arena = GFS_ARENA_INIT(GRAPH_BYTES), .values = json_array()};
    struct expansion x = {.yaml = &yaml, .err = err};
    char *text gfs_auto_free = NULL;
    int rc = gfs_yaml_decode(bytes, len, &text, &x.at, err);

    rc = rc < 0 ? rc : gfsi_yaml_compose(text, &graph, &x.at, err);
    rc = rc < 0 ? rc : expand(&x, &graph.docs, NULL, 0);
    gfs_arena_fini(&graph.arena);
    json_decref(graph.values);
    if (rc < 0) {
        gfs_yaml_fini(&yaml);
        if (at != NULL) {
            *at = x.at;
        }
        return rc;
    }

    *out = yaml;
    return 0;
}

void gfs_yaml_fini(struct gfs_yaml *yaml)
{
    for (size_t i = 0; i < yaml->n; i++) {
        json_decref(yaml->docs[i]);
    }
    for (size_t i = 0; i < yaml->n_places; i++) {
        free(yaml->places[i].spelling);
    }

    free(yaml->places);
    *yaml = (struct gfs_yaml){.n = 0};
}

int gfs_yaml_read_file(const char *path, struct gfs_buf *out, struct gfs_err *err)
{
    gfs_buf_init(out, GFS_YAML_MAX_BYTES);

    int rc = gfs_file_read(path, out, err);

    return rc == GFS_ERANGE ? gfs_err_set(err, rc, "'%s' is larger than 1 MiB", path) : rc;
}

char *gfs_yaml_text(const json_t *scalar)
{
    if (json_is_string(scalar)) {
        return strdup(json_string_value(scalar));
    }
    if (json_is_null(scalar) || json_is_object(scalar) || json_is_array(scalar)) {
        return NULL;
    }

    return json_dumps(scalar, JSON_ENCODE_ANY); /* NULL for NULL */
}

static const struct gfs_yaml_place *place_of(const struct gfs_yaml *yaml, const json_t *in,
                                             const char *key, size_t index)
{
    static const struct gfs_yaml_place nowhere = {.in = NULL};

    for (size_t i = 0; i < yaml->n_places; i++) {
        const struct gfs_yaml_place *place = &yaml->places[i];

        if (place->in == in && (key != NULL ? place->key != NULL && strcmp(place->key, key) == 0
                                            : place->index == index)) {
            return place;
        }
    }

    return &nowhere;
}

struct gfs_yaml_mark gfs_yaml_find(const struct gfs_yaml *yaml, const json_t *in, const char *key,
                                   size_t index, struct gfs_yaml_mark *out_key)
{
    const struct gfs_yaml_place *place = place_of(yaml, in, key, index);

    if (out_key != NULL && place->key != NULL) {
        *out_key = place->key_at;
    }

    return place->at;
}

const char *gfs_yaml_spelling(const struct gfs_yaml *yaml, const json_t *in, const char *key,
                              size_t index)
{
    return place_of(yaml, in, key, index)->spelling;
}
