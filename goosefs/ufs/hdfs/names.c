/* Renames, deletes and directories. An answer to a rename is never believed: a name node confirms with
 * an empty body, and HttpFS says "false" for every reason. A file keeps its version when it is renamed,
 * so a look at the new name tells what has happened, also after an answer that got lost. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <curl/curl.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/base/hash.h>

#include "hdfs/hdfs.h"

#define ANSWER_MAX 4096

/* ---- requests to the name node -------------------------------------------------------------- */

static int take_answer(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    return gfs_buf_append(arg, data, len) < 0
               ? gfs_err_set(err, GFS_EPROTO, "the name node's answer is too long")
               : 0;
}

static void drop_answer(void *arg)
{
    gfs_buf_clear(arg);
}

int gfsi_hdfs_tell(struct gfsi_hdfs *hdfs, struct gfsi_hdfs_question *question, json_t **out,
                   struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, ANSWER_MAX);
    question->timeout_ns = hdfs->limits.metadata_timeout_ns;
    question->on_body = take_answer;
    question->on_restart = drop_answer;
    question->arg = &text;

    int rc = gfsi_hdfs_ask(hdfs, question, err);

    question->arg = NULL;
    if (rc == 0 && out != NULL) {
        *out = json_loadb(gfs_buf_str(&text), text.len, 0, NULL);
    }
    return rc;
}

enum said { SAID_NOTHING, SAID_TRUE, SAID_FALSE };

/* Returns what {"boolean": ...} says, or an error. */
static int order(struct gfsi_hdfs *hdfs, struct gfsi_hdfs_question *question, struct gfs_err *err)
{
    json_t *answer = NULL;
    int rc = gfsi_hdfs_tell(hdfs, question, &answer, err);
    const json_t *value = json_object_get(answer, "boolean");
    enum said said = json_is_true(value)    ? SAID_TRUE
                     : json_is_false(value) ? SAID_FALSE
                                            : SAID_NOTHING;

    json_decref(answer);
    if (question->location != NULL) {
        free(question->location);
        return gfs_err_set(err, GFS_EPROTO, "%s: the name node leads elsewhere",
                           hdfs->nodes.at[0].url);
    }
    return rc < 0 ? rc : (int)said;
}

static int not_confirmed(const struct gfsi_hdfs *hdfs, const char *what, const char *path,
                         struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EUNAVAIL, "%s%s: the name node has not confirmed the %s",
                       hdfs->nodes.at[0].url, path, what);
}

int gfsi_hdfs_delete(struct gfsi_hdfs *hdfs, const char *path, bool idempotent, struct gfs_err *err)
{
    struct gfsi_hdfs_question question = {
        .method = GFSI_HTTP_DELETE,
        .idempotent = idempotent,
        .path = path,
        .query = "op=DELETE&recursive=false",
    };
    struct gfs_ufs_stat now;
    int rc = order(hdfs, &question, err);

    if (rc == SAID_TRUE || (rc < 0 && rc != GFS_ENOENT)) {
        return rc < 0 ? rc : 0;
    }
    rc = gfsi_hdfs_stat(hdfs, path, &now, err);
    return rc == GFS_ENOENT ? 0 : rc < 0 ? rc : not_confirmed(hdfs, "delete", path, err);
}

/* ---- renames -------------------------------------------------------------------------------- */

/* HttpFS 3.5.0 escapes these as HTML in a rename's target, though not in a request's path. */
#define MARKUP "<>&\"'"

/* The mount's path in HDFS, for curl_free. NULL: out of memory. */
static char *decode_mount(const struct gfsi_hdfs *hdfs)
{
    const char *mount = strstr(hdfs->nodes.at[0].url, "/webhdfs/v1") + strlen("/webhdfs/v1");

    return curl_easy_unescape(NULL, mount, 0, NULL);
}

