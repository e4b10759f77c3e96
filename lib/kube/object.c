#include "http_priv.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/evp.h>

#include <gfs/kube/named.h>

static json_t *walk(const json_t *object, va_list ap)
{
    json_t *at = (json_t *)(uintptr_t)object;
    const char *key = NULL;
    while (at != NULL && (key = va_arg(ap, const char *)) != NULL) {
        at = json_object_get(at, key);
    }
    return at;
}

json_t *gfs_kube_at(const json_t *object, ...)
{
    va_list ap;
    va_start(ap, object);
    json_t *at = walk(object, ap);
    va_end(ap);
    return at;
}

const char *gfs_kube_text(const json_t *object, ...)
{
    va_list ap;
    va_start(ap, object);
    const char *text = json_string_value(walk(object, ap));
    va_end(ap);
    return text != NULL ? text : "";
}

json_t *gfs_kube_named(const json_t *array, const char *name)
{
    json_t *item = NULL;
    size_t i = 0;
    json_array_foreach(array, i, item)
    {
        if (strcmp(gfs_kube_text(item, "name", NULL), name) == 0) {
            return item;
        }
    }
    return NULL;
}

const char *gfs_kube_name(const json_t *object)
{
    return gfs_kube_text(object, "metadata", "name", NULL);
}

const char *gfs_kube_namespace(const json_t *object)
{
    return gfs_kube_text(object, "metadata", "namespace", NULL);
}

const char *gfs_kube_uid(const json_t *object)
{
    return gfs_kube_text(object, "metadata", "uid", NULL);
}

const char *gfs_kube_version(const json_t *object)
{
    return gfs_kube_text(object, "metadata", "resourceVersion", NULL);
}

/* RFC 1123 subdomain as Kubernetes applies it, plus ':' for the names of RBAC objects. */
static bool name_valid(const char *name)
{
    size_t len = strnlen(name, GFS_KUBE_NAME_MAX + 1);
    return len > 0 && len <= GFS_KUBE_NAME_MAX && name[0] != '.' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.:") == len;
}

int gfs_kube_path(const struct gfs_kube_resource *resource, const char *ns, const char *name,
                  const char *sub, char *out, size_t size)
{
    bool with_ns = resource->namespaced && ns != NULL && ns[0] != '\0';
    if ((with_ns && !name_valid(ns)) || (name != NULL && !name_valid(name))) {
        return GFS_EINVAL;
    }
    int k = snprintf(out, size, "%s%s/%s%s%s/%s%s%s%s%s",
                     resource->group[0] == '\0' ? "/api" : "/apis/", resource->group,
                     resource->version, with_ns ? "/namespaces/" : "", with_ns ? ns : "",
                     resource->plural, name != NULL ? "/" : "", name != NULL ? name : "",
                     sub != NULL ? "/" : "", sub != NULL ? sub : "");
    return k < 0 || (size_t)k >= size ? GFS_ENAMETOOLONG : GFS_OK;
}

char *gfsi_kube_decode(const char *base64)
{
    size_t len = strlen(base64);
    unsigned char *raw = len <= INT_MAX ? calloc(1, len / 4 * 3 + 4) : NULL;
    int n = raw != NULL ? EVP_DecodeBlock(raw, (const unsigned char *)base64, (int)len) : -1;

    if (n < 0) {
        free(raw);
        return NULL;
    }

    raw[n] = '\0'; /* padding decodes to NUL bytes: a text ends before them */
    return (char *)raw;
}

char *gfs_kube_encode(const char *data, size_t len)
{
    char *text = len <= INT_MAX / 2 ? malloc((len + 2) / 3 * 4 + 1) : NULL;

    if (text != NULL) {
        EVP_EncodeBlock((unsigned char *)text, (const unsigned char *)data, (int)len);
    }

    return text;
}

char *gfs_kube_secret_text(const json_t *secret, const char *key)
{
    const char *value = gfs_kube_text(secret, "data", key, NULL);

    return value[0] != '\0' ? gfsi_kube_decode(value) : NULL;
}
