/* Packs at a start. What is behind the last recorded file is cut off: no quota would count it. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/array.h>

#include "store/recover.h"

/* Returns whether they are extra copies. */
static bool add_files(struct gfsi_worker_pack *pack, uint64_t size)
{
    bool extra = false;
    struct gfs_buf records gfs_auto_buf;

    gfs_buf_init(&records, SIZE_MAX);
    gfsi_worker_pack_read_records(pack, size, &records);
    for (size_t i = 0; i < records.len / sizeof(struct gfsi_worker_packed); i++) {
        const struct gfsi_worker_packed *file =
            (struct gfsi_worker_packed *)(void *)records.data + i;

        if (!file->dropped) { /* of two, the newer one counts */
            gfsi_worker_packs_make_way(pack->object.store, file->inode_id, file->version_id);
        }
        if (!gfsi_worker_pack_add(pack, file)) {
            break;
        }
        extra = extra || file->extra;
        if (file->offset + file->length > pack->end) {
            pack->end = file->offset + file->length;
        }
    }
    return extra;
}

static void load_pack(struct gfsi_worker_dir *dir, uint64_t seq)
{
    struct gfsi_worker_pack *pack = gfsi_worker_pack_new(dir, seq);
    char path[GFSI_STORE_PATH];
    struct stat st;

    if (pack == NULL) {
        return;
    }
    pack->object.made = true;
    gfsi_worker_pack_path(&pack->object, path);

    const bool extra =
        stat(path, &st) == 0 && S_ISREG(st.st_mode) && add_files(pack, (uint64_t)st.st_size);

    gfsi_worker_pack_install(pack, extra ? GFSI_PRIORITY_EXTRA : GFSI_PRIORITY_NORMAL);
    pack->taken = pack->recorded = pack->n;

    const uint64_t bytes = gfsi_worker_pack_cost(pack->end, pack->taken);

    dir->space.used += bytes; /* also beyond a lowered quota: eviction follows */
    gfsi_worker_space_charge(&dir->space, &pack->object.space, bytes);
    if (truncate(path, pack->end) < 0) {
        gfsi_worker_object_leave(&pack->object);
    }
    gfsi_worker_object_unpin(&pack->object); /* an empty one leaves */
}

static int visit_file(void *seqs, int dir_fd, const char *dir_path, const char *name)
{
    char *end = NULL;
    const uint64_t seq = strtoull(name, &end, 16);

    (void)dir_path;
    if (end != name && *end == '\0') {
        gfs_buf_append(seqs, &seq, sizeof(seq));
    } else if (strcmp(end, ".index") != 0) {
        unlinkat(dir_fd, name, 0);
    }
    return 0;
}

int gfsi_worker_recover_packs(struct gfsi_worker_recovery *recovery, struct gfs_err *err)
{
    struct gfsi_worker_store *store = recovery->dir->store;
    const size_t before = store->packs->n_files;
    struct gfs_buf names gfs_auto_buf;

    gfs_buf_init(&names, sizeof(uint64_t) * 2 * GFSI_PACKS_MAX);

    const int rc = gfsi_worker_dir_scan(recovery->dir, "packs", false, visit_file, &names, err);
    uint64_t *seqs = (uint64_t *)(void *)names.data;
    const size_t n = names.len / sizeof(uint64_t);

    if (n > 0) {
        qsort(seqs, n, sizeof(uint64_t), gfs_array_compare_u64);
    }
    for (size_t i = 0; i < n; i++) {
        store->next_seq = seqs[i] > store->next_seq ? seqs[i] : store->next_seq;
        load_pack(recovery->dir, seqs[i]);
    }
    recovery->small_files = store->packs->n_files - before;
    return rc;
}
