/* Who calls with one of GooseFS's own clients, and may do what. They authenticate with SASL's PLAIN, but with a password
 * that is the same for all. So a proof can only come in the name: "NAME:TOKEN".
 *
 * A token is 16 to 256 bytes, the first line of a file, which is read again every two seconds. With another token, all
 * sessions end. Sessions are known by an id that their client has chosen, and sends with each call. It counts from any
 * connection of the host that has begun the session: clients connect again by themselves, and don't authenticate then.
 * There is room for about GFS_SDK_SESSIONS_MAX: those that were used last.
 *
 * Thread: any. */
#ifndef GFS_SDK_SESSIONS_H
#define GFS_SDK_SESSIONS_H

#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/rpc/server.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_SDK_SESSION_KEY                                                                        \
    "channel-id" /* gfs_rpc_server_opts.session_key of servers that have them */
#define GFS_SDK_SESSIONS_MAX 65536
#define GFS_SDK_NO_UID       UINT32_MAX

struct gfs_sdk_sessions;

enum gfs_sdk_trust {
    GFS_SDK_ANYBODY, /* may do nothing, or with `anonymous_read` read what everybody may read */
    GFS_SDK_UNKNOWN, /* the same, but it may be trusted after it has begun another session */
    GFS_SDK_TRUSTED, /* as somebody with a client's certificate: reads and writes the whole data set */
};

/* `token_file`: NULL or "" when only certificates count. It may be missing, and come later.
 * `kept_file`: has the sessions after a restart, also after SIGKILL. NULL: none has. Clients begin another session by
 * themselves for most calls, but not to write to a worker or to list the workers. */
int gfs_sdk_sessions_new(const char *token_file, const char *kept_file,
                         struct gfs_sdk_sessions **out, struct gfs_err *err);
void gfs_sdk_sessions_free(struct gfs_sdk_sessions *sessions); /* NULL is fine */

/* Adds the service with which clients begin a session. Before the server's start; `sessions` is borrowed until
 * its stop has returned. */
int gfs_sdk_sessions_serve(struct gfs_sdk_sessions *sessions, struct gfs_rpc_server *server,
                           struct gfs_err *err);

/* *out_uid (may be NULL): the user that the session has named, if the name is a number or "root"; else
 * GFS_SDK_NO_UID. */
enum gfs_sdk_trust gfs_sdk_sessions_trust(struct gfs_sdk_sessions *sessions,
                                          const struct gfs_rpc_caller *caller, uint32_t *out_uid);

/* What to answer somebody who would have to be trusted: GFS_EPERM with a text that says how, or GFS_EUNAUTH if his
 * session is not known. Then clients begin another one, and repeat the call. */
int gfs_sdk_refuse(enum gfs_sdk_trust trust, struct gfs_err *err);

/* For tests and other ways to authenticate. The caller's `session` and `host` are those of the session; `user`:
 * "NAME:TOKEN", or a name alone. */
void gfs_sdk_sessions_begin(struct gfs_sdk_sessions *sessions, const struct gfs_rpc_caller *caller,
                            const char *user);

#ifdef __cplusplus
}
#endif
#endif
