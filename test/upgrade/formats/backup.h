/* The backup's header needs C11 atomics, which C++17 can't include. */
#ifndef GFS_TEST_FORMATS_BACKUP_H
#define GFS_TEST_FORMATS_BACKUP_H

struct gfsi_master_ns;

/* Writes a backup to `fd`. Returns its format's version, or an error. */
int gfs_test_backup(struct gfsi_master_ns *ns, int fd);

#endif
