/* Which file and version a request is about: only what a ticket of the masters says counts. A
 * connection remembers the last tickets that were right, so that small reads of a file don't pay for
 * the signature again. */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "server/server_priv.h"

#define READ_FLAGS                                                                                 \
    (GFS_DATA_HERE | GFS_DATA_KEEP | GFS_DATA_RELAY | GFS_DATA_VERIFY | GFS_DATA_SALVAGE)

void gfsi_worker_conn_forget_tickets(struct gfsi_worker_conn *conn)
{
    for (size_t i = 0; i < GFSI_CHECKED_MAX; i++) {
        free(conn->checked[i].data);
        conn->checked[i] = (struct gfsi_worker_checked){.data = NULL};
    }
}

static bool was_checked(const struct gfsi_worker_conn *conn, const uint8_t *ticket, size_t len)
{
    for (size_t i = 0; i < GFSI_CHECKED_MAX; i++) {
        const struct gfsi_worker_checked *checked = &conn->checked[i];

        if (checked->data != NULL && checked->len == len &&
            memcmp(checked->data, ticket, len) == 0) {
            return true;
        }
    }
    return false;
}

static void remember(struct gfsi_worker_conn *conn, const uint8_t *ticket, size_t len)
{
    struct gfsi_worker_checked *checked = &conn->checked[conn->next_checked++ % GFSI_CHECKED_MAX];

    free(checked->data);
    checked->data = malloc(len); /* without memory it is checked again the next time */
    checked->len = len;
    if (checked->data != NULL) {
        memcpy(checked->data, ticket, len);
    }
}

/* Whether the masters signed it. */
static int check(struct gfsi_worker_conn *conn, const uint8_t *ticket, size_t len,
                 struct gfs_err *err)
{
    struct gfsi_worker_tickets *tickets = conn->server->tickets;
    unsigned generation = gfsi_worker_tickets_generation(tickets);

    if (generation == conn->generation && was_checked(conn, ticket, len)) {
        return 0;
    }

    int rc = gfsi_worker_tickets_check(tickets, ticket, len, &generation, err);

    if (generation != conn->generation) {
        gfsi_worker_conn_forget_tickets(conn);
        conn->generation = generation;
    }
    if (rc == 0) {
        remember(conn, ticket, len);
    }
    return rc;
}

int gfsi_worker_response_prove(struct gfsi_worker_response *r, struct gfs_err *err)
{
    const struct gfsi_worker_server *server = r->conn->server;
    struct gfs_data_challenge challenge;
    struct gfs_proof proof = {.key = 0};

    memcpy(&challenge, r->ticket, sizeof(challenge));
    proof.key = le64toh(challenge.key);
    memcpy(proof.salt, challenge.salt, sizeof(proof.salt));

    int rc = gfsi_worker_tickets_prove(server->tickets, &proof, err);

    if (rc == 0) {
        gfs_proof_answer(&proof, challenge.nonce, server->worker_id,
                         (uint8_t *)r->head + sizeof(r->header));
        r->header.body_len = GFS_DATA_PROOF_SIZE;
    }
    return rc;
}

/* SOURCES has bytes behind its ticket: the caller's id, and its zone if it has one. SNAPSHOT has a second ticket, and
 * WRITE its checksums. */
static bool decode_tail(uint16_t type, const char *tail, size_t len,
                        struct gfsi_worker_chain_member *out)
{
    uint64_t worker = 0;
    uint32_t zone = 0;

    if (type == GFS_DATA_WRITE) {
        return len == sizeof(struct gfs_data_checksums);
    }
    if (type != GFS_DATA_SOURCES) {
        return (len != 0) == (type == GFS_DATA_SNAPSHOT);
    }
    if (len != sizeof(worker) && len != sizeof(worker) + sizeof(zone)) {
        return false;
    }
    memcpy(&worker, tail, sizeof(worker));
    memcpy(&zone, tail + sizeof(worker), len - sizeof(worker));
    *out = (struct gfsi_worker_chain_member){.worker = le64toh(worker), .zone = le32toh(zone)};
    return true;
}

