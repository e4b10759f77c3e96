// What a run leaves for the process that forked it. It lies in shared memory, so that a run which
// crashes or hangs still has its history.
#pragma once

#include <set>

#include "plan.h"

namespace model
{

// Keeps the first CAPACITY bytes of what is appended.
template <size_t CAPACITY> class SharedText
{
  public:
    void append(std::string_view more)
    {
        length_ += more.copy(bytes_ + length_, CAPACITY - length_);
    }

    [[nodiscard]] std::string_view view() const
    {
        return {bytes_, length_};
    }

  private:
    size_t length_;
    char bytes_[CAPACITY];
};

// All zeros is its initial state.
struct Outcome {
    bool has_ended;
    int64_t steps;
    int64_t calls;
    int64_t faults;
    int64_t undecided; // scenarios whose state a fault has left open, so that their checks ended
    Nanos time;
    SharedText<256> violation; // its name
    SharedText<1 << 16> message;
    SharedText<1 << 16> known; // a line for each known fault that has shown
    SharedText<1 << 25> history;
};

// Runs the plan and its checks, as the body of a platform. The names in `known` end no run.
void run_plan(World &world, const Platform &platform, const Plan &plan,
              const std::set<std::string> &known, Outcome &outcome);

} // namespace model
