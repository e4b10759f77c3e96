/* Keeps a master off a journal that is being copied to another node, or has been (docs/internals/on-disk.md).
 *
 * A master holds a shared flock on the journal folder. A copier locks the file MOVE in that folder, which asks the master
 * to stop, and then locks the folder. It writes to MOVE when the copy is complete. If the copier dies earlier, its locks
 * go and the master resumes. */
#ifndef GFSI_MASTER_MOVE_GUARD_H
#define GFSI_MASTER_MOVE_GUARD_H

#include <signal.h>
#include <stdbool.h>

/* Waits until the journal may be used. *out_fd is the locked folder, to be kept until the master has stopped, or -1 if
 * there is no folder yet. False: one of `signals`, which are blocked, came first. */
bool gfsi_master_move_guard_enter(const char *journal_dir, const sigset_t *signals, int *out_fd);

/* Waits for one of `signals`, which it returns, or for a copier: 0. */
int gfsi_master_move_guard_wait(int fd, const sigset_t *signals);

#endif
