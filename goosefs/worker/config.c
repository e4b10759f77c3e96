/* The worker's configuration, with its tiers out of GooseFS's property names. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include <gfs/base/list.h>
#include <gfs/base/str.h>
#include <gfs/rpc/identity.h>
#include <gfs/ufs/ufs.h>
#include <gfs/worker/worker.h>

#define TIER "goosefs.worker.tieredstore.level%d.%s"

/* ---- tiers ---------------------------------------------------------------------------------- */

/* The i-th item of a list, cut if it is too long; false when there is none. */
static bool word(const char *list, size_t i, char *out, size_t size)
{
    return gfs_list_item(list, i, out, size) != GFS_ENOENT;
}

struct level {
    int number;
    const char *alias;
    const char *paths;
    const char *media;
    const char *quotas;
    double high;
    double low;
};

static const char *level_property(const struct gfs_cfg *cfg, int level, const char *name)
{
    char key[128];

    snprintf(key, sizeof(key), TIER, level, name);

    const char *value = gfs_cfg_property(cfg, key);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

static int ratio(const struct gfs_cfg *cfg, int level, const char *name, double fallback,
                 double *out, struct gfs_err *err)
{
    const char *value = level_property(cfg, level, name);

    *out = fallback;
    if (value != NULL && gfs_parse_ratio(value, out) < 0) {
        return gfs_err_set(err, GFS_EINVAL, TIER ": '%s' is not a ratio from 0 to 1", level, name,
                           value);
    }
    return 0;
}

static bool medium_known(const char *medium)
{
    return strcmp(medium, "MEM") == 0 || strcmp(medium, "SSD") == 0 || strcmp(medium, "HDD") == 0;
}

static int read_level(const struct gfs_cfg *cfg, int number, struct level *out, struct gfs_err *err)
{
    *out = (struct level){
        .number = number,
        .alias = level_property(cfg, number, "alias"),
        .paths = level_property(cfg, number, "dirs.path"),
        .media = level_property(cfg, number, "dirs.mediumtype"),
        .quotas = level_property(cfg, number, "dirs.quota"),
    };
    if (out->paths == NULL) {
        return gfs_err_set(err, GFS_EINVAL, TIER " is not set: where is the cache to be?", number,
                           "dirs.path");
    }
    if (out->quotas == NULL) {
        return gfs_err_set(err, GFS_EINVAL, TIER " is not set: how large may the cache become?",
                           number, "dirs.quota");
    }

    int rc = ratio(cfg, number, "watermark.high.ratio", 0.95, &out->high, err);

    if (rc == 0) {
        rc = ratio(cfg, number, "watermark.low.ratio", out->high < 0.7 ? out->high : 0.7, &out->low,
                   err);
    }
    if (rc == 0 && (out->high <= 0 || out->high < out->low)) {
        return gfs_err_set(err, GFS_EINVAL,
                           "goosefs.worker.tieredstore.level%d: the high watermark %g must be "
                           "above 0 and not below the low one %g",
                           number, out->high, out->low);
    }
    return rc;
}

static int read_dir(const struct level *level, size_t i, struct gfs_worker_tier *out,
                    struct gfs_err *err)
{
    char medium[16];
    char quota[64];

    if (gfs_list_item(level->paths, i, out->path, sizeof(out->path)) == GFS_ERANGE) {
        return gfs_err_set(err, GFS_EINVAL, TIER ": a path is longer than %zu bytes", level->number,
                           "dirs.path", sizeof(out->path) - 1);
    }
    if (out->path[0] != '/') {
        return gfs_err_set(err, GFS_EINVAL, TIER ": '%s' is not an absolute path", level->number,
                           "dirs.path", out->path);
    }

    /* A list of one stands for every directory. */
    if (level->media == NULL ||
        (!word(level->media, i, medium, sizeof(medium)) &&
         (strchr(level->media, ',') != NULL || !word(level->media, 0, medium, sizeof(medium))))) {
        snprintf(medium, sizeof(medium), "%.15s", level->alias != NULL ? level->alias : "MEM");
    }
    if (!medium_known(medium)) {
        return gfs_err_set(err, GFS_EINVAL, TIER ": '%s' is not one of MEM, SSD, HDD",
                           level->number, "dirs.mediumtype", medium);
    }
    if (!word(level->quotas, i, quota, sizeof(quota))) {
        return gfs_err_set(err, GFS_EINVAL, TIER " has no quota for '%s'", level->number,
                           "dirs.quota", out->path);
    }
    if (gfs_parse_size(quota, &out->quota) < 0 || out->quota == 0 || out->quota > INT64_MAX) {
        return gfs_err_set(err, GFS_EINVAL, TIER ": '%s' is not a size like 2G or 512MB",
                           level->number, "dirs.quota", quota);
    }
    snprintf(out->alias, sizeof(out->alias), "%.15s", level->alias != NULL ? level->alias : medium);
    out->high = level->high;
    out->low = level->low;
    return 0;
}

static int load_tiers(const struct gfs_cfg *cfg, struct gfs_worker_config *out, struct gfs_err *err)
{
    int levels = (int)gfs_cfg_int(cfg, "goosefs.worker.tieredstore.levels");

    for (int number = 0; number < levels; number++) {
        struct level level;
        char path[1024];
        int rc = read_level(cfg, number, &level, err);

        for (size_t i = 0; rc == 0 && word(level.paths, i, path, sizeof(path)); i++) {
            if (out->n_tiers == GFS_WORKER_DIRS_MAX) {
                return gfs_err_set(err, GFS_EINVAL, "more than %d tier directories",
                                   GFS_WORKER_DIRS_MAX);
            }
            rc = read_dir(&level, i, &out->tiers[out->n_tiers++], err);
        }
        if (rc < 0) {
            return rc;
        }
    }
    return 0;
}

/* ---- the rest ------------------------------------------------------------------------------- */

static int load_masters(const struct gfs_cfg *cfg, struct gfs_worker_config *out,
                        struct gfs_err *err)
{
    const char *list = gfs_cfg_str(cfg, "goosefs.master.rpc.addresses");
    char address[GFS_HOST_NAME_MAX + 16];

    for (size_t i = 0; list[0] != '\0' && word(list, i, address, sizeof(address)); i++) {
        char host[GFS_HOST_NAME_MAX + 1];
        uint16_t port = 0;

        if (i == GFS_WORKER_MASTERS_MAX) {
            return gfs_err_set(err, GFS_EINVAL,
                               "goosefs.master.rpc.addresses: more than %d masters",
                               GFS_WORKER_MASTERS_MAX);
        }
        if (gfs_hostport_split(address, host, sizeof(host), &port) < 0 ||
            gfs_str_copy(out->masters[i], sizeof(out->masters[i]), address) < 0) {
            return gfs_err_set(err, GFS_EINVAL,
                               "goosefs.master.rpc.addresses: '%s' is not host:port", address);
        }
        out->n_masters++;
    }
    if (out->n_masters == 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "goosefs.master.rpc.addresses is not set: where are the masters?");
    }
    return 0;
}

