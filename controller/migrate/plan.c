#include "migrate/plan.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/kube/client.h>

#include "kubernetes/objects/objects.h"

#define PODS_SHOWN 20

bool gfsi_migrate_is_handed(const json_t *object)
{
    return strcmp(gfs_kube_text(object, "metadata", "labels", "fluid.io/managed-by", NULL),
                  "fluid") == 0;
}

/* Fluid leaves statuses that say Ready. Only this project's have `applied`. */
bool gfsi_migrate_is_ready(const json_t *runtime, const json_t *dataset)
{
    static const char *const phases[] = {"masterPhase", "workerPhase", "fusePhase"};
    bool ready = gfs_kube_text(runtime, "status", "applied", NULL)[0] != '\0' &&
                 strcmp(gfs_kube_text(dataset, "status", "phase", NULL), "Bound") == 0;

    for (size_t i = 0; i < sizeof(phases) / sizeof(phases[0]); i++) {
        ready = ready && strcmp(gfs_kube_text(runtime, "status", phases[i], NULL), "Ready") == 0;
    }

    return ready;
}

/* ---- what is in the way ---- */

static void problem(struct gfsi_migrate_plan *plan, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

static void problem(struct gfsi_migrate_plan *plan, const char *fmt, ...)
{
    char text[2 * GFSI_MIGRATE_TEXT_MAX];
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    json_array_append_new(plan->problems, json_string(text));
}

/* Up to `most` of the texts, with blanks between them. */
static void join(const json_t *texts, size_t most, char *out, size_t size)
{
    size_t len = 0;
    json_t *text = NULL;
    size_t i = 0;

    out[0] = '\0';
    json_array_foreach(texts, i, text)
    {
        if (i == most || len + json_string_length(text) + 32 > size) {
            snprintf(out + len, size - len, " and %zu more", json_array_size(texts) - i);
            return;
        }
        len += (size_t)snprintf(out + len, size - len, "%s%s", i > 0 ? " " : "",
                                json_string_value(text));
    }
}

static bool to_take(const struct gfsi_migrate_runtime *r)
{
    return r->old > 0 || (r->claim != NULL && !gfsi_migrate_is_handed(r->claim));
}

static void find_problems(const struct gfsi_migrate_seen *seen, struct gfsi_migrate_plan *plan)
{
    char text[GFSI_MIGRATE_TEXT_MAX];

    if (seen->fluid && json_array_size(seen->others) > 0) {
        join(seen->others, PODS_SHOWN, text, sizeof(text));
        problem(plan,
                "Fluid serves other engines, too, and these would lose their controllers and the "
                "node plugin: %s",
                text);
    }
    if (seen->fluid && !seen->engine && seen->kept == 0) {
        problem(plan,
                "Fluid has no goosefsruntime-controller in %s: this is Fluid 1.1 or later, which "
                "knows no GooseFSRuntime and can stay beside this project",
                seen->ns);
    } else if (seen->fluid && seen->helm[0] == '\0') {
        problem(plan,
                "Helm has not installed Fluid in %s: remove its own objects in the way they were "
                "installed, but no CustomResourceDefinition, and run this again",
                seen->ns);
    }
    for (size_t i = 0; i < seen->n; i++) {
        const struct gfsi_migrate_runtime *r = &seen->runtimes[i];

        if (r->why[0] != '\0' && to_take(r)) {
            problem(plan, "%s/%s would not work afterwards: %s", gfs_kube_namespace(r->runtime),
                    gfs_kube_name(r->runtime), r->why);
        }
    }
}

/* Of a Dataset or a volume. An empty list of access modes means ReadOnlyMany. */
static bool is_writable(const json_t *object)
{
    json_t *mode = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(object, "spec", "accessModes", NULL), i, mode)
    {
        if (strcmp(gfs_kube_text(mode, NULL), "ReadOnlyMany") != 0) {
            return true;
        }
    }

    return false;
}

/* The runtime's step deletes masters and workers, with all that the origin lacks. Only this project's controller says whether
 * there is any; of Fluid's masters the user has to say it. */
static void find_unsaved(const struct gfsi_migrate_runtime *r, bool undo,
                         struct gfsi_migrate_plan *plan)
{
    const char *ns = gfs_kube_namespace(r->runtime);
    const char *name = gfs_kube_name(r->runtime);
    const char *unsaved = undo ? gfsi_kube_label(r->volume, GFSI_KUBE_UNSAVED) : "";
    const bool writable = is_writable(r->dataset) || is_writable(r->volume);
    char pods[GFSI_MIGRATE_TEXT_MAX];

