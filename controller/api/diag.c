#include <gfs/controller/diag.h>

#include <stdio.h>

#include <gfs/base/terminal.h>

#define TEXT_MAX 65536

int gfs_diags_init(struct gfs_diags *diags, const char *file)
{
    *diags = (struct gfs_diags){.file = file};
    gfs_buf_init(&diags->text, TEXT_MAX);
    return 0;
}

void gfs_diags_fini(struct gfs_diags *diags)
{
    gfs_buf_fini(&diags->text);
}

void gfs_diags_add(struct gfs_diags *diags, bool warning, struct gfs_yaml_mark at, const char *text)
{
    char shown[GFS_ERR_TEXT_MAX];

    gfs_terminal_escape(shown, sizeof(shown), text);
    if (!warning && diags->errors++ == 0) {
        snprintf(diags->first, sizeof(diags->first), "%s", shown);
    }
    if (diags->n++ >= GFS_DIAG_MAX) {
        return;
    }

    gfs_buf_puts(&diags->text, diags->file);
    if (at.line > 0) {
        gfs_buf_printf(&diags->text, ":%d:%d", at.line, at.column);
    }
    gfs_buf_printf(&diags->text, ": %s: %s\n", warning ? "warning" : "error", shown);
}

void gfs_diags_print(const struct gfs_diags *diags, struct gfs_buf *out)
{
    gfs_buf_puts(out, gfs_buf_str(&diags->text));
    if (diags->n > GFS_DIAG_MAX) {
        gfs_buf_printf(out, "%s: and %zu more\n", diags->file, diags->n - GFS_DIAG_MAX);
    }
}
