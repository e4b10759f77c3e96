/* Version 0.1.0 wrote and read values without escapes. Its files carry no version, so they are recognised by their
 * form: nothing but key=value lines, with the keys of one role in the order in which they were generated. */
#include "props_priv.h"

#include <string.h>

#include <gfs/base/text.h>

#define N_ROLES 3

static const char *const generated_keys[N_ROLES][9] = {
    {"master.rpc.addresses", "master.embedded.journal.addresses", "master.rpc.port",
     "master.web.port", "master.embedded.journal.port", "master.journal.type",
     "master.journal.folder", "master.metastore.dir"},
    {"master.rpc.addresses", "master.embedded.journal.addresses", "master.rpc.port",
     "worker.rpc.port", "worker.web.port", "worker.tieredstore.levels"},
    {"master.rpc.addresses", "master.rpc.port", "fuse.mount.point", "fuse.mount.goosefs.path",
     "user.file.replication.max"},
};

bool gfsi_props_needs_literal(const char *text, size_t len)
{
    uint32_t code = 0;

    for (size_t at = 0, n = 0; at < len; at += n) {
        n = gfs_utf8_next(text + at, len - at, &code);
        if (n == 0 || code == '\\' || (code == '{' && at > 0 && text[at - 1] == '$')) {
            return true;
        }
    }
    return false;
}

static bool has_key(const char *line, const char *key)
{
    static const char prefix[] = "goosefs.";
    const size_t n = sizeof(prefix) - 1;

    return key != NULL && strncmp(line, prefix, n) == 0 &&
           strncmp(line + n, key, strlen(key)) == 0 && line[n + strlen(key)] == '=';
}

bool gfsi_props_is_generated(const char *text)
{
    size_t seen[N_ROLES] = {0};
    bool complete = false;

    /* A client's file on a node may start with an empty line. */
    for (const char *line = text + (*text == '\n'); *line != '\0';) {
        const char *end = line + strcspn(line, "\r\n");

        if (*end != '\n' || line[strcspn(line, "=:#!\\ \t\n")] != '=') {
            return false;
        }
        for (size_t role = 0; role < N_ROLES; role++) {
            seen[role] += has_key(line, generated_keys[role][seen[role]]);
            complete = complete || generated_keys[role][seen[role]] == NULL;
        }
        line = end + 1;
    }
    return complete;
}
