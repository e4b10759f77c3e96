/* Fields that say something and have no effect: noted while an object is read, told to its user. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/terminal.h>

#include "api/fields_priv.h"

#define MORE "; and others, which fluid-controller validate names"

/* null, false, 0, "" and what holds nothing else. Fluid's controllers write such fields into objects. */
static bool says_nothing(const json_t *json)
{
    const char *key = NULL;
    json_t *item = NULL;
    size_t i = 0;

    json_object_foreach((json_t *)(uintptr_t)json, key, item)
    {
        if (!says_nothing(item)) {
            return false;
        }
    }
    json_array_foreach(json, i, item)
    {
        if (!says_nothing(item)) {
            return false;
        }
    }

    return !json_is_true(json) && !json_is_real(json) && json_integer_value(json) == 0 &&
           json_string_length(json) == 0;
}

void gfsi_plan_ignore(const struct gfsi_plan_node *node, bool in_cluster, const char *why)
{
    struct gfsi_plan_ctx *ctx = node->ctx;

    if (says_nothing(node->json)) {
        return;
    }

    struct gfs_ignored *item = gfsi_plan_alloc(ctx, sizeof(*item));
    const char *path = gfs_arena_strdup(ctx->arena, GFS_LINE(node->path));

    ctx->nomem = ctx->nomem || path == NULL;
    if (ctx->nomem) {
        return;
    }

    *item = (struct gfs_ignored){.path = path, .why = why, .in_cluster = in_cluster};
    if (ctx->file != NULL) {
        struct gfs_yaml_mark key = {0, 0};
        struct gfs_yaml_mark value =
            gfs_yaml_find(ctx->file, node->in, node->key, node->index, &key);

        item->at = key.line > 0 ? key : value; /* items have no key */
    }
    *ctx->ignored = item;
    ctx->ignored = &item->next;
}

void gfs_object_ignore(struct gfs_object *object, const char *path, const char *why, ...)
{
    struct gfs_ignored *item = gfs_arena_alloc(object->arena, sizeof(*item));
    struct gfs_ignored **at = &object->ignored;
    char text[GFS_ERR_TEXT_MAX];
    va_list ap;

    va_start(ap, why);
    vsnprintf(text, sizeof(text), why, ap);
    va_end(ap);

    const char *copy = gfs_arena_strdup(object->arena, GFS_LINE(text));

    if (item == NULL || copy == NULL) {
        return;
    }
    while (*at != NULL) {
        at = &(*at)->next;
    }

    *item = (struct gfs_ignored){.path = path, .why = copy, .in_cluster = true};
    *at = item;
}

/* ---- telling ---- */

void gfs_object_warn(const struct gfs_object *object, bool cluster, const char *file, FILE *out)
{
    for (const struct gfs_ignored *i = object->ignored; i != NULL; i = i->next) {
        if (cluster && !i->in_cluster) {
            continue;
        }
        fputs(file, out);
        if (i->at.line > 0) {
            fprintf(out, ":%d:%d", i->at.line, i->at.column);
        }
        fprintf(out, ": warning: %s has no effect: %s\n", i->path, i->why);
    }
}

struct text {
    char *out;
    size_t used;
    bool full;
};

static void add(struct text *text, const char *before, const char *word, const char *behind)
{
    size_t room = GFS_ERR_TEXT_MAX - sizeof(MORE) - text->used;
    size_t len = strlen(before) + strlen(word) + strlen(behind);

    text->full = text->full || len >= room;
    if (!text->full) {
        snprintf(text->out + text->used, room, "%s%s%s", before, word, behind);
        text->used += len;
    }
}

/* Whether one before `item` has the same reason, and names it there. */
static bool is_told(const struct gfs_ignored *first, const struct gfs_ignored *item, bool cluster)
{
    while (first != item &&
           (strcmp(first->why, item->why) != 0 || (cluster && !first->in_cluster))) {
        first = first->next;
    }

    return first != item;
}

void gfs_object_ignored(const struct gfs_object *object, bool cluster, char out[GFS_ERR_TEXT_MAX])
{
    struct text text = {.out = out};

    out[0] = '\0';
    for (const struct gfs_ignored *i = object->ignored; i != NULL && !text.full; i = i->next) {
        if ((cluster && !i->in_cluster) || is_told(object->ignored, i, cluster)) {
            continue;
        }

        add(&text, text.used > 0 ? "; " : "", i->path, "");
        for (const struct gfs_ignored *k = i->next; k != NULL && !text.full; k = k->next) {
            if (strcmp(k->why, i->why) == 0 && (!cluster || k->in_cluster)) {
                add(&text, ", ", k->path, "");
            }
        }
        add(&text, " (", i->why, ")");
    }
    if (text.full) {
        memcpy(out + text.used, MORE, sizeof(MORE));
    }
}
