/* fsadmin decommissionWorker and enableWorker. The masters do the work: the command names the workers, and waits. */
#include "cli_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/str.h>

#define WORKERS_MAX 256 /* in one request */
#define ADDRESS_MAX 300
#define POLL_NS     (500 * GFS_NS_PER_MS)
#define SAY_NS      (5 * GFS_NS_PER_S) /* between two lines of progress */

typedef Goosefs__V1__WorkerInfo worker_info;
typedef Goosefs__V1__DecommissionState worker_state;

struct chosen {
    uint64_t ids[WORKERS_MAX];
    const worker_info *workers[WORKERS_MAX];
    size_t n;
};

/* ---- which workers -------------------------------------------------------------------------- */

/* Whether an address is this host alone, or with one of the worker's ports. */
static bool is_at(const char *address, const char *host, size_t len, const worker_info *w)
{
    const char *data_port = strrchr(w->data_address, ':');
    uint64_t port;

    if (strncmp(address, host, len) != 0 || (address[len] != '\0' && address[len] != ':')) {
        return false;
    }
    return address[len] == '\0' || (data_port != NULL && strcmp(address + len, data_port) == 0) ||
           (gfs_parse_u64(address + len + 1, UINT16_MAX, &port) == 0 && port != 0 &&
            (port == w->web_port || port == w->sdk_port));
}

/* An IPv6 address without brackets, as `kubectl get pod -o wide` prints it. */
static bool is_bare_ipv6(const char *address, const worker_info *w)
{
    const size_t len = strlen(address);

    return w->data_address[0] == '[' && strncmp(w->data_address + 1, address, len) == 0 &&
           w->data_address[len + 1] == ']';
}

static bool matches(const char *address, const worker_info *w)
{
    const char *port = strrchr(w->data_address, ':');

    return is_at(address, w->host, strlen(w->host), w) || is_bare_ipv6(address, w) ||
           (port != NULL && is_at(address, w->data_address, (size_t)(port - w->data_address), w));
}

static bool is_chosen(const struct chosen *c, uint64_t id)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->ids[i] == id) {
            return true;
        }
    }
    return false;
}

/* A worker that comes back with an empty disk has a new id at its old address. Then the live one is meant. */
static int choose_at(struct gfs_command *cmd, const Goosefs__V1__ListWorkersResponse *list,
                     const char *address, struct chosen *c)
{
    bool any = false, live = false;

    for (size_t i = 0; i < list->n_workers; i++) {
        any = any || matches(address, list->workers[i]);
        live = live || (list->workers[i]->live && matches(address, list->workers[i]));
    }
    if (!any) {
        return gfs_err_set(&cmd->error, GFS_ENOENT,
                           "no worker is known at %s: 'fsadmin report capacity' shows the workers",
                           address);
    }

    for (size_t i = 0; i < list->n_workers; i++) {
        const worker_info *w = list->workers[i];

        if (!matches(address, w) || (live && !w->live) || is_chosen(c, w->id)) {
            continue;
        }
        if (c->n == WORKERS_MAX) {
            return gfs_cfg_misuse(cmd, "--addresses: at most %d workers at a time", WORKERS_MAX);
        }
        c->ids[c->n] = w->id;
        c->workers[c->n++] = w;
    }
    return 0;
}

/* `c` points into *list. */
static int choose(struct gfs_command *cmd, Goosefs__V1__ListWorkersResponse **list,
                  struct chosen *c)
{
    const char *at = gfs_cfg_str(cmd->cfg, "addresses");
    int rc = 0;

    do {
        const size_t len = strcspn(at, ",");
        char address[ADDRESS_MAX + 1];

        if (len == 0 || len > ADDRESS_MAX) {
            return gfs_cfg_misuse(cmd, "--addresses: expected HOST[:PORT],...");
        }
        snprintf(address, sizeof(address), "%.*s", (int)len, at);
        rc = *list != NULL ? 0 : gfsi_cli_list_workers(cmd, list);
        rc = rc != 0 ? rc : choose_at(cmd, *list, address, c);
        at += len;
    } while (rc == 0 && *at++ == ',');
    return rc;
}

static int ask(struct gfs_command *cmd, struct chosen *c, bool begin, bool end,
               Goosefs__V1__DecommissionResponse **out)
{
    Goosefs__V1__DecommissionRequest request = GOOSEFS__V1__DECOMMISSION_REQUEST__INIT;

    request.workers = c->ids;
    request.n_workers = c->n;
    request.begin = begin;
    request.end = end;

    const int rc = gfs_client_decommission(gfsi_cli_client(cmd), &request, out, 0, &cmd->error);

    return rc != 0 || (*out)->n_workers == c->n
               ? rc
               : gfs_err_set(&cmd->error, GFS_EPROTO, "the master's answer has other workers");
}

