/* Where a value comes from, and what it must look like. */
#include "cfg_priv.h"
#include "props_priv.h"

#include <stdarg.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>

union value {
    int64_t i;
    uint64_t u;
    bool b;
};

const char *gfsi_cfg_variable(const char *property, char buf[GFSI_CFG_NAME_MAX])
{
    size_t i = 0;
    for (; property[i] != '\0' && i + 1 < GFSI_CFG_NAME_MAX; i++) {
        unsigned char c = (unsigned char)property[i];
        buf[i] = (char)(isalnum(c) ? toupper(c) : '_');
    }
    buf[i] = '\0';
    return buf;
}

/* Variables that do not begin with GOOSEFS_ may belong to another program: they count for options of
 * the table only, and not when they are empty. */
static const char *from_environment(const struct gfs_cfg *cfg, const char *property, bool in_table)
{
    bool ours = gfs_str_has_prefix(property, "goosefs.");
    char name[GFSI_CFG_NAME_MAX];
    if (strlen(property) >= sizeof name || (!ours && !in_table)) {
        return NULL;
    }
    gfsi_cfg_variable(property, name);
    const char *value =
        cfg->program->getenv_fn != NULL ? cfg->program->getenv_fn(name) : getenv(name);
    return value != NULL && (ours || value[0] != '\0') ? value : NULL;
}

/* From -D or the environment. */
static const char *outside_value(const struct gfs_cfg *cfg, const char *property, bool in_table)
{
    const char *defined = gfs_props_get(cfg->defines, property);
    const char *value = defined != NULL && cfg->program->define_first
                            ? defined
                            : from_environment(cfg, property, in_table);
    return value != NULL ? value : defined;
}

static const char *property_value(const struct gfs_cfg *cfg, const char *property, bool in_table)
{
    const char *value = outside_value(cfg, property, in_table);
    return value != NULL ? value : gfs_props_get(cfg->file, property);
}

static const char *flag_value(const struct gfs_cfg *cfg, const struct gfs_cfg_option *o)
{
    for (size_t i = cfg->n_given; i > 0; i--) {
        if (cfg->given[i - 1].option == o) {
            return cfg->given[i - 1].value;
        }
    }
    return NULL;
}

/* NULL when only the default is left. */
static const char *set_value(const struct gfs_cfg *cfg, const struct gfs_cfg_option *o)
{
    const char *value = flag_value(cfg, o);
    return value != NULL || o->property == NULL ? value : property_value(cfg, o->property, true);
}

static const char *text_of(const struct gfs_cfg *cfg, const struct gfs_cfg_option *o)
{
    const char *value = set_value(cfg, o);
    return value != NULL ? value : o->default_value;
}

/* `words` are separated by bars. */
static bool is_word_of(const char *words, const char *text)
{
    size_t len = strlen(text);
    while (strncmp(words, text, len) != 0 || (words[len] != '|' && words[len] != '\0')) {
        words = strchr(words, '|');
        if (words == NULL) {
            return false;
        }
        words++;
    }
    return len > 0 && strchr(text, '|') == NULL;
}

static int parse_value(const struct gfs_cfg_option *o, const char *text, union value *out)
{
    switch (o->type) {
    case GFS_CFG_STR: return GFS_OK;
    case GFS_CFG_INT: {
        bool bounded = o->max > o->min;
        return gfs_parse_i64(text, bounded ? o->min : INT64_MIN, bounded ? o->max : INT64_MAX,
                             &out->i);
    }
    case GFS_CFG_SIZE: return gfs_parse_size(text, &out->u);
    case GFS_CFG_DURATION: {
        int rc = gfs_parse_duration(text, &out->i);
        return rc == 0 && o->max > o->min && (out->i < o->min || out->i > o->max) ? GFS_ERANGE : rc;
    }
    case GFS_CFG_BOOL: return gfs_parse_bool(text, &out->b);
    case GFS_CFG_CHOICE: return is_word_of(o->metavar, text) ? GFS_OK : GFS_EINVAL;
    }
    return GFS_EINTERNAL;
}

