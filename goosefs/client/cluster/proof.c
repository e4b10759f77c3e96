/* Whether it is a worker that answers at its address. One that has died leaves the address to whoever takes it, before
 * the masters count it as lost: a stranger would get what is written, and choose what is read. */
#include "client_priv.h"

#include <string.h>

#include <gfs/base/auto.h>

/* A master that has no keys yet gives none, and the former proof stays. */
void gfsi_client_proof_learn(struct gfs_client *client,
                             const Goosefs__V1__ListWorkersResponse *response)
{
    const ProtobufCBinaryData *salt = &response->proof_salt, *secret = &response->proof_secret;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    struct gfs_proof *proof = &client->worker_proof;
    if (salt->len == sizeof(proof->salt) && secret->len == sizeof(proof->secret)) {
        client->has_worker_proof = true;
        proof->key = response->proof_key;
        memcpy(proof->salt, salt->data, sizeof(proof->salt));
        memcpy(proof->secret, secret->data, sizeof(proof->secret));
    }
}

static bool find_proof(struct gfs_client *client, struct gfs_proof *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    *out = client->worker_proof;
    return client->has_worker_proof;
}

int gfsi_client_proof_ask(struct gfs_client *client, struct gfsi_client_conn *conn,
                          int64_t deadline, struct gfs_err *err)
{
    uint8_t frame[GFS_CHALLENGE_FRAME_SIZE];
    if (!find_proof(client, &conn->challenge.proof)) {
        gfsi_client_workers_want_refresh(client);
        return gfs_err_set(err, GFS_EUNAVAIL, "the masters have no keys for workers yet");
    }
    const int rc = gfs_challenge_make(&conn->challenge, frame, err);
    return rc < 0 ? rc : gfsi_client_conn_send(client, conn, frame, sizeof(frame), deadline, err);
}

struct source {
    struct gfs_client *client;
    struct gfsi_client_conn *conn;
    int64_t deadline;
};

static int receive(void *arg, void *data, size_t len, struct gfs_err *err)
{
    const struct source *from = arg;
    const int rc = gfsi_client_conn_recv(from->client, from->conn, data, len, from->deadline, err);
    return rc == GFS_EUNAVAIL && from->conn->tls == NULL ? gfs_challenge_explain_hang_up(false, err)
                                                         : rc;
}

static bool is_any(const struct gfsi_client_workers *workers, const struct gfs_challenge *challenge,
                   const struct gfs_challenge_answer *answer)
{
    for (size_t i = 0; i < workers->n; i++) {
        if ((uint32_t)workers->ids[i] == answer->claimed_id &&
            gfs_challenge_is_answered_by(challenge, answer, workers->ids[i])) {
            return true;
        }
    }
    return false;
}

int gfsi_client_proof_take_answer(struct gfs_client *client,
                                  const struct gfsi_client_worker *worker,
                                  const struct gfsi_client_workers *others,
                                  struct gfsi_client_conn *conn, int64_t deadline,
                                  struct gfs_err *err)
{
    struct source from = {.client = client, .conn = conn, .deadline = deadline};
    struct gfs_challenge_answer answer;
    const int rc = gfs_challenge_take_answer(receive, &from, &answer, err);
    if (rc < 0) {
        return rc;
    }
    if (gfs_challenge_is_answered_by(&conn->challenge, &answer, worker->id) ||
        (others != NULL && is_any(others, &conn->challenge, &answer))) {
        conn->unproven = false;
        return 0;
    }
    return gfs_err_set(err, GFS_EPROTO, "a stranger answers in a worker's place");
}

int gfsi_client_proof_check(struct gfs_client *client, const struct gfsi_client_worker *worker,
                            const struct gfsi_client_workers *others, struct gfsi_client_conn *conn,
                            int64_t deadline, struct gfs_err *err)
{
    const int rc = gfsi_client_proof_ask(client, conn, deadline, err);
    return rc < 0 ? rc : gfsi_client_proof_take_answer(client, worker, others, conn, deadline, err);
}

int gfsi_client_proof_claimed_id(struct gfs_client *client, struct gfsi_client_conn *conn,
                                 int64_t deadline, uint32_t *out)
{
    struct gfs_data_header frame = {.magic = GFS_DATA_MAGIC, .type = GFS_DATA_PING};
    int rc = gfsi_client_conn_send(client, conn, &frame, sizeof(frame), deadline, NULL);
    rc = rc < 0 ? rc : gfsi_client_conn_recv(client, conn, &frame, sizeof(frame), deadline, NULL);
    if (rc < 0 || frame.magic != GFS_DATA_MAGIC || frame.status != 0) {
        return rc < 0 ? rc : GFS_EPROTO;
    }
    *out = frame.worker;
    return 0;
}
