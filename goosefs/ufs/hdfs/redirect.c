/* A name node normalizes the path of its redirects to Unicode NFC (Java's URI.toASCIIString), but HDFS
 * compares names byte by byte. For a decomposed name, as macOS writes them, the redirect leads to a
 * missing file or to another one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <curl/curl.h>

#include "hdfs/hdfs.h"

#define API "/webhdfs/v1/"

static bool is_ascii(const char *text)
{
    while (*text != '\0' && (unsigned char)*text < 0x80) {
        text++;
    }
    return *text == '\0';
}

/* Whether normalization alone can have made `theirs` of `ours`. Both are encoded and end at '/' or '?'. */
static bool may_be_same_name(const char *ours, int our_len, const char *theirs, int their_len)
{
    if (our_len == 0 || their_len == 0) {
        return our_len == their_len;
    }

    char *a = curl_easy_unescape(NULL, ours, our_len, NULL);
    char *b = curl_easy_unescape(NULL, theirs, their_len, NULL);
    bool same = a != NULL && b != NULL && (!is_ascii(a) || strcmp(a, b) == 0);

    curl_free(a);
    curl_free(b);
    return same;
}

/* False also when a router has mapped the path to another one. */
static bool may_be_same_path(const char *ours, const char *theirs)
{
    for (;; ours++, theirs++) {
        size_t our_len = strcspn(ours, "/?");
        size_t their_len = strcspn(theirs, "/?");

        if (!may_be_same_name(ours, (int)our_len, theirs, (int)their_len)) {
            return false;
        }
        ours += our_len;
        theirs += their_len;
        if (*ours != '/' || *theirs != '/') {
            return *ours != '/' && *theirs != '/';
        }
    }
}

int gfsi_hdfs_restore_names(char **location, const char *asked, struct gfs_err *err)
{
    const char *ours = strstr(asked, API);
    const char *theirs = strstr(*location, API);
    char *restored = NULL;

    if (ours == NULL || theirs == NULL || !may_be_same_path(ours, theirs)) {
        return 0;
    }
    if (asprintf(&restored, "%.*s%.*s%s", (int)(theirs - *location), *location,
                 (int)strcspn(ours, "?"), ours, theirs + strcspn(theirs, "?")) < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    free(*location);
    *location = restored;
    return 0;
}
