/* Checks the properties of a mount with the table, and gives their values to drivers. */
#include "props.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/scheme.h>
#include <gfs/base/str.h>

#include <gfs/ufs/ufs.h>

#include "driver.h"

#define NAME_MAX_LEN 256 /* as lib/base has it for keys */
#define ALL_SCHEMES  GFS_SCHEME_UNKNOWN

/* Whose names they are. A data set may give all its mounts the same options: a bucket must not get
 * the key of another cloud. */
static const struct family {
    const char *prefix;
    enum gfs_scheme_kind kind;
} families[] = {
    {"fs.s3a.", GFS_SCHEME_S3},
    {"s3a.", GFS_SCHEME_S3},
    {"aws.", GFS_SCHEME_S3},
    {"fs.cosn.", GFS_SCHEME_COS},
    {"fs.cos.", GFS_SCHEME_COS},
    {"fs.oss.", GFS_SCHEME_OSS},
    {"fs.gs.", GFS_SCHEME_GCS},
    {"fs.gcs.", GFS_SCHEME_GCS},
    {"google.cloud.", GFS_SCHEME_GCS},
    {"fs.azure.", GFS_SCHEME_AZURE},
    {"goosefs.underfs.", ALL_SCHEMES},
    {"alluxio.underfs.", ALL_SCHEMES},
    {"goosefs.user.file.metadata.", ALL_SCHEMES},
    {"alluxio.user.file.metadata.", ALL_SCHEMES},
    {GFS_UFS_VOLUME, ALL_SCHEMES},
    /* Data sets carry other ones of these families, which say nothing about mounts. */
    {"goosefs.user.file.persistence.conflict", ALL_SCHEMES},
    {"alluxio.user.file.persistence.conflict", ALL_SCHEMES},
    {"goosefs.user.file.replication.durable", ALL_SCHEMES},
    {"alluxio.user.file.replication.durable", ALL_SCHEMES},
    {"goosefs.user.file.writetype.default", ALL_SCHEMES},
    {"alluxio.user.file.writetype.default", ALL_SCHEMES},
};

/* The next word of a list that blanks separate; NULL behind the last. */
static const char *next_word(const char **list, size_t *len)
{
    const char *word = *list + strspn(*list, " ");

    *len = strcspn(word, " ");
    *list = word + *len;
    return *len > 0 ? word : NULL;
}

static const struct family *family_of(const char *key)
{
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
        if (gfs_str_has_prefix(key, families[i].prefix)) {
            return &families[i];
        }
    }
    return NULL;
}

/* GooseFS took Alluxio's names and put its own in front. */
static bool is_name(const char *name, size_t len, const char *key)
{
    if (gfs_str_has_prefix(key, "alluxio.") && strncmp(name, "goosefs.", 8) == 0) {
        name += 8;
        len -= 8;
        key += 8;
    }
    if (len > 0 && name[len - 1] == '*') {
        return strncmp(name, key, len - 1) == 0;
    }
    return strlen(key) == len && strncmp(name, key, len) == 0;
}

/* The place of `key` among the row's names, from 1 on; 0: it is none of them. */
static size_t place_of(const struct gfsi_ufs_prop *row, const char *key)
{
    const char *names = row->names;
    size_t len = 0;
    size_t place = 1;

    for (const char *n = next_word(&names, &len); n != NULL; n = next_word(&names, &len)) {
        if (is_name(n, len, key)) {
            return place;
        }
        place++;
    }
    return 0;
}

/* ---- names that no row has ------------------------------------------------------------------ */

/* Whether a name of the table has an effect on mounts of this kind. */
static bool counts_for(const char *name, enum gfs_scheme_kind kind)
{
    const struct family *own = family_of(name);

    return kind == ALL_SCHEMES || own == NULL || own->kind == ALL_SCHEMES || own->kind == kind;
}

/* Suggests a name that counts for the same mounts as `key` would, never one of another cloud. */
static int unknown(const char *key, enum gfs_scheme_kind kind, struct gfs_err *err)
{
    size_t best = SIZE_MAX;
    const char *nearest = "";
    size_t nearest_len = 0;

    for (size_t i = 0; gfsi_ufs_prop_at(i) != NULL; i++) {
        const char *names = gfsi_ufs_prop_at(i)->names;
        size_t len = 0;

        for (const char *n = next_word(&names, &len); n != NULL; n = next_word(&names, &len)) {
            bool usable = n[len - 1] != '*' && counts_for(n, kind);
            size_t d = usable ? gfs_str_distance(key, n, len) : SIZE_MAX;

            if (d < best) {
                best = d;
                nearest = n;
                nearest_len = len;
            }
        }
    }
    return gfs_err_set(err, GFS_EINVAL, "mounts have no property %.200s: did you mean %.*s?", key,
                       (int)nearest_len, nearest);
}

static int check_known(const char *key, struct gfs_err *err)
{
    const struct family *family = family_of(key);

    if (family == NULL) {
        return 0;
    }
    for (size_t i = 0; gfsi_ufs_prop_at(i) != NULL; i++) {
        if (place_of(gfsi_ufs_prop_at(i), key) > 0) {
            return 0;
        }
    }
    return unknown(key, family->kind, err);
}

/* ---- values --------------------------------------------------------------------------------- */

static bool is_word_of(const char *words, const char *value)
{
    size_t len = strlen(value);

    for (const char *at = words; *at != '\0'; at += strspn(at, " ")) {
        size_t word = strcspn(at, " ");

        if (word == len && strncmp(at, value, len) == 0) {
            return true;
        }
        at += word;
    }
    return false;
}

