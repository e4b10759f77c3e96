/* Modes and owners at the origin, where it keeps them: a directory of this or another machine.
 *
 * A file that was removed while a client has it open lies there under a name that everybody can list, and is closed to all
 * but its owner: workers that are root without capabilities could not read it either.
 *
 * What is new there gets them with its upload. A change that comes later is noted here, and carried out when the
 * origin has the inode under its name. Only the leader knows of it: if that one dies first, the origin keeps the mode of
 * before until the file is written again. */
#include "follow/step_priv.h"
#include "follow/steps_priv.h"

#include <inttypes.h>
#include <sys/stat.h>

#include <gfs/base/log.h>

#define LINK_MODE 0644 /* of the file that stands in for a link which the origin can't have */

/* What a client has set is a number. Names are those of listings. */
static bool read_number(const struct gfsi_master_str *text, uint32_t *out)
{
    uint64_t number = 0;

    for (size_t i = 0; i < text->len; i++) {
        if (text->s[i] < '0' || text->s[i] > '9' || number > UINT32_MAX / 10) {
            return false;
        }

        number = 10 * number + (uint64_t)(text->s[i] - '0');
    }

    *out = (uint32_t)number;
    return text->len > 0 && number < UINT32_MAX;
}

bool gfsi_master_access_of(const struct gfsi_master_inode *inode, struct gfs_ufs_access *out)
{
    bool removed = gfsi_master_is_removed(inode);

    if ((inode->flags & GFSI_ACCESS) == 0) {
        *out = (struct gfs_ufs_access){.mode = S_IRUSR};
        return removed;
    }

    const uint32_t mode = (inode->flags & GFSI_SYMLINK) != 0 ? LINK_MODE : inode->mode;

    *out = (struct gfs_ufs_access){.mode = removed ? S_IRUSR : mode};
    out->owned = read_number(&inode->owner, &out->uid) && read_number(&inode->group, &out->gid);
    return true;
}

/* ---- changes that come later ---------------------------------------------------------------- */

#define TURN_MAX 256 /* that are looked at in one go */

void gfsi_master_follow_access(struct gfsi_master_follow *f, uint64_t inode_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    if (f->n_access == GFSI_ACCESS_MAX) {
        gfs_warn(GFSI_LOG, "too many modes are changed at once: the origin does not get all",
                 "inode=%" PRIu64, inode_id);
        return;
    }

    f->access[(f->access_at + f->n_access++) % GFSI_ACCESS_MAX] = inode_id;
    f->awake = true;
    pthread_cond_signal(&f->changed);
}

/* Before it moves: between the two, everybody could open it. */
void gfsi_master_access_close(struct gfsi_master_job *job)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = job->step->removed && job->step->renames
                 ? gfs_ufs_set_access(job->ufs, job->step->work.from, &job->step->access, &err)
                 : 0;

    if (rc != 0 && rc != GFS_EUNSUPPORTED) {
        gfs_debug(GFSI_LOG, "a removed file that is open keeps its mode at the origin",
                  "path=%s error=%s", GFS_Q(job->step->work.from), GFS_Q(gfs_err_text(&err, rc)));
    }
}

int gfsi_master_access_set(struct gfsi_master_job *job)
{
    const struct gfsi_master_step *step = job->step;
    int rc = gfsi_master_follow_leads(step->follow)
                 ? gfs_ufs_set_access(job->ufs, step->work.from, &step->access, &job->step->err)
                 : GFS_EABORTED;

    gfs_debug(GFSI_LOG, "mode and owner set at the origin", "path=%s mode=%o why=%s",
              GFS_Q(step->work.from), (unsigned)step->access.mode, gfs_err_name(rc));
    return rc;
}

/* False: it has to wait for its origin, or for another step. */
static bool begin(struct gfsi_master_follow *f, struct gfsi_master_view *view, uint64_t id,
                  struct gfsi_master_step **out)
{
    struct gfsi_master_inode inode;
    struct gfs_ufs_access access;
    char path[GFSI_PATH_MAX];

    if (gfsi_master_view_inode(view, id, &inode) != 0 || !gfsi_master_access_of(&inode, &access) ||
        (inode.flags & (GFSI_SPECIAL | GFSI_MOUNT_POINT)) != 0) {
        return true;
    }

    if ((inode.flags & GFSI_MARKS) != 0 ||
        gfsi_master_view_ufs_path(view, &inode, path, sizeof(path)) != 0) {
        return false;
    }

    *out = gfsi_master_steps_beside(f, inode.mount_id, path);
    if (*out != NULL) {
        (*out)->only_access = true;
        (*out)->access = access;
    }

    return *out != NULL;
}

/* Only changes that were noted before the view was opened: an older view would lack the new mode. The view comes before the
 * mutex, as in heartbeats: opening it may wait for the database to grow. */
void gfsi_master_access_turn(struct gfsi_master_follow *f)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;

    pthread_mutex_lock(&f->mutex);
    const size_t noted = f->n_access < TURN_MAX ? f->n_access : TURN_MAX;

    pthread_mutex_unlock(&f->mutex);
    if (noted == 0 || gfsi_master_view_open(f->m->ns, &view, NULL) != 0) {
        return;
    }

    for (size_t i = 0; i < noted; i++) {
        struct gfsi_master_step *step = NULL;
        uint64_t id;

        pthread_mutex_lock(&f->mutex);
        if (f->n_access == 0 || f->n_active >= GFSI_STEPS_ACTIVE_MAX) {
            pthread_mutex_unlock(&f->mutex);
            return;
        }

        id = f->access[f->access_at];
        f->access_at = (f->access_at + 1) % GFSI_ACCESS_MAX;
        f->n_access--;
        if (!begin(f, view, id, &step)) {
            f->access[(f->access_at + f->n_access++) % GFSI_ACCESS_MAX] = id;
        }

        pthread_mutex_unlock(&f->mutex);
        if (step != NULL && !gfsi_master_steps_submit(step)) {
            gfsi_master_follow_access(f, id);
            return;
        }
    }
}
