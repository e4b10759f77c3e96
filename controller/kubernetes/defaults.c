#include "kubernetes/defaults.h"

#include "kubernetes/applied.h"

/* ---- the disk ---- */

void gfsi_kube_add_default_disk(struct gfsi_kube_round *r, bool wanted)
{
    const struct gfsi_kube_place place = gfsi_kube_place_of(r->k);
    json_auto_t *disk = gfsi_kube_applied_disk(r);

    if (disk == NULL && wanted) {
        disk = gfsi_kube_default_disk(r->runtime, &place);
    }
    if (disk != NULL &&
        gfs_runtime_add_default_disk(r->runtime_object->runtime, json_string_value(disk))) {
        json_decref(r->disk);
        r->disk = json_incref(disk);
    }
}
