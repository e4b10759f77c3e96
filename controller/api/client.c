/* What Fluid's users tell programs beside their properties: whose the files are, the options of libfuse, and
 * variables of the environment. What the program has an option for becomes its property. */
#include <ctype.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/base/terminal.h>
#include <gfs/options/options.h>

#include "api/fields_priv.h"

#define OPTIONS "--fuse-opts="

struct program {
    const struct gfs_cfg_option *(*options)(size_t *n);
    const char *none; /* why other options have no effect */
};

static const struct program CLIENT = {gfs_options_client, "the client has no such option"};
static const struct program MASTER = {gfs_options_master, "masters have no such option"};
static const struct program WORKER = {gfs_options_worker, "workers have no such option"};

/* ---- spec.owner, spec.runAs ---- */

static bool read_id(const struct gfsi_plan_node *node, void *out)
{
    return gfsi_plan_read_int(node, "a number from 0 to 2147483647", 0, INT_MAX, out);
}

bool gfsi_plan_read_user(const struct gfsi_plan_node *node, void *out)
{
    static const struct gfsi_plan_field fields[] = {
        {.name = "uid", .at = offsetof(struct gfs_user, uid), .read = read_id},
        {.name = "gid", .at = offsetof(struct gfs_user, gid), .read = read_id},
        {.name = "user", .at = offsetof(struct gfs_user, name), .read = gfsi_plan_read_text},
        {.name = "group"}, /* what the second number is called */
        {.name = NULL},
    };
    struct gfs_user *user = out;

    user->given = gfsi_plan_read_fields(node, fields, user);
    return user->given;
}

/* ---- options ---- */

static const struct gfs_cfg_option *find_option(const struct program *program, const char *property)
{
    size_t n = 0;
    const struct gfs_cfg_option *options = program->options(&n);

    for (size_t i = 0; i < n; i++) {
        if (options[i].property != NULL && strcmp(options[i].property, property) == 0) {
            return &options[i];
        }
    }

    return NULL;
}

/* A value that the program would refuse is named like an option that it has not. */
static void set(const struct program *program, const struct gfsi_plan_node *node,
                const char *property, const char *value, struct gfs_kvs *out)
{
    struct gfsi_plan_ctx *ctx = node->ctx;
    struct gfs_err err = GFS_ERR_INIT;
    const char *copy = gfs_arena_strdup(ctx->arena, value);

    ctx->nomem = ctx->nomem || copy == NULL;
    if (ctx->nomem) {
        return;
    }
    if (!gfs_terminal_is_plain(value)) {
        gfs_err_set(&err, GFS_EINVAL, "the value contains a control character");
    } else if (gfs_cfg_check(find_option(program, property), property, value, &err) == 0) {
        gfsi_plan_kvs_set(ctx, out, property, copy);
        return;
    }

    const char *why = gfs_arena_strdup(ctx->arena, err.text);

    ctx->nomem = ctx->nomem || why == NULL;
    gfsi_plan_ignore(node, true, why);
}

/* ---- spec.master.env, spec.worker.env, spec.fuse.env ---- */

/* Whether the program reads the property from this variable (gfs/base/cfg.h). */
static bool is_variable_of(const char *name, const char *property)
{
    while (*name != '\0' && *property != '\0') {
        int c = isalnum((unsigned char)*property) ? toupper((unsigned char)*property) : '_';

        if (*name != c) {
            return false;
        }
        name++;
        property++;
    }

    return *name == *property;
}

static const char *property_of(const struct program *program, const char *variable)
{
    size_t n = 0;
    const struct gfs_cfg_option *options = program->options(&n);

    if (strcmp(variable, "MAX_IDLE_THREADS") == 0) { /* of GooseFS's own client */
        variable = "GOOSEFS_FUSE_THREADS";
    }
    for (size_t i = 0; i < n; i++) {
        if (options[i].property != NULL && is_variable_of(variable, options[i].property)) {
            return options[i].property;
        }
    }

    return NULL;
}

/* What libraries read and may be anybody's choice. All others stay out, as some make a program run other code
 * (LD_PRELOAD) or send what it has to others (AWS_...): who writes a runtime may not do that with the rights of its
 * pods. curl reads http_proxy in small letters only. */
static bool may_pass(const char *name, const char *value)
{
    static const char *const names[] = {"http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy",
                                        "ALL_PROXY",  "no_proxy",    "NO_PROXY"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }

    /* A path would be read as a description of a time zone. */
    return strcmp(name, "TZ") == 0 && strchr("/:", value[0]) == NULL && strstr(value, "..") == NULL;
}

/* `environment` gets what may pass as it is; NULL: nothing may. */
static bool read_env(const struct program *program, const struct gfsi_plan_node *node,
                     struct gfs_kvs *properties, struct gfs_kvs *environment)
{
    struct gfs_kvs env = {.n = 0};

    if (!gfsi_plan_read_kvs(node, &env)) {
        return false;
    }

