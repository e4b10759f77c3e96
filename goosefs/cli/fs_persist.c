/* persist: brings files to their origin, and waits until they are there. */
#include "cli_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/name.h>
#include <gfs/base/parallel.h>
#include <gfs/base/str.h>
#include <gfs/client/write.h>

#define POLL_MIN (20 * GFS_NS_PER_MS)
#define POLL_MAX (500 * GFS_NS_PER_MS)
#define SAY_NS   (10 * GFS_NS_PER_S)
#define CAUSE_NS (2 * GFS_NS_PER_S)
#define SAMPLE   64 /* one of so many files is waited for, before each of those that are left is */

#define ASKS_MAX     1024 /* that are gathered */
#define ASKS_AT_ONCE 32   /* each is a journal entry, and concurrent ones share a commit */

/* The walks through a directory, in their order. */
enum round { ASK, WAIT_FOR_SOME, WAIT_FOR_ALL };

struct persist {
    struct gfs_command *cmd;
    int64_t until; /* monotonic ns, as the next one */
    int64_t said;  /* when it was told last what is waited for, or the waiting began */
    bool replace;
    enum round round;
    uint64_t next_id, index; /* of the journal when the wait began; 0: not known */
    uint64_t asks[ASKS_MAX]; /* ids of files that have yet to be asked for */
    size_t n_asks;
    uint64_t passed;
    uint64_t conflict; /* id of the file whose conflict was told last */
    uint64_t files, bytes;
    struct gfsi_cli_progress progress;
};

const char *gfsi_cli_persistence(const Goosefs__V1__FileInfo *info)
{
    switch (info->persistence) {
    case GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED: return "NOT_PERSISTED";
    case GOOSEFS__V1__PERSISTENCE__TO_BE_PERSISTED: return "TO_BE_PERSISTED";
    case GOOSEFS__V1__PERSISTENCE__LOST: return "LOST";
    default: return "PERSISTED";
    }
}

static int unless_removed(int rc)
{
    return rc == GFS_ESTALE || rc == GFS_ENOENT ? 0 : rc;
}

static int call(const struct persist *p, Goosefs__V1__PersistRequest request,
                Goosefs__V1__PersistResponse **out, struct gfs_err *err)
{
    uint8_t operation[GFS_CLIENT_OPERATION_ID];

    gfs_client_operation_id(operation);
    request.operation_id = (ProtobufCBinaryData){.data = operation, .len = sizeof(operation)};
    return gfs_client_persist(gfsi_cli_client(p->cmd), &request, out, 0, err);
}

static int ask_one(void *arg, size_t i, struct gfs_err *err)
{
    const struct persist *p = arg;
    Goosefs__V1__PersistRequest request = GOOSEFS__V1__PERSIST_REQUEST__INIT;
    Goosefs__V1__PersistResponse *answer gfsi_auto_answer = NULL;

    request.id = p->asks[i];
    request.replace = p->replace;
    return unless_removed(call(p, request, &answer, err));
}

static int ask_gathered(struct persist *p)
{
    const int rc = gfs_in_parallel(p->n_asks, ASKS_AT_ONCE, ask_one, p, &p->cmd->error);

    p->n_asks = 0;
    return rc;
}

/* Asks how far all below a directory is. */
static int ask_below(const struct persist *p, uint64_t id, uint64_t ids_below, uint64_t index_to,
                     Goosefs__V1__PersistResponse **out)
{
    Goosefs__V1__PersistRequest request = GOOSEFS__V1__PERSIST_REQUEST__INIT;

    request.id = id;
    request.below = true;
    request.ids_below = ids_below;
    request.index_to = index_to;
    return call(p, request, out, &p->cmd->error);
}

/* A change without an error of its own may wait for one that fails, as the removal of a directory waits for its files. */
static void find_cause(const struct persist *p, const char *own, char out[GFS_ERR_TEXT_MAX])
{
    Goosefs__V1__GetUnsavedRequest request = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    Goosefs__V1__GetUnsavedResponse *unsaved gfsi_auto_answer = NULL;

    request.estimate = true;
    if (own[0] == '\0' &&
        gfs_client_get_unsaved(gfsi_cli_client(p->cmd), &request, &unsaved,
                               gfs_clock_mono() + CAUSE_NS, NULL) == 0 &&
        unsaved->error[0] != '\0') {
        snprintf(out, GFS_ERR_TEXT_MAX, "another change fails: %s", unsaved->error);
    } else {
        snprintf(out, GFS_ERR_TEXT_MAX, "%s", own);
    }
}

