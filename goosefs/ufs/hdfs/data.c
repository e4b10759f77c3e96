/* Data nodes: where the name node leads to, for the bytes of a file. */
#include <inttypes.h>
#include <string.h>

#include <curl/curl.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/str.h>

#include "hdfs/hdfs.h"
#include "props.h"

/* The source of an upload may read from the origin, for spilled segments. Such a request has places of its own: uploads may have
 * all the others. */
static _Thread_local bool in_exchange;

/* A data node closes its connection after each answer, so nothing would be won by keeping clients.
 * They are listed for cancel, and there are never more of them than the mount may have. */
static int enlist(struct gfsi_hdfs *hdfs, struct gfsi_http_client *client, size_t *place,
                  struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + hdfs->limits.metadata_timeout_ns;
    const size_t first = in_exchange ? hdfs->limits.connections : 0;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&hdfs->mutex);

    while (!hdfs->cancelled) {
        for (size_t i = first; i < first + hdfs->limits.connections; i++) {
            if (hdfs->fetches[i] == NULL) {
                hdfs->fetches[i] = client;
                *place = i;
                return 0;
            }
        }
        if (!gfs_cond_wait(&hdfs->freed, &hdfs->mutex, deadline)) {
            return gfs_err_set(err, GFS_EBUSY, "all %" PRIu32 " connections are busy",
                               hdfs->limits.connections);
        }
    }
    return gfs_err_set(err, GFS_ECANCELLED, "file system is closing");
}

static void delist(struct gfsi_hdfs *hdfs, size_t place)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&hdfs->mutex);

    hdfs->fetches[place] = NULL;
    pthread_cond_broadcast(&hdfs->freed);
}

static int on_failure(void *arg, const struct gfsi_http_answer *answer, const char *body,
                      struct gfs_err *err)
{
    bool not_active = false;

    (void)arg;
    return gfsi_hdfs_exception("data node", answer->status, body, &not_active, err);
}

/* The parts of the address that decide whether it is a data node that this mount may use. */
static int check_location(const struct gfsi_hdfs *hdfs, const char *location, char host[256],
                          struct gfs_buf *shown, struct gfs_err *err)
{
    CURLU *url = curl_url();
    char *scheme = NULL;
    char *name = NULL;
    char *path = NULL;
    char *whole = NULL;
    bool ok = url != NULL && curl_url_set(url, CURLUPART_URL, location, 0) == CURLUE_OK &&
              curl_url_get(url, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK &&
              curl_url_get(url, CURLUPART_HOST, &name, 0) == CURLUE_OK &&
              curl_url_get(url, CURLUPART_PATH, &path, 0) == CURLUE_OK;

    /* Only WebHDFS answers below this path: a name node can't have other servers read. */
    ok =
        ok && gfs_str_has_prefix(path, "/webhdfs/v1/") && gfs_str_copy(host, 256, name) == 0 &&
        (strcmp(scheme, "https") == 0 || (strcmp(scheme, "http") == 0 && !hdfs->nodes.at[0].https));
    if (ok) {
        curl_url_set(url, CURLUPART_QUERY, NULL, 0); /* has the token */
        ok = curl_url_get(url, CURLUPART_URL, &whole, 0) == CURLUE_OK &&
             gfs_buf_puts(shown, whole) == 0;
    }
    curl_free(whole);
    curl_free(path);
    curl_free(name);
    curl_free(scheme);
    curl_url_cleanup(url);
    return ok ? 0
              : gfs_err_set(err, GFS_EPROTO, "%s: leads to an address that is no data node's",
                            hdfs->nodes.at[0].url);
}

int gfsi_hdfs_exchange(struct gfsi_hdfs *hdfs, const struct gfsi_hdfs_question *question,
                       const struct gfsi_http_request *what, char host[256], struct gfs_err *err)
{
    struct gfs_ufs_limits limits = hdfs->limits;
    struct gfs_buf shown gfs_auto_buf;

    gfs_buf_init(&shown, GFSI_URL_MAX);

    int rc = check_location(hdfs, question->location, host, &shown, err);

    if (rc < 0) {
        return rc;
    }

    limits.hosts = NULL; /* what a data node sends does not count as the name node's */

    const struct gfsi_http_options options = {
        .base = &hdfs->nodes.at[0],
        .limits = &limits,
        .ca_file = gfsi_ufs_prop_text(hdfs->props, "goosefs.underfs.hdfs.ca.file"),
        .redirect_hosts =
            question->of_site
                ? host
                : gfsi_ufs_prop_text(hdfs->props, "goosefs.underfs.hdfs.redirect.hosts"),
        .no_redirects = true,
    };
    struct gfsi_http_request request = *what;
    struct gfsi_http_client *client = NULL;
    size_t place = 0;

    request.url = question->location;
    request.shown_url = gfs_buf_str(&shown);
    request.on_failure = on_failure;
    rc = gfsi_http_client_new(&options, &client, err);
    if (rc == 0) {
        rc = enlist(hdfs, client, &place, err);
    }
    if (rc == 0) {
        const bool nested = in_exchange;

        in_exchange = true;
        rc = gfsi_http_perform(client, &request, NULL, err);
        in_exchange = nested;
        delist(hdfs, place);
    }
    gfsi_http_client_free(client);
    return rc;
}
