#include "s3/order.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

/* What was asked for goes on being known as long as the key begins with it. */
static void move_to(struct gfsi_s3_order *order, const char *key)
{
    size_t same = 0;

    while (key[same] != '\0' && key[same] == order->last[same]) {
        same++;
    }
    memset(order->asked + same + 1, 0, sizeof(order->asked) - same - 1);
    snprintf(order->last, sizeof(order->last), "%s", key);
}

/* False when a key is not behind the one before. */
static bool follow(struct gfsi_s3_order *order, const struct gfs_ufs_listing *page)
{
    char keys[2][GFSI_S3_NAME_MAX + 2];
    const char *before = order->last;

    for (size_t i = 0; i < page->count; i++) {
        const struct gfs_ufs_entry *entry = &page->entries[i];
        char *key = keys[i % 2];

        snprintf(key, sizeof(keys[0]), "%s%s", entry->name,
                 entry->stat.type == GFS_UFS_DIRECTORY ? "/" : "");
        if (strcmp(before, key) >= 0) {
            return false;
        }
        before = key;
    }
    move_to(order, before);
    return true;
}

int gfsi_s3_order_page(struct gfsi_s3_order *order, struct gfs_ufs_listing *page, gfsi_s3_ask ask,
                       void *arg, char below[GFSI_S3_NAME_MAX + 1], struct gfs_err *err)
{
    static const struct gfs_ufs_stat directory = {
        .type = GFS_UFS_DIRECTORY, .size_known = true, .mode = 0555};

    below[0] = '\0';
    order->none = order->none || (page->count > 0 && !follow(order, page));
    if (order->none || page->count == 0) {
        return 0;
    }

    const char *first = page->entries[0].name;
    size_t len = strcspn(order->last, "/");

    for (size_t n = 1; n < len; n++) {
        if ((unsigned char)order->last[n] > '/' || order->asked[n]) {
            continue;
        }
        snprintf(below, GFSI_S3_NAME_MAX + 1, "%.*s", (int)n, order->last);
        if (strcmp(below, first) > 0) {
            return 0; /* far enough: this page has names before it */
        }

        int rc = ask(arg, below, err);

        if (rc == 0) {
            rc = gfsi_ufs_listing_add(page, SIZE_MAX, below, &directory);
            first = page->entries[0].name; /* the array may have moved; names have not */
        }
        if (rc < 0 && rc != GFS_ENOENT) {
            return rc;
        }
        order->asked[n] = true;
    }
    snprintf(below, GFSI_S3_NAME_MAX + 1, "%.*s", (int)len, order->last);
    return 0;
}