int gfs_cfg_check(const struct gfs_cfg_option *o, const char *name, const char *text,
                  struct gfs_err *err)
{
    static const char *const expected[] = {
        [GFS_CFG_STR] = "a text",
        [GFS_CFG_INT] = "a whole number",
        [GFS_CFG_SIZE] = "a size such as 512MB or 2G",
        [GFS_CFG_DURATION] = "a duration such as 300ms, 20s or 2min",
        [GFS_CFG_BOOL] = "true or false",
    };
    union value value;
    int rc = parse_value(o, text, &value);
    if (rc == GFS_OK) {
        return GFS_OK;
    }
    if (o->type == GFS_CFG_CHOICE) {
        return gfs_err_set(err, rc, "%s: '%.100s' is not one of %s", name, text, o->metavar);
    }
    if (rc == GFS_ERANGE && o->max > o->min) {
        const char *unit = o->type == GFS_CFG_DURATION ? "ms" : "";
        const int64_t per = o->type == GFS_CFG_DURATION ? GFS_NS_PER_MS : 1;
        return gfs_err_set(err, rc, "%s: '%.100s' is not between %" PRId64 "%s and %" PRId64 "%s",
                           name, text, o->min / per, unit, o->max / per, unit);
    }
    return gfs_err_set(err, rc, "%s: '%.100s' is not %s", name, text, expected[o->type]);
}

/* ---- the file ---- */

static const struct gfs_cfg_option *find_option(const struct gfs_cfg *cfg, const char *name);

static const char *override_of(const void *cfg, const char *property)
{
    const struct gfs_cfg_option *o = find_option(cfg, property);
    const char *value = o != NULL ? flag_value(cfg, o) : NULL;
    return value != NULL ? value : outside_value(cfg, property, o != NULL);
}

static const char *default_of(const void *cfg, const char *property)
{
    const struct gfs_cfg_option *o = find_option(cfg, property);
    return o != NULL ? o->default_value : NULL;
}

/* The file's entry for a property, if that is the one that counts. */
static const struct gfsi_prop *entry_of(const struct gfs_cfg *cfg, const char *property)
{
    return property != NULL && override_of(cfg, property) == NULL
               ? gfsi_props_find(cfg->file, property)
               : NULL;
}

int gfs_cfg_check_references(const struct gfs_cfg *cfg, const char *property, struct gfs_err *err)
{
    const struct gfsi_prop *entry = entry_of(cfg, property);
    return entry != NULL && entry->problem != NULL
               ? gfs_err_set(err, GFS_EINVAL, "%s:%zu: %s: %s", cfg->file->file, entry->line,
                             property, entry->problem)
               : GFS_OK;
}

int gfs_cfg_load_file(struct gfs_cfg *cfg, const char *file, struct gfs_err *err)
{
    struct gfsi_props_reading reading = {.name = file,
                                         .override = override_of,
                                         .fallback = default_of,
                                         .arg = cfg,
                                         .warnings = gfsi_cfg_err(cfg)};
    const struct gfs_cfg_option *o;
    int rc = gfsi_props_load(cfg->file, &reading, err);

    for (size_t i = 0; rc == GFS_OK && (o = gfsi_cfg_option(cfg, i)) != NULL; i++) {
        const struct gfsi_prop *entry = entry_of(cfg, o->property);

        rc = gfs_cfg_check_references(cfg, o->property, err);
        if (rc == GFS_OK && entry != NULL) {
            rc = gfs_cfg_check(o, o->property, entry->value, err);
            rc = rc < 0 ? gfs_err_wrap(err, rc, "%s:%zu", file, entry->line) : rc;
        }
    }
    return rc;
}

/* ---- parsing ---- */

static int check_option(const struct gfs_cfg *cfg, const struct gfs_cfg_option *o,
                        struct gfs_err *err)
{
    const char *text = text_of(cfg, o);
    const char *name = o->flag != NULL ? gfsi_cfg_flag(o) : o->property;
    char shown[GFSI_CFG_NAME_MAX];

