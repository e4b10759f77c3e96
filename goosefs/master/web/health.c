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
        find(h, ERROR, "A quorum of masters must run and reach each other.",
             "The masters have no leader: open files stay readable, but lookups and changes wait.");
        return;
    }
    if (is(h->all, "diskFull")) {
        find(h, ERROR, "Free space on the journal disk, or enlarge the volume.",
             "The journal disk is full on %s: changes are refused.", str(h->all, "leader"));
    }
    json_array_foreach(json_object_get(h->all, "masters"), i, master)
    {
        double silent_ms = num(master, "lastContactMs");

        if (is(h->all, "isLeader") && (silent_ms < 0 || silent_ms > GFSI_MASTER_SILENT_MS)) {
            find(h, WARNING, "Check its pod or process, and its log.",
                 "Master %s is unreachable. The others continue without it.",
                 str(master, "rpcAddress"));
        } else if (num(master, "entriesBehind") > BEHIND) {
            find(h, WARNING, "Its disk or network is slow, or it has just started.",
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
                 "Check its pod or process. Data that only this worker cached is fetched from the "
                 "origin again.",
                 "Worker %s is lost.", str(worker, "host"));
        }
    }
    if (live == 0) {
        find(h, ERROR, "Start one: without a worker no file can be read.", "No worker is live.");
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
             "Cached data is still served, and may be stale. Check the origin and the network.",
             "The origin of %s is unreachable (%s): %s", path, uri, str(origin, "error"));
    } else if (is(origin, "throttles")) {
        find(h, failing > 0 ? ERROR : WARNING,
             "Cache misses wait, and eventually fail. Raise the origin's request limit, or "
             "prefetch with goosefs fs load --rate.",
             "%s is throttled: its origin %s rejected %.0f requests in the last minute.", path, uri,
             ceil(refused));
    } else if (failing > 0) {
        find(h, ERROR,
             "Cached data is still served. Check the origin, its credentials and the network.",
             "%zu of the workers can't read from the origin of %s: %s", failing, path, why);
    } else if (ms >= SLOW_MS) {
        find(h, WARNING,
             "Cache misses wait for the origin. Prefetch the data with goosefs fs load.",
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
        find(h, WARNING, "Enlarge the cache, add workers, or shrink the working set.",
             "The cache is too small: %.0f %% of the bytes read are misses, and workers are "
             "evicting.",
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
                 "The masters retry every minute. goosefs fs load --progress pinned lists the "
                 "missing files.",
                 "Some pinned files are not cached: %s", str(load, "error"));
        } else if (num(h->all, "timeMs") - num(load, "endedMs") < LOADS_MS) {
            find(h, WARNING,
                 "Fix the cause and start the load again. goosefs fs load --progress lists the "
                 "missing files. This notice expires after an hour.",
                 "The load of %s has failed: %s", path != NULL ? path : str(load, "id"),
                 str(load, "error"));
        }
    }
    if (num(unsaved, "lost") > 0) {
        find(h, ERROR, "goosefs fsadmin doctor says what to do.",
             "%.0f lost file(s): neither a worker nor the origin has all their bytes.",
             num(unsaved, "lost"));
    }
    if (num(unsaved, "stranded") > 0) {
        find(h, ERROR, "Start these workers with their disks.",
             "%.0f unsaved file(s) are only on workers that are away.", num(unsaved, "stranded"));
    }
    if (num(unsaved, "orphans") > 0) {
        find(h, ERROR,
             "goosefs fsadmin orphans lists them, and with --restore puts them back under their "
             "paths.",
             "%.0f orphaned file(s): workers hold written files that are not in the masters' "
             "journal.",
             num(unsaved, "orphans"));
    }
    if (str(unsaved, "error")[0] != '\0' &&
        (num(unsaved, "lost") == 0 || num(unsaved, "changes") > num(unsaved, "lost"))) {
        find(h, ERROR, "Workers keep the dirty data, and the masters retry.",
             "Write-back is failing: %s", str(unsaved, "error"));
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
                     text != NULL ? text : "No problems found.", "findings", h.errors);
}
