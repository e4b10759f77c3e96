/* Changes wait until no other client answers for what they change. */
#include "namespace/delegation_priv.h"
#include "service/leases/lease_state_priv.h"

#include <stdlib.h>

#include <gfs/base/auto.h>

/* The client's own leases are not recalled: it knows what it changes. */
uint64_t gfsi_master_lease_session_of(const ProtobufCMessage *message)
{
    const uint64_t *session = gfsi_master_message_field(message, "session");

    return session == NULL ? 0 : *session;
}

static int add_dir(void *change, uint64_t dir)
{
    return gfsi_lease_change_add(change, dir);
}

/* 0: the entry changes names, or nothing that clients cache. */
static uint64_t changed_inode(const Goosefs__V1__JournalEntry *entry)
{
    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE: return entry->write->inode_id;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES: return entry->set_attributes->inode_id;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR: return entry->set_xattr->inode_id;
    default: return 0;
    }
}

int gfsi_master_lease_note(struct gfsi_master_request *r, const Goosefs__V1__JournalEntry *entry)
{
    struct gfsi_master_inode inode;

    r->file = changed_inode(entry);
    if (r->file != 0 && gfsi_master_view_inode(r->view, r->file, &inode) == 0) {
        r->parent = inode.parent_id;
        r->links = inode.links;
    }

    r->change.session = gfsi_master_lease_session_of(r->message);
    return gfsi_master_view_entry_dirs(r->view, entry,
                                       &(struct gfsi_master_dirs){add_dir, &r->change});
}

/* Somebody has renamed it while the entry was on its way, and may have a lease on the other directory. */
bool gfsi_master_lease_moved(struct gfsi_master_request *r)
{
    struct gfsi_master_inode inode;

    if (!r->edited || r->file == 0 || gfsi_master_view_inode(r->view, r->file, &inode) != 0 ||
        (inode.parent_id == r->parent && inode.links == r->links)) {
        return false;
    }

    r->parent = inode.parent_id;
    r->links = inode.links;
    r->change.session = gfsi_master_lease_session_of(r->message);
    return gfsi_master_view_inode_dirs(r->view, inode.id,
                                       &(struct gfsi_master_dirs){add_dir, &r->change}) == 0;
}

int gfsi_master_lease_begin(struct gfsi_master_request *r)
{
    struct gfsi_master_leases *l = r->m->leases;
    bool news;
    int rc;

    if (gfsi_lease_change_is_empty(&r->change)) {
        return 1;
    }

    pthread_mutex_lock(&l->mutex);
    (void)gfsi_master_leases_leads(l); /* else the change waits until it does */
    rc =
        l->stopped ? GFS_ENOTLEADER : gfsi_leases_begin(l->table, gfsi_master_now_ms(), &r->change);
    news = gfsi_leases_has_news(l->table);
    pthread_mutex_unlock(&l->mutex);
    if (news) {
        gfsi_master_leases_pump(l);
    }

    if (rc == 0) {
        gfsi_master_leases_wake(l);
    }

    return rc;
}

void gfsi_master_lease_end(struct gfsi_master_request *r)
{
    struct gfsi_master_leases *l = r->m->leases;

    if (!gfsi_lease_change_is_empty(&r->change)) {
        pthread_mutex_lock(&l->mutex);
        gfsi_leases_end(l->table, gfsi_master_now_ms(), &r->change);
        pthread_mutex_unlock(&l->mutex);
    }
}

/* A comparison with the origin may take many entries. No delegation is in the way of write-back, or of a first listing. */
static bool contends(struct gfsi_master_view *view, const Goosefs__V1__JournalEntry *entry)
{
    struct gfsi_master_inode dir;

    if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY) {
        return gfsi_master_view_inode(view, entry->sync_directory->directory_id, &dir) == 0 &&
               (dir.flags & GFSI_LOADED) != 0;
    }
    return entry->body_case != GOOSEFS__V1__JOURNAL_ENTRY__BODY_ORIGIN_STEPS;
}

struct gfsi_lease_change *gfsi_master_leases_touch(struct gfs_master *m,
                                                   const Goosefs__V1__JournalEntry *entry)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_lease_change *dirs = calloc(1, sizeof(*dirs));

    if (dirs != NULL && gfsi_master_view_open(m->ns, &view, NULL) == 0) {
        (void)gfsi_master_view_entry_dirs(view, entry, &(struct gfsi_master_dirs){add_dir, dirs});
        dirs->contends = contends(view, entry);
    }

    if (dirs != NULL && dirs->n == 0) {
        free(dirs);
        dirs = NULL;
    }

    return dirs;
}

void gfsi_master_leases_touched(struct gfs_master *m, struct gfsi_lease_change *dirs,
                                int64_t result)
{
    struct gfsi_master_leases *l = m->leases;
    bool news;

    if (dirs == NULL) {
        return;
    }

    pthread_mutex_lock(&l->mutex);
    /* 0: a listing that has shown nothing new. */
    for (size_t i = 0; result > 0 && i < dirs->n; i++) {
        gfsi_leases_recall(l->table, gfsi_master_now_ms(), gfsi_lease_change_dirs(dirs)[i]);
        if (dirs->contends) {
            gfsi_leases_contend(l->table, gfsi_master_now_ms(), gfsi_lease_change_dirs(dirs)[i]);
        }
    }

    news = gfsi_leases_has_news(l->table);
    pthread_mutex_unlock(&l->mutex);
    if (result > 0 && (result & GFSI_SYNC_PRUNED) != 0) {
        atomic_store(&l->pruned, true);
        news = true;
    }

    if (news) {
        gfsi_master_leases_wake(l);
    }

    free(dirs->more);
    free(dirs);
}

void gfsi_master_leases_stats(struct gfsi_master_leases *l, struct gfsi_lease_stats *out)
{
    pthread_mutex_lock(&l->mutex);
    gfsi_leases_stats(l->table, out);
    pthread_mutex_unlock(&l->mutex);
}

bool gfsi_master_lease_is_gone(struct gfsi_master_leases *l, uint64_t session)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    return session != 0 && gfsi_master_leases_leads(l) &&
           gfsi_leases_is_gone(l->table, gfsi_master_now_ms(), session);
}

bool gfsi_master_lease_is_uncontended(struct gfsi_master_leases *l, uint64_t session, uint64_t dir,
                                      bool recalls)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    return gfsi_master_leases_leads(l) &&
           gfsi_leases_is_uncontended(l->table, gfsi_master_now_ms(), session, dir, recalls);
}

bool gfsi_master_lease_is_recalled(struct gfsi_master_leases *l, uint64_t session, uint64_t dir)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    return gfsi_leases_is_recalled(l->table, session, dir);
}

void gfsi_master_lease_end_delegation(struct gfsi_master_leases *l, uint64_t session)
{
    pthread_mutex_lock(&l->mutex);
    gfsi_leases_end_delegation(l->table, session);
    pthread_mutex_unlock(&l->mutex);
    gfsi_master_leases_pump(l);
}
