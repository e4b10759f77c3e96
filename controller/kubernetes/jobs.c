/* Runs that are Jobs: each belongs to its DataProcess or DataBackup, and goes with it. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "kubernetes/objects/restricted.h"
#include "kubernetes/operations_priv.h"
#include "kubernetes/quotas.h"
#include "kubernetes/restricted.h"

/* Each run has a name of its own. A controller that is started again finds the Job by it, and creates no second one. */
static void name_job(const struct gfsi_kube_operation *r, const char *suffix,
                     const struct gfs_operation_status *status, char out[GFS_KUBE_NAME_MAX + 1])
{
    int len = snprintf(out, GFS_KUBE_NAME_MAX + 1, "%.*s-%s", GFS_PROCESS_NAME_MAX,
                       gfs_kube_name(r->json), suffix);

    if (status->scheduled_ms > 0) {
        snprintf(out + len, GFS_KUBE_NAME_MAX + 1 - (size_t)len, "-%" PRId64,
                 status->scheduled_ms / 60000);
    }
}

static const json_t *owner_of(const json_t *job)
{
    return json_array_get(gfs_kube_at(job, "metadata", "ownerReferences", NULL), 0);
}

/* There is a Job of that name: 0 when it is this one's. Kubernetes is about to delete that of a former object of this
 * name. */
static int check_owner(const struct gfsi_kube_operation *r, const char *name, struct gfs_err *err)
{
    json_auto_t *job = NULL;
    int rc = gfs_kube_get(r->k->client, &gfs_kube_jobs, r->ns, name, &job, err);
    const json_t *owner = owner_of(job);

    if (rc < 0) {
        return rc == GFS_ENOENT ? GFS_EUNAVAIL : rc;
    }
    if (strcmp(gfs_kube_text(owner, "uid", NULL), gfs_kube_uid(r->json)) == 0) {
        return 0;
    }
    if (strcmp(gfs_kube_text(owner, "kind", NULL), r->kind->resource->kind) == 0 &&
        strcmp(gfs_kube_text(owner, "name", NULL), gfs_kube_name(r->json)) == 0) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the Job of a former %s is still there",
                           r->kind->resource->kind);
    }

    return gfs_err_set(err, GFS_EINVAL, "Job %s exists and does not belong to this %s", name,
                       r->kind->resource->kind);
}

/* A pod spec of the user's keeps its own security context. */
static int fit_to_namespace(const struct gfsi_kube_operation *r, json_t *job, struct gfs_err *err)
{
    json_t *pod = gfs_kube_at(job, "spec", "template", "spec", NULL);
    bool users = gfs_kube_at(r->json, "spec", "processor", "job", NULL) != NULL;
    enum gfsi_kube_level level = GFSI_KUBE_PRIVILEGED;
    json_auto_t *bounds = NULL;
    int rc = gfsi_kube_read_bounds(r->k, r->ns, &bounds, err);

    if (rc == 0 && !users) {
        rc = gfsi_kube_pod_security(r->k, r->ns, &level, err);
    }
    gfsi_kube_fit_job(pod, bounds);
    return rc == 0 && level == GFSI_KUBE_RESTRICTED
               ? gfsi_kube_restrict_job(pod, r->kind->kind == GFSI_KUBE_BACKUPS)
               : rc;
}

static void begin(const struct gfsi_kube_operation *r, const char *name, json_t *made,
                  struct gfs_work *work)
{
    /* Without the lock, two operations could look at the same time, see no Job, and both create one. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->beginning);
    json_auto_t *job = made;
    struct gfs_err err = GFS_ERR_INIT;

    if (r->kind->waits != NULL && r->kind->waits(r, work->message)) {
        work->state = GFS_WORK_UNKNOWN;
        return;
    }

    int rc = job != NULL ? fit_to_namespace(r, job, &err) : GFS_ENOMEM;

    if (rc == 0) {
        rc = gfs_kube_create(r->k->client, &gfs_kube_jobs, r->ns, job, NULL, &err);
    }
    if (rc == GFS_EEXIST) {
        rc = check_owner(r, name, &err);
    }
    if (rc == 0) {
        work->state = GFS_WORK_RUNNING;
        return;
    }

    /* What the API server has refused it refuses again. */
    work->state = rc == GFS_EINVAL || rc == GFS_EPERM ? GFS_WORK_FAILED : GFS_WORK_UNKNOWN;
    snprintf(work->message, sizeof(work->message), "%s", gfs_err_text(&err, rc));
}

