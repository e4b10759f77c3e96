#include "run.h"

#include <algorithm>

#include "scenario.h"
#include "text.h"

namespace model
{

Run::Run(World &its_world, const Platform &its_platform, const Plan &its_plan,
         std::set<std::string> known, Outcome &its_outcome)
    : world(its_world), platform(its_platform), plan(its_plan), outcome(its_outcome),
      faults(its_world), known_(std::move(known))
{
}

std::string Run::record(const std::string &line)
{
    std::string dated = text(seconds(world.now()), " ", line, "\n");

    if (!has_failed()) {
        outcome.history.append(dated);
        outcome.time = world.now();
    }
    return dated;
}

void Run::report(const std::string &name, const std::string &message)
{
    if (has_failed()) {
        return;
    }
    if (is_known_fault(name)) {
        record(text("known fault ", name, ": ", message.substr(0, message.find('\n'))));
        if (shown_.insert(name).second) {
            outcome.known.append(name + "\n");
        }
        return;
    }
    record("violation " + name);
    outcome.violation.append(name);
    outcome.message.append(text(message, "\nFaults:\n", faults.describe()));
}

bool Run::is_known_fault(const std::string &name) const
{
    return known_.contains(name);
}

bool Run::has_failed() const
{
    return !outcome.violation.view().empty();
}

void Run::watch(const std::string &call, const Scenario *scenario,
                const std::function<void()> &make)
{
    const auto entry = calls_.insert(calls_.end(), {call, scenario, world.now()});

    make();
    calls_.erase(entry);
    outcome.calls++;
}

CommandResult Run::command(const std::vector<std::string> &arguments, Nanos limit,
                           Scenario *scenario)
{
    const Nanos begin = world.now();
    const CommandResult result = world.command(arguments, limit);
    std::string line = "goosefs";

    for (const std::string &argument : arguments) {
        line += " " + argument;
    }
    line += text(" = ", result.status, " after ", seconds(world.now() - begin));
    if (result.status != 0) {
        line += ": " + result.output.substr(0, std::min<size_t>(300, result.output.find('\n')));
    }
    if (scenario != nullptr) {
        scenario->record(line);
    } else {
        record(line);
    }
    return result;
}

void Run::run_together(const std::vector<std::function<void()>> &tasks)
{
    size_t running = tasks.size();

    for (const auto &task : tasks) {
        world.spawn([&] {
            task();
            running--;
        });
    }
    const auto have_ended = [&running] { return running == 0; };
    for (Nanos pause = MILLISECOND; !have_ended(); pause = std::min(2 * pause, SECOND / 2)) {
        world.sleep(pause);
    }
}

void Run::await_calm(Nanos duration)
{
    while (world.now() - duration < faults.calm_since()) {
        world.sleep(SECOND / 2);
    }
}

// Calls give up after 2 minutes, uploads are retried at most 5 minutes apart, and the masters wait
// 15 minutes for a copy that may never return.
Nanos Run::patience() const
{
    if (faults.may_lose_unsynced(0) || faults.outage(0)) {
        return 20 * MINUTE;
    }
    return faults.count() > 0 ? 8 * MINUTE : 3 * MINUTE;
}

bool Run::fills_cache() const
{
    return std::ranges::any_of(plan.actors, [this](const Actor &actor) {
        return std::ranges::any_of(
            actor.steps, [this](const Step &step) { return step.size >= plan.cache_bytes / 4; });
    });
}

uint32_t Run::new_write()
{
    return ++writes_;
}

void Run::strike(const PlannedFault &planned)
{
    Fault fault = planned.fault;

    if (planned.delay > 0) {
        world.sleep(planned.delay);
    }
    if (planned.strikes_leader) {
        fault.machines |= 1U << std::max(world.leader(), NODES);
    }
    if (planned.spares_leader) {
        fault.machines &= ~(1U << std::max(world.leader(), NODES));
    }
    if (fault.kind == FaultKind::LoseMachine && !faults.can_lose_machine()) {
        fault.kind = FaultKind::PowerFailure;
    }
    strike(fault);
}

void Run::strike(const Fault &fault)
{
    if (!faults_may_begin_) {
        return;
    }

    const std::string name = text(name_of(fault.kind), " ", machine_list(fault.machines));
    const size_t index = faults.begin(fault);
    longest_fault_ = std::max(longest_fault_, fault.duration);
    outcome.faults++;
    record(text("fault begins: ", name, " for ", seconds(fault.duration)));
    world.strike(fault);
    faults.end(index);
    record("fault ends: " + name);
}

void Run::trigger(Trigger event, int number)
{
    for (const PlannedFault &planned : plan.faults) {
        if (planned.trigger == event && planned.number == number) {
            world.spawn([this, &planned] { strike(planned); });
        }
    }
}

void Run::observe(const BucketChange &change)
{
    const auto owner = scenarios.find(change.key.substr(0, change.key.find('/')));
    const auto old = bucket.find(change.key);
    const std::optional<Object> previous =
        old == bucket.end() ? std::nullopt : std::optional(old->second);
    std::string line = text(change.by_other_tool ? "other tool " : "bucket ",
                            change.object ? "put " : "delete ", change.key);

    if (change.object) {
        line +=
            text(": ", change.object->bytes->size(), " bytes, first write ",
                 first_write(*change.object->bytes), ", mode ", octal(stored_mode(*change.object)));
        bucket[change.key] = *change.object;
    } else if (previous) {
        bucket.erase(old);
    } else {
        return;
    }
    last_bucket_change = world.now();
    if (faults_may_begin_) {
        trigger(Trigger::BucketChanges, ++bucket_changes_);
    }

    if (owner == scenarios.end()) {
        record(line);
        // Write-back breaks a circle of renames by moving an object to the bucket's root.
        for (const auto &[directory, scenario] : scenarios) {
            if (change.key.starts_with(".goosefs-moved-") && scenario->is_checked()) {
                scenario->observe_aside(change, previous);
            }
        }
    } else {
        owner->second->observe(line, change, previous);
    }
}

void Run::act(const Actor &actor)
{
    Scenario &scenario = *scenarios.at(actor.directory);

    for (Step step : actor.steps) {
        if (step.pause > 0) {
            world.sleep(step.pause);
        }
        if (!scenario.is_checked() || world.now() > deadline_ + longest_fault_) {
            break;
        }
        // What the other nodes do while one is down is more telling than a wait for that node.
        for (int i = 0; i < NODES && !faults.has_mount(step.node); i++) {
            step.node = (step.node + 1) % NODES;
        }
        scenario.record(text("step ", step.id, " ", step.operation));
        trigger(Trigger::StepBegins, step.id);
        scenario.step(step);
        trigger(Trigger::StepEnds, step.id);
        outcome.steps++;
    }
}

void Run::perform()
{
    std::vector<std::function<void()>> actors;

    for (const Actor &actor : plan.actors) {
        if (!scenarios.contains(actor.directory)) {
            scenarios[actor.directory] = find_scenario(actor.scenario)->create(*this, actor);
            scenarios[actor.directory]->set_up();
        }
        actors.emplace_back([this, &actor] { act(actor); });
    }

    const bool has_own_faults = std::ranges::any_of(plan.actors, [](const Actor &actor) {
        return find_scenario(actor.scenario)->strikes_own_faults;
    });
    deadline_ = world.now() + platform.run_time + (has_own_faults ? platform.longest_fault : 0);
    faults_may_begin_ = true;
    trigger(Trigger::Start, 0);
    run_together(actors);
    if (!plan.faults.empty()) {
        world.sleep(4 * SECOND); // for the faults that aim at the write-back of the last steps
    }
    faults_may_begin_ = false;
    await_calm(0);

    record("the steps and faults have ended");
    check_ending(*this);
    is_done_ = true;
}

void Run::check_progress()
{
    const Nanos now = world.now();

    for (const std::string &crash : world.crashes()) {
        const bool is_full =
            crash.contains("cannot start") && crash.contains("No space left on device");
        report(is_full ? "process.no-start-on-full-disk" : "process.crashed", crash);
    }
    for (const Call &call : calls_) {
        if (now - std::max(call.begin, faults.calm_since()) > patience()) {
            report("hang." + call.text.substr(0, call.text.find(' ')),
                   text(call.text, " began at ", seconds(call.begin), " and has not returned",
                        call.scenario->story()));
        }
    }
    if (now - std::max(deadline_ + longest_fault_, faults.calm_since()) > 5 * patience()) {
        report("hang.run", "calls return, but the run does not reach its end");
    }
}

void Run::execute()
{
    world.bucket().observe([this](const BucketChange &change) { observe(change); });
    world.spawn([this] { perform(); });
    while (!is_done_ && !has_failed()) {
        world.sleep(SECOND / 2);
        check_progress();
    }
    outcome.has_ended = true;
}

void run_plan(World &world, const Platform &platform, const Plan &plan,
              const std::set<std::string> &known, Outcome &outcome)
{
    // Tasks and the observer still use the run after a violation, until the process exits.
    static Run *run;

    run = new Run(world, platform, plan, known, outcome);
    run->execute();
}

} // namespace model
