/* The reader of properties on arbitrary files: what it accepts can be printed and read again. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/props.h>
#include <gfs/base/terminal.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round_trip(const char *key, const char *value)
{
    const size_t len = strlen(value);

    /* The writer trims blanks, and has no escapes for bytes that are not UTF-8. */
    if (!gfs_terminal_is_plain(key) || strncmp(key, "\xef\xbb\xbf", 3) == 0 || key[0] == '<' ||
        !gfs_terminal_is_plain(value) || (len > 0 && (value[0] == ' ' || value[len - 1] == ' '))) {
        return;
    }

    struct gfs_props *again = gfs_props_new();
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, 1 << 20);
    if (gfs_props_print(&text, key, value) < 0 ||
        gfs_props_parse(again, gfs_buf_str(&text), text.len, "again", NULL) < 0 ||
        gfs_props_get(again, key) == NULL || strcmp(gfs_props_get(again, key), value) != 0) {
        abort();
    }
    gfs_props_free(again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gfs_props *props = gfs_props_new();
    const int rc = gfs_props_parse(props, size > 0 ? (const char *)data : "", size, "file", NULL);

    for (size_t i = 0; rc == 0 && i < gfs_props_count(props); i++) {
        const char *key = NULL;
        const char *value = NULL;

        gfs_props_at(props, i, &key, &value);
        check_round_trip(key, value);
    }
    gfs_props_free(props);
    return 0;
}
