#include "inode/dir_table.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#define FEW_WINDOWS 32                  /* of one user */
#define NEAR        (8 * GFSI_DIR_PAGE) /* entries that anybody may skip at any time */
#define NAMES_MAX   ((size_t)GFSI_DIR_PAGE * (NAME_MAX + 1))

struct slot {
    struct gfs_fuse_attr attr;
    size_t name; /* offset into names */
};

struct gfsi_fuse_dir {
    struct gfs_map_node link;
    uint64_t id;
    uint64_t ino;
    struct gfsi_fuse_dir_user *owner;
    TAILQ_ENTRY(gfsi_fuse_dir) in_windows;
    bool inherited; /* a predecessor has opened it: finding its position is never refused */
    bool placed;    /* ... and that position was found */
    int64_t asked_ns, listed_ns;
    uint64_t read_to; /* the position that the kernel is likely to ask for next */
    unsigned users;   /* the table's one while the handle is open, and one per call in progress */
    pthread_mutex_t mutex;
    /* The window: entries [base, base + count) in the backend's order. */
    struct slot *slots; /* GFSI_DIR_PAGE, or NULL; changes under both locks */
    uint64_t base;
    size_t count;
    bool end;    /* nothing comes after the window */
    bool looked; /* gfsi_fuse_dir_look has filled the window, and nobody has read it */
    struct gfs_buf names;
    char after[NAME_MAX + 1]; /* the name the window follows; "" for the start */
    int error;
};

int gfsi_fuse_dir_table_init(struct gfsi_fuse_dir_table *t, const struct gfs_fuse_backend *backend,
                             uint64_t first_id)
{
    *t = (struct gfsi_fuse_dir_table){.backend = backend, .next_id = first_id};
    pthread_mutex_init(&t->mutex, NULL);
    TAILQ_INIT(&t->windows);
    return 0;
}

static void dir_free(struct gfsi_fuse_dir *d)
{
    gfs_buf_fini(&d->names);
    free(d->slots);
    pthread_mutex_destroy(&d->mutex);
    free(d);
}

void gfsi_fuse_dir_table_fini(struct gfsi_fuse_dir_table *t)
{
    if (t->backend == NULL) {
        return;
    }
    GFS_MAP_EACH (d, &t->handles, struct gfsi_fuse_dir, link) {
        dir_free(d);
    }
    gfs_map_fini(&t->handles);
    t->backend = NULL;
    pthread_mutex_destroy(&t->mutex);
}

/* With the table's lock. */
static struct gfsi_fuse_dir *find(struct gfsi_fuse_dir_table *t, uint64_t id)
{
    return GFS_MAP_FIND(&t->handles, id, struct gfsi_fuse_dir, link);
}

/* With the table's lock; the new handle has one user: the table. */
static int add(struct gfsi_fuse_dir_table *t, uint64_t id, uint64_t ino,
               struct gfsi_fuse_dir_user *owner, struct gfsi_fuse_dir **out)
{
    struct gfsi_fuse_dir *d;

    if (t->handles.n >= GFSI_DIRS_MAX) {
        return GFS_EBUSY;
    }
    d = calloc(1, sizeof(*d));
    if (d == NULL) {
        return GFS_ENOMEM;
    }
    d->id = id;
    d->ino = ino;
    d->owner = owner;
    d->users = 1;
    d->base = GFSI_DIR_FIRST;
    gfs_buf_init(&d->names, NAMES_MAX);
    pthread_mutex_init(&d->mutex, NULL);
    gfs_map_insert(&t->handles, &d->link, id);
    owner->handles++;
    *out = d;
    return 0;
}

/* With the table's lock; the last user's leaving frees the handle. */
static void drop_user(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d)
{
    if (--d->users > 0) {
        return;
    }
    gfs_map_remove(&t->handles, &d->link);
    d->owner->handles--;
    if (d->slots != NULL) {
        TAILQ_REMOVE(&t->windows, d, in_windows);
        t->n_windows--;
        d->owner->windows--;
    }
    dir_free(d);
}

int gfsi_fuse_dir_open(struct gfsi_fuse_dir_table *t, uint64_t ino, uint32_t uid, uint64_t *out_id)
{
    struct gfsi_fuse_dir_user *owner = &t->users[uid % GFSI_DIR_USERS];
    struct gfsi_fuse_dir *d;

    pthread_mutex_lock(&t->mutex);
    int rc = owner->handles < GFSI_DIRS_MAX - t->handles.n ? add(t, t->next_id, ino, owner, &d)
                                                           : GFS_EBUSY;
    if (rc == 0) {
        *out_id = t->next_id++;
    }
    pthread_mutex_unlock(&t->mutex);
    return rc;
}