    if ((undo ? r->own : r->old) == 0 || (!writable && strcmp(unsaved, "true") != 0)) {
        return;
    }

    if (writable && json_array_size(r->writers) > 0) {
        join(r->writers, PODS_SHOWN, pods, sizeof(pods));
        problem(plan, "%s/%s is writable, and would lose what these pods write. End them first: %s",
                ns, name, pods);
    }
    if (!r->persisted && strcmp(unsaved, "false") != 0) {
        problem(plan,
                "%s/%s would lose the files that its origin lacks%s. Stop its writers, run "
                "'goosefs fs persist /' in its master, and when that has succeeded add "
                "--persisted=%s/%s",
                ns, name, undo ? "" : ", and by default Fluid uploads none", ns, name);
    }
}

/* ---- the steps ---- */

static struct gfsi_migrate_step *add(struct gfsi_migrate_plan *plan, enum gfsi_migrate_kind kind,
                                     bool done)
{
    struct gfsi_migrate_step *step = &plan->steps[plan->n++];

    *step = (struct gfsi_migrate_step){.kind = kind, .done = done};
    return step;
}

#define SAY(field, ...) snprintf((field), sizeof(field), __VA_ARGS__)

static void take_fluid(const struct gfsi_migrate_seen *seen, struct gfsi_migrate_plan *plan)
{
    struct gfsi_migrate_step *s = add(plan, GFSI_MIGRATE_FLUID, !seen->fluid && seen->old == 0);

    SAY(s->title,
        "Take Fluid's controllers, node plugin and webhook away, with all that came with them in "
        "%s (%zu objects)",
        seen->ns, s->done ? seen->kept : seen->old);
    SAY(s->pauses,
        "pods with a data set can't end until the next step is done, and new ones start when "
        "their runtime was taken over; those that run read on");
    SAY(s->undone, "all objects are kept in Secrets of %s and put back", seen->ns);
}

static void install(const struct gfsi_migrate_seen *seen, struct gfsi_migrate_plan *plan)
{
    struct gfsi_migrate_step *s = add(plan, GFSI_MIGRATE_CHART, seen->installed && seen->running);

    if (seen->installed && !seen->running) {
        SAY(s->title,
            "This project's controllers are installed in %s but do not run yet: see "
            "'kubectl get pods -n %s', and run this again",
            seen->ns, seen->ns);
    } else {
        SAY(s->title,
            "You install this project in %s: its CustomResourceDefinitions (kubectl apply "
            "--server-side --force-conflicts -f deploy/crds), then its chart or its manifests. "
            "Then run this again",
            seen->ns);
    }
    SAY(s->undone, "you remove the chart");
}

/* What the Dataset's status says is cached. */
static void say_lost(const struct gfsi_migrate_runtime *r, char out[GFSI_MIGRATE_TEXT_MAX])
{
    const char *cached = gfs_kube_text(r->dataset, "status", "cacheStates", "cached", NULL);

    snprintf(out, GFSI_MIGRATE_TEXT_MAX,
             "the cache (%.40s), and the journal of the Java masters: names are read from the "
             "origin again",
             cached[0] != '\0' ? cached : "its size is not known");
}

static void say_pauses(const struct gfsi_migrate_runtime *r, char out[GFSI_MIGRATE_TEXT_MAX])
{
    char pods[GFSI_MIGRATE_TEXT_MAX / 2];

    if (json_array_size(r->pods) == 0) {
        snprintf(out, GFSI_MIGRATE_TEXT_MAX,
                 "the data set, until the new pods run; no pod uses it");
        return;
    }

    join(r->pods, PODS_SHOWN, pods, sizeof(pods));
    snprintf(out, GFSI_MIGRATE_TEXT_MAX,
             "the data set, until the new pods run. The mounts of running pods end (ENOTCONN): "
             "restart them afterwards: %s",
             pods);
}

