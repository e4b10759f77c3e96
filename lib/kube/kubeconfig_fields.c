/* The fields of a kubeconfig, with errors that name file and line. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/terminal.h>

#include "kubeconfig_priv.h"

void gfsi_kubeconfig_refuse(const struct gfsi_kube_section *s, const char *key, int code,
                            const char *fmt, ...)
{
    struct gfs_yaml_mark at = {0, 0};
    char why[GFS_ERR_TEXT_MAX];
    va_list ap;

    if (s->loader->error < 0) {
        return;
    }

    va_start(ap, fmt);
    vsnprintf(why, sizeof(why), fmt, ap);
    va_end(ap);
    if (key != NULL) {
        gfs_yaml_find(&s->file->yaml, s->json, key, 0, &at);
    }
    s->loader->error = gfs_err_set(s->loader->err, code, "%s:%d: %s", s->file->path,
                                   at.line > 0 ? at.line : s->line, why);
}

char *gfsi_kubeconfig_copy(struct gfsi_kube_loader *l, const char *text)
{
    char *own = text != NULL ? strdup(text) : NULL;

    if (text != NULL && own == NULL && l->error == 0) {
        l->error = gfs_err_set(l->err, GFS_ENOMEM, "out of memory");
    }

    return own;
}

json_t *gfsi_kubeconfig_member(const struct gfsi_kube_section *s, const char *key)
{
    json_t *value = json_object_get(s->json, key);

    return json_is_null(value) ? NULL : value;
}

json_t *gfsi_kubeconfig_typed(const struct gfsi_kube_section *s, const char *key, json_type type)
{
    json_t *value = gfsi_kubeconfig_member(s, key);

    if (value != NULL && json_typeof(value) != type) {
        gfsi_kubeconfig_refuse(s, key, GFS_EINVAL, "%s must be a %s", GFS_Q(key),
                               type == JSON_ARRAY ? "list" : "mapping");
        return NULL;
    }

    return value;
}

const char *gfsi_kubeconfig_text(const struct gfsi_kube_section *s, const char *key)
{
    const json_t *value = gfsi_kubeconfig_member(s, key);

    if (json_is_object(value) || json_is_array(value)) {
        gfsi_kubeconfig_refuse(s, key, GFS_EINVAL, "%s must be text", key);
    }
    if (json_is_string(value)) {
        return json_string_length(value) > 0 ? json_string_value(value) : NULL;
    }

    return value != NULL ? gfs_yaml_spelling(&s->file->yaml, s->json, key, 0) : NULL;
}

const char *gfsi_kubeconfig_line(const struct gfsi_kube_section *s, const char *key)
{
    const char *text = gfsi_kubeconfig_text(s, key);

    if (text != NULL && !gfs_terminal_is_plain(text)) {
        gfsi_kubeconfig_refuse(s, key, GFS_EINVAL, "%s contains a line break or control character",
                               key);
        return NULL;
    }

    return text;
}

bool gfsi_kubeconfig_path(const struct gfsi_kube_section *s, const char *key, char out[PATH_MAX])
{
    const char *name = gfsi_kubeconfig_line(s, key);
    const char *slash = strrchr(s->file->path, '/');

    if (name == NULL) {
        return false;
    }

    int len = name[0] == '/' || slash == NULL ? 0 : (int)(slash + 1 - s->file->path);

    if (snprintf(out, PATH_MAX, "%.*s%s", len, s->file->path, name) >= PATH_MAX) {
        gfsi_kubeconfig_refuse(s, key, GFS_ENAMETOOLONG, "%s is too long", key);
        return false;
    }

    return true;
}

void gfsi_kubeconfig_warn_unknown(const struct gfsi_kube_section *s, const char *known)
{
    const char *key = NULL;
    json_t *value = NULL;

    json_object_foreach(s->json, key, value)
    {
        struct gfs_yaml_mark at = {0, 0};
        char word[64];

        snprintf(word, sizeof(word), " %s ", key);
        if (strstr(known, word) == NULL) { /* the key is not shown: "token:abc" is one, too */
            gfs_yaml_find(&s->file->yaml, s->json, key, 0, &at);
            gfs_warn("kube", "an unknown field of the kubeconfig is ignored",
                     "file=%s line=%d column=%d", GFS_Q(s->file->path), at.line, at.column);
        }
    }
}
