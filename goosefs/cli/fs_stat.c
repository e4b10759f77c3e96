/* stat, test, location, getfacl, getBlockInfo. */
#include "cli_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>
#include <gfs/client/data_proto.h>
#include <gfs/client/placement.h>

static uint64_t n_extents(const Goosefs__V1__FileInfo *info)
{
    return info->directory ? 0 : (info->length + GFS_EXTENT_SIZE - 1) / GFS_EXTENT_SIZE;
}

/* How many live workers come before this one for an extent. */
static uint64_t place_of(const Goosefs__V1__ListWorkersResponse *list, uint64_t worker_id,
                         uint64_t inode_id, uint64_t extent)
{
    const uint64_t weight = gfs_placement_weight(worker_id, inode_id, extent);
    uint64_t before = 0;
    for (size_t i = 0; i < list->n_workers; i++) {
        before += list->workers[i]->live && !list->workers[i]->decommissioned &&
                  gfs_placement_weight(list->workers[i]->id, inode_id, extent) > weight;
    }
    return before;
}

/* Whether a worker has the extent, or some of it. A file that its origin lacks is whole on the workers that it names. Of others
 * the masters know how much each worker has. Which extents these are follows from where so many copies are placed. */
static bool has_extent(const Goosefs__V1__ListWorkersResponse *list, size_t worker,
                       const Goosefs__V1__GetStatusResponse *status, uint64_t extent)
{
    const Goosefs__V1__FileInfo *info = status->info;
    const uint64_t id = list->workers[worker]->id;
    uint64_t here = 0, all = 0;
    for (size_t i = 0; i < info->n_written_on; i++) {
        if (info->written_on[i] == id) {
            return list->workers[worker]->live;
        }
    }
    for (size_t i = 0; i < status->n_caches; i++) {
        here += status->caches[i]->worker == id ? status->caches[i]->bytes : 0;
        all += status->caches[i]->bytes;
    }
    if (here == 0 || here >= info->length || n_extents(info) == 1) {
        return here > 0;
    }
    return place_of(list, id, info->id, extent) <= (all - 1) / info->length;
}

/* "%N %z" and the like. */
static void print_format(FILE *out, const char *format, const Goosefs__V1__FileInfo *info,
                         const char *path)
{
    char date[32];
    for (const char *p = format; *p != '\0'; p++) {
        if (p[0] != '%' || p[1] == '\0') {
            fputc(*p, out);
            continue;
        }
        const char *slash = strrchr(path, '/');
        switch (*++p) {
        case 'N': fputs(slash != NULL ? slash + 1 : path, out); break;
        case 'z': fprintf(out, "%" PRIu64, info->length); break;
        case 'u': fputs(GFS_LINE(info->owner), out); break;
        case 'g': fputs(GFS_LINE(info->group), out); break;
        case 'y': fputs(gfs_clock_format_goosefs(info->mtime_ms, date, sizeof(date)), out); break;
        case 'Y': fprintf(out, "%" PRId64, info->mtime_ms); break;
        case 'b': fprintf(out, "%" PRIu64, n_extents(info)); break;
        case 'i': fprintf(out, "%" PRIu64, info->id); break;
        default: fputc(*p, out); break;
        }
    }
    fputc('\n', out);
}

static void print_info(FILE *out, const Goosefs__V1__FileInfo *info, const char *path, bool pinned)
{
    const char *slash = strrchr(path, '/');

    gfsi_cli_hide_user(info->ufs_uri);
    fprintf(out,
            "FileInfo{fileId=%" PRIu64 ", name=%s, path=%s, ufsPath=%s, length=%" PRIu64
            ", blockSizeBytes=%" PRIu64 ", creationTimeMs=%" PRId64
            ", lastModificationTimeMs=%" PRId64 ", completed=%s, folder=%s, "
            "pinned=%s, cacheable=true, persisted=%s, "
            "inMemoryPercentage=%u, inGooseFSPercentage=%u, owner=%s, group=%s, mode=%u, "
            "persistenceState=%s, mountPoint=%s, mountId=%" PRIu32 ", ufsFingerprint=%s}\n",
            info->id, slash != NULL ? slash + 1 : path, path,
            info->ufs_uri[0] != '\0' ? info->ufs_uri : info->ufs_path, info->length,
            (uint64_t)GFS_EXTENT_SIZE, info->ctime_ms, info->mtime_ms,
            info->open ? "false" : "true", info->directory ? "true" : "false",
            pinned ? "true" : "false", info->written ? "false" : "true",
            gfsi_cli_percent(info->cached_bytes, info->length),
            gfsi_cli_percent(info->cached_bytes, info->length), GFS_LINE(info->owner),
            GFS_LINE(info->group), info->mode, gfsi_cli_persistence(info),
            info->mount_point ? "true" : "false", info->mount_id, info->version);
}

