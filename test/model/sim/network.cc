#include "network.h"

#include <algorithm>
#include <cerrno>
#include <set>

namespace sim
{

namespace
{

constexpr Nanos LOOPBACK_LATENCY = 10 * MICROSECOND;
constexpr Nanos LEAST_RETRANSMISSION = 200 * MILLISECOND;
constexpr Nanos LONGEST_RETRANSMISSION = 8 * SECOND;

std::multiset<unsigned> partitions;
std::vector<std::weak_ptr<Connection>> connections;

// The machine for commands is on every side of a partition.
bool is_cut(const Machine &one, const Machine &other)
{
    return one.number < model::MACHINES && other.number < model::MACHINES &&
           std::ranges::any_of(partitions, [&](unsigned mask) {
               return (((mask >> one.number) ^ (mask >> other.number)) & 1) != 0;
           });
}

// A gigabyte a second. Now and then a packet is late, so that connections overtake each other.
Nanos latency(size_t bytes)
{
    const Nanos longest = chance(0.002) ? 20 * MILLISECOND : 300 * MICROSECOND;
    return random_between(50 * MICROSECOND, longest) + static_cast<Nanos>(bytes);
}

} // namespace

Machine &machine_at(int number)
{
    static std::array<Machine, model::MACHINES + 1> machines;
    return machines.at(number);
}

Machine *machine_with_address(const std::string &address, Machine &asker)
{
    for (int number = 0; number <= model::MACHINES; number++) {
        if (machine_at(number).address == address) {
            return &machine_at(number);
        }
    }
    return address == "127.0.0.1" ? &asker : nullptr;
}

void add_partition(unsigned machines)
{
    partitions.insert(machines);
    network_changed();
}

void remove_partition(unsigned machines)
{
    partitions.erase(partitions.find(machines));
    network_changed();
}

void network_changed()
{
    std::erase_if(connections, [](const auto &connection) { return connection.expired(); });
    for (const auto &connection : connections) {
        connection.lock()->network_changed();
    }
}

std::shared_ptr<Connection> Connection::create(Machine &client, Machine &server)
{
    // Apart from its counts, so that the weak pointer does not keep the memory.
    const std::shared_ptr<Connection> connection(new Connection);

    connection->ends[CLIENT].machine = &client;
    connection->ends[SERVER].machine = &server;
    connection->open(CLIENT);
    connections.push_back(connection);
    return connection;
}

void Connection::open(int side)
{
    ends[side].is_open = true;
    ends[side].boots = ends[side].machine->boots;
}

void Connection::connect(std::function<void()> accept)
{
    enqueue(CLIENT, 0, true, [this, accept = std::move(accept)] {
        accept();
        if (!ends[SERVER].is_open) {
            ends[SERVER].boots = ends[SERVER].machine->boots;
            enqueue(SERVER, 0, true, [this] { fail(CLIENT, ECONNREFUSED); });
        }
    });
}

void Connection::send(int from, size_t bytes, std::function<void()> deliver)
{
    if (ends[from].is_open && is_live(from)) {
        enqueue(from, bytes, false, std::move(deliver));
    }
}

void Connection::close(int side)
{
    ends[side].is_open = false;
    ends[side].reader = nullptr;
    ends[side].broken = nullptr;
}

void Connection::reset(int side)
{
    if (ends[side].is_open && is_live(side)) {
        enqueue(side, 0, true, [this, side] { fail(1 - side, ECONNRESET); });
    }
    close(side);
}

// Keepalive probes are sent only when they could find something, since an idle cluster would
// otherwise consist of them.
void Connection::network_changed()
{
    for (const int from : {CLIENT, SERVER}) {
        Direction &direction = directions_[from];
        if (ends[from].is_open && ends[from].keepalive != NEVER && !direction.is_probing &&
            (!reaches(from) || !is_live(1 - from))) {
            direction.is_probing = true;
            at(now() + random_between(0, ends[from].keepalive), [self = shared_from_this(), from] {
                self->directions_[from].is_probing = false;
                self->send(from, 0, [] {});
            });
        }
    }
}

bool Connection::is_live(int side) const
{
    return ends[side].machine->is_on && ends[side].machine->boots == ends[side].boots;
}

bool Connection::reaches(int from) const
{
    const End &target = ends[1 - from];
    return target.machine->is_on && !is_cut(*ends[from].machine, *target.machine) &&
           (target.reader == nullptr || !target.reader->is_frozen);
}

void Connection::enqueue(int from, size_t bytes, bool is_control, std::function<void()> deliver)
{
    const bool is_local = ends[CLIENT].machine == ends[SERVER].machine;
    const Nanos arrival = now() + (is_local ? LOOPBACK_LATENCY : latency(bytes));

    directions_[from].packets.push_back({arrival, is_control, std::move(deliver)});
    if (!directions_[from].is_pumping) {
        pump_at(from, arrival);
    }
}

void Connection::pump_at(int from, Nanos when)
{
    directions_[from].is_pumping = true;
    at(when, [self = shared_from_this(), from] { self->pump(from); });
}

void Connection::pump(int from)
{
    Direction &direction = directions_[from];
    const int to = 1 - from;

    while (!direction.packets.empty() && direction.packets.front().arrival <= now()) {
        if (!reaches(from) || (direction.stalled_since != NEVER && !is_live(from))) {
            stall(from);
            return;
        }
        const Packet packet = std::move(direction.packets.front());
        direction.packets.pop_front();
        direction.stalled_since = NEVER;

        if (packet.is_control || (ends[to].is_open && is_live(to))) {
            packet.deliver();
        } else {
            direction.packets.clear();
            enqueue(to, 0, true, [this, from] { fail(from, ECONNRESET); });
        }
    }

    direction.is_pumping = false;
    if (!direction.packets.empty()) {
        pump_at(from, direction.packets.front().arrival);
    }
}

// Retransmits ever more rarely, until the sender gives up or loses power. A frozen reader's kernel
// has taken the packets, so it finds them soon after it is thawed.
void Connection::stall(int from)
{
    Direction &direction = directions_[from];
    const Process *reader = ends[1 - from].reader;

    direction.stalled_since = std::min(direction.stalled_since, now());
    const Nanos stalled = now() - direction.stalled_since;
    if (is_live(from) && stalled < ends[from].patience) {
        const Nanos pause = reader != nullptr && reader->is_frozen
                                ? 20 * MILLISECOND
                                : std::clamp(stalled, LEAST_RETRANSMISSION, LONGEST_RETRANSMISSION);
        pump_at(from, now() + std::min(pause, ends[from].patience - stalled));
        return;
    }

    direction = {};
    fail(from, ETIMEDOUT);
    network_changed();
}

void Connection::fail(int side, int error)
{
    const auto broken = ends[side].broken;
    close(side);
    if (broken) {
        broken(error);
    }
}

} // namespace sim
