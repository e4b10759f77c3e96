/* What a leader knows of writers beside the journal: when each was heard of last, and who is about to open a
 * file whose bytes have to be copied first. A new leader begins with nothing, so it waits for each writer as
 * long as for one that has just opened its file. Any thread. */
#ifndef GFSI_WRITERS_PRIV_H
#define GFSI_WRITERS_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/sdk/model.h>

#include "namespace/ns_priv.h"

#include "goosefs_journal.pb-c.h"
#include "goosefs_master.pb-c.h"

#define GFSI_WRITERS_MAX   1000000
#define GFSI_WRITER_SILENT (INT64_C(60) * 1000) /* ms: another one may take the file over */
#define GFSI_WRITER_AWAY                                                                           \
    (INT64_C(30) * 1000) /* ... and if it does not want the present bytes, already then */

#define GFSI_WRITER_SDK                                                                            \
    (INT64_C(15) * 60 * 1000) /* of GooseFS's own clients: they report nothing between two blocks */

struct gfs_master;
struct gfsi_master_writers;

enum gfsi_master_soundness {
    GFSI_COPY_SOUND,
    GFSI_COPY_IN_DOUBT, /* may lack unsynced bytes */
    GFSI_COPY_FAILED,   /* may lack any byte */
};

/* What a worker has said that it has of a file which is written. */
struct gfsi_master_written {
    uint64_t worker;
    uint64_t length;
    int64_t heard_ms; /* monotonic */
    enum gfsi_master_soundness soundness;
};

struct gfsi_master_writer {
    uint64_t inode_id;
    uint64_t
        session; /* in its tickets: a later one with a higher number ends it (gfs/ticket/ticket.h) */
    uint64_t index;   /* of the latest view in which it was the file's writer */
    int64_t heard_ms; /* monotonic */
    uint64_t client;  /* session of its leases, which tells earlier that it is gone; 0: not known */
    uint64_t host;    /* from which we heard of it; 0: from none yet */
    uint64_t
        length_max; /* up to which it was told to write, at most; UINT64_MAX: as long as it wants */
    bool left;      /* one of GooseFS's own clients has broken off while it wrote */
    bool copies;    /* the journal does not know it yet: it brings the bytes to these workers */
    struct gfsi_master_holders at;
    struct gfsi_master_written has[GFSI_HOLDERS_MAX];
    size_t n_has;
};

/* A writer that this leader first hears of now, in `view`. */
struct gfsi_master_writer gfsi_master_writer_begin(const struct gfsi_master_view *view,
                                                   uint64_t inode_id,
                                                   const struct gfsi_master_holders *at);

/* After so much silence, in ms, a writer counts as gone. */
static inline int64_t gfsi_master_writer_patience(const struct gfsi_master_writer *writer)
{
    return gfs_sdk_is_proof(writer->at.proof) && !writer->left ? GFSI_WRITER_SDK
                                                               : GFSI_WRITER_SILENT;
}

bool gfsi_master_writer_is_silent(const struct gfsi_master_writer *writer);

/* Whether the file may be closed: the writer is silent, and a sound copy has told the length, or no absent holder is awaited any
 * longer. A close without such a word would cut acknowledged bytes off. If these may be synced, no absence is too long.
 * writer->at has to be the journal's present one. */
bool gfsi_master_writer_may_end(const struct gfs_master *m,
                                const struct gfsi_master_writer *writer);

/* Who writes the file, for people, and when it is given up. */
void gfsi_master_writers_describe(struct gfsi_master_writers *w, uint64_t inode_id,
                                  char out[GFS_ERR_TEXT_MAX]);

/* At most `max` writers: GFSI_WRITERS_MAX. */
int gfsi_master_writers_new(size_t max, struct gfsi_master_writers **out);
void gfsi_master_writers_free(struct gfsi_master_writers *w); /* NULL is fine */

/* A worker's heartbeat, by the registry's clock. A master that has had none for long is cut off or was frozen, and knows only old
 * lengths of files. So every writer's silence begins anew when that ends. */
