// Makes a plan from a seed. Each seed turns on its own subset of operations and faults (swarm
// testing), because a mix of everything rarely reaches the deep states of any one feature.
#include <algorithm>
#include <bit>

#include "fault_log.h"
#include "plan.h"
#include "scenario.h"
#include "splitmix.h"
#include "text.h"

namespace model
{
namespace
{

class Random
{
  public:
    explicit Random(uint64_t seed) : state_(seed)
    {
    }

    int64_t below(int64_t limit)
    {
        return static_cast<int64_t>(splitmix(state_) % static_cast<uint64_t>(limit));
    }

    int64_t between(int64_t low, int64_t high)
    {
        return low + below(high - low + 1);
    }

    bool percent(int chance)
    {
        return below(100) < chance;
    }

    // Each power of two in the range is equally likely.
    int64_t log_uniform(int64_t low, int64_t high)
    {
        const int64_t bits =
            between(std::bit_width<uint64_t>(std::min(low, high)), std::bit_width<uint64_t>(high));
        const int64_t top = (int64_t{1} << bits) - 1;

        return between(std::min(high, std::max(low, top / 2 + 1)), std::min(high, top));
    }

    // Plans print times in microseconds.
    Nanos time(Nanos low, Nanos high)
    {
        return log_uniform(low / MICROSECOND, std::max<Nanos>(1, high / MICROSECOND)) * MICROSECOND;
    }

    size_t weighted(const std::vector<int64_t> &weights)
    {
        int64_t rest = below(std::ranges::fold_left(weights, int64_t{0}, std::plus()));
        size_t index = 0;

        while ((rest -= weights[index]) >= 0) {
            index++;
        }
        return index;
    }

  private:
    uint64_t state_;
};

class Generator
{
  public:
    Generator(uint64_t seed, const Platform &platform) : random_(seed), platform_(platform)
    {
        plan_.seed = seed;
        plan_.cache_bytes = platform.cache_bytes;
    }

    Plan generate();

  private:
    void add_scenario(const ScenarioKind &kind);
    void add_steps(Actor &actor, const ScenarioKind &kind, const std::vector<int64_t> &weights);
    int64_t choose_size(const Actor &actor, const Step &step);
    void add_faults();
    void add_aimed_fault(const Step &step, const Aim &aim);
    void add_aimed_faults(int64_t count);
    void plan_for_copies();
    void plan_for_names();
    void choose_conflict_policy();
    void plan_for_sessions();
    void choose_trigger(PlannedFault &planned, int &node);
    void choose_machines(PlannedFault &planned, int node);
    Nanos choose_duration(FaultKind kind);

