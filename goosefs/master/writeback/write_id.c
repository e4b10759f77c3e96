/* By which id the origin knows a write. An object that was made by a write of the same series is our own, whoever had
 * ordered it, and however often that was tried since. */
#include "writeback/follow_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/hash.h>

#define NUMBER "%016" PRIx64

struct gfsi_master_write gfsi_master_write_of(const struct gfsi_master_work *work)
{
    return (struct gfsi_master_write){work->expected.series,
                                      gfsi_master_write_number(work->inode_id, work->writer)};
}

void gfsi_master_write_format(const struct gfsi_master_write *write,
                              char out[GFS_UFS_WRITE_ID_MAX + 1])
{
    snprintf(out, GFS_UFS_WRITE_ID_MAX + 1, NUMBER "-" NUMBER, write->series, write->number);
}

void gfsi_master_write_format_attributes(const char *version, char out[GFS_UFS_WRITE_ID_MAX + 1])
{
    snprintf(out, GFS_UFS_WRITE_ID_MAX + 1, "attributes." NUMBER,
             gfs_hash_text(GFS_HASH_INIT, version));
}

bool gfsi_master_write_is_attributes(const char *version, const char *id)
{
    char own[GFS_UFS_WRITE_ID_MAX + 1];

    gfsi_master_write_format_attributes(version, own);
    return strcmp(id, own) == 0;
}

/* What is behind the series: all of an older id. */
static const char *number_in(const char *id)
{
    const char *dash = strchr(id, '-');

    return dash != NULL ? dash + 1 : id;
}

bool gfsi_master_write_is(const struct gfsi_master_write *write, const char *id)
{
    char own[GFS_UFS_WRITE_ID_MAX + 1];

    gfsi_master_write_format(write, own);
    return strcmp(id, own) == 0 || strcmp(id, number_in(own)) == 0;
}

bool gfsi_master_write_is_own(const struct gfsi_master_expected *expected, const char *id)
{
    char own[GFS_UFS_WRITE_ID_MAX + 1];
    const struct gfsi_master_write any = {expected->series, 0};

    gfsi_master_write_format(&any, own);
    if (expected->series != 0 && strncmp(id, own, (size_t)(number_in(own) - own)) == 0) {
        return true;
    }

    if (gfsi_master_write_is_attributes(expected->version, id)) {
        return true;
    }

    for (size_t i = 0; i < expected->n_writes; i++) {
        const struct gfsi_master_write one = {0, expected->writes[i]};

        gfsi_master_write_format(&one, own);
        if (strcmp(number_in(id), number_in(own)) == 0) {
            return true;
        }
    }

    return false;
}
