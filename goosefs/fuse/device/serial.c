#include "device/serial.h"

/* One program's requests overlap too: the kernel lets up to 8 in a row overtake a queued FORGET, a fifth of those of `rm -r`.
 * The score falls when more than a third overlap. */
#define SCORE_MAX    (2 * GFSI_SERIAL_RUN)
#define OVERLAP_COST 2

static int score_of(const struct gfsi_fuse_serial *serial)
{
    return __atomic_load_n(&serial->score, __ATOMIC_RELAXED);
}

/* A steady load writes nothing, so the threads share the cache line. */
static void set_score(struct gfsi_fuse_serial *serial, int score)
{
    if (score != score_of(serial)) {
        __atomic_store_n(&serial->score, score, __ATOMIC_RELAXED);
    }
}

void gfsi_fuse_serial_note(struct gfsi_fuse_serial *serial, int64_t ns, bool overlapped)
{
    const int score = score_of(serial) + (overlapped ? -OVERLAP_COST : 1);

    if (ns > GFSI_SERIAL_SHORT_NS || score < 0) {
        gfsi_fuse_serial_end(serial);
    } else if (score <= SCORE_MAX) {
        set_score(serial, score);
    }
}

void gfsi_fuse_serial_end(struct gfsi_fuse_serial *serial)
{
    set_score(serial, 0);
}

bool gfsi_fuse_serial_is_on(const struct gfsi_fuse_serial *serial)
{
    return score_of(serial) >= GFSI_SERIAL_RUN;
}
