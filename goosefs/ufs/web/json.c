#include "web/json.h"

#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "driver.h"
#include "http/date.h"
#include "json_text.h"
#include "web/row.h"

void gfsi_ufs_web_json_init(struct gfsi_ufs_web_json *json, struct gfs_ufs_listing *out,
                            size_t max_entries)
{
    *json = (struct gfsi_ufs_web_json){.out = out, .max_entries = max_entries};
    gfs_buf_init(&json->object, GFSI_JSON_ENTRY_MAX);
}

void gfsi_ufs_web_json_fini(struct gfsi_ufs_web_json *json)
{
    gfs_buf_fini(&json->object);
}

/* ---- one entry ------------------------------------------------------------------------------ */

/* nginx: "type" is "file", "directory" or "other", and "mtime" is a date as in HTTP's headers. */
static bool read_nginx(const json_t *object, struct gfs_ufs_stat *stat)
{
    const char *type = gfsi_json_text(object, "type");
    const int64_t mtime_ms = gfsi_http_date_ms(gfsi_json_text(object, "mtime"));

    if (mtime_ms > 0) {
        stat->mtime_ms = mtime_ms;
        stat->mtime_granularity_ms = 1000;
    }
    if (strcmp(type, "directory") == 0) {
        stat->type = GFS_UFS_DIRECTORY;
    }
    return type[0] != '\0';
}

/* Caddy: "is_dir", and "mod_time" as RFC 3339 has it. The size of a symbolic link may be its own. */
static bool read_caddy(const json_t *object, struct gfs_ufs_stat *stat)
{
    const json_t *directory = json_object_get(object, "is_dir");

    gfsi_ufs_web_date_parse(gfsi_json_text(object, "mod_time"), &stat->mtime_ms,
                            &stat->mtime_granularity_ms);
    if (json_is_true(directory)) {
        stat->type = GFS_UFS_DIRECTORY;
    }
    if (json_is_true(json_object_get(object, "is_symlink"))) {
        stat->size_known = false;
    }
    return json_is_boolean(directory);
}

static int add_entry(struct gfsi_ufs_web_json *json, const json_t *object)
{
    const json_t *size = json_object_get(object, "size");
    struct gfs_ufs_stat stat = {
        .type = GFS_UFS_FILE,
        .size_known = json_is_integer(size) && json_integer_value(size) >= 0,
    };
    const char *name = gfsi_json_text(object, "name");
    size_t len = strlen(name);
    char plain[512]; /* cut names are longer than any file system's, too */

    if (len == 0 || !(read_nginx(object, &stat) || read_caddy(object, &stat))) {
        return GFS_ENOTDIR;
    }
    if (json->out == NULL) {
        return 0;
    }
    if (stat.type == GFS_UFS_DIRECTORY) {
        len -= name[len - 1] == '/' ? 1 : 0; /* Caddy */
        stat.size_known = true;
    } else if (stat.size_known) {
        stat.size = (uint64_t)json_integer_value(size);
    }
    stat.mode = stat.type == GFS_UFS_DIRECTORY ? 0555 : 0444;
    snprintf(plain, sizeof(plain), "%.*s", (int)len, name);
    return gfsi_ufs_listing_add(json->out, json->max_entries, plain, &stat);
}

/* nginx copies names byte by byte: one that is not UTF-8 is left out, as in other indexes. */
static int end_object(struct gfsi_ufs_web_json *json)
{
    json_error_t error;
    json_t *object = json_loadb(json->object.data, json->object.len, 0, &error);
    int rc = 0;

    if (object != NULL) {
        rc = add_entry(json, object);
    } else if (json_error_code(&error) != json_error_invalid_utf8) {
        rc = json_error_code(&error) == json_error_out_of_memory ? GFS_ENOMEM : GFS_ENOTDIR;
    }
    json_decref(object);
    gfs_buf_clear(&json->object);
    return rc;
}

/* ---- the array ------------------------------------------------------------------------------ */

/* True: the object ends with this byte. */
static bool in_object(struct gfsi_ufs_web_json *json, char c)
{
    if (json->in_string) {
        json->in_string = json->escaped || c != '"';
        json->escaped = !json->escaped && c == '\\';
        return false;
    }
    json->in_string = c == '"';
    json->depth += c == '{' ? 1 : 0;
    json->depth -= c == '}' ? 1 : 0;
    return json->depth == 0;
}

/* What stands around the objects. Commas are not counted: who writes one too many means no harm. */
static bool between(struct gfsi_ufs_web_json *json, char c)
{
    if (strchr(" \t\r\n", c) != NULL && c != '\0') {
        return true;
    }
    if (json->state == GFSI_JSON_START && c == '[') {
        json->state = GFSI_JSON_BETWEEN;
        return true;
    }
    if (json->state == GFSI_JSON_BETWEEN && c == ']') {
        json->state = GFSI_JSON_END;
        return true;
    }
    return json->state == GFSI_JSON_BETWEEN && c == ',';
}

static int keep(struct gfsi_ufs_web_json *json, const char *data, size_t len)
{
    int rc = gfs_buf_append(&json->object, data, len);

    return rc == GFS_ERANGE ? GFS_ENOTDIR : rc; /* no entry is so long */
}

int gfsi_ufs_web_json_feed(struct gfsi_ufs_web_json *json, const char *data, size_t len)
{
    size_t start = 0; /* of what `object` lacks */

    for (size_t i = 0; i < len; i++) {
        if (json->state == GFSI_JSON_BETWEEN && data[i] == '{') {
            json->state = GFSI_JSON_OBJECT;
            start = i;
        }
        if (json->state != GFSI_JSON_OBJECT) {
            if (!between(json, data[i])) {
                return GFS_ENOTDIR;
            }
            continue;
        }
        if (in_object(json, data[i])) {
            int rc = keep(json, data + start, i + 1 - start);

            rc = rc < 0 ? rc : end_object(json);
            if (rc < 0) {
                return rc;
            }
            json->state = GFSI_JSON_BETWEEN;
        }
    }
    return json->state == GFSI_JSON_OBJECT ? keep(json, data + start, len - start) : 0;
}

int gfsi_ufs_web_json_finish(const struct gfsi_ufs_web_json *json)
{
    return json->state == GFSI_JSON_END ? 0 : GFS_ENOTDIR;
}