/* Appends the path in HDFS, which the mount's is a part of, as the value of a parameter. */
static int append_destination(const struct gfsi_hdfs *hdfs, const char *path, struct gfs_buf *query)
{
    char *decoded = decode_mount(hdfs);

    if (decoded == NULL) {
        return GFS_ENOMEM;
    }
    gfsi_url_encode_value(query, decoded);
    curl_free(decoded);
    gfsi_url_encode_value(query, path);
    /* HttpFS trims the value, and would rename to another name. HDFS drops a final slash. */
    return gfs_buf_puts(query, gfs_str_has_suffix(path, " ") ? "%2F" : "");
}

static int send_rename(struct gfsi_hdfs *hdfs, const char *from, const char *to, bool replace,
                       struct gfs_err *err)
{
    struct gfs_buf query gfs_auto_buf;

    gfs_buf_init(&query, GFSI_URL_MAX);
    gfs_buf_puts(&query, "op=RENAME&destination=");
    if (append_destination(hdfs, to, &query) < 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: the path is too long", to);
    }
    gfs_buf_printf(&query, "&renameoptions=%s", replace ? "OVERWRITE" : "NONE");

    struct gfsi_hdfs_question question = {
        .method = GFSI_HTTP_PUT,
        .idempotent = true,
        .path = from,
        .query = gfs_buf_str(&query),
    };

    return order(hdfs, &question, err);
}

/* Whether the version alone tells the object from all others: directories have none, and that of a
 * server without file ids is only time and length. */
static bool is_unique(const struct gfs_ufs_stat *stat)
{
    const char *id = strrchr(stat->version, '-');

    return id != NULL && strcmp(id, "-0") != 0;
}

/* One request, and a look at its effect. GFS_EEXIST: `to` is taken, and the server has not replaced it. */
static int rename_once(struct gfsi_hdfs *hdfs, const char *from, const struct gfs_ufs_stat *was,
                       const char *to, bool replace, struct gfs_err *err)
{
    struct gfs_ufs_stat now;
    int said = send_rename(hdfs, from, to, replace, err);

    if (said < 0 && said != GFS_ENOENT) {
        return said;
    }

    int target = gfsi_hdfs_stat(hdfs, to, &now, err);

    if (target < 0 && target != GFS_ENOENT) {
        return target;
    }

    bool arrived = target == 0 && now.type == was->type && strcmp(now.version, was->version) == 0;

    if (arrived && is_unique(was)) {
        return 0;
    }

    int source = gfsi_hdfs_stat(hdfs, from, &now, err);

    if (source == GFS_ENOENT && !arrived) {
        return gfs_err_set(err, target == 0 ? GFS_ECHANGED : GFS_ENOENT,
                           "%s%s is gone, and '%s' is not that file", hdfs->nodes.at[0].url, from,
                           to);
    }
    if (source < 0) {
        return source == GFS_ENOENT ? 0 : source;
    }
    return said == SAID_FALSE && target == 0
               ? gfs_err_set(err, GFS_EEXIST, "%s%s exists", hdfs->nodes.at[0].url, to)
               : not_confirmed(hdfs, "rename", from, err);
}

int gfsi_hdfs_beside(const char *path, const char *name, char out[GFS_UFS_PATH_MAX],
                     struct gfs_err *err)
{
    const char *slash = strrchr(path, '/');

    return snprintf(out, GFS_UFS_PATH_MAX, "%.*s%s", slash != NULL ? (int)(slash - path) + 1 : 0,
                    path, name) < GFS_UFS_PATH_MAX
               ? 0
               : gfs_err_set(err, GFS_ENAMETOOLONG, "%s: the path is too long", path);
}

/* Renames an empty, hidden directory beside `to`. A server that escapes the target confirms that with another name, or
 * refuses it because the escaped parent is missing. */
