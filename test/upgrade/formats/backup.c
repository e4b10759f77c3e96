#include "backup.h"

#include "namespace/backup_priv.h"

int gfs_test_backup(struct gfsi_master_ns *ns, int fd)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_backup_content content;
    const atomic_bool stop = false;
    int rc = gfsi_master_view_open(ns, &view, NULL);

    rc = rc != 0 ? rc : gfsi_backup_make(view, "cluster", 9000, fd, &stop, &content, NULL);
    return rc != 0 ? rc : GFSI_BACKUP_VERSION;
}
