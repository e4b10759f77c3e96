#include "kubernetes/objects/restricted.h"

#include <stdio.h>
#include <string.h>

#include <gfs/kube/named.h>

#include "kubernetes/objects/bounds.h"
#include "kubernetes/objects/journal.h"
#include "kubernetes/objects/objects_priv.h"

#define CLAIM_BYTES (INT64_C(1) << 30) /* limits nothing */

/* The hash tells "a-b"/"c" from "a"/"b-c", and both from the set NAME-fuse of a runtime in the controller's namespace. */
void gfsi_kube_clients_name(const char *ns, const char *name, char out[GFS_KUBE_NAME_MAX + 1])
{
    char hash[17];

    snprintf(out, GFS_KUBE_NAME_MAX + 1, "%.63s/%.63s", ns, name);
    gfsi_kube_hash(out, hash);
    snprintf(out, GFS_KUBE_NAME_MAX + 1, "%.63s-%.63s-fuse-%s", ns, name, hash);
}

static json_t *unprivileged(void)
{
    return json_pack("{s:i, s:i, s:b, s:b, s:{s:[s]}, s:{s:s}}", "runAsUser", GFSI_KUBE_USER,
                     "runAsGroup", GFSI_KUBE_USER, "runAsNonRoot", 1, "allowPrivilegeEscalation", 0,
                     "capabilities", "drop", "ALL", "seccompProfile", "type", "RuntimeDefault");
}

static bool has_journal_kind(const json_t *spec, const char *kind)
{
    return strcmp(gfsi_kube_journal_kind(spec), kind) == 0;
}

int gfsi_kube_check_restricted(const struct gfs_plan *plan, const json_t *runtime,
                               struct gfs_err *err)
{
    bool needs_group =
        has_journal_kind(json_object_get(runtime, "spec"), "pvc") && !plan->runtime->run_as.given;

    if (plan->backup != NULL && plan->backup->claim == NULL) {
        return gfs_err_set(err, GFS_EPERM,
                           "spec.dataRestoreLocation: the namespace's Pod Security level forbids "
                           "directories of nodes: put the backup on a claim, pvc://CLAIM/PATH");
    }
    for (size_t i = 0; needs_group && i < plan->n_claims; i++) {
        if (plan->claims[i].writable) {
            return gfs_err_set(err, GFS_EPERM,
                               "under Pod Security, masters with a journal on a storage class "
                               "need an fsGroup, and kubelet may give that group all files of "
                               "claim %.100s: choose the group with spec.runAs",
                               plan->claims[i].name);
        }
    }

    return 0;
}

/* ---- masters and workers ---- */

static int replace_by_claim(const struct gfsi_kube_build *b, const json_t *template, json_t *volume)
{
    json_t *path = gfs_kube_at(volume, "hostPath", "path", NULL);
    int64_t nominal = gfsi_kube_nominal_size(b->place->bounds);
    json_auto_t *values = json_copy(b->values);
    char name[GFS_KUBE_NAME_MAX + 1];
    char hash[17];

    gfsi_kube_hash(json_string_value(path), hash);
    snprintf(name, sizeof(name), "%s-worker-%s", b->plan->name, hash);
    if (json_object_set_new(values, "claim", json_string(name)) < 0 ||
        json_object_set_new(values, "size", gfsi_kube_bytes(nominal > 0 ? nominal : CLAIM_BYTES)) <
            0 ||
        json_object_set(b->out->directories, name, path) < 0 ||
        json_object_set_new(volume, "persistentVolumeClaim",
                            json_pack("{s:s}", "claimName", name)) < 0) {
        return GFS_ENOMEM;
    }

    json_object_del(volume, "hostPath");
    return gfsi_kube_add_object(b, &gfs_kube_persistentvolumeclaims,
                                gfsi_kube_fill(json_object_get(template, "claim"), values));
}

static bool is_on_node(const struct gfsi_kube_build *b, const json_t *spec, const char *volume)
{
    return strcmp(volume, "journal") == 0
               ? has_journal_kind(b->runtime, "hostPath")
               : json_object_get(gfs_kube_named(json_object_get(spec, "volumes"), volume),
                                 "hostPath") != NULL;
}

static int add_gate(const struct gfsi_kube_build *b, const json_t *template, json_t *spec)
{
    const json_t *container = json_array_get(json_object_get(spec, "containers"), 0);
    json_auto_t *mounts = json_array();
    json_auto_t *paths = json_array();
    json_t *mount = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(container, "volumeMounts"), i, mount)
    {
        if (is_on_node(b, spec, gfs_kube_text(mount, "name", NULL)) &&
            (json_array_append(mounts, mount) < 0 ||
             json_array_append(paths, json_object_get(mount, "mountPath")) < 0)) {
            return GFS_ENOMEM;
        }
    }
    if (json_array_size(mounts) == 0) {
        return 0;
    }

    json_auto_t *values =
        json_pack("{s:O, s:O, s:O*, s:o, s:O, s:O}", "image", json_object_get(container, "image"),
                  "pull_policy", json_object_get(container, "imagePullPolicy"), "resources",
                  json_object_get(container, "resources"), "security", unprivileged(), "mounts",
                  mounts, "paths", paths);
    json_t *gates = json_pack("[o]", gfsi_kube_fill(json_object_get(template, "gate"), values));

    return json_object_set_new(spec, "initContainers", gates) < 0 ? GFS_ENOMEM : 0;
}

