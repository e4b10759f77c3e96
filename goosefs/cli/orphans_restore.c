/* Copies one orphan from its worker into the namespace. The copy has a temporary name until it is synced and closed. */
#include "orphans_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/name.h>
#include <gfs/base/str.h>
#include <gfs/base/zeros.h>
#include <gfs/client/file.h>
#include <gfs/client/write.h>

#define CHUNK     ((size_t)4 << 20)
#define NAME_KEPT 220 /* bytes of a name that leave room for a suffix with the id */
#define TEMPORARY ".orphan-%016" PRIx64 "-"
#define LOST      "lost+found"
#define PROBE_NS  (5 * GFS_NS_PER_S)

enum { RESTORED = 0, FOUND = 1, TAKEN = 2 };

struct restore {
    struct gfs_command *cmd;
    const struct gfsi_cli_orphan *orphan;
    const Goosefs__V1__Orphan *copy; /* that `source` reads */
    struct gfs_client_file *source;
    bool damaged;
    bool beside;  /* whole, but another file has its path; or another copy lies beside it */
    char *buffer; /* two chunks */
};

/* ---- reading -------------------------------------------------------------------------------- */

static size_t chunk_at(const struct restore *r, uint64_t at)
{
    return r->orphan->length - at < CHUNK ? (size_t)(r->orphan->length - at) : CHUNK;
}

static int read_chunk(struct restore *r, struct gfs_client_file *file, char *to, uint64_t at)
{
    const ssize_t n = gfs_client_file_pread(file, to, chunk_at(r, at), at, 0, &r->cmd->error);

    /* The first byte is never spilled. If the worker has that byte, only this file's origin is away, and the command goes on
     * with the other orphans. */
    if ((n == GFS_EUNAVAIL || n == GFS_ETIMEOUT) &&
        gfs_client_file_pread(file, to, 1, 0, gfs_clock_mono() + PROBE_NS, NULL) == 1) {
        return gfs_err_wrap(&r->cmd->error, GFS_EIO, "byte %" PRIu64, at);
    }
    return n < 0 || (size_t)n == chunk_at(r, at)
               ? (n < 0 ? (int)n : 0)
               : gfs_err_set(&r->cmd->error, GFS_ECHANGED, "the file has become shorter");
}

static int open_copy(struct restore *r, Goosefs__V1__Orphan *copy)
{
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;

    if (!copy->live) {
        return gfs_err_set(&r->cmd->error, GFS_ESTALE,
                           "its worker %016" PRIx64 " is away: start it", copy->worker);
    }
    r->copy = copy;
    info.id = info.node = GFS_CLIENT_NO_NODE;
    info.length = r->orphan->length;
    info.ticket = copy->ticket;
    info.written_on = &copy->worker;
    info.n_written_on = 1;
    r->source = gfs_client_file_close(r->source);
    return gfs_client_file_open(gfsi_cli_client(r->cmd), &info, &r->source, &r->cmd->error);
}

/* GFS_ECORRUPT: the bytes do not match the checksum. Only closed files have one. */
static int verify(struct restore *r, const Goosefs__V1__WrittenFile *file)
{
    uint32_t crc = 0;

    if (file->crc_length != r->orphan->length) {
        return 0;
    }
    for (uint64_t at = 0; at < r->orphan->length; at += CHUNK) {
        const int rc = read_chunk(r, r->source, r->buffer, at);

        if (rc < 0) {
            return rc;
        }
        crc = gfs_crc32c(crc, r->buffer, chunk_at(r, at));
    }
    return r->orphan->length == 0 || crc == file->crc ? 0 : GFS_ECORRUPT;
}