void gfsi_fuse_dir_release(struct gfsi_fuse_dir_table *t, uint64_t id)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_dir *d = find(t, id);
    if (d != NULL) {
        drop_user(t, d);
    }
    pthread_mutex_unlock(&t->mutex);
}

int gfsi_fuse_dir_begin(struct gfsi_fuse_dir_table *t, uint64_t id, uint64_t ino,
                        struct gfsi_fuse_dir **out)
{
    int rc = 0;

    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_dir *d = find(t, id);
    if (d == NULL) {
        rc = add(t, id, ino, &t->users[0], &d);
        if (rc == 0) {
            d->inherited = true;
        }
    }
    if (rc == 0) {
        d->users++;
    }
    pthread_mutex_unlock(&t->mutex);
    if (rc != 0) {
        return rc;
    }
    pthread_mutex_lock(&d->mutex);
    *out = d;
    return 0;
}

void gfsi_fuse_dir_done(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir)
{
    pthread_mutex_unlock(&dir->mutex);
    pthread_mutex_lock(&t->mutex);
    if (dir->slots != NULL) {
        TAILQ_REMOVE(&t->windows, dir, in_windows);
        TAILQ_INSERT_TAIL(&t->windows, dir, in_windows);
    }
    drop_user(t, dir);
    pthread_mutex_unlock(&t->mutex);
}

static bool take_entry(void *arg, const char *name, const struct gfs_fuse_attr *attr)
{
    struct gfsi_fuse_dir *d = arg;
    size_t len = strlen(name);

    if (!gfs_name_valid(name, len)) {
        d->error = GFS_EPROTO;
        return false;
    }
    if (d->count == GFSI_DIR_PAGE) {
        return false;
    }
    d->slots[d->count] = (struct slot){.attr = *attr, .name = d->names.len};
    d->error = gfs_buf_append(&d->names, name, len + 1);
    d->count += d->error == 0 ? 1 : 0;
    return d->error == 0;
}

/* The entry that follows `d->after` gets this position. */
static void empty_window(struct gfsi_fuse_dir *d, uint64_t position)
{
    d->base = position;
    d->count = 0;
    d->end = false;
}

static void rewind_window(struct gfsi_fuse_dir *d)
{
    empty_window(d, GFSI_DIR_FIRST);
    d->after[0] = '\0';
}

static bool is_look_current(const struct gfsi_fuse_dir_table *t, const struct gfsi_fuse_dir *d)
{
    const struct gfs_fuse_write_ops *writing = t->backend->ops->writing;
    const int64_t age = gfs_clock_mono() - d->listed_ns;

    if (writing == NULL) {
        return age < GFSI_DIR_LOOK_READ_ONLY_NS;
    }
    return age < GFSI_DIR_LOOK_NS &&
           (writing->changed_since == NULL ||
            !writing->changed_since(t->backend->ctx, d->ino, d->asked_ns));
}

void gfsi_fuse_dir_rewind(const struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d)
{
    if (!d->looked || !is_look_current(t, d)) {
        rewind_window(d);
    }
    d->looked = false;
}

/* The entry before `position`; NULL: the window has moved on. */
static const char *name_before(const struct gfsi_fuse_dir *d, uint64_t position)
{
    if (position == d->base) {
        return d->after;
    }
    return position > d->base && position <= d->base + d->count
               ? d->names.data + d->slots[position - d->base - 1].name
               : NULL;
}

/* The handle goes on behind the entry that was read last. With the table's lock and its own. */
static struct slot *give_up_window(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d)
{
    const char *name = name_before(d, d->read_to);

    if (name != NULL && name != d->after && gfs_str_copy(d->after, sizeof(d->after), name) == 0) {
        d->base = d->read_to;
    }
    d->count = 0;
    d->end = d->looked = false;
    gfs_buf_fini(&d->names);
    gfs_buf_init(&d->names, NAMES_MAX);
    TAILQ_REMOVE(&t->windows, d, in_windows);
    t->n_windows--;
    d->owner->windows--;
    return GFS_TAKE_PTR(d->slots);
}

