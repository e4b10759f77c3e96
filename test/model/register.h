// One value that several programs replace at the same time. A read may return any write that no
// other write had wholly followed when the read began.
#pragma once

#include <algorithm>

#include "content.h"
#include "fault_log.h"

namespace model
{

class Register
{
  public:
    struct Write {
        Nanos begin = 0;
        Nanos end = NEVER; // stays so if the write has failed, since it may land at any time
        int64_t size = 0;
        bool is_synced = false;
    };

    // The write whose bytes these are, all of them, or ZEROS.
    [[nodiscard]] WriteId whole_write(const std::string &bytes) const
    {
        const auto write = writes.find(first_write(bytes));

        return write != writes.end() && bytes == pattern(write->first, 0, write->second.size)
                   ? write->first
                   : ZEROS;
    }

    // A write that had replaced `id` for good before the time, or ZEROS.
    [[nodiscard]] WriteId successor(WriteId id, Nanos time, const FaultLog &faults) const
    {
        const auto later = std::ranges::find_if(writes, [&](const auto &other) {
            const Write &write = other.second;

            return write.begin > writes.at(id).end && write.end < time &&
                   (write.is_synced || !faults.may_lose_unsynced(write.begin));
        });

        return later == writes.end() ? ZEROS : later->first;
    }

    std::map<WriteId, Write> writes;
};

} // namespace model
