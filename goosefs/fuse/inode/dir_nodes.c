#include "inode/dir_nodes.h"

#include <stdbool.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/dentry.h>
#include <gfs/base/err.h>
#include <gfs/base/hash.h>

/* A node that is not the masters' number: this bit, how many there were before, and the number, counted from `base`.
 * Masters count up by one, so their numbers are near each other. */
#define OTHER      (UINT64_C(1) << 63)
#define ID_BITS    40
#define ID_MASK    ((UINT64_C(1) << ID_BITS) - 1)
#define GIVEN_MASK ((UINT64_C(1) << (62 - ID_BITS)) - 1)

/* A number beyond that range has this bit too, and more room, for which it counts only its own nodes. `base` is in the middle. */
#define FAR       (UINT64_C(1) << 62)
#define FAR_BITS  57
#define FAR_MASK  ((UINT64_C(1) << FAR_BITS) - 1)
#define FAR_GIVEN ((UINT64_C(1) << (62 - FAR_BITS)) - 1)

#define MAX GFS_SESSION_KNOWN_MAX
#define WAYS                                                                                       \
    8 /* a directory is in one of so many entries: the one that was used least recently gives way */

/* What the kernel may have cached of a directory. Monotonic ns. */
struct cached {
    int64_t told;         /* when it was last allowed to keep a name of the latest node; 0: never */
    int64_t changed;      /* when a change last began; 0: never */
    int64_t change_after; /* until then it may have names that a change would miss */
    bool forbidden;       /* a former node is used for changes, so it may keep nothing */
};

/* Beside an entry of the memfd. */
struct gfsi_fuse_dir_use {
    struct cached cached;
    uint64_t used;  /* of all uses, which was the last */
    uint64_t moved; /* which of all renames on this machine moved it last; 0: none */
    uint32_t now;   /* renames that are being carried out */
    uint32_t next;  /* with the same hash of its place: index + 1; 0: none */
};

int gfsi_fuse_dir_nodes_init(struct gfsi_fuse_dir_nodes *t)
{
    t->owned = calloc(1, sizeof(*t->owned));
    t->uses = calloc(MAX, sizeof(*t->uses));
    t->first = calloc(MAX, sizeof(*t->first));
    t->kept = t->owned;
    pthread_mutex_init(&t->mutex, NULL);
    if (t->owned == NULL || t->uses == NULL || t->first == NULL) {
        gfsi_fuse_dir_nodes_fini(t);
        return GFS_ENOMEM;
    }
    return 0;
}

void gfsi_fuse_dir_nodes_fini(struct gfsi_fuse_dir_nodes *t)
{
    free(t->owned);
    free(t->uses);
    free(t->first);
    pthread_mutex_destroy(&t->mutex);
    *t = (struct gfsi_fuse_dir_nodes){.kept = NULL};
}

/* ---- entries, all with the lock ------------------------------------------------------------- */

static struct gfsi_fuse_dir_use *use_of(const struct gfsi_fuse_dir_nodes *t,
                                        const struct gfs_session_known *k)
{
    return &t->uses[k - t->kept->known];
}

static void link_place(struct gfsi_fuse_dir_nodes *t, struct gfs_session_known *k)
{
    uint32_t *first = &t->first[k->place % MAX];

    use_of(t, k)->next = *first;
    *first = (uint32_t)(k - t->kept->known) + 1;
}

static void unlink_place(struct gfsi_fuse_dir_nodes *t, const struct gfs_session_known *k)
{
    const uint32_t self = (uint32_t)(k - t->kept->known) + 1;
    uint32_t *at = &t->first[k->place % MAX];

    while (*at != 0 && *at != self) {
        at = &t->uses[*at - 1].next;
    }
    if (*at == self) {
        *at = use_of(t, k)->next;
    }
}

static struct gfs_session_known *bucket_of(const struct gfsi_fuse_dir_nodes *t, uint64_t id)
{
    return &t->kept->known[id % (MAX / WAYS) * WAYS];
}

static struct gfs_session_known *find(const struct gfsi_fuse_dir_nodes *t, uint64_t id)
{
    struct gfs_session_known *bucket = bucket_of(t, id);

    for (int i = 0; i < WAYS; i++) {
        if (bucket[i].id == id) {
            return &bucket[i];
        }
    }
    return NULL;
}

static struct gfs_session_known *find_room(const struct gfsi_fuse_dir_nodes *t, uint64_t id)
{
    struct gfs_session_known *bucket = bucket_of(t, id), *least = bucket;

