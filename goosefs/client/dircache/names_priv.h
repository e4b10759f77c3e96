/* What a client knows of the directories that it has leased: their names, what is not there, attributes and tickets
 * (docs/decisions/019-leases.md). What is answered from here was true at some moment since the question began.
 *
 * Pure: the time and the lease's end come in from outside. One thread at a time. Times are monotonic ns, `index` is
 * that of the masters' journal. */
#ifndef GFSI_NAMES_PRIV_H
#define GFSI_NAMES_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/buf.h>
#include <goosefs_master.pb-c.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFSI_NAMES_DIRS_MAX 8192 /* beyond, the one that was not used for the longest time goes */
#define GFSI_NAMES_INFO_MAX 16384

struct gfsi_names;

struct gfsi_names_opts {
    size_t bytes_max; /* of memory */
    size_t dir_max;   /* of it for one directory; 0: three quarters */
    bool by_inode;    /* files are asked for by their inodes, else by the nodes of their versions */
    /* A kernel may still believe the attributes of this node, and nothing here will tell when they change. */
    void (*lose)(void *arg, uint64_t node);
    void *arg;
    int64_t kernel_name_ns; /* for how long a kernel may believe a name; 0: it believes none */
};
int gfsi_names_new(const struct gfsi_names_opts *opts, struct gfsi_names **out);
void gfsi_names_free(struct gfsi_names *t);
size_t gfsi_names_bytes(const struct gfsi_names *t);

/* For tables by name. */
uint64_t gfsi_names_hash(uint64_t dir, const char *name);

/* ---- the lease ---- */

/* Nothing is answered from `until` on. It never comes nearer. */
void gfsi_names_extend(struct gfsi_names *t, int64_t until);
/* From now on answers of this index, and later ones, are kept; until `fresh_until`. */
void gfsi_names_grant(struct gfsi_names *t, uint64_t id, uint64_t index, int64_t fresh_until);
bool gfsi_names_is_leased(const struct gfsi_names *t, uint64_t id, int64_t now);

/* Forgets the directory; 0: all. */
void gfsi_names_recall(struct gfsi_names *t, uint64_t id, int64_t now);
/* Forgets all, and the journal's index too, since the next leader may have a shorter journal. Only if no grant is on its way. */
void gfsi_names_reset(struct gfsi_names *t, int64_t now);
/* Forgets the directories that were not used for the longest time, until memory is below its maximum. Has to follow
 * whatever learns something. */
void gfsi_names_trim(struct gfsi_names *t, int64_t now);

/* ---- questions ----
 *
 * 1: *out has a packed FileInfo, and *out_index says of when it is. 0: not known. */

/* GFS_ENOENT: there is no such name. */
int gfsi_names_lookup(struct gfsi_names *t, int64_t now, uint64_t id, const char *name,
                      struct gfs_buf *out, uint64_t *out_index);
int gfsi_names_find(struct gfsi_names *t, int64_t now, uint64_t node, struct gfs_buf *out,
                    uint64_t *out_index);

/* Precedes each FileInfo of a listing in the buffer. */
struct gfsi_names_record {
    uint32_t length;
    bool partial; /* only name, number and type hold */
};
/* The names after `after`, at most `max`. */
int gfsi_names_list(struct gfsi_names *t, int64_t now, uint64_t id, const char *after, size_t max,
                    struct gfs_buf *out, uint64_t *out_index, bool *out_more);

/* The directory that has a name of this node; 0: none is known. */
uint64_t gfsi_names_parent(const struct gfsi_names *t, uint64_t node);
/* The directories in directory `id`, as far as they are known; calls `each` until that returns false. */
void gfsi_names_subdirs(const struct gfsi_names *t, uint64_t id,
                        bool (*each)(void *arg, uint64_t dir), void *arg);

/* For how long a kernel may believe an answer of this index: the name that leads to the node, and its attributes. */
void gfsi_names_tell(struct gfsi_names *t, int64_t now, uint64_t node, uint64_t index,
                     int64_t *out_name_ns, int64_t *out_attr_ns);

/* See gfs_client_tell_name. */
int64_t gfsi_names_tell_name(struct gfsi_names *t, int64_t now, uint64_t node, uint64_t index);
/* Until when a kernel may believe a name of a directory that was forgotten here. */
int64_t gfsi_names_kernel_until(const struct gfsi_names *t);
/* See gfs_client_watch. */
int64_t gfsi_names_watch(struct gfsi_names *t, int64_t now, uint64_t node, uint64_t index,
                         int64_t ns);

