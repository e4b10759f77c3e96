/* One request of the kernel, from the device to its answer: it gets an id, is timed and counted,
 * and with debug output one line tells what was asked and what came of it. */
#include "fuse_priv.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/ordinary.h>

#define LOG_EVERY_NS GFS_NS_PER_S

/* What a request has besides its node id. */
enum details { NOTHING, NAME, RANGE };

/* By the operation codes of the protocol. `label`: of the metrics; NULL: the library answers
 * (ENOSYS, or nothing at all) and it is not counted. */
static const struct op {
    const char *name;
    const char *label;
    enum details details;
} ops[FUSE_OPS_MAX] = {
    [1] = {"LOOKUP", "lookup", NAME},
    [2] = {"FORGET", NULL, NOTHING},
    [3] = {"GETATTR", "getattr", NOTHING},
    [4] = {"SETATTR", "denied", NOTHING},
    [5] = {"READLINK", NULL, NOTHING},
    [6] = {"SYMLINK", "denied", NAME},
    [8] = {"MKNOD", "denied", NOTHING},
    [9] = {"MKDIR", "denied", NOTHING},
    [10] = {"UNLINK", "denied", NAME},
    [11] = {"RMDIR", "denied", NAME},
    [12] = {"RENAME", "denied", NOTHING},
    [13] = {"LINK", "denied", NOTHING},
    [14] = {"OPEN", "open", NOTHING},
    [15] = {"READ", "read", RANGE},
    [16] = {"WRITE", "denied", RANGE},
    [17] = {"STATFS", "statfs", NOTHING},
    [18] = {"RELEASE", "release", NOTHING},
    [20] = {"FSYNC", "syncs", NOTHING},
    [21] = {"SETXATTR", "denied", NOTHING},
    [22] = {"GETXATTR", NULL, NOTHING},
    [23] = {"LISTXATTR", NULL, NOTHING},
    [24] = {"REMOVEXATTR", "denied", NAME},
    [25] = {"FLUSH", "syncs", NOTHING},
    [26] = {"INIT", NULL, NOTHING},
    [27] = {"OPENDIR", "opendir", NOTHING},
    [28] = {"READDIR", "readdir", RANGE},
    [29] = {"RELEASEDIR", "releasedir", NOTHING},
    [30] = {"FSYNCDIR", "syncs", NOTHING},
    [31] = {"GETLK", NULL, NOTHING},
    [32] = {"SETLK", NULL, NOTHING},
    [33] = {"SETLKW", NULL, NOTHING},
    [34] = {"ACCESS", "access", NOTHING},
    [35] = {"CREATE", "denied", NOTHING},
    [38] = {"DESTROY", NULL, NOTHING},
    [39] = {"IOCTL", NULL, NOTHING},
    [42] = {"BATCH_FORGET", NULL, NOTHING},
    [43] = {"FALLOCATE", "denied", NOTHING},
    [44] = {"READDIRPLUS", "readdirplus", RANGE},
    [45] = {"RENAME2", "denied", NOTHING},
    [46] = {"LSEEK", "lseek", NOTHING},
    [51] = {"TMPFILE", "denied", NOTHING},
};

/* Requests that change nothing (interrupt.c). OPEN decides by its flags. */
static const bool only_reads[FUSE_OPS_MAX] = {
    [1] = true,  /* LOOKUP */
    [3] = true,  /* GETATTR */
    [5] = true,  /* READLINK */
    [15] = true, /* READ */
    [17] = true, /* STATFS */
    [22] = true, /* GETXATTR */
    [23] = true, /* LISTXATTR */
    [27] = true, /* OPENDIR */
    [28] = true, /* READDIR */
    [31] = true, /* GETLK */
    [44] = true, /* READDIRPLUS */
    [46] = true, /* LSEEK */
};

