#include <gfs/controller/journal.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "journal/link.h"

#define FRAME_MAX 65536
#define STOP_S    60 /* for the master to stop */

/* Words of the protocol. A frame of length 0 ends the archive. */
enum { READY = 'R', STORED = 'S', COMMITTED = 'C' };

static int say(SSL *link, char word, struct gfs_err *err)
{
    return gfsi_journal_write(link, &word, 1, err);
}

static int expect(SSL *link, char word, struct gfs_err *err)
{
    char got = 0;
    int rc = gfsi_journal_read(link, &got, 1, err);

    return rc == 0 && got != word ? gfs_err_set(err, GFS_EINVAL, "the peer has another protocol")
                                  : rc;
}

/* Runs `argv` with a pipe as its descriptor `stdio`, while `pump` works on the other end. */
static int run_piped(const char *const *argv, int stdio,
                     int (*pump)(SSL *link, int fd, struct gfs_err *err), SSL *link,
                     struct gfs_err *err)
{
    posix_spawn_file_actions_t actions;
    int ends[2];
    pid_t pid = -1;
    int status = -1;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return gfs_err_set_errno(err, errno, "pipe");
    }

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[stdio], stdio);

    int errnum = posix_spawnp(&pid, argv[0], &actions, NULL, (char **)(uintptr_t)argv, environ);

    posix_spawn_file_actions_destroy(&actions);
    close(ends[stdio]);

    int rc = errnum == 0 ? pump(link, ends[1 - stdio], err)
                         : gfs_err_set_errno(err, errnum, "cannot run %s", argv[0]);

    close(ends[1 - stdio]);
    if (errnum == 0) {
        waitpid(pid, &status, 0);
    }

    return rc == 0 && status != 0 ? gfs_err_set(err, GFS_EIO, "%s has failed", argv[0]) : rc;
}

static int open_in(const char *dir, const char *name, int flags, int *out, struct gfs_err *err)
{
    char path[4096];

    snprintf(path, sizeof(path), "%s/%s", dir, name);
    flags |= O_NOFOLLOW | O_CLOEXEC;
    *out = open(path, flags, 0660);
    return *out >= 0 ? 0 : gfs_err_set_errno(err, errno, "cannot open %s", path);
}

/* ---- the sender ---- */

struct locks {
    int request, folder;
    int log; /* Raft's own lock: masters of earlier releases hold only this one */
};

static void locks_fini(struct locks *locks)
{
    gfs_auto_fd_fn(&locks->log);
    gfs_auto_fd_fn(&locks->folder);
    gfs_auto_fd_fn(&locks->request);
}

static int lock_by(int fd, int64_t deadline, struct gfs_err *err)
{
    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK) {
            return gfs_err_set_errno(err, errno, "cannot lock the journal");
        }
        if (gfs_clock_mono() > deadline) {
            return gfs_err_set(err, GFS_EBUSY, "the master has not stopped within %d s", STOP_S);
        }
        poll(NULL, 0, 50);
    }

    return 0;
}

static int stop_master(const char *dir, struct locks *locks, struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + STOP_S * GFS_NS_PER_S;
    int rc = open_in(dir, "journal/raft/lock", O_RDWR, &locks->log, err);

    rc = rc < 0 ? rc : open_in(dir, "journal", O_RDONLY | O_DIRECTORY, &locks->folder, err);
    rc = rc < 0 ? rc : open_in(dir, "journal/MOVE", O_RDWR | O_CREAT, &locks->request, err);
    rc = rc < 0 ? rc : lock_by(locks->request, deadline, err);
    /* A receiver waits, so the controller has discarded the copy of any earlier attempt. */
    if (rc == 0 && ftruncate(locks->request, 0) != 0) {
        return gfs_err_set_errno(err, errno, "cannot truncate MOVE");
    }

    rc = rc < 0 ? rc : lock_by(locks->folder, deadline, err);
    return rc < 0 ? rc : lock_by(locks->log, deadline, err);
}

static int send_frames(SSL *link, int fd, struct gfs_err *err)
{
    struct {
        uint32_t len;
        char data[FRAME_MAX];
    } frame;
    ssize_t n = 0;
    int rc = 0;

    while (rc == 0 && (n = read(fd, frame.data, sizeof(frame.data))) > 0) {
        frame.len = htonl((uint32_t)n);
        rc = gfsi_journal_write(link, &frame, sizeof(frame.len) + (size_t)n, err);
    }

    return n < 0 ? gfs_err_set_errno(err, errno, "reading from tar") : rc;
}

