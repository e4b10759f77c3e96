// gRPC's calls, channels and servers over the simulated network, as far as lib/rpc uses them.
// Slices, byte buffers and time spans stay the real library's.
#pragma once

#include <grpc/grpc.h>

#include <deque>
#include <optional>
#include <span>

#include "network.h"

struct grpc_completion_queue {
    void begin()
    {
        unfinished++;
    }
    void finish(void *tag, bool succeeded);

    sim::Process *process = sim::current_process();
    std::deque<grpc_event> events;
    sim::Waiters waiters;
    int unfinished = 0;
    bool is_shut_down = false;
};

namespace sim
{

using Metadata = std::vector<std::pair<std::string, std::string>>;

struct Status {
    grpc_status_code code = GRPC_STATUS_OK;
    std::string details;
    Metadata metadata;
};

// One connection, with the calls of each side by their number.
struct Transport {
    // Ends the calls of that side, which has lost the connection.
    void drop_calls(int side, const std::string &why);

    std::shared_ptr<Connection> connection;
    std::array<std::map<uint64_t, std::shared_ptr<grpc_call>>, 2> calls;
    uint64_t last_call = 0;
    // Gives a new call to the server, with its method and metadata.
    std::function<void(const std::shared_ptr<grpc_call> &)> accept;
};

Nanos deadline_of(gpr_timespec time);
void fill(grpc_metadata_array &array, const Metadata &metadata);

} // namespace sim

// One side of a call.
struct grpc_call : std::enable_shared_from_this<grpc_call> {
    void start_batch(std::span<const grpc_op> operations, void *tag);
    void open_on(std::shared_ptr<sim::Transport> connected); // a client's call gets its connection
    void end(sim::Status status);                            // on this side only
    void cancel(sim::Status status);                         // and tells the other side
    void expire_at(sim::Nanos when);

    int side = sim::Connection::CLIENT;
    grpc_completion_queue *queue = nullptr; // of a server's call: from when it is requested
    std::string method;
    sim::Nanos deadline = sim::NEVER;
    std::shared_ptr<sim::Transport> transport;
    uint64_t number = 0;
    std::function<void()> connect; // asks the channel for a transport
    bool waits_for_ready = false;

    int references = 1;
    std::shared_ptr<grpc_call> kept; // while the application has references

    std::optional<sim::Metadata> peer_metadata;
    std::optional<sim::Status> final_status;

  private:
    struct Batch {
        void *tag = nullptr;
        size_t unfinished = 0;
        bool succeeded = true;
    };
    struct Operation {
        grpc_op op;
        std::shared_ptr<Batch> batch;
    };

    void begin_sending(const grpc_op &op);
    void to_peer(size_t bytes, std::function<void(grpc_call &)> action);
    bool try_to_finish(const Operation &operation);
    void progress();

    std::vector<Operation> operations_;
    std::vector<std::function<void()>> unsent_; // until there is a transport
    sim::Metadata own_metadata_;
    std::deque<std::string> messages_;
    bool peer_has_finished_ = false;
    bool has_sent_status_ = false;
};
