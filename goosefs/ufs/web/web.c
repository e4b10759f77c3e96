/* The driver of http:// and https://: directories are index pages, files are read by ranges. */
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "props.h"
#include "secret.h"
#include "web/web.h"

int gfsi_ufs_web_url(const struct gfsi_ufs_web *web, const char *path, bool directory, char **out,
                     struct gfs_err *err)
{
    struct gfs_buf buf gfs_auto_buf;

    gfs_buf_init(&buf, GFSI_URL_MAX - 1);
    gfs_buf_puts(&buf, web->base.url);
    gfsi_url_encode_path(&buf, path);
    if (directory && path[0] != '\0') {
        gfs_buf_puts(&buf, "/");
    }

    char *url = gfs_buf_take(&buf);

    if (url == NULL) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: URL is too long", web->base.url);
    }
    *out = url;
    return 0;
}

/* ---- stat ----------------------------------------------------------------------------------- */

/* Servers redirect the URL of a directory without '/' to the one with it. A redirect to a directory
 * of another name is a server's way of saying that the object is not there. */
static int is_directory(const char *path, const struct gfsi_http_answer *answer, bool *directory,
                        struct gfs_err *err)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    char last[256];
    int rc = gfsi_ufs_url_last_name(answer->url, last, sizeof(last), directory);

    if (rc < 0) {
        return gfs_err_set(err, GFS_EPROTO, "%s: redirects to an unusable URL", path);
    }
    if (*directory && strcmp(last, name) != 0) {
        return gfs_err_set(err, GFS_ENOENT, "%s: redirects elsewhere", path);
    }
    return 0;
}

/* One byte is the whole answer, which keeps the connection. */
static int stop_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    size_t *seen = arg;

    (void)data;
    (void)err;
    *seen += len;
    return *seen > 1 ? 1 : 0;
}

static int get_first_byte(struct gfsi_ufs_web *web, const char *url,
                          struct gfsi_http_answer *answer, struct gfs_err *err)
{
    size_t seen = 0;
    struct gfsi_http_request request = {
        .url = url,
        .ranged = true,
        .timeout_ns = web->limits.metadata_timeout_ns,
        .on_body = stop_body,
        .arg = &seen,
    };
    int rc = gfsi_http_perform(web->client, &request, answer, err);

    if (rc == GFS_ECHANGED) { /* an empty file has no first byte */
        request.ranged = false;
        rc = gfsi_http_perform(web->client, &request, answer, err);
    }
    return rc;
}

/* Servers without HEAD answer 405, 501 or 400. A URL that is signed for GET answers 403 or 401. */
static int head(struct gfsi_ufs_web *web, const char *path, struct gfsi_http_answer *answer,
                struct gfs_err *err)
{
    char *url gfs_auto_free = NULL;
    int rc = gfsi_ufs_web_url(web, path, false, &url, err);

    if (rc < 0) {
        return rc;
    }
    if (gfsi_ufs_lacks(&web->abilities, GFSI_CAN_HEAD)) {
        return get_first_byte(web, url, answer, err);
    }

    const struct gfsi_http_request request = {
        .url = url,
        .method = GFSI_HTTP_HEAD,
        .timeout_ns = web->limits.metadata_timeout_ns,
    };

    rc = gfsi_http_perform(web->client, &request, answer, err);

    bool refused =
        rc == GFS_EUNSUPPORTED || rc == GFS_EPERM || rc == GFS_EUNAUTH || rc == GFS_EPROTO;

    rc = refused ? get_first_byte(web, url, answer, err) : rc;
    if (rc == 0) {
        gfsi_ufs_learn(&web->abilities, GFSI_CAN_HEAD,
                       refused ? GFS_UFS_ABILITY_NO : GFS_UFS_ABILITY_YES);
    }
    return rc;
}

