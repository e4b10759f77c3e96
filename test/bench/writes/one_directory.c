/* Threads that share one directory, as the processes of a real program do:
 *
 *   writes_one_directory create DIR THREADS COUNT   makes files of 30 kB
 *   writes_one_directory rename DIR THREADS COUNT   renames them
 *   writes_one_directory append DIR THREADS COUNT   opens DIR/log, appends a line and closes it
 *
 * It prints the seconds that all of them took. */
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "../load.h"

#define THREADS_MAX 64
#define FILE_SIZE   30000
#define LINE_SIZE   80

struct load {
    void (*step)(const char *dir, long number);
    const char *dir;
    long count;
    atomic_long next;
};

static void put(const char *path, int flags, size_t size)
{
    static const char content[FILE_SIZE] = "content";
    const int fd = open(path, O_WRONLY | O_CLOEXEC | flags, 0644);

    if (fd < 0 || write(fd, content, size) != (ssize_t)size || close(fd) != 0) {
        fail("%s", path);
    }
}

static void create_file(const char *dir, long number)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "%s/file-%ld", dir, number);
    put(path, O_CREAT | O_TRUNC, FILE_SIZE);
}

static void rename_file(const char *dir, long number)
{
    char from[PATH_MAX];
    char to[PATH_MAX];

    snprintf(from, sizeof(from), "%s/file-%ld", dir, number);
    snprintf(to, sizeof(to), "%s/renamed-%ld", dir, number);
    if (rename(from, to) != 0) {
        fail("%s", from);
    }
}

static void append_line(const char *dir, long number)
{
    char path[PATH_MAX];

    (void)number;
    snprintf(path, sizeof(path), "%s/log", dir);
    put(path, O_APPEND, LINE_SIZE);
}

static void *run(void *arg)
{
    struct load *load = arg;

    for (long i = load->next++; i < load->count; i = load->next++) {
        load->step(load->dir, i);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    const char *what = argc == 5 ? argv[1] : "";
    const long n_threads = argc == 5 ? strtol(argv[3], NULL, 10) : 0;
    struct load load = {.step = NULL};
    pthread_t threads[THREADS_MAX];

    if (strcmp(what, "create") == 0) {
        load.step = create_file;
    } else if (strcmp(what, "rename") == 0) {
        load.step = rename_file;
    } else if (strcmp(what, "append") == 0) {
        load.step = append_line;
    }
    if (load.step == NULL || n_threads < 1 || n_threads > THREADS_MAX) {
        fprintf(stderr, "usage: writes_one_directory create|rename|append DIR THREADS COUNT\n");
        return 2;
    }

    load.dir = argv[2];
    load.count = strtol(argv[4], NULL, 10);

    const int64_t begin = now();
    for (long i = 0; i < n_threads; i++) {
        if (pthread_create(&threads[i], NULL, run, &load) != 0) {
            fail("a thread");
        }
    }
    for (long i = 0; i < n_threads; i++) {
        pthread_join(threads[i], NULL);
    }
    printf("%.6f\n", (double)(now() - begin) / NS_PER_S);
    return 0;
}
