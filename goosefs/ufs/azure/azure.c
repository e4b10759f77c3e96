/* The driver of abfs[s]://, wasb[s]:// and az://: opening a mount, listing and reading. */
#include "azure/azure.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>

#include "props.h"

#define PAGE_SIZE_MAX 5000 /* the service's */
#define MIB           (UINT64_C(1) << 20)

static int azure_list(struct gfsi_blob_mount *mount, struct gfsi_blob_page *page,
                      struct gfs_err *err)
{
    struct gfsi_azure *azure = gfsi_azure_of(mount);
    struct gfsi_azure_listing listing = {.page = page};
    struct gfsi_azure_reply reply;
    char wanted[24];

    snprintf(wanted, sizeof(wanted), "%" PRIu64,
             page->wanted != 0 ? (uint64_t)page->wanted : azure->page_size);

    const struct gfsi_azure_request request = {
        .method = GFSI_HTTP_GET,
        .status = 200,
        .query = (const char *const[]){"comp", "list", "delimiter", "/", "include", "metadata",
                                       "marker", page->token, "maxresults", wanted, "prefix",
                                       page->prefix, "restype", "container", NULL},
        .document = &gfsi_azure_listing,
        .arg = &listing,
    };
    int rc = gfsi_azure_perform(azure, &request, &reply, err);

    if (rc == 0 && !listing.has_blobs) {
        rc = gfs_err_set(err, GFS_EPROTO, "%s: the answer lists no blobs", mount->display);
    }
    if (rc == 0) {
        memcpy(page->token, listing.next, sizeof(page->token));
    }
    listing.page = NULL;
    gfsi_azure_listing.clear(&listing);
    return rc;
}

static int azure_read(struct gfsi_blob_mount *mount, const char *key,
                      const struct gfs_ufs_range *range, char *buffer,
                      char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct gfsi_http_range reading = {.range = range};
    const struct gfsi_azure_request request = {
        .method = GFSI_HTTP_GET,
        .key = key,
        .replaces = range->version != NULL && *range->version != '\0' ? range->version : NULL,
        .reading = &reading,
    };
    struct gfsi_azure_reply reply;

    reading.buffer = buffer;

    const int rc = gfsi_azure_perform(gfsi_azure_of(mount), &request, &reply, err);

    return rc < 0 ? rc : gfsi_http_range_end(&reading, version_out, err);
}

static void azure_cancel(struct gfsi_blob_mount *mount)
{
    struct gfsi_azure *azure = gfsi_azure_of(mount);

    gfsi_azure_credentials_cancel(azure->credentials);
    gfsi_http_client_cancel(azure->blob_client);
    gfsi_http_client_cancel(azure->dfs_client);
}

static void azure_close(struct gfsi_blob_mount *mount)
{
    struct gfsi_azure *azure = gfsi_azure_of(mount);

    gfsi_http_client_free(azure->blob_client);
    gfsi_http_client_free(azure->dfs_client);
    gfsi_azure_credentials_free(azure->credentials);
    free(azure);
}

static const char *key_refusal(const char *key)
{
    return gfsi_azure_key_is_kept(key) ? NULL : GFSI_AZURE_KEY_RULE;
}

static const struct gfsi_blob_service service = {
    .marker_end = "",
    .limits = {.put_max = 5000 * MIB,
               .parts_max = GFSI_AZURE_BLOCKS_MAX,
               .part_min = 1,
               .part_max = 4000 * MIB,
               .copy_part = GFSI_AZURE_COPY_BLOCK,
               .copy_parts_at_once = GFSI_AZURE_COPY_BLOCKS_AT_ONCE},
    .key_max = 1024,
    .versions_metadata = true,
    .key_refusal = key_refusal,
    .look = gfsi_azure_look,
    .list = azure_list,
    .read = azure_read,
    .put = gfsi_azure_put,
    .copy = gfsi_azure_copy,
    .set_metadata = gfsi_azure_set_metadata,
    .remove = gfsi_azure_remove,
    .rename = gfsi_azure_rename,
    .put_part = gfsi_azure_put_part,
    .list_parts = gfsi_azure_list_parts,
    .complete = gfsi_azure_complete,
    .cancel = azure_cancel,
    .close = azure_close,
};

