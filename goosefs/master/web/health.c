/* What is wrong with the cluster, in words: one finding for each thing that somebody has to know, with what helps. */
#include "web/health_priv.h"

#include <math.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include <gfs/client/placement.h>

#define BEHIND      20000                  /* journal entries */
#define SLOW_MS     1000                   /* a block from an origin, on average; 100 are usual */
#define LOADS_MS    (INT64_C(3600) * 1000) /* a load that failed longer ago is no news */
#define EVICTS_MUCH (1 << 20)              /* bytes a second */

enum level { OK, WARNING, ERROR };
static const char *const levels[] = {"ok", "warning", "error"};

struct health {
    const json_t *all;
    enum level worst;
    json_t *errors, *warnings;
};

static void find(struct health *h, enum level level, const char *help, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
static void find(struct health *h, enum level level, const char *help, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    json_array_append_new(level == ERROR ? h->errors : h->warnings,
                          json_pack("{s:s,s:o,s:s}", "state", levels[level], "text",
                                    json_vsprintf(fmt, args), "help", help));
    va_end(args);
    h->worst = level > h->worst ? level : h->worst;
}

static const char *str(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));

    return value != NULL ? value : "";
}

static double num(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

static bool is(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

/* ---- the parts ------------------------------------------------------------------------------ */

static void masters(struct health *h)
{
    const json_t *master;
    size_t i;

    if (str(h->all, "leader")[0] == '\0') {
        find(h, ERROR, "More than half of the masters have to run and reach each other.",
             "The masters have no leader: files that are open can be read, names can't be looked "
             "up.");
        return;
    }
    if (is(h->all, "diskFull")) {
        find(h, ERROR, "Make room on the disk of the masters' journals.",
             "The journal's disk is full on %s: nothing can be changed.", str(h->all, "leader"));
    }
    json_array_foreach(json_object_get(h->all, "masters"), i, master)
    {
        double silent_ms = num(master, "lastContactMs");

        if (is(h->all, "isLeader") && (silent_ms < 0 || silent_ms > GFSI_MASTER_SILENT_MS)) {
            find(h, WARNING, "Look at its pod or process, and at its log.",
                 "Master %s does not answer. The others go on without it.",
                 str(master, "rpcAddress"));
        } else if (num(master, "entriesBehind") > BEHIND) {
            find(h, WARNING, "Its disk or its network is slow, or it has just begun.",
                 "Master %s is %.0f journal entries behind.", str(master, "rpcAddress"),
                 num(master, "entriesBehind"));
        }
    }
}

static void workers(struct health *h)
{
    const json_t *list = json_object_get(h->all, "workers");
    const json_t *worker;
    size_t live = 0, staying = 0, i;

    json_array_foreach(list, i, worker)
    {
        live += is(worker, "live");
        staying += is(worker, "live") && !is(worker, "decommissioned");
        if (!is(worker, "live") && !is(worker, "decommissioned")) {
            find(h, WARNING,
                 "Look at its pod or process. What only it had cached is read from the origin "
                 "again.",
                 "Worker %s is lost.", str(worker, "host"));
        }
    }
    if (live == 0) {
        find(h, ERROR, "Start one: without a worker no file can be read.", "No worker lives.");
    } else if (staying == 0) {
        find(h, ERROR,
             "Start another one, or use goosefs fsadmin enableWorker: no file can be written.",
             "All live workers are decommissioned.");
    }
}

/* How many workers can't read from the origin of the mount, and what the last one of them says. */
static size_t count_failing(const json_t *workers, const char *path, const char **why)
{
    const json_t *worker, *mount;
    size_t n = 0, i, k;

    json_array_foreach(workers, i, worker)
    {
        json_array_foreach(json_object_get(worker, "failingMounts"), k, mount)
        {
            if (strcmp(str(mount, "path"), path) == 0) {
                *why = str(mount, "error");
                n++;
            }
        }
    }
    return n;
}

/* An origin that answers late makes all reads slow that are not cached. */
static void look_at_mount(struct health *h, const json_t *mount)
{
    const json_t *origin = json_object_get(mount, "origin");
    const char *path = str(mount, "path"), *uri = str(mount, "ufs"), *why = "";
    double refused = num(origin, "refused") * 60, ms = num(origin, "readMs");
    size_t failing = count_failing(json_object_get(h->all, "workers"), path, &why);

    if (is(origin, "silent")) {
        find(h, ERROR,
             "What is known and cached is served, and may be out of date. Look at the origin and "
             "the way to it.",
             "The origin of %s does not answer (%s): %s", path, uri, str(origin, "error"));
    } else if (is(origin, "throttles")) {
        find(h, failing > 0 ? ERROR : WARNING,
             "Reads of files that are not cached wait for it, and fail in the end. Ask for a "
             "higher limit there, "
             "or load what is needed before it is needed, and slowly (goosefs fs load --rate).",
             "%s is slow: its origin %s gets more requests than it takes, and has refused %.0f in "
             "the last minute.",
             path, uri, ceil(refused));
    } else if (failing > 0) {
        find(h, ERROR,
             "What is cached can be read. Look at the origin, its keys and the way to it.",
             "%zu of the workers can't read from the origin of %s: %s", failing, path, why);
    } else if (ms >= SLOW_MS) {
        find(h, WARNING,
             "Reads of files that are not cached wait for it. Load what is needed before it is "
             "needed (goosefs fs load).",
             "%s is slow: its origin %s needs %.1f s for each read.", path, uri, ms / 1000);
    }
}

static void mounts(struct health *h)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(json_object_get(h->all, "mounts"), i, mount)
    {
        look_at_mount(h, mount);
    }
}

static void cache(struct health *h)
{
    const json_t *now = json_object_get(h->all, "perSecond");
    double ratio = num(now, "hitRatio");

    if (num(now, "evictedBytes") > EVICTS_MUCH && ratio >= 0 && ratio < 0.8) {
        find(h, WARNING, "Give the workers more room, or read less at the same time.",
             "The cache is too small for what is read: %.0f %% of it come from the origins, and "
             "what was cached has to go.",
             100 - ratio * 100);
    }
}

static void jobs(struct health *h)
{
    const json_t *unsaved = json_object_get(h->all, "unsaved");
    const json_t *load;
    size_t i;

    json_array_foreach(json_object_get(h->all, "loads"), i, load)
    {
        const char *state = str(load, "state");
        const char *path = json_string_value(json_array_get(json_object_get(load, "paths"), 0));

        if (strcmp(state, "FAILED") != 0) {
            continue;
        }
        if (strcmp(str(load, "id"), GFS_LOAD_PINNED) == 0) {
            find(h, WARNING,
                 "The masters try again each minute. goosefs fs load --progress pinned names what "
                 "is missing.",
                 "Not all that is pinned is cached: %s", str(load, "error"));
        } else if (num(h->all, "timeMs") - num(load, "endedMs") < LOADS_MS) {
            find(h, WARNING,
                 "Start it again when the reason is gone. goosefs fs load --progress names what it "
                 "lacks. This notice ends after an hour.",
                 "The load of %s has failed: %s", path != NULL ? path : str(load, "id"),
                 str(load, "error"));
        }
    }
    if (num(unsaved, "orphans") > 0) {
        find(h, ERROR,
             "goosefs fsadmin orphans lists them, and with --restore puts them back under their "
             "paths.",
             "%.0f orphaned file(s): workers hold written files that are not in the masters' "
             "journal.",
             num(unsaved, "orphans"));
    }
    if (str(unsaved, "error")[0] != '\0') {
        find(h, ERROR, "The workers keep what was written. It is tried again and again.",
             "An origin does not take what was written: %s", str(unsaved, "error"));
    }
}

json_t *gfsi_master_health(const json_t *overview)
{
    struct health h = {.all = overview, .errors = json_array(), .warnings = json_array()};
    const char *text;

    masters(&h);
    workers(&h);
    mounts(&h);
    cache(&h);
    jobs(&h);
    json_array_extend(h.errors, h.warnings);
    json_decref(h.warnings);
    text = json_string_value(json_object_get(json_array_get(h.errors, 0), "text"));
    return json_pack("{s:s,s:s,s:o}", "state", levels[h.worst], "text",
                     text != NULL ? text : "All is well.", "findings", h.errors);
}
