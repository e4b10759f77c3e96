/* The leader knows what nobody else does: clients, loads, origins that do not answer. So each master shows the leader's page. */
#include "web/web_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/pool.h>
#include <gfs/rpc/server.h>

#include "quorum/quorum_priv.h"

#define LEADER_NS (2 * GFS_NS_PER_S)

static int print_own(struct gfsi_master_web *web, const char *path, struct gfs_buf *out)
{
    if (strcmp(path, GFSI_PAGE_HISTORY) == 0) {
        return gfsi_history_print(web->history, gfs_clock_mono() / GFS_NS_PER_MS,
                                  gfs_clock_wall_ms(), out);
    }
    if (strcmp(path, GFSI_PAGE_OVERVIEW) != 0) {
        return GFS_ENOENT;
    }

    json_t *root = gfsi_master_overview(web);
    char *text = root != NULL ? json_dumps(root, JSON_COMPACT) : NULL;
    int rc = text != NULL ? gfs_buf_puts(out, text) : GFS_ENOMEM;

    free(text);
    json_decref(root);
    return rc;
}

/* False: it does not answer, or is of a version that has no such page. */
static bool print_leaders(struct gfsi_master_web *web, const char *leader, const char *path,
                          struct gfs_buf *out)
{
    Goosefs__V1__GetPageRequest request = GOOSEFS__V1__GET_PAGE_REQUEST__INIT;
    ProtobufCMessage *message = NULL;

    request.path = (char *)(uintptr_t)path;
    if (gfsi_master_call_other(web->m, leader, "GetPage", &request.base, LEADER_NS, &message) !=
        0) {
        return false;
    }

    const Goosefs__V1__GetPageResponse *response =
        (const Goosefs__V1__GetPageResponse *)(const void *)message;

    gfs_buf_append(out, response->body.data, response->body.len);
    protobuf_c_message_free_unpacked(message, NULL);
    return true;
}

int gfsi_master_page_print(struct gfsi_master_web *web, const char *path, struct gfs_buf *out)
{
    const char *leader = gfsi_master_leader_address(web->m);

    return !raft_node_is_leader(web->m->node) && leader[0] != '\0' &&
                   print_leaders(web, leader, path, out)
               ? out->error
               : print_own(web, path, out);
}

/* ---- GetPage -------------------------------------------------------------------------------- */

struct page {
    struct gfsi_master_web *web;
    struct gfs_rpc_call *call;
    char path[64];
};

static void make_page(void *arg)
{
    struct page *page gfs_auto_free = arg;
    Goosefs__V1__GetPageResponse response = GOOSEFS__V1__GET_PAGE_RESPONSE__INIT;
    struct gfs_buf body gfs_auto_buf;
    int rc;

    gfs_buf_init(&body, GFS_HTTP_BODY_MAX);
    rc = print_own(page->web, page->path, &body);
    if (rc != 0) {
        gfs_rpc_fail(page->call, rc, NULL);
        return;
    }
    response.body = (ProtobufCBinaryData){body.len, (uint8_t *)body.data};
    gfs_rpc_reply(page->call, &response.base);
}

void gfsi_master_on_get_page(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    const Goosefs__V1__GetPageRequest *q = (const Goosefs__V1__GetPageRequest *)request;
    struct gfs_master *m = user;
    struct page *page = calloc(1, sizeof(*page));
    int rc = page == NULL ? GFS_ENOMEM : 0;

    if (rc == 0) {
        page->web = m->web;
        page->call = call;
        (void)snprintf(page->path, sizeof(page->path), "%s", q->path);
        rc = gfs_pool_submit(m->walk_pool, 0, make_page, page);
    }
    if (rc != 0) {
        free(page);
        gfs_rpc_fail(call, rc, NULL);
    }
}
