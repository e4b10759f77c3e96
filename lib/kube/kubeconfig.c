/* kubeconfig files: loading, merging, and the choice of a context, as in client-go's tools/clientcmd. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "kubeconfig_priv.h"

/* ---- contexts ---- */

static struct gfsi_kube_section root_of(struct gfsi_kube_loader *l, size_t i)
{
    return (struct gfsi_kube_section){
        .loader = l, .file = &l->files[i], .json = l->files[i].yaml.docs[0], .line = 1};
}

/* The `kind` ("cluster") called `name`, whole from the first file that has one. `file` is NULL when none has. */
static struct gfsi_kube_section find_named(struct gfsi_kube_loader *l, const char *kind,
                                           const char *name)
{
    struct gfsi_kube_section found = {.loader = l};
    char plural[16];

    snprintf(plural, sizeof(plural), "%ss", kind);
    for (size_t f = 0; found.file == NULL && f < l->n; f++) {
        const struct gfsi_kube_section root = root_of(l, f);
        json_t *list = gfsi_kubeconfig_typed(&root, plural, JSON_ARRAY);
        struct gfsi_kube_section item = root;
        size_t i = 0;

        json_array_foreach(list, i, item.json)
        {
            const char *own = gfsi_kubeconfig_text(&item, "name");

            if (own == NULL || strcmp(own, name) != 0) {
                continue;
            }
            if (found.file != NULL) {
                gfsi_kubeconfig_refuse(&item, "name", GFS_EINVAL, "two %s are named %s", plural,
                                       GFS_Q(name));
            }
            found.file = root.file;
            found.line = gfs_yaml_find(&root.file->yaml, list, NULL, i, NULL).line;
            found.json = gfsi_kubeconfig_typed(&item, kind, JSON_OBJECT);
            gfsi_kubeconfig_warn_unknown(&item, " name cluster context user ");
        }
    }

    return found;
}

/* The cluster or user that a context names. */
static struct gfsi_kube_section follow(const struct gfsi_kube_section *context, const char *kind)
{
    const char *name = gfsi_kubeconfig_line(context, kind);
    struct gfsi_kube_section found = {.loader = context->loader};

    if (name != NULL) {
        found = find_named(context->loader, kind, name);
    }
    if (name != NULL && found.file == NULL) {
        gfsi_kubeconfig_refuse(context, kind, GFS_EINVAL, "the context's %s %s does not exist",
                               kind, GFS_Q(name));
    }

    return found;
}

static void load_context(struct gfsi_kube_loader *l, const char *name,
                         struct gfs_kube_config *config)
{
    for (size_t f = 0; name == NULL && f < l->n; f++) {
        const struct gfsi_kube_section root = root_of(l, f);

        name = gfsi_kubeconfig_line(&root, "current-context");
    }

    const struct gfsi_kube_section context =
        name != NULL ? find_named(l, "context", name) : (struct gfsi_kube_section){.loader = l};

    if (l->error == 0 && context.file == NULL) {
        l->error = name != NULL ? gfs_err_set(l->err, GFS_EINVAL, "%s: context %s does not exist",
                                              l->names, GFS_Q(name))
                                : gfs_err_set(l->err, GFS_EINVAL, "%s: current-context is not set",
                                              l->names);
    }
    if (l->error < 0) {
        return;
    }

    const struct gfsi_kube_section cluster = follow(&context, "cluster");
    const struct gfsi_kube_section user = follow(&context, "user");
    const char *ns = gfsi_kubeconfig_line(&context, "namespace");

    gfsi_kubeconfig_warn_unknown(&context, " cluster user namespace extensions ");
    config->ns = gfsi_kubeconfig_copy(l, ns != NULL ? ns : "default");
    if (user.file != NULL) {
        gfsi_kubeconfig_user(&user, config);
    }
    if (cluster.file != NULL) {
        gfsi_kubeconfig_cluster(&cluster, config);
    } else {
        gfsi_kubeconfig_refuse(&context, NULL, GFS_EINVAL, "context %s names no cluster",
                               GFS_Q(name));
    }
}

