// Channels that connect and reconnect, and the servers that they reach. There is no TLS.
#include <grpc/grpc_security.h>

#include <algorithm>
#include <cstring>

#include "grpc_call.h"

using namespace sim;

namespace
{

// The timers that lib/rpc asks for.
struct Timers {
    explicit Timers(const grpc_channel_args *arguments)
    {
        const auto milliseconds = [arguments](std::string_view key) -> Nanos {
            for (const grpc_arg &argument : std::span(arguments->args, arguments->num_args)) {
                if (argument.key == key) {
                    return argument.value.integer * MILLISECOND;
                }
            }
            return 0;
        };
        keepalive = milliseconds(GRPC_ARG_KEEPALIVE_TIME_MS);
        patience = milliseconds(GRPC_ARG_KEEPALIVE_TIMEOUT_MS);
        first_backoff = milliseconds(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS);
        longest_backoff = milliseconds(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS);
        attempt = milliseconds(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS);
    }
    Timers() = default;

    // A process answers pings itself, so a frozen one looks like a machine that is gone.
    void apply(Connection::End &end, Process *process) const
    {
        end.reader = process;
        end.keepalive = keepalive;
        end.patience = patience;
    }

    Nanos keepalive = 0;
    Nanos patience = 0;
    Nanos first_backoff = 0;
    Nanos longest_backoff = 0;
    Nanos attempt = 0;
};

std::map<std::pair<int, int>, grpc_server *> listening; // by machine and port

int port_of(std::string_view address)
{
    return std::stoi(std::string(address.substr(address.rfind(':') + 1)));
}

} // namespace

// A server is never freed, since packets may be on their way to it.
struct grpc_server {
    struct Request {
        grpc_call **call;
        grpc_call_details *details;
        grpc_metadata_array *metadata;
        grpc_completion_queue *queue;
        void *tag;
    };

    void adopt(const std::shared_ptr<Transport> &transport)
    {
        Connection::End &end = transport->connection->ends[Connection::SERVER];

        transport->connection->open(Connection::SERVER);
        timers.apply(end, process);
        end.broken = [this, shared = transport.get()](int) {
            shared->drop_calls(Connection::SERVER, "Socket closed");
            std::erase_if(transports, [shared](const auto &one) { return one.get() == shared; });
        };
        transport->accept = [this](const std::shared_ptr<grpc_call> &call) {
            arrived.push_back(call);
            match();
        };
        transports.push_back(transport);
    }

    void match()
    {
        std::erase_if(arrived, [](const auto &call) { return call->final_status.has_value(); });
        for (; !arrived.empty() && !requests.empty(); arrived.pop_front(), requests.pop_front()) {
            const Request &request = requests.front();
            grpc_call &call = *arrived.front();

            call.kept = arrived.front();
            call.queue = request.queue;
            *request.call = &call;
            request.details->method = grpc_slice_from_copied_string(call.method.c_str());
            request.details->deadline = monotonic_time(call.deadline);
            if (call.peer_metadata) {
                fill(*request.metadata, *call.peer_metadata);
            }
            request.queue->finish(request.tag, true);
        }
    }

    [[nodiscard]] gpr_timespec monotonic_time(Nanos deadline) const
    {
        return deadline == NEVER ? gpr_inf_future(GPR_CLOCK_MONOTONIC)
                                 : gpr_time_from_nanos(deadline - clock_zero, GPR_CLOCK_MONOTONIC);
    }

    void stop_listening()
    {
        std::erase_if(listening, [this](const auto &entry) { return entry.second == this; });
    }

    void close_connections()
    {
        for (const auto &transport : std::exchange(transports, {})) {
            transport->connection->reset(Connection::SERVER);
            transport->drop_calls(Connection::SERVER, "Cancelling all calls");
        }
    }

    Process *process = current_process();
    Nanos clock_zero = deadline_of(gpr_time_0(GPR_CLOCK_MONOTONIC));
    Timers timers;
    std::vector<std::shared_ptr<Transport>> transports;
    std::deque<Request> requests;
    std::deque<std::shared_ptr<grpc_call>> arrived;
    bool is_shut_down = false;
};

// A channel is never freed either.
struct grpc_channel {
    struct Watch {
        grpc_completion_queue *queue;
        void *tag;
    };

