/* spec.tieredstore */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <gfs/base/str.h>

#include "api/fields_priv.h"

#define PATH_MAX_LEN 1024

/* Alluxio's defaults of worker.tieredstore.levelX.watermark.* */
#define DEFAULT_HIGH "0.95"
#define DEFAULT_LOW  "0.7"

#define DEFAULT_MEM_QUOTA  (UINT64_C(1) << 30)
#define DEFAULT_DISK_QUOTA (UINT64_C(10) << 30)
#define SUSPECT_QUOTA      (UINT64_C(1) << 20)

struct level {
    struct gfs_tier tier;
    bool has_medium;
    const char *path;
    const char *quota;
    const char *quota_list;
};

const char *gfs_medium_name(enum gfs_medium medium)
{
    static const char *const names[] = {"MEM", "SSD", "HDD"};

    return names[medium];
}

static bool read_medium(const struct gfsi_plan_node *node, void *out)
{
    struct level *level = out;
    const char *text = NULL;

    if (!gfsi_plan_read_text(node, &text)) {
        return false;
    }
    for (int m = GFS_MEDIUM_MEM; m <= GFS_MEDIUM_HDD; m++) {
        if (strcmp(text, gfs_medium_name((enum gfs_medium)m)) == 0) {
            level->tier.medium = (enum gfs_medium)m;
            level->has_medium = true;
            return true;
        }
    }

    gfsi_plan_error(node, "unknown mediumtype '%.40s' (one of MEM, SSD, HDD)", text);
    return false;
}

static bool read_volume_type(const struct gfsi_plan_node *node, void *out)
{
    const char *text = NULL;

    if (!gfsi_plan_read_text(node, &text)) {
        return false;
    }
    if (text[0] != '\0' && strcasecmp(text, "hostPath") != 0 && strcasecmp(text, "emptyDir") != 0) {
        gfsi_plan_error(node, "%s must be hostPath or emptyDir, not '%.40s'", node->path, text);
        return false;
    }

    *(bool *)out = strcasecmp(text, "emptyDir") == 0;
    if (*(bool *)out) {
        gfsi_plan_ignore(node, false, "caches are directories of the machine");
    }
    return true;
}

/* The text is checked when all of the level is known (check_ratio). */
static const struct gfsi_plan_field LEVEL[] = {
    {.name = "mediumtype", .read = read_medium},
    {.name = "path", .at = offsetof(struct level, path), .read = gfsi_plan_read_text},
    {.name = "quota", .at = offsetof(struct level, quota), .read = gfsi_plan_read_quantity},
    {.name = "quotaList", .at = offsetof(struct level, quota_list), .read = gfsi_plan_read_text},
    {.name = "high", .at = offsetof(struct level, tier.high_text), .read = gfsi_plan_read_text},
    {.name = "low", .at = offsetof(struct level, tier.low_text), .read = gfsi_plan_read_text},
    {.name = "volumeType", .at = offsetof(struct level, tier.in_pod), .read = read_volume_type},
    {.name = "volumeSource", .no_effect = "volumeType says all there is"},
    {.name = NULL},
};

static void check_ratio(const struct gfsi_plan_node *level, const char *key, const char *text,
                        double *out)
{
    const struct gfsi_plan_node node = gfsi_plan_member(level, key);

    if (gfs_parse_ratio(text, out) < 0) {
        gfsi_plan_error(&node, "%s must be a ratio from 0 to 1 such as \"0.8\", not '%.40s'", key,
                        text);
    }
}

/* The parts of a comma list, blanks around them cut. Returns how many there are, also beyond
 * GFS_TIER_MAX_PATHS, which are not in `parts`. */
static size_t split(struct gfsi_plan_ctx *ctx, const char *list,
                    const char *parts[GFS_TIER_MAX_PATHS])
{
    size_t n = 0;

    for (bool more = true; more; n++) {
        size_t len = strcspn(list, ",");
        size_t from = strspn(list, " ");
        size_t end = len;

        while (end > from && list[end - 1] == ' ') {
            end--;
        }
        if (n < GFS_TIER_MAX_PATHS) {
            parts[n] = gfs_arena_dup(ctx->arena, list + from, end > from ? end - from : 0);
            ctx->nomem = ctx->nomem || parts[n] == NULL;
        }
        more = list[len] == ',';
        list += len + more;
    }

    return n;
}

