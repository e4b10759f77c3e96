/* Sizes, shares, the tiers of the workers, and the report about them. */
#include "cli_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/str.h>

unsigned gfsi_cli_percent(uint64_t part, uint64_t of)
{
    if (of == 0) {
        return 100;
    }
    return part >= of ? 100 : (unsigned)((double)part * 100.0 / (double)of);
}

const char *gfsi_cli_size(bool human, uint64_t bytes, char *buf, size_t size)
{
    if (human) {
        return gfs_format_size(bytes, buf, size);
    }
    snprintf(buf, size, "%" PRIu64, bytes);
    return buf;
}

static void add(struct gfsi_cli_tiers *tiers, const char *alias, const Goosefs__V1__TierInfo *tier)
{
    size_t i = 0;
    while (i < tiers->n && strcmp(tiers->tier[i].alias, alias) != 0) {
        i++;
    }
    if (i == GFSI_TIERS_MAX) {
        return;
    }
    if (i == tiers->n) {
        snprintf(tiers->tier[tiers->n++].alias, sizeof(tiers->tier[i].alias), "%s", alias);
    }
    tiers->tier[i].capacity += tier->capacity;
    tiers->tier[i].used += tier->used;
}

static void add_worker(struct gfsi_cli_tiers *tiers, const Goosefs__V1__WorkerInfo *worker)
{
    for (size_t i = 0; i < worker->n_tiers; i++) {
        add(tiers, "Total", worker->tiers[i]);
        add(tiers, worker->tiers[i]->alias, worker->tiers[i]);
    }
}

void gfsi_cli_tiers_sum(struct gfsi_cli_tiers *tiers,
                        const Goosefs__V1__ListWorkersResponse *workers)
{
    *tiers = (struct gfsi_cli_tiers){0};
    for (size_t i = 0; i < workers->n_workers; i++) {
        if (workers->workers[i]->live) {
            add_worker(tiers, workers->workers[i]);
        }
    }
}

void gfsi_cli_tiers_print(FILE *out, const struct gfsi_cli_tiers *tiers)
{
    for (int used = 0; used < 2; used++) {
        char size[32];
        fprintf(out, "    %s Capacity: %s\n", used ? "Used" : "Total",
                gfs_format_size(used ? tiers->tier[0].used : tiers->tier[0].capacity, size,
                                sizeof(size)));
        for (size_t i = 1; i < tiers->n; i++) {
            const struct gfsi_cli_tier *tier = &tiers->tier[i];
            fprintf(out, "        Tier: %s  Size: %s\n", tier->alias,
                    gfs_format_size(used ? tier->used : tier->capacity, size, sizeof(size)));
        }
    }
}

/* One column per tier of `all`, behind a total when there are several: the names of the tiers
 * (worker NULL), their capacity, or what is used of it. */
static void print_columns(FILE *out, const struct gfsi_cli_tiers *all,
                          const struct gfsi_cli_tiers *worker, bool used)
{
    for (size_t i = all->n > 2 ? 0 : 1; i < all->n; i++) {
        struct gfsi_cli_tier tier = {0};
        char text[64], size[32];
        for (size_t k = 0; worker != NULL && k < worker->n; k++) {
            tier = strcmp(worker->tier[k].alias, all->tier[i].alias) == 0 ? worker->tier[k] : tier;
        }
        gfs_format_size(used ? tier.used : tier.capacity, size, sizeof(size));
        if (used) {
            snprintf(text, sizeof(text), "%s (%u%%)", size,
                     tier.capacity > 0 ? gfsi_cli_percent(tier.used, tier.capacity) : 0);
        } else {
            snprintf(text, sizeof(text), "%s", worker != NULL ? size : all->tier[i].alias);
        }
        fprintf(out, "%-16s%s", text, i + 1 < all->n ? " " : "");
    }
    fputc('\n', out);
}