/* How the kernel found out whether the caller may do it: with a path, or perhaps with a descriptor. */
enum judged { NOT, BY_PATH, BY_EITHER };
static const enum judged judged[FUSE_OPS_MAX] = {
    [4] = BY_EITHER,  /* SETATTR */
    [6] = BY_PATH,    /* SYMLINK */
    [8] = BY_PATH,    /* MKNOD */
    [9] = BY_PATH,    /* MKDIR */
    [10] = BY_PATH,   /* UNLINK */
    [11] = BY_PATH,   /* RMDIR */
    [12] = BY_PATH,   /* RENAME */
    [13] = BY_PATH,   /* LINK */
    [14] = BY_PATH,   /* OPEN */
    [21] = BY_EITHER, /* SETXATTR */
    [24] = BY_EITHER, /* REMOVEXATTR */
    [35] = BY_PATH,   /* CREATE */
    [45] = BY_PATH,   /* RENAME2 */
    [51] = BY_PATH,   /* TMPFILE */
};

/* What a read-only mount denies, or has no need to sync, has a label of its own where it is carried out. */
static void make_label(const char *name, char *out, size_t size)
{
    char lower[32];
    size_t i = 0;

    for (; name[i] != '\0' && i < sizeof(lower) - 1; i++) {
        lower[i] = (char)tolower((unsigned char)name[i]);
    }
    lower[i] = '\0';
    snprintf(out, size, "op=\"%s\"", lower);
}

void gfsi_fuse_metrics_init(struct gfs_fuse *fuse)
{
    struct gfs_metrics *m = fuse->metrics;

    for (size_t i = 0; i < FUSE_OPS_MAX; i++) {
        char labels[64];

        const bool writable = fuse->config.backend.ops->writing != NULL;
        const bool syncs = ops[i].label != NULL && strcmp(ops[i].label, "syncs") == 0;

        if (ops[i].label == NULL || (syncs && !writable)) {
            continue;
        }
        if (writable && (syncs || strcmp(ops[i].label, "denied") == 0)) {
            make_label(ops[i].name, labels, sizeof(labels));
        } else {
            snprintf(labels, sizeof(labels), "op=\"%s\"", ops[i].label);
        }
        fuse->op_metrics[i].seconds =
            gfs_metrics_get(m, GFS_METRIC_HISTOGRAM, "goosefs_fuse_op_seconds", labels,
                            "Time from taking a FUSE request to its reply");
        fuse->op_metrics[i].errors = gfs_metrics_get(
            m, GFS_METRIC_COUNTER, "goosefs_fuse_op_errors_total", labels,
            "FUSE requests that failed; ordinary answers such as ENOENT are not counted");
    }
    fuse->read_bytes = gfs_metrics_get(m, GFS_METRIC_COUNTER, "goosefs_fuse_read_bytes_total", "",
                                       "Bytes given to readers");
    fuse->written_bytes = gfs_metrics_get(m, GFS_METRIC_COUNTER, "goosefs_fuse_written_bytes_total",
                                          "", "Bytes taken from writers");
    fuse->passthrough_opens =
        gfs_metrics_get(m, GFS_METRIC_COUNTER, "goosefs_fuse_passthrough_opens_total", "",
                        "Files opened so that the kernel reads the worker's copy itself");
    fuse->passthrough_bytes =
        gfs_metrics_get(m, GFS_METRIC_COUNTER, "goosefs_fuse_passthrough_bytes_total", "",
                        "Total size of the files opened in passthrough mode");
    fuse->spliced_bytes =
        gfs_metrics_get(m, GFS_METRIC_COUNTER, "goosefs_fuse_spliced_bytes_total", "",
                        "Bytes given to readers straight from the worker's copy");
    fuse->interrupts = gfs_metrics_get(m, GFS_METRIC_COUNTER, "goosefs_fuse_interrupts_total", "",
                                       "Requests given up because their caller got a signal");
    fuse->resent = gfs_metrics_get(m, GFS_METRIC_COUNTER, "goosefs_fuse_resent_total", "",
                                   "Requests of a predecessor answered by this process");
}

/* ---- the answer ---- */

void gfsi_fuse_answer_is(int error, uint64_t result, const char *served)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    w->error = error;
    w->result = result;
    w->served = served;
}

void gfsi_fuse_reply_errno(fuse_req_t req, int error)
{
    gfsi_fuse_answer_is(error, 0, NULL);
    fuse_reply_err(req, error);
}

