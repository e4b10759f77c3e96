#include <gfs/base/parallel.h>

#include <pthread.h>

#include <gfs/base/log.h>

#define STACK_SIZE  ((size_t)512 * 1024)
#define THREADS_MAX 64 /* of one call */

struct crew {
    int (*each)(void *arg, size_t i, struct gfs_err *err);
    void *arg;
    size_t count;
    uint32_t request; /* that the threads work for */
    pthread_mutex_t mutex;
    size_t next;
    int rc;
    struct gfs_err *err;
};

static void *work(void *arg)
{
    struct crew *crew = arg;
    const uint32_t before = gfs_log_set_request(crew->request);

    pthread_mutex_lock(&crew->mutex);
    while (crew->rc == 0 && crew->next < crew->count) {
        const size_t i = crew->next++;
        struct gfs_err err = GFS_ERR_INIT;

        pthread_mutex_unlock(&crew->mutex);

        const int rc = crew->each(crew->arg, i, &err);

        pthread_mutex_lock(&crew->mutex);
        if (rc < 0 && crew->rc == 0) {
            crew->rc = gfs_err_set(crew->err, rc, "%s", gfs_err_text(&err, rc));
        }
    }
    pthread_mutex_unlock(&crew->mutex);
    gfs_log_set_request(before);
    return NULL;
}

/* The calling thread works too, so that a thread that cannot be made costs time only. */
int gfs_in_parallel(size_t count, size_t threads,
                    int (*each)(void *arg, size_t i, struct gfs_err *err), void *arg,
                    struct gfs_err *err)
{
    struct crew crew = {
        .each = each, .arg = arg, .count = count, .request = gfs_log_request(), .err = err};
    pthread_t others[THREADS_MAX];
    pthread_attr_t attr;
    size_t n = 0;

    pthread_mutex_init(&crew.mutex, NULL);
    pthread_attr_init(&attr);
    pthread_attr_setstacksize(&attr, STACK_SIZE);
    while (n + 1 < threads && n + 1 < count && n < THREADS_MAX &&
           pthread_create(&others[n], &attr, work, &crew) == 0) {
        n++;
    }
    pthread_attr_destroy(&attr);
    work(&crew);
    for (size_t i = 0; i < n; i++) {
        pthread_join(others[i], NULL);
    }
    pthread_mutex_destroy(&crew.mutex);
    return crew.rc;
}
