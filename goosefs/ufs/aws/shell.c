/* What `goosefs up` takes from the shell's AWS configuration. */
#include <gfs/ufs/aws.h>

#include <string.h>

#include <gfs/base/str.h>

#include "props.h"
#include "s3/identity_priv.h"

#define ENDPOINT       "goosefs.underfs.s3.endpoint"
#define REGION         "goosefs.underfs.s3.region"
#define PROVIDERS      "goosefs.underfs.s3.credentials.provider"
#define ROLE_PROVIDERS "fs.s3a.assumed.role.credentials.provider"

struct completion {
    const char *uri;
    struct gfs_props *props; /* checked, and with what was added */
    struct gfs_props *added;
    struct gfsi_aws_profiles profiles;
};

static bool is_set(const struct gfs_props *props, const char *name)
{
    return gfsi_ufs_prop_text(props, name)[0] != '\0';
}

static int add(struct completion *c, const char *name, const char *value, struct gfs_err *err)
{
    return value[0] == '\0' || (gfs_props_set(c->props, name, value) == 0 &&
                                gfs_props_set(c->added, name, value) == 0)
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "the AWS configuration has no valid value for %s",
                             name);
}

/* The order of AWS's default chain. */
static const char *find_provider(const struct gfsi_aws_profiles *profiles)
{
    if (gfsi_aws_has_environment_keys()) {
        return "Environment";
    }
    if (gfsi_s3_has_web_identity()) {
        return "WebIdentity";
    }
    if (gfsi_aws_profile_has_credentials(profiles)) {
        return "Profile";
    }
    return gfsi_aws_has_container() ? "Container" : "";
}

/* The property that should name the shell's provider; NULL when the mount has chosen itself. */
static const char *open_provider(const struct gfs_props *props, const struct gfs_props *given)
{
    if (is_set(props, "goosefs.underfs.s3.access.key") ||
        is_set(props, "goosefs.underfs.s3.secret.key")) {
        return NULL;
    }
    if (gfsi_aws_assumes_role(props)) {
        return is_set(given, ROLE_PROVIDERS) ? NULL : ROLE_PROVIDERS;
    }
    return is_set(props, PROVIDERS) ? NULL : PROVIDERS;
}

static int add_place(struct completion *c, struct gfsi_s3_place *place, struct gfs_err *err)
{
    const char *endpoint = gfsi_aws_endpoint(&c->profiles, GFSI_AWS_S3);
    int rc = 0;

    if (!is_set(c->props, ENDPOINT)) {
        /* Not repeated: it may have a password. */
        rc = strchr(endpoint, '@') != NULL
                 ? gfs_err_set(err, GFS_EINVAL, "the configured AWS endpoint URL has a user name")
                 : add(c, ENDPOINT, endpoint, err);
    }
    rc = rc < 0 ? rc : gfsi_s3_place_init(c->uri, c->props, place, err);
    if (rc == 0 && !is_set(c->props, REGION) && !gfsi_s3_place_names_region(place)) {
        rc = add(c, REGION, gfsi_aws_region(&c->profiles), err);
        rc = rc < 0 ? rc : gfsi_s3_place_init(c->uri, c->props, place, err);
    }
    return rc;
}

/* Reports now what masters would find wrong with the credentials. */
static int try_identity(const struct completion *c, const struct gfsi_s3_place *place,
                        struct gfs_err *err)
{
    struct gfs_ufs_limits limits;
    struct gfsi_s3_identity *identity = NULL;
    const struct gfsi_s3_identity_options options = {
        .props = c->props, .place = place, .limits = &limits};

    gfs_ufs_limits_init(&limits);

    int rc = gfsi_s3_identity_new(&options, &identity, err);

    gfsi_s3_identity_free(identity);
    return rc;
}

static int complete(struct completion *c, const struct gfs_props *given, struct gfs_err *err)
{
    const char *provider = open_provider(c->props, given);
    struct gfsi_s3_place place;
    /* A mount that names its credentials and endpoint does not depend on the files. */
    bool needs_files = provider != NULL || !is_set(c->props, ENDPOINT);
    int rc = gfsi_aws_profiles_load(&c->profiles, needs_files ? err : NULL);

    rc = rc < 0 && needs_files ? rc : add_place(c, &place, err);
    if (rc == 0 && provider != NULL) {
        rc = add(c, provider, find_provider(&c->profiles), err);
    }
    return rc < 0 ? rc : try_identity(c, &place, err);
}

int gfs_ufs_aws_complete(const char *uri, const struct gfs_props *given, struct gfs_props *added,
                         struct gfs_err *err)
{
    struct completion c = {.uri = uri, .added = added};

    if (!gfsi_s3_is_aws_uri(uri)) {
        return 0;
    }

    int rc = gfsi_ufs_props_check("s3", "s3", given, &c.props, err);

    rc = rc < 0 ? rc : complete(&c, given, err);
    gfsi_aws_profiles_fini(&c.profiles);
    gfs_props_free(c.props);
    return rc;
}
