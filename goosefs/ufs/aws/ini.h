/* The INI dialect of ~/.aws/config and ~/.aws/credentials. General INI libraries lack its nested
 * settings. Where AWS's SDKs differ, this accepts what any of them accepts. */
#ifndef GFSI_AWS_INI_H
#define GFSI_AWS_INI_H

#include <stdbool.h>
#include <stddef.h>

#include <gfs/base/err.h>

#define GFSI_AWS_INI_MAX ((size_t)4 * 1024 * 1024) /* bytes of a file */

struct gfsi_aws_ini_entry {
    const char *section; /* between the brackets: "profile dev" */
    const char *parent;  /* the key that this one is nested below; else "" */
    const char *key;     /* NULL: the entry is the section's header */
    const char *value;
    unsigned line;
    bool multiline; /* indented lines continue the value; `value` has only the first line */
};

/* Begins as zeros. */
struct gfsi_aws_ini {
    char *text;
    size_t size;
    struct gfsi_aws_ini_entry *entries; /* in the order of the file */
    size_t n;
};

/* Copies `data`. GFS_EINVAL names `name` and the line but never quotes it: it may hold a secret. */
int gfsi_aws_ini_parse(const char *data, size_t len, const char *name, struct gfsi_aws_ini *out,
                       struct gfs_err *err);

/* Wipes and frees. */
void gfsi_aws_ini_fini(struct gfsi_aws_ini *ini);

/* The last entry for `key` in the section "[TYPE NAME]", or "[NAME]" when `type` is "". A NULL key
 * finds the section's header. Keys ignore case. NULL when there is none. */
const struct gfsi_aws_ini_entry *gfsi_aws_ini_find(const struct gfsi_aws_ini *ini, const char *type,
                                                   const char *name, const char *parent,
                                                   const char *key);

#endif
