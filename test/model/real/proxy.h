// The endpoint at which the product reaches the bucket. It makes the faults of the store, and notes
// each request with its fate in world.log.
#pragma once

#include <condition_variable>
#include <random>
#include <set>

#include "bucket.h"

namespace real
{

constexpr uint16_t PROXY_PORT = 9000;

// It has a thread for each connection, and is never destroyed.
class Proxy
{
  public:
    Proxy(const Sandbox &sandbox, Bucket &bucket, uint64_t seed);

    void begin_fault(const model::Fault &fault);
    // When the last fault of its kind has ended, no request is held back any more.
    void end_fault(const model::Fault &fault);

  private:
    enum class Fate : uint8_t;

    [[noreturn]] void accept_connections();
    void serve_connection(int socket, const std::string &peer);
    // None: the connection is closed without an answer.
    std::optional<Response> serve(int socket, const Request &request, Fate fate);
    Response forward(const Request &request);
    void apply_late(int socket, const Request &request);

    Fate draw_fate();
    int64_t draw(int64_t limit); // from 0 to below the limit
    // Waits for the duration, but only while the store has that kind of fault.
    void delay(model::FaultKind kind, Nanos duration);

    const Sandbox &sandbox_;
    Bucket &bucket_;
    Descriptor listener_;

    std::mutex mutex_;
    std::condition_variable changed_;
    std::mt19937_64 random_;
    std::map<model::FaultKind, std::multiset<Nanos>> faults_; // their durations
    std::set<int> connections_;
    int late_requests_ = 0;
};

} // namespace real
