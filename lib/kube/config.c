#include <gfs/kube/config.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>
#include <gfs/base/text.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config_priv.h"
#include "kubeconfig_priv.h"

#define FILE_MAX_BYTES  (1024 * 1024)
#define TOKEN_MAX_BYTES 65536
#define ACCOUNT         "/var/run/secrets/kubernetes.io/serviceaccount/"

void gfsi_kube_wipe(char **text)
{
    if (*text != NULL) {
        explicit_bzero(*text, strlen(*text));
        free(*text);
        *text = NULL;
    }
}

void gfs_kube_config_fini(struct gfs_kube_config *config)
{
    gfsi_kube_wipe(&config->client_key_pem);
    gfsi_kube_wipe(&config->token);
    gfsi_kube_wipe(&config->proxy_url);
    free(config->tls_server_name);
    free(config->impersonation);
    free(config->server);
    free(config->ca_pem);
    free(config->client_cert_pem);
    free(config->token_file);
    free(config->ns);
    *config = (struct gfs_kube_config){0};
}

int gfsi_kube_read_text(const char *path, char **out, struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;
    gfs_buf_init(&text, FILE_MAX_BYTES);
    int rc = gfs_text_read(path, &text, err);
    if (rc < 0) {
        return rc;
    }
    char *taken = gfs_buf_take(&text);
    if (taken == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    *out = taken;
    return GFS_OK;
}

char *gfsi_kube_take_token(struct gfs_buf *text)
{
    gfs_text_trim(text);
    char *token = text->len > 0 ? gfs_buf_take(text) : NULL;
    if (token != NULL && !gfs_terminal_is_plain(token)) {
        gfsi_kube_wipe(&token);
    }
    return token;
}

int gfsi_kube_read_token(const char *path, char **out, struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;
    gfs_buf_init(&text, TOKEN_MAX_BYTES);
    int rc = gfs_text_read(path, &text, err);
    if (rc < 0) {
        return rc;
    }
    char *token = gfsi_kube_take_token(&text);
    if (token == NULL) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' must hold one line of text", path);
    }
    *out = token;
    return GFS_OK;
}

int gfs_kube_config_in_cluster(struct gfs_kube_config *out, struct gfs_err *err)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST");
    const char *port = getenv("KUBERNETES_SERVICE_PORT");
    if (host == NULL || port == NULL || host[0] == '\0' || port[0] == '\0') {
        return gfs_err_set(err, GFS_ENOENT,
                           "not in a pod: KUBERNETES_SERVICE_HOST and _PORT are not set");
    }

    struct gfs_kube_config config = {0};
    int rc = gfsi_kube_read_text(ACCOUNT "ca.crt", &config.ca_pem, err);
    if (rc == GFS_OK) {
        rc = gfsi_kube_read_text(ACCOUNT "namespace", &config.ns, err);
    }
    if (rc == GFS_OK) {
        config.ns[strcspn(config.ns, "\r\n ")] = '\0';
        config.token_file = strdup(ACCOUNT "token");
        bool v6 = strchr(host, ':') != NULL;
        if (config.token_file == NULL || asprintf(&config.server, "https://%s%s%s:%s",
                                                  v6 ? "[" : "", host, v6 ? "]" : "", port) < 0) {
            config.server = NULL;
            rc = gfs_err_set(err, GFS_ENOMEM, "out of memory");
        }
    }
    if (rc < 0) {
        gfs_kube_config_fini(&config);
        return rc;
    }
    *out = config;
    return GFS_OK;
}

int gfs_kube_config_default(const char *kubeconfig, struct gfs_kube_config *out,
                            struct gfs_err *err)
{
    if (kubeconfig != NULL && kubeconfig[0] != '\0') {
        return gfs_kube_config_load(kubeconfig, NULL, out, err);
    }
    const char *list = getenv("KUBECONFIG");
    if (list != NULL && list[0] != '\0') {
        bool found = false;
        int rc = gfsi_kubeconfig_load_list(list, &found, out, err);
        return found || gfs_kube_config_in_cluster(out, NULL) < 0 ? rc : GFS_OK;
    }
    int rc = gfs_kube_config_in_cluster(out, err);
    const char *home = getenv("HOME");
    if (rc != GFS_ENOENT || home == NULL) {
        return rc;
    }
    char path[PATH_MAX];
    rc = gfs_path_join(path, sizeof path, home, ".kube/config");
    return rc < 0 ? rc : gfs_kube_config_load(path, NULL, out, err);
}
