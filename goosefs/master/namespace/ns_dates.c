/* Modification times of listed directories. Buckets store none, and programs such as Python's importer notice a new name only
 * by its directory's mtime. */
#include "namespace/dates_priv.h"

#include "namespace/ns_store_priv.h"

bool gfsi_master_view_dates_directories(struct gfsi_master_view *view)
{
    char value[8];

    return gfsi_master_view_setting(view, GFSI_DIRECTORY_DATES, value, sizeof(value)) == 0;
}

int64_t gfsi_master_shown_mtime(const struct gfsi_master_inode *inode)
{
    if (inode->mtime_ms != 0 || (inode->flags & (GFSI_DIRECTORY | GFSI_OWN)) != GFSI_DIRECTORY) {
        return inode->mtime_ms;
    }

    return inode->ctime_ms != 0 ? inode->ctime_ms : inode->synced_ms; /* "/" has no ctime */
}

bool gfsi_master_tx_keeps_date(struct gfsi_master_view *tx, const struct gfsi_master_inode *dir,
                               const Goosefs__V1__InodeEntry *listed)
{
    /* A change of names sets both times. The origin's date may be from before that change. */
    const bool has_later_change =
        dir->mtime_ms == dir->ctime_ms && dir->mtime_ms > listed->mtime_ms;

    return (listed->mtime_ms == 0 || has_later_change) && gfsi_master_view_dates_directories(tx);
}

void gfsi_master_tx_fix_date(struct gfsi_master_view *tx, struct gfsi_master_inode *inode)
{
    if (inode->mtime_ms == 0 && gfsi_master_view_dates_directories(tx)) {
        inode->mtime_ms = gfsi_master_shown_mtime(inode);
    }
}

int gfsi_master_tx_date_directory(struct gfsi_master_view *tx, uint64_t id, bool names_changed,
                                  int64_t time_ms)
{
    struct gfsi_master_inode dir;
    const int rc = gfsi_master_view_inode(tx, id, &dir);

    if (rc != 0 || !gfsi_master_view_dates_directories(tx)) {
        return rc;
    }

    const int64_t before_ms = gfsi_master_shown_mtime(&dir);

    if (names_changed && (dir.flags & GFSI_LOADED) != 0) {
        dir.mtime_ms = time_ms > before_ms || before_ms == INT64_MAX ? time_ms : before_ms + 1;
        dir.mtime_ns = 0;
        dir.ctime_ms = dir.mtime_ms;
    } else if (dir.ctime_ms == 0) {
        dir.ctime_ms = before_ms != 0 ? before_ms : time_ms;
    } else {
        return 0;
    }

    return gfsi_master_tx_put_inode(tx, &dir);
}
