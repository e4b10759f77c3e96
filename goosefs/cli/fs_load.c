/* loadMetadata, load, free. */
#include "cli_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/str.h>
#include <gfs/cli/cli.h>

#define POLL_MIN_NS (20 * GFS_NS_PER_MS)
#define POLL_NS     (500 * GFS_NS_PER_MS)
#define TARGETS_MAX 64 /* of one load */

#define LISTING_NS (24 * 3600 * GFS_NS_PER_S) /* an origin may have a billion names */

int gfsi_cli_load_names(struct gfs_command *cmd, const char *path, bool recursive, bool force,
                        Goosefs__V1__LoadMetadataResponse **out)
{
    Goosefs__V1__LoadMetadataRequest request = GOOSEFS__V1__LOAD_METADATA_REQUEST__INIT;
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    struct gfsi_cli_names names;
    /* Masters that answer may take as long as the origin needs. */
    int rc = gfsi_cli_stat_path(cmd, path, false, &status);
    if (rc < 0) {
        return rc;
    }
    request.path = (char *)(uintptr_t)path;
    request.recursive = recursive;
    request.force = force;
    gfsi_cli_names_start(&names, cmd, path);
    rc = gfs_client_load_metadata(gfsi_cli_client(cmd), &request, out,
                                  gfs_clock_mono() + LISTING_NS, &cmd->error);
    gfsi_cli_names_end(&names);
    return gfsi_cli_path_error(cmd, rc, path);
}

int gfsi_cli_run_load_metadata(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX];
    Goosefs__V1__LoadMetadataResponse *answer gfsi_auto_answer = NULL;
    int rc = gfsi_cli_path(cmd, 0, path);
    rc = rc < 0 ? rc
                : gfsi_cli_load_names(cmd, path, gfs_cfg_bool(cmd->cfg, "-R"),
                                      gfs_cfg_bool(cmd->cfg, "-F"), &answer);
    if (rc == 0) {
        fprintf(cmd->out, "Loaded metadata of %s: %" PRIu64 " files, %" PRIu64 " directories\n",
                path, answer->files, answer->directories);
    }
    return rc;
}

/* ---- loads: jobs of the masters ------------------------------------------------------------- */

static const char *state_of(const Goosefs__V1__LoadInfo *load)
{
    switch (load->state) {
    case GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE: return "complete";
    case GOOSEFS__V1__LOAD_STATE__LOAD_FAILED: return "failed";
    case GOOSEFS__V1__LOAD_STATE__LOAD_STOPPED: return "stopped";
    default: return load->listing ? "listing" : "running";
    }
}

static json_t *load_json(const Goosefs__V1__LoadInfo *load)
{
    json_t *paths = json_array();
    json_t *missing = json_array();

    for (size_t i = 0; i < load->n_targets; i++) {
        json_array_append_new(paths, gfsi_cli_json_text(load->targets[i]->path));
    }
    for (size_t i = 0; i < load->n_missing; i++) {
        json_array_append_new(
            missing, json_pack("{s:o,s:o}", "path", gfsi_cli_json_text(load->missing[i]->path),
                               "error", gfsi_cli_json_text(load->missing[i]->error)));
    }
    return json_pack("{s:o,s:s,s:o,s:I,s:I,s:I,s:I,s:o,s:o,s:o,s:I,s:o}", "id",
                     gfsi_cli_json_text(load->id), "state", state_of(load), "paths", paths, "files",
                     (json_int_t)load->files, "filesDone", (json_int_t)load->files_done, "bytes",
                     (json_int_t)load->bytes, "bytesDone", (json_int_t)load->bytes_done, "started",
                     gfsi_cli_json_time(load->started_ms), "ended",
                     gfsi_cli_json_time(load->ended_ms), "error", gfsi_cli_json_text(load->error),
                     "filesMissing", (json_int_t)load->files_missing, "missing", missing);
}

