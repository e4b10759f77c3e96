/* The device as the keeper hands it over: the INIT exchange replayed from the session memfd, and
 * requests a predecessor took along fetched again. See <gfs/mounter/session.h>. */
#include "fuse_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define REQUEST_MAX 4096 /* bytes of any request but those that write */
#define PAGE        4096
#define TOUCH_NS    GFS_NS_PER_S

static struct fuse_in_header load_header(const void *data)
{
    struct fuse_in_header h;

    memcpy(&h, data, sizeof(h));
    return h;
}

static uint64_t init_flags(uint32_t flags, uint32_t flags2)
{
    return flags | ((flags & FUSE_INIT_EXT) != 0 ? (uint64_t)flags2 << 32 : 0);
}

static bool kernel_resends(const struct gfs_session *state)
{
    struct fuse_init_in init = {.flags = 0};
    size_t len = state->init_len < sizeof(init) ? state->init_len : sizeof(init);

    memcpy(&init, state->init_request, len);
    return (init_flags(init.flags, init.flags2) & FUSE_HAS_RESEND) != 0;
}

bool gfsi_fuse_channel_negotiated(const struct gfs_fuse *fuse, uint64_t flag, bool fallback)
{
    const struct gfs_session *state = fuse->state;
    struct fuse_init_out reply = {.flags = 0};

    if (state == NULL || !fuse->swallow) {
        return fallback;
    }
    memcpy(&reply, state->init_reply,
           state->init_reply_len < sizeof(reply) ? state->init_reply_len : sizeof(reply));
    return (init_flags(reply.flags, reply.flags2) & flag) != 0;
}

static struct gfs_session_slot *own_slot(const struct gfs_fuse *fuse)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return fuse->use_slots && w != NULL ? &fuse->state->slots[w->index] : NULL;
}

/* Has the pages that a request is copied to present and writable. A process that is killed while
 * the kernel copies a request to it does not fault pages in any more: the copy fails, and the
 * kernel ends the request with EIO instead of keeping it for the successor. Requests of a read-only
 * mount are smaller than a page, so two pages are all. Locking keeps them while the thread waits
 * for a request, perhaps for hours; where the limit does not allow it they are at least there now. A mount that
 * can be written has requests of up to 1 MiB: to touch all of these pages takes longer than most requests, so there once
 * a second has to do, also for the threads beyond RLIMIT_MEMLOCK. Locking alone does not: sanitizers replace mlock() by a
 * function that does nothing.
 */
static void make_present(void *buf, size_t size, bool writes)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();
    volatile char *bytes = buf;
    size_t most = writes ? size : REQUEST_MAX;
    size_t last = size < most ? size - 1 : most - 1;

    /* A thread's buffer is the same for all its life. */
    if (w != NULL && w->locked != buf) {
        (void)mlock(buf, last + 1);
        w->locked = buf;
        w->locked_size = last + 1;
        w->touched = -TOUCH_NS;
    }
    if (w != NULL && writes) {
        const int64_t now = gfs_clock_mono();

        if (now - w->touched < TOUCH_NS) {
            return;
        }
        w->touched = now;
    }
    for (size_t i = 0; i < last; i += PAGE) {
        bytes[i] = 0;
    }
    bytes[last] = 0;
}

void gfsi_fuse_channel_release_buffer(struct gfsi_fuse_worker *w)
{
    const size_t page = (size_t)getpagesize();
    const size_t head = -(uintptr_t)w->locked % page; /* partial pages have other data, too */

    if (w->locked != NULL && w->locked_size >= head + page) {
        const size_t size = (w->locked_size - head) / page * page;

        (void)munlock(w->locked + head, size);
        (void)madvise(w->locked + head, size, MADV_DONTNEED);
        w->locked = NULL;
    }
}

static void make_slot_present(struct gfs_session_slot *slot)
{
    volatile unsigned char *bytes = slot->data;

    bytes[0] = 0;
    bytes[sizeof(slot->data) - 1] = 0;
}

/* Slot first, rest behind: the kernel copies the request into the memfd itself, so there is no
 * moment in which a request is taken but not recorded. */
