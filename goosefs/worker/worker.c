/* Puts store, data server, mounts, link and web server together, and takes them apart again. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/resource.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/version.h>
#include <gfs/rpc/identity.h>

#include "heartbeat/figures.h"
#include "heartbeat/link.h"
#include "worker_priv.h"
#include "store/written.h"

#define QUEUE_MAX   8192 /* fetches waiting for a thread */
#define OPEN_FILES  1024 /* descriptors of idle extents, and as many of unconfirmed ones */
#define SPARE_FILES 512  /* descriptors for origins, masters and the web port */
/* Descriptors of idle written files. To close one forces the file to the disk, which a small file is otherwise spared if it
 * is uploaded within the kernel's 30 s. */
#define OPEN_WRITTEN 32768
#define EXTENTS_MAX  (1000 * 1000)       /* in memory: about 400 bytes each */
#define LEAVE        (1 * GFS_NS_PER_S)  /* how long the masters are waited for at the end */
#define STALL        (60 * GFS_NS_PER_S) /* a client that takes no byte */
#define DEAD         (60 * GFS_NS_PER_S) /* a machine that does not answer */

static const char *path_in(const struct gfs_worker *w, size_t tier, const char *name,
                           char out[1400])
{
    snprintf(out, 1400, "%s/%s/%s", w->config.tiers[tier].path, w->config.data_folder, name);
    return out;
}

/* The worker's own state is in the last tier's directory, which lasts longest. */
static const char *path_of(const struct gfs_worker *w, const char *name, char out[1400])
{
    return path_in(w, w->config.n_tiers - 1, name, out);
}

/* *out 0: that directory has none, or no number. */
static int read_id(const struct gfs_worker *w, size_t tier, uint64_t *out, struct gfs_err *err)
{
    char path[1400];
    struct gfs_buf text gfs_auto_buf;
    struct gfs_err why = GFS_ERR_INIT;

    gfs_buf_init(&text, 64);

    const int rc = gfs_file_read(path_in(w, tier, "worker_id", path), &text, &why);

    *out = rc == 0 ? strtoull(gfs_buf_str(&text), NULL, 16) : 0;
    return rc == 0 || rc == GFS_ENOENT || rc == GFS_ERANGE
               ? 0
               : gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
}

/* Another id stays: the masters may know that directory's dirty files by it. */
static int write_id(const struct gfs_worker *w, size_t tier, struct gfs_err *err)
{
    char path[1400];
    char text[32];
    uint64_t stored = 0;
    const int len = snprintf(text, sizeof(text), "%016" PRIx64 "\n", w->id);
    const int rc = read_id(w, tier, &stored, err);

    path_in(w, tier, "worker_id", path);
    if (rc < 0 || stored == w->id) {
        return rc;
    }
    return stored == 0 ? gfs_file_write_atomic(path, text, (size_t)len, 0644, err)
                       : gfs_err_set(err, GFS_EEXIST,
                                     "%s has another id; if dirty files are missing, make that "
                                     "directory the last one",
                                     path);
}

/* The masters know dirty files by this id. Each directory has a copy, so that any of them can be added or removed. */
static int load_id(struct gfs_worker *w, struct gfs_err *err)
{
    const size_t last = w->config.n_tiers - 1;

    for (size_t tier = last + 1; w->id == 0 && tier-- > 0;) {
        const int rc = read_id(w, tier, &w->id, err);

        if (rc < 0) {
            return rc;
        }
    }
    while (w->id == 0) {
        if (getrandom(&w->id, sizeof(w->id), 0) != (ssize_t)sizeof(w->id)) {
            return gfs_err_set(err, GFS_EIO, "no random numbers");
        }
    }

    const int rc = write_id(w, last, err);

    for (size_t tier = 0; rc == 0 && tier < last; tier++) {
        struct gfs_err why = GFS_ERR_INIT;

        if (write_id(w, tier, &why) < 0) {
            gfs_warn("worker", "a cache directory has no copy of the worker's id", "error=%s",
                     GFS_Q(why.text));
        }
    }
    return rc;
}

