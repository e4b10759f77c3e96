/* Certificates of a runtime (docs/security.md). A Secret in the controller's namespace has all of
 * them, with the key of their CA. The pods of each role get theirs as a Secret in the runtime's
 * namespace; kubelet brings a renewed one into running pods.
 *
 * The controller may write Secrets of that namespace and can't read any: it has no right to get, list
 * or patch them. So it can't see whether one was deleted, and writes them again from time to time. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/pki/pki.h>

#include "kubernetes/kube_priv.h"

#define TLS_DIR  "/etc/goosefs-tls"
#define TYPE     "goosefs.data.fluid.io/tls" /* can't be changed: no other Secret is overwritten */
#define OWNER    "goosefs.data.fluid.io/runtime-uid"
#define SETUP_NS (60 * GFS_NS_PER_S) /* between writes while pods are missing: perhaps for these */
#define REST_NS  (3600 * GFS_NS_PER_S)

const char *gfsi_kube_tls_dir(const struct gfsi_kube_round *r)
{
    json_auto_t *masters = gfsi_kube_own_set(r, GFS_ROLE_MASTER);

    /* Masters of before there were certificates: all would have to be replaced at once. */
    return masters == NULL || gfsi_kube_annotation(masters, GFSI_KUBE_TLS)[0] != '\0' ? TLS_DIR
                                                                                      : "";
}

/* ---- the Secret with all of them ---- */

static void own_name(const struct gfsi_kube_round *r, char out[GFS_KUBE_NAME_MAX + 1])
{
    gfsi_kube_certificates_name(r->ns, r->name, false, out);
}

static void file_name(enum gfs_pki_who who, bool key, char out[32])
{
    snprintf(out, 32, "%s.%s", gfs_pki_name(who), key ? "key" : "crt");
}

/* *version: "" when there is none yet. What belongs to a former runtime of that name is not used. */
static int load(struct gfsi_kube_round *r, struct gfs_pki_set *set, char version[64])
{
    json_auto_t *secret = NULL;
    char name[GFS_KUBE_NAME_MAX + 1];

    own_name(r, name);

    int rc =
        gfs_kube_get(r->k->client, &gfs_kube_secrets, r->k->opts.lease_ns, name, &secret, r->err);

    version[0] = '\0';
    if (rc == GFS_ENOENT) {
        return 0;
    }

    snprintf(version, 64, "%s", gfs_kube_version(secret));
    if (strcmp(gfsi_kube_annotation(secret, OWNER), gfs_kube_uid(r->runtime)) != 0) {
        return rc;
    }
    for (int i = 0; i < GFS_PKI_WHO; i++) {
        char file[32];

        file_name((enum gfs_pki_who)i, false, file);
        set->pairs[i].cert = gfs_kube_secret_text(secret, file);
        file_name((enum gfs_pki_who)i, true, file);
        set->pairs[i].key = gfs_kube_secret_text(secret, file);
    }

    return rc;
}

static void add_pair(json_t *data, const struct gfs_pki_set *set, enum gfs_pki_who who)
{
    const struct gfs_pki_pair *pair = &set->pairs[who];
    char file[32];

    if (pair->cert != NULL && pair->key != NULL) {
        file_name(who, false, file);
        json_object_set_new(data, file, json_string(pair->cert));
        file_name(who, true, file);
        json_object_set_new(data, file, json_string(pair->key));
    }
}

