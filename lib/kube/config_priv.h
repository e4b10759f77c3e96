/* Files with credentials. */
#ifndef GFSI_KUBE_CONFIG_PRIV_H
#define GFSI_KUBE_CONFIG_PRIV_H

#include <gfs/base/buf.h>
#include <gfs/kube/config.h>

/* Overwrites and frees *text, which may be NULL. */
void gfsi_kube_wipe(char **text);

/* A file of at most 1 MiB; the caller frees *out. */
int gfsi_kube_read_text(const char *path, char **out, struct gfs_err *err);

/* Takes the text without white space around it. NULL when the rest is empty, or can't stand in a header. */
char *gfsi_kube_take_token(struct gfs_buf *text);

/* The trimmed token of a file in UTF-8 or UTF-16; the caller wipes *out. */
int gfsi_kube_read_token(const char *path, char **out, struct gfs_err *err);

#endif
