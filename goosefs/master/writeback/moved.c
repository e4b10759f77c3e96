#include "writeback/moved_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/sha.h>

#include <gfs/base/array.h>
#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/ufs/ufs.h>

#include "namespace/ns_priv.h"
#include "quorum/quorum_priv.h"

#define PREFIX      "moved.%016" PRIx64 "." /* then the first hash of the page */
#define SINCE       "since"                 /* ... or this */
#define KEY_MAX     48
#define DIGITS      16
#define PAGE_HASHES 2048
#define PAGE_SIZE   (PAGE_HASHES * DIGITS + 1)
#define ERASES_MAX  64 /* in flight: a log of targets has a page for each directory */
#define LOG_MAX     ((size_t)1 << 30) /* bytes in memory: 134 million objects */

/* Nobody can make another object that looks the same. */
static uint64_t hash_of(const char *path, const char *detail)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    char text[GFSI_PATH_MAX + GFS_UFS_VERSION_MAX + 2];
    int n = snprintf(text, sizeof(text), "%s%c%s", path, '\0', detail);
    uint64_t out = 0;

    SHA256((const unsigned char *)text, (size_t)n, digest);
    for (size_t i = 0; i < sizeof(out); i++) {
        out = out << 8 | digest[i];
    }

    return out;
}

uint64_t gfsi_master_moved_sources(uint64_t inode_id, uint64_t mark)
{
    char step[48];

    snprintf(step, sizeof(step), "%" PRIu64 "/%" PRIu64, inode_id, mark);
    return hash_of(step, "") >> 1 | 1; /* 0 means that there is no log */
}

uint64_t gfsi_master_moved_targets(uint64_t parent_id, const char *path)
{
    const char *slash = strrchr(path, '/');
    char parent[24];

    snprintf(parent, sizeof(parent), "%" PRIu64, parent_id);
    /* No log of sources has the highest bit. */
    return hash_of(slash != NULL ? slash + 1 : path, parent) | UINT64_C(1) << 63;
}

/* Replaces `key` by that of the log's next page; begin with "". 1, 0 at the end, or an error. `value` may be NULL. */
static int next_page(struct gfs_master *m, uint64_t id, char key[KEY_MAX], char *value,
                     struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    char prefix[KEY_MAX];
    int rc = gfsi_master_view_open(m->ns, &view, err);

    snprintf(prefix, sizeof(prefix), PREFIX, id);
    if (*key == '\0') {
        memcpy(key, prefix, sizeof(prefix));
    }

    rc = rc != 0 ? rc : gfsi_master_view_next_setting(view, key, KEY_MAX);
    if (rc != 1 || !gfs_str_has_prefix(key, prefix)) {
        return rc < 0 ? rc : 0;
    }

    rc = value != NULL ? gfsi_master_view_setting(view, key, value, PAGE_SIZE) : 0;
    return rc != 0 ? rc : 1;
}

int gfsi_master_moved_load(struct gfs_master *m, uint64_t id, struct gfsi_master_moved *log,
                           struct gfs_err *err)
{
    char *value gfs_auto_free = malloc(PAGE_SIZE);
    char key[KEY_MAX] = "";
    int rc = value != NULL ? 1 : GFS_ENOMEM;

    log->id = id;
    log->since = 0;
    gfs_buf_init(&log->loaded, LOG_MAX);
    gfs_buf_init(&log->added, LOG_MAX);
    while (rc == 1 && (rc = next_page(m, id, key, value, err)) == 1) {
        const size_t n = strlen(value) / DIGITS;

        if (gfs_str_has_suffix(key, SINCE)) {
            log->since = strtoull(value, NULL, 10);
        }

        for (size_t i = 0; i < n; i++) {
            char digits[DIGITS + 1] = "";
            const uint64_t hash = strtoull(memcpy(digits, value + i * DIGITS, DIGITS), NULL, 16);

            gfs_buf_append(&log->loaded, &hash, sizeof(hash));
        }
    }

    if (log->loaded.len > 0) {
        qsort(log->loaded.data, log->loaded.len / sizeof(uint64_t), sizeof(uint64_t),
              gfs_array_compare_u64);
    }

    return rc != 0 ? rc : log->loaded.error;
}

struct gfsi_master_moved gfsi_master_moved_borrow(const struct gfsi_master_moved *log)
{
    struct gfsi_master_moved own = {.id = log->id, .loaded = log->loaded};

    gfs_buf_init(&own.added, LOG_MAX);
    return own;
}

void gfsi_master_moved_fini(struct gfsi_master_moved *log)
{
    gfs_buf_fini(&log->loaded);
    gfs_buf_fini(&log->added);
}

bool gfsi_master_moved_has(const struct gfsi_master_moved *log, const char *path,
                           const char *detail)
{
    const uint64_t hash = hash_of(path, detail);

    return log->loaded.len > 0 && bsearch(&hash, log->loaded.data, log->loaded.len / sizeof(hash),
                                          sizeof(hash), gfs_array_compare_u64) != NULL;
}

int gfsi_master_moved_begin(struct gfs_master *m, uint64_t id, uint64_t since, struct gfs_err *err)
{
    char key[KEY_MAX];
    char value[24];

    snprintf(key, sizeof(key), PREFIX SINCE, id);
    snprintf(value, sizeof(value), "%" PRIu64, since);
    return gfsi_master_propose_setting(m, key, value, NULL, err);
}

void gfsi_master_moved_add(struct gfsi_master_moved *log, const char *path, const char *detail)
{
    const uint64_t hash = hash_of(path, detail);

    if (!gfsi_master_moved_has(log, path, detail)) {
        gfs_buf_append(&log->added, &hash, sizeof(hash));
    }
}

int gfsi_master_moved_store(struct gfs_master *m, struct gfsi_master_moved *log,
                            struct gfs_err *err)
{
    const uint64_t *hashes = (const uint64_t *)(const void *)log->added.data;
    const size_t n = log->added.len / sizeof(uint64_t);
    char *value gfs_auto_free = malloc(PAGE_SIZE);
    int rc = value != NULL ? log->added.error : GFS_ENOMEM;

    for (size_t first = 0; rc == 0 && first < n; first += PAGE_HASHES) {
        char key[KEY_MAX];

        for (size_t i = 0; i < PAGE_HASHES && first + i < n; i++) {
            snprintf(value + i * DIGITS, DIGITS + 1, "%016" PRIx64, hashes[first + i]);
        }

        snprintf(key, sizeof(key), PREFIX "%016" PRIx64, log->id, hashes[first]);
        rc = gfsi_master_propose_setting(m, key, value, NULL, err);
    }

    gfs_buf_clear(&log->added);
    return rc;
}

int gfsi_master_moved_erase(struct gfs_master *m, uint64_t id, struct gfs_err *err)
{
    Goosefs__V1__SettingEntry setting = GOOSEFS__V1__SETTING_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_flight flight = GFSI_FLIGHT_INIT;
    char key[KEY_MAX] = "";
    int rc = 0;

    setting.key = key;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING;
    entry.setting = &setting;
    while (rc == 0 && (rc = next_page(m, id, key, NULL, err)) == 1) {
        rc = gfsi_master_flight_propose(m, &flight, &entry, ERASES_MAX);
    }

    const int landed = gfsi_master_flight_finish(m, &flight, err);

    return landed != 0 ? landed : rc;
}
