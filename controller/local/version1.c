/* From "fluid-local 1", which ran the processes itself, to the directories of `goosefs up`:
 *
 *   pods/NS/MASTER/             up/KEY/pods/NS/MASTER/
 *   disks/TIER/NS/NAME/WORKER/  up/KEY/disks/TIER/NS/NAME/WORKER'/
 *   TIER/NS/NAME/WORKER/        TIER/NS/NAME/WORKER'/
 *
 * Workers get other names. Extents are placed by the id in a worker's cache, so any pairing of old
 * and new names keeps every hit. Each step is one rename(2), and nothing is deleted. The pairing
 * follows from the workers' directories in pods/, which are renamed last. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/controller/object.h>

#include "local/local_priv.h"

/* A pid file has "PID START HASH"; START is field 22 of /proc/PID/stat. Returns 0 unless it runs. */
static long running_pid(const char *file)
{
    struct gfs_buf text gfs_auto_buf;
    struct gfs_buf stat gfs_auto_buf;
    char *rest = NULL;

    gfs_buf_init(&text, 256);
    gfs_buf_init(&stat, 4096);
    gfs_file_read(file, &text, NULL);

    long pid = strtol(gfs_buf_str(&text), &rest, 10);

    gfs_file_read(GFSI_PATH("/proc/%ld/stat", pid), &stat, NULL);

    const char *at = strrchr(gfs_buf_str(&stat), ')');

    at = at != NULL && strncmp(at, ") Z", 3) != 0 ? at : NULL;
    for (int field = 2; at != NULL && field < 22; field++) {
        at = strchr(at + 1, ' ');
    }
    return at != NULL && strtoull(at, NULL, 10) == strtoull(rest, NULL, 10) ? pid : 0;
}

int gfsi_local_check_stopped(const char *state, struct gfs_err *err)
{
    struct gfs_buf pids gfs_auto_buf;
    glob_t files = {0};

    gfs_buf_init(&pids, 256);
    glob("pods/*/*/*.pid", 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        long pid = running_pid(files.gl_pathv[i]);

        if (pid != 0) {
            gfs_buf_printf(&pids, " %ld", pid);
        }
    }
    globfree(&files);
    return pids.len == 0 ? 0
                         : gfs_err_set(err, GFS_EBUSY,
                                       "processes of the former version still use %s: stop them "
                                       "with 'kill%s', and run this again",
                                       state, gfs_buf_str(&pids));
}

/* Durable on return. Success if `from` is not there: it has moved already, or never existed. */
static int move(const char *from, const char *to, struct gfs_err *err)
{
    const char *parent = GFSI_PATH("%.*s", (int)(strrchr(to, '/') - to), to);

    if (access(from, F_OK) < 0 && errno == ENOENT) {
        return 0;
    }

    int rc = gfs_mkdirs(parent, 0755, err);
    int fd gfs_auto_fd = rc < 0 ? -1 : open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (rc == 0 && (fd < 0 || rename(from, to) < 0 || fsync(fd) < 0)) {
        rc = gfs_err_set_errno(err, errno, "cannot move %s to %s", from, to);
    }
    return rc;
}

static int move_caches(const char *key, const struct gfs_pod *worker, const char *former_name,
                       struct gfs_err *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < worker->n_dirs; i++) {
        const char *to = worker->dirs[i];
        const char *from = GFSI_PATH("%.*s/%s", (int)(strrchr(to, '/') - to), to, former_name);

        rc = move(from, to, err);
        rc = rc < 0 ? rc
                    : move(GFSI_PATH("disks%s", from), GFSI_PATH("up/%s/disks%s", key, to), err);
    }
    return rc;
}

int gfsi_local_move_dataset(const struct gfs_object *dataset, const char *key,
                            const struct gfs_plan *plan, struct gfs_err *err)
{
    glob_t workers = {0};
    int rc = 0;

    glob(GFSI_PATH("pods/%s/%s-worker-?????", dataset->ns, dataset->name), 0, NULL, &workers);
    for (size_t i = 0; rc == 0 && i < plan->n_pods; i++) {
        const struct gfs_pod *pod = &plan->pods[i];

        if (pod->role == GFS_ROLE_MASTER) {
            rc = move(GFSI_PATH("pods/%s/%s", pod->ns, pod->name),
                      GFSI_PATH("up/%s/pods/%s/%s", key, pod->ns, pod->name), err);
        } else if (pod->role == GFS_ROLE_WORKER && (size_t)pod->index < workers.gl_pathc) {
            rc = move_caches(key, pod, strrchr(workers.gl_pathv[pod->index], '/') + 1, err);
        }
    }
    globfree(&workers);
    return rc;
}

int gfsi_local_move_rest(struct gfs_err *err)
{
    const int rc = move("disks", "version-1/disks", err);

    return rc < 0 ? rc : move("pods", "version-1/pods", err);
}
