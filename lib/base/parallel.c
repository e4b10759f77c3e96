#include <gfs/base/parallel.h>

#include <pthread.h>
#include <stdbool.h>

#include <gfs/base/log.h>

#define STACK_SIZE        ((size_t)512 * 1024)
#define NESTED_STACK_SIZE ((size_t)8 << 20)
#define THREADS_MAX       64 /* of one call */

struct crew {
    int (*each)(void *arg, size_t i, struct gfs_err *err);
    void *arg;
    size_t count;
    uint32_t request; /* that the threads work for */
    unsigned *spare;  /* threads that may still be started; atomic */
    size_t stack_size;
    pthread_mutex_t mutex;
    pthread_t others[THREADS_MAX];
    size_t n_others;
    size_t next;
    int rc;
    struct gfs_err *err;
};

static void work(struct crew *crew);

static void *help(void *arg)
{
    struct crew *crew = arg;

    gfs_log_set_request(crew->request);
    work(crew);
    __atomic_add_fetch(crew->spare, 1, __ATOMIC_RELAXED);
    return NULL;
}

static bool take_spare(struct crew *crew)
{
    unsigned spare = __atomic_load_n(crew->spare, __ATOMIC_RELAXED);

    while (spare > 0 && !__atomic_compare_exchange_n(crew->spare, &spare, spare - 1, false,
                                                     __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
    }
    return spare > 0;
}

/* Under the mutex. A thread that cannot be made costs time only. */
static void add_thread(struct crew *crew)
{
    pthread_attr_t attr;

    if (crew->next == crew->count || crew->n_others == THREADS_MAX || !take_spare(crew)) {
        return;
    }
    pthread_attr_init(&attr);
    pthread_attr_setstacksize(&attr, crew->stack_size);
    if (pthread_create(&crew->others[crew->n_others], &attr, help, crew) == 0) {
        crew->n_others++;
    } else {
        __atomic_add_fetch(crew->spare, 1, __ATOMIC_RELAXED);
    }
    pthread_attr_destroy(&attr);
}

static void work(struct crew *crew)
{
    pthread_mutex_lock(&crew->mutex);
    while (crew->rc == 0 && crew->next < crew->count) {
        const size_t i = crew->next++;
        struct gfs_err err = GFS_ERR_INIT;

        add_thread(crew);
        pthread_mutex_unlock(&crew->mutex);

        const int rc = crew->each(crew->arg, i, &err);

        pthread_mutex_lock(&crew->mutex);
        if (rc < 0 && crew->rc == 0) {
            crew->rc = gfs_err_set(crew->err, rc, "%s", gfs_err_text(&err, rc));
        }
    }
    pthread_mutex_unlock(&crew->mutex);
}

/* No thread is added once the caller has found no more work. */
static int run(struct crew *crew)
{
    crew->request = gfs_log_request();
    pthread_mutex_init(&crew->mutex, NULL);
    work(crew);
    for (size_t i = 0; i < crew->n_others; i++) {
        pthread_join(crew->others[i], NULL);
    }
    pthread_mutex_destroy(&crew->mutex);
    return crew->rc;
}

int gfs_in_parallel(size_t count, size_t threads,
                    int (*each)(void *arg, size_t i, struct gfs_err *err), void *arg,
                    struct gfs_err *err)
{
    unsigned spare = threads > 0 ? (unsigned)(threads - 1) : 0;
    struct crew crew = {.each = each,
                        .arg = arg,
                        .count = count,
                        .spare = &spare,
                        .stack_size = STACK_SIZE,
                        .err = err};

    return run(&crew);
}

int gfs_in_parallel_shared(size_t count, unsigned *spare,
                           int (*each)(void *arg, size_t i, struct gfs_err *err), void *arg,
                           struct gfs_err *err)
{
    struct crew crew = {.each = each,
                        .arg = arg,
                        .count = count,
                        .spare = spare,
                        .stack_size = NESTED_STACK_SIZE,
                        .err = err};

    return run(&crew);
}