int gfsi_ufs_web_stat(void *mount, const char *path, struct gfs_ufs_stat *out, struct gfs_err *err)
{
    struct gfsi_ufs_web *web = mount;

    if (path[0] == '\0') {
        int rc = gfsi_ufs_web_fetch_index(web, path, NULL, err);

        if (rc == 0) {
            *out =
                (struct gfs_ufs_stat){.type = GFS_UFS_DIRECTORY, .size_known = true, .mode = 0555};
        }
        return rc;
    }

    struct gfsi_http_answer *answer gfs_auto_free = calloc(1, sizeof(*answer));
    bool directory = false;

    if (answer == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    int rc = head(web, path, answer, err);

    if (rc == 0) {
        rc = is_directory(path, answer, &directory, err);
    }
    if (rc < 0) {
        return rc;
    }

    bool size_known = answer->size != GFS_UFS_SIZE_ANY;

    *out = (struct gfs_ufs_stat){
        .type = directory ? GFS_UFS_DIRECTORY : GFS_UFS_FILE,
        .size_known = directory || size_known,
        .version_exact = !directory && size_known,
        .mode = directory ? 0555 : 0444,
        .size = directory || !size_known ? 0 : answer->size,
        .mtime_ms = answer->last_modified_ms,
        .mtime_granularity_ms = answer->last_modified_ms != 0 ? 1000 : 0,
    };
    if (!directory) {
        gfsi_ufs_web_version_exact(web->etags, answer, out->size, out->version);
    }
    return 0;
}

/* ---- read ----------------------------------------------------------------------------------- */

struct web_read {
    struct gfsi_ufs_web *web;
    const struct gfs_ufs_range *range;
    const char *url;
    char *buffer;
    char *next;    /* in the buffer */
    uint64_t skip; /* bytes ahead of the range, from a server that ignores Range */
    uint64_t left;
    char version[GFS_UFS_VERSION_MAX + 1];
};

/* Servers also label files that are stored compressed, whose bytes are then the right ones: those have
 * a name that says so, or an answer that does not vary with the request. */
static bool is_compressed_on_the_way(const char *path, const struct gfsi_http_answer *answer)
{
    static const char *const endings[] = {".gz", ".tgz", ".svgz", ".br", ".zst", ".z"};
    const char *dot = strrchr(path, '.');

    for (size_t i = 0; dot != NULL && i < sizeof(endings) / sizeof(endings[0]); i++) {
        if (strcasecmp(dot, endings[i]) == 0) {
            return false;
        }
    }
    return gfsi_http_answer_is_encoded(answer) &&
           strcasestr(gfsi_http_answer_header(answer, "Vary"), "Accept-Encoding") != NULL;
}

/* Compares version and size before any byte of the answer is taken, so that versions never mix. */
static int check_answer(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct web_read *r = arg;
    const struct gfs_ufs_range *range = r->range;
    uint64_t size = answer->size;

    if (is_compressed_on_the_way(range->path, answer)) {
        return gfs_err_set(err, GFS_EPROTO,
                           "%s: the server compresses the file, though identity was asked for",
                           r->url);
    }
    if (answer->status != 206) {
        r->skip = range->offset;
        if (r->skip > 0 &&
            gfsi_ufs_learn(&r->web->abilities, GFSI_CAN_READ_RANGES, GFS_UFS_ABILITY_NO)) {
            gfs_warn("ufs",
                     "the origin ignores ranges: each block of a large file is fetched with all "
                     "before it",
                     "url=%s", GFS_Q(r->url));
        }
    } else if (answer->range_first != range->offset) {
        return gfs_err_set(err, GFS_EPROTO, "%s: the answer is not the range asked for", r->url);
    } else if (!gfsi_ufs_lacks(&r->web->abilities, GFSI_CAN_READ_RANGES)) {
        gfsi_ufs_learn(&r->web->abilities, GFSI_CAN_READ_RANGES, GFS_UFS_ABILITY_YES);
    }
    if (size == GFS_UFS_SIZE_ANY) {
        size = range->object_size; /* not told: the version alone decides */
    } else if (range->object_size != GFS_UFS_SIZE_ANY && size != range->object_size) {
        return gfs_err_set(err, GFS_ECHANGED, "%s: changed: it has %" PRIu64 " bytes, not %" PRIu64,
                           r->url, size, range->object_size);
    }
    if (size != GFS_UFS_SIZE_ANY && range->offset + range->length > size) {
        return gfs_err_set(err, GFS_ECHANGED, "%s: changed: it has %" PRIu64 " bytes now", r->url,
                           size);
    }
    gfsi_ufs_web_version_exact(r->web->etags, answer, size, r->version);
    if (range->version != NULL && !gfsi_ufs_web_version_matches(range->version, answer, size)) {
        return gfs_err_set(err, GFS_ECHANGED, "%s: changed: version %s is not %s", r->url,
                           r->version, range->version);
    }
    return 0;
}

static int take_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    struct web_read *r = arg;
    size_t skip = len < r->skip ? len : (size_t)r->skip;
    size_t n = len - skip < r->left ? len - skip : (size_t)r->left;

    (void)err;
    memcpy(r->next, data + skip, n);
    r->skip -= skip;
    r->next += n;
    r->left -= n;
    if (r->range->arrived != NULL && n > 0) {
        r->range->arrived(r->range->arg, r->version, (uint64_t)(r->next - r->buffer));
    }

    /* The last bytes of a 206 need no stop: ending the request early would cost the connection. */
    return r->left == 0 && len > skip + n ? 1 : 0;
}