static int use_origin(void *mounts, uint32_t mount_id, uint32_t uri_crc,
                      int (*use)(void *arg, struct gfs_ufs *ufs, struct gfs_err *err), void *arg,
                      struct gfs_err *err)
{
    return gfsi_worker_mounts_use_uri(mounts, mount_id, uri_crc, use, arg, err);
}

/* Many systems give a process 1024 descriptors and let it take more. Returns how many are left for idle written files. */
static unsigned raise_descriptors(const struct gfs_worker *w)
{
    /* Some connections have ended, see server/places.c. */
    const rlim_t others = 2 * (rlim_t)w->config.connections_max + 2 * (rlim_t)OPEN_FILES +
                          GFSI_HELD_MAX + SPARE_FILES;
    const rlim_t wanted = others + OPEN_WRITTEN;
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) < 0) {
        return 0;
    }
    if (limit.rlim_cur >= wanted) {
        return OPEN_WRITTEN;
    }

    limit.rlim_cur = limit.rlim_max < wanted ? limit.rlim_max : wanted;
    return setrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur > others
               ? (unsigned)(limit.rlim_cur - others)
               : 0;
}

static int open_store(struct gfs_worker *w, struct gfs_err *err)
{
    struct gfsi_worker_store_config config = {
        .tiers = w->config.tiers,
        .n_tiers = w->config.n_tiers,
        .data_folder = w->config.data_folder,
        .block_size = w->config.block_size,
        .extent_size = GFS_EXTENT_SIZE,
        .small_max = GFS_DATA_SMALL_FILE,
        .pack_size = GFSI_PACK_SIZE,
        .fetch_threads = w->config.fetch_threads,
        .readahead_blocks = w->config.readahead_blocks,
        .queue_max = QUEUE_MAX,
        .read_through_max = w->config.read_through_max,
        .open_files = OPEN_FILES,
        .open_written = raise_descriptors(w),
        .extents_max = EXTENTS_MAX,
        .fetch = gfsi_worker_mounts_fetch,
        .room = gfsi_worker_mounts_room,
        .fetch_arg = w->mounts,
        .peer = gfsi_worker_peers_read,
        .read_home = gfsi_worker_peers_read_home,
        .drop_everywhere = gfsi_worker_peers_drop,
        .peer_arg = w->peers,
        .copy = gfsi_worker_copier_read,
        .copy_arg = w->copier,
        .pin = gfsi_worker_pins_ask,
        .tell = gfsi_worker_pins_tell,
        .pin_arg = w->pins,
        .metrics = w->metrics,
    };

    const int rc = gfsi_worker_store_open(&config, &w->store, err);

    return rc < 0 ? rc
                  : gfsi_worker_written_spill_to(gfsi_worker_store_written(w->store), use_origin,
                                                 w->mounts, err);
}

static int load_certificates(struct gfs_worker *w, struct gfs_err *err)
{
    static const char *const callers[] = {"client", "admin", "worker", NULL};
    const struct gfs_tls_opts opts = {
        .dir = w->config.tls_dir, .role = "worker", .callers = callers};
    const int rc = gfs_tls_new(&opts, &w->tls, err);

    return rc < 0 ? gfs_err_wrap(err, rc, GFS_RPC_TLS_DIR) : 0;
}

static int start_pins(struct gfs_worker *w, struct gfs_err *err)
{
    return gfsi_worker_pins_start(w, &w->pins, err);
}

static int make_peers(struct gfs_worker *w, struct gfs_err *err)
{
    w->peer_pool = gfsi_worker_peer_pool_new(w);
    w->peers = gfsi_worker_peers_new(w);
    w->zone = gfsi_worker_zone_new(w->config.zone);
    w->copier = gfsi_worker_copier_new(w);
    return w->peer_pool != NULL && w->peers != NULL && w->zone != NULL && w->copier != NULL
               ? 0
               : gfs_err_set(err, GFS_ENOMEM, "out of memory");
}

