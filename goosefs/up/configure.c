#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/hash.h>
#include <gfs/base/props.h>
#include <gfs/base/protocol_level.h>
#include <gfs/base/version.h>
#include <gfs/mounter/launch_proto.h>

#include "up_priv.h"
#include "upgrade.h"

#define FILE_MAX   (1u << 20)
#define BACKOFF_NS (200 * GFS_NS_PER_MS)

/* Clients run without privileges and have to read theirs; others must not, since properties can hold
 * passwords. */
#define FOR_CLIENTS 0640

/* All or nothing, but not durable: after a power failure nothing runs, and the next `up` writes all
 * files again. */
static int write_file(const char *path, const struct gfs_buf *text, mode_t mode,
                      struct gfs_err *err)
{
    char temporary[GFSI_UP_PATH_MAX];

    if (text->error < 0) {
        return gfs_err_set(err, text->error, "%s would be too large", path);
    }

    gfsi_up_path(temporary, "%s.new", path);

    int fd gfs_auto_fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);

    if (fd < 0 || (mode == FOR_CLIENTS && fchown(fd, 0, GFS_LAUNCH_ID) < 0) ||
        fchmod(fd, mode) < 0 || gfs_write_all(fd, gfs_buf_str(text), text->len) < 0 ||
        rename(temporary, path) < 0) {
        return gfs_err_set_errno(err, errno, "cannot write %s", path);
    }

    return 0;
}

/* ---- the plan ---- */

/* The journal of each master is bound to the list of masters. Directories are made from the last to
 * the first, so the first is there when all are. */
static int check_masters(const struct gfsi_up *up, struct gfs_err *err)
{
    const struct gfs_object *runtime = up->objects.runtime;
    int wanted = runtime->runtime->master.replicas;
    const int numbers[] = {0, wanted - 1, wanted};
    bool there[3];

    for (int i = 0; i < 3; i++) {
        char path[GFSI_UP_PATH_MAX];

        gfsi_up_path(path, "%s/pods/%s/%s-master-%d", up->dir, runtime->ns, runtime->name,
                     numbers[i]);
        there[i] = access(path, F_OK) == 0;
    }

    return there[0] && (!there[1] || there[2])
               ? gfs_err_set(err, GFS_EPRECONDITION,
                             "spec.master.replicas cannot change to %d: the journals in %s are of "
                             "another number of masters. 'goosefs down --volumes %s' removes them",
                             wanted, up->dir, up->objects.key)
               : 0;
}

/* Workers of the last time that are not wanted any more stay in the plan while the origin may lack something. */
static int keep_workers(struct gfsi_up *up, size_t *out_leavers, struct gfs_err *err)
{
    int *wanted = &up->objects.runtime->runtime->worker.replicas;
    size_t former = 0;
    int rc = gfsi_up_count_former_workers(up->dir, &former, err);

    if (rc == 0 && former > (size_t)*wanted) {
        *out_leavers = former - (size_t)*wanted;
        *wanted = (int)former;
    }

    return rc;
}

/* Once the disk exists it stays in the plan: a data set that has become read-only may still have dirty files there. */
static int add_default_disk(struct gfsi_up *up, struct gfs_err *err)
{
    struct gfs_object *runtime = up->objects.runtime;
    const char *path = gfs_arena_printf(runtime->arena, "%s/disks/cache", up->dir);

    if (path == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (up->objects.dataset->dataset->writable || access(path, F_OK) == 0) {
        gfs_runtime_add_default_disk(runtime->runtime, path);
    }

    return 0;
}

static int make_plan(struct gfsi_up *up, struct gfs_err *err)
{
    gfsi_up_path(up->hosts_file, "%s/hosts", up->dir);
    gfsi_up_path(up->pods_dir, "%s/pods", up->dir);
    gfsi_up_path(up->tls_dir, "%s/tls", up->dir);

    const struct gfs_facts facts = {
        .mount_root = up->dir,
        .hosts_file = up->hosts_file,
        .pods_dir = up->pods_dir,
        .tls_dir = up->tls_dir,
    };
    int rc = check_masters(up, err);

    rc = rc < 0 ? rc : gfsi_up_certify(up, err);
    rc = rc < 0 ? rc : gfsi_up_stand_in(up->objects.runtime, up->dir, up->opts->out);
    rc = rc < 0 ? rc : add_default_disk(up, err);
    return rc < 0 ? rc
                  : gfs_desired(up->objects.dataset, up->objects.runtime, &facts, &up->plan, err);
}

/* ---- files ---- */

/* Names the configuration after its content and writes it. */
static int add_process(struct gfsi_up *up, struct gfsi_up_child *child, const char *name,
                       enum gfsi_up_role role, uint64_t hash, const struct gfs_buf *text,
                       struct gfs_err *err)
{
    static const struct gfs_kvs none;

    *child =
        (struct gfsi_up_child){.process = {.role = role, .hash = hash, .pidfd = -1}, .env = &none};
    snprintf(child->process.name, sizeof(child->process.name), "%s", name);
    gfs_backoff_init(&child->backoff, BACKOFF_NS, 30 * GFS_NS_PER_S, hash);
    gfsi_up_file(up->dir, &child->process, child->file);
    return write_file(child->file, text, role == GFSI_UP_CLIENT ? FOR_CLIENTS : 0600, err);
}

static void add_log_level(const struct gfsi_up *up, struct gfs_buf *text)
{
    if (up->opts->log_level != NULL) {
        gfs_props_print(text, "goosefs.log.level", up->opts->log_level);
    }
}

/* Always the same hash: SIGTERM would make the keeper unmount. */
static int add_keeper(struct gfsi_up *up, struct gfs_err *err)
{
    char socket[GFSI_UP_PATH_MAX];
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, FILE_MAX);
    gfsi_up_path(socket, "%s/keeper.sock", up->dir);
    gfs_props_print(&text, "goosefs.keeper.socket", socket);
    gfs_props_print(&text, "goosefs.keeper.client.user", gfsi_up_client_user(up->bin, up->dir));
    add_log_level(up, &text);
    return add_process(up, &up->children[up->n_children++], "fuse-keeper", GFSI_UP_KEEPER, 0, &text,
                       err);
}

