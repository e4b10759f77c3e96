/* Users' text in objects: what a field may hold. */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/terminal.h>

#include "api/fields_priv.h"

/* A number or boolean where text belongs. A file's spelling counts, so that a password 007 is not 7. It also goes into the
 * tree, which is stored and read again. */
static const char *spell(const struct gfsi_plan_node *node, bool needs_quotes)
{
    struct gfsi_plan_ctx *ctx = node->ctx;
    json_t *in = (json_t *)(uintptr_t)node->in;
    char *dump gfs_auto_free = gfs_yaml_text(node->json);
    const char *written =
        ctx->file != NULL ? gfs_yaml_spelling(ctx->file, in, node->key, node->index) : NULL;

    if (dump == NULL) {
        return NULL;
    }
    if (written != NULL && needs_quotes) {
        gfsi_plan_warn(node,
                       "%s: kubectl sends this as a %s, which a cluster refuses: put it in quotes",
                       node->path, json_is_boolean(node->json) ? "boolean" : "number");
    }
    if (written == NULL || strcmp(written, dump) == 0) {
        return gfs_arena_strdup(ctx->arena, dump);
    }

    json_t *string = json_string(written);
    int rc = node->key != NULL ? json_object_set_new(in, node->key, string)
                               : json_array_set_new(in, node->index, string);

    return rc == 0 ? json_string_value(string) : NULL;
}

static bool read_scalar(const struct gfsi_plan_node *node, bool needs_quotes, const char **out)
{
    const char *text = json_string_value(node->json);

    if (text == NULL && gfsi_plan_describe(node->json)[0] != 't') {
        gfsi_plan_error(node, "%s must be text, not %s", node->path,
                        gfsi_plan_describe(node->json));
        return false;
    }

    text = text != NULL ? text : spell(node, needs_quotes);
    node->ctx->nomem = node->ctx->nomem || text == NULL;
    *out = text;
    return text != NULL;
}

static bool read_line(const struct gfsi_plan_node *node, bool needs_quotes, const char **out)
{
    const char *text = NULL;

    if (!read_scalar(node, needs_quotes, &text)) {
        return false;
    }
    if (!gfs_terminal_is_plain(text)) {
        gfsi_plan_error(node, "%s contains a %s", node->path,
                        strchr(text, '\n') != NULL ? "line break" : "control character");
        return false;
    }

    *out = text;
    return true;
}

bool gfsi_plan_read_text(const struct gfsi_plan_node *node, void *out)
{
    return read_line(node, true, out);
}

bool gfsi_plan_read_quantity(const struct gfsi_plan_node *node, void *out)
{
    return read_line(node, false, out);
}

bool gfsi_plan_read_lines(const struct gfsi_plan_node *node, void *out)
{
    return read_scalar(node, true, out);
}
