#include "proxy.h"

#include <netinet/tcp.h>

#include <thread>

#include "support/net.h"

#include "network.h"

namespace real
{

enum class Proxy::Fate : uint8_t {
    Served,
    Dropped,
    ErrorBefore,
    ErrorAfter,
    SilenceBefore,
    SilenceAfter,
    Twice,
    Late,
};

namespace
{

using enum model::FaultKind;

constexpr const char *FATE_NAMES[] = {"",
                                      " (dropped)",
                                      " (error, no effect)",
                                      " (error after the effect)",
                                      " (silence, no effect)",
                                      " (silence after the effect)",
                                      " (applied twice)",
                                      " (applied late)"};
constexpr int FAULTY_PERCENT = 35;

Response server_error(bool is_busy)
{
    const std::string code = is_busy ? "SlowDown" : "InternalError";

    return {{{{"content-type", "application/xml"}},
             "<Error><Code>" + code + "</Code><Message>Please try again.</Message></Error>"},
            is_busy ? 503 : 500};
}

void enable(int socket, int level, int option)
{
    const int on = 1;

    must(setsockopt(socket, level, option, &on, sizeof(on)), "setsockopt");
}

} // namespace

Proxy::Proxy(const Sandbox &sandbox, Bucket &bucket, uint64_t seed)
    : sandbox_(sandbox), bucket_(bucket),
      listener_(must(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), "socket")), random_(seed)
{
    const sockaddr_in address = Address(PROXY_PORT, HUB_ADDRESS);

    enable(listener_.get(), SOL_SOCKET, SO_REUSEADDR);
    enable(listener_.get(), IPPROTO_TCP, TCP_NODELAY);
    must(bind(listener_.get(), reinterpret_cast<const sockaddr *>(&address), sizeof(address)),
         "bind");
    must(listen(listener_.get(), SOMAXCONN), "listen");
    std::thread([this] { accept_connections(); }).detach();
}

void Proxy::begin_fault(const model::Fault &fault)
{
    const std::lock_guard lock(mutex_);

    faults_[fault.kind].insert(fault.duration);
    if (fault.kind == StoreAway && faults_[StoreAway].size() == 1) {
        // The socket stops listening and keeps its port. Future connections would inherit a second shutdown.
        shutdown(listener_.get(), SHUT_RDWR);
        for (const int connection : connections_) {
            shutdown(connection, SHUT_RDWR);
        }
    }
}

void Proxy::end_fault(const model::Fault &fault)
{
    std::unique_lock lock(mutex_);
    auto &durations = faults_[fault.kind];

    durations.erase(durations.find(fault.duration));
    if (fault.kind == StoreAway && durations.empty()) {
        must(listen(listener_.get(), SOMAXCONN), "listen");
    }
    changed_.notify_all();
    changed_.wait(lock, [&] { return late_requests_ == 0 || !faults_[StoreFaulty].empty(); });
}

void Proxy::accept_connections()
{
    for (;;) {
        sockaddr_in peer = {};
        socklen_t length = sizeof(peer);
        Descriptor connection(
            accept4(listener_.get(), reinterpret_cast<sockaddr *>(&peer), &length, SOCK_CLOEXEC));
        if (connection.get() < 0 && errno != EINVAL && errno != ECONNABORTED) {
            must(-1, "accept");
        }

        std::unique_lock lock(mutex_);
        if (connection.get() < 0 || !faults_[StoreAway].empty()) {
            connection = {};
            changed_.wait(lock, [&] { return faults_[StoreAway].empty(); });
            continue;
        }
        char name[INET_ADDRSTRLEN];
        inet_ntop(AF_INET, &peer.sin_addr, name, sizeof(name));
        connections_.insert(connection.get());
        std::thread([this, own = std::move(connection), from = std::string(name)] {
            serve_connection(own.get(), from);
            const std::lock_guard guard(mutex_);
            connections_.erase(own.get());
        }).detach();
    }
}

void Proxy::serve_connection(int socket, const std::string &peer)
{
    while (const auto request = receive_request(socket)) {
        const Fate fate = draw_fate();
        const auto response = serve(socket, *request, fate);
        std::string line = peer + ": " + request->method + " " + request->target;

        for (const char *name : {"x-amz-copy-source", "if-match", "if-none-match", "range"}) {
            if (const std::string *value = request->header(name)) {
                line.append(" ").append(name).append("=").append(*value);
            }
        }
        if (request->has_parameter("delete")) {
            for (const std::string &key : keys_changed_by(*request)) {
                line.append(" ").append(key);
            }
        }
        sandbox_.note(line + " -> " + (response ? std::to_string(response->status) : "closed") +
                      FATE_NAMES[std::to_underlying(fate)]);
        if (!response || !send_response(socket, *request, *response)) {
            return;
        }
    }
}

std::optional<Response> Proxy::serve(int socket, const Request &request, Fate fate)
{
    if (fate == Fate::ErrorAfter || fate == Fate::SilenceAfter || fate == Fate::Twice) {
        forward(request);
    }
    switch (fate) {
    case Fate::Served:
    case Fate::Twice: return forward(request);
    case Fate::ErrorBefore:
    case Fate::ErrorAfter: return server_error(draw(2) == 0);
    case Fate::SilenceBefore:
    case Fate::SilenceAfter: delay(StoreFaulty, 10 * model::MINUTE); break;
    case Fate::Late: apply_late(socket, request); break;
    case Fate::Dropped: break;
    }
    return std::nullopt;
}

// A slow change takes effect at some moment between its arrival and its answer.
Response Proxy::forward(const Request &request)
{
    Nanos longest = 0;

    if (!keys_changed_by(request).empty()) {
        const std::lock_guard lock(mutex_);
        const auto &durations = faults_[StoreSlow];

        longest = durations.empty() ? 0 : *durations.rbegin() / 4;
    }
    const Nanos total = draw(longest + 1);
    const Nanos before = draw(total + 1);

    delay(StoreSlow, before);
    Response response = bucket_.serve(request);
    delay(StoreSlow, total - before);
    return response;
}

void Proxy::apply_late(int socket, const Request &request)
{
    shutdown(socket, SHUT_RDWR);
    delay(StoreFaulty, model::SECOND + draw(4 * model::SECOND));
    bucket_.serve(request);

    const std::lock_guard lock(mutex_);
    late_requests_--;
    changed_.notify_all();
}

// A late request is counted under the same lock, so that the end of the fault cannot overtake it.
Proxy::Fate Proxy::draw_fate()
{
    const std::lock_guard lock(mutex_);

    if (faults_[StoreFaulty].empty() || random_() % 100 >= FAULTY_PERCENT) {
        return Fate::Served;
    }
    const auto fate = static_cast<Fate>(1 + random_() % (std::size(FATE_NAMES) - 1));
    late_requests_ += fate == Fate::Late ? 1 : 0;
    return fate;
}

int64_t Proxy::draw(int64_t limit)
{
    const std::lock_guard lock(mutex_);

    return static_cast<int64_t>(random_() % limit);
}

void Proxy::delay(model::FaultKind kind, Nanos duration)
{
    std::unique_lock lock(mutex_);

    changed_.wait_for(lock, std::chrono::nanoseconds(duration),
                      [&] { return faults_[kind].empty(); });
}

} // namespace real
