#include <gfs/ticket/challenge.h>

#include <assert.h>
#include <endian.h>
#include <string.h>
#include <sys/random.h>

#include <gfs/base/protocol_level.h>
#include <gfs/client/data_proto.h>

struct frame {
    struct gfs_data_header header;
    struct gfs_data_challenge body;
} __attribute__((packed));

static_assert(sizeof(struct frame) == GFS_CHALLENGE_FRAME_SIZE &&
                  sizeof(((struct frame *)0)->body.salt) == GFS_PROOF_SALT_SIZE &&
                  sizeof(((struct frame *)0)->body.nonce) == GFS_PROOF_NONCE_SIZE &&
                  GFS_DATA_PROOF_SIZE == GFS_PROOF_ANSWER_SIZE,
              "data_proto.h has the sizes of proof.h");

int gfs_challenge_make(struct gfs_challenge *challenge, uint8_t out[GFS_CHALLENGE_FRAME_SIZE],
                       struct gfs_err *err)
{
    struct frame frame = {.header = {.magic = htole32(GFS_DATA_MAGIC),
                                     .type = htole16(GFS_DATA_PING),
                                     .body_len = htole32(sizeof(frame.body))},
                          .body = {.key = htole64(challenge->proof.key)}};

    if (getrandom(challenge->nonce, GFS_PROOF_NONCE_SIZE, 0) != GFS_PROOF_NONCE_SIZE) {
        return gfs_err_set(err, GFS_EIO, "no random numbers");
    }
    memcpy(frame.body.salt, challenge->proof.salt, GFS_PROOF_SALT_SIZE);
    memcpy(frame.body.nonce, challenge->nonce, GFS_PROOF_NONCE_SIZE);
    memcpy(out, &frame, sizeof(frame));
    return 0;
}

int gfs_challenge_take_answer(gfs_challenge_receive *receive, void *arg,
                              struct gfs_challenge_answer *out, struct gfs_err *err)
{
    struct gfs_data_header header;
    char body[GFS_ERR_TEXT_MAX] = "";
    int rc = receive(arg, &header, sizeof(header), err);

    if (rc < 0) {
        return rc;
    }

    const int level = gfs_challenge_level_of(le32toh(header.magic));
    const uint32_t len = le32toh(header.body_len);
    const bool refused = header.status != 0;

    if (level >= 0 && level != GFS_PROTOCOL_LEVEL) {
        return gfs_err_set(err, GFS_EUNAVAIL,
                           "the worker has protocol level %d, and this process level %d", level,
                           GFS_PROTOCOL_LEVEL);
    }
    if (level < 0 || (refused ? len >= sizeof(body) : len != GFS_PROOF_ANSWER_SIZE)) {
        return gfs_err_set(err, GFS_EPROTO, "a stranger answers in a worker's place");
    }

    rc = receive(arg, body, len, err);
    if (rc < 0 || refused) {
        return rc < 0 ? rc : gfs_err_set(err, GFS_EUNAVAIL, "the connection is refused: %s", body);
    }
    memcpy(out->proof, body, GFS_PROOF_ANSWER_SIZE);
    out->claimed_id = le32toh(header.worker);
    return 0;
}

bool gfs_challenge_is_answered_by(const struct gfs_challenge *challenge,
                                  const struct gfs_challenge_answer *answer, uint64_t worker)
{
    return gfs_proof_is_right(&challenge->proof, challenge->nonce, worker, answer->proof);
}

int gfs_challenge_level_of(uint32_t magic)
{
    const int level = (int)(magic >> 24) - (int)(GFS_DATA_MAGIC >> 24) + GFS_PROTOCOL_LEVEL;

    return (magic ^ GFS_DATA_MAGIC) << 8 == 0 && level >= 0 ? level : -1;
}

int gfs_challenge_explain_hang_up(bool tls, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EUNAVAIL,
                       "the worker closed the connection without an answer: it is stopping or "
                       "overloaded, %sor has protocol level 1, and this process level %d",
                       tls ? "has no certificates, " : "", GFS_PROTOCOL_LEVEL);
}
