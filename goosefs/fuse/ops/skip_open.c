/* Whether the kernel sends OPEN and RELEASE. After one ENOSYS it sends neither again, until the unmount
 * (docs/decisions/027-opens-that-the-kernel-skips.md).
 *
 *   first client --+-- always -------------------------------------------------------> SKIPPED_ALWAYS
 *                  +-- auto --> WATCHED -- OPENS_MIN opens, then a name's lifetime --> SKIPPED_AUTO
 *                  |               | a large file, a file that changes, a backing file
 *                  '-- never --> SENT
 *
 * Only WATCHED is ever left. The state is in the session before the kernel gets ENOSYS.
 *
 * OPEN is what keeps a name from leading to a former version. Without it the attributes do that: the kernel checks
 * permissions at each open(2), asks for attributes that have run out, and looks the path up again after ESTALE. */
#include "fuse_priv.h"

#include <inttypes.h>
#include <sys/stat.h>

#include <gfs/base/clock.h>
#include <gfs/base/kernel.h>
#include <gfs/base/log.h>

#define OPENS_MIN  10000
#define FILES_MIN  256                 /* of those opens: one file says nothing of the others */
#define SMALL_FILE (UINT64_C(1) << 20) /* larger ones gain more by passthrough mode */
#define ON_WAY_NS  GFS_NS_PER_S        /* an answer has reached the kernel by then */
/* Attributes hold so long without a lease: open(2), fstat(2) and read(2) of one file cost one question. */
#define BRIEF_NS (50 * GFS_NS_PER_MS)

static uint64_t state_of(const struct gfs_fuse *fuse)
{
    return __atomic_load_n(&fuse->skip.kept->state, __ATOMIC_ACQUIRE);
}

static bool leave_watched(struct gfs_fuse *fuse, enum gfs_session_skip_state to)
{
    uint64_t from = GFS_SESSION_OPEN_WATCHED;

    return state_of(fuse) == from &&
           __atomic_compare_exchange_n(&fuse->skip.kept->state, &from, (uint64_t)to, false,
                                       __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE);
}

bool gfsi_fuse_skips_open(const struct gfs_fuse *fuse)
{
    const uint64_t state = state_of(fuse);

    return state == GFS_SESSION_OPEN_SKIPPED_AUTO || state == GFS_SESSION_OPEN_SKIPPED_ALWAYS;
}

static void show(struct gfs_fuse *fuse)
{
    const bool always = state_of(fuse) == GFS_SESSION_OPEN_SKIPPED_ALWAYS;

    gfs_metric_set(
        gfs_metrics_get(fuse->metrics, GFS_METRIC_GAUGE, "goosefs_fuse_open_skipped_since_seconds",
                        always ? "reason=\"always\"" : "reason=\"small_files\"",
                        "Since when the kernel opens files without the client, from the epoch"),
        __atomic_load_n(&fuse->skip.kept->since_ms, __ATOMIC_RELAXED) / 1000);
}

static void begin(struct gfs_fuse *fuse, enum gfs_session_skip_state to)
{
    __atomic_store_n(&fuse->skip.kept->since_ms, gfs_clock_wall_ms(), __ATOMIC_RELAXED);
    if (leave_watched(fuse, to)) {
        show(fuse);
        gfs_info("fuse", "the kernel opens files without this client from now on",
                 "reason=%s opens=%" PRIu64,
                 to == GFS_SESSION_OPEN_SKIPPED_ALWAYS ? "goosefs.fuse.open.skip"
                                                       : "\"all files are small\"",
                 (uint64_t)atomic_load(&fuse->skip.opens));
    }
}

/* Without OPEN, Linux 6.9 to 6.18 can deadlock when memory is reclaimed during read-ahead ("fuse: fix readahead reclaim
 * deadlock"). Stable kernels got the fault and the repair at different times, so only later versions are known to be right. */
static bool kernel_is_right(void)
{
    const struct gfs_kernel kernel = gfs_kernel_running();

    return gfs_kernel_has(kernel.release, GFS_KERNEL_SKIP_OPEN);
}

/* The kernel itself must refuse opens for writing, and must check permissions. */
static bool is_possible(const struct gfs_fuse *fuse, const struct fuse_conn_info *conn)
{
    return fuse->config.backend.ops->writing == NULL &&
           (conn->capable & FUSE_CAP_NO_OPEN_SUPPORT) != 0 &&
           (fuse->state == NULL || (fuse->state->flags & GFS_SESSION_CHECKED_READ_ONLY) != 0);
}

