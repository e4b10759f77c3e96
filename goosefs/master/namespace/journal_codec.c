/* Journal entries as bytes, and every rule that the state machine relies on: the same function tells
 * who proposes an entry and who applies it. */
#include "namespace/journal_priv.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/str.h>
#include <gfs/ticket/change_log.h>
#include <gfs/ticket/holes.h>

#include "namespace/locks_priv.h"
#include "namespace/ns_priv.h"
#include "namespace/delegation_priv.h"

#define SETTING_KEY_MAX   255
#define SETTING_VALUE_MAX 65536
#define LINK_MAX          (GFSI_PATH_MAX - 1)

int gfsi_master_journal_encode(const Goosefs__V1__JournalEntry *entry, struct gfs_buf *out)
{
    char *room = gfs_buf_reserve(out, goosefs__v1__journal_entry__get_packed_size(entry));

    if (room == NULL) {
        return out->error;
    }

    gfs_buf_commit(out, goosefs__v1__journal_entry__pack(entry, (uint8_t *)room));
    return 0;
}

static int check_child(const Goosefs__V1__InodeEntry *child, struct gfs_err *err)
{
    if (child == NULL || !gfs_name_valid((const char *)child->name.data, child->name.len)) {
        return gfs_err_set(err, GFS_EINVAL, "the name of an entry is not valid");
    }

    if (strlen(child->version) > GFSI_VERSION_MAX || strlen(child->owner) > GFSI_OWNER_MAX ||
        strlen(child->group) > GFSI_OWNER_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "version, owner or group of an entry is too long");
    }

    return child->link.len == 0 || (!child->directory && child->link.len <= LINK_MAX &&
                                    memchr(child->link.data, 0, child->link.len) == NULL)
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "a bad link");
}

static int check_listing(const Goosefs__V1__SyncDirectoryEntry *sync, struct gfs_err *err)
{
    int rc = 0;

    if (sync->listing_id == 0 || sync->n_children > GFSI_BATCH_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "a listing without an id, or of too many entries");
    }

    rc = sync->itself != NULL ? check_child(sync->itself, err) : 0;
    for (size_t i = 0; i < sync->n_children && rc == 0; i++) {
        rc = check_child(sync->children[i], err);
    }

    return rc;
}

/* Absolute, normalised, of valid names. */
static int check_path(const char *path, struct gfs_err *err)
{
    char normal[GFSI_PATH_MAX];

    if (gfs_path_normalize(path, normal, sizeof(normal)) != 0 || strcmp(normal, path) != 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "mount point '%.256s' is not an absolute path of up to "
                           "%d bytes",
                           path, GFSI_PATH_MAX - 1);
    }

    for (const char *p = path; *p == '/' && p[1] != '\0'; p += 1 + strcspn(p + 1, "/")) {
        if (!gfs_name_valid(p + 1, strcspn(p + 1, "/"))) {
            return gfs_err_set(err, GFS_EINVAL,
                               "mount point '%.256s': a name is longer than %d bytes", path,
                               GFSI_NAME_MAX);
        }
    }

    return 0;
}

static int check_mount(const Goosefs__V1__MountEntry *mount, struct gfs_err *err)
{
    size_t bytes = 0;
    int rc = check_path(mount->path, err);

    if (rc != 0) {
        return rc;
    }

    if (*mount->ufs_uri == '\0' || strlen(mount->ufs_uri) >= GFSI_URI_MAX) {
        return gfs_err_set(err, GFS_EINVAL,
                           "mount %.256s: the UFS URI is empty or longer than %d bytes",
                           mount->path, GFSI_URI_MAX - 1);
    }

    for (size_t i = 0; i < mount->n_properties; i++) {
        bytes += strlen(mount->properties[i]->key) + strlen(mount->properties[i]->value);
    }

    if (mount->n_properties > GFSI_PROPS_MAX || bytes > GFSI_PROPS_BYTES_MAX) {
        return gfs_err_set(err, GFS_EINVAL,
                           "mount %.256s: more than %d properties or %d bytes of them", mount->path,
                           GFSI_PROPS_MAX, GFSI_PROPS_BYTES_MAX);
    }

    return 0;
}

