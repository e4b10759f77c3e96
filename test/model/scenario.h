// A scenario is a workload in one directory of the mount, together with its checks.
#pragma once

#include <deque>

#include "caller.h"
#include "content.h"
#include "run.h"
#include "text.h"

namespace model
{

constexpr const char *CONFLICT_POLICY = "goosefs.user.file.persistence.conflict"; // a mount option

// A directory tree as one mount shows it, by path.
struct Found {
    Attributes attributes;
    std::string bytes; // of a file, or the target of a link
};
using Image = std::map<std::string, Found>;

int take_image(Caller &caller, const std::string &path, bool with_bytes, Image &image);

// The mode in an object's metadata, with the type, or 0.
uint32_t stored_mode(const Object &object);
// Whether the object gives a new dataset this mode.
bool keeps_mode(const Object &object, uint32_t mode);
// The key is, or lies below, one of the names that goosefs keeps for itself.
bool is_reserved(const std::string &key);

class Scenario
{
  public:
    Scenario(Run &its_run, const Actor &actor);
    virtual ~Scenario() = default;

    // Creates the directory and its first files, durably, before any fault.
    void set_up();
    // Several actors may be in this call at once.
    virtual void step(const Step &step) = 0;
    // After the last fault: closes files, and removes those that a fault was allowed to destroy.
    virtual void quiesce() = 0;
    // Compares what a node shows with what the steps have left. It follows quiesce().
    virtual void check_mount(int node) = 0;
    [[nodiscard]] virtual bool has_other_tool() const;
    // Two copies of the file may differ in bytes that no call has confirmed.
    [[nodiscard]] virtual bool has_unconfirmed_bytes(const std::string &path) const;
    // A lost writer's truncated file may have got another name, and its object the former one.
    [[nodiscard]] virtual bool may_have_restored_object() const;

    void observe(const std::string &line, const BucketChange &change,
                 const std::optional<Object> &previous);
    // The object lies outside all scenarios, and may be a file of any of them.
    virtual void observe_aside(const BucketChange &, const std::optional<Object> &)
    {
    }
    void record(const std::string &line);
    [[nodiscard]] std::string story() const;
    [[nodiscard]] Nanos now() const;
    [[nodiscard]] std::string conflict_policy() const;
    // A program that no other task has, for as long as the pointer is held.
    std::shared_ptr<Caller> caller(int node, uint32_t uid = 0);

    // Reports a violation that leaves the scenario's reference intact.
    void report(const std::string &name, const std::string &message);
    // Reports one that does not, so the scenario ends even if the fault is a known one.
    void fail(const std::string &name, const std::string &message);
    // The same, for what a request that the bucket applied late or twice can cause.
    void fail_at_origin(const std::string &name, const std::string &message);
    // Reports that the name of a file has lost its object.
    void report_gap(const std::string &name, const std::string &message);
    [[nodiscard]] bool is_checked() const;
    // A lost file under a conflict name shows that an object has got its name back.
    void note_lost_file(const std::string &path);
    // After a power failure, report() keeps a violation back, because no scenario follows such a
    // fallback. settle_suspicion() reports it unless note_lost_file() has seen one.
    [[nodiscard]] bool has_suspicion() const;
    void settle_suspicion();

    // Returns whether the result is no error, and reports an error that no fault excuses. For a
    // call on a descriptor, `opened` is the time of its open.
    bool succeeded(const Caller &caller, int64_t result, Nanos opened = NEVER);
    // The same for a file that is never synced, which fails for good if it was lost.
    bool succeeded_unless_lost(const Caller &caller, int64_t result, Nanos opened = NEVER);
    // Repeats calls until they succeed. Returns false if the scenario has ended instead.
    bool insist(int node, const std::function<int(Caller &)> &calls);
    // Waits until each file is saved or lost. `remove` gets those that are lost.
    void await_fates(std::vector<std::string> paths,
                     const std::function<void(const std::string &)> &remove);
    // If a fault may have destroyed unsynced files, removes those that it has, and returns them.
    std::set<std::string> remove_lost_files();
    // The state that `fs stat` gives, such as PERSISTED, or an empty string.
    std::string persistence_of(const std::string &path);

    Run &run;
    const std::string root;
    const std::string write_type;

  protected:
    virtual int populate(Caller &caller);
    // The store itself refuses an upload or a copy that would replace another tool's object.
    [[nodiscard]] bool has_conditional_writes() const;
    // The run's copy of the bucket already has the change.
    virtual void check_change(const BucketChange &change,
                              const std::optional<Object> &previous) = 0;
    [[nodiscard]] bool is_excused(const Caller &caller, int64_t result, Nanos opened) const;
    // From now on a mismatch proves nothing, and ends the scenario without a violation.
    void lose_track();

    bool has_met_late_request_ = false; // it has changed one of the scenario's objects

  private:
    std::deque<std::string> story_;
    std::map<WriteId, std::set<std::string>> keys_by_write_; // that its objects have had
    std::vector<std::shared_ptr<Caller>> callers_;
    bool is_checked_ = true;
    bool has_lost_track_ = false;
    bool has_fallen_back_ = false;
    std::string suspected_name_;
    std::string suspected_message_;
};

enum class Victims : uint8_t { Node, AllNodes, AllMasters, Followers, LeaderAndWorker, Everything };

// A fault that matters most at the peak of an operation: the moment at which its step triggers
// Trigger::StepPeaks.
struct Aim {
    FaultKind kind;
    Victims victims;
    Nanos shortest;
    Nanos longest;
    Nanos longest_delay = 0;
};

struct Operation {
    std::string name;
    int weight;
    bool is_essential = false; // no seed turns it off
    std::vector<Aim> aims = {};
};

struct ScenarioKind {
    std::string name;
    int actors;
    int most_steps; // of each actor
    std::vector<Operation> operations;
    std::shared_ptr<Scenario> (*create)(Run &, const Actor &);
    // The percentages of mixed plans that have it, on a bucket and on a directory origin.
    int share = 22;
    int share_on_directory = share;
    bool strikes_own_faults = false; // and waits for their end
};

template <typename Kind> std::shared_ptr<Scenario> create_scenario(Run &run, const Actor &actor)
{
    return std::make_shared<Kind>(run, actor);
}

ScenarioKind tree_scenario();
ScenarioKind copies_scenario();
ScenarioKind locks_scenario();
ScenarioKind shared_log_scenario();
ScenarioKind replacement_scenario();
ScenarioKind name_race_scenario();
ScenarioKind checkpoints_scenario();
ScenarioKind other_tool_scenario();
ScenarioKind shuffle_scenario();
ScenarioKind obstacles_scenario();
ScenarioKind fresh_listings_scenario();
ScenarioKind sessions_scenario();

const std::vector<ScenarioKind> &scenario_kinds();
const ScenarioKind *find_scenario(const std::string &name);

} // namespace model