    void move_to(grpc_connectivity_state next)
    {
        if (std::exchange(state, next) != next && process->is_alive) {
            for (const auto &[number, watch] : std::exchange(watches, {})) {
                watch.queue->finish(watch.tag, true);
            }
        }
    }

    void begin(const std::shared_ptr<grpc_call> &call)
    {
        if (state == GRPC_CHANNEL_READY) {
            call->open_on(transport);
            return;
        }
        waiting.push_back(call);
        if (state == GRPC_CHANNEL_IDLE) {
            connect();
        } else if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) {
            fail_waiting();
        }
    }

    // After a failure the state stays TRANSIENT_FAILURE until an attempt succeeds, as with pick_first.
    void connect()
    {
        if (state == GRPC_CHANNEL_SHUTDOWN) {
            return;
        }
        if (state == GRPC_CHANNEL_IDLE) {
            backoff = timers.first_backoff;
            move_to(GRPC_CHANNEL_CONNECTING);
        }

        transport = std::make_shared<Transport>();
        transport->connection = Connection::create(*process->machine, *server);
        Connection::End &end = transport->connection->ends[Connection::CLIENT];
        end.patience = timers.attempt;
        end.broken = [this](int error) { disconnected(error); };
        transport->connection->connect([this, attempt = transport] {
            const auto found = listening.find({server->number, port});
            if (found != listening.end()) {
                found->second->adopt(attempt);
                greet(attempt);
            }
        });
    }

    // The handshake needs the server's process, which may be frozen.
    void greet(const std::shared_ptr<Transport> &attempt)
    {
        Connection *connection = attempt->connection.get();
        connection->send(Connection::CLIENT, 0, [this, connection] {
            connection->send(Connection::SERVER, 0, [this] { connected(); });
        });
    }

    void connected()
    {
        timers.apply(transport->connection->ends[Connection::CLIENT], process);
        transport->connection->network_changed();
        move_to(GRPC_CHANNEL_READY);
        for (const auto &call : std::exchange(waiting, {})) {
            call->open_on(transport);
        }
    }

    void disconnected(int error)
    {
        const auto lost = std::exchange(transport, nullptr);
        if (state == GRPC_CHANNEL_READY) {
            move_to(GRPC_CHANNEL_IDLE);
            lost->drop_calls(Connection::CLIENT,
                             error == ETIMEDOUT ? "keepalive watchdog timeout" : "Socket closed");
            return;
        }

        last_error = error;
        move_to(GRPC_CHANNEL_TRANSIENT_FAILURE);
        fail_waiting();
        at(now() + random_between(backoff * 4 / 5, backoff * 6 / 5), [this] { connect(); });
        backoff = std::min(backoff * 8 / 5, timers.longest_backoff);
    }

    void fail_waiting()
    {
        const std::string why = model::format("failed to connect to all addresses; last error: {}",
                                              strerrordesc_np(last_error));
        for (const auto &call : waiting) {
            if (!call->waits_for_ready) {
                call->end({GRPC_STATUS_UNAVAILABLE, why, {}});
            }
        }
        std::erase_if(waiting, [](const auto &call) { return call->final_status.has_value(); });
    }

    void shut_down()
    {
        move_to(GRPC_CHANNEL_SHUTDOWN);
        if (const auto last = std::exchange(transport, nullptr)) {
            last->connection->reset(Connection::CLIENT);
            last->drop_calls(Connection::CLIENT, "Channel Destroyed");
        }
    }

    Process *process = current_process();
    Machine *server = nullptr;
    int port = 0;
    Timers timers;
    grpc_connectivity_state state = GRPC_CHANNEL_IDLE;
    std::shared_ptr<Transport> transport;
    std::vector<std::shared_ptr<grpc_call>> waiting;
    std::map<uint64_t, Watch> watches;
    uint64_t last_watch = 0;
    Nanos backoff = 0;
    int last_error = 0;
};

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)

grpc_channel_credentials *grpc_insecure_credentials_create()
{
    return nullptr;
}

void grpc_channel_credentials_release(grpc_channel_credentials *)
{
}

grpc_server_credentials *grpc_insecure_server_credentials_create()
{
    return nullptr;
}

void grpc_server_credentials_release(grpc_server_credentials *)
{
}

