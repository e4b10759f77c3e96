#include "api/fields_priv.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/base/terminal.h>
#include <gfs/options/options.h>

#define MESSAGE_MAX 400
#define PATH_MAX_   160

static void __attribute__((format(printf, 3, 0)))
find(const struct gfsi_plan_node *node, bool warning, const char *fmt, va_list ap)
{
    const struct gfsi_plan_ctx *ctx = node->ctx;
    struct gfs_yaml_mark value = {0, 0};
    struct gfs_yaml_mark key = {0, 0};
    char text[MESSAGE_MAX];

    vsnprintf(text, sizeof(text), fmt, ap);
    if (ctx->file != NULL) {
        value = gfs_yaml_find(ctx->file, node->in, node->key, node->index, &key);
    }
    gfs_diags_add(ctx->diags, warning, warning ? key : value, text);
}

void gfsi_plan_error(const struct gfsi_plan_node *node, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    find(node, false, fmt, ap);
    va_end(ap);
}

void gfsi_plan_warn(const struct gfsi_plan_node *node, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    find(node, true, fmt, ap);
    va_end(ap);
}

void *gfsi_plan_alloc(struct gfsi_plan_ctx *ctx, size_t size)
{
    void *p = gfs_arena_alloc(ctx->arena, size);

    ctx->nomem = ctx->nomem || p == NULL;
    return p;
}

struct gfsi_plan_node gfsi_plan_member(const struct gfsi_plan_node *node, const char *key)
{
    json_t *json = json_object_get(node->json, key);

    return (struct gfsi_plan_node){
        .ctx = node->ctx,
        .path = key,
        .json = json_is_null(json) ? NULL : json,
        .in = node->json,
        .key = key,
    };
}

struct gfsi_plan_node gfsi_plan_item(const struct gfsi_plan_node *list, size_t i, const char *path)
{
    return (struct gfsi_plan_node){
        .ctx = list->ctx,
        .path = path,
        .json = json_array_get(list->json, i),
        .in = list->json,
        .index = i,
    };
}

const char *gfsi_plan_describe(const json_t *json)
{
    if (json == NULL || json_is_null(json)) {
        return "nothing";
    }
    if (json_is_array(json)) {
        return "a list";
    }

    return json_is_object(json) ? "a mapping" : "text";
}

bool gfsi_plan_is_list(const struct gfsi_plan_node *node, size_t max)
{
    if (!json_is_array(node->json)) {
        gfsi_plan_error(node, "%s must be a list, not %s", node->path,
                        gfsi_plan_describe(node->json));
        return false;
    }
    if (json_array_size(node->json) > max) {
        gfsi_plan_error(node, "%s has more than %zu entries", node->path, max);
        return false;
    }

    return true;
}

static void read_field(const struct gfsi_plan_node *node, const struct gfsi_plan_field *table,
                       void *out)
{
    while (table->name != NULL && strcmp(table->name, node->key) != 0) {
        table++;
    }
    if (table->name == NULL) {
        gfsi_plan_warn(node, "unknown field %s is ignored here, and kubectl refuses it",
                       node->path);
        return;
    }
    if (json_is_null(node->json)) {
        return;
    }
    if (table->no_effect != NULL || table->alone != NULL) {
        gfsi_plan_ignore(node, table->no_effect != NULL,
                         table->no_effect != NULL ? table->no_effect : table->alone);
    }
    if (table->fields != NULL) {
        gfsi_plan_read_fields(node, table->fields, (char *)out + table->at);
    } else if (table->read != NULL) {
        table->read(node, (char *)out + table->at);
    }
}

bool gfsi_plan_read_fields(const struct gfsi_plan_node *node, const struct gfsi_plan_field *table,
                           void *out)
{
    size_t before = node->ctx->diags->errors;
    const char *key = NULL;
    json_t *value = NULL;

    if (!json_is_object(node->json)) {
        gfsi_plan_error(node, "%s must be a mapping, not %s", node->path,
                        gfsi_plan_describe(node->json));
        return false;
    }

    json_object_foreach(node->json, key, value)
    {
        char path[PATH_MAX_];
        struct gfsi_plan_node child = {
            .ctx = node->ctx, .path = path, .json = value, .in = node->json, .key = key};

        snprintf(path, sizeof(path), "%s%s%.100s", node->path, node->path[0] != '\0' ? "." : "",
                 key);
        read_field(&child, table, out);
    }

    return node->ctx->diags->errors == before && !node->ctx->nomem;
}

