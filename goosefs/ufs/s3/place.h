/* Where a bucket is: from the mount's URI and its properties to the URL of the bucket. */
#ifndef GFSI_S3_PLACE_H
#define GFSI_S3_PLACE_H

#include <stdbool.h>

#include <gfs/base/cfg.h>
#include <gfs/base/err.h>
#include <gfs/ufs/ufs.h>

#define GFSI_S3_HOST_MAX   256
#define GFSI_S3_REGION_MAX 64

struct gfsi_s3_place {
    char bucket[256];
    char prefix[GFS_UFS_URI_MAX];      /* of the mount's keys: "" or ends in '/' */
    char display[2 * GFS_UFS_URI_MAX]; /* "s3://bucket/prefix" */
    char host[GFSI_S3_HOST_MAX];       /* with port, without bucket; "": the cloud's, by region */
    char region[GFSI_S3_REGION_MAX];
    const struct gfsi_s3_cloud *cloud;
    bool https;
    bool in_path; /* the bucket */
};

int gfsi_s3_place_init(const char *uri, const struct gfs_props *props, struct gfsi_s3_place *out,
                       struct gfs_err *err);

/* "https://bucket.s3.eu-west-1.amazonaws.com/" or "https://host:9000/bucket/", for this region. */
int gfsi_s3_place_url(const struct gfsi_s3_place *place, const char *region, char *out,
                      size_t size);

/* The domain of the cloud whose keys the bucket takes: "amazonaws.com". */
const char *gfsi_s3_place_domain(const struct gfsi_s3_place *place);

/* Whether the scheme is s3, s3a or s3n. Only such mounts get what is configured for AWS's tools. */
bool gfsi_s3_is_aws_uri(const char *uri);

/* Whether the endpoint is a cloud's host with the region in its name. */
bool gfsi_s3_place_names_region(const struct gfsi_s3_place *place);

#endif
