/* Bytes a worker decodes: frames and bodies of data requests, and records of its index and of written files.
 * Whatever is accepted must stay within its bounds; a record that is accepted encodes again within its
 * size. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "store/record.h"
#include "server/server_priv.h"
#include "store/written_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Bodies as the server gets them. ticket_fuzz has those with a right signature. */
static void check_target(const uint8_t *data, size_t size)
{
    struct gfsi_worker_server server = {.tickets = gfsi_worker_tickets_new("/nonexistent/keys")};
    struct gfsi_worker_conn conn = {.server = &server};
    struct gfsi_worker_subject out;
    uint8_t *ticket = malloc(size + 1);

    if (ticket == NULL || server.tickets == NULL) {
        abort();
    }
    for (uint16_t type = GFS_DATA_READ; type < GFS_DATA_TYPES; type++) {
        if (gfsi_worker_subject_decode(&conn, type, (const char *)data, size, &out, ticket, NULL) ==
            0) {
            abort(); /* there is no key */
        }
    }
    gfsi_worker_conn_forget_tickets(&conn);
    gfsi_worker_tickets_free(server.tickets);
    free(ticket);
}

static void check_record(const uint8_t *data, size_t size)
{
    struct gfsi_worker_record record;
    struct gfs_buf again;

    if (size < GFSI_INDEX_KEY_LEN ||
        gfsi_worker_record_decode(data, data + GFSI_INDEX_KEY_LEN, size - GFSI_INDEX_KEY_LEN,
                                  &record) < 0) {
        return;
    }

    uint32_t *crcs = calloc(record.n_blocks + 1, sizeof(*crcs));

    if (crcs == NULL) {
        abort();
    }
    for (uint32_t i = 0; i < record.n_blocks; i++) {
        crcs[i] = gfsi_worker_record_crc(&record, i);
    }
    gfs_buf_init(&again, size);

    /* A version text with a NUL inside is the one thing that does not come out as it went in. */
    if (gfsi_worker_record_encode(&again, &record, crcs) < 0 ||
        again.len > size - GFSI_INDEX_KEY_LEN) {
        abort();
    }
    gfs_buf_fini(&again);
    free(crcs);
}

static void check_written(const uint8_t *data, size_t size)
{
    struct gfsi_worker_written_record record;
    uint8_t again[GFSI_WRITTEN_PLACE];
    uint8_t third[GFSI_WRITTEN_PLACE];

    if (gfsi_worker_written_decode(data, size, &record) != 0) {
        return;
    }

    /* A record of version 1 grows by its trailer, once. */
    const size_t len = gfsi_worker_written_encode(&record, again);

    if (len > sizeof(again) || gfsi_worker_written_decode(again, len, &record) != 0 ||
        gfsi_worker_written_encode(&record, third) != len || memcmp(again, third, len) != 0) {
        abort();
    }
}

/* Frames that come in pieces of any size. No master has told a key, so each request fails; those with a body
 * to come are left to the receivers, of which there are none here. */
static void check_frames(const uint8_t *data, size_t size)
{
    struct gfsi_worker_server server = {.tickets = gfsi_worker_tickets_new("/nonexistent/keys"),
                                        .epoll = -1};
    struct gfsi_worker_conn conn = {
        .server = &server, .fd = -1, .refs = 1, .dead = true, .in = malloc(GFSI_FRAME_MAX)};
    size_t at = 0;

    if (conn.in == NULL || server.tickets == NULL) {
        abort();
    }
    STAILQ_INIT(&conn.ready);
    pthread_mutex_init(&conn.mutex, NULL);
    pthread_mutex_init(&server.mutex, NULL);
    pthread_cond_init(&server.idle, NULL);
    while (at < size && conn.in_len < GFSI_FRAME_MAX && conn.change == NULL) {
        size_t n = data[at] % 64 + 1;

        n = n < size - at ? n : size - at;
        n = n < GFSI_FRAME_MAX - conn.in_len ? n : GFSI_FRAME_MAX - conn.in_len;
        memcpy(conn.in + conn.in_len, data + at, n);
        conn.in_len += n;
        at += n;
        if (gfsi_worker_conn_parse(&conn) < 0) {
            break;
        }
    }
    if (conn.change != NULL) {
        if (conn.change->body_left > GFS_DATA_WRITE_MAX) {
            abort();
        }
        gfsi_worker_response_ready(conn.change); /* the connection is dead: it is freed */
    }
    gfsi_worker_conn_forget_tickets(&conn);
    gfsi_worker_tickets_free(server.tickets);
    free(conn.in);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    if (data[0] == 'W') {
        check_written(data + 1, size - 1);
    } else if (data[0] == 'F') {
        check_frames(data + 1, size - 1);
    } else if (data[0] == 'R') {
        check_record(data + 1, size - 1);
    } else {
        check_target(data + 1, size - 1);
    }
    return 0;
}