bool gfsi_plan_read_bool(const struct gfsi_plan_node *node, void *out)
{
    if (!json_is_boolean(node->json)) {
        gfsi_plan_error(node, "%s must be true or false", node->path);
        return false;
    }

    *(bool *)out = json_is_true(node->json);
    return true;
}

bool gfsi_plan_read_int(const struct gfsi_plan_node *node, const char *must, int min, int max,
                        int *out)
{
    json_int_t value = json_integer_value(node->json);
    const char *text = gfsi_plan_describe(node->json);
    bool is_string = json_is_string(node->json);
    int64_t number = 0;

    if (json_is_integer(node->json) && value >= min && value <= max) {
        *out = (int)value;
        return true;
    }
    if (text[0] != 't') {
        gfsi_plan_error(node, "%s must be %s, not %s", node->path, must, text);
    } else if (gfsi_plan_read_quantity(node, &text)) {
        /* Quotes are what is wrong with "3". */
        const char *quote =
            is_string && gfs_parse_i64(text, INT64_MIN, INT64_MAX, &number) == 0 ? "\"" : "";

        gfsi_plan_error(node, "%s must be %s, not %s%.40s%s", node->path, must, quote, text, quote);
    }

    return false;
}

/* "500m" is half a byte in Kubernetes, and 500 MiB to gfs_parse_size. */
bool gfsi_plan_parse_size(const char *text, uint64_t *out)
{
    return strchr(text, 'm') == NULL && gfs_parse_size(text, out) == 0 && *out > 0;
}

void gfsi_plan_kvs_set(struct gfsi_plan_ctx *ctx, struct gfs_kvs *kvs, const char *key,
                       const char *value)
{
    ctx->nomem = gfs_kvs_set(kvs, ctx->arena, key, value) == NULL || ctx->nomem;
}

/* Guides for GooseFS have many that mean nothing here. */
static void check_effect(const struct gfsi_plan_node *property)
{
    char path[PATH_MAX_];
    struct gfsi_plan_node named = *property;

    if (!gfs_options_has_effect(property->key)) {
        snprintf(path, sizeof(path), "%s[%.100s]", property->path, property->key);
        named.path = path;
        gfsi_plan_ignore(&named, true, "no program here reads it");
    }
}

static bool read_map(const struct gfsi_plan_node *node, bool properties, struct gfs_kvs *out)
{
    struct gfs_err err = GFS_ERR_INIT;
    const char *key = NULL;
    json_t *json = NULL;

    if (!json_is_object(node->json)) {
        gfsi_plan_error(node, "%s must be a mapping of text to text, not %s", node->path,
                        gfsi_plan_describe(node->json));
        return false;
    }
    if (json_object_size(node->json) > GFSI_KVS_MAX - out->n) {
        gfsi_plan_error(node, "%s has more than %d entries", node->path, GFSI_KVS_MAX);
        return false;
    }

    json_object_foreach(node->json, key, json)
    {
        const struct gfsi_plan_node child = {
            .ctx = node->ctx, .path = node->path, .json = json, .in = node->json, .key = key};
        const char *value = NULL;

        if (properties &&
            (key[0] == '\0' || !gfs_terminal_is_plain(key) || strpbrk(key, "=: #!\\") != NULL)) {
            gfsi_plan_error(&child, "%s: '%.80s' is not the name of a property", node->path, key);
            return false;
        }
        if (!gfs_terminal_is_plain(key)) {
            gfsi_plan_error(&child, "%s: the name '%.80s' contains a control character", node->path,
                            key);
            return false;
        }
        if (!gfsi_plan_read_lines(&child, &value)) {
            continue;
        }
        if (properties && !gfs_terminal_is_plain(value)) {
            gfsi_plan_error(&child, "%s: the value of %.80s contains a control character",
                            node->path, key);
            return false;
        }
        if (properties && gfs_options_check(key, value, &err) < 0) {
            gfsi_plan_error(&child, "%s: %s", node->path, err.text);
            return false;
        }
        if (properties) {
            check_effect(&child);
        }
        gfsi_plan_kvs_set(node->ctx, out, key, value);
    }

    return true;
}

bool gfsi_plan_read_kvs(const struct gfsi_plan_node *node, void *out)
{
    return read_map(node, false, out);
}

bool gfsi_plan_read_properties(const struct gfsi_plan_node *node, void *out)
{
    return read_map(node, true, out);
}
