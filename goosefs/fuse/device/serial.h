/* Detects a serial stream of requests: each is short, and comes after the reply to the one before, as from tar or rm. A single thread
 * serves such a stream faster than the pool does (docs/decisions/028-busy-polling.md). The callers' pids cannot tell, because
 * they are all 0 outside the client's pid namespace.
 *
 * Thread: any. Concurrent calls may lose an update, which makes the verdict late but no request fail. */
#ifndef GFSI_FUSE_SERIAL_H
#define GFSI_FUSE_SERIAL_H

#include <stdbool.h>
#include <stdint.h>

#define GFSI_SERIAL_SHORT_NS 500000 /* a longer request ends the stream */
#define GFSI_SERIAL_RUN      32     /* requests that begin one */

/* Zeroed at first. */
struct gfsi_fuse_serial {
    int score;
};

/* A request has taken `ns` until its reply. `overlapped`: its caller did not wait for it, as for RELEASE, or another
 * request was being served or queued by then. */
void gfsi_fuse_serial_note(struct gfsi_fuse_serial *serial, int64_t ns, bool overlapped);
void gfsi_fuse_serial_end(struct gfsi_fuse_serial *serial);
bool gfsi_fuse_serial_is_on(const struct gfsi_fuse_serial *serial);

#endif