/* Each server listens at its own address only, and workers are known by it: GooseFS's own clients don't read DIR/hosts.
 * What the user wrote comes later in the file and wins. */
static void bind_properties(const struct gfsi_up *up, const struct gfs_pod *pod,
                            struct gfs_buf *text)
{
    static const char *const names[] = {"goosefs.master.bind.host",
                                        "goosefs.master.web.bind.host",
                                        "goosefs.master.embedded.journal.bind.host",
                                        "goosefs.worker.bind.host",
                                        "goosefs.worker.web.bind.host",
                                        "goosefs.worker.container.hostname"};
    char address[16];

    gfsi_up_hosts_address(&up->hosts, pod, address);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        gfs_props_print(text, names[i], address);
    }
}

static int add_pod(struct gfsi_up *up, const struct gfs_pod *pod, const struct gfs_buf *hosts,
                   struct gfs_err *err)
{
    static const enum gfsi_up_role roles[] = {GFSI_UP_MASTER, GFSI_UP_WORKER, GFSI_UP_CLIENT};
    bool client = pod->role == GFS_ROLE_FUSE;
    struct gfsi_up_child *child = client ? &up->client : &up->children[up->n_children++];
    struct gfs_buf text gfs_auto_buf;
    char dir[GFSI_UP_PATH_MAX];

    gfs_buf_init(&text, FILE_MAX);
    gfsi_up_path(dir, "%s/pods/%s/%s", up->dir, pod->ns, pod->name);
    if (!client) {
        bind_properties(up, pod, &text);
    }
    gfs_properties_print(&pod->properties, &text);
    add_log_level(up, &text);

    /* After an upgrade other programs take the place of those that run. */
    uint64_t hash = gfs_hash_byte(gfs_hash_text(GFS_HASH_INIT, gfs_version()), GFS_PROTOCOL_LEVEL);

    hash = gfs_hash_text(hash, gfs_buf_str(&text));
    for (size_t i = 0; i < pod->env.n; i++) {
        hash = gfs_hash_text(gfs_hash_text(hash, pod->env.items[i].key), pod->env.items[i].value);
    }

    /* A client reads the hosts file once and has to know new workers. */
    hash = client ? gfs_hash_text(hash, gfs_buf_str(hosts)) : hash;

    int rc = client ? 0 : gfs_mkdirs(dir, 0755, err); /* clients go to the workers' sockets in it */

    for (size_t i = 0; rc == 0 && i < pod->n_dirs; i++) {
        rc = gfs_mkdirs(pod->dirs[i], 0700, err);
    }

    rc = rc < 0 ? rc : add_process(up, child, pod->name, roles[pod->role], hash, &text, err);
    child->env = &pod->env;
    return rc;
}

static int write_hosts(struct gfsi_up *up, struct gfs_buf *hosts, struct gfs_err *err)
{
    char path[GFSI_UP_PATH_MAX];

    gfsi_up_hosts_print(&up->hosts, up->plan, hosts);
    gfsi_up_path(path, "%s/hosts", up->dir);
    return write_file(path, hosts, 0644, err);
}

/* What commands and the node plugin read: the configuration of every client. */
static int write_conf(struct gfsi_up *up, struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;
    char dir[GFSI_UP_PATH_MAX];

    gfs_buf_init(&text, FILE_MAX);
    gfs_properties_print(&up->plan->conf, &text);
    gfsi_up_path(dir, "%s", up->plan->conf_path);
    *strrchr(dir, '/') = '\0';

    int rc = gfs_mkdirs(dir, 0755, err);

    return rc < 0 ? rc : write_file(up->plan->conf_path, &text, FOR_CLIENTS, err);
}

