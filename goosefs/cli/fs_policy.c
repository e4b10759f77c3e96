/* pin, unpin, setReplication, setTtl, unsetTtl. */
#include "cli_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/client/placement.h>

static int get_policies(struct gfs_command *cmd, const char *path,
                        Goosefs__V1__GetPoliciesResponse **out)
{
    Goosefs__V1__GetPoliciesRequest request = GOOSEFS__V1__GET_POLICIES_REQUEST__INIT;

    request.path = (char *)(uintptr_t)path;
    return gfs_client_get_policies(gfsi_cli_client(cmd), &request, out, 0, &cmd->error);
}

int gfsi_cli_policies_of(struct gfs_command *cmd, const char *path, struct gfsi_cli_policies *out)
{
    Goosefs__V1__GetPoliciesResponse *answer gfsi_auto_answer = NULL;
    const int rc = get_policies(cmd, path, &answer);

    *out = (struct gfsi_cli_policies){.copies = 0};
    for (size_t i = 0; rc == 0 && i < answer->n_policies; i++) {
        const Goosefs__V1__Policy *policy = answer->policies[i];
        const bool above = gfs_path_is_within(path, policy->path);

        if (above ? policy->copies > out->copies : policy->copies > 0 && *out->pinned == '\0') {
            gfs_str_copy(out->pinned, sizeof(out->pinned), policy->path);
            out->copies = above ? policy->copies : 0;
        }
        if (above && policy->ends_ms != 0 &&
            (out->ends_ms == 0 || policy->ends_ms < out->ends_ms)) {
            out->ends_ms = policy->ends_ms;
            out->deletes = policy->deletes;
        }
    }
    return rc;
}

/* ---- --list --------------------------------------------------------------------------------- */

static json_t *policy_json(const Goosefs__V1__Policy *policy)
{
    if (policy->copies > 0) {
        return json_pack("{s:o,s:I}", "path", gfsi_cli_json_text(policy->path), "copies",
                         (json_int_t)policy->copies);
    }
    return json_pack("{s:o,s:o,s:s,s:o}", "path", gfsi_cli_json_text(policy->path), "ends",
                     gfsi_cli_json_time(policy->ends_ms), "action",
                     policy->deletes ? "delete" : "free", "error",
                     gfsi_cli_json_text(policy->error));
}

static void print_policy(FILE *out, const Goosefs__V1__Policy *policy)
{
    char date[32];

    if (policy->copies > 0) {
        fprintf(out, "%2" PRIu32 " %-6s %s\n", policy->copies,
                policy->copies > 1 ? "copies" : "copy", GFS_LINE(policy->path));
        return;
    }
    fprintf(out, "%s %-6s %s%s%s\n", gfs_clock_format_rfc3339(policy->ends_ms, date, sizeof(date)),
            policy->deletes ? "delete" : "free", GFS_LINE(policy->path),
            *policy->error != '\0' ? ": has failed, and is tried again then: " : "",
            GFS_LINE(policy->error));
}

static int list_policies(struct gfs_command *cmd, bool pins)
{
    Goosefs__V1__GetPoliciesResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_rows rows = {.cmd = cmd};
    char path[GFSI_CLI_PATH_MAX] = "/";
    int rc = cmd->n_operands > 1    ? gfs_cfg_misuse(cmd, "--list takes one path at most")
             : cmd->n_operands == 1 ? gfsi_cli_path(cmd, 0, path)
                                    : 0;

    rc = rc < 0 ? rc : get_policies(cmd, path, &answer);
    if (rc < 0) {
        return rc;
    }
    for (size_t i = 0; i < answer->n_policies; i++) {
        const Goosefs__V1__Policy *policy = answer->policies[i];

        if ((policy->copies > 0) == pins && gfsi_cli_json(cmd)) {
            gfsi_cli_rows_add(&rows, policy_json(policy));
        } else if ((policy->copies > 0) == pins) {
            print_policy(cmd->out, policy);
        }
    }
    if (gfsi_cli_json(cmd)) {
        gfsi_cli_rows_end(&rows);
    }
    return answer->more && !pins
               ? gfs_err_set(&cmd->error, GFS_ERANGE, "there are more: list a directory at a time")
               : 0;
}

/* ---- pins ----------------------------------------------------------------------------------- */

static int set_copies(struct gfs_command *cmd, const char *path, uint32_t copies,
                      Goosefs__V1__PinResponse **out)
{
    Goosefs__V1__PinRequest request = GOOSEFS__V1__PIN_REQUEST__INIT;

    request.path = (char *)(uintptr_t)path;
    request.copies = copies;
    return gfsi_cli_path_error(
        cmd, gfs_client_pin(gfsi_cli_client(cmd), &request, out, 0, &cmd->error), path);
}