static int connect_to(struct gfsi_azure *azure, const struct gfsi_http_base *base,
                      struct gfsi_http_client **out, struct gfs_err *err)
{
    const struct gfsi_http_options options = {
        .base = base,
        .limits = &azure->mount.limits,
        .ca_file = gfsi_ufs_prop_text(azure->place.props, GFSI_AZURE_CA_FILE),
        .tries = azure->mount.limits.tries,
        .no_redirects = true,
        .authorize = gfsi_azure_authorize,
    };

    return gfsi_http_client_new(&options, out, err);
}

static int take_page_size(struct gfsi_azure *azure, struct gfs_err *err)
{
    const char *text = gfsi_ufs_prop_text(azure->place.props, "fs.azure.list.max.results");
    int64_t size = PAGE_SIZE_MAX;

    if (*text != '\0' && gfs_parse_i64(text, 1, INT64_MAX, &size) < 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "fs.azure.list.max.results: '%.100s' is not a positive number", text);
    }
    azure->page_size = size < PAGE_SIZE_MAX ? (uint64_t)size : PAGE_SIZE_MAX;
    return 0;
}

static int setup(struct gfsi_azure *azure, const char *uri, const struct gfs_props *props,
                 struct gfs_err *err)
{
    struct gfsi_blob_mount *mount = &azure->mount;
    struct gfsi_azure_shell shell;

    gfsi_azure_shell_read(&shell);

    int rc = gfsi_azure_place_init(uri, props, &shell, &azure->place, err);

    rc = rc < 0 ? rc
                : gfsi_azure_credentials_new(&azure->place, &shell, &mount->limits, mount->display,
                                             &azure->credentials, err);
    explicit_bzero(&shell, sizeof(shell));
    rc = rc < 0 ? rc : take_page_size(azure, err);
    rc = rc < 0 ? rc : connect_to(azure, &azure->place.blob, &azure->blob_client, err);
    rc = rc < 0 ? rc : connect_to(azure, &azure->place.dfs, &azure->dfs_client, err);

    gfs_str_copy(mount->display, sizeof(mount->display), uri);
    memcpy(mount->prefix, azure->place.prefix, sizeof(mount->prefix));
    mount->renames = azure->place.renames;
    return rc;
}

static int azure_open(const char *uri, const struct gfs_props *props,
                      const struct gfs_ufs_limits *limits, void **mount, const char **display,
                      struct gfs_err *err)
{
    struct gfsi_azure *azure = calloc(1, sizeof(*azure));

    gfsi_ufs_xml_init();
    if (azure == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    azure->mount.service = &service;
    azure->mount.limits = *limits;
    azure->mount.limits.connections = (uint32_t)gfsi_ufs_prop_number(
        props, "goosefs.underfs.azure.connections", limits->connections);

    const int rc = setup(azure, uri, props, err);

    if (rc < 0) {
        azure_close(&azure->mount);
        return rc;
    }
    *mount = azure;
    *display = azure->mount.display;
    return 0;
}

static void azure_shell(const void *mount, struct gfs_ufs_shell *out)
{
    const struct gfsi_azure *azure = mount;

    gfsi_azure_credentials_shell(azure->credentials, out);
    gfs_str_copy(out->account, sizeof(out->account), azure->place.shell_account);
    if (azure->place.endpoint_of_shell) {
        gfs_str_copy(out->endpoint, sizeof(out->endpoint), azure->place.blob.url);
    }
}

const struct gfsi_ufs_driver gfsi_ufs_azure = GFSI_BLOB_DRIVER(azure_open, azure_shell);
