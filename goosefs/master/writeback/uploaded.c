#include "writeback/uploaded_priv.h"

#include "writeback/steps_priv.h"

#define WAYS 8 /* rows that a key may have */

/* The key's row, or else the one that it would replace. */
static struct gfsi_master_uploaded *row_for(struct gfsi_master_follow *f, uint64_t key)
{
    struct gfsi_master_uploaded *oldest = &f->uploaded[key % GFSI_UPLOADED_MAX];

    for (size_t i = 0; i < WAYS; i++) {
        struct gfsi_master_uploaded *row = &f->uploaded[(key + i) % GFSI_UPLOADED_MAX];

        if (row->key == key) {
            return row;
        }
        oldest = row->begun < oldest->begun ? row : oldest;
    }

    return oldest;
}

static void put(struct gfsi_master_follow *f, uint64_t key, uint64_t begun)
{
    *row_for(f, key) = (struct gfsi_master_uploaded){.key = key, .begun = begun};
}

/* Of the inode under its present name: the rename of a dirty file deletes its object. */
static uint64_t file_key(const uint64_t keys[GFSI_DIRTY_KEYS])
{
    return keys[0] ^ keys[1];
}

void gfsi_master_uploaded_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    if (step->work.kind == GFSI_WORK_UPLOAD) {
        put(f, file_key(step->dirty_keys), step->work.mark);
        put(f, step->dirty_keys[1], step->work.mark);
    }
}

static bool has(struct gfsi_master_follow *f, uint64_t key, uint64_t index)
{
    const struct gfsi_master_uploaded *row = row_for(f, key);

    return row->key == key && row->begun > index;
}

bool gfsi_master_uploaded_since(struct gfsi_master_follow *f, const struct gfsi_master_inode *inode,
                                uint64_t index, bool by_name)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    uint64_t keys[GFSI_DIRTY_KEYS];

    /* Hard links are copied only from a clean file. */
    if (inode->links > 0 || (inode->flags & (GFSI_DIRECTORY | GFSI_ABSENT | GFSI_MOVED)) != 0) {
        return false;
    }

    gfsi_master_rest_keys(f, inode, keys);
    return has(f, by_name ? keys[1] : file_key(keys), index);
}