    for (size_t i = 0; i < env.n; i++) {
        const struct gfs_kv *kv = &env.items[i];
        const char *property = property_of(program, kv->key);
        struct gfsi_plan_node item = gfsi_plan_member(node, kv->key);
        char path[160];

        snprintf(path, sizeof(path), "%s.%.120s", node->path, kv->key);
        item.path = path;
        if (property != NULL) {
            set(program, &item, property, kv->value, properties);
        } else if (environment != NULL && may_pass(kv->key, kv->value)) {
            gfsi_plan_kvs_set(node->ctx, environment, kv->key, kv->value);
        } else {
            gfsi_plan_ignore(&item, true, program->none);
        }
    }

    return true;
}

bool gfsi_plan_read_client_env(const struct gfsi_plan_node *node, void *out)
{
    return read_env(&CLIENT, node, out, NULL);
}

bool gfsi_plan_read_master_env(const struct gfsi_plan_node *node, void *out)
{
    struct gfs_component *master = out;

    return read_env(&MASTER, node, &master->options, &master->env);
}

bool gfsi_plan_read_worker_env(const struct gfsi_plan_node *node, void *out)
{
    struct gfs_component *worker = out;

    return read_env(&WORKER, node, &worker->options, &worker->env);
}

/* ---- spec.fuse.args ---- */

/* Options of libfuse and of mount(8). Those without a property name what is always so. */
static const struct {
    const char *name;
    const char *property;
    const char *value; /* NULL: the option's own, and `unit` */
    const char *unit;
} MOUNT_OPTIONS[] = {
    {"attr_timeout", "goosefs.fuse.attr.timeout", NULL, "s"},
    {"entry_timeout", "goosefs.fuse.entry.timeout", NULL, "s"},
    {"negative_timeout", "goosefs.fuse.negative.timeout", NULL, "s"},
    {"max_idle_threads", "goosefs.fuse.threads", NULL, ""},
    {"uid", "goosefs.fuse.uid", NULL, ""},
    {"gid", "goosefs.fuse.gid", NULL, ""},
    {"ro", "goosefs.fuse.writable", "false", ""},
    {"allow_other", "goosefs.fuse.allow.other", "true", ""},
    {"kernel_cache", NULL, NULL, ""},
    {"auto_cache", NULL, NULL, ""},
    {"nonempty", NULL, NULL, ""},
    {"big_writes", NULL, NULL, ""},
};

static void read_mount_option(const struct gfsi_plan_node *argument, const char *option, size_t len,
                              struct gfs_kvs *out)
{
    size_t name = strcspn(option, "=,");
    struct gfsi_plan_node node = *argument;
    char path[160];
    size_t i = 0;

    while (i < sizeof(MOUNT_OPTIONS) / sizeof(MOUNT_OPTIONS[0]) &&
           (strlen(MOUNT_OPTIONS[i].name) != name ||
            strncmp(MOUNT_OPTIONS[i].name, option, name) != 0)) {
        i++;
    }

    snprintf(path, sizeof(path), "%s: %.*s", argument->path, (int)(len > 100 ? 100 : len), option);
    node.path = path;
    if (i == sizeof(MOUNT_OPTIONS) / sizeof(MOUNT_OPTIONS[0])) {
        gfsi_plan_ignore(&node, true, CLIENT.none);
    } else if (MOUNT_OPTIONS[i].value != NULL) {
        set(&CLIENT, &node, MOUNT_OPTIONS[i].property, MOUNT_OPTIONS[i].value, out);
    } else if (MOUNT_OPTIONS[i].property != NULL) {
        char value[64];

        name += name < len; /* the "=" */
        snprintf(value, sizeof(value), "%.*s%s", (int)(len - name), option + name,
                 MOUNT_OPTIONS[i].unit);
        set(&CLIENT, &node, MOUNT_OPTIONS[i].property, value, out);
    }
}

/* ["fuse", "--fuse-opts=kernel_cache,attr_timeout=7200"] */
bool gfsi_plan_read_client_args(const struct gfsi_plan_node *node, void *out)
{
    if (!gfsi_plan_is_list(node, GFSI_KVS_MAX)) {
        return false;
    }

    for (size_t i = 0; i < json_array_size(node->json); i++) {
        struct gfsi_plan_node item = gfsi_plan_item(node, i, node->path);
        const char *text = NULL;

        if (!gfsi_plan_read_lines(&item, &text)) {
            return false;
        }
        item = gfsi_plan_item(node, i, node->path); /* a number may have become text */
        if (!gfs_str_has_prefix(text, OPTIONS)) {
            if (strcmp(text, "fuse") != 0) {
                read_mount_option(&item, text, strlen(text), out);
            }
            continue;
        }
        for (text += strlen(OPTIONS); *text != '\0'; text += strspn(text, ",")) {
            size_t len = strcspn(text, ",");

            read_mount_option(&item, text, len, out);
            text += len;
        }
    }

    return true;
}
