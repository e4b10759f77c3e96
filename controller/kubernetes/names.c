/* Names that others may have, too: the data set's volume and claim. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "kubernetes/journals.h"
#include "kubernetes/kube_priv.h"

json_t *gfsi_kube_own_volume(const struct gfsi_kube_round *r)
{
    for (int taken = 0; taken < 2; taken++) {
        char name[GFS_VOLUME_NAME_MAX];

        gfs_volume_name(r->ns, r->name, taken == 1, name);

        json_t *volume = gfsi_kube_get(r->k, GFSI_KUBE_VOLUMES, "", name);

        if (gfsi_kube_is_own(volume, r->ns, r->name)) {
            return volume;
        }
        json_decref(volume);
    }

    return NULL;
}

int gfsi_kube_check_claim(struct gfsi_kube_round *r)
{
    json_auto_t *known = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);
    json_auto_t *there = NULL;

    if (gfsi_kube_is_own(known, r->ns, r->name) || (!r->fresh && !r->kept->was_refused)) {
        return 0;
    }

    int rc = gfs_kube_get(r->k->client, &gfs_kube_persistentvolumeclaims, r->ns, r->name, &there,
                          r->err);

    if (rc < 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    if (gfsi_kube_is_own(there, r->ns, r->name)) {
        return 0;
    }
    if (strcmp(gfsi_kube_annotation(there, "CreatedBy"), "fluid") == 0) {
        return gfs_err_set(r->err, GFS_EEXIST,
                           "Fluid has made the claim %s, and its masters, workers and clients may "
                           "still run: 'fluid-controller migrate' takes them over",
                           r->name);
    }

    return gfsi_kube_refuse(r, &gfs_kube_persistentvolumeclaims, r->name);
}

/* ---- the name of the volume ---- */

/* What the runtime's objects say, "" when there are none yet: their templates have it and can't change. */
static void known_name(const struct gfsi_kube_round *r, char out[GFS_VOLUME_NAME_MAX])
{
    json_auto_t *volume = gfsi_kube_own_volume(r);
    json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    const char *name = gfs_kube_name(volume);

    if (name[0] == '\0' && gfsi_kube_is_own(claim, r->ns, r->name)) {
        name = gfs_kube_text(claim, "spec", "volumeName", NULL);
    }
    if (name[0] == '\0') {
        name = gfsi_kube_label(set, "fluid.io/dataset-id");
    }

    snprintf(out, GFS_VOLUME_NAME_MAX, "%s", name);
}

struct search {
    const char *ns;
    bool found;
};

static bool find_other(void *arg, json_t *set)
{
    struct search *s = arg;

    s->found = strcmp(gfs_kube_namespace(set), s->ns) != 0;
    return !s->found;
}

/* Whether a volume has the name, or a runtime of another namespace will give it to one. */
static int ask(struct gfsi_kube_round *r, const char *name, bool *out)
{
    struct search s = {.ns = r->ns};
    json_auto_t *volume = NULL;
    int rc = gfs_kube_get(r->k->client, &gfs_kube_persistentvolumes, NULL, name, &volume, r->err);

    if (rc < 0 && rc != GFS_ENOENT) {
        return rc;
    }

    gfs_kube_informer_each_with(r->k->informers[GFSI_KUBE_STATEFULSETS], "fluid.io/dataset-id",
                                name, find_other, &s);
    *out = s.found || (volume != NULL && !gfsi_kube_is_own(volume, r->ns, r->name));
    return 0;
}

/* Whether both "NS/NAME" make the same "NS-NAME". */
static bool same_name(const char *a, const char *b)
{
    while (*a != '\0' && (*a == '/' ? '-' : *a) == (*b == '/' ? '-' : *b)) {
        a++;
        b++;
    }

    return *a == *b;
}

int gfsi_kube_choose_volume(struct gfsi_kube_round *r)
{
    char known[GFS_VOLUME_NAME_MAX];
    char name[GFS_VOLUME_NAME_MAX];
    bool taken = false;

    if (r->kept->volume_chosen) {
        return 0;
    }

    gfs_volume_name(r->ns, r->name, false, name);
    known_name(r, known);

    int rc = known[0] == '\0' ? ask(r, name, &taken) : 0;

    if (rc < 0) {
        return rc;
    }

    /* Another thread may be choosing: what it has chosen is nowhere else yet. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

    for (const struct gfsi_kube_kept *k = r->k->kept; known[0] == '\0' && k != NULL; k = k->next) {
        taken = taken ||
                (k != r->kept && k->volume_chosen && !k->volume_taken && same_name(k->key, r->key));
    }
    r->kept->volume_taken = known[0] != '\0' ? strcmp(known, name) != 0 : taken;
    r->kept->volume_chosen = true;
    return 0;
}

/* Masters that exist keep their names, to which their journals are bound: earlier releases called all of them NAME-master-i,
 * which works for a name slightly too long whenever the revision's hash is short. */
bool gfsi_kube_has_short_masters(struct gfsi_kube_round *r)
{
    if (strlen(r->name) <= GFS_MASTER_SET_NAME_MAX) {
        return false;
    }

    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);

    if (set != NULL) {
        return gfs_str_has_suffix(gfs_kube_name(set), "-" GFS_SHORT_MASTER);
    }

    json_auto_t *claim = gfsi_kube_journal_claim(r, 0);

    return !gfs_str_has_suffix(gfs_kube_name(claim), "-master-0") || gfsi_kube_deleting(claim);
}
