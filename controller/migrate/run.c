/* The command: looks, plans, says the steps, and carries out those that are not done. */
#include <stdlib.h>
#include <string.h>

#include "migrate/cluster.h"

#define QPS         50
#define CALLER_TURN 1

/* ---- what people read ---- */

static void say_line(FILE *out, const char *head, const char *text)
{
    if (text[0] != '\0') {
        fprintf(out, "     %-8s %s\n", head, text);
    }
}

static void say_step(const struct gfs_migrate_opts *opts, const struct gfsi_migrate_step *s,
                     size_t number)
{
    fprintf(opts->out, "%3zu. %s%s\n", number, s->done ? "[done] " : "", s->title);
    if (!s->done) {
        say_line(opts->out, "pauses:", s->pauses);
        say_line(opts->out, "lost:", s->lost);
        say_line(opts->out, "undo:", s->undone);
    }
    fflush(opts->out);
}

static int say_problems(const struct gfs_migrate_opts *opts, const struct gfsi_migrate_plan *plan,
                        struct gfs_err *err)
{
    json_t *text = NULL;
    size_t i = 0;

    json_array_foreach(plan->problems, i, text)
    {
        fprintf(opts->out, "In the way: %s\n", json_string_value(text));
    }

    return i == 0 ? 0
                  : gfs_err_set(err, GFS_EPRECONDITION,
                                "%zu thing(s) in the way, nothing was changed", i);
}

/* ---- steps ---- */

static int take_fluid(struct gfsi_migrate *m)
{
    json_auto_t *found = NULL;
    int rc = m->seen.fluid ? gfsi_migrate_find(m, GFSI_MIGRATE_OF_FLUID, NULL, &found) : 0;

    return rc < 0 ? rc : gfsi_migrate_take(m, GFSI_MIGRATE_FLUIDS, found);
}

static int carry_out(struct gfsi_migrate *m, const struct gfsi_migrate_step *s)
{
    bool undo = m->opts->undo;

    switch (s->kind) {
    case GFSI_MIGRATE_FLUID:
        return undo ? gfsi_migrate_restore(m, GFSI_MIGRATE_FLUIDS) : take_fluid(m);
    case GFSI_MIGRATE_RUNTIME:
        return undo ? gfsi_migrate_return_runtime(m, s->runtime)
                    : gfsi_migrate_take_runtime(m, s->runtime);
    default: return CALLER_TURN;
    }
}

static int run_plan(struct gfsi_migrate *m, const struct gfsi_migrate_plan *plan)
{
    const struct gfs_migrate_opts *opts = m->opts;
    size_t done = 0;
    int rc = say_problems(opts, plan, m->err);

    for (size_t i = 0; i < plan->n && (rc == 0 || opts->dry_run); i++) {
        const struct gfsi_migrate_step *s = &plan->steps[i];

        say_step(opts, s, i + 1);
        done += s->done;
        if (!s->done && !opts->dry_run) {
            rc = carry_out(m, s);
        }
    }
    if (rc == 0 && done == plan->n) {
        fprintf(opts->out, "Nothing is left to do.\n");
    } else if (rc == 0) {
        fprintf(opts->out, opts->dry_run ? "Nothing was changed.\n" : "Done.\n");
    }

    return rc;
}

int gfs_migrate(const struct gfs_migrate_opts *opts, struct gfs_err *err)
{
    const struct gfs_kube_client_opts client = {
        .user_agent = "fluid-controller migrate", .qps = QPS, .burst = QPS};
    struct gfs_kube_config config = {0};
    struct gfsi_migrate m = {.opts = opts, .err = err};
    struct gfsi_migrate_plan plan = {0};
    int rc = gfs_kube_config_default(opts->place->kubeconfig, &config, err);

    rc = rc < 0 ? rc : gfs_kube_client_new(&config, &client, &m.client, err);
    rc = rc < 0 ? rc : gfsi_migrate_look(&m);
    rc = rc < 0 ? rc : gfsi_migrate_make_plan(&m.seen, opts->runtime, opts->undo, &plan, err);
    rc = rc < 0 ? rc : run_plan(&m, &plan);

    gfsi_migrate_plan_fini(&plan);
    gfsi_migrate_forget(&m);
    gfs_kube_client_free(m.client);
    gfs_kube_config_fini(&config);
    return rc;
}
