/* The command line: from words to a command, its options and its operands. */
#include "cfg_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/base/version.h>

const struct gfs_cfg_option *gfsi_cfg_option(const struct gfs_cfg *cfg, size_t i)
{
    static const struct gfs_cfg_option common[] = {
        {.flag = "properties", .metavar = "FILE", .help = "read properties from FILE"},
        {.flag = "log-level",
         .property = "goosefs.log.level",
         .default_value = "info",
         .metavar = "SPEC",
         .help = "debug, info, warn or error; also per component: info,raft=debug"},
    };
    const struct gfs_cfg_option *own = cfg->verb != NULL ? cfg->verb->options : NULL;
    for (; own != NULL && (own->flag != NULL || own->property != NULL); own++, i--) {
        if (i == 0) {
            return own;
        }
    }
    if (i < cfg->program->n_options) {
        return &cfg->program->options[i];
    }
    i -= cfg->program->n_options;
    return i < sizeof common / sizeof common[0] ? &common[i] : NULL;
}

const struct gfs_cfg_verb *gfsi_cfg_find_verb(const struct gfs_cfg_program *program,
                                              const char *group, const char *name)
{
    for (size_t i = 0; i < program->n_verbs; i++) {
        const struct gfs_cfg_verb *v = &program->verbs[i];
        if (gfsi_cfg_same(v->group, group) && gfsi_cfg_same(v->name, name)) {
            return v;
        }
    }
    return NULL;
}

/* ---- suggestions ---- */

/* Does `a` become `b` with at most so many letters added, removed or changed? */
static bool is_near(const char *a, const char *b, int edits)
{
    while (*a != '\0' && *a == *b) {
        a++;
        b++;
    }
    if (*a == *b) {
        return true;
    }
    return edits > 0 && ((*a != '\0' && is_near(a + 1, b, edits - 1)) ||
                         (*b != '\0' && is_near(a, b + 1, edits - 1)) ||
                         (*a != '\0' && *b != '\0' && is_near(a + 1, b + 1, edits - 1)));
}

/* ": did you mean 'fs ls'?", or "". */
static const char *near_command(const struct gfs_cfg *cfg, const char *word, char *buf, size_t size)
{
    buf[0] = '\0';
    for (int step = 0; step <= 5 && step <= (int)strlen(word) && buf[0] == '\0'; step++) {
        for (size_t i = 0; i < cfg->program->n_verbs && buf[0] == '\0'; i++) {
            const struct gfs_cfg_verb *v = &cfg->program->verbs[i];
            const char *name = v->name != NULL ? v->name : v->group;
            bool in_group = v->group != NULL && v->name != NULL;
            if ((cfg->group == NULL || gfsi_cfg_same(v->group, cfg->group)) &&
                (step % 2 == 1 || name[0] == word[0]) && is_near(word, name, step / 2)) {
                snprintf(buf, size, ": did you mean '%s%s%s'?", in_group ? v->group : "",
                         in_group ? " " : "", name);
            }
        }
    }
    return buf;
}

static int unknown_command(const struct gfs_cfg *cfg, const char *word, struct gfs_err *err)
{
    char near[96];
    return gfs_err_set(err, GFS_EINVAL, "unknown command '%s%s%.64s'%s (see %s --help)",
                       cfg->group != NULL ? cfg->group : "", cfg->group != NULL ? " " : "", word,
                       near_command(cfg, word, near, sizeof near), cfg->program->name);
}

static int unknown_option(const struct gfs_cfg *cfg, const char *arg, struct gfs_err *err)
{
    int len = (int)strcspn(arg, "=");
    char *word gfs_auto_free = strndup(arg, (size_t)len);
    char near[96] = "", name[GFSI_CFG_NAME_MAX];
    const struct gfs_cfg_option *o;
    for (size_t i = 0; word != NULL && (o = gfsi_cfg_option(cfg, i)) != NULL; i++) {
        const char *flag = gfsi_cfg_flag(o);
        const char *dashes = flag != NULL && flag[0] != '-' ? "--" : "";
        if (flag != NULL && strlen(flag) > 2 && strlen(word) > 4 && /* "-R" is near to everything */
            is_near(word + strlen(dashes), flag, 2)) {
            snprintf(near, sizeof near, ": did you mean '%s%s'?", dashes, flag);
        }
    }
    return gfs_err_set(err, GFS_EINVAL, "unknown option '%.*s'%s (see %s --help)", len, arg, near,
                       gfsi_cfg_command_name(cfg, name));
}

/* ---- options ---- */

static bool has_short_form(const struct gfs_cfg_option *o)
{
    return o->flag != NULL && strlen(o->flag) > 3 && o->flag[0] == '-' && o->flag[2] == '|';
}

