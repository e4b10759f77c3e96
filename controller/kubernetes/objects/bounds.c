#include "kubernetes/objects/bounds.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/kube/client.h>

#define QUANTITY_MAX                                                                               \
    (INT64_C(1) << 60) /* larger ones are cut to this, so that sums do not overflow */
#define NOMINAL_SIZE (INT64_C(1) << 30)

static double parse_quantity(const char *text)
{
    static const struct {
        const char *suffix;
        double factor;
    } units[] = {{"", 1},        {"m", 1e-3},    {"k", 1e3},     {"M", 1e6},     {"G", 1e9},
                 {"T", 1e12},    {"P", 1e15},    {"E", 1e18},    {"Ki", 0x1p10}, {"Mi", 0x1p20},
                 {"Gi", 0x1p30}, {"Ti", 0x1p40}, {"Pi", 0x1p50}, {"Ei", 0x1p60}};
    char *end = NULL;
    double number = strtod(text, &end);

    for (size_t i = 0; end != text && i < sizeof(units) / sizeof(units[0]); i++) {
        if (strcmp(end, units[i].suffix) == 0) {
            return number * units[i].factor;
        }
    }

    return 0;
}

int64_t gfsi_kube_quantity(const json_t *json, int scale)
{
    double value = scale * (json_is_string(json) ? parse_quantity(json_string_value(json))
                                                 : json_number_value(json));

    if (value >= (double)QUANTITY_MAX) {
        return QUANTITY_MAX;
    }

    return value > 0 ? (int64_t)(value + 0.5) : 0;
}

int64_t gfsi_kube_bound(const json_t *bounds, const char *resource, const char *member)
{
    const json_t *value = gfs_kube_at(bounds, resource, member, NULL);

    return json_is_true(value) ? 1 : gfsi_kube_quantity(value, 1);
}

/* Takes `value`. */
static void set_bound(json_t *bounds, const char *resource, const char *member, json_t *value)
{
    if (json_object_get(bounds, resource) == NULL) {
        json_object_set_new(bounds, resource, json_object());
    }
    json_object_set_new(json_object_get(bounds, resource), member, value);
}

static void add_range(json_t *bounds, const json_t *range, const char *resource)
{
    static const struct {
        const char *field, *member;
    } fields[] = {
        {"min", "min"}, {"max", "max"}, {"default", "default"}, {"maxLimitRequestRatio", "ratio"}};

    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        const char *member = fields[i].member;
        int scale = strcmp(resource, "cpu") == 0 || strcmp(member, "ratio") == 0 ? 1000 : 1;
        int64_t value =
            gfsi_kube_quantity(gfs_kube_at(range, fields[i].field, resource, NULL), scale);
        int64_t known = gfsi_kube_bound(bounds, resource, member);
        bool narrower = strcmp(member, "min") == 0 ? value > known : known == 0 || value < known;

        if (value > 0 && narrower) {
            set_bound(bounds, resource, member, json_integer(value));
        }
    }
}

void gfsi_kube_bounds_add(json_t *bounds, const json_t *object)
{
    const char *key = NULL;
    json_t *item = NULL;
    size_t i = 0;

    /* Our pods run one container at a time, so the ranges of pods and of containers mean the same. */
    json_array_foreach(gfs_kube_at(object, "spec", "limits", NULL), i, item)
    {
        if (strcmp(gfs_kube_text(item, "type", NULL), "PersistentVolumeClaim") == 0) {
            add_range(bounds, item, "storage");
        } else {
            add_range(bounds, item, "cpu");
            add_range(bounds, item, "memory");
        }
    }
    json_object_foreach(gfs_kube_at(object, "spec", "hard", NULL), key, item)
    {
        if (strcmp(key, "limits.cpu") == 0 || strcmp(key, "limits.memory") == 0) {
            set_bound(bounds, key + strlen("limits."), "quota", json_true());
        } else if (gfs_str_has_suffix(key,
                                      "requests.storage")) { /* also that of one storage class */
            set_bound(bounds, "storage", "quota", json_true());
        }
    }
}

int64_t gfsi_kube_nominal_size(const json_t *bounds)
{
    int64_t min = gfsi_kube_bound(bounds, "storage", "min");
    int64_t max = gfsi_kube_bound(bounds, "storage", "max");

    if (json_object_get(bounds, "storage") == NULL) {
        return 0;
    }
    if (max > 0 && max < NOMINAL_SIZE) {
        return max;
    }

    return min > NOMINAL_SIZE ? min : NOMINAL_SIZE;
}

json_t *gfsi_kube_bytes(int64_t bytes)
{
    static const char *const units[] = {"", "Ki", "Mi", "Gi"};
    size_t unit = 0;

    while (bytes > 0 && bytes % 1024 == 0 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        bytes /= 1024;
        unit++;
    }

    return json_sprintf("%lld%s", (long long)bytes, units[unit]);
}
