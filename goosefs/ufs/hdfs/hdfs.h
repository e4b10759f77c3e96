/* HDFS through WebHDFS, the REST interface of its name and data nodes: what the files of this driver
 * share. Names of operations and answers are those of Hadoop's "WebHDFS REST API". */
#ifndef GFSI_HDFS_H
#define GFSI_HDFS_H

#include <pthread.h>
#include <stdatomic.h>

#include <jansson.h>

#include "driver.h"
#include "hdfs/nodes.h"
#include "http/client.h"

/* ---- one mount ---- */

struct gfsi_hdfs {
    struct gfs_ufs_limits limits;
    const struct gfs_props *props;
    struct gfsi_hdfs_nodes nodes;
    struct gfsi_http_client *clients[GFSI_HDFS_NODES_MAX];
    atomic_size_t active; /* the name node that answered last */
    struct gfsi_ufs_abilities abilities;

    pthread_mutex_t mutex;
    char *who; /* "&user.name=...": the end of every query. Secret when it has a token */
    pthread_cond_t freed;
    struct gfsi_http_client **fetches; /* from data nodes, twice `limits.connections` places */
    bool cancelled;
};

/* ---- ask.c: questions to the name node that is active ---- */

struct gfsi_hdfs_question {
    enum gfsi_http_method method;
    bool idempotent; /* as in struct gfsi_http_request; another name node is not asked, either */
    const char *path;
    const char *query;  /* "op=...", with what else the operation takes */
    int64_t timeout_ns; /* 0: only connect and stall timeouts */

    /* The body of an answer; as in struct gfsi_http_request. */
    int (*on_body)(void *arg, const char *data, size_t len, struct gfs_err *err);
    void (*on_restart)(void *arg);
    void *arg;

    /* Set by an answer that leads to a data node: its URL (free it), and whether the name node's own
     * address is one of a site. */
    char *location;
    bool of_site;
};

/* Reads the properties that tell who asks. Called again when the answer is that this is not valid:
 * a token may have been renewed. 1: it is another one now, 0: the same. */
int gfsi_hdfs_identify(struct gfsi_hdfs *hdfs, struct gfs_err *err);

/* Gives the redirect `*location`, which may be reallocated, the names of the URL that was `asked`. */
int gfsi_hdfs_restore_names(char **location, const char *asked, struct gfs_err *err);

int gfsi_hdfs_ask(struct gfsi_hdfs *hdfs, struct gfsi_hdfs_question *question, struct gfs_err *err);

/* The same for an answer in JSON. Free *out with json_decref. */
int gfsi_hdfs_ask_json(struct gfsi_hdfs *hdfs, const char *path, const char *query, json_t **out,
                       struct gfs_err *err);

/* What the body of an answer says that is no success: the code of its exception, or 0 when the
 * status decides. *not_active: another name node may answer. */
int gfsi_hdfs_exception(const char *url, int status, const char *body, bool *not_active,
                        struct gfs_err *err);

/* ---- status.c ---- */

/* One "FileStatus". GFS_EPROTO when it is none, GFS_EUNSUPPORTED for a symbolic link. */
int gfsi_hdfs_status_read(const json_t *status, struct gfs_ufs_stat *out);

/* What a new file takes over from the one that it replaces. "" and 0: not told. */
struct gfsi_hdfs_settings {
    char permission[5]; /* octal */
    int replication;
};

/* `settings` may be NULL. */
int gfsi_hdfs_look(struct gfsi_hdfs *hdfs, const char *path, struct gfs_ufs_stat *out,
                   struct gfsi_hdfs_settings *settings, struct gfs_err *err);

int gfsi_hdfs_stat(void *mount, const char *path, struct gfs_ufs_stat *out, struct gfs_err *err);
int gfsi_hdfs_list(void *mount, const char *path, struct gfs_ufs_listing *out, struct gfs_err *err);

/* ---- data.c ---- */

#define GFSI_HDFS_DATA_NODES_MAX 3 /* tried for one request: blocks have three replicas as a rule */

/* Sends `what` to the data node that the name node's answer leads to; `host` gets its name. */
int gfsi_hdfs_exchange(struct gfsi_hdfs *hdfs, const struct gfsi_hdfs_question *question,
                       const struct gfsi_http_request *what, char host[256], struct gfs_err *err);

/* ---- names.c ---- */

/* Asks a question with a short answer. *out (may be NULL) gets the answer, or NULL if that is no JSON;
 * free it with json_decref. */
int gfsi_hdfs_tell(struct gfsi_hdfs *hdfs, struct gfsi_hdfs_question *question, json_t **out,
                   struct gfs_err *err);

/* Deletes a file or an empty directory. 0 only if the path is known to be gone. */
int gfsi_hdfs_delete(struct gfsi_hdfs *hdfs, const char *path, bool idempotent,
                     struct gfs_err *err);

/* Before anything is renamed to `to`. GFS_EINVAL: the server would give it another name. */
int gfsi_hdfs_check_target(struct gfsi_hdfs *hdfs, const char *to, struct gfs_err *err);

/* Renames `from`, which is `was`. `replaced` is the file at `to`; NULL: there must be nothing, else
 * GFS_EEXIST. 0 only if `to` was then seen to be `was`. */
int gfsi_hdfs_move(struct gfsi_hdfs *hdfs, const char *from, const struct gfs_ufs_stat *was,
                   const char *to, const struct gfs_ufs_stat *replaced, struct gfs_err *err);

/* For a path that is missing: gives it back to the file of this version, if a move that was killed has
 * left that file aside. GFS_ENOENT: there is none. */
int gfsi_hdfs_restore(struct gfsi_hdfs *hdfs, const char *path, const char *version,
                      struct gfs_err *err);

/* For a path whose file has replaced this version: deletes what a move that was killed has left aside. */
void gfsi_hdfs_drop_replaced(struct gfsi_hdfs *hdfs, const char *path, const char *version);

/* `name` in the directory of `path`. */
int gfsi_hdfs_beside(const char *path, const char *name, char out[GFS_UFS_PATH_MAX],
                     struct gfs_err *err);

int gfsi_hdfs_rename(void *mount, const char *from, const char *version, const char *to,
                     struct gfs_err *err);
int gfsi_hdfs_remove(void *mount, const char *path, const char *version, struct gfs_err *err);
int gfsi_hdfs_make_directory(void *mount, const char *path, struct gfs_err *err);
int gfsi_hdfs_remove_directory(void *mount, const char *path, struct gfs_err *err);

/* ---- write.c ---- */

extern const struct gfsi_ufs_writes gfsi_hdfs_writes;

/* ---- read.c ---- */

int gfsi_hdfs_read(void *mount, const struct gfs_ufs_range *range, char *buffer,
                   char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

#endif
