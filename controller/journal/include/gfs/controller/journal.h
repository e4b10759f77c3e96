/* Copies the volume of a single master to another node (docs/decisions/059-moving-a-journal.md).
 *
 *   sender                                         receiver
 *   connects; both show a master's certificate
 *   stops the master (goosefs/master/move_guard.h)
 *   a tar archive, in frames of u32 length ──────▶ extracts it, and syncs
 *                                          ◀────── STORED
 *   marks its journal as moved
 *   COMMITTED                              ──────▶ returns 0
 *
 * So a receiver's success says that its copy is complete and that no master will use the original again. Neither side
 * deletes the original.
 *
 * Thread: both block, and start child processes. The caller ignores SIGPIPE. */
#ifndef GFS_CONTROLLER_JOURNAL_H
#define GFS_CONTROLLER_JOURNAL_H

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_journal_opts {
    const char *directory; /* has, or gets, `journal` and `metastore` */
    const char *tls_dir;   /* has ca.crt, master.crt and master.key */
    const char *address;   /* the receiver's HOST:PORT */
};

int gfs_journal_send(const struct gfs_journal_opts *opts, struct gfs_err *err);

/* GFS_EEXIST if the directory has a journal. Gives up when no sender has come for five minutes. */
int gfs_journal_receive(const struct gfs_journal_opts *opts, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