static int store(struct gfsi_kube_round *r, const struct gfs_pki_set *set, const char *version)
{
    char name[GFS_KUBE_NAME_MAX + 1];
    json_t *data = json_object();

    for (int i = 0; i < GFS_PKI_WHO; i++) {
        add_pair(data, set, (enum gfs_pki_who)i);
    }
    own_name(r, name);

    json_auto_t *secret =
        json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s, s:s}, s:{s:s}}, s:s, s:o}", "apiVersion", "v1",
                  "kind", "Secret", "metadata", "name", name, "namespace", r->k->opts.lease_ns,
                  "labels", "app", "goosefs", "fluid.io/managed-by", "fluid", "annotations", OWNER,
                  gfs_kube_uid(r->runtime), "type", TYPE, "stringData", data);

    if (secret == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }
    if (version[0] == '\0') {
        return gfs_kube_create(r->k->client, &gfs_kube_secrets, r->k->opts.lease_ns, secret, NULL,
                               r->err);
    }

    json_object_set_new(json_object_get(secret, "metadata"), "resourceVersion",
                        json_string(version));
    return gfs_kube_update(r->k->client, &gfs_kube_secrets, r->k->opts.lease_ns, name, secret, NULL,
                           r->err);
}

/* ---- the Secrets of the pods ---- */

/* Masters have the admin's, too: `goosefs` in their pods administers. */
static json_t *secret_of(const struct gfsi_kube_round *r, const struct gfs_pki_set *set,
                         enum gfs_role role)
{
    static const enum gfs_pki_who own[GFS_ROLES] = {GFS_PKI_MASTER, GFS_PKI_WORKER, GFS_PKI_CLIENT};
    json_t *data = json_pack("{s:s}", "ca.crt", set->pairs[GFS_PKI_CA].cert);

    add_pair(data, set, own[role]);
    if (role == GFS_ROLE_MASTER) {
        add_pair(data, set, GFS_PKI_ADMIN);
    }

    return json_pack(
        "{s:s, s:s, s:{s:o, s:s, s:{s:s, s:s, s:s}, s:[{s:s, s:s, s:s, s:s, s:b}]}, s:s, s:o}",
        "apiVersion", "v1", "kind", "Secret", "metadata", "name",
        json_sprintf("%s-%s-tls", r->name, gfs_role_name(role)), "namespace", r->ns, "labels",
        "app", "goosefs", "release", r->name, "fluid.io/managed-by", "fluid", "ownerReferences",
        "apiVersion", "data.fluid.io/v1alpha1", "kind", "GooseFSRuntime", "name", r->name, "uid",
        gfs_kube_uid(r->runtime), "controller", 1, "type", TYPE, "stringData", data);
}

/* To where the clients of a restricted runtime are. Their nodes must not get the Secret with the CA's key. */
static void move_to_system(const struct gfsi_kube_round *r, json_t *secret)
{
    json_t *metadata = json_object_get(secret, "metadata");
    char name[GFS_KUBE_NAME_MAX + 1];

    gfsi_kube_certificates_name(r->ns, r->name, true, name);
    json_object_set_new(metadata, "name", json_string(name));
    json_object_set_new(metadata, "namespace", json_string(r->k->opts.lease_ns));
    json_object_del(metadata, "ownerReferences");
}

static int write_secret(struct gfsi_kube_round *r, const struct gfs_pki_set *set,
                        enum gfs_role role)
{
    json_auto_t *secret = secret_of(r, set, role);

    if (secret == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }

    if (role == GFS_ROLE_FUSE && r->kept->restricted) {
        move_to_system(r, secret);
    }

    const char *ns = gfs_kube_namespace(secret);
    const char *name = gfs_kube_name(secret);
    int rc = r->kept->no_secret
                 ? GFS_ENOENT
                 : gfs_kube_update(r->k->client, &gfs_kube_secrets, ns, name, secret, NULL, r->err);

    if (rc == GFS_ENOENT) {
        rc = gfs_kube_create(r->k->client, &gfs_kube_secrets, ns, secret, NULL, r->err);
        r->kept->no_secret = rc != 0 && rc != GFS_EEXIST;
    }
    if (rc == GFS_EEXIST) { /* by an attempt whose answer was lost */
        rc = gfs_kube_update(r->k->client, &gfs_kube_secrets, ns, name, secret, NULL, r->err);
    }

