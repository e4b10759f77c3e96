/* The web UFS: one object per mount, used by web.c (open, stat, read) and web_list.c. */
#ifndef GFSI_WEB_H
#define GFSI_WEB_H

#include "driver.h"
#include "http/client.h"
#include "web/index.h"
#include "web/link.h"

struct gfsi_ufs_web {
    struct gfsi_http_base base;
    struct gfs_ufs_limits limits;
    bool etags;
    struct gfsi_ufs_abilities abilities;
    const char *titles;
    const char *parent_names;
    struct gfsi_http_client *client;
};

/* base + encoded path (+ '/' for a directory). Free *out. */
int gfsi_ufs_web_url(const struct gfsi_ufs_web *web, const char *path, bool directory, char **out,
                     struct gfs_err *err);

int gfsi_ufs_web_stat(void *mount, const char *path, struct gfs_ufs_stat *out, struct gfs_err *err);
int gfsi_ufs_web_list(void *mount, const char *path, struct gfs_ufs_listing *out,
                      struct gfs_err *err);

/* Gets the page at `path` and parses it into `out`, or (NULL) only checks that it is an index. */
int gfsi_ufs_web_fetch_index(struct gfsi_ufs_web *web, const char *path,
                             struct gfs_ufs_listing *out, struct gfs_err *err);

/* Version texts. Exact ones are an ETag as sent (starts with '"' or 'W'), "m<mtime ms>-<size>" or
 * "s<size>"; a row's is "~<mtime ms>/<granularity ms>-<size>". */
void gfsi_ufs_web_version_exact(bool etags, const struct gfsi_http_answer *answer, uint64_t size,
                                char version[GFS_UFS_VERSION_MAX + 1]);
void gfsi_ufs_web_version_row(struct gfs_ufs_stat *stat);

/* Does an answer for an object of `size` bytes carry the version expected? */
bool gfsi_ufs_web_version_matches(const char *expected, const struct gfsi_http_answer *answer,
                                  uint64_t size);

#endif
