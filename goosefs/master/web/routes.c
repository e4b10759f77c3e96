#include "web/web_priv.h"

#include <stdlib.h>
#include <string.h>

#include "quorum/quorum_priv.h"

/* ---- metrics, health ------------------------------------------------------------------------ */

static void on_metrics(const struct gfs_http_request *request, struct gfs_http_response *response,
                       void *user)
{
    struct gfs_master *m = user;

    (void)request;
    gfsi_master_counters_refresh(m);
    response->content_type = "text/plain; version=0.0.4; charset=utf-8";
    gfs_metrics_print(m->metrics, &response->body);
    gfsi_master_failing_print(m, &response->body);
}

/* GooseFS's names, which Fluid's dashboard asks for. The leader's alone: it adds up what all masters say. */
static void on_cluster_metrics(const struct gfs_http_request *request,
                               struct gfs_http_response *response, void *user)
{
    struct gfs_master *m = user;

    on_metrics(request, response, user);
    if (raft_node_is_leader(m->node)) {
        gfsi_master_cluster_print(m, &response->body);
    }
}

/* Healthy while Raft runs. Without a leader a master is not ready, but healthy: to restart it would
 * not bring the majority back. */
static bool is_alive(struct gfs_buf *reason, void *user)
{
    struct gfs_master *m = user;
    struct raft_node_info info;

    raft_node_status(m->node, &info);
    if (info.fatal != 0) {
        gfs_buf_puts(reason, raft_node_strerror(info.fatal));
    }

    return info.fatal == 0;
}

static bool is_ready(struct gfs_buf *reason, void *user)
{
    struct gfs_master *m = user;

    if (atomic_load(&m->stopping)) {
        gfs_buf_puts(reason, "stopping");
        return false;
    }

    if (*gfsi_master_leader_address(m) == '\0') {
        gfs_buf_puts(reason, "no leader");
        return false;
    }

    /* Kubernetes takes the next master away as soon as this one is ready. */
    if (!atomic_load(&m->votes)) {
        gfs_buf_puts(reason, "has no vote yet");
        return false;
    }

    return true;
}

/* ---- what the browser gets ------------------------------------------------------------------ */

/* Made from the files in page/. */
extern const char gfsi_web_index_html[], gfsi_web_page_css[], gfsi_web_page_js[],
    gfsi_web_uplot_css[], gfsi_web_uplot_js[];

static const struct asset {
    const char *path, *type, *text;
} assets[] = {
    {"/", "text/html; charset=utf-8", gfsi_web_index_html},
    {"/page.css", "text/css; charset=utf-8", gfsi_web_page_css},
    {"/page.js", "text/javascript; charset=utf-8", gfsi_web_page_js},
    {"/uplot.css", "text/css; charset=utf-8", gfsi_web_uplot_css},
    {"/uplot.js", "text/javascript; charset=utf-8", gfsi_web_uplot_js},
};

static void on_asset(const struct gfs_http_request *request, struct gfs_http_response *response,
                     void *user)
{
    const struct asset *asset = user;

    (void)request;
    response->content_type = asset->type;
    gfs_buf_puts(&response->body, asset->text);
}

/* ---- JSON ----------------------------------------------------------------------------------- */

static void on_page(const struct gfs_http_request *request, struct gfs_http_response *response,
                    void *user)
{
    response->content_type = "application/json";
    response->status =
        gfsi_master_page_print(user, request->path, &response->body) == 0 ? 200 : 500;
}

/* This master's own state, whoever leads. */
static void on_info(const struct gfs_http_request *request, struct gfs_http_response *response,
                    void *user)
{
    json_t *root = gfsi_master_overview(user);
    char *text = root == NULL ? NULL : json_dumps(root, JSON_INDENT(2));

    (void)request;
    response->content_type = "application/json";
    response->status = text != NULL ? 200 : 500;
    gfs_buf_puts(&response->body, text != NULL ? text : "");
    free(text);
    json_decref(root);
}

static void on_files(const struct gfs_http_request *request, struct gfs_http_response *response,
                     void *user)
{
    const struct gfsi_master_web *web = user;
    const char *path = gfs_http_query(request, "path");
    const char *after = gfs_http_query(request, "after");
    int rc = !request->local ? GFS_EPERM
                             : gfsi_master_files_print(web->m, path != NULL ? path : "/",
                                                       after != NULL ? after : "", &response->body);

    response->content_type = "application/json";
    if (rc != 0) {
        gfs_buf_clear(&response->body);
        gfs_buf_printf(&response->body, "{\"error\":\"%s\"}\n",
                       rc == GFS_ENOENT ? "There is no such directory that all users may list. "
                                          "goosefs fs ls shows the others."
                                        : gfs_err_string(rc));
        response->status = rc == GFS_EPERM ? 403 : rc == GFS_ENOENT ? 404 : 500;
    }
}

