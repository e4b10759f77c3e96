/* ps and down: what they need to know is in the state directory and the process table, so they work
 * with and without a supervisor. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <jansson.h>

#include <gfs/base/auto.h>
#include <gfs/base/cfg.h>
#include <gfs/base/hosts.h>
#include <gfs/base/str.h>
#include <gfs/rpc/level.h>

#include "up_priv.h"

#define ASK_NS (2 * GFS_NS_PER_S)

/* ---- ps ---- */

static const char *property(void *arg, const char *key)
{
    return gfs_props_get(arg, key);
}

/* An origin that cannot be mounted is tried for ever: until then there is nothing to read. */
static bool has_mounts(struct gfs_client *masters)
{
    Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list = NULL;
    int rc = gfs_client_list_mounts(masters, &request, &list, gfs_clock_mono() + ASK_NS, NULL);
    bool any = rc < 0 || list->n_mounts > 0;

    goosefs__v1__list_mounts_response__free_unpacked(list, NULL);
    return any;
}

struct gfs_client *gfsi_up_masters(const char *dir, const struct gfsi_up_process *client)
{
    struct gfs_props *props = gfs_props_new();
    struct gfs_client *masters = NULL;
    char file[GFSI_UP_PATH_MAX];

    gfsi_up_file(dir, client, file);
    if (props != NULL && gfs_props_load(props, file, NULL) == 0) {
        gfs_client_new_from_props(property, props, GFS_RPC_ADMIN, NULL, &masters, NULL);
    }

    gfs_props_free(props);
    return masters;
}

static void ask_masters(const char *dir, const struct gfsi_up_process *client,
                        struct gfsi_up_view *view)
{
    Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    Goosefs__V1__GetMasterInfoResponse *info = NULL;
    struct gfs_observation seen = {0};
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_client *masters = gfsi_up_masters(dir, client);

    if (masters != NULL && gfs_client_get_master_info(masters, &request, &info,
                                                      gfs_clock_mono() + ASK_NS, &err) == 0) {
        snprintf(view->leader, sizeof(view->leader), "%.*s",
                 (int)strcspn(info->leader_rpc_address, ".:"), info->leader_rpc_address);
        view->web_port = info->web_port;
        goosefs__v1__get_master_info_response__free_unpacked(info, NULL);
        view->sized = view->leader[0] != '\0' && gfs_masters_observe_size(masters, &seen);
        view->total = seen.ufs_total;
        view->cached = seen.cached;
        view->phase = has_mounts(masters) ? GFS_DATASET_BOUND : GFS_DATASET_NOT_BOUND;
    }

    if (view->leader[0] == '\0') {
        snprintf(
            view->message, sizeof(view->message), "%s",
            gfs_rpc_is_level_refusal(err.text)
                ? "its processes are of another protocol level: run the newer 'goosefs up' again"
                : "no leader master answers");
    }

    gfs_client_free(masters);
}

/* For GooseFS's own clients, which don't know the names in DIR/hosts: a line for their shell, if they may come. */
static void print_sdk(FILE *out, const char *dir, const struct gfsi_up_process *client)
{
    struct gfs_props *props = gfs_props_new();
    struct gfs_hosts *hosts = NULL;
    char path[GFSI_UP_PATH_MAX];
    bool on = false;

    gfsi_up_file(dir, client, path);
    if (props == NULL || gfs_props_load(props, path, NULL) < 0 ||
        gfs_props_get(props, GFS_SDK_PROPERTY) == NULL ||
        gfs_parse_bool(gfs_props_get(props, GFS_SDK_PROPERTY), &on) < 0 || !on) {
        gfs_props_free(props);
        return;
    }

    gfsi_up_path(path, "%s/hosts", dir);
    gfs_hosts_load(path, &hosts, NULL);

    const char *next = gfs_props_get(props, "goosefs.master.rpc.addresses");
    const char *before = "  export GOOSEFS_MASTER_ADDR=";

    while (next != NULL && *next != '\0') {
        size_t len = strcspn(next, ",");
        char name[GFS_HOST_NAME_MAX + 8];
        char address[GFS_HOST_NAME_MAX + 8];

        snprintf(name, sizeof(name), "%.*s", (int)len, next);
        if (gfs_hosts_target(hosts, name, address, sizeof(address)) == 0) {
            fprintf(out, "%s%s", before, address);
            before = ",";
        }
        next += len + (next[len] == ',');
    }

    fprintf(out, "\n");
    gfs_hosts_free(hosts);
    gfs_props_free(props);
}

