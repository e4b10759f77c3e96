#include <string.h>

#include "props.h"
#include "s3/s3.h"

int gfsi_s3_keys_read(const struct gfsi_s3 *s3, struct gfsi_s3_keys *out, struct gfs_err *err)
{
    const struct {
        const char *name;
        char *text;
    } parts[] = {
        {"goosefs.underfs.s3.access.key", out->id},
        {"goosefs.underfs.s3.secret.key", out->secret},
        {"goosefs.underfs.s3.session.token", out->token},
    };

    if (s3->identity != NULL) {
        return gfsi_s3_identity_keys(s3->identity, out, err);
    }
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        int rc =
            gfsi_ufs_secret_text(gfsi_ufs_prop_text(s3->props, parts[i].name), parts[i].text, err);

        if (rc < 0) {
            return gfs_err_wrap(err, rc, "%s", parts[i].name);
        }
    }
    if ((out->id[0] == '\0') != (out->secret[0] == '\0')) {
        return gfs_err_set(
            err, GFS_EINVAL,
            "an access key has two parts, and the mount has only its %s: set both, or "
            "none for a public bucket",
            out->id[0] != '\0' ? "id" : "secret");
    }
    return 0;
}

int gfsi_s3_credentials_init(struct gfsi_s3 *s3, struct gfs_err *err)
{
    const char *provider = gfsi_ufs_prop_text(s3->props, "goosefs.underfs.s3.credentials.provider");
    struct gfsi_s3_keys keys = {.id = ""};
    int rc = gfsi_s3_keys_read(s3, &keys, err);

    if (rc == 0 && keys.id[0] == '\0') {
        rc = gfsi_s3_identity_new(provider, &s3->place, &s3->limits, &s3->identity, err);
    }
    explicit_bzero(&keys, sizeof(keys));
    return rc;
}
