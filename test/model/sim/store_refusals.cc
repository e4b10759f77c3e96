#include "store_refusals.h"

#include "store_bucket.h"

namespace sim::s3
{
namespace
{

constexpr unsigned READS = bit(Operation::GetObject) | bit(Operation::ListObjects);

struct Kind {
    unsigned operations;
    int status;
    const char *code;
    bool may_have_prefix;
};

constexpr Kind KINDS[] = {
    {ALL, 400, "ExpiredToken", false},
    {ALL, 403, "InvalidAccessKeyId", false},
    {ALL, 403, "AccessDenied", false},
    {WRITES, 403, "AccessDenied", true},
    {WRITES & ~DELETES, 403, "AccessDenied", true},
    {DELETES, 403, "AccessDenied", true},
    {READS, 403, "AccessDenied", true},
    {COPIES, 403, "AccessDenied", false},
    {COPIES, 400, "ExpiredToken", false},
    // Only copies get a false 404, because the manual does not promise to see through one for a HEAD.
    {COPIES, 404, "NoSuchKey", false},
    {COPIES, 404, "NoSuchKey", false},
};

std::string draw_top_directory()
{
    const auto &objects = bucket_state().objects;

    if (objects.empty()) {
        return "";
    }

    const auto index = static_cast<std::ptrdiff_t>(random_below(objects.size()));
    const std::string &key = std::next(objects.begin(), index)->first;

    return key.substr(0, key.find('/') + 1);
}

} // namespace

Refusals::Refusals()
{
    const Kind &kind = KINDS[random_below(std::size(KINDS))];

    operations_ = kind.operations;
    status_ = kind.status;
    code_ = kind.code;
    rate_ = status_ == 404 ? 0.4 : 1;
    prefix_ = kind.may_have_prefix && chance(0.3) ? draw_top_directory() : "";
    trace("store: {} {} for the operations {:#x} below '{}'", status_, code_, operations_, prefix_);
}

// If a copy is denied again after the store has accepted a put, the manual lets the object stay
// behind when its directory is renamed. No reference of the model could follow that.
bool Refusals::spares_copy(const Request &request)
{
    const auto [entry, is_first] = refused_copies_.try_emplace(source_key(request), puts_);

    return !is_first && entry->second != puts_;
}

std::optional<Response> Refusals::answer(const Request &request)
{
    const unsigned operation = bit(request.operation);
    const std::string key = request.key.empty() ? value_of(request.query, "prefix") : request.key;

    if ((operations_ & operation) == 0 || !key.starts_with(prefix_) || !chance(rate_)) {
        puts_ += request.operation == Operation::PutObject ? 1 : 0;
        return std::nullopt;
    }
    if (operations_ == COPIES && status_ == 403 && spares_copy(request)) {
        return std::nullopt;
    }
    return error_response(status_, code_);
}

} // namespace sim::s3
