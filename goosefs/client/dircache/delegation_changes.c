/* Changes under a delegation. Each decides from the names cache whether the masters would make the change, appends its record,
 * and predicts the result as goosefs/master/namespace/ns_change.c will compute it. Anything in doubt, and every error, is left
 * to the masters. */
#include "dircache/delegation_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/arena.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/name.h>

#include "goosefs_journal.pb-c.h"

#define CLOSES_MIN 8 /* in a row in one directory, before more are expected */

typedef Goosefs__V1__FileInfo info_t;

/* One change, while the lease's mutex is held. */
struct change {
    struct gfsi_delegation *d;
    struct gfsi_names *names;
    struct gfs_arena arena;
    int64_t now;
    int64_t time_ms;
    uint64_t lacks;           /* a directory that would have to be delegated; 0: none */
    ProtobufCMessage *answer; /* for the caller */
    bool defers;              /* the caller allows that; afterwards: the change is deferred */
};

/* ---- what is known -------------------------------------------------------------------------- */

static info_t *unpack(struct change *c, const struct gfs_buf *buf)
{
    return gfsi_lease_unpack(&c->arena, buf->data, buf->len);
}

/* NULL: it is not known, or a change of it is on its way to the masters. */
static info_t *find(struct change *c, uint64_t id)
{
    struct gfs_buf buf gfs_auto_buf;
    uint64_t index = 0;

    gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
    return gfsi_names_find(c->names, c->now, id, &buf, &index) == 1 ? unpack(c, &buf) : NULL;
}

/* The same by name. *out_absent: there is no such name. */
static info_t *look_up(struct change *c, uint64_t dir, const char *name, bool *out_absent)
{
    struct gfs_buf buf gfs_auto_buf;
    uint64_t index = 0;

    gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
    const int rc = gfsi_names_lookup(c->names, c->now, dir, name, &buf, &index);
    *out_absent = rc == GFS_ENOENT;
    return rc == 1 ? unpack(c, &buf) : NULL;
}

static bool is_too_large_to_list(struct change *c, uint64_t id)
{
    const info_t *dir = find(c, id);

    return dir != NULL && dir->child_count > GFSI_DELEGATION_LISTED;
}

static bool holds(struct change *c, uint64_t dir)
{
    const struct gfsi_delegated_dir *held = gfsi_delegation_find(c->d, dir);

    if (held != NULL && held->moved) {
        gfsi_delegation_recall(c->d);
    }
    if (c->d->state == GFSI_DELEGATION_HELD && held != NULL &&
        (gfsi_names_is_complete(c->names, c->now, dir) || is_too_large_to_list(c, dir))) {
        return true;
    }
    c->lacks = dir;
    return false;
}

/* A directory whose names may be changed here, by a caller that the kernel has judged by `rights`. */
static info_t *find_parent(struct change *c, uint64_t id, uint64_t rights)
{
    info_t *dir = holds(c, id) && !gfsi_names_is_changing(c->names, id) ? find(c, id) : NULL;

    return dir != NULL && (rights == 0 || rights == dir->rights) ? dir : NULL;
}

/* The path of a new name; NULL: the masters would refuse the name. */
static char *new_path(struct change *c, uint64_t dir, const char *name)
{
    const char *dir_path = gfsi_delegation_find(c->d, dir)->path;
    const size_t size = strlen(dir_path) + 1 + strlen(name) + 1;
    char *path = size <= c->d->grant.path_max + 1 && gfs_name_check(name, NULL) == 0
                     ? gfs_arena_alloc(&c->arena, size)
                     : NULL;

    if (path != NULL) {
        snprintf(path, size, "%s/%s", dir_path, name);
    }
    return path;
}

/* ---- results -------------------------------------------------------------------------------- */