static int probe_markup(struct gfsi_hdfs *hdfs, const char *to, struct gfs_err *err)
{
    enum { PLAIN, MARKED, ESCAPED, N_PATHS };
    static const char *const ends[N_PATHS] = {"", "&", "&amp;"};
    char paths[N_PATHS][GFS_UFS_PATH_MAX];
    char temp[GFSI_UFS_TEMP_MAX];
    struct gfs_ufs_stat now;

    gfsi_ufs_temp_name(temp);
    for (size_t i = 0; i < N_PATHS; i++) {
        char name[GFSI_UFS_TEMP_MAX + sizeof("&amp;")];

        snprintf(name, sizeof(name), "%s%s", temp, ends[i]);
        if (gfsi_hdfs_beside(to, name, paths[i], err) < 0) {
            return GFS_ENAMETOOLONG;
        }
    }

    int rc = gfsi_hdfs_make_directory(hdfs, paths[PLAIN], err);
    const int said = rc < 0 ? rc : send_rename(hdfs, paths[PLAIN], paths[MARKED], false, err);

    rc = said < 0 ? said : gfsi_hdfs_stat(hdfs, paths[MARKED], &now, err);
    if (rc == 0 || (rc == GFS_ENOENT && (said == SAID_TRUE || said == SAID_FALSE))) {
        gfsi_ufs_learn(&hdfs->abilities, GFSI_CAN_RENAME_TO_MARKUP,
                       rc == 0 ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
        rc = 0;
    }
    for (size_t i = 0; i < N_PATHS; i++) {
        gfsi_hdfs_delete(hdfs, paths[i], true, NULL);
    }
    return rc == GFS_ENOENT ? not_confirmed(hdfs, "rename", paths[PLAIN], err) : rc;
}

/* After a "no" the server is asked again: one bad answer must not keep these names from the origin for good. */
int gfsi_hdfs_check_target(struct gfsi_hdfs *hdfs, const char *to, struct gfs_err *err)
{
    char *mount = decode_mount(hdfs);

    if (mount == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const bool plain = strpbrk(mount, MARKUP) == NULL && strpbrk(to, MARKUP) == NULL;

    curl_free(mount);
    if (plain ||
        gfsi_ufs_ability(&hdfs->abilities, GFSI_CAN_RENAME_TO_MARKUP) == GFS_UFS_ABILITY_YES) {
        return 0;
    }

    const int rc = probe_markup(hdfs, to, err);

    return rc < 0 || !gfsi_ufs_lacks(&hdfs->abilities, GFSI_CAN_RENAME_TO_MARKUP)
               ? rc
               : gfs_err_set(err, GFS_EINVAL,
                             "%s%s: the server changes paths with any of %s, as HttpFS 3.5.0 "
                             "does. Rename it, or mount a name node",
                             hdfs->nodes.at[0].url, to, MARKUP);
}

/* Where this version of a file waits while it is replaced. Every process finds the same name. */
static int aside_of(const char *path, const char *version, char out[GFS_UFS_PATH_MAX],
                    struct gfs_err *err)
{
    const char *slash = strrchr(path, '/');
    char name[GFSI_UFS_TEMP_MAX];

    snprintf(name, sizeof(name), GFSI_UFS_TEMP_PREFIX "%016" PRIx64 "%016" PRIx64,
             gfs_hash_text(GFS_HASH_INIT, slash != NULL ? slash + 1 : path),
             gfs_hash_text(GFS_HASH_INIT, version));
    return gfsi_hdfs_beside(path, name, out, err);
}

int gfsi_hdfs_restore(struct gfsi_hdfs *hdfs, const char *path, const char *version,
                      struct gfs_err *err)
{
    char aside[GFS_UFS_PATH_MAX];
    struct gfs_ufs_stat was;
    int rc = aside_of(path, version, aside, err);

    rc = rc < 0 ? rc : gfsi_hdfs_stat(hdfs, aside, &was, err);
    return rc < 0 ? rc : rename_once(hdfs, aside, &was, path, false, err);
}

void gfsi_hdfs_drop_replaced(struct gfsi_hdfs *hdfs, const char *path, const char *version)
{
    char aside[GFS_UFS_PATH_MAX];

    if (aside_of(path, version, aside, NULL) == 0) {
        gfsi_hdfs_delete(hdfs, aside, true, NULL);
    }
}

/* For servers that rename to free names only. The old file is deleted last, when the new one has been
 * seen in its place. A file that another writer has put there since is moved back, too. */
static int swap(struct gfsi_hdfs *hdfs, const char *from, const struct gfs_ufs_stat *was,
                const char *to, const struct gfs_ufs_stat *replaced, struct gfs_err *err)
{
    char aside[GFS_UFS_PATH_MAX];
    int rc = aside_of(to, replaced->version, aside, err);

    if (rc < 0) {
        return rc;
    }
    rc = rename_once(hdfs, to, replaced, aside, false, err);
    rc = rc < 0 ? rc : rename_once(hdfs, from, was, to, false, err);
    if (rc < 0) {
        gfsi_hdfs_restore(hdfs, to, replaced->version, NULL); /* fails if `to` is taken */
        return rc;
    }
    gfsi_hdfs_drop_replaced(hdfs, to, replaced->version);
    return 0;
}

int gfsi_hdfs_move(struct gfsi_hdfs *hdfs, const char *from, const struct gfs_ufs_stat *was,
                   const char *to, const struct gfs_ufs_stat *replaced, struct gfs_err *err)
{
    if (replaced == NULL) {
        return rename_once(hdfs, from, was, to, false, err);
    }

    int rc = gfsi_ufs_lacks(&hdfs->abilities, GFSI_CAN_RENAME_OVER)
                 ? GFS_EEXIST
                 : rename_once(hdfs, from, was, to, true, err);
    bool swaps = rc == GFS_EEXIST;

    rc = swaps ? swap(hdfs, from, was, to, replaced, err) : rc;
    if (rc == 0) {
        gfsi_ufs_learn(&hdfs->abilities, GFSI_CAN_RENAME_OVER,
                       swaps ? GFS_UFS_ABILITY_NO : GFS_UFS_ABILITY_YES);
    }
    return rc;
}

int gfsi_hdfs_rename(void *mount, const char *from, const char *version, const char *to,
                     struct gfs_err *err)
{
    struct gfsi_hdfs *hdfs = mount;
    const char *slash = strrchr(to, '/');
    char parent[GFS_UFS_PATH_MAX];
    struct gfs_ufs_stat was;
    struct gfs_ufs_stat there;
    int rc = gfsi_hdfs_stat(hdfs, from, &was, err);

    rc = rc < 0 ? rc : gfsi_ufs_check_replaces(from, version, was.version, err);
    rc = rc < 0 ? rc : gfsi_hdfs_check_target(hdfs, to, err);
    if (rc < 0) {
        return rc;
    }
    rc = gfsi_hdfs_stat(hdfs, to, &there, err);
    if (rc == 0 && there.type != was.type) { /* the name node would not say why it refuses */
        return gfs_err_set(err, there.type == GFS_UFS_DIRECTORY ? GFS_EISDIR : GFS_ENOTDIR,
                           "%s%s is %s directory", hdfs->nodes.at[0].url, to,
                           there.type == GFS_UFS_DIRECTORY ? "a" : "no");
    }
    if (rc == 0 && there.type == GFS_UFS_FILE) {
        return gfsi_hdfs_move(hdfs, from, &was, to, &there, err);
    }
    if (rc == 0) { /* HttpFS would move `from` into it */
        rc = gfsi_hdfs_delete(hdfs, to, true, err);
    } else if (rc == GFS_ENOENT && slash != NULL) {
        snprintf(parent, sizeof(parent), "%.*s", (int)(slash - to), to);
        rc = gfsi_hdfs_make_directory(mount, parent, err);
    } else if (rc == GFS_ENOENT) {
        rc = 0;
    }
    return rc < 0 ? rc : gfsi_hdfs_move(hdfs, from, &was, to, NULL, err);
}

/* ---- deletes and directories ---------------------------------------------------------------- */

int gfsi_hdfs_make_directory(void *mount, const char *path, struct gfs_err *err)
{
    struct gfsi_hdfs *hdfs = mount;
    struct gfsi_hdfs_question question = {
        .method = GFSI_HTTP_PUT, .idempotent = true, .path = path, .query = "op=MKDIRS"};
    struct gfs_ufs_stat now;
    int rc = order(hdfs, &question, err);

    if (rc == SAID_TRUE || rc < 0) {
        return rc < 0 ? rc : 0;
    }
    rc = gfsi_hdfs_stat(hdfs, path, &now, err);
    if (rc == 0 && now.type != GFS_UFS_DIRECTORY) {
        return gfs_err_set(err, GFS_EEXIST, "%s%s is a file", hdfs->nodes.at[0].url, path);
    }
    return rc == GFS_ENOENT ? not_confirmed(hdfs, "new directory", path, err) : rc;
}

int gfsi_hdfs_remove(void *mount, const char *path, const char *version, struct gfs_err *err)
{
    struct gfsi_hdfs *hdfs = mount;
    struct gfs_ufs_stat now;
    int rc = gfsi_hdfs_stat(hdfs, path, &now, err);

    if (rc == 0 && now.type == GFS_UFS_DIRECTORY) {
        return gfs_err_set(err, GFS_EISDIR, "%s%s is a directory", hdfs->nodes.at[0].url, path);
    }
    rc = rc < 0 ? rc : gfsi_ufs_check_replaces(path, version, now.version, err);
    if (rc < 0) {
        return rc;
    }
    /* After a lost answer the next file of this name would go, which nobody has compared. */
    return gfsi_hdfs_delete(hdfs, path, version == NULL, err);
}

/* What killed writers have left makes a directory look empty that is not. */
static int remove_left_over(struct gfsi_hdfs *hdfs, const char *path, struct gfs_err *err)
{
    struct gfs_ufs_listing *listing = gfsi_ufs_listing_new();
    char full[GFS_UFS_PATH_MAX];

    if (listing == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    listing->with_temps = true;

    int rc = gfsi_hdfs_list(hdfs, path, listing, err);

    for (size_t i = 0; rc == 0 && i < listing->count; i++) {
        if (!gfsi_ufs_is_own_temp(listing->entries[i].name)) {
            rc = gfs_err_set(err, GFS_ENOTEMPTY, "%s%s is not empty", hdfs->nodes.at[0].url, path);
        }
    }
    for (size_t i = 0; rc == 0 && i < listing->count; i++) {
        if (gfsi_ufs_join(full, path, listing->entries[i].name)) {
            rc = gfsi_hdfs_delete(hdfs, full, true, err);
        }
    }
    gfs_ufs_listing_free(listing);
    return rc;
}

int gfsi_hdfs_remove_directory(void *mount, const char *path, struct gfs_err *err)
{
    struct gfsi_hdfs *hdfs = mount;
    struct gfs_ufs_stat now;
    int rc = gfsi_hdfs_stat(hdfs, path, &now, err);

    if (rc < 0) {
        return rc;
    }
    if (now.type != GFS_UFS_DIRECTORY) {
        return gfs_err_set(err, GFS_ENOTDIR, "%s%s is not a directory", hdfs->nodes.at[0].url,
                           path);
    }
    rc = gfsi_hdfs_delete(hdfs, path, true, err);
    if (rc == GFS_ENOTEMPTY) {
        rc = remove_left_over(hdfs, path, err);
        rc = rc < 0 ? rc : gfsi_hdfs_delete(hdfs, path, true, err);
    }
    return rc;
}
