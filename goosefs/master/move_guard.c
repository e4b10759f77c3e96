#include "move_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

enum move { NONE, COPYING, COPIED };

/* The lock first: a copier writes before it unlocks. */
static enum move look(int dir)
{
    int fd gfs_auto_fd = dir >= 0 ? openat(dir, "MOVE", O_RDONLY | O_CLOEXEC) : -1;
    struct stat st;

    if (fd < 0) {
        return NONE;
    }
    if (flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return COPYING;
    }

    return fstat(fd, &st) != 0 || st.st_size > 0 ? COPIED : NONE;
}

static int signal_within_a_second(const sigset_t *signals)
{
    const struct timespec second = {.tv_sec = 1};
    int number = sigtimedwait(signals, NULL, &second);

    return number > 0 ? number : 0;
}

bool gfsi_master_move_guard_enter(const char *journal_dir, const sigset_t *signals, int *out_fd)
{
    int dir gfs_auto_fd = open(journal_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum move told = NONE;

    do {
        bool taken = dir >= 0 && flock(dir, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
        enum move move = taken ? COPYING : look(dir);

        if (move == NONE) {
            *out_fd = GFS_TAKE_FD(dir);
            return true;
        }

        flock(dir, LOCK_UN);
        if (move != told) {
            gfs_warn("master",
                     move == COPYING ? "not starting while the journal is being copied"
                                     : "not starting: the journal has moved to another node. If "
                                       "this pod stays, cordon its node to repeat the move",
                     "dir=%s", GFS_Q(journal_dir));
            told = move;
        }
    } while (signal_within_a_second(signals) == 0);

    return false;
}

int gfsi_master_move_guard_wait(int fd, const sigset_t *signals)
{
    int number = 0;

    while (number == 0 && look(fd) == NONE) {
        number = signal_within_a_second(signals);
    }

    return number;
}
