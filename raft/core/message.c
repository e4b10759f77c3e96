/*
 * Wire form of messages, version 1, all integers little-endian:
 *
 *   u8 magic  u8 version  u8 type  u8 0  u32 total length  u64 cluster  u64 group  16 incarnation
 *   u64 from  u64 to  u64 term  u16 length of the fixed part  fixed part  variable part
 *
 * The fixed part may grow at its end in later versions of a type: readers skip what they don't
 * know.
 */
#include <raft/message.h>

#include "wire_priv.h"

#define WIRE_MAGIC        0xA7u
#define WIRE_VERSION      1u
#define WIRE_FRAME        8u /* magic to total length */
#define WIRE_HEADER       (WIRE_FRAME + 16u + 16u + 24u + 2u)
#define WIRE_ENTRY_HEADER 13u

static const uint16_t fixed_sizes[] = {
    [RAFT_MSG_VOTE] = 42,         [RAFT_MSG_VOTE_REPLY] = 10, [RAFT_MSG_APPEND] = 45,
    [RAFT_MSG_APPEND_REPLY] = 51, [RAFT_MSG_SNAPSHOT] = 38,   [RAFT_MSG_SNAPSHOT_REPLY] = 25,
    [RAFT_MSG_TIMEOUT_NOW] = 0,   [RAFT_MSG_READ] = 16,       [RAFT_MSG_READ_REPLY] = 25,
};

static bool known_type(uint8_t type)
{
    return type >= RAFT_MSG_VOTE && type <= RAFT_MSG_READ_REPLY;
}

const char *raft_message_type_name(uint8_t type)
{
    static const char *const names[] = {
        [RAFT_MSG_VOTE] = "VOTE",
        [RAFT_MSG_VOTE_REPLY] = "VOTE_REPLY",
        [RAFT_MSG_APPEND] = "APPEND",
        [RAFT_MSG_APPEND_REPLY] = "APPEND_REPLY",
        [RAFT_MSG_SNAPSHOT] = "SNAPSHOT",
        [RAFT_MSG_SNAPSHOT_REPLY] = "SNAPSHOT_REPLY",
        [RAFT_MSG_TIMEOUT_NOW] = "TIMEOUT_NOW",
        [RAFT_MSG_READ] = "READ",
        [RAFT_MSG_READ_REPLY] = "READ_REPLY",
    };

    return known_type(type) ? names[type] : "UNKNOWN";
}

static size_t config_size(const struct raft_config *c)
{
    size_t n = 8;

    for (uint32_t i = 0; i < c->n_servers && i < RAFT_MAX_SERVERS; i++) {
        n += 8 + 1 + 16 + 2 + strnlen(c->servers[i].address, RAFT_MAX_ADDRESS);
    }

    return n;
}

size_t raft_message_size(const struct raft_message *m)
{
    size_t n = WIRE_HEADER;

    if (!known_type(m->type)) {
        return n;
    }

    n += fixed_sizes[m->type];
    if (m->type == RAFT_MSG_APPEND && m->u.append.entries) {
        for (uint32_t i = 0; i < m->u.append.n_entries; i++) {
            n += WIRE_ENTRY_HEADER + m->u.append.entries[i].size;
        }
    }

    if (m->type == RAFT_MSG_SNAPSHOT && m->u.snapshot.config) {
        n += config_size(m->u.snapshot.config) + m->u.snapshot.len;
    }

    return n;
}

/* ---- the layout, for both directions ---- */

static void wire_term(struct wire *w, raft_term *term)
{
    wire_u64(w, term);
    w->failed = w->failed || *term > RAFT_MAX_TERM;
}

/* Also a number of bytes. */
static void wire_index(struct wire *w, raft_index *index)
{
    wire_u64(w, index);
    w->failed = w->failed || *index > RAFT_MAX_INDEX;
}

static void wire_header(struct wire *w, struct raft_message *m, uint16_t *fixed_len)
{
    wire_u64(w, &m->cluster);
    wire_u64(w, &m->group);
    wire_bytes(w, m->incarnation.bytes, sizeof(m->incarnation.bytes));
    wire_u64(w, &m->from);
    wire_u64(w, &m->to);
    wire_term(w, &m->term);
    wire_u16(w, fixed_len);
}

static void wire_append_reply(struct wire *w, struct raft_msg_append_reply *a)
{
    wire_bool(w, &a->rejected);
    wire_index(w, &a->prev_index);
    wire_index(w, &a->match);
    wire_index(w, &a->received);
    wire_index(w, &a->hint_index);
    wire_term(w, &a->hint_term);
    wire_u64(w, &a->round);
    wire_bool(w, &a->recovering);
    wire_bool(w, &a->full);
}

