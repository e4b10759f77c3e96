/* What listings, block lists and tags say. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <curl/curl.h>
#include <openssl/evp.h>

#include <gfs/base/str.h>

#include "azure/xml.h"
#include "http/date.h"
#include "http/url.h"

#define UPLOAD_DIGITS 32
#define ID_BYTES      36 /* the upload's digits, and four for the number */

/* What follows `start` in `path`; NULL: the path begins otherwise. */
static const char *below(const char *path, const char *start)
{
    const size_t len = strlen(start);

    return strncmp(path, start, len) == 0 ? path + len : NULL;
}

void gfsi_azure_version(const char *etag, char out[GFS_UFS_VERSION_MAX + 1])
{
    const char *start = etag + (*etag == '"');
    size_t len = 0;

    while (start[len] > ' ' && start[len] < 0x7f && start[len] != '"') {
        len++;
    }
    out[0] = '\0';
    if (len > 0 && len + 2 <= GFS_UFS_VERSION_MAX &&
        strcmp(start + len, start == etag ? "" : "\"") == 0) {
        snprintf(out, GFS_UFS_VERSION_MAX + 1, "\"%.*s\"", (int)len, start);
    }
}

int gfsi_azure_take_metadata(struct gfsi_blob_object *object, const char *name, const char *value)
{
    json_t **metadata = &object->attributes.metadata;

    if (strcasecmp(name, GFSI_AZURE_FOLDER) == 0) {
        object->directory |= strcasecmp(value, "true") == 0;
        return 0;
    }
    *metadata = *metadata != NULL ? *metadata : json_object();
    return json_object_set_new_nocheck(*metadata, name, json_string_nocheck(value)) == 0
               ? 0
               : GFS_ENOMEM;
}

/* ---- List Blobs ----------------------------------------------------------------------------- */

static void clear_entry(struct gfsi_azure_listing *listing)
{
    gfsi_blob_object_fini(&listing->object);
    listing->name[0] = '\0';
    listing->has_size = false;
    listing->has_metadata = false;
}

static void clear_listing(void *arg)
{
    struct gfsi_azure_listing *listing = arg;

    clear_entry(listing);
    listing->has_blobs = false;
    listing->next[0] = '\0';
    if (listing->page != NULL) {
        gfsi_blob_page_clear(listing->page);
    }
}

/* The service encodes names with characters that XML can't carry. */
static int take_name(struct gfsi_azure_listing *listing, const struct gfsi_azure_element *element)
{
    if (!element->encoded) {
        return gfs_str_copy(listing->name, sizeof(listing->name), element->text);
    }

    int len = 0;
    char *name = curl_easy_unescape(NULL, element->text, 0, &len);
    const int rc = name != NULL && strlen(name) == (size_t)len
                       ? gfs_str_copy(listing->name, sizeof(listing->name), name)
                       : GFS_EPROTO;

    curl_free(name);
    return rc;
}

static void take_property(struct gfsi_azure_listing *listing, const char *name, const char *text)
{
    struct gfsi_blob_object *object = &listing->object;

    if (strcmp(name, "Content-Length") == 0) {
        listing->has_size = gfs_parse_u64(text, INT64_MAX, &object->size) == 0;
    } else if (strcmp(name, "Etag") == 0) {
        gfsi_azure_version(text, object->version);
    } else if (strcmp(name, "Last-Modified") == 0) {
        object->mtime_ms = gfsi_http_date_ms(text);
    } else if (strcmp(name, "AccessTier") == 0) {
        object->archived = strcmp(text, "Archive") == 0;
    } else if (strcmp(name, "ResourceType") == 0) {
        object->directory |= strcmp(text, "directory") == 0;
    }
}

/* With a hierarchical namespace, a prefix is a directory and may come with its metadata. */
static int end_entry(struct gfsi_azure_listing *listing, bool prefix, struct gfs_err *err)
{
    struct gfsi_blob_object *object = &listing->object;

    if (listing->name[0] == '\0' || (prefix ? !gfs_str_has_suffix(listing->name, "/")
                                            : !listing->has_size && !object->directory)) {
        return GFS_EPROTO;
    }
    object->directory = prefix || (object->directory && object->size == 0);

    const int rc = gfsi_blob_page_add(listing->page, listing->name,
                                      prefix && !listing->has_metadata ? NULL : object, err);

    clear_entry(listing);
    return rc;
}

