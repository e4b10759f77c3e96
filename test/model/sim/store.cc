// When requests take effect, and what the faults of the store do to them.
#include "store.h"

#include <algorithm>

#include "store_bucket.h"
#include "store_exchange.h"
#include "store_refusals.h"

namespace sim::s3
{
namespace
{

using model::Delivery;
using model::FaultKind;

enum class Fate : uint8_t {
    Served,
    Reset,
    ServerError,
    ErrorInBody,
    Silence,
    CutShort,
    Late,
    Repeated,
};

constexpr const char *FATE_NAMES[] = {
    "served",  "reset",     "server error", "error in the body",
    "silence", "cut short", "late",         "repeated",
};

// Each fate, and the operations that can meet it.
constexpr std::pair<Fate, unsigned> MISHAPS[] = {
    {Fate::Reset, ALL},       {Fate::ServerError, ALL},    {Fate::ErrorInBody, COPIES | COMPLETES},
    {Fate::Silence, ALL},     {Fate::CutShort, DOWNLOADS}, {Fate::Late, WRITES},
    {Fate::Repeated, WRITES},
};

// A fault that hits one kind of request lets a sequence of requests, such as a rename, get halfway.
constexpr unsigned TARGETS[] = {
    ALL,
    ALL,
    ALL,
    WRITES,
    WRITES,
    COPIES,
    COPIES,
    DELETES,
    COMPLETES | bit(Operation::UploadPart),
    bit(Operation::PutObject),
    bit(Operation::GetObject),
    bit(Operation::HeadObject),
    bit(Operation::ListObjects),
};

// Only a rate near 1 outlasts the driver's retries.
constexpr double RATES[] = {0.05, 0.2, 0.5, 0.9, 1};

// A store with one weakness lets write-back go on, and so meets the same kind of step many times.
struct Weakness {
    Fate fate;
    unsigned operations;
    double rate;
};

constexpr Weakness WEAKNESSES[] = {
    {Fate::Late, COPIES, 0.5},  {Fate::Late, COPIES, 0.5},         {Fate::Late, DELETES, 0.5},
    {Fate::Late, CHANGES, 0.2}, {Fate::Reset, COPIES, 1},          {Fate::ErrorInBody, COPIES, 1},
    {Fate::Reset, DELETES, 1},  {Fate::ServerError, CHANGES, 0.9},
};

struct ActiveFault {
    model::Fault fault;
    // These are for StoreFaulty.
    std::vector<std::pair<Fate, unsigned>> mishaps;
    double rate = 0;
    std::optional<Refusals> refusals; // for StoreRefuses
};

std::vector<ActiveFault> &active_faults()
{
    static std::vector<ActiveFault> faults;

    return faults;
}

template <typename Items> auto pick(const Items &items)
{
    return items[random_below(std::size(items))];
}

void draw_mix(ActiveFault &active)
{
    static const std::optional<Weakness> weakness =
        chance(0.6) ? std::optional(pick(WEAKNESSES)) : std::nullopt;
    const unsigned targets = pick(TARGETS);

    if (weakness && chance(0.85)) {
        active.mishaps.emplace_back(weakness->fate, weakness->operations);
        active.rate = weakness->rate;
        trace("store: only the fate '{}' for the operations {:#x}",
              FATE_NAMES[static_cast<int>(weakness->fate)], weakness->operations);
        return;
    }
    active.rate = pick(RATES);
    while (active.mishaps.empty()) {
        for (const auto &[fate, operations] : MISHAPS) {
            if ((operations & targets) != 0 && chance(0.35)) {
                active.mishaps.emplace_back(fate, operations & targets);
                trace("store: fate '{}' for the operations {:#x} at a rate of {}",
                      FATE_NAMES[static_cast<int>(fate)], operations & targets, active.rate);
            }
        }
    }
}

Fate draw_fate(Operation operation)
{
    for (const ActiveFault &active : active_faults()) {
        std::vector<Fate> fates;

        for (const auto &[fate, operations] : active.mishaps) {
            if ((operations & bit(operation)) != 0) {
                fates.push_back(fate);
            }
        }
        if (!fates.empty() && chance(active.rate)) {
            return pick(fates);
        }
    }
    return Fate::Served;
}

Nanos draw_slowness(Operation operation)
{
    Nanos longest = 0;

    for (const ActiveFault &active : active_faults()) {
        if (active.fault.kind == FaultKind::StoreSlow && (CHANGES & bit(operation)) != 0) {
            longest = std::max(longest, active.fault.duration / 4);
        }
    }
    // Now and then a listing is out of date by the time it arrives, also without a fault.
    if (operation == Operation::ListObjects && chance(0.2)) {
        longest = 200 * MILLISECOND;
    }
    return longest > 0 ? random_between(0, longest) : 0;
}

// The status is that of the operation, which the sender may never learn. 0: it was not executed.
void trace_request(const Exchange &exchange, int status, std::string_view fate)
{
    if (!is_tracing) {
        return;
    }

    std::string details;

    for (const auto &[name, value] : exchange.request.headers) {
        if (name.starts_with("if-") || name.starts_with("x-amz-copy-") || name == "range") {
            details += model::format(" {}={}", name, value);
        }
    }
    trace("store: {} from {}{} bytes={}: {}, {}", exchange.request.line,
          exchange.sender != nullptr ? exchange.sender->name : "the simulator", details,
          exchange.request.body->size(), status != 0 ? std::to_string(status) : "no effect", fate);
}

bool is_given_up(const Exchange &exchange)
{
    return exchange.is_abandoned || (exchange.sender != nullptr && !exchange.sender->is_alive);
}

Response deliver(const Exchange &exchange, Delivery delivery)
{
    for (ActiveFault &active : active_faults()) {
        if (auto refusal =
                active.refusals ? active.refusals->answer(exchange.request) : std::nullopt) {
            return *refusal;
        }
    }

    model::BucketChange &cause = bucket_state().cause;

    cause.delivery = delivery;
    cause.age = now() - exchange.sent;
    cause.source = source_key(exchange.request);
    return execute(exchange.request);
}

void execute_unanswered(const std::shared_ptr<Exchange> &exchange, Nanos delay, Delivery delivery)
{
    at(now() + delay, [=] {
        trace_request(*exchange, deliver(*exchange, delivery).status,
                      delivery == Delivery::Late ? "arrived late" : "arrived again");
    });
}

// A sender that was killed cannot say that it has gone, so this polls.
void execute_when_abandoned(const std::shared_ptr<Exchange> &exchange)
{
    if (is_given_up(*exchange)) {
        execute_unanswered(exchange, random_between(SECOND, 24 * SECOND), Delivery::Late);
    } else {
        at(now() + SECOND, [=] { execute_when_abandoned(exchange); });
    }
}

// What the sender gets in place of the store's response. None: a reset.
std::optional<Response> disturb(Fate fate, Response response)
{
    switch (fate) {
    case Fate::Reset: return std::nullopt;
    case Fate::ErrorInBody: return error_response(200, "InternalError");
    case Fate::ServerError:
        return chance(0.5) ? error_response(500, "InternalError") : error_response(503, "SlowDown");
    case Fate::Late: // Only a gateway can answer a request that the store has yet to execute.
        return chance(0.5) ? std::optional(Response{504, {}, {}, {}}) : std::nullopt;
    default: return response;
    }
}

void respond(const std::shared_ptr<Exchange> &exchange, std::optional<Response> response, Fate fate,
             Nanos delay)
{
    if (response) {
        std::string_view &body = response->body;

        if (response->status != 204) {
            response->headers["content-length"] = std::to_string(body.size());
        }
        if (exchange->request.line.starts_with("HEAD")) {
            body = {};
        } else if (fate == Fate::CutShort && !body.empty()) {
            body = body.substr(0, random_below(body.size()));
        }
    }
    at(now() + delay, [exchange, arrived = std::move(response)]() mutable {
        exchange->is_reset = !arrived;
        exchange->response = std::move(arrived);
        exchange->waiters.wake_all();
    });
}

void serve(const std::shared_ptr<Exchange> &exchange, Nanos response_delay)
{
    const Fate fate = draw_fate(exchange->request.operation);
    const bool is_answered_truly =
        fate == Fate::Served || fate == Fate::CutShort || fate == Fate::Repeated;
    const bool takes_effect = is_answered_truly || (fate != Fate::Late && chance(0.5));
    // A request that was in flight for a moment when its sender died can overtake nothing.
    const bool is_late = is_given_up(*exchange) && now() - exchange->sent > 100 * MILLISECOND;
    Response response =
        takes_effect ? deliver(*exchange, is_late ? Delivery::Late : Delivery::InTime) : Response{};

    trace_request(*exchange, takes_effect ? response.status : 0,
                  FATE_NAMES[static_cast<int>(fate)]);
    if (fate == Fate::Repeated) {
        const Nanos longest = chance(0.5) ? 100 * MILLISECOND : 4 * SECOND;

        execute_unanswered(exchange, random_between(MILLISECOND, longest), Delivery::Repeated);
    }
    if (fate == Fate::Late) {
        execute_when_abandoned(exchange);
    }
    if (fate != Fate::Silence && (fate != Fate::Late || chance(0.7))) {
        respond(exchange, disturb(fate, std::move(response)), fate, response_delay);
    }
}

class OtherTool final : public model::Bucket
{
  public:
    void put(const std::string &key, std::string bytes) override
    {
        const Md5 md5 = md5_of(bytes);

        trace("store: another tool puts {} bytes={} etag={}", key, bytes.size(), hex(md5));
        store_object(key, new_object(std::make_shared<const std::string>(std::move(bytes)), md5),
                     true);
    }

