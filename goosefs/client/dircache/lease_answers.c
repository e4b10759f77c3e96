/* Answers from the names cache, in the form that the masters would give them. */
#include "dircache/lease_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define PAGE       1000 /* of a listing without a limit */
#define ANSWER_MAX (UINT64_C(64) << 20)

static void *arena_alloc(void *arena, size_t size)
{
    return gfs_arena_alloc(arena, size);
}

static void arena_free(void *arena, void *p)
{
    (void)arena;
    (void)p;
}

Goosefs__V1__FileInfo *gfsi_lease_unpack(struct gfs_arena *arena, const void *bytes, size_t len)
{
    ProtobufCAllocator allocator = {arena_alloc, arena_free, arena};

    return goosefs__v1__file_info__unpack(arena != NULL ? &allocator : NULL, len, bytes);
}

static int answer_lookup(struct gfsi_lease *lease, const Goosefs__V1__LookupRequest *q,
                         ProtobufCMessage **out)
{
    struct gfs_buf buf gfs_auto_buf;
    uint64_t index;

    gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
    pthread_mutex_lock(&lease->mutex);
    const int rc =
        gfsi_names_lookup(lease->names, gfs_clock_mono(), q->parent_id, q->name, &buf, &index);
    pthread_mutex_unlock(&lease->mutex);
    if (rc != 1) {
        return rc == GFS_ENOENT ? rc : GFSI_NOT_KNOWN;
    }
    Goosefs__V1__LookupResponse *r = malloc(sizeof(*r));
    if (r != NULL) {
        goosefs__v1__lookup_response__init(r);
        r->info = goosefs__v1__file_info__unpack(NULL, buf.len, (const uint8_t *)buf.data);
        r->index = index;
        *out = &r->base;
    }
    return r != NULL ? 0 : GFSI_NOT_KNOWN;
}

static int answer_status(struct gfsi_lease *lease, const Goosefs__V1__GetStatusRequest *q,
                         ProtobufCMessage **out)
{
    struct gfs_buf buf gfs_auto_buf;
    uint64_t index;

    gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
    if (q->target == NULL || q->target->id == 0 || q->has_sync_interval || q->origin_error ||
        q->fresh || q->next_hole || (q->target->inode != 0) != lease->opts.by_inode) {
        return GFSI_NOT_KNOWN;
    }
    pthread_mutex_lock(&lease->mutex);
    const int rc = gfsi_names_find(lease->names, gfs_clock_mono(), q->target->id, &buf, &index);
    pthread_mutex_unlock(&lease->mutex);
    Goosefs__V1__GetStatusResponse *r = rc == 1 ? malloc(sizeof(*r)) : NULL;
    if (r != NULL) {
        goosefs__v1__get_status_response__init(r);
        r->info = goosefs__v1__file_info__unpack(NULL, buf.len, (const uint8_t *)buf.data);
        r->index = index;
        *out = &r->base;
    }
    return r != NULL ? 0 : GFSI_NOT_KNOWN;
}

/* ---- listings ------------------------------------------------------------------------------- */

struct page {
    struct gfs_buf records; /* as gfsi_names_list leaves them */
    size_t at;
    size_t max;
    uint64_t index;
    bool more;
};

static void page_fini(struct page *page)
{
    gfs_buf_fini(&page->records);
}

/* False: the cache does not have it. page_fini follows in any case. */
static bool page_init(struct page *page, struct gfsi_lease *lease,
                      const Goosefs__V1__ListStatusRequest *q)
{
    *page = (struct page){.max = q->limit != 0 ? q->limit : PAGE};
    gfs_buf_init(&page->records, ANSWER_MAX);
    if (lease == NULL || q->target == NULL || q->target->id == 0 || q->has_sync_interval ||
        q->recursive || q->tickets) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);

    return gfsi_names_list(lease->names, gfs_clock_mono(), q->target->id, q->after, page->max,
                           &page->records, &page->index, &page->more) == 1;
}

/* As gfsi_lease_unpack. */
static Goosefs__V1__FileInfo *page_next(struct page *page, struct gfs_arena *arena)
{
    const char *at = page->records.data + page->at;
    struct gfsi_names_record record;

    memcpy(&record, at, sizeof(record));
    page->at += sizeof(record) + record.length;

    Goosefs__V1__FileInfo *info = gfsi_lease_unpack(arena, at + sizeof(record), record.length);

    if (info != NULL && record.partial) {
        info->node = 0; /* the name has to be looked up */
    }
    return info;
}

static int answer_list(struct gfsi_lease *lease, const Goosefs__V1__ListStatusRequest *q,
                       ProtobufCMessage **out)
{
    struct page page __attribute__((cleanup(page_fini)));
    Goosefs__V1__ListStatusResponse *r = page_init(&page, lease, q) ? malloc(sizeof(*r)) : NULL;

    if (r == NULL) {
        return GFSI_NOT_KNOWN;
    }

    goosefs__v1__list_status_response__init(r);
    r->index = page.index;
    r->more = page.more;
    r->entries = (Goosefs__V1__FileInfo **)malloc(page.max * sizeof(*r->entries));
    while (page.at < page.records.len) {
        Goosefs__V1__FileInfo *info = r->entries != NULL ? page_next(&page, NULL) : NULL;

        if (info == NULL) {
            goosefs__v1__list_status_response__free_unpacked(r, NULL);
            return GFSI_NOT_KNOWN;
        }
        r->entries[r->n_entries++] = info;
    }

    *out = &r->base;
    return 0;
}

int gfsi_lease_answer(struct gfsi_lease *lease, enum gfs_client_method method, const void *request,
                      ProtobufCMessage **out)
{
    return method == GFS_CLIENT_METHOD_lookup        ? answer_lookup(lease, request, out)
           : method == GFS_CLIENT_METHOD_list_status ? answer_list(lease, request, out)
                                                     : answer_status(lease, request, out);
}

static int ask_for_each(struct gfs_client *client, const Goosefs__V1__ListStatusRequest *request,
                        gfs_client_entry_fn each, void *arg, bool *out_more, struct gfs_err *err)
{
    Goosefs__V1__ListStatusResponse *response = NULL;
    const int rc = gfs_client_list_status(client, request, &response, 0, err);
    size_t i = 0;

    if (rc != 0) {
        return rc;
    }

    while (i < response->n_entries && each(arg, response->entries[i], response->index)) {
        i++;
    }

    *out_more = i < response->n_entries || response->more;
    goosefs__v1__list_status_response__free_unpacked(response, NULL);
    return 0;
}

int gfs_client_list_each(struct gfs_client *client, const Goosefs__V1__ListStatusRequest *request,
                         gfs_client_entry_fn each, void *arg, bool *out_more, struct gfs_err *err)
{
    struct gfsi_lease *lease = __atomic_load_n(&client->lease, __ATOMIC_ACQUIRE);
    struct gfs_arena arena gfs_auto_arena = GFS_ARENA_INIT(ANSWER_MAX);
    struct page page __attribute__((cleanup(page_fini)));
    bool wanted = true;

    if (!page_init(&page, lease, request)) {
        return ask_for_each(client, request, each, arg, out_more, err);
    }

    __atomic_store_n(&lease->used, gfs_clock_mono(), __ATOMIC_RELAXED);
    while (wanted && page.at < page.records.len) {
        const Goosefs__V1__FileInfo *info = page_next(&page, &arena);

        if (info == NULL) {
            return gfs_err_set(err, GFS_ENOMEM, "out of memory");
        }
        wanted = each(arg, info, page.index);
        gfs_arena_clear(&arena);
    }

    *out_more = !wanted || page.more;
    return 0;
}
