/* Whose open(2) was answered with ESTALE a moment ago. The kernel looks the whole path up once more then, and a second ESTALE
 * is for its caller. So the second time an open makes do with what the first one has sent back.
 *
 * Callers share places: one that is forgotten here is sent back once more. All pods have process id 0, and so one
 * place. Thread: any. */
#ifndef GFSI_SENT_BACK_H
#define GFSI_SENT_BACK_H

#include <stdbool.h>
#include <stdint.h>

#define GFSI_SENT_BACK_MAX 4096

struct gfsi_fuse_sent_back {
    uint64_t places[GFSI_SENT_BACK_MAX]; /* atomic: the caller, and below it when, in ms; 0: none */
    int64_t inherited_ns; /* when this client followed another, whose table is lost; 0: never */
    int64_t pod_ns;       /* atomic: when process 0 was last sent back; 0: never */
};

/* Before the caller gets the answer. */
void gfsi_fuse_sent_back_note(struct gfsi_fuse_sent_back *t, uint32_t caller, int64_t now_ns);

/* Whether its open has to come once more. */
bool gfsi_fuse_sent_back_is(struct gfsi_fuse_sent_back *t, uint32_t caller, int64_t now_ns);

/* The same, when it has come. */
bool gfsi_fuse_sent_back_take(struct gfsi_fuse_sent_back *t, uint32_t caller, int64_t now_ns);

/* For an open that has a way without ESTALE: whether it is surely on its first try, although the two above may have forgotten it.
 * `began_ns`: of the request. */
bool gfsi_fuse_sent_back_is_first_try(struct gfsi_fuse_sent_back *t, uint32_t caller,
                                      int64_t began_ns);
#endif
