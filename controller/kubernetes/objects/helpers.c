#include "kubernetes/objects/helpers.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/protocol_level.h>

#include "kubernetes/objects/restricted.h"
#include "kubernetes/objects/template.h"

static const char *short_name(const char *role)
{
    return role + strlen("goosefs-");
}

void gfsi_kube_helper_name(const json_t *runtime, const char *role, const char *subject,
                           char out[GFS_KUBE_NAME_MAX + 1])
{
    char hash[17];

    gfsi_kube_hash(subject, hash);
    snprintf(out, GFS_KUBE_NAME_MAX + 1, "%.63s-%s-%s", gfs_kube_name(runtime), short_name(role),
             hash);
}

/* deploy/image/build writes the file. Images up to 0.3.0 have none. */
json_t *gfsi_kube_level_command(void)
{
    static const char script[] =
        "read -r level 2>/dev/null </usr/share/goosefs/protocol-level || level=1\n"
        "[ \"$level\" = \"$1\" ] && exit\n"
        "echo \"the image has protocol level $level instead of $1\"\n"
        "exit 1\n";

    return json_pack("[s, s, s, s, o]", "bash", "-c", script, GFSI_KUBE_LEVEL_CHECK,
                     json_sprintf("%d", GFS_PROTOCOL_LEVEL));
}

/* At /node/0, /node/1 and so on. */
static bool add_directories(json_t *values, const json_t *paths)
{
    bool fine = true;

    for (size_t i = 0; fine && i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        char name[32];

        snprintf(name, sizeof(name), "dir-%zu", i);
        fine = json_array_append_new(json_object_get(values, "volumes"),
                                     gfsi_kube_host_volume(name, path)) == 0 &&
               json_array_append_new(json_object_get(values, "mounts"),
                                     json_pack("{s:s, s:o}", "name", name, "mountPath",
                                               json_sprintf("/node/%zu", i))) == 0;
    }

    return fine;
}

json_t *gfsi_kube_helper(const json_t *runtime, const char *role, const char *subject,
                         const json_t *paths, json_t *more, const struct gfsi_kube_place *place)
{
    json_auto_t *template = gfsi_kube_template(gfsi_kube_helpers_yaml);
    char pod[GFS_KUBE_NAME_MAX + 1];
    char certificates[GFS_KUBE_NAME_MAX + 1];

    gfsi_kube_helper_name(runtime, role, subject, pod);
    gfsi_kube_certificates_name(gfs_kube_namespace(runtime), gfs_kube_name(runtime), false,
                                certificates);

    json_auto_t *values = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:i, s:[], s:[]}", "pod", pod, "role", role,
        "system_namespace", place->system_ns, "namespace", gfs_kube_namespace(runtime), "name",
        gfs_kube_name(runtime), "image", place->image, "certificates", certificates, "pull_secrets",
        gfsi_kube_pull_secrets(place), "user", place->restricted ? GFSI_KUBE_USER : 0, "volumes",
        "mounts");

    json_object_set_new(values, "level_command", gfsi_kube_level_command());
    gfsi_kube_add_selinux(place, values);
    gfsi_kube_add_priority(place, values);
    gfsi_kube_flag(values, "restricted", place->restricted);
    if (paths == NULL || json_object_update(values, more) < 0 || !add_directories(values, paths) ||
        json_object_update_new(values, gfsi_kube_fill(json_object_get(template, "parts"), values)) <
            0) {
        return NULL;
    }

    return gfsi_kube_fill(json_object_get(template, short_name(role)), values);
}
