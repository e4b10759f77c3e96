/* A line on a terminal for what takes long. */
#include "cli_priv.h"

#include <inttypes.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/str.h>

#define SHOW_EVERY_NS (200 * GFS_NS_PER_MS)
#define SHOW_AFTER_NS (500 * GFS_NS_PER_MS) /* what is done by then needs no line */

bool gfsi_cli_is_terminal(FILE *file)
{
    const int fd = fileno(file);
    return fd >= 0 && isatty(fd);
}

static void show(struct gfsi_cli_progress *p)
{
    char done[32], total[32], rate[32], left[32] = "", age[16];
    const int64_t ns = gfs_clock_mono() - p->started;
    const double per_s = ns > 0 ? (double)p->done * (double)GFS_NS_PER_S / (double)ns : 0;
    if (per_s > 0 && p->total > p->done) {
        snprintf(left, sizeof(left), ", %s left",
                 gfs_clock_format_age((int64_t)((double)(p->total - p->done) / per_s) + 1, age,
                                      sizeof(age)));
    }
    fprintf(p->err, "\r%s: %s of %s (%u%%), %s/s%s\033[K", GFS_LINE(p->what),
            gfs_format_size(p->done, done, sizeof(done)),
            gfs_format_size(p->total, total, sizeof(total)), gfsi_cli_percent(p->done, p->total),
            gfs_format_size((uint64_t)per_s, rate, sizeof(rate)), left);
    fflush(p->err);
    p->shown = gfs_clock_mono();
}

void gfsi_cli_progress_start(struct gfsi_cli_progress *p, FILE *err, const char *what,
                             uint64_t total)
{
    *p = (struct gfsi_cli_progress){.err = err,
                                    .on = gfsi_cli_is_terminal(err),
                                    .what = what,
                                    .total = total,
                                    .started = gfs_clock_mono()};
}

void gfsi_cli_progress_add(struct gfsi_cli_progress *p, uint64_t bytes)
{
    p->done += bytes;
    const int64_t now = gfs_clock_mono();
    if (p->on && now - p->started >= SHOW_AFTER_NS && now - p->shown >= SHOW_EVERY_NS) {
        show(p);
    }
}

void gfsi_cli_progress_end(struct gfsi_cli_progress *p)
{
    if (p->shown != 0) {
        show(p);
        fputc('\n', p->err);
    }
}

/* ---- names that the masters read from origins ------------------------------------------------ */

/* False: no leader has answered. Only the leader lists, so its number grows. */
static bool ask_for_names(const struct gfs_command *cmd, uint64_t *out)
{
    struct gfs_client *client = gfsi_cli_client(cmd);
    const int64_t deadline = gfs_clock_mono() + GFS_NS_PER_S;
    Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    Goosefs__V1__GetMasterInfoResponse *any gfsi_auto_answer = NULL;

    if (gfs_client_get_master_info(client, &request, &any, deadline, NULL) < 0) {
        return false;
    }

    const int leader = gfs_client_find_master(client, any->leader_rpc_address);
    ProtobufCMessage *own gfsi_auto_answer = NULL;

    if (leader < 0 ||
        gfs_client_call_master(client, (size_t)leader, GFS_CLIENT_METHOD_get_master_info,
                               &request.base, &own, deadline, NULL) != 0) {
        return false;
    }
    *out = ((Goosefs__V1__GetMasterInfoResponse *)(void *)own)->names_listed;
    return true;
}

static void *names_main(void *arg)
{
    struct gfsi_cli_names *n = arg;
    FILE *err = gfsi_cli_raw_err(n->cmd);
    uint64_t first = 0, now = 0;
    bool known = ask_for_names(n->cmd, &first);
    bool shown = false;

    pthread_mutex_lock(&n->mutex);
    while (!n->ended) {
        gfs_cond_wait(&n->changed, &n->mutex, gfs_clock_mono() + SHOW_AFTER_NS);
        if (n->ended) {
            break;
        }
        pthread_mutex_unlock(&n->mutex);
        if (ask_for_names(n->cmd, &now)) {
            first = known && first <= now ? first : now; /* another one leads */
            known = shown = true;
            fprintf(err, "\r%s: %" PRIu64 " names read from the origin   ", GFS_LINE(n->what),
                    now - first);
            fflush(err);
        }
        pthread_mutex_lock(&n->mutex);
    }
    pthread_mutex_unlock(&n->mutex);
    if (shown) {
        fputc('\n', err);
    }
    return NULL;
}

void gfsi_cli_names_start(struct gfsi_cli_names *n, const struct gfs_command *cmd, const char *what)
{
    *n = (struct gfsi_cli_names){.cmd = cmd, .what = what};
    pthread_mutex_init(&n->mutex, NULL);
    gfs_cond_init(&n->changed);
    n->on = gfsi_cli_is_terminal(gfsi_cli_raw_err(cmd)) &&
            pthread_create(&n->thread, NULL, names_main, n) == 0;
}

void gfsi_cli_names_end(struct gfsi_cli_names *n)
{
    pthread_mutex_lock(&n->mutex);
    n->ended = true;
    pthread_cond_signal(&n->changed);
    pthread_mutex_unlock(&n->mutex);
    if (n->on) {
        pthread_join(n->thread, NULL);
    }
    pthread_cond_destroy(&n->changed);
    pthread_mutex_destroy(&n->mutex);
}
