// One run of a plan: its actors and faults, the history, and the verdict.
#pragma once

#include <list>

#include "fault_log.h"
#include "outcome.h"

namespace model
{

class Scenario;

class Run
{
  public:
    Run(World &its_world, const Platform &its_platform, const Plan &its_plan,
        std::set<std::string> known, Outcome &its_outcome);

    // Returns at the first violation that is not known, or after the last check.
    void execute();

    // Adds a line to the history, and returns it with its time.
    std::string record(const std::string &line);
    void report(const std::string &name, const std::string &message);
    [[nodiscard]] bool has_failed() const;
    [[nodiscard]] bool is_known_fault(const std::string &name) const;

    // Makes a call of the world that has to return once the faults have ended.
    void watch(const std::string &call, const Scenario *scenario,
               const std::function<void()> &make);
    CommandResult command(const std::vector<std::string> &arguments, Nanos limit,
                          Scenario *scenario);
    void run_together(const std::vector<std::function<void()>> &tasks);
    // Returns when the fault has ended. After the last step it does nothing.
    void strike(const Fault &fault);
    // Returns when no fault has been active for this long.
    void await_calm(Nanos duration);
    // How long the cluster may take for anything after the last fault.
    [[nodiscard]] Nanos patience() const;
    // The plan writes more than the cache holds beside other files.
    [[nodiscard]] bool fills_cache() const;
    uint32_t new_write();
    // Starts the faults that wait for the event. They begin when the calling task next waits.
    void trigger(Trigger event, int number);

    World &world;
    const Platform &platform;
    const Plan &plan;
    Outcome &outcome;
    FaultLog faults;
    std::map<std::string, Object> bucket;
    Nanos last_bucket_change = 0;
    std::map<std::string, std::shared_ptr<Scenario>> scenarios; // by directory

  private:
    struct Call {
        std::string text;
        const Scenario *scenario;
        Nanos begin;
    };

    void perform();
    void act(const Actor &actor);
    void strike(const PlannedFault &planned);
    void observe(const BucketChange &change);
    void check_progress();

    const std::set<std::string> known_;
    std::set<std::string> shown_;
    std::list<Call> calls_;
    Nanos deadline_ = NEVER; // for the start of a step
    Nanos longest_fault_ = 0;
    bool faults_may_begin_ = false;
    bool is_done_ = false;
    int bucket_changes_ = 0;
    uint32_t writes_ = 0;
};

// The checks after the last step and fault.
void check_ending(Run &run);

} // namespace model