/* The oldest handle that is not in use, of a user with more than `n` windows; it is locked. With the table's lock. */
static struct gfsi_fuse_dir *lock_oldest(struct gfsi_fuse_dir_table *t, unsigned n)
{
    struct gfsi_fuse_dir *d = TAILQ_FIRST(&t->windows);

    while (d != NULL && (d->owner->windows <= n || pthread_mutex_trylock(&d->mutex) != 0)) {
        d = TAILQ_NEXT(d, in_windows);
    }
    return d;
}

static int get_window(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_dir *oldest = NULL;

    if (t->n_windows >= GFSI_DIR_WINDOWS) {
        oldest = lock_oldest(t, FEW_WINDOWS);
        oldest = oldest != NULL ? oldest : lock_oldest(t, 0);
    }
    if (oldest != NULL) {
        d->slots = give_up_window(t, oldest);
        pthread_mutex_unlock(&oldest->mutex);
    } else {
        d->slots = calloc(GFSI_DIR_PAGE, sizeof(*d->slots));
    }
    if (d->slots == NULL) {
        return GFS_ENOMEM;
    }
    TAILQ_INSERT_TAIL(&t->windows, d, in_windows);
    t->n_windows++;
    d->owner->windows++;
    return 0;
}

/* Moves the window on by one page. */
static int next_page(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d)
{
    int rc = d->slots == NULL ? get_window(t, d) : 0;

    if (rc != 0) {
        return rc;
    }
    if (d->count > 0) {
        rc = gfs_str_copy(d->after, sizeof(d->after), d->names.data + d->slots[d->count - 1].name);
        if (rc != 0) {
            return rc;
        }
    }
    d->base += d->count;
    d->count = 0;
    d->error = 0;
    gfs_buf_clear(&d->names);
    d->asked_ns = gfs_clock_mono();
    rc = t->backend->ops->list(t->backend->ctx, d->ino, d->after, GFSI_DIR_PAGE, take_entry, d,
                               &d->end);
    rc = rc != 0 ? rc : d->error;
    if (rc != 0) {
        empty_window(d, d->base); /* the next try goes on behind `after` */
        return rc;
    }
    d->listed_ns = gfs_clock_mono();
    if (d->count == 0) {
        d->end = true;
    }
    return 0;
}

/* ---- what a successor has to know ----------------------------------------------------------- */

/* This process may be killed between any two lines: then the kernel asks from `from` again, and that is still noted. */
void gfsi_fuse_dir_note(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d, uint64_t from,
                        uint64_t next)
{
    const char *name = next > GFSI_DIR_FIRST ? name_before(d, next) : NULL;

    d->read_to = next;
    if (t->notes == NULL || name == NULL) {
        return;
    }
    pthread_mutex_lock(&t->mutex);
    struct gfs_session_dir *note = &t->notes[d->id % GFS_SESSION_DIRS_MAX];
    if (note->id != d->id) {
        __atomic_store_n(&note->id, (uint64_t)0, __ATOMIC_SEQ_CST);
        note->at[0].position = note->at[1].position = 0;
        __atomic_store_n(&note->id, d->id, __ATOMIC_SEQ_CST);
    }
    const int i = note->at[0].position == from ? 1 : 0;
    if (note->at[1 - i].position != from || from == 0) {
        note->at[1 - i].position = 0; /* of a former pass */
    }
    __atomic_store_n(&note->at[i].position, (uint64_t)0, __ATOMIC_SEQ_CST);
    if (gfs_str_copy(note->at[i].name, sizeof(note->at[i].name), name) == 0) {
        __atomic_store_n(&note->at[i].position, next, __ATOMIC_SEQ_CST);
    }
    pthread_mutex_unlock(&t->mutex);
}

/* With the table's lock. NULL: the handle has none. */
static const struct gfs_session_dir *find_note(const struct gfsi_fuse_dir_table *t, uint64_t id)
{
    const struct gfs_session_dir *note =
        t->notes != NULL ? &t->notes[id % GFS_SESSION_DIRS_MAX] : NULL;

    return note != NULL && note->id == id ? note : NULL;
}

/* Moves the window to where the handle was read up to, if that is `position`. */
static void recall(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d, uint64_t position)
{
    pthread_mutex_lock(&t->mutex);
    const struct gfs_session_dir *note = find_note(t, d->id);

    for (int i = 0; note != NULL && i < 2; i++) {
        if (note->at[i].position == position &&
            gfs_str_copy(d->after, sizeof(d->after), note->at[i].name) == 0) {
            empty_window(d, position);
        }
    }
    pthread_mutex_unlock(&t->mutex);
}

