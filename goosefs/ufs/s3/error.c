#include "s3/error.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "http/client.h"

static const struct {
    const char *code;
    int rc;
    const char *text;
} refusals[] = {
    /* Not NOT_FOUND: none of the names in it was deleted. */
    {"NoSuchBucket", GFS_EINVAL, "there is no such bucket: check its name, endpoint and region"},
    {"NoSuchKey", GFS_ENOENT, "there is no such object"},
    {"InvalidBucketName", GFS_EINVAL, "the store does not accept this name of a bucket"},
    {"AccessDenied", GFS_EPERM,
     "access denied: the access key needs the right to list the bucket and to read its objects, "
     "and to write "
     "and delete them where that is wanted"},
    {"AllAccessDisabled", GFS_EPERM, "the store has closed this bucket"},
    {"AccountProblem", GFS_EPERM, "the store has closed the account of this access key"},
    {"InvalidObjectState", GFS_EPERM, "the object is archived: restore it first"},
    {"ObjectNotInActiveTierError", GFS_EPERM, "the object is archived: restore it first"},
    {"InvalidAccessKeyId", GFS_EUNAUTH, "the store does not know the access key: check its id"},
    {"SignatureDoesNotMatch", GFS_EUNAUTH,
     "the secret does not belong to the access key: check it"},
    {"RequestTimeTooSkewed", GFS_EUNAUTH,
     "the clocks of this machine and of the store differ too much: set this one"},
    {"ExpiredToken", GFS_EUNAUTH,
     "the temporary access key has expired: put a new one into its place"},
    {"InvalidToken", GFS_EUNAUTH, "the session token does not belong to the access key: check it"},
    {"SlowDown", GFS_EUNAVAIL, "the store asks for fewer requests"},
    {"PreconditionFailed", GFS_ECHANGED, "changed: it has another version now"},
    {"InvalidRange", GFS_ECHANGED, "changed: it is shorter now"},
    {"ConditionalRequestConflict", GFS_EUNAVAIL, "it is being written by others"},
    {"OperationAborted", GFS_EUNAVAIL, "it is being written by others"},
    {"FileAlreadyExists", GFS_EEXIST, "there is an object of this name"},
    {"ObjectParentIsFile", GFS_EPROTO,
     "a file or its old versions have a parent's name: rename the directory"},
    {"ExistingObjectIsDirectory", GFS_EPROTO,
     "a directory or its old versions have this name: rename the file"},
    {"BadDigest", GFS_EUNAVAIL, "the bytes that arrived are not those that were sent"},
    {"XAmzContentSHA256Mismatch", GFS_EUNAVAIL,
     "the bytes that arrived are not those that were sent"},
    {"RequestTimeout", GFS_EUNAVAIL, "the bytes did not arrive in time"},
    {"NoSuchUpload", GFS_ENOENT, "there is no such upload: it was completed or aborted"},
    {"InvalidPart", GFS_EINVAL, "the store has no part with this number and tag"},
    {"EntityTooSmall", GFS_EINVAL, "a part other than the last is too small"},
    {"EntityTooLarge", GFS_ERANGE, "the store takes no object or part of this size"},
    {"QuotaExceeded", GFS_ENOSPC, "the bucket is full"},
    {"XMinioStorageFull", GFS_ENOSPC, "the store is full"},
};

void gfsi_s3_element(const char *body, const char *name, char *out, size_t size)
{
    char tag[40];
    int len = snprintf(tag, sizeof(tag), "<%s>", name);
    const char *at = strstr(body, tag);
    size_t n = at != NULL ? strcspn(at + len, "<") : 0;

    out[0] = '\0';
    if (at == NULL || at[(size_t)len + n] == '\0' || n >= size) {
        return;
    }
    for (size_t i = 0; i < n; i++) { /* it goes into messages and logs */
        char c = at[(size_t)len + i];

        out[i] = (char)(isprint((unsigned char)c) ? c : '?');
    }
    out[n] = '\0';
}

int gfsi_s3_error(int status, const char *body, const char *subject, bool is_signed,
                  struct gfs_err *err)
{
    char code[64];
    char message[320];
    char region[64];

    gfsi_s3_element(body, "Code", code, sizeof(code));
    gfsi_s3_element(body, "Message", message, sizeof(message));
    gfsi_s3_element(body, "Region", region, sizeof(region));

    if (!is_signed && (status == 401 || status == 403)) {
        return gfs_err_set(err, GFS_EPERM,
                           "%s: access denied: the bucket is not public, so the mount needs an "
                           "access key",
                           subject);
    }
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        if (strcmp(refusals[i].code, code) != 0) {
            continue;
        }
        return message[0] == '\0'
                   ? gfs_err_set(err, refusals[i].rc, "%s: %s", subject, refusals[i].text)
                   : gfs_err_set(err, refusals[i].rc, "%s: %s (the store answers %s: %s)", subject,
                                 refusals[i].text, code, message);
    }
    if (region[0] != '\0') {
        return gfs_err_set(err, GFS_EINVAL,
                           "%s: the bucket is in the region %s: set it, or the endpoint of this "
                           "region",
                           subject, region);
    }
    if (code[0] != '\0') {
        int rc =
            strcmp(code, "NotImplemented") == 0 ? GFS_EUNSUPPORTED : gfsi_http_status_error(status);

        return gfs_err_set(err, rc, "%s: the store answers %d %s: %s", subject, status, code,
                           message);
    }
    return 0; /* no body, or not S3's: the status alone tells */
}
