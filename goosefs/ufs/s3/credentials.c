#include <string.h>

#include "props.h"
#include "s3/identity_priv.h"

int gfsi_s3_keys_of_props(const struct gfs_props *props, struct gfsi_s3_keys *out,
                          struct gfs_err *err)
{
    const struct {
        const char *name;
        char *text;
    } parts[] = {
        {"goosefs.underfs.s3.access.key", out->id},
        {"goosefs.underfs.s3.secret.key", out->secret},
        {"goosefs.underfs.s3.session.token", out->token},
    };

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        int rc = gfsi_ufs_secret_text(gfsi_ufs_prop_text(props, parts[i].name), parts[i].text, err);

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

/* Without a time of expiry nothing is cached: a Secret may change at any time. */
static int fetch_mount_keys(struct gfsi_s3_identity *identity, struct gfsi_s3_grant *out,
                            struct gfs_err *err)
{
    return gfsi_s3_keys_of_props(identity->mount.props, &out->keys, err);
}

void gfsi_s3_mount_keys_init(struct gfsi_s3_identity *identity)
{
    identity->fetch = fetch_mount_keys;
}

int gfsi_s3_keys_read(const struct gfsi_s3 *s3, struct gfsi_s3_keys *out, struct gfs_err *err)
{
    return s3->identity != NULL ? gfsi_s3_identity_keys(s3->identity, out, err)
                                : gfsi_s3_keys_of_props(s3->props, out, err);
}

int gfsi_s3_credentials_init(struct gfsi_s3 *s3, struct gfs_err *err)
{
    const struct gfsi_s3_identity_options options = {
        .props = s3->props,
        .place = &s3->place,
        .limits = &s3->limits,
        .proxy = s3->proxy[0] != '\0' ? s3->proxy : NULL,
    };

    return gfsi_s3_identity_new(&options, &s3->identity, err);
}