/* Opens an intact copy. A damaged one is taken only if all were looked at. */
static int open_source(struct restore *r)
{
    size_t corrupt = 0;
    int failure = 0;

    r->damaged = r->orphan->truncated;
    for (size_t i = 0; i < r->orphan->n_best; i++) {
        Goosefs__V1__Orphan *copy = r->orphan->copies[i];
        int rc = open_copy(r, copy);

        rc = rc < 0 ? rc : verify(r, copy->file);
        if (rc == 0) {
            return 0;
        }
        corrupt += rc == GFS_ECORRUPT;
        failure = rc == GFS_ECORRUPT ? failure : rc;
    }
    r->damaged = true;
    if (corrupt < r->orphan->n_best) {
        return failure;
    }
    gfs_client_file_salvage(r->source);
    return 0;
}

/* 1: `file` begins with the source's bytes. */
static int compare(struct restore *r, struct gfs_client_file *file)
{
    for (uint64_t at = 0; at < r->orphan->length; at += CHUNK) {
        int rc = read_chunk(r, r->source, r->buffer, at);

        rc = rc < 0 ? rc : read_chunk(r, file, r->buffer + CHUNK, at);
        if (rc < 0 || memcmp(r->buffer, r->buffer + CHUNK, chunk_at(r, at)) != 0) {
            return rc;
        }
    }
    return 1;
}

/* A file that can't be read counts as another one. */
static bool is_same(struct restore *r, const char *path, const Goosefs__V1__FileInfo *info)
{
    struct gfs_client_file *there = NULL;
    const bool same = !info->directory && info->link[0] == '\0' && info->special == 0 &&
                      !info->open && info->length == r->orphan->length &&
                      gfsi_cli_open(r->cmd, path, info, &there, NULL) == 0 &&
                      compare(r, there) == 1;

    gfs_client_file_close(there);
    return same;
}

/* FOUND, TAKEN, or GFS_ENOENT. */
static int look_at(struct restore *r, const char *path)
{
    Goosefs__V1__GetStatusResponse *there gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_stat_path(r->cmd, path, true, &there);

    if (rc < 0) {
        return rc == GFS_ENOTDIR ? TAKEN : rc;
    }
    return is_same(r, path, there->info) ? FOUND : TAKEN;
}

/* ---- writing -------------------------------------------------------------------------------- */

/* As the orphan's owner, if that is known. */
static int create(struct restore *r, Goosefs__V1__CreateRequest *request,
                  Goosefs__V1__CreateResponse **out)
{
    const struct gfs_label *label = &r->orphan->label;
    struct gfsi_cli_operation operation;

    request->exclusive = true;
    request->uid = (label->flags & GFS_LABEL_OWNED) != 0 ? label->uid : getuid();
    request->gid = (label->flags & GFS_LABEL_OWNED) != 0 ? label->gid : getgid();
    request->operation_id = gfsi_cli_new_operation(&operation);

    const int rc = gfs_client_create(gfsi_cli_client(r->cmd), request, out, 0, &r->cmd->error);

    return rc == 0 && ((*out)->info == NULL || (request->client != 0 && (*out)->write == NULL))
               ? gfs_err_set(&r->cmd->error, GFS_EPROTO, "the master's answer is incomplete")
               : rc;
}

/* The directory that the first `len` bytes of `path` name; it is created if it is missing. */
static int find_directory(struct restore *r, const char *path, size_t len, uint64_t *out)
{
    char *dir gfs_auto_free = strndup(path, len);
    int rc = dir != NULL ? gfsi_cli_find_directory(r->cmd, dir, out) : GFS_ENOMEM;

    if (rc != GFS_ENOENT || len == 0) {
        return rc;
    }

    Goosefs__V1__CreateRequest request = GOOSEFS__V1__CREATE_REQUEST__INIT;
    Goosefs__V1__CreateResponse *made gfsi_auto_answer = NULL;

    request.name = strrchr(dir, '/') + 1;
    request.directory = true;
    request.mode = 0755;
    rc = find_directory(r, path, (size_t)(request.name - 1 - dir), &request.parent_id);
    rc = rc < 0 ? rc : create(r, &request, &made);
    if (rc == 0) {
        *out = made->info->id;
    }
    return rc;
}