/* For a browser on this machine. */
static void print_page(FILE *out, const char *dir, const struct gfsi_up_view *view)
{
    char path[GFSI_UP_PATH_MAX];
    char name[GFS_HOST_NAME_MAX + 8];
    char address[GFS_HOST_NAME_MAX + 8];
    struct gfs_hosts *hosts = NULL;

    gfsi_up_path(path, "%s/hosts", dir);
    snprintf(name, sizeof(name), "%s:%u", view->leader, view->web_port);
    if (view->leader[0] != '\0' && view->web_port != 0 && gfs_hosts_load(path, &hosts, NULL) == 0 &&
        gfs_hosts_target(hosts, name, address, sizeof(address)) == 0) {
        fprintf(out, "  http://%s/ shows its state\n", address);
    }
    gfs_hosts_free(hosts);
}

struct ps {
    FILE *out;
    bool json;
    struct gfs_err *err;
    size_t n;
};

static void print_json(struct ps *ps, const char *key, pid_t supervisor, const char *mount,
                       const struct gfsi_up_view *view, const struct gfsi_up_processes *list)
{
    json_t *processes = json_array();

    for (size_t i = 0; i < list->n; i++) {
        const struct gfsi_up_process *p = &list->items[i];

        json_array_append_new(
            processes, json_pack("{s:s,s:b,s:b,s:i,s:I}", "name", p->name, "running", p->pid != 0,
                                 "leader", strcmp(p->name, view->leader) == 0, "pid", (int)p->pid,
                                 "upSeconds", (json_int_t)(p->pid != 0 ? p->up_s : 0)));
    }

    json_t *row =
        json_pack("{s:s,s:s,s:b,s:s,s:i,s:I,s:I,s:o}", "name", key, "mount", mount, "readable",
                  view->served && view->phase == GFS_DATASET_BOUND && view->trouble[0] == '\0',
                  "message", view->trouble[0] != '\0' ? view->trouble : view->message, "supervisor",
                  (int)supervisor, "bytes", (json_int_t)view->total, "cachedBytes",
                  (json_int_t)view->cached, "processes", processes);

    fputs(ps->n == 0 ? "[\n" : ",\n", ps->out);
    json_dumpf(row, ps->out, JSON_COMPACT);
    json_decref(row);
    ps->n++;
}

static int print_data_set(void *arg, const char *key, const char *dir)
{
    struct ps *ps = arg;
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    struct gfsi_up_view view = {.phase = GFS_DATASET_BOUND};
    char mount[GFSI_UP_PATH_MAX];
    bool runs = false;
    int rc = gfsi_up_list(dir, &list, ps->err);

    for (size_t i = 0; i < list.n; i++) {
        runs = runs || list.items[i].pid != 0;
        if (list.items[i].role == GFSI_UP_CLIENT && list.items[i].pid != 0) {
            view.served = true;
            ask_masters(dir, &list.items[i], &view);
        }
    }
    if (rc == 0 && !runs && !ps->json && gfsi_up_mount_left(dir, mount)) {
        fprintf(ps->out, "%s: its processes were killed: 'goosefs down %s' unmounts %s\n", key, key,
                mount);
        ps->n++;
    }
    if (rc < 0 || !runs) {
        return rc;
    }

    gfsi_up_mountpoint(dir, mount);
    if (!view.served) {
        snprintf(view.trouble, sizeof(view.trouble), "no FUSE client runs");
    } else if (view.phase != GFS_DATASET_BOUND) {
        snprintf(view.message, sizeof(view.message), "the masters could not mount its origin");
    }

    pid_t supervisor = gfsi_up_supervisor(dir);

    if (ps->json) {
        print_json(ps, key, supervisor, mount, &view, &list);
        return 0;
    }

    gfsi_up_table(ps->out, key, supervisor, mount, &view, &list);
    print_page(ps->out, dir, &view);
    for (size_t i = 0; i < list.n; i++) {
        char why[GFS_ERR_TEXT_MAX] = "";

        if (list.items[i].role == GFSI_UP_CLIENT) {
            print_sdk(ps->out, dir, &list.items[i]);
        }

        if (list.items[i].pid == 0) {
            gfsi_up_logs_error(dir, list.items[i].name, why);
        }
        if (why[0] != '\0') {
            fprintf(ps->out, "  %s: %s\n", list.items[i].name, why);
        }
    }
    if (supervisor == 0) {
        fprintf(ps->out,
                "  no supervisor: 'goosefs up' takes these processes over, 'goosefs down "
                "%s' stops them\n",
                key);
    }

    ps->n++;
    return 0;
}

