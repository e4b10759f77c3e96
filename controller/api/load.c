/* Manifests from files, with findings for people. */
#include <string.h>

#include <gfs/base/buf.h>
#include <gfs/controller/object.h>

int gfs_manifest_read(const char *text, size_t len, const char *name, const char *default_ns,
                      FILE *findings, struct gfs_manifest **out, struct gfs_err *err)
{
    struct gfs_buf lines gfs_auto_buf;
    struct gfs_diags diags;

    gfs_buf_init(&lines, 65536);
    if (gfs_diags_init(&diags, name) < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    int rc = gfs_manifest_parse(text, len, default_ns, &diags, out);

    gfs_diags_print(&diags, &lines);
    gfs_diags_fini(&diags);
    fputs(gfs_buf_str(&lines), findings);
    return rc < 0 ? gfs_err_set(err, rc, "%s is not valid", name) : 0;
}

int gfs_manifest_load(const char *file, const char *default_ns, FILE *findings,
                      struct gfs_manifest **out, struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;
    int rc = gfs_yaml_read_file(strcmp(file, "-") == 0 ? "/dev/stdin" : file, &text, err);

    return rc < 0 ? rc
                  : gfs_manifest_read(gfs_buf_str(&text), text.len, file, default_ns, findings, out,
                                      err);
}
