/* A round begins with what is kept of its runtime, and ends with keeping it. */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "kubernetes/applied.h"
#include "kubernetes/defaults.h"
#include "kubernetes/kube_priv.h"
#include "kubernetes/quotas.h"
#include "kubernetes/restricted.h"

/* More runtimes than these connect to their masters again in each round: a connection costs 100 KiB
 * and more, and a round comes every 15 seconds. */
#define OPEN_MAX 8

/* ---- between rounds ---- */

static void kept_free(struct gfsi_kube_kept *kept)
{
    if (kept == NULL) {
        return;
    }

    kept->masters = gfs_client_free(kept->masters);
    gfs_rpc_identity_unref(kept->identity);
    gfsi_kube_packed_fini(&kept->ds);
    gfsi_kube_packed_fini(&kept->rs);
    free(kept->bounds);
    free(kept->nodes_left);
    free(kept->asked);
    free(kept->applied);
    free(kept->addresses);
    free(kept->uid);
    free(kept->key);
    free(kept);
}

/* Under the mutex. */
static struct gfsi_kube_kept **find(struct gfsi_kube *k, const char *key)
{
    struct gfsi_kube_kept **at = &k->kept;

    while (*at != NULL && strcmp((*at)->key, key) != 0) {
        at = &(*at)->next;
    }

    return at;
}

struct gfsi_kube_kept *gfsi_kube_find_kept(struct gfsi_kube *k, const char *key)
{
    return *find(k, key);
}

void gfsi_kube_forget(struct gfsi_kube *k, const char *key)
{
    struct gfsi_kube_kept *kept = NULL;

    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);
        struct gfsi_kube_kept **at = find(k, key);

        kept = *at;
        if (kept != NULL) {
            *at = kept->next;
            k->n_open -= kept->masters != NULL;
        }
    }
    kept_free(kept);
}

static struct gfsi_kube_kept *keep(struct gfsi_kube *k, const char *key, const char *uid)
{
    struct gfsi_kube_kept *kept = calloc(1, sizeof(*kept));

    if (kept == NULL) {
        return NULL;
    }

    kept->key = strdup(key);
    kept->uid = strdup(uid);
    if (kept->key == NULL || kept->uid == NULL) {
        kept_free(kept);
        return NULL;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);

    kept->next = k->kept;
    k->kept = kept;
    return kept;
}

bool gfsi_kube_loaded(struct gfsi_kube *k, const char *key)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);
    const struct gfsi_kube_kept *kept = *find(k, key);

    return kept != NULL && kept->loaded;
}

void gfsi_kube_set_loaded(struct gfsi_kube *k, const char *key)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);
    struct gfsi_kube_kept *kept = *find(k, key);

    if (kept != NULL) {
        kept->loaded = true;
    }
}

struct gfs_client *gfsi_kube_masters_client(struct gfsi_kube *k, const char *key)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);
    const struct gfsi_kube_kept *kept = *find(k, key);
    struct gfs_client *client = NULL;

    if (kept != NULL && kept->addresses != NULL) {
        const struct gfs_client_opts opts = {.masters = kept->addresses,
                                             .identity = kept->identity};

        gfs_client_new(&opts, &client, NULL);
    }

    return client;
}

/* ---- a round ---- */

int gfsi_kube_round_open(struct gfsi_kube_round *r)
{
    const char *uid = gfs_kube_uid(r->runtime);

    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

        r->kept = *find(r->k, r->key);
    }
    if (r->kept != NULL && strcmp(r->kept->uid, uid) != 0) {
        gfsi_kube_forget(r->k, r->key);
        r->kept = NULL;
    }
    if (r->kept == NULL) {
        r->kept = keep(r->k, r->key, uid);
    }
    if (r->kept == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }

    r->references = gfsi_kube_references(r->k, r->ns, r->name);
    r->fresh = r->kept->ds.bytes == NULL;
    r->was_saved = r->kept->saved;
    r->kept->saved = false;
    r->kept->given_up = r->dataset != NULL ? gfsi_kube_is_given_up(r->dataset) : r->kept->given_up;
    gfsi_kube_applied_recall(r);
    gfsi_kube_unpack(&r->kept->ds, &r->ds, sizeof(r->ds));
    gfsi_kube_unpack(&r->kept->rs, &r->rs, sizeof(r->rs));

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

    r->k->n_open -= r->kept->masters != NULL;
    r->masters = GFS_TAKE_PTR(r->kept->masters);
    return 0;
}

void gfsi_kube_round_close(struct gfsi_kube_round *r)
{
    /* Without memory the statuses of the round before are better than none. */
    if (r->kept != NULL && (!r->fresh || r->plan != NULL)) {
        gfsi_kube_pack(&r->rs, sizeof(r->rs), &r->kept->rs);
        gfsi_kube_pack(&r->ds, sizeof(r->ds), &r->kept->ds);
    }
    if (r->kept != NULL && r->masters != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

        if (r->k->n_open < OPEN_MAX) {
            r->kept->masters = GFS_TAKE_PTR(r->masters);
            r->k->n_open++;
        }
    }

    gfs_client_free(r->masters);
    gfs_object_free(r->dataset_object);
    gfs_object_free(r->runtime_object);
    gfs_plan_free(r->plan);
    free(r->applied);
    json_decref(r->bounds);
    json_decref(r->disk);
    json_decref(r->directories);
    json_decref(r->nodes);
    json_decref(r->operations);
    json_decref(r->references);
    json_decref(r->dataset);
    json_decref(r->runtime);
}

/* ---- the plan ---- */

