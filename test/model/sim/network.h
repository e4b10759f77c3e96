// The simulated network: ordered connections between machines, below sockets and gRPC alike.
#pragma once

#include <array>
#include <deque>

#include "kernel.h"

namespace sim
{

Machine &machine_at(int number); // model::MACHINES, and one more for commands
Machine *machine_with_address(const std::string &address, Machine &asker);

// A partition separates the machines of the mask from the others until it is removed.
void add_partition(unsigned machines);
void remove_partition(unsigned machines);
// To be called when a machine has gone on or off, or a process was frozen, thawed or killed.
void network_changed();

// As TCP, it delivers in order or breaks. Packets wait while their way is cut, and a packet for an
// end that was closed or has rebooted is answered with a reset.
class Connection : public std::enable_shared_from_this<Connection>
{
  public:
    static constexpr int CLIENT = 0;
    static constexpr int SERVER = 1;

    struct End {
        Machine *machine = nullptr;
        Process *reader = nullptr;       // if set, packets wait while it is frozen
        Nanos patience = 15 * MINUTE;    // with a packet that is not acknowledged
        Nanos keepalive = NEVER;         // the silence after which it probes its peer
        std::function<void(int)> broken; // gets ECONNRESET or ETIMEDOUT
        bool is_open = false;
        unsigned boots = 0;
    };

    // `accept` runs at the server's machine. It calls open(SERVER), or the client is refused.
    static std::shared_ptr<Connection> create(Machine &client, Machine &server);
    void connect(std::function<void()> accept);
    void open(int side);

    void send(int from, size_t bytes, std::function<void()> deliver);
    void close(int side); // what it has sent is still delivered
    void reset(int side);

    void network_changed();

    std::array<End, 2> ends;

  private:
    struct Packet {
        Nanos arrival;
        bool is_control; // SYN or RST, which need no open end and get no reset
        std::function<void()> deliver;
    };
    struct Direction {
        std::deque<Packet> packets;
        bool is_pumping = false;
        bool is_probing = false;
        Nanos stalled_since = NEVER;
    };

    void enqueue(int from, size_t bytes, bool is_control, std::function<void()> deliver);
    void pump_at(int from, Nanos when);
    void pump(int from);
    void stall(int from);
    void fail(int side, int error);
    [[nodiscard]] bool is_live(int side) const;
    [[nodiscard]] bool reaches(int from) const;

    std::array<Direction, 2> directions_;
};

} // namespace sim
