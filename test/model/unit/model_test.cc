// The model finds nothing in a world that keeps the contract, and finds and shrinks each defect.
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <ucontext.h>

#include <algorithm>
#include <filesystem>

#include "../content.h"
#include "../runner.h"
#include "memory_files.h"

namespace model
{
namespace
{

// Its tasks are coroutines on a clock that jumps to the next one's time.
class MemoryWorld : public World
{
  public:
    explicit MemoryWorld(Defect defect) : files_(defect)
    {
    }

    void run(const std::function<void(World &)> &body)
    {
        bool is_done = false;

        instance = this;
        spawn([&] {
            body(*this);
            is_done = true;
        });
        while (!is_done) {
            std::tie(now_, running_) = *ready_.begin();
            ready_.erase(ready_.begin());
            swapcontext(&scheduler_, &running_->context);
        }
    }

    [[nodiscard]] Nanos now() const override
    {
        return now_;
    }

    void sleep(Nanos duration) override
    {
        ready_.emplace(now_ + duration, running_);
        swapcontext(&running_->context, &scheduler_);
    }

    void spawn(std::function<void()> function) override
    {
        Task &task =
            tasks_.emplace_back(std::move(function), std::make_unique_for_overwrite<char[]>(STACK));

        getcontext(&task.context);
        task.context.uc_stack = {task.stack.get(), 0, STACK};
        task.context.uc_link = &scheduler_;
        makecontext(
            &task.context, [] { instance->running_->function(); }, 0);
        ready_.emplace(now_, &task);
    }

    std::unique_ptr<Program> program(int node, uint32_t uid) override
    {
        return new_memory_program(*this, files_, node, uid, &boots_[node]);
    }

    Bucket &bucket() override
    {
        return files_;
    }

    CommandResult command(const std::vector<std::string> &arguments, Nanos) override
    {
        sleep(MILLISECOND);
        const bool waits = std::ranges::any_of(files_.names, [&](const auto &name) {
            return ("/data/" + name.first).starts_with(arguments.back()) &&
                   name.second->closed == nullptr;
        });
        if (arguments[1] == "stat") {
            return {0, waits ? "NOT_PERSISTED" : "PERSISTED"};
        }
        return {arguments[1] == "persist" && waits ? 1 : 0, ""};
    }

    void strike(const Fault &fault) override
    {
        for (int node = 0; node < NODES && fault.kind == FaultKind::PowerFailure; node++) {
            if ((fault.machines >> node & 1) != 0) {
                cut_power(node);
            }
        }
        sleep(fault.duration);
    }

    int leader() override
    {
        return NODES;
    }

    std::vector<std::string> crashes() override
    {
        return {};
    }

  private:
    static constexpr size_t STACK = 256 << 10;
    static inline MemoryWorld *instance;

    struct Task {
        std::function<void()> function;
        std::unique_ptr<char[]> stack;
        ucontext_t context = {};
    };

    void cut_power(int node)
    {
        boots_[node]++;
        std::erase_if(files_.locks, [node](const Lock &lock) { return lock.node == node; });
        for (const auto &[path, file] : files_.names) {
            if (files_.defect == Defect::LosesSyncedBytes && S_ISREG(file->mode)) {
                file->bytes.resize(file->bytes.size() / 2);
            } else if (file->closed == nullptr || *file->closed != file->bytes) {
                file->closed = std::make_shared<const std::string>(file->bytes);
            }
        }
        files_.write_back();
    }