/* ---- start and stop ------------------------------------------------------------------------- */

static int add_routes(struct gfsi_master_web *web)
{
    struct gfs_master *m = web->m;
    struct gfs_http *http = web->http;
    int rc = gfs_http_route_page(http, "/metrics", on_metrics, m);

    rc = rc != 0 ? rc : gfs_http_route_page(http, "/metrics/prometheus", on_cluster_metrics, m);
    rc = rc != 0 ? rc : gfs_http_route_page(http, "/metrics/prometheus/", on_cluster_metrics, m);
    rc = rc != 0 ? rc : gfs_http_route_health(http, "/healthz", is_alive, m);
    rc = rc != 0 ? rc : gfs_http_route_health(http, "/readyz", is_ready, m);
    rc = rc != 0 ? rc : gfs_http_route_local(http, GFSI_PAGE_OVERVIEW, on_page, web);
    rc = rc != 0 ? rc : gfs_http_route_local(http, GFSI_PAGE_HISTORY, on_page, web);
    rc = rc != 0 ? rc : gfs_http_route_local(http, "/api/v1/master/info", on_info, web);
    rc = rc != 0 ? rc : gfs_http_route(http, "/api/v1/files", on_files, web);
    for (size_t i = 0; i < sizeof(assets) / sizeof(assets[0]) && rc == 0; i++) {
        rc = gfs_http_route_local(http, assets[i].path, on_asset, (void *)(uintptr_t)&assets[i]);
    }
    return rc;
}

int gfsi_master_web_new(struct gfs_master *m, struct gfsi_master_web **out)
{
    struct gfsi_master_web *web = calloc(1, sizeof(*web));
    int rc = web == NULL ? GFS_ENOMEM : 0;

    if (rc != 0) {
        return rc;
    }
    web->m = m;
    rc = gfsi_history_new(gfs_clock_mono() / GFS_NS_PER_MS, &web->history);
    rc = rc != 0 ? rc : gfsi_events_new(&web->events);
    rc = rc != 0 ? rc : gfsi_questions_new(m, &web->questions);
    rc = rc != 0 ? rc : gfsi_totals_new(m, &web->totals);
    if (rc != 0) {
        gfsi_master_web_free(web);
        return rc;
    }
    *out = web;
    return 0;
}

int gfsi_master_web_start(struct gfsi_master_web *web, struct gfs_err *err)
{
    const struct gfs_master_opts *opts = &web->m->opts;
    char listen[GFS_HOST_NAME_MAX + 8];
    int rc;

    if (opts->no_web) {
        return 0;
    }

    rc = gfsi_master_bind_address(opts, opts->web_bind_host, opts->web_port, listen, sizeof(listen),
                                  err);
    if (rc != 0) {
        return rc;
    }

    web->http = gfs_http_new();
    rc = web->http == NULL ? GFS_ENOMEM : add_routes(web);
    if (rc != 0) {
        return gfs_err_set(err, rc, "web port: %s", gfs_err_string(rc));
    }

    gfs_http_admit(web->http, opts->has_owner ? opts->owner_uid : 0);
    rc = gfs_http_start(web->http, listen, err);
    return rc == 0 ? 0 : gfs_err_wrap(err, rc, "goosefs.master.web.port");
}

void gfsi_master_web_stop(struct gfsi_master_web *web)
{
    if (web != NULL) {
        web->http = gfs_http_free(web->http);
    }
}

void gfsi_master_web_free(struct gfsi_master_web *web)
{
    if (web != NULL) {
        gfsi_master_web_stop(web);
        gfsi_totals_free(web->totals);
        gfsi_questions_free(web->questions);
        gfsi_events_free(web->events);
        gfsi_history_free(web->history);
        free(web);
    }
}

uint16_t gfsi_master_web_port(const struct gfsi_master_web *web)
{
    return web == NULL || web->http == NULL ? 0 : gfs_http_port(web->http);
}

void gfsi_master_web_worker(struct gfsi_master_web *web,
                            const struct Goosefs__V1__WorkerHeartbeatRequest *beat)
{
    gfsi_history_worker(web->history, gfs_clock_mono() / GFS_NS_PER_MS, beat->worker->id,
                        beat->figures);
}

void gfsi_master_web_client(struct gfsi_master_web *web,
                            const struct Goosefs__V1__LeaseRequest *lease)
{
    gfsi_history_client(web->history, gfs_clock_mono() / GFS_NS_PER_MS, lease->session,
                        lease->figures);
}
