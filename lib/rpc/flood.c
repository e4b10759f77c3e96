#include "flood.h"

#include <string.h>

#include <gfs/base/clock.h>

#define PREFACE 24 /* bytes, before the first frame */

/* A stream that is reset does not count among those that are open, but gRPC keeps its call until the server has looked at
 * it. A client that does its part takes few calls back before that. */
#define CALLS_MAX    1024
#define CALLS_FORGET 100 /* in a second */

/* Of frames without content a connection needs some in a second. Windows are enlarged more often, as bytes are read. */
#define WORK_MAX     1000000
#define WORK_FORGET  100000 /* in a second */
#define WORK_WINDOW  1
#define WORK_NOTHING 50

enum { DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PUSH_PROMISE, PING, GOAWAY, WINDOW_UPDATE };

void gfsi_rpc_flood_begin(struct gfsi_rpc_flood *flood, int64_t now)
{
    *flood = (struct gfsi_rpc_flood){.skip = PREFACE, .since = now};
}

static int64_t less(int64_t value, int64_t by)
{
    return value > by ? value - by : 0;
}

static void forget(struct gfsi_rpc_flood *flood, int64_t now)
{
    const int64_t tenths = (now - flood->since) / (GFS_NS_PER_S / 10);

    if (tenths > 0) {
        flood->calls = less(flood->calls, tenths * CALLS_FORGET / 10);
        flood->work = less(flood->work, tenths * WORK_FORGET / 10);
        flood->since += tenths * (GFS_NS_PER_S / 10);
    }
}

static void count(struct gfsi_rpc_flood *flood, unsigned type, size_t len)
{
    if (type == HEADERS) {
        flood->calls++;
        flood->resets++;
    } else if (type == RST_STREAM && flood->resets > 0) {
        flood->resets--;
    } else if (type == WINDOW_UPDATE) {
        flood->work += WORK_WINDOW;
    } else if (type != DATA || len == 0) {
        flood->work += WORK_NOTHING;
    }
}

bool gfsi_rpc_flood_read(struct gfsi_rpc_flood *flood, const uint8_t *bytes, size_t len,
                         int64_t now)
{
    forget(flood, now);
    while (len > 0) {
        const bool skips = flood->skip > 0;
        const size_t want = skips ? flood->skip : GFSI_FLOOD_HEAD - flood->n_head;
        const size_t n = len < want ? len : want;

        if (skips) {
            flood->skip -= n;
        } else {
            memcpy(flood->head + flood->n_head, bytes, n);
            flood->n_head += n;
        }
        bytes += n;
        len -= n;
        if (flood->n_head == GFSI_FLOOD_HEAD) {
            const uint8_t *head = flood->head;

            flood->skip = (size_t)head[0] << 16 | (size_t)head[1] << 8 | head[2];
            flood->n_head = 0;
            count(flood, head[3], flood->skip);
        }
    }
    return flood->calls <= CALLS_MAX && flood->work <= WORK_MAX;
}

void gfsi_rpc_flood_got_call(struct gfsi_rpc_flood *flood)
{
    flood->calls = less(flood->calls, 1);
    /* A client may end its request with a DATA frame that is empty: tonic does. */
    flood->work = less(flood->work, WORK_NOTHING);
}
