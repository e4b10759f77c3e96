#include <gfs/base/kernel.h>

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>

static const struct {
    unsigned major, minor;
    const char *text;
} features[] = {
#define FEATURE(name, major, minor, text) {major, minor, text},
    GFS_KERNEL_FEATURES(FEATURE)
#undef FEATURE
};

struct gfs_kernel gfs_kernel_running(void)
{
    struct gfs_kernel kernel = {.release = ""};
    struct utsname name;

    if (uname(&name) == 0) {
        snprintf(kernel.release, sizeof(kernel.release), "%s", name.release);
    }
    return kernel;
}

bool gfs_kernel_has(const char *release, enum gfs_kernel_feature feature)
{
    char *end;
    const unsigned long major = strtoul(release, &end, 10);

    if (!isdigit((unsigned char)release[0]) || end[0] != '.' || !isdigit((unsigned char)end[1])) {
        return false;
    }
    return major > features[feature].major ||
           (major == features[feature].major &&
            strtoul(end + 1, NULL, 10) >= features[feature].minor);
}

int gfs_kernel_lacks(const char *release, enum gfs_kernel_feature feature, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EUNSUPPORTED, "%s needs Linux %u.%u; the node runs %s",
                       features[feature].text, features[feature].major, features[feature].minor,
                       release);
}
