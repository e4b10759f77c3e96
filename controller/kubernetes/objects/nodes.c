#include "kubernetes/objects/nodes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/controller/desired.h>

#include "kubernetes/objects/objects.h"

#define OURS      "fluid.io/s-goosefs-"
#define CACHE     "fluid.io/s-"
#define CAPACITY  "fluid.io/s-h-goosefs-"
#define EXCLUSIVE "fluid_exclusive"
#define COUNT     "fluid.io/dataset-num"

/* Whole numbers with the largest unit, as Fluid has it: labels hold no more. */
static void put_size(json_t *out, const char *kind, const struct gfsi_kube_node_cache *c,
                     uint64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    char prefix[sizeof(CAPACITY) + 4];
    char key[GFS_LABEL_KEY_MAX];
    size_t unit = 0;

    if (bytes == 0) {
        return;
    }
    while (bytes % 1024 == 0 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        bytes /= 1024;
        unit++;
    }

    snprintf(prefix, sizeof(prefix), CAPACITY "%s-", kind);
    gfs_label_key(prefix, c->ns, c->name, key);
    json_object_set_new(out, key, json_sprintf("%llu%s", (unsigned long long)bytes, units[unit]));
}

static void put_cache(json_t *out, const struct gfsi_kube_node_cache *c)
{
    char key[GFS_LABEL_KEY_MAX];

    gfs_label_key(OURS, c->ns, c->name, key);
    json_object_set_new(out, key, json_string("true"));
    gfs_label_key(CACHE, c->ns, c->name, key);
    json_object_set_new(out, key, json_string("true"));
    put_size(out, "m", c, c->memory);
    put_size(out, "d", c, c->disk);
    put_size(out, "t", c, c->memory + c->disk);
    if (c->exclusive && strlen(c->ns) + 1 + strlen(c->name) <= GFSI_KUBE_LABEL_MAX) {
        json_object_set_new(out, EXCLUSIVE, json_sprintf("%s_%s", c->ns, c->name));
    }
}

/* Whether `key` is the label with `prefix` of the runtime "NS-NAME". Any '-' may be the one between the two. */
static bool is_key_of(const char *key, const char *prefix, const char *runtime)
{
    for (const char *dash = strchr(runtime, '-'); dash != NULL; dash = strchr(dash + 1, '-')) {
        char ns[GFSI_KUBE_LABEL_MAX + 1];
        char expected[GFS_LABEL_KEY_MAX];

        snprintf(ns, sizeof(ns), "%.*s", (int)(dash - runtime), runtime);
        gfs_label_key(prefix, ns, dash + 1, expected);
        if (strcmp(key, expected) == 0) {
            return true;
        }
    }

    return false;
}

/* Whether both keys are of one runtime; `ours` begins with OURS. Keys that would be too long end in a hash. The
 * prefixes differ in length, so that may be one of the two keys, or both. */
static bool same_runtime(const char *key, const char *prefix, const char *ours)
{
    const char *a = key + strlen(prefix);
    const char *b = ours + sizeof(OURS) - 1;
    size_t la = strlen(a);
    size_t lb = strlen(b);
    bool cut = strlen(strchr(ours, '/') + 1) == GFSI_KUBE_LABEL_MAX && la > 17 && lb > 17;

    return is_key_of(key, prefix, b) || is_key_of(ours, OURS, a) ||
           (cut && strcmp(a + la - 17, b + lb - 17) == 0) || strcmp(a, b) == 0;
}

/* `ours` is no longer wanted: removes it and the other labels of its runtime. */
static void drop_cache(json_t *patch, const json_t *labels, const json_t *wanted, const char *ours)
{
    static const char *const prefixes[] = {OURS, CACHE, CAPACITY "m-", CAPACITY "d-",
                                           CAPACITY "t-"};
    const char *suffix = ours + sizeof(OURS) - 1;
    const char *key = NULL;
    json_t *value = NULL;

    /* Also labels that our copy of the node does not have yet: without `ours` they would never be
     * removed. */
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        char other[GFS_LABEL_KEY_MAX];
        int n = snprintf(other, sizeof(other), "%s%s", prefixes[i], suffix);

        if (n > 0 && (size_t)n < sizeof(other) &&
            strlen(strchr(other, '/') + 1) < GFSI_KUBE_LABEL_MAX &&
            json_object_get(wanted, other) == NULL) {
            json_object_set_new(patch, other, json_null());
        }
    }

    json_object_foreach((json_t *)(uintptr_t)labels, key, value)
    {
        bool mine = false;

        for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
            mine = mine || (strncmp(key, prefixes[i], strlen(prefixes[i])) == 0 &&
                            same_runtime(key, prefixes[i], ours));
        }
        if (strcmp(key, EXCLUSIVE) == 0) {
            char text[GFSI_KUBE_LABEL_MAX + 1];

            snprintf(text, sizeof(text), "%s", json_string_value(value));
            for (char *c = text; *c != '\0'; c++) {
                *c = (char)(*c == '_' ? '-' : *c);
            }
            mine = is_key_of(ours, OURS, text);
        }
        if (mine && json_object_get(wanted, key) == NULL) {
            json_object_set_new(patch, key, json_null());
        }
    }
}

json_t *gfsi_kube_node_labels_patch(const json_t *labels, const struct gfsi_kube_node_cache *caches,
                                    size_t n, bool alone)
{
    json_t *wanted = json_object();
    json_t *patch = json_object();
    const char *key = NULL;
    json_t *value = NULL;
    bool had = false;

    for (size_t i = 0; i < n; i++) {
        put_cache(wanted, &caches[i]);
    }
    if (n > 0 && alone) {
        json_object_set_new(wanted, COUNT, json_sprintf("%zu", n));
    }

    json_object_foreach(wanted, key, value)
    {
        if (!json_equal(json_object_get(labels, key), value)) {
            json_object_set(patch, key, value);
        }
    }
    json_object_foreach((json_t *)(uintptr_t)labels, key, value)
    {
        if (strncmp(key, OURS, sizeof(OURS) - 1) == 0) {
            had = true;
            if (json_object_get(wanted, key) == NULL) {
                drop_cache(patch, labels, wanted, key);
            }
        }
    }
    if (n == 0 && had && alone && json_object_get(labels, COUNT) != NULL) {
        json_object_set_new(patch, COUNT, json_null());
    }

    json_decref(wanted);
    if (json_object_size(patch) > 0) {
        return patch;
    }
    json_decref(patch);
    return NULL;
}
