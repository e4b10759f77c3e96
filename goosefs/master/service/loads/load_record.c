/* Loads are settings in the journal, as the sessions of clients are.
 * A setting is text, so the message is written in hexadecimal digits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "quorum/quorum_priv.h"
#include "service/loads/load_job_priv.h"

#define PREFIX     "load."
#define KEY_MAX    (sizeof(PREFIX) + GFSI_LOAD_ID_MAX)
#define VALUE_MAX  65536 /* of a setting */
#define RECORD_MAX (VALUE_MAX / 2)

static int digit(char c)
{
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static int decode(const char *text, Goosefs__V1__LoadInfo **out)
{
    size_t len = strlen(text) / 2;
    uint8_t *bytes gfs_auto_free = malloc(len + 1);

    if (bytes == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < len; i++) {
        int high = digit(text[2 * i]);
        int low = digit(text[2 * i + 1]);

        if (high < 0 || low < 0) {
            return GFS_ECORRUPT;
        }

        bytes[i] = (uint8_t)(high << 4 | low);
    }

    *out = goosefs__v1__load_info__unpack(NULL, len, bytes);
    return *out == NULL ? GFS_ECORRUPT : 0;
}

/* NULL: out of memory. The caller frees it. */
static char *encode(const Goosefs__V1__LoadInfo *info)
{
    size_t len = goosefs__v1__load_info__get_packed_size(info);
    uint8_t *bytes gfs_auto_free = malloc(len + 1);
    char *text = malloc(2 * len + 1);

    if (bytes == NULL || text == NULL) {
        free(text);
        return NULL;
    }

    goosefs__v1__load_info__pack(info, bytes);
    for (size_t i = 0; i < len; i++) {
        text[2 * i] = "0123456789abcdef"[bytes[i] >> 4];
        text[2 * i + 1] = "0123456789abcdef"[bytes[i] & 15];
    }

    text[2 * len] = '\0';
    return text;
}

int gfsi_load_record_get(struct gfsi_master_view *view, const char *id, Goosefs__V1__LoadInfo **out)
{
    char *value gfs_auto_free = malloc(VALUE_MAX + 1);
    char key[KEY_MAX];
    int rc;

    snprintf(key, sizeof(key), PREFIX "%s", id);
    rc = value == NULL ? GFS_ENOMEM : gfsi_master_view_setting(view, key, value, VALUE_MAX + 1);
    return rc != 0 ? rc : decode(value, out);
}

int gfsi_load_record_next(struct gfsi_master_view *view, char id[GFSI_LOAD_ID_MAX + 1],
                          Goosefs__V1__LoadInfo **out)
{
    char key[256];
    int rc;

    snprintf(key, sizeof(key), PREFIX "%s", id);
    do {
        rc = gfsi_master_view_next_setting(view, key, sizeof(key));
        if (rc != 1 || !gfs_str_has_prefix(key, PREFIX) ||
            gfs_str_copy(id, GFSI_LOAD_ID_MAX + 1, key + strlen(PREFIX)) != 0) {
            return rc < 0 ? rc : 0;
        }

        rc = gfsi_load_record_get(view, id, out);
    } while (rc ==
             GFS_ECORRUPT); /* one that nobody can read does not keep the others from going on */

    return rc != 0 ? rc : 1;
}

int gfsi_load_record_put(struct gfs_master *m, const Goosefs__V1__LoadInfo *info, bool forget,
                         const ProtobufCBinaryData *operation_id, struct gfs_err *err)
{
    Goosefs__V1__LoadInfo fits = *info;
    char *value gfs_auto_free = NULL;
    char key[KEY_MAX];

    /* Long paths leave room for fewer of the files that are missing. */
    while (fits.n_missing > 0 && goosefs__v1__load_info__get_packed_size(&fits) > RECORD_MAX) {
        fits.n_missing--;
    }

    value = forget ? strdup("") : encode(&fits);
    if (value == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    snprintf(key, sizeof(key), PREFIX "%s", info->id);
    return gfsi_master_propose_setting(m, key, value, operation_id, err);
}