static void read_again(void *arg)
{
    struct web_read *r = arg;

    r->next = r->buffer;
    r->left = r->range->length;
    r->skip = 0;
}

static int read_once(struct web_read *r, bool ranged, struct gfs_err *err)
{
    const struct gfs_ufs_range *range = r->range;
    const struct gfsi_http_request request = {
        .url = r->url,
        .ranged = ranged,
        .range_first = range->offset,
        .range_last = range->offset + range->length - 1,
        .resume = true,
        .on_restart = read_again,
        .on_headers = check_answer,
        .on_body = take_body,
        .arg = r,
    };

    return gfsi_http_perform(r->web->client, &request, NULL, err);
}

static int web_read(void *mount, const struct gfs_ufs_range *range, char *buffer, char *version_out,
                    struct gfs_err *err)
{
    struct web_read r = {.web = mount, .range = range, .buffer = buffer};
    char *url gfs_auto_free = NULL;
    int rc = gfsi_ufs_web_url(r.web, range->path, false, &url, err);

    if (rc < 0) {
        return rc;
    }
    r.url = url;

    /* Caches keep whole answers rather than ranges. */
    bool ranged = range->offset != 0 || range->length != range->object_size;

    rc = read_once(&r, ranged, err);
    if (rc == GFS_ECHANGED && !ranged) {
        rc = read_once(&r, true, err); /* a wrong Content-Length looks the same; here it does not */
    }
    if (rc < 0) {
        return rc;
    }
    if (r.left > 0) {
        return gfs_err_set(err, GFS_EUNAVAIL, "%s: the answer ended %" PRIu64 " bytes early", url,
                           r.left);
    }
    memcpy(version_out, r.version, sizeof(r.version));
    return 0;
}

/* ---- open ----------------------------------------------------------------------------------- */

/* User and password of the properties win over those of the URI. */
static int take_user(struct gfsi_ufs_web *web, const struct gfs_props *props, struct gfs_err *err)
{
    const struct {
        const char *name;
        char *out;
        size_t size;
    } parts[] = {
        {"goosefs.underfs.web.user", web->base.user, sizeof(web->base.user)},
        {"goosefs.underfs.web.password", web->base.password, sizeof(web->base.password)},
    };
    char text[GFSI_SECRET_MAX + 1];
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < sizeof(parts) / sizeof(parts[0]); i++) {
        rc = gfsi_ufs_password_text(gfsi_ufs_prop_text(props, parts[i].name), text, err);
        if (rc == 0 && text[0] != '\0' && gfs_str_copy(parts[i].out, parts[i].size, text) < 0) {
            rc = gfs_err_set(err, GFS_EINVAL, "%s is longer than %zu bytes", parts[i].name,
                             parts[i].size - 1);
        }
    }
    explicit_bzero(text, sizeof(text));
    return rc;
}