static void print_load(struct gfs_command *cmd, const Goosefs__V1__LoadInfo *load)
{
    if (gfsi_cli_json(cmd)) {
        gfsi_cli_print_json(cmd, load_json(load));
        return;
    }

    char done[32], all[32];

    fprintf(cmd->out, "%-24s %-9s %" PRIu64 " of %" PRIu64 " files, %s of %s", load->id,
            state_of(load), load->files_done, load->files,
            gfs_format_size(load->bytes_done, done, sizeof(done)),
            gfs_format_size(load->bytes, all, sizeof(all)));
    for (size_t i = 0; i < load->n_targets; i++) {
        fprintf(cmd->out, " %s", GFS_LINE(load->targets[i]->path));
    }
    fputc('\n', cmd->out);
}

static void print_missing(FILE *out, const Goosefs__V1__LoadInfo *load)
{
    for (size_t i = 0; i < load->n_missing; i++) {
        fprintf(out, "%s: %s\n", GFS_LINE(load->missing[i]->path),
                GFS_LINE(load->missing[i]->error));
    }
}

static int get_loads(struct gfs_command *cmd, const char *id, Goosefs__V1__GetLoadsResponse **out)
{
    Goosefs__V1__GetLoadsRequest request = GOOSEFS__V1__GET_LOADS_REQUEST__INIT;

    request.id = (char *)(uintptr_t)id;
    return gfs_client_get_loads(gfsi_cli_client(cmd), &request, out, 0, &cmd->error);
}

static int show_load(struct gfs_command *cmd, const char *id)
{
    Goosefs__V1__GetLoadsResponse *answer gfsi_auto_answer = NULL;
    const int rc = get_loads(cmd, id, &answer);

    for (size_t i = 0; rc == 0 && i < answer->n_loads; i++) {
        print_load(cmd, answer->loads[i]);
        if (gfsi_cli_json(cmd)) {
            continue; /* it had everything */
        }
        if (*answer->loads[i]->error != '\0') {
            fprintf(cmd->out, "%s\n", GFS_LINE(answer->loads[i]->error));
        }
        print_missing(cmd->out, answer->loads[i]);
    }
    return rc;
}

/* Whether the load brings something of the path. */
static bool concerns(const Goosefs__V1__LoadInfo *load, const char *path)
{
    for (size_t i = 0; i < load->n_targets; i++) {
        if (gfs_path_is_within(load->targets[i]->path, path) ||
            gfs_path_is_within(path, load->targets[i]->path)) {
            return true;
        }
    }
    return false;
}

/* All of them, or those that concern one of the paths that are given. */
static int list_loads(struct gfs_command *cmd)
{
    Goosefs__V1__GetLoadsResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_rows rows = {.cmd = cmd};
    char path[GFSI_CLI_PATH_MAX];
    int rc = 0;

    for (size_t k = 0; k < cmd->n_operands && rc == 0; k++) {
        rc = gfsi_cli_path(cmd, k, path);
    }
    rc = rc < 0 ? rc : get_loads(cmd, "", &answer);
    for (size_t i = 0; rc == 0 && i < answer->n_loads; i++) {
        bool wanted = cmd->n_operands == 0;

        for (size_t k = 0; k < cmd->n_operands && !wanted; k++) {
            wanted = gfsi_cli_path(cmd, k, path) == 0 && concerns(answer->loads[i], path);
        }
        if (wanted && gfsi_cli_json(cmd)) {
            gfsi_cli_rows_add(&rows, load_json(answer->loads[i]));
        } else if (wanted) {
            print_load(cmd, answer->loads[i]);
        }
    }
    if (rc == 0 && gfsi_cli_json(cmd)) {
        gfsi_cli_rows_end(&rows);
    }
    return rc;
}

