/* journal dump, journal verify: a master's journal read where it lies, with no master and no lock.
 */
#include "cli_priv.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/str.h>
#include <gfs/cli/cli.h>
#include <gfs/ticket/change_log.h>
#include <raft/types.h>
#include <raft/wal.h>

#include "goosefs_journal.pb-c.h"

#define STOP 1 /* the visitor has seen enough */

struct dump {
    FILE *out;
    char segment[64];
    uint64_t from; /* skip until an entry or a reset of this index or behind it */
    uint64_t left; /* lines that may still be printed */
    bool started;
};

/* ---- a command in words --------------------------------------------------------------------- */

/* Bytes of a journal can be anything: what is printed stays on its line and in its field. */
static void print_quoted(FILE *out, const char *before, const void *text, size_t len)
{
    const unsigned char *p = text;

    fprintf(out, "%s'", before);
    for (size_t i = 0; i < len; i++) {
        if (p[i] < ' ' || p[i] == 0x7f || p[i] == '\\' || p[i] == '\'') {
            fprintf(out, "\\x%02x", p[i]);
        } else {
            fputc(p[i], out);
        }
    }
    fputc('\'', out);
}

static void print_string(FILE *out, const char *before, const char *text)
{
    print_quoted(out, before, text, strlen(text));
}

/* Values of properties may be secrets of the origin: names only, as everywhere in this command. */
static void print_mount(FILE *out, const Goosefs__V1__MountEntry *mount)
{
    print_string(out, "mount ", mount->path);
    gfsi_cli_hide_user(mount->ufs_uri);
    print_string(out, " of ", mount->ufs_uri);
    fprintf(out, "%s%s", mount->read_only ? " read-only" : "", mount->shared ? " shared" : "");

    for (size_t i = 0; i < mount->n_properties; i++) {
        print_string(out, i == 0 ? " properties " : ", ", mount->properties[i]->key);
    }
}

static void print_sync_child(FILE *out, const Goosefs__V1__SyncChildEntry *sync)
{
    fprintf(out, "%s child", sync->removed ? "remove" : "sync");
    if (sync->child != NULL) {
        print_quoted(out, " ", sync->child->name.data, sync->child->name.len);
    }

    fprintf(out, " of directory %" PRIu64, sync->directory_id);
}

static void print_sync_directory(FILE *out, const Goosefs__V1__SyncDirectoryEntry *sync)
{
    fprintf(out, "sync directory %" PRIu64 ": %zu children of listing %016" PRIx64 "%s%s",
            sync->directory_id, sync->n_children, sync->listing_id,
            sync->first ? ", first batch" : "", sync->last ? ", last batch" : "");
}

static void print_named(FILE *out, const char *what, const ProtobufCBinaryData *name, uint64_t dir)
{
    print_quoted(out, what, name->data, name->len);
    fprintf(out, " in directory %" PRIu64, dir);
}

static void print_steps(FILE *out, const Goosefs__V1__OriginStepsEntry *entry)
{
    fprintf(out, "%zu steps at the origin %s:", entry->n_steps, entry->done ? "are done" : "begin");
    for (size_t i = 0; i < entry->n_steps; i++) {
        fprintf(out, " %" PRIu64 "/%" PRIu64, entry->steps[i]->inode_id, entry->steps[i]->mark);
    }
}

/* What clients change, and what the origin has of it. */
static void print_change(FILE *out, const Goosefs__V1__JournalEntry *entry)
{
    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE:
        print_named(out, "create ", &entry->create->name, entry->create->parent_id);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE:
        print_named(out, "remove ", &entry->remove->name, entry->remove->parent_id);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME:
        print_named(out, "rename ", &entry->rename->name, entry->rename->parent_id);
        print_named(out, entry->rename->exchange ? " and " : " to ", &entry->rename->to_name,
                    entry->rename->to_parent_id);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LINK:
        fprintf(out, "link %" PRIu64, entry->link->inode_id);
        print_named(out, " to ", &entry->link->to_name, entry->link->to_parent_id);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES:
        fprintf(out, "attributes of %" PRIu64, entry->set_attributes->inode_id);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE:
        fprintf(out, "%s %" PRIu64 " length=%" PRIu64, entry->write->closes ? "written" : "writing",
                entry->write->inode_id, entry->write->length);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR:
        print_quoted(out, "attribute ", entry->set_xattr->name.data, entry->set_xattr->name.len);
        fprintf(out, " of %" PRIu64, entry->set_xattr->inode_id);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_ORIGIN_STEPS:
        print_steps(out, entry->origin_steps);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LOCK:
        fprintf(out, "%s %" PRIu64 " client=%" PRIu32, entry->lock->type == 0 ? "unlock" : "lock",
                entry->lock->inode_id, entry->lock->client);
        break;
    default: fputs("of a kind this version does not know", out); break;
    }
}