/* At most one line a second: a broken backend is reported, but not for every reader. */
static void log_error(struct gfs_fuse *fuse, const struct gfsi_fuse_worker *w, int code)
{
    long long now = gfs_clock_mono();
    long long until = atomic_load(&fuse->quiet_until);

    if (now >= until &&
        atomic_compare_exchange_strong(&fuse->quiet_until, &until, now + LOG_EVERY_NS)) {
        gfs_warn("fuse", "operation failed", "op=%s node=%" PRIu64 " error=%s", ops[w->op].name,
                 w->node, GFS_Q(gfs_err_string(code)));
    }
}

/* Who has a file open may go on, whatever has changed since. A change by a descriptor is not repeated after ESTALE, so
 * root, who may change attributes in any case, is not sent back. */
uint64_t gfs_fuse_judged_by(uint64_t node)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w == NULL || w->by_handle || judged[w->op] == NOT ||
                   (judged[w->op] == BY_EITHER && w->uid == 0)
               ? 0
               : gfsi_fuse_judged_by(&w->fuse->inodes, node, gfs_clock_mono());
}

/* The kernel asks for attributes between the look-up and the open, if it may not believe them. */
enum {
    LOOKUP = 1,
    GETATTR = 3,
    SETATTR = 4,
    OPEN = 14,
    READ = 15,
    WRITE = 16,
    FSYNC = 20,
    FLUSH = 25,
    CREATE = 35
};

/* Whether the open(2) that this request belongs to was sent back before. */
static bool comes_back(struct gfs_fuse *fuse, const struct gfsi_fuse_worker *w, int64_t now)
{
    switch (w->op) {
    case LOOKUP:
    case GETATTR: return gfsi_fuse_sent_back_is(&fuse->sent_back, w->caller, now);
    case OPEN:
    case CREATE: return gfsi_fuse_sent_back_take(&fuse->sent_back, w->caller, now);
    case READ: /* the first one opens the file */
        return gfsi_fuse_skips_open(fuse) &&
               gfsi_fuse_sent_back_take(&fuse->sent_back, w->caller, now);
    default: return false;
    }
}

uint64_t gfs_fuse_opens_again(void)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w != NULL && w->back ? UINT64_C(1) + w->caller : 0;
}

uint32_t gfs_fuse_caller_uid(void)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w != NULL ? w->uid : 0;
}

bool gfs_fuse_is_opening(void)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w != NULL && w->op == OPEN;
}

void gfsi_fuse_renew(struct gfs_fuse *fuse, fuse_ino_t node)
{
    gfsi_fuse_judged_renew(&fuse->inodes, gfsi_fuse_backend_node(fuse, node), gfs_clock_mono());
    gfsi_fuse_notify_drop_attributes(fuse, node);
}

bool gfsi_fuse_is_in_removed(struct gfs_fuse *fuse, uint64_t node, struct gfs_fuse_attr *out)
{
    return gfsi_fuse_tombstone_attr(&fuse->inodes, node, out) ||
           gfsi_fuse_judged_gone(&fuse->inodes, node, gfsi_fuse_worker_self()->caller, out);
}

/* Requests for a name in the directory that is their node. */
static const bool in_directory[FUSE_OPS_MAX] = {
    [1] = true,  /* LOOKUP */
    [6] = true,  /* SYMLINK */
    [8] = true,  /* MKNOD */
    [9] = true,  /* MKDIR */
    [13] = true, /* LINK */
    [35] = true, /* CREATE */
    [51] = true, /* TMPFILE */
};

/* In a directory that was removed nothing is found, and nothing can be made. Others get ESTALE for other reasons, too. */
static bool is_for_removed(struct gfs_fuse *fuse, const struct gfsi_fuse_worker *w)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    const uint64_t dir = gfsi_fuse_backend_node(fuse, w->node);
    struct gfs_fuse_attr attr;

    return in_directory[w->op] && b->ops->writing != NULL &&
           b->ops->getattr(b->ctx, dir, &attr) == GFS_ESTALE &&
           gfsi_fuse_is_in_removed(fuse, dir, &attr);
}