static int stop_load(struct gfs_command *cmd, const char *id)
{
    Goosefs__V1__StopLoadRequest request = GOOSEFS__V1__STOP_LOAD_REQUEST__INIT;
    Goosefs__V1__StopLoadResponse *answer gfsi_auto_answer = NULL;
    uint8_t operation[GFS_CLIENT_OPERATION_ID];

    gfs_client_operation_id(operation);
    request.id = (char *)(uintptr_t)id;
    request.operation_id = (ProtobufCBinaryData){.data = operation, .len = sizeof(operation)};

    const int rc = gfs_client_stop_load(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);

    if (rc == 0) {
        print_load(cmd, answer->load);
    }
    return rc;
}

/* Paths of the operands, as targets of the request. */
static int fill_targets(struct gfs_command *cmd, Goosefs__V1__StartLoadRequest *request)
{
    const char *flag = gfs_cfg_is_set(cmd->cfg, "replicas") ? "replicas" : "replication";
    const char *text = gfs_cfg_str(cmd->cfg, flag);
    int64_t copies = INT32_MAX; /* more than there are workers */

    if (strcmp(text, "all") != 0 && gfs_parse_i64(text, 1, INT32_MAX, &copies) < 0) {
        return gfs_cfg_misuse(cmd, "--replicas and --replication take a number from 1, or 'all'");
    }
    for (size_t i = 0; i < cmd->n_operands; i++) {
        char path[GFSI_CLI_PATH_MAX];
        const int rc = gfsi_cli_path(cmd, i, path);

        if (rc < 0) {
            return rc;
        }
        goosefs__v1__load_target__init(request->targets[i]);
        request->targets[i]->copies = (uint32_t)copies;
        request->targets[i]->path = strdup(path);
        if (request->targets[i]->path == NULL) {
            return gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");
        }
        request->n_targets++;
    }
    return 0;
}

