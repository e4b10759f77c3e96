/* Mounts that a Dataset had the last time and has no more. The masters have them in their journals, beside
 * those that somebody made with `goosefs fs mount`, which stay. So DIR/mounts names those of the Dataset. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#include "up_priv.h"

#define FILE_MAX (1u << 20)

static bool is_wanted(const struct gfsi_up *up, const char *path)
{
    const struct gfs_dataset *dataset = up->objects.dataset->dataset;
    size_t i = 0;

    while (i < dataset->n_mounts && strcmp(dataset->mounts[i].path, path) != 0) {
        i++;
    }

    return i < dataset->n_mounts;
}

/* The next path of the file's text, which has a NUL behind each; NULL at the end. */
static const char *next_path(const struct gfs_buf *text, size_t *at)
{
    const char *path = text->data + *at;
    size_t left = text->len - *at;
    size_t len = left > 0 ? strnlen(path, left) : 0;

    if (len == left || path[0] != '/') {
        return NULL;
    }

    *at += len + 1;
    return path;
}

/* Those of the Dataset, and others of `former`. */
static int write_paths(const struct gfsi_up *up, const struct gfs_buf *former, struct gfs_err *err)
{
    const struct gfs_dataset *dataset = up->objects.dataset->dataset;
    struct gfs_buf text gfs_auto_buf;
    char file[GFSI_UP_PATH_MAX];
    const char *path = NULL;
    size_t at = 0;

    gfs_buf_init(&text, FILE_MAX);
    for (size_t i = 0; i < dataset->n_mounts; i++) {
        gfs_buf_append(&text, dataset->mounts[i].path, strlen(dataset->mounts[i].path) + 1);
    }
    while ((path = next_path(former, &at)) != NULL) {
        if (!is_wanted(up, path)) {
            gfs_buf_append(&text, path, strlen(path) + 1);
        }
    }

    gfsi_up_path(file, "%s/mounts", up->dir);
    return text.error < 0 ? gfs_err_set(err, text.error, "%s would be too large", file)
                          : gfs_file_write_atomic(file, text.data, text.len, 0600, err);
}

static int read_paths(const struct gfsi_up *up, struct gfs_buf *out, struct gfs_err *err)
{
    char file[GFSI_UP_PATH_MAX];

    gfsi_up_path(file, "%s/mounts", up->dir);

    int rc = gfs_file_read(file, out, err);

    return rc == GFS_ENOENT ? 0 : rc;
}

int gfsi_up_note_mounts(const struct gfsi_up *up, struct gfs_err *err)
{
    struct gfs_buf former gfs_auto_buf;

    gfs_buf_init(&former, FILE_MAX);

    int rc = read_paths(up, &former, err);

    return rc < 0 ? rc : write_paths(up, &former, err);
}

int gfsi_up_unmount_former(const struct gfsi_up *up, struct gfs_client *masters,
                           struct gfs_err *err)
{
    const struct gfs_buf none = {0};
    struct gfs_buf former gfs_auto_buf;
    const char *path = NULL;
    size_t at = 0;

    gfs_buf_init(&former, FILE_MAX);

    int rc = read_paths(up, &former, err);

    while (rc >= 0 && (path = next_path(&former, &at)) != NULL) {
        rc = gfs_masters_unmount_former(masters, up->objects.dataset->dataset, path, err);
        if (rc > 0) {
            const struct gfs_buf rest = {.data = former.data + at, .len = former.len - at};

            gfs_info("up", "unmounted what the data set has no more", "path=%s", GFS_Q(path));
            /* If a later path is refused, the next try must not take the Dataset's mounts inside this one. */
            rc = write_paths(up, &rest, err);
        }
    }

    return rc < 0 ? rc : write_paths(up, &none, err);
}
