/* A blocking connection with mutual TLS between two holders of a master's certificate. */
#ifndef GFSI_CONTROLLER_JOURNAL_LINK_H
#define GFSI_CONTROLLER_JOURNAL_LINK_H

#include <stddef.h>

#include <openssl/ssl.h>

#include <gfs/controller/journal.h>

/* *out owns its socket: SSL_free closes both. Callers without the certificate are dropped, and the wait goes on. */
int gfsi_journal_accept(const struct gfs_journal_opts *opts, SSL **out, struct gfs_err *err);
/* Tries for half a minute while nobody listens. */
int gfsi_journal_connect(const struct gfs_journal_opts *opts, SSL **out, struct gfs_err *err);

/* All of it, or GFS_EUNAVAIL: the peer has gone, or was silent for five minutes. */
int gfsi_journal_read(SSL *link, void *data, size_t len, struct gfs_err *err);
int gfsi_journal_write(SSL *link, const void *data, size_t len, struct gfs_err *err);

#endif
