/* A caller's protocol level is the end of the method's path: "/goosefs.v1.MetaMaster/GetMasterInfo@2". A server of 0.3.0 would
 * ignore metadata and run the call, but it has no such method (docs/decisions/090-one-protocol-level.md). Calls on a shared stream
 * have plain paths, because the stream's own path has the level. */
#ifndef GFSI_RPC_LEVEL_PRIV_H
#define GFSI_RPC_LEVEL_PRIV_H

#include <stddef.h>

#include <gfs/base/err.h>
#include <gfs/rpc/rpc.h>

#define GFSI_RPC_WIRE_PATH_MAX (GFS_RPC_METHOD_MAX + 16)

/* A server's answer to a method that it lacks. It must differ from that of 0.3.0, by which callers recognise such a server. */
#define GFSI_RPC_NO_METHOD "no such method"

/* Writes the path that a caller sends for `path`. Returns whether it has a level. */
bool gfsi_rpc_level_add(const char *path, char out[GFSI_RPC_WIRE_PATH_MAX]);

/* The server's check of a path that has arrived; `path` is not terminated. True: the first *len bytes are the method. False: the
 * caller has another level, and `text` says so. */
bool gfsi_rpc_level_admit(const char *path, size_t *len, char text[GFS_ERR_TEXT_MAX]);

/* The caller's check of the status of a call with a level. Turns the answer of a server that knows no levels into the refusal that
 * a later one would give. */
void gfsi_rpc_level_translate(int *grpc_status, char *text, size_t size);

#endif
