/* The command line and configuration of a program: one table drives flags, environment, properties
 * file, commands, --help, completion and defaults.
 *
 * Precedence, highest first: flag (--rpc-port 26000), environment (GOOSEFS_MASTER_RPC_PORT, from
 * the property name), "-Dgoosefs.master.rpc.port=26000", the file given with --properties, the
 * default. A properties file is read as Java reads it, and ${name} in a value is another property
 * (props.h). Keys in the file that the table does not have are kept (gfs_cfg_property) and are no
 * error: one goosefs-site.properties serves all processes.
 *
 * A program may have commands ("goosefs fs ls"), each a row of its own table: a word, or a group
 * and a word; what it takes; the function that does it. Options of the program stand anywhere,
 * those of a command behind its name.
 *
 * Secrets never come from flags or the environment: the flag names a file.
 *
 * Thread: parse before threads start, then read from any. */
#ifndef GFS_BASE_CFG_H
#define GFS_BASE_CFG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

enum gfs_cfg_type {
    GFS_CFG_STR,
    GFS_CFG_INT,      /* int64_t within [min, max] */
    GFS_CFG_SIZE,     /* bytes, gfs_parse_size */
    GFS_CFG_DURATION, /* ns, gfs_parse_duration */
    GFS_CFG_BOOL,
    GFS_CFG_CHOICE, /* a text, one of the words of `metavar`: "node|cluster" */
};

struct gfs_cfg_option {
    /* "rpc-port" is given as --rpc-port, "-address" as it stands there, "-f|filename" as -f and as
     * --filename (and is called "filename" here). NULL: there is only the property. */
    const char *flag;
    /* "goosefs.master.rpc.port"; "node.id" for the variable NODE_ID. NULL: there is only the flag.
     */
    const char *property;
    enum gfs_cfg_type type;
    const char *default_value; /* text, parsed like any other; NULL: none */
    int64_t min, max;          /* of a number, or a duration in ns; when max > min */
    const char *metavar;       /* "PORT" */
    const char *help;          /* one line, starts lower case, no final stop */
};

/* What the function of a command works with. */
struct gfs_command {
    const struct gfs_cfg_verb *verb;
    const struct gfs_cfg *cfg;
    const char *const *operands; /* ends with NULL */
    size_t n_operands;
    FILE *out, *err;
    struct gfs_err error;
    bool misused; /* gfs_cfg_misuse was called */
    void *app;    /* the program's own */
};

struct gfs_cfg_verb {
    const char *group; /* "fs" in "goosefs fs ls"; NULL: the name stands alone */
    const char *name;  /* "ls"; NULL: the row is the heading of a group, with its summary */
    /* As the usage line shows it, and it says how many there may be: "PATH [LOCAL]" one or two,
     * "PATH..." any number from one on, "ID -- PROGRAM [ARG...]" one and then a command line.
     * "dump|verify" are words that completion knows. NULL: none. */
    const char *operands;
    const char *summary;                  /* one line, starts lower case, no final stop */
    const struct gfs_cfg_option *options; /* ends with {0}; NULL: only the program's */
    /* 0, another exit status, or a negative error with command->error set. */
    int (*run)(struct gfs_command *command);
};

struct gfs_cfg_program {
    const char *name;     /* "goosefs-master" */
    const char *summary;  /* one line */
    const char *operands; /* "[PATH...]", checked by the program; NULL: none are accepted */
    const struct gfs_cfg_option *options; /* a row here replaces --log-level and the like */
    size_t n_options;
    const struct gfs_cfg_verb *verbs; /* NULL: the program has no commands */
    size_t n_verbs;
    const char *epilog; /* shown at the end of --help, NULL: nothing */

    bool define_first;                          /* -D beats the environment */
    FILE *out, *err;                            /* NULL: the process's own */
    const char *(*getenv_fn)(const char *name); /* NULL: getenv */
};

struct gfs_cfg;

