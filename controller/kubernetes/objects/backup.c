#include "kubernetes/objects/backup.h"

#include <stdio.h>
#include <string.h>

#include "kubernetes/objects/template.h"

#define VOLUME "backup"

void gfsi_kube_backup_volume(const struct gfs_location *at, const char *ns, const char *dataset,
                             bool read_only, json_t **out_volume, json_t **out_mount)
{
    char dir[4096];

    snprintf(dir, sizeof(dir), "%s/%s/%s", at->path, ns, dataset);
    *out_volume = at->claim == NULL
                      ? gfsi_kube_host_volume(VOLUME, dir)
                      : json_pack("{s:s, s:{s:s, s:b}}", "name", VOLUME, "persistentVolumeClaim",
                                  "claimName", at->claim, "readOnly", read_only);
    *out_mount =
        json_pack("{s:s, s:s, s:b, s:s*}", "name", VOLUME, "mountPath", GFS_BACKUP_DIR, "readOnly",
                  read_only, "subPath", at->claim != NULL && at->path[0] != '\0' ? at->path : NULL);
}

static json_t *figure(const json_t *dataset, const char *field)
{
    return json_string(gfs_kube_text(dataset, "status", field, NULL));
}

json_t *gfsi_kube_backup_job(const json_t *backup, const json_t *dataset,
                             const struct gfs_location *to, const char *job,
                             const struct gfsi_kube_place *place)
{
    json_auto_t *template = gfsi_kube_template(gfsi_kube_backup_yaml);
    json_t *volume = NULL;
    json_t *mount = NULL;

    gfsi_kube_backup_volume(to, gfs_kube_namespace(dataset), gfs_kube_name(dataset), false, &volume,
                            &mount);

    json_auto_t *values = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o, s:o}", "job", job, "namespace",
        gfs_kube_namespace(backup), "name", gfs_kube_name(backup), "uid", gfs_kube_uid(backup),
        "dataset", gfs_kube_name(dataset), "image", place->image, "pull_secrets",
        gfsi_kube_pull_secrets(place), "total", figure(dataset, "ufsTotal"), "files",
        figure(dataset, "fileNum"), "volume", volume, "mount", mount);

    gfsi_kube_add_selinux(place, values);
    if (template == NULL || values == NULL) {
        return NULL;
    }

    gfsi_kube_flag(values, "on_node", to->claim == NULL);
    return gfsi_kube_fill(template, values);
}