/* A writer notices in several ways that another machine has removed its file. Only ESTALE makes the kernel repeat an open. */
static bool has_lost_file(struct gfs_fuse *fuse, const struct gfsi_fuse_worker *w, int code)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    const bool opens = w->op == OPEN || w->op == SETATTR;
    const bool writes = opens || w->op == WRITE || w->op == FSYNC || w->op == FLUSH;
    struct gfs_fuse_attr attr;

    return ((writes && code == GFS_ENOENT) || (opens && code == GFS_EIO)) &&
           b->ops->writing != NULL &&
           b->ops->getattr(b->ctx, gfsi_fuse_backend_node(fuse, w->node), &attr) == GFS_ESTALE;
}

/* For gfs_err_is_ordinary(). */
static const bool changes_names[FUSE_OPS_MAX] = {
    [10] = true, /* UNLINK */
    [11] = true, /* RMDIR */
    [12] = true, /* RENAME */
    [13] = true, /* LINK */
    [21] = true, /* SETXATTR */
    [24] = true, /* REMOVEXATTR */
    [45] = true, /* RENAME2 */
    [51] = true, /* TMPFILE */
};

void gfsi_fuse_reply_error(fuse_req_t req, int code)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    if (code == GFS_EBUSY && w->cancelled) {
        gfs_metric_add(fuse->interrupts, 1);
        gfsi_fuse_reply_errno(req, EINTR);
        return;
    }

    code = has_lost_file(fuse, w, code) ? GFS_ESTALE : code;
    code = code == GFS_ESTALE && is_for_removed(fuse, w) ? GFS_ENOENT : code;
    if (code == GFS_ESTALE && judged[w->op] != NOT && fuse->config.backend.ops->writing != NULL) {
        gfsi_fuse_renew(fuse, w->node);
    }

    if (gfs_err_to_errno(code) == ESTALE) {
        gfsi_fuse_skip_forgo(fuse, "a file has changed");
        gfsi_fuse_tombstone_contend(&fuse->inodes, w->node);
    }
    if (gfs_err_to_errno(code) == ESTALE && !w->back &&
        (w->op == LOOKUP || w->op == GETATTR || w->op == OPEN || w->op == CREATE)) {
        gfsi_fuse_sent_back_note(&fuse->sent_back, w->caller, gfs_clock_mono());
    }

    /* ESTALE of a request by id: the kernel looks the path up again and takes what is there. */
    if (!gfs_err_is_ordinary(code, changes_names[w->op])) {
        gfs_metric_add(fuse->op_metrics[w->op].errors, 1);
        log_error(fuse, w, code);
    }
    gfsi_fuse_reply_errno(req, gfs_err_to_errno(code));
}

void gfsi_fuse_reply_result(fuse_req_t req, int rc)
{
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        gfsi_fuse_reply_errno(req, 0);
    }
}

/* ---- the request ---- */

static void print_details(const struct fuse_buf *buf, enum details details, char *out, size_t size)
{
    const char *name = (const char *)buf->mem + sizeof(struct fuse_in_header);
    struct fuse_read_in range;

    out[0] = '\0';
    if (details == NAME && memchr(name, '\0', buf->size - sizeof(struct fuse_in_header)) != NULL) {
        snprintf(out, size, " name=%s", GFS_Q(name));
    } else if (details == RANGE && buf->size >= sizeof(range)) {
        memcpy(&range, buf->mem, sizeof(range));
        snprintf(out, size, " offset=%" PRIu64 " size=%" PRIu32, range.offset, range.size);
    }
}

