/* Inside `goosefs up`. One data set has one directory, DIR:
 *
 *   DIR/lock                         held by its supervisor
 *   DIR/mount                        symbolic link to where the data set appears
 *   DIR/mounts                       paths of the Dataset's mounts
 *   DIR/KIND-environment             exists if masters and workers have keys from the environment
 *   DIR/tls/                         certificates, renewed by the supervisor
 *   DIR/hosts                        names and addresses of its processes
 *   DIR/run/NAME.HASH.properties     configuration of a process, and how the process is found again
 *   DIR/log/NAME.log                 what it printed
 *   DIR/keeper.sock                  of fuse-keeper
 *   DIR/pods/NS/NAME/                journals of masters, sockets of workers
 *   DIR/disks/                       stands in for tier paths that this machine does not have
 *   DIR/goosefs/NS/NAME/             conf/ for commands and the node plugin; the default mount
 */
#ifndef GFSI_UP_PRIV_H
#define GFSI_UP_PRIV_H

#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/err.h>
#include <gfs/controller/desired.h>
#include <gfs/controller/masters.h>
#include <gfs/controller/object.h>
#include <gfs/up/up.h>

#define GFSI_UP_DIR_MAX  200 /* of the state directory and the place of the programs */
#define GFSI_UP_PATH_MAX 1024
#define GFSI_UP_NAME_MAX 64 /* of a process, with NUL */
#define GFSI_UP_KEY_MAX  120

/* In the order in which they stop: readers before what they read from. */
enum gfsi_up_role {
    GFSI_UP_KEEPER, /* unmounts and ends its clients when it stops */
    GFSI_UP_CLIENT, /* child of the keeper */
    GFSI_UP_WORKER,
    GFSI_UP_MASTER,
    GFSI_UP_ROLES,
};

const char *gfsi_up_program(enum gfsi_up_role role); /* "fuse-keeper", ... */

