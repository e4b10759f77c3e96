/* Versions of copies. An object that a bucket has copied may have another one than before: if it came in parts, or is
 * encrypted. The journal gets it, so that the copy does not count as somebody else's change. */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>

#include "writeback/step_priv.h"
#include "quorum/quorum_priv.h"

#define PINS_EACH 100

/* The directory that the origin has an object in, which is `path` below the one that moves. */
static int find_dir(struct gfsi_master_job *job, const char *path, uint64_t *out, const char **name)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const char *slash;
    int rc = gfsi_master_view_open(job->m->ns, &view, NULL);

    *out = job->step->work.inode_id;
    while (rc == 0 && (slash = strchr(path, '/')) != NULL) {
        rc = gfsi_master_view_at_origin(view, *out, path, (size_t)(slash - path), out);
        path = slash + 1;
    }

    *name = path;
    return rc;
}

void gfsi_master_copied_beside(struct gfsi_master_job *job, const char *from)
{
    struct gfsi_master_step *step = job->step;
    const char *name;
    uint64_t dir;

    if (step->n_other_dirs == GFSI_OTHER_DIRS_MAX ||
        find_dir(job, from + strlen(step->work.from) + 1, &dir, &name) != 0) {
        return;
    }

    for (size_t i = 0; i < step->n_other_dirs; i++) {
        if (step->other_dirs[i] == dir) {
            return;
        }
    }

    step->other_dirs[step->n_other_dirs++] = dir;
}

/* A file that is left out counts as changed by others. */
void gfsi_master_copied_note(struct gfsi_master_job *job, const char *from, const char *former,
                             const char *version)
{
    struct gfsi_master_step *step = job->step;
    struct gfsi_master_copied row;
    const char *name;
    size_t sizes[3];

    if (*version == '\0' || strcmp(former, version) == 0 || step->n_copied >= GFSI_COPIED_MAX ||
        find_dir(job, from + strlen(step->work.from) + 1, &row.dir, &name) != 0 ||
        !GFS_ARRAY_RESERVE(step->copied, step->n_copied, step->room_copied)) {
        return;
    }

    sizes[0] = strlen(name) + 1;
    sizes[1] = strlen(former) + 1;
    sizes[2] = strlen(version) + 1;
    row.name = malloc(sizes[0] + sizes[1] + sizes[2]);
    if (row.name == NULL) {
        return;
    }

    row.former = row.name + sizes[0];
    row.version = row.former + sizes[1];
    memcpy(row.name, name, sizes[0]);
    memcpy(row.name + sizes[0], former, sizes[1]);
    memcpy(row.name + sizes[0] + sizes[1], version, sizes[2]);
    step->copied[step->n_copied++] = row;
}

void gfsi_master_copied_forget(struct gfsi_master_step *step)
{
    for (size_t i = 0; i < step->n_copied; i++) {
        free(step->copied[i].name);
    }

    free(step->copied);
    step->copied = NULL;
    step->n_copied = step->room_copied = 0;
}

void gfsi_master_copied_record(struct gfs_master *m, const struct gfsi_master_step *step)
{
    Goosefs__V1__PinVersionsEntry__Pin pins[PINS_EACH];
    Goosefs__V1__PinVersionsEntry__Pin *list[PINS_EACH];
    Goosefs__V1__PinVersionsEntry body = GOOSEFS__V1__PIN_VERSIONS_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_flight flight = GFSI_FLIGHT_INIT;

    body.pins = list;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS;
    entry.pin_versions = &body;
    for (size_t i = 0; i < step->n_copied; i++) {
        const struct gfsi_master_copied *row = &step->copied[i];
        Goosefs__V1__PinVersionsEntry__Pin *pin = &pins[body.n_pins];

        goosefs__v1__pin_versions_entry__pin__init(pin);
        pin->copied = true;
        pin->directory_id = row->dir;
        pin->name = (ProtobufCBinaryData){strlen(row->name), (uint8_t *)row->name};
        pin->former = (char *)(uintptr_t)row->former;
        pin->version = (char *)(uintptr_t)row->version;
        list[body.n_pins++] = pin;
        if (body.n_pins == PINS_EACH || i + 1 == step->n_copied) {
            gfsi_master_flight_propose(m, &flight, &entry, 1);
            body.n_pins = 0;
        }
    }

    gfsi_master_flight_end(&flight);
}