static void wire_fixed(struct wire *w, struct raft_message *m, uint16_t *config_len)
{
    switch ((enum raft_message_type)m->type) {
    case RAFT_MSG_VOTE:
        wire_term(w, &m->u.vote.campaign_term);
        wire_index(w, &m->u.vote.last_index);
        wire_term(w, &m->u.vote.last_term);
        wire_bool(w, &m->u.vote.pre);
        wire_bool(w, &m->u.vote.transfer);
        wire_bytes(w, m->u.vote.disk.bytes, sizeof(m->u.vote.disk.bytes));
        break;
    case RAFT_MSG_VOTE_REPLY:
        wire_term(w, &m->u.vote_reply.campaign_term);
        wire_bool(w, &m->u.vote_reply.pre);
        wire_bool(w, &m->u.vote_reply.granted);
        break;
    case RAFT_MSG_APPEND:
        wire_index(w, &m->u.append.prev_index);
        wire_term(w, &m->u.append.prev_term);
        wire_index(w, &m->u.append.commit);
        wire_u64(w, &m->u.append.round);
        wire_bool(w, &m->u.append.quiet);
        wire_u32(w, &m->u.append.n_entries);
        wire_index(w, &m->u.append.acked);
        break;
    case RAFT_MSG_APPEND_REPLY: wire_append_reply(w, &m->u.append_reply); break;
    case RAFT_MSG_SNAPSHOT:
        wire_index(w, &m->u.snapshot.index);
        wire_term(w, &m->u.snapshot.index_term);
        wire_index(w, &m->u.snapshot.total);
        wire_index(w, &m->u.snapshot.offset);
        wire_u32(w, &m->u.snapshot.len);
        wire_u16(w, config_len);
        break;
    case RAFT_MSG_SNAPSHOT_REPLY:
        wire_index(w, &m->u.snapshot_reply.index);
        wire_index(w, &m->u.snapshot_reply.next_offset);
        wire_bool(w, &m->u.snapshot_reply.installed);
        wire_index(w, &m->u.snapshot_reply.match);
        break;
    case RAFT_MSG_TIMEOUT_NOW: break;
    case RAFT_MSG_READ:
        wire_u64(w, &m->u.read.nonce);
        wire_u64(w, &m->u.read.seq);
        break;
    case RAFT_MSG_READ_REPLY:
        wire_u64(w, &m->u.read_reply.nonce);
        wire_u64(w, &m->u.read_reply.seq);
        wire_index(w, &m->u.read_reply.index);
        wire_bool(w, &m->u.read_reply.refused);
        break;
    }
}

static void wire_entry(struct wire *w, struct raft_entry *e)
{
    wire_term(w, &e->term);
    wire_u32(w, &e->size);
    wire_u8(w, &e->type);
    wire_span(w, &e->data, e->size);
}

/* ---- encoding ---- */

/* The payloads the host had to set, and whether they are still those the core meant. */
static int check_payload(const struct raft_message *m)
{
    if (!known_type(m->type)) {
        return RAFT_ERR_INVALID;
    }

    if (m->type == RAFT_MSG_SNAPSHOT) {
        const struct raft_msg_snapshot *s = &m->u.snapshot;

        return s->config && (s->data || s->len == 0) ? RAFT_OK : RAFT_ERR_INVALID;
    }

    if (m->type == RAFT_MSG_APPEND && m->u.append.n_entries > 0) {
        const struct raft_msg_append *a = &m->u.append;

        if (!a->entries) {
            return RAFT_ERR_INVALID;
        }

        if (a->n_entries > RAFT_MAX_MESSAGE_ENTRIES) {
            return RAFT_ERR_TOO_BIG;
        }

        return a->entries[a->n_entries - 1].term == a->last_term ? RAFT_OK : RAFT_ERR_STALE;
    }

    return RAFT_OK;
}

int64_t raft_message_encode(const struct raft_message *message, void *buf, size_t cap)
{
    struct raft_message m = *message;
    struct wire w = wire_writer(buf, cap);
    uint8_t frame[4] = {WIRE_MAGIC, WIRE_VERSION, m.type, 0};
    size_t size = raft_message_size(message);
    uint32_t total = (uint32_t)size;
    uint16_t config_len = 0;
    uint16_t fixed_len;
    int rc = check_payload(message);

    if (rc != RAFT_OK) {
        return rc;
    }

    if (size > RAFT_MAX_MESSAGE_BYTES) {
        return RAFT_ERR_TOO_BIG;
    }

    if (size > cap) {
        return RAFT_ERR_NOSPACE;
    }

    if (m.type == RAFT_MSG_SNAPSHOT) {
        config_len = (uint16_t)config_size(m.u.snapshot.config);
    }

    fixed_len = fixed_sizes[m.type];
    wire_bytes(&w, frame, sizeof(frame));
    wire_u32(&w, &total);
    wire_header(&w, &m, &fixed_len);
    wire_fixed(&w, &m, &config_len);

    for (uint32_t i = 0; m.type == RAFT_MSG_APPEND && i < m.u.append.n_entries; i++) {
        struct raft_entry e = m.u.append.entries[i];

        wire_entry(&w, &e);
    }

    if (m.type == RAFT_MSG_SNAPSHOT) {
        if (raft_config_encode(m.u.snapshot.config, w.to + w.at, wire_left(&w)) != config_len) {
            return RAFT_ERR_INVALID;
        }
        wire_skip(&w, config_len);
        wire_span(&w, &m.u.snapshot.data, m.u.snapshot.len);
    }

    return w.failed || w.at != size ? RAFT_ERR_INVALID : (int64_t)size;
}

