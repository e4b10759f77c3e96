/* How many requests one origin host gets at a time, and how many of them may be repeats. No clock, no
 * lock: host.c has both.
 *
 *   served       the window grows by one request for each window of them, up to its maximum
 *   overloaded   the window is halved, once for all requests that were under way together
 *
 * A host that is down costs each caller its tries until the stock of repeats is empty. From then on a
 * request is sent once, so that repeats here and those of the callers above do not multiply.
 *
 * A host that limits the rate may refuse most requests even with a window of one. When its refusals have taken half
 * of the stock, requests begin a gap apart. The gap follows the refusals as the window does, and repeats are free. */
#ifndef GFSI_HTTP_PACE_H
#define GFSI_HTTP_PACE_H

#include <stdbool.h>
#include <stdint.h>

#define GFSI_HTTP_REPEATS_MAX 64 /* in stock; each request that is served adds one */

enum gfsi_http_outcome {
    GFSI_HTTP_SERVED,
    GFSI_HTTP_OVERLOADED, /* 429 and 503 */
    GFSI_HTTP_FAILED,     /* says nothing about how busy the host is */
};

/* Begins as zeros, with gfsi_http_pace_widen. */
struct gfsi_http_pace {
    uint32_t max;
    double window;
    uint32_t running;
    uint64_t begun;   /* requests so far: the number of the last one */
    uint64_t lowered; /* up to this number they ran in the window before it was halved */
    uint32_t spent;   /* of the stock of repeats */
    int64_t gap_ns;   /* 0: the host is not known to limit the rate */
    uint32_t
        grace; /* failures until a gap counts as no help: the host is down, or refuses at random */
};

/* Raises the maximum, and the window with it. */
void gfsi_http_pace_widen(struct gfsi_http_pace *pace, uint32_t max);
bool gfsi_http_pace_free(const struct gfsi_http_pace *pace); /* may a request begin? */
uint64_t gfsi_http_pace_begin(struct gfsi_http_pace *pace);  /* returns its number */
void gfsi_http_pace_end(struct gfsi_http_pace *pace, uint64_t number,
                        enum gfsi_http_outcome outcome);
bool gfsi_http_pace_repeat(struct gfsi_http_pace *pace); /* takes one from the stock */

#endif