/* Text into a path of GFSI_UP_PATH_MAX; what does not fit is a bug: its parts are bounded. */
void gfsi_up_path(char out[GFSI_UP_PATH_MAX], const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- find.c: which process is which ---- */

struct gfsi_up_process {
    char name[GFSI_UP_NAME_MAX]; /* "hbase-master-0" */
    enum gfsi_up_role role;
    uint64_t hash; /* of its configuration */
    pid_t pid;     /* 0: does not run */
    int pidfd;
    int64_t up_s; /* how long it runs */
};

struct gfsi_up_processes {
    struct gfsi_up_process *items;
    size_t n;
};
#define gfsi_auto_up_processes __attribute__((cleanup(gfsi_up_processes_fini)))
void gfsi_up_processes_fini(struct gfsi_up_processes *list);

/* The file name "NAME.HASH.properties", with the role by the name; false for others. */
bool gfsi_up_parse_file(const char *file, struct gfsi_up_process *out);
/* A command line as /proc has it: is it one of the data set in `dir`? Name, role and hash. */
bool gfsi_up_recognise(const char *cmdline, size_t len, const char *dir,
                       struct gfsi_up_process *out);

/* DIR/run/NAME.HASH.properties */
void gfsi_up_file(const char *dir, const struct gfsi_up_process *process,
                  char out[GFSI_UP_PATH_MAX]);

int64_t gfsi_up_uptime(pid_t pid); /* seconds */

/* The processes of a data set that run. The process table is the only record of them, so there is
 * none that could be wrong after a crash. */
int gfsi_up_find(const char *dir, struct gfsi_up_processes *out, struct gfs_err *err);
/* Those that should run, by DIR/run, with pid when they do. */
int gfsi_up_list(const char *dir, struct gfsi_up_processes *out, struct gfs_err *err);

/* ---- stop.c ---- */

/* Stops what is in the list, role by role, and waits for the end. SIGTERM first, SIGKILL after 10 s
 * or at once when `signal_fd` (-1: none) becomes readable. */
void gfsi_up_stop(const struct gfsi_up_processes *list, int signal_fd);
/* SIGKILL. Returns whether the process has ended within 10 s. */
bool gfsi_up_kill(int pidfd);
/* Killed processes leave their mount, where every call fails with ENOTCONN. One that answers belongs to
 * another data set, since all of this one are stopped. */
bool gfsi_up_mount_left(const char *dir, char out[GFSI_UP_PATH_MAX]);
/* Stops all processes of a data set and what is mounted. */
int gfsi_up_stop_all(const char *dir, int signal_fd, struct gfs_err *err);
int gfsi_up_remove_tree(const char *path, struct gfs_err *err);

/* ---- caches.c ---- */

/* Removes the cache directories that the configuration of a worker names. */
int gfsi_up_remove_caches(const char *dir, const struct gfsi_up_process *worker,
                          struct gfs_err *err);
/* Whether a worker's caches hold any written file. */
bool gfsi_up_has_written(const char *dir, const struct gfsi_up_process *worker);
/* GFS_EPRECONDITION: a worker is to have another directory, and the former one may have what the origin lacks. */
int gfsi_up_check_caches(const char *dir, const struct gfs_plan *plan, struct gfs_err *err);

/* ---- commands.c ---- */

/* A connection to the masters, by the configuration of a client; NULL: there is none. */
struct gfs_client *gfsi_up_masters(const char *dir, const struct gfsi_up_process *client);

/* ---- unsaved.c ---- */

/* From now on the origin may lack something; if not `writable`, only while a worker has written files. */
int gfsi_up_note_unsaved(const char *dir, bool writable, struct gfs_err *err);
/* When nothing but the masters runs any more: forgets the note if the origin has everything. */
void gfsi_up_settle(const char *dir);
/* Freezes the data set, and waits until the origin has everything. GFS_EPRECONDITION: the origin does not get it, or that is
 * not known. After any error the data set goes on as before. */
int gfsi_up_save(const char *dir, FILE *out, struct gfs_err *err);
/* Once all is stopped. GFS_EPRECONDITION: the note is still there. */
int gfsi_up_check_saved(const char *dir, struct gfs_err *err);

/* ---- place.c ---- */

/* Root, /dev/fuse, programs: says what is missing and what to do. */
int gfsi_up_check_machine(const char *bin, struct gfs_err *err);
int gfsi_up_check_secrets(const struct gfs_object *dataset, struct gfs_err *err);
int gfsi_up_absolute(const char *path, char out[GFSI_UP_PATH_MAX], struct gfs_err *err);
int gfsi_up_own_bin(char out[GFSI_UP_PATH_MAX], struct gfs_err *err);
/* The user of FUSE clients: one without privileges when every user may enter all directories, else
 * root. */
const char *gfsi_up_client_user(const char *bin, const char *dir);
/* GFS_EPRECONDITION: a newer version has written the directory. */
int gfsi_up_check_format(const char *dir, struct gfs_err *err);
/* GFS_EBUSY when another supervisor has it. The lock goes with the process, whatever ends it. */
int gfsi_up_lock(const char *dir, int *out_fd, struct gfs_err *err);
/* The process that holds the lock; 0: none. Not for the holder: its lock ends when it closes any
 * descriptor of the file. */
pid_t gfsi_up_supervisor(const char *dir);
/* Where the data set appears, by DIR/mount; false: it is not known yet. */
bool gfsi_up_mountpoint(const char *dir, char out[GFSI_UP_PATH_MAX]);

/* Nobody else can have put something into it: it belongs to this user, who alone can write. */
bool gfsi_up_owned(const char *dir);

/* Calls `each` for every data set below the state directory, in the order of names. */
typedef int (*gfsi_up_each_fn)(void *arg, const char *key, const char *dir);
int gfsi_up_each(const char *state_dir, gfsi_up_each_fn each, void *arg, struct gfs_err *err);

/* ---- hosts.c ---- */

/* Loopback addresses of one data set: a block of 1024 in 127.64.0.0/10. */
struct gfsi_up_hosts {
    uint32_t block;
    int guard; /* a socket bound to the first address keeps the block */
};
/* The block of the last time, or one whose ports are free. `running`: the processes of the last
 * time are there, so their ports are not. */
int gfsi_up_hosts_choose(const char *dir, const struct gfs_plan *plan, bool running,
                         struct gfsi_up_hosts *out, struct gfs_err *err);
void gfsi_up_hosts_address(const struct gfsi_up_hosts *hosts, const struct gfs_pod *pod,
                           char out[16]);
int gfsi_up_hosts_print(const struct gfsi_up_hosts *hosts, const struct gfs_plan *plan,
                        struct gfs_buf *out);

/* ---- objects.c ---- */

struct gfsi_up_objects {
    struct gfs_object *dataset, *runtime;
    char key[GFSI_UP_KEY_MAX]; /* "hbase", or "NS.hbase" outside of default */
    unsigned environment_keys; /* a bit for each of shell.c's `key_variables` that a mount uses */
};
int gfsi_up_objects_load(const struct gfs_up_opts *opts, struct gfsi_up_objects *out,
                         struct gfs_err *err);
void gfsi_up_objects_fini(struct gfsi_up_objects *objects);
/* Tier paths that do not exist here get a directory below `dir`; `out` is told. */
int gfsi_up_stand_in(struct gfs_object *runtime, const char *dir, FILE *out);

/* ---- child.c: a process that is kept running ---- */

struct gfsi_up_child {
    struct gfsi_up_process process;
    char file[GFSI_UP_PATH_MAX]; /* its configuration */
    const struct gfs_kvs *env;
    bool ours;       /* a child of this process, not taken over: its exit status can be had */
    int64_t started; /* monotonic ns */
    int64_t again;   /* when to start it; 0: it runs */
    struct gfs_backoff backoff;
};

/* Starts it; a failure counts as an end. `why` is filled when it did not start. */
bool gfsi_up_child_start(struct gfsi_up_child *child, const char *bin, const char *dir,
                         char why[GFS_ERR_TEXT_MAX]);
/* Its pidfd is readable: says why it ended and when it is to be started again. */
void gfsi_up_child_ended(struct gfsi_up_child *child, char why[GFS_ERR_TEXT_MAX]);

/* ---- configure.c: from the objects to processes and their files ---- */

/* A worker that is not wanted any more, and may have files that the origin lacks. */
struct gfsi_up_leaver {
    struct gfsi_up_child child;
    uint64_t id;  /* by which the masters know it; 0: not seen yet */
    bool stopped; /* to see whether anything is missing without it */
};

struct gfsi_up {
    const struct gfs_up_opts *opts;
    char bin[GFSI_UP_PATH_MAX]; /* where the programs are */
    char dir[GFSI_UP_PATH_MAX];
    char mount[GFSI_UP_PATH_MAX]; /* where the data set appears */
    struct gfsi_up_objects objects;
    char hosts_file[GFSI_UP_PATH_MAX]; /* the plan borrows these three */
    char pods_dir[GFSI_UP_PATH_MAX];
    char tls_dir[GFSI_UP_PATH_MAX];
    struct gfs_plan *plan;
    struct gfsi_up_hosts hosts;
    struct gfsi_up_child *children; /* workers, masters, the keeper */
    size_t n_children;
    struct gfsi_up_child client; /* started by the keeper */
    struct gfsi_up_leaver *leavers;
    size_t n_leavers;       /* the thread that follows the masters has them once it runs */
    struct gfs_buf masters; /* their addresses */
    int lock_fd, notify_fd;
};

/* Makes the plan, writes hosts and configurations, takes over what runs and is wanted, stops the
 * rest. Nothing is started. The lock is held. */
int gfsi_up_configure(struct gfsi_up *up, struct gfs_err *err);

/* ---- former.c: mounts that the Dataset has no more ---- */

/* Adds those of the Dataset to DIR/mounts. Before any is mounted: no crash may lose one. */
int gfsi_up_note_mounts(const struct gfsi_up *up, struct gfs_err *err);
/* Unmounts the others that the file has, and forgets them. Blocks. */
int gfsi_up_unmount_former(const struct gfsi_up *up, struct gfs_client *masters,
                           struct gfs_err *err);

/* ---- leave.c: workers that are no longer wanted ---- */

/* How many workers the last `up` had, if they may have files that the origin lacks; else 0. */
int gfsi_up_count_former_workers(const char *dir, size_t *out, struct gfs_err *err);
/* Moves the last `n` workers from the children to the leavers. */
int gfsi_up_set_leavers(struct gfsi_up *up, size_t n, struct gfs_err *err);

struct gfsi_up_talk;
/* One round: keeps the leavers running. When the data set is `ready`, the last one may go: if the masters say that
 * nothing is lost with it. Blocks. */
void gfsi_up_let_leave(struct gfsi_up_talk *talk, bool ready);

/* ---- tls.c ---- */

/* Issues the certificates that are due; to be called daily. Quick. */
int gfsi_up_certify(const struct gfsi_up *up, struct gfs_err *err);

/* ---- mountpoint.c: where the data set appears ---- */

/* Sets `up->mount`; DIR and the objects are known. */
int gfsi_up_find_mountpoint(struct gfsi_up *up, struct gfs_err *err);
/* Nothing that is in use or has files is mounted over. */
int gfsi_up_check_mountpoint(const struct gfsi_up *up, const char *state_dir, struct gfs_err *err);
/* A client of the other mode could not take the mount over, and all its users would hang. Needs the plan. */
int gfsi_up_check_mount_mode(const struct gfsi_up *up, const struct gfsi_up_processes *running,
                             struct gfs_err *err);

/* ---- talk.c: two threads that speak with the masters and the keeper ---- */

struct gfsi_up_view {
    enum gfs_dataset_phase phase;
    bool served;                    /* the FUSE client answers */
    char leader[GFSI_UP_NAME_MAX];  /* "": none */
    char message[GFS_ERR_TEXT_MAX]; /* what the data set waits for at the masters */
    char trouble[GFS_ERR_TEXT_MAX]; /* why there is no client */
    bool sized;
    uint64_t total, cached;
    uint32_t web_port; /* of the leader; 0: none */
};

struct gfsi_up_talk {
    struct gfsi_up *up; /* set by the owner before the start, with wake_fd */
    int wake_fd;        /* an eventfd, written when the view changed */

    pthread_t threads[2];
    int n_threads;
    pthread_mutex_t mutex; /* all below */
    pthread_cond_t cond;
    struct gfs_client *clients[2]; /* one for each thread */
    struct gfsi_up_view view;
    bool want_load, loaded, stopping;
    struct gfs_comparison asked, compared; /* of the first the request alone; "": nobody asked */
};

/* Has the keeper mount the data set, or replace a client of another configuration. Blocks until the client serves. */
int gfsi_up_mount_client(const struct gfsi_up *up, struct gfs_err *err);

int gfsi_up_talk_start(struct gfsi_up_talk *talk, struct gfs_err *err);
void gfsi_up_talk_poke(struct gfsi_up_talk *talk); /* something changed: look now */
void gfsi_up_talk_view(struct gfsi_up_talk *talk, struct gfsi_up_view *out);
void gfsi_up_talk_stop(struct gfsi_up_talk *talk); /* calls under way end early */
void gfsi_up_talk_join(struct gfsi_up_talk *talk); /* the keeper must be gone: its call ends then */

/* ---- supervise.c ---- */

/* Starts everything and keeps it running until a signal; then stops it. */
int gfsi_up_supervise(struct gfsi_up *up, struct gfs_err *err);
/* Whether the supervisor shows its table. */
bool gfsi_up_has_terminal(const struct gfsi_up *up);

/* ---- table.c ---- */

/* Lines for people: the data set, its supervisor and its processes. Returns how many. */
int gfsi_up_table(FILE *out, const char *key, pid_t supervisor, const char *mount,
                  const struct gfsi_up_view *view, const struct gfsi_up_processes *list);
/* "readable at DIR, 12.5% of 228.30MiB cached", or what is in the way. */
void gfsi_up_summary(FILE *out, const char *mount, const struct gfsi_up_view *view, bool cache);

/* ---- logs.c ---- */
/* The error with which the log of a process ends; "": it does not end with one. */
void gfsi_up_logs_error(const char *dir, const char *name, char out[GFS_ERR_TEXT_MAX]);
void gfsi_up_logs_trim(const char *dir); /* logs above 64 MiB lose their older half */

#endif
