/* Files that clients write: CreateFile, CompleteFile and what belongs to them. Workers get the bytes, and go on with the
 * writer that the file has from here (FindBlock in goosefs_master.proto). */
#include "task_priv.h"

#include <string.h>
#include <sys/random.h>

#define FILE_MODE  0644
#define POLL_MIN   5 /* ms, for the origin */
#define POLL_MAX   200
#define REFUSED_NS (5 * GFS_NS_PER_S) /* it has answered, and a repeat would get the same answer */
#define AWAY_NS    (120 * GFS_NS_PER_S) /* it has not */

static void ask_file(struct gfsi_sdk_task *t, int64_t id, bool completes, gfsi_sdk_next next)
{
    Goosefs__V1__FindBlockRequest q = GOOSEFS__V1__FIND_BLOCK_REQUEST__INIT;

    q.block_id = id;
    q.write = true;
    q.whole = true;
    q.completes = completes;
    gfsi_sdk_ask(t, GFSI_SDK_WORKERS, "FindBlock", &q.base, next);
}

/* The file may be completed or replaced before the removal is committed; then it stays. */
static void remove_incomplete(struct gfsi_sdk_task *t, const Goosefs__V1__FileInfo *info,
                              gfsi_sdk_next next)
{
    Goosefs__V1__RemoveRequest q = GOOSEFS__V1__REMOVE_REQUEST__INIT;
    uint8_t id[16];

    q.parent_id = info->parent_id;
    q.name = info->name;
    q.inode_id = info->id;
    q.if_open = true;
    q.operation_id = gfsi_sdk_operation(t, 1, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "Remove", &q.base, next);
}

/* What is kept with a file. `n` is the number of this change. */
static void ask_note(struct gfsi_sdk_task *t, uint64_t id, const struct gfs_sdk_note *note,
                     unsigned n, gfsi_sdk_next next)
{
    Goosefs__V1__SetXattrRequest q = GOOSEFS__V1__SET_XATTR_REQUEST__INIT;
    char text[GFS_SDK_NOTE_SIZE];
    uint8_t operation[16];

    q.id = id;
    q.name = (char *)(uintptr_t)GFS_SDK_ATTRIBUTE;
    q.value.len = gfs_sdk_note_print(note, text);
    q.value.data = (uint8_t *)text;
    q.operation_id = gfsi_sdk_operation(t, n, operation);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "SetXattr", &q.base, next);
}

/* ---- CreateFile ----------------------------------------------------------------------------- */

struct creating {
    struct gfsi_sdk_way way;
    const char *name;
    uint64_t proof;
    int64_t block_size;
    bool replaces; /* what another writer has left */
    const Goosefs__V1__FileInfo *made;
};

static void make_file(struct gfsi_sdk_task *t);

static void reply_file(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const struct creating *c = t->state;
    Sdk__CreateFileResponse response = SDK__CREATE_FILE_RESPONSE__INIT;

    (void)answer;
    response.info = rc != 0 ? NULL : gfsi_sdk_info(t, c->made, t->path);
    if (response.info == NULL) {
        gfsi_sdk_fail(t, rc != 0 ? rc : GFS_ENOMEM, NULL);
        return;
    }

    response.info->completed = false;
    response.info->block_size = c->block_size;
    response.info->mount_id = response.info->file_id; /* all that a worker gets with UFS_FILE */
    gfsi_sdk_reply(t, &response.base);
}

static void on_removed(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    (void)answer;
    if (rc != 0 && rc != GFS_ENOENT && rc != GFS_EPRECONDITION) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    make_file(t);
}

static void fail_exists(struct gfsi_sdk_task *t)
{
    gfs_err_set(&t->err, GFS_EEXIST, "%s exists", t->path);
    gfsi_sdk_fail(t, GFS_EEXIST, NULL);
}

static void on_incomplete(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__FindBlockResponse *a = (const Goosefs__V1__FindBlockResponse *)answer;

    if (rc != 0) {
        fail_exists(t);
        return;
    }

    remove_incomplete(t, a->info, on_removed);
}