static int check_pins(const Goosefs__V1__PinVersionsEntry *entry, struct gfs_err *err)
{
    for (size_t i = 0; i < entry->n_pins; i++) {
        size_t len = strlen(entry->pins[i]->version);

        if (len == 0 || len > GFSI_VERSION_MAX) {
            return gfs_err_set(err, GFS_EINVAL, "a version that is empty, or too long");
        }

        if (entry->pins[i]->name.len > GFSI_NAME_MAX) {
            return gfs_err_set(err, GFS_EINVAL, "a name that is too long");
        }
    }

    const Goosefs__V1__MetadataSaved *saved = entry->saved;

    if (saved != NULL &&
        (strlen(saved->version) > GFSI_VERSION_MAX || saved->name.len > GFSI_NAME_MAX ||
         (saved->link && !gfs_name_valid((const char *)saved->name.data, saved->name.len)))) {
        return gfs_err_set(err, GFS_EINVAL, "saved metadata with a bad name or version");
    }

    return entry->n_pins <= GFSI_BATCH_MAX ? 0 : gfs_err_set(err, GFS_EINVAL, "too many versions");
}

static int check_setting(const Goosefs__V1__SettingEntry *setting, struct gfs_err *err)
{
    if (*setting->key == '\0' || strlen(setting->key) > SETTING_KEY_MAX ||
        strlen(setting->value) > SETTING_VALUE_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "a setting without a name, or too long");
    }

    return 0;
}

static int check_name(const ProtobufCBinaryData *name, struct gfs_err *err)
{
    if (name->len > GFSI_NAME_MAX) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "a name is longer than %d bytes", GFSI_NAME_MAX);
    }

    return gfs_name_valid((const char *)name->data, name->len)
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "a name is not valid");
}

static int check_create(const Goosefs__V1__CreateEntry *create, struct gfs_err *err)
{
    if (create->link.len > LINK_MAX) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "a symbolic link is longer than %d bytes",
                           LINK_MAX);
    }

    if ((create->link.len > 0 && memchr(create->link.data, 0, create->link.len) != NULL) ||
        (create->directory != 0) + (create->link.len > 0) + (create->writer != 0) +
                (create->special != 0) >
            1) {
        return gfs_err_set(err, GFS_EINVAL, "a bad link, or two kinds of inode in one");
    }

    if (create->special != 0 && create->special != S_IFIFO && create->special != S_IFSOCK &&
        create->special != S_IFCHR && create->special != S_IFBLK) {
        return gfs_err_set(err, GFS_EINVAL, "a special file of an unknown type");
    }

    if (create->n_workers > GFSI_HOLDERS_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "too many workers");
    }

    return check_name(&create->name, err);
}

static int check_rename(const Goosefs__V1__RenameEntry *rename, struct gfs_err *err)
{
    int rc = check_name(&rename->name, err);

    if (rename->no_replace && rename->exchange) {
        return gfs_err_set(err, GFS_EINVAL, "a rename that is to exchange, and not to replace");
    }

    rc = rc != 0 ? rc : check_name(&rename->to_name, err);
    return rc != 0 || rename->keep_as.len == 0 ? rc : check_name(&rename->keep_as, err);
}

static int check_write(const Goosefs__V1__WriteEntry *write, struct gfs_err *err)
{
    if (!gfs_holes_are_valid(write->holes, write->n_holes, write->length)) {
        return gfs_err_set(err, GFS_EINVAL,
                           "holes that overlap, lie behind the end, or are too many");
    }

    return write->writer != 0 && write->n_workers <= GFSI_HOLDERS_MAX && write->length <= INT64_MAX
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "no writer, too many workers, or too long");
}

static int check_xattr(const Goosefs__V1__SetXattrEntry *xattr, struct gfs_err *err)
{
    const ProtobufCBinaryData *name = &xattr->name;

    if (name->len == 0 || name->len > GFSI_NAME_MAX || memchr(name->data, 0, name->len) != NULL ||
        xattr->value.len > GFSI_XATTR_MAX) {
        return gfs_err_set(err, GFS_ERANGE,
                           "an attribute with a bad name, or of more than %d bytes",
                           GFSI_XATTR_MAX);
    }

    return 0;
}

