// What FaultKind::StoreRefuses does: an expired key, a changed policy, or a gateway's false 404.
#pragma once

#include <optional>

#include "store_message.h"

namespace sim::s3
{

class Refusals
{
  public:
    Refusals(); // draws which requests are refused, and how

    // The response to a request that is not executed, or none.
    std::optional<Response> answer(const Request &request);

  private:
    bool spares_copy(const Request &request);

    unsigned operations_ = 0;
    int status_ = 0;
    const char *code_ = "";
    double rate_ = 1;
    std::string prefix_;
    uint64_t puts_ = 0;                              // that were let through
    std::map<std::string, uint64_t> refused_copies_; // by source: puts_ at its first refusal
};

} // namespace sim::s3
