#include "namespace/freeze_priv.h"

#include <inttypes.h>
#include <stdio.h>

#include <gfs/base/str.h>

#define PREFIX "freeze."

void gfsi_master_freeze_key(uint32_t mount_id, char out[GFSI_FREEZE_KEY_MAX])
{
    snprintf(out, GFSI_FREEZE_KEY_MAX, PREFIX "%" PRIu32, mount_id);
}

bool gfsi_master_freeze_begins(const Goosefs__V1__SettingEntry *setting)
{
    return gfs_str_has_prefix(setting->key, PREFIX) && *setting->value != '\0';
}

int64_t gfsi_master_view_freeze_left(struct gfsi_master_view *view, uint32_t mount_id,
                                     int64_t now_ms)
{
    char key[GFSI_FREEZE_KEY_MAX];
    char value[24];
    int64_t since_ms;

    gfsi_master_freeze_key(mount_id, key);

    const int rc = gfsi_master_view_setting(view, key, value, sizeof(value));

    if (rc != 0 || gfs_parse_i64(value, 0, INT64_MAX / 2, &since_ms) != 0) {
        return rc == GFS_EIO ? rc : 0;
    }

    /* The time of a leader whose clock was far ahead must not freeze the namespace until then. */
    return now_ms > since_ms - GFSI_FREEZE_MS && now_ms < since_ms + GFSI_FREEZE_MS
               ? since_ms + GFSI_FREEZE_MS - now_ms
               : 0;
}

int gfsi_master_view_is_frozen(struct gfsi_master_view *view, uint32_t mount_id, int64_t now_ms)
{
    int64_t left = gfsi_master_view_freeze_left(view, GFSI_FREEZE_ALL, now_ms);

    left = left != 0 ? left : gfsi_master_view_freeze_left(view, mount_id, now_ms);
    return left < 0 ? (int)left : left > 0;
}

static int find_name(struct gfsi_master_view *view, uint64_t dir, const ProtobufCBinaryData *name,
                     struct gfsi_master_inode *out)
{
    return gfsi_master_view_child(view, dir, (const char *)name->data, name->len, out);
}

/* The inode that an entry changes, or the directory in which it makes one. NOENT if a freeze lets the entry pass: it is no change
 * by a client, or write-back needs it to come to an end. */
static int find_subject(struct gfsi_master_view *view, const Goosefs__V1__JournalEntry *entry,
                        struct gfsi_master_inode *out)
{
    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE:
        return gfsi_master_view_inode(view, entry->create->parent_id, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_DELEGATE:
        return gfsi_master_view_inode(view, entry->delegate->directory_id, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LINK:
        return gfsi_master_view_inode(view, entry->link->inode_id, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES:
        return gfsi_master_view_inode(view, entry->set_attributes->inode_id, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE:
        return entry->write->opens ? gfsi_master_view_inode(view, entry->write->inode_id, out)
                                   : GFS_ENOENT;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME: /* with an id, it is the leader's own */
        return entry->rename->inode_id == 0
                   ? find_name(view, entry->rename->parent_id, &entry->rename->name, out)
                   : GFS_ENOENT;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE: {
        const int rc = find_name(view, entry->remove->parent_id, &entry->remove->name, out);

        /* The last close of an unlinked file. Its hidden object would stay at the origin. */
        return rc == 0 && gfsi_master_is_removed(out) ? GFS_ENOENT : rc;
    }
    default: return GFS_ENOENT;
    }
}

int gfsi_master_view_freeze_in_way(struct gfsi_master_view *view,
                                   const Goosefs__V1__JournalEntry *entry, int64_t now_ms)
{
    char key[GFSI_FREEZE_KEY_MAX] = PREFIX;
    struct gfsi_master_inode subject;
    int rc = gfsi_master_view_next_setting(view, key, sizeof(key));

    if (rc != 1 || !gfs_str_has_prefix(key, PREFIX)) {
        return rc < 0 ? rc : 0;
    }

    rc = find_subject(view, entry, &subject);
    if (rc != 0) {
        return rc == GFS_EIO ? rc : 0; /* the entry has its own answer to what is missing */
    }

    /* An open file is unsaved anyway, and programs rename it or set its attributes before they close it. */
    return (subject.flags & GFSI_OPEN) != 0
               ? 0
               : gfsi_master_view_is_frozen(view, subject.mount_id, now_ms);
}