    for (int i = 0; i < WAYS; i++) {
        if (bucket[i].id == 0) {
            return &bucket[i];
        }
        least = use_of(t, &bucket[i])->used < use_of(t, least)->used ? &bucket[i] : least;
    }
    return least;
}

/* This process may be killed between any two lines. */
static void put(struct gfsi_fuse_dir_nodes *t, struct gfs_session_known *k, uint64_t id,
                uint64_t place, uint64_t node)
{
    const struct cached cached = k->id == id ? use_of(t, k)->cached : (struct cached){.told = 0};

    if (k->id != 0) {
        unlink_place(t, k);
    }
    __atomic_store_n(&k->id, (uint64_t)0, __ATOMIC_SEQ_CST);
    __atomic_store_n(&k->place, place, __ATOMIC_SEQ_CST);
    __atomic_store_n(&k->node, node, __ATOMIC_SEQ_CST);
    __atomic_store_n(&k->id, id, __ATOMIC_SEQ_CST);
    *use_of(t, k) = (struct gfsi_fuse_dir_use){.cached = cached, .used = ++t->count};
    link_place(t, k);
}

/* It is where it was. Others that once had its name come behind it: a rename takes the first. */
static void touch(struct gfsi_fuse_dir_nodes *t, struct gfs_session_known *k)
{
    use_of(t, k)->used = ++t->count;
    if (t->first[k->place % MAX] != (uint32_t)(k - t->kept->known) + 1) {
        unlink_place(t, k);
        link_place(t, k);
    }
}

void gfsi_fuse_dir_nodes_adopt(struct gfsi_fuse_dir_nodes *t, struct gfs_session_dir_nodes *kept)
{
    free(t->owned);
    t->owned = NULL;
    t->kept = kept;
    for (size_t i = 0; kept != NULL && i < MAX; i++) {
        if (kept->known[i].id != 0) {
            link_place(t, &kept->known[i]);
        }
    }
}

/* ---- nodes ---------------------------------------------------------------------------------- */

uint64_t gfsi_fuse_dir_nodes_id(const struct gfsi_fuse_dir_nodes *t, uint64_t node)
{
    if ((node & OTHER) == 0 || t->kept == NULL) {
        return node;
    }

    const uint64_t base = __atomic_load_n(&t->kept->base, __ATOMIC_ACQUIRE);

    return (node & FAR) != 0 ? base + (node & FAR_MASK) - FAR_MASK / 2 : base + (node & ID_MASK);
}

