/* Inside the command: what its functions share. Each function of the table in verbs.c prints to
 * cmd->out and returns 0, another exit status, or a negative error with cmd->error set. */
#ifndef GFSI_CLI_PRIV_H
#define GFSI_CLI_PRIV_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <jansson.h>

#include <gfs/base/cfg.h>
#include <gfs/base/clock.h>
#include <gfs/base/err.h>
#include <gfs/base/terminal.h>
#include <gfs/client/client.h>

#define GFSI_CLI_PATH_MAX 4096

/* What to do about a file whose bytes no worker has. */
#define GFSI_CLI_LOST_ADVICE                                                                       \
    "Save what 'dd conv=noerror,sync' reads, and the origin's version. Then remove or rewrite "    \
    "the file, which deletes that version."

/* ---- verbs.c: the tables ---- */
extern const struct gfs_cfg_verb gfsi_cli_verbs[];
extern const size_t gfsi_cli_n_verbs;
extern const struct gfs_cfg_option gfsi_cli_options[];
extern const size_t gfsi_cli_n_options;

/* ---- cli.c ---- */
/* The client of the masters: there for every command of `fs` and `fsadmin`. */
struct gfs_client *gfsi_cli_client(const struct gfs_command *cmd);

/* cmd->out and cmd->err escape control characters, but for tabs and line feeds; GFS_LINE escapes those in a name. These
 * are the streams behind them: for the bytes of files, for progress lines, and to ask for a terminal. */
FILE *gfsi_cli_raw_out(const struct gfs_command *cmd);
FILE *gfsi_cli_raw_err(const struct gfs_command *cmd);

/* Runs another command with the same properties, as if it were given alone; `words` end with NULL. Output and errors go to
 * `out`. Returns its exit code. */
int gfsi_cli_run_words(const struct gfs_command *cmd, const char *const *words, FILE *out);

/* ---- instead.c ---- */
/* What to do instead of a command of GooseFS or Alluxio that has no sense here; NULL: it is none. */
const char *gfsi_cli_instead(int argc, char *const *argv);

/* ---- config.c ---- */
/* Reads the first goosefs-site.properties there is; its name in file_name, "" without one. */
int gfsi_cli_load_properties(struct gfs_cfg *cfg, const char *(*getenv_fn)(const char *name),
                             char file_name[GFSI_CLI_PATH_MAX], struct gfs_err *err);
/* How long a person waits for the masters. */
int64_t gfsi_cli_patience_ns(const struct gfs_command *cmd);
/* What standard error gets. */
void gfsi_cli_print_error(const struct gfs_command *cmd, int rc);
int gfsi_cli_run_get_conf(struct gfs_command *cmd);
int gfsi_cli_run_version(struct gfs_command *cmd);
int gfsi_cli_run_help(struct gfs_command *cmd);
int gfsi_cli_run_completion(struct gfs_command *cmd);

/* ---- walk.c: paths, and what the masters say of them ---- */

/* The i-th operand as an absolute, normalised path; "gfs://host:port" in front is cut off. */
int gfsi_cli_path(struct gfs_command *cmd, size_t i, char out[GFSI_CLI_PATH_MAX]);
/* The same for a command that destroys something. gfsi_cli_path resolves "." and ".." as text, which is right only behind a directory. */
int gfsi_cli_checked_path(struct gfs_command *cmd, size_t i, char out[GFSI_CLI_PATH_MAX]);
typedef int (*gfsi_cli_operand_fn)(struct gfs_command *cmd, size_t i, char out[GFSI_CLI_PATH_MAX]);
/* Calls `each` for all operands from the first on, whatever fails, unless no master answers. All errors are printed but the last one, which is
 * returned. */
typedef int (*gfsi_cli_path_fn)(struct gfs_command *cmd, const char *path, void *arg);
int gfsi_cli_each_path(struct gfs_command *cmd, gfsi_cli_operand_fn parse, gfsi_cli_path_fn each,
                       void *arg);
