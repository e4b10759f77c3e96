/* The GooseFS client: finds the masters' leader, calls masters, keeps the list of workers. Used by
 * goosefs-fuse, the CLI and the controller. Files are read with <gfs/client/file.h>.
 *
 * Every call has a deadline. Until then it hides temporary failures: a master that is down, an
 * election, a new leader. Calls that only read go to any master, others to the leader, which the
 * other masters name.
 *
 * Thread: any; one client serves all threads of a process. It starts threads of its own (gRPC's
 * and, with the first read of a file, one that refreshes the worker list). */
#ifndef GFS_CLIENT_CLIENT_H
#define GFS_CLIENT_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <protobuf-c/protobuf-c.h>

#include <gfs/base/err.h>
#include <gfs/base/hosts.h>
#include <gfs/base/metrics.h>
#include <gfs/rpc/identity.h>
#include <goosefs_master.pb-c.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_client;
struct gfs_tls;

#define GFS_CLIENT_MASTERS_MAX 16
#define GFS_CLIENT_WORKERS_MAX 4096 /* of a ListWorkers answer, more are ignored */

struct gfs_client_opts {
    const char *masters;           /* "host:port,host:port,..." required */
    const struct gfs_hosts *hosts; /* borrowed for the client's life; NULL: the resolver only */
    int64_t retry_ns;              /* deadline of calls that give none; 0: 2 min */
    int64_t try_ns;                /* one attempt at one master or worker; 0: 5 s */
    uint32_t copies; /* workers that may cache a part of a file for its readers; 0: one */
    struct gfs_metrics *metrics; /* borrowed; NULL: none */
    /* How the masters know this process; a reference is taken. NULL: plain text. */
    struct gfs_rpc_identity *identity;
    /* The same for workers (<gfs/tls/tls.h>); borrowed. A client that has only an identity reaches no worker over TCP. */
    struct gfs_tls *tls;
    bool extra_copies; /* this node's worker keeps models, and what is read again */
    /* The copy of a file for an edit is given up when no report of it has reached the masters for so long; 0: 50 s. */
    int64_t silence_ns;
};

/* Does not connect. GFS_EINVAL when `masters` does not parse. *out is freed with gfs_client_free.
 */
int gfs_client_new(const struct gfs_client_opts *opts, struct gfs_client **out,
                   struct gfs_err *err);

/* The same from properties. `get(arg, key)` returns a property's text or NULL (gfs_cfg_property,
 * gfs_props_get):
 *   goosefs.master.rpc.addresses, or the hosts of goosefs.master.embedded.journal.addresses, or
 *   goosefs.master.hostname, the latter two with goosefs.master.rpc.port (9200)
 *   goosefs.network.hosts.file, goosefs.user.rpc.retry.max.duration (2min)
 *   goosefs.user.file.replication.max (1), goosefs.user.file.passive.cache.enabled (true)
 *   goosefs.security.tls.dir, with the certificate of `role`; GFS_RPC_ADMIN takes the client's when
 *   it can't read the admin's
 * The client owns the hosts table and the certificates that it loads. `metrics` may be NULL. */
int gfs_client_new_from_props(const char *(*get)(void *arg, const char *key), void *arg,
                              enum gfs_rpc_role role, struct gfs_metrics *metrics,
                              struct gfs_client **out, struct gfs_err *err);

/* A client proves by a secret that it is the one which began to write a file, or to lock it. It is random, unless the
 * client goes on with what a former process has begun: then it takes that one's. Before the first call. */
#define GFS_CLIENT_PROOF_MAX ((UINT64_C(1) << 62) - 1)
void gfs_client_set_proof(struct gfs_client *client, uint64_t proof);

/* Reads poll for a worker's answer for so long before they sleep (<gfs/base/spin.h>). Before the first read. */
void gfs_client_set_busy_poll(struct gfs_client *client, int64_t ns);

/* For commands, and where nobody waits yet: until a master has answered, a call fails with GFS_EUNAUTH
 * as soon as all masters refuse this process's certificate, or its lack of one. Else calls go on
 * until their deadline, because certificates may be on their way. */
void gfs_client_want_certificates(struct gfs_client *client);

/* Calls and reads in flight in other threads fail with GFS_ECANCELLED; they must have come back,
 * and files been closed, before free. */
void gfs_client_close(struct gfs_client *client);
struct gfs_client *gfs_client_free(struct gfs_client *client); /* accepts NULL, returns NULL */

/* The addresses in the order of the configuration. Borrowed. */
size_t gfs_client_n_masters(const struct gfs_client *client);
const char *gfs_client_master(const struct gfs_client *client, size_t i);
/* The index of an address; -1: the configuration lacks that address. */
int gfs_client_find_master(const struct gfs_client *client, const char *address);

/* ---- calls ----
 *
 * int gfs_client_lookup(client, const Goosefs__V1__LookupRequest *request,
 *                       Goosefs__V1__LookupResponse **out, int64_t deadline, struct gfs_err *err);
 *
 * and so on for each line below. `deadline`: absolute monotonic ns, 0: the client's retry_ns from
 * now. Free *out with goosefs__v1__lookup_response__free_unpacked(*out, NULL). Errors: what the
 * master answered (GFS_ENOENT, GFS_EINVAL, ...), at once; GFS_EUNAVAIL, GFS_ETIMEOUT and the like
 * only when the deadline is reached, with the last attempt's reason in err. Mount and unmount need
 * an operation_id (gfs_client_operation_id), by which a retry applies once. */

