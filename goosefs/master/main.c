/* goosefs-master: options, signals, exit codes. */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/cfg.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/master/master.h>
#include <gfs/options/options.h>
#include <gfs/rpc/identity.h>
#include <gfs/rpc/rpc.h>
#include <gfs/ufs/ufs.h>

#include "move_guard.h"

#define LOG "master"

/* Exit codes: 1 cannot start or go on, 2 bad option. */
enum { EXIT_CANNOT = 1, EXIT_USAGE = 2 };

static const struct gfs_cfg_program PROGRAM = {
    .name = "goosefs-master",
    .summary = "serves the namespace of a GooseFS cluster as one of its Raft-elected masters",
    .epilog = "SIGTERM hands leadership over and stops; it can be killed at any time.\n"
              "Exit codes: 0 stopped, 1 cannot start or go on, 2 bad option.",
};

/* Raft or the metastore failed. The process ends without writing anything, and recovers from
 * disk. */
static void on_fatal(void *arg, const char *why)
{
    (void)arg;
    (void)why; /* logged already */
    _exit(EXIT_CANNOT);
}

static const char *first_of(const char *a, const char *b)
{
    return *a != '\0' ? a : b;
}

static int64_t ms(const struct gfs_cfg *cfg, const char *name)
{
    int64_t ns = gfs_cfg_duration(cfg, name);

    return ns < 0 ? -1 : ns / GFS_NS_PER_MS;
}

static void fill_opts(const struct gfs_cfg *cfg, const char *hostname,
                      const struct gfs_hosts *hosts, struct gfs_master_opts *o)
{
    const char *bind = gfs_cfg_str(cfg, "goosefs.master.bind.host");
    int64_t threads = gfs_cfg_int(cfg, "goosefs.master.metadata.sync.ufs.prefetch.pool.size");

    *o = (struct gfs_master_opts){
        .hostname = first_of(gfs_cfg_str(cfg, "goosefs.master.hostname"), hostname),
        .journal_addresses = gfs_cfg_str(cfg, "goosefs.master.embedded.journal.addresses"),
        .rpc_addresses = gfs_cfg_str(cfg, "goosefs.master.rpc.addresses"),
        .rpc_bind_host = first_of(gfs_cfg_str(cfg, "goosefs.master.rpc.bind.host"), bind),
        .web_bind_host = first_of(gfs_cfg_str(cfg, "goosefs.master.web.bind.host"), bind),
        .journal_bind_host =
            first_of(gfs_cfg_str(cfg, "goosefs.master.embedded.journal.bind.host"), bind),
        .rpc_port = (uint16_t)gfs_cfg_int(cfg, "goosefs.master.rpc.port"),
        .web_port = (uint16_t)gfs_cfg_int(cfg, "goosefs.master.web.port"),
        .journal_port = (uint16_t)gfs_cfg_int(cfg, "goosefs.master.embedded.journal.port"),
        .journal_dir = gfs_cfg_str(cfg, "goosefs.master.journal.folder"),
        .metastore_dir = gfs_cfg_str(cfg, "goosefs.master.metastore.dir"),
        .backup = gfs_cfg_str(cfg, "goosefs.master.journal.init.from.backup"),
        .cluster_id = gfs_cfg_str(cfg, "goosefs.master.cluster.id"),
        .tls_dir = gfs_cfg_str(cfg, GFS_RPC_TLS_DIR),
        .local_roots = gfs_cfg_str(cfg, GFS_UFS_LOCAL_ROOTS),
        .hosts = hosts,
        .has_sync_interval = gfs_cfg_is_set(cfg, "goosefs.user.file.metadata.sync.interval"),
        .sync_interval_ms = ms(cfg, "goosefs.user.file.metadata.sync.interval"),
        .refresh_ms = ms(cfg, "goosefs.master.metadata.refresh.interval"),
        .worker_timeout_ms = ms(cfg, "goosefs.master.worker.timeout"),
        .removed_timeout_ms = ms(cfg, "goosefs.user.file.removed.timeout"),
        .ufs_threads = threads > 64 ? 64 : (uint32_t)threads,
        .rpc_calls = (uint32_t)gfs_cfg_int(cfg, "goosefs.master.rpc.calls.max"),
        .quota = gfs_cfg_size(cfg, "goosefs.master.namespace.quota"),
        .write_type = gfs_cfg_str(cfg, "goosefs.user.file.writetype.default"),
        .write_copies = (uint32_t)gfs_cfg_int(cfg, "goosefs.user.file.replication.durable"),
        .rest_ms = (uint32_t)ms(cfg, "goosefs.user.file.persistence.initial.wait.time"),
        .block_size = (uint32_t)gfs_cfg_size(cfg, "goosefs.user.block.size.bytes.default"),
        .heartbeat_ms = (uint32_t)ms(cfg, "goosefs.master.embedded.journal.heartbeat.interval"),
        .election_ms = (uint32_t)ms(cfg, "goosefs.master.embedded.journal.election.timeout.min"),
        .checkpoint_entries =
            (uint64_t)gfs_cfg_int(cfg, "goosefs.master.journal.checkpoint.period.entries"),
        .has_owner = gfs_cfg_int(cfg, "goosefs.security.owner.uid") >= 0,
        .owner_uid = (uint32_t)gfs_cfg_int(cfg, "goosefs.security.owner.uid"),
        .owner_gid = (uint32_t)gfs_cfg_int(cfg, "goosefs.security.owner.gid"),
        .allow_other = gfs_cfg_bool(cfg, "goosefs.security.allow.other"),
        .sdk = gfs_cfg_bool(cfg, "goosefs.sdk.enabled"),
        .sdk_token_file = gfs_cfg_str(cfg, "goosefs.sdk.token.file"),
        .sdk_anonymous_read = gfs_cfg_bool(cfg, "goosefs.sdk.anonymous.read"),
        .on_fatal = on_fatal,
    };
}

