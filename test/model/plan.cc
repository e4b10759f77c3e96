// The text form of a plan.
#include "plan.h"

#include <algorithm>
#include <cmath>
#include <sstream>

#include "scenario.h"
#include "text.h"

namespace model
{
namespace
{

constexpr const char *FAULT_NAMES[] = {
    "kill-client",   "kill-server",   "freeze-client", "freeze-server", "partition",
    "power-failure", "lose-machine",  "lose-mount",    "store-away",    "store-slow",
    "store-faulty",  "store-refuses", "full-disk",     "hung-disk",     "clock-jump",
};
constexpr const char *ORIGIN_NAMES[] = {"s3", "s3-without-conditions", "s3-with-opaque-tags",
                                        "directory"};
constexpr const char *TRIGGER_NAMES[] = {"start", "step-begins", "step-ends", "bucket-change",
                                         "step-peaks"};

template <typename Enum, size_t COUNT>
bool read_name(std::istream &in, const char *const (&names)[COUNT], Enum &value)
{
    std::string word;

    in >> word;
    const size_t index = std::ranges::find(names, word) - names;
    value = static_cast<Enum>(index % COUNT);
    return index < COUNT;
}

bool read_time(std::istream &in, Nanos &time)
{
    double value = -1;

    in >> value;
    time = std::llround(value * 1e6) * MICROSECOND;
    return in && value >= 0;
}

bool read_fault(std::istream &in, PlannedFault &planned)
{
    std::string machines;

    if (!read_name(in, FAULT_NAMES, planned.fault.kind) || !(in >> machines)) {
        return false;
    }
    for (const char machine : machines) {
        if (machine >= '0' && machine < '0' + MACHINES) {
            planned.fault.machines |= 1U << (machine - '0');
        } else if (machine == 'L') {
            planned.strikes_leader = true;
        } else if (machine == 'F') {
            planned.spares_leader = true;
        } else if (machine != '-') {
            return false;
        }
    }
    return read_time(in, planned.fault.duration) && read_name(in, TRIGGER_NAMES, planned.trigger) &&
           in >> planned.number && read_time(in, planned.delay);
}

bool read_step(std::istream &in, Actor &actor)
{
    Step &step = actor.steps.emplace_back();

    return in >> step.id && read_time(in, step.pause) &&
           in >> step.operation >> step.node >> step.subject >> step.target >> step.variant >>
               step.size &&
           step.node >= 0 && step.node < NODES && step.size >= 0 &&
           std::ranges::contains(find_scenario(actor.scenario)->operations, step.operation,
                                 &Operation::name);
}

bool read_line(std::istream &in, Plan &plan)
{
    std::string word;

    if (!(in >> word) || word[0] == '#') {
        return true;
    }
    if (word == "seed") {
        return !!(in >> plan.seed);
    }
    if (word == "cache") {
        return !!(in >> plan.cache_bytes);
    }
    if (word == "end") {
        in >> word;
        plan.ends_with_persist = word == "persist";
        return plan.ends_with_persist || word == "wait";
    }
    if (word == "property") {
        return in >> word && in >> plan.properties[word];
    }
    if (word == "origin") {
        return read_name(in, ORIGIN_NAMES, plan.origin);
    }
    if (word == "option") {
        return in >> word && in >> plan.mount_options[word];
    }
    if (word == "actor") {
        Actor &actor = plan.actors.emplace_back();

        return in >> actor.scenario >> actor.directory >> actor.write_type &&
               find_scenario(actor.scenario) != nullptr;
    }
    if (word == "step") {
        return !plan.actors.empty() && read_step(in, plan.actors.back());
    }
    return word == "fault" && read_fault(in, plan.faults.emplace_back());
}

} // namespace

const char *name_of(FaultKind kind)
{
    return FAULT_NAMES[static_cast<size_t>(kind)];
}

std::string machine_list(unsigned machines)
{
    std::string list;

    for (int machine = 0; machine < MACHINES; machine++) {
        list += (machines >> machine & 1) != 0 ? text(machine) : "";
    }
    return list.empty() ? "-" : list;
}

std::string print_plan(const Plan &plan)
{
    std::string lines = text("seed ", plan.seed, "\ncache ", plan.cache_bytes, "\nend ",
                             plan.ends_with_persist ? "persist" : "wait", "\n");

    for (const auto &[name, value] : plan.properties) {
        lines += text("property ", name, " ", value, "\n");
    }
    lines += text("origin ", ORIGIN_NAMES[static_cast<size_t>(plan.origin)], "\n");
    for (const auto &[name, value] : plan.mount_options) {
        lines += text("option ", name, " ", value, "\n");
    }
    lines += "# step ID PAUSE OPERATION NODE SUBJECT TARGET VARIANT SIZE\n";
    for (const Actor &actor : plan.actors) {
        lines += text("actor ", actor.scenario, " ", actor.directory, " ", actor.write_type, "\n");
        for (const Step &step : actor.steps) {
            lines += text("  step ", step.id, " ", seconds(step.pause), " ", step.operation, " ",
                          step.node, " ", step.subject, " ", step.target, " ", step.variant, " ",
                          step.size, "\n");
        }
    }
    lines += "# fault KIND MACHINES DURATION TRIGGER NUMBER DELAY; L adds the leader's machine, "
             "and F spares it\n";
    for (const PlannedFault &planned : plan.faults) {
        lines +=
            text("fault ", name_of(planned.fault.kind), " ", machine_list(planned.fault.machines),
                 planned.strikes_leader  ? "L "
                 : planned.spares_leader ? "F "
                                         : " ",
                 seconds(planned.fault.duration), " ",
                 TRIGGER_NAMES[static_cast<size_t>(planned.trigger)], " ", planned.number, " ",
                 seconds(planned.delay), "\n");
    }
    return lines;
}

std::string parse_plan(const std::string &lines, Plan &plan)
{
    std::istringstream all(lines);
    std::string line;

    for (int number = 1; std::getline(all, line); number++) {
        std::istringstream in(line);

        if (!read_line(in, plan)) {
            return text("line ", number, " is malformed: ", line);
        }
    }
    return plan.cache_bytes > 0 ? "" : "the line `cache BYTES` is missing";
}

} // namespace model
