#include "dircache/deferred_priv.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/err.h>
#include <gfs/ticket/change_log.h>

struct bounds {
    size_t start, end;
};

struct entry {
    uint64_t log_end;
    const uint8_t *request;
    size_t len;
};

static struct bounds bounds_of(const struct gfsi_deferred *d)
{
    const uint64_t stored = d->memory != NULL ? d->memory->bounds : 0;
    const struct bounds b = {.start = stored >> 32, .end = (uint32_t)stored};

    return b.start < b.end && b.end <= d->capacity ? b : (struct bounds){.start = 0};
}

static void set_bounds(struct gfsi_deferred *d, struct bounds b)
{
    if (d->memory != NULL) {
        __atomic_store_n(&d->memory->bounds, (uint64_t)b.start << 32 | b.end, __ATOMIC_RELEASE);
    }
}

/* Moves b->start behind the entry. False: there is none. */
static bool next_entry(const struct gfsi_deferred *d, struct bounds *b, struct entry *out)
{
    const uint8_t *body = NULL;
    size_t len = 0;

    if (b->start == b->end ||
        !gfs_change_log_next(d->memory->entries, b->end, &b->start, &body, &len) ||
        len < sizeof(out->log_end)) {
        return false;
    }

    memcpy(&out->log_end, body, sizeof(out->log_end));
    out->request = body + sizeof(out->log_end);
    out->len = len - sizeof(out->log_end);
    return true;
}

void gfsi_deferred_init(struct gfsi_deferred *d, void *memory, size_t size)
{
    *d = (struct gfsi_deferred){.memory = NULL};
    if (memory == NULL || size <= sizeof(*d->memory)) {
        return;
    }

    d->memory = memory;
    d->capacity = size - sizeof(*d->memory);
}

bool gfsi_deferred_is_harmless(const Goosefs__V1__FileInfo *file,
                               const Goosefs__V1__SetAttributesRequest *request)
{
    const uint32_t mode = request->set_mode ? request->mode : file->mode;
    const bool disowns = request->set_uid && strcmp(file->owner, "0") != 0 &&
                         request->uid != strtoul(file->owner, NULL, 10);
    const bool regroups = request->set_gid && (file->mode & S_IRWXG) != 0 &&
                          request->gid != strtoul(file->group, NULL, 10);

    return !disowns && !regroups && (file->mode & ~mode & ALLPERMS) == 0 &&
           (mode & (S_ISUID | S_ISGID)) == 0;
}

bool gfsi_deferred_add(struct gfsi_deferred *d, const Goosefs__V1__SetAttributesRequest *request,
                       uint64_t log_end)
{
    struct bounds b = bounds_of(d);
    const size_t len = sizeof(log_end) + protobuf_c_message_get_packed_size(&request->base);

    if (d->memory == NULL || d->stopped || gfsi_deferred_is_orphaned(d) ||
        GFS_CHANGE_LOG_HEAD + len > d->capacity - b.end) {
        return false;
    }

    uint8_t *body = d->memory->entries + b.end + GFS_CHANGE_LOG_HEAD;

    memcpy(body, &log_end, sizeof(log_end));
    protobuf_c_message_pack(&request->base, body + sizeof(log_end));
    gfs_change_log_seal(body - GFS_CHANGE_LOG_HEAD, len);
    b.end += GFS_CHANGE_LOG_HEAD + len;
    set_bounds(d, b);
    d->log_end = log_end;
    return true;
}

void gfsi_deferred_clear(struct gfsi_deferred *d)
{
    set_bounds(d, (struct bounds){.start = 0});
    d->log_end = 0;
}

void gfsi_deferred_logged(struct gfsi_deferred *d, uint64_t length)
{
    struct entry entry;

    if (d->log_end == 0) {
        return;
    }
    if (length >= d->log_end) {
        gfsi_deferred_clear(d);
        return;
    }
    for (struct bounds b = bounds_of(d); next_entry(d, &b, &entry) && entry.log_end <= length;) {
        set_bounds(d, b);
    }
}

void gfsi_deferred_orphan(struct gfsi_deferred *d)
{
    d->log_end = 0;
}

bool gfsi_deferred_is_orphaned(const struct gfsi_deferred *d)
{
    return d->log_end == 0 && bounds_of(d).end > 0;
}

int gfsi_deferred_repeat(const struct gfsi_deferred *d,
                         int (*send)(void *arg, Goosefs__V1__SetAttributesRequest *request),
                         void *arg)
{
    struct entry entry;
    int rc = 0;

    for (struct bounds b = bounds_of(d); rc == 0 && next_entry(d, &b, &entry);) {
        Goosefs__V1__SetAttributesRequest *request =
            goosefs__v1__set_attributes_request__unpack(NULL, entry.len, entry.request);

        rc = request != NULL ? send(arg, request) : GFS_ENOMEM;
        goosefs__v1__set_attributes_request__free_unpacked(request, NULL);
    }
    return rc;
}
