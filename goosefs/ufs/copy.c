/* Copies for origins that can't copy an object themselves: its bytes pass through here. */
#include <string.h>

#include "driver.h"

#define CHUNK ((size_t)4 << 20) /* bytes that are read at once */

/* Drivers ask a source for few bytes at a time, which would be a request each. */
static int read_chunk(struct gfsi_ufs_reader *r, uint64_t offset, struct gfs_err *err)
{
    char version[GFS_UFS_VERSION_MAX + 1];
    uint64_t left = r->size - offset;
    const struct gfs_ufs_range range = {
        .path = r->path,
        .version = r->version,
        .object_size = r->size,
        .offset = offset,
        .length = left < CHUNK ? left : CHUNK,
    };

    gfs_buf_clear(&r->chunk);

    char *to = gfs_buf_reserve(&r->chunk, (size_t)range.length);
    int rc = to != NULL ? r->driver->read(r->mount, &range, to, version, err)
                        : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc == 0) {
        r->chunk_at = offset;
        gfs_buf_commit(&r->chunk, (size_t)range.length);
    }
    return rc;
}

static int read_source(void *arg, uint64_t offset, void *buffer, size_t len, struct gfs_err *err)
{
    struct gfsi_ufs_reader *r = arg;
    char *to = buffer;
    int rc = 0;

    offset += r->first;
    while (rc == 0 && len > 0) {
        if (offset < r->chunk_at || offset >= r->chunk_at + r->chunk.len) {
            rc = read_chunk(r, offset, err);
            continue;
        }

        size_t skip = (size_t)(offset - r->chunk_at);
        size_t n = r->chunk.len - skip < len ? r->chunk.len - skip : len;

        memcpy(to, r->chunk.data + skip, n);
        to += n;
        offset += n;
        len -= n;
    }
    return rc;
}

struct gfs_ufs_source gfsi_ufs_reader_source(struct gfsi_ufs_reader *reader, uint64_t length)
{
    gfs_buf_init(&reader->chunk, CHUNK);
    return (struct gfs_ufs_source){.length = length, .read = read_source, .arg = reader};
}

static int copy_link(struct gfs_ufs *ufs, const char *from, const struct gfs_ufs_target *to,
                     char *version_out, struct gfs_err *err)
{
    char text[GFS_UFS_PATH_MAX];
    int rc = gfs_ufs_link(ufs, from, text, err);

    return rc < 0 ? rc : gfs_ufs_put_link(ufs, to, text, version_out, err);
}

static int copy_bytes(struct gfs_ufs *ufs, const char *from, const struct gfs_ufs_stat *stat,
                      const struct gfs_ufs_target *to, char *version_out, struct gfs_err *err)
{
    struct gfsi_ufs_reader reader = {
        .driver = ufs->driver,
        .mount = ufs->mount,
        .path = from,
        .version = stat->version,
        .size = stat->size,
    };
    const struct gfs_ufs_source source = gfsi_ufs_reader_source(&reader, stat->size);
    const int rc = gfs_ufs_put(ufs, to, &source, version_out, err);

    gfs_buf_fini(&reader.chunk);
    return rc;
}

/* Keeps all attributes by a hard link; else mode and owner, as far as the volume takes them. */
static int copy_as_is(struct gfs_ufs *ufs, const char *from, const struct gfs_ufs_stat *stat,
                      struct gfs_ufs_target to, char *version_out, struct gfs_err *err)
{
    struct gfs_ufs_access access = {.mode = stat->mode};
    int rc = ufs->driver->writes->hard_link(ufs->mount, from, &to, version_out, err);

    if (rc != GFS_EUNSUPPORTED) {
        return rc;
    }
    if (stat->link) { /* it would become a regular file */
        return gfs_err_set(err, rc, "%s: the link '%.256s' leads out of the mount", ufs->display,
                           from);
    }
    to.access = &access;
    rc = copy_bytes(ufs, from, stat, &to, version_out, err);
    if (rc == 0 && gfs_ufs_directory_access(ufs, from, &access, NULL) == 0) {
        to.replaces = NULL;
        (void)gfs_ufs_set_access(ufs, &to, NULL, NULL);
    }
    return rc;
}

int gfsi_ufs_copy_through(struct gfs_ufs *ufs, const char *from, const char *version,
                          const struct gfs_ufs_target *to, bool as_is, char *version_out,
                          struct gfs_err *err)
{
    struct gfs_ufs_stat stat;
    int rc = gfs_ufs_stat_path(ufs, from, &stat, err);

    if (rc == 0 && stat.type != GFS_UFS_FILE) {
        rc = gfs_err_set(err, GFS_EISDIR, "%s: '%.256s' is a directory", ufs->display, from);
    }
    rc = rc < 0 ? rc : gfsi_ufs_check_replaces(from, version, stat.version, err);
    if (rc < 0) {
        return rc;
    }

    const bool links = as_is && ufs->driver->writes->hard_link != NULL;

    if (stat.link && !(links && stat.leads_out)) {
        return copy_link(ufs, from, to, version_out, err);
    }
    return links ? copy_as_is(ufs, from, &stat, *to, version_out, err)
                 : copy_bytes(ufs, from, &stat, to, version_out, err);
}
