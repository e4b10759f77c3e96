/* The one table of the command: dispatch, --help and completion follow from it. */
#include "cli_priv.h"

#include <gfs/fluid/fluid.h>
#include <gfs/up/up.h>

#define SWITCH(name, text)                                                                         \
    {                                                                                              \
        .flag = name, .type = GFS_CFG_BOOL, .help = text                                           \
    }
#define VALUE(name, var, text)                                                                     \
    {                                                                                              \
        .flag = name, .metavar = var, .help = text                                                 \
    }
/* For what lists something: rows.c. */
#define FORMAT                                                                                     \
    {                                                                                              \
        .flag = "format", .type = GFS_CFG_CHOICE, .default_value = "text", .metavar = "text|json", \
        .help = "for people, or for programs"                                                      \
    }
#define END                                                                                        \
    {                                                                                              \
        0                                                                                          \
    }

/* Properties that have a default here, and what every command takes. */
const struct gfs_cfg_option gfsi_cli_options[] = {
    {.property = "goosefs.master.hostname",
     .default_value = "localhost",
     .metavar = "HOST",
     .help = "the master, where goosefs.master.rpc.addresses names none"},
    {.property = "goosefs.master.rpc.port",
     .default_value = "9200",
     .metavar = "PORT",
     .help = "its port"},
    /* A person waits for a command, so it gives up sooner than the 2 min of daemons. */
    {.property = "goosefs.user.rpc.retry.max.duration",
     .default_value = "30s",
     .metavar = "TIME",
     .help = "give up after masters have not answered for so long"},
    {.flag = "log-level",
     .default_value = "error",
     .metavar = "SPEC",
     .help = "debug, info, warn or error; also per component: info,client=debug"},
};
const size_t gfsi_cli_n_options = sizeof gfsi_cli_options / sizeof gfsi_cli_options[0];

