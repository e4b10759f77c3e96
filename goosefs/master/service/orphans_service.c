/* Orphans: lists the written files that the journal does not account for, with tickets to read them, and has workers
 * delete those that an operator has restored or given up. */
#include "service/change_priv.h"

#include <stdlib.h>

#include <gfs/base/auto.h>

#include "orphans/orphans_priv.h"
#include "registry/placement_priv.h"

#define PAGE_FILES  200
#define DISCARD_MAX 1000

/* The files with the lowest ids behind `after`. */
struct page {
    struct gfsi_master_request *r;
    uint64_t after;
    uint64_t ids[PAGE_FILES + 1]; /* ascending */
    size_t n;
    struct gfs_buf copies; /* of Goosefs__V1__Orphan * */
    int rc;
};

static void choose(void *arg, const struct gfsi_master_orphan *orphan)
{
    struct page *p = arg;
    const uint64_t id = gfsi_master_file_key(orphan->file);
    size_t at = p->n;

    if (!orphan->first || id <= p->after || (at > PAGE_FILES && id > p->ids[PAGE_FILES])) {
        return;
    }

    at = at > PAGE_FILES ? PAGE_FILES : p->n++;
    for (; at > 0 && p->ids[at - 1] > id; at--) {
        p->ids[at] = p->ids[at - 1];
    }

    p->ids[at] = id;
}

static void add(void *arg, const struct gfsi_master_orphan *orphan)
{
    struct page *p = arg;
    struct gfs_arena *arena = &p->r->arena;
    const Goosefs__V1__WrittenFile *from = orphan->file;
    const uint64_t id = gfsi_master_file_key(from);

    if (p->rc != 0 || id <= p->after || id > p->ids[p->n - 1]) {
        return;
    }

    Goosefs__V1__Orphan *row = gfs_arena_alloc(arena, sizeof(*row));
    Goosefs__V1__WrittenFile *file = gfs_arena_alloc(arena, sizeof(*file));

    if (row == NULL || file == NULL) {
        p->rc = GFS_ENOMEM;
        return;
    }

    *file = *from;
    file->path = gfs_arena_strdup(arena, from->path);
    file->label.data =
        (uint8_t *)gfs_arena_dup(arena, (const char *)from->label.data, from->label.len);
    goosefs__v1__orphan__init(row);
    row->worker = orphan->worker;
    row->live =
        gfsi_master_placement_is_live(p->r->m->placement, orphan->worker, gfsi_master_now_ms());
    row->file = file;

    /* The ticket leaves the length open, so that reading does not seal a file that somebody still writes. */
    const struct gfs_write_ticket ticket = {
        .inode_id = file->inode_id, .file_id = file->writer, .length_max = INT64_MAX, .path = ""};

    p->rc = file->path == NULL || file->label.data == NULL
                ? GFS_ENOMEM
                : gfsi_master_info_sign_write_ticket(p->r, &ticket, &row->ticket, NULL);
    p->rc = p->rc != 0 ? p->rc : gfs_buf_append(&p->copies, &row, sizeof(Goosefs__V1__Orphan *));
}

static int by_id(const void *a, const void *b)
{
    const uint64_t x = gfsi_master_file_key((*(Goosefs__V1__Orphan *const *)a)->file);
    const uint64_t y = gfsi_master_file_key((*(Goosefs__V1__Orphan *const *)b)->file);

    return (x > y) - (x < y);
}

static int list(struct gfsi_master_request *r, uint64_t term, uint64_t after)
{
    Goosefs__V1__OrphansResponse response = GOOSEFS__V1__ORPHANS_RESPONSE__INIT;
    struct page p = {.r = r, .after = after};
    const struct gfsi_master_orphans_state state =
        gfsi_master_orphans_each(r->m->orphans, term, choose, &p);

    response.unchecked_workers = state.unchecked_workers;
    response.overflow = state.overflow;
    response.more = p.n > PAGE_FILES;
    p.n -= response.more ? 1 : 0;
    gfs_buf_init(&p.copies, SIZE_MAX);
    if (p.n > 0) {
        gfsi_master_orphans_each(r->m->orphans, term, add, &p);
    }

    response.orphans = (Goosefs__V1__Orphan **)(void *)p.copies.data;
    response.n_orphans = p.copies.len / sizeof(Goosefs__V1__Orphan *);
    if (p.rc == 0 && response.n_orphans > 0) {
        qsort(response.orphans, response.n_orphans, sizeof(Goosefs__V1__Orphan *), by_id);
    }

    if (p.rc == 0) {
        gfs_rpc_reply(r->call, &response.base);
    }

    gfs_buf_fini(&p.copies);
    return p.rc;
}

int gfsi_master_run_orphans(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__OrphansRequest *q = (const Goosefs__V1__OrphansRequest *)r->message;
    const Goosefs__V1__OrphansResponse response = GOOSEFS__V1__ORPHANS_RESPONSE__INIT;
    const uint64_t term = gfsi_master_write_term(r);

    if (q->n_discard == 0) {
        return list(r, term, q->after);
    }

    if (q->n_discard > DISCARD_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "at most %d orphans are discarded in one call",
                           DISCARD_MAX);
    }

    for (size_t i = 0; i < q->n_discard; i++) {
        gfsi_master_orphans_discard(r->m->orphans, term, q->discard[i], q->shorter_than);
    }

    gfs_rpc_reply(r->call, &response.base);
    return 0;
}