static void print_batch(FILE *out, const Goosefs__V1__BatchEntry *batch)
{
    const uint8_t *body = NULL;
    size_t len = 0;
    size_t at = 0;

    fprintf(out, "%s of delegation %" PRIu64 " at %" PRIu64, batch->ends ? "last batch" : "batch",
            batch->delegation, batch->offset);
    while (gfs_change_log_next(batch->records.data, batch->records.len, &at, &body, &len)) {
        Goosefs__V1__JournalEntry *record = goosefs__v1__journal_entry__unpack(NULL, len, body);

        if (record != NULL) {
            fputs("; ", out);
            print_change(out, record);
            goosefs__v1__journal_entry__free_unpacked(record, NULL);
        }
    }
}

static void print_command(FILE *out, const void *data, size_t len)
{
    Goosefs__V1__JournalEntry *entry = goosefs__v1__journal_entry__unpack(NULL, len, data);
    if (entry == NULL) {
        fputs("not an entry of the namespace", out);
        return;
    }

    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY:
        print_sync_directory(out, entry->sync_directory);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_CHILD:
        print_sync_child(out, entry->sync_child);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT: print_mount(out, entry->mount); break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT:
        fputs("other options: ", out);
        print_mount(out, entry->remount);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UNMOUNT:
        print_string(out, "unmount ", entry->unmount->path);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING:
        print_string(out, "setting ", entry->setting->key);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS:
        fprintf(out, "exact versions of %zu files", entry->pin_versions->n_pins);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_TICKET_KEY: /* a secret */
        fputs("new key for read tickets", out);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_DELEGATE:
        fprintf(out, "delegate %" PRIu64, entry->delegate->directory_id);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_BATCH: print_batch(out, entry->batch); break;
    default: print_change(out, entry); break;
    }

    goosefs__v1__journal_entry__free_unpacked(entry, NULL);
}

/* ---- dump ----------------------------------------------------------------------------------- */

static void print_entry(FILE *out, const struct raft_wal_record *record)
{
    fprintf(out, "entry term=%" PRIu64 " index=%" PRIu64 " length=%zu ", record->term,
            record->index, record->len);

    switch (record->entry_type) {
    case RAFT_ENTRY_COMMAND:
        fputs("command: ", out);
        print_command(out, record->data, record->len);
        break;
    case RAFT_ENTRY_NOOP: fputs("noop", out); break;
    case RAFT_ENTRY_CONFIG: fputs("members", out); break;
    default: fprintf(out, "type %u", record->entry_type); break;
    }
}

static void print_record(FILE *out, const char *segment, const struct raft_wal_record *record)
{
    fprintf(out, "%s %" PRIu64 " ", segment, record->offset);

    switch (record->type) {
    case RAFT_WAL_RECORD_BATCH:
        fprintf(out, "batch number=%" PRIu64 " bytes=%" PRIu64, record->index, record->term);
        break;
    case RAFT_WAL_RECORD_HARD:
        fprintf(out, "hard term=%" PRIu64 " vote=%" PRIu64, record->term, record->index);
        break;
    case RAFT_WAL_RECORD_ENTRY: print_entry(out, record); break;
    case RAFT_WAL_RECORD_RESET:
        fprintf(out, "reset term=%" PRIu64 " index=%" PRIu64, record->term, record->index);
        break;
    case RAFT_WAL_RECORD_MARK: fputs("mark", out); break;
    }

    fputc('\n', out);
}

static int dump_segment(void *arg, const struct raft_wal_segment_info *segment)
{
    struct dump *dump = arg;

    snprintf(dump->segment, sizeof(dump->segment), "%s", segment->name);
    return 0;
}

static int dump_record(void *arg, const struct raft_wal_record *record)
{
    struct dump *dump = arg;
    const bool numbered =
        record->type == RAFT_WAL_RECORD_ENTRY || record->type == RAFT_WAL_RECORD_RESET;

    dump->started = dump->started || dump->from == 0 || (numbered && record->index >= dump->from);
    if (!dump->started) {
        return 0;
    }
    if (dump->left == 0) {
        return STOP;
    }

    dump->left--;
    print_record(dump->out, dump->segment, record);
    return 0;
}

/* ---- both ----------------------------------------------------------------------------------- */