/* Runs until SIGTERM or SIGINT, or until the journal is to be moved. */
static int serve(const struct gfs_cfg *cfg, const struct gfs_master_opts *opts,
                 const sigset_t *signals)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_master *m = NULL;
    int64_t timeout = ms(cfg, "goosefs.master.shutdown.timeout");
    int guard gfs_auto_fd = -1;

    if (!gfsi_master_move_guard_enter(opts->journal_dir, signals, &guard)) {
        return 0;
    }

    int rc = opts->election_ms > opts->heartbeat_ms
                 ? gfs_master_new(opts, &m, &err)
                 : gfs_err_set(&err, GFS_EINVAL,
                               "goosefs.master.embedded.journal.election.timeout.min must be "
                               "longer than goosefs.master.embedded.journal.heartbeat.interval");

    if (rc != 0) {
        gfs_error(LOG, "bad configuration", "why=%s", GFS_Q(err.text));
        return EXIT_USAGE;
    }

    rc = gfs_master_start(m, &err);
    if (rc != 0) {
        gfs_error(LOG, "cannot start", "why=%s", GFS_Q(err.text));
        gfs_master_free(m);
        return EXIT_CANNOT;
    }

    int signal_number = gfsi_master_move_guard_wait(guard, signals);

    if (signal_number == 0) {
        gfs_info(LOG, "stopping", "why=%s", GFS_Q("the journal is being moved"));
    } else {
        gfs_info(LOG, "stopping", "signal=%s", signal_number == SIGTERM ? "TERM" : "INT");
    }
    gfs_master_stop(m, timeout < 1 ? 1 : (uint32_t)timeout);
    gfs_master_free(m);
    return 0;
}

static int run(const struct gfs_cfg *cfg, const sigset_t *signals)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_hosts *hosts = NULL;
    struct gfs_master_opts opts;
    char hostname[GFS_HOST_NAME_MAX + 1] = "";
    int rc = gfs_hosts_load(gfs_cfg_str(cfg, "goosefs.network.hosts.file"), &hosts, &err);

    if (rc != 0) {
        gfs_error(LOG, "bad configuration", "why=%s", GFS_Q(err.text));
        return EXIT_USAGE;
    }

    gethostname(hostname, sizeof(hostname) - 1);
    fill_opts(cfg, hostname, hosts, &opts);
    gfs_rpc_init();
    rc = serve(cfg, &opts, signals);
    gfs_rpc_shutdown_before_exit();
    gfs_hosts_free(hosts);
    return rc;
}

int main(int argc, char **argv)
{
    struct gfs_cfg_program program = PROGRAM;

    program.options = gfs_options_master(&program.n_options);

    struct gfs_cfg *cfg = gfs_cfg_parse_or_exit(&program, argc, argv);
    sigset_t signals;

    /* Blocked in every thread; main waits for them. */
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    signal(SIGPIPE, SIG_IGN);
    int rc = run(cfg, &signals);
    gfs_cfg_free(cfg);
    return rc;
}