    void remove(const std::string &key) override
    {
        trace("store: another tool deletes {}", key);
        remove_object(key, true);
    }

    void observe(std::function<void(const model::BucketChange &)> observer) override
    {
        bucket_state().observers.push_back(std::move(observer));
    }
};

} // namespace

bool refuses_connections()
{
    return std::ranges::any_of(active_faults(), [](const ActiveFault &active) {
        return active.fault.kind == FaultKind::StoreAway;
    });
}

void submit(const std::shared_ptr<Exchange> &exchange)
{
    // A slow change takes effect at any moment between its request and its response.
    const Nanos slowness = draw_slowness(exchange->request.operation);
    const Nanos before = slowness > 0 ? random_between(0, slowness) : 0;
    const Nanos back = slowness - before + random_between(MILLISECOND / 2, 5 * MILLISECOND);

    exchange->sent = now();
    at(now() + before + random_between(5 * MILLISECOND, 40 * MILLISECOND),
       [=] { serve(exchange, back); });
}

} // namespace sim::s3

namespace sim
{

model::Origin store_kind = model::Origin::S3;

model::Bucket &store_bucket()
{
    static s3::OtherTool bucket;

    return bucket;
}

void begin_store_fault(const model::Fault &fault)
{
    s3::ActiveFault active{fault, {}, 0, {}};

    if (fault.kind == model::FaultKind::StoreFaulty) {
        s3::draw_mix(active);
    } else if (fault.kind == model::FaultKind::StoreRefuses) {
        active.refusals.emplace();
    }
    s3::active_faults().push_back(std::move(active));
}

// Of faults that are alike, the oldest ends first.
void end_store_fault(const model::Fault &fault)
{
    auto &faults = s3::active_faults();
    const auto found = std::ranges::find_if(faults, [&](const s3::ActiveFault &active) {
        return active.fault.kind == fault.kind && active.fault.duration == fault.duration;
    });

    if (found == faults.end()) {
        unsupported("the end of a fault of the store that has not begun");
    }
    faults.erase(found);
}

} // namespace sim