/* The size alone is the mark, so that a full disk can take it. */
static int mark_moved(const struct locks *locks, struct gfs_err *err)
{
    if (ftruncate(locks->request, 1) == 0 && fsync(locks->request) == 0 &&
        fsync(locks->folder) == 0) {
        return 0;
    }

    return gfs_err_set_errno(err, errno, "cannot mark the journal as moved");
}

int gfs_journal_send(const struct gfs_journal_opts *opts, struct gfs_err *err)
{
    const char *const tar[] = {
        "tar",         "--create",      "--file=-", "--sparse",  "--exclude=journal/MOVE",
        "--directory", opts->directory, "journal",  "metastore", NULL};
    const uint32_t end = 0;
    struct locks locks __attribute__((cleanup(locks_fini))) = {-1, -1, -1};
    SSL *link = NULL;
    int rc = gfsi_journal_connect(opts, &link, err);

    /* In TLS 1.3 a client learns only from the first answer that its certificate was accepted. */
    rc = rc < 0 ? rc : expect(link, READY, err);
    rc = rc < 0 ? rc : stop_master(opts->directory, &locks, err);
    rc = rc < 0 ? rc : run_piped(tar, STDOUT_FILENO, send_frames, link, err);
    rc = rc < 0 ? rc : gfsi_journal_write(link, &end, sizeof(end), err);
    rc = rc < 0 ? rc : expect(link, STORED, err);
    rc = rc < 0 ? rc : mark_moved(&locks, err);
    rc = rc < 0 ? rc : say(link, COMMITTED, err);

    SSL_free(link);
    return rc;
}

/* ---- the receiver ---- */

static int receive_frames(SSL *link, int fd, struct gfs_err *err)
{
    char data[FRAME_MAX];

    for (;;) {
        uint32_t len = 0;
        int rc = gfsi_journal_read(link, &len, sizeof(len), err);

        len = ntohl(len);
        if (rc < 0 || len == 0) {
            return rc;
        }
        if (len > FRAME_MAX) {
            return gfs_err_set(err, GFS_EINVAL, "the peer has another protocol");
        }

        rc = gfsi_journal_read(link, data, len, err);
        if (rc < 0) {
            return rc;
        }
        if (write(fd, data, len) != (ssize_t)len) {
            return gfs_err_set(err, GFS_EIO, "tar has failed");
        }
    }
}

static int send_nothing(SSL *link, int fd, struct gfs_err *err)
{
    (void)link;
    (void)fd;
    (void)err;
    return 0;
}

/* A part of an archive may have filled the disk. */
static void discard_copy(const char *dir)
{
    char journal[4096], metastore[4096];
    const char *const rm[] = {"rm", "-rf", "--", journal, metastore, NULL};

    snprintf(journal, sizeof(journal), "%s/journal", dir);
    snprintf(metastore, sizeof(metastore), "%s/metastore", dir);
    run_piped(rm, STDIN_FILENO, send_nothing, NULL, NULL);
}

static int store(SSL *link, const char *dir, int dir_fd, struct gfs_err *err)
{
    const char *const tar[] = {"tar",
                               "--extract",
                               "--file=-",
                               "--ignore-zeros",
                               "--no-same-owner",
                               "--no-same-permissions",
                               "--directory",
                               dir,
                               NULL};
    int rc = run_piped(tar, STDIN_FILENO, receive_frames, link, err);

    if (rc == 0 && syncfs(dir_fd) != 0) {
        rc = gfs_err_set_errno(err, errno, "cannot sync %s", dir);
    }
    if (rc < 0) {
        discard_copy(dir);
    }

    return rc;
}

int gfs_journal_receive(const struct gfs_journal_opts *opts, struct gfs_err *err)
{
    int dir gfs_auto_fd = -1;
    SSL *link = NULL;
    int rc = open_in(opts->directory, ".", O_RDONLY | O_DIRECTORY, &dir, err);

    if (rc == 0 &&
        (faccessat(dir, "journal", F_OK, 0) == 0 || faccessat(dir, "metastore", F_OK, 0) == 0)) {
        return gfs_err_set(err, GFS_EEXIST, "%s has a journal already", opts->directory);
    }

    rc = rc < 0 ? rc : gfsi_journal_accept(opts, &link, err);
    rc = rc < 0 ? rc : say(link, READY, err);
    rc = rc < 0 ? rc : store(link, opts->directory, dir, err);
    rc = rc < 0 ? rc : say(link, STORED, err);
    rc = rc < 0 ? rc : expect(link, COMMITTED, err);

    SSL_free(link);
    return rc;
}
