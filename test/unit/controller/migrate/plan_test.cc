#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "migrate/plan.h"

namespace
{
// A cluster with Fluid and one runtime that a pod uses.
class MigratePlan : public testing::Test
{
  protected:
    void SetUp() override
    {
        seen_.ns = "fluid-system";
        seen_.fluid = seen_.engine = true;
        seen_.helm = "fluid";
        seen_.old = 30;
        seen_.others = json_array();
        seen_.runtimes = &runtime_;
        seen_.n = 1;
        runtime_.runtime = parse(R"({"metadata":{"name":"hbase","namespace":"default"}})");
        runtime_.dataset =
            parse(R"({"status":{"phase":"Bound","cacheStates":{"cached":"12.30GiB"}}})");
        runtime_.claim = parse(R"({"metadata":{"name":"hbase"}})");
        runtime_.volume = parse(R"({"metadata":{"name":"default-hbase"}})");
        runtime_.pods = parse(R"(["default/train-0"])");
        runtime_.old = 7;
    }

    void TearDown() override
    {
        gfsi_migrate_plan_fini(&plan_);
        json_decref(seen_.others);
        for (json_t *json :
             {runtime_.runtime, runtime_.dataset, runtime_.claim, runtime_.volume, runtime_.pods}) {
            json_decref(json);
        }
    }

    static json_t *parse(const char *text)
    {
        return json_loads(text, JSON_DECODE_ANY, nullptr);
    }

    static void set(json_t *&where, const char *text)
    {
        json_decref(where);
        where = parse(text);
    }

    // What is still to do, such as "fluid chart runtime".
    std::string left(bool undo = false, const char *only = "")
    {
        static const char *const names[] = {"fluid", "chart", "runtime"};
        std::string out;

        gfsi_migrate_plan_fini(&plan_);
        EXPECT_EQ(gfsi_migrate_make_plan(&seen_, only, undo, &plan_, nullptr), 0);
        for (size_t i = 0; i < plan_.n; i++) {
            if (!plan_.steps[i].done) {
                out += (out.empty() ? "" : " ") + std::string(names[plan_.steps[i].kind]);
            }
        }
        return out;
    }

    std::string problem(size_t i = 0) const
    {
        const char *text = json_string_value(json_array_get(plan_.problems, i));
        return text != nullptr ? text : "";
    }

    static bool has(const std::string &text, const std::string &part)
    {
        return text.find(part) != std::string::npos;
    }

    // Everything of the runtime belongs to this project.
    void take_over()
    {
        seen_.fluid = seen_.engine = false;
        seen_.old = runtime_.old = 0;
        seen_.kept = 30;
        runtime_.kept = 7;
        seen_.installed = seen_.running = true;
        set(runtime_.claim, R"({"metadata":{"labels":{"fluid.io/managed-by":"fluid"}}})");
        set(runtime_.runtime, R"({"metadata":{"name":"hbase","namespace":"default"},"status":{
            "applied":"{}","masterPhase":"Ready","workerPhase":"Ready","fusePhase":"Ready"}})");
    }

    gfsi_migrate_seen seen_ = {};
    gfsi_migrate_runtime runtime_ = {};
    gfsi_migrate_plan plan_ = {};
};

TEST_F(MigratePlan, TakesFluidFirstAndRuntimesLast)
{
    EXPECT_EQ(left(), "fluid chart runtime");
    EXPECT_EQ(json_array_size(plan_.problems), 0u);
}

TEST_F(MigratePlan, NamesWhatPausesWhatIsLostAndWhoHasToBeRestarted)
{
    left();
    EXPECT_TRUE(has(plan_.steps[0].pauses, "those that run read on"));
    EXPECT_STREQ(plan_.steps[0].lost, "");
    EXPECT_TRUE(has(plan_.steps[2].pauses, "default/train-0"));
    EXPECT_TRUE(has(plan_.steps[2].lost, "12.30GiB"));
    EXPECT_TRUE(has(plan_.steps[2].lost, "journal"));
}

TEST_F(MigratePlan, NamesNoMorePodsThanFitIntoAText)
{
    for (int i = 0; i < 5000; i++) {
        json_array_append_new(runtime_.pods, json_sprintf("default/a-rather-long-name-%d", i));
    }
    left();
    EXPECT_TRUE(has(plan_.steps[2].pauses, "more"));
}

TEST_F(MigratePlan, GoesOnWhereItWasInterrupted)
{
    seen_.fluid = seen_.engine = false; // its Deployments are gone, other objects are not
    seen_.kept = 30;
    seen_.old = 12;
    EXPECT_EQ(left(), "fluid chart runtime");
    seen_.old = 0;
    EXPECT_EQ(left(), "chart runtime");
    seen_.installed = true;
    EXPECT_EQ(left(), "chart runtime") << "its pods do not run";
    seen_.running = true;
    EXPECT_EQ(left(), "runtime");
    runtime_.old = 0;
    EXPECT_EQ(left(), "runtime") << "the claim is still Fluid's";
    take_over();
    EXPECT_EQ(left(), "");
}

