/* The XML of DeleteObjects: the request's list of keys, and the result for each. Pure. */
#ifndef GFSI_S3_DELETE_XML_H
#define GFSI_S3_DELETE_XML_H

#include <stdbool.h>
#include <stddef.h>

#include <gfs/base/buf.h>

enum gfsi_s3_delete_result {
    GFSI_S3_NO_RESULT,
    GFSI_S3_DELETED,
    GFSI_S3_MISMATCH, /* the object has another ETag */
    GFSI_S3_NOT_DELETED,
};

struct gfsi_s3_delete_row {
    const char *key;
    const char *version; /* an ETag with its quotes */
    enum gfsi_s3_delete_result result;
};

/* Whether an object can be a row: its version is a strong ETag, and no store can mistake its key for another one. */
bool gfsi_s3_delete_takes(const char *key, const char *version);

/* `quoted`: ETags keep their quotes. Returns the buffer's error. */
int gfsi_s3_delete_write(const struct gfsi_s3_delete_row *rows, size_t count, bool quoted,
                         struct gfs_buf *out);

/* Sets the result of each row. A key is deleted only if the answer says so and names no error for it. GFS_EPROTO: it is no
 * complete DeleteResult, and no row has a result. */
int gfsi_s3_delete_read(const char *xml, size_t len, struct gfsi_s3_delete_row *rows, size_t count);

#endif
