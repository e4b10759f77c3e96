/* Records when a piece of work at the origin begins, and when it is done (ns_work.c says which there are). Each is
 * named by the inode and the number of its mark: what was begun for a former mark has no effect any more. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#include "namespace/order_priv.h"

/* From now on the origin may have something under the name to which the work goes. 1: it may begin. `inode`
 * is NULL when it was removed. */
static int begin(struct gfsi_master_view *tx, const Goosefs__V1__OriginStepsEntry__Step *step,
                 struct gfsi_master_inode *inode, const struct gfsi_master_mark *mark)
{
    struct gfsi_master_edge_key name;
    struct gfsi_master_inode other;
    struct gfsi_master_mark copy = {
        .mount_id = mark->mount_id,
        .flags = (mark->flags & GFSI_MARK_DIRECTORY) | GFSI_MARK_TREE,
        .writer = step->inode_id,
    };
    uint64_t id;
    int rc;

    if (!step->aside) {
        rc = gfsi_master_find_blocker(tx, step->inode_id, &id);
        if (rc != 0 || inode == NULL) {
            return rc < 0 ? rc : !rc;
        }

        inode->flags &= ~(uint32_t)GFSI_ABSENT;
        rc = gfsi_master_tx_put_inode(tx, inode);
        return rc != 0 ? rc : 1;
    }

    if (inode == NULL) {
        return 0;
    }

    rc = gfsi_master_aside_name(tx, mark->mount_id, inode->id, &name);
    if (rc != 0 || (inode->flags & GFSI_MOVED) == 0 || gfsi_master_is_same_name(&name, &mark->at)) {
        return rc;
    }

    rc = gfsi_master_view_hidden(tx, &name, &id);
    if (rc != GFS_ENOENT) {
        return rc == 0 ? 1 : rc;
    }

    rc = gfsi_master_view_child(tx, gfsi_master_from_be64(name.bytes), (const char *)name.bytes + 8,
                                name.len - 8, &other);
    if (rc != GFS_ENOENT) {
        return rc; /* somebody uses that name */
    }

    copy.at = name;
    rc = gfsi_master_tx_hide(tx, tx->state.next_id++, &copy);
    return rc != 0 ? rc : 1;
}

static void take_version(struct gfsi_master_inode *inode,
                         const Goosefs__V1__OriginStepsEntry__Step *step)
{
    if ((inode->flags & GFSI_DIRECTORY) == 0 && *step->version != '\0') {
        inode->flags |= GFSI_VERSION_EXACT;
        inode->version = (struct gfsi_master_str){step->version, strlen(step->version)};
    }
}

/* What is at the former place of an inode that has moved. Of a directory, the leader tells how it has moved. */
static void expect_former(const struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                          const struct gfsi_master_mark *mark,
                          const Goosefs__V1__OriginStepsEntry__Step *step,
                          struct gfsi_master_expected *out)
{
    gfsi_master_expect_inode(inode, out);
    out->since_ms = mark->expected.since_ms;
    if ((inode->flags & GFSI_DIRECTORY) != 0) {
        gfs_str_copy(out->version, sizeof(out->version), step->version);
    } else { /* an origin that renames has taken the object along */
        out->deleting = tx->keeps_order && (mark->flags & GFSI_MARK_RENAMING) != 0;
    }
}

/* The bytes of a moved inode are at another place now; the former one is of no use any more. */
static int finish_aside(struct gfsi_master_view *tx,
                        const Goosefs__V1__OriginStepsEntry__Step *step,
                        struct gfsi_master_inode *inode, struct gfsi_master_mark *mark)
{
    struct gfsi_master_expected expected;
    bool directory = (inode->flags & GFSI_DIRECTORY) != 0;
    struct gfsi_master_edge_key former = mark->at;
    struct gfsi_master_edge_key whole;
    uint64_t id;
    int rc = gfsi_master_aside_name(tx, mark->mount_id, inode->id, &mark->at);

    if (rc != 0 || (inode->flags & GFSI_MOVED) == 0 ||
        gfsi_master_is_same_name(&former, &mark->at)) {
        return rc;
    }

