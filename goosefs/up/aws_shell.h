/* Buckets get credentials, region and endpoint from the shell that runs `goosefs up`. */
#ifndef GFSI_UP_AWS_SHELL_H
#define GFSI_UP_AWS_SHELL_H

#include <stdio.h>

#include "up_priv.h"

/* Adds the options that the Dataset's buckets lack, and prints them to `out` (may be NULL). Prepares
 * this process's environment for masters and workers, so call it before any thread is started. */
int gfsi_up_take_aws_shell(struct gfsi_up_objects *objects, FILE *out, struct gfs_err *err);

#endif