    snprintf(shown, sizeof shown, "%s%s", o->flag != NULL && name[0] != '-' ? "--" : "", name);
    return text != NULL ? gfs_cfg_check(o, shown, text, err) : GFS_OK;
}

static int check_options(const struct gfs_cfg *cfg, struct gfs_err *err)
{
    const struct gfs_cfg_option *o;
    for (size_t i = 0; (o = gfsi_cfg_option(cfg, i)) != NULL; i++) {
        int rc = check_option(cfg, o, err);
        if (rc < 0) {
            return rc;
        }
    }

    const char *levels = gfs_cfg_str(cfg, "log-level");
    if (gfs_log_configure(levels) < 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "--log-level: '%s' is not debug, info, warn, error or component=level",
                           levels);
    }
    return GFS_OK;
}

static struct gfs_cfg *new_cfg(const struct gfs_cfg_program *program, int argc, char *const *argv)
{
    struct gfs_cfg *cfg = calloc(1, sizeof *cfg);
    if (cfg == NULL) {
        return NULL;
    }
    *cfg = (struct gfs_cfg){.program = program,
                            .args = argv,
                            .given = calloc((size_t)argc + 1, sizeof *cfg->given),
                            .operands = calloc((size_t)argc + 1, sizeof *cfg->operands),
                            .n_before_dashes = SIZE_MAX,
                            .defines = gfs_props_new(),
                            .file = gfs_props_new()};
    return cfg->given != NULL && cfg->operands != NULL && cfg->defines != NULL && cfg->file != NULL
               ? cfg
               : gfs_cfg_free(cfg);
}

int gfs_cfg_parse(const struct gfs_cfg_program *program, int argc, char *const *argv,
                  struct gfs_cfg **out_cfg, struct gfs_err *err)
{
    struct gfs_cfg *cfg = new_cfg(program, argc, argv);
    if (cfg == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    int rc = gfsi_cfg_read_args(cfg, argc, err);
    if (rc == GFS_OK && gfs_cfg_is_set(cfg, "properties")) {
        rc = gfs_cfg_load_file(cfg, gfs_cfg_str(cfg, "properties"), err);
    }
    if (rc == GFS_OK) {
        rc = check_options(cfg, err);
    }
    if (rc == GFS_OK) {
        *out_cfg = GFS_TAKE_PTR(cfg);
    }
    gfs_cfg_free(cfg);
    return rc;
}

struct gfs_cfg *gfs_cfg_parse_or_exit(const struct gfs_cfg_program *program, int argc,
                                      char *const *argv)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_cfg *cfg = NULL;
    int rc = gfs_cfg_parse(program, argc, argv, &cfg, &err);
    if (rc < 0) {
        fprintf(stderr, "%s: %s\n", program->name, GFS_LINE(gfs_err_text(&err, rc)));
    }
    if (rc != 0) {
        exit(rc < 0 ? 2 : EXIT_SUCCESS);
    }
    return cfg;
}

struct gfs_cfg *gfs_cfg_free(struct gfs_cfg *cfg)
{
    if (cfg != NULL) {
        free(cfg->given);
        free(cfg->operands);
        gfs_props_free(cfg->defines);
        gfs_props_free(cfg->file);
        free(cfg);
    }
    return NULL;
}

/* ---- values ---- */

static const struct gfs_cfg_option *find_option(const struct gfs_cfg *cfg, const char *name)
{
    const struct gfs_cfg_option *o;
    for (size_t i = 0; (o = gfsi_cfg_option(cfg, i)) != NULL; i++) {
        if ((o->flag != NULL && strcmp(gfsi_cfg_flag(o), name) == 0) ||
            (o->property != NULL && strcmp(o->property, name) == 0)) {
            return o;
        }
    }
    return NULL;
}