static void set_paths(const struct gfsi_plan_node *node, struct level *level)
{
    const struct gfsi_plan_node at = gfsi_plan_member(node, "path");
    const char *paths[GFS_TIER_MAX_PATHS];
    size_t n = split(node->ctx, level->path, paths);

    if (n > GFS_TIER_MAX_PATHS) {
        gfsi_plan_error(&at, "path lists more than %d directories", GFS_TIER_MAX_PATHS);
        return;
    }
    for (size_t i = 0; !node->ctx->nomem && i < n; i++) {
        char normal[PATH_MAX_LEN];

        if (gfs_path_normalize(paths[i], normal, sizeof(normal)) < 0 || strcmp(normal, "/") == 0) {
            gfsi_plan_error(&at, "path '%.100s' is not an absolute directory", paths[i]);
            return;
        }
        for (size_t k = 0; k < i; k++) {
            if (strcmp(level->tier.paths[k], normal) == 0) {
                gfsi_plan_error(&at, "path lists '%.100s' twice", normal);
                return;
            }
        }

        level->tier.paths[i] = gfs_arena_strdup(node->ctx->arena, normal);
        level->tier.n_paths++;
        node->ctx->nomem = node->ctx->nomem || level->tier.paths[i] == NULL;
    }
}

/* "2e9", as the API server writes some quantities. */
static bool parse_exponent(const char *text, uint64_t *out)
{
    char *end = NULL;
    double bytes = text[strspn(text, "0123456789.eE+")] == '\0' ? strtod(text, &end) : 0;

    if (end == NULL || *end != '\0' || bytes >= (double)INT64_MAX) {
        return false;
    }

    *out = (uint64_t)bytes;
    return true;
}

/* "2G" is 2 GiB, as to GooseFS; "100m" is a tenth of a byte, as to Kubernetes. */
static bool parse_quota(const struct gfsi_plan_node *at, const char *text, uint64_t *out)
{
    size_t len = strlen(text);
    bool ok = len > 0 && text[len - 1] != 'm' &&
              (gfs_parse_size(text, out) == 0 || parse_exponent(text, out));

    if (!ok || *out == 0) {
        gfsi_plan_error(at, "%s '%.40s' is not a size such as 2G, 512Mi or 10GB", at->key, text);
        return false;
    }
    if (*out < SUSPECT_QUOTA && text[strspn(text, "0123456789.")] == '\0') {
        gfsi_plan_warn(at, "%s %.40s has no unit, and so means bytes: did you mean %.40sGi?",
                       at->key, text, text);
    }

    return true;
}

static void set_quota_list(const struct gfsi_plan_node *node, struct level *level)
{
    const struct gfsi_plan_node at = gfsi_plan_member(node, "quotaList");
    const char *quotas[GFS_TIER_MAX_PATHS];
    size_t n = split(node->ctx, level->quota_list, quotas);

    if (n != level->tier.n_paths) {
        gfsi_plan_error(&at, "quotaList has %zu quotas for %zu paths", n, level->tier.n_paths);
        return;
    }
    for (size_t i = 0; !node->ctx->nomem && i < n; i++) {
        if (!parse_quota(&at, quotas[i], &level->tier.quotas[i])) {
            return;
        }
    }
}

/* One quota is shared by the paths. */
static void set_quotas(const struct gfsi_plan_node *node, struct level *level)
{
    const struct gfsi_plan_node at = gfsi_plan_member(node, "quota");
    uint64_t total = 0;

    if (level->quota_list != NULL) {
        set_quota_list(node, level);
        return;
    }
    if (level->quota == NULL) {
        gfsi_plan_error(node, "a tier needs quota or quotaList");
        return;
    }
    if (!parse_quota(&at, level->quota, &total)) {
        return;
    }
    if (total < level->tier.n_paths) {
        gfsi_plan_error(&at, "quota '%.40s' leaves nothing for each of %zu paths", level->quota,
                        level->tier.n_paths);
        return;
    }

    for (size_t i = 0; i < level->tier.n_paths; i++) {
        level->tier.quotas[i] = total / level->tier.n_paths;
    }
}