    MemoryFiles files_;
    int boots_[NODES] = {};
    std::list<Task> tasks_;
    std::multimap<Nanos, Task *> ready_;
    Task *running_ = nullptr;
    ucontext_t scheduler_ = {};
    Nanos now_ = 0;
};

Platform platform_with(Defect defect)
{
    return {.name = "memory",
            .is_deterministic = true,
            .run_time = MINUTE,
            .longest_fault = 2 * MINUTE,
            .cache_bytes = 1 << 20,
            .run = [defect](const Setup &, const std::function<void(World &)> &body) {
                (new MemoryWorld(defect))->run(body);
            }};
}

// Like the product, this world uploads what a dead writer has left.
Runner::Options runner_options()
{
    return {{"origin.unfinished-replaces-whole"},
            testing::TempDir() + "model_test-" + std::to_string(getpid()),
            1,
            false};
}

Result run(Runner &runner, const Plan &plan)
{
    runner.start(plan);
    return runner.wait();
}

class Model : public testing::Test
{
    void TearDown() override
    {
        std::filesystem::remove_all(runner_options().directory);
    }
};

TEST_F(Model, FindsNothingInARightWorld)
{
    const Platform platform = platform_with(Defect::None);
    Runner runner(platform, runner_options());

    for (uint64_t seed = 1; seed <= 20; seed++) {
        const Result result = run(runner, generate_plan(seed, platform));

        ASSERT_EQ(result.violation, "") << "seed " << seed << ": " << result.message;
        EXPECT_GT(result.steps, 0);
    }
}

TEST_F(Model, APlanParsesFromItsText)
{
    const Platform platform = platform_with(Defect::None);
    Runner runner(platform, runner_options());
    const Plan plan = generate_plan(3, platform);
    Plan parsed;

    ASSERT_EQ(parse_plan(print_plan(plan), parsed), "");
    EXPECT_EQ(run(runner, parsed).history, run(runner, plan).history);
    EXPECT_EQ(parse_plan("cache 1\nactor tree t ASYNC_THROUGH\nstep 1 0 fly 0 0 0 0 0", parsed),
              "line 3 is malformed: step 1 0 fly 0 0 0 0 0");
}

TEST_F(Model, ReportsARunThatCrashes)
{
    Platform platform = platform_with(Defect::None);

    platform.run = [](const model::Setup &, const std::function<void(World &)> &) {
        raise(SIGKILL);
    };
    Runner runner(platform, runner_options());
    EXPECT_EQ(run(runner, generate_plan(1, platform)).violation, "run.crashed");
}

TEST(Content, NamesWrongBytes)
{
    Content content;

    content.write(0, 100, 7);
    EXPECT_TRUE(content.allows(pattern(7, 0, 100)));
    EXPECT_EQ(content.difference(pattern(7, 0, 40) + pattern(9, 40, 60)),
              "100 bytes, at offset 40 write 9 instead of write 7");
    EXPECT_EQ(content.difference(pattern(7, 8, 100)),
              "100 bytes, at offset 0 write 7, moved by -8 instead of write 7");
    EXPECT_EQ(content.difference(std::string(50, '\0')),
              "50 bytes instead of 100, at offset 0 zeros instead of write 7");
}

struct Case {
    const char *name;
    Defect defect;
    const char *scenario; // the others are left out
    const char *violation;
};

class Defects : public Model, public testing::WithParamInterface<Case>
{
};

TEST_P(Defects, AreFoundAndShrunk)
{
    const Platform platform = platform_with(GetParam().defect);
    Runner runner(platform, runner_options());
    Result result;

    for (uint64_t seed = 1; seed <= 100 && result.violation != GetParam().violation; seed++) {
        Plan plan = generate_plan(seed, platform);

        std::erase_if(plan.actors,
                      [](const Actor &actor) { return actor.scenario != GetParam().scenario; });
        result = run(runner, plan);
    }
    ASSERT_EQ(result.violation, GetParam().violation);

    result = shrink(runner, result, MINUTE);
    size_t steps = 0;
    for (const Actor &actor : result.plan.actors) {
        steps += actor.steps.size();
    }
    EXPECT_EQ(result.violation, GetParam().violation);
    EXPECT_LE(steps, 12) << print_plan(result.plan);
}

INSTANTIATE_TEST_SUITE_P(
    Model, Defects,
    testing::Values(
        Case{"StaleRead", Defect::StaleRead, "tree", "read.old-version"},
        Case{"StaleValue", Defect::StaleRead, "locks", "lock.update-lost"},
        Case{"LocksOfOneNode", Defect::LocksOfOneNode, "locks", "lock.held-twice"},
        Case{"LosesSyncedBytes", Defect::LosesSyncedBytes, "tree", "read.wrong-size"},
        Case{"DeletesFirst", Defect::DeletesFirst, "tree", "origin.last-copy-deleted"},
        Case{"ForgetsDeletes", Defect::ForgetsDeletes, "tree", "persist.removed-object-stays"},
        Case{"UploadsHalf", Defect::UploadsHalf, "replace", "origin.wrong-bytes"},
        Case{"UploadsUnfinished", Defect::UploadsHalf, "tree", "origin.unfinished-upload"},
        Case{"OverwritesOthers", Defect::OverwritesOthers, "other-tool",
             "other-tool.object-overwritten"},
        Case{"IgnoresModes", Defect::IgnoresModes, "tree", "access.granted"},
        Case{"RepeatsAppends", Defect::RepeatsAppends, "log", "origin.wrong-bytes"},
        Case{"IgnoresExclusive", Defect::IgnoresExclusive, "names", "name.race-has-no-order"}),
    [](const auto &each) { return each.param.name; });

} // namespace
} // namespace model
