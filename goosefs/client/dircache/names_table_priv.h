/* The table behind names_priv.h. Only the names*.c files include it. */
#ifndef GFSI_NAMES_TABLE_PRIV_H
#define GFSI_NAMES_TABLE_PRIV_H

#include <limits.h>
#include <sys/queue.h>

#include <gfs/base/map.h>

#include "dircache/name_filter_priv.h"
#include "dircache/names_priv.h"

#define GFSI_NAMES_SLOTS 4096 /* names that meet in one are only asked for too often */

enum gfsi_name_kind {
    GFSI_NAME_UNKNOWN, /* whatever else is known of the directory */
    GFSI_NAME_ABSENT,
    GFSI_NAME_PARTIAL, /* it is there. Its attributes can change without a recall of this directory */
    GFSI_NAME_KNOWN,
};

struct gfsi_name {
    struct gfs_map_node node; /* in `nodes` unless its key is 0 */
    struct gfsi_names_dir *dir;
    uint64_t index;
    int64_t told_until; /* a kernel may believe the attributes */
    uint16_t length;    /* of the packed FileInfo, behind the name and its NUL */
    uint8_t name_length;
    uint8_t kind;
    bool ticket; /* it has one */
    bool directory;
    char bytes[];
};

/* Of a directory that is too large to be known as a whole: the part that somebody goes through at the moment. */
struct gfsi_names_window {
    char after[NAME_MAX + 1];  /* it begins behind this name */
    char missed[NAME_MAX + 1]; /* asked for last, of those that were not known */
    unsigned ascents;          /* names that were not known, each behind the one before */
};

struct gfsi_names_dir {
    struct gfs_map_node link;
    TAILQ_ENTRY(gfsi_names_dir) by_use;
    uint64_t id;
    uint64_t added;      /* the table's stamp at that time */
    uint64_t from;       /* the grant's index */
    uint64_t floor;      /* ... or that of the last change that was made here */
    uint64_t attr_floor; /* of the last change of a file's attributes */
    uint64_t self_floor; /* the same for its own attributes */
    int64_t fresh_until;
    int64_t names_told; /* when a kernel was last allowed to believe one of its names; 0: never */
    size_t bytes;       /* of its names */
    struct gfsi_name *self;   /* its own attributes, or NULL */
    bool self_old;            /* ... as they were before a change of this client */
    struct gfsi_name **names; /* in byte order */
    size_t n, room;
    size_t n_unknown;
    unsigned misses;     /* names that the masters were asked for */
    unsigned ticketless; /* tickets of known files that they were asked for since the last page */
    bool unleased;       /* a delegation vouches for it until `fresh_until`, and no lease does */
    bool complete;       /* a name that is not here does not exist */
    char covered[NAME_MAX + 1]; /* as far as this name it is complete ... */
    struct gfsi_names_window
        *window; /* ... but for what is before this window; NULL: that is nothing */
    /* Of a directory that was complete: a name that is neither in `names` nor in this filter does not exist. Or NULL. */
    struct gfsi_name_filter *evicted;
};

struct gfsi_names {
    struct gfsi_names_opts opts;
    size_t bytes;
    int64_t now; /* as of the last question */
    int64_t until;
    uint64_t stamps;
    uint64_t changed;                    /* the index of the last change by this client */
    uint64_t asked;                      /* gfsi_names_answer_is_of */
    int64_t kernel_names_until;          /* gfsi_names_kernel_until */
    TAILQ_HEAD(, gfsi_names_dir) by_use; /* the most recent last */
    struct gfs_map dirs;
    struct gfs_map nodes;
    struct gfsi_names_slot {
        uint32_t busy;      /* changes on their way */
        uint64_t stamp;     /* of the last one that began */
        uint64_t predicted; /* ... and of the last one under a delegation */
    } slots[GFSI_NAMES_SLOTS];
};

struct gfsi_names_dir *gfsi_names_dir_find(const struct gfsi_names *t, uint64_t id);
/* The directory must not be in the table. It takes no answer from before `index`, or before an own change. NULL: out of memory. */
struct gfsi_names_dir *gfsi_names_dir_add(struct gfsi_names *t, uint64_t id, uint64_t index,
                                          int64_t fresh_until);
/* The same, if answers may come from it now. */
struct gfsi_names_dir *gfsi_names_dir_use(struct gfsi_names *t, uint64_t id, int64_t now);

/* Where the name is, or would be. */
size_t gfsi_names_at(const struct gfsi_names_dir *dir, const char *name, bool *out_found);
bool gfsi_names_is_covered(const struct gfsi_names_dir *dir, const char *name);
/* Room for a page of names behind `after`: where a directory takes too much memory, others go. False: there is none. */
bool gfsi_names_make_window(struct gfsi_names *t, struct gfsi_names_dir *dir, const char *after);
/* Whether such a page goes on where the window ends, or within it. */
bool gfsi_names_goes_on(const struct gfsi_names_dir *dir, const char *after);
/* Of several with that node, the one with all its attributes. */
struct gfsi_name *gfsi_names_node_find(const struct gfsi_names *t, uint64_t node);

/* Replaces what is known of a name. `info` NULL: nothing but the kind. Without memory the name is forgotten, and the
 * directory no longer complete. */
void gfsi_names_put(struct gfsi_names *t, struct gfsi_names_dir *dir, const char *name,
                    enum gfsi_name_kind kind, const Goosefs__V1__FileInfo *info, uint64_t index);
void gfsi_names_put_self(struct gfsi_names *t, struct gfsi_names_dir *dir,
                         const Goosefs__V1__FileInfo *info, uint64_t index);
/* Its attributes are to be asked for. */
void gfsi_names_unknow(struct gfsi_names *t, struct gfsi_name *name);

struct gfsi_names_slot *gfsi_names_slot_of(struct gfsi_names *t, uint64_t dir, const char *name);
struct gfsi_names_slot *gfsi_names_slot_node(struct gfsi_names *t, uint64_t node);

/* What a FileInfo is kept as. `own`: if the file is open, this client writes it. */
enum gfsi_name_kind gfsi_names_kind_of(const Goosefs__V1__FileInfo *info, bool own);

static inline const uint8_t *gfsi_name_info(const struct gfsi_name *name)
{
    return (const uint8_t *)name->bytes + name->name_length + 1;
}

#endif