static void on_existing(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__GetStatusResponse *a = (const Goosefs__V1__GetStatusResponse *)answer;

    if (rc != 0) {
        on_removed(t, rc, NULL);
    } else if (!a->info->open || a->info->links > 0) { /* FindBlock knows only the first name */
        fail_exists(t);
    } else {
        ask_file(t, gfs_sdk_file_id(a->info->id), false, on_incomplete);
    }
}

static void on_file_made(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    struct creating *c = t->state;
    const struct gfs_sdk_note note = {.block_size = (uint64_t)c->block_size};

    (void)answer;
    if (rc == GFS_EEXIST && !c->replaces) {
        c->replaces = true;
        gfsi_sdk_find(t, t->path, on_existing);
        return;
    }

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    c->made = ((const Goosefs__V1__CreateResponse *)gfsi_sdk_keep(t))->info;
    /* Readers need the size as soon as the file is closed, and the proof ends with the writer. */
    if (note.block_size != gfs_sdk_block_size(0, 0)) {
        ask_note(t, c->made->id, &note, 3, reply_file);
    } else {
        reply_file(t, 0, NULL);
    }
}

static void make_file(struct gfsi_sdk_task *t)
{
    const Sdk__CreateFileOptions *o = ((const Sdk__CreateFileRequest *)t->message)->options;
    const struct creating *c = t->state;
    Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
    uint8_t id[16];

    q.parent_id = c->way.dir.id;
    q.name = (char *)(uintptr_t)c->name;
    q.exclusive = true;
    q.mode = gfsi_sdk_mode(o != NULL ? o->mode : NULL, FILE_MODE);
    q.uid = c->way.dir.uid;
    q.gid = c->way.dir.gid;
    q.client = t->m->client;
    q.proof = c->proof;
    q.operation_id = gfsi_sdk_operation(t, c->replaces ? 2 : 0, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "Create", &q.base, on_file_made);
}

static int prepare(struct gfsi_sdk_task *t, struct creating *c, const Sdk__CreateFileOptions *o)
{
    struct gfs_sdk_writing writing = {GFS_SDK_UNSPECIFIED, 0};
    uint64_t random;

    if (o != NULL && (o->block_size < 0 || o->write_type > SDK__WRITE_TYPE__NONE)) {
        return gfs_err_set(&t->err, GFS_EINVAL, "a block size below 0, or an unknown write type");
    }

    if (!gfsi_sdk_split(t, t->path, &c->way.path, &c->name)) {
        return gfs_err_set(&t->err, GFS_EEXIST, "%s exists", t->path);
    }

    if (getrandom(&random, sizeof(random), 0) != sizeof(random)) {
        return GFS_EIO;
    }

    c->block_size =
        o != NULL && o->block_size > 0 ? o->block_size : (int64_t)gfs_sdk_block_size(0, 0);
    writing.type = o != NULL ? (enum gfs_sdk_write_type)o->write_type : GFS_SDK_UNSPECIFIED;
    writing.block_size = (c->block_size & (c->block_size - 1)) == 0 ? (uint64_t)c->block_size : 0;
    c->proof = gfs_sdk_proof(random, &writing);
    c->way.whole = o != NULL && o->recursive;
    c->way.then = make_file;
    return 0;
}

void gfsi_sdk_on_create_file(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const Sdk__CreateFileRequest *q = (const Sdk__CreateFileRequest *)message;
    struct gfsi_sdk_task *t =
        gfsi_sdk_start(user, call, message, q->path, q->options != NULL ? q->options->common : NULL,
                       GFSI_SDK_CHANGES);
    struct creating *c = t != NULL ? gfs_arena_alloc(&t->arena, sizeof(*c)) : NULL;
    int rc = c != NULL ? prepare(t, c, q->options) : GFS_ENOMEM;

    if (t != NULL && rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
    } else if (t != NULL) {
        gfsi_sdk_make_way(t, &c->way); /* whose state it is, too */
    }
}

/* ---- CompleteFile --------------------------------------------------------------------------- */

struct completing {
    const Goosefs__V1__FindBlockResponse *file;
    uint64_t id;
    int64_t pause;
    int64_t failing_ns; /* since then the origin has not taken it; 0: it has not failed */
    int64_t failed_ns;  /* when that was last told */
    int64_t refused_ns; /* since then all failures were refusals; 0: the last one was none */
};

static void ask_origin(struct gfsi_sdk_task *t);