TEST_F(MigratePlan, WaitsForAStatusOfThisProject)
{
    take_over();
    set(runtime_.runtime, R"({"metadata":{"name":"hbase","namespace":"default"},"status":{
        "masterPhase":"Ready","workerPhase":"Ready","fusePhase":"Ready"}})"); // as Fluid left it
    EXPECT_EQ(left(), "runtime");
}

TEST_F(MigratePlan, RefusesAClusterWithOtherEngines)
{
    json_array_append_new(seen_.others, json_string("AlluxioRuntime/default/spark"));
    left();
    EXPECT_TRUE(has(problem(), "AlluxioRuntime/default/spark"));
    seen_.fluid = false; // then nothing can be taken from them any more
    left();
    EXPECT_EQ(problem(), "");
}

TEST_F(MigratePlan, RefusesAFluidThatKnowsNoGooseFs)
{
    seen_.engine = false;
    left();
    EXPECT_TRUE(has(problem(), "1.1 or later"));
}

TEST_F(MigratePlan, LeavesAFluidThatHelmHasNotInstalledToItsUser)
{
    seen_.helm = "";
    left();
    EXPECT_TRUE(has(problem(), "Helm has not installed"));
}

TEST_F(MigratePlan, RefusesBeforeAnythingWhatWouldNotWorkAfterwards)
{
    snprintf(runtime_.why, sizeof(runtime_.why), "no such scheme");
    left();
    EXPECT_EQ(problem(), "default/hbase would not work afterwards: no such scheme");
    take_over(); // a mistake made since then is the controller's to tell
    left();
    EXPECT_EQ(problem(), "");
}

TEST_F(MigratePlan, RefusesToDeleteFluidsPodsOfAVolumeThatCanBeWritten)
{
    set(runtime_.volume, R"({"spec":{"accessModes":["ReadWriteOnce"]},
        "metadata":{"labels":{"goosefs.data.fluid.io/unsaved":"false"}}})");
    left();
    EXPECT_TRUE(has(problem(), "--persisted=default/hbase"));
    runtime_.persisted = true;
    left();
    EXPECT_EQ(problem(), "");
    runtime_.persisted = false;
    runtime_.old = 0; // an interrupted call has deleted them
    left();
    EXPECT_EQ(problem(), "");
}

TEST_F(MigratePlan, GivesBackOnlyWhatTheControllerOrTheUserKnowsToBeSaved)
{
    const auto refuses = [&](const std::string &mode, const std::string &label) {
        set(runtime_.volume,
            (R"({"spec":{"accessModes":[")" + mode +
             R"("]},"metadata":{"labels":{"goosefs.data.fluid.io/unsaved":)" + label + "}}}")
                .c_str());
        left(true);
        return has(problem(), "would lose the files");
    };

    take_over();
    runtime_.own = 12;
    EXPECT_TRUE(refuses("ReadWriteMany", "null"));
    EXPECT_TRUE(refuses("ReadWriteMany", R"("true")"));
    EXPECT_FALSE(refuses("ReadWriteMany", R"("false")"));
    EXPECT_FALSE(refuses("ReadOnlyMany", "null"));
    EXPECT_TRUE(refuses("ReadOnlyMany", R"("true")")) << "it has an added mount";
    runtime_.persisted = true;
    EXPECT_FALSE(refuses("ReadWriteMany", R"("true")"));
}

TEST_F(MigratePlan, WorksOnOneRuntimeWhenAsked)
{
    EXPECT_EQ(left(false, "default/hbase"), "fluid chart runtime");
    EXPECT_EQ(left(false, "default/other"), "fluid chart");
    EXPECT_TRUE(has(problem(), "no GooseFSRuntime default/other"));
    EXPECT_EQ(left(false, "defaulthbase"), "fluid chart");
}

TEST_F(MigratePlan, GivesBackInTheOtherOrder)
{
    take_over();
    runtime_.own = 12;
    EXPECT_EQ(left(true), "chart runtime fluid");
    seen_.installed = seen_.running = false;
    EXPECT_EQ(left(true), "runtime fluid");
    runtime_.own = 0;
    EXPECT_EQ(left(true), "runtime fluid") << "copies are left";
    runtime_.kept = 0;
    EXPECT_EQ(left(true), "runtime fluid") << "the claim is not Fluid's yet";
    set(runtime_.claim, R"({"metadata":{"name":"hbase"}})");
    EXPECT_EQ(left(true), "fluid");
    seen_.kept = 0;
    EXPECT_EQ(left(true), "");
}
} // namespace