const char *gfsi_cfg_flag(const struct gfs_cfg_option *o)
{
    return has_short_form(o) ? o->flag + 3 : o->flag;
}

const struct gfs_cfg_option *gfsi_cfg_find_flag(const struct gfs_cfg *cfg, const char *name,
                                                size_t len)
{
    const struct gfs_cfg_option *o;
    for (size_t i = 0; (o = gfsi_cfg_option(cfg, i)) != NULL; i++) {
        const char *flag = gfsi_cfg_flag(o);
        if ((flag != NULL && strlen(flag) == len && memcmp(flag, name, len) == 0) ||
            (len == 2 && has_short_form(o) && memcmp(o->flag, name, len) == 0)) {
            return o;
        }
    }
    return NULL;
}

static void give(struct gfs_cfg *cfg, const struct gfs_cfg_option *o, const char *value)
{
    cfg->given[cfg->n_given++] = (struct gfsi_cfg_given){.option = o, .value = value};
}

/* "-Rh" is "-R -h": all or none are taken. */
static bool take_letters(struct gfs_cfg *cfg, const char *arg)
{
    for (int pass = 0; pass < 2; pass++) {
        for (const char *p = arg + 1; *p != '\0'; p++) {
            const char name[2] = {'-', *p};
            const struct gfs_cfg_option *o = gfsi_cfg_find_flag(cfg, name, 2);
            if (o == NULL || o->type != GFS_CFG_BOOL) {
                return false;
            }
            if (pass == 1) {
                give(cfg, o, "true");
            }
        }
    }
    return true;
}

/* "-owide" is "-o wide", as getopt(3) takes it, for options that have both forms. */
static bool take_attached(struct gfs_cfg *cfg, const char *arg)
{
    const struct gfs_cfg_option *o = gfsi_cfg_find_flag(cfg, arg, 2);
    if (o == NULL || !has_short_form(o) || o->type == GFS_CFG_BOOL) {
        return false;
    }
    give(cfg, o, arg + 2);
    return true;
}

/* --flag=value, --flag value, --bool, --no-bool, -flag value, -Rh, -owide. Returns the arguments used. */
static int take_flag(struct gfs_cfg *cfg, int argc, int i, struct gfs_err *err)
{
    const char *arg = cfg->args[i];
    const char *name = gfs_str_has_prefix(arg, "--") ? arg + 2 : arg;
    size_t len = strcspn(name, "=");
    const char *value = name[len] == '=' ? name + len + 1 : NULL;
    const struct gfs_cfg_option *o = gfsi_cfg_find_flag(cfg, name, len);

    if (o == NULL && value == NULL && gfs_str_has_prefix(name, "no-")) {
        o = gfsi_cfg_find_flag(cfg, name + 3, len - 3);
        o = o != NULL && o->type == GFS_CFG_BOOL ? o : NULL;
        value = "false";
    }
    if (o == NULL) {
        return name == arg && (take_letters(cfg, arg) || take_attached(cfg, arg))
                   ? 1
                   : unknown_option(cfg, arg, err);
    }
    if (value == NULL && o->type == GFS_CFG_BOOL) {
        value = "true";
    }
    if (value != NULL) {
        give(cfg, o, value);
        return 1;
    }
    if (i + 1 >= argc) {
        return gfs_err_set(err, GFS_EINVAL, "option '%s' needs a value", arg);
    }
    give(cfg, o, cfg->args[i + 1]);
    return 2;
}

/* -Dk=v */
static int take_define(struct gfs_cfg *cfg, const char *arg, struct gfs_err *err)
{
    const char *equals = strchr(arg, '=');
    if (equals == NULL || equals == arg + 2) {
        return gfs_err_set(err, GFS_EINVAL, "option '%s': expected -DPROPERTY=VALUE", arg);
    }
    char *key gfs_auto_free = strndup(arg + 2, (size_t)(equals - arg) - 2);
    if (key == NULL || gfs_props_set(cfg->defines, key, equals + 1) < 0) {
        return gfs_err_set(err, GFS_EINVAL, "option '%s': too long", arg);
    }
    return 1;
}

/* ---- commands and operands ---- */

/* Part of a command's name, or an operand. */
static int take_word(struct gfs_cfg *cfg, const char *word, struct gfs_err *err)
{
    const struct gfs_cfg_program *program = cfg->program;
    if (program->n_verbs == 0 && program->operands == NULL) {
        return gfs_err_set(err, GFS_EINVAL, "unexpected argument '%s' (see %s --help)", word,
                           program->name);
    }
    if (program->n_verbs == 0 || cfg->verb != NULL) {
        cfg->operands[cfg->n_operands++] = word;
        return GFS_OK;
    }
    cfg->verb = gfsi_cfg_find_verb(program, cfg->group, word);
    if (cfg->verb != NULL) {
        return GFS_OK;
    }
    if (cfg->group == NULL && gfsi_cfg_find_verb(program, word, NULL) != NULL) {
        cfg->group = word;
        return GFS_OK;
    }
    if (strcmp(word, "help") == 0) {
        gfsi_cfg_help(cfg, gfsi_cfg_out(cfg));
        return 1;
    }
    return unknown_command(cfg, word, err);
}