/* Parses. Every program also gets --help, --version, --completion, --properties FILE, --log-level
 * SPEC and -Dk=v, and for packages --man, which prints its manual page. Returns 0 and *out_cfg; 1 when --help or the like was answered and the program
 * should exit 0; negative with `err` telling what is wrong with which option (the program exits 2).
 * Free *out_cfg with gfs_cfg_free. `program` and the texts of argv must live as long. */
int gfs_cfg_parse(const struct gfs_cfg_program *program, int argc, char *const *argv,
                  struct gfs_cfg **out_cfg, struct gfs_err *err);
struct gfs_cfg *gfs_cfg_free(struct gfs_cfg *cfg);

/* For the first line of main(): parses, or prints what there is to say and exits with 0 or 2. */
struct gfs_cfg *gfs_cfg_parse_or_exit(const struct gfs_cfg_program *program, int argc,
                                      char *const *argv);

/* The command that was named, ready to run: the program adds `app` and calls verb->run. */
struct gfs_command gfs_cfg_command(const struct gfs_cfg *cfg);

/* What a function of a command returns when it was called in a wrong way: sets the error, and the program can tell by
 * `misused`. */
int gfs_cfg_misuse(struct gfs_command *cmd, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* Help about a group ("fs"), or about one command of it; false when there is no such command. */
bool gfs_cfg_print_help(const struct gfs_cfg *cfg, const char *group, const char *name);
/* The completion script for a shell: bash, zsh or fish; false for others. */
bool gfs_cfg_print_completion(const struct gfs_cfg *cfg, const char *shell);

/* Whether `text` is a value for the option; `name` is what the error calls it. */
int gfs_cfg_check(const struct gfs_cfg_option *option, const char *name, const char *text,
                  struct gfs_err *err);

/* Values by property name or flag, as the table spells it. The option must be in the table (a bug
 * otherwise). */
const char *gfs_cfg_str(const struct gfs_cfg *cfg, const char *name); /* "" when unset; borrowed */
int64_t gfs_cfg_int(const struct gfs_cfg *cfg, const char *name);
uint64_t gfs_cfg_size(const struct gfs_cfg *cfg, const char *name);
int64_t gfs_cfg_duration(const struct gfs_cfg *cfg, const char *name);
bool gfs_cfg_bool(const struct gfs_cfg *cfg, const char *name);
bool gfs_cfg_is_set(const struct gfs_cfg *cfg, const char *name); /* by anything but the default */
/* The i-th value of a flag that may be repeated; NULL behind the last. Borrowed. */
const char *gfs_cfg_repeated(const struct gfs_cfg *cfg, const char *flag, size_t i);

/* Any property by its full name, also one outside the table
 * ("goosefs.worker.tieredstore.level0.alias"); NULL when unset. Borrowed. */
const char *gfs_cfg_property(const struct gfs_cfg *cfg, const char *property);

/* The properties of the file, also of one that gfs_cfg_load_file has read. */
struct gfs_props *gfs_cfg_file(const struct gfs_cfg *cfg);

/* Operands (what is not an option), in order. Borrowed. */
size_t gfs_cfg_n_operands(const struct gfs_cfg *cfg);
const char *gfs_cfg_operand(const struct gfs_cfg *cfg, size_t i);
/* Those behind "--", ended by NULL; NULL when there are none. Borrowed. */
const char *const *gfs_cfg_behind_dashes(const struct gfs_cfg *cfg);

/* A property set on its own, for what reads goosefs-site.properties without a command line. */
struct gfs_props;
struct gfs_props *gfs_props_new(void);
struct gfs_props *gfs_props_free(struct gfs_props *props);
int gfs_props_load(struct gfs_props *props, const char *file, struct gfs_err *err);
int gfs_props_parse(struct gfs_props *props, const char *text, size_t len, const char *name,
                    struct gfs_err *err);
int gfs_props_set(struct gfs_props *props, const char *key, const char *value);
const char *gfs_props_get(const struct gfs_props *props, const char *key); /* NULL when unset */
size_t gfs_props_count(const struct gfs_props *props);
void gfs_props_at(const struct gfs_props *props, size_t i, const char **out_key,
                  const char **out_value);

#ifdef __cplusplus
}
#endif
#endif