/* One pause of the waiting for `path`. A failure may pass, so only the time that was given ends it. Whoever waits for long
 * hears for what. */
static int pause_for(struct persist *p, const char *path, const char *state, const char *error,
                     int64_t *pause)
{
    const int64_t now = gfs_clock_mono();
    char why[GFS_ERR_TEXT_MAX];

    if (now > p->until) {
        find_cause(p, error, why);
        return gfs_err_set(&p->cmd->error, GFS_ETIMEOUT, "%s is %s still%s%s", path, state,
                           why[0] != '\0' ? ": " : "", why);
    }
    if (now - p->said > SAY_NS) {
        p->said = now;
        find_cause(p, error, why);
        fprintf(p->cmd->err, "waiting for %s: %s%s%s\n", path, state, why[0] != '\0' ? ", " : "",
                why);
        fflush(p->cmd->err);
    }
    gfs_clock_sleep_until(now + *pause);
    *pause = *pause * 3 / 2 < POLL_MAX ? *pause * 3 / 2 : POLL_MAX;
    return 0;
}

/* A request about the state at the start of the wait. */
static Goosefs__V1__PersistRequest since_begin(const struct persist *p, uint64_t id)
{
    Goosefs__V1__PersistRequest request = GOOSEFS__V1__PERSIST_REQUEST__INIT;

    request.id = id;
    request.ids_below = p->next_id;
    request.index_to = p->index;
    return request;
}

/* The origin has the bytes, but `path` is another writer's file by now. A conflict that ends before a walk has seen the file is
 * missed. */
static void tell_conflict(struct persist *p, const char *path, const Goosefs__V1__FileInfo *before,
                          const Goosefs__V1__FileInfo *now)
{
    if (before->written && now->id != p->conflict && strcmp(before->name, now->name) != 0 &&
        strstr(now->name, GFS_NAME_CONFLICT) != NULL) {
        p->conflict = now->id;
        fprintf(p->cmd->err, "%s was also changed at the origin: this version is saved as %s\n",
                GFS_LINE(path), GFS_LINE(now->name));
    }
}

/* `only_move`: until the origin has the object under its present name. Later versions do not matter. */
static int wait_for(struct persist *p, const Goosefs__V1__FileInfo *info, const char *path,
                    bool only_move)
{
    Goosefs__V1__PersistRequest request = since_begin(p, info->id);
    int64_t pause = POLL_MIN;
    int rc = 0;

    request.parent_id = info->parent_id;
    request.name = only_move ? "" : info->name;
    while (rc == 0) {
        Goosefs__V1__PersistResponse *answer gfsi_auto_answer = NULL;

        rc = call(p, request, &answer, &p->cmd->error);
        if (rc < 0) {
            break;
        }
        if (!answer->info->written || answer->uploaded || (only_move && !answer->info->moved)) {
            tell_conflict(p, path, info, answer->info);
            break;
        }
        if (answer->lost) {
            return gfs_err_set(&p->cmd->error, GFS_EIO,
                               "%s is LOST: no worker has all its bytes. " GFSI_CLI_LOST_ADVICE,
                               path);
        }
        rc = pause_for(p, path, gfsi_cli_persistence(answer->info), answer->info->origin_error,
                       &pause);
    }
    return unless_removed(rc);
}

/* A walk misses files that are renamed meanwhile, and those that have left. `only_moves`: files that were changed since are not
 * waited for. */
