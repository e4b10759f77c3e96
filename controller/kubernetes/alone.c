/* A Dataset without its GooseFSRuntime, and the other way round: they belong together by namespace and name. */
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#include "kubernetes/kube_priv.h"

#define FIRST_NS (5 * GFS_NS_PER_S) /* both objects of a file come one after the other */
#define NAMES    100                /* of one namespace that are compared */

struct search {
    const char *ns;
    json_t *names;
};

static bool collect(void *arg, json_t *object)
{
    const struct search *s = arg;

    if (strcmp(gfs_kube_namespace(object), s->ns) == 0) {
        json_array_append_new(s->names, json_string(gfs_kube_name(object)));
    }

    return json_array_size(s->names) < NAMES;
}

/* Of the objects there that are alone, too, the one whose name is the most like `name`. */
static void find_nearest(struct gfsi_kube *k, enum gfsi_kube_kind kind, const char *ns,
                         const char *name, char out[GFS_KUBE_NAME_MAX + 1])
{
    enum gfsi_kube_kind other =
        kind == GFSI_KUBE_DATASETS ? GFSI_KUBE_RUNTIMES : GFSI_KUBE_DATASETS;
    json_auto_t *names = json_array();
    struct search s = {.ns = ns, .names = names};
    size_t best = SIZE_MAX;
    json_t *item = NULL;
    size_t i = 0;

    out[0] = '\0';
    gfs_kube_informer_each_with(k->informers[kind], "namespace", ns, collect, &s);
    json_array_foreach(names, i, item)
    {
        const char *candidate = json_string_value(item);
        json_auto_t *partner = gfsi_kube_get(k, other, ns, candidate);
        size_t distance = gfs_str_distance(name, candidate, strlen(candidate));

        if (partner == NULL && distance < best) {
            best = distance;
            snprintf(out, GFS_KUBE_NAME_MAX + 1, "%s", candidate);
        }
    }
}

void gfsi_kube_explain_alone(struct gfsi_kube *k, enum gfsi_kube_kind missing, const char *ns,
                             const char *name, char out[GFS_ERR_TEXT_MAX])
{
    static const char *const kinds[] = {
        [GFSI_KUBE_DATASETS] = "Dataset", [GFSI_KUBE_RUNTIMES] = "GooseFSRuntime"};
    const char *kind = kinds[missing];
    char nearest[GFS_KUBE_NAME_MAX + 1];
    int n = snprintf(out, GFS_ERR_TEXT_MAX, "there is no %s %.100s in namespace %.100s: create it",
                     kind, name, ns);

    find_nearest(k, missing, ns, name, nearest);
    if (nearest[0] != '\0') {
        snprintf(out + n, GFS_ERR_TEXT_MAX - (size_t)n,
                 ". %s %.100s is there: if it is meant, give both objects the same name", kind,
                 nearest);
    }
}

int64_t gfsi_kube_await_dataset(struct gfsi_kube_round *r)
{
    char text[GFS_ERR_TEXT_MAX];
    int rc = gfsi_kube_round_open(r);

    if (rc < 0) {
        return rc;
    }
    if (r->kept->alone_since == 0) {
        r->kept->alone_since = gfs_clock_mono();
    }

    int64_t left = r->kept->alone_since + FIRST_NS - gfs_clock_mono();

    if (left > 0) {
        return left;
    }
    if (r->fresh) {
        gfsi_kube_status_restore(r);
    }

    gfsi_kube_tls_keep_fresh(r);
    gfsi_kube_explain_alone(r->k, GFSI_KUBE_DATASETS, r->ns, r->name, text);
    if (gfs_reconcile_refused(NULL, &r->rs, text, gfs_clock_wall_ms())) {
        gfsi_kube_event(r->k, r->runtime, true, "ErrorProcessRuntime", text);
    }

    rc = gfsi_kube_status_write(r->k, &gfs_kube_goosefsruntimes, r->runtime,
                                gfsi_kube_runtime_status(r), r->err);
    return rc < 0 ? rc : GFSI_KUBE_ALONE_NS;
}