static ssize_t read_recorded(int fd, struct gfs_session_slot *slot, char *buf, size_t size)
{
    struct iovec iov[2] = {
        {.iov_base = slot->data, .iov_len = sizeof(slot->data)},
        {.iov_base = buf + sizeof(slot->data), .iov_len = size - sizeof(slot->data)},
    };

    memset(slot->data, 0, sizeof(uint32_t));
    make_slot_present(slot);
    ssize_t n = readv(fd, iov, 2);
    if (n > 0) {
        memcpy(buf, slot->data, (size_t)n < sizeof(slot->data) ? (size_t)n : sizeof(slot->data));
    }
    return n;
}

static void note_request(struct gfs_session_slot *slot, bool again)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    if (w != NULL) {
        w->slot = slot;
        w->again = again;
    }
}

static ssize_t channel_read(int fd, void *buf, size_t size, void *userdata)
{
    struct gfs_fuse *fuse = userdata;
    struct gfs_session *state = fuse->state;
    struct gfs_session_slot *slot = own_slot(fuse);

    if (fuse->replaying) {
        fuse->replaying = false;
        if (state->init_len > size || state->init_len > sizeof(state->init_request)) {
            errno = EINVAL;
            return -1;
        }
        memcpy(buf, state->init_request, state->init_len);
        return (ssize_t)state->init_len;
    }
    make_present(buf, size, fuse->config.backend.ops->writing != NULL);
    ssize_t n = slot != NULL && size > sizeof(slot->data) ? read_recorded(fd, slot, buf, size)
                                                          : read(fd, buf, size);
    if (n >= (ssize_t)sizeof(struct fuse_in_header)) {
        __atomic_add_fetch(&state->taken, 1, __ATOMIC_RELEASE);
        note_request(slot, (load_header(buf).unique & FUSE_UNIQUE_RESENT) != 0);
        if ((load_header(buf).unique & FUSE_UNIQUE_RESENT) != 0) {
            __atomic_add_fetch(&state->resent, 1, __ATOMIC_RELAXED);
            gfs_metric_add(fuse->resent, 1);
        }
    }
    return n;
}

static size_t gather(const struct iovec *iov, int count, unsigned char *out, size_t size)
{
    size_t len = 0;

    for (int i = 0; i < count; i++) {
        if (iov[i].iov_len > size - len) {
            return 0;
        }
        memcpy(out + len, iov[i].iov_base, iov[i].iov_len);
        len += iov[i].iov_len;
    }
    return len;
}

/* The reply to INIT. What was negotiated with the kernel once holds for the mount's whole life, so
 * a successor must come to the very same reply, or not serve. Returns bytes or -1 and errno. */
static ssize_t reply_init(struct gfs_fuse *fuse, int fd, struct iovec *iov, int count)
{
    struct gfs_session *state = fuse->state;
    unsigned char reply[sizeof(state->init_reply)];
    size_t len = gather(iov, count, reply, sizeof(reply));

    if (len == 0) {
        errno = EINVAL;
        return -1;
    }
    if (fuse->swallow) {
        fuse->swallow = false;
        if (len != state->init_reply_len || memcmp(reply, state->init_reply, len) != 0) {
            fuse->start_error = EPROTO;
        }
        return (ssize_t)len;
    }
    memcpy(state->init_reply, reply, len);
    state->init_reply_len = (uint32_t)len;
    ssize_t n = writev(fd, iov, count);
    if (n < 0 && errno == ENOENT) {
        n = (ssize_t)len; /* a predecessor sent it and died before it could note so */
    }
    if (n > 0) {
        __atomic_store_n(&state->init_state, (uint32_t)GFS_SESSION_INIT_REPLIED, __ATOMIC_RELEASE);
    }
    return n;
}

/* During recovery, the thread's slot may have another request of the predecessor's. */
static void clear_slot(const struct gfs_fuse *fuse, uint64_t answered)
{
    struct gfs_session_slot *slot = own_slot(fuse);

    if (slot != NULL && answered != 0 && answered == load_header(slot->data).unique) {
        memset(slot->data, 0, sizeof(uint32_t));
    }
}

