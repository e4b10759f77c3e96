#include <gfs/base/thread.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct start {
    char name[16];
    void *(*run)(void *arg);
    void *arg;
};

/* A thread names itself: naming another one needs /proc, which a confined process cannot write. */
static void *begin(void *arg)
{
    const struct start start = *(struct start *)arg;

    free(arg);
    pthread_setname_np(pthread_self(), start.name);
    return start.run(start.arg);
}

int gfs_thread_start(pthread_t *out, const char *name, void *(*run)(void *arg), void *arg)
{
    struct start *start = malloc(sizeof(*start));

    if (start == NULL) {
        return ENOMEM;
    }

    *start = (struct start){.run = run, .arg = arg};
    snprintf(start->name, sizeof(start->name), "%s", name);

    const int rc = pthread_create(out, NULL, begin, start);
    if (rc != 0) {
        free(start);
    }
    return rc;
}