/* GFS_ENOENT becomes "Path P does not exist", the text Fluid looks for. Other errors get the path in front, if it is not
 * in them. Returns rc. */
int gfsi_cli_path_error(struct gfs_command *cmd, int rc, const char *path);
/* State of what a symbolic link leads to; of a link, if that leaves the namespace. */
int gfsi_cli_stat_target(struct gfs_command *cmd, const char *path,
                         Goosefs__V1__GetStatusResponse **out);
/* State of a path; `fresh`: compared with its origin first. */
int gfsi_cli_stat_path(struct gfs_command *cmd, const char *path, bool fresh,
                       Goosefs__V1__GetStatusResponse **out);
/* Path and state of the first operand. */
int gfsi_cli_stat(struct gfs_command *cmd, char path[GFSI_CLI_PATH_MAX], bool fresh,
                  Goosefs__V1__GetStatusResponse **out);
/* A command that meets another version of a file than it opened begins again, so many times. */
#define GFSI_CLI_VERSIONS 5

/* Opens the present version of a file, or of the file that a symbolic link leads to. `info`: what is known of it; asked for
 * again when it has no ticket, or NULL. *out_mode: its permission bits; NULL: they are not wanted. */
struct gfs_client_file;
int gfsi_cli_open(struct gfs_command *cmd, const char *path, const Goosefs__V1__FileInfo *info,
                  struct gfs_client_file **out, uint32_t *out_mode);
/* GFS_ECHANGED, after which a copy begins again. */
int gfsi_cli_source_changed(struct gfs_command *cmd);
int gfsi_cli_count(struct gfs_command *cmd, const char *path, Goosefs__V1__CountResponse **out);
/* All entries of a directory, page after page. */
enum {
    GFSI_CLI_RECURSIVE = 1,    /* and all below */
    GFSI_CLI_FRESH = 2,        /* compared with the origin first */
    GFSI_CLI_TICKETS = 4,      /* the files will be read */
    GFSI_CLI_WRITTEN = 8,      /* entries that the origin has may be left out */
    GFSI_CLI_PERSISTENCE = 16, /* the state of unsaved files will be shown */
};
typedef int (*gfsi_cli_entry_fn)(void *arg, const Goosefs__V1__FileInfo *info, const char *path);
int gfsi_cli_walk(struct gfs_command *cmd, const char *path, unsigned how, gfsi_cli_entry_fn each,
                  void *arg);

/* "goosefs.user.file.metadata.sync.interval=0", as Fluid gives it, asks for a fresh listing, too. */
bool gfsi_cli_wants_fresh(const struct gfs_command *cmd);

/* An answer of a master that is freed at the end of its scope. */
#define gfsi_auto_answer __attribute__((cleanup(gfsi_auto_answer_fn)))
static inline void gfsi_auto_answer_fn(void *answer)
{
    protobuf_c_message_free_unpacked(*(ProtobufCMessage **)answer, NULL);
}

/* ---- rows.c: --format json ---- */

/* Whether it was asked for. The command has to have the option (FORMAT in verbs.c). */
bool gfsi_cli_json(const struct gfs_command *cmd);
/* Values of a row. A text that is not UTF-8 loses what is not ASCII; a time of 0 is null. */
json_t *gfsi_cli_json_text(const char *text);
json_t *gfsi_cli_json_time(int64_t wall_ms);
/* The whole output, which is one value. Takes the value; NULL: out of memory. */
int gfsi_cli_print_json(struct gfs_command *cmd, json_t *value);
/* Rows as they come: a list with one row on each line. */
struct gfsi_cli_rows {
    struct gfs_command *cmd;
    size_t n;
};
int gfsi_cli_rows_add(struct gfsi_cli_rows *rows, json_t *row);
void gfsi_cli_rows_add_text(struct gfsi_cli_rows *rows, const char *row); /* JSON already */
void gfsi_cli_rows_end(const struct gfsi_cli_rows *rows);