/* As libfuse's own -d, but one line, with what the answer was made from. */
static void print(const struct gfsi_fuse_worker *w, const struct fuse_buf *buf, int64_t ns)
{
    const struct op *op = &ops[w->op];
    char details[300], answer[64] = "";

    print_details(buf, op->details, details, sizeof(details));
    if (w->error != 0) {
        const char *name = strerrorname_np(w->error);
        snprintf(answer, sizeof(answer), " error=%s", name != NULL ? name : "unknown");
    } else if (op->label != NULL) {
        snprintf(answer, sizeof(answer), " result=%" PRIu64, w->result);
    }
    gfs_log_write(GFS_LOG_DEBUG, "fuse", op->name != NULL ? op->name : "operation",
                  "node=%" PRIu64 "%s%s%s%s us=%" PRId64, w->node, details, answer,
                  w->served != NULL ? " served=" : "", w->served != NULL ? w->served : "",
                  ns / GFS_NS_PER_US);
}

/* The kernel's number of the request, counted from a place that is this process's own; never 0. */
static uint32_t request_id(const struct gfs_fuse *fuse, uint64_t unique)
{
    const uint32_t id = fuse->first_request + (uint32_t)(unique / 2); /* the kernel counts by two */

    return id != 0 ? id : 1;
}

/* The client of a mount that the keeper made read-only changes nothing, also after a remount. It keeps
 * the rest of a writable dataset's behavior, so readers see other nodes' changes as soon as writers do. */
static bool is_forbidden(const struct gfs_fuse *fuse, uint32_t op, const struct fuse_buf *buf)
{
    uint32_t flags = O_RDONLY; /* the first field of an OPEN */

    if (fuse->config.backend.ops->writing == NULL || fuse->state == NULL ||
        (fuse->state->flags & GFS_SESSION_CHECKED_READ_ONLY) == 0) {
        return false;
    }
    if (op == OPEN && buf->size >= sizeof(struct fuse_in_header) + sizeof(flags)) {
        memcpy(&flags, (const char *)buf->mem + sizeof(struct fuse_in_header), sizeof(flags));
    }
    return (flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY ||
           (ops[op].label != NULL && strcmp(ops[op].label, "denied") == 0);
}

void gfsi_fuse_serve_request(struct gfsi_fuse_worker *w, const struct fuse_buf *buf)
{
    struct gfs_fuse *fuse = w->fuse;
    struct fuse_in_header header = {.unique = 0};
    int64_t started = gfs_clock_mono();

    if (buf->size >= sizeof(header)) {
        memcpy(&header, buf->mem, sizeof(header));
    }
    w->op = header.opcode < FUSE_OPS_MAX ? header.opcode : 0;
    if (is_forbidden(fuse, w->op, buf)) {
        gfsi_fuse_channel_refuse(fuse, header.unique, EROFS);
        return;
    }
    w->node = header.nodeid;
    w->changes = 0;
    w->caller = header.pid;
    w->uid = header.uid;
    w->by_handle = w->cancelled = false;
    w->back = comes_back(fuse, w, started);
    w->clears = gfsi_fuse_request_clears(header.opcode, buf);
    gfsi_fuse_answer_is(0, 0, NULL);
    atomic_store(&w->since, started);
    atomic_store(&w->unique, header.unique);
    if (only_reads[w->op]) {
        gfsi_fuse_interrupt_allow();
    }
    gfs_log_set_request(request_id(fuse, header.unique));

    if (judged[w->op] != NOT && w->op != OPEN && fuse->config.backend.ops->writing != NULL &&
        !gfsi_fuse_stat_is(fuse, w->node)) {
        gfsi_fuse_before_change(fuse, w->node);
    }

    /* TMPFILE has the form of a CREATE, and libfuse 3.14 does not know it. */
    if (header.opcode == FUSE_TMPFILE) {
        header.opcode = CREATE;
        memcpy(buf->mem, &header, sizeof(header));
    }
    fuse_session_process_buf(fuse->session, buf);

    atomic_store(&w->pinned_node, 0);
    atomic_store(&w->unique, 0);
    atomic_store(&w->since, 0);
    int64_t ns = gfs_clock_mono() - started;
    if (!gfsi_fuse_stat_is(fuse, header.nodeid)) {
        gfs_metric_observe(fuse->op_metrics[w->op].seconds, ns);
    }
    if (gfs_log_enabled(GFS_LOG_DEBUG, "fuse") && buf->size >= sizeof(header)) {
        print(w, buf, ns);
    }
    gfs_log_set_request(0);
}
