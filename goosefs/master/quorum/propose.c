/* Proposals to the journal, and waiting for them. */
#include "quorum/quorum_priv.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>

#include "namespace/era_priv.h"
#include "namespace/journal_priv.h"
#include "quorum/transport_priv.h"
#include "writers/writers_priv.h"

static int refuse_as_full(struct gfs_master *m, struct gfs_err *err)
{
    gfsi_master_writers_pulse(m->writers, gfs_clock_mono() / GFS_NS_PER_MS, true);
    return gfs_err_set(err, GFS_ENOSPC, "no space left for the journal");
}

int gfsi_master_journal_error(struct gfs_master *m, int raft_status, struct gfs_err *err)
{
    switch (raft_status) {
    case RAFT_NODE_OK: return 0;
    case RAFT_NODE_NOT_LEADER: return gfs_err_set(err, GFS_ENOTLEADER, "not the leader");
    case RAFT_NODE_BUSY: return gfs_err_set(err, GFS_EBUSY, "the journal's queue is full");
    case RAFT_NODE_UNKNOWN:
        return gfs_err_set(err, GFS_EUNKNOWN,
                           "leadership was lost: the operation may or may not have happened");
    case RAFT_NODE_FULL: return refuse_as_full(m, err);
    case RAFT_NODE_TOO_BIG:
        return gfs_err_set(err, GFS_ERANGE, "the operation does not fit into a journal entry");
    default: return gfs_err_set(err, GFS_EUNAVAIL, "journal: %s", raft_node_strerror(raft_status));
    }
}

struct proposal {
    struct gfs_master *m;
    struct gfsi_master_flight *flight;
    const char *what;
    uint32_t request;
    int64_t begin;
    struct gfsi_lease_change *touched;
};

static const char *name_of(const Goosefs__V1__JournalEntry *entry)
{
    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY: return "listing";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_CHILD: return "file";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT: return "mount";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT: return "options";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UNMOUNT: return "unmount";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS: return "versions";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_TICKET_KEY: return "ticket key";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING: return "setting";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_PERSIST: return "persist";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UPLOAD: return "upload";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_HOLDERS: return "holders";
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_BATCH: return "batch";
    default: return "change";
    }
}

static void land(struct gfsi_master_flight *flight, int rc, uint64_t index, int64_t result)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&flight->mutex);

    if (rc == 0 && result < 0) {
        rc = (int)result;
    }

    flight->rc = flight->rc != 0 ? flight->rc : rc;
    flight->result = result;
    flight->index = index;
    flight->n--;
    pthread_cond_signal(&flight->landed);
}

static void on_proposed(void *arg, int status, uint64_t index, int64_t result)
{
    struct proposal *p = arg;
    uint32_t before = gfs_log_set_request(p->request);

    if (status == RAFT_NODE_OK) {
        gfs_debug(GFSI_LOG, "journal entry applied",
                  "what=%s index=%" PRIu64 " result=%" PRId64 " us=%" PRId64, p->what, index,
                  result, gfsi_master_us_since(p->begin));
    } else {
        gfs_debug(GFSI_LOG, "journal entry refused", "what=%s why=%s", p->what,
                  GFS_Q(raft_node_strerror(status)));
    }

    gfs_log_set_request(before);
    gfsi_master_leases_touched(p->m, p->touched, result);
    land(p->flight, gfsi_master_journal_error(p->m, status, NULL), index, result);
    free(p);
}

/* What a master can't apply is not proposed: the bytes are read back as those who apply them will. */
int gfsi_master_entry_encode(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                             struct gfs_buf *out)
{
    Goosefs__V1__JournalEntry stamped = *entry;
    Goosefs__V1__JournalEntry *decoded = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    int rc;

    if (atomic_load(&m->full)) {
        return refuse_as_full(m, NULL);
    }

    stamped.group =
        gfsi_master_era_stamp(m->ns, raft_node_group(m->node), m->start_ms, m->restarted);
    stamped.time_ms = gfs_clock_wall_ms();
    stamped.tracks_metadata = true;
    stamped.splits_links = true;
    stamped.all_upgraded = true;
    stamped.keeps_order = true;
    rc = gfsi_master_journal_encode(&stamped, out);
    rc = rc != 0 ? rc : gfsi_master_journal_decode(out->data, out->len, &decoded, &err);
    gfsi_master_journal_free(decoded);
    if (rc != 0) {
        gfs_warn(GFSI_LOG, "not proposed", "what=%s why=%s", name_of(entry),
                 GFS_Q(gfs_err_text(&err, rc)));
    }

    return rc;
}

