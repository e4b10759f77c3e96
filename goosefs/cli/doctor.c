/* fsadmin doctor: the frequent problems of docs/troubleshooting.md. cluster.c asks, this file judges. Each problem is one line: what, since
 * when, what to do, and the heading of that page which tells more. */
#include "cluster_priv.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/kernel.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/cli/cli.h>
#include <gfs/pki/pki.h>
#include <gfs/rpc/identity.h>
#include <gfs/rpc/level.h>

#define BEHIND_MAX 10000        /* changes that a master may lack */
#define CLOCK_MS   5000         /* clocks may differ by so much */
#define CERT_MS    (7 * DAY_MS) /* they are renewed two weeks before their end */
#define DAY_MS     (24 * INT64_C(3600000))
#define SHOWN_MAX  20 /* of one kind; the others are counted */
#define CERT_BYTES 65536
#define ROOM_MIN   (1 << 20) /* bytes that a worker can take after eviction */

enum area { CONFIGURATION = 1, STORAGE = 2, BOTH = 3 };

/* X(kind, area, name for scripts, heading in docs/troubleshooting.md, what to do) */
#define KINDS(X)                                                                                   \
    X(NO_MASTER, BOTH, "no-master", "No master is reachable",                                      \
      "Check that the masters run and that their names resolve.")                                  \
    X(OTHER_LEVEL, BOTH, "no-master", "No master is reachable",                                    \
      "Finish the upgrade, or use the command of the masters' release.")                           \
    X(NO_ADDRESS, BOTH, "no-master", "No master is reachable",                                     \
      "Set GOOSEFS_CONF_DIR; with 'goosefs up' it is "                                             \
      "/var/lib/goosefs/NAME/goosefs/default/NAME/conf.")                                          \
    X(NO_LEADER, BOTH, "no-leader", "No leader",                                                   \
      "Start any missing masters: an election needs a quorum. If all run, their logs say what "    \
      "they wait for.")                                                                            \
    X(MASTER, STORAGE, "master-away", "A master is unreachable or lagging",                        \
      "Start it, or check its log.")                                                               \
    X(DISK, STORAGE, "journal-disk-full", "The journal disk is full",                              \
      "Free space there, or enlarge the volume.")                                                  \
    X(WORKER, STORAGE, "worker-away", "A worker is lost", "Start it, or check its log.")           \
    X(DAMAGE, STORAGE, "damaged-data", "A worker has found damaged data",                          \
      "Check that node's disk and memory; the worker's log names the files.")                      \
    X(MOUNTS, BOTH, "nothing-mounted", "Nothing is mounted",                                       \
      "Mount an origin, or check why mounting fails.")                                             \
    X(ORIGIN, STORAGE, "origin-away", "An origin is unreachable",                                  \
      "Check the origin and the network.")                                                         \
    X(THROTTLED, STORAGE, "origin-throttles", "An origin is slow or throttled",                    \
      "Raise the origin's request limit, or prefetch with 'fs load --rate'.")                      \
    X(CREDENTIALS, BOTH, "credentials-refused", "An origin rejects the credentials",               \
      "Correct the Secret or the mount's options.")                                                \
    X(CACHE, STORAGE, "cache-too-small", "The cache is too small",                                 \
      "Enlarge the caches, or add workers.")                                                       \
    X(FULL, STORAGE, "worker-full", "A worker is full",                                            \
      "Free space on its disk, enlarge its cache, or let write-back catch up.")                    \
    X(PINS, STORAGE, "pins-not-cached", "Pinned files are not cached",                             \
      "Fix that error, or unpin something.")                                                       \
    X(VERSIONS, CONFIGURATION, "versions-differ", "Versions differ", "Upgrade the older process.") \
    X(CLOCKS, CONFIGURATION, "clocks-differ", "Clocks differ", "Run NTP on all nodes.")            \
    X(UNSAVED, STORAGE, "origin-behind", "Write-back is failing",                                  \
      "Fix that error; the masters retry automatically.")                                          \
    X(LOST, STORAGE, "files-lost", "Written files are lost",                                       \
      "First bring back absent workers and disks. Then see which files 'goosefs fs ls -R /' "      \
      "still shows as LOST. " GFSI_CLI_LOST_ADVICE)                                                \
    X(STRANDED, STORAGE, "files-stranded", "A worker is lost",                                     \
      "Start these workers with their disks; a worker whose cache is gone returns as another "     \
      "one, and its files are lost.")                                                              \
    X(ORPHANS, STORAGE, "orphaned-files", "Workers hold orphaned files",                           \
      "List them with 'goosefs fsadmin orphans', and add --restore to put them back.")             \
    X(TRIAL, BOTH, "writes-refused", "An origin refuses writes",                                   \
      "Grant the missing permission, or mount the origin read-only.")                              \
    X(CERTIFICATE, CONFIGURATION, "certificate-ends", "A certificate expires soon",                \
      "Check that the controller or 'goosefs up' runs.")                                           \
    X(QUOTA, STORAGE, "quota-used", "The quota is exhausted",                                      \
      "Remove files, or raise goosefs.master.namespace.quota.")

