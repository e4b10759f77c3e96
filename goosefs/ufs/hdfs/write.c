/* Writes. The name node says which data node takes the bytes, and that one puts them into a file under
 * another name, which then takes the place of the old one (names.c). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#include "hdfs/hdfs.h"

#define PAUSE_FIRST_NS (10 * GFS_NS_PER_MS)
#define PAUSE_LAST_NS  (640 * GFS_NS_PER_MS)

/* The file at a target's path. */
struct present {
    bool exists;
    struct gfs_ufs_stat stat;
    struct gfsi_hdfs_settings settings;
};

/* A name node that keeps no attributes refuses: then a repeat is not recognised. */
static void set_maker(struct gfsi_hdfs *hdfs, const char *path, const struct gfs_ufs_target *target,
                      const char *version)
{
    char own[GFSI_UFS_MADE_BY_MAX];
    struct gfs_buf query gfs_auto_buf;

    gfs_buf_init(&query, GFSI_URL_MAX);
    gfsi_ufs_made_by(target, version, own);
    gfs_buf_puts(&query, "op=SETXATTR&flag=CREATE&xattr.name=" GFSI_UFS_MADE_BY "&xattr.value=");
    gfsi_url_encode_value(&query, own);

    struct gfsi_hdfs_question question = {
        .method = GFSI_HTTP_PUT, .idempotent = true, .path = path, .query = gfs_buf_str(&query)};

    int rc = gfsi_hdfs_tell(hdfs, &question, NULL, NULL);

    free(question.location);
    if (rc == 0 || rc == GFS_EUNSUPPORTED) {
        gfsi_ufs_learn(&hdfs->abilities, GFSI_CAN_KEEP_WRITE_IDS,
                       rc == 0 ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
    }
}

/* Which write has made the version that is there. A name node that does not answer is an error: who took that for
 * "somebody else" would take its own file for a conflict. */
static int find_maker(struct gfsi_hdfs *hdfs, const char *path, const char *version,
                      char id[GFS_UFS_WRITE_ID_MAX + 1], struct gfs_err *err)
{
    struct gfsi_hdfs_question question = {
        .path = path,
        .query = "op=GETXATTRS&encoding=text&xattr.name=" GFSI_UFS_MADE_BY,
    };
    char made_by[GFSI_UFS_MADE_BY_MAX] = "";
    json_t *answer = NULL;
    int rc = gfsi_hdfs_tell(hdfs, &question, &answer, err);

    free(question.location);

    /* None, or a server that keeps no attributes, or hides them. */
    if (rc == GFS_ENODATA || rc == GFS_EUNSUPPORTED || rc == GFS_EPERM) {
        return 0;
    }
    if (rc < 0) {
        return rc;
    }
    if (answer == NULL) {
        return gfs_err_set(err, GFS_EPROTO, "%s%s: the answer is not WebHDFS's",
                           hdfs->nodes.at[0].url, path);
    }

    /* {"XAttrs":[{"name":"...","value":"\"ID/VERSION\""}]} */
    const json_t *first = json_array_get(json_object_get(answer, "XAttrs"), 0);
    const char *value = json_string_value(json_object_get(first, "value"));

    value = value == NULL ? "" : value + strspn(value, "\"");
    snprintf(made_by, sizeof(made_by), "%.*s", (int)strcspn(value, "\""), value);
    json_decref(answer);
    gfsi_ufs_maker_of(made_by, version, id);
    return 0;
}

static int hdfs_maker(void *mount, const char *path, char id[GFS_UFS_WRITE_ID_MAX + 1],
                      char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct gfs_ufs_stat now;
    int rc = gfsi_hdfs_stat(mount, path, &now, err);

    if (rc < 0 || now.type == GFS_UFS_DIRECTORY) {
        return rc;
    }
    memcpy(version, now.version, sizeof(now.version));
    return find_maker(mount, path, now.version, id, err);
}

static int look(struct gfsi_hdfs *hdfs, const struct gfs_ufs_target *target, struct present *out,
                struct gfs_err *err)
{
    *out = (struct present){.exists = false};

    int rc = gfsi_hdfs_look(hdfs, target->path, &out->stat, &out->settings, err);

    if (rc == GFS_ENOENT && target->replaces != NULL && target->replaces[0] != '\0') {
        rc = gfsi_hdfs_restore(hdfs, target->path, target->replaces, err);
        rc = rc < 0 ? rc : gfsi_hdfs_look(hdfs, target->path, &out->stat, &out->settings, err);
    }
    if (rc == 0 && out->stat.type == GFS_UFS_DIRECTORY) {
        return gfs_err_set(err, GFS_EISDIR, "%s%s is a directory", hdfs->nodes.at[0].url,
                           target->path);
    }
    out->exists = rc == 0;
    return rc == GFS_ENOENT ? 0 : rc;
}

/* Whether the file that is there may be replaced. 1: it is what this write has made before. */
static int check(struct gfsi_hdfs *hdfs, const struct gfs_ufs_target *target, struct present *now,
                 char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    int rc = look(hdfs, target, now, err);

    if (rc < 0) {
        return rc;
    }
    rc = gfsi_ufs_check_replaces(target->path, target->replaces,
                                 now->exists ? now->stat.version : NULL, err);
    if (rc == 0 || !now->exists) {
        return rc;
    }

    char id[GFS_UFS_WRITE_ID_MAX + 1] = "";
    struct gfs_err why = GFS_ERR_INIT;
    int asked = find_maker(hdfs, target->path, now->stat.version, id, &why);

    if (asked < 0) {
        return gfs_err_set(err, asked, "%s", gfs_err_text(&why, asked));
    }
    if (strcmp(id, target->id) != 0) {
        return rc;
    }
    if (rc == GFS_ECHANGED) {
        gfsi_hdfs_drop_replaced(hdfs, target->path, target->replaces);
    }
    memcpy(version, now->stat.version, sizeof(now->stat.version));
    return 1;
}

static int name_temp(const struct gfs_ufs_target *target, char temp[GFS_UFS_PATH_MAX],
                     struct gfs_err *err)
{
    char name[GFSI_UFS_TEMP_MAX];

    gfsi_ufs_temp_name(name);
    return gfsi_hdfs_beside(target->path, name, temp, err);
}

/* Sends all bytes to one data node, or to another when that fails. Each try has a file of its own, which `path` names afterwards:
 * a data node that has timed out may still carry out its CREATE. */
static int create(struct gfsi_hdfs *hdfs, const struct gfs_ufs_target *target,
                  char path[GFS_UFS_PATH_MAX], const struct gfs_ufs_source *source,
                  const struct gfsi_hdfs_settings *settings, struct gfs_err *err)
{
    static const char *const headers[] = {"Content-Type: application/octet-stream", NULL};
    const struct gfsi_http_request request = {
        .method = GFSI_HTTP_PUT, .headers = headers, .source = source};
    struct gfs_buf query gfs_auto_buf;
    int rc = GFS_EUNAVAIL;

    gfs_buf_init(&query, GFSI_URL_MAX);
    gfs_buf_puts(&query, "op=CREATE&overwrite=true");
    if (settings->permission[0] != '\0') {
        gfs_buf_printf(&query, "&permission=%s", settings->permission);
    }
    if (settings->replication > 0) {
        gfs_buf_printf(&query, "&replication=%d", settings->replication);
    }
    for (int n = 0; n < GFSI_HDFS_DATA_NODES_MAX && (rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT);
         n++) {
        struct gfsi_hdfs_question question = {
            .method = GFSI_HTTP_PUT,
            .idempotent = true,
            .path = path,
            .query = gfs_buf_str(&query),
        };
        char host[256] = "";

        if (n > 0) {
            gfsi_hdfs_delete(hdfs, path, true, NULL);
            (void)name_temp(target, path, NULL); /* as long as the first name */
        }
        rc = gfsi_hdfs_tell(hdfs, &question, NULL, err);
        if (question.location == NULL) {
            return rc < 0 ? rc
                          : gfs_err_set(err, GFS_EPROTO, "%s%s: the name node names no data node",
                                        hdfs->nodes.at[0].url, path);
        }
        rc = gfsi_hdfs_exchange(hdfs, &question, &request, host, err);
        free(question.location);
        gfs_buf_puts(&query, n == 0 ? "&excludedatanodes=" : ",");
        gfsi_url_encode_path(&query, host);
    }
    return rc;
}

/* Name nodes compare no versions. A writer that comes between check() and the rename is overwritten, unless
 * there must be no file: that is asked for in the same step. Returns what check() does. */
static int publish(struct gfsi_hdfs *hdfs, const struct gfs_ufs_target *target, const char *temp,
                   const struct gfs_ufs_stat *made, char version[GFS_UFS_VERSION_MAX + 1],
                   struct gfs_err *err)
{
    struct present now;

    set_maker(hdfs, temp, target, made->version);

    int rc = check(hdfs, target, &now, version, err);

    if (rc != 0) {
        return rc;
    }
    rc = gfsi_hdfs_move(hdfs, temp, made, target->path, now.exists ? &now.stat : NULL, err);
    if (rc == GFS_EEXIST) { /* another writer was faster; this names its version */
        rc = check(hdfs, target, &now, version, err);
        if (rc == 0) {
            rc = gfsi_hdfs_move(hdfs, temp, made, target->path, now.exists ? &now.stat : NULL, err);
        }
    }
    if (rc == 0) {
        memcpy(version, made->version, sizeof(made->version));
    }
    return rc;
}

/* The server carries out a CREATE whose body was broken off. A DELETE that overtakes it would leave the file behind. */
static void await_file(struct gfsi_hdfs *hdfs, const char *path)
{
    struct gfs_ufs_stat stat;

    for (int64_t pause_ns = PAUSE_FIRST_NS;
         pause_ns <= PAUSE_LAST_NS && gfsi_hdfs_stat(hdfs, path, &stat, NULL) == GFS_ENOENT;
         pause_ns *= 2) {
        gfs_clock_sleep_until(gfs_clock_mono() + pause_ns);
    }
}

static int hdfs_put(void *mount, const struct gfs_ufs_target *target,
                    const struct gfs_ufs_source *source, char version[GFS_UFS_VERSION_MAX + 1],
                    struct gfs_err *err)
{
    struct gfsi_hdfs *hdfs = mount;
    char temp[GFS_UFS_PATH_MAX];
    struct gfs_ufs_stat made;
    struct present before;
    int rc = name_temp(target, temp, err);

    rc = rc < 0 ? rc : check(hdfs, target, &before, version, err);
    rc = rc != 0 ? rc : gfsi_hdfs_check_target(hdfs, target->path, err);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    rc = create(hdfs, target, temp, source, &before.settings, err);
    if (rc == GFS_ECANCELLED || rc == GFS_EABORTED || rc == GFS_ECORRUPT ||
        rc == GFS_EIO) { /* of the source */
        await_file(hdfs, temp);
    }
    rc = rc < 0 ? rc : gfsi_hdfs_stat(hdfs, temp, &made, err);
    if (rc == 0 && made.size != source->length) {
        rc = gfs_err_set(err, GFS_EUNAVAIL, "%s%s: %" PRIu64 " of %" PRIu64 " bytes have arrived",
                         hdfs->nodes.at[0].url, target->path, made.size, source->length);
    }
    rc = rc < 0 ? rc : publish(hdfs, target, temp, &made, version, err);
    if (rc != 0) {
        gfsi_hdfs_delete(hdfs, temp, true, NULL);
    }
    if (rc == GFS_ENOENT) {
        return gfs_err_wrap(err, GFS_EUNAVAIL, "the new file has not arrived");
    }
    return rc < 0 ? rc : 0;
}

static void hdfs_limits(const void *mount, struct gfs_ufs_write_limits *out)
{
    (void)mount;
    *out = (struct gfs_ufs_write_limits){.put_max = INT64_MAX, .renames = true};
}

/* The rules of DFSUtil.isValidName and FSDirectory.verifyINodeName, and the root's reserved name. */
static const char *hdfs_name_refusal(const void *mount, const char *path)
{
    const struct gfsi_hdfs *hdfs = mount;

    if (strchr(path, ':') != NULL) {
        return "HDFS refuses names with a colon";
    }
    if (strcmp(path, ".snapshot") == 0 || gfs_str_has_suffix(path, "/.snapshot")) {
        return "HDFS reserves the name .snapshot";
    }
    if (strcmp(path, ".reserved") == 0 &&
        gfs_str_has_suffix(hdfs->nodes.at[0].url, "/webhdfs/v1/")) {
        return "HDFS reserves the path /.reserved";
    }
    return NULL;
}

const struct gfsi_ufs_writes gfsi_hdfs_writes = {
    .limits = hdfs_limits,
    .name_refusal = hdfs_name_refusal,
    .put = hdfs_put,
    .maker = hdfs_maker,
    .rename = gfsi_hdfs_rename,
    .remove = gfsi_hdfs_remove,
    .make_directory = gfsi_hdfs_make_directory,
    .remove_directory = gfsi_hdfs_remove_directory,
};