/* All pins are one load, so one that does not fit would keep the others from being looked after. It is taken back. */
static int pin_and_wait(struct gfs_command *cmd, const char *path, uint32_t copies)
{
    Goosefs__V1__PinResponse *answer gfsi_auto_answer = NULL;
    Goosefs__V1__PinResponse *undone gfsi_auto_answer = NULL;
    Goosefs__V1__GetLoadsResponse *ended gfsi_auto_answer = NULL;
    int rc = set_copies(cmd, path, copies, &answer);

    if (rc < 0 || gfs_cfg_bool(cmd->cfg, "submit")) {
        return rc;
    }
    rc = gfsi_cli_wait_for_load(cmd, GFS_LOAD_PINNED, path, &ended);
    if (rc < 0 || ended->loads[0]->state == GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) {
        return rc;
    }

    const Goosefs__V1__LoadInfo *load = ended->loads[0];

    if (load->capacity > 0 && load->bytes > load->capacity && answer->copies_before < copies &&
        set_copies(cmd, path, answer->copies_before, &undone) == 0) {
        return gfs_err_set(&cmd->error, GFS_ENOSPC,
                           "%s stays as it was: with all that is pinned, %s", path, load->error);
    }
    return gfs_err_set(&cmd->error, GFS_EIO,
                       "%s is pinned, and the masters try again each minute: %s", path,
                       load->error);
}

static int pin(struct gfs_command *cmd, const char *path, void *arg)
{
    struct gfsi_cli_policies policies;
    int rc = gfsi_cli_policies_of(cmd, path, &policies);

    (void)arg;
    if (rc == 0) { /* it keeps the copies that setReplication gave it */
        const bool own = policies.copies > 0 && strcmp(policies.pinned, path) == 0;

        rc = pin_and_wait(cmd, path, own ? policies.copies : 1);
    }
    if (rc == 0) {
        fprintf(cmd->out, "File '%s' was successfully pinned.\n", path);
    }
    return rc;
}

int gfsi_cli_run_pin(struct gfs_command *cmd)
{
    if (gfs_cfg_bool(cmd->cfg, "list")) {
        return list_policies(cmd, true);
    }
    if (gfsi_cli_json(cmd)) {
        return gfs_cfg_misuse(cmd, "--format json is for --list");
    }
    return cmd->n_operands == 0 ? gfs_cfg_misuse(cmd, "a path is missing")
                                : gfsi_cli_each_path(cmd, gfsi_cli_path, pin, NULL);
}

static int unpin(struct gfs_command *cmd, const char *path, void *arg)
{
    Goosefs__V1__PinResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_policies policies;
    int rc = set_copies(cmd, path, 0, &answer);

    (void)arg;
    rc = rc < 0 ? rc : gfsi_cli_policies_of(cmd, answer->path, &policies);
    if (rc < 0) {
        return rc;
    }
    if (*policies.pinned != '\0' && answer->copies_before == 0) {
        return gfs_err_set(&cmd->error, GFS_EINVAL,
                           "%s has no pin of its own, but %s has: unpin that", path,
                           policies.pinned);
    }
    fprintf(cmd->out, "File '%s' was successfully unpinned.\n", path);
    if (*policies.pinned != '\0') {
        fprintf(cmd->err, "%s is still pinned.\n", policies.pinned);
    }
    return 0;
}

int gfsi_cli_run_unpin(struct gfs_command *cmd)
{
    return gfsi_cli_each_path(cmd, gfsi_cli_path, unpin, NULL);
}

/* Masters keep fewer copies while workers are away. A number that can't be had now is rather a mistake. */
static int check_workers(struct gfs_command *cmd, int64_t copies)
{
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_list_workers(cmd, &list);
    int64_t live = 0;

    for (size_t i = 0; rc == 0 && i < list->n_workers; i++) {
        live += list->workers[i]->live && !list->workers[i]->decommissioned ? 1 : 0;
    }
    return rc < 0 || live >= copies
               ? rc
               : gfs_err_set(&cmd->error, GFS_EINVAL,
                             "%" PRId64 " copies need as many workers, and %" PRId64 " are there",
                             copies, live);
}

