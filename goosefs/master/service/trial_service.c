/* TryWrites: what a mount's origin and credentials allow, found out by trying (gfs/ufs/trial.h). */
#include "service/request_priv.h"

#include <inttypes.h>

#include <gfs/ufs/trial.h>

#include "origin/origin_priv.h"

static void reply(struct gfsi_master_request *r, struct gfs_ufs_trial *trial)
{
    Goosefs__V1__TryWritesResponse response = GOOSEFS__V1__TRY_WRITES_RESPONSE__INIT;
    Goosefs__V1__TriedOperation operations[GFS_UFS_TRIAL_ROWS_MAX];
    Goosefs__V1__TriedOperation *operation_list[GFS_UFS_TRIAL_ROWS_MAX];
    Goosefs__V1__OriginAbility abilities[GFS_UFS_ABILITIES_MAX];
    Goosefs__V1__OriginAbility *ability_list[GFS_UFS_ABILITIES_MAX];

    for (size_t i = 0; i < trial->count; i++) {
        struct gfs_ufs_trial_row *row = &trial->rows[i];

        operations[i] = (Goosefs__V1__TriedOperation)GOOSEFS__V1__TRIED_OPERATION__INIT;
        operations[i].name = (char *)(uintptr_t)row->operation;
        operations[i].verdict = (char *)(uintptr_t)gfs_ufs_verdict_name(row->verdict);
        operations[i].detail = row->text;
        operations[i].blocks_writes =
            row->verdict == GFS_UFS_REFUSED || row->verdict == GFS_UFS_FAILED;
        operation_list[i] = &operations[i];
    }

    for (size_t i = 0; i < trial->n_abilities; i++) {
        const struct gfs_ufs_ability *ability = &trial->abilities[i];

        abilities[i] = (Goosefs__V1__OriginAbility)GOOSEFS__V1__ORIGIN_ABILITY__INIT;
        abilities[i].name = (char *)(uintptr_t)ability->name;
        abilities[i].state = (char *)(uintptr_t)gfs_ufs_ability_state_name(ability->state);
        abilities[i].otherwise = (char *)(uintptr_t)ability->otherwise;
        ability_list[i] = &abilities[i];
    }

    response.operations = operation_list;
    response.n_operations = trial->count;
    response.abilities = ability_list;
    response.n_abilities = trial->n_abilities;
    gfs_rpc_reply(r->call, &response.base);
}

int gfsi_master_run_try_writes(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__TryWritesRequest *q = (const Goosefs__V1__TryWritesRequest *)r->message;
    struct gfs_ufs_trial *trial = gfs_arena_alloc(&r->arena, sizeof(*trial));
    struct gfsi_master_origin *origin = NULL;
    struct gfsi_master_mount mount;

    if (trial == NULL) {
        return GFS_ENOMEM;
    }
    if (gfsi_master_view_mount(r->view, q->mount_id, &mount) != 0) {
        return gfs_err_set(err, GFS_ENOENT, "there is no mount %" PRIu32, q->mount_id);
    }
    if (!mount.writable) {
        return gfs_err_set(err, GFS_EROFS, "%s is mounted read-only", mount.path);
    }

    int rc = gfsi_master_origins_get(r->m->origins, &mount, &origin, err);

    if (rc != 0) {
        return rc;
    }

    /* An open view would stall the apply thread for as long as the origin takes. */
    gfsi_master_request_end_view(r);
    rc = gfs_ufs_try_writes(gfsi_master_origin_ufs(origin), "", trial, err);
    gfsi_master_origin_put(r->m->origins, origin);
    if (rc == 0) {
        reply(r, trial);
    }
    return rc;
}