/* What `ls` and `stat` tell of a file or a directory. In fs_list.c. */
json_t *gfsi_cli_info_json(const Goosefs__V1__FileInfo *info, const char *path);

/* ---- doctor_trial.c ---- */
/* Prints the trial of a writable mount, as text or as a row. An error names the first operation that blocks writes. */
int gfsi_cli_try_writes(struct gfsi_cli_rows *rows, const Goosefs__V1__MountInfo *mount,
                        struct gfs_err *err);

/* ---- parallel.c ---- */
/* Calls `each` for 0 to n - 1, so many at a time, each once. Returns when all are done. */
void gfsi_cli_parallel(size_t threads, size_t n, void (*each)(void *arg, size_t i), void *arg);

/* ---- masters.c ---- */
int gfsi_cli_run_master_info(struct gfs_command *cmd);
int gfsi_cli_run_leader(struct gfs_command *cmd);
/* Asks until a leader is known or the deadline passes: GFS_EUNAVAIL then, and *out may be set all
 * the same, with the masters' addresses. */
int gfsi_cli_find_leader(struct gfs_command *cmd, Goosefs__V1__GetMasterInfoResponse **out);
/* The leader's list, because a master that has just started lacks the workers that have not reconnected yet. Without a
 * reachable leader, any master's list. `deadline` as in gfs_client_call(). */
int gfsi_cli_ask_for_workers(struct gfs_command *cmd, Goosefs__V1__ListWorkersResponse **out,
                             int64_t deadline, struct gfs_err *err);

/* ---- fs_change.c: what commands that write share ---- */

/* A retry applies once: each request has its own. */
struct gfsi_cli_operation {
    uint8_t id[GFS_CLIENT_OPERATION_ID];
};
ProtobufCBinaryData gfsi_cli_new_operation(struct gfsi_cli_operation *operation);
/* Something new of the caller's, with parent, name and what else the request has. *out has an `info`. */
int gfsi_cli_create(struct gfs_command *cmd, Goosefs__V1__CreateRequest *request,
                    Goosefs__V1__CreateResponse **out);
int gfsi_cli_remove(struct gfs_command *cmd, uint64_t parent, const char *name, bool directory);
/* With the directories above it that are missing. GFS_EEXIST: it is there. */
int gfsi_cli_make_directory(struct gfs_command *cmd, const char *path);
/* Cuts the last component off, which *name points at then; `path` is the directory above. */
int gfsi_cli_split(struct gfs_command *cmd, char path[GFSI_CLI_PATH_MAX], const char **name);
/* Its id; "" is the root. */
int gfsi_cli_find_directory(struct gfs_command *cmd, const char *path, uint64_t *out);

/* ---- fs_move.c ---- */

/* Adds the last name of `from` if `to` is a directory that is there, as mv(1) and cp(1) do it. */
int gfsi_cli_find_target(struct gfs_command *cmd, const char *from, char to[GFSI_CLI_PATH_MAX]);

/* ---- capacity.c: sizes, shares and tiers ---- */

/* How much of `of` is `part` in percent, rounded down. */
unsigned gfsi_cli_percent(uint64_t part, uint64_t of);
/* Bytes as a number, or as people read it. Returns buf. */
const char *gfsi_cli_size(bool human, uint64_t bytes, char *buf, size_t size);

/* The tiers of all live workers together, by alias; the first is their sum. */
#define GFSI_TIERS_MAX 9
struct gfsi_cli_tiers {
    struct gfsi_cli_tier {
        char alias[16];
        uint64_t capacity, used;
    } tier[GFSI_TIERS_MAX];
    size_t n;
};
void gfsi_cli_tiers_sum(struct gfsi_cli_tiers *tiers,
                        const Goosefs__V1__ListWorkersResponse *workers);
