/* ls, count, du. Column widths are those of GooseFS 1.x: scripts and Fluid cut by them. */
#include "cli_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>

#define SORT_MAX 1000000 /* entries held for sorting */

/* ---- ls ---- */

static uint64_t by_name(const Goosefs__V1__FileInfo *info)
{
    (void)info;
    return 0; /* the path decides */
}

static uint64_t by_size(const Goosefs__V1__FileInfo *info)
{
    return info->length;
}

static uint64_t by_time(const Goosefs__V1__FileInfo *info)
{
    return (uint64_t)info->mtime_ms;
}

static uint64_t by_cached(const Goosefs__V1__FileInfo *info)
{
    return gfsi_cli_percent(info->cached_bytes, info->length);
}

typedef uint64_t (*key_fn)(const Goosefs__V1__FileInfo *info);

struct entry {
    uint64_t key;
    char *columns, *path; /* `columns` is the whole row if it is JSON */
};

struct listing {
    struct gfs_command *cmd;
    bool human, json;
    struct gfsi_cli_rows rows;
    key_fn key; /* NULL: print at once, in the master's order */
    struct entry *entries;
    size_t n, cap;
};

/* Origins without owners: a mark, so that the columns can still be counted. */
static const char *known(const char *name)
{
    return name[0] != '\0' ? name : "-";
}

/* All columns but the path. NULL when out of memory. */
static char *columns(const struct listing *list, const Goosefs__V1__FileInfo *info)
{
    static const char letters[] = "rwxrwxrwx";
    char mode[11] = "-", size[32], date[32], cached[8] = "DIR", *out;
    mode[0] = info->directory ? 'd' : '-';
    for (int i = 0; i < 9; i++) {
        mode[1 + i] = info->mode & (0400u >> i) ? letters[i] : '-';
    }
    gfsi_cli_size(list->human && !info->directory,
                  info->directory ? info->child_count : info->length, size, sizeof(size));
    if (!info->directory) {
        snprintf(cached, sizeof(cached), "%u%%",
                 gfsi_cli_percent(info->cached_bytes, info->length));
    }
    return asprintf(&out, "%-12s%-15s%-15s%15s%16s%24s%5s", mode, GFS_LINE(known(info->owner)),
                    GFS_LINE(known(info->group)), size, gfsi_cli_persistence(info),
                    gfs_clock_format_goosefs(info->mtime_ms, date, sizeof(date)), cached) >= 0
               ? out
               : NULL;
}

json_t *gfsi_cli_info_json(const Goosefs__V1__FileInfo *info, const char *path)
{
    char mode[8];

    snprintf(mode, sizeof(mode), "%04o", info->mode & 07777);
    return json_pack(
        "{s:o,s:s,s:I,s:I,s:I,s:s,s:o,s:o,s:s,s:o}", "path", gfsi_cli_json_text(path), "type",
        info->directory         ? "directory"
        : info->link[0] != '\0' ? "link"
        : info->special != 0    ? "special"
                                : "file",
        "bytes", (json_int_t)info->length, "cachedBytes", (json_int_t)info->cached_bytes,
        "children", (json_int_t)info->child_count, "mode", mode, "owner",
        gfsi_cli_json_text(info->owner), "group", gfsi_cli_json_text(info->group), "persistence",
        gfsi_cli_persistence(info), "modified", gfsi_cli_json_time(info->mtime_ms));
}

/* The whole row as text. NULL when out of memory. */
static char *json_row(const Goosefs__V1__FileInfo *info, const char *path)
{
    json_t *row = gfsi_cli_info_json(info, path);
    char *text = json_dumps(row, JSON_COMPACT);

    json_decref(row);
    return text;
}

static void print_row(struct listing *list, const char *columns, const char *path)
{
    if (list->json) {
        gfsi_cli_rows_add_text(&list->rows, columns);
    } else {
        fprintf(list->cmd->out, "%s %-5s\n", columns, GFS_LINE(path));
    }
}

