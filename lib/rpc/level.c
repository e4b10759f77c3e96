#include "level_priv.h"

#include <stdio.h>
#include <string.h>

#include <grpc/status.h>

#include <gfs/base/protocol_level.h>
#include <gfs/base/str.h>
#include <gfs/rpc/level.h>

#define PACKAGE    "/goosefs.v1."
#define MARK       '@'
#define DIGITS_MAX 6
#define UNNAMED    1 /* the level of 0.3.0 and older */

/* Every level begins its refusal with these words. */
#define REFUSAL "protocol levels differ"

static void describe(unsigned server, unsigned caller, char *text, size_t size)
{
    static const char releases[] = " (goosefs 0.3.0 or older)";

    snprintf(text, size,
             REFUSAL ": the server has level %u%s, the caller has level %u%s. Upgrade the %s: all "
                     "masters, workers and clients need the same level (docs/upgrades.md)",
             server, server == UNNAMED ? releases : "", caller, caller == UNNAMED ? releases : "",
             server < caller ? "server" : "caller");
}

bool gfs_rpc_is_level_refusal(const char *text)
{
    return strstr(text, REFUSAL) != NULL;
}

bool gfsi_rpc_level_add(const char *path, char out[GFSI_RPC_WIRE_PATH_MAX])
{
    const bool has_level = gfs_str_has_prefix(path, PACKAGE);

    if (has_level) {
        snprintf(out, GFSI_RPC_WIRE_PATH_MAX, "%.*s%c%d", GFS_RPC_METHOD_MAX, path, MARK,
                 GFS_PROTOCOL_LEVEL);
    } else {
        snprintf(out, GFSI_RPC_WIRE_PATH_MAX, "%s", path);
    }
    return has_level;
}

/* UNNAMED when the bytes are no number. */
static unsigned parse(const char *digits, size_t len)
{
    unsigned level = 0;

    if (len == 0 || len > DIGITS_MAX) {
        return UNNAMED;
    }
    for (size_t i = 0; i < len; i++) {
        if (digits[i] < '0' || digits[i] > '9') {
            return UNNAMED;
        }
        level = 10 * level + (unsigned)(digits[i] - '0');
    }
    return level;
}

bool gfsi_rpc_level_admit(const char *path, size_t *len, char text[GFS_ERR_TEXT_MAX])
{
    if (*len < strlen(PACKAGE) || memcmp(path, PACKAGE, strlen(PACKAGE)) != 0) {
        return true;
    }

    const char *mark = memchr(path, MARK, *len);
    const size_t method_len = mark != NULL ? (size_t)(mark - path) : *len;
    const unsigned level = mark != NULL ? parse(mark + 1, *len - method_len - 1) : UNNAMED;

    if (level != GFS_PROTOCOL_LEVEL) {
        describe(GFS_PROTOCOL_LEVEL, level, text, GFS_ERR_TEXT_MAX);
        return false;
    }
    *len = method_len;
    return true;
}

void gfsi_rpc_level_translate(int *grpc_status, char *text, size_t size)
{
    if (*grpc_status == GRPC_STATUS_UNIMPLEMENTED && strcmp(text, "unknown method") == 0) {
        *grpc_status = GRPC_STATUS_UNAVAILABLE;
        describe(UNNAMED, GFS_PROTOCOL_LEVEL, text, size);
    }
}