static int load_keys(struct gfs_worker *w, struct gfs_err *err)
{
    char path[1400];

    w->tickets = gfsi_worker_tickets_new(path_of(w, "ticket_keys", path));
    return w->tickets == NULL ? gfs_err_set(err, GFS_ENOMEM, "out of memory") : 0;
}

/* The socket for clients on this node: as configured, else in the first tier's directory, if that
 * name is short enough for a socket. */
static void choose_socket(struct gfs_worker *w)
{
    char path[1400];

    if (w->config.local_socket[0] != '\0') {
        gfs_str_copy(w->local_socket, sizeof(w->local_socket), w->config.local_socket);
        return;
    }
    snprintf(path, sizeof(path), "%s/%s/data.sock", w->config.tiers[0].path, w->config.data_folder);
    if (gfs_str_copy(w->local_socket, sizeof(w->local_socket), path) < 0) {
        gfs_info("worker", "path too long for a unix socket, clients on this node use TCP",
                 "path=%s", GFS_Q(path));
    }
}

static const char *address(const char *host, unsigned port, char *out, size_t size)
{
    host = host[0] != '\0' ? host : "::"; /* IPv4 and IPv6 */
    gfs_hostport_join(out, size, host, (uint16_t)port);
    return out;
}

static int start_sdk(struct gfs_worker *w, struct gfs_err *err)
{
    struct gfs_rpc_identity *identity = NULL;
    struct gfs_buf masters gfs_auto_buf;
    int rc = 0;

    gfs_buf_init(&masters, sizeof(w->config.masters) + 16);
    if (!w->config.sdk || w->config.n_masters == 0) {
        return 0;
    }
    for (size_t i = 0; i < w->config.n_masters; i++) {
        gfs_buf_printf(&masters, "%s%s", i > 0 ? "," : "", w->config.masters[i]);
    }
    rc = gfs_rpc_identity_load(w->config.tls_dir, GFS_RPC_WORKER, &identity, err);
    if (rc == 0) {
        char path[1400];
        const struct gfs_sdk_worker_opts opts = {.masters = gfs_buf_str(&masters),
                                                 .hosts = w->hosts,
                                                 .identity = identity,
                                                 .tls = w->tls,
                                                 .anonymous_read = w->config.sdk_anonymous_read,
                                                 .token_file = w->config.sdk_token_file,
                                                 .sessions_file = path_of(w, "sdk_sessions", path),
                                                 .metrics = w->metrics};

        rc = gfs_sdk_worker_start(&opts, &w->sdk, err);
    }
    gfs_rpc_identity_unref(identity);
    return rc < 0 ? gfs_err_wrap(err, rc, "service for GooseFS's own clients") : 0;
}

static int adopt(void *arg, int fd)
{
    return gfs_sdk_worker_adopt(arg, fd);
}

static int start_server(struct gfs_worker *w, struct gfs_err *err)
{
    char bind[96];

    choose_socket(w);

    struct gfsi_worker_server_config config = {
        .store = w->store,
        .tickets = w->tickets,
        .address = address(w->config.bind_host, w->config.data_port, bind, sizeof(bind)),
        .local_socket = w->local_socket,
        .worker_id = w->id,
        .local_group = w->config.local_group,
        .send_threads = w->config.send_threads,
        .connections_max = w->config.connections_max,
        .stall_ns = STALL,
        .dead_ns = DEAD,
        .tls = w->tls,
        .adopt = w->sdk != NULL ? adopt : NULL,
        .adopt_arg = w->sdk,
        .metrics = w->metrics,
        .zone = w->zone,
    };
    int rc = gfsi_worker_server_start(&config, &w->server, err);

    if (rc < 0) {
        return gfs_err_wrap(err, rc, "data port");
    }
    address(w->config.data_host[0] != '\0' ? w->config.data_host : w->config.hostname,
            gfsi_worker_server_port(w->server), w->data_address, sizeof(w->data_address));
    return 0;
}