static void take_runtime(const struct gfsi_migrate_runtime *r, struct gfsi_migrate_plan *plan)
{
    bool waits = r->kept > 0 && !gfsi_migrate_is_ready(r->runtime, r->dataset);
    struct gfsi_migrate_step *s = add(plan, GFSI_MIGRATE_RUNTIME, !to_take(r) && !waits);

    s->runtime = r;
    SAY(s->title,
        "%s/%s: delete Fluid's masters, workers and clients (%zu objects), give its volume and "
        "claim to this project's controller, and wait until the data set is served",
        gfs_kube_namespace(r->runtime), gfs_kube_name(r->runtime), r->old);
    say_pauses(r, s->pauses);
    say_lost(r, s->lost);
    SAY(s->undone, "the objects are put back; the cache begins empty again");
}

static void remove_chart(const struct gfsi_migrate_seen *seen, struct gfsi_migrate_plan *plan)
{
    struct gfsi_migrate_step *s = add(plan, GFSI_MIGRATE_CHART, !seen->installed);

    SAY(s->title,
        "You remove this project's chart or manifests from %s, but neither the namespace nor a "
        "CustomResourceDefinition. Then run this again",
        seen->ns);
    SAY(s->pauses, "pods with a data set neither start nor end until Fluid runs again");
    SAY(s->undone, "you install it again");
}

static void return_runtime(const struct gfsi_migrate_runtime *r, struct gfsi_migrate_plan *plan)
{
    bool handed = gfsi_migrate_is_handed(r->claim) || gfsi_migrate_is_handed(r->volume);
    struct gfsi_migrate_step *s =
        add(plan, GFSI_MIGRATE_RUNTIME, r->own == 0 && r->kept == 0 && !handed);

    s->runtime = r;
    SAY(s->title,
        "%s/%s: delete this project's masters, workers and clients (%zu objects), and put "
        "back what was there (%zu objects)",
        gfs_kube_namespace(r->runtime), gfs_kube_name(r->runtime), r->own, r->kept);
    say_pauses(r, s->pauses);
    SAY(s->lost, "the cache, and the journal");
    SAY(s->undone, "migrate again");
}

static void return_fluid(const struct gfsi_migrate_seen *seen, struct gfsi_migrate_plan *plan)
{
    struct gfsi_migrate_step *s = add(plan, GFSI_MIGRATE_FLUID, seen->kept == 0);

    if (seen->kept == 0 && !seen->fluid) {
        SAY(s->title, "Fluid itself: nothing of it was kept, so install it as before");
    } else {
        SAY(s->title, "Put Fluid's own objects back (%zu objects)", seen->kept);
    }
    SAY(s->undone, "migrate again");
}

static bool is_meant(const struct gfsi_migrate_runtime *r, const char *only)
{
    const char *ns = gfs_kube_namespace(r->runtime);
    size_t len = strlen(ns);

    return only[0] == '\0' || (strncmp(only, ns, len) == 0 && only[len] == '/' &&
                               strcmp(only + len + 1, gfs_kube_name(r->runtime)) == 0);
}

int gfsi_migrate_make_plan(const struct gfsi_migrate_seen *seen, const char *only, bool undo,
                           struct gfsi_migrate_plan *out, struct gfs_err *err)
{
    struct gfsi_migrate_plan plan = {.problems = json_array(),
                                     .steps = calloc(seen->n + 2, sizeof(*plan.steps))};
    size_t meant = 0;

    if (plan.problems == NULL || plan.steps == NULL) {
        gfsi_migrate_plan_fini(&plan);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    if (seen->elsewhere[0] != '\0') {
        problem(&plan, "this project's controllers are in %s, not in %s: give --namespace",
                seen->elsewhere, seen->ns);
    }
    if (undo) {
        remove_chart(seen, &plan);
    } else {
        find_problems(seen, &plan);
        take_fluid(seen, &plan);
        install(seen, &plan);
    }
    for (size_t i = 0; i < seen->n; i++) {
        if (is_meant(&seen->runtimes[i], only)) {
            (undo ? return_runtime : take_runtime)(&seen->runtimes[i], &plan);
            find_unsaved(&seen->runtimes[i], undo, &plan);
            meant++;
        }
    }
    if (undo && only[0] == '\0') {
        return_fluid(seen, &plan);
    }
    if (meant == 0 && only[0] != '\0') {
        problem(&plan, "there is no GooseFSRuntime %s", only);
    }

    *out = plan;
    return 0;
}

void gfsi_migrate_plan_fini(struct gfsi_migrate_plan *plan)
{
    json_decref(plan->problems);
    free(plan->steps);
    *plan = (struct gfsi_migrate_plan){0};
}