static int wait_for_missed(struct persist *p, const Goosefs__V1__FileInfo *top, const char *path,
                           bool only_moves)
{
    Goosefs__V1__PersistRequest request = since_begin(p, top->id);
    int rc = 0;

    if (!top->directory) { /* the object may be on its way from another name of the file */
        return only_moves ? wait_for(p, top, path, true) : 0;
    }
    request.below = true;
    request.pending_from = 1;
    while (rc == 0) {
        Goosefs__V1__PersistResponse *answer gfsi_auto_answer = NULL;

        rc = call(p, request, &answer, &p->cmd->error);
        if (rc < 0 || answer->pending == NULL) {
            break;
        }

        const Goosefs__V1__FileInfo *file = answer->pending;
        const bool has_left =
            gfs_name_is_hidden(file->name) || !gfs_path_is_within(file->path, path);

        request.pending_from = file->id + 1;
        if (file->moved || !only_moves) {
            rc = wait_for(p, file, file->path, file->moved && (only_moves || has_left));
        }
    }
    return unless_removed(rc);
}

/* Attributes and links wait for their file's upload, which nothing requests for a MUST_CACHE file that is newer than the walks. */
static int ask_if_kept(struct persist *p, const char *path)
{
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    int rc = gfsi_cli_stat_path(p->cmd, path, false, &status);

    if (rc == 0 && !status->info->open &&
        status->info->persistence == GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED) {
        p->asks[p->n_asks++] = status->info->id;
        rc = ask_gathered(p);
    }
    return rc == GFS_ENOTDIR ? 0 : unless_removed(rc);
}

/* Last of all, since a rename in a bucket leaves its source to be deleted, and an upload its hard links to be copied. */
static int wait_for_rest(struct persist *p, uint64_t dir)
{
    int64_t pause = POLL_MIN;
    uint64_t ids_below = 0;
    uint64_t index_to = 0;
    int rc = 0;

    while (rc == 0) {
        Goosefs__V1__PersistResponse *answer gfsi_auto_answer = NULL;

        rc = ask_below(p, dir, ids_below, index_to, &answer);
        if (rc < 0 || (answer->deleting[0] == '\0' && answer->updating[0] == '\0')) {
            break;
        }
        ids_below = ids_below != 0 ? ids_below : answer->next_id;
        index_to = index_to != 0 ? index_to : answer->index;
        rc = answer->deleting[0] != '\0'
                 ? pause_for(p, answer->deleting, "to be deleted", answer->delete_error, &pause)
                 : pause_for(p, answer->updating, "to be updated", answer->delete_error, &pause);
        rc = rc == 0 && answer->updating[0] != '\0' ? ask_if_kept(p, answer->updating) : rc;
    }
    return unless_removed(rc);
}

/* First all files are asked for, then they are waited for: many go to the origin at the same time. */
static int on_entry(void *arg, const Goosefs__V1__FileInfo *info, const char *path)
{
    struct persist *p = arg;

    if (!info->written) {
        return 0;
    }
    if (p->round == ASK) {
        const bool is_coming =
            !p->replace && info->persistence == GOOSEFS__V1__PERSISTENCE__TO_BE_PERSISTED;

        if (!is_coming) {
            p->asks[p->n_asks++] = info->id;
        }
        p->files += info->directory ? 0 : 1;
        p->bytes += info->length;
        return p->n_asks == ASKS_MAX ? ask_gathered(p) : 0;
    }

    const bool waits = p->round == WAIT_FOR_ALL || p->files <= SAMPLE || ++p->passed % SAMPLE == 0;
    const int rc = waits ? wait_for(p, info, path, false) : 0;
    const bool counts = rc == 0 && p->round == WAIT_FOR_SOME;

    gfsi_cli_progress_add(&p->progress, counts ? info->length : 0);
    return rc;
}

static int walk(struct persist *p, enum round round, const Goosefs__V1__FileInfo *info,
                const char *path)
{
    p->round = round;

    const int rc = on_entry(p, info, path);

    return rc < 0 || !info->directory
               ? rc
               : gfsi_cli_walk(p->cmd, path, GFSI_CLI_RECURSIVE | GFSI_CLI_WRITTEN, on_entry, p);
}

/* After the first walk, which has recalled all delegations: the journal has every earlier change. */
static int begin_wait(struct persist *p, uint64_t dir)
{
    Goosefs__V1__PersistResponse *answer gfsi_auto_answer = NULL;
    const int rc = ask_below(p, dir, 0, 0, &answer);

    p->next_id = rc == 0 ? answer->next_id : 0;
    p->index = rc == 0 ? answer->index : 0;
    return unless_removed(rc);
}

