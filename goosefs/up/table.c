#include <string.h>

#include <gfs/base/terminal.h>

#include "up_priv.h"

void gfsi_up_summary(FILE *out, const char *mount, const struct gfsi_up_view *view, bool cache)
{
    char size[32];
    char percent[16];

    if (view->phase != GFS_DATASET_BOUND || !view->served) {
        const char *why = view->trouble[0] != '\0' ? view->trouble : view->message;

        fprintf(out, "not readable yet: %s",
                why[0] != '\0' ? GFS_LINE(why) : "the client is starting");
        return;
    }

    fprintf(out, "readable at %s", GFS_LINE(mount));
    if (view->message[0] != '\0') {
        fprintf(out, ", but %s", GFS_LINE(view->message));
    }
    if (cache && view->sized) {
        fprintf(out, ", %s of %s cached",
                gfs_status_percent(view->cached, view->total, percent, sizeof(percent)),
                gfs_status_size(view->total, size, sizeof(size)));
    }
}

static void row(FILE *out, int width, const char *name, const char *status, pid_t pid, int64_t up_s)
{
    char age[16];

    if (pid == 0) {
        fprintf(out, "  %-*s %-8s %-8s %s\n", width, name, "stopped", "-", "-");
    } else {
        fprintf(out, "  %-*s %-8s %-8d %s\n", width, name, status, (int)pid,
                gfs_clock_format_age(up_s, age, sizeof(age)));
    }
}

int gfsi_up_table(FILE *out, const char *key, pid_t supervisor, const char *mount,
                  const struct gfsi_up_view *view, const struct gfsi_up_processes *list)
{
    int width = (int)strlen("supervisor");

    for (size_t i = 0; i < list->n; i++) {
        int len = (int)strlen(list->items[i].name);

        width = len > width ? len : width;
    }

    fprintf(out, "%s: ", key);
    gfsi_up_summary(out, mount, view, true);
    fprintf(out, "\n  %-*s %-8s %-8s %s\n", width, "NAME", "STATUS", "PID", "UP");
    row(out, width, "supervisor", "running", supervisor,
        supervisor != 0 ? gfsi_up_uptime(supervisor) : 0);
    for (size_t i = 0; i < list->n; i++) {
        const struct gfsi_up_process *p = &list->items[i];

        row(out, width, p->name, strcmp(p->name, view->leader) == 0 ? "leader" : "running", p->pid,
            p->up_s);
    }

    return (int)list->n + 3;
}