void gfsi_cli_tiers_print(FILE *out, const struct gfsi_cli_tiers *tiers);
json_t *gfsi_cli_workers_json(const Goosefs__V1__ListWorkersResponse *list);
int gfsi_cli_list_workers(struct gfs_command *cmd, Goosefs__V1__ListWorkersResponse **out);
int gfsi_cli_report_capacity(struct gfs_command *cmd);
int gfsi_cli_run_capacity_bytes(struct gfs_command *cmd);
int gfsi_cli_run_used_bytes(struct gfs_command *cmd);

/* ---- new_file.c ---- */
struct gfsi_cli_new_file {
    const char *kind; /* "backup": errors and names of its own have it */
    char dir[GFSI_CLI_PATH_MAX];
    char name[256];
    char part[300]; /* its name until it is whole; "" then */
    int dirfd, fd;
};
/* At the first operand: a name, or a directory for a name with the date and `suffix`. Close it also when that fails. */
int gfsi_cli_new_file_open(struct gfs_command *cmd, const char *kind, const char *suffix,
                           struct gfsi_cli_new_file *out);
int gfsi_cli_new_file_keep(struct gfs_command *cmd, struct gfsi_cli_new_file *file);
void gfsi_cli_new_file_close(struct gfsi_cli_new_file *file); /* without keep nothing stays */
/* Between the directory and the name. */
const char *gfsi_cli_new_file_slash(const struct gfsi_cli_new_file *file);

/* ---- progress.c: a line on a terminal for what takes long; silent elsewhere ---- */
struct gfsi_cli_progress {
    FILE *err;
    bool on;
    const char *what;
    uint64_t total, done;
    int64_t started, shown;
};
bool gfsi_cli_is_terminal(FILE *file);
void gfsi_cli_progress_start(struct gfsi_cli_progress *p, FILE *err, const char *what,
                             uint64_t total);
void gfsi_cli_progress_add(struct gfsi_cli_progress *p, uint64_t bytes);
void gfsi_cli_progress_end(struct gfsi_cli_progress *p);

/* The same for one call during which the masters list origins: a thread asks how many names they have got. */
struct gfsi_cli_names {
    const struct gfs_command *cmd;
    const char *what;
    bool on;
    pthread_t thread;
    pthread_mutex_t mutex; /* what follows */
    pthread_cond_t changed;
    bool ended;
};
void gfsi_cli_names_start(struct gfsi_cli_names *n, const struct gfs_command *cmd,
                          const char *what);
void gfsi_cli_names_end(struct gfsi_cli_names *n);

/* ---- the other commands, by file ---- */
int gfsi_cli_run_backup(struct gfs_command *cmd); /* backup.c */
int gfsi_cli_run_ls(struct gfs_command *cmd);     /* fs_list.c */
int gfsi_cli_run_count(struct gfs_command *cmd);
int gfsi_cli_run_du(struct gfs_command *cmd);
int gfsi_cli_run_stat(struct gfs_command *cmd); /* fs_stat.c */
int gfsi_cli_run_test(struct gfs_command *cmd);
int gfsi_cli_run_location(struct gfs_command *cmd);
int gfsi_cli_run_getfacl(struct gfs_command *cmd);
int gfsi_cli_run_block_info(struct gfs_command *cmd);
int gfsi_cli_run_cat(struct gfs_command *cmd); /* fs_read.c */
int gfsi_cli_run_head(struct gfs_command *cmd);
int gfsi_cli_run_tail(struct gfs_command *cmd);
int gfsi_cli_run_checksum(struct gfs_command *cmd);
int gfsi_cli_run_copy_to_local(struct gfs_command *cmd);   /* fs_copy.c */
int gfsi_cli_run_copy_from_local(struct gfs_command *cmd); /* fs_put.c */
int gfsi_cli_run_cp(struct gfs_command *cmd);
int gfsi_cli_run_check(struct gfs_command *cmd); /* fs_check.c */
int gfsi_cli_run_mv(struct gfs_command *cmd);    /* fs_move.c */
int gfsi_cli_run_mkdir(struct gfs_command *cmd); /* fs_change.c */
int gfsi_cli_run_touch(struct gfs_command *cmd);
int gfsi_cli_run_rm(struct gfs_command *cmd);
int gfsi_cli_run_chmod(struct gfs_command *cmd);
int gfsi_cli_run_chown(struct gfs_command *cmd);
int gfsi_cli_run_chgrp(struct gfs_command *cmd);
int gfsi_cli_run_mount(struct gfs_command *cmd); /* fs_mount.c */
int gfsi_cli_run_unmount(struct gfs_command *cmd);
int gfsi_cli_run_update_mount(struct gfs_command *cmd);
int gfsi_cli_run_ufs(struct gfs_command *cmd);
int gfsi_cli_print_mounts(struct gfs_command *cmd);
void gfsi_cli_hide_user(char *uri); /* "http://USER:PASSWORD@HOST/": asterisks up to the '@' */
int gfsi_cli_run_persist(struct gfs_command *cmd); /* fs_persist.c */
/* The state of a file as GooseFS names it. */
const char *gfsi_cli_persistence(const Goosefs__V1__FileInfo *info);
int gfsi_cli_run_load_metadata(struct gfs_command *cmd); /* fs_load.c */
/* The masters read names and sizes from the origin; `force`: also what they know already. */
int gfsi_cli_load_names(struct gfs_command *cmd, const char *path, bool recursive, bool force,
                        Goosefs__V1__LoadMetadataResponse **out);