static int check_steps(const Goosefs__V1__OriginStepsEntry *entry, struct gfs_err *err)
{
    for (size_t i = 0; i < entry->n_steps; i++) {
        if (strlen(entry->steps[i]->version) > GFSI_VERSION_MAX) {
            return gfs_err_set(err, GFS_EINVAL, "a version that is too long");
        }

        if (entry->steps[i]->name.len > GFSI_NAME_MAX) {
            return gfs_err_set(err, GFS_EINVAL, "a name that is too long");
        }
    }

    return entry->n_steps <= GFSI_STEPS_MAX ? 0 : gfs_err_set(err, GFS_EINVAL, "too many steps");
}

static int check_lock(const Goosefs__V1__LockEntry *lock, struct gfs_err *err)
{
    return lock->client != 0 && lock->type <= GFSI_LOCK_EXCLUSIVE && lock->start <= lock->end &&
                   lock->end <= GFSI_LOCK_END
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "a lock without a client, or with a bad range");
}

static int check_delegate(const Goosefs__V1__DelegateEntry *e, struct gfs_err *err)
{
    if (e->n_more > GFS_DELEGATION_MORE_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "a delegation of too many directories at once");
    }

    return e->delegation != 0 || (e->count >= 2 && e->count <= GFSI_DELEGATION_IDS &&
                                  e->n_workers > 0 && e->n_workers <= GFSI_HOLDERS_MAX)
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "a delegation without ids or workers, or too many");
}

int gfsi_master_journal_check(const Goosefs__V1__JournalEntry *entry, struct gfs_err *err)
{
    if (entry->operation_id.len != 0 && entry->operation_id.len != GFSI_OP_ID_SIZE) {
        return gfs_err_set(err, GFS_EINVAL, "operation_id has %zu bytes instead of %d",
                           entry->operation_id.len, GFSI_OP_ID_SIZE);
    }

    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY:
        return check_listing(entry->sync_directory, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_CHILD:
        return check_child(entry->sync_child->child, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT: return check_mount(entry->mount, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT: return check_mount(entry->remount, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UNMOUNT: return check_path(entry->unmount->path, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING: return check_setting(entry->setting, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS: return check_pins(entry->pin_versions, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_TICKET_KEY:
        return entry->ticket_key->key.len == GFSI_TICKET_KEY_SIZE
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "a key of another length");
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE: return check_create(entry->create, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE: return check_name(&entry->remove->name, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME: return check_rename(entry->rename, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LINK: return check_name(&entry->link->to_name, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES: return 0;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_PERSIST: return 0;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UPLOAD:
        return strlen(entry->upload->upload) <= GFSI_UPLOAD_MAX
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "the name of an upload is too long");
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_HOLDERS:
        return entry->holders->n_workers > 0 && entry->holders->n_workers <= GFSI_HOLDERS_MAX
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "no workers, or too many");
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE: return check_write(entry->write, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR: return check_xattr(entry->set_xattr, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_ORIGIN_STEPS:
        return check_steps(entry->origin_steps, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LOCK: return check_lock(entry->lock, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_DELEGATE: return check_delegate(entry->delegate, err);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_BATCH: return 0; /* ns_batch.c checks each record */
    default: return gfs_err_set(err, GFS_EUNSUPPORTED, "an entry of an unknown type");
    }
}

/* protobuf-c answers NULL for bad bytes and for lack of memory. Only the first is the entry's fault
 * and thus the same on every master. */
static void *note_alloc(void *lacking, size_t size)
{
    void *p = malloc(size);

    *(bool *)lacking = *(bool *)lacking || p == NULL;
    return p;
}

static void note_free(void *lacking, void *p)
{
    (void)lacking;
    free(p);
}

int gfsi_master_journal_decode(const void *data, size_t len, Goosefs__V1__JournalEntry **out,
                               struct gfs_err *err)
{
    bool lacking = false;
    ProtobufCAllocator allocator = {note_alloc, note_free, &lacking};
    Goosefs__V1__JournalEntry *entry =
        len > GFSI_ENTRY_MAX ? NULL : goosefs__v1__journal_entry__unpack(&allocator, len, data);
    int rc;

    if (entry == NULL) {
        return lacking ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
                       : gfs_err_set(err, GFS_EPROTO, "not a journal entry");
    }

    rc = gfsi_master_journal_check(entry, err);
    if (rc != 0) {
        gfsi_master_journal_free(entry);
        return rc;
    }

    *out = entry;
    return 0;
}

void gfsi_master_journal_free(Goosefs__V1__JournalEntry *entry)
{
    goosefs__v1__journal_entry__free_unpacked(entry, NULL);
}
