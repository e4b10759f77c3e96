/* What the conversations with the masters share. */
#ifndef GFSI_MASTERS_PRIV_H
#define GFSI_MASTERS_PRIV_H

#include <gfs/base/clock.h>
#include <gfs/controller/masters.h>

#define ASK_NS   (2 * GFS_NS_PER_S)
#define MOUNT_NS (60 * GFS_NS_PER_S) /* the origin may be slow to answer */

static inline int64_t in(int64_t ns)
{
    return gfs_clock_mono() + ns;
}

/* An answer that is freed at the end of its scope. */
#define auto_answer __attribute__((cleanup(free_answer)))
static inline void free_answer(void *answer)
{
    protobuf_c_message_free_unpacked(*(ProtobufCMessage **)answer, NULL);
}

/* gfs_client_mount() hides what may pass until its deadline, an origin that refuses connections,
 * too. One try at each master has the leader's answer at once. */
int gfsi_masters_ask_each(struct gfs_client *masters, enum gfs_client_method method,
                          const ProtobufCMessage *request, ProtobufCMessage **response, int64_t ns,
                          struct gfs_err *err);

/* Marks the mounts that the masters have lost as absent, and looks for a writable one. */
void gfsi_masters_see_mounts(struct gfs_client *masters, const struct gfs_dataset *dataset,
                             struct gfs_dataset_status *status, struct gfs_observation *seen);

#endif
