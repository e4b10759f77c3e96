/* Open directories: for each a window of entries, so that reading on is one backend call per page
 * and a directory of any size is read in linear time.
 *
 * A position is 0 for the start, then the number of entries before it, "." and ".." included. A
 * successor finds in the session memfd which entry was before the position that is read next: who reads a
 * directory and removes what it finds misses nothing. If the program has taken only a part of the last reply, the successor
 * counts back from that entry. Any other position outside the window (seekdir) is found again by reading from the start. Handles are numbers the kernel gives back.
 *
 * Users of a mount share all of it. A user gets as many handles as are free, and GFSI_DIR_SEEKS threads that read from
 * the start; beyond that: BUSY. Only the handles that were used last have a window, and users with many lose theirs first.
 *
 * Thread: any; one handle is used by one thread at a time (its lock). */
#ifndef GFSI_DIR_TABLE_H
#define GFSI_DIR_TABLE_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include <gfs/base/clock.h>
#include <gfs/base/map.h>
#include <gfs/fuse/backend.h>
#include <gfs/mounter/session.h>

#define GFSI_DIRS_MAX    16384
#define GFSI_DIR_WINDOWS 256 /* more than there are threads; about 75 KB each */
#define GFSI_DIR_SEEKS   16
#define GFSI_DIR_USERS   251 /* users whose numbers differ by this count as one */
#define GFSI_DIR_PAGE    512 /* entries asked for at once */
#define GFSI_DIR_FIRST   2   /* position of the first real entry: behind "." and ".." */

#define GFSI_DIR_LOOK_NS           (10 * GFS_NS_PER_MS) /* see gfsi_fuse_dir_look */
#define GFSI_DIR_LOOK_READ_ONLY_NS GFS_NS_PER_S

struct gfsi_fuse_dir;

struct gfsi_fuse_dir_user {
    unsigned handles;
    unsigned windows;
    unsigned seeks;
};

struct gfsi_fuse_dir_table {
    const struct gfs_fuse_backend *backend; /* borrowed */
    pthread_mutex_t mutex;
    struct gfs_map handles;
    uint64_t next_id;
    TAILQ_HEAD(, gfsi_fuse_dir) windows; /* handles that have one, the latest last */
    unsigned n_windows;
    struct gfsi_fuse_dir_user users[GFSI_DIR_USERS];
    struct gfs_session_dir *notes; /* GFS_SESSION_DIRS_MAX, or NULL; under `mutex` */
};

struct gfsi_fuse_dir_entry {
    const char *name; /* valid until the handle is used again */
    struct gfs_fuse_attr attr;
    int64_t listed_ns; /* when the backend said so, monotonic */
    int64_t asked_ns;  /* ... and when it was asked */
    bool ends_window;
};

/* `first_id`: handles of different generations of a mount must not be the same numbers. */
int gfsi_fuse_dir_table_init(struct gfsi_fuse_dir_table *t, const struct gfs_fuse_backend *backend,
                             uint64_t first_id);
void gfsi_fuse_dir_table_fini(struct gfsi_fuse_dir_table *t);

int gfsi_fuse_dir_open(struct gfsi_fuse_dir_table *t, uint64_t ino, uint32_t uid, uint64_t *out_id);
void gfsi_fuse_dir_release(struct gfsi_fuse_dir_table *t, uint64_t id);

/* Reads the first page of an open directory. The first rewind keeps the page if it is recent, and this client has not changed the
 * directory since: a program may open a directory, wait for a lock on it, and only then read. */
int gfsi_fuse_dir_look(struct gfsi_fuse_dir_table *t, uint64_t id, uint64_t ino);

/* Borrows the handle (made anew when unknown, as one of root) and locks it until gfsi_fuse_dir_done. */
int gfsi_fuse_dir_begin(struct gfsi_fuse_dir_table *t, uint64_t id, uint64_t ino,
                        struct gfsi_fuse_dir **out);
void gfsi_fuse_dir_done(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir);

/* Looks at the directory anew from its start. */
void gfsi_fuse_dir_rewind(const struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir);

/* The entry at `position` (>= GFSI_DIR_FIRST): 1 and *out; 0 behind the last one; or an error. */
int gfsi_fuse_dir_at(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir, uint64_t position,
                     struct gfsi_fuse_dir_entry *out);

/* Notes for a successor that the kernel gets the entries from `from` up to `next`. Before it gets them. */
void gfsi_fuse_dir_note(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir, uint64_t from,
                        uint64_t next);
#endif
