/* The first exchange on a data connection, for clients and for workers that read from workers: the caller sends a challenge, and
 * the answer shows the peer's protocol level and which worker it is (proof.h).
 *
 * Thread: any. */
#ifndef GFS_TICKET_CHALLENGE_H
#define GFS_TICKET_CHALLENGE_H

#include <gfs/base/err.h>
#include <gfs/ticket/proof.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_CHALLENGE_FRAME_SIZE 64

struct gfs_challenge {
    struct gfs_proof proof; /* the caller sets it */
    uint8_t nonce[GFS_PROOF_NONCE_SIZE];
};

struct gfs_challenge_answer {
    uint8_t proof[GFS_PROOF_ANSWER_SIZE];
    uint32_t claimed_id; /* over a unix socket: the low half of the worker's id */
};

/* Draws the nonce, and writes the frame to send. GFS_EIO: no random numbers. */
int gfs_challenge_make(struct gfs_challenge *challenge, uint8_t out[GFS_CHALLENGE_FRAME_SIZE],
                       struct gfs_err *err);

/* Exactly `len` bytes of the connection, or an error. */
typedef int gfs_challenge_receive(void *arg, void *data, size_t len, struct gfs_err *err);

/* Errors: those of `receive`; GFS_EUNAVAIL if the worker refuses, with its reason, or has another protocol level; GFS_EPROTO if
 * the peer is no worker. */
int gfs_challenge_take_answer(gfs_challenge_receive *receive, void *arg,
                              struct gfs_challenge_answer *out, struct gfs_err *err);

bool gfs_challenge_is_answered_by(const struct gfs_challenge *challenge,
                                  const struct gfs_challenge_answer *answer, uint64_t worker);

/* The protocol level in the magic of a frame; -1: the frame is of another protocol. */
int gfs_challenge_level_of(uint32_t magic);

/* Says why a worker may have closed the connection before its first byte. Returns GFS_EUNAVAIL. */
int gfs_challenge_explain_hang_up(bool tls, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
