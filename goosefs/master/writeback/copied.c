/* Versions of copies. An object that a bucket has copied may have another one than before: if it came in parts, or is
 * encrypted. The journal gets it, so that the copy does not count as somebody else's change.
 *
 * Readers need the former versions until the directory has arrived. Meanwhile the new ones wait in a file without a name beside
 * the journal, since there may be millions: the path below the directory, the former version and the new one, each with a NUL. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "writeback/moved_priv.h"
#include "writeback/step_priv.h"
#include "quorum/quorum_priv.h"

#define PINS_EACH  100
#define FLIGHT_MAX 16

/* The directory that the origin has an object in, which is `path` below the one that moves. */
static int find_dir(struct gfs_master *m, const struct gfsi_master_step *step, const char *path,
                    uint64_t *out, const char **name)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const char *slash;
    int rc = gfsi_master_view_open(m->ns, &view, NULL);

    *out = step->work.inode_id;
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
        find_dir(job->m, step, from + strlen(step->work.from) + 1, &dir, &name) != 0) {
        return;
    }

    for (size_t i = 0; i < step->n_other_dirs; i++) {
        if (step->other_dirs[i] == dir) {
            return;
        }
    }

    step->other_dirs[step->n_other_dirs++] = dir;
}

/* NULL, with errno. */
static FILE *open_rows(const struct gfs_master *m)
{
    char path[GFSI_PATH_MAX];

    errno = ENAMETOOLONG;

    int fd gfs_auto_fd =
        gfs_path_join(path, sizeof(path), m->opts.journal_dir, "COPIED-XXXXXX") == 0
            ? mkostemp(path, O_CLOEXEC)
            : -1;
    FILE *rows = fd >= 0 && unlink(path) == 0 ? fdopen(fd, "w+") : NULL;

    fd = rows != NULL ? -1 : fd;
    return rows;
}

static int fail(const struct gfsi_master_job *job)
{
    return gfs_err_set(job->err, GFS_EUNAVAIL, "the versions of copies can't be kept in %s: %s",
                       job->m->opts.journal_dir, strerror(errno));
}

int gfsi_master_copied_note(struct gfsi_master_job *job, const char *from, const char *former,
                            const char *version)
{
    struct gfsi_master_step *step = job->step;

    if (*version == '\0' || strcmp(former, version) == 0) {
        return 0;
    }

    step->copied = step->copied != NULL ? step->copied : open_rows(job->m);
    return step->copied != NULL &&
                   fprintf(step->copied, "%s%c%s%c%s%c", from + strlen(step->work.from) + 1, '\0',
                           former, '\0', version, '\0') > 0
               ? 0
               : fail(job);
}

int gfsi_master_copied_end(struct gfsi_master_job *job, int rc)
{
    FILE *rows = job->step->copied;

    rc = rc == 0 && rows != NULL && fseeko(rows, 0, SEEK_SET) != 0 ? fail(job) : rc;
    if (rc != 0) {
        gfsi_master_copied_forget(job->step);
    }

    return rc;
}

void gfsi_master_copied_forget(struct gfsi_master_step *step)
{
    if (step->copied != NULL) {
        (void)fclose(GFS_TAKE_PTR(step->copied));
    }
}

enum { PATH, FORMER, VERSION, N_FIELDS };

struct row {
    char *fields[N_FIELDS]; /* owned, and used again for later rows */
    size_t sizes[N_FIELDS];
    Goosefs__V1__PinVersionsEntry__Pin pin;
};

/* The next row whose directory the namespace has. False: there is none. */
static bool read_row(struct gfs_master *m, const struct gfsi_master_step *step, struct row *row)
{
    const char *name;

    goosefs__v1__pin_versions_entry__pin__init(&row->pin);
    do {
        for (size_t i = 0; i < N_FIELDS; i++) {
            const ssize_t n = getdelim(&row->fields[i], &row->sizes[i], '\0', step->copied);

            if (n <= 0 || row->fields[i][n - 1] != '\0') {
                return false;
            }
        }
    } while (find_dir(m, step, row->fields[PATH], &row->pin.directory_id, &name) != 0);

    row->pin.copied = true;
    row->pin.name = (ProtobufCBinaryData){strlen(name), (uint8_t *)(uintptr_t)name};
    row->pin.former = row->fields[FORMER];
    row->pin.version = row->fields[VERSION];
    return true;
}

void gfsi_master_copied_record(struct gfs_master *m, const struct gfsi_master_step *step)
{
    struct row rows[PINS_EACH] = {{.sizes = {0}}};
    Goosefs__V1__PinVersionsEntry__Pin *list[PINS_EACH];
    Goosefs__V1__PinVersionsEntry body = GOOSEFS__V1__PIN_VERSIONS_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_flight flight = GFSI_FLIGHT_INIT;

    body.pins = list;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS;
    entry.pin_versions = &body;
    for (bool more = step->copied != NULL; more;) {
        for (body.n_pins = 0; body.n_pins < PINS_EACH && read_row(m, step, &rows[body.n_pins]);
             body.n_pins++) {
            list[body.n_pins] = &rows[body.n_pins].pin;
        }

        more = body.n_pins > 0 && gfsi_master_flight_propose(m, &flight, &entry, FLIGHT_MAX) == 0;
    }

    gfsi_master_flight_end(&flight);
    for (size_t i = 0; i < PINS_EACH; i++) {
        for (size_t k = 0; k < N_FIELDS; k++) {
            free(rows[i].fields[k]);
        }
    }
}

void gfsi_master_directory_copied(struct gfs_master *m, const struct gfsi_master_step *step)
{
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_inode inode = {.id = step->work.inode_id, .flags = GFSI_MOVED};
    char path[GFSI_PATH_MAX];

    if (step->work.kind != GFSI_WORK_COPY || !step->work.directory ||
        gfsi_master_view_open(m->ns, &view, NULL) != 0) {
        return;
    }

    /* The record has no effect if the directory got another name first, or its old one back. Then the copy is to be deleted by
     * this log, and the files keep their versions. A directory that was removed since may have arrived. */
    const bool exists = gfsi_master_view_inode(view, step->work.inode_id, &inode) == 0;
    const bool arrived = gfsi_master_view_ufs_path(view, &inode, path, sizeof(path)) == 0 &&
                         strcmp(path, step->work.to) == 0;

    gfsi_master_view_close(view);
    if (arrived) {
        gfsi_master_copied_record(m, step);
    }

    if (arrived && exists && (inode.flags & GFSI_MOVED) == 0) {
        (void)gfsi_master_moved_erase(
            m, gfsi_master_moved_targets(step->work.to_dir, step->work.to), NULL);
    }
}