/* ---- the web port --------------------------------------------------------------------------- */

/* Healthy: it serves what is cached even while no master answers. */
static bool healthy(struct gfs_buf *reason, void *user)
{
    struct gfs_worker *w = user;

    if (w->config.n_masters > 0 && gfsi_worker_mounts_epoch(w->mounts) == 0) {
        gfs_buf_puts(reason, "no master has answered yet");
        return false;
    }
    return true;
}

static void status_page(const struct gfs_http_request *request, struct gfs_http_response *response,
                        void *user)
{
    struct gfs_worker *w = user;
    struct gfsi_worker_tier_usage usage[GFS_WORKER_DIRS_MAX];
    size_t n = gfsi_worker_store_usage(w->store, usage, GFS_WORKER_DIRS_MAX);
    struct gfsi_worker_link *link = w->link;

    (void)request;
    gfs_buf_printf(&response->body,
                   "goosefs-worker %s\nhost: %s\ndata: %s\nlocal socket: %s\n"
                   "masters up: %u of %zu\nconnections: %u\n",
                   gfs_version(), w->config.hostname, w->data_address, w->local_socket,
                   link != NULL ? gfsi_worker_link_masters_up(link) : 0, w->config.n_masters,
                   gfsi_worker_server_connections(w->server));
    for (size_t i = 0; i < n; i++) {
        char capacity[32];
        char used[32];

        gfs_buf_printf(&response->body, "tier %s: %s of %s used\n", usage[i].alias,
                       gfs_format_size(usage[i].used, used, sizeof(used)),
                       gfs_format_size(usage[i].capacity, capacity, sizeof(capacity)));
    }
}

static void metrics_page(const struct gfs_http_request *request, struct gfs_http_response *response,
                         void *user)
{
    struct gfs_worker *w = user;

    (void)request;
    response->content_type = "text/plain; version=0.0.4; charset=utf-8";
    gfs_metrics_print(w->metrics, &response->body);
    gfsi_worker_figures_print(w->mounts, &response->body);
}

static int start_web(struct gfs_worker *w, struct gfs_err *err)
{
    char bind[96];

    if (w->config.web_port < 0) {
        return 0;
    }
    w->http = gfs_http_new();
    if (w->http == NULL || gfs_http_route_local(w->http, "/", status_page, w) < 0 ||
        gfs_http_route_page(w->http, "/metrics", metrics_page, w) < 0 ||
        gfs_http_route_health(w->http, "/healthz", healthy, w) < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    gfs_http_admit(w->http, w->config.owner_uid);
    return gfs_http_start(
        w->http, address(w->config.web_bind_host, (unsigned)w->config.web_port, bind, sizeof(bind)),
        err);
}

static int start_uploads(struct gfs_worker *w, struct gfs_err *err)
{
    return gfsi_worker_uploads_start(w, &w->uploads, err);
}

static int start_copies(struct gfs_worker *w, struct gfs_err *err)
{
    const int rc = gfs_ticker_start("recheck", gfsi_worker_recheck_tick, w, &w->recheck, err);

    return rc < 0 ? rc : gfsi_worker_copies_start(w, &w->copies, err);
}

static int start_labels(struct gfs_worker *w, struct gfs_err *err)
{
    return gfsi_worker_labels_start(gfsi_worker_store_written(w->store), &w->labels, err);
}

static int start_loads(struct gfs_worker *w, struct gfs_err *err)
{
    return gfsi_worker_loads_start(w, &w->loads, err);
}

static int start_link(struct gfs_worker *w, struct gfs_err *err)
{
    struct gfsi_worker_link *link = NULL;
    int rc = w->config.n_masters > 0 ? gfsi_worker_link_start(w, &link, err) : 0;

    w->link = link;
    return rc;
}

/* ---- start and stop ------------------------------------------------------------------------- */

int gfs_worker_start(const struct gfs_worker_config *config, const struct gfs_hosts *hosts,
                     struct gfs_metrics *metrics, struct gfs_worker **out, struct gfs_err *err)
{
    /* The web port comes before the link: the masters are told its number. */
    static int (*const steps[])(struct gfs_worker *, struct gfs_err *) = {
        load_certificates, start_pins,   make_peers,   open_store, load_id,
        load_keys,         start_sdk,    start_server, start_web,  start_uploads,
        start_copies,      start_labels, start_loads,  start_link};
    struct gfs_worker *w = calloc(1, sizeof(*w));
    int rc = 0;

    if (w != NULL) {
        w->config = *config;
        w->mounts = gfsi_worker_mounts_new(w->config.local_roots, metrics);
    }
    if (w == NULL || w->mounts == NULL) {
        free(w);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    w->hosts = hosts;
    w->metrics = metrics;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]) && rc == 0; i++) {
        rc = steps[i](w, err);
    }
    if (rc < 0) {
        gfs_worker_stop(w);
        return rc;
    }
    gfs_info("worker", "serving", "host=%s data=%s web=%u socket=%s id=%016" PRIx64,
             GFS_Q(w->config.hostname), GFS_Q(w->data_address), gfs_worker_web_port(w),
             GFS_Q(w->local_socket), w->id);
    *out = w;
    return 0;
}