    rc = gfsi_master_view_hidden(tx, &mark->at, &id);
    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc; /* never begun, or deleted again */
    }

    expect_former(tx, inode, mark, step, &expected);
    mark->flags &= ~(uint32_t)(GFSI_MARK_RENAMING | GFSI_MARK_ASIDE);
    rc = gfsi_master_tx_unmark(tx, id);
    rc = rc != 0 ? rc : gfsi_master_tx_hide(tx, inode->id, mark);
    take_version(inode, step);
    rc = rc != 0 ? rc : gfsi_master_tx_put_inode(tx, inode);
    rc = rc != 0 ? rc : gfsi_master_tx_discard(tx, &former, mark->mount_id, &expected, directory);
    gfsi_master_edge_key(&whole, inode->id, "", 0);
    rc = rc != 0 || !directory ? rc : gfsi_master_tx_settle(tx, &whole);
    return rc != 0 ? rc : 1;
}

static int finish_removed(struct gfsi_master_view *tx, uint64_t id,
                          const struct gfsi_master_mark *mark)
{
    /* An earlier release's unmount of "/" could take a dirty file of a nested mount away. Its mark has no name. */
    if (mark->at.len == 0) {
        return gfsi_master_tx_unmark(tx, id);
    }

    int rc = gfsi_master_tx_unhide(tx, &mark->at);

    rc = rc != 0 ? rc : gfsi_master_tx_settle(tx, &mark->at);
    rc = rc != 0 ? rc : gfsi_master_tx_unmark(tx, id);
    return rc != 0 ? rc : 1;
}

/* Somebody else has deleted at the origin what was to be moved. A file is gone; a directory is made again,
 * and its next listing tells what is in it. */
static int lose(struct gfsi_master_view *tx, const Goosefs__V1__OriginStepsEntry__Step *step,
                struct gfsi_master_inode *inode, struct gfsi_master_mark *mark)
{
    int rc = (inode->flags & GFSI_MOVED) != 0 ? gfsi_master_tx_unhide(tx, &mark->at) : 0;

    if (rc != 0 || (inode->flags & GFSI_MOVED) == 0) {
        return rc;
    }

    mark->at.len = 0;
    mark->flags &= ~(uint32_t)(GFSI_MARK_RENAMING | GFSI_MARK_ASIDE);
    inode->flags ^= GFSI_MOVED | GFSI_WRITTEN;
    if (step->untouched) { /* an object under the new name may be the last copy of the file */
        mark->flags &= ~(uint32_t)GFSI_MARK_COPYING;
        inode->flags |= *step->version != '\0' ? GFSI_ABSENT : 0;
    }

    rc = gfsi_master_tx_mark(tx, inode->id, mark);
    if (rc == 0 && (inode->flags & GFSI_DIRECTORY) == 0) {
        rc = gfsi_master_tx_leave(tx, inode, true);
        rc = rc != 0 ? rc : gfsi_master_tx_remove(tx, inode);
        rc = rc != 0 ? rc : gfsi_master_tx_count(tx, inode->parent_id, -1);
    } else {
        rc = rc != 0 ? rc : gfsi_master_tx_put_inode(tx, inode);
    }

    return rc != 0 ? rc : 1;
}

static int finish(struct gfsi_master_view *tx, const Goosefs__V1__OriginStepsEntry__Step *step,
                  struct gfsi_master_inode *inode, const struct gfsi_master_mark *mark)
{
    bool directory = (inode->flags & GFSI_DIRECTORY) != 0;
    struct gfsi_master_expected expected;
    struct gfsi_master_edge_key name;
    int rc = 0;

    if ((inode->flags & (GFSI_OPEN | GFSI_ABSENT)) != 0) {
        return 0; /* it has not begun */
    }

    gfsi_master_edge_key(&name, inode->parent_id, inode->name.s, inode->name.len);
    rc = gfsi_master_tx_unmark(tx, inode->id);
    rc = rc != 0 ? rc : gfsi_master_tx_settle(tx, &name);
    if (rc == 0 && (inode->flags & GFSI_MOVED) != 0) {
        expect_former(tx, inode, mark, step, &expected);
        rc = gfsi_master_tx_discard(tx, &mark->at, mark->mount_id, &expected, directory);
    }

    /* Under the path of a new directory, an earlier listing has seen another one. */
    gfsi_master_edge_key(&name, inode->id, "", 0);
    rc = rc != 0 || !directory ? rc : gfsi_master_tx_settle(tx, &name);

    if (rc == 0 && !directory && inode->links > 0 && (inode->flags & GFSI_WRITTEN) != 0) {
        rc = gfsi_master_tx_note_links(tx, inode->id);
    }

    inode->flags &= ~(uint32_t)GFSI_MARKS;
    take_version(inode, step);
    rc = rc != 0 ? rc : gfsi_master_tx_put_inode(tx, inode);
    return rc != 0 ? rc : 1;
}

