// A request on its way to the store, and the response on its way back.
#pragma once

#include <optional>

#include "store_message.h"

namespace sim::s3
{

constexpr Nanos TIME_PER_BYTE = 10; // 100 MB/s

struct Exchange {
    Request request;
    Process *sender = nullptr;
    Nanos sent = 0;
    bool is_abandoned = false; // set by the sender when it stops waiting

    // The store sets one of these two and wakes the waiters, unless it stays silent. The response's
    // body is shorter than its Content-Length if the connection broke within it.
    std::optional<Response> response;
    bool is_reset = false;
    Waiters waiters;
};

bool refuses_connections();

// The request has been sent whole. What happens to it no longer depends on its sender.
void submit(const std::shared_ptr<Exchange> &exchange);

} // namespace sim::s3
