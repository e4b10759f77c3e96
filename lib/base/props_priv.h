/* Between props.c (the set), props_read.c and props_write.c (Java's syntax), props_expand.c (${name}) and
 * props_literal.c (generated lines). */
#ifndef GFSI_PROPS_PRIV_H
#define GFSI_PROPS_PRIV_H

#include <gfs/base/props.h>

#define GFSI_PROPS_MAX       4096
#define GFSI_PROPS_KEY_MAX   256
#define GFSI_PROPS_VALUE_MAX 65536

/* Stands for the "${" of a reference until it is expanded. UTF-8 has no such byte. */
#define GFSI_PROPS_REFERENCE "\xff"

/* The comment in front of a line that is read as version 0.1.0 reads all lines: key=value, without escapes. */
#define GFSI_PROPS_LITERAL "# literal: the next line has no escapes or references"

struct gfsi_prop {
    char *key;
    char *value;
    size_t line; /* 0: not from a file */
    enum { GFSI_PROP_DONE, GFSI_PROP_PENDING, GFSI_PROP_EXPANDING } state;
    char *problem; /* why a reference stays in the value; NULL: none does */
};

struct gfs_props {
    struct gfsi_prop *items;
    size_t n;
    char *file; /* the last one that was read */
};

/* One reading of a file. */
struct gfsi_props_reading {
    const char *name;
    /* Values for references: those that beat the file's, and those that it beats. NULL: there are none. */
    const char *(*override)(const void *arg, const char *key);
    const char *(*fallback)(const void *arg, const char *key);
    const void *arg;
    FILE *warnings; /* NULL: nobody is told */
    size_t n_warnings;
};

struct gfsi_prop *gfsi_props_find(const struct gfs_props *props, const char *key);

int gfsi_props_load(struct gfs_props *props, struct gfsi_props_reading *reading,
                    struct gfs_err *err);
void gfsi_props_warn(struct gfsi_props_reading *reading, size_t line, const char *text);

/* Replaces the references of all pending properties. */
int gfsi_props_expand(struct gfs_props *props, struct gfsi_props_reading *reading,
                      struct gfs_err *err);

/* Whether Java's syntax or a reference would make something else of `text`. */
bool gfsi_props_needs_literal(const char *text, size_t len);
/* Whether `text` is a whole file as the controller or `goosefs up` of version 0.1.0 wrote it. */
bool gfsi_props_is_generated(const char *text);

#endif