void gfsi_fuse_skip_start(struct gfs_fuse *fuse, const struct fuse_conn_info *conn)
{
    const enum gfs_fuse_skip_open wish = fuse->config.skip_open;
    const bool wanted = wish == GFS_FUSE_SKIP_ALWAYS ||
                        (wish == GFS_FUSE_SKIP_AUTO && fuse->config.attr_timeout_ns >= BRIEF_NS &&
                         kernel_is_right());
    const bool first = !fuse->swallow;

    if (fuse->state != NULL) {
        fuse->skip.kept = &fuse->state->skip;
    }
    if (first) {
        fuse->skip.kept->state = GFS_SESSION_OPEN_WATCHED;
    }
    if (wish == GFS_FUSE_SKIP_AUTO && is_possible(fuse, conn) && !kernel_is_right()) {
        gfsi_fuse_skip_forgo(fuse, "goosefs.fuse.open.skip=auto needs Linux 6.19");
    }
    if (!wanted || !is_possible(fuse, conn)) {
        leave_watched(fuse, GFS_SESSION_OPEN_SENT);
    }
    if (gfsi_fuse_skips_open(fuse)) {
        show(fuse);
    } else if (first && wish == GFS_FUSE_SKIP_ALWAYS) {
        begin(fuse, GFS_SESSION_OPEN_SKIPPED_ALWAYS);
    }
    if (wish == GFS_FUSE_SKIP_NEVER && gfsi_fuse_skips_open(fuse)) {
        gfs_warn("fuse", "goosefs.fuse.open.skip=never has no effect", "reason=%s",
                 "\"the kernel skips OPEN until the unmount\"");
    }
    if (wish == GFS_FUSE_SKIP_ALWAYS && !gfsi_fuse_skips_open(fuse)) {
        gfs_warn("fuse", "goosefs.fuse.open.skip=always has no effect", "reason=%s",
                 first ? "\"the mount is not read-only, or its keeper or kernel is too old\""
                       : "\"the mount began without it\"");
    }
}

bool gfsi_fuse_skip_forgo(struct gfs_fuse *fuse, const char *reason)
{
    if (leave_watched(fuse, GFS_SESSION_OPEN_SENT)) {
        gfs_info("fuse", "the kernel will always send OPEN", "reason=%s", GFS_Q(reason));
    }
    return !gfsi_fuse_skips_open(fuse);
}

void gfsi_fuse_skip_saw(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr)
{
    if (S_ISREG(attr->mode) && (attr->open || attr->size > SMALL_FILE)) {
        gfsi_fuse_skip_forgo(fuse, attr->open ? "a file is written" : "a file is large");
    }
}

/* Two files may count as one. */
static bool has_seen_enough(struct gfsi_fuse_skip *skip, uint64_t node)
{
    if (!atomic_exchange(&skip->opened[node % GFSI_SKIP_PLACES], true)) {
        atomic_fetch_add(&skip->files, 1);
    }
    return atomic_fetch_add(&skip->opens, 1) + 1 >= OPENS_MIN &&
           atomic_load(&skip->files) >= FILES_MIN;
}

bool gfsi_fuse_skip_this_open(struct gfs_fuse *fuse, uint64_t node)
{
    if (state_of(fuse) == GFS_SESSION_OPEN_WATCHED) {
        const int64_t now = gfs_clock_mono();
        const int64_t due = atomic_load(&fuse->skip.due);

        /* The kernel believes the attributes that it has for ever. Each name has to be looked up once more. */
        if (has_seen_enough(&fuse->skip, node) && due == 0) {
            atomic_store(&fuse->skip.due, now + gfsi_fuse_file_name_ns(fuse) + ON_WAY_NS);
        } else if (due != 0 && now >= due) {
            begin(fuse, GFS_SESSION_OPEN_SKIPPED_AUTO);
        }
    }
    return gfsi_fuse_skips_open(fuse);
}

static bool skips_soon(const struct gfs_fuse *fuse)
{
    return (state_of(fuse) == GFS_SESSION_OPEN_WATCHED && atomic_load(&fuse->skip.due) != 0) ||
           gfsi_fuse_skips_open(fuse);
}

int64_t gfs_fuse_watch_ns(void)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w != NULL && skips_soon(w->fuse) ? gfsi_fuse_file_name_ns(w->fuse) : 0;
}

bool gfsi_fuse_skip_limits(const struct gfs_fuse *fuse, int64_t *inout_attr_ns)
{
    const int64_t most = fuse->config.attr_timeout_ns;
    const int64_t least = most < BRIEF_NS ? most : BRIEF_NS;

    if (!skips_soon(fuse)) {
        return false;
    }
    *inout_attr_ns = *inout_attr_ns > least ? *inout_attr_ns : least;
    return true;
}
