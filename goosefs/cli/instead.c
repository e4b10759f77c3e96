/* Commands of GooseFS and Alluxio that do not exist here, and what does the same. */
#include "cli_priv.h"

#include <string.h>

#include <gfs/base/str.h>

static const struct {
    const char *group, *name; /* group "": the name stands alone. Name "": all of the group */
    const char *text;
} others[] = {
    {"fs", "distributedCp", "'fs cp -R' copies many files at a time"},
    {"fs", "distributedMv", "'fs mv' moves a directory in one step"},
    {"fs", "decompress", "unpack the archive in a mount"},
    {"fs", "freeWorker", "restart the worker with empty cache directories, or use 'fs free PATH'"},
    {"fs", "needsSync", "'fs loadMetadata -R -F PATH' compares a path with its origin now"},
    {"fs", "syncDirNextTime", "'fs loadMetadata -F PATH' compares a path with its origin now"},
    {"fs", "startSync",
     "goosefs.user.file.metadata.sync.interval says how often names are compared "
     "with their origin"},
    {"fs", "stopSync",
     "goosefs.user.file.metadata.sync.interval says how often names are compared "
     "with their origin"},
    {"fs", "getSyncPathList",
     "'getConf goosefs.user.file.metadata.sync.interval' shows how often "
     "names are compared with their origin"},
    {"fs", "setfacl", "there are modes, and no lists: use 'fs chmod', 'fs chown' and 'fs chgrp'"},
    {"fsadmin", "pathConf",
     "give the properties to the mount: 'fs mount --option', or `options` of "
     "the Dataset's mount"},
    {"fsadmin", "statelock", "masters have no such lock: backups and checkpoints stop nobody"},
    {"fsadmin", "updateConf", "change the properties file, and restart the program"},
    {"", "collectInfo", "use 'fsadmin collectInfo'"},
    {"", "collectLogs", "use 'fsadmin collectInfo'"},
    {"", "format",
     "masters and workers begin with empty directories: empty them by hand to forget "
     "everything"},
    {"", "formatMaster",
     "masters begin with empty directories: empty their journal folders by hand"},
    {"", "formatWorker", "workers begin with empty directories: empty their caches by hand"},
    {"job", "", "masters and workers do such work by themselves: 'fs load --list' shows loads"},
    {"", "killAll", "use 'goosefs down', or stop the services"},
    {"", "logLevel", "restart the program with --log-level"},
    {"ns", "", "mounts take the place of namespaces: 'fs mount'"},
    {"", "readJournal", "use 'journal dump DIR'"},
    {"table", "", "files of tables are files here: mount their directory"},
    {"", "validateConf",
     "each program checks its properties when it starts; 'fsadmin doctor "
     "configuration' compares masters and workers"},
    {"", "validateEnv", "use 'fsadmin doctor'"},
};

const char *gfsi_cli_instead(int argc, char *const *argv)
{
    const char *words[2] = {"", ""};
    size_t n = 0;

    for (int i = 1; i < argc && n < 2; i++) {
        if (argv[i][0] != '-') {
            words[n++] = argv[i];
        }
    }
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        const bool alone = others[i].group[0] == '\0';

        if (strcmp(words[0], alone ? others[i].name : others[i].group) == 0 &&
            (alone || others[i].name[0] == '\0' || strcmp(words[1], others[i].name) == 0)) {
            return others[i].text;
        }
    }
    return NULL;
}