/* A name that is not in the table, or of another type, is a bug of the caller. */
static const char *text_named(const struct gfs_cfg *cfg, const char *name, enum gfs_cfg_type type,
                              union value *out)
{
    const struct gfs_cfg_option *o = find_option(cfg, name);
    if (o == NULL || (o->type == GFS_CFG_CHOICE ? GFS_CFG_STR : o->type) != type) {
        gfs_assert_fail(__FILE__, __LINE__, name, type, o != NULL ? (long long)o->type : -1);
    }
    const char *text = text_of(cfg, o);
    *out = (union value){0};
    if (text != NULL) {
        GFS_ASSERT_EQ(parse_value(o, text, out), GFS_OK); /* gfs_cfg_parse saw to that */
    }
    return text;
}

static union value value_of(const struct gfs_cfg *cfg, const char *name, enum gfs_cfg_type type)
{
    union value value;
    text_named(cfg, name, type, &value);
    return value;
}

const char *gfs_cfg_str(const struct gfs_cfg *cfg, const char *name)
{
    union value none;
    const char *text = text_named(cfg, name, GFS_CFG_STR, &none);
    return text != NULL ? text : "";
}

int64_t gfs_cfg_int(const struct gfs_cfg *cfg, const char *name)
{
    return value_of(cfg, name, GFS_CFG_INT).i;
}

uint64_t gfs_cfg_size(const struct gfs_cfg *cfg, const char *name)
{
    return value_of(cfg, name, GFS_CFG_SIZE).u;
}

int64_t gfs_cfg_duration(const struct gfs_cfg *cfg, const char *name)
{
    return value_of(cfg, name, GFS_CFG_DURATION).i;
}

bool gfs_cfg_bool(const struct gfs_cfg *cfg, const char *name)
{
    return value_of(cfg, name, GFS_CFG_BOOL).b;
}

bool gfs_cfg_is_set(const struct gfs_cfg *cfg, const char *name)
{
    const struct gfs_cfg_option *o = find_option(cfg, name);
    return o != NULL && set_value(cfg, o) != NULL;
}

const char *gfs_cfg_repeated(const struct gfs_cfg *cfg, const char *flag, size_t i)
{
    const struct gfs_cfg_option *o = find_option(cfg, flag);
    for (size_t k = 0; k < cfg->n_given; k++) {
        if (cfg->given[k].option == o && i-- == 0) {
            return cfg->given[k].value;
        }
    }
    return NULL;
}

const char *gfs_cfg_property(const struct gfs_cfg *cfg, const char *property)
{
    const struct gfs_cfg_option *o = find_option(cfg, property);
    return o != NULL ? text_of(cfg, o) : property_value(cfg, property, false);
}

struct gfs_props *gfs_cfg_file(const struct gfs_cfg *cfg)
{
    return cfg->file;
}

size_t gfs_cfg_n_operands(const struct gfs_cfg *cfg)
{
    return cfg->n_operands;
}

const char *gfs_cfg_operand(const struct gfs_cfg *cfg, size_t i)
{
    GFS_ASSERT_LT(i, cfg->n_operands);
    return cfg->operands[i];
}

const char *const *gfs_cfg_behind_dashes(const struct gfs_cfg *cfg)
{
    return cfg->n_before_dashes < cfg->n_operands ? cfg->operands + cfg->n_before_dashes : NULL;
}

struct gfs_command gfs_cfg_command(const struct gfs_cfg *cfg)
{
    return (struct gfs_command){.verb = cfg->verb,
                                .cfg = cfg,
                                .operands = cfg->operands,
                                .n_operands = cfg->n_operands,
                                .out = gfsi_cfg_out(cfg),
                                .err = gfsi_cfg_err(cfg)};
}

int gfs_cfg_misuse(struct gfs_command *cmd, const char *fmt, ...)
{
    char text[GFS_ERR_TEXT_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    cmd->misused = true;
    return gfs_err_set(&cmd->error, GFS_EINVAL, "%s", text);
}
