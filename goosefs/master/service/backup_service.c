/* Backup: a master writes one to a file without a name, and its caller fetches that piece by piece. So nothing is left of it
 * when one of them ends, and a slow caller holds up nobody. */
#include "service/backup_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <zlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "namespace/backup_priv.h"

#define PIECE     (1u << 20)
#define FORGET_NS (60 * GFS_NS_PER_S)

struct gfsi_master_backups {
    pthread_mutex_t mutex;
    bool making;
    uint64_t id; /* 0: none */
    int fd;
    uint64_t size;
    int64_t used_ns;
};

int gfsi_master_backups_new(struct gfsi_master_backups **out)
{
    struct gfsi_master_backups *b = calloc(1, sizeof(*b));

    if (b == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&b->mutex, NULL);
    b->fd = -1;
    *out = b;
    return 0;
}

/* Under the mutex. */
static void forget(struct gfsi_master_backups *b)
{
    if (b->fd >= 0) {
        close(b->fd);
    }

    b->fd = -1;
    b->id = 0;
}

void gfsi_master_backups_free(struct gfsi_master_backups *b)
{
    if (b != NULL) {
        forget(b);
        pthread_mutex_destroy(&b->mutex);
        free(b);
    }
}

void gfsi_master_backups_look(struct gfsi_master_backups *b)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&b->mutex);

    if (b->id != 0 && gfs_clock_mono() - b->used_ns > FORGET_NS) {
        forget(b);
    }
}

/* ---- making ---------------------------------------------------------------------------------- */

/* In the journal's directory: there is room for a namespace, and it is ours. */
static int open_file(const struct gfs_master *m, int *out, struct gfs_err *err)
{
    char path[GFSI_PATH_MAX];
    int fd;

    if (gfs_path_join(path, sizeof(path), m->opts.journal_dir, "BACKUP") != 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "goosefs.master.journal.folder is too long");
    }

    fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 || unlink(path) != 0) {
        int why = errno;

        if (fd >= 0) {
            close(fd);
        }
        return gfs_err_set_errno(err, why, "a backup can't be written to %s", path);
    }

    *out = fd;
    return 0;
}

static int sum_up(int fd, Goosefs__V1__BackupResponse *out, struct gfs_err *err)
{
    uint8_t *piece gfs_auto_free = malloc(PIECE);
    ssize_t n = piece == NULL ? -1 : 0;

    out->size = 0;
    out->crc = 0;
    while (piece != NULL && (n = pread(fd, piece, PIECE, (off_t)out->size)) > 0) {
        out->crc = (uint32_t)crc32(out->crc, piece, (unsigned)n);
        out->size += (uint64_t)n;
    }

    return n == 0 ? 0 : gfs_err_set_errno(err, errno, "the backup can't be read back");
}

static int make(struct gfsi_master_request *r, int fd, Goosefs__V1__BackupResponse *out,
                struct gfs_err *err)
{
    struct gfsi_backup_content content;
    int64_t begin = gfs_clock_mono();
    int rc = gfsi_backup_make(r->view, r->m->cluster, gfs_clock_wall_ms(), fd, &r->m->stopping,
                              &content, err);

    rc = rc != 0 ? rc : sum_up(fd, out, err);
    if (rc == 0 && getrandom(&out->id, sizeof(out->id), 0) < 0) {
        rc = gfs_err_set(err, GFS_EIO, "no random numbers");
    }

    if (rc == 0) {
        out->id |= 1;
        out->names = content.names;
        out->missing = content.missing;
        gfs_info(GFSI_LOG, "backup made",
                 "index=%" PRIu64 " names=%" PRIu64 " missing=%" PRIu64 " bytes=%" PRIu64
                 " seconds=%.1f",
                 content.index, out->names, out->missing, out->size,
                 (double)(gfs_clock_mono() - begin) / (double)GFS_NS_PER_S);
    }

    return rc;
}

static int run_make(struct gfsi_master_request *r, struct gfs_err *err)
{
    Goosefs__V1__BackupResponse response = GOOSEFS__V1__BACKUP_RESPONSE__INIT;
    struct gfsi_master_backups *b = r->m->backups;
    int fd gfs_auto_fd = -1;
    /* Half a namespace might replace the very file that is restored. */
    int rc = gfsi_master_restore_check(r->m->restore, err);

    if (rc != 0) {
        return rc;
    }

    pthread_mutex_lock(&b->mutex);
    if (b->making || b->id != 0) {
        pthread_mutex_unlock(&b->mutex);
        return gfs_err_set(err, GFS_EBUSY, "this master makes a backup for somebody else");
    }

    b->making = true;
    pthread_mutex_unlock(&b->mutex);
    rc = open_file(r->m, &fd, err);
    rc = rc != 0 ? rc : make(r, fd, &response, err);

    pthread_mutex_lock(&b->mutex);
    b->making = false;
    if (rc == 0) {
        b->id = response.id;
        b->size = response.size;
        b->fd = GFS_TAKE_FD(fd);
        b->used_ns = gfs_clock_mono();
    }

    pthread_mutex_unlock(&b->mutex);
    if (rc == 0) {
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* ---- fetching -------------------------------------------------------------------------------- */

static int run_fetch(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__BackupRequest *q = (const Goosefs__V1__BackupRequest *)r->message;
    Goosefs__V1__BackupResponse response = GOOSEFS__V1__BACKUP_RESPONSE__INIT;
    struct gfsi_master_backups *b = r->m->backups;
    uint8_t *piece = gfs_arena_alloc(&r->arena, PIECE);
    ssize_t n = 0;

    if (piece == NULL) {
        return GFS_ENOMEM;
    }

    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&b->mutex);

        if (b->id != q->id) {
            return gfs_err_set(err, GFS_ENOENT,
                               "there is no such backup any more: make another one");
        }

        response.id = b->id;
        response.size = b->size;
        b->used_ns = gfs_clock_mono();
        if (q->ends) {
            forget(b);
        } else if (q->offset < b->size) {
            n = pread(b->fd, piece, PIECE, (off_t)q->offset);
        }
    }

    if (n < 0) {
        return gfs_err_set_errno(err, errno, "the backup can't be read");
    }

    response.data = (ProtobufCBinaryData){(size_t)n, piece};
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

void gfsi_master_on_backup(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    const Goosefs__V1__BackupRequest *q = (const Goosefs__V1__BackupRequest *)request;

    if (q->id == 0) {
        gfsi_master_request_start(user, call, request, run_make, GFSI_WALK);
    } else { /* not behind somebody's walk: the backup would be forgotten */
        gfsi_master_request_start(user, call, request, run_fetch, GFSI_READ);
    }
}