/* ---- entries -------------------------------------------------------------------------------- */

/* 1: the window has the position; 0: the directory ends before it. */
static int read_up_to(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir, uint64_t position)
{
    while (position >= dir->base + dir->count) {
        if (dir->end) {
            return 0;
        }
        const int rc = next_page(t, dir);
        if (rc != 0) {
            return rc;
        }
    }
    return 1;
}

/* The same for a position that is many pages away. One request may cost a listing of the whole directory. */
static int seek(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir, uint64_t position)
{
    const unsigned seeks = __atomic_add_fetch(&dir->owner->seeks, 1, __ATOMIC_RELAXED);
    const int rc = seeks <= GFSI_DIR_SEEKS ? read_up_to(t, dir, position) : GFS_EBUSY;

    __atomic_sub_fetch(&dir->owner->seeks, 1, __ATOMIC_RELAXED);
    return rc;
}

/* The end of the predecessor's last reply, if `position` lies within that reply; else 0. */
static uint64_t end_of_reply(struct gfsi_fuse_dir_table *t, const struct gfsi_fuse_dir *d,
                             uint64_t position, char name[NAME_MAX + 1])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfs_session_dir *note = find_note(t, d->id);

    if (note == NULL) {
        return 0;
    }

    const int last = note->at[1].position > note->at[0].position ? 1 : 0;
    const uint64_t end = note->at[last].position;

    return position < end && end - position <= GFSI_DIR_PAGE &&
                   gfs_str_copy(name, NAME_MAX + 1, note->at[last].name) == 0
               ? end
               : 0;
}

/* The program may have removed the entries before `position`, but has not seen those behind it. */
static int count_back(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *d, uint64_t position)
{
    char name[NAME_MAX + 1];
    const uint64_t end = end_of_reply(t, d, position, name);
    uint64_t at = GFSI_DIR_FIRST;
    int rc = end != 0 ? 1 : 0;

    while (rc == 1 && (rc = read_up_to(t, d, at++)) == 1 && strcmp(name_before(d, at), name) != 0) {
    }
    if (rc != 1) {
        return rc;
    }

    at -= at - GFSI_DIR_FIRST < end - position ? at - GFSI_DIR_FIRST : end - position;
    if (at < d->base) {
        rewind_window(d);
    }
    rc = read_up_to(t, d, at);
    if (rc == 1) {
        memmove(d->after, name_before(d, at), strlen(name_before(d, at)) + 1);
        empty_window(d, position);
    }
    return rc;
}

int gfsi_fuse_dir_at(struct gfsi_fuse_dir_table *t, struct gfsi_fuse_dir *dir, uint64_t position,
                     struct gfsi_fuse_dir_entry *out)
{
    if (position < dir->base || position > dir->base + dir->count) {
        recall(t, dir, position);
    }
    if (dir->inherited && !dir->placed && position > dir->base) {
        const int rc = count_back(t, dir, position);

        if (rc < 0) {
            return rc;
        }
    }
    dir->placed = true;
    if (position < dir->base) {
        rewind_window(dir);
    }

    const bool far = position - dir->base >= dir->count + NEAR && !dir->end && !dir->inherited;
    const int rc = far ? seek(t, dir, position) : read_up_to(t, dir, position);

    if (rc != 1) {
        return rc;
    }
    *out = (struct gfsi_fuse_dir_entry){
        .name = dir->names.data + dir->slots[position - dir->base].name,
        .attr = dir->slots[position - dir->base].attr,
        .listed_ns = dir->listed_ns,
        .asked_ns = dir->asked_ns,
        .ends_window = position + 1 == dir->base + dir->count,
    };
    return 1;
}

int gfsi_fuse_dir_look(struct gfsi_fuse_dir_table *t, uint64_t id, uint64_t ino)
{
    struct gfsi_fuse_dir_entry first;
    struct gfsi_fuse_dir *dir;
    int rc = gfsi_fuse_dir_begin(t, id, ino, &dir);

    if (rc != 0) {
        return rc;
    }
    rc = gfsi_fuse_dir_at(t, dir, GFSI_DIR_FIRST, &first);
    dir->looked = rc >= 0;
    gfsi_fuse_dir_done(t, dir);
    return rc < 0 ? rc : 0;
}
