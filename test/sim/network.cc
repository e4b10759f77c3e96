// The network.
#include "sim.h"

#include <cstdio>
#include <cstring>

namespace sim
{

void World::set_cut(raft_id a, raft_id b, bool both)
{
    cut[a][b] = true;
    if (both) {
        cut[b][a] = true;
    }
}

void World::isolate(raft_id id)
{
    for (const Node &n : nodes) {
        if (n.id != id) {
            set_cut(id, n.id);
        }
    }
}

void World::heal()
{
    memset(cut, 0, sizeof(cut));
}

// The host's part of an outgoing message: entries from the log, bytes of the snapshot.
bool World::fill(Node &n, const raft_message &m, Message *out)
{
    out->m = m;
    if (m.type == RAFT_MSG_APPEND) {
        for (uint32_t i = 0; i < m.u.append.n_entries; i++) {
            const Entry *e = n.entry(m.u.append.prev_index + 1 + i);
            if (!e) {
                fail("n" + std::to_string(n.id) + " sends an entry it does not have");
                return false;
            }
            out->entries.push_back(*e);
        }
    }

    if (m.type == RAFT_MSG_SNAPSHOT) {
        auto file = n.disk.files.find(m.u.snapshot.index);
        if (file == n.disk.files.end()) {
            raft_event ev = {};
            ev.type = RAFT_EVENT_SNAPSHOT_GONE;
            ev.u.gone.index = m.u.snapshot.index;
            raft_id id = n.id;
            uint64_t life = n.life;
            at(now,
               [this, id, life, ev] { on_node(id, life, [=, this](Node &) { step(id, ev); }); });
            return false;
        }
        out->config = std::make_shared<raft_config>(*m.u.snapshot.config);
        out->chunk = file->second.data;
    }
    return true;
}

void World::do_messages(Node &n, const raft_effects &out)
{
    for (size_t i = 0; i < out.n_messages && ok(); i++) {
        Message m;
        check_message(n, out.messages[i]);
        if (!fill(n, out.messages[i], &m)) {
            continue;
        }
        if (filter && !filter(m)) {
            continue;
        }
        send(m);
    }
}

void World::send(const Message &m)
{
    if (cut[m.m.from][m.m.to] || m.m.to > nodes.size() || rng.permille(opt.loss_permille)) {
        return;
    }

    int copies = rng.permille(opt.duplicate_permille) ? 2 : 1;
    for (int i = 0; i < copies; i++) {
        Time delay = rng.between(opt.delay_min, opt.delay_max);
        /* Slow ones are already beyond the place where the network is cut later. */
        uint64_t often = m.m.type == RAFT_MSG_READ_REPLY ? 5 : 1; // one is enough to do harm
        bool slow = rng.permille(i == 0 ? opt.slow_permille * often : 300);
        if (slow) {
            delay += rng.between(50 * kMs, 2 * kSec);
        }
        auto copy = std::make_shared<Message>(m);
        at(now + delay, [this, copy, slow] {
            if (slow || !cut[copy->m.from][copy->m.to]) {
                deliver(*copy);
            }
        });
    }
}

// Through the encoded form and back, if asked for: then what the codec loses is lost here too.
static bool through_wire(Message *m, std::vector<uint8_t> *buf, std::vector<raft_entry> *entries,
                         raft_message_room *room)
{
    size_t size = raft_message_size(&m->m);
    buf->resize(size);
    if (raft_message_encode(&m->m, buf->data(), size) != static_cast<int64_t>(size)) {
        return false;
    }
    entries->resize(RAFT_MAX_MESSAGE_ENTRIES);
    room->entries = entries->data();
    room->max_entries = entries->size();
    return raft_message_decode(buf->data(), size, &m->m, room, nullptr) ==
           static_cast<int64_t>(size);
}

void World::deliver(const Message &message)
{
    Node &n = node(message.m.to);
    if (!n.alive) {
        return;
    }

    auto copy = std::make_shared<Message>(message);
    on_node(n.id, n.life, [this, copy](Node &to) {
        Message &m = *copy;
        std::vector<raft_entry> entries;
        std::vector<uint8_t> buf;
        std::vector<raft_entry> decoded;
        raft_message_room room;
        for (const Entry &e : m.entries) {
            raft_entry r = {};
            r.term = e.term;
            r.type = e.type;
            r.size = e.size();
            r.data = e.data ? e.data->data() : nullptr;
            entries.push_back(r);
        }
        if (m.m.type == RAFT_MSG_APPEND) {
            m.m.u.append.entries = entries.data();
        }
        if (m.m.type == RAFT_MSG_SNAPSHOT) {
            m.m.u.snapshot.config = m.config.get();
            m.m.u.snapshot.data = m.chunk->data() + m.m.u.snapshot.offset;
        }
        if (opt.wire && !through_wire(&m, &buf, &decoded, &room)) {
            fail("a message does not survive encoding");
            return;
        }
        raft_event ev = {};
        ev.type = RAFT_EVENT_MESSAGE;
        ev.u.message = &m.m;
        step(to.id, ev);
    });
}

void World::say(const std::string &line)
{
    if (!opt.trace) {
        return;
    }
    char when[32];
    snprintf(when, sizeof(when), "%8.3f ms  ", static_cast<double>(now) / 1e6);
    narrative.push_back(when + line);
}

} // namespace sim
