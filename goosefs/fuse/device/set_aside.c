#include "device/set_aside.h"

#include <string.h>

#include "device/kernel.h"

#define LENGTH_SIZE sizeof(uint32_t) /* a slot is empty while its first word is 0 */

static struct fuse_in_header header_of(const struct gfs_session_slot *slot)
{
    struct fuse_in_header h;

    memcpy(&h, slot->data, sizeof(h));
    return h;
}

void gfsi_fuse_set_aside_adopt(struct gfsi_fuse_set_aside *t, struct gfs_session *session)
{
    if (!GFS_SESSION_HAS(session, set_aside)) {
        return;
    }

    t->table = session->set_aside;
    for (size_t i = 0; i < GFS_SESSION_SLOTS; i++) {
        const struct fuse_in_header h = header_of(&session->slots[i]);

        if (h.len != 0) {
            gfsi_fuse_set_aside_remove(t, h.unique);
        }
    }
    for (size_t i = 0; i < GFS_SESSION_SET_ASIDE_MAX; i++) {
        t->inherited[i] = t->table[i].unique != 0;
    }
}

bool gfsi_fuse_set_aside_add(struct gfsi_fuse_set_aside *t, struct gfs_session_slot *slot)
{
    if (slot == NULL) {
        return true;
    }

    const struct fuse_in_header h = header_of(slot);

    if (t->table == NULL || h.len > sizeof(t->table->request)) {
        return false;
    }
    for (size_t i = 0; i < GFS_SESSION_SET_ASIDE_MAX; i++) {
        uint64_t none = 0;

        if (__atomic_compare_exchange_n(&t->table[i].unique, &none, h.unique, false,
                                        __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)) {
            memcpy(t->table[i].request, slot->data, h.len);
            __atomic_store_n((uint32_t *)(void *)slot->data, 0, __ATOMIC_SEQ_CST);
            return true;
        }
    }
    return false;
}

void gfsi_fuse_set_aside_remove(struct gfsi_fuse_set_aside *t, uint64_t unique)
{
    for (size_t i = 0; t->table != NULL && i < GFS_SESSION_SET_ASIDE_MAX; i++) {
        if (__atomic_load_n(&t->table[i].unique, __ATOMIC_SEQ_CST) == unique) {
            __atomic_store_n(&t->table[i].unique, 0, __ATOMIC_SEQ_CST);
            return;
        }
    }
}

uint64_t gfsi_fuse_set_aside_take_inherited(struct gfsi_fuse_set_aside *t,
                                            struct gfs_session_slot *slot)
{
    bool *inherited = memchr(t->inherited, true, sizeof(t->inherited));

    if (inherited == NULL) {
        return 0;
    }

    struct gfs_session_set_aside *entry = &t->table[inherited - t->inherited];
    const uint64_t unique = entry->unique;
    uint32_t length;

    *inherited = false;
    memcpy(&length, entry->request, LENGTH_SIZE);
    memcpy(slot->data + LENGTH_SIZE, entry->request + LENGTH_SIZE,
           sizeof(entry->request) - LENGTH_SIZE);
    __atomic_store_n((uint32_t *)(void *)slot->data, length, __ATOMIC_SEQ_CST);
    __atomic_store_n(&entry->unique, 0, __ATOMIC_SEQ_CST);
    return unique;
}