static void on_pause(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    (void)answer;
    if (rc != 0 || gfsi_sdk_is_cancelled(t)) {
        gfsi_sdk_fail(t, rc != 0 ? rc : GFS_ECANCELLED, NULL);
        return;
    }

    ask_origin(t);
}

static bool is_over(struct completing *c, int error)
{
    int64_t now = gfs_clock_mono();

    /* No error is told while another try runs. Only a long one does something: the file is large. */
    if (error == 0) {
        if (now - c->failed_ns > AWAY_NS) {
            c->failing_ns = c->refused_ns = 0;
        }

        return false;
    }

    c->failed_ns = now;
    c->failing_ns = c->failing_ns != 0 ? c->failing_ns : now;
    c->refused_ns = gfs_err_retryable(error) ? 0 : c->refused_ns != 0 ? c->refused_ns : now;
    return now - c->failing_ns > AWAY_NS ||
           (c->refused_ns != 0 && now - c->refused_ns > REFUSED_NS);
}

static void on_origin(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__PersistResponse *a = (const Goosefs__V1__PersistResponse *)answer;
    struct completing *c = t->state;

    if (rc == GFS_ESTALE || (rc == 0 && (!a->info->written || a->info->open))) {
        gfsi_sdk_done(t, 0, NULL); /* it is there, or others have removed or opened the file */
        return;
    }

    if (rc == 0 && is_over(c, a->error)) {
        rc = gfs_err_set(&t->err, GFS_EIO, "the origin does not have %s yet: %s", t->path,
                         a->info->origin_error);
    }

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    c->pause = c->pause * 3 / 2 < POLL_MAX ? c->pause * 3 / 2 : POLL_MAX;
    gfsi_sdk_wait(t, c->pause, on_pause);
}

static void ask_origin(struct gfsi_sdk_task *t)
{
    Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;
    const struct completing *c = t->state;
    uint8_t id[16];

    q.id = c->id;
    q.out_of_order = true;
    q.operation_id = gfsi_sdk_operation(t, 2, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "Persist", &q.base, on_origin);
}

static void on_noted(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Sdk__CompleteFileOptions *o = ((const Sdk__CompleteFileRequest *)t->message)->options;
    struct completing *c = t->state;
    uint32_t type = c->file->write_type;
    bool waits =
        type == GFS_SDK_THROUGH || type == GFS_SDK_CACHE_THROUGH ||
        (type == GFS_SDK_UNSPECIFIED && c->file->write != NULL && c->file->write->through) ||
        (o != NULL && o->force_persisted);

    if (rc != 0 || !waits) {
        gfsi_sdk_done(t, rc, answer);
        return;
    }

    c->pause = POLL_MIN;
    ask_origin(t);
}

/* The file is closed. */
static void note_file(struct gfsi_sdk_task *t, const Goosefs__V1__FileInfo *info)
{
    const Sdk__CompleteFileOptions *o = ((const Sdk__CompleteFileRequest *)t->message)->options;
    struct completing *c = t->state;
    struct gfs_sdk_note note = {0};

    if (c->file->block_size != gfs_sdk_block_size(0, info->length)) {
        note.block_size = c->file->block_size;
    }

    if (o != NULL && o->crc_case != SDK__COMPLETE_FILE_OPTIONS__CRC__NOT_SET && o->crc_type <= 2) {
        note.node = info->node;
        note.crc_type = o->crc_type;
        note.crc = (uint32_t)o->crc_value;
    }

    c->id = info->id;
    if (note.block_size != 0 || note.node != 0) {
        ask_note(t, c->id, &note, 1, on_noted);
    } else {
        on_noted(t, 0, NULL);
    }
}

static void on_closed(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    note_file(t, ((const Goosefs__V1__WriteProgressResponse *)answer)->info);
}

/* The origin has it already, or it is gone. A repeated call may have completed it. */
static void on_complete(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__GetStatusResponse *a = (const Goosefs__V1__GetStatusResponse *)answer;
    const Sdk__CompleteFileRequest *q = (const Sdk__CompleteFileRequest *)t->message;

    if (rc == 0 &&
        (a->info->open || (q->file_id != 0 && gfs_sdk_file_id(a->info->id) != q->file_id) ||
         (q->options != NULL && q->options->length != (int64_t)a->info->length))) {
        rc = gfs_err_set(&t->err, GFS_EPRECONDITION, "%s is another file by now", t->path);
    }

    gfsi_sdk_done(t, rc, answer);
}