static ssize_t channel_writev(int fd, struct iovec *iov, int count, void *userdata)
{
    struct gfs_fuse *fuse = userdata;
    struct gfs_session *state = fuse->state;
    struct fuse_out_header h;

    memcpy(&h, iov[0].iov_base, sizeof(h));
    if (h.unique != 0 && h.unique == load_header(state->init_request).unique) {
        return reply_init(fuse, fd, iov, count);
    }
    gfsi_fuse_pool_before_reply(h.unique);
    ssize_t n = writev(fd, iov, count);
    clear_slot(fuse, h.unique);
    if (n > 0 && h.unique != 0) {
        __atomic_add_fetch(&state->answered, 1, __ATOMIC_RELAXED);
    }
    return n;
}

bool gfsi_fuse_channel_splice(struct gfs_fuse *fuse, int pipe, const struct fuse_out_header *h)
{
    if (splice(pipe, NULL, fuse_session_fd(fuse->session), NULL, h->len, 0) != (ssize_t)h->len) {
        return false;
    }
    clear_slot(fuse, h->unique);
    if (fuse->state != NULL) {
        __atomic_add_fetch(&fuse->state->answered, 1, __ATOMIC_RELAXED);
    }
    return true;
}

bool gfs_fuse_kill_fails_writes(const struct gfs_fuse *fuse)
{
    return fuse->use_slots && fuse->config.backend.ops->writing != NULL;
}

void *gfs_fuse_kept_memory(const struct gfs_fuse *fuse, size_t *out_size)
{
    if (fuse->gathered == NULL) {
        return NULL;
    }

    *out_size = sizeof(fuse->gathered->deferred);
    return fuse->gathered->deferred;
}

int gfsi_fuse_channel_open(struct gfs_fuse *fuse, struct gfs_err *err)
{
    static const struct fuse_custom_io io = {.read = channel_read, .writev = channel_writev};
    struct gfs_session *state;
    struct stat st;

    if (fstat(GFS_SESSION_STATE_FD, &st) != 0 || st.st_size < (off_t)GFS_SESSION_SIZE_MIN) {
        return gfs_err_set(err, GFS_EPROTO, "no session memfd at descriptor %d",
                           GFS_SESSION_STATE_FD);
    }
    state = mmap(NULL, sizeof(*state), PROT_READ | PROT_WRITE, MAP_SHARED, GFS_SESSION_STATE_FD, 0);
    if (state == MAP_FAILED) {
        return gfs_err_set_errno(err, errno, "mapping the session memfd");
    }
    fuse->state = state;
    if (state->magic != GFS_SESSION_MAGIC || state->version != GFS_SESSION_VERSION) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "session version %u, here it is %d",
                           state->version, GFS_SESSION_VERSION);
    }
    fuse->replaying = true;
    fuse->swallow =
        __atomic_load_n(&state->init_state, __ATOMIC_ACQUIRE) == (uint32_t)GFS_SESSION_INIT_REPLIED;
    fuse->use_slots = fuse->config.no_resend || !kernel_resends(state);
    int rc = gfsi_libfuse_custom_io(fuse->session, &io, GFS_SESSION_FUSE_FD);
    if (rc != 0) {
        return gfs_err_set_errno(err, -rc, "FUSE session on the inherited device");
    }
    return 0;
}

/* Requests that a predecessor read and did not answer go back into the kernel's queue. */
static int ask_for_resend(struct gfs_err *err)
{
    struct fuse_out_header notify = {
        .len = sizeof(notify), .error = FUSE_NOTIFY_RESEND, .unique = 0};

    if (write(GFS_SESSION_FUSE_FD, &notify, sizeof(notify)) < 0) {
        return gfs_err_set_errno(err, errno, "FUSE_NOTIFY_RESEND");
    }
    return 0;
}

static int explain_start_error(int error, struct gfs_err *err)
{
    switch (error) {
    case EPROTO:
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "this client negotiates other FUSE features than the mount has");
    default: return gfs_err_set_errno(err, error, "starting cluster locks");
    }
}