static void print_table(FILE *out, const Goosefs__V1__ListWorkersResponse *list,
                        const struct gfsi_cli_tiers *all)
{
    int width = 16;
    for (size_t i = 0; i < list->n_workers; i++) {
        const int len = (int)strlen(list->workers[i]->host);
        width = len + 5 > width ? len + 5 : width;
    }
    fprintf(out, "%-*s %-16s %-13s ", width, "Worker Name", "Last Heartbeat", "Storage");
    print_columns(out, all, NULL, false);

    for (size_t i = 0; i < list->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *worker = list->workers[i];
        struct gfsi_cli_tiers tiers = {0};
        add_worker(&tiers, worker);
        fprintf(out, "%-*s %-16" PRId64 " %-13s ", width, worker->host,
                worker->heartbeat_age_ms / 1000, "capacity");
        print_columns(out, all, &tiers, false);
        fprintf(out, "%-*s %-16s %-13s ", width, "", "", "used");
        print_columns(out, all, &tiers, true);
    }
}

/* Below the table, whose columns scripts parse. */
static void print_decommissioned(FILE *out, const Goosefs__V1__ListWorkersResponse *list)
{
    const char *head = "\nDecommissioned workers:\n";

    for (size_t i = 0; i < list->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = list->workers[i];

        if (w->decommissioned) {
            fprintf(out, "%s    %s (%s): %s\n", head, w->host, w->data_address,
                    w->live ? "still runs" : "stopped");
            head = "";
        }
    }
}

json_t *gfsi_cli_workers_json(const Goosefs__V1__ListWorkersResponse *list)
{
    json_t *rows = json_array();

    for (size_t i = 0; i < list->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = list->workers[i];
        json_t *tiers = json_array();

        for (size_t k = 0; k < w->n_tiers; k++) {
            json_array_append_new(
                tiers, json_pack("{s:o,s:I,s:I}", "alias", gfsi_cli_json_text(w->tiers[k]->alias),
                                 "capacityBytes", (json_int_t)w->tiers[k]->capacity, "usedBytes",
                                 (json_int_t)w->tiers[k]->used));
        }
        json_array_append_new(rows,
                              json_pack("{s:o,s:o,s:b,s:b,s:I,s:o,s:o,s:o*}", "host",
                                        gfsi_cli_json_text(w->host), "dataAddress",
                                        gfsi_cli_json_text(w->data_address), "live", w->live != 0,
                                        "decommissioned", w->decommissioned != 0, "lastHeartbeatMs",
                                        (json_int_t)w->heartbeat_age_ms, "version",
                                        gfsi_cli_json_text(w->version), "tiers", tiers, "zone",
                                        *w->zone != '\0' ? gfsi_cli_json_text(w->zone) : NULL));
    }
    return rows;
}

int gfsi_cli_list_workers(struct gfs_command *cmd, Goosefs__V1__ListWorkersResponse **out)
{
    return gfsi_cli_ask_for_workers(cmd, out, 0, &cmd->error);
}

int gfsi_cli_report_capacity(struct gfs_command *cmd)
{
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_list_workers(cmd, &list);
    if (rc < 0) {
        return rc;
    }
    if (gfsi_cli_json(cmd)) {
        return gfsi_cli_print_json(cmd, gfsi_cli_workers_json(list));
    }
    if (list->n_workers == 0) {
        fprintf(cmd->out, "No workers found.\n");
        return 0;
    }
    struct gfsi_cli_tiers all;
    gfsi_cli_tiers_sum(&all, list);
    const struct gfsi_cli_tier *total = &all.tier[0];
    const unsigned used = total->capacity > 0 ? gfsi_cli_percent(total->used, total->capacity) : 0;
    fprintf(cmd->out, "Capacity information for all workers: \n");
    gfsi_cli_tiers_print(cmd->out, &all);
    fprintf(cmd->out, "    Used Percentage: %u%%\n    Free Percentage: %u%%\n\n", used, 100 - used);
    print_table(cmd->out, list, &all);
    print_decommissioned(cmd->out, list);
    return 0;
}

/* The two lines of GooseFS. */
static int print_bytes(struct gfs_command *cmd, bool used)
{
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    struct gfsi_cli_tiers tiers;
    const int rc = gfsi_cli_list_workers(cmd, &list);

    if (rc == 0) {
        gfsi_cli_tiers_sum(&tiers, list);
        fprintf(cmd->out, "%s Bytes: %" PRIu64 "\n", used ? "Used" : "Capacity",
                used ? tiers.tier[0].used : tiers.tier[0].capacity);
    }
    return rc;
}

int gfsi_cli_run_capacity_bytes(struct gfs_command *cmd)
{
    return print_bytes(cmd, false);
}

int gfsi_cli_run_used_bytes(struct gfs_command *cmd)
{
    return print_bytes(cmd, true);
}