static void on_file(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Sdk__CompleteFileOptions *o = ((const Sdk__CompleteFileRequest *)t->message)->options;
    Goosefs__V1__WriteProgressRequest q = GOOSEFS__V1__WRITE_PROGRESS_REQUEST__INIT;
    struct completing *c = t->state;
    uint8_t id[16];

    (void)answer;
    if (rc == GFS_EPRECONDITION) {
        gfsi_sdk_find(t, t->path, on_complete);
        return;
    }

    c->file = rc == 0 ? (const Goosefs__V1__FindBlockResponse *)gfsi_sdk_keep(t) : NULL;
    if (rc == 0 && o != NULL && o->known_case != SDK__COMPLETE_FILE_OPTIONS__KNOWN__NOT_SET &&
        o->length != (int64_t)c->file->info->length) {
        rc = gfs_err_set(&t->err, GFS_EPRECONDITION,
                         "the workers have %lld bytes of %s, and not %lld",
                         (long long)c->file->info->length, t->path, (long long)o->length);
    }

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    if (c->file->write ==
        NULL) { /* a repeated call, perhaps of a client that has found another leader */
        note_file(t, c->file->info);
        return;
    }

    q.id = c->file->info->id;
    q.writer = c->file->write->writer;
    q.node = c->file->info->node;
    q.length = c->file->info->length;
    q.opened = true;
    q.closes = true;
    q.operation_id = gfsi_sdk_operation(t, 0, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "WriteProgress", &q.base, on_closed);
}

/* The call names no file but by its path. */
static void on_path(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    ask_file(t, gfs_sdk_file_id(((const Goosefs__V1__GetStatusResponse *)answer)->info->id), true,
             on_file);
}

void gfsi_sdk_on_complete_file(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                               void *user)
{
    const Sdk__CompleteFileRequest *q = (const Sdk__CompleteFileRequest *)message;
    struct gfsi_sdk_task *t =
        gfsi_sdk_start(user, call, message, q->path, q->options != NULL ? q->options->common : NULL,
                       GFSI_SDK_CHANGES);

    if (t != NULL) {
        t->state = gfs_arena_alloc(&t->arena, sizeof(struct completing));
        if (t->state == NULL) {
            gfsi_sdk_fail(t, GFS_ENOMEM, NULL);
            return;
        }

        if (q->file_id == 0) {
            gfsi_sdk_find(t, t->path, on_path);
        } else {
            ask_file(t, q->file_id, true, on_file);
        }
    }
}

/* ---- CommitLocation, RemoveBlocks ------------------------------------------------------------ */

/* Workers have told which of them have the block. */
void gfsi_sdk_on_commit_location(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                                 void *user)
{
    struct gfsi_sdk_task *t = gfsi_sdk_start(user, call, message, NULL, NULL, GFSI_SDK_CHANGES);

    if (t != NULL) {
        gfsi_sdk_done(t, 0, NULL);
    }
}

/* A file that is gone or complete needs no removal. */
static void on_discarded(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    gfsi_sdk_done(t, rc == GFS_EPRECONDITION || rc == GFS_ENOENT ? 0 : rc, answer);
}

static void on_given_up(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__FindBlockResponse *a = (const Goosefs__V1__FindBlockResponse *)answer;

    if (rc != 0) {
        on_discarded(t, rc, NULL);
        return;
    }

    remove_incomplete(t, a->info, on_discarded);
}

/* From a writer that gives its file up. */
void gfsi_sdk_on_remove_blocks(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                               void *user)
{
    const Sdk__RemoveBlocksRequest *q = (const Sdk__RemoveBlocksRequest *)message;
    struct gfsi_sdk_task *t = gfsi_sdk_start(user, call, message, NULL, NULL, GFSI_SDK_CHANGES);

    if (t != NULL && q->n_block_ids > 0) {
        ask_file(t, q->block_ids[0], false, on_given_up);
    } else if (t != NULL) {
        gfsi_sdk_done(t, 0, NULL);
    }
}