/* GooseFS writes the folder with slashes around it. */
static int load_folder(const struct gfs_cfg *cfg, struct gfs_worker_config *out,
                       struct gfs_err *err)
{
    const char *folder = gfs_cfg_str(cfg, "goosefs.worker.data.folder");

    folder += strspn(folder, "/");

    size_t len = strlen(folder);

    while (len > 0 && folder[len - 1] == '/') {
        len--;
    }
    if (len >= sizeof(out->data_folder) || !gfs_name_valid(folder, len)) {
        return gfs_err_set(err, GFS_EINVAL,
                           "goosefs.worker.data.folder: '%s' is not the name of one directory",
                           folder);
    }
    memcpy(out->data_folder, folder, len);
    out->data_folder[len] = '\0';
    return 0;
}

static int load_sizes(const struct gfs_cfg *cfg, struct gfs_worker_config *out, struct gfs_err *err)
{
    uint64_t block = gfs_cfg_size(cfg, "goosefs.worker.fill.block.size");

    if (block < 64 * 1024 || block > 4 * 1024 * 1024 || (block & (block - 1)) != 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "goosefs.worker.fill.block.size: %" PRIu64
                           " is not a power of two from 64KB to 4MB",
                           block);
    }
    out->block_size = (uint32_t)block;
    out->fetch_threads = (unsigned)gfs_cfg_int(cfg, "goosefs.worker.ufs.fetch.threads");
    out->readahead_blocks = (unsigned)gfs_cfg_int(cfg, "goosefs.worker.readahead.blocks");
    out->send_threads = (unsigned)gfs_cfg_int(cfg, "goosefs.worker.network.send.threads");
    out->connections_max = (unsigned)gfs_cfg_int(cfg, "goosefs.worker.network.connections.max");
    out->read_through_max = gfs_cfg_size(cfg, "goosefs.worker.read.through.max");
    out->heartbeat_ns = gfs_cfg_duration(cfg, "goosefs.worker.block.heartbeat.interval");
    out->drain_ns = gfs_cfg_duration(cfg, "goosefs.worker.shutdown.timeout");
    if (out->heartbeat_ns <= 0 || out->drain_ns < 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "goosefs.worker.block.heartbeat.interval and "
                           "goosefs.worker.shutdown.timeout must be positive");
    }
    return 0;
}

