/* What an origin can do, learned from its answers once for each mount. Drivers consult this table
 * and never a vendor's name (docs/decisions/034-abilities-of-origins.md). Thread-safe. */
#ifndef GFSI_UFS_ABILITIES_H
#define GFSI_UFS_ABILITIES_H

#include <gfs/ufs/trial.h>

enum gfsi_ufs_ability {
    GFSI_CAN_PUT_IF_ABSENT,
    GFSI_CAN_PUT_IF_MATCH,
    GFSI_CAN_COMPLETE_IF_ABSENT,
    GFSI_CAN_COMPLETE_IF_MATCH,
    GFSI_CAN_COPY_IF_ABSENT,
    GFSI_CAN_COPY_IF_MATCH,
    GFSI_CAN_DELETE_IF_MATCH,
    GFSI_CAN_DELETE_BATCHES,
    GFSI_CAN_BATCH_IF_MATCH,
    GFSI_CAN_FORBID_OVERWRITE,
    GFSI_CAN_QUOTE_ETAGS,
    GFSI_CAN_CREATE_OVER_DELETE_MARKERS,
    GFSI_CAN_MATCH_MULTIPART_SOURCES,
    GFSI_CAN_COPY,
    GFSI_CAN_COPY_PARTS,
    GFSI_CAN_COPY_ONTO_ITSELF,
    GFSI_CAN_LIST_METADATA,
    GFSI_CAN_TAG,
    GFSI_CAN_MARK_DIRECTORIES,
    GFSI_CAN_DROP_EMPTY_DIRECTORIES,
    GFSI_CAN_DELETE_EMPTY_PREFIXES,
    GFSI_CAN_LIST_BELOW_DELETE_MARKERS,
    GFSI_CAN_TELL_MISSING_KEYS,
    GFSI_CAN_ACCEPT_GZIP,
    GFSI_CAN_RENAME_OVER,
    GFSI_CAN_RENAME_TO_MARKUP,
    GFSI_CAN_RENAME_IF_ABSENT,
    GFSI_CAN_KEEP_WRITE_IDS,
    GFSI_CAN_LIST_IN_BATCHES,
    GFSI_CAN_HEAD,
    GFSI_CAN_READ_RANGES,
    GFSI_UFS_ABILITIES,
};

enum gfsi_ufs_kind {
    GFSI_UFS_BUCKET = 1,
    GFSI_UFS_HDFS = 2,
    GFSI_UFS_LOCAL = 4,
    GFSI_UFS_WEB = 8,
};

/* Zeroed, with the first two fields set by the driver. */
struct gfsi_ufs_abilities {
    enum gfsi_ufs_kind kind;
    const char *origin; /* for the log; borrowed */
    uint8_t states[GFSI_UFS_ABILITIES];
};

enum gfs_ufs_ability_state gfsi_ufs_ability(const struct gfsi_ufs_abilities *abilities,
                                            enum gfsi_ufs_ability ability);

bool gfsi_ufs_lacks(const struct gfsi_ufs_abilities *abilities, enum gfsi_ufs_ability ability);

/* Records what an answer has shown, and logs a change to "no". "Accepted" replaces only "unknown".
 * Returns whether the state has changed. */
bool gfsi_ufs_learn(struct gfsi_ufs_abilities *abilities, enum gfsi_ufs_ability ability,
                    enum gfs_ufs_ability_state state);

/* The same for an answer that must not overrule an earlier one. */
bool gfsi_ufs_learn_if_unknown(struct gfsi_ufs_abilities *abilities, enum gfsi_ufs_ability ability,
                               enum gfs_ufs_ability_state state);

/* What the driver does without the ability. */
const char *gfsi_ufs_ability_otherwise(enum gfsi_ufs_ability ability);

#endif
