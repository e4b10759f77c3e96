/* What administrators have said of files and directories: pins, and times to live. Each is a setting in the journal whose key has
 * the inode's id, so it follows renames. docs/decisions/026-pins-and-ttl.md
 *
 *   policy.c        the settings, and GetPolicies
 *   load_pinned.c   Pin, and the load that carries pins out
 *   ttl.c           SetTtl, and the thread that waits for the ends
 *   ttl_end.c       frees or removes what has ended */
#ifndef GFSI_POLICY_PRIV_H
#define GFSI_POLICY_PRIV_H

#include "service/request_priv.h"

#define GFSI_PINS_MAX 64 /* the targets of one load */
#define GFSI_TTLS_MAX 4096

enum gfsi_policy_kind { GFSI_POLICY_PIN, GFSI_POLICY_TTL };

struct gfsi_policy {
    enum gfsi_policy_kind kind;
    uint64_t inode_id;
    int64_t number; /* copies of a pin; when a time to live ends, wall clock. 0: there is none */
    bool deletes;
    char error[200];
};

/* ---- policy.c ------------------------------------------------------------------------------- */

/* Fills the one of this kind and inode. Its number is 0 if there is none. */
int gfsi_policy_get(struct gfsi_master_view *view, struct gfsi_policy *policy);
/* The next one of its kind; begin with inode 0. 1, 0 at the end, or an error. */
int gfsi_policy_next(struct gfsi_master_view *view, struct gfsi_policy *policy);
/* Where its inode is now. NOENT: it is gone. */
int gfsi_policy_path(struct gfsi_master_view *view, const struct gfsi_policy *policy,
                     char out[GFSI_PATH_MAX]);
/* Records it; one without a number is removed. Blocks; no view may be open. */
int gfsi_policy_put(struct gfs_master *m, const struct gfsi_policy *policy, struct gfs_err *err);

/* PERM if something at, above or below the path is pinned. */
int gfsi_policy_check_unpinned(struct gfsi_master_view *view, const char *path,
                               struct gfs_err *err);

int gfsi_master_run_get_policies(struct gfsi_master_request *r, struct gfs_err *err);

/* ---- ttl.c ---------------------------------------------------------------------------------- */

int gfsi_master_ttls_new(struct gfs_master *m, struct gfsi_master_ttls **out);
/* When the server runs: the thread calls the master's own services. */
int gfsi_master_ttls_start(struct gfsi_master_ttls *ttls, struct gfs_err *err);
/* When the master and its server have stopped. NULL is fine, here and below. */
void gfsi_master_ttls_join(struct gfsi_master_ttls *ttls);
void gfsi_master_ttls_free(struct gfsi_master_ttls *ttls); /* no call may come any more */

int gfsi_master_run_set_ttl(struct gfsi_master_request *r, struct gfs_err *err);

/* ---- ttl_end.c: these block ----------------------------------------------------------------- */

/* Whether the journal has it as it is here. */
bool gfsi_ttl_holds(struct gfs_master *m, const struct gfsi_policy *ttl);
int gfsi_ttl_free(struct gfs_master *m, const char *path, struct gfs_err *err);
/* Removes a file, or a part of a directory. 1: there is more; 0: it is gone. */
int gfsi_ttl_remove(struct gfs_master *m, const struct gfsi_policy *ttl, struct gfs_err *err);

#endif