int gfsi_cli_run_set_replication(struct gfs_command *cmd)
{
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    Goosefs__V1__PinResponse *answer gfsi_auto_answer = NULL;
    const bool has_min = gfs_cfg_is_set(cmd->cfg, "min");
    const bool has_max = gfs_cfg_is_set(cmd->cfg, "max");
    const int64_t min = gfs_cfg_int(cmd->cfg, "min");
    const int64_t max = gfs_cfg_int(cmd->cfg, "max");
    char path[GFSI_CLI_PATH_MAX];

    if (!has_min && !has_max) {
        return gfs_cfg_misuse(cmd, "give --min");
    }
    if (max >= 0 && min > max) {
        return gfs_cfg_misuse(cmd, "--min is more than --max");
    }

    int rc = gfsi_cli_stat(cmd, path, false, &status);

    if (rc == 0 && min > 0) {
        rc = check_workers(cmd, min);
        rc = rc < 0 ? rc : pin_and_wait(cmd, path, (uint32_t)min);
    } else if (rc == 0 && has_min) {
        rc = set_copies(cmd, path, 0, &answer);
    }
    if (rc == 0 && has_min) {
        fprintf(cmd->out,
                "Changed the replication level of %s\nreplicationMin was set to %" PRId64 "\n",
                path, min);
    }
    if (rc == 0 && has_max) {
        fprintf(cmd->err, "--max has no effect: only loads and --min make copies.\n");
    }
    return rc;
}

/* ---- times to live -------------------------------------------------------------------------- */

static int set_ttl(struct gfs_command *cmd, const char *path, int64_t ttl_ms, bool deletes,
                   Goosefs__V1__SetTtlResponse **out)
{
    Goosefs__V1__SetTtlRequest request = GOOSEFS__V1__SET_TTL_REQUEST__INIT;

    request.path = (char *)(uintptr_t)path;
    request.ttl_ms = ttl_ms;
    request.deletes = deletes;
    return gfsi_cli_path_error(
        cmd, gfs_client_set_ttl(gfsi_cli_client(cmd), &request, out, 0, &cmd->error), path);
}

/* GooseFS deletes at the origin if no action is given. That is too much for a default. */
static int read_action(struct gfs_command *cmd, bool *out_deletes)
{
    const char *action = gfs_cfg_str(cmd->cfg, "action");

    *out_deletes = strcasecmp(action, "delete") == 0;
    return *out_deletes || strcasecmp(action, "free") == 0 ||
                   strcasecmp(action, "delete_only_goosefs") == 0
               ? 0
               : gfs_cfg_misuse(cmd, "give --action free, or --action delete, which removes it at "
                                     "its origin, too");
}

int gfsi_cli_run_set_ttl(struct gfs_command *cmd)
{
    Goosefs__V1__SetTtlResponse *answer gfsi_auto_answer = NULL;
    char path[GFSI_CLI_PATH_MAX];
    char date[32];
    bool deletes = false;
    int64_t ns = 0;

    if (gfs_cfg_bool(cmd->cfg, "list")) {
        return list_policies(cmd, false);
    }
    if (gfsi_cli_json(cmd)) {
        return gfs_cfg_misuse(cmd, "--format json is for --list");
    }
    /* A number alone would be milliseconds, where seconds may be meant. */
    if (cmd->n_operands != 2 || gfs_parse_duration(cmd->operands[1], &ns) < 0 ||
        strpbrk(cmd->operands[1], "smhdSMHD") == NULL) {
        return gfs_cfg_misuse(cmd,
                              "give a path and a time with its unit, such as 30s, 15m, 12h or 7d");
    }

    int rc = read_action(cmd, &deletes);

    rc = rc < 0 ? rc : gfsi_cli_path(cmd, 0, path);
    rc = rc < 0 ? rc : set_ttl(cmd, path, ns / GFS_NS_PER_MS, deletes, &answer);
    if (rc == 0) {
        fprintf(cmd->out,
                "TTL of path '%s' was successfully set to %" PRId64
                " milliseconds, with expiry action set to %s\nIt is %s at %s.\n",
                path, ns / GFS_NS_PER_MS, deletes ? "DELETE" : "FREE",
                deletes ? "deleted, also at its origin," : "freed",
                gfs_clock_format_rfc3339(answer->ends_ms, date, sizeof(date)));
    }
    return rc;
}

static int unset_ttl(struct gfs_command *cmd, const char *path, void *arg)
{
    Goosefs__V1__SetTtlResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_policies policies;
    int rc = set_ttl(cmd, path, -1, false, &answer);

    (void)arg;
    rc = rc < 0 ? rc : gfsi_cli_policies_of(cmd, path, &policies);
    if (rc == 0 && policies.ends_ms != 0) {
        return gfs_err_set(&cmd->error, GFS_EINVAL,
                           "%s is still %s with a directory above it: see 'fs setTtl --list'", path,
                           policies.deletes ? "deleted" : "freed");
    }
    if (rc == 0) {
        fprintf(cmd->out, "TTL of file '%s' was successfully removed.\n", path);
    }
    return rc;
}

int gfsi_cli_run_unset_ttl(struct gfs_command *cmd)
{
    return gfsi_cli_each_path(cmd, gfsi_cli_path, unset_ttl, NULL);
}
