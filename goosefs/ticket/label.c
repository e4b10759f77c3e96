#include <gfs/ticket/label.h>

#include <endian.h>
#include <string.h>

#define POSITION_SIZE 32 /* group, timeline, index and time */

static void put(uint8_t **at, uint64_t value, size_t size)
{
    value = htole64(value);
    memcpy(*at, &value, size);
    *at += size;
}

static uint64_t get(const uint8_t **at, size_t size)
{
    uint64_t value = 0;

    memcpy(&value, *at, size);
    *at += size;
    return le64toh(value);
}

void gfs_label_encode(const struct gfs_label *label, uint8_t out[GFS_LABEL_SIZE])
{
    uint8_t *at = out;

    put(&at, label->group, 8);
    put(&at, label->timeline, 8);
    put(&at, label->index, 8);
    put(&at, (uint64_t)label->time_ms, 8);
    put(&at, label->parent_id, 8);
    put(&at, label->path_hash, 8);
    put(&at, (label->flags & GFS_LABEL_INHERITS) != 0 ? label->base : label->length, 8);
    put(&at, (uint64_t)label->mtime_ms, 8);
    put(&at, label->mtime_ns, 4);
    put(&at, label->mode, 4);
    put(&at, label->uid, 4);
    put(&at, label->gid, 4);
    put(&at, label->flags, 4);
}

struct gfs_label gfs_label_decode(const uint8_t *data, size_t len)
{
    struct gfs_label label = {.group = 0};

    if (len < GFS_LABEL_SIZE) {
        return label;
    }
    label.group = get(&data, 8);
    label.timeline = get(&data, 8);
    label.index = get(&data, 8);
    label.time_ms = (int64_t)get(&data, 8);
    label.parent_id = get(&data, 8);
    label.path_hash = get(&data, 8);
    label.length = get(&data, 8);
    label.mtime_ms = (int64_t)get(&data, 8);
    label.mtime_ns = (uint32_t)get(&data, 4);
    label.mode = (uint32_t)get(&data, 4);
    label.uid = (uint32_t)get(&data, 4);
    label.gid = (uint32_t)get(&data, 4);
    label.flags = (uint32_t)get(&data, 4);
    if ((label.flags & GFS_LABEL_INHERITS) != 0) {
        label.base = label.length;
        label.length = 0;
    }
    return label;
}

bool gfs_label_same(const struct gfs_label *a, const struct gfs_label *b)
{
    uint8_t x[GFS_LABEL_SIZE];
    uint8_t y[GFS_LABEL_SIZE];

    gfs_label_encode(a, x);
    gfs_label_encode(b, y);
    return memcmp(x + POSITION_SIZE, y + POSITION_SIZE, GFS_LABEL_SIZE - POSITION_SIZE) == 0;
}