grpc_channel *grpc_channel_create(const char *target, grpc_channel_credentials *,
                                  const grpc_channel_args *arguments)
{
    constexpr std::string_view SCHEME = "ipv4:";
    const std::string address = target;
    auto *channel = new grpc_channel;

    channel->server =
        machine_with_address(address.substr(SCHEME.size(), address.rfind(':') - SCHEME.size()),
                             *channel->process->machine);
    if (!address.starts_with(SCHEME) || channel->server == nullptr) {
        unsupported("a channel to " + address);
    }
    channel->port = port_of(address);
    channel->timers = Timers(arguments);
    channel->process->at_exit.emplace_back([channel] { channel->shut_down(); });
    return channel;
}

// lib/rpc starts only empty batches on its calls.
grpc_channel *grpc_lame_client_channel_create(const char *, grpc_status_code, const char *)
{
    return new grpc_channel;
}

void grpc_channel_destroy(grpc_channel *channel)
{
    channel->shut_down();
}

grpc_connectivity_state grpc_channel_check_connectivity_state(grpc_channel *channel, int connects)
{
    const grpc_connectivity_state state = channel->state;
    if (state == GRPC_CHANNEL_IDLE && connects != 0) {
        channel->connect();
    }
    return state;
}

void grpc_channel_watch_connectivity_state(grpc_channel *channel, grpc_connectivity_state seen,
                                           gpr_timespec until, grpc_completion_queue *queue,
                                           void *tag)
{
    queue->begin();
    if (channel->state != seen) {
        queue->finish(tag, true);
        return;
    }
    channel->watches[++channel->last_watch] = {queue, tag};
    at(deadline_of(until), [channel, number = channel->last_watch, queue, tag] {
        if (channel->watches.erase(number) > 0) {
            queue->finish(tag, false);
        }
    });
}

grpc_call *grpc_channel_create_call(grpc_channel *channel, grpc_call *, uint32_t,
                                    grpc_completion_queue *queue, grpc_slice method,
                                    const grpc_slice *, gpr_timespec until, void *)
{
    const auto call = std::make_shared<grpc_call>();

    call->kept = call;
    call->queue = queue;
    call->method.assign(GRPC_SLICE_START_PTR(method), GRPC_SLICE_END_PTR(method));
    call->connect = [channel, plain = call.get()] { channel->begin(plain->shared_from_this()); };
    call->expire_at(deadline_of(until));
    return call.get();
}

grpc_server *grpc_server_create(const grpc_channel_args *arguments, void *)
{
    auto *server = new grpc_server;

    server->timers = Timers(arguments);
    server->process->at_exit.emplace_back([server] {
        server->stop_listening();
        server->close_connections();
    });
    return server;
}

int grpc_server_add_http2_port(grpc_server *server, const char *address, grpc_server_credentials *)
{
    const int port = port_of(address);
    return listening.try_emplace({server->process->machine->number, port}, server).second ? port
                                                                                          : 0;
}

void grpc_server_register_completion_queue(grpc_server *, grpc_completion_queue *, void *)
{
}

void grpc_server_start(grpc_server *)
{
}

grpc_call_error grpc_server_request_call(grpc_server *server, grpc_call **call,
                                         grpc_call_details *details, grpc_metadata_array *metadata,
                                         grpc_completion_queue *, grpc_completion_queue *queue,
                                         void *tag)
{
    queue->begin();
    if (server->is_shut_down) {
        queue->finish(tag, false);
    } else {
        server->requests.push_back({call, details, metadata, queue, tag});
        server->match();
    }
    return GRPC_CALL_OK;
}

void grpc_server_shutdown_and_notify(grpc_server *server, grpc_completion_queue *queue, void *tag)
{
    server->is_shut_down = true;
    server->stop_listening();
    for (const auto &request : std::exchange(server->requests, {})) {
        request.queue->finish(request.tag, false);
    }
    queue->begin();
    queue->finish(tag, true);
}

void grpc_server_cancel_all_calls(grpc_server *server)
{
    server->close_connections();
}

void grpc_server_destroy(grpc_server *server)
{
    server->stop_listening();
    server->close_connections();
}

// NOLINTEND(readability-inconsistent-declaration-parameter-name)