/* Hosts that have a part of the file: of one extent, or of any (UINT64_MAX). */
static json_t *hosts_json(const Goosefs__V1__ListWorkersResponse *list,
                          const Goosefs__V1__GetStatusResponse *status, uint64_t extent)
{
    json_t *hosts = json_array();

    for (size_t w = 0; w < list->n_workers; w++) {
        const uint64_t end = extent == UINT64_MAX ? n_extents(status->info) : extent + 1;
        uint64_t i = extent == UINT64_MAX ? 0 : extent;

        while (i < end && !has_extent(list, w, status, i)) {
            i++;
        }
        if (i < end) {
            json_array_append_new(hosts, gfsi_cli_json_text(list->workers[w]->host));
        }
    }
    return hosts;
}

static int print_json(struct gfs_command *cmd, const Goosefs__V1__GetStatusResponse *status,
                      const char *path, const struct gfsi_cli_policies *policies)
{
    const Goosefs__V1__FileInfo *info = status->info;
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_list_workers(cmd, &list);

    if (rc < 0) {
        return rc;
    }

    json_t *row = gfsi_cli_info_json(info, path);
    json_t *blocks = json_array();

    for (uint64_t i = 0; i < n_extents(info); i++) {
        const uint64_t left = info->length - i * GFS_EXTENT_SIZE;

        json_array_append_new(
            blocks,
            json_pack("{s:o,s:I,s:o}", "id", json_sprintf("%" PRIu64 ".%" PRIu64, info->id, i),
                      "bytes", (json_int_t)(left < GFS_EXTENT_SIZE ? left : GFS_EXTENT_SIZE),
                      "hosts", hosts_json(list, status, i)));
    }
    gfsi_cli_hide_user(info->ufs_uri);
    json_object_set_new(row, "id", json_integer((json_int_t)info->id));
    json_object_set_new(row, "origin", gfsi_cli_json_text(info->ufs_uri));
    json_object_set_new(row, "version", gfsi_cli_json_text(info->version));
    json_object_set_new(row, "originError", gfsi_cli_json_text(info->origin_error));
    json_object_set_new(row, "pinnedCopies", json_integer(policies->copies));
    json_object_set_new(row, "ttlEnds", gfsi_cli_json_time(policies->ends_ms));
    json_object_set_new(row, "blocks", blocks);
    return gfsi_cli_print_json(cmd, row);
}

static void print_block(struct gfs_command *cmd, const Goosefs__V1__ListWorkersResponse *list,
                        const Goosefs__V1__GetStatusResponse *status, uint64_t i)
{
    const uint64_t left = status->info->length - i * GFS_EXTENT_SIZE;
    const char *separator = "";

    fprintf(cmd->out, "BlockInfo{id=%" PRIu64 ".%" PRIu64 ", length=%" PRIu64 ", locations=[",
            status->info->id, i, left < GFS_EXTENT_SIZE ? left : GFS_EXTENT_SIZE);
    for (size_t w = 0; w < list->n_workers; w++) {
        if (has_extent(list, w, status, i)) {
            fprintf(cmd->out, "%s%s", separator, list->workers[w]->host);
            separator = ", ";
        }
    }
    fprintf(cmd->out, "]}\n");
}

static int print_blocks(struct gfs_command *cmd, const Goosefs__V1__GetStatusResponse *status)
{
    const uint64_t n = n_extents(status->info);
    if (n == 0) {
        fprintf(cmd->out, "This file does not contain any blocks.\n");
        return 0;
    }
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_list_workers(cmd, &list);
    if (rc < 0) {
        return rc;
    }
    fprintf(cmd->out, "Containing the following blocks:\n");
    for (uint64_t i = 0; i < n; i++) {
        print_block(cmd, list, status, i);
    }
    return 0;
}

int gfsi_cli_run_stat(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX];
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    struct gfsi_cli_policies policies;
    char date[32];
    int rc = gfsi_cli_stat(cmd, path, false, &status);
    rc = rc < 0 ? rc : gfsi_cli_policies_of(cmd, path, &policies);
    if (rc < 0) {
        return rc;
    }
    const Goosefs__V1__FileInfo *info = status->info;
    const char *format = gfs_cfg_repeated(cmd->cfg, "-f", 0);
    if (gfsi_cli_json(cmd)) {
        return print_json(cmd, status, path, &policies);
    }
    if (format != NULL) {
        print_format(cmd->out, format, info, path);
        return 0;
    }
    fprintf(cmd->out, "%s is a %s path.\n", path, info->directory ? "directory" : "file");
    if (info->origin_error[0] != '\0') {
        fprintf(cmd->out, "The origin does not have it yet: %s\n", info->origin_error);
    }
    if (policies.ends_ms != 0) {
        fprintf(cmd->out, "It is %s at %s.\n", policies.deletes ? "deleted" : "freed",
                gfs_clock_format_rfc3339(policies.ends_ms, date, sizeof(date)));
    }
    print_info(cmd->out, info, path, policies.copies > 0);
    return info->directory ? 0 : print_blocks(cmd, status);
}