int gfsi_fuse_channel_handshake(struct gfs_fuse *fuse, struct gfs_err *err)
{
    struct fuse_buf buf = {.mem = NULL};
    bool successor = fuse->swallow;
    int n = fuse_session_receive_buf(fuse->session, &buf);

    if (n <= 0) {
        return gfs_err_set_errno(err, n < 0 ? -n : ENODEV, "replaying FUSE INIT");
    }
    fuse_session_process_buf(fuse->session, &buf);
    free(buf.mem);
    if (fuse->start_error != 0) {
        return explain_start_error(fuse->start_error, err);
    }
    if (fuse_session_exited(fuse->session) ||
        __atomic_load_n(&fuse->state->init_state, __ATOMIC_ACQUIRE) !=
            (uint32_t)GFS_SESSION_INIT_REPLIED) {
        return gfs_err_set(err, GFS_EIO, "the FUSE INIT exchange failed");
    }
    gfsi_fuse_counted_recall(fuse);
    if (fuse->use_slots && fuse->locks != NULL) {
        gfsi_fuse_set_aside_adopt(&fuse->set_aside, fuse->state);
    }
    return successor && !fuse->use_slots ? ask_for_resend(err) : 0;
}

/* What a predecessor took of a write is longer than a slot, and lost with it. */
static void refuse(uint64_t unique)
{
    const struct fuse_out_header out = {.len = sizeof(out), .error = -EIO, .unique = unique};

    (void)!write(GFS_SESSION_FUSE_FD, &out, sizeof(out));
}

/* A predecessor that died between its reply and clearing the slot leaves a finished request, which must not run again behind later
 * ones. The kernel ignores a successful reply to a request's interrupt, but returns ENOENT if it no longer has the request. */
static bool is_unanswered(const struct fuse_in_header *h)
{
    const struct fuse_out_header out = {.len = sizeof(out), .unique = h->unique | FUSE_INT_REQ_BIT};

    return h->opcode != FUSE_INTERRUPT &&
           (write(GFS_SESSION_FUSE_FD, &out, sizeof(out)) >= 0 || errno != ENOENT);
}

static void recover_slot(struct gfsi_fuse_worker *w, struct gfs_session_slot *slot)
{
    struct gfs_fuse *fuse = w->fuse;
    unsigned char copy[GFS_SESSION_SLOT_SIZE];

    memcpy(copy, slot->data, sizeof(copy));

    const struct fuse_in_header h = load_header(copy);

    if (h.len >= sizeof(h) && h.len <= sizeof(copy) && is_unanswered(&h)) {
        struct fuse_buf buf = {.mem = copy, .size = h.len};

        __atomic_add_fetch(&fuse->state->resent, 1, __ATOMIC_RELAXED);
        gfs_metric_add(fuse->resent, 1);
        note_request(slot, true);
        gfsi_fuse_serve_request(w, &buf);
    } else if (h.len > sizeof(copy)) {
        refuse(h.unique);
    }
    memset(slot->data, 0, sizeof(uint32_t));
}

static void recover_slots(struct gfsi_fuse_worker *w, bool only_reads)
{
    struct gfs_fuse *fuse = w->fuse;

    for (unsigned i = w->index; i < GFS_SESSION_SLOTS; i += fuse->config.threads) {
        struct gfs_session_slot *slot = &fuse->state->slots[i];

        if (!only_reads || load_header(slot->data).opcode == FUSE_READ) {
            recover_slot(w, slot);
        }
    }
}

/* Reads first: another request may invalidate the pages that a READ has locked. */
void gfsi_fuse_channel_recover_slots(struct gfsi_fuse_worker *w)
{
    if (w->fuse->use_slots) {
        recover_slots(w, true);
        recover_slots(w, false);
    }
}

void gfsi_fuse_channel_recover_set_aside(struct gfsi_fuse_worker *w)
{
    struct gfs_session_slot *slot = own_slot(w->fuse);
    uint64_t unique;

    while ((unique = gfsi_fuse_set_aside_take_inherited(&w->fuse->set_aside, slot)) != 0) {
        recover_slot(w, slot);
        /* The predecessor may have taken its interrupt along. The kernel repeats one that it has sent. */
        gfsi_fuse_channel_refuse(w->fuse, unique | FUSE_INT_REQ_BIT, EAGAIN);
    }
}

bool gfsi_fuse_channel_refuse(const struct gfs_fuse *fuse, uint64_t unique, int error)
{
    struct fuse_out_header h = {.len = sizeof(h), .error = -error, .unique = unique};

    return write(fuse_session_fd(fuse->session), &h, sizeof(h)) > 0;
}