static int keep(struct listing *list, struct entry entry)
{
    if (list->n == SORT_MAX) {
        return gfs_err_set(&list->cmd->error, GFS_ERANGE, "more than %d entries to sort", SORT_MAX);
    }
    if (list->n == list->cap) {
        const size_t cap = list->cap == 0 ? 256 : list->cap * 2;
        struct entry *grown = reallocarray(list->entries, cap, sizeof(*grown));
        if (grown == NULL) {
            return GFS_ENOMEM;
        }
        list->entries = grown;
        list->cap = cap;
    }
    entry.path = strdup(entry.path);
    if (entry.path == NULL) {
        return GFS_ENOMEM;
    }
    list->entries[list->n++] = entry;
    return 0;
}

static int on_entry(void *arg, const Goosefs__V1__FileInfo *info, const char *path)
{
    struct listing *list = arg;
    char *text = list->json ? json_row(info, path) : columns(list, info);
    int rc = text != NULL ? 0 : GFS_ENOMEM;
    if (rc == 0 && list->key != NULL) {
        rc = keep(list, (struct entry){list->key(info), text, (char *)(uintptr_t)path});
    } else if (rc == 0) {
        print_row(list, text, path);
    }
    if (rc < 0 || list->key == NULL) {
        free(text);
    }
    return rc;
}

static int compare(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    if (x->key != y->key) {
        return x->key < y->key ? -1 : 1;
    }
    return strcmp(x->path, y->path);
}

static void print_sorted(struct listing *list, bool reverse)
{
    if (list->n > 0) {
        qsort(list->entries, list->n, sizeof(*list->entries), compare);
    }
    for (size_t i = 0; i < list->n; i++) {
        const struct entry *e = &list->entries[reverse ? list->n - 1 - i : i];
        print_row(list, e->columns, e->path);
    }
}

static int find_key(struct gfs_command *cmd, key_fn *out)
{
    static const struct {
        const char *name;
        key_fn key;
    } keys[] = {{"name", by_name},
                {"path", by_name},
                {"size", by_size},
                {"time", by_time},
                {"inMemoryPercentage", by_cached}};
    const char *name = gfs_cfg_str(cmd->cfg, "sort");
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (strcmp(name, keys[i].name) == 0) {
            *out = keys[i].key;
            return 0;
        }
    }
    return gfs_cfg_misuse(cmd, "cannot sort by '%.32s'", name);
}

int gfsi_cli_run_ls(struct gfs_command *cmd)
{
    const bool reverse = gfs_cfg_bool(cmd->cfg, "-r");
    const bool fresh = gfs_cfg_bool(cmd->cfg, "-f");
    struct listing list = {.cmd = cmd,
                           .human = gfs_cfg_bool(cmd->cfg, "-h"),
                           .json = gfsi_cli_json(cmd),
                           .rows = {.cmd = cmd}};
    char path[GFSI_CLI_PATH_MAX];
    int rc = gfsi_cli_path(cmd, 0, path);
    if (rc == 0 && gfs_cfg_is_set(cmd->cfg, "sort")) {
        rc = find_key(cmd, &list.key);
    } else if (reverse) {
        list.key = by_name;
    }
    if (rc == 0 && gfs_cfg_bool(cmd->cfg, "-d")) {
        Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
        rc = gfsi_cli_stat(cmd, path, fresh, &status);
        list.key = NULL;
        rc = rc == 0 ? on_entry(&list, status->info, path) : rc;
    } else if (rc == 0) {
        rc = gfsi_cli_walk(cmd, path,
                           (gfs_cfg_bool(cmd->cfg, "-R") ? GFSI_CLI_RECURSIVE : 0) |
                               (fresh ? GFSI_CLI_FRESH : 0) | GFSI_CLI_PERSISTENCE,
                           on_entry, &list);
    }
    if (rc == 0) {
        print_sorted(&list, reverse);
    }
    if (rc == 0 && list.json) {
        gfsi_cli_rows_end(&list.rows);
    }
    for (size_t i = 0; i < list.n; i++) {
        free(list.entries[i].columns);
        free(list.entries[i].path);
    }
    free(list.entries);
    return rc;
}

