/* Servers and channels keep processes of different protocol levels (gfs/base/protocol_level.h) apart. A call of a method in the
 * package goosefs.v1 fails with GFS_EUNAVAIL, and has no effect, unless both sides have the same level. Other packages are not
 * checked. */
#ifndef GFS_RPC_LEVEL_H
#define GFS_RPC_LEVEL_H

#ifdef __cplusplus
extern "C" {
#endif

/* Whether the text of an error says that the two sides' levels differ. Pure. */
bool gfs_rpc_is_level_refusal(const char *text);

#ifdef __cplusplus
}
#endif
#endif
