/* Reads: the name node says which data node has the bytes, and that one sends them.
 *
 * An answer carries no version. So the name node is asked for it before and after: when both are the
 * one expected, the bytes between are, too. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "hdfs/hdfs.h"

struct sink {
    char *buffer;
    uint64_t length;
    char *next; /* in the buffer */
    uint64_t left;
    bool too_long; /* a gateway's page, or the range was ignored */
};

static void begin_anew(void *arg)
{
    struct sink *sink = arg;

    sink->next = sink->buffer;
    sink->left = sink->length;
    sink->too_long = false;
}

static int take_bytes(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    struct sink *sink = arg;
    size_t n = len < sink->left ? len : (size_t)sink->left;

    (void)err;
    memcpy(sink->next, data, n);
    sink->next += n;
    sink->left -= n;
    sink->too_long = len > n;
    return sink->too_long ? 1 : 0; /* more than asked for is not waited for */
}

/* ---- data nodes ----------------------------------------------------------------------------- */

/* Asks for the range until a data node has sent it. A name node takes minutes to see that one is dead, and
 * leads there until it is told not to. */
static int read_range(struct gfsi_hdfs *hdfs, const struct gfs_ufs_range *range, struct sink *sink,
                      struct gfs_err *err)
{
    struct gfs_buf query gfs_auto_buf;
    int rc = GFS_EUNAVAIL;

    gfs_buf_init(&query, GFSI_URL_MAX);
    gfs_buf_printf(&query, "op=OPEN&offset=%" PRIu64 "&length=%" PRIu64, range->offset,
                   range->length);
    for (int n = 0; n < GFSI_HDFS_DATA_NODES_MAX && (rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT);
         n++) {
        struct gfsi_hdfs_question question = {
            .path = range->path,
            .query = gfs_buf_str(&query),
            .on_body = take_bytes,
            .on_restart = begin_anew,
            .arg = sink,
        };
        const struct gfsi_http_request request = {.on_body = take_bytes, .arg = sink};
        char host[256] = "";

        rc = gfsi_hdfs_ask(hdfs, &question, err);
        if (question.location == NULL) {
            return rc; /* HttpFS has sent the bytes itself */
        }
        rc = gfsi_hdfs_exchange(hdfs, &question, &request, host, err);
        free(question.location);
        gfs_buf_puts(&query, n == 0 ? "&excludedatanodes=" : ",");
        gfsi_url_encode_path(&query, host);
    }
    return rc;
}

/* ---- versions ------------------------------------------------------------------------------- */

static int check_version(struct gfsi_hdfs *hdfs, const struct gfs_ufs_range *range,
                         struct gfs_ufs_stat *stat, struct gfs_err *err)
{
    const char *url = hdfs->nodes.at[0].url;
    int rc = gfsi_hdfs_stat(hdfs, range->path, stat, err);

    if (rc < 0) {
        return rc;
    }
    if (stat->type != GFS_UFS_FILE) {
        return gfs_err_set(err, GFS_EISDIR, "%s%s is not a file", url, range->path);
    }
    if ((range->version != NULL && strcmp(range->version, stat->version) != 0) ||
        (range->object_size != GFS_UFS_SIZE_ANY && range->object_size != stat->size) ||
        range->offset + range->length > stat->size) {
        return gfs_err_set(err, GFS_ECHANGED, "%s%s changed: it is version %s now", url,
                           range->path, stat->version);
    }
    return 0;
}

int gfsi_hdfs_read(void *mount, const struct gfs_ufs_range *range, char *buffer,
                   char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct gfsi_hdfs *hdfs = mount;
    struct gfs_ufs_range again = *range;
    struct gfs_ufs_stat before;
    struct gfs_ufs_stat after;
    struct sink sink = {.buffer = buffer, .length = range->length};
    int rc = check_version(hdfs, range, &before, err);

    if (rc == 0) {
        rc = read_range(hdfs, range, &sink, err);
    }
    if (rc < 0) {
        return rc;
    }

    again.version = before.version;
    rc = check_version(hdfs, &again, &after, err);
    if (rc == 0 && sink.left > 0) {
        rc = gfs_err_set(err, GFS_EUNAVAIL, "%s%s: the answer ended %" PRIu64 " bytes early",
                         hdfs->nodes.at[0].url, range->path, sink.left);
    }
    if (rc == 0 && sink.too_long) {
        rc = gfs_err_set(err, GFS_EPROTO, "%s%s: the answer is longer than the range",
                         hdfs->nodes.at[0].url, range->path);
    }
    if (rc == 0) {
        memcpy(version_out, before.version, sizeof(before.version));
    }
    return rc;
}