int gfsi_cli_run_load(struct gfs_command *cmd);
/* Shows `what` and how far a load is until it ends, and then what it lacks. *out has that one load. */
int gfsi_cli_wait_for_load(struct gfs_command *cmd, const char *id, const char *what,
                           Goosefs__V1__GetLoadsResponse **out);
int gfsi_cli_run_free(struct gfs_command *cmd);
int gfsi_cli_run_pin(struct gfs_command *cmd); /* fs_policy.c */
int gfsi_cli_run_unpin(struct gfs_command *cmd);
int gfsi_cli_run_set_replication(struct gfs_command *cmd);
int gfsi_cli_run_set_ttl(struct gfs_command *cmd);
int gfsi_cli_run_unset_ttl(struct gfs_command *cmd);

/* The pins and times to live that concern a path. */
struct gfsi_cli_policies {
    uint32_t copies; /* the most that it or a directory above it is pinned with; 0: none is */
    char pinned[GFSI_CLI_PATH_MAX]; /* such a path, or else one below it that is pinned; "": none */
    int64_t ends_ms; /* the first end of a time to live, of it or above; 0: there is none */
    bool deletes;
};
int gfsi_cli_policies_of(struct gfs_command *cmd, const char *path, struct gfsi_cli_policies *out);
int gfsi_cli_run_master_journal(struct gfs_command *cmd); /* quorum.c */
int gfsi_cli_run_journal(struct gfs_command *cmd);        /* journal.c */
int gfsi_cli_run_report(struct gfs_command *cmd);         /* report.c */
int gfsi_cli_run_collect(struct gfs_command *cmd);        /* collect.c */
int gfsi_cli_run_doctor(struct gfs_command *cmd);         /* doctor.c */
int gfsi_cli_run_metrics(struct gfs_command *cmd);        /* report.c */
int gfsi_cli_run_decommission(struct gfs_command *cmd);   /* decommission.c */
int gfsi_cli_run_enable_worker(struct gfs_command *cmd);
int gfsi_cli_run_orphans(struct gfs_command *cmd); /* orphans.c */
/* Headings of docs/troubleshooting.md that it names; NULL behind the last. */
const char *gfsi_cli_doctor_heading(size_t i);
int gfsi_cli_run_fuse_stat(struct gfs_command *cmd); /* fuse_stat.c */
int gfsi_cli_run_up(struct gfs_command *cmd);        /* up.c */
int gfsi_cli_run_ps(struct gfs_command *cmd);
int gfsi_cli_run_logs(struct gfs_command *cmd);
int gfsi_cli_run_down(struct gfs_command *cmd);

#endif
