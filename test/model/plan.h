// All that one run does, as plain data. Steps choose their operands modulo the state that they
// find, so every subset of a plan is a valid plan.
#pragma once

#include "world.h"

namespace model
{

struct Step {
    int id = 0;      // unique in the plan
    Nanos pause = 0; // before the step
    std::string operation;
    int node = 0;
    uint32_t subject = 0; // chooses what the step acts on
    uint32_t target = 0;  // chooses a new name or an offset
    uint32_t variant = 0; // chooses flags, modes and the size of calls
    int64_t size = 0;
};

// Actors run side by side. Those of one directory share its scenario.
struct Actor {
    std::string scenario;
    std::string directory;
    std::string write_type;
    std::vector<Step> steps;
};

enum class Trigger : uint8_t { Start, StepBegins, StepEnds, BucketChanges, StepPeaks };

struct PlannedFault {
    Fault fault;
    bool strikes_leader = false; // in addition to the fault's machines
    bool spares_leader = false;
    Trigger trigger = Trigger::Start;
    int number = 0; // the id of the step, or the count of changes
    Nanos delay = 0;
};

struct Plan {
    uint64_t seed = 0;
    int64_t cache_bytes = 0;
    bool ends_with_persist = false; // otherwise write-back has to finish by itself
    std::map<std::string, std::string> properties;
    Origin origin = Origin::S3;
    std::map<std::string, std::string> mount_options;
    std::vector<Actor> actors;
    std::vector<PlannedFault> faults;
};

Plan generate_plan(uint64_t seed, const Platform &platform);

const char *name_of(FaultKind kind);
std::string machine_list(unsigned machines);
std::string print_plan(const Plan &plan);
// Returns an empty string, or what is wrong with which line.
std::string parse_plan(const std::string &lines, Plan &plan);

} // namespace model