static ProtobufCBinaryData bytes_of(const char *text)
{
    return (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
}

static char *number_text(char out[16], uint32_t number)
{
    snprintf(out, 16, "%" PRIu32, number);
    return out;
}

static void set_rights(info_t *info)
{
    info->rights = gfs_rights_number(info->owner, strlen(info->owner), info->group,
                                     strlen(info->group), info->mode);
}

#define ENTRY(kind, field, body)                                                                   \
    (&(Goosefs__V1__JournalEntry){                                                                 \
        .base = PROTOBUF_C_MESSAGE_INIT(&goosefs__v1__journal_entry__descriptor),                  \
        .body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_##kind,                                      \
        .field = (body)})

/* The answer is made first, because nothing may fail once the record is there. */
static bool record(struct change *c, Goosefs__V1__JournalEntry *entry,
                   const ProtobufCBinaryData *operation_id, const ProtobufCMessage *answer)
{
    if (answer != NULL) {
        uint8_t *bytes = gfs_arena_alloc(&c->arena, protobuf_c_message_get_packed_size(answer) + 1);

        c->answer = bytes == NULL
                        ? NULL
                        : protobuf_c_message_unpack(answer->descriptor, NULL,
                                                    protobuf_c_message_pack(answer, bytes), bytes);
    }

    entry->operation_id = *operation_id;
    return (answer == NULL || c->answer != NULL) && operation_id->len == GFS_CLIENT_OPERATION_ID &&
           gfs_change_log_is_date(c->time_ms, 0) && gfsi_delegation_append(c->d, &entry->base);
}

/* For each inode that the last record changes. NULL is fine. */
static void note_changed(struct change *c, const info_t *info)
{
    if (info != NULL) {
        c->d->changed_to[info->id % GFSI_DELEGATION_CHANGED] = c->d->length;
        c->d->lease->changed_at[info->id % GFSI_LEASE_CHANGED] = c->now;
    }
}

/* For each name that the last record changes, or whose file it changes. As gfsi_names_predict. */
static uint64_t predict(struct change *c, uint64_t dir, const char *name, const info_t *info)
{
    c->d->changed_to[gfsi_names_hash(dir, name) % GFSI_DELEGATION_CHANGED] = c->d->length;
    return gfsi_names_predict(c->names, dir, name, info);
}

/* Names were added to a directory, or removed; `directories` of them are directories. */
static void touch(struct change *c, info_t *dir, int added, int directories)
{
    note_changed(c, dir);
    dir->child_count += (uint64_t)(int64_t)added;
    dir->links += dir->counts_links ? (uint32_t)directories : 0;
    dir->mtime_ms = dir->ctime_ms = c->time_ms;
    dir->mtime_ns = 0;
    gfsi_names_predict_dir(c->names, dir);
}

/* ---- create --------------------------------------------------------------------------------- */

/* `text`: for owner and group. */
static info_t new_info(const struct change *c, const Goosefs__V1__CreateRequest *q,
                       const info_t *dir, char text[2][16])
{
    const struct gfsi_delegation_grant *grant = &c->d->grant;
    const bool inherits = (dir->mode & S_ISGID) != 0;
    info_t info = GOOSEFS__V1__FILE_INFO__INIT;

    info.id = info.node = grant->id - grant->count + 1 + c->d->n_created;
    info.parent_id = dir->id;
    info.name = q->name;
    info.directory = info.children_loaded = info.counts_links = q->directory;
    info.link = q->link;
    info.length = strlen(q->link);
    info.mode = (q->mode & 07777) | (inherits && q->directory ? S_ISGID : 0);
    info.owner = number_text(text[0], q->uid);
    info.group = inherits ? dir->group : number_text(text[1], q->gid);
    info.mtime_ms = info.ctime_ms = c->time_ms;
    info.mount_id = dir->mount_id;
    info.own = info.written = info.writable = info.no_xattrs = true;
    info.open = q->client != 0;
    set_rights(&info);
    return info;
}

static bool grant_writing(struct change *c, const Goosefs__V1__CreateRequest *q, const info_t *info,
                          const char *path, Goosefs__V1__WriteGrant *out)
{
    struct gfsi_delegation_grant *grant = &c->d->grant;
    const struct gfs_label label = {.parent_id = info->parent_id,
                                    .mode = info->mode,
                                    .uid = q->uid,
                                    .gid = q->gid,
                                    .flags = GFS_LABEL_OWNED};
    uint8_t bytes[GFS_TICKET_MAX];
    const int len = gfs_range_ticket_derive(grant->ticket, sizeof(grant->ticket), c->d->n_created,
                                            &label, path, bytes);

    out->ticket.data =
        len > 0 ? (uint8_t *)gfs_arena_dup(&c->arena, (const char *)bytes, (size_t)len) : NULL;
    out->ticket.len = (size_t)len;
    out->writer = grant->first_writer + c->d->n_created;
    out->workers = grant->workers;
    out->n_workers = grant->n_workers;
    out->copies = grant->copies;
    return out->ticket.data != NULL;
}

static bool create(struct change *c, const Goosefs__V1__CreateRequest *q)
{
    Goosefs__V1__CreateResponse answer = GOOSEFS__V1__CREATE_RESPONSE__INIT;
    Goosefs__V1__CreateEntry entry = GOOSEFS__V1__CREATE_ENTRY__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    struct gfsi_delegation *d = c->d;
    const int kinds =
        (q->directory != 0) + (q->link[0] != '\0') + (q->client == d->lease->opts.client);
    info_t *dir = kinds == 1 && q->special == 0 && !q->unnamed
                      ? find_parent(c, q->parent_id, q->rights)
                      : NULL;
    const char *path = dir != NULL ? new_path(c, dir->id, q->name) : NULL;
    bool absent = false;
    char text[2][16];

    if (path == NULL || look_up(c, dir->id, q->name, &absent) != NULL || !absent ||
        q->uid == UINT32_MAX || q->gid == UINT32_MAX || strlen(q->link) >= GFS_TICKET_PATH_MAX ||
        d->n_created + 1 == d->grant.count || d->n_dirs == GFS_DELEGATION_DIRS_MAX) {
        return false;
    }

    if (dir->mount_point && (dir->mode & S_ISGID) != 0) {
        return false; /* its mode and group may be the mount's defaults, which are not inherited */
    }

    info_t info = new_info(c, q, dir, text);
    char *kept_path gfs_auto_free = q->directory ? strdup(path) : NULL;
    answer.info = &info;
    answer.write = info.open ? &grant : NULL;
    entry.inode_id = info.id;
    entry.parent_id = dir->id;
    entry.name = bytes_of(q->name);
    entry.directory = q->directory;
    entry.link = bytes_of(q->link);
    entry.mode = q->mode;
    entry.uid = q->uid;
    entry.gid = q->gid;
    entry.time_ms = c->time_ms;

    if ((q->directory && kept_path == NULL) ||
        (info.open && !grant_writing(c, q, &info, path, &grant)) ||
        !record(c, ENTRY(CREATE, create, &entry), &q->operation_id, &answer.base)) {
        return false;
    }

    const uint64_t index = predict(c, dir->id, q->name, &info);
    ((Goosefs__V1__CreateResponse *)(void *)c->answer)->index = index;
    d->n_created++;
    note_changed(c, &info);
    touch(c, dir, 1, q->directory ? 1 : 0);
    if (q->directory) {
        gfsi_delegation_add(d, info.id, GFS_TAKE_PTR(kept_path), d->length);
        gfsi_names_trust(c->names, c->now, &info, index,
                         c->now + GFS_DELEGATION_TRUST_MS * GFS_NS_PER_MS, true);
    }
    return true;
}

/* ---- remove and rename ---------------------------------------------------------------------- */

/* The masters would let the record wait for the origin, and all records behind it. */
static bool may_have_to_wait(const struct change *c, const info_t *info)
{
    return info != NULL && info->moved && c->d->grant.origin_renames;
}

static bool remove_name(struct change *c, const Goosefs__V1__RemoveRequest *q)
{
    Goosefs__V1__RemoveResponse answer = GOOSEFS__V1__REMOVE_RESPONSE__INIT;
    Goosefs__V1__RemoveEntry entry = GOOSEFS__V1__REMOVE_ENTRY__INIT;
    info_t *dir = gfs_name_is_hidden(q->name) ? NULL : find_parent(c, q->parent_id, q->rights);
    bool absent = false;
    const info_t *gone = dir != NULL ? look_up(c, dir->id, q->name, &absent) : NULL;

    if (gone == NULL || (gone->directory != 0) != (q->directory != 0) ||
        may_have_to_wait(c, gone)) {
        return false;
    }
    /* Files that were removed while they are open count as children, and have no name here. */
    if (gone->directory &&
        (gone->mount_point || gone->child_count != 0 || !gfsi_delegation_has(c->d, gone->id) ||
         find_parent(c, gone->id, 0) == NULL || !gfsi_names_is_empty(c->names, c->now, gone->id))) {
        return false;
    }

    entry.parent_id = dir->id;
    entry.name = bytes_of(q->name);
    entry.directory = q->directory;
    entry.time_ms = c->time_ms;

    if (!record(c, ENTRY(REMOVE, remove, &entry), &q->operation_id, &answer.base)) {
        return false;
    }

    predict(c, dir->id, q->name, NULL);
    note_changed(c, gone);
    touch(c, dir, -1, gone->directory ? -1 : 0);
    if (gone->directory) {
        gfsi_names_predict_dir(c->names, gone); /* no answer on its way brings it back */
        gfsi_names_recall(c->names, gone->id, c->now);
    }
    return true;
}

/* Of files only: whether a directory may move depends on the paths of all that is below it. */
static bool rename_file(struct change *c, const Goosefs__V1__RenameRequest *q)
{
    Goosefs__V1__RenameResponse answer = GOOSEFS__V1__RENAME_RESPONSE__INIT;
    Goosefs__V1__RenameEntry entry = GOOSEFS__V1__RENAME_ENTRY__INIT;
    const bool plain = !q->exchange && q->keep_as[0] == '\0' && !gfs_name_is_hidden(q->name) &&
                       !gfs_name_is_hidden(q->to_name);
    bool absent = false;
    info_t *file = plain ? look_up(c, q->parent_id, q->name, &absent) : NULL;
    /* A directory's rename would only end the delegation that was asked for. */
    info_t *from = plain && (file == NULL || !file->directory)
                       ? find_parent(c, q->parent_id, q->rights)
                       : NULL;
    info_t *to =
        from != NULL && file != NULL ? find_parent(c, q->to_parent_id, q->to_rights) : NULL;
    const info_t *replaced = to != NULL ? look_up(c, to->id, q->to_name, &absent) : NULL;

    if (to == NULL || may_have_to_wait(c, file) || may_have_to_wait(c, replaced) ||
        new_path(c, to->id, q->to_name) == NULL ||
        (replaced == NULL ? !absent
                          : q->no_replace || replaced->directory || replaced->id == file->id)) {
        return false;
    }

    entry.parent_id = from->id;
    entry.name = bytes_of(q->name);
    entry.to_parent_id = to->id;
    entry.to_name = bytes_of(q->to_name);
    entry.time_ms = c->time_ms;

    if (!record(c, ENTRY(RENAME, rename, &entry), &q->operation_id, &answer.base)) {
        return false;
    }

    note_changed(c, file);
    note_changed(c, replaced);
    file->moved = true; /* also a dirty file: its upload may have ended */
    file->parent_id = to->id;
    file->name = q->to_name;
    file->ctime_ms = c->time_ms;
    predict(c, from->id, q->name, NULL);
    predict(c, to->id, q->to_name, file);
    touch(c, from, -1, 0);
    touch(c, to->id == from->id ? from : to, replaced == NULL ? 1 : 0, 0);
    return true;
}

/* ---- attributes and content ----------------------------------------------------------------- */

/* Not a file that was removed while it is open: the masters move it away when its directory goes, and no answer says so. */
static info_t *find_named(struct change *c, uint64_t id)
{
    info_t *info = find(c, id);

    return info != NULL && !gfs_name_is_hidden(info->name) ? info : NULL;
}

/* As set_times() of goosefs/master/service/change_service.c. */
static void fill_attributes(const struct change *c, const Goosefs__V1__SetAttributesRequest *q,
                            const info_t *info, Goosefs__V1__SetAttributesEntry *out)
{
    const bool keeps = q->set_mtime && !q->set_atime && info->atime_ms == 0;

    out->inode_id = info->id;
    out->time_ms = c->time_ms;
    out->set_mode = q->set_mode;
    out->set_uid = q->set_uid;
    out->set_gid = q->set_gid;
    out->set_mtime = q->set_mtime;
    out->set_atime = q->set_atime || keeps;
    out->mode = q->mode & 07777;
    out->uid = q->set_uid ? q->uid : 0;
    out->gid = q->set_gid ? q->gid : 0;
    out->mtime_ms = q->set_mtime ? q->mtime_ms : 0;
    out->mtime_ns = q->set_mtime ? q->mtime_ns : 0;
    out->atime_ms = keeps ? info->mtime_ms : q->set_atime ? q->atime_ms : 0;
    out->atime_ns = keeps ? info->mtime_ns : q->set_atime ? q->atime_ns : 0;
}

static void apply_attributes(const Goosefs__V1__SetAttributesEntry *entry, char text[2][16],
                             info_t *info)
{
    info->own = true;
    info->mode = entry->set_mode ? entry->mode : info->mode;
    info->owner = entry->set_uid ? number_text(text[0], entry->uid) : info->owner;
    info->group = entry->set_gid ? number_text(text[1], entry->gid) : info->group;
    info->mtime_ms = entry->set_mtime ? entry->mtime_ms : info->mtime_ms;
    info->mtime_ns = entry->set_mtime ? entry->mtime_ns : info->mtime_ns;
    info->atime_ms = entry->set_atime ? entry->atime_ms : info->atime_ms;
    info->atime_ns = entry->set_atime ? entry->atime_ns : info->atime_ns;
    info->ctime_ms = entry->time_ms;
    set_rights(info);
}

static bool set_attributes(struct change *c, const Goosefs__V1__SetAttributesRequest *q)
{
    Goosefs__V1__SetAttributesResponse answer = GOOSEFS__V1__SET_ATTRIBUTES_RESPONSE__INIT;
    Goosefs__V1__SetAttributesEntry entry = GOOSEFS__V1__SET_ATTRIBUTES_ENTRY__INIT;
    info_t *info = q->dated ? find_named(c, q->id) : NULL;
    char text[2][16];

    /* Other clients find a directory's attributes by way of its parent. */
    if (info == NULL || (q->rights != 0 && q->rights >> 32 != info->rights >> 32) ||
        (info->directory && (!gfsi_delegation_has(c->d, info->parent_id) ||
                             !gfsi_delegation_has(c->d, info->id) || !holds(c, info->id))) ||
        !holds(c, info->parent_id)) {
        return false;
    }

    c->defers = c->defers && gfsi_deferred_is_harmless(info, q);
    fill_attributes(c, q, info, &entry);
    apply_attributes(&entry, text, info);
    answer.info = info;

    if (entry.uid == UINT32_MAX || entry.gid == UINT32_MAX ||
        !gfs_change_log_is_date(entry.mtime_ms, entry.mtime_ns) ||
        !gfs_change_log_is_date(entry.atime_ms, entry.atime_ns) ||
        !record(c, ENTRY(SET_ATTRIBUTES, set_attributes, &entry), &q->operation_id, &answer.base)) {
        return false;
    }

    c->defers = c->defers && gfsi_deferred_add(&c->d->deferred, q, c->d->length);
    note_changed(c, info);
    ((Goosefs__V1__SetAttributesResponse *)(void *)c->answer)->index =
        info->directory ? gfsi_names_predict_dir(c->names, info)
                        : predict(c, info->parent_id, info->name, info);
    return true;
}

/* A delegation costs more than one close. It pays when a program closes many files that it has kept open. */
static bool closes_many(struct gfsi_delegation *d, uint64_t dir)
{
    d->n_closing = d->closing_dir == dir ? d->n_closing + 1 : 1;
    d->closing_dir = dir;
    return d->n_closing >= CLOSES_MIN;
}

/* After a record with `syncs_growth`. An fsync waits only for a file's first one: with that in the journal, the masters keep the file
 * from readers if the rest of the log is lost. */
static void note_growing(struct gfsi_delegation *d, uint64_t node, uint64_t awaited_before)
{
    uint64_t *place = &d->growing[node % GFSI_DELEGATION_GROWING];

    d->awaited = *place == node ? awaited_before : d->awaited;
    *place = node;
}

/* The names cache has the attributes of an open file only while this client writes it. */
static bool write_progress(struct change *c, const Goosefs__V1__WriteProgressRequest *q)
{
    Goosefs__V1__WriteEntry entry = GOOSEFS__V1__WRITE_ENTRY__INIT;
    info_t *info = find_named(c, q->id);

    if (info == NULL || !info->open || info->node != q->node || !holds(c, info->parent_id) ||
        !gfs_change_log_is_date(q->mtime_ms, q->mtime_ns)) {
        c->lacks = q->closes && !closes_many(c->d, c->lacks) ? 0 : c->lacks;
        return false;
    }

    /* As keeps_date() of goosefs/master/service/progress_service.c. */
    const bool keeps_date = !q->changed && q->length == info->length;
    const uint64_t awaited = c->d->awaited;

    entry.inode_id = q->id;
    entry.writer = q->writer;
    entry.closes = q->closes;
    entry.syncs_growth = q->syncs_growth;
    entry.synced = q->synced;
    entry.flushed = q->flushed;
    entry.length = q->length;
    entry.mtime_ms = keeps_date ? info->mtime_ms : q->mtime_ms;
    entry.mtime_ns = keeps_date ? info->mtime_ns : q->mtime_ns;
    info->ctime_ms =
        gfs_change_log_ctime(info->ctime_ms, info->mtime_ms, entry.mtime_ms, c->time_ms);
    entry.keeps_ctime = info->ctime_ms != entry.mtime_ms;

    if (!gfs_change_log_is_date(entry.mtime_ms, entry.mtime_ns) ||
        !record(c, ENTRY(WRITE, write, &entry), &q->operation_id, NULL)) {
        return false;
    }

    if (q->syncs_growth) {
        note_growing(c->d, q->node, awaited);
    }
    note_changed(c, info);
    info->open = !q->closes;
    info->length = q->length;
    info->hole_bytes = 0;
    info->mtime_ms = entry.mtime_ms;
    info->mtime_ns = entry.mtime_ns;
    info->ticket.len = 0; /* a reader gets one that says that the file is closed */
    predict(c, info->parent_id, info->name, info);
    return true;
}

/* ---- any of them ---------------------------------------------------------------------------- */

static bool make(struct change *c, enum gfs_client_method method, const void *request)
{
    if (method == GFS_CLIENT_METHOD_create || method == GFS_CLIENT_METHOD_open_write) {
        c->d->n_closing = 0;
    }

    switch (method) {
    case GFS_CLIENT_METHOD_create: return create(c, request);
    case GFS_CLIENT_METHOD_remove: return remove_name(c, request);
    case GFS_CLIENT_METHOD_rename: return rename_file(c, request);
    case GFS_CLIENT_METHOD_set_attributes: return set_attributes(c, request);
    case GFS_CLIENT_METHOD_write_progress: return write_progress(c, request);
    default: return false;
    }
}

/* *out_lacks: the change may be possible once this directory is delegated. */
static int try_change(struct gfsi_delegation *d, enum gfs_client_method method,
                      const ProtobufCMessage *request, bool may_defer, ProtobufCMessage **out,
                      uint64_t *out_lacks, int64_t deadline, struct gfs_err *err)
{
    struct gfsi_lease *lease = d->lease;
    struct change c = {.d = d,
                       .names = lease->names,
                       .arena = GFS_ARENA_INIT(SIZE_MAX),
                       .time_ms = gfs_clock_wall_ms(),
                       .defers = may_defer};

    pthread_mutex_lock(&lease->mutex);
    c.now = gfs_clock_mono();
    const bool made = (lease->opts.is_repeated == NULL || !lease->opts.is_repeated()) &&
                      make(&c, method, request);
    const uint64_t id = d->grant.id;
    const uint64_t length = d->length;
    gfsi_names_trim(lease->names, c.now);
    const bool lost = lease->n_lost > 0;
    pthread_mutex_unlock(&lease->mutex);
    gfs_arena_fini(&c.arena);

    int rc = !made      ? GFSI_NOT_DELEGATED
             : c.defers ? 0
                        : gfsi_delegation_commit(d, id, length, deadline, err);
    /* That is no refusal: the record stays in the log. A writer's next report supersedes this one. */
    if (rc == GFS_ENOSPC && method != GFS_CLIENT_METHOD_write_progress) {
        rc = gfs_err_wrap(err, GFS_EIO, "the change takes effect when the masters have room");
    }
    if (lost) {
        gfsi_lease_flush(lease);
    }
    if (rc == 0 && out != NULL) {
        *out = c.answer;
    } else if (c.answer != NULL) {
        protobuf_c_message_free_unpacked(c.answer, NULL);
    }

    *out_lacks = made ? 0 : c.lacks;
    return rc;
}

int gfsi_delegation_change(struct gfsi_delegation *d, enum gfs_client_method method,
                           const ProtobufCMessage *request, ProtobufCMessage **out,
                           int64_t deadline, struct gfs_err *err)
{
    uint64_t lacks = 0;
    int rc = GFSI_NOT_DELEGATED;

    /* A rename may need two directories. */
    for (int i = 0; d->lease->opts.delegates && i < 3; i++) {
        rc = try_change(d, method, request, false, out, &lacks, deadline, err);
        if (lacks == 0 || !gfsi_delegation_acquire(d, lacks, method == GFS_CLIENT_METHOD_remove)) {
            break;
        }
    }
    return rc;
}

int gfsi_delegation_defer(struct gfsi_delegation *d,
                          const Goosefs__V1__SetAttributesRequest *request,
                          Goosefs__V1__SetAttributesResponse **out, int64_t deadline,
                          struct gfs_err *err)
{
    uint64_t lacks = 0;

    return try_change(d, GFS_CLIENT_METHOD_set_attributes, &request->base, true,
                      (ProtobufCMessage **)out, &lacks, deadline, err);
}
