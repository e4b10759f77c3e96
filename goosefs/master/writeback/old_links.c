/* Hard links that a release before 0.3.0 has made have no object at the origin, and are not on the list of metadata. Each leader
 * searches all links for them once, since the leader before it may have been of such a release. */
#include <gfs/base/log.h>

#include "quorum/quorum_priv.h"
#include "quorum/transport_priv.h"
#include "writeback/metadata_priv.h"
#include "writeback/steps_priv.h"

#define LOOK_MAX  10000 /* names in one turn */
#define FILES_MAX 256   /* in one entry */

/* Returns as gfsi_master_view_next_any_link. `body` has room for FILES_MAX. */
static int search(struct gfs_master *m, struct gfsi_master_metadata *at,
                  Goosefs__V1__PinVersionsEntry *body)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    int rc = gfsi_master_view_open(m->ns, &view, NULL);
    uint64_t last = 0;

    rc = rc != 0 ? rc : 1;
    for (int i = 0; rc == 1 && i < LOOK_MAX && body->n_unsaved_links < FILES_MAX; i++) {
        bool lacks = false;

        rc = gfsi_master_view_next_any_link(view, at, &lacks);
        if (lacks && at->inode_id != last) {
            last = body->unsaved_links[body->n_unsaved_links++] = at->inode_id;
        }
    }

    return rc;
}

void gfsi_master_old_links_turn(struct gfsi_master_follow *f)
{
    struct gfsi_master_old_links *links = &f->old_links;

    if (links->term != f->term) {
        *links = (struct gfsi_master_old_links){.term = f->term};
    }

    if (links->done) {
        return;
    }

    Goosefs__V1__PinVersionsEntry body = GOOSEFS__V1__PIN_VERSIONS_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_metadata at = links->at;
    uint64_t files[FILES_MAX];

    body.unsaved_links = files;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS;
    entry.pin_versions = &body;

    const int rc = search(f->m, &at, &body);

    if (rc < 0 ||
        (body.n_unsaved_links > 0 && gfsi_master_propose(f->m, &entry, NULL, NULL) != 0)) {
        return; /* the next turn repeats it */
    }

    if (body.n_unsaved_links > 0) {
        gfs_info(GFSI_LOG, "hard links without an object are written back", "files=%zu",
                 body.n_unsaved_links);
    }

    links->at = at;
    links->done = rc == 0;
}