static const struct gfs_cfg_option format_options[] = {FORMAT, END};
static const struct gfs_cfg_option doctor_options[] = {
    SWITCH("try-writes", "try each operation that writing needs, in a scratch directory of each "
                         "writable mount, and print what its origin allows"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option ls_options[] = {
    SWITCH("-d", "the directory itself, not what it holds"),
    SWITCH("-f", "look at the origin again first"),
    SWITCH("-h", "sizes for people"),
    SWITCH("-R", "directories below too"),
    SWITCH("-r", "reverse the order"),
    SWITCH("-m", "accepted and without effect: mount points are not marked"),
    VALUE("sort", "KEY", "by name (the default), size, time or inMemoryPercentage"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option below_options[] = {SWITCH("-R", "all that is below, too"), END};
/* `thread` and `buffersize` are GooseFS's names. */
#define COPY                                                                                       \
    {                                                                                              \
        .flag = "thread", .type = GFS_CFG_INT, .default_value = "8", .min = 1, .max = 64,          \
        .metavar = "N", .help = "so many files at a time"                                          \
    }
static const struct gfs_cfg_option copy_options[] = {
    COPY, VALUE("buffersize", "BYTES", "accepted and without effect"), END};
static const struct gfs_cfg_option cp_options[] = {
    SWITCH("-R", "directories, with all that is below"), SWITCH("-r", "the same"), COPY,
    VALUE("buffersize", "BYTES", "accepted and without effect"), END};
static const struct gfs_cfg_option rm_options[] = {
    SWITCH("-R", "directories, with all that is below"), SWITCH("-r", "the same"), END};
static const struct gfs_cfg_option count_options[] = {SWITCH("-h", "sizes for people"), FORMAT,
                                                      END};
static const struct gfs_cfg_option du_options[] = {
    SWITCH("-h", "sizes for people"),
    SWITCH("-s", "the sum only"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option stat_options[] = {
    VALUE("-f", "FORMAT", "%N name, %z size, %u owner, %g group, %y/%Y time, %b blocks, %i id"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option test_options[] = {
    SWITCH("-d", "is a directory"),
    SWITCH("-e", "exists"),
    SWITCH("-f", "is a file"),
    SWITCH("-s", "is not empty"),
    SWITCH("-z", "is a file of length 0"),
    END,
};
static const struct gfs_cfg_option bytes_options[] = {
    {.flag = "-c",
     .type = GFS_CFG_STR,
     .default_value = "1KB",
     .metavar = "BYTES",
     .help = "how much"},
    END,
};
static const struct gfs_cfg_option mount_options[] = {
    SWITCH("readonly", "nothing may be written through it"),
    SWITCH("shared", "every user may read it"),
    VALUE("option", "K=V", "property of the origin; may be repeated"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option update_mount_options[] = {
    SWITCH("readonly", "nothing may be written through it; --readonly=false ends that"),
    SWITCH("shared", "every user may read it; --shared=false ends that"),
    VALUE("option", "K=V", "property of the origin; K= removes it; may be repeated"),
    END,
};
static const struct gfs_cfg_option ufs_options[] = {
    VALUE("mode", "MODE", "readOnly or readWrite"),
    END,
};
#define ADDRESSES                                                                                  \
    VALUE("addresses", "HOST[:PORT],...",                                                          \
          "as `report capacity` names them; without a port, all of that host")
static const struct gfs_cfg_option enable_options[] = {ADDRESSES, END};
static const struct gfs_cfg_option decommission_options[] = {
    ADDRESSES,
    {.flag = "wait",
     .type = GFS_CFG_DURATION,
     .default_value = "5m",
     .metavar = "TIME",
     .help = "give up waiting after this; -1: never. The masters go on"},
    END,
};
static const struct gfs_cfg_option load_metadata_options[] = {
    SWITCH("-R", "directories below too"),
    SWITCH("-F", "also what is loaded and fresh"),
    END,
};
static const struct gfs_cfg_option load_options[] = {
    SWITCH("submit", "do not wait, and print the id of the load: the masters carry it out"),
    SWITCH("list", "the loads of the last day, or those of them that concern PATH"),
    SWITCH("progress", "how far the load with this id is, and what it lacks"),
    SWITCH("stop", "end the load with this id; what is cached stays"),
    {.flag = "replicas",
     .type = GFS_CFG_STR,
     .default_value = "1",
     .metavar = "N",
     .help = "on so many workers; on each if N is 'all', or more than there are"},
    {.flag = "replication",
     .type = GFS_CFG_STR,
     .default_value = "1",
     .metavar = "N",
     .help = "the same"},
    {.flag = "rate",
     .type = GFS_CFG_SIZE,
     .default_value = "0",
     .metavar = "SIZE",
     .help = "the most that is read from origins in a second; 0: no limit"},
    SWITCH("refresh", "list the origin anew first"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option persist_options[] = {
    {.flag = "-t|timeout",
     .type = GFS_CFG_DURATION,
     .default_value = "-1",
     .metavar = "TIME",
     .help = "give up waiting after this; -1: never. The masters go on"},
    SWITCH("replace", "also what somebody else has changed at the origin"),
    END,
};
static const struct gfs_cfg_option free_options[] = {
    SWITCH("-f", "also what is pinned; the masters load it again"), END};
#define SUBMIT_PIN SWITCH("submit", "do not wait until it is cached")
static const struct gfs_cfg_option pin_options[] = {
    SUBMIT_PIN, SWITCH("list", "what is pinned, or what of it concerns PATH"), FORMAT, END};
static const struct gfs_cfg_option replication_options[] = {
    {.flag = "min",
     .type = GFS_CFG_INT,
     .default_value = "0",
     .max = 16,
     .metavar = "N",
     .help = "pin it on so many workers; 0: unpin it"},
    {.flag = "max",
     .type = GFS_CFG_INT,
     .default_value = "-1",
     .min = -1,
     .max = INT32_MAX,
     .metavar = "N",
     .help = "accepted and without effect: only loads and --min make copies"},
    SWITCH("-R", "accepted: it always holds for all that is below"),
    SUBMIT_PIN,
    END,
};
static const struct gfs_cfg_option ttl_options[] = {
    VALUE("action", "free|delete", "drop it from the caches, or remove it here and at its origin"),
    SWITCH("list", "times to live, or those that concern PATH"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option quorum_options[] = {
    VALUE("-domain", "DOMAIN", "MASTER"),
    VALUE("-address", "H:P", "journal address of the master meant"),
    VALUE("-id", "N", "add-learner: its place in its own list of masters"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option journal_options[] = {
    VALUE("from", "INDEX", "dump: begin with this entry"),
    VALUE("limit", "N", "dump: at most so many lines"),
    END,
};

#define STATE_DIR                                                                                  \
    {                                                                                              \
        .flag = "state-dir", .property = "goosefs.state.dir", .default_value = "/var/lib/goosefs", \
        .metavar = "DIR", .help = "where data sets keep their state"                               \
    }
static const struct gfs_cfg_option up_options[] = {
    VALUE("-f|filename", "FILE",
          "manifest with the Dataset or its GooseFSRuntime; may be repeated"),
    VALUE("mount", "DIR", "where the data set appears"),
    VALUE("option", "K=V", "property of ORIGIN; may be repeated"),
    VALUE("property", "K=V",
          "property of masters, workers and clients for ORIGIN; may be repeated"),
    SWITCH("writable", "files in DIR can be changed, and ORIGIN "
                       "follows"),
    {.flag = "workers",
     .type = GFS_CFG_INT,
     .default_value = "1",
     .min = 1,
     .max = GFS_UP_WORKERS_MAX,
     .metavar = "N",
     .help = "for ORIGIN: with two, each file that is written is on both until ORIGIN has it"},
    SWITCH("allow-other", "open buckets and other origins without modes to all local users"),
    SWITCH("-d|detach", "return once it can be read, and go on in the background"),
    STATE_DIR,
    END,
};
static const struct gfs_cfg_option orphans_options[] = {
    SWITCH("restore", "copy them back to their paths; never replaces a file"),
    VALUE("to", "DIR", "with --restore: below this directory of the namespace"),
    SWITCH("discard", "delete those with the given ids, or `all`, for good"),
    FORMAT,
    END,
};
static const struct gfs_cfg_option ps_options[] = {STATE_DIR, FORMAT, END};
static const struct gfs_cfg_option collect_options[] = {STATE_DIR, END};
static const struct gfs_cfg_option logs_options[] = {
    SWITCH("-f|follow", "go on as the logs grow"),
    STATE_DIR,
    END,
};
static const struct gfs_cfg_option down_options[] = {
    SWITCH("-v|volumes",
           "remove its journals and caches, too, when its origin has all that was written"),
    SWITCH("discard-unsaved",
           "with --volumes: give up what the origin lacks, such as files of the type MUST_CACHE"),
    STATE_DIR,
    END,
};

/* Group, name, operands, summary, options, function. A row without a name begins a group. Commands
 * of `fs` and `fsadmin` have a client of the masters. */
const struct gfs_cfg_verb gfsi_cli_verbs[] = {
    {NULL, "completion", "bash|zsh|fish", "completion script for the shell", NULL,
     gfsi_cli_run_completion},
    {NULL, "down", "[DATASET]", "stop a data set that `up` started", down_options,
     gfsi_cli_run_down},
    {NULL, "getConf", "[PROPERTY]", "value of a property, or all that are set", NULL,
     gfsi_cli_run_get_conf},
    {NULL, "journal", "dump|verify DIR", "read a master's journal without the master",
     journal_options, gfsi_cli_run_journal},
    {NULL, "logs", "[NAME]", "what the processes of a data set printed, or one of them",
     logs_options, gfsi_cli_run_logs},
    {NULL, "ps", NULL, "data sets that are up on this machine, and their processes", ps_options,
     gfsi_cli_run_ps},
    {NULL, "up", "[ORIGIN DIR]", "mount a data set on this machine, without Kubernetes", up_options,
     gfsi_cli_run_up},
    {NULL, "version", NULL, "the version", NULL, gfsi_cli_run_version},

    {"fs", NULL, NULL, "files and masters", NULL, NULL},
    {"fs", "cat", "PATH", "print a file", NULL, gfsi_cli_run_cat},
    {"fs", "checkConsistency", "PATH",
     "compare all below PATH with its origin, and list what was different", format_options,
     gfsi_cli_run_check},
    {"fs", "checksum", "PATH", "print the MD5 sum of a file", NULL, gfsi_cli_run_checksum},
    {"fs", "chgrp", "GID PATH", "change the group", below_options, gfsi_cli_run_chgrp},
    {"fs", "chmod", "MODE PATH", "change the permissions", below_options, gfsi_cli_run_chmod},
    {"fs", "chown", "UID[:GID] PATH", "change the owner", below_options, gfsi_cli_run_chown},
    {"fs", "copyFromLocal", "LOCAL PATH",
     "copy a file or a directory of this machine; replaces nothing", copy_options,
     gfsi_cli_run_copy_from_local},
    {"fs", "copyToLocal", "PATH LOCAL",
     "copy a file or a directory to this machine; replaces nothing", NULL,
     gfsi_cli_run_copy_to_local},
    {"fs", "count", "PATH", "number of files and directories, and their size", count_options,
     gfsi_cli_run_count},
    {"fs", "cp", "FROM TO",
     "copy a file, or with -R a directory; file:// is this machine; replaces nothing", cp_options,
     gfsi_cli_run_cp},
    {"fs", "distributedLoad", "[PATH...]", "the same as load", load_options, gfsi_cli_run_load},
    {"fs", "du", "PATH", "sizes, and how much of them is cached", du_options, gfsi_cli_run_du},
    {"fs", "free", "PATH", "drop what is cached of a file or a directory", free_options,
     gfsi_cli_run_free},
    {"fs", "getCapacityBytes", NULL, "size of all caches", NULL, gfsi_cli_run_capacity_bytes},
    {"fs", "getUsedBytes", NULL, "how much of them is used", NULL, gfsi_cli_run_used_bytes},
    {"fs", "getfacl", "PATH", "owner, group and permissions, as getfacl(1) prints them", NULL,
     gfsi_cli_run_getfacl},
    {"fs", "head", "PATH", "print the start of a file", bytes_options, gfsi_cli_run_head},
    {"fs", "help", "[COMMAND]", "what there is, or how one command is used", NULL,
     gfsi_cli_run_help},
    {"fs", "leader", NULL, "host name of the leader master", NULL, gfsi_cli_run_leader},
    {"fs", "load", "[PATH...]", "bring files and directories into the cache", load_options,
     gfsi_cli_run_load},
    {"fs", "loadMetadata", "PATH", "read names and sizes from the origin", load_metadata_options,
     gfsi_cli_run_load_metadata},
    {"fs", "location", "PATH", "nodes that cache a file", format_options, gfsi_cli_run_location},
    {"fs", "ls", "PATH", "list a directory", ls_options, gfsi_cli_run_ls},
    {"fs", "masterInfo", NULL, "the leader and all masters", format_options,
     gfsi_cli_run_master_info},
    {"fs", "mkdir", "PATH...", "make directories, with those above them", NULL, gfsi_cli_run_mkdir},
    {"fs", "mount", "[PATH ORIGIN]", "mount an origin, or list the mounts", mount_options,
     gfsi_cli_run_mount},
    {"fs", "mv", "FROM TO", "rename, or move into a directory", NULL, gfsi_cli_run_mv},
    {"fs", "persist", "PATH...", "bring written files to their origin, and wait for that",
     persist_options, gfsi_cli_run_persist},
    {"fs", "pin", "[PATH...]", "cache files and directories, and never evict them", pin_options,
     gfsi_cli_run_pin},
    {"fs", "rm", "PATH...", "remove files, and with -R directories", rm_options, gfsi_cli_run_rm},
    {"fs", "setReplication", "PATH", "keep a file or a directory cached on several workers",
     replication_options, gfsi_cli_run_set_replication},
    {"fs", "setTtl", "[PATH] [TIME]",
     "free or delete a file or a directory after a time, such as 12h", ttl_options,
     gfsi_cli_run_set_ttl},
    {"fs", "stat", "PATH", "all about a file or a directory", stat_options, gfsi_cli_run_stat},
    {"fs", "tail", "PATH", "print the end of a file", bytes_options, gfsi_cli_run_tail},
    {"fs", "test", "PATH", "exit 0 if it is so, 1 if not", test_options, gfsi_cli_run_test},
    {"fs", "touch", "PATH", "make an empty file, or give one the present date", NULL,
     gfsi_cli_run_touch},
    {"fs", "unmount", "PATH",
     "remove a mount that has no dirty data, and no mount in its directories", NULL,
     gfsi_cli_run_unmount},
    {"fs", "unpin", "PATH...", "let what was pinned be evicted again", NULL, gfsi_cli_run_unpin},
    {"fs", "unsetTtl", "PATH...", "take a time to live back", NULL, gfsi_cli_run_unset_ttl},
    {"fs", "updateMount", "PATH", "change options of a mount; the others stay",
     update_mount_options, gfsi_cli_run_update_mount},

    {"fsadmin", NULL, NULL, "the cluster", NULL, NULL},
    {"fsadmin", "backup", "PATH", "copy mounts and names to a file, for masters that begin anew",
     NULL, gfsi_cli_run_backup},
    {"fsadmin", "collectInfo", "PATH",
     "pack what a report of a bug needs, without secrets, to a file.tar.gz or into a directory",
     collect_options, gfsi_cli_run_collect},
    {"fsadmin", "decommissionWorker", NULL,
     "move written files off workers; exit 0 when these can be stopped", decommission_options,
     gfsi_cli_run_decommission},
    {"fsadmin", "doctor", "[configuration|storage]",
     "find frequent problems; exit 0 if there is none, 1 if there is one", doctor_options,
     gfsi_cli_run_doctor},
    {"fsadmin", "enableWorker", NULL, "let decommissioned workers take part again", enable_options,
     gfsi_cli_run_enable_worker},
    {"fsadmin", "getBlockInfo", "ID", "length and workers of a block, and its file", NULL,
     gfsi_cli_run_block_info},
    {"fsadmin", "help", "[COMMAND]", "what there is, or how one command is used", NULL,
     gfsi_cli_run_help},
    {"fsadmin", "journal", "checkpoint|quorum [info|elect|add-learner|promote|remove|found]",
     "the masters' Raft group", quorum_options, gfsi_cli_run_master_journal},
    {"fsadmin", "metrics", "[clear]", "the same as `report metrics`; counters are never cleared",
     format_options, gfsi_cli_run_metrics},
    {"fsadmin", "orphans", "[ID...]",
     "list, restore or discard written files that workers hold and the journal has lost",
     orphans_options, gfsi_cli_run_orphans},
    {"fsadmin", "report", "[summary|capacity|ufs|metrics]", "state of the cluster", format_options,
     gfsi_cli_run_report},
    {"fsadmin", "ufs", "ORIGIN", "make the mounts of an origin read-only, or writable again",
     ufs_options, gfsi_cli_run_ufs},

    {"fluid", NULL, NULL, "pods of a CacheRuntime, for Fluid's own controllers", NULL, NULL},
    {"fluid", "certificates", "NAMESPACE", "Secrets for all CacheRuntimes of a namespace", NULL,
     gfs_fluid_certificates},
    {"fluid", "load", NULL, "what a DataLoad asks for, until it is cached", NULL, gfs_fluid_load},
    {"fluid", "mount", NULL, "make the masters' mounts those of the Dataset", NULL,
     gfs_fluid_mount},
    {"fluid", "report", NULL, "figures of the cache, as JSON", NULL, gfs_fluid_report},
    {"fluid", "run", NULL, "become the master, worker or client that this pod is for", NULL,
     gfs_fluid_run},
    {"fluid", "sidecar", "DIRECTORY", "show the data set to the other containers of a pod", NULL,
     gfs_fluid_sidecar},

    {"fuse", NULL, NULL, "mounts on this machine", NULL, NULL},
    {"fuse", "stat", "MOUNTPOINT", "what the client of a mount on this machine did", NULL,
     gfsi_cli_run_fuse_stat},
};
const size_t gfsi_cli_n_verbs = sizeof gfsi_cli_verbs / sizeof gfsi_cli_verbs[0];
