/* Threads with names, which top -H, perf and gdb show. */
#ifndef GFS_BASE_THREAD_H
#define GFS_BASE_THREAD_H

#include <pthread.h>

#ifdef __cplusplus
extern "C" {
#endif

/* As pthread_create() with default attributes: 0 or an errno value. The name is copied, and cut after 15 bytes. */
int gfs_thread_start(pthread_t *out, const char *name, void *(*run)(void *arg), void *arg);

#ifdef __cplusplus
}
#endif

#endif