/* `key`: as the user has spelt it. Secrets are not repeated. */
static int check_value(const struct gfsi_ufs_prop *row, const char *key, const char *value,
                       struct gfs_err *err)
{
    bool truth = false;
    int64_t n = 0;

    switch (row->kind) {
    case GFSI_PROP_BOOL:
        return gfs_parse_bool(value, &truth) == 0
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "%s: '%.100s' is not true or false", key, value);
    case GFSI_PROP_NUMBER:
        return gfs_parse_i64(value, row->min, row->max, &n) == 0
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL,
                                 "%s: '%.100s' is not within %" PRId64 "..%" PRId64, key, value,
                                 row->min, row->max);
    case GFSI_PROP_DURATION:
        return gfs_parse_duration(value, &n) == 0 && n > 0 && n <= 86400 * GFS_NS_PER_S
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "%s: '%.100s' is not a duration up to one day",
                                 key, value);
    case GFSI_PROP_INTERVAL:
        return gfs_parse_duration(value, &n) == 0
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "%s: '%.100s' is not a duration, 0 or -1", key,
                                 value);
    case GFSI_PROP_CHOICE:
        return is_word_of(row->choices, value)
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "%s: '%.100s' is none of: %s", key, value,
                                 row->choices);
    default: return 0;
    }
}

int gfs_ufs_check_property(const char *name, const char *value, struct gfs_err *err)
{
    int rc = check_known(name, err);

    if (family_of(name) == NULL || gfsi_ufs_secret_is_reference(value)) {
        return rc;
    }
    for (size_t i = 0; rc == 0 && gfsi_ufs_prop_at(i) != NULL; i++) {
        if (place_of(gfsi_ufs_prop_at(i), name) > 0) {
            rc = check_value(gfsi_ufs_prop_at(i), name, value, err);
        }
    }
    return rc;
}

/* Of the names that are given and count for the scheme, the last one in the row. */
static const char *find_given(const struct gfsi_ufs_prop *row, const char *scheme,
                              const struct gfs_props *given, const char **value)
{
    const enum gfs_scheme_kind kind = gfs_scheme_named(scheme, strlen(scheme))->kind;
    const char *found = NULL;
    size_t best = 0;

    for (size_t i = 0; given != NULL && i < gfs_props_count(given); i++) {
        const char *key = NULL;
        const char *text = NULL;

        gfs_props_at(given, i, &key, &text);

        size_t place = place_of(row, key);
        const struct family *family = place > best ? family_of(key) : NULL;

        if (family != NULL && (family->kind == ALL_SCHEMES || family->kind == kind)) {
            best = place;
            found = key;
            *value = text;
        }
    }
    return found;
}

static int take_row(const struct gfsi_ufs_prop *row, const char *scheme,
                    const struct gfs_props *given, struct gfs_props *out, struct gfs_err *err)
{
    size_t len = strcspn(row->names, " ");
    char name[NAME_MAX_LEN];
    char text[GFSI_SECRET_MAX + 1] = "";
    const char *value = row->default_value;
    const char *key = find_given(row, scheme, given, &value);
    int rc = 0;

    if (key != NULL && gfsi_ufs_secret_is_reference(value)) {
        rc = gfsi_ufs_secret_text(value, text, err); /* now, to say it if it can't be read */
        rc = rc < 0 ? gfs_err_wrap(err, rc, "%s", key) : 0;
        value = row->kind != GFSI_PROP_SECRET ? text : value;
    }
    if (key != NULL && rc == 0) {
        rc = check_value(row, key, value, err);
    }
    if (rc == 0 && value != NULL) {
        snprintf(name, sizeof(name), "%.*s", (int)len, row->names);
        rc = gfs_props_set(out, name, value);
    }
    explicit_bzero(text, sizeof(text));
    return rc;
}

int gfsi_ufs_props_check(const char *driver, const char *scheme, const struct gfs_props *given,
                         struct gfs_props **out, struct gfs_err *err)
{
    struct gfs_props *props = gfs_props_new();
    int rc = props != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    for (size_t i = 0; rc == 0 && given != NULL && i < gfs_props_count(given); i++) {
        const char *key = NULL;
        const char *value = NULL;

        gfs_props_at(given, i, &key, &value);
        rc = check_known(key, err);
        rc = rc < 0 ? rc : gfs_props_set(props, key, value);
    }
    for (size_t i = 0; rc == 0 && gfsi_ufs_prop_at(i) != NULL; i++) {
        const struct gfsi_ufs_prop *row = gfsi_ufs_prop_at(i);

        if ((row->driver[0] == '\0' || strcmp(row->driver, driver) == 0) &&
            row->kind != GFSI_PROP_UNUSED) {
            rc = take_row(row, scheme, given, props, err);
        }
    }
    if (rc < 0) {
        gfs_props_free(props);
        return rc;
    }
    *out = props;
    return 0;
}

/* ---- for drivers ---------------------------------------------------------------------------- */

const char *gfsi_ufs_prop_text(const struct gfs_props *props, const char *name)
{
    const char *value = gfs_props_get(props, name);

    return value != NULL ? value : "";
}

bool gfsi_ufs_prop_bool(const struct gfs_props *props, const char *name)
{
    bool value = false;

    gfs_parse_bool(gfsi_ufs_prop_text(props, name), &value);
    return value;
}

int64_t gfsi_ufs_prop_number(const struct gfs_props *props, const char *name, int64_t otherwise)
{
    gfs_parse_i64(gfsi_ufs_prop_text(props, name), INT64_MIN, INT64_MAX, &otherwise);
    return otherwise;
}

int64_t gfsi_ufs_prop_duration(const struct gfs_props *props, const char *name, int64_t otherwise)
{
    gfs_parse_duration(gfsi_ufs_prop_text(props, name), &otherwise);
    return otherwise;
}