/* What a killed run has left of this orphan. A run that is still at work then fails to rename its copy. */
static int remove_temporaries(struct restore *r, uint64_t parent, char *prefix)
{
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__ListStatusResponse *list gfsi_auto_answer = NULL;

    target.id = parent;
    request.target = &target;
    request.after = prefix;
    request.limit = 8;

    int rc = gfs_client_list_status(gfsi_cli_client(r->cmd), &request, &list, 0, &r->cmd->error);

    for (size_t i = 0;
         rc == 0 && i < list->n_entries && gfs_str_has_prefix(list->entries[i]->name, prefix);
         i++) {
        rc = gfsi_cli_remove(r->cmd, parent, list->entries[i]->name, false);
    }
    return rc;
}

/* Holes stay holes. */
static int copy_bytes(struct restore *r, struct gfs_writer *writer)
{
    const struct gfs_label *label = &r->orphan->label;
    int rc = 0;

    for (uint64_t at = 0; rc == 0 && at < r->orphan->length; at += CHUNK) {
        rc = read_chunk(r, r->source, r->buffer, at);
        if (rc == 0 && !gfs_is_zeros(r->buffer, chunk_at(r, at))) {
            rc = gfs_writer_pwrite(writer, r->buffer, chunk_at(r, at), at, 0, &r->cmd->error);
        }
    }
    rc = rc < 0 ? rc : gfs_writer_truncate(writer, r->orphan->length, 0, &r->cmd->error);
    if (rc == 0 && (label->flags & GFS_LABEL_CLOSED) != 0) {
        gfs_writer_set_mtime(writer, label->mtime_ms, label->mtime_ns);
    }
    rc = rc < 0 ? rc : gfs_writer_sync(writer, 0, &r->cmd->error);
    return rc < 0 ? rc : 0;
}

static int write_temporary(struct restore *r, Goosefs__V1__CreateRequest *request)
{
    Goosefs__V1__CreateResponse *made gfsi_auto_answer = NULL;
    struct gfs_writer *writer = NULL;
    int rc = create(r, request, &made);

    rc = rc < 0 ? rc
                : gfs_writer_open(gfsi_cli_client(r->cmd), made->info, made->write,
                                  GFS_WRITER_CREATED, 0, &writer, &r->cmd->error);
    rc = rc < 0 ? rc : copy_bytes(r, writer);

    const int closed = gfs_writer_close(writer, 0, rc < 0 ? NULL : &r->cmd->error);

    return rc < 0 ? rc : closed;
}

static int give_name(struct restore *r, uint64_t parent, char *temporary, const char *name)
{
    Goosefs__V1__RenameRequest request = GOOSEFS__V1__RENAME_REQUEST__INIT;
    Goosefs__V1__RenameResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_operation operation;

    request.parent_id = request.to_parent_id = parent;
    request.name = temporary;
    request.to_name = (char *)(uintptr_t)name;
    request.no_replace = true;
    request.operation_id = gfsi_cli_new_operation(&operation);
    return gfs_client_rename(gfsi_cli_client(r->cmd), &request, &answer, 0, &r->cmd->error);
}

static int write_to(struct restore *r, const char *path)
{
    Goosefs__V1__CreateRequest request = GOOSEFS__V1__CREATE_REQUEST__INIT;
    const char *name = strrchr(path, '/') + 1;
    char temporary[64];
    const int len = snprintf(temporary, sizeof(temporary), TEMPORARY, r->orphan->id);
    int rc = find_directory(r, path, (size_t)(name - 1 - path), &request.parent_id);

    rc = rc < 0 ? rc : remove_temporaries(r, request.parent_id, temporary);
    if (rc < 0) {
        return rc == GFS_ENOTDIR ? TAKEN : rc;
    }
    while (request.client == 0 && getrandom(&request.client, sizeof(request.client), 0) > 0) {
    }
    snprintf(temporary + len, sizeof(temporary) - (size_t)len, "%08x", request.client);
    request.name = temporary;
    request.mode = r->orphan->label.time_ms != 0 ? r->orphan->label.mode : 0600;
    rc = write_temporary(r, &request);
    rc = rc < 0 ? rc : give_name(r, request.parent_id, temporary, name);
    if (rc < 0) {
        const struct gfs_err why = r->cmd->error;

        gfsi_cli_remove(r->cmd, request.parent_id, temporary, false);
        r->cmd->error = why;
    }
    return rc == GFS_EEXIST ? TAKEN : rc;
}

