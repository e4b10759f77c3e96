/* The list of nodes, and the pod that cleans one of them. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>

#include "kubernetes/objects/cleanup.h"
#include "kubernetes/objects/journal.h"
#include "kubernetes/objects/objects.h"
#include "kubernetes/objects/template.h"

#define GRACE_SECONDS 60 /* Fluid's defaults of cleanCachePolicy */
#define ATTEMPTS      3

static const json_t *spec(const json_t *runtime)
{
    return json_object_get(runtime, "spec");
}

char gfsi_kube_leaves(const json_t *runtime, enum gfs_role role)
{
    switch (role) {
    case GFS_ROLE_MASTER:
        return strcmp(gfsi_kube_journal_kind(spec(runtime)), "hostPath") == 0 ? 'm' : (char)0;
    case GFS_ROLE_WORKER: return 'w';
    case GFS_ROLE_FUSE: return 'f';
    default: return 0;
    }
}

json_t *gfsi_kube_nodes_parse(const char *text)
{
    json_t *nodes = json_object();

    while (text != NULL && *text != '\0') {
        size_t len = strcspn(text, ",");
        size_t name = strcspn(text, "=,");

        if (name > 0 && name + 1 < len) {
            json_object_setn_new(nodes, text, name, json_stringn(text + name + 1, len - name - 1));
        }
        text += len + (text[len] == ',');
    }

    return nodes;
}

