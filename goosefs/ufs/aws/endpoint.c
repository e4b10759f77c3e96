#include "aws/endpoint.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>

#define LETTERS "abcdefghijklmnopqrstuvwxyz"
#define DIGITS  "0123456789"

bool gfsi_aws_is_region(const char *text, size_t len)
{
    char name[32];
    const char *at = name;
    size_t words = 0;

    if (len >= sizeof(name)) {
        return false;
    }
    snprintf(name, sizeof(name), "%.*s", (int)len, text);
    for (size_t n = strspn(at, LETTERS); n > 0 && at[n] == '-'; n = strspn(at, LETTERS)) {
        at += n + 1;
        words++;
    }
    return words >= 2 && at[0] != '\0' && at[strspn(at, DIGITS)] == '\0';
}

bool gfsi_aws_region_of_host(const char *host, char *out, size_t size)
{
    bool found = false;

    for (const char *label = host; *label != '\0'; label += strspn(label, ".")) {
        /* The older spelling: "s3-eu-west-1", "s3-fips-us-gov-west-1". */
        label += gfs_str_has_prefix(label, "s3-") ? 3 : 0;
        label += gfs_str_has_prefix(label, "fips-") ? 5 : 0;

        size_t len = strcspn(label, ".");

        if (len < size && gfsi_aws_is_region(label, len)) {
            snprintf(out, size, "%.*s", (int)len, label);
            found = true;
        }
        label += len;
    }
    return found;
}

static bool cut_suffix(char *text, const char *suffix)
{
    bool has = gfs_str_has_suffix(text, suffix);

    if (has) {
        text[strlen(text) - strlen(suffix)] = '\0';
    }
    return has;
}

/* [ANYTHING.]SERVICE[-VARIANT][.dualstack][.REGION][.vpce].amazonaws.com[.cn] */
bool gfsi_aws_is_service_host(const char *host, const char *service)
{
    char name[256];

    if (host[strspn(host, LETTERS DIGITS "-.")] != '\0' ||
        gfs_str_copy(name, sizeof(name), host) < 0 ||
        !(cut_suffix(name, ".amazonaws.com") || cut_suffix(name, ".amazonaws.com.cn"))) {
        return false;
    }
    cut_suffix(name, ".vpce");

    char *dot = strrchr(name, '.');

    if (dot != NULL && gfsi_aws_is_region(dot + 1, strlen(dot + 1))) {
        *dot = '\0';
    }
    cut_suffix(name, ".dualstack");
    dot = strrchr(name, '.');

    const char *label = dot != NULL ? dot + 1 : name;
    size_t len = strlen(service);

    return strncmp(label, service, len) == 0 && (label[len] == '\0' || label[len] == '-');
}