int gfs_up_ps(const char *state_dir, bool json, FILE *out, struct gfs_err *err)
{
    struct ps ps = {.out = out, .json = json, .err = err};
    int rc = gfsi_up_each(state_dir, print_data_set, &ps, err);

    if (rc == 0 && json) {
        fputs(ps.n == 0 ? "[]\n" : "\n]\n", out);
    } else if (rc == 0 && ps.n == 0) {
        fprintf(out, "no data set is up\n");
    }

    return rc;
}

/* ---- down ---- */

struct choice {
    const char *wanted;
    bool volumes; /* data sets that are stopped count, too */
    size_t n;
    char key[GFSI_UP_KEY_MAX];
    char dir[GFSI_UP_PATH_MAX];
    char names[200];
    struct gfs_err *err;
};

static int choose(void *arg, const char *key, const char *dir)
{
    struct choice *c = arg;
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    char mount[GFSI_UP_PATH_MAX];
    int rc = gfsi_up_find(dir, &list, c->err);
    size_t used = strlen(c->names);
    bool up =
        rc == 0 && (list.n > 0 || gfsi_up_supervisor(dir) != 0 || gfsi_up_mount_left(dir, mount));

    if (rc < 0 || (!up && !c->volumes) || (c->wanted != NULL && strcmp(c->wanted, key) != 0)) {
        return rc;
    }

    c->n++;
    snprintf(c->key, sizeof(c->key), "%s", key);
    gfsi_up_path(c->dir, "%s", dir);
    snprintf(c->names + used, sizeof(c->names) - used, " %s", key);
    return 0;
}

/* Asks the supervisor to stop everything and waits for its end. The lock is looked at again once
 * the descriptor is there: the process meant has the lock still. */
static void end_supervisor(const char *dir)
{
    for (pid_t pid = 0; (pid = gfsi_up_supervisor(dir)) != 0;) {
        int fd gfs_auto_fd = (int)syscall(SYS_pidfd_open, pid, 0);
        struct pollfd ended = {.fd = fd, .events = POLLIN};

        if (fd >= 0 && gfsi_up_supervisor(dir) == pid) {
            syscall(SYS_pidfd_send_signal, fd, SIGTERM, NULL, 0);
            poll(&ended, 1, -1);
        }
    }
}

static int remove_volumes(const char *dir, struct gfs_err *err)
{
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    int rc = gfsi_up_list(dir, &list, err);

    for (size_t i = 0; rc == 0 && i < list.n; i++) {
        rc = gfsi_up_remove_caches(dir, &list.items[i], err);
    }

    return rc < 0 ? rc : gfsi_up_remove_tree(dir, err);
}

int gfs_up_down(const char *state_dir, const char *name, enum gfs_up_volumes volumes, FILE *out,
                struct gfs_err *err)
{
    struct choice c = {.wanted = name, .volumes = volumes != GFS_UP_KEEP, .err = err};
    int lock gfs_auto_fd = -1;
    int rc = gfsi_up_each(state_dir, choose, &c, err);

    if (rc < 0) {
        return rc;
    }
    if (c.n == 0 && name == NULL) {
        fprintf(out, "no data set is up\n");
        return 0;
    }
    if (c.n != 1) {
        return gfs_err_set(err, GFS_ENOENT,
                           c.n == 0 ? "'%s' is not up: 'goosefs ps' shows what is"
                                    : "say which data set:%s",
                           c.n == 0 ? name : c.names);
    }

    rc = volumes == GFS_UP_REMOVE_SAVED ? gfsi_up_save(c.dir, out, err) : 0;
    if (rc < 0) {
        return rc;
    }

    end_supervisor(c.dir);
    rc = gfsi_up_lock(c.dir, &lock, err);
    rc = rc < 0 ? rc : gfsi_up_stop_all(c.dir, -1, err);
    rc = rc < 0 || volumes != GFS_UP_REMOVE_SAVED ? rc : gfsi_up_check_saved(c.dir, err);
    rc = rc < 0 || volumes == GFS_UP_KEEP ? rc : remove_volumes(c.dir, err);
    if (rc == 0) {
        fprintf(out, "%s is down%s\n", c.key,
                volumes != GFS_UP_KEEP ? ", its journals and caches are removed" : "");
    }

    return rc;
}
