/* Tickets: what the masters allow to be read or written, signed.
 *
 * A master signs which version of which file it is, and where the bytes are. The client passes the
 * ticket on without looking into it. A worker that finds the signature right fetches and serves
 * just that, and keeps it under the names in the ticket. So a client can neither read what it was
 * not given, nor choose what another one gets.
 *
 * A key is valid for one to two days; a ticket ends with its key. No clock is compared.
 *
 * Thread: any. */
#ifndef GFS_TICKET_TICKET_H
#define GFS_TICKET_TICKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_TICKET_KEY_SIZE    32
#define GFS_TICKET_PATH_MAX    4096 /* bytes of a path at the origin, NUL included */
#define GFS_TICKET_VERSION_MAX 129  /* bytes of a version text, NUL included */
#define GFS_TICKET_MAX         (128 + GFS_TICKET_PATH_MAX + GFS_TICKET_VERSION_MAX)

struct gfs_ticket_key {
    uint64_t number; /* newer ones have higher numbers */
    uint8_t key[GFS_TICKET_KEY_SIZE];
};

struct gfs_ticket {
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t length; /* of the file */
    uint32_t mount_id;
    bool exact;          /* `version` is that of the object, not of an index row */
    bool settled;        /* ... but the row's date is days old: no object of today passes for it */
    const char *path;    /* below the mount's URI */
    const char *version; /* at the origin; "": not known */
    bool warm;           /* workers may have some of it: they are asked before the origin */
};

/* Writes the ticket to `out`. Returns its length, or GFS_ERANGE when a text or the ticket is too
 * long. */
int gfs_ticket_sign(const struct gfs_ticket_key *key, const struct gfs_ticket *ticket, uint8_t *out,
                    size_t size);

/* Checks a ticket from outside with the keys that are valid. Texts of *out point into `data`.
 * GFS_EPROTO: it is none. GFS_EUNAVAIL: its key is newer than all of `keys`. GFS_EUNAUTH: its key is
 * not valid any more, or the signature is wrong. */
int gfs_ticket_check(const uint8_t *data, size_t len, const struct gfs_ticket_key *keys, size_t n,
                     struct gfs_ticket *out);

/* Reads a ticket that was found right before. GFS_EPROTO: it is none. */
int gfs_ticket_read(const uint8_t *data, size_t len, struct gfs_ticket *out);

/* ---- files that are written ----------------------------------------------------------------- */

/* A file whose bytes the workers keep until its origin has them. */
struct gfs_write_ticket {
    uint64_t inode_id;
    uint64_t file_id; /* under which workers keep it; never used again */
    /* Of the writer; each one has a higher number than the one before, which may then write no more.
     * 0: the ticket is for reading. */
    uint64_t session;
    /* Bytes that the file may have. With session 0 INT64_MAX says that it may still change; else it is closed, has so many
     * bytes, and nobody may write it any more. */
    uint64_t length_max;
    uint32_t mount_id;
    const char
        *path; /* when the ticket was signed: at the origin; with a label, in the namespace */
    /* GFS_LABEL_SIZE bytes (gfs/ticket/label.h), or NULL. */
    const uint8_t *label;
};

/* As gfs_ticket_sign. */
int gfs_write_ticket_sign(const struct gfs_ticket_key *key, const struct gfs_write_ticket *ticket,
                          uint8_t *out, size_t size);

/* As gfs_ticket_read. */
int gfs_write_ticket_read(const uint8_t *data, size_t len, struct gfs_write_ticket *out);

/* Checks a ticket of either kind, with the results of gfs_ticket_check. */
int gfs_ticket_verify(const uint8_t *data, size_t len, const struct gfs_ticket_key *keys, size_t n);

#ifdef __cplusplus
}
#endif
#endif