/* ---- what is waited for --------------------------------------------------------------------- */

static bool can_stop(const worker_state *s)
{
    return s->decommissioned && s->files == 0 && s->open == 0 && s->settles_ms == 0;
}

static void print_progress(FILE *out, const worker_info *w, const worker_state *s)
{
    char size[32];

    fprintf(out, "%s: waiting for %" PRIu64 " written files (%s) and %" PRIu64 " open ones%s\n",
            w->host, s->files, gfs_format_size(s->bytes, size, sizeof(size)), s->open,
            s->settles_ms > 0 ? ", and until clients know" : "");
}

static void print_files(FILE *out, const worker_state *s)
{
    char size[32];

    fprintf(out, "    %" PRIu64 " files (%s) that their origin lacks need it, such as %s.\n",
            s->files, gfs_format_size(s->bytes, size, sizeof(size)), GFS_LINE(s->path));
    if (s->without_place > 0) {
        fprintf(out,
                "    No other worker can take its copy of %" PRIu64 " of them: start another "
                "worker, or bring them to their origin with 'fs persist'.\n",
                s->without_place);
    } else if (!s->live) {
        fprintf(out, "    The worker does not run. If it has the only copy, start it again.\n");
    } else {
        fprintf(out, "    The masters have them uploaded or copied: run this command again. If the "
                     "number stays, look at the logs of the workers.\n");
    }
    if (s->error[0] != '\0') {
        fprintf(out, "    An upload fails: %s\n", GFS_LINE(s->error));
    }
}

static void print_result(FILE *out, const worker_info *w, const worker_state *s)
{
    fprintf(out, "Worker %s (%s) %s\n", w->host, w->data_address,
            can_stop(s) ? "is decommissioned, and can be stopped." : "must not be stopped yet:");
    if (!s->decommissioned) {
        fprintf(out, "    It was enabled again meanwhile.\n");
        return;
    }
    if (s->open > 0) {
        fprintf(out,
                "    %" PRIu64 " files are being written there, such as %s. Their programs have "
                "to close them.\n",
                s->open, GFS_LINE(s->open_path));
    }
    if (s->orphans > 0) {
        fprintf(out,
                "    It holds %" PRIu64
                " orphaned files: restore or discard them with 'fsadmin orphans'.\n",
                s->orphans);
    }
    if (s->files > s->orphans) {
        print_files(out, s);
    }
    if (s->settles_ms > 0) {
        fprintf(out, "    Clients may use it for %" PRId64 " s more: run this command again.\n",
                (s->settles_ms + 999) / 1000);
    }
}

/* 0: all can be stopped; 1: the time is over; 2: the waiting goes on; or an error. */
static int look(struct gfs_command *cmd, struct chosen *c, bool first, bool last, bool says)
{
    Goosefs__V1__DecommissionResponse *answer gfsi_auto_answer = NULL;
    const int rc = ask(cmd, c, first, false, &answer);
    bool done = true;

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < c->n; i++) {
        done = done && can_stop(answer->workers[i]);
        last = last || !answer->workers[i]->decommissioned || answer->workers[i]->orphans > 0;
    }
    for (size_t i = 0; i < c->n; i++) {
        if (done || last) {
            print_result(cmd->out, c->workers[i], answer->workers[i]);
        } else if (says && !can_stop(answer->workers[i])) {
            print_progress(cmd->err, c->workers[i], answer->workers[i]);
        }
    }
    return done ? 0 : last ? 1 : 2;
}

int gfsi_cli_run_decommission(struct gfs_command *cmd)
{
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    const int64_t wait = gfs_cfg_duration(cmd->cfg, "wait");
    const int64_t began = gfs_clock_mono();
    int64_t say_at = began;
    struct chosen c = {.n = 0};
    int rc = choose(cmd, &list, &c);

    if (rc != 0) {
        return rc;
    }
    for (bool first = true;; first = false) {
        const int64_t now = gfs_clock_mono();

        rc = look(cmd, &c, first, wait >= 0 && now - began >= wait, now >= say_at);
        if (rc != 2) {
            return rc;
        }
        say_at = now >= say_at ? now + SAY_NS : say_at;
        gfs_clock_sleep_until(gfs_clock_mono() + POLL_NS);
    }
}

int gfsi_cli_run_enable_worker(struct gfs_command *cmd)
{
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    Goosefs__V1__DecommissionResponse *answer gfsi_auto_answer = NULL;
    struct chosen c = {.n = 0};
    int rc = choose(cmd, &list, &c);

    rc = rc != 0 ? rc : ask(cmd, &c, false, true, &answer);
    for (size_t i = 0; rc == 0 && i < c.n; i++) {
        fprintf(cmd->out, "Worker %s (%s) is enabled.\n", c.workers[i]->host,
                c.workers[i]->data_address);
    }
    return rc;
}