static uint16_t known_flags(const struct gfsi_worker_conn *conn, uint16_t type)
{
    switch (type) {
    case GFS_DATA_WRITE:
    case GFS_DATA_TRUNCATE: return GFS_DATA_CREATE;
    case GFS_DATA_CLOSE: return GFS_DATA_NO_ANSWER;
    case GFS_DATA_READ: return conn->local ? GFS_DATA_BY_FILE | READ_FLAGS : READ_FLAGS;
    default: return 0;
    }
}

int gfsi_worker_subject_decode(struct gfsi_worker_conn *conn, uint16_t type, const char *body,
                               size_t len, struct gfsi_worker_subject *out, uint8_t *ticket,
                               struct gfs_err *err)
{
    const uint16_t known = known_flags(conn, type);
    struct gfsi_worker_chain_member caller = {.worker = 0};
    struct gfs_data_target wire;
    struct gfs_ticket t;

    if (len < sizeof(wire)) {
        return GFS_EPROTO;
    }
    memcpy(&wire, body, sizeof(wire));

    size_t ticket_len = le16toh(wire.ticket_len);
    uint16_t flags = le16toh(wire.flags);

    if (len < sizeof(wire) + ticket_len ||
        !decode_tail(type, body + sizeof(wire) + ticket_len, len - sizeof(wire) - ticket_len,
                     &caller) ||
        (flags & ~known) != 0 || ((flags & GFS_DATA_KEEP) != 0 && (flags & GFS_DATA_RELAY) != 0)) {
        return GFS_EPROTO;
    }
    memcpy(ticket, body + sizeof(wire), len - sizeof(wire));
    out->no_answer = (flags & GFS_DATA_NO_ANSWER) != 0;

    struct gfs_ticket former = {.path = NULL};
    int rc = check(conn, ticket, ticket_len, err);

    if (rc == 0 && type == GFS_DATA_SNAPSHOT) {
        const size_t former_len = len - sizeof(wire) - ticket_len;

        rc = check(conn, ticket + ticket_len, former_len, err);
        rc = rc < 0 ? rc : gfs_ticket_read(ticket + ticket_len, former_len, &former);
    }
    if (rc < 0) {
        return rc;
    }
    *out = (struct gfsi_worker_subject){
        .target = {.offset = le64toh(wire.offset), .length = le32toh(wire.length)},
        .create = (flags & GFS_DATA_CREATE) != 0,
        .by_file = (flags & GFS_DATA_BY_FILE) != 0,
        .verifies = (flags & GFS_DATA_VERIFY) != 0,
        .no_answer = out->no_answer,
        .caller = caller,
        .former = former,
    };
    if (type == GFS_DATA_WRITE) {
        memcpy(&out->checksums, ticket + ticket_len, sizeof(out->checksums));
    }
    if (gfs_ticket_read(ticket, ticket_len, &t) < 0) {
        out->is_written = true;
        out->salvages = (flags & GFS_DATA_SALVAGE) != 0;
        out->no_doubt = (flags & GFS_DATA_NO_DOUBT) != 0;
        return gfs_write_ticket_read(ticket, ticket_len, &out->write);
    }
    out->target.inode_id = t.inode_id;
    out->target.version_id = t.version_id;
    out->target.file_length = t.length;
    out->target.mount_id = t.mount_id;
    out->target.exact = t.exact;
    out->target.settled = t.settled;
    out->target.warm = t.warm;
    out->target.here = (flags & GFS_DATA_HERE) != 0;
    out->target.keeps = (flags & GFS_DATA_KEEP) != 0;
    out->target.relays = (flags & GFS_DATA_RELAY) != 0;
    out->target.ticket = ticket;
    out->target.ticket_len = ticket_len;
    out->target.path = t.path;
    out->target.version = t.version;
    return 0;
}