/* ---- files ---- */

static void check_file(struct gfsi_kube_loader *l)
{
    const struct gfsi_kube_section root = root_of(l, l->n - 1);
    const char *kind = gfsi_kubeconfig_text(&root, "kind");

    if (root.file->yaml.n > 1) { /* client-go silently drops all but the first */
        gfsi_kubeconfig_refuse(
            &(struct gfsi_kube_section){
                .loader = l,
                .file = root.file,
                .line = gfs_yaml_find(&root.file->yaml, NULL, NULL, 1, NULL).line},
            NULL, GFS_EINVAL, "a kubeconfig is one document: list several files in KUBECONFIG");
    } else if (root.json != NULL &&
               (!json_is_object(root.json) || (kind != NULL && strcmp(kind, "Config") != 0))) {
        gfsi_kubeconfig_refuse(&root, "kind", GFS_EINVAL, "this is not a kubeconfig file");
    }
}

/* An empty file is valid, and adds nothing. */
static void add_file(struct gfsi_kube_loader *l, const char *path, bool may_be_missing)
{
    struct gfs_buf bytes gfs_auto_buf;
    struct gfs_yaml_mark at = {0, 0};
    struct gfs_err why = GFS_ERR_INIT;
    int rc = gfs_yaml_read_file(path, &bytes, &why);

    if (rc == GFS_ENOENT && may_be_missing) {
        return;
    }
    if (rc < 0 || l->n == GFSI_KUBECONFIG_FILES_MAX) {
        l->error = rc < 0 ? gfs_err_set(l->err, rc, "%s", why.text)
                          : gfs_err_set(l->err, GFS_ERANGE, "KUBECONFIG lists more than %d files",
                                        GFSI_KUBECONFIG_FILES_MAX);
        return;
    }

    struct gfsi_kube_file *file = &l->files[l->n++];

    file->path = gfsi_kubeconfig_copy(l, path);
    rc = gfs_yaml_parse(gfs_buf_str(&bytes), bytes.len, &file->yaml, &at, &why);
    if (bytes.data != NULL) {
        explicit_bzero(bytes.data, bytes.len);
    }
    if (rc < 0) {
        l->error = gfs_err_set(l->err, rc, "%s:%d: %s", path, at.line, why.text);
    } else {
        check_file(l);
    }
}

static int finish(struct gfsi_kube_loader *l, const char *context, struct gfs_kube_config *out)
{
    struct gfs_kube_config config = {0};

    if (l->error == 0) {
        load_context(l, context, &config);
    }
    for (size_t i = 0; i < l->n; i++) {
        gfs_yaml_fini(&l->files[i].yaml);
        free(l->files[i].path);
    }
    if (l->error < 0) {
        gfs_kube_config_fini(&config);
        return l->error;
    }

    *out = config;
    return 0;
}

int gfs_kube_config_load(const char *path, const char *context, struct gfs_kube_config *out,
                         struct gfs_err *err)
{
    struct gfsi_kube_loader l = {.names = path, .err = err};

    add_file(&l, path, false);
    return finish(&l, context, out);
}

int gfsi_kubeconfig_load_list(const char *list, bool *found, struct gfs_kube_config *out,
                              struct gfs_err *err)
{
    struct gfsi_kube_loader l = {.names = list, .err = err};
    char *paths gfs_auto_free = gfsi_kubeconfig_copy(&l, list);
    char *rest = paths;

    while (l.error == 0 && rest != NULL) {
        const char *path = strsep(&rest, ":");

        if (path[0] != '\0') {
            add_file(&l, path, true);
        }
    }

    *found = l.n > 0 || l.error < 0;
    return *found ? finish(&l, NULL, out)
                  : gfs_err_set(err, GFS_ENOENT, "KUBECONFIG names no file that exists: %s", list);
}
