// Runs plans in child processes, several at a time, and shrinks those that fail.
#pragma once

#include <list>

#include "outcome.h"

namespace model
{

struct Result {
    Plan plan;
    std::string violation; // empty if the run has passed
    std::string message;
    std::string history;
    std::string directory; // of the logs, which stay only after a violation
    std::set<std::string> known;
    int64_t steps = 0;
    int64_t calls = 0;
    int64_t faults = 0;
    int64_t undecided = 0;
    Nanos time = 0;
};

class Runner
{
  public:
    struct Options {
        std::set<std::string> known;
        std::string directory;
        size_t jobs = 1;
        bool verbose = false;
    };

    Runner(const Platform &platform, Options options);
    Runner(const Runner &) = delete;
    ~Runner();

    [[nodiscard]] bool is_full() const;
    [[nodiscard]] bool is_idle() const;
    void start(const Plan &plan);
    // Returns the result of whichever child ends next.
    Result wait();
    // Kills the children, and drops their results.
    void cancel();

  private:
    struct Child {
        int pid;
        Plan plan;
        Outcome *outcome;
        std::string directory;
        Nanos deadline;
    };

    [[noreturn]] void be_child(const Child &child) const;
    static Result collect(const Child &child, int status, bool is_late);

    const Platform &platform_;
    const Options options_;
    std::list<Child> children_;
    int started_ = 0;
};

Nanos wall_clock();

// Returns the result of the shortest plan with the same violation that it finds within the time.
Result shrink(Runner &runner, Result failure, Nanos limit);

} // namespace model
