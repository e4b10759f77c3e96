/* The inside of the replicator: the copies that run or rest. */
#ifndef GFSI_COPY_TABLE_PRIV_H
#define GFSI_COPY_TABLE_PRIV_H

#include "replication/replicator_priv.h"

#define GFSI_COPIES_MAX        1024 /* that run or rest */
#define GFSI_WORKER_COPIES_MAX 256  /* that one worker has to copy */
#define GFSI_ADDRESS_MAX       300  /* "host:port" */

/* A closed file that one worker copies from another. */
enum gfsi_master_copy_state {
    GFSI_COPY_NONE, /* the place is free */
    GFSI_COPY_RUNS,
    GFSI_COPY_DONE,  /* to be recorded */
    GFSI_COPY_RESTS, /* until `rests_ms`: is recorded, or has failed */
};

struct gfsi_master_copy_source {
    uint64_t worker; /* 0: there is none */
    char address[GFSI_ADDRESS_MAX + 1];
};

struct gfsi_master_copy {
    enum gfsi_master_copy_state state;
    uint64_t inode_id;
    uint64_t writer;
    struct gfsi_master_copy_source from;
    struct gfsi_master_copy_source other; /* in case the copy of `from` is in doubt or unreadable */
    uint64_t to;
    uint64_t replaces; /* a worker that must be left, whose place `to` takes; 0: one was lost */
    bool repairs;      /* `to` is a holder already */
    bool lacks_room;   /* it rests because `to` is full */
    int64_t rests_ms;
};

struct gfsi_master_replicator {
    struct gfs_master *m;
    pthread_mutex_t mutex; /* guards `copies`; taken before that of write-back */
    struct gfsi_master_copy copies[GFSI_COPIES_MAX];

    /* Only gfsi_master_replicator_turn uses these. */
    struct gfsi_master_leadership leadership;
    struct gfsi_master_upload_state uploads;
    struct gfsi_master_todo search_at; /* where the search for lost copies goes on */
    int64_t search_ms;                 /* when it goes on */
    int64_t n_lost;                    /* files that it has found lost so far */
};

#endif