uint64_t gfsi_fuse_dir_nodes_of(struct gfsi_fuse_dir_nodes *t, uint64_t id)
{
    if (t->kept == NULL) {
        return id;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfs_session_known *k = find(t, id);

    return k != NULL ? k->node : id;
}

/* With the lock. One that the kernel does not know. */
static uint64_t other_node(const struct gfsi_fuse_dir_nodes *t, const struct gfs_session_known *k)
{
    struct gfs_session_dir_nodes *kept = t->kept;

    if (kept->base == 0) {
        const uint64_t half = ID_MASK / 2;

        __atomic_store_n(&kept->base, k->id > half ? k->id - half : 1, __ATOMIC_RELEASE);
    }

    const uint64_t given = __atomic_add_fetch(&kept->given, 1, __ATOMIC_SEQ_CST);
    const uint64_t near = k->id - kept->base, far = near + FAR_MASK / 2;

    if (near <= ID_MASK) {
        return OTHER | (given & GIVEN_MASK) << ID_BITS | near;
    }
    if (far > FAR_MASK) { /* masters that were founded years apart */
        return k->node;   /* the kernel moves what it has, if it can */
    }

    /* The highest count is left out: GFSI_STAT_INO is among those nodes. */
    const uint64_t count = (k->node & OTHER) != 0 ? (k->node >> FAR_BITS & FAR_GIVEN) + 1 : given;

    return OTHER | FAR | (count % FAR_GIVEN) << FAR_BITS | far;
}

/* ---- what the kernel caches ----------------------------------------------------------------- */

/* With the lock. Changes wait until the names that the kernel has now have expired. */
static void outwait_names(const struct gfsi_fuse_dir_nodes *t, struct cached *cached)
{
    const int64_t expiry = gfs_dentry_expiry(cached->told, t->name_ns, gfs_clock_mono());

    cached->change_after = expiry != 0 ? expiry : cached->change_after;
    cached->told = 0;
}

bool gfsi_fuse_dir_nodes_may_cache(struct gfsi_fuse_dir_nodes *t, uint64_t node, int64_t name_ns)
{
    if (t->kept == NULL) {
        return true;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfs_session_known *k = find(t, gfsi_fuse_dir_nodes_id(t, node));

    t->name_ns = name_ns > t->name_ns ? name_ns : t->name_ns;
    if (k == NULL) {
        return (node & OTHER) == 0;
    }
    if (k->node != node || use_of(t, k)->cached.forbidden) {
        return false;
    }
    if (name_ns > 0) {
        use_of(t, k)->cached.told = gfs_clock_mono();
    }
    return true;
}

bool gfsi_fuse_dir_nodes_change(struct gfsi_fuse_dir_nodes *t, uint64_t node, int64_t *out_after)
{
    *out_after = 0;
    if (t->kept == NULL) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const uint64_t id = gfsi_fuse_dir_nodes_id(t, node);
    struct gfs_session_known *k = find(t, id);

    if (k == NULL && (node & OTHER) == 0) {
        return false;
    }
    if (k == NULL) { /* its entry gave way, and since then its first node is cached */
        k = find_room(t, id);
        put(t, k, id, 0, id);
        use_of(t, k)->cached.told = gfs_clock_mono();
    }

    struct cached *cached = &use_of(t, k)->cached;
    const bool is_former = k->node != node;

    if (is_former) {
        cached->forbidden = true;
        outwait_names(t, cached);
    }
    cached->changed = gfs_clock_mono();
    *out_after = cached->change_after;
    return is_former;
}

/* ---- places --------------------------------------------------------------------------------- */

static uint64_t place_of(uint64_t parent, const char *name)
{
    return gfs_hash_text(gfs_hash_bytes(GFS_HASH_INIT, &parent, sizeof(parent)), name);
}

uint64_t gfsi_fuse_dir_nodes_moves(const struct gfsi_fuse_dir_nodes *t)
{
    return __atomic_load_n(&t->moves, __ATOMIC_SEQ_CST);
}

/* With the lock. One that was not known is at this place from now on. */
static struct gfs_session_known *known_at(struct gfsi_fuse_dir_nodes *t, uint64_t id,
                                          uint64_t place)
{
    struct gfs_session_known *k = find(t, id);

    if (k == NULL) {
        k = find_room(t, id);
        put(t, k, id, place, id);
    }
    return k;
}

uint64_t gfsi_fuse_dir_nodes_found(struct gfsi_fuse_dir_nodes *t, uint64_t parent, const char *name,
                                   uint64_t id, uint64_t moves, uint64_t *out_former)
{
    *out_former = 0;
    if (t->kept == NULL) {
        return id;
    }

    const uint64_t place = place_of(parent, name);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfs_session_known *k = known_at(t, id, place);

    if (k->place == place) {
        touch(t, k);
    } else if (use_of(t, k)->now == 0 && use_of(t, k)->moved <= moves) {
        struct cached *cached = &use_of(t, k)->cached;

        *out_former = k->node;
        put(t, k, id, place, other_node(t, k));
        outwait_names(t, cached);
        /* A change that is under way goes through a former node now. */
        cached->forbidden |=
            cached->changed != 0 && gfs_clock_mono() - cached->changed < GFS_DENTRY_LATE_NS;
    }
    return k->node;
}

uint64_t gfsi_fuse_dir_nodes_listed(struct gfsi_fuse_dir_nodes *t, uint64_t parent,
                                    const char *name, uint64_t id)
{
    if (t->kept == NULL) {
        return id;
    }

    const uint64_t place = place_of(parent, name);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfs_session_known *k = known_at(t, id, place);

    return k->place == place ? k->node : 0;
}

uint64_t gfsi_fuse_dir_nodes_leave(struct gfsi_fuse_dir_nodes *t, uint64_t parent, const char *name)
{
    if (t->kept == NULL) {
        return 0;
    }

    const uint64_t place = place_of(parent, name);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    for (uint32_t i = t->first[place % MAX]; i != 0; i = t->uses[i - 1].next) {
        if (t->kept->known[i - 1].place == place) {
            t->uses[i - 1].now++;
            return t->kept->known[i - 1].id;
        }
    }
    return 0;
}

void gfsi_fuse_dir_nodes_arrive(struct gfsi_fuse_dir_nodes *t, uint64_t id, uint64_t parent,
                                const char *name)
{
    if (id == 0) {
        return;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfs_session_known *k = find(t, id);

    if (k == NULL) {
        return; /* others were used since */
    }
    if (name != NULL) {
        put(t, k, id, place_of(parent, name), k->node);
        use_of(t, k)->moved = __atomic_add_fetch(&t->moves, 1, __ATOMIC_SEQ_CST);
    } else if (use_of(t, k)->now > 0) {
        use_of(t, k)->now--;
    }
}
