/* A kubeconfig's cluster and user, by the rules of client-go's tools/clientcmd. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>

#include "config_priv.h"
#include "http_priv.h"
#include "kubeconfig_priv.h"

#define IMPERSONATION_MAX 65536

/* Go's decoder skips line breaks; a folded scalar has blanks in their place. */
static char *decode(const char *base64)
{
    char *bare = strdup(base64);
    size_t len = 0;

    if (bare == NULL) {
        return NULL;
    }
    for (; *base64 != '\0'; base64++) {
        if (!isspace((unsigned char)*base64)) {
            bare[len++] = *base64;
        }
    }
    bare[len] = '\0';

    char *text = gfsi_kube_decode(bare);

    gfsi_kube_wipe(&bare);
    return text;
}

/* KEY-data inline, or KEY naming a file. NULL when there is neither. */
static char *pem_of(const struct gfsi_kube_section *s, const char *key)
{
    struct gfs_err err = GFS_ERR_INIT;
    char path[PATH_MAX];
    char data_key[64];
    char *pem = NULL;

    snprintf(data_key, sizeof(data_key), "%s-data", key);

    const char *data = gfsi_kubeconfig_text(s, data_key);
    bool in_file = gfsi_kubeconfig_path(s, key, path);

    if (data != NULL && in_file) {
        gfsi_kubeconfig_refuse(s, key, GFS_EINVAL, "%s and %s are both given: remove one", key,
                               data_key);
    } else if (data != NULL && (pem = decode(data)) == NULL) {
        gfsi_kubeconfig_refuse(s, data_key, GFS_EINVAL, "%s is not base64", data_key);
    } else if (in_file && gfsi_kube_read_text(path, &pem, &err) < 0) {
        gfsi_kubeconfig_refuse(s, key, err.code, "%s: %s", key, err.text);
    }

    return pem;
}

/* ---- clusters ---- */

static bool is_web_url(const char *url)
{
    return strncasecmp(url, "https://", 8) == 0 || strncasecmp(url, "http://", 7) == 0;
}

/* After the user: without a scheme, the server speaks TLS if anything is set up for TLS. */
static void load_server(const struct gfsi_kube_section *cluster, struct gfs_kube_config *config)
{
    const char *server = gfsi_kubeconfig_line(cluster, "server");
    bool tls = config->ca_pem != NULL || config->client_cert_pem != NULL || config->insecure;

    if (server == NULL || (strstr(server, "://") != NULL && !is_web_url(server))) {
        gfsi_kubeconfig_refuse(cluster, "server", GFS_EINVAL, "the cluster has no http(s) server");
        return;
    }

    size_t len = strcspn(server, "?#");

    while (len > 0 && server[len - 1] == '/') {
        len--;
    }
    if (asprintf(&config->server, "%s%.*s",
                 is_web_url(server) ? ""
                 : tls              ? "https://"
                                    : "http://",
                 (int)len, server) < 0) {
        config->server = NULL;
        gfsi_kubeconfig_refuse(cluster, "server", GFS_ENOMEM, "out of memory");
    }
}

void gfsi_kubeconfig_cluster(const struct gfsi_kube_section *cluster,
                             struct gfs_kube_config *config)
{
    static const char insecure_key[] = "insecure-skip-tls-verify";
    const json_t *insecure = gfsi_kubeconfig_member(cluster, insecure_key);
    const char *proxy = gfsi_kubeconfig_line(cluster, "proxy-url");
    const char *word =
        json_is_boolean(insecure) ? NULL : gfsi_kubeconfig_text(cluster, insecure_key);

    gfsi_kubeconfig_warn_unknown(
        cluster, " server tls-server-name insecure-skip-tls-verify certificate-authority "
                 "certificate-authority-data proxy-url disable-compression extensions ");
    config->insecure = json_is_true(insecure);
    if (word != NULL && gfs_parse_bool(word, &config->insecure) < 0) {
        gfsi_kubeconfig_refuse(cluster, insecure_key, GFS_EINVAL, "%s must be true or false",
                               insecure_key);
    }
    if (proxy != NULL && !is_web_url(proxy) && strncasecmp(proxy, "socks5://", 9) != 0) {
        gfsi_kubeconfig_refuse(cluster, "proxy-url", GFS_EINVAL,
                               "proxy-url must begin with http://, https:// or socks5://");
    }

    config->proxy_url = gfsi_kubeconfig_copy(cluster->loader, proxy);
    config->tls_server_name =
        gfsi_kubeconfig_copy(cluster->loader, gfsi_kubeconfig_line(cluster, "tls-server-name"));
    config->ca_pem = pem_of(cluster, "certificate-authority");
    if (config->insecure && config->ca_pem != NULL) {
        gfsi_kubeconfig_refuse(cluster, insecure_key, GFS_EINVAL,
                               "%s contradicts the certificate authority: remove one",
                               insecure_key);
    }
    load_server(cluster, config);
}

/* ---- users ---- */

