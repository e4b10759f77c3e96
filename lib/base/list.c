#include <gfs/base/list.h>

#include <stdbool.h>
#include <string.h>

static bool is_escaped_comma(const char *p)
{
    return p[0] == '\\' && p[1] == ',';
}

static const char *end_of(const char *item)
{
    while (*item != '\0' && *item != ',') {
        item += is_escaped_comma(item) ? 2 : 1;
    }
    return item;
}

int gfs_list_item(const char *list, size_t i, char *out, size_t size)
{
    for (; i > 0; i--) {
        list = end_of(list);
        if (*list++ == '\0') {
            return GFS_ENOENT;
        }
    }

    const char *p = list + strspn(list, " \t");
    const char *end = end_of(p);
    size_t n = 0;

    while (end > p && (end[-1] == ' ' || end[-1] == '\t')) {
        end--;
    }
    for (; p < end && n + 1 < size; p++) {
        p += is_escaped_comma(p);
        out[n++] = *p;
    }
    out[n] = '\0';
    return p < end ? GFS_ERANGE : 0;
}

int gfs_list_append(struct gfs_buf *list, const char *item)
{
    if (list->len > 0) {
        gfs_buf_puts(list, list->data[list->len - 1] == '\\' ? " ," : ",");
    }
    for (; *item != '\0'; item++) {
        gfs_buf_printf(list, "%s%c", *item == ',' ? "\\" : "", *item);
    }
    return list->error;
}