/* Names and addresses. One that is not set has the value of its fallback. */
static int load_texts(const struct gfs_cfg *cfg, struct gfs_worker_config *out, struct gfs_err *err)
{
    char machine[GFS_HOST_NAME_MAX + 1] = "localhost";
    const struct {
        char *out;
        size_t size;
        const char *property;
        const char *fallback;
    } texts[] = {
        {out->hostname, sizeof(out->hostname), "goosefs.worker.hostname", machine},
        {out->data_host, sizeof(out->data_host), "goosefs.worker.container.hostname",
         out->hostname},
        {out->zone, sizeof(out->zone), "goosefs.locality.zone", ""},
        {out->bind_host, sizeof(out->bind_host), "goosefs.worker.bind.host", ""},
        {out->web_bind_host, sizeof(out->web_bind_host), "goosefs.worker.web.bind.host",
         out->bind_host},
        {out->local_socket, sizeof(out->local_socket),
         "goosefs.worker.data.server.domain.socket.address", ""},
        {out->tls_dir, sizeof(out->tls_dir), GFS_RPC_TLS_DIR, ""},
        {out->local_roots, sizeof(out->local_roots), GFS_UFS_LOCAL_ROOTS, ""},
        {out->sdk_token_file, sizeof(out->sdk_token_file), "goosefs.sdk.token.file", ""},
    };

    gethostname(machine, sizeof(machine) - 1);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const char *value = gfs_cfg_str(cfg, texts[i].property);

        if (gfs_str_copy(texts[i].out, texts[i].size,
                         value[0] != '\0' ? value : texts[i].fallback) < 0) {
            return gfs_err_set(err, GFS_EINVAL, "%s is longer than %zu bytes", texts[i].property,
                               texts[i].size - 1);
        }
    }
    return 0;
}

int gfs_worker_config_load(const struct gfs_cfg *cfg, struct gfs_worker_config *out,
                           struct gfs_err *err)
{
    static int (*const loads[])(const struct gfs_cfg *, struct gfs_worker_config *,
                                struct gfs_err *) = {load_texts, load_masters, load_folder,
                                                     load_sizes, load_tiers};
    const int64_t owner = gfs_cfg_int(cfg, "goosefs.security.owner.uid");
    struct gfs_worker_config c = {.owner_uid = owner > 0 ? (uint32_t)owner : 0};
    int rc = 0;

    c.local_group = (uint32_t)gfs_cfg_int(cfg, "goosefs.worker.data.server.domain.socket.group");
    c.data_port = (uint16_t)gfs_cfg_int(cfg, "goosefs.worker.rpc.port");
    c.sdk = gfs_cfg_bool(cfg, "goosefs.sdk.enabled");
    c.sdk_anonymous_read = gfs_cfg_bool(cfg, "goosefs.sdk.anonymous.read");
    c.web_port = (int)gfs_cfg_int(cfg, "goosefs.worker.web.port");
    for (size_t i = 0; i < sizeof(loads) / sizeof(loads[0]) && rc == 0; i++) {
        rc = loads[i](cfg, &c, err);
    }
    if (rc == 0) {
        *out = c;
    }
    return rc;
}