    Random random_;
    const Platform &platform_;
    Plan plan_;
    int steps_ = 0;
    Nanos longest_pause_ = 0;
    Nanos span_ = SECOND; // the pauses of the slowest actor
    int64_t largest_size_ = 0;
    int large_files_ = 0;
    int long_faults_ = 0;
};

int64_t Generator::choose_size(const Actor &actor, const Step &step)
{
    // Nothing frees the room of MUST_CACHE files, and ENOSPC would be the right answer.
    if (actor.write_type == "MUST_CACHE") {
        return random_.log_uniform(1, std::min(largest_size_, plan_.cache_bytes / 512));
    }
    if (step.operation == "create" && large_files_ > 0 && random_.percent(15)) {
        large_files_--;
        return random_.between(plan_.cache_bytes / 4, plan_.cache_bytes * 5 / 4);
    }
    const int64_t size = random_.log_uniform(random_.percent(30) ? 1 : 512, largest_size_);
    return random_.percent(12) ? size / 4096 * 4096 : size;
}

void Generator::add_steps(Actor &actor, const ScenarioKind &kind,
                          const std::vector<int64_t> &weights)
{
    const int64_t count = random_.between(kind.most_steps / 4, kind.most_steps);
    // An actor that stays on a node gets delegations, and one that moves has them recalled.
    const int moves = static_cast<int>(random_.log_uniform(2, 100));
    const int pauses = static_cast<int>(random_.between(10, 80));
    int node = static_cast<int>(random_.below(NODES));
    Nanos total = 0;

    while (std::ssize(actor.steps) < count && total < platform_.run_time) {
        Step step;

        node = random_.percent(moves) ? static_cast<int>(random_.below(NODES)) : node;
        step.id = ++steps_;
        if (random_.percent(pauses)) {
            step.pause = random_.time(random_.percent(50) ? MILLISECOND : longest_pause_ / 16,
                                      longest_pause_);
        }
        if (random_.below(150) == 0) {
            step.pause = random_.time(platform_.run_time / 16, platform_.run_time / 2);
        }
        step.operation = kind.operations[random_.weighted(weights)].name;
        step.node = node;
        step.subject = random_.percent(35) ? 0 : random_.below(1000);
        step.target = random_.below(100000);
        step.variant = random_.below(10000);
        step.size = choose_size(actor, step);
        total += step.pause;
        actor.steps.push_back(step);
    }
    span_ = std::max(span_, total);
}

void Generator::add_scenario(const ScenarioKind &kind)
{
    const std::string directory = text(kind.name, plan_.actors.size());
    const int share = static_cast<int>(random_.between(25, 90));
    const char *write_type = "ASYNC_THROUGH";
    std::vector<int64_t> weights;

    for (const Operation &operation : kind.operations) {
        const bool is_on = operation.is_essential || random_.percent(share);

        weights.push_back(is_on ? operation.weight * random_.log_uniform(1, 7) : 0);
    }
    if (kind.name == "tree" && random_.percent(20)) {
        write_type = random_.percent(50) ? "CACHE_THROUGH" : "MUST_CACHE";
    }
    if (kind.name == "sessions" && random_.percent(50)) {
        write_type = "CACHE_THROUGH";
    }
    for (int i = 0; i < kind.actors; i++) {
        add_steps(plan_.actors.emplace_back(kind.name, directory, write_type), kind, weights);
    }
}

void Generator::choose_trigger(PlannedFault &planned, int &node)
{
    // A second fault beside the first, or during the recovery from it.
    if (!plan_.faults.empty() && random_.percent(35)) {
        const PlannedFault &first = plan_.faults.back();

        planned.trigger = first.trigger;
        planned.number = first.number;
        planned.delay = first.delay + (random_.percent(40) ? first.fault.duration : 0);
        planned.delay += random_.percent(30) ? 0 : random_.time(100 * MICROSECOND, 8 * SECOND);
        return;
    }

    const Actor &actor = plan_.actors[random_.below(std::ssize(plan_.actors))];
    const Step &step = actor.steps[random_.below(std::ssize(actor.steps))];
    planned.trigger = static_cast<Trigger>(random_.weighted({1, 3, 3, 3}));
    switch (planned.trigger) {
    case Trigger::Start: planned.delay = random_.below(span_ / MICROSECOND) * MICROSECOND; break;
    case Trigger::StepBegins:
    case Trigger::StepPeaks:
    case Trigger::StepEnds:
        planned.number = step.id;
        planned.delay =
            random_.time(20 * MICROSECOND,
                         planned.trigger == Trigger::StepBegins ? 50 * MILLISECOND : 4 * SECOND);
        node = random_.percent(60) ? step.node : node;
        break;
    case Trigger::BucketChanges:
        planned.number = static_cast<int>(random_.between(1, steps_ / 4 + 1));
        planned.delay = random_.percent(60) ? 0 : random_.time(20 * MICROSECOND, 100 * MILLISECOND);
        break;
    }
}

void Generator::choose_machines(PlannedFault &planned, int node)
{
    unsigned &machines = planned.fault.machines;

    switch (planned.fault.kind) {
    case FaultKind::KillClient:
    case FaultKind::FreezeClient:
    case FaultKind::LoseMount: machines = random_.percent(85) ? 1U << node : ALL_NODES; return;
    case FaultKind::LoseMachine: machines = 1U << node; return;
    case FaultKind::ClockJump:
    case FaultKind::StoreAway:
    case FaultKind::StoreSlow:
    case FaultKind::StoreRefuses:
    case FaultKind::StoreFaulty: return;
    default: break;
    }

    const int64_t everything = planned.fault.kind == FaultKind::Partition ? 0 : 2;
    switch (random_.weighted({4, 4, 1, 1, 1, 2, everything})) {
    case 0: machines = 1U << node; break;
    case 1: planned.strikes_leader = true; break;
    case 2:
        machines = 1U << node;
        planned.strikes_leader = true;
        break;
    case 3: machines = ALL_NODES; break;
    case 4: machines = ALL_MASTERS; break;
    case 5: machines = random_.between(1, (ALL_NODES | ALL_MASTERS) - 1); break;
    default: machines = ALL_NODES | ALL_MASTERS; break;
    }
}

Nanos Generator::choose_duration(FaultKind kind)
{
    if (kind == FaultKind::KillClient) {
        return 0;
    }
    if (long_faults_ > 0 && random_.percent(40)) {
        long_faults_--;
        return random_.time(std::min(MINUTE, platform_.longest_fault), platform_.longest_fault);
    }
    return random_.time(is_of_store(kind) ? 2 * SECOND : 100 * MILLISECOND,
                        std::min(30 * SECOND, platform_.longest_fault));
}

void Generator::add_faults()
{
    // In the order of FaultKind.
    std::vector<int64_t> weights = {4, 4, 1, 2, 2, 4, 1, 1, 1, 2, 4, 2, 1, 1, 1};
    weights.resize(static_cast<size_t>(platform_.last_fault) + 1);
    const size_t certain = random_.weighted(weights);

    for (size_t kind = 0; kind < weights.size(); kind++) {
        weights[kind] *= kind == certain || random_.percent(30) ? random_.between(1, 4) : 0;
    }
    long_faults_ = random_.percent(35) ? 2 : 0;
    for (int64_t count = random_.percent(10) ? 0 : random_.log_uniform(2, 15); count > 0; count--) {
        PlannedFault planned;
        int node = static_cast<int>(random_.below(NODES));

        planned.fault.kind = static_cast<FaultKind>(random_.weighted(weights));
        planned.fault.duration = choose_duration(planned.fault.kind);
        choose_trigger(planned, node);
        choose_machines(planned, node);
        plan_.faults.push_back(planned);
    }
}

// That scenario strikes its own faults, which the others could not tell from violations.
void Generator::plan_for_copies()
{
    add_scenario(*find_scenario("copies"));
    plan_.actors.back().write_type = random_.percent(25) ? "MUST_CACHE" : "ASYNC_THROUGH";
}

// Write-back of names has its deep states where a step has failed halfway and the names change again.
// So several small trees change side by side, while the store is faulty most of the time.
void Generator::plan_for_names()
{
    constexpr FaultKind KINDS[] = {FaultKind::StoreFaulty, FaultKind::StoreRefuses,
                                   FaultKind::StoreSlow};
    const std::vector<int64_t> weights = {random_.percent(75) ? 8 : 0, random_.between(1, 6),
                                          random_.between(0, 1)};

    longest_pause_ = random_.time(SECOND, 8 * SECOND);
    for (const char *name : {"shuffle", "shuffle", "shuffle", "shuffle", "shuffle", "obstacles"}) {
        add_scenario(*find_scenario(name));
    }
    for (Nanos time = 0; time < span_; time += random_.time(200 * MILLISECOND, 10 * SECOND)) {
        PlannedFault &planned = plan_.faults.emplace_back();

        planned.fault = {KINDS[random_.weighted(weights)], 0,
                         random_.time(2 * SECOND, 20 * SECOND)};
        planned.delay = time;
        time += planned.fault.duration;
    }
    for (int64_t count = random_.percent(50) ? random_.between(1, 6) : 0; count > 0; count--) {
        plan_.faults.push_back({.fault = {FaultKind::KillServer, 0, SECOND},
                                .strikes_leader = true,
                                .trigger = Trigger::BucketChanges,
                                .number = static_cast<int>(random_.between(1, steps_ / 2 + 1))});
    }
}

// With `fail`, the conflicts that no scenario resolves would stop write-back for good.
void Generator::choose_conflict_policy()
{
    const bool has_false_conflicts =
        std::ranges::any_of(plan_.faults, [](const PlannedFault &planned) {
            return planned.fault.kind == FaultKind::StoreFaulty ||
                   planned.fault.kind == FaultKind::StoreSlow;
        });

    if (random_.percent(25)) {
        plan_.mount_options[CONFLICT_POLICY] = "overwrite";
    } else if (!has_false_conflicts &&
               !std::ranges::contains(plan_.actors, "other-tool", &Actor::scenario) &&
               random_.percent(25)) {
        plan_.mount_options[CONFLICT_POLICY] = "fail";
    }
}

void Generator::add_aimed_fault(const Step &step, const Aim &aim)
{
    // In the order of Victims.
    const unsigned machines[] = {
        1U << step.node,         ALL_NODES, ALL_MASTERS, ALL_MASTERS, 1U << random_.below(NODES),
        ALL_NODES | ALL_MASTERS,
    };
    PlannedFault planned = {
        .fault = {aim.kind, machines[static_cast<size_t>(aim.victims)],
                  aim.longest > 0 ? random_.time(aim.shortest, aim.longest) : 0},
        .strikes_leader = aim.victims == Victims::LeaderAndWorker,
        .spares_leader = aim.victims == Victims::Followers,
        .trigger = Trigger::StepPeaks,
        .number = step.id,
        .delay =
            aim.longest_delay > 0 ? random_.time(aim.longest_delay / 32, aim.longest_delay) : 0,
    };

    plan_.faults.push_back(planned);
    // A master has reserved room for hours of a run, and gives that up only when it restarts.
    if (aim.kind == FaultKind::FullDisk && aim.victims == Victims::AllMasters) {
        planned.fault.kind = FaultKind::KillServer;
        planned.fault.duration = 100 * MILLISECOND;
        plan_.faults.push_back(planned);
    }
}

void Generator::add_aimed_faults(int64_t count)
{
    std::vector<std::pair<const Step *, const std::vector<Aim> *>> targets;

    for (const Actor &actor : plan_.actors) {
        for (const Step &step : actor.steps) {
            const auto operation = std::ranges::find(find_scenario(actor.scenario)->operations,
                                                     step.operation, &Operation::name);

            if (!operation->aims.empty()) {
                targets.emplace_back(&step, &operation->aims);
            }
        }
    }
    for (; count > 0 && !targets.empty(); count--) {
        const auto target = targets.begin() + random_.below(std::ssize(targets));
        const Aim &aim = (*target->second)[random_.below(std::ssize(*target->second))];

        if (aim.kind <= platform_.last_fault && aim.longest <= platform_.longest_fault) {
            add_aimed_fault(*target->first, aim);
        }
        targets.erase(target);
    }
}

// Without other faults, whose allowances would hide the effect of the aimed ones.
void Generator::plan_for_sessions()
{
    add_scenario(*find_scenario("sessions"));
    add_aimed_faults(random_.percent(20) ? 0 : std::ssize(plan_.actors.back().steps) * 2 / 3);
}

Plan Generator::generate()
{
    plan_.ends_with_persist = random_.percent(60);
    plan_.origin = platform_.origins[random_.below(std::ssize(platform_.origins))];
    if (random_.percent(10)) {
        plan_.properties["goosefs.fuse.delegation.enabled"] = "false";
    }
    if (random_.percent(20)) {
        plan_.properties["goosefs.user.file.persistence.initial.wait.time"] = "100ms";
    }
    longest_pause_ = random_.time(platform_.run_time / 300, platform_.run_time / 12);
    largest_size_ = random_.log_uniform(std::min<int64_t>(16384, plan_.cache_bytes / 32),
                                        plan_.cache_bytes / 32);
    large_files_ = random_.percent(12) ? 2 : 0;

    if (platform_.inspector != nullptr && plan_.seed % 4 == 0) {
        plan_for_copies();
        return plan_;
    }
    if (platform_.last_fault >= FaultKind::StoreRefuses && plan_.seed % 4 == 1) {
        plan_for_names();
        choose_conflict_policy();
        return plan_;
    }
    if (plan_.seed % 8 == 2) {
        plan_for_sessions();
        return plan_;
    }
    for (const ScenarioKind &kind : scenario_kinds()) {
        const int share = plan_.origin == Origin::Directory ? kind.share_on_directory : kind.share;
        const int64_t count = kind.name == "tree" ? random_.between(1, 3) : random_.percent(share);

        for (int64_t i = 0; i < count; i++) {
            add_scenario(kind);
        }
    }
    add_faults();
    add_aimed_faults(random_.below(4));
    choose_conflict_policy();
    return plan_;
}

} // namespace

Plan generate_plan(uint64_t seed, const Platform &platform)
{
    return Generator(seed, platform).generate();
}

} // namespace model
