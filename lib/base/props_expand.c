/* ${name} in a value is the value of another property, as in GooseFS. A reference that cannot be replaced stays in the
 * text, since a file has properties that this program never reads. */
#include "props_priv.h"

#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX      32
#define REFERENCES_MAX 16384
#define EXPANDED_MAX   (4 * 1024 * 1024) /* all values with references together */

struct expansion {
    struct gfs_props *props;
    struct gfsi_props_reading *reading;
    struct gfs_err *err;
    size_t references;
    size_t bytes;
};

static int expand(struct expansion *x, struct gfsi_prop *prop, int depth);

/* Either *out_value, or why there is none. */
static int look_up(struct expansion *x, const char *name, int depth, const char **out_value,
                   const char **out_why)
{
    const struct gfsi_props_reading *r = x->reading;
    struct gfsi_prop *other = gfsi_props_find(x->props, name);

    *out_why = "is not set";
    *out_value = r->override != NULL ? r->override(r->arg, name) : NULL;
    if (*out_value != NULL) {
        return 0;
    }
    if (other == NULL) {
        *out_value = r->fallback != NULL ? r->fallback(r->arg, name) : NULL;
        return 0;
    }
    if (other->state == GFSI_PROP_EXPANDING) {
        *out_why = "refers to itself";
        return 0;
    }

    const int rc = expand(x, other, depth + 1);

    *out_why = "has a reference that cannot be replaced";
    *out_value = other->problem == NULL ? other->value : NULL;
    return rc;
}

static int replace(struct expansion *x, struct gfsi_prop *prop, const char *reference, int depth,
                   struct gfs_buf *out)
{
    const int len = (int)strcspn(reference, "}");
    const int blanks = (int)strspn(reference, " ");
    char name[GFSI_PROPS_KEY_MAX + 2];
    const char *value = NULL;
    const char *why = NULL;
    int end = len;

    while (end > blanks && reference[end - 1] == ' ') {
        end--;
    }
    snprintf(name, sizeof(name), "%.*s", end - blanks, reference + blanks);

    const int rc = look_up(x, name, depth, &value, &why);

    if (rc < 0 || value != NULL) {
        gfs_buf_puts(out, rc < 0 ? "" : value);
        return rc;
    }

    gfs_buf_printf(out, "${%.*s}", len, reference);
    if (prop->problem == NULL &&
        asprintf(&prop->problem, "${%.100s} %s; write \\${ if it is text", name, why) < 0) {
        prop->problem = NULL;
        return GFS_ENOMEM;
    }
    return 0;
}

static int refuse(const struct expansion *x, const struct gfsi_prop *prop, const char *what,
                  int limit, const char *unit)
{
    return gfs_err_set(x->err, GFS_ERANGE, "%s:%zu: %s more than %d %s", x->reading->name,
                       prop->line, what, limit, unit);
}

static int expand(struct expansion *x, struct gfsi_prop *prop, int depth)
{
    struct gfs_buf out gfs_auto_buf;
    const char *p = prop->value;

    gfs_buf_init(&out, GFSI_PROPS_VALUE_MAX);
    if (prop->state != GFSI_PROP_PENDING) {
        return 0;
    }
    if (depth == DEPTH_MAX) {
        return refuse(x, prop, "references are nested", DEPTH_MAX, "deep");
    }

    prop->state = GFSI_PROP_EXPANDING;
    for (const char *mark = NULL; (mark = strstr(p, GFSI_PROPS_REFERENCE)) != NULL;) {
        gfs_buf_append(&out, p, (size_t)(mark - p));

        const int rc = ++x->references > REFERENCES_MAX
                           ? refuse(x, prop, "the file has", REFERENCES_MAX, "references")
                           : replace(x, prop, mark + 1, depth, &out);

        if (rc < 0) {
            return rc;
        }
        p = strchr(mark, '}') + 1;
    }
    if (gfs_buf_puts(&out, p) == GFS_ERANGE) {
        return refuse(x, prop, "the value expands to", GFSI_PROPS_VALUE_MAX, "bytes");
    }
    x->bytes += out.len;
    if (x->bytes > EXPANDED_MAX) {
        return refuse(x, prop, "the file expands to", EXPANDED_MAX, "bytes");
    }

    prop->state = GFSI_PROP_DONE;

    char *value = out.error == 0 ? strdup(gfs_buf_str(&out)) : NULL;

    if (value == NULL) {
        return GFS_ENOMEM;
    }
    free(prop->value);
    prop->value = value;
    if (prop->problem != NULL) {
        gfsi_props_warn(x->reading, prop->line, prop->problem);
    }
    return 0;
}

int gfsi_props_expand(struct gfs_props *props, struct gfsi_props_reading *reading,
                      struct gfs_err *err)
{
    struct expansion x = {.props = props, .reading = reading, .err = err};
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < props->n; i++) {
        rc = expand(&x, &props->items[i], 0);
    }
    return rc;
}
