#include "server/ticket_keys.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

/* A cluster that was founded again counts its keys from the start. When the masters' numbers have
 * been below ours for so long, ours are those of the former cluster. */
#define KEYS_LOST (10 * GFS_NS_PER_S)

struct gfsi_worker_tickets {
    pthread_mutex_t taking; /* before `mutex`: who writes the file holds up no reader */
    pthread_mutex_t mutex;
    char *path;
    struct gfs_ticket_key keys[GFSI_TICKET_KEYS_MAX];
    size_t n;
    int64_t seen; /* when a master last had these keys or newer ones */
    atomic_uint generation;
    void (*ask)(void *arg);
    void *ask_arg;
};

/* ---- the file: "NUMBER KEY" in hexadecimal on each line -------------------------------------- */

static bool read_line(const char *line, struct gfs_ticket_key *out)
{
    int at = 0;

    if (sscanf(line, "%" SCNx64 " %n", &out->number, &at) != 1 || at == 0) {
        return false;
    }
    for (size_t i = 0; i < sizeof(out->key); i++) {
        unsigned byte = 0;

        if (sscanf(line + at + 2 * i, "%2x", &byte) != 1) {
            return false;
        }
        out->key[i] = (uint8_t)byte;
    }
    return true;
}

static void load(struct gfsi_worker_tickets *tickets)
{
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, 4096);
    if (gfs_file_read(tickets->path, &text, NULL) < 0) {
        return;
    }
    for (const char *line = gfs_buf_str(&text);
         line != NULL && tickets->n < GFSI_TICKET_KEYS_MAX;) {
        tickets->n += read_line(line, &tickets->keys[tickets->n]) ? 1 : 0;
        line = strchr(line, '\n');
        line = line != NULL ? line + 1 : NULL;
    }
}

static void save(const struct gfsi_worker_tickets *tickets)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, 4096);
    for (size_t i = 0; i < tickets->n; i++) {
        gfs_buf_printf(&text, "%" PRIx64 " ", tickets->keys[i].number);
        for (size_t k = 0; k < sizeof(tickets->keys[i].key); k++) {
            gfs_buf_printf(&text, "%02x", tickets->keys[i].key[k]);
        }
        gfs_buf_puts(&text, "\n");
    }
    if (gfs_file_write_atomic(tickets->path, text.data, text.len, 0600, &err) < 0) {
        gfs_warn("worker", "keys for tickets not written: after a restart the masters are needed",
                 "error=%s", GFS_Q(err.text));
    }
}

/* ---- the keys ------------------------------------------------------------------------------- */

struct gfsi_worker_tickets *gfsi_worker_tickets_new(const char *path)
{
    struct gfsi_worker_tickets *tickets = calloc(1, sizeof(*tickets));

    if (tickets == NULL || (tickets->path = strdup(path)) == NULL) {
        free(tickets);
        return NULL;
    }
    pthread_mutex_init(&tickets->taking, NULL);
    pthread_mutex_init(&tickets->mutex, NULL);
    atomic_init(&tickets->generation, 1);
    tickets->seen = gfs_clock_mono();
    load(tickets);
    return tickets;
}

struct gfsi_worker_tickets *gfsi_worker_tickets_free(struct gfsi_worker_tickets *tickets)
{
    if (tickets != NULL) {
        pthread_mutex_destroy(&tickets->taking);
        pthread_mutex_destroy(&tickets->mutex);
        free(tickets->path);
        free(tickets);
    }
    return NULL;
}

static uint64_t newest(const struct gfs_ticket_key *keys, size_t n)
{
    uint64_t number = 0;

    for (size_t i = 0; i < n; i++) {
        number = keys[i].number > number ? keys[i].number : number;
    }
    return number;
}

/* Whether the keys are others than before. */
static bool replace(struct gfsi_worker_tickets *tickets, const struct gfs_ticket_key *keys,
                    size_t n)
{
    int64_t now = gfs_clock_mono();
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tickets->mutex);
    bool behind = newest(keys, n) < newest(tickets->keys, tickets->n);

    if (behind && now - tickets->seen < KEYS_LOST) {
        return false; /* of a master that has not applied the newest one yet */
    }
    tickets->seen = now;
    if (n == tickets->n && memcmp(keys, tickets->keys, n * sizeof(keys[0])) == 0) {
        return false;
    }
    memcpy(tickets->keys, keys, n * sizeof(keys[0]));
    tickets->n = n;
    atomic_fetch_add(&tickets->generation, 1);
    return true;
}

void gfsi_worker_tickets_take(struct gfsi_worker_tickets *tickets,
                              const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct gfs_ticket_key keys[GFSI_TICKET_KEYS_MAX] = {{0}};
    size_t n = 0;

    for (size_t i = 0; i < response->n_ticket_keys && n < GFSI_TICKET_KEYS_MAX; i++) {
        const Goosefs__V1__TicketKey *key = response->ticket_keys[i];

        if (key->key.len == sizeof(keys[n].key)) {
            keys[n].number = key->number;
            memcpy(keys[n++].key, key->key.data, sizeof(keys[n].key));
        }
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tickets->taking);

    if (n > 0 && replace(tickets, keys, n)) {
        save(tickets);
    }
}

void gfsi_worker_tickets_on_none(struct gfsi_worker_tickets *tickets, void (*ask)(void *arg),
                                 void *arg)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tickets->mutex);

    tickets->ask = ask;
    tickets->ask_arg = arg;
}

unsigned gfsi_worker_tickets_generation(const struct gfsi_worker_tickets *tickets)
{
    return atomic_load_explicit(&tickets->generation, memory_order_relaxed);
}

/* With the mutex. */
static int explain(struct gfsi_worker_tickets *tickets, int rc, struct gfs_err *err)
{
    if (rc == GFS_EUNAVAIL) {
        if (tickets->n == 0 && tickets->ask != NULL) {
            tickets->ask(tickets->ask_arg);
        }
        return gfs_err_set(err, rc, "the masters have not told this worker the ticket's key yet");
    }
    return rc == GFS_EUNAUTH
               ? gfs_err_set(err, rc, "the ticket is not valid (any more): get a new one")
               : rc;
}

int gfsi_worker_tickets_check(struct gfsi_worker_tickets *tickets, const uint8_t *data, size_t len,
                              unsigned *generation, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tickets->mutex);

    *generation = gfsi_worker_tickets_generation(tickets);
    return explain(tickets, gfs_ticket_verify(data, len, tickets->keys, tickets->n), err);
}

int gfsi_worker_tickets_prove(struct gfsi_worker_tickets *tickets, struct gfs_proof *proof,
                              struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tickets->mutex);

    return explain(tickets, gfs_proof_find(tickets->keys, tickets->n, proof), err);
}

/* The masters tell the newest key first. The other worker may not have that one yet. */
int gfsi_worker_tickets_proof(struct gfsi_worker_tickets *tickets, struct gfs_proof *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tickets->mutex);

    return tickets->n == 0 ? GFS_EUNAVAIL : gfs_proof_new(&tickets->keys[tickets->n > 1], out);
}
