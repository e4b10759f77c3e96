#include "abilities.h"

#include <gfs/base/log.h>

#include "driver.h"

#define COMPARED_BEFORE "the version is compared just before; a writer in between goes unnoticed"

static const struct {
    const char *name;
    unsigned kinds;
    const char *otherwise;
} table[GFSI_UFS_ABILITIES] = {
    [GFSI_CAN_PUT_IF_ABSENT] = {"put with If-None-Match", GFSI_UFS_BUCKET,
                                "forbid-overwrite headers are sent, and " COMPARED_BEFORE},
    [GFSI_CAN_PUT_IF_MATCH] = {"put with If-Match", GFSI_UFS_BUCKET, COMPARED_BEFORE},
    [GFSI_CAN_COMPLETE_IF_ABSENT] = {"multipart upload with If-None-Match", GFSI_UFS_BUCKET,
                                     "forbid-overwrite headers are sent, and " COMPARED_BEFORE},
    [GFSI_CAN_COMPLETE_IF_MATCH] = {"multipart upload with If-Match", GFSI_UFS_BUCKET,
                                    COMPARED_BEFORE},
    [GFSI_CAN_COPY_IF_ABSENT] = {"copy with If-None-Match", GFSI_UFS_BUCKET,
                                 "forbid-overwrite headers are sent, and " COMPARED_BEFORE},
    [GFSI_CAN_COPY_IF_MATCH] = {"copy with If-Match", GFSI_UFS_BUCKET, COMPARED_BEFORE},
    [GFSI_CAN_DELETE_IF_MATCH] = {"delete with If-Match", GFSI_UFS_BUCKET, COMPARED_BEFORE},
    [GFSI_CAN_DELETE_BATCHES] = {"batch delete", GFSI_UFS_BUCKET, "objects are deleted one by one"},
    [GFSI_CAN_BATCH_IF_MATCH] = {"batch delete with ETags", GFSI_UFS_BUCKET, COMPARED_BEFORE},
    [GFSI_CAN_FORBID_OVERWRITE] = {"forbid-overwrite headers", GFSI_UFS_BUCKET,
                                   "If-None-Match alone protects an existing object"},
    [GFSI_CAN_QUOTE_ETAGS] = {"quoted ETags in conditions", GFSI_UFS_BUCKET,
                              "writes send ETags without quotes"},
    [GFSI_CAN_CREATE_OVER_DELETE_MARKERS] =
        {"If-None-Match for a deleted key", GFSI_UFS_BUCKET,
         "a write to a key that neither HEAD nor a listing shows is sent again without it"},
    [GFSI_CAN_MATCH_MULTIPART_SOURCES] =
        {"copy with a multipart source's ETag", GFSI_UFS_BUCKET,
         "the source's version is compared before and after the copy"},
    [GFSI_CAN_COPY] = {"server-side copy", GFSI_UFS_BUCKET,
                       "the object is downloaded and uploaded again"},
    [GFSI_CAN_COPY_PARTS] = {"part copy", GFSI_UFS_BUCKET,
                             "large objects are copied with one request"},
    [GFSI_CAN_COPY_ONTO_ITSELF] = {"copy onto itself with new metadata", GFSI_UFS_BUCKET,
                                   "an object keeps the mode, owner and time of its upload"},
    [GFSI_CAN_LIST_METADATA] = {"metadata in listings", GFSI_UFS_BUCKET,
                                "links, modes, owners and times are read with a HEAD each"},
    [GFSI_CAN_TAG] = {"object tags", GFSI_UFS_BUCKET,
                      "an overwritten object, or a renamed one over 1 GiB, has no tags"},
    [GFSI_CAN_MARK_DIRECTORIES] = {"directory markers", GFSI_UFS_BUCKET,
                                   "a hidden empty object keeps a new directory"},
    [GFSI_CAN_DROP_EMPTY_DIRECTORIES] =
        {"directories end with their last object", GFSI_UFS_BUCKET,
         "empty directories are deleted one by one, and left out of listings"},
    [GFSI_CAN_DELETE_EMPTY_PREFIXES] =
        {"deleted directories leave listings", GFSI_UFS_BUCKET,
         "a listing without a delimiter shows whether a directory is empty"},
    [GFSI_CAN_LIST_BELOW_DELETE_MARKERS] =
        {"listings below a deleted key", GFSI_UFS_BUCKET,
         "a directory with the name of a deleted file is not written back"},
    [GFSI_CAN_TELL_MISSING_KEYS] = {"404 for a missing key", GFSI_UFS_BUCKET,
                                    "after a 403, a listing shows whether the key exists"},
    [GFSI_CAN_ACCEPT_GZIP] = {"stored bytes with Accept-Encoding: gzip", GFSI_UFS_BUCKET,
                              "objects are requested with Accept-Encoding: identity first"},
    [GFSI_CAN_RENAME_OVER] =
        {"rename over a file", GFSI_UFS_HDFS,
         "the old file is moved aside first; the name is missing for a moment"},
    [GFSI_CAN_RENAME_TO_MARKUP] = {"rename to a path with <>&\"'", GFSI_UFS_HDFS,
                                   "such paths are not written back"},
    [GFSI_CAN_RENAME_IF_ABSENT] = {"rename without replacing", GFSI_UFS_LOCAL, COMPARED_BEFORE},
    [GFSI_CAN_KEEP_WRITE_IDS] =
        {"extended attributes", GFSI_UFS_HDFS | GFSI_UFS_LOCAL,
         "a write that is repeated after a crash may leave a conflict copy"},
    [GFSI_CAN_LIST_IN_BATCHES] = {"listings in batches", GFSI_UFS_HDFS,
                                  "a directory is listed with one request"},
    [GFSI_CAN_HEAD] = {"HEAD", GFSI_UFS_WEB, "a GET of one byte gives size and version"},
    [GFSI_CAN_READ_RANGES] = {"ranges", GFSI_UFS_WEB,
                              "each block is fetched with all bytes before it"},
};