enum kind {
#define KIND(kind, area, name, heading, advice) kind,
    KINDS(KIND)
#undef KIND
        N_KINDS
};

static const struct {
    enum area area;
    const char *name, *heading, *advice;
} kinds[] = {
#define KIND(kind, area, name, heading, advice) {area, name, heading, advice},
    KINDS(KIND)
#undef KIND
};

const char *gfsi_cli_doctor_heading(size_t i)
{
    return i < N_KINDS ? kinds[i].heading : NULL;
}

struct doctor {
    struct gfs_command *cmd;
    struct gfsi_cli_rows rows;
    unsigned areas;
    size_t found[N_KINDS];
};

/* ---- what was found ------------------------------------------------------------------------- */

/* "docs/troubleshooting.md#no-leader", as web pages name a heading. */
static json_t *link_to(const char *heading)
{
    char anchor[64];
    size_t n = 0;

    for (const char *p = heading; *p != '\0' && n + 1 < sizeof(anchor); p++) {
        if (*p != '\'') {
            anchor[n++] = (char)(*p == ' ' ? '-' : *p >= 'A' && *p <= 'Z' ? *p - 'A' + 'a' : *p);
        }
    }
    anchor[n] = '\0';
    return json_sprintf("docs/troubleshooting.md#%s", anchor);
}

