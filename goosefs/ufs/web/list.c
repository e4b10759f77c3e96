/* Directories of the web UFS: one GET of the index, HTML or JSON, then HEADs, some at a time, for the files
 * whose row did not tell the exact size, or is doubted. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "web/json.h"
#include "web/web.h"

/* Servers that know both send JSON, which has exact sizes; most know one kind of page. */
static const char *const accept_all[] = {"Accept: application/json, text/html;q=0.9, */*;q=0.8",
                                         NULL};
static const char *const accept_html[] = {"Accept: text/html", NULL};

struct fetch {
    struct gfsi_ufs_web *web;
    const char *url;
    struct gfs_ufs_listing *out;
    struct gfsi_ufs_web_index *index; /* NULL: it is JSON */
    struct gfsi_ufs_web_json json;
    bool is_json;
    uint64_t bytes;
};

static int index_error(const struct fetch *f, int rc, struct gfs_err *err)
{
    switch (rc) {
    case GFS_ERANGE:
        return gfs_err_set(err, rc, "%s has more than %" PRIu32 " entries", f->url,
                           f->web->limits.entries);
    case GFS_ENOTDIR: return gfs_err_set(err, rc, "%s is not a directory index", f->url);
    case GFS_EPROTO:
        return gfs_err_set(err, rc, "%s: elements of the index page are nested more than %d deep",
                           f->url, GFSI_UFS_WEB_DEPTH_MAX);
    default:
        return gfs_err_set(err, rc, "%s: cannot parse the index page: %s", f->url,
                           gfs_err_string(rc));
    }
}

static int index_headers(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct fetch *f = arg;

    f->is_json = strcasestr(answer->content_type, "json") != NULL;
    if (f->is_json) {
        return 0;
    }
    if (strcasestr(answer->content_type, "html") == NULL) {
        return gfs_err_set(err, GFS_ENOTDIR, "%s is not a directory index: its type is '%s'",
                           f->url,
                           answer->content_type[0] != '\0' ? answer->content_type : "unknown");
    }

    struct gfsi_ufs_web_index_options options = {
        .titles = f->web->titles,
        .parent_names = f->web->parent_names,
        .max_entries = f->web->limits.entries,
    };
    int rc = gfsi_ufs_web_index_new(answer->url, &options, f->out, &f->index);

    return rc < 0 ? index_error(f, rc, err) : 0;
}

static int index_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    struct fetch *f = arg;

    f->bytes += len;
    if (f->bytes > f->web->limits.index_bytes) {
        return gfs_err_set(err, GFS_ERANGE, "%s: the index page is larger than %" PRIu64 " bytes",
                           f->url, f->web->limits.index_bytes);
    }

    int rc = f->is_json ? gfsi_ufs_web_json_feed(&f->json, data, len)
                        : gfsi_ufs_web_index_feed(f->index, data, len);

    return rc < 0 ? index_error(f, rc, err) : 0;
}

/* Nothing of a page that broke or was no index is kept. */
static void index_again(void *arg)
{
    struct fetch *f = arg;

    f->index = gfsi_ufs_web_index_free(f->index);
    gfsi_ufs_web_json_fini(&f->json);
    gfsi_ufs_web_json_init(&f->json, f->out, f->web->limits.entries);
    f->bytes = 0;
    if (f->out != NULL) {
        gfsi_ufs_listing_clear(f->out);
    }
}

static int fetch_page(struct fetch *f, const char *const *headers, struct gfs_err *err)
{
    const struct gfsi_http_request request = {
        .url = f->url,
        .headers = headers,
        .timeout_ns = f->web->limits.metadata_timeout_ns,
        .on_restart = index_again,
        .on_headers = index_headers,
        .on_body = index_body,
        .arg = f,
    };
    int rc = gfsi_http_perform(f->web->client, &request, NULL, err);

    if (rc < 0) {
        return rc;
    }
    rc = f->is_json ? gfsi_ufs_web_json_finish(&f->json) : gfsi_ufs_web_index_finish(f->index);
    return rc < 0 ? index_error(f, rc, err) : 0;
}

int gfsi_ufs_web_fetch_index(struct gfsi_ufs_web *web, const char *path,
                             struct gfs_ufs_listing *out, struct gfs_err *err)
{
    char *url gfs_auto_free = NULL;
    int rc = gfsi_ufs_web_url(web, path, true, &url, err);

    if (rc < 0) {
        return rc;
    }

    struct fetch f = {.web = web, .url = url, .out = out};

    gfsi_ufs_web_json_init(&f.json, out, web->limits.entries);
    rc = fetch_page(&f, accept_all, err);
    if (rc == GFS_ENOTDIR && f.is_json) { /* a program's answer: people may get an index */
        rc = fetch_page(&f, accept_html, err);
    }
    gfsi_ufs_web_index_free(f.index);
    gfsi_ufs_web_json_fini(&f.json);
    return rc;
}

/* ---- HEADs ---------------------------------------------------------------------------------- */

struct heads {
    struct gfsi_ufs_web *web;
    const char *path;
    struct gfs_ufs_listing *listing;
    size_t *wanted; /* entries */
};

/* An error of one file leaves it as its row showed it, or drops it when it is gone; one of the server ends
 * the listing. */
static int head_entry(void *arg, size_t i, struct gfs_err *err)
{
    const struct heads *h = arg;
    struct gfs_ufs_entry *entry = &h->listing->entries[h->wanted[i]];
    struct gfs_ufs_stat st;
    char path[GFS_UFS_PATH_MAX];

    if (!gfsi_ufs_join(path, h->path, entry->name)) {
        return 0;
    }

    int rc = gfsi_ufs_web_stat(h->web, path, &st, err);

    switch (rc) {
    case 0: entry->stat = st; return 0;
    case GFS_ENOENT: entry->stat.type = (enum gfs_ufs_type)0; return 0;
    case GFS_EPERM:
    case GFS_EUNAUTH:
    case GFS_EUNSUPPORTED:
    case GFS_EPROTO: return 0;
    default: return rc;
    }
}

static bool needs_head(const struct gfs_ufs_listing *listing, const struct gfs_ufs_entry *entry)
{
    return entry->stat.type == GFS_UFS_FILE &&
           (!entry->stat.size_known ||
            (listing->pages.doubt != NULL &&
             listing->pages.doubt(listing->pages.arg, entry->name, &entry->stat)));
}

int gfsi_ufs_web_list(void *mount, const char *path, struct gfs_ufs_listing *out,
                      struct gfs_err *err)
{
    struct heads h = {.web = mount, .path = path, .listing = out};
    size_t n_wanted = 0;
    int rc = gfsi_ufs_web_fetch_index(h.web, path, out, err);

    if (rc < 0) {
        return rc;
    }
    gfsi_ufs_listing_finish(out); /* duplicates must not cost a HEAD each */

    size_t *wanted gfs_auto_free = calloc(out->count + 1, sizeof(*wanted));

    if (wanted == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    h.wanted = wanted;
    for (size_t i = 0; i < out->count; i++) {
        if (out->entries[i].stat.type == GFS_UFS_FILE) {
            gfsi_ufs_web_version_row(&out->entries[i].stat);
        }
        if (needs_head(out, &out->entries[i])) {
            wanted[n_wanted++] = i;
        }
    }
    return gfs_in_parallel(n_wanted, h.web->limits.parallel_heads, head_entry, &h, err);
}
