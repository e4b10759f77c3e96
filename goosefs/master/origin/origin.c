/* UFS handles with reference counts, at most one kept per mount. */
#include "origin/origin_priv.h"

#include <pthread.h>
#include <stdlib.h>
#include <strings.h>

#include <gfs/base/auto.h>
#include <gfs/base/hash.h>
#include <gfs/base/scheme.h>
#include <gfs/ufs/hub.h>
#include <gfs/ufs/write.h>

#include "origin/copy_budget_priv.h"

struct gfsi_master_origin {
    struct gfs_ufs *ufs;
    struct gfsi_master_copy_budget budget;
    uint32_t mount_id; /* 0: of no mount, or of one that is gone */
    uint64_t options;  /* hash of what the mount had when this was opened */
    unsigned refs;     /* users; a kept handle may have none */
    struct gfsi_master_origin *next;
};

struct gfsi_master_origins {
    struct gfs_ufs_limits limits;
    pthread_mutex_t mutex;
    struct gfsi_master_origin *all;
    bool cancelled;
};

int gfsi_master_origins_new(const char *local_roots, struct gfs_metrics *metrics,
                            struct gfsi_master_origins **out)
{
    struct gfsi_master_origins *origins = calloc(1, sizeof(*origins));

    if (origins == NULL) {
        return GFS_ENOMEM;
    }

    gfs_ufs_limits_init(&origins->limits);
    origins->limits.hosts = gfs_ufs_hosts_new(metrics);
    if (origins->limits.hosts == NULL) {
        free(origins);
        return GFS_ENOMEM;
    }
    origins->limits.local_roots = local_roots != NULL ? local_roots : "";
    pthread_mutex_init(&origins->mutex, NULL);
    *out = origins;
    return 0;
}

void gfsi_master_origins_hurry(struct gfsi_master_origins *origins, int64_t ns)
{
    struct gfs_ufs_limits *limits = &origins->limits;

    limits->tries = 1;
    limits->connections = 1;
    limits->connect_timeout_ns = limits->stall_timeout_ns = limits->metadata_timeout_ns = ns;
}

static void origin_free(struct gfsi_master_origin *origin)
{
    gfsi_master_copy_budget_fini(&origin->budget);
    gfs_ufs_close(origin->ufs);
    free(origin);
}

void gfsi_master_origins_free(struct gfsi_master_origins *origins)
{
    if (origins == NULL) {
        return;
    }

    while (origins->all != NULL) {
        struct gfsi_master_origin *next = origins->all->next;

        origin_free(origins->all);
        origins->all = next;
    }

    gfs_ufs_hosts_free(origins->limits.hosts);
    pthread_mutex_destroy(&origins->mutex);
    free(origins);
}

bool gfsi_master_origin_is_local(const char *uri)
{
    return strncasecmp(uri, "file:", 5) == 0 || strncasecmp(uri, "local:", 6) == 0;
}

/* A Dataset may give the same options to mounts of all schemes. */
const char *gfsi_master_mount_commit(const struct gfsi_master_mount *mount)
{
    return gfs_scheme_of(mount->uri)->kind == GFS_SCHEME_HUB
               ? gfsi_master_mount_option(mount, GFS_UFS_HUB_COMMIT)
               : NULL;
}

int gfsi_master_origin_prop(struct gfs_props *props, const char *key, const char *value,
                            struct gfs_err *err)
{
    int rc = gfs_props_set(props, key, value);

    return rc == 0 ? 0 : gfs_err_set(err, rc, "mount property '%s' cannot be used", key);
}

/* Under the lock. */
static int open_new(struct gfsi_master_origins *origins, uint32_t mount_id, const char *uri,
                    const struct gfs_props *props, struct gfsi_master_origin **out,
                    struct gfs_err *err)
{
    struct gfsi_master_origin *origin;
    int rc;

    if (origins->cancelled) {
        return gfs_err_set(err, GFS_ECANCELLED, "this master is stopping");
    }

    origin = calloc(1, sizeof(*origin));
    if (origin == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    rc = gfs_ufs_open(uri, props, &origins->limits, &origin->ufs, err);
    if (rc != 0) {
        free(origin);
        return rc;
    }

    struct gfs_ufs_write_limits limits = {.copy_part = 0};

    (void)gfs_ufs_write_limits_of(origin->ufs, &limits, NULL);
    gfsi_master_copy_budget_init(&origin->budget, gfs_ufs_parallel(origin->ufs), limits.copy_part,
                                 limits.copy_parts_at_once);
    origin->mount_id = mount_id;
    origin->refs = 1;
    origin->next = origins->all;
    origins->all = origin;
    *out = origin;
    return 0;
}

/* Unlinks it when it has no user and no mount keeps it. */
static struct gfsi_master_origin *release(struct gfsi_master_origins *origins,
                                          struct gfsi_master_origin *origin)
{
    struct gfsi_master_origin **at = &origins->all;

