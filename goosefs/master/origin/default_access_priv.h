/* The mode and owner of listed files whose origin stores none, from the mount's properties. */
#ifndef GFSI_DEFAULT_ACCESS_PRIV_H
#define GFSI_DEFAULT_ACCESS_PRIV_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/err.h>

#include "goosefs_journal.pb-c.h"
#include "namespace/ns_priv.h"

struct gfs_master;
struct gfs_ufs_access;

#define GFSI_NO_MODE UINT32_MAX
#define GFSI_ID_SIZE 11 /* a uid or gid in decimal, with NUL */

struct gfsi_master_default_access {
    uint32_t file_mode; /* GFSI_NO_MODE: the mode of the listing, plus write bits */
    uint32_t directory_mode;
    uint32_t write_bits;      /* each is added where the listing has the matching read bit */
    char owner[GFSI_ID_SIZE]; /* "": the client's goosefs.fuse.uid */
    char group[GFSI_ID_SIZE];
    bool for_owner;    /* only the owner may write to the mount's root */
    bool stores_modes; /* the origin is a directory ... */
    bool lists_owners; /* ... whose owners are shown, because the dataset has an owner */
    uint32_t
        gate; /* of a private mount: all that the mode of its root may allow; else GFSI_NO_MODE */
};

/* The defaults of a mount; none if the mount does not exist. */
void gfsi_master_default_access_of(struct gfsi_master_view *view, uint32_t mount_id,
                                   struct gfsi_master_default_access *out);

/* Sets the mode, owner and group of a listed child, which then borrows from `access`. */
void gfsi_master_default_access_apply(const struct gfsi_master_default_access *access,
                                      Goosefs__V1__InodeEntry *child);

/* The same for a mount's root, which is in no listing. `root` then borrows from `storage`. */
void gfsi_master_default_access_root(struct gfsi_master_view *view, struct gfsi_master_inode *root,
                                     struct gfsi_master_default_access *storage);

/* When the mount's defaults or its commit last changed (wall clock): inodes compared before that are outdated. 0: never. */
int64_t gfsi_master_default_access_since(struct gfsi_master_view *view, uint32_t mount_id);

/* Records that the defaults of a mount change now. Blocks; no view may be open. */
int gfsi_master_default_access_record_change(struct gfs_master *m, uint32_t mount_id,
                                             struct gfs_err *err);

/* gfsi_master_propose for a Mount or Remount entry. INVAL names a malformed mode or id. */
int gfsi_master_propose_mount(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                              int64_t *out_result, struct gfs_err *err);

/* ---- owner.c -------------------------------------------------------------------------------- */

/* Makes the journal's owner of the dataset that of the master's options. Blocks; no view may be open. */
int gfsi_master_owner_record(struct gfs_master *m, struct gfs_err *err);

/* Changes *inode to the mode, owner and group that clients are shown. It then borrows from `storage`. */
void gfsi_master_access_show(const struct gfs_master *m, struct gfsi_master_view *view,
                             struct gfsi_master_inode *inode,
                             struct gfsi_master_default_access *storage);

/* Adds the listed owner of an edited file of a directory origin to its upload: the file may have another name by now. */
void gfsi_master_access_keep_owner(struct gfsi_master_view *view,
                                   const struct gfsi_master_inode *inode,
                                   struct gfs_ufs_access *inout);

#endif
