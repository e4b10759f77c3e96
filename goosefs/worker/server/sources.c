/* The answer to SOURCES, when the store has the block: its checksum, and where the caller gets its bytes. */
#include <endian.h>
#include <string.h>

#include "server/server_priv.h"

void gfsi_worker_response_sources(struct gfsi_worker_response *r)
{
    const struct gfsi_worker_target *t = &r->subject.target;
    const struct gfsi_worker_chain_key key = {t->inode_id, t->version_id, t->offset, t->length};
    struct gfsi_worker_chains *chains = r->conn->server->chains;
    const uint32_t home_zone = gfsi_worker_zone_id(r->conn->server->zone);
    struct gfs_err err = GFS_ERR_INIT;
    uint32_t crc = 0;
    int rc = gfsi_worker_read_pieces(r->read, r->pieces, &err);

    if (rc >= 0 && !gfsi_worker_chains_crc(chains, &key, &crc)) {
        rc = gfsi_worker_read_checksum(r->read, false, &crc, &err);
    }
    if (rc < 0) {
        gfsi_worker_response_fail(r, rc, gfs_err_text(&err, rc));
        return;
    }

    /* Small files have many homes, and would displace the chains of large ones. */
    struct gfs_data_sources sources =
        t->file_length > GFS_DATA_SMALL_FILE
            ? gfsi_worker_chains_join(chains, &key, crc, r->subject.caller, home_zone)
            : (struct gfs_data_sources){.crc = crc};

    for (size_t i = 0; i < GFS_DATA_SOURCES_MAX; i++) {
        sources.workers[i] = htole64(sources.workers[i]);
    }
    sources.crc = htole32(sources.crc);
    memcpy(r->head + sizeof(r->header), &sources, sizeof(sources));
    r->header.body_len = sizeof(sources);
}
