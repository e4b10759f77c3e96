/* Leases on directories (docs/decisions/019-leases.md). A client that has them answers gfs_client_lookup, get_status by
 * number and list_status from memory where it can, and asks the masters for the rest. Nothing else changes for the
 * caller. Only for processes that live long and look up much.
 *
 * Thread: any. There is one more thread, which keeps the leases; look-ups never wait for it. */
#ifndef GFS_CLIENT_LEASE_H
#define GFS_CLIENT_LEASE_H

#include <gfs/client/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_LEASE_MEMORY (UINT64_C(24) << 20) /* of all that is known */

/* What a mount has done since it began, for the masters' web page. The texts live as long as the client. */
struct gfs_lease_figures {
    const char *host, *mountpoint;
    const char *kernel_without_resend; /* its release, if a kill can fail writes; or NULL */
    uint64_t read_bytes;
    uint64_t local_bytes; /* of them, those that no worker had to send */
    uint64_t written_bytes;
    uint64_t reads;
    uint64_t read_ns; /* how long all of them took together */
    uint64_t errors;
};

struct gfs_lease_opts {
    bool
        by_inode; /* files are asked for by their inodes (PathOrId.inode), else by the nodes of their versions */
    size_t memory;    /* 0: GFS_LEASE_MEMORY */
    uint32_t rest_ms; /* without a call for so long, it gives its leases back; 0: a minute */
    /* NULL, or: others may change these nodes from now on. Returns when a kernel that was told of them (gfs_client_tell)
     * believes none of it any more. Must not wait for a call of this client. */
    void (*forget)(void *arg, const uint64_t *nodes, size_t n);
    /* The number of a predecessor that has died, or 0. With it, nobody waits until its leases have ended. Nothing that it
     * told a kernel may be believed any more. */
    uint64_t session;
    void (*keep)(void *arg, uint64_t session); /* NULL, or: this is the number now */
    void (*figures)(
        void *arg, struct gfs_lease_figures *out); /* NULL, or asked now and then. Must not block */
    void *arg;

    /* Delegations (docs/decisions/044-delegations.md): the client makes changes in a directory that it alone uses without
     * asking the masters. */
    uint32_t client; /* its number in requests to write; 0: it writes nothing */
    bool delegates;  /* it asks for them */
    bool succeeds;   /* a process with the same number and proof may have died with one */
    /* NULL, or memory that outlives the process, for gfs_writer_set_attributes: aligned for a uint64_t, and zeros or as the
     * predecessor has left it. It is used until gfs_client_close returns. */
    void *deferred;
    size_t deferred_size;
    /* For how long a kernel may believe a name (gfs_client_tell_name). Each recall may take that much longer. */
    int64_t kernel_name_ns;
    /* NULL, or: whether a predecessor may have made the change that the calling thread makes now. Only the masters know which
     * operations were applied, so such a change is not delegated. */
    bool (*is_repeated)(void);
};

/* Once. Until a master gives leases, all is asked as without them. */
int gfs_client_lease(struct gfs_client *client, const struct gfs_lease_opts *opts,
                     struct gfs_err *err);

/* `info` is valid during the call; `index` is the answer's. False: the entry was not taken, and the listing ends. */
typedef bool (*gfs_client_entry_fn)(void *arg, const Goosefs__V1__FileInfo *info, uint64_t index);

/* gfs_client_list_status without a response: a cached directory costs no allocation for each name. Also works without leases.
 * *out_more: entries follow the last one that was taken. */
int gfs_client_list_each(struct gfs_client *client, const Goosefs__V1__ListStatusRequest *request,
                         gfs_client_entry_fn each, void *arg, bool *out_more, struct gfs_err *err);

struct gfs_lease_told {
    int64_t
        name_ns; /* it is known so long that the name leads to the node. `forget` is not called for names */
    int64_t attr_ns; /* ... and the node's attributes */
};

/* Before a kernel gets an answer of this index (LookupResponse.index and the like). `forget` is called when it should
 * not believe it any more, and waits until the answer is on its way. False: there are no leases. */
bool gfs_client_tell(struct gfs_client *client, uint64_t node, uint64_t index,
                     struct gfs_lease_told *out);

/* The same for the only name of the node: returns for how long the kernel may believe it. `forget` is not called for names:
 * a recall waits until that time has passed. */
int64_t gfs_client_tell_name(struct gfs_client *client, uint64_t node, uint64_t index);

/* Whether this client may have changed the inode, or its name, since that time (monotonic ns). A caller that has kept an answer
 * has to ask: a change under a delegation has no index, so the two functions above take the answer for current. */
bool gfs_client_changed_since(struct gfs_client *client, uint64_t inode_id, int64_t since);

/* Returns when the masters' journal has all changes that were made under a delegation, but for the length of a file that is
 * synced again and again (docs/decisions/074-synced-growth.md). `deadline` as for calls.
 * GFS_EIO, once: some of them are lost. */
int gfs_client_flush(struct gfs_client *client, int64_t deadline, struct gfs_err *err);

/* Returns when the workers or the masters have all deferred changes of attributes (gfs_writer_set_attributes). */
int gfs_client_flush_deferred(struct gfs_client *client, int64_t deadline, struct gfs_err *err);

/* Before the process ends, since its successor may be a release that does not know `deferred`. What neither workers nor
 * masters take stays there. */
void gfs_client_stop_deferring(struct gfs_client *client);

/* As gfs_client_tell, for a kernel that is to believe a file's attributes beyond the lease: `forget` is called for
 * up to `ns` from now, by this process only. Returns for how long; 0: not at all. */
int64_t gfs_client_watch(struct gfs_client *client, uint64_t node, uint64_t index, int64_t ns);

/* What is known of a node is of no use: the next question goes to the masters. */
void gfs_client_forget(struct gfs_client *client, uint64_t node);

#ifdef __cplusplus
}
#endif
#endif
