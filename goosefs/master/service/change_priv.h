/* What the services that change the namespace have in common. Their requests run up to three times: until all
 * that they need is loaded, then to propose an entry, and after that was applied, to answer. */
#ifndef GFSI_CHANGE_PRIV_H
#define GFSI_CHANGE_PRIV_H

#include <string.h>

#include "service/request_priv.h"

/* A text of a request, for a view and for an entry. */
static inline struct gfsi_master_str gfsi_master_text(const char *text)
{
    return (struct gfsi_master_str){text, strlen(text)};
}
static inline ProtobufCBinaryData gfsi_master_bytes(const char *text)
{
    return (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
}

/* 0; then r->edited tells whether the operation has been applied, perhaps by an earlier call, and r->result
 * what came of it. Its error, if it had one. */
int gfsi_master_edit_begin(struct gfsi_master_request *r, const ProtobufCBinaryData *operation_id,
                           struct gfs_err *err);

/* ROFS where the mount of an inode is read only, or none is above it. */
int gfsi_master_edit_check(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                           struct gfs_err *err);

/* All that clients are told of an inode, its ticket included. */
int gfsi_master_info_entry(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                           Goosefs__V1__FileInfo *out, struct gfs_err *err);

/* permit.c: STALE unless `judged_by` is the inode's number of rights, or 0. */
int gfsi_master_permit(const struct gfsi_master_inode *inode, uint64_t judged_by,
                       struct gfs_err *err);
#define GFSI_REACHABLE 010
/* What modes let everybody do with it, as `rwx`, and GFSI_REACHABLE; 0 if a directory above keeps them out. */
uint32_t gfsi_master_permits_all(struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *inode);
/* As gfsi_master_permits_all, but with the stored mode of each mount's root. */
uint32_t gfsi_master_permits_admitted(struct gfsi_master_view *view,
                                      const struct gfsi_master_inode *inode);
/* As gfsi_master_permit, for a change that only the inode's owner or root may make. */
int gfsi_master_permit_owner(const struct gfsi_master_inode *inode, uint64_t judged_by,
                             struct gfs_err *err);

#define GFSI_NO_ID                                                                                 \
    UINT32_MAX /* (uid_t)-1 is nobody's: kernels refuse all calls for a file that has it */
/* INVAL for such an owner or group. */
int gfsi_master_permit_ids(uint32_t uid, uint32_t gid, struct gfs_err *err);
/* A date that was set is the user's: as on a local disk, one that is too far away becomes the last one possible. */
int64_t gfsi_master_permit_date(int64_t ms);

/* Whether a client may give these names. Only a file that is removed while it is open gets a reserved one. */
int gfsi_master_permit_rename(struct gfsi_master_request *r, const Goosefs__V1__RenameRequest *q,
                              struct gfs_err *err);

/* NAMETOOLONG where the origin can't have a new name because of its path: it would never get what is written there. */
int gfsi_master_permit_path(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                            const char *name, struct gfs_err *err);
/* The same for a rename from one directory to another, and for all below what is renamed, as far as that is quickly seen.
 * PERM if a user other than root would weaken the write type of another user's files. */
int gfsi_master_permit_move(struct gfsi_master_request *r, const struct gfsi_master_inode *from,
                            const struct gfsi_master_inode *to, const Goosefs__V1__RenameRequest *q,
                            struct gfs_err *err);

/* ---- removed.c: files without a name that are still open ------------------------------------- */

/* Before a directory goes: when only such files are left in it, one of them moves elsewhere, and the request runs again. 0:
 * there is none, or no directory of this name, or more in it. */
int gfsi_master_removed_make_way(struct gfsi_master_request *r, uint64_t parent, const char *name,
                                 struct gfs_err *err);
/* At the beginning of such a request, which may run again. The error of what it did before, if that matters. */
int gfsi_master_removed_again(struct gfsi_master_request *r);

/* Where a name of a request really is. */
struct gfsi_master_whereabouts {
    uint64_t parent;
    const char *name;
    bool unnamed; /* gfsi_master_is_unnamed */
};

/* Clients call such a file by the hidden name of its id, in the directory where they saw it last. Other names stay as they are. */
struct gfsi_master_whereabouts gfsi_master_removed_find(struct gfsi_master_request *r,
                                                        uint64_t parent, const char *name);

/* ---- write_service.c ------------------------------------------------------------------------ */

struct gfsi_master_writer; /* writers/writers_priv.h */

/* UNAVAIL while a restarted master would give a file too few copies, only because it has not heard of all workers. */
int gfsi_master_write_await_workers(struct gfsi_master_request *r, uint32_t mount_id,
                                    struct gfs_err *err);
/* A number for a writer of this client, and workers for it. `proof`: as it came. UNAVAIL: there are none. */
int gfsi_master_write_place(struct gfsi_master_request *r, const struct gfsi_master_inode *at,
                            uint32_t client, uint64_t proof, struct gfsi_master_holders *out,
                            struct gfs_err *err);

/* Whether a writer may say that its file has this length. FBIG: it is more than the quota has room for, and than
 * the writer was ever told. */
int gfsi_master_write_check_length(struct gfsi_master_request *r,
                                   const struct gfsi_master_inode *inode, uint64_t length,
                                   struct gfs_err *err);

/* Whether a file's writer is of this client. `proof`: as it came. */
bool gfsi_master_write_is_of(const struct gfsi_master_holders *at, uint32_t client, uint64_t proof);
/* Whether the caller goes on with what one of GooseFS's own clients writes: workers do, and this master itself. */
bool gfsi_master_write_is_sdk(const struct gfsi_master_request *r,
                              const struct gfsi_master_holders *at);
/* ABORTED, which callers repeat, while the file's writer may only be lingering after close(2). Ends the lingering. */
int gfsi_master_write_await_lingering(struct gfsi_master_request *r,
                                      const struct gfsi_master_inode *inode, struct gfs_err *err);
/* PERM where a worker asks to write anything else. */
int gfsi_master_write_check_caller(const struct gfsi_master_request *r,
                                   const struct gfsi_master_holders *at, struct gfs_err *err);

/* What the present writer of a file needs to know. `renew`: it may be another process than the one that got
 * the grant before, which can't write any more then. */
int gfsi_master_write_grant(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                            bool renew, Goosefs__V1__WriteGrant *out, struct gfs_err *err);

int gfsi_master_run_open_write(struct gfsi_master_request *r, struct gfs_err *err);

/* For progress_service.c. The term in which this master leads, or has led. */
uint64_t gfsi_master_write_term(const struct gfsi_master_request *r);
/* The file by its id; an error if it can't be written. */
int gfsi_master_write_find(struct gfsi_master_request *r, uint64_t id,
                           struct gfsi_master_inode *out, struct gfs_err *err);
/* The writer of a file that is open. One that this leader has not heard of counts as heard now. */
int gfsi_master_write_get(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          struct gfsi_master_writer *out);
/* Heard of now. `renew`: perhaps in a new process, whose tickets end those of the former one. */
int gfsi_master_write_hear(struct gfsi_master_request *r, struct gfsi_master_writer *writer,
                           bool renew);
/* Its grant, with a ticket. */
int gfsi_master_write_fill(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                           const struct gfsi_master_writer *writer, Goosefs__V1__WriteGrant *out,
                           struct gfs_err *err);
int gfsi_master_write_propose(struct gfsi_master_request *r, Goosefs__V1__WriteEntry *write,
                              const ProtobufCBinaryData *operation_id, struct gfs_err *err);

/* progress_service.c */
int gfsi_master_run_write_progress(struct gfsi_master_request *r, struct gfs_err *err);

/* block_service.c: for GooseFS's own clients */
void gfsi_master_on_find_block(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                               void *user);
/* What is kept with a file for them (gfs/sdk/model.h); empty: nothing. */
ProtobufCBinaryData gfsi_master_sdk_note(struct gfsi_master_view *view,
                                         const struct gfsi_master_inode *inode);

/* lock_service.c */
int gfsi_master_run_lock(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_keep_locks(struct gfsi_master_request *r, struct gfs_err *err);

/* change_service.c */
int gfsi_master_run_create(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_remove(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_rename(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_link(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_set_attributes(struct gfsi_master_request *r, struct gfs_err *err);

/* xattr_service.c */
int gfsi_master_run_set_xattr(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_get_xattr(struct gfsi_master_request *r, struct gfs_err *err);

/* freeze_service.c. The first two take a mount's id or GFSI_FREEZE_ALL. They block, and no view may be open. */
int gfsi_master_freeze(struct gfs_master *m, uint32_t mount_id, struct gfs_err *err);
int gfsi_master_thaw(struct gfs_master *m, uint32_t mount_id, struct gfs_err *err);
int gfsi_master_run_freeze(struct gfsi_master_request *r, struct gfs_err *err);

/* persist_service.c */
int gfsi_master_run_persist(struct gfsi_master_request *r, struct gfs_err *err);

#endif