    if (origin->refs > 0 || origin->mount_id != 0) {
        return NULL;
    }

    while (*at != origin) {
        at = &(*at)->next;
    }

    *at = origin->next;
    return origin;
}

static struct gfsi_master_origin *find(const struct gfsi_master_origins *origins, uint32_t mount_id)
{
    struct gfsi_master_origin *o = origins->all;

    while (o != NULL && o->mount_id != mount_id) {
        o = o->next;
    }

    return o;
}

static uint64_t hash_options(const struct gfsi_master_mount *mount)
{
    const char *at = mount->props;
    uint64_t hash = GFS_HASH_INIT;

    for (size_t i = 0; i < mount->n_props; i++) {
        const char *value;
        const char *key = gfsi_master_next_prop(&at, &value);

        hash = gfs_hash_text(gfs_hash_text(hash, key), value);
    }

    return hash;
}

int gfsi_master_origins_get(struct gfsi_master_origins *origins,
                            const struct gfsi_master_mount *mount, struct gfsi_master_origin **out,
                            struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&origins->mutex);
    struct gfsi_master_origin *known = origins->cancelled ? NULL : find(origins, mount->id);
    const char *at = mount->props;
    uint64_t options = hash_options(mount);
    struct gfs_props *props;
    int rc;

    if (known != NULL && known->options == options) {
        known->refs++;
        *out = known;
        return 0;
    }

    if (known != NULL) { /* the mount has other options now */
        known->mount_id = 0;
        known = release(origins, known);
    }

    if (known != NULL) {
        origin_free(known);
    }

    props = gfs_props_new();
    rc = props == NULL ? gfs_err_set(err, GFS_ENOMEM, "out of memory") : 0;
    for (size_t i = 0; i < mount->n_props && rc == 0; i++) {
        const char *value;
        const char *key = gfsi_master_next_prop(&at, &value);

        rc = gfsi_master_origin_prop(props, key, value, err);
    }

    rc = rc != 0 ? rc : open_new(origins, mount->id, mount->uri, props, out, err);
    if (rc == 0) {
        (*out)->options = options;
    }

    gfs_props_free(props);
    return rc;
}

int gfsi_master_origins_open(struct gfsi_master_origins *origins, const char *uri,
                             const struct gfs_props *props, struct gfsi_master_origin **out,
                             struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&origins->mutex);

    return open_new(origins, 0, uri, props, out, err);
}

struct gfsi_master_copy_budget *gfsi_master_origin_budget(struct gfsi_master_origin *origin)
{
    return &origin->budget;
}

struct gfs_ufs *gfsi_master_origin_ufs(struct gfsi_master_origin *origin)
{
    return origin->ufs;
}

void gfsi_master_origin_put(struct gfsi_master_origins *origins, struct gfsi_master_origin *origin)
{
    struct gfsi_master_origin *dead;

    if (origin == NULL) {
        return;
    }

    pthread_mutex_lock(&origins->mutex);
    origin->refs--;
    dead = release(origins, origin);
    pthread_mutex_unlock(&origins->mutex);
    if (dead != NULL) {
        origin_free(dead);
    }
}

static void forget(struct gfsi_master_origins *origins, uint32_t mount_id, bool cancel)
{
    struct gfsi_master_origin *dead = NULL;

    pthread_mutex_lock(&origins->mutex);
    dead = find(origins, mount_id);
    if (dead != NULL) {
        if (cancel) {
            gfs_ufs_cancel(dead->ufs);
        }

        dead->mount_id = 0;
        dead = release(origins, dead);
    }

    pthread_mutex_unlock(&origins->mutex);
    if (dead != NULL) {
        origin_free(dead);
    }
}

void gfsi_master_origins_drop(struct gfsi_master_origins *origins, uint32_t mount_id)
{
    forget(origins, mount_id, false);
}

void gfsi_master_origins_renew(struct gfsi_master_origins *origins, uint32_t mount_id)
{
    forget(origins, mount_id, true);
}

void gfsi_master_origins_cancel(struct gfsi_master_origins *origins)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&origins->mutex);

    origins->cancelled = true;
    for (struct gfsi_master_origin *o = origins->all; o != NULL; o = o->next) {
        gfs_ufs_cancel(o->ufs);
    }
}