/* Ids are never used again, and an index only once. */
static int begin_series(struct gfsi_master_view *tx, uint64_t inode_id, uint64_t *out)
{
    MDB_val group;
    int rc = gfsi_master_view_get(tx, GFSI_T_META, "group", 5, &group);

    if (rc == 0 || rc == GFS_ENOENT) {
        *out = gfsi_master_version_id(rc == 0 ? group.mv_data : "", rc == 0 ? group.mv_size : 0,
                                      inode_id, tx->index);
    }

    return rc == GFS_ENOENT ? 0 : rc;
}

/* An upload whose end nobody knows may have changed the object. */
static void note_write(struct gfsi_master_expected *e, uint64_t write)
{
    if (e->n_writes > 0 && e->writes[e->n_writes - 1] == write) {
        return;
    }

    if (e->n_writes == GFSI_WRITES_MAX) {
        memmove(e->writes, e->writes + 1, (GFSI_WRITES_MAX - 1) * sizeof(e->writes[0]));
        e->n_writes--;
    }

    e->writes[e->n_writes++] = write;
}

/* False: the name expects no such upload. */
static bool expect_upload(struct gfsi_master_expected *e,
                          const Goosefs__V1__OriginStepsEntry__Step *step)
{
    size_t i = 0;

    while (i < e->n_writes && e->writes[i] != step->write) {
        i++;
    }

    if (i == e->n_writes || *step->version == '\0') {
        return false;
    }

    e->n_writes -= i + 1;
    memmove(e->writes, e->writes + i + 1, e->n_writes * sizeof(e->writes[0]));
    gfs_str_copy(e->version, sizeof(e->version), step->version);
    e->known = true;
    e->deleting = false;
    e->series = e->n_writes == 0 ? 0 : e->series; /* all are known: what comes now is a new one */
    return true;
}

/* A name that a file leaves during its copy is no longer `known` (gfsi_master_tx_leave), so that the copy can be deleted. The
 * copy's result ends that doubt, in which another tool's object would be deleted too. False: nothing changes. */
static bool expect_copy(struct gfsi_master_mark *mark,
                        const Goosefs__V1__OriginStepsEntry__Step *step)
{
    struct gfsi_master_expected *e = &mark->expected;
    const bool in_doubt = !e->known || (mark->flags & GFSI_MARK_COPYING) != 0;
    const bool copied = *step->version != '\0' && !step->untouched;

    if (step->name.len == 0 || !(copied || step->untouched) ||
        !(in_doubt || (copied && strcmp(e->version, step->version) != 0))) {
        return false;
    }

    if (copied) {
        gfs_str_copy(e->version, sizeof(e->version), step->version);
        e->deleting = false;
    }

    e->known = true;
    mark->flags &= ~(uint32_t)GFSI_MARK_COPYING;
    return true;
}

/* The id whose mark says what the origin has under the step's name. That of a moved inode is about the inode's new name. */
static int find_expecting(struct gfsi_master_view *tx,
                          const Goosefs__V1__OriginStepsEntry__Step *step, uint64_t *out)
{
    const char *name = (const char *)step->name.data;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_at_origin(tx, step->directory_id, name, step->name.len, out);

    rc = rc != 0 ? rc : gfsi_master_view_hides(tx, step->directory_id, name, step->name.len);
    if (rc != 1) {
        return rc;
    }

    rc = gfsi_master_view_inode(tx, *out, &inode);
    return rc == GFS_ENOENT ? 0 : rc == 0 ? GFS_ENOENT : rc;
}

/* A file was written, renamed or removed before the end of its step was recorded, or a copy has failed. That still tells what the
 * origin has under the name. */
static int end_late(struct gfsi_master_view *tx, const Goosefs__V1__OriginStepsEntry__Step *step)
{
    struct gfsi_master_mark mark;
    uint64_t id = step->inode_id;
    int rc = step->name.len > 0 ? find_expecting(tx, step, &id) : 0;

    rc = rc != 0 ? rc : gfsi_master_view_mark(tx, id, &mark);
    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc; /* done already */
    }

    if (!(step->write != 0 ? expect_upload(&mark.expected, step) : expect_copy(&mark, step))) {
        return 0;
    }

    rc = gfsi_master_tx_amend(tx, id, &mark);
    rc = rc != 0 ? rc : gfsi_master_tx_order_saved(tx, id, step->mark);
    return rc != 0 ? rc : 1;
}

static int apply_begin(struct gfsi_master_view *tx, const Goosefs__V1__OriginStepsEntry__Step *step,
                       struct gfsi_master_inode *inode, struct gfsi_master_mark *mark)
{
    uint32_t flags = inode != NULL ? inode->flags : 0;
    bool moved = (flags & GFSI_MOVED) != 0;
    int rc;

