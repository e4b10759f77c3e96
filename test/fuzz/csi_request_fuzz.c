/* Requests, journal records, mountinfo and kubelet's registration from arbitrary
 * bytes: no crash, and what is accepted keeps its promises. The first byte says which. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <gfs/base/buf.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/mounter/mounttable.h>

#include "pluginregistration.pb-c.h"

#include "mount/journal_record_priv.h"
#include "mount/path_priv.h"
#include "request/request_priv.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct gfsi_csi_request_rules rules = {
    .kubelet_root = "/var/lib/kubelet",
    .mount_root = "/runtime-mnt",
    .clean_policy = GFS_CSI_CLEAN_ON_RUNTIME_DELETED,
};

static void require(int holds)
{
    if (!holds) {
        abort();
    }
}

static void require_below(const char *path, const char *root)
{
    char normal[GFSI_PATH_MAX + 1];

    require(gfsi_csi_path_below(path, root) != NULL);
    require(gfs_path_normalize(path, normal, sizeof(normal)) == 0 && strcmp(normal, path) == 0);
}

static void check_accepted(const struct gfsi_csi_request *r)
{
    require(r->volume.id[0] != '\0');
    require_below(r->use.path, rules.kubelet_root);
    if (r->kind == GFSI_UNSTAGE || r->kind == GFSI_UNPUBLISH) {
        return;
    }
    require_below(r->volume.fluid_path, rules.mount_root);
    require(r->volume.sub_path[0] != '/' && strstr(r->volume.sub_path, "..") != r->volume.sub_path);
    require(r->use.digest[0] != '\0' && r->use.capability[0] != '\0');
    require(r->kind == GFSI_PUBLISH || !r->ephemeral);
    if (r->staging[0] != '\0') {
        require_below(r->staging, rules.kubelet_root);
    }
}

static void try_request(unsigned kind, const uint8_t *data, size_t size)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        &csi__v1__node_stage_volume_request__descriptor,
        &csi__v1__node_unstage_volume_request__descriptor,
        &csi__v1__node_publish_volume_request__descriptor,
        &csi__v1__node_unpublish_volume_request__descriptor,
    };
    ProtobufCMessage *m = protobuf_c_message_unpack(types[kind], NULL, size, data);
    struct gfsi_csi_request *r = malloc(sizeof(*r));
    struct gfs_err err = GFS_ERR_INIT;

    if (m != NULL && r != NULL) {
        int rc = gfsi_csi_request_parse(m, &rules, r, &err);

        if (rc == 0) {
            check_accepted(r);
        } else {
            require(rc == GFS_EINVAL || rc == GFS_EPRECONDITION || rc == GFS_EPERM);
            require(err.text[0] != '\0');
        }
    }
    if (m != NULL) {
        protobuf_c_message_free_unpacked(m, NULL);
    }
    free(r);
}

/* A record that parses says the same after another round. */
static void try_record(const uint8_t *data, size_t size)
{
    struct gfsi_csi_record *record = NULL;
    struct gfsi_csi_record *again = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    char *text;

    if (gfsi_csi_record_decode((const char *)data, size, "boot", &record, &err) < 0) {
        require(err.text[0] != '\0');
        return;
    }
    text = gfsi_csi_record_encode(record, "boot");
    require(text != NULL);
    require(gfsi_csi_record_decode(text, strlen(text), "boot", &again, &err) == 0);
    require(strcmp(record->texts, again->texts) == 0);
    require(record->n_uses[GFSI_PUBLISHED] == again->n_uses[GFSI_PUBLISHED]);
    gfsi_csi_record_free(record);
    gfsi_csi_record_free(again);
    free(text);
}

/* What the table says of a path agrees with its entries, and no entry is half there. */
static void try_mountinfo(const uint8_t *data, size_t size)
{
    struct gfs_mounttable *table = NULL;
    char file[64];
    int fd = memfd_create("mountinfo", MFD_CLOEXEC);

    require(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    snprintf(file, sizeof(file), "/proc/self/fd/%d", fd);
    if (gfs_mounttable_read(file, &table, NULL) == 0) {
        for (size_t i = 0; i < gfs_mounttable_count(table); i++) {
            const struct gfs_mount_entry *e = gfs_mounttable_at(table, i);
            const struct gfs_mount_entry *top = gfs_mounttable_find(table, e->target);

            require(e->root != NULL && e->source != NULL && e->options != NULL &&
                    e->fs_options != NULL);
            require(top != NULL && strcmp(top->target, e->target) == 0);
            require(gfs_mounttable_depth(table, e->target) > 0);
            gfsi_csi_path_check_way(table, rules.kubelet_root, "/var/lib/kubelet/pods/a/b", NULL);
        }
        gfs_mounttable_free(table);
    }
    close(fd);
}

/* What kubelet tells us of our registration becomes a line of the log. */
static void try_registration(const uint8_t *data, size_t size)
{
    Pluginregistration__RegistrationStatus *m =
        pluginregistration__registration_status__unpack(NULL, size, data);
    struct gfs_buf line;

    if (m != NULL) {
        gfs_buf_init(&line, 4u << 20);
        require(m->error != NULL);
        gfs_buf_printf(&line, "error=%s", GFS_Q(m->error));
        require(strchr(gfs_buf_str(&line), '\n') == NULL);
        gfs_buf_fini(&line);
        pluginregistration__registration_status__free_unpacked(m, NULL);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    switch (data[0] % 8) {
    case 4:
    case 5: try_record(data + 1, size - 1); break;
    case 6: try_mountinfo(data + 1, size - 1); break;
    case 7: try_registration(data + 1, size - 1); break;
    default: try_request(data[0] % 8, data + 1, size - 1); break;
    }
    return 0;
}