/* X(function, service, Method, route) */
#define GFS_CLIENT_METHODS(X)                                                                      \
    X(get_status, file_system_master, GetStatus, READ)                                             \
    X(lookup, file_system_master, Lookup, READ)                                                    \
    X(list_status, file_system_master, ListStatus, READ)                                           \
    X(count, file_system_master, Count, READ)                                                      \
    X(load_metadata, file_system_master, LoadMetadata, LEADER_SLOW)                                \
    X(mount, file_system_master, Mount, LEADER_SLOW)                                               \
    X(unmount, file_system_master, Unmount, LEADER)                                                \
    X(list_mounts, file_system_master, ListMounts, READ)                                           \
    X(create, file_system_master, Create, LEADER)                                                  \
    X(open_write, file_system_master, OpenWrite, LEADER)                                           \
    X(write_progress, file_system_master, WriteProgress, LEADER)                                   \
    X(remove, file_system_master, Remove, LEADER)                                                  \
    X(rename, file_system_master, Rename, LEADER)                                                  \
    X(link, file_system_master, Link, LEADER)                                                      \
    X(set_attributes, file_system_master, SetAttributes, LEADER)                                   \
    X(set_xattr, file_system_master, SetXattr, LEADER)                                             \
    X(get_xattr, file_system_master, GetXattr, READ)                                               \
    X(get_unsaved, file_system_master, GetUnsaved, LEADER)                                         \
    X(freeze, file_system_master, Freeze, LEADER)                                                  \
    X(try_writes, file_system_master, TryWrites, LEADER_SLOW)                                      \
    X(persist, file_system_master, Persist, LEADER)                                                \
    X(lock, file_system_master, Lock, LEADER)                                                      \
    X(keep_locks, file_system_master, KeepLocks, LEADER)                                           \
    X(delegate, file_system_master, Delegate, LEADER)                                              \
    X(batch, file_system_master, Batch, LEADER)                                                    \
    X(start_load, load_master, StartLoad, LEADER)                                                  \
    X(get_loads, load_master, GetLoads, LEADER)                                                    \
    X(stop_load, load_master, StopLoad, LEADER)                                                    \
    X(pin, load_master, Pin, LEADER_SLOW)                                                          \
    X(set_ttl, load_master, SetTtl, LEADER)                                                        \
    X(get_policies, load_master, GetPolicies, READ)                                                \
    X(get_master_info, meta_master, GetMasterInfo, ANY)                                            \
    X(get_quorum_info, meta_master, GetQuorumInfo, LEADER)                                         \
    X(transfer_leadership, meta_master, TransferLeadership, LEADER_ONCE)                           \
    X(add_quorum_server, meta_master, AddQuorumServer, LEADER_ONCE)                                \
    X(promote_quorum_server, meta_master, PromoteQuorumServer, LEADER_SLOW)                        \
    X(remove_quorum_server, meta_master, RemoveQuorumServer, LEADER_ONCE)                          \
    X(found_quorum, meta_master, FoundQuorum, ANY)                                                 \
    X(checkpoint, meta_master, Checkpoint, LEADER_SLOW)                                            \
    X(backup, meta_master, Backup, ANY)                                                            \
    X(get_page, meta_master, GetPage, LEADER)                                                      \
    X(list_workers, worker_master, ListWorkers, ANY)                                               \
    X(free_data, worker_master, Free, LEADER)                                                      \
    X(decommission, worker_master, Decommission, LEADER)                                           \
    X(find_block, worker_master, FindBlock, READ)                                                  \
    X(orphans, worker_master, Orphans, LEADER)

enum gfs_client_method {
#define GFS_CLIENT_ENUM(fn, service, method, route) GFS_CLIENT_METHOD_##fn,
    GFS_CLIENT_METHODS(GFS_CLIENT_ENUM)
#undef GFS_CLIENT_ENUM
        GFS_CLIENT_N_METHODS
};

int gfs_client_call(struct gfs_client *client, enum gfs_client_method method,
                    const ProtobufCMessage *request, ProtobufCMessage **out, int64_t deadline,
                    struct gfs_err *err);

/* One try at the i-th master, also if it does not lead. */
int gfs_client_call_master(struct gfs_client *client, size_t i, enum gfs_client_method method,
                           const ProtobufCMessage *request, ProtobufCMessage **out,
                           int64_t deadline, struct gfs_err *err);

#define GFS_CLIENT_INLINE(fn, service, type, route)                                                \
    static inline int gfs_client_##fn(                                                             \
        struct gfs_client *client, const Goosefs__V1__##type##Request *request,                    \
        Goosefs__V1__##type##Response **out, int64_t deadline, struct gfs_err *err)                \
    {                                                                                              \
        ProtobufCMessage *message = NULL;                                                          \
        const int rc = gfs_client_call(client, GFS_CLIENT_METHOD_##fn, &request->base, &message,   \
                                       deadline, err);                                             \
        if (rc == 0) {                                                                             \
            *out = (Goosefs__V1__##type##Response *)(void *)message;                               \
        }                                                                                          \
        return rc;                                                                                 \
    }
GFS_CLIENT_METHODS(GFS_CLIENT_INLINE)
#undef GFS_CLIENT_INLINE

/* 16 random bytes. */
#define GFS_CLIENT_OPERATION_ID 16
void gfs_client_operation_id(uint8_t out[GFS_CLIENT_OPERATION_ID]);

#ifdef __cplusplus
}
#endif
#endif