void gfsi_kube_identify(struct gfsi_kube_round *r, struct gfs_rpc_identity *identity)
{
    struct gfs_rpc_identity *former = NULL;

    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

        former = r->kept->identity;
        r->kept->identity = identity;
    }
    if (former != identity) {
        r->masters = gfs_client_free(r->masters);
    }
    gfs_rpc_identity_unref(former);
}

/* A connection to other masters is no use. */
int gfsi_kube_connect(struct gfsi_kube_round *r, char *addresses)
{
    if (addresses == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }
    if (r->kept->addresses == NULL || strcmp(addresses, r->kept->addresses) != 0) {
        r->masters = gfs_client_free(r->masters);

        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);
        char *former = r->kept->addresses;

        r->kept->addresses = addresses;
        addresses = former;
    }

    free(addresses);
    if (r->masters != NULL) {
        return 0;
    }

    const struct gfs_client_opts opts = {.masters = r->kept->addresses,
                                         .identity = r->kept->identity};

    return gfs_client_new(&opts, &r->masters, r->err);
}

struct gfsi_kube_place gfsi_kube_place_of(const struct gfsi_kube *k)
{
    return (struct gfsi_kube_place){
        .system_ns = k->opts.lease_ns,
        .image = k->opts.image,
        .allowed_paths = k->opts.allowed_paths,
        .allowed_images = k->opts.allowed_images,
        .mount_root = k->opts.mount_root,
        .journal_root = GFSI_KUBE_JOURNAL_ROOT,
        .selinux_type = k->opts.selinux_type,
        .priority_class = k->opts.priority_class,
        .pull_secrets = k->opts.pull_secrets,
        .launch_pod = k->opts.launch_pod,
    };
}

struct gfsi_kube_place gfsi_kube_place_in(const struct gfsi_kube_round *r)
{
    struct gfsi_kube_place place = gfsi_kube_place_of(r->k);

    place.bounds = r->bounds;
    place.restricted = r->kept->restricted;
    place.default_replicas = r->kept->default_replicas;
    return place;
}

/* The number of masters that run does not change. */
static void keep_masters(struct gfsi_kube_round *r)
{
    size_t running = r->rs.roles[GFS_ROLE_MASTER].desired;
    int *wanted = &r->runtime_object->runtime->master.replicas;

    r->kept->refused = running > 0 && running != (size_t)*wanted ? *wanted : 0;
    if (r->kept->refused != 0) {
        *wanted = (int)running;
    }
}

/* Pods run as any user, and buckets have no owners. Who may write is decided by who may use the claim. */
static void open_mounts(const struct gfs_dataset *dataset)
{
    for (size_t i = 0; i < dataset->n_mounts; i++) {
        dataset->mounts[i].for_all = dataset->mounts[i].writable;
    }
}

/* spec.hadoopConfig. Asked for in each round: our copy has no ConfigMaps of others. */
static int add_hadoop(struct gfsi_kube_round *r)
{
    const char *name = gfs_kube_text(r->runtime, "spec", "hadoopConfig", NULL);
    const struct gfs_dataset *dataset = r->dataset_object->dataset;
    json_auto_t *map = NULL;
    size_t i = 0;

    while (i < dataset->n_mounts && !gfs_mount_is_hdfs(&dataset->mounts[i])) {
        i++;
    }
    if (name[0] == '\0' || i == dataset->n_mounts) {
        return 0;
    }

    int rc = gfs_kube_get(r->k->client, &gfs_kube_configmaps, r->ns, name, &map, r->err);

    if (rc == GFS_ENOENT) {
        gfs_object_ignore(r->runtime_object, "spec.hadoopConfig", "there is no ConfigMap %.100s",
                          name);
        return 0;
    }

    return rc < 0 ? rc : gfs_dataset_add_hadoop(r->dataset_object, r->runtime_object, map, r->err);
}

int gfsi_kube_plan(struct gfsi_kube_round *r)
{
    int rc = gfsi_kube_choose_volume(r);
    const struct gfs_facts facts = {
        .mount_root = r->k->opts.mount_root,
        .hosts_file = "",
        .pods_dir = "",
        .volume_taken = r->kept->volume_taken,
        .tls_dir = gfsi_kube_tls_dir(r),
        .csi_driver = r->k->opts.csi_driver,
        .short_masters = gfsi_kube_has_short_masters(r),
    };

    if (rc == 0) {
        rc = gfs_object_read(r->dataset, &r->dataset_object, r->err);
    }
    if (rc == 0) {
        open_mounts(r->dataset_object->dataset);
        rc = gfs_object_read(r->runtime, &r->runtime_object, r->err);
    }
    if (rc == 0) {
        rc = add_hadoop(r);
    }
    if (rc == 0) {
        rc = gfs_dataset_add_user(r->dataset_object, r->runtime_object, r->err);
    }
    if (rc == 0) {
        rc = gfsi_kube_choose_bounds(r);
    }
    if (rc == 0) {
        rc = gfsi_kube_choose_restricted(r);
    }
    if (rc == 0) {
        const struct gfsi_kube_place place = gfsi_kube_place_in(r);

        gfsi_kube_note_ignored(r->runtime_object, &place);
        gfsi_kube_fit_cache(r->runtime_object, r->bounds);
        gfsi_kube_add_default_disk(r, r->dataset_object->dataset->writable);
        rc = gfsi_kube_add_default_replicas(r, &facts);
    }
    if (rc == 0) {
        keep_masters(r);
        rc = gfs_desired(r->dataset_object, r->runtime_object, &facts, &r->plan, r->err);
    }
    if (rc == 0) {
        gfsi_kube_place_clients(r);
        rc = gfsi_kube_tls_provide(r);
    }

    return rc < 0 ? rc : gfsi_kube_connect(r, gfsi_kube_master_addresses(r->plan));
}
