/* The quota of the namespace. The state machine counts the bytes (namespace/ns_quota.c). */
#ifndef GFSI_QUOTA_PRIV_H
#define GFSI_QUOTA_PRIV_H

#include "master_priv.h"

/* Records this leader's quota, if the journal has another one. Blocks. */
void gfsi_master_quota_record(struct gfs_master *m);

#endif