static int take_listing(void *arg, const struct gfsi_azure_element *element, struct gfs_err *err)
{
    struct gfsi_azure_listing *listing = arg;
    const char *of_prefix = below(element->path, "Blobs/BlobPrefix");
    const char *field = of_prefix != NULL ? of_prefix : below(element->path, "Blobs/Blob");

    if (field == NULL) {
        listing->has_blobs |= strcmp(element->path, "Blobs") == 0;
        return strcmp(element->path, "NextMarker") == 0 &&
                       gfs_str_copy(listing->next, sizeof(listing->next), element->text) < 0
                   ? GFS_EPROTO
                   : 0;
    }

    const char *property = below(field, "/Properties/");
    const char *metadata = below(field, "/Metadata/");

    if (property != NULL) {
        take_property(listing, property, element->text);
        return 0;
    }
    if (metadata != NULL) {
        return gfsi_azure_take_metadata(&listing->object, metadata, element->text) == 0
                   ? 0
                   : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (strcmp(field, "/Name") == 0) {
        return take_name(listing, element) == 0 ? 0 : GFS_EPROTO;
    }
    listing->has_metadata |= strcmp(field, "/Metadata") == 0;
    return *field == '\0' ? end_entry(listing, of_prefix != NULL, err) : 0;
}

const struct gfsi_azure_document gfsi_azure_listing = {"EnumerationResults", clear_listing,
                                                       take_listing};

/* ---- Get Block List ------------------------------------------------------------------------- */

void gfsi_azure_block_id(const char *upload, uint32_t number, char out[GFSI_AZURE_BLOCK_ID_MAX])
{
    char id[ID_BYTES + 1];

    snprintf(id, sizeof(id), "%.32s%04" PRIx32, upload, number & 0xffff);
    EVP_EncodeBlock((uint8_t *)out, (const uint8_t *)id, ID_BYTES);
}

/* 0: the id is not one of this upload. */
static uint32_t number_of(const char *upload, const char *text)
{
    char id[ID_BYTES + 1] = "";
    char again[GFSI_AZURE_BLOCK_ID_MAX];

    if (strlen(text) != sizeof(again) - 1 ||
        EVP_DecodeBlock((uint8_t *)id, (const uint8_t *)text, sizeof(again) - 1) != ID_BYTES) {
        return 0;
    }

    const uint32_t number = (uint32_t)strtoul(id + UPLOAD_DIGITS, NULL, 16);

    gfsi_azure_block_id(upload, number, again);
    return number <= GFSI_AZURE_BLOCKS_MAX && strcmp(again, text) == 0 ? number : 0;
}

static void clear_blocks(void *arg)
{
    struct gfsi_azure_blocks *blocks = arg;

    free(blocks->sizes);
    *blocks = (struct gfsi_azure_blocks){.upload = blocks->upload};
}

static int take_block(void *arg, const struct gfsi_azure_element *element, struct gfs_err *err)
{
    struct gfsi_azure_blocks *blocks = arg;
    const char *field = below(element->path, "UncommittedBlocks/Block");

    if (field == NULL) {
        return 0;
    }
    if (strcmp(field, "/Name") == 0) {
        blocks->number = number_of(blocks->upload, element->text);
    } else if (strcmp(field, "/Size") == 0) {
        return gfs_parse_u64(element->text, INT64_MAX, &blocks->size) == 0 ? 0 : GFS_EPROTO;
    } else if (*field == '\0') {
        if (blocks->sizes == NULL) {
            blocks->sizes = calloc(GFSI_AZURE_BLOCKS_MAX + 1, sizeof(*blocks->sizes));
        }
        if (blocks->sizes == NULL) {
            return gfs_err_set(err, GFS_ENOMEM, "out of memory");
        }
        blocks->sizes[blocks->number] = blocks->number != 0 ? blocks->size : 0;
        blocks->number = 0;
        blocks->size = 0;
    }
    return 0;
}

const struct gfsi_azure_document gfsi_azure_blocks = {"BlockList", clear_blocks, take_block};

/* ---- Get Blob Tags -------------------------------------------------------------------------- */

static void clear_tags(void *arg)
{
    struct gfsi_azure_tags *tags = arg;

    gfs_buf_clear(&tags->header);
    tags->key[0] = tags->value[0] = '\0';
}

static int take_tag(void *arg, const struct gfsi_azure_element *element, struct gfs_err *err)
{
    struct gfsi_azure_tags *tags = arg;
    int rc = 0;

    (void)err;
    if (strcmp(element->path, "TagSet/Tag/Key") == 0) {
        rc = gfs_str_copy(tags->key, sizeof(tags->key), element->text);
    } else if (strcmp(element->path, "TagSet/Tag/Value") == 0) {
        rc = gfs_str_copy(tags->value, sizeof(tags->value), element->text);
    } else if (strcmp(element->path, "TagSet/Tag") == 0) {
        gfs_buf_puts(&tags->header, tags->header.len > 0 ? "&" : "");
        gfsi_url_encode_value(&tags->header, tags->key);
        gfs_buf_puts(&tags->header, "=");
        gfsi_url_encode_value(&tags->header, tags->value);
        rc = tags->key[0] != '\0' ? tags->header.error : GFS_EPROTO;
        tags->key[0] = tags->value[0] = '\0';
    }
    return rc == 0 ? 0 : GFS_EPROTO;
}

const struct gfsi_azure_document gfsi_azure_tags = {"Tags", clear_tags, take_tag};