static void propose(struct gfs_master *m, struct gfsi_master_flight *flight,
                    const Goosefs__V1__JournalEntry *entry)
{
    struct proposal *p = malloc(sizeof(*p));
    struct gfs_buf bytes gfs_auto_buf;
    int rc;

    gfs_buf_init(&bytes, GFSI_ENTRY_MAX);
    rc = p == NULL ? GFS_ENOMEM : gfsi_master_entry_encode(m, entry, &bytes);
    if (rc != 0) {
        free(p);
        land(flight, rc, 0, 0);
        return;
    }

    *p = (struct proposal){m,
                           flight,
                           name_of(entry),
                           gfs_log_request(),
                           gfsi_master_debug_clock(),
                           gfsi_master_leases_touch(m, entry)};
    gfs_metric_add(m->count.proposals, 1);
    raft_node_propose(m->node, bytes.data, bytes.len, on_proposed, p);
}

static int wait_below(struct gfsi_master_flight *flight, unsigned max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&flight->mutex);

    while (flight->n >= max) {
        pthread_cond_wait(&flight->landed, &flight->mutex);
    }

    return flight->rc;
}

int gfsi_master_flight_propose(struct gfs_master *m, struct gfsi_master_flight *flight,
                               const Goosefs__V1__JournalEntry *entry, unsigned max)
{
    gfsi_master_delegations_make_way(m->delegations, entry);
    pthread_mutex_lock(&flight->mutex);
    flight->n++;
    pthread_mutex_unlock(&flight->mutex);
    propose(m, flight, entry);
    return wait_below(flight, max);
}

int gfsi_master_flight_wait(struct gfsi_master_flight *flight)
{
    return wait_below(flight, 1);
}

int gfsi_master_flight_end(struct gfsi_master_flight *flight)
{
    int rc = wait_below(flight, 1);

    pthread_cond_destroy(&flight->landed);
    pthread_mutex_destroy(&flight->mutex);
    return rc;
}

int gfsi_master_flight_finish(struct gfs_master *m, struct gfsi_master_flight *flight,
                              struct gfs_err *err)
{
    const int rc = gfsi_master_flight_end(flight);

    if (rc == GFS_ENOSPC && !atomic_load(&m->full)) {
        return gfs_err_set(err, rc,
                           "the disks of too many masters are full, and no change is taken");
    }

    if (rc == GFS_ENOSPC) {
        return gfs_err_set(err, rc, "the disk of master %s is full, and it takes no changes",
                           m->opts.hostname);
    }

    return rc != 0 ? gfs_err_set(err, rc, "%s", gfs_err_string(rc)) : 0;
}

int gfsi_master_propose(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                        int64_t *out_result, struct gfs_err *err)
{
    struct gfsi_master_flight flight = GFSI_FLIGHT_INIT;

    gfsi_master_flight_propose(m, &flight, entry, 1);

    const int rc = gfsi_master_flight_finish(m, &flight, err);

    if (rc == 0 && out_result != NULL) {
        *out_result = flight.result;
    }

    return rc;
}

int gfsi_master_propose_setting(struct gfs_master *m, const char *key, const char *value,
                                const ProtobufCBinaryData *operation_id, struct gfs_err *err)
{
    Goosefs__V1__SettingEntry setting = GOOSEFS__V1__SETTING_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;

    setting.key = (char *)(uintptr_t)key;
    setting.value = (char *)(uintptr_t)value;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING;
    entry.setting = &setting;
    if (operation_id != NULL) {
        entry.operation_id = *operation_id;
    }

    return gfsi_master_propose(m, &entry, NULL, err);
}