/* `since_ms`: 0 when nobody knows. */
static void found(struct doctor *d, enum kind kind, int64_t since_ms, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

static void found(struct doctor *d, enum kind kind, int64_t since_ms, const char *fmt, ...)
{
    char what[2 * GFS_ERR_TEXT_MAX];
    char age[16];
    va_list args;

    if ((kinds[kind].area & d->areas) == 0 || ++d->found[kind] > SHOWN_MAX) {
        return;
    }
    va_start(args, fmt);
    (void)vsnprintf(what, sizeof(what), fmt, args);
    va_end(args);
    for (char *url = what; (url = strstr(url, "://")) != NULL; url += 3) {
        gfsi_cli_hide_user(url);
    }
    if (gfsi_cli_json(d->cmd)) {
        gfsi_cli_rows_add(
            &d->rows, json_pack("{s:s,s:o,s:o,s:s,s:o}", "problem", kinds[kind].name, "what",
                                gfsi_cli_json_text(what), "since", gfsi_cli_json_time(since_ms),
                                "advice", kinds[kind].advice, "see", link_to(kinds[kind].heading)));
        return;
    }
    if (since_ms != 0) {
        gfs_clock_format_age((gfs_clock_wall_ms() - since_ms) / 1000, age, sizeof(age));
    }

    /* A server's message may bring its own full stop. */
    const char *stop = since_ms == 0 && gfs_str_has_suffix(what, ".") ? "" : ".";

    fprintf(d->cmd->out, "%s%s%s%s %s (docs/troubleshooting.md, \"%s\")\n", GFS_LINE(what),
            since_ms != 0 ? ", since " : "", since_ms != 0 ? age : "", stop, kinds[kind].advice,
            kinds[kind].heading);
}

/* ---- masters -------------------------------------------------------------------------------- */

static size_t count_answers(const struct gfsi_cli_cluster *c)
{
    size_t n = 0;

    for (size_t i = 0; i < c->n_masters; i++) {
        n += c->masters[i].info != NULL;
    }
    return n;
}

static bool has_property(const struct gfs_cfg *cfg, const char *key)
{
    const char *value = gfs_cfg_property(cfg, key);

    return value != NULL && value[0] != '\0';
}

/* Without any of these, the client falls back to localhost. */
static bool has_master_address(const struct gfs_cfg *cfg)
{
    return has_property(cfg, "goosefs.master.rpc.addresses") ||
           has_property(cfg, "goosefs.master.embedded.journal.addresses") ||
           gfs_cfg_is_set(cfg, "goosefs.master.hostname");
}

static void check_leader(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    const size_t answers = count_answers(c);

    if (answers == 0 && !has_master_address(d->cmd->cfg)) {
        found(d, NO_ADDRESS, 0,
              "no master address is configured, and the default %s is unreachable",
              c->masters[0].address);
    } else if (answers == 0 && gfs_rpc_is_level_refusal(c->masters[0].err.text)) {
        found(d, OTHER_LEVEL, 0, "%s", c->masters[0].err.text);
    } else if (answers == 0) {
        found(d, NO_MASTER, 0, "none of %zu masters is reachable. %s: %s", c->n_masters,
              c->masters[0].address, c->masters[0].err.text);
    } else if (!c->led) {
        found(d, NO_LEADER, 0, "no leader: %zu of %zu masters are reachable", answers,
              c->n_masters);
    }
}

static bool is_configured(const struct gfsi_cli_cluster *c, const char *address)
{
    size_t i = 0;

    while (i < c->n_masters && strcmp(c->masters[i].address, address) != 0) {
        i++;
    }
    return i < c->n_masters;
}

/* When the leader heard of a master for the last time; 0: it does not say. */
static int64_t heard_ms(const struct gfsi_cli_cluster *c, const char *address)
{
    for (size_t i = 0; c->quorum != NULL && i < c->quorum->n_servers; i++) {
        const Goosefs__V1__QuorumServer *s = c->quorum->servers[i];

        if (s->address != NULL && strcmp(s->address->rpc_address, address) == 0 && !s->available &&
            s->silent_ms > 0) {
            return gfs_clock_wall_ms() - s->silent_ms;
        }
    }
    return 0;
}

static void check_masters(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    for (size_t i = 0; count_answers(c) > 0 && i < c->n_masters; i++) {
        const struct gfsi_cli_master *m = &c->masters[i];
        const uint64_t lead = c->leader != NULL ? c->leader->info->commit_index : 0;

        if (m->info == NULL) {
            found(d, MASTER, heard_ms(c, m->address), "master %s is unreachable (%s)", m->address,
                  m->err.text);
        } else if (m->info->applied_index + BEHIND_MAX < lead) {
            found(d, MASTER, 0, "master %s is %" PRIu64 " journal entries behind", m->address,
                  lead - m->info->applied_index);
        }
        if (m->info != NULL && m->info->disk_full) {
            found(d, DISK, 0, "the journal disk of master %s is full", m->address);
        }
    }
    for (size_t i = 0; c->quorum != NULL && i < c->quorum->n_servers; i++) {
        const Goosefs__V1__QuorumServer *s = c->quorum->servers[i];

        if (s->address != NULL && !s->available && !is_configured(c, s->address->rpc_address)) {
            found(d, MASTER, heard_ms(c, s->address->rpc_address),
                  "master %s is unreachable from the leader", s->address->raft_address);
        }
    }
}

/* ---- workers -------------------------------------------------------------------------------- */

/* One that has said that it leaves, or is decommissioned, is not missing. */
static void check_workers(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    size_t live = 0, staying = 0;

    for (size_t i = 0; i < c->workers->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = c->workers->workers[i];

        live += w->live;
        staying += w->live && !w->decommissioned;
        if (!w->live && !w->leaving && !w->decommissioned) {
            found(d, WORKER, c->workers_ms - w->heartbeat_age_ms, "worker %s is lost", w->host);
        }
        if (w->live && *w->disk_error != '\0' && !w->decommissioned) {
            found(d, WORKER, 0, "worker %s has a failed disk (%s)", w->host, w->disk_error);
        }
        if (w->live && w->damaged != 0) {
            found(d, DAMAGE, 0, "worker %s has found damaged bytes in %u of its files", w->host,
                  w->damaged);
        }
        if (w->live && w->room < ROOM_MIN) {
            found(d, FULL, 0, "worker %s has room for %" PRIu64 " KiB of writes", w->host,
                  w->room >> 10);
        }
        if (w->live && w->kept_s != 0) {
            found(d, CACHE, 0, "worker %s evicts data that was read %u min ago", w->host,
                  (w->kept_s + 59) / 60);
        }
    }
    if (live == 0) {
        found(d, WORKER, 0, "no worker is live: reads fail");
    } else if (staying == 0) {
        found(d, WORKER, 0, "all live workers are decommissioned: writes fail");
    }
}

/* ---- versions, clocks ----------------------------------------------------------------------- */

static void check_version(struct doctor *d, const char *who, const char *host, const char *version,
                          const char *leading)
{
    if (version[0] != '\0' && strcmp(version, leading) != 0) {
        found(d, VERSIONS, 0, "%s %s has version %s, and the leader %s", who, host, version,
              leading);
    }
}

static void check_clock(struct doctor *d, const char *who, const char *host, int64_t ahead_ms)
{
    if (ahead_ms > CLOCK_MS || ahead_ms < -CLOCK_MS) {
        found(d, CLOCKS, 0, "the clock of %s%s is %" PRId64 " s %s the leader's", who, host,
              (ahead_ms > 0 ? ahead_ms : -ahead_ms) / 1000, ahead_ms > 0 ? "ahead of" : "behind");
    }
}

static void check_agreement(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    const struct gfsi_cli_master *leader = c->leader;

    if (leader == NULL) {
        return;
    }
    for (size_t i = 0; i < c->n_masters; i++) {
        const struct gfsi_cli_master *m = &c->masters[i];

        if (m->info != NULL) {
            check_version(d, "master", m->address, m->info->version, leader->info->version);
            check_clock(d, "master ", m->address, m->ahead_ms - leader->ahead_ms);
        }
    }
    check_clock(d, "this machine", "", -leader->ahead_ms);
    for (size_t i = 0; c->workers != NULL && i < c->workers->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = c->workers->workers[i];

        if (w->live) {
            check_version(d, "worker", w->host, w->version, leader->info->version);
            check_clock(d, "worker ", w->host,
                        w->time_ms + w->heartbeat_age_ms - c->workers_ms - leader->ahead_ms);
        }
    }
}

/* ---- origins -------------------------------------------------------------------------------- */

static bool is_refused(int rc, const char *why)
{
    return rc == GFS_EUNAUTH || rc == GFS_EPERM || strstr(why, "access key") != NULL ||
           strstr(why, "ermission denied") != NULL;
}

/* The first worker that can't read from a mount's origin; NULL: all can, or don't tell. */
static const Goosefs__V1__FailingMount *find_failing(const struct gfsi_cli_cluster *c,
                                                     const char *path)
{
    for (size_t i = 0; c->workers != NULL && i < c->workers->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = c->workers->workers[i];

        for (size_t k = 0; w->live && k < w->n_failing_mounts; k++) {
            if (strcmp(w->failing_mounts[k]->path, path) == 0) {
                return w->failing_mounts[k];
            }
        }
    }
    return NULL;
}

/* A listing that takes long says nothing: masters say by themselves when an origin is silent. */
static void check_origins(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    if (c->mounts != NULL && c->mounts->n_mounts == 0) {
        found(d, MOUNTS, 0, "no origin is mounted");
    }
    for (size_t i = 0; c->origins != NULL && i < c->mounts->n_mounts; i++) {
        const struct gfsi_cli_origin *origin = &c->origins[i];
        const char *path = c->mounts->mounts[i]->path;
        const Goosefs__V1__FailingMount *failing = find_failing(c, path);
        const bool fails = origin->rc < 0 && origin->rc != GFS_ETIMEOUT;
        const char *why = fails ? gfs_err_text(&origin->err, origin->rc)
                                : (failing != NULL ? failing->error : NULL);

        if (why != NULL) {
            found(d, is_refused(fails ? origin->rc : 0, why) ? CREDENTIALS : ORIGIN,
                  failing != NULL ? failing->since_ms : 0, "the origin of %s can't be %s: %s", path,
                  fails ? "listed" : "read", why);
        }
    }
}

static void try_writes(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    size_t tried = 0;

    for (size_t i = 0; c->mounts != NULL && i < c->mounts->n_mounts; i++) {
        const Goosefs__V1__MountInfo *mount = c->mounts->mounts[i];
        struct gfs_err err = GFS_ERR_INIT;
        const int rc = mount->writable ? gfsi_cli_try_writes(&d->rows, mount, &err) : 0;

        tried += mount->writable ? 1 : 0;
        if (rc < 0) {
            found(d, TRIAL, 0, "the origin of %s fails the write trial: %s", mount->path,
                  gfs_err_text(&err, rc));
        }
    }
    if (tried == 0 && c->mounts != NULL && !gfsi_cli_json(d->cmd)) {
        fprintf(d->cmd->out, "No write was tried: no mount is writable.\n");
    }
}

static void check_throttling(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(json_object_get(c->overview, "mounts"), i, mount)
    {
        const json_t *origin = json_object_get(mount, "origin");
        const char *path = json_string_value(json_object_get(mount, "path"));
        const double refused = 60 * json_number_value(json_object_get(origin, "refused"));

        if (path != NULL && json_is_true(json_object_get(origin, "throttles"))) {
            found(d, THROTTLED, 0,
                  "%s is throttled: its origin rejected %.0f requests in the last minute (429 or "
                  "503)",
                  path, refused);
        }
    }
}

static void check_unsaved(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    if (c->unsaved != NULL && c->unsaved->lost > 0) {
        found(d, LOST, 0, "no worker has all bytes of %" PRIu64 " unsaved file(s), such as %s",
              c->unsaved->lost, c->unsaved->lost_path);
    }
    if (c->unsaved != NULL && c->unsaved->stranded > 0) {
        found(d, STRANDED, 0,
              "%" PRIu64 " unsaved file(s), such as %s, are only on workers that are away",
              c->unsaved->stranded, c->unsaved->stranded_path);
    }
    /* The upload of a lost file fails, too, and no retry helps. */
    if (c->unsaved != NULL && c->unsaved->error[0] != '\0' &&
        (c->unsaved->lost == 0 || c->unsaved->changes > c->unsaved->lost)) {
        found(d, UNSAVED, 0, "%" PRIu64 " %s write-back: %s", c->unsaved->changes,
              c->unsaved->changes == 1 ? "change awaits" : "changes await", c->unsaved->error);
    }
    if (c->unsaved != NULL && c->unsaved->orphans > 0) {
        char size[32];

        found(d, ORPHANS, 0,
              "workers hold %" PRIu64 " orphaned file(s) (%s) that the journal has lost%s%s",
              c->unsaved->orphans, gfs_format_size(c->unsaved->orphan_bytes, size, sizeof(size)),
              c->unsaved->orphan_path[0] != '\0' ? ", such as " : "", c->unsaved->orphan_path);
    }
}

static void check_pins(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    const Goosefs__V1__LoadInfo *load =
        c->pinned != NULL && c->pinned->n_loads > 0 ? c->pinned->loads[0] : NULL;

    if (load != NULL && load->state == GOOSEFS__V1__LOAD_STATE__LOAD_FAILED) {
        found(d, PINS, 0, "some pinned files are not cached: %s", load->error);
    }
}

static void check_quota(struct doctor *d, const struct gfsi_cli_cluster *c)
{
    const Goosefs__V1__GetMasterInfoResponse *info = c->leader != NULL ? c->leader->info : NULL;
    char quota[32];

    if (info != NULL && info->quota != 0 && info->quota_used >= info->quota) {
        found(d, QUOTA, 0, "the quota of %s is exhausted: writes fail",
              gfs_format_size(info->quota, quota, sizeof(quota)));
    }
}

/* ---- certificates: those that this machine or pod has --------------------------------------- */

static void check_certificate(struct doctor *d, const char *dir, const char *name)
{
    struct gfs_buf text gfs_auto_buf;
    char path[GFSI_CLI_PATH_MAX];

    gfs_buf_init(&text, CERT_BYTES);
    if (gfs_path_join(path, sizeof(path), dir, name) < 0 || gfs_file_read(path, &text, NULL) < 0) {
        return;
    }

    const int64_t ends_ms = gfs_pki_ends_ms(gfs_buf_str(&text));
    const int64_t left_ms = ends_ms - gfs_clock_wall_ms();

    if (ends_ms != 0 && left_ms < 0) {
        found(d, CERTIFICATE, ends_ms, "the certificate %s has expired", path);
    } else if (ends_ms != 0 && left_ms < CERT_MS) {
        found(d, CERTIFICATE, 0, "the certificate %s expires in %" PRId64 " hours", path,
              left_ms / 3600000);
    }
}

static void check_certificates(struct doctor *d)
{
    const char *dir = gfs_cfg_property(d->cmd->cfg, GFS_RPC_TLS_DIR);
    DIR *files gfs_auto_dir = dir != NULL && dir[0] != '\0' ? opendir(dir) : NULL;

    for (struct dirent *e; files != NULL && (e = readdir(files)) != NULL;) {
        if (gfs_str_has_suffix(e->d_name, ".crt")) {
            check_certificate(d, dir, e->d_name);
        }
    }
}

/* ---- all of it ------------------------------------------------------------------------------ */

/* That is no problem, but it is easily forgotten. */
static void name_decommissioned(FILE *out, const Goosefs__V1__ListWorkersResponse *list)
{
    for (size_t i = 0; list != NULL && i < list->n_workers; i++) {
        if (list->workers[i]->live && list->workers[i]->decommissioned) {
            fprintf(out, "Worker %s is decommissioned, and still runs: its cache is not used.\n",
                    list->workers[i]->host);
        }
    }
}

/* Not a problem, or the doctor would fail on most clusters. */
static void name_old_kernels(FILE *out, const json_t *overview)
{
    const json_t *clients = json_object_get(json_object_get(overview, "clients"), "withoutResend");
    const json_t *some = json_object_get(clients, "some");
    const json_int_t all = json_integer_value(json_object_get(clients, "all"));
    json_int_t shown = 0;

    for (size_t i = 0; i < json_array_size(some) && i < SHOWN_MAX; i++) {
        struct gfs_err err = GFS_ERR_INIT;
        const char *host, *kernel;

        if (json_unpack(json_array_get(some, i), "{s:s,s:s}", "host", &host, "kernel", &kernel) ==
            0) {
            gfs_kernel_lacks(GFS_Q(kernel), GFS_KERNEL_RESEND, &err);
            fprintf(out,
                    "A kill or crash of the FUSE client on %s can fail writes in flight. %s.\n",
                    GFS_Q(host), err.text);
            shown++;
        }
    }
    if (all > shown) {
        fprintf(out, "The same holds for %lld more clients.\n", (long long)(all - shown));
    }
}

static size_t sum_up(const struct doctor *d, const struct gfsi_cli_cluster *c)
{
    size_t all = 0;

    for (size_t i = 0; i < N_KINDS; i++) {
        all += d->found[i];
        if (d->found[i] > SHOWN_MAX && !gfsi_cli_json(d->cmd)) {
            fprintf(d->cmd->out, "%zu more of the kind \"%s\"\n", d->found[i] - SHOWN_MAX,
                    kinds[i].heading);
        }
    }
    if (gfsi_cli_json(d->cmd)) {
        gfsi_cli_rows_end(&d->rows);
        return all;
    }
    if (all == 0) {
        fprintf(d->cmd->out, "No problem was found. Masters: %zu. Workers: %zu. Mounts: %zu.\n",
                count_answers(c), c->workers != NULL ? c->workers->n_workers : 0,
                c->mounts != NULL ? c->mounts->n_mounts : 0);
        name_decommissioned(d->cmd->out, c->workers);
    }
    name_old_kernels(d->cmd->out, c->overview);
    return all;
}

int gfsi_cli_run_doctor(struct gfs_command *cmd)
{
    static const struct {
        const char *word;
        unsigned areas;
    } words[] = {{"", BOTH}, {"configuration", CONFIGURATION}, {"storage", STORAGE}};
    struct doctor d = {.cmd = cmd, .rows = {.cmd = cmd}};
    struct gfsi_cli_cluster cluster;
    const char *word = cmd->n_operands > 0 ? cmd->operands[0] : "";

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        d.areas |= strcmp(words[i].word, word) == 0 ? words[i].areas : 0;
    }
    if (d.areas == 0) {
        return gfs_cfg_misuse(cmd, "'%.32s' is neither configuration nor storage", word);
    }

    gfsi_cli_cluster_look(cmd, &cluster);
    check_leader(&d, &cluster);
    check_masters(&d, &cluster);
    if (cluster.workers != NULL) {
        check_workers(&d, &cluster);
    }
    check_agreement(&d, &cluster);
    check_origins(&d, &cluster);
    check_throttling(&d, &cluster);
    check_unsaved(&d, &cluster);
    check_pins(&d, &cluster);
    check_quota(&d, &cluster);
    check_certificates(&d);
    if (gfs_cfg_bool(cmd->cfg, "try-writes")) {
        try_writes(&d, &cluster);
    }

    const size_t n = sum_up(&d, &cluster);

    gfsi_cli_cluster_fini(&cluster);
    return n > 0 ? GFS_CLI_FAILED : 0;
}