_Static_assert(GFSI_UFS_ABILITIES <= GFS_UFS_ABILITIES_MAX, "raise GFS_UFS_ABILITIES_MAX");

enum gfs_ufs_ability_state gfsi_ufs_ability(const struct gfsi_ufs_abilities *abilities,
                                            enum gfsi_ufs_ability ability)
{
    return __atomic_load_n(&abilities->states[ability], __ATOMIC_RELAXED);
}

bool gfsi_ufs_lacks(const struct gfsi_ufs_abilities *abilities, enum gfsi_ufs_ability ability)
{
    return gfsi_ufs_ability(abilities, ability) == GFS_UFS_ABILITY_NO;
}

static void log_change(const struct gfsi_ufs_abilities *abilities, enum gfsi_ufs_ability ability,
                       enum gfs_ufs_ability_state state)
{
    if (state == GFS_UFS_ABILITY_NO) {
        gfs_info("ufs", "the origin lacks an ability", "origin=%s ability=%s instead=%s",
                 GFS_Q(abilities->origin), GFS_Q(table[ability].name),
                 GFS_Q(table[ability].otherwise));
    }
}

bool gfsi_ufs_learn_if_unknown(struct gfsi_ufs_abilities *abilities, enum gfsi_ufs_ability ability,
                               enum gfs_ufs_ability_state state)
{
    uint8_t unknown = GFS_UFS_ABILITY_UNKNOWN;

    if (!__atomic_compare_exchange_n(&abilities->states[ability], &unknown, (uint8_t)state, false,
                                     __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
        return false;
    }
    log_change(abilities, ability, state);
    return true;
}

bool gfsi_ufs_learn(struct gfsi_ufs_abilities *abilities, enum gfsi_ufs_ability ability,
                    enum gfs_ufs_ability_state state)
{
    if (state == GFS_UFS_ABILITY_ACCEPTED) {
        return gfsi_ufs_learn_if_unknown(abilities, ability, state);
    }
    if (gfsi_ufs_ability(abilities, ability) == state ||
        __atomic_exchange_n(&abilities->states[ability], (uint8_t)state, __ATOMIC_RELAXED) ==
            state) {
        return false;
    }
    log_change(abilities, ability, state);
    return true;
}

const char *gfsi_ufs_ability_otherwise(enum gfsi_ufs_ability ability)
{
    return table[ability].otherwise;
}

size_t gfs_ufs_abilities(const struct gfs_ufs *ufs,
                         struct gfs_ufs_ability out[GFS_UFS_ABILITIES_MAX])
{
    const struct gfsi_ufs_abilities *abilities = ufs->driver->abilities(ufs->mount);
    size_t n = 0;

    for (enum gfsi_ufs_ability i = 0; i < GFSI_UFS_ABILITIES; i++) {
        if ((table[i].kinds & abilities->kind) != 0) {
            out[n++] = (struct gfs_ufs_ability){.name = table[i].name,
                                                .state = gfsi_ufs_ability(abilities, i),
                                                .otherwise = table[i].otherwise};
        }
    }
    return n;
}

const char *gfs_ufs_ability_state_name(enum gfs_ufs_ability_state state)
{
    static const char *const names[] = {
        [GFS_UFS_ABILITY_UNKNOWN] = "unknown",
        [GFS_UFS_ABILITY_ACCEPTED] = "accepted",
        [GFS_UFS_ABILITY_YES] = "yes",
        [GFS_UFS_ABILITY_NO] = "no",
    };

    return names[state];
}