static int start_load(struct gfs_command *cmd, char id[32])
{
    Goosefs__V1__StartLoadRequest request = GOOSEFS__V1__START_LOAD_REQUEST__INIT;
    Goosefs__V1__StartLoadResponse *answer gfsi_auto_answer = NULL;
    Goosefs__V1__LoadTarget rows[TARGETS_MAX];
    Goosefs__V1__LoadTarget *targets[TARGETS_MAX];
    uint8_t operation[GFS_CLIENT_OPERATION_ID];
    int rc = cmd->n_operands <= TARGETS_MAX
                 ? 0
                 : gfs_cfg_misuse(cmd, "a load has at most %d paths", TARGETS_MAX);

    for (size_t i = 0; i < TARGETS_MAX; i++) {
        targets[i] = &rows[i];
    }
    gfs_client_operation_id(operation);
    /* It begins with the time, which others may have, too. */
    const uint8_t *random = operation + GFS_CLIENT_OPERATION_ID - 5;
    snprintf(id, 32, "load-%02x%02x%02x%02x%02x", random[0], random[1], random[2], random[3],
             random[4]);
    request.id = id;
    request.targets = targets;
    request.refresh = gfs_cfg_bool(cmd->cfg, "refresh") || gfsi_cli_wants_fresh(cmd);
    request.bytes_per_s = gfs_cfg_size(cmd->cfg, "rate");
    request.operation_id = (ProtobufCBinaryData){.data = operation, .len = sizeof(operation)};
    rc = rc < 0 ? rc : fill_targets(cmd, &request);
    rc = rc < 0 ? rc
                : gfs_client_start_load(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
    for (size_t i = 0; i < request.n_targets; i++) {
        free(targets[i]->path);
    }
    return rc;
}

/* The masters go on whatever becomes of this command. */
int gfsi_cli_wait_for_load(struct gfs_command *cmd, const char *id, const char *what,
                           Goosefs__V1__GetLoadsResponse **out)
{
    struct gfsi_cli_progress progress = {.err = NULL};
    uint64_t done = 0;
    int64_t pause = POLL_MIN_NS;

    for (;;) {
        Goosefs__V1__GetLoadsResponse *answer gfsi_auto_answer = NULL;
        const int rc = get_loads(cmd, id, &answer);

        if (rc < 0 || answer->n_loads == 0) {
            return rc < 0 ? rc : gfs_err_set(&cmd->error, GFS_EPROTO, "the answer has no load");
        }

        const Goosefs__V1__LoadInfo *load = answer->loads[0];

        if (progress.err == NULL && !load->listing) {
            gfsi_cli_progress_start(&progress, gfsi_cli_raw_err(cmd), what, load->bytes);
        }
        if (progress.err != NULL && load->bytes_done > done) {
            gfsi_cli_progress_add(&progress, load->bytes_done - done);
            done = load->bytes_done;
        }
        if (load->state != GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING) {
            if (progress.err != NULL) {
                gfsi_cli_progress_end(&progress);
            }
            print_missing(cmd->err, load);
            *out = GFS_TAKE_PTR(answer);
            return 0;
        }
        gfs_clock_sleep_until(gfs_clock_mono() + pause);
        pause = pause * 2 < POLL_NS ? pause * 2 : POLL_NS;
    }
}

static int wait_and_print(struct gfs_command *cmd, const char *id)
{
    Goosefs__V1__GetLoadsResponse *answer gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_wait_for_load(cmd, id, cmd->operands[0], &answer);

    if (rc < 0) {
        return rc;
    }

    const Goosefs__V1__LoadInfo *load = answer->loads[0];

    print_load(cmd, load);
    return load->state == GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE
               ? 0
               : gfs_err_set(&cmd->error, GFS_EIO, "load %s has %s: %s", id,
                             load->state == GOOSEFS__V1__LOAD_STATE__LOAD_FAILED ? "failed"
                                                                                 : "been stopped",
                             load->error);
}

/* Calls `each` for the ids that are given. */
static int each_id(struct gfs_command *cmd, int (*each)(struct gfs_command *cmd, const char *id))
{
    int rc = 0;

    for (size_t i = 0; i < cmd->n_operands && rc == 0; i++) {
        rc = each(cmd, cmd->operands[i]);
    }
    return rc;
}

int gfsi_cli_run_load(struct gfs_command *cmd)
{
    const bool submit = gfs_cfg_bool(cmd->cfg, "submit");
    const bool list = gfs_cfg_bool(cmd->cfg, "list");
    const bool progress = gfs_cfg_bool(cmd->cfg, "progress");
    const bool stop = gfs_cfg_bool(cmd->cfg, "stop");
    char id[32];

    if (submit + list + progress + stop > 1) {
        return gfs_cfg_misuse(cmd, "give one of --submit, --list, --progress and --stop");
    }
    if (list || (progress && cmd->n_operands == 0)) {
        return list_loads(cmd);
    }
    if (cmd->n_operands == 0) {
        return gfs_cfg_misuse(cmd, "a path is missing, or the id of a load");
    }
    if (progress || stop) {
        return each_id(cmd, progress ? show_load : stop_load);
    }

    const int rc = start_load(cmd, id);

    if (rc < 0 || !submit) {
        return rc < 0 ? rc : wait_and_print(cmd, id);
    }
    fprintf(cmd->out, "%s\n", id);
    return 0;
}

int gfsi_cli_run_free(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX];
    struct gfsi_cli_policies policies;
    int rc = gfsi_cli_path(cmd, 0, path);
    rc = rc < 0 ? rc : gfsi_cli_policies_of(cmd, path, &policies);
    if (rc < 0) {
        return rc;
    }
    if (*policies.pinned != '\0' && !gfs_cfg_bool(cmd->cfg, "-f")) {
        return gfs_err_set(&cmd->error, GFS_EPERM,
                           "%s is pinned: unpin it, or free it all the same with -f",
                           policies.pinned);
    }
    Goosefs__V1__FreeRequest request = GOOSEFS__V1__FREE_REQUEST__INIT;
    request.path = path;
    request.recursive = true;
    Goosefs__V1__FreeResponse *answer gfsi_auto_answer = NULL;
    rc = gfs_client_free_data(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
    if (rc == 0) {
        fprintf(cmd->out, "%s was successfully freed from GooseFS space.\n", path);
    }
    return gfsi_cli_path_error(cmd, rc, path);
}
