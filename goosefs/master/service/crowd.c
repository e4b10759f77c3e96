/* How a master waits for its connections. gRPC chooses once for a process, before the first client has come. So a master
 * that stops leaves a note for the next one, which will have the same clients. */
#include <fcntl.h>
#include <unistd.h>

#include <gfs/base/str.h>
#include <gfs/rpc/rpc.h>

#include "service/leases/lease_state_priv.h"

#define NOTE "CROWD"
#define MANY 500 /* clients; lib/rpc/rpc.c says why */

void gfsi_master_crowd_note(const char *journal_dir, size_t clients)
{
    char path[4096];
    int fd;

    if (gfs_path_join(path, sizeof(path), journal_dir, NOTE) != 0) {
        return;
    }
    if (clients <= MANY) {
        unlink(path);
        return;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0) {
        close(fd);
    }
}

void gfs_master_expect_clients(const char *journal_dir)
{
    char path[4096];

    if (gfs_path_join(path, sizeof(path), journal_dir, NOTE) == 0 && access(path, F_OK) == 0) {
        gfs_rpc_expect_many();
    }
}