int gfsi_cli_run_test(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX];
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_stat(cmd, path, false, &status);
    if (rc < 0) {
        return rc == GFS_ENOENT ? 1 : rc;
    }
    const Goosefs__V1__FileInfo *info = status->info;
    const struct {
        const char *flag;
        bool holds;
    } conditions[] = {
        {"-d", info->directory},
        {"-f", !info->directory},
        {"-s", info->directory ? info->child_count > 0 : info->length > 0},
        {"-z", !info->directory && info->length == 0},
    };
    for (size_t i = 0; i < sizeof(conditions) / sizeof(conditions[0]); i++) {
        if (gfs_cfg_bool(cmd->cfg, conditions[i].flag) && !conditions[i].holds) {
            return 1;
        }
    }
    return 0;
}

int gfsi_cli_run_location(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX];
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    int rc = gfsi_cli_stat(cmd, path, false, &status);
    if (rc == 0 && status->info->directory) {
        rc = gfs_err_set(&cmd->error, GFS_EISDIR, "%s is a directory", path);
    }
    if (rc == 0) {
        rc = gfsi_cli_list_workers(cmd, &list);
    }
    if (rc < 0) {
        return rc;
    }
    const Goosefs__V1__FileInfo *info = status->info;
    if (gfsi_cli_json(cmd)) {
        return gfsi_cli_print_json(cmd, json_pack("{s:o,s:I,s:o}", "path", gfsi_cli_json_text(path),
                                                  "id", (json_int_t)info->id, "hosts",
                                                  hosts_json(list, status, UINT64_MAX)));
    }
    fprintf(cmd->out, "%s with file id %" PRIu64 " is on nodes: \n", path, info->id);
    for (size_t w = 0; w < list->n_workers; w++) {
        uint64_t i = 0;
        while (i < n_extents(info) && !has_extent(list, w, status, i)) {
            i++;
        }
        if (i < n_extents(info)) {
            fprintf(cmd->out, "%s\n", list->workers[w]->host);
        }
    }
    return 0;
}

/* As getfacl(1) prints it. There are modes, and no lists. */
int gfsi_cli_run_getfacl(struct gfs_command *cmd)
{
    static const char *const who[] = {"user", "group", "other"};
    char path[GFSI_CLI_PATH_MAX];
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_stat(cmd, path, false, &status);

    if (rc < 0) {
        return rc;
    }
    fprintf(cmd->out, "# file: %s\n# owner: %s\n# group: %s\n", GFS_LINE(path),
            GFS_LINE(status->info->owner), GFS_LINE(status->info->group));
    for (int i = 0; i < 3; i++) {
        const uint32_t mode = status->info->mode >> (6 - 3 * i);

        fprintf(cmd->out, "%s::%c%c%c\n", who[i], mode & 4 ? 'r' : '-', mode & 2 ? 'w' : '-',
                mode & 1 ? 'x' : '-');
    }
    return 0;
}

/* `fs stat` prints the ids: that of the file, a point, and the block's number. */
int gfsi_cli_run_block_info(struct gfs_command *cmd)
{
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    const char *point = strchr(cmd->operands[0], '.');
    char id[32];
    uint64_t number = 0;

    snprintf(id, sizeof(id), "%.*s", (int)strcspn(cmd->operands[0], "."), cmd->operands[0]);
    if (gfs_parse_u64(id, UINT64_MAX, &target.id) < 0 || target.id == 0 ||
        (point != NULL && gfs_parse_u64(point + 1, UINT64_MAX / GFS_EXTENT_SIZE, &number) < 0)) {
        return gfs_cfg_misuse(cmd,
                              "'%.40s' is no id of a block: 'fs stat' shows them, 34.0 for example",
                              cmd->operands[0]);
    }
    target.inode = true;
    request.target = &target;
    request.caches = true;

    int rc = gfs_client_get_status(gfsi_cli_client(cmd), &request, &status, 0, &cmd->error);

    if (rc == 0 && (status->info == NULL || number >= n_extents(status->info))) {
        rc = gfs_err_set(&cmd->error, GFS_ENOENT, "file %" PRIu64 " has no block %" PRIu64,
                         target.id, number);
    }
    rc = rc < 0 ? rc : gfsi_cli_list_workers(cmd, &list);
    if (rc == 0) {
        print_block(cmd, list, status, number);
        fprintf(cmd->out, "This block belongs to file {id=%" PRIu64 ", path=%s}\n",
                status->info->id, GFS_LINE(status->info->path));
    }
    return rc;
}