/* With both, the file's token counts, and the other while the file can't be read. */
static void load_token(const struct gfsi_kube_section *user, struct gfs_kube_config *config)
{
    struct gfs_err err = GFS_ERR_INIT;
    char path[PATH_MAX];
    char *token = NULL;
    const char *given = gfsi_kubeconfig_text(user, "token");
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, GFS_YAML_MAX_BYTES);
    if (given != NULL) {
        gfs_buf_puts(&text, given);
        config->token = gfsi_kube_take_token(&text);
    }
    if (given != NULL && config->token == NULL) {
        gfsi_kubeconfig_refuse(user, "token", GFS_EINVAL, "token must be one line of text");
    }
    if (!gfsi_kubeconfig_path(user, "tokenFile", path)) {
        return;
    }

    config->token_file = gfsi_kubeconfig_copy(user->loader, path);
    if (config->token == NULL && gfsi_kube_read_token(path, &token, &err) < 0) {
        gfsi_kubeconfig_refuse(user, "tokenFile", err.code, "tokenFile: %s", err.text);
    }
    gfsi_kube_wipe(&token);
}

/* A header for each item of the list `key`. */
static void add_headers(const struct gfsi_kube_section *s, const char *key, const char *header,
                        struct gfs_buf *out)
{
    json_t *list = gfsi_kubeconfig_typed(s, key, JSON_ARRAY);
    json_t *item = NULL;
    size_t i = 0;

    json_array_foreach(list, i, item)
    {
        const char *text = json_is_string(item) ? json_string_value(item)
                                                : gfs_yaml_spelling(&s->file->yaml, list, NULL, i);

        if (text == NULL || text[0] == '\0' || !gfs_terminal_is_plain(text)) {
            gfsi_kubeconfig_refuse(s, key, GFS_EINVAL, "each item of %s must be one line of text",
                                   GFS_Q(key));
            return;
        }
        gfs_buf_printf(out, "%s: %s\n", header, text);
    }
}

/* Keys are percent-encoded in the names of headers. */
static void add_extras(const struct gfsi_kube_section *user, struct gfs_buf *out)
{
    struct gfsi_kube_section extras = *user;
    const char *key = NULL;
    json_t *values = NULL;

    extras.json = gfsi_kubeconfig_typed(user, "as-user-extra", JSON_OBJECT);
    json_object_foreach(extras.json, key, values)
    {
        struct gfs_buf header gfs_auto_buf;

        gfs_buf_init(&header, IMPERSONATION_MAX);
        gfs_buf_puts(&header, "Impersonate-Extra-");
        for (const char *c = key; *c != '\0'; c++) {
            if (isalnum((unsigned char)*c) || strchr("!#$&'*+-.^_`|~", *c) != NULL) {
                gfs_buf_append(&header, c, 1);
            } else {
                gfs_buf_printf(&header, "%%%02X", (unsigned char)*c);
            }
        }
        add_headers(&extras, key, gfs_buf_str(&header), out);
        out->error = out->error < 0 ? out->error : header.error;
    }
}

static void load_impersonation(const struct gfsi_kube_section *user, struct gfs_kube_config *config)
{
    struct gfs_buf headers gfs_auto_buf;
    const char *name = gfsi_kubeconfig_line(user, "as");
    const char *uid = gfsi_kubeconfig_line(user, "as-uid");

    gfs_buf_init(&headers, IMPERSONATION_MAX);
    if (uid != NULL) {
        gfs_buf_printf(&headers, "Impersonate-Uid: %s\n", uid);
    }
    add_headers(user, "as-groups", "Impersonate-Group", &headers);
    add_extras(user, &headers);
    if (name == NULL) {
        if (headers.len > 0) {
            gfsi_kubeconfig_refuse(user, NULL, GFS_EINVAL,
                                   "as-uid, as-groups and as-user-extra need 'as'");
        }
        return;
    }

    gfs_buf_printf(&headers, "Impersonate-User: %s\n", name);
    config->impersonation = gfs_buf_take(&headers);
    if (config->impersonation == NULL) {
        gfsi_kubeconfig_refuse(user, "as", GFS_ERANGE, "the impersonation takes more than 64 KiB");
    }
}

void gfsi_kubeconfig_user(const struct gfsi_kube_section *user, struct gfs_kube_config *config)
{
    static const char *const unsupported[] = {"exec", "auth-provider", "username", "password"};

    gfsi_kubeconfig_warn_unknown(
        user, " client-certificate client-certificate-data client-key client-key-data token "
              "tokenFile as as-uid as-groups as-user-extra username password "
              "auth-provider exec extensions ");
    for (size_t i = 0; i < sizeof(unsupported) / sizeof(unsupported[0]); i++) {
        const json_t *value = gfsi_kubeconfig_member(user, unsupported[i]);

        if (value != NULL && (!json_is_string(value) || json_string_length(value) > 0)) {
            gfsi_kubeconfig_refuse(
                user, unsupported[i], GFS_EUNSUPPORTED,
                "credentials by '%s' are not supported: use a token, a token file or a client "
                "certificate",
                unsupported[i]);
        }
    }

    load_token(user, config);
    load_impersonation(user, config);
    config->client_cert_pem = pem_of(user, "client-certificate");
    config->client_key_pem = pem_of(user, "client-key");
    if ((config->client_cert_pem == NULL) != (config->client_key_pem == NULL)) {
        gfsi_kubeconfig_refuse(user, NULL, GFS_EINVAL,
                               "client-certificate and client-key need each other");
    }
}
