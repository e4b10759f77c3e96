/* cat, head, tail, checksum. */
#include "cli_priv.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include <openssl/evp.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/client/file.h>

/* Some pieces are on their way while one is printed. All of them fit into the processor's cache. */
#define PIECE   ((uint64_t)1 << 20)
#define READERS 4

struct printing {
    struct gfs_command *cmd;
    struct gfs_client_file *file;
    uint64_t from, to;
    char *buffers; /* piece i has number i % READERS */

    pthread_mutex_t mutex; /* all below */
    pthread_cond_t changed;
    size_t turn;
    uint64_t printed;
    int rc;
    atomic_bool ended; /* a piece has failed, or the file has become shorter */
};

static void print_piece(void *arg, size_t i)
{
    struct printing *p = arg;
    const uint64_t at = p->from + i * PIECE, want = p->to - at < PIECE ? p->to - at : PIECE;
    char *buf = p->buffers + i % READERS * PIECE;
    struct gfs_err err = GFS_ERR_INIT;
    const ssize_t n =
        atomic_load(&p->ended) ? 0 : gfs_client_file_pread(p->file, buf, want, at, 0, &err);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);

    while (p->turn != i && !atomic_load(&p->ended)) {
        pthread_cond_wait(&p->changed, &p->mutex);
    }
    if (atomic_load(&p->ended)) {
        return;
    }
    if (n < 0) {
        p->rc = (int)n;
        p->cmd->error = err;
    } else if (fwrite(buf, 1, (size_t)n, p->cmd->out) != (size_t)n) {
        p->rc = gfs_err_set(&p->cmd->error, GFS_EIO, "cannot write the output");
    } else {
        p->printed += (uint64_t)n;
    }
    atomic_store(&p->ended, p->rc < 0 || (uint64_t)n < want);
    p->turn++;
    pthread_cond_broadcast(&p->changed);
}

/* Prints [from, to) of a file. */
static int print_range(struct gfs_command *cmd, struct gfs_client_file *file, uint64_t from,
                       uint64_t to, uint64_t *printed)
{
    char *buffers gfs_auto_free = malloc(READERS * PIECE);
    struct printing p = {.cmd = cmd,
                         .file = file,
                         .from = from,
                         .to = to,
                         .buffers = buffers,
                         .mutex = PTHREAD_MUTEX_INITIALIZER,
                         .changed = PTHREAD_COND_INITIALIZER};

    if (buffers == NULL) {
        return gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");
    }
    gfsi_cli_parallel(READERS, (to - from + PIECE - 1) / PIECE, print_piece, &p);
    *printed += p.printed;
    if (p.rc == 0 && from + p.printed < to) { /* cut by its writer, or lost: the next read tells */
        const ssize_t n = gfs_client_file_pread(file, buffers, 1, from + p.printed, 0, &cmd->error);

        return n <= 0 ? (int)n
                      : gfs_err_set(&cmd->error, GFS_ECHANGED, "the file was shorter for a moment");
    }
    return p.rc;
}

static int print_version(struct gfs_command *cmd, const char *path,
                         const Goosefs__V1__FileInfo *info, bool from_end, uint64_t bytes,
                         uint64_t *printed)
{
    struct gfs_client_file *file = NULL;
    int rc = gfsi_cli_open(cmd, path, info, &file, NULL);
    if (rc == 0) {
        const uint64_t length = gfs_client_file_length(file);
        bytes = bytes < length ? bytes : length;
        rc = from_end ? print_range(cmd, file, length - bytes, length, printed)
                      : print_range(cmd, file, 0, bytes, printed);
    }
    gfs_client_file_close(file);
    return rc;
}

/* At most so many bytes, from the start of the file or from its end. A file that changes before
 * anything is printed is opened again. */
static int print_file(struct gfs_command *cmd, bool from_end, uint64_t bytes)
{
    char path[GFSI_CLI_PATH_MAX];
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    int rc = gfsi_cli_stat(cmd, path, false, &status);
    if (rc < 0) {
        return rc;
    }
    if (status->info->directory) {
        return gfs_err_set(&cmd->error, GFS_EISDIR, "%s is a directory", path);
    }
    uint64_t printed = 0;
    rc = print_version(cmd, path, status->info, from_end, bytes, &printed);
    for (int tries = 1; rc == GFS_ECHANGED && printed == 0 && tries < GFSI_CLI_VERSIONS; tries++) {
        rc = print_version(cmd, path, NULL, from_end, bytes, &printed);
    }
    return rc != GFS_ECHANGED || printed == 0
               ? rc
               : gfs_err_set(&cmd->error, rc,
                             "%s changed at its origin: what was printed is the beginning of the "
                             "version before",
                             path);
}

/* The bytes of a file are not filtered. */
static int print_raw(struct gfs_command *cmd, bool from_end, uint64_t bytes)
{
    FILE *filtered = cmd->out;

    cmd->out = gfsi_cli_raw_out(cmd);

    const int rc = print_file(cmd, from_end, bytes);

    cmd->out = filtered;
    return rc;
}

int gfsi_cli_run_cat(struct gfs_command *cmd)
{
    return print_raw(cmd, false, UINT64_MAX);
}

static int print_part(struct gfs_command *cmd, bool from_end)
{
    uint64_t bytes;
    const char *text = gfs_cfg_str(cmd->cfg, "-c");
    if (gfs_parse_size(text, &bytes) < 0) {
        return gfs_cfg_misuse(cmd, "-c: '%.32s' is not a size", text);
    }
    return print_raw(cmd, from_end, bytes);
}

int gfsi_cli_run_head(struct gfs_command *cmd)
{
    return print_part(cmd, false);
}

int gfsi_cli_run_tail(struct gfs_command *cmd)
{
    return print_part(cmd, true);
}

/* ---- checksum -------------------------------------------------------------------------------- */

static ssize_t digest(void *md, const char *data, size_t len)
{
    return EVP_DigestUpdate(md, data, len) == 1 ? (ssize_t)len : 0;
}

/* Prints the file to a stream that takes its digest. */
static int digest_file(struct gfs_command *cmd, unsigned char sum[EVP_MAX_MD_SIZE], unsigned *len)
{
    struct gfs_command to_digest = *cmd;
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    const cookie_io_functions_t functions = {.write = digest};
    int rc = md != NULL && EVP_DigestInit_ex(md, EVP_md5(), NULL) == 1 ? 0 : GFS_ENOMEM;

    to_digest.out = rc == 0 ? fopencookie(md, "w", functions) : NULL;
    rc = to_digest.out == NULL ? GFS_ENOMEM : print_file(&to_digest, false, UINT64_MAX);
    cmd->error = to_digest.error;
    if (to_digest.out != NULL && fclose(to_digest.out) != 0 && rc == 0) {
        rc = GFS_EIO;
    }
    if (rc == 0 && EVP_DigestFinal_ex(md, sum, len) != 1) {
        rc = GFS_EINTERNAL;
    }
    EVP_MD_CTX_free(md);
    return rc;
}

int gfsi_cli_run_checksum(struct gfs_command *cmd)
{
    unsigned char sum[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    int rc = GFS_ECHANGED;

    for (int tries = 0; rc == GFS_ECHANGED && tries < GFSI_CLI_VERSIONS; tries++) {
        cmd->error = (struct gfs_err)GFS_ERR_INIT;
        rc = digest_file(cmd, sum, &len);
    }
    if (rc == 0) {
        fputs("md5sum: ", cmd->out);
        for (unsigned i = 0; i < len; i++) {
            fprintf(cmd->out, "%02x", sum[i]);
        }
        fputc('\n', cmd->out);
    }
    return rc;
}