void gfsi_master_writers_beat(struct gfsi_master_writers *w, int64_t now_ms);
/* The end of the last such time: `now_ms` while it lasts, INT64_MIN if there was none. */
int64_t gfsi_master_writers_deaf_until(struct gfsi_master_writers *w, int64_t now_ms);

/* Each second, by the same clock: this master serves requests. `refuses`: but its journal has no room. A master that was paused,
 * stuck or full has missed reports and renewals of locks, so the silence of every client begins anew when that ends. */
void gfsi_master_writers_pulse(struct gfsi_master_writers *w, int64_t now_ms, bool refuses);
/* The end of the last such time: now while it lasts, INT64_MIN if there was none. */
int64_t gfsi_master_writers_stalled_until(struct gfsi_master_writers *w);

/* What is known of the writer of a file in this term of the leader. */
bool gfsi_master_writers_get(struct gfsi_master_writers *w, uint64_t term, uint64_t inode_id,
                             struct gfsi_master_writer *out);

/* Calls `each` for all writers that are not silent, under the table's mutex. */
void gfsi_master_writers_each(struct gfsi_master_writers *w, uint64_t term,
                              void (*each)(void *arg, const struct gfsi_master_writer *writer),
                              void *arg);

/* Whether this leader is so new that a writer which it has not heard of may be one of the leader before. */
bool gfsi_master_writers_is_new(struct gfsi_master_writers *w, uint64_t term);

/* Keeps it, in place of what was known of the file, unless that is another writer with a later `index`.
 * BUSY: too many, all in all or of its host; NOMEM. */
int gfsi_master_writers_put(struct gfsi_master_writers *w, uint64_t term,
                            const struct gfsi_master_writer *writer);

/* The same for a writer that only the journal knows. CHANGED: entries after its `index` may have closed the file. */
int gfsi_master_writers_adopt(struct gfsi_master_writers *w, uint64_t term,
                              const struct gfsi_master_writer *writer, struct gfsi_master_ns *ns);

/* The writer of a file was told how long it may become. */
void gfsi_master_writers_grant(struct gfsi_master_writers *w, uint64_t inode_id, uint64_t writer,
                               uint64_t length_max);

/* The lower half of a writer's number: the first of `count` consecutive ones. Workers keep files by it, so it does not come
 * twice soon. */
uint32_t gfsi_master_writers_number(struct gfsi_master_writers *w, uint32_t count);

/* Whether the journal names the worker as having a copy of the file. */
bool gfsi_master_is_holder(const struct gfsi_master_holders *at, uint64_t worker);

/* A worker says how much it has of a file. Without effect if the writer is another one by now. */
void gfsi_master_writers_has(struct gfsi_master_writers *w, uint64_t term, uint64_t worker,
                             const Goosefs__V1__WrittenFile *file);

/* The entry that ends the writer of a file, with all that its workers have: write(2) has returned for that, also if the
 * writer did not live to report it. The entry is refused if the writer has reported since `view`.
 * `at` has to live as long as the entry. */
void gfsi_master_writers_end_entry(const struct gfs_master *m, struct gfsi_master_view *view,
                                   const struct gfsi_master_inode *inode,
                                   const struct gfsi_master_holders *at,
                                   const struct gfsi_master_writer *writer,
                                   Goosefs__V1__WriteEntry *out);

/* Whether a file that is closed now stays with the workers: its write type says so. */
bool gfsi_master_keeps(const struct gfs_master *m, struct gfsi_master_view *view,
                       const struct gfsi_master_inode *inode);

/* The same for one that was written: GooseFS's own clients give each file a write type. */
bool gfsi_master_keeps_written(const struct gfs_master *m, struct gfsi_master_view *view,
                               const struct gfsi_master_inode *inode,
                               const struct gfsi_master_holders *at);

/* How many workers have what is written on a mount, if there are as many. */
size_t gfsi_master_copies_of(const struct gfs_master *m, struct gfsi_master_view *view,
                             uint32_t mount_id);

/* The file has no writer any more, unless it has another one by now. */
void gfsi_master_writers_closed(struct gfsi_master_writers *w, uint64_t inode_id, uint64_t writer);

#endif
