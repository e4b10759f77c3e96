/* The rules of a load: when its files are listed, given to workers and looked at again, and when it has ended. Without
 * clock, lock, network or namespace: service/loads/load_thread.c carries out what gfsi_load_next says.
 *
 *   LISTS ──> COUNTS ──> LOADS ──(a round in which all was there)──> COMPLETE
 *     │         │         │  ▲
 *     │         │         │  └── the next round, as long as rounds find more
 *     ▼         ▼         ▼
 *   FAILED: no such path, an origin that does not answer, too little room, rounds that find no more
 *
 * A round gives every part of every file to its worker, which fetches what it lacks. So the last round is the proof: each
 * worker had all of its parts, and nothing was fetched that could have taken the place of something else. Whatever went
 * wrong before, a worker or a master that was lost, a file that has changed, an origin that said no, is mended by the next round. */
#ifndef GFSI_LOAD_PRIV_H
#define GFSI_LOAD_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>

#include "goosefs_master.pb-c.h"

#define GFSI_LOAD_MISSING_MAX 10  /* files that are named */
#define GFSI_LOAD_WHY_MAX     200 /* bytes of what is said of each */
#define GFSI_LOAD_COPIES_MAX  16  /* of a pin, and in LoadTarget.copies of the journal */

/* The live workers, as far as loads are concerned. */
struct gfsi_load_cluster {
    size_t workers;
    uint64_t capacity; /* bytes that stay cached */
    uint64_t who;      /* changes when a worker comes or goes */
    bool settled;      /* this leader has had the time to hear of all of them */
};

struct gfsi_load_missing {
    uint64_t inode_id;
    char why[GFSI_LOAD_WHY_MAX];
};

struct gfsi_load_sum {
    uint64_t files;
    uint64_t bytes; /* with all copies */
    uint64_t files_done;
    uint64_t bytes_done;
};

enum gfsi_load_phase { GFSI_LOAD_LISTS, GFSI_LOAD_COUNTS, GFSI_LOAD_LOADS, GFSI_LOAD_ENDED };

enum gfsi_load_step {
    GFSI_LOAD_WAIT,  /* for parts that workers have, or for next_ms */
    GFSI_LOAD_LIST,  /* then tell gfsi_load_listed */
    GFSI_LOAD_COUNT, /* walk through all files: gfsi_load_count, then gfsi_load_counted */
    GFSI_LOAD_GIVE, /* walk through all files: give the parts of this pass to workers, then gfsi_load_walked */
    GFSI_LOAD_END, /* `state` and `why` say how it ended */
};

struct gfsi_load {
    enum gfsi_load_phase phase;
    Goosefs__V1__LoadState state;
    char why[GFS_ERR_TEXT_MAX]; /* it failed, or what it waits for; "": nothing */
    unsigned copies;            /* the most that a target wants */
    unsigned round;             /* from 1 */
    unsigned pass; /* of the round. 0: to the home workers; 1: to the workers of all other copies */
    unsigned vain; /* tries in a row that were of no use */
    unsigned upload_waits; /* rounds that lacked nothing but uploads */
    bool seen_all;         /* a round has ended without skipping a file */
    int64_t next_ms;
    struct gfsi_load_sum total;
    struct gfsi_load_sum best; /* what users see */
    uint64_t capacity;

    /* Of this round. */
    struct gfsi_load_sum now;
    uint64_t who;
    uint64_t most;          /* parts that were there in a former one */
    uint64_t there;         /* parts that were there */
    uint64_t fetched;       /* ... that were not, ... */
    uint64_t fetched_files; /* ... of so many files ... */
    uint64_t fetched_bytes; /* ... and bytes */
    uint64_t failed;
    uint64_t awaited;  /* files whose copies need their upload */
    uint64_t homeless; /* files that failed in the first pass */
    uint64_t waits;    /* parts that workers have */
    bool was_hopeless; /* so the walk may have skipped files */
    bool walked;       /* all of this pass were given out */
    struct gfsi_load_missing missing[GFSI_LOAD_MISSING_MAX];
    size_t n_missing;
};

void gfsi_load_begin(struct gfsi_load *l, unsigned copies);

/* What is to be done now. Told again until it is. */
enum gfsi_load_step gfsi_load_next(struct gfsi_load *l, int64_t now_ms,
                                   const struct gfsi_load_cluster *cluster);

/* All targets are listed, or one can't be. `why` has the path. */
void gfsi_load_listed(struct gfsi_load *l, int64_t now_ms, int rc, const char *why);

/* Nothing can help. */
void gfsi_load_fail(struct gfsi_load *l, const char *why);

/* A file that the walk has come to. */
void gfsi_load_count(struct gfsi_load *l, uint64_t bytes, unsigned copies);
void gfsi_load_counted(struct gfsi_load *l, const struct gfsi_load_cluster *cluster);

/* A file of this pass: `bytes` are those of the copies of this pass, `last` says that it wants no further one. */
void gfsi_load_file_begins(struct gfsi_load *l, uint64_t bytes, bool last);
/* `rc` 0: all of its parts are cached. `fetched`: some were not before this round. */
void gfsi_load_file_ends(struct gfsi_load *l, uint64_t inode_id, bool last, bool fetched, int rc,
                         const char *why);
/* It is empty, or dirty and cached where it was written. */
void gfsi_load_file_needs_no_part(struct gfsi_load *l, uint64_t bytes);
/* Instead of a file's beginning: a later round has to make its copies. */
void gfsi_load_file_awaits_upload(struct gfsi_load *l);
/* One of its parts, of so many bytes that count. */
void gfsi_load_part_begins(struct gfsi_load *l);
void gfsi_load_part_ends(struct gfsi_load *l, uint64_t bytes, bool fetched, int rc);
void gfsi_load_walked(struct gfsi_load *l);
/* Too much fails for the rest of a pass to be worth a try. */
bool gfsi_load_is_hopeless(const struct gfsi_load *l);
/* Of one that has ended: whether workers were told of each of its files. */
bool gfsi_load_has_seen_all(const struct gfsi_load *l);

#endif
