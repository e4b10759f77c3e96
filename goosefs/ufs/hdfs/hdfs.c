/* The driver's table, and a mount's beginning and end. */
#include "hdfs/hdfs.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>

#include "props.h"

static uint32_t hdfs_parallel(const void *mount)
{
    const struct gfsi_hdfs *hdfs = mount;

    return hdfs->limits.connections;
}

static struct gfsi_ufs_abilities *hdfs_abilities(void *mount)
{
    struct gfsi_hdfs *hdfs = mount;

    return &hdfs->abilities;
}

static void hdfs_cancel(void *mount)
{
    struct gfsi_hdfs *hdfs = mount;

    for (size_t i = 0; i < hdfs->nodes.n; i++) {
        gfsi_http_client_cancel(hdfs->clients[i]);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&hdfs->mutex);

    hdfs->cancelled = true;
    for (size_t i = 0; i < 2 * (size_t)hdfs->limits.connections; i++) {
        if (hdfs->fetches[i] != NULL) {
            gfsi_http_client_cancel(hdfs->fetches[i]);
        }
    }
    pthread_cond_broadcast(&hdfs->freed);
}

static void hdfs_close(void *mount)
{
    struct gfsi_hdfs *hdfs = mount;

    for (size_t i = 0; i < hdfs->nodes.n; i++) {
        gfsi_http_client_free(hdfs->clients[i]);
    }
    if (hdfs->who != NULL) {
        explicit_bzero(hdfs->who, strlen(hdfs->who));
    }
    pthread_cond_destroy(&hdfs->freed);
    pthread_mutex_destroy(&hdfs->mutex);
    free(hdfs->who);
    free(hdfs->fetches);
    free(hdfs);
}

static int connect_nodes(struct gfsi_hdfs *hdfs, struct gfs_err *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < hdfs->nodes.n; i++) {
        const struct gfsi_http_options options = {
            .base = &hdfs->nodes.at[i],
            .limits = &hdfs->limits,
            .ca_file = gfsi_ufs_prop_text(hdfs->props, "goosefs.underfs.hdfs.ca.file"),
            .redirect_hosts = "",
            .tries = hdfs->nodes.n == 1 ? hdfs->limits.tries : 1,
            .no_redirects = true,
        };

        rc = gfsi_http_client_new(&options, &hdfs->clients[i], err);
    }
    return rc;
}

static int hdfs_open(const char *uri, const struct gfs_props *props,
                     const struct gfs_ufs_limits *limits, void **mount, const char **display,
                     struct gfs_err *err)
{
    struct gfsi_hdfs *hdfs = calloc(1, sizeof(*hdfs));

    if (hdfs == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    pthread_mutex_init(&hdfs->mutex, NULL);
    gfs_cond_init(&hdfs->freed);
    hdfs->limits = *limits;
    hdfs->fetches = calloc(2 * (size_t)limits->connections, sizeof(struct gfsi_http_client *));

    hdfs->props = props;

    int rc = hdfs->fetches != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc == 0) {
        rc = gfsi_hdfs_nodes_find(uri, hdfs->props, &hdfs->nodes, err);
    }
    if (rc == 0) {
        rc = gfsi_hdfs_identify(hdfs, err);
    }
    if (rc >= 0) {
        rc = connect_nodes(hdfs, err);
    }
    if (rc < 0) {
        hdfs_close(hdfs);
        return rc;
    }
    hdfs->abilities.kind = GFSI_UFS_HDFS;
    hdfs->abilities.origin = hdfs->nodes.at[0].url;
    *mount = hdfs;
    *display = hdfs->nodes.at[0].url;
    return 0;
}

const struct gfsi_ufs_driver gfsi_ufs_hdfs = {
    .has_root = true,
    .writes = &gfsi_hdfs_writes,
    .open = hdfs_open,
    .stat = gfsi_hdfs_stat,
    .list = gfsi_hdfs_list,
    .read = gfsi_hdfs_read,
    .parallel = hdfs_parallel,
    .abilities = hdfs_abilities,
    .cancel = hdfs_cancel,
    .close = hdfs_close,
};