    rc = begin(tx, step, inode, mark);
    if (rc != 1) {
        return rc;
    }

    rc = inode == NULL ? gfsi_master_tx_leave_to_heir(tx, step->inode_id, mark) : 0;
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    /* One that neither renames nor copies follows an attempt that is known to have changed nothing. */
    mark->flags &= ~(uint32_t)(GFSI_MARK_RENAMING | GFSI_MARK_ASIDE |
                               (step->keeps_copy ? 0 : GFSI_MARK_COPYING));
    if (step->renames && moved) {
        mark->flags |= GFSI_MARK_RENAMING | (step->aside ? GFSI_MARK_ASIDE : 0);
    }

    mark->flags |= step->copies && moved && !step->aside ? GFSI_MARK_COPYING : 0;
    mark->expected.deleting |= inode == NULL;
    if (inode != NULL && !moved) {
        note_write(&mark->expected, gfsi_master_write_number(inode->id, mark->writer));
        rc = mark->expected.series == 0 ? begin_series(tx, inode->id, &mark->expected.series) : 0;
        if (rc != 0) {
            return rc;
        }
    }

    /* Each attempt has a mark of its own: the answer to a former one comes too late. */
    rc = gfsi_master_tx_mark(tx, step->inode_id, mark);
    return rc != 0 ? rc : 1;
}

static int apply_step(struct gfsi_master_view *tx, bool done,
                      const Goosefs__V1__OriginStepsEntry__Step *step)
{
    char text[GFSI_INODE_TEXT_MAX];
    struct gfsi_master_inode inode = {.id = 0};
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_mark(tx, step->inode_id, &mark);

    if (rc != 0 && rc != GFS_ENOENT) {
        return rc;
    }

    if (rc == GFS_ENOENT || mark.number != step->mark) {
        return done ? end_late(tx, step) : 0; /* changed since */
    }

    if ((mark.flags & GFSI_MARK_RENAMING) != 0 && !step->lost &&
        step->aside != ((mark.flags & GFSI_MARK_ASIDE) != 0)) {
        return 0; /* it may be at the other place */
    }

    rc = gfsi_master_view_inode(tx, step->inode_id, &inode);
    if (rc != 0 && (rc != GFS_ENOENT || done)) {
        return rc == GFS_ENOENT ? finish_removed(tx, step->inode_id, &mark) : rc;
    }

    gfsi_master_inode_keep(&inode, text);
    if (!done) {
        return apply_begin(tx, step, rc == 0 ? &inode : NULL, &mark);
    }

    if (step->lost) {
        return lose(tx, step, &inode, &mark);
    }

    return step->aside ? finish_aside(tx, step, &inode, &mark) : finish(tx, step, &inode, &mark);
}

/* Only while the file's name and bytes are those of the upload. */
int64_t gfsi_master_apply_upload(struct gfsi_master_view *tx, const Goosefs__V1__UploadEntry *entry)
{
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_mark(tx, entry->inode_id, &mark);

    if (rc != 0 || mark.at.len != 0 || mark.number != entry->mark) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    memcpy(mark.expected.upload, entry->upload, strlen(entry->upload) + 1);
    rc = gfsi_master_tx_amend(tx, entry->inode_id, &mark);
    return rc != 0 ? rc : 1;
}

/* The mark keeps its number: an upload goes on. */
int64_t gfsi_master_apply_holders(struct gfsi_master_view *tx,
                                  const Goosefs__V1__HoldersEntry *entry)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_inode(tx, entry->inode_id, &inode);

    rc = rc != 0 ? rc : gfsi_master_view_mark(tx, entry->inode_id, &mark);
    if (rc != 0 || (inode.flags & GFSI_OPEN) != 0 || mark.writer != entry->writer) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    mark.n_workers = entry->n_workers;
    memcpy(mark.workers, entry->workers, entry->n_workers * sizeof(mark.workers[0]));
    rc = gfsi_master_tx_amend(tx, entry->inode_id, &mark);
    return rc != 0 ? rc : 1;
}

int64_t gfsi_master_apply_origin_steps(struct gfsi_master_view *tx,
                                       const Goosefs__V1__OriginStepsEntry *entry)
{
    int64_t n = 0;

    for (size_t i = 0; i < entry->n_steps; i++) {
        int rc = apply_step(tx, entry->done, entry->steps[i]);

        if (rc < 0) {
            return rc;
        }

        n += rc;
    }

    return n;
}
