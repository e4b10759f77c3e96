/* certificates: who masters, workers and clients are to each other, where no controller of ours issues that. */
#include <gfs/fluid/fluid.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>
#include <gfs/pki/pki.h>

#include "fluid_priv.h"

#define RBAC "rbac.authorization.k8s.io"

/* What the class goosefs mounts, by component; the last one DataLoads read. The command in a master's container is an
 * admin. */
static const struct secret {
    const char *name;
    const char *roles[2];
} SECRETS[] = {
    {"goosefs-fluid-master", {"master", "admin"}},
    {"goosefs-fluid-worker", {"worker"}},
    {"goosefs-fluid-client", {"client"}},
    {GFSI_FLUID_LOADER, {"loader"}},
};

static void add_text(json_t *data, const char *role, const char *suffix, const char *text)
{
    char name[64];

    snprintf(name, sizeof(name), "%s%s", role, suffix);
    json_object_set_new(data, name, json_string(text));
}

/* Nobody renews these: they are valid as long as their CA. */
static int add_secret(json_t *items, const char *ns, const struct secret *secret,
                      const struct gfs_pki_pair *ca, struct gfs_err *err)
{
    json_auto_t *data = json_pack("{s:s}", GFS_RPC_CA_FILE, ca->cert);
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < 2 && secret->roles[i] != NULL; i++) {
        struct gfs_pki_pair pair gfs_auto_pki_pair = {0};

        rc = gfs_pki_issue_for(ca, secret->roles[i], NULL, GFS_PKI_CA_DAYS, gfs_clock_wall_ms(),
                               &pair, err);
        if (rc == 0) {
            add_text(data, secret->roles[i], GFS_RPC_CERT_SUFFIX, pair.cert);
            add_text(data, secret->roles[i], GFS_RPC_KEY_SUFFIX, pair.key);
        }
    }
    if (rc == 0) {
        json_array_append_new(
            items, json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s}}, s:s, s:O}", "apiVersion", "v1",
                             "kind", "Secret", "metadata", "name", secret->name, "namespace", ns,
                             "labels", "app", "goosefs", "type", "Opaque", "stringData", data));
    }

    return rc;
}

/* The Jobs of DataLoads have the namespace's default account. */
static void add_rights(json_t *items, const char *ns)
{
    json_array_append_new(
        items, json_pack("{s:s, s:s, s:{s:s, s:s}, s:[{s:[s], s:[s], s:[s], s:[s]}]}", "apiVersion",
                         RBAC "/v1", "kind", "Role", "metadata", "name", GFSI_FLUID_LOADER,
                         "namespace", ns, "rules", "apiGroups", "", "resources", "secrets",
                         "resourceNames", GFSI_FLUID_LOADER, "verbs", "get"));
    json_array_append_new(
        items, json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s, s:s}, s:[{s:s, s:s, s:s}]}",
                         "apiVersion", RBAC "/v1", "kind", "RoleBinding", "metadata", "name",
                         GFSI_FLUID_LOADER, "namespace", ns, "roleRef", "apiGroup", RBAC, "kind",
                         "Role", "name", GFSI_FLUID_LOADER, "subjects", "kind", "ServiceAccount",
                         "name", "default", "namespace", ns));
}

int gfs_fluid_certificates(struct gfs_command *cmd)
{
    struct gfs_pki_pair ca gfs_auto_pki_pair = {0};
    json_auto_t *items = json_array();
    const char *ns = cmd->operands[0];

    if (strlen(ns) > 63 || ns[strspn(ns, "abcdefghijklmnopqrstuvwxyz0123456789-")] != '\0') {
        return gfs_cfg_misuse(cmd, "'%.80s' is not a namespace", ns);
    }
    if (isatty(STDOUT_FILENO)) {
        return gfs_cfg_misuse(
            cmd,
            "these are private keys, not for a screen: goosefs fluid certificates "
            "%s | kubectl apply -f -",
            ns);
    }

    /* The key of the CA is forgotten with this process: nobody can ever add a certificate. */
    int rc = gfs_pki_new_ca(gfs_clock_wall_ms(), &ca, &cmd->error);

    for (size_t i = 0; rc == 0 && i < sizeof(SECRETS) / sizeof(SECRETS[0]); i++) {
        rc = add_secret(items, ns, &SECRETS[i], &ca, &cmd->error);
    }
    if (rc < 0) {
        return rc;
    }

    add_rights(items, ns);

    json_auto_t *list =
        json_pack("{s:s, s:s, s:O}", "apiVersion", "v1", "kind", "List", "items", items);

    json_dumpf(list, cmd->out, JSON_INDENT(1));
    fputc('\n', cmd->out);
    return 0;
}
