/* The names and attributes of writable_backend.c, which a successor finds as they are: a mapped file. */
#ifndef WRITABLE_NAMES_H
#define WRITABLE_NAMES_H

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include <gfs/fuse/backend.h>
#include <gfs/fuse/server.h>

#define ENTRIES 1024
#define DONE    256 /* operations that are remembered */
#define LOCKS   16
#define ROOT    1

struct entry {
    struct gfs_fuse_attr attr; /* ino 0: free */
    uint64_t parent, session;
    uint32_t client; /* that has it open */
    char name[256], link[256];
    char xattr[64], value[64];
    size_t value_len;
};

struct held_lock {
    uint64_t node;
    struct gfs_fuse_lock lock; /* GFS_FUSE_UNLOCK: free */
};

struct names {
    uint64_t next;
    unsigned n_done;
    struct {
        uint8_t id[16];
        uint64_t ino;
    } done[DONE];
    struct entry entries[ENTRIES];
    struct held_lock locks[LOCKS];
};

struct writable_tree {
    const char *dir;
    unsigned delay_us;
    uint32_t client;
    int fd;
    struct names *names;
    pthread_mutex_t mutex;
};

struct writer {
    uint64_t ino, session, version;
    int fd;
    int64_t mtime_ms;
};

/* Of all threads, and of a predecessor that still dies. */
static inline struct names *lock(struct writable_tree *t)
{
    struct flock all = {.l_type = F_WRLCK};

    pthread_mutex_lock(&t->mutex);
    while (fcntl(t->fd, F_OFD_SETLKW, &all) != 0) {
    }
    return t->names;
}

static inline int unlock(struct writable_tree *t, int rc)
{
    struct flock all = {.l_type = F_UNLCK};

    fcntl(t->fd, F_OFD_SETLK, &all);
    pthread_mutex_unlock(&t->mutex);
    return rc;
}

static inline int open_bytes(const struct writable_tree *t, uint64_t ino)
{
    char path[512];

    snprintf(path, sizeof(path), "%s/%llu", t->dir, (unsigned long long)ino);
    return open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

static inline struct entry *by_name(struct names *n, uint64_t parent, const char *name)
{
    for (size_t i = 0; i < ENTRIES; i++) {
        struct entry *e = &n->entries[i];

        if (e->attr.ino != 0 && e->parent == parent && strcmp(e->name, name) == 0) {
            return e;
        }
    }
    return NULL;
}

static inline struct entry *by_id(struct names *n, uint64_t id, bool also_ino)
{
    for (size_t i = 0; i < ENTRIES; i++) {
        struct entry *e = &n->entries[i];

        if (e->attr.ino != 0 && (e->attr.node == id || (also_ino && e->attr.ino == id))) {
            return e;
        }
    }
    return NULL;
}

/* As the masters do it: the upper half tells owners apart. */
static inline uint64_t rights_of(const struct gfs_fuse_attr *attr)
{
    return (uint64_t)attr->uid << 32 | (uint64_t)(attr->gid & 0xffff) << 16 |
           (attr->mode & 07777) << 1 | 1;
}

/* Whether the kernel knew the permissions that a node has now. */
static inline bool is_judged(struct names *n, uint64_t node)
{
    const uint64_t by = gfs_fuse_judged_by(node);
    const struct entry *e = by_id(n, node, false);

    return by == 0 || e == NULL || by == rights_of(&e->attr);
}

/* The operation that this thread carries out was done before: *out_ino is its result. */
static inline bool was_done(struct names *n, uint8_t id[16], uint64_t *out_ino)
{
    gfs_fuse_operation_id(id);
    for (size_t i = 0; i < DONE; i++) {
        if (memcmp(n->done[i].id, id, 16) == 0) {
            *out_ino = n->done[i].ino;
            return true;
        }
    }
    return false;
}

static inline void note_done(struct names *n, const uint8_t id[16], uint64_t ino)
{
    memcpy(n->done[n->n_done % DONE].id, id, 16);
    n->done[n->n_done++ % DONE].ino = ino;
}

#endif
