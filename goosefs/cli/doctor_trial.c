/* fsadmin doctor --try-writes: the leader tries each operation that writing needs, and this file prints
 * the verdicts and the origin's abilities. */
#include "cli_priv.h"

#include <string.h>

#define TRIAL_NS (300 * GFS_NS_PER_S) /* some dozen requests to the origin */

static void print_text(FILE *out, const char *path, const Goosefs__V1__TryWritesResponse *trial)
{
    fprintf(out, "Write trial of %s:\n", path);
    for (size_t i = 0; i < trial->n_operations; i++) {
        const Goosefs__V1__TriedOperation *row = trial->operations[i];

        fprintf(out, "  %-40s %s%s%s\n", row->name, row->verdict,
                row->detail[0] != '\0' ? ": " : "", row->detail);
    }

    if (trial->n_abilities > 0) {
        fprintf(out, "Abilities of its origin:\n");
    }
    for (size_t i = 0; i < trial->n_abilities; i++) {
        const Goosefs__V1__OriginAbility *row = trial->abilities[i];
        const bool lacks = strcmp(row->state, "no") == 0;

        fprintf(out, "  %-40s %s%s%s\n", row->name, row->state, lacks ? ": " : "",
                lacks ? row->otherwise : "");
    }
}

static json_t *as_json(const char *path, const Goosefs__V1__TryWritesResponse *trial)
{
    json_t *operations = json_array();
    json_t *abilities = json_array();

    for (size_t i = 0; i < trial->n_operations; i++) {
        const Goosefs__V1__TriedOperation *row = trial->operations[i];

        json_array_append_new(operations,
                              json_pack("{s:s,s:s,s:o}", "name", row->name, "verdict", row->verdict,
                                        "detail", gfsi_cli_json_text(row->detail)));
    }
    for (size_t i = 0; i < trial->n_abilities; i++) {
        const Goosefs__V1__OriginAbility *row = trial->abilities[i];

        json_array_append_new(abilities, json_pack("{s:s,s:s,s:s}", "name", row->name, "state",
                                                   row->state, "otherwise", row->otherwise));
    }
    return json_pack("{s:o,s:o,s:o}", "trial", gfsi_cli_json_text(path), "operations", operations,
                     "abilities", abilities);
}

int gfsi_cli_try_writes(struct gfsi_cli_rows *rows, const Goosefs__V1__MountInfo *mount,
                        struct gfs_err *err)
{
    Goosefs__V1__TryWritesRequest request = GOOSEFS__V1__TRY_WRITES_REQUEST__INIT;
    Goosefs__V1__TryWritesResponse *trial gfsi_auto_answer = NULL;

    request.mount_id = mount->id;

    const int rc = gfs_client_try_writes(gfsi_cli_client(rows->cmd), &request, &trial,
                                         gfs_clock_mono() + TRIAL_NS, err);

    if (rc < 0) {
        return gfs_err_wrap(err, rc, "the leader could not run the trial");
    }
    if (gfsi_cli_json(rows->cmd)) {
        gfsi_cli_rows_add(rows, as_json(mount->path, trial));
    } else {
        print_text(rows->cmd->out, mount->path, trial);
    }

    for (size_t i = 0; i < trial->n_operations; i++) {
        const Goosefs__V1__TriedOperation *row = trial->operations[i];

        if (row->blocks_writes) {
            return gfs_err_set(err, GFS_EPERM, "%s %s: %s", row->name, row->verdict, row->detail);
        }
    }
    return 0;
}
