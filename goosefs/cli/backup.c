/* fsadmin backup: a copy of the namespace, fetched from one master. It gets its name when it is whole and on disk. */
#include "cli_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <zlib.h>

#include <gfs/base/clock.h>
#include <gfs/base/file.h>

#define MAKE_NS (3600 * GFS_NS_PER_S) /* for the master to write it */

struct backup {
    struct gfs_command *cmd;
    size_t master;
    struct gfsi_cli_new_file file;
    Goosefs__V1__BackupResponse *made;
};

static int call(const struct backup *b, const Goosefs__V1__BackupRequest *request, int64_t deadline,
                Goosefs__V1__BackupResponse **out)
{
    ProtobufCMessage *answer = NULL;
    int rc = gfs_client_call_master(gfsi_cli_client(b->cmd), b->master, GFS_CLIENT_METHOD_backup,
                                    &request->base, &answer, deadline, &b->cmd->error);
    if (rc == 0) {
        *out = (Goosefs__V1__BackupResponse *)(void *)answer;
    }
    return rc;
}

/* A master that does not lead has time for it. The leader does it when there is no other one. */
static int ask_masters(struct backup *b)
{
    const Goosefs__V1__GetMasterInfoRequest ask = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    const Goosefs__V1__BackupRequest request = GOOSEFS__V1__BACKUP_REQUEST__INIT;
    struct gfs_client *client = gfsi_cli_client(b->cmd);
    Goosefs__V1__GetMasterInfoResponse *leader gfsi_auto_answer = NULL;
    int rc = gfsi_cli_find_leader(b->cmd, &leader);
    if (rc != 0) {
        return rc;
    }
    bool busy = false;
    rc = gfs_err_set(&b->cmd->error, GFS_EUNAVAIL, "no master answers");
    for (int leads = 0; leads <= 1; leads++) {
        for (size_t i = 0; i < gfs_client_n_masters(client); i++) {
            ProtobufCMessage *answer gfsi_auto_answer = NULL;
            if (gfs_client_call_master(client, i, GFS_CLIENT_METHOD_get_master_info, &ask.base,
                                       &answer, 0, NULL) != 0 ||
                ((const Goosefs__V1__GetMasterInfoResponse *)(const void *)answer)
                        ->this_is_leader != leads) {
                continue;
            }
            b->master = i;
            rc = call(b, &request, gfs_clock_mono() + MAKE_NS, &b->made);
            if (rc == 0) {
                return 0;
            }
            busy = busy || rc == GFS_EBUSY;
        }
    }
    return busy ? GFS_EBUSY : rc;
}

/* A master makes one at a time, and forgets one that nobody fetches after a minute. */
static int make(struct backup *b)
{
    const struct timespec pause = {.tv_nsec = 500 * GFS_NS_PER_MS};
    const int64_t deadline = gfs_clock_mono() + MAKE_NS;
    bool told = false;
    int rc;
    while ((rc = ask_masters(b)) == GFS_EBUSY && gfs_clock_mono() < deadline) {
        if (!told) {
            fputs("waiting for another backup to end\n", b->cmd->err);
        }
        told = true;
        nanosleep(&pause, NULL);
    }
    return rc;
}

/* ---- the file -------------------------------------------------------------------------------- */

/* The next piece. Without a leader masters answer nothing for a moment. */
static int fetch_piece(const struct backup *b, const Goosefs__V1__BackupRequest *request,
                       Goosefs__V1__BackupResponse **out)
{
    const struct timespec pause = {.tv_nsec = 200 * GFS_NS_PER_MS};
    const int64_t deadline = gfs_clock_mono() + gfsi_cli_patience_ns(b->cmd);
    int rc;
    while ((rc = call(b, request, 0, out)) != 0 && gfs_err_retryable(rc) &&
           gfs_clock_mono() < deadline) {
        nanosleep(&pause, NULL);
    }
    return rc;
}

static int fetch(struct backup *b)
{
    Goosefs__V1__BackupRequest request = GOOSEFS__V1__BACKUP_REQUEST__INIT;
    struct gfsi_cli_progress progress;
    uLong crc = 0;
    int rc = 0;
    request.id = b->made->id;
    gfsi_cli_progress_start(&progress, gfsi_cli_raw_err(b->cmd), b->file.name, b->made->size);
    while (rc == 0 && request.offset < b->made->size) {
        Goosefs__V1__BackupResponse *piece gfsi_auto_answer = NULL;
        rc = fetch_piece(b, &request, &piece);
        if (rc == 0 && piece->data.len == 0) {
            rc = gfs_err_set(&b->cmd->error, GFS_EIO, "the master has lost the backup");
        }
        if (rc == 0 && (rc = gfs_write_all(b->file.fd, piece->data.data, piece->data.len)) != 0) {
            gfs_err_set(&b->cmd->error, rc, "cannot write: %s", gfs_err_string(rc));
        }
        if (rc == 0) {
            crc = crc32(crc, piece->data.data, (uInt)piece->data.len);
            request.offset += piece->data.len;
            gfsi_cli_progress_add(&progress, piece->data.len);
        }
    }
    gfsi_cli_progress_end(&progress);
    return rc != 0 || crc == b->made->crc
               ? rc
               : gfs_err_set(&b->cmd->error, GFS_ECORRUPT, "the backup was damaged on its way");
}

static void release(const struct backup *b)
{
    Goosefs__V1__BackupRequest request = GOOSEFS__V1__BACKUP_REQUEST__INIT;
    Goosefs__V1__BackupResponse *answer gfsi_auto_answer = NULL;
    struct gfs_err before = b->cmd->error;
    request.id = b->made->id;
    request.ends = true;
    call(b, &request, 0, &answer); /* else it is forgotten in a minute */
    b->cmd->error = before;
}

static void print(const struct backup *b)
{
    char host[256] = "";
    gethostname(host, sizeof(host) - 1);
    fprintf(b->cmd->out, "%-19s: %s\n%-19s: %s%s%s\n%-19s: %" PRIu64 "\n", "Backup Host", host,
            "Backup URI", b->file.dir, gfsi_cli_new_file_slash(&b->file), b->file.name,
            "Backup Entry Count", b->made->names);
    if (b->made->missing > 0) {
        fprintf(b->cmd->out,
                "%-19s: %" PRIu64 " changes that the origins do not have yet: fs persist\n",
                "Not in it", b->made->missing);
    }
}

int gfsi_cli_run_backup(struct gfs_command *cmd)
{
    struct backup b = {.cmd = cmd};
    /* Before a master works for nothing. It can have properties of origins. */
    int rc = gfsi_cli_new_file_open(cmd, "backup", ".gz", &b.file);
    rc = rc != 0 ? rc : make(&b);
    if (rc == 0) {
        rc = fetch(&b);
        release(&b);
        rc = rc != 0 ? rc : gfsi_cli_new_file_keep(cmd, &b.file);
    }
    if (rc == 0) {
        print(&b);
    }
    gfsi_cli_new_file_close(&b.file);
    protobuf_c_message_free_unpacked(b.made == NULL ? NULL : &b.made->base, NULL);
    return rc;
}