/* ---- answers of the masters ---- */

/* `info` NULL: there is no such name. */
void gfsi_names_learn(struct gfsi_names *t, uint64_t id, const char *name,
                      const Goosefs__V1__FileInfo *info, uint64_t index);
/* A directory's own attributes. */
void gfsi_names_learn_dir(struct gfsi_names *t, const Goosefs__V1__FileInfo *info, uint64_t index);
/* A page of a listing. Pages that follow each other make a directory completely known. */
void gfsi_names_learn_page(struct gfsi_names *t, uint64_t id, const char *after,
                           const Goosefs__V1__ListStatusResponse *page);
/* A file's ticket is of no use any more, or its attributes are not: it is asked for again. */
void gfsi_names_forget(struct gfsi_names *t, uint64_t node);
/* A file of the directory was opened, and the masters were asked for its ticket. Has to precede what they answer. */
void gfsi_names_asked_ticket(struct gfsi_names *t, uint64_t id, uint64_t node);
/* Whether it would pay to list the directory, with tickets: the masters were asked for names or tickets that are not known
 * here. *out_after: how far it is known already. */
bool gfsi_names_wants_list(struct gfsi_names *t, uint64_t id, const char **out_after);

/* ---- own changes ----
 *
 * What one touches is not answered from here while it is on its way. */
#define GFSI_NAMES_TOUCHED_MAX 6
struct gfsi_names_change { /* in the caller's storage; begins as all zero */
    unsigned n;
    bool writes; /* the file of its answer is open for this client */
    struct {
        uint64_t dir;     /* 0: an inode's attributes */
        const char *name; /* borrowed until the end */
        uint64_t node;
        uint64_t stamp;
        bool alone;
    } touched[GFSI_NAMES_TOUCHED_MAX];
};
void gfsi_names_touch(struct gfsi_names *t, struct gfsi_names_change *change, uint64_t dir,
                      const char *name);
void gfsi_names_touch_node(struct gfsi_names *t, struct gfsi_names_change *change, uint64_t node);
/* It was made, and the journal had this index then; 0: it was not. Afterwards all that it touched is unknown, until: */
void gfsi_names_changed(struct gfsi_names *t, struct gfsi_names_change *change, uint64_t index);
/* What the change's answer says of one of the names that it touched. Has no effect if another change of the name was on
 * its way at the same time. */
void gfsi_names_result(struct gfsi_names *t, const struct gfsi_names_change *change, uint64_t id,
                       const char *name, const Goosefs__V1__FileInfo *info, uint64_t index);

/* ---- changes under a delegation (names_predict.c) ----
 *
 * The masters hear of such a change later, so what it leads to is computed here. */

/* Before the masters are asked something. */
uint64_t gfsi_names_stamp(const struct gfsi_names *t);
/* What is learnt from now on is the answer to a question with this stamp. Where a change was predicted since, it may lack that, and
 * is not kept. UINT64_MAX: no such change can be missing. */
void gfsi_names_answer_is_of(struct gfsi_names *t, uint64_t stamp);

/* A delegation vouches for a directory until then, and answers of this index and later ones are kept. `empty`: it has no names. */
void gfsi_names_trust(struct gfsi_names *t, int64_t now, const Goosefs__V1__FileInfo *info,
                      uint64_t index, int64_t until, bool empty);
/* Forgets the directories that only a delegation vouches for. */
void gfsi_names_distrust(struct gfsi_names *t, int64_t now);

/* Makes room for more names in a directory that has reached `dir_max`. If all of its names were known, nearly every other name is
 * still known to be absent. */
void gfsi_names_evict(struct gfsi_names *t, uint64_t id);

/* Whether all names of a directory are known; whether it has none; whether a change of one is on its way to the masters. */
bool gfsi_names_is_complete(struct gfsi_names *t, int64_t now, uint64_t id);
bool gfsi_names_is_empty(struct gfsi_names *t, int64_t now, uint64_t id);
bool gfsi_names_is_changing(struct gfsi_names *t, uint64_t id);

/* A name leads to this from now on; NULL: to nothing. Returns the index under which it is kept. */
uint64_t gfsi_names_predict(struct gfsi_names *t, uint64_t id, const char *name,
                            const Goosefs__V1__FileInfo *info);
/* The same for a directory's own attributes. */
uint64_t gfsi_names_predict_dir(struct gfsi_names *t, const Goosefs__V1__FileInfo *info);

#ifdef __cplusplus
}
#endif
#endif
