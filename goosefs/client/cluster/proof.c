/* Whether it is a worker that answers at its address. One that has died leaves the address to whoever takes it, before
 * the masters count it as lost: a stranger would get what is written, and choose what is read. */
#include "client_priv.h"

#include <string.h>
#include <sys/random.h>

#include <gfs/base/auto.h>

_Static_assert(sizeof(((struct gfs_data_challenge *)0)->salt) == GFS_PROOF_SALT_SIZE &&
                   sizeof(((struct gfs_data_challenge *)0)->nonce) == GFS_PROOF_NONCE_SIZE &&
                   GFS_DATA_PROOF_SIZE == GFS_PROOF_ANSWER_SIZE,
               "data_proto.h has the sizes of proof.h");

void gfsi_client_proof_learn(struct gfs_client *client,
                             const Goosefs__V1__ListWorkersResponse *response)
{
    const ProtobufCBinaryData *salt = &response->proof_salt, *secret = &response->proof_secret;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    struct gfs_proof *proof = &client->worker_proof;
    client->has_worker_proof =
        salt->len == sizeof(proof->salt) && secret->len == sizeof(proof->secret);
    if (client->has_worker_proof) {
        proof->key = response->proof_key;
        memcpy(proof->salt, salt->data, sizeof(proof->salt));
        memcpy(proof->secret, secret->data, sizeof(proof->secret));
    }
}

/* False: the worker or the masters are of a version without proofs. */
static bool find_proof(struct gfs_client *client, const struct gfsi_client_worker *worker,
                       struct gfs_proof *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    *out = client->worker_proof;
    return worker->proves && client->has_worker_proof;
}

static int send_ping(struct gfs_client *client, struct gfsi_client_conn *conn, const void *body,
                     uint32_t len, int64_t deadline, struct gfs_err *err)
{
    char frame[sizeof(struct gfs_data_header) + sizeof(struct gfs_data_challenge)];
    const struct gfs_data_header header = {
        .magic = GFS_DATA_MAGIC, .type = GFS_DATA_PING, .id = 1, .body_len = len};
    memcpy(frame, &header, sizeof(header));
    if (len > 0) {
        memcpy(frame + sizeof(header), body, len);
    }
    return gfsi_client_conn_send(client, conn, frame, sizeof(header) + len, deadline, err);
}

static int receive_pong(struct gfs_client *client, struct gfsi_client_conn *conn,
                        struct gfs_data_header *pong, int64_t deadline, struct gfs_err *err)
{
    const int rc = gfsi_client_conn_recv(client, conn, pong, sizeof(*pong), deadline, err);
    return rc == 0 && pong->magic != GFS_DATA_MAGIC
               ? gfs_err_set(err, GFS_EPROTO, "it is no worker")
               : rc;
}

/* By a unix socket the header has the low half of the worker's id, so that few have to be tried. */
static bool is_any(const struct gfsi_client_workers *workers, const struct gfs_proof *proof,
                   const uint8_t *nonce, const uint8_t *answer, uint32_t half)
{
    for (size_t i = 0; i < workers->n; i++) {
        if ((uint32_t)workers->ids[i] == half &&
            gfs_proof_is_right(proof, nonce, workers->ids[i], answer)) {
            return true;
        }
    }
    return false;
}

int gfsi_client_proof_ask(struct gfs_client *client, const struct gfsi_client_worker *worker,
                          struct gfsi_client_conn *conn, int64_t deadline, struct gfs_err *err)
{
    struct gfs_data_challenge challenge;
    if (!find_proof(client, worker, &conn->proof)) {
        return GFS_EUNSUPPORTED;
    }
    if (getrandom(conn->nonce, sizeof(conn->nonce), 0) != (ssize_t)sizeof(conn->nonce)) {
        return gfs_err_set(err, GFS_EIO, "no random numbers");
    }
    conn->unproven = true;
    challenge.key = conn->proof.key;
    memcpy(challenge.salt, conn->proof.salt, sizeof(challenge.salt));
    memcpy(challenge.nonce, conn->nonce, sizeof(challenge.nonce));
    return send_ping(client, conn, &challenge, sizeof(challenge), deadline, err);
}

int gfsi_client_proof_take_answer(struct gfs_client *client,
                                  const struct gfsi_client_worker *worker,
                                  const struct gfsi_client_workers *others,
                                  struct gfsi_client_conn *conn, int64_t deadline,
                                  struct gfs_err *err)
{
    struct gfs_data_header pong;
    uint8_t answer[GFS_DATA_PROOF_SIZE];
    int rc = receive_pong(client, conn, &pong, deadline, err);
    if (rc == 0 && pong.status < 0) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the worker has no keys of the masters yet");
    }
    if (rc == 0 && pong.body_len == sizeof(answer)) {
        rc = gfsi_client_conn_recv(client, conn, answer, sizeof(answer), deadline, err);
    } else if (rc == 0) {
        rc = GFS_EPROTO;
    }
    if (rc < 0 && rc != GFS_EPROTO) {
        return rc;
    }
    if (rc == 0 &&
        (gfs_proof_is_right(&conn->proof, conn->nonce, worker->id, answer) ||
         (others != NULL && is_any(others, &conn->proof, conn->nonce, answer, pong.reserved)))) {
        conn->unproven = false;
        return 0;
    }
    return gfs_err_set(err, GFS_EPROTO, "a stranger answers in a worker's place");
}

int gfsi_client_proof_check(struct gfs_client *client, const struct gfsi_client_worker *worker,
                            const struct gfsi_client_workers *others, struct gfsi_client_conn *conn,
                            int64_t deadline, struct gfs_err *err)
{
    const int rc = gfsi_client_proof_ask(client, worker, conn, deadline, err);
    return rc < 0 ? rc : gfsi_client_proof_take_answer(client, worker, others, conn, deadline, err);
}

int gfsi_client_proof_claimed_id(struct gfs_client *client, struct gfsi_client_conn *conn,
                                 int64_t deadline, uint32_t *out)
{
    struct gfs_data_header pong = {.magic = 0};
    int rc = send_ping(client, conn, NULL, 0, deadline, NULL);
    rc = rc == 0 ? receive_pong(client, conn, &pong, deadline, NULL) : rc;
    if (rc == 0) {
        *out = pong.body_len == 0 ? pong.reserved : 0;
    }
    return rc;
}

int gfsi_client_proof_ping(struct gfs_client *client, const struct gfsi_client_worker *worker,
                           struct gfsi_client_conn *conn, bool here, int64_t deadline)
{
    uint32_t half = 0;
    int rc = gfsi_client_proof_check(client, worker, NULL, conn, deadline, NULL);
    if (rc != GFS_EUNSUPPORTED) {
        return rc;
    }
    rc = gfsi_client_proof_claimed_id(client, conn, deadline, &half);
    return rc == 0 && here && (half == 0 || half != (uint32_t)worker->id) ? GFS_EUNSUPPORTED : rc;
}
