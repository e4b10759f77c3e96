#include "kubernetes/objects/journal.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#include "kubernetes/objects/objects.h"
#include "kubernetes/objects/template.h"

/* Guides write "hostpath". */
const char *gfsi_kube_journal_kind(const json_t *spec)
{
    static const char *const kinds[] = {"hostPath", "pvc", "emptyDir"};
    const char *kind = gfs_kube_text(spec, "master", "journal", "volumeType", NULL);

    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strcasecmp(kind, kinds[i]) == 0) {
            return kinds[i];
        }
    }

    return gfs_kube_at(spec, "master", "journal", "storageClass", NULL) != NULL ? "pvc"
                                                                                : "hostPath";
}

const char *gfsi_kube_journal_root(const json_t *spec, const struct gfsi_kube_place *place)
{
    const char *path = gfs_kube_text(spec, "master", "journal", "path", NULL);

    return path[0] == '/' ? path : place->journal_root;
}

bool gfsi_kube_journal_can_move(const struct gfs_plan *plan, const json_t *spec,
                                const struct gfsi_kube_place *place)
{
    json_auto_t *named = gfsi_kube_named_image(json_object_get(spec, "goosefsVersion"));
    const char *image = json_string_value(named);

    return plan->desired[GFS_ROLE_MASTER] == 1 && plan->tls_dir[0] != '\0' &&
           strcmp(gfsi_kube_journal_kind(spec), "hostPath") == 0 &&
           (image == NULL || strcmp(image, place->image) == 0 || !gfsi_kube_may_use(image, place));
}

const char *gfsi_kube_journal_wanted(const json_t *claim)
{
    const char *class = gfs_kube_text(claim, "spec", "storageClassName", NULL);
    const char *node = gfsi_kube_annotation(claim, GFSI_KUBE_SELECTED_NODE);

    if (strcmp(class, GFSI_KUBE_JOURNAL_CLASS) != 0 || node[0] == '\0' ||
        gfs_kube_text(claim, "spec", "volumeName", NULL)[0] != '\0' || gfsi_kube_deleting(claim)) {
        return NULL;
    }

    return node;
}

/* "journal-NAME-master-i" */
static const char *master_of(const json_t *claim)
{
    const char *name = gfs_kube_name(claim);

    return strncmp(name, "journal-", 8) == 0 ? name + 8 : name;
}

json_t *gfsi_kube_journal_volume(const json_t *claim, const json_t *runtime, const char *node,
                                 const char *hostname, const struct gfsi_kube_place *place)
{
    const char *size = gfs_kube_text(claim, "spec", "resources", "requests", "storage", NULL);
    char hash[17];

    gfsi_kube_hash(gfs_kube_uid(claim), hash);

    json_auto_t *template = gfsi_kube_template(gfsi_kube_journal_yaml);
    json_auto_t *values =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:O*}", "namespace",
                  gfs_kube_namespace(claim), "name", gfs_kube_name(runtime), "uid",
                  gfs_kube_uid(runtime), "master", master_of(claim), "hash", hash, "claim",
                  gfs_kube_name(claim), "claim_uid", gfs_kube_uid(claim), "node", node, "hostname",
                  hostname, "root", gfsi_kube_journal_root(json_object_get(runtime, "spec"), place),
                  "size", size[0] != '\0' ? size : GFSI_KUBE_JOURNAL_SIZE, "labels",
                  gfs_kube_at(claim, "metadata", "labels", NULL));

    return gfsi_kube_fill(template, values);
}

bool gfsi_kube_journal_left(const json_t *volume, const json_t *claim)
{
    const char *phase = gfs_kube_text(volume, "status", "phase", NULL);
    const char *uid = gfs_kube_text(volume, "spec", "claimRef", "uid", NULL);

    /* Both have to say so: our copy of claims may lack one that has lost its label, and the cluster
     * looks at all of them. */
    return (strcmp(phase, "Released") == 0 || strcmp(phase, "Failed") == 0) && uid[0] != '\0' &&
           (claim == NULL || strcmp(gfs_kube_uid(claim), uid) != 0) && !gfsi_kube_deleting(volume);
}
