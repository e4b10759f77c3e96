/* A set of properties, in the order in which they were first set. */
#include "props_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

struct gfs_props *gfs_props_new(void)
{
    return calloc(1, sizeof(struct gfs_props));
}

struct gfs_props *gfs_props_free(struct gfs_props *props)
{
    if (props != NULL) {
        for (size_t i = 0; i < props->n; i++) {
            free(props->items[i].key);
            free(props->items[i].value);
            free(props->items[i].problem);
        }
        free(props->file);
        free(props->items);
        free(props);
    }
    return NULL;
}

struct gfsi_prop *gfsi_props_find(const struct gfs_props *props, const char *key)
{
    for (size_t i = 0; i < props->n; i++) {
        if (strcmp(props->items[i].key, key) == 0) {
            return &props->items[i];
        }
    }
    return NULL;
}

int gfs_props_set(struct gfs_props *props, const char *key, const char *value)
{
    size_t key_len = strlen(key);
    if (key_len == 0 || key_len > GFSI_PROPS_KEY_MAX || strlen(value) > GFSI_PROPS_VALUE_MAX) {
        return GFS_ERANGE;
    }

    char *new_value gfs_auto_free = strdup(value);
    if (new_value == NULL) {
        return GFS_ENOMEM;
    }
    struct gfsi_prop *old = gfsi_props_find(props, key);
    if (old != NULL) {
        free(old->value);
        free(old->problem);
        *old = (struct gfsi_prop){.key = old->key, .value = GFS_TAKE_PTR(new_value)};
        return GFS_OK;
    }

    if (props->n == GFSI_PROPS_MAX) {
        return GFS_ERANGE;
    }
    struct gfsi_prop *items = reallocarray(props->items, props->n + 1, sizeof *items);
    props->items = items != NULL ? items : props->items;
    char *new_key = items != NULL ? strdup(key) : NULL;
    if (new_key == NULL) {
        return GFS_ENOMEM;
    }
    items[props->n++] = (struct gfsi_prop){.key = new_key, .value = GFS_TAKE_PTR(new_value)};
    return GFS_OK;
}

const char *gfs_props_get(const struct gfs_props *props, const char *key)
{
    const struct gfsi_prop *p = gfsi_props_find(props, key);
    return p == NULL ? NULL : p->value;
}

size_t gfs_props_count(const struct gfs_props *props)
{
    return props->n;
}

void gfs_props_at(const struct gfs_props *props, size_t i, const char **out_key,
                  const char **out_value)
{
    *out_key = props->items[i].key;
    *out_value = props->items[i].value;
}