static int write_all(struct gfsi_up *up, struct gfs_err *err)
{
    struct gfs_buf hosts gfs_auto_buf;

    gfs_buf_init(&hosts, FILE_MAX);
    up->children = calloc(up->plan->n_pods + 1, sizeof(*up->children));

    int rc = up->children != NULL ? write_hosts(up, &hosts, err) : GFS_ENOMEM;

    rc = rc < 0 ? rc : write_conf(up, err);
    for (size_t i = up->plan->n_pods; rc == 0 && i > 0; i--) {
        const struct gfs_pod *pod = &up->plan->pods[i - 1];

        rc = add_pod(up, pod, &hosts, err);
        if (pod->role == GFS_ROLE_MASTER) {
            char address[16];

            gfsi_up_hosts_address(&up->hosts, pod, address);
            gfs_buf_printf(&up->masters, "%s%s:%u", up->masters.len > 0 ? "," : "", address,
                           pod->rpc_port);
        }
    }

    return rc < 0 ? rc : add_keeper(up, err);
}

/* ---- what an earlier `up` left ---- */

static struct gfsi_up_child *find_child(struct gfsi_up *up, const char *name)
{
    for (size_t i = 0; i < up->n_children; i++) {
        if (strcmp(up->children[i].process.name, name) == 0) {
            return &up->children[i];
        }
    }

    return strcmp(up->client.process.name, name) == 0 ? &up->client : NULL;
}

/* Takes over what is wanted; the rest stays in the list and is stopped. The client is the keeper's,
 * which replaces it without its readers noticing. */
static void adopt(struct gfsi_up *up, struct gfsi_up_processes *running)
{
    for (size_t i = 0; i < running->n; i++) {
        struct gfsi_up_process *process = &running->items[i];
        struct gfsi_up_child *child = find_child(up, process->name);

        if (process->role == GFSI_UP_CLIENT) {
            close(GFS_TAKE_FD(process->pidfd));
        } else if (child != NULL && child->process.hash == process->hash &&
                   child->process.pid == 0) {
            child->process.pid = process->pid;
            child->process.pidfd = GFS_TAKE_FD(process->pidfd);
            child->started = gfs_clock_mono();
        }
    }

    gfsi_up_stop(running, -1);
}

/* Configurations of the last time; with a worker that is no longer wanted its cache goes. Those that may have what
 * the origin lacks are still children. */
static int remove_former(struct gfsi_up *up, struct gfs_err *err)
{
    char path[GFSI_UP_PATH_MAX];
    int rc = 0;

    gfsi_up_path(path, "%s/run", up->dir);

    DIR *files gfs_auto_dir = opendir(path);

    for (struct dirent *e = NULL; rc == 0 && files != NULL && (e = readdir(files)) != NULL;) {
        struct gfsi_up_process former = {.pidfd = -1};
        const struct gfsi_up_child *child = NULL;

        if (!gfsi_up_parse_file(e->d_name, &former)) {
            continue;
        }
        child = find_child(up, former.name);
        rc = child == NULL ? gfsi_up_remove_caches(up->dir, &former, err) : 0;
        if (rc == 0 && (child == NULL || child->process.hash != former.hash)) {
            unlinkat(dirfd(files), e->d_name, 0);
        }
    }

    return rc;
}

int gfsi_up_configure(struct gfsi_up *up, struct gfs_err *err)
{
    struct gfsi_up_processes running gfsi_auto_up_processes = {0};
    size_t leavers = 0;
    int rc = keep_workers(up, &leavers, err);

    rc = rc < 0 ? rc : make_plan(up, err);
    rc = rc < 0 ? rc : gfsi_up_check_caches(up->dir, up->plan, err);

    rc = rc < 0 ? rc : gfsi_up_find(up->dir, &running, err);
    rc = rc < 0 ? rc : gfsi_up_check_mount_mode(up, &running, err);
    rc = rc < 0 ? rc : gfsi_up_hosts_choose(up->dir, up->plan, running.n > 0, &up->hosts, err);
    rc = rc < 0 ? rc : gfsi_up_note_mounts(up, err);
    rc = rc < 0 ? rc : write_all(up, err);
    if (rc < 0) {
        return rc;
    }

    const bool has_new_client = gfsi_up_upgrade_client(up, &running);

    adopt(up, &running);
    rc = remove_former(up, err);
    rc = rc < 0 ? rc : gfsi_up_set_leavers(up, leavers, err);
    if (rc == 0 && has_new_client) {
        gfsi_up_upgrade_keeper(up);
    }
    return rc;
}