const json_t *gfsi_kube_job_outcome(const json_t *job)
{
    json_t *condition = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(job, "status", "conditions", NULL), i, condition)
    {
        const char *type = gfs_kube_text(condition, "type", NULL);

        if (strcmp(gfs_kube_text(condition, "status", NULL), "True") == 0 &&
            (strcmp(type, "Complete") == 0 || strcmp(type, "Failed") == 0)) {
            return condition;
        }
    }

    return NULL;
}

static void describe(const struct gfsi_kube_operation *r, const json_t *job, struct gfs_work *work)
{
    json_int_t active = json_integer_value(gfs_kube_at(job, "status", "active", NULL));
    json_int_t ready = json_integer_value(gfs_kube_at(job, "status", "ready", NULL));
    json_int_t failed = json_integer_value(gfs_kube_at(job, "status", "failed", NULL));
    const json_t *outcome = gfsi_kube_job_outcome(job);
    char pods[64];

    work->since_ms = gfsi_kube_time(gfs_kube_text(job, "status", "startTime", NULL));
    snprintf(pods, sizeof(pods), "%lld active, %lld failed", (long long)active, (long long)failed);
    gfs_infos_set(&work->infos, "pods", pods);
    if (outcome == NULL) {
        work->state = GFS_WORK_RUNNING;
        if (active == 0 || ready < active) {
            gfsi_kube_job_waits(r, job, work->message);
        }
        work->stuck = work->message[0] != '\0';
    } else if (strcmp(gfs_kube_text(outcome, "type", NULL), "Complete") == 0) {
        work->state = GFS_WORK_COMPLETE;
        snprintf(work->message, sizeof(work->message), "Job %s is complete", gfs_kube_name(job));
    } else {
        work->state = GFS_WORK_FAILED;
        snprintf(work->message, sizeof(work->message), "Job %s has failed: %.200s",
                 gfs_kube_name(job), gfs_kube_text(outcome, "message", NULL));
        gfsi_kube_job_failure(r, job, work->message);
    }
}

void gfsi_kube_see_job(const struct gfsi_kube_operation *r, const char *suffix,
                       const struct gfs_operation *wanted, gfsi_kube_make_job make,
                       struct gfs_work *out)
{
    char name[GFS_KUBE_NAME_MAX + 1];

    name_job(r, suffix, &r->status, name);

    json_auto_t *job = gfsi_kube_get(r->k, GFSI_KUBE_JOBS, r->ns, name);

    if (strcmp(gfs_kube_text(owner_of(job), "uid", NULL), gfs_kube_uid(r->json)) == 0) {
        describe(r, job, out);
    } else if (make != NULL) {
        begin(r, name, make(r, wanted, name), out);
    } else {
        out->state = GFS_WORK_FAILED;
        snprintf(out->message, sizeof(out->message),
                 "there is no Job, and the %s is not valid any more", r->kind->resource->kind);
    }
}

void gfsi_kube_forget_job(const struct gfsi_kube_operation *r, const char *suffix,
                          const struct gfs_operation_status *former)
{
    char name[GFS_KUBE_NAME_MAX + 1];

    name_job(r, suffix, former, name);

    json_auto_t *job = gfsi_kube_get(r->k, GFSI_KUBE_JOBS, r->ns, name);

    if (strcmp(gfs_kube_text(owner_of(job), "uid", NULL), gfs_kube_uid(r->json)) == 0) {
        gfsi_kube_delete(r->k, &gfs_kube_jobs, job, NULL);
    }
}

void gfsi_kube_job_changed(struct gfsi_kube *k, const json_t *job)
{
    static const struct gfs_kube_resource *const owners[] = {&gfs_kube_dataprocesses,
                                                             &gfs_kube_databackups};
    const json_t *owner = owner_of(job);
    char key[GFS_KUBE_KEY_MAX];

    for (size_t i = 0; i < sizeof(owners) / sizeof(owners[0]); i++) {
        if (strcmp(gfs_kube_text(owner, "kind", NULL), owners[i]->kind) == 0) {
            snprintf(key, sizeof(key), "%s/%s/%s", owners[i]->plural, gfs_kube_namespace(job),
                     gfs_kube_text(owner, "name", NULL));
            gfs_kube_queue_add(k->operations, key);
        }
    }
}