static void take_properties(struct gfsi_ufs_web *web, const struct gfs_props *props)
{
    struct gfs_ufs_limits *limits = &web->limits;
    int64_t wait = gfsi_ufs_prop_duration(props, "goosefs.underfs.web.connnection.timeout", 0);

    web->etags = gfsi_ufs_prop_bool(props, "goosefs.underfs.web.etag.enabled");
    web->titles = gfsi_ufs_prop_text(props, "goosefs.underfs.web.titles");
    web->parent_names = gfsi_ufs_prop_text(props, "goosefs.underfs.web.parent.names");
    limits->connect_timeout_ns = wait > 0 ? wait : limits->connect_timeout_ns;
    limits->metadata_timeout_ns = wait > 0 ? wait : limits->metadata_timeout_ns;
    limits->stall_timeout_ns = gfsi_ufs_prop_duration(props, "goosefs.underfs.web.stall.timeout",
                                                      limits->stall_timeout_ns);
    limits->connections = (uint32_t)gfsi_ufs_prop_number(props, "goosefs.underfs.web.connections",
                                                         limits->connections);
}

static uint32_t web_parallel(const void *mount)
{
    const struct gfsi_ufs_web *web = mount;

    return web->limits.connections;
}

static struct gfsi_ufs_abilities *web_abilities(void *mount)
{
    struct gfsi_ufs_web *web = mount;

    return &web->abilities;
}

static void web_cancel(void *mount)
{
    struct gfsi_ufs_web *web = mount;

    gfsi_http_client_cancel(web->client);
}

static void web_close(void *mount)
{
    struct gfsi_ufs_web *web = mount;

    gfsi_http_client_free(web->client);
    free(web);
}

static int setup(struct gfsi_ufs_web *web, const char *uri, const struct gfs_props *props,
                 struct gfs_err *err)
{
    int rc = gfsi_http_base_parse(uri, &web->base, err);

    rc = rc < 0 ? rc : take_user(web, props, err);
    if (rc < 0) {
        return rc;
    }
    take_properties(web, props);

    const struct gfsi_http_options options = {
        .base = &web->base,
        .limits = &web->limits,
        .ca_file = gfsi_ufs_prop_text(props, "goosefs.underfs.web.ca.file"),
        .redirect_hosts = gfsi_ufs_prop_text(props, "goosefs.underfs.web.redirect.hosts"),
        .tries = web->limits.tries,
        .ignore_etags = !web->etags,
    };

    return gfsi_http_client_new(&options, &web->client, err);
}

static int web_open(const char *uri, const struct gfs_props *props,
                    const struct gfs_ufs_limits *limits, void **mount, const char **display,
                    struct gfs_err *err)
{
    struct gfsi_ufs_web *web = calloc(1, sizeof(*web));

    gfsi_ufs_xml_init();
    if (web == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    web->limits = *limits;

    int rc = setup(web, uri, props, err);

    if (rc < 0) {
        web_close(web);
        return rc;
    }
    web->abilities.kind = GFSI_UFS_WEB;
    web->abilities.origin = web->base.url;
    *mount = web;
    *display = web->base.url;
    return 0;
}

const struct gfsi_ufs_driver gfsi_ufs_web = {
    .has_root = true,
    .open = web_open,
    .stat = gfsi_ufs_web_stat,
    .list = gfsi_ufs_web_list,
    .read = web_read,
    .parallel = web_parallel,
    .abilities = web_abilities,
    .cancel = web_cancel,
    .close = web_close,
};