uint16_t gfs_worker_data_port(const struct gfs_worker *worker)
{
    return gfsi_worker_server_port(worker->server);
}

uint16_t gfs_worker_web_port(const struct gfs_worker *worker)
{
    return worker->http != NULL ? gfs_http_port(worker->http) : 0;
}

struct gfs_worker *gfs_worker_stop(struct gfs_worker *w)
{
    if (w == NULL) {
        return NULL;
    }
    if (w->http != NULL) {
        gfs_http_stop(w->http); /* first: its pages show the other parts */
    }
    if (w->uploads != NULL) {
        gfsi_worker_uploads_leave(w->uploads, gfs_clock_mono() + w->config.drain_ns);
    }
    if (w->link != NULL) {
        gfsi_worker_link_leave(w->link, gfs_clock_mono() + LEAVE);
    }

    const int64_t drained = gfs_clock_mono() + w->config.drain_ns;

    /* Its clients may leave half of a file unread for as long as they like. */
    gfs_sdk_worker_stop(w->sdk, drained - w->config.drain_ns / 2);
    if (w->server != NULL) {
        gfsi_worker_server_drain(w->server, drained);
    }
    gfsi_worker_link_stop(w->link);
    gfsi_worker_pins_stop(w->pins);
    gfsi_worker_peer_pool_cancel(w->peer_pool);
    gfsi_worker_mounts_cancel(w->mounts); /* fetches end ... */
    if (w->store != NULL) {
        gfsi_worker_store_cancel(w->store); /* ... so do the reads that wait for them */
    }
    gfsi_worker_uploads_stop(w->uploads);
    gfsi_worker_copies_stop(w->copies);
    gfs_ticker_free(w->recheck);
    gfsi_worker_labels_stop(w->labels);
    gfsi_worker_loads_stop(w->loads);
    gfsi_worker_server_stop(w->server);
    gfs_sdk_worker_free(w->sdk);
    gfsi_worker_store_close(w->store);
    gfsi_worker_pins_free(w->pins); /* fetches of the store may have used these */
    gfsi_worker_peers_free(w->peers);
    gfsi_worker_copier_free(w->copier);
    gfsi_worker_peer_pool_free(w->peer_pool);
    gfsi_worker_link_free(w->link);
    gfsi_worker_tickets_free(w->tickets);
    gfsi_worker_mounts_free(w->mounts);
    gfs_http_free(w->http);
    gfsi_worker_zone_free(w->zone);
    gfs_tls_free(w->tls);
    free(w);
    return NULL;
}
