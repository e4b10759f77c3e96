/* From what is in the cluster to steps with words for people. Pure. */
#ifndef GFSI_CONTROLLER_MIGRATE_PLAN_H
#define GFSI_CONTROLLER_MIGRATE_PLAN_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFSI_MIGRATE_TEXT_MAX 1024

/* A GooseFSRuntime and what goes with it. References are its own; NULL: there is none. */
struct gfsi_migrate_runtime {
    json_t *runtime, *dataset, *claim, *volume;
    json_t *pods;    /* names of pods that have the claim */
    json_t *writers; /* those of them that do not have it read-only */
    bool persisted;  /* the user says that its origins have everything */
    size_t old;      /* objects of Fluid's that are there */
    size_t kept;     /* copies of what was deleted */
    size_t own;      /* objects of this project; looked for before an undo only */
    char why[512];   /* this project's controller would refuse it; "": it would not */
};

struct gfsi_migrate_seen {
    const char *ns;
    bool fluid;       /* Fluid's dataset-controller is there */
    bool engine;      /* ... and its controller of GooseFSRuntimes */
    const char *helm; /* the release that Fluid is, "": Helm has not installed it */
    size_t old, kept; /* objects of Fluid itself: there, and copies */
    bool installed;   /* this project's controllers */
    bool running;     /* ... and they run */
    /* Another namespace that has them, or ""; looked for before an undo only. */
    char elsewhere[64];
    json_t *others; /* runtimes of other engines, as texts */
    struct gfsi_migrate_runtime *runtimes;
    size_t n;
};

enum gfsi_migrate_kind {
    GFSI_MIGRATE_FLUID,   /* Fluid's own objects: taken, or given back */
    GFSI_MIGRATE_CHART,   /* this project's are installed, or removed: by the user */
    GFSI_MIGRATE_RUNTIME, /* the objects of one runtime */
};

struct gfsi_migrate_step {
    enum gfsi_migrate_kind kind;
    const struct gfsi_migrate_runtime *runtime; /* NULL: not about one */
    bool done;
    char title[GFSI_MIGRATE_TEXT_MAX];
    char pauses[GFSI_MIGRATE_TEXT_MAX]; /* "": nothing */
    char lost[GFSI_MIGRATE_TEXT_MAX];   /* "": nothing */
    char undone[GFSI_MIGRATE_TEXT_MAX];
};

struct gfsi_migrate_plan {
    json_t *problems; /* texts: none of the steps may begin */
    struct gfsi_migrate_step *steps;
    size_t n;
};

/* `seen` outlives the plan. `only`: "NS/NAME" of the one runtime to work on; "": all. */
int gfsi_migrate_make_plan(const struct gfsi_migrate_seen *seen, const char *only, bool undo,
                           struct gfsi_migrate_plan *out, struct gfs_err *err);
void gfsi_migrate_plan_fini(struct gfsi_migrate_plan *plan);

/* Whether the claim or volume was given to this project's controller: it has their label. */
bool gfsi_migrate_is_handed(const json_t *object);
/* Whether all of a runtime that this project's controller has made is ready. */
bool gfsi_migrate_is_ready(const json_t *runtime, const json_t *dataset);

#ifdef __cplusplus
}
#endif
#endif