static bool read_level(const struct gfsi_plan_node *node, struct gfs_tier *out)
{
    struct level level = {.tier = {.high_text = DEFAULT_HIGH, .low_text = DEFAULT_LOW}};
    const struct gfsi_plan_ctx *ctx = node->ctx;
    size_t before = ctx->diags->errors;

    if (!gfsi_plan_read_fields(node, LEVEL, &level)) {
        return false;
    }
    if (!level.has_medium || level.path == NULL) {
        gfsi_plan_error(node, "a tier needs %s",
                        level.has_medium ? "path" : "mediumtype (MEM, SSD or HDD)");
        return false;
    }

    check_ratio(node, "high", level.tier.high_text, &level.tier.high);
    check_ratio(node, "low", level.tier.low_text, &level.tier.low);
    set_paths(node, &level);
    if (ctx->diags->errors == before && !ctx->nomem) {
        set_quotas(node, &level);
    }
    if (ctx->diags->errors == before && level.tier.high < level.tier.low) {
        struct gfsi_plan_node high = gfsi_plan_member(node, "high");
        struct gfsi_plan_node low = gfsi_plan_member(node, "low");

        gfsi_plan_error(high.json != NULL ? &high : &low, "high %s is lower than low %s",
                        level.tier.high_text, level.tier.low_text);
    }

    *out = level.tier;
    return ctx->diags->errors == before;
}

/* Fastest first, whatever the order in the file. A medium has one level: the properties of two would
 * have the same names. */
static void insert_level(const struct gfsi_plan_node *node, const struct gfs_tier *tier,
                         struct gfs_runtime *out)
{
    size_t at = 0;

    while (at < out->n_tiers && out->tiers[at].medium < tier->medium) {
        at++;
    }
    if (at < out->n_tiers && out->tiers[at].medium == tier->medium) {
        gfsi_plan_error(
            node, "two tiers with mediumtype %s: put their paths into one, with a comma between",
            gfs_medium_name(tier->medium));
        return;
    }

    memmove(&out->tiers[at + 1], &out->tiers[at], (out->n_tiers - at) * sizeof(out->tiers[0]));
    out->tiers[at] = *tier;
    out->n_tiers++;
}

static bool read_levels(const struct gfsi_plan_node *node, void *out)
{
    if (!gfsi_plan_is_list(node, SIZE_MAX)) {
        return false;
    }
    for (size_t i = 0; i < json_array_size(node->json); i++) {
        const struct gfsi_plan_node item = gfsi_plan_item(node, i, "spec.tieredstore.levels[]");
        struct gfs_tier tier;

        if (read_level(&item, &tier)) {
            insert_level(&item, &tier, out);
        }
    }

    return true;
}

const struct gfsi_plan_field gfsi_plan_tieredstore[] = {
    {.name = "levels", .read = read_levels},
    {.name = NULL},
};

static void add_default(struct gfs_runtime *out, enum gfs_medium medium, const char *path,
                        uint64_t quota)
{
    out->tiers[out->n_tiers++] = (struct gfs_tier){
        .medium = medium,
        .paths = {path},
        .quotas = {quota},
        .n_paths = 1,
        .high = 0.95,
        .low = 0.7,
        .high_text = DEFAULT_HIGH,
        .low_text = DEFAULT_LOW,
    };
}

void gfsi_plan_default_tier(struct gfs_runtime *out)
{
    add_default(out, GFS_MEDIUM_MEM, GFS_DEFAULT_MEM_PATH, DEFAULT_MEM_QUOTA);
}

bool gfs_runtime_add_default_disk(struct gfs_runtime *runtime, const char *path)
{
    if (runtime->tiers_said || runtime->n_tiers > 1) {
        return false;
    }

    add_default(runtime, GFS_MEDIUM_HDD, path, DEFAULT_DISK_QUOTA);
    return true;
}