static int persist_files(struct persist *p, const Goosefs__V1__FileInfo *info, const char *path)
{
    p->files = 0;
    p->bytes = 0;
    p->n_asks = 0;

    int rc = walk(p, ASK, info, path);

    /* A walk that fails at one entry has still found the files before it. */
    const int asked = gfs_err_retryable(rc) ? 0 : ask_gathered(p);

    rc = asked < 0 ? asked : rc;
    if (rc == 0 && (info->directory || info->written)) {
        rc = begin_wait(p, info->directory ? info->id : info->parent_id);
    }
    if (rc < 0) {
        return rc;
    }
    gfsi_cli_progress_start(&p->progress, gfsi_cli_raw_err(p->cmd), path, p->bytes);
    rc = p->files > 0 ? walk(p, WAIT_FOR_SOME, info, path) : 0;
    rc = rc < 0 ? rc : wait_for_missed(p, info, path, false);
    /* Each file from before the wait is uploaded or gone by now. This walk finds the replacements. */
    rc = rc < 0 ? rc : walk(p, WAIT_FOR_ALL, info, path);
    rc = rc < 0 ? rc : wait_for_missed(p, info, path, false);
    gfsi_cli_progress_end(&p->progress);
    return rc;
}

/* While a directory above moves at the origin, that has the file at another place. */
static int wait_above(struct persist *p, const char *path)
{
    char above[GFSI_CLI_PATH_MAX];
    char *slash;
    int rc = gfs_str_copy(above, sizeof(above), path);

    while (rc == 0 && (slash = strrchr(above, '/')) != NULL && slash > above) {
        Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;

        *slash = '\0';
        rc = gfsi_cli_stat_path(p->cmd, above, false, &answer);
        rc = rc == 0 && answer->info->written ? wait_for(p, answer->info, above, false) : rc;
    }
    return rc == GFS_ENOENT ? 0 : rc; /* it has moved again */
}

static int persist_tree(struct persist *p, const Goosefs__V1__FileInfo *info, const char *path)
{
    char size[32];
    int rc = persist_files(p, info, path);

    rc = rc == 0 ? wait_above(p, path) : rc;
    /* A move out of it shows only now that it is in place. Twice: during the wait a link may become a move, or get another name. */
    for (int i = 0; i < 2 && rc == 0; i++) {
        rc = wait_for_missed(p, info, path, true);
        rc = rc == 0 ? wait_for_rest(p, info->id) : rc;
    }
    if (rc == 0) {
        fprintf(p->cmd->out, "persisted %s: %" PRIu64 " files, %s\n", path, p->files,
                gfs_format_size(p->bytes, size, sizeof(size)));
    }
    return rc;
}

/* An operand that is a symbolic link stands for its target, too. */
static int run_path(struct gfs_command *cmd, const char *path, void *arg)
{
    Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
    Goosefs__V1__GetStatusResponse *target gfsi_auto_answer = NULL;
    int rc = gfsi_cli_stat_path(cmd, path, false, &answer);

    rc = rc == 0 ? persist_tree(arg, answer->info, path) : rc;
    if (rc != 0 || answer->info->link[0] == '\0') {
        return rc;
    }

    rc = gfsi_cli_stat_target(cmd, path, &target);
    if (rc != 0 || target->info->link[0] != '\0') {
        return rc == GFS_ENOENT || rc == GFS_ENOTDIR ? 0 : rc; /* it leads nowhere */
    }
    return persist_tree(arg, target->info, target->info->path);
}

int gfsi_cli_run_persist(struct gfs_command *cmd)
{
    struct persist p = {.cmd = cmd, .replace = gfs_cfg_bool(cmd->cfg, "replace")};
    const int64_t timeout = gfs_cfg_duration(cmd->cfg, "timeout");

    p.said = gfs_clock_mono();
    p.until = timeout < 0 ? INT64_MAX : p.said + timeout;
    return gfsi_cli_each_path(cmd, gfsi_cli_path, run_path, &p);
}