/* ---- decoding ---- */

/* Terms never fall along a log, and none is above the sender's. */
static int get_entries(struct wire *w, struct raft_message *m, struct raft_message_room *room)
{
    struct raft_msg_append *a = &m->u.append;
    raft_term term = a->prev_term;

    if (a->n_entries > RAFT_MAX_MESSAGE_ENTRIES ||
        a->n_entries > wire_left(w) / WIRE_ENTRY_HEADER) {
        return RAFT_ERR_MALFORMED;
    }

    if (a->n_entries > room->max_entries) {
        return RAFT_ERR_TOO_BIG;
    }

    for (uint32_t i = 0; i < a->n_entries; i++) {
        struct raft_entry *e = &room->entries[i];

        wire_entry(w, e);
        if (w->failed || e->size > RAFT_MAX_ENTRY_BYTES || e->type < RAFT_ENTRY_COMMAND ||
            e->type > RAFT_ENTRY_CONFIG || e->term == 0 || e->term < term || e->term > m->term) {
            return RAFT_ERR_MALFORMED;
        }
        term = e->term;
    }

    a->entries = a->n_entries > 0 ? room->entries : NULL;
    a->last_term = a->n_entries > 0 ? term : 0;
    return RAFT_OK;
}

static int get_snapshot(struct wire *w, struct raft_msg_snapshot *s, uint16_t config_len,
                        struct raft_message_room *room)
{
    const uint8_t *config = wire_skip(w, config_len);

    if (!config || wire_left(w) != s->len || s->offset > s->total ||
        s->len > s->total - s->offset || s->index == 0 ||
        raft_config_decode(config, config_len, &room->config) != RAFT_OK) {
        return RAFT_ERR_MALFORMED;
    }

    s->config = &room->config;
    wire_span(w, &s->data, s->len);
    return RAFT_OK;
}

/* Magic, and a total length within the buffer. */
static int check_frame(const uint8_t *buf, size_t len, uint32_t *total)
{
    struct wire w = wire_reader(buf, len);

    if (len > 0 && buf[0] != WIRE_MAGIC) {
        return RAFT_ERR_MALFORMED;
    }

    wire_skip(&w, 4);
    wire_u32(&w, total);
    if (w.failed) {
        return RAFT_ERR_TRUNCATED;
    }

    if (*total < WIRE_FRAME || *total > RAFT_MAX_MESSAGE_BYTES) {
        return RAFT_ERR_MALFORMED;
    }

    return *total > len ? RAFT_ERR_TRUNCATED : RAFT_OK;
}

int64_t raft_message_decode(const void *buf, size_t len, struct raft_message *m,
                            struct raft_message_room *room, size_t *skip)
{
    const uint8_t *bytes = buf;
    struct raft_message found = {0};
    uint16_t config_len = 0;
    uint16_t fixed_len = 0;
    uint32_t total = 0;
    struct wire fixed;
    struct wire w;
    int rc = check_frame(bytes, len, &total);

    if (rc != RAFT_OK) {
        return rc;
    }

    if (bytes[1] != WIRE_VERSION || !known_type(bytes[2])) {
        if (skip) {
            *skip = total;
        }
        return RAFT_ERR_VERSION;
    }

    found.type = bytes[2];
    w = wire_reader(bytes + WIRE_FRAME, total - WIRE_FRAME);
    wire_header(&w, &found, &fixed_len);
    fixed = wire_reader(wire_skip(&w, fixed_len), fixed_len);
    if (w.failed) {
        return RAFT_ERR_MALFORMED;
    }

    wire_fixed(&fixed, &found, &config_len);
    if (fixed.failed) {
        return RAFT_ERR_MALFORMED;
    }

    if (found.type == RAFT_MSG_APPEND) {
        rc = get_entries(&w, &found, room);
    } else if (found.type == RAFT_MSG_SNAPSHOT) {
        rc = get_snapshot(&w, &found.u.snapshot, config_len, room);
    }

    if (rc == RAFT_OK && wire_left(&w) != 0) {
        rc = RAFT_ERR_MALFORMED;
    }

    if (rc != RAFT_OK) {
        return rc;
    }

    *m = found;
    return total;
}
