#include <gfs/mounter/stuck_exit.h>

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define CHECK_NS GFS_NS_PER_S

/* The third field of proc_pid_stat(5), or 0. The name before that field has at most 15 bytes, of any kind. */
static char thread_state(pid_t pid, long thread)
{
    char path[64];
    char line[64] = "";

    snprintf(path, sizeof(path), "/proc/%d/task/%ld/stat", pid, thread);
    int fd gfs_auto_fd = open(path, O_RDONLY | O_CLOEXEC);
    const char *name_end =
        fd >= 0 && read(fd, line, sizeof(line) - 1) > 0 ? strrchr(line, ')') : NULL;

    if (name_end == NULL || name_end[1] != ' ') {
        return 0;
    }
    return name_end[2];
}

static bool proc_is_of_own_namespace(void)
{
    char self[16] = "";

    return readlink("/proc/self", self, sizeof(self) - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

static bool is_stuck(pid_t pid)
{
    char path[64];
    unsigned threads = 0;
    unsigned blocked = 0;

    if (thread_state(pid, pid) != 'Z' || !proc_is_of_own_namespace()) {
        return false;
    }
    snprintf(path, sizeof(path), "/proc/%d/task", pid);
    DIR *tasks = opendir(path);
    if (tasks == NULL) {
        return false;
    }
    for (const struct dirent *task = readdir(tasks); task != NULL; task = readdir(tasks)) {
        const long thread = strtol(task->d_name, NULL, 10);

        if (thread != 0 && thread != pid) {
            threads++;
            blocked += thread_state(pid, thread) == 'D' ? 1 : 0;
        }
    }
    closedir(tasks);
    return threads > 0 && blocked == threads;
}

bool gfs_stuck_exit_check(struct gfs_stuck_exit *watch, pid_t pid, int64_t now)
{
    const bool before = watch->suspected;

    if (now < watch->check_at) {
        return false;
    }
    watch->check_at = now + CHECK_NS;
    watch->suspected = is_stuck(pid);
    return before && watch->suspected;
}
