// Shortens a failing plan: drops actors, faults, and ever shorter runs of steps, and keeps each
// change after which the same violation still shows.
#include <algorithm>
#include <filesystem>

#include "runner.h"

namespace model
{
namespace
{

// Returns false if it has changed nothing.
using Cut = std::function<bool(Plan &)>;

// A fault that was tied to a dropped step would never begin.
void drop_idle_faults(Plan &plan)
{
    std::erase_if(plan.actors, [](const Actor &actor) { return actor.steps.empty(); });
    std::erase_if(plan.faults, [&](const PlannedFault &planned) {
        return (planned.trigger == Trigger::StepBegins || planned.trigger == Trigger::StepEnds) &&
               std::ranges::none_of(plan.actors, [&](const Actor &actor) {
                   return std::ranges::contains(actor.steps, planned.number, &Step::id);
               });
    });
}

// Steps that trigger a fault stay, unless `with_triggers`.
Cut drop_steps(int first, int last, bool with_triggers)
{
    return [=](Plan &plan) {
        const auto is_dropped = [&](const Step &step) {
            const bool is_trigger =
                std::ranges::any_of(plan.faults, [&](const PlannedFault &planned) {
                    return planned.number == step.id && (planned.trigger == Trigger::StepBegins ||
                                                         planned.trigger == Trigger::StepEnds);
                });

            return step.id >= first && step.id <= last && (with_triggers || !is_trigger);
        };
        size_t dropped = 0;

        for (Actor &actor : plan.actors) {
            dropped += std::erase_if(actor.steps, is_dropped);
        }
        drop_idle_faults(plan);
        return dropped > 0;
    };
}

std::vector<Cut> cuts_of_faults(const Plan &plan)
{
    std::vector<Cut> cuts = {
        [](Plan &shorter) {
            return std::erase_if(shorter.faults, [](const auto &) { return true; }) > 0;
        },
        [](Plan &shorter) {
            return std::erase_if(shorter.properties, [](const auto &) { return true; }) > 0;
        },
    };

    for (const PlannedFault &planned : plan.faults) {
        cuts.emplace_back([planned](Plan &shorter) {
            return std::erase_if(shorter.faults, [&](const PlannedFault &other) {
                       return other.fault.kind == planned.fault.kind &&
                              other.number == planned.number && other.delay == planned.delay;
                   }) > 0;
        });
    }
    return cuts;
}

std::vector<Cut> cuts_of_actors(const Plan &plan)
{
    std::vector<Cut> cuts;

    for (const Actor &actor : plan.actors) {
        if (!actor.steps.empty()) {
            cuts.push_back(drop_steps(actor.steps.front().id, actor.steps.back().id, false));
        }
    }
    return cuts;
}

// From the end, since a step's operands depend only on the steps before it.
std::vector<Cut> cuts_of_steps(const Plan &plan, size_t length)
{
    std::vector<Cut> cuts;

    for (const Actor &actor : plan.actors) {
        for (size_t end = actor.steps.size(); end > 0; end -= std::min(end, length)) {
            cuts.push_back(drop_steps(actor.steps[end - std::min(end, length)].id,
                                      actor.steps[end - 1].id, length == 1));
        }
    }
    return cuts;
}

class Shrinker
{
  public:
    Shrinker(Runner &runner, Result failure, Nanos limit)
        : best(std::move(failure)), runner_(runner), deadline_(wall_clock() + limit)
    {
    }

    // Returns whether the plan has become shorter.
    bool try_cuts(const std::vector<Cut> &cuts);

    Result best;

  private:
    Runner &runner_;
    const Nanos deadline_;
};

bool Shrinker::try_cuts(const std::vector<Cut> &cuts)
{
    bool has_shrunk = false;

    for (size_t next = 0; next < cuts.size() && wall_clock() < deadline_;) {
        std::map<std::string, size_t> tried; // the index of each cut, by the plan that it makes

        for (; next < cuts.size() && !runner_.is_full(); next++) {
            if (Plan plan = best.plan;
                cuts[next](plan) && tried.emplace(print_plan(plan), next).second) {
                runner_.start(plan);
            }
        }

        // Only one cut of a batch can be kept. The others that succeed are tried again on top of it.
        bool has_kept = false;
        while (!runner_.is_idle()) {
            Result result = runner_.wait();
            std::error_code ignored;

            if (result.violation == best.violation && !has_kept) {
                std::swap(best, result);
                has_kept = has_shrunk = true;
            } else if (result.violation == best.violation) {
                next = std::min(next, tried.at(print_plan(result.plan)));
            }
            std::filesystem::remove_all(result.directory, ignored);
        }
    }
    return has_shrunk;
}

} // namespace

Result shrink(Runner &runner, Result failure, Nanos limit)
{
    Shrinker shrinker(runner, std::move(failure), limit);

    for (bool has_shrunk = true; has_shrunk;) {
        has_shrunk = shrinker.try_cuts(cuts_of_actors(shrinker.best.plan));
        has_shrunk |= shrinker.try_cuts(cuts_of_faults(shrinker.best.plan));
        for (size_t length = 64; length > 0; length /= 2) {
            has_shrunk |= shrinker.try_cuts(cuts_of_steps(shrinker.best.plan, length));
        }
    }
    return shrinker.best;
}

} // namespace model