/* ---- count, du ---- */

int gfsi_cli_run_count(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX], size[32];
    Goosefs__V1__CountResponse *counted gfsi_auto_answer = NULL;
    int rc = gfsi_cli_path(cmd, 0, path);
    rc = rc < 0 ? rc : gfsi_cli_count(cmd, path, &counted);
    if (rc < 0) {
        return rc;
    }
    if (gfsi_cli_json(cmd)) {
        return gfsi_cli_print_json(
            cmd, json_pack("{s:I,s:I,s:I,s:I}", "files", (json_int_t)counted->files, "directories",
                           (json_int_t)counted->directories, "bytes", (json_int_t)counted->length,
                           "cachedBytes", (json_int_t)counted->cached_bytes));
    }
    gfsi_cli_size(gfs_cfg_bool(cmd->cfg, "-h"), counted->length, size, sizeof(size));
    fprintf(cmd->out, "%-25s%-25s%-15s\n%-25" PRIu64 "%-25" PRIu64 "%-15s\n", "File Count",
            "Folder Count", "Folder Size", counted->files, counted->directories, size);
    return 0;
}

static int print_du(struct gfsi_cli_rows *rows, uint64_t length, uint64_t cached, const char *path)
{
    const struct gfs_command *cmd = rows->cmd;
    const bool human = gfs_cfg_bool(cmd->cfg, "-h");
    char size[32], part[32], both[48];
    if (gfsi_cli_json(cmd)) {
        return gfsi_cli_rows_add(rows, json_pack("{s:o,s:I,s:I}", "path", gfsi_cli_json_text(path),
                                                 "bytes", (json_int_t)length, "cachedBytes",
                                                 (json_int_t)cached));
    }
    gfsi_cli_size(human, length, size, sizeof(size));
    snprintf(both, sizeof(both), "%s (%u%%)", gfsi_cli_size(human, cached, part, sizeof(part)),
             gfsi_cli_percent(cached, length));
    fprintf(cmd->out, "%-13s %-16s %s\n", size, both, GFS_LINE(path));
    return 0;
}

static int du_entry(void *arg, const Goosefs__V1__FileInfo *info, const char *path)
{
    return info->directory ? 0 : print_du(arg, info->length, info->cached_bytes, path);
}

int gfsi_cli_run_du(struct gfs_command *cmd)
{
    const char *header = gfsi_cli_json(cmd) ? "" : "File Size     In GooseFS       Path\n";
    struct gfsi_cli_rows rows = {.cmd = cmd};
    char path[GFSI_CLI_PATH_MAX];
    int rc;
    if (gfs_cfg_bool(cmd->cfg, "-s")) {
        Goosefs__V1__CountResponse *counted gfsi_auto_answer = NULL;
        rc = gfsi_cli_path(cmd, 0, path);
        rc = rc < 0 ? rc : gfsi_cli_count(cmd, path, &counted);
        if (rc == 0) {
            fputs(header, cmd->out);
            rc = print_du(&rows, counted->length, counted->cached_bytes, path);
        }
    } else {
        /* The header is printed after the first answer, so an error has none. */
        Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
        rc = gfsi_cli_stat(cmd, path, false, &status);
        if (rc == 0) {
            fputs(header, cmd->out);
            rc = gfsi_cli_walk(cmd, path, GFSI_CLI_RECURSIVE, du_entry, &rows);
        }
    }
    if (rc == 0 && gfsi_cli_json(cmd)) {
        gfsi_cli_rows_end(&rows);
    }
    return rc;
}