bool gfsi_kube_nodes_add(json_t *nodes, const char *node, char letter)
{
    static const char order[] = "mwf"; /* the same set is always the same text */
    const char *known = json_string_value(json_object_get(nodes, node));
    char letters[sizeof(order)];
    size_t n = 0;

    if (known != NULL && strchr(known, letter) != NULL) {
        return false;
    }
    for (const char *c = order; *c != '\0'; c++) {
        if (*c == letter || (known != NULL && strchr(known, *c) != NULL)) {
            letters[n++] = *c;
        }
    }
    letters[n] = '\0';
    return json_object_set_new(nodes, node, json_string(letters)) == 0;
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

char *gfsi_kube_nodes_print(const json_t *nodes)
{
    size_t n = json_object_size(nodes);
    const char **names gfs_auto_free = calloc(n + 1, sizeof(*names));
    struct gfs_buf text;
    const char *key = NULL;
    json_t *value = NULL;
    size_t at = 0;

    if (names == NULL) {
        return NULL;
    }
    json_object_foreach((json_t *)(uintptr_t)nodes, key, value)
    {
        names[at++] = key;
    }
    qsort(names, n, sizeof(*names), compare);

    gfs_buf_init(&text, GFSI_KUBE_NODES_MAX);
    for (size_t i = 0; i < n; i++) {
        gfs_buf_printf(&text, "%s%s=%s", i > 0 ? "," : "", names[i],
                       json_string_value(json_object_get(nodes, names[i])));
    }

    char *out = text.error < 0 ? NULL : text.len > 0 ? gfs_buf_take(&text) : strdup("");

    gfs_buf_fini(&text);
    return out;
}

static int number(const json_t *runtime, const char *field, int fallback)
{
    const json_t *value = gfs_kube_at(spec(runtime), "cleanCachePolicy", field, NULL);
    json_int_t n = json_integer_value(value);

    return json_is_integer(value) && n > 0 && n <= 3600 ? (int)n : fallback;
}

int gfsi_kube_clean_seconds(const json_t *runtime)
{
    return number(runtime, "gracePeriodSeconds", GRACE_SECONDS) *
           number(runtime, "maxRetryAttempts", ATTEMPTS);
}

/* ---- the pod ---- */

struct cleaner {
    json_t *args, *mounts, *volumes;
    const char *ns, *name;
    bool failed;
};

/* Mounts a directory of the node. Takes both strings. */
static void add_mount(struct cleaner *c, json_t *dir, json_t *path)
{
    char volume[32];

    snprintf(volume, sizeof(volume), "dir-%zu", json_array_size(c->volumes));
    c->failed |= json_array_append_new(c->mounts,
                                       json_pack("{s:s, s:o, s:s}", "name", volume, "mountPath",
                                                 path, "mountPropagation", "HostToContainer")) < 0;
    c->failed |= json_array_append_new(c->volumes,
                                       gfsi_kube_host_volume(volume, json_string_value(dir))) < 0;
    json_decref(dir);
}

/* Removes `items` from the runtime's own directory ROOT/NS/NAME of the node. The pod sees nothing else
 * of the node. With `shared_root` that directory may be another user's, so each item gets a mount of its own, too. */
static void add(struct cleaner *c, const char *root, bool shared_root, const char *const *items)
{
    size_t n = json_array_size(c->volumes);

    add_mount(c, json_sprintf("%s/%s/%s", root, c->ns, c->name), json_sprintf("/node/%zu", n));
    for (; *items != NULL; items++) {
        c->failed |= json_array_append_new(c->args, json_sprintf("/node/%zu/%s", n, *items)) < 0;
        if (shared_root) {
            add_mount(c, json_sprintf("%s/%s/%s/%s", root, c->ns, c->name, *items),
                      json_sprintf("/own/%zu/%s", n, *items));
        }
    }
}

static void add_tiers(struct cleaner *c, const struct gfs_runtime *parsed, const char *const *files)
{
    for (size_t level = 0; level < parsed->n_tiers; level++) {
        const struct gfs_tier *tier = &parsed->tiers[level];

        for (size_t i = 0; !tier->in_pod && i < tier->n_paths; i++) {
            add(c, tier->paths[i], true, files);
        }
    }
}

json_t *gfsi_kube_cleaner_name(const json_t *runtime, const char *node)
{
    char text[GFS_KUBE_NAME_MAX + 64];
    char hash[17];

    snprintf(text, sizeof(text), "%s %s", gfs_kube_uid(runtime), node);
    gfsi_kube_hash(text, hash);
    return json_sprintf("%.200s-clean-%s", gfs_kube_name(runtime), hash);
}

json_t *gfsi_kube_cleaner(const json_t *runtime, const struct gfs_object *parsed, const char *node,
                          const char *letters, const struct gfsi_kube_place *place)
{
    static const char *const clients[] = {"conf", "launch", "worker", "goosefs-fuse", NULL};
    const char *const files[] = {gfs_kube_uid(runtime), NULL};
    char journals[GFS_KUBE_NAME_MAX + sizeof("-journal")];
    /* Volumes of a former version are in the directory that caches have, too. */
    const char *const of_masters[] = {files[0], journals, NULL};
    struct cleaner c = {
        .args = json_array(),
        .mounts = json_array(),
        .volumes = json_array(),
        .ns = gfs_kube_namespace(runtime),
        .name = gfs_kube_name(runtime),
    };
    char mounts[PATH_MAX];

    snprintf(mounts, sizeof(mounts), "%s/goosefs", place->mount_root);
    snprintf(journals, sizeof(journals), "%.*s-journal", GFS_KUBE_NAME_MAX, files[0]);
    if (strchr(letters, 'm') != NULL) {
        add(&c, gfsi_kube_journal_root(spec(runtime), place), true, of_masters);
    }
    if (strchr(letters, 'w') != NULL) {
        add_tiers(&c, parsed->runtime, files);
    }
    if (strpbrk(letters, "wf") != NULL) {
        add(&c, mounts, false, clients);
    }

    json_auto_t *template = gfsi_kube_template(gfsi_kube_cleanup_yaml);
    json_auto_t *values = json_pack(
        "{s:s, s:s, s:s, s:s, s:o, s:s, s:i, s:s, s:o, s:o, s:o, s:o}", "system_namespace",
        place->system_ns, "namespace", c.ns, "name", c.name, "uid", files[0], "pod",
        gfsi_kube_cleaner_name(runtime, node), "node", node, "seconds",
        gfsi_kube_clean_seconds(runtime), "image", place->image, "pull_secrets",
        gfsi_kube_pull_secrets(place), "args", c.args, "mounts", c.mounts, "volumes", c.volumes);

    gfsi_kube_add_selinux(place, values);
    gfsi_kube_flag(values, "restricted", place->restricted);
    return c.failed ? NULL : gfsi_kube_fill(template, values);
}