    /* The API server has refused another type, and this is not the user's mistake in the runtime. */
    return rc == GFS_EINVAL ? gfs_err_set(r->err, GFS_EEXIST,
                                          "a Secret %s that is not the controller's is in the way: "
                                          "remove it",
                                          name)
                            : rc;
}

/* ---- all of it ---- */

/* The controller is an admin. */
static int take_identity(struct gfsi_kube_round *r, const struct gfs_pki_set *set)
{
    struct gfs_rpc_identity *identity = NULL;
    int rc = gfs_rpc_identity_from_pem(set->pairs[GFS_PKI_CA].cert, set->pairs[GFS_PKI_ADMIN].cert,
                                       set->pairs[GFS_PKI_ADMIN].key, &identity, r->err);

    if (rc == 0) {
        gfsi_kube_identify(r, identity);
    }

    return rc;
}

int gfsi_kube_tls_provide(struct gfsi_kube_round *r)
{
    struct gfs_pki_set set gfs_auto_pki_set = {0};
    char version[64];
    bool at_rest = true;

    for (int role = 0; role < GFS_ROLES; role++) {
        at_rest = at_rest && r->rs.roles[role].phase == GFS_PHASE_READY;
    }
    if ((r->plan != NULL ? r->plan->tls_dir : gfsi_kube_tls_dir(r))[0] == '\0') {
        gfsi_kube_identify(r, NULL);
        return 0;
    }
    if (r->kept->identity != NULL && r->kept->certified_at != 0 &&
        gfs_clock_mono() - r->kept->certified_at < (at_rest ? REST_NS : SETUP_NS)) {
        return 0;
    }

    int rc = load(r, &set, version);
    int changed = rc < 0 ? rc : gfs_pki_set_renew(&set, gfs_clock_wall_ms(), r->err);

    rc = changed > 0 ? store(r, &set, version) : changed;
    if (rc == 0 && (changed > 0 || r->kept->identity == NULL)) {
        rc = take_identity(r, &set);
    }

    if (changed > 0) {
        r->kept->next_secret = 0;
    }
    while (rc == 0 && r->kept->next_secret < GFS_ROLES) { /* each round gets further */
        rc = write_secret(r, &set, (enum gfs_role)r->kept->next_secret);
        r->kept->next_secret += rc == 0;
    }
    if (rc < 0) {
        return gfs_err_wrap(r->err, rc, "certificates");
    }
    if (changed > 0) {
        gfs_info("kubernetes", "certificates issued", "runtime=%s", r->key);
    }

    r->kept->next_secret = 0;
    r->kept->certified_at = gfs_clock_mono();
    return 0;
}

void gfsi_kube_tls_keep_fresh(struct gfsi_kube_round *r)
{
    json_auto_t *masters = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    const int64_t now = gfs_clock_mono();

    if (masters == NULL || gfsi_kube_deleting(masters) || now < r->kept->renew_at) {
        return;
    }

    const int rc = gfsi_kube_tls_provide(r);

    r->kept->renew_at = now + REST_NS;
    if (rc < 0) { /* a namespace that is being deleted takes no Secrets */
        gfs_warn("kubernetes", "certificates can't be renewed", "runtime=%s error=%s", r->key,
                 GFS_Q(gfs_err_text(r->err, rc)));
    }
}

static int remove_secret(struct gfsi_kube_round *r, bool of_clients)
{
    const struct gfs_kube_delete_opts opts = {.grace_seconds = -1};
    char name[GFS_KUBE_NAME_MAX + 1];

    gfsi_kube_certificates_name(r->ns, r->name, of_clients, name);

    int rc =
        gfs_kube_delete(r->k->client, &gfs_kube_secrets, r->k->opts.lease_ns, name, &opts, r->err);

    return rc == GFS_ENOENT ? 0 : rc;
}

int64_t gfsi_kube_tls_remove(struct gfsi_kube_round *r)
{
    int rc = r->kept == NULL || r->kept->restricted ? remove_secret(r, true) : 0;

    return rc < 0 ? rc : remove_secret(r, false);
}
