/* The keys by which read tickets are checked, as the masters tell them. They are kept in a file, so
 * that a worker that starts while no master answers serves what it has. */
#ifndef GFSI_WORKER_TICKETS_H
#define GFSI_WORKER_TICKETS_H

#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/ticket/proof.h>

#include <goosefs_master.pb-c.h>

#define GFSI_TICKET_KEYS_MAX 4

struct gfsi_worker_tickets;

/* Reads the keys in `path`, if it is there. NULL: no memory. */
struct gfsi_worker_tickets *gfsi_worker_tickets_new(const char *path);
struct gfsi_worker_tickets *gfsi_worker_tickets_free(struct gfsi_worker_tickets *tickets);

/* Takes the keys of a heartbeat's answer when they are newer, and writes the file. */
void gfsi_worker_tickets_take(struct gfsi_worker_tickets *tickets,
                              const Goosefs__V1__WorkerHeartbeatResponse *response);

/* Called, if set, when a ticket comes before the first key: ask the masters now. */
void gfsi_worker_tickets_on_none(struct gfsi_worker_tickets *tickets, void (*ask)(void *arg),
                                 void *arg);

/* As gfs_ticket_verify, with a text in `err`. *generation: of the keys; what was checked by the same
 * one needs no second check. */
int gfsi_worker_tickets_check(struct gfsi_worker_tickets *tickets, const uint8_t *data, size_t len,
                              unsigned *generation, struct gfs_err *err);

/* This worker's side of gfs/ticket/proof.h: fills in the secret. With a text in `err`. */
int gfsi_worker_tickets_prove(struct gfsi_worker_tickets *tickets, struct gfs_proof *proof,
                              struct gfs_err *err);
/* The other side: a proof by which another worker is known. UNAVAIL: there is no key yet. */
int gfsi_worker_tickets_proof(struct gfsi_worker_tickets *tickets, struct gfs_proof *out);

/* Rises when the keys change. */
unsigned gfsi_worker_tickets_generation(const struct gfsi_worker_tickets *tickets);

#endif