/* How many words the usage line allows before and behind its "--". */
struct limits {
    size_t min[2], max[2];
    bool dashes;
};

static struct limits count_operands(const char *usage)
{
    struct limits l = {0};
    int depth = 0;
    for (const char *p = usage != NULL ? usage : ""; *p != '\0';) {
        size_t len = strcspn(p, " []");
        if (len == 0) {
            depth += *p == '[' ? 1 : 0;
            depth -= *p == ']' ? 1 : 0;
            p++;
            continue;
        }
        bool many = len > 3 && memcmp(p + len - 3, "...", 3) == 0;
        if (len == 2 && memcmp(p, "--", 2) == 0) {
            l.dashes = true;
        } else {
            l.min[l.dashes] += depth == 0 ? 1 : 0;
            l.max[l.dashes] += many ? SIZE_MAX / 2 : 1;
        }
        p += len;
    }
    return l;
}

static int check_operands(const struct gfs_cfg *cfg, struct gfs_err *err)
{
    struct limits l = count_operands(cfg->verb->operands);
    size_t n =
        l.dashes && cfg->n_before_dashes < cfg->n_operands ? cfg->n_before_dashes : cfg->n_operands;
    char name[GFSI_CFG_NAME_MAX];
    gfsi_cfg_command_name(cfg, name);
    if (n > l.max[0]) {
        return gfs_err_set(err, GFS_EINVAL, "unexpected argument '%s' (see %s --help)",
                           cfg->operands[l.max[0]], name);
    }
    if (n < l.min[0] || cfg->n_operands - n < l.min[1]) {
        return gfs_err_set(err, GFS_EINVAL, "an argument is missing: %s %s (see %s --help)", name,
                           cfg->verb->operands, name);
    }
    return GFS_OK;
}

/* ---- all of it ---- */

/* Returns the arguments used; 0 when the answer has been printed. */
static int take_option(struct gfs_cfg *cfg, int argc, int i, struct gfs_err *err)
{
    const char *arg = cfg->args[i];
    if (strcmp(arg, "--help") == 0 ||
        (strcmp(arg, "-h") == 0 && gfsi_cfg_find_flag(cfg, arg, 2) == NULL)) {
        gfsi_cfg_help(cfg, gfsi_cfg_out(cfg));
        return 0;
    }
    if (strcmp(arg, "--completion") == 0 || gfs_str_has_prefix(arg, "--completion=")) {
        const char *shell = strchr(arg, '=');
        return gfs_cfg_print_completion(cfg, shell != NULL ? shell + 1 : "bash")
                   ? 0
                   : gfs_err_set(err, GFS_EINVAL, "--completion is for bash, zsh or fish");
    }
    if (strcmp(arg, "--man") == 0) {
        gfsi_cfg_man(cfg, gfsi_cfg_out(cfg));
        return 0;
    }
    if (strcmp(arg, "--version") == 0) {
        cfg->verb = gfsi_cfg_find_verb(cfg->program, NULL, "version");
        if (cfg->verb == NULL) {
            fprintf(gfsi_cfg_out(cfg), "%s %s\n", cfg->program->name, gfs_version());
        }
        return cfg->verb != NULL ? 1 : 0;
    }
    return gfs_str_has_prefix(arg, "-D") ? take_define(cfg, arg, err)
                                         : take_flag(cfg, argc, i, err);
}

int gfsi_cfg_read_args(struct gfs_cfg *cfg, int argc, struct gfs_err *err)
{
    for (int i = 1; i < argc;) {
        const char *arg = cfg->args[i];
        int used = 1;
        if (cfg->n_before_dashes != SIZE_MAX || arg[0] != '-' || arg[1] == '\0') {
            int rc = take_word(cfg, arg, err);
            if (rc != GFS_OK) {
                return rc;
            }
        } else if (strcmp(arg, "--") == 0) {
            cfg->n_before_dashes = cfg->n_operands;
        } else {
            used = take_option(cfg, argc, i, err);
        }
        if (used <= 0) {
            return used < 0 ? used : 1;
        }
        i += used;
    }
    if (cfg->program->n_verbs == 0) {
        return GFS_OK;
    }
    if (cfg->verb == NULL) {
        gfsi_cfg_help(cfg, gfsi_cfg_err(cfg));
        return gfs_err_set(err, GFS_EINVAL, "a command is missing");
    }
    return check_operands(cfg, err);
}