/* ---- where to ------------------------------------------------------------------------------- */

/* Tries the path that `dir`, `middle` and `path` make; with a `suffix`, that and the id are added to its name. */
static int try_path(struct restore *r, const char *dir, const char *middle, const char *path,
                    const char *suffix, char out[GFSI_CLI_PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    size_t kept = suffix != NULL ? strnlen(name, NAME_KEPT) : strlen(name);
    char end[32] = "";

    while (kept > 0 && ((unsigned char)name[kept] & 0xc0) == 0x80) {
        kept--; /* whole characters of UTF-8 */
    }
    if (suffix != NULL) {
        snprintf(end, sizeof(end), "%s%s-%016" PRIx64, kept > 0 ? "." : "", suffix, r->orphan->id);
    }
    if (snprintf(out, GFSI_CLI_PATH_MAX, "%s%s%.*s%s", dir, middle,
                 (int)((size_t)(name - path) + kept), path, end) >= GFSI_CLI_PATH_MAX) {
        return TAKEN;
    }

    int rc = look_at(r, out);

    rc = rc == GFS_ENOENT ? write_to(r, out) : rc;
    return rc == GFS_ENAMETOOLONG ? TAKEN : rc;
}

/* Its path without a slash at the end. */
static int find_writable_mount(struct gfs_command *cmd, char out[GFSI_CLI_PATH_MAX])
{
    const Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list gfsi_auto_answer = NULL;
    const int rc = gfs_client_list_mounts(gfsi_cli_client(cmd), &request, &list, 0, &cmd->error);

    for (size_t i = 0; rc == 0 && i < list->n_mounts; i++) {
        const char *path = list->mounts[i]->path;

        if (list->mounts[i]->writable && !list->mounts[i]->read_only) {
            return gfs_str_copy(out, GFSI_CLI_PATH_MAX, strcmp(path, "/") == 0 ? "" : path);
        }
    }
    return rc < 0 ? rc : gfs_err_set(&cmd->error, GFS_EROFS, "no mount is writable");
}

/* The origin's path of an older release's record does not follow renames. It only helps to find an uploaded file. */
static int to_lost_and_found(struct restore *r, const char *to, const char *suffix,
                             char out[GFSI_CLI_PATH_MAX])
{
    const char *path = r->orphan->path;
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    char mount[GFSI_CLI_PATH_MAX];
    int rc =
        to[0] != '\0' ? gfs_str_copy(mount, sizeof(mount), to) : find_writable_mount(r->cmd, mount);

    if (rc < 0) {
        return rc;
    }
    if (path[0] != '\0' && path[0] != '/' &&
        snprintf(out, GFSI_CLI_PATH_MAX, "%s/%s", mount, path) < GFSI_CLI_PATH_MAX &&
        look_at(r, out) == FOUND) {
        return FOUND;
    }
    rc = try_path(r, mount, "/" LOST "/", name + strspn(name, "."), suffix, out);
    return rc != TAKEN ? rc
                       : gfs_err_set(&r->cmd->error, GFS_EEXIST,
                                     "%.300s is taken: choose a directory with --to", out);
}

/* `kind` is added to the name. NULL: the file may take its own path. */
static int place(struct restore *r, const char *to, const char *kind, char out[GFSI_CLI_PATH_MAX])
{
    const char *path = r->orphan->path;
    const char *suffix = kind != NULL ? kind : "orphan";
    /* The masters refuse the hidden name that a file of O_TMPFILE had. */
    const bool has_path = path[0] == '/' && !gfs_name_is_hidden(strrchr(path, '/') + 1);
    int rc = has_path && kind == NULL ? try_path(r, to, "", path, NULL, out) : TAKEN;

    if (rc == TAKEN && has_path) {
        rc = try_path(r, to, "", path, suffix, out);
        r->beside = kind == NULL && (rc == RESTORED || rc == FOUND);
    }
    rc = rc == TAKEN ? to_lost_and_found(r, to, suffix, out) : rc;
    return rc == GFS_EROFS ? gfs_err_wrap(&r->cmd->error, rc,
                                          "mount its origin writable (an origin must be reachable "
                                          "to be mounted), or use --to")
                           : rc;
}

/* ---- copies that differ --------------------------------------------------------------------- */

/* Only the lost journal knew which worker had dropped out of an unfinished file. A holder of a closed file is told that it is one. */
static bool may_differ(const struct restore *r, const Goosefs__V1__WrittenFile *other)
{
    const Goosefs__V1__WrittenFile *restored = r->copy->file;
    const struct gfs_label label = gfsi_cli_label_of(r->copy);
    const bool has_same_crc = other->crc_length == other->length &&
                              restored->crc_length == other->length && restored->crc == other->crc;

    return other != restored && !other->failed && other->length > 0 && !has_same_crc &&
           ((label.flags & GFS_LABEL_CLOSED) == 0 || restored->in_doubt);
}

/* Restores `copy` too, unless the restored file has its bytes, or it fails its checksum. */
static int place_other(struct restore *first, Goosefs__V1__Orphan *copy, const char *to)
{
    struct gfsi_cli_orphan orphan = *first->orphan;
    struct restore r = {.cmd = first->cmd, .orphan = &orphan, .buffer = first->buffer};
    char kind[16], path[GFSI_CLI_PATH_MAX];

    if ((orphan.label.flags & GFS_LABEL_CLOSED) == 0 || copy->file->length < orphan.length) {
        orphan.length = copy->file->length;
    }
    snprintf(kind, sizeof(kind), "copy-%08" PRIx32, (uint32_t)(copy->worker >> 32));

    int rc = open_copy(&r, copy);

    rc = rc < 0 || orphan.length > first->orphan->length ? rc : compare(&r, first->source);
    if (rc == 0 && (rc = verify(&r, copy->file)) == GFS_ECORRUPT) {
        rc = 1;
    }
    if (rc == 0 && (rc = place(&r, to, kind, path)) >= 0) {
        fprintf(r.cmd->out, "%016" PRIx64 " has a different copy, which may be the newer one: %s\n",
                orphan.id, path);
        first->beside = true;
    }
    gfs_client_file_close(r.source);
    return rc < 0 ? rc : 0;
}

int gfsi_cli_orphan_restore(struct gfs_command *cmd, const struct gfsi_cli_orphan *orphan,
                            const char *to, char out_path[GFSI_CLI_PATH_MAX], bool *out_beside)
{
    char *buffer gfs_auto_free = malloc(2 * CHUNK);
    struct restore r = {.cmd = cmd, .orphan = orphan, .buffer = buffer};
    int rc =
        buffer != NULL ? open_source(&r) : gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");

    rc = rc < 0 ? rc : place(&r, to, r.damaged ? "damaged" : NULL, out_path);
    for (size_t i = 0; rc >= 0 && i < orphan->n_copies; i++) {
        const Goosefs__V1__WrittenFile *other = orphan->copies[i]->file;

        if (other->failed && other->length > orphan->length &&
            (orphan->label.flags & GFS_LABEL_CLOSED) == 0) {
            rc = gfs_err_set(&cmd->error, GFS_EIO,
                             "%" PRIu64 " bytes are at %.300s, but a failed disk has %" PRIu64
                             " (--discard gives them up)",
                             orphan->length, out_path, other->length);
        } else if (may_differ(&r, other) && place_other(&r, orphan->copies[i], to) < 0) {
            rc = gfs_err_wrap(
                &cmd->error, GFS_EIO,
                "it is at %.300s, but another copy may be newer (--discard gives that up)",
                out_path);
        }
    }
    *out_beside = r.beside;
    gfs_client_file_close(r.source);
    return rc;
}