static int set_fs_group(json_t *spec, int gid)
{
    json_t *context =
        json_pack("{s:i, s:s}", "fsGroup", gid, "fsGroupChangePolicy", "OnRootMismatch");

    return json_object_set_new(spec, "securityContext", context) < 0 ? GFS_ENOMEM : 0;
}

int gfsi_kube_restrict_server(const struct gfsi_kube_build *b, enum gfs_role role, json_t *spec)
{
    json_auto_t *template = gfsi_kube_template(gfsi_kube_restricted_yaml);
    json_t *container = json_array_get(json_object_get(spec, "containers"), 0);
    json_t *volume = NULL;
    size_t i = 0;

    if (template == NULL || json_object_set_new(container, "securityContext", unprivileged()) < 0) {
        return GFS_ENOMEM;
    }

    int rc = add_gate(b, template, spec);

    json_array_foreach(json_object_get(spec, "volumes"), i, volume)
    {
        /* Files of Secrets belong to root. */
        json_integer_set(gfs_kube_at(volume, "secret", "defaultMode", NULL), 0444);
        if (rc == 0 && json_object_get(volume, "hostPath") != NULL) {
            rc = replace_by_claim(b, template, volume);
        }
    }
    /* Only where it is needed: kubelet applies it to the claims of origins too. */
    if (rc == 0 && role == GFS_ROLE_MASTER && has_journal_kind(b->runtime, "pvc")) {
        const struct gfs_user *user = &b->plan->runtime->run_as;

        rc = set_fs_group(spec, user->given ? user->gid : GFSI_KUBE_USER);
    }

    return rc;
}

json_t *gfsi_kube_directory_volume(const json_t *claim, const char *runtime, const char *path)
{
    json_auto_t *template = gfsi_kube_template(gfsi_kube_restricted_yaml);
    char hash[17];

    gfsi_kube_hash(gfs_kube_uid(claim), hash);

    json_auto_t *values = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "namespace", gfs_kube_namespace(claim), "name",
        runtime, "hash", hash, "claim", gfs_kube_name(claim), "claim_uid", gfs_kube_uid(claim),
        "size", gfs_kube_text(claim, "spec", "resources", "requests", "storage", NULL), "path",
        path);

    return gfsi_kube_fill(json_object_get(template, "volume"), values);
}

/* ---- Jobs ---- */

int gfsi_kube_restrict_job(json_t *pod, bool backup)
{
    json_t *container = json_array_get(json_object_get(pod, "containers"), 0);

    if (json_object_set_new(container, "securityContext", unprivileged()) < 0) {
        return GFS_ENOMEM;
    }

    return backup ? set_fs_group(pod, GFSI_KUBE_USER) : 0;
}

/* ---- clients ---- */

/* No quota of the tenant counts these pods, so they may be limited but reserve nothing. */
static json_t *client_resources(const json_t *wanted)
{
    return json_pack("{s:{s:s, s:s}, s:{s:O*, s:O*}}", "requests", "cpu", "0", "memory", "0",
                     "limits", "cpu", gfs_kube_at(wanted, "limits", "cpu", NULL), "memory",
                     gfs_kube_at(wanted, "limits", "memory", NULL));
}

int gfsi_kube_restrict_client(const struct gfsi_kube_build *b, json_t *values)
{
    const json_t *wanted =
        b->place->launch_pod ? gfs_kube_at(b->runtime, "fuse", "resources", NULL) : NULL;
    char name[GFS_KUBE_NAME_MAX + 1];
    char secret[GFS_KUBE_NAME_MAX + 1];

    gfsi_kube_clients_name(b->plan->ns, b->plan->name, name);
    gfsi_kube_certificates_name(b->plan->ns, b->plan->name, true, secret);
    json_object_del(values, "owners");      /* cannot be in another namespace */
    json_object_del(values, "annotations"); /* webhooks and network plugins act on them */

    json_t *own =
        json_pack("{s:s, s:s, s:s, s:o, s:O}", "clients", name, "namespace", b->place->system_ns,
                  "client_secret", secret, "resources", client_resources(wanted), "client_conf",
                  json_object_get(values, "fuse_conf"));

    return json_object_update_new(values, own) < 0 ? GFS_ENOMEM : 0;
}