/* The journal folder of a master, or the raft/ in it. */
static int find_log(struct gfs_command *cmd, const char *dir, char out[GFSI_CLI_PATH_MAX])
{
    struct stat st;

    int n = snprintf(out, GFSI_CLI_PATH_MAX, "%s/raft", dir);
    if (n < 0 || n >= GFSI_CLI_PATH_MAX) {
        return gfs_err_set(&cmd->error, GFS_ENAMETOOLONG, "'%.64s...' is too long", dir);
    }
    if (stat(out, &st) == 0 && S_ISDIR(st.st_mode)) {
        return 0;
    }

    if (stat(dir, &st) != 0) {
        return gfs_err_set_errno(&cmd->error, errno, "%.200s", dir);
    }

    snprintf(out, GFSI_CLI_PATH_MAX, "%s", dir);
    return 0;
}

static int scan(struct gfs_command *cmd, const struct raft_wal_visitor *visitor,
                struct raft_wal_report *report)
{
    char dir[GFSI_CLI_PATH_MAX];
    int rc = find_log(cmd, cmd->operands[1], dir);
    if (rc < 0) {
        return rc;
    }

    *report = (struct raft_wal_report){0};
    rc = raft_wal_scan(dir, NULL, visitor, report);
    if (rc < 0) {
        return gfs_err_set(&cmd->error, GFS_EIO, "%.200s: %s%s%.200s", dir, raft_wal_strerror(rc),
                           report->text[0] != '\0' ? ": " : "", report->text);
    }
    if (rc == 0 && report->segments == 0 && !report->corrupt) {
        return gfs_err_set(&cmd->error, GFS_ENOENT, "there is no journal in %.200s", dir);
    }
    return rc;
}

static const char *where(const struct raft_wal_report *report)
{
    return report->text[0] != '\0' ? report->text : "at its end";
}

static int run_dump(struct gfs_command *cmd)
{
    struct dump dump = {.out = cmd->out, .left = UINT64_MAX};
    const struct raft_wal_visitor visitor = {
        .arg = &dump, .segment = dump_segment, .record = dump_record};
    const char *from = gfs_cfg_repeated(cmd->cfg, "from", 0);
    const char *limit = gfs_cfg_repeated(cmd->cfg, "limit", 0);
    struct raft_wal_report report;

    if ((from != NULL && gfs_parse_u64(from, UINT64_MAX, &dump.from) != 0) ||
        (limit != NULL && gfs_parse_u64(limit, UINT64_MAX, &dump.left) != 0)) {
        return gfs_cfg_misuse(cmd, "--from and --limit take a number");
    }

    const int rc = scan(cmd, &visitor, &report);
    if (rc != 0) {
        return rc == STOP ? 0 : rc;
    }
    if (report.corrupt) {
        return gfs_err_set(&cmd->error, GFS_EPROTO, "corrupt: %.200s", where(&report));
    }
    if (report.torn) {
        fprintf(cmd->err, "goosefs: the last write is unfinished: %s\n", where(&report));
    }
    return 0;
}

static int run_verify(struct gfs_command *cmd)
{
    struct raft_wal_report report;

    if (gfs_cfg_is_set(cmd->cfg, "from") || gfs_cfg_is_set(cmd->cfg, "limit")) {
        return gfs_cfg_misuse(cmd, "--from and --limit are for dump");
    }

    const int rc = scan(cmd, NULL, &report);
    if (rc != 0) {
        return rc;
    }

    fprintf(cmd->out,
            "Segments: %" PRIu64 "\nBatches: %" PRIu64 "\nRecords: %" PRIu64 "\nEntries: %" PRIu64
            " to %" PRIu64 "\nTerm: %" PRIu64 "\nVote: %" PRIu64 "\n",
            report.segments, report.batches, report.records, report.state.first_index,
            report.state.last_index, report.state.term, report.state.vote);
    if (!report.corrupt && !report.torn) {
        fprintf(cmd->out, "State: whole\n");
        return 0;
    }

    fprintf(cmd->out, "State: %s: %s\n", report.corrupt ? "corrupt" : "torn", where(&report));
    return GFS_CLI_FAILED;
}

int gfsi_cli_run_journal(struct gfs_command *cmd)
{
    if (strcmp(cmd->operands[0], "dump") == 0) {
        return run_dump(cmd);
    }
    if (strcmp(cmd->operands[0], "verify") == 0) {
        return run_verify(cmd);
    }
    return gfs_cfg_misuse(cmd, "there is no 'journal %.32s': dump or verify", cmd->operands[0]);
}
