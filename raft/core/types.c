/* Values: errors, ids, configurations. No struct raft here. */
#include <raft/raft.h>

#include <string.h>

#include "wire_priv.h"

#define CONFIG_VERSION 1

const char *raft_strerror(int err)
{
    switch (err) {
    case RAFT_OK: return "success";
#define RAFT_X(name, value, text)                                                                  \
    case name: return text;
        RAFT_ERRORS(RAFT_X)
#undef RAFT_X
    default: return "unknown error";
    }
}

bool raft_uuid_is_zero(const struct raft_uuid *u)
{
    static const struct raft_uuid zero;

    return memcmp(u, &zero, sizeof(zero)) == 0;
}

bool raft_uuid_equal(const struct raft_uuid *a, const struct raft_uuid *b)
{
    return memcmp(a, b, sizeof(*a)) == 0;
}

static bool server_valid(const struct raft_server *s)
{
    return s->id != 0 && (s->role == RAFT_VOTER || s->role == RAFT_LEARNER) &&
           memchr(s->address, 0, sizeof(s->address)) != NULL;
}

int raft_config_add(struct raft_config *c, const struct raft_server *server)
{
    uint32_t at = 0;

    if (!server_valid(server)) {
        return RAFT_ERR_INVALID;
    }

    if (raft_config_find(c, server->id)) {
        return RAFT_ERR_EXISTS;
    }

    if (c->n_servers >= RAFT_MAX_SERVERS) {
        return RAFT_ERR_BUSY;
    }

    while (at < c->n_servers && c->servers[at].id < server->id) {
        at++;
    }

    memmove(&c->servers[at + 1], &c->servers[at], (c->n_servers - at) * sizeof(c->servers[0]));
    c->servers[at] = *server;
    c->n_servers++;
    return RAFT_OK;
}

int raft_config_remove(struct raft_config *c, raft_id id)
{
    for (uint32_t i = 0; i < c->n_servers; i++) {
        if (c->servers[i].id == id) {
            memmove(&c->servers[i], &c->servers[i + 1],
                    (c->n_servers - i - 1) * sizeof(c->servers[0]));
            c->n_servers--;
            return RAFT_OK;
        }
    }

    return RAFT_ERR_UNKNOWN_SERVER;
}

const struct raft_server *raft_config_find(const struct raft_config *c, raft_id id)
{
    for (uint32_t i = 0; i < c->n_servers; i++) {
        if (c->servers[i].id == id) {
            return &c->servers[i];
        }
    }

    return NULL;
}

bool raft_config_is_voter(const struct raft_config *c, raft_id id)
{
    const struct raft_server *s = raft_config_find(c, id);

    return s && s->role == RAFT_VOTER;
}

uint32_t raft_config_voters(const struct raft_config *c)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < c->n_servers; i++) {
        n += c->servers[i].role == RAFT_VOTER;
    }

    return n;
}

uint32_t raft_config_quorum(const struct raft_config *c)
{
    return raft_config_voters(c) / 2 + 1;
}

/* One server of the wire form: id, role, incarnation, length of the address, address. */
static bool wire_server(struct wire *w, struct raft_server *s)
{
    uint16_t len = (uint16_t)strnlen(s->address, sizeof(s->address));

    wire_u64(w, &s->id);
    wire_u8(w, &s->role);
    wire_bytes(w, s->incarnation.bytes, sizeof(s->incarnation.bytes));
    wire_u16(w, &len);
    if (w->failed || len >= RAFT_MAX_ADDRESS) {
        return false;
    }

    wire_bytes(w, s->address, len);
    return !w->failed && strlen(s->address) == len && server_valid(s);
}

/* version u32, count u32, servers */
int raft_config_encode(const struct raft_config *c, void *buf, size_t cap)
{
    struct wire w = wire_writer(buf, cap);
    uint32_t version = CONFIG_VERSION;
    uint32_t n = c->n_servers;

    if (n > RAFT_MAX_SERVERS) {
        return RAFT_ERR_INVALID;
    }

    wire_u32(&w, &version);
    wire_u32(&w, &n);
    for (uint32_t i = 0; i < n && !w.failed; i++) {
        struct raft_server server = c->servers[i];

        if (!wire_server(&w, &server) && !w.failed) {
            return RAFT_ERR_INVALID;
        }
    }

    return w.failed ? RAFT_ERR_NOSPACE : (int)w.at;
}

int raft_config_decode(const void *buf, size_t len, struct raft_config *c)
{
    struct wire w = wire_reader(buf, len);
    struct raft_config found = {0};
    uint32_t version = 0;

    wire_u32(&w, &version);
    wire_u32(&w, &found.n_servers);
    if (!w.failed && version != CONFIG_VERSION) {
        return RAFT_ERR_VERSION;
    }

    if (w.failed || found.n_servers > RAFT_MAX_SERVERS) {
        return RAFT_ERR_MALFORMED;
    }

    for (uint32_t i = 0; i < found.n_servers; i++) {
        if (!wire_server(&w, &found.servers[i]) ||
            (i > 0 && found.servers[i].id <= found.servers[i - 1].id)) {
            return RAFT_ERR_MALFORMED;
        }
    }

    if (wire_left(&w) != 0) {
        return RAFT_ERR_MALFORMED;
    }

    *c = found;
    return RAFT_OK;
}
