#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "web/health_priv.h"
}

namespace
{

// A cluster that is well, with `changes` merged into it.
class HealthTest : public ::testing::Test
{
  protected:
    HealthTest()
    {
        all_ =
            Parse(R"({"timeMs": 10000000, "leader": "m0:26000", "isLeader": true, "diskFull": false,
            "masters": [{"rpcAddress": "m0:26000", "lastContactMs": 0, "entriesBehind": 0},
                        {"rpcAddress": "m1:26000", "lastContactMs": 90, "entriesBehind": 3}],
            "workers": [{"host": "w1", "live": true, "failingMounts": []}],
            "mounts": [{"path": "/data", "ufs": "s3://bucket/", "origin":
                {"silent": false, "error": "", "refused": 0, "readMs": 80}}],
            "loads": [], "unsaved": null, "perSecond": {"hitRatio": 0.5, "evictedBytes": 0}})");
    }
    ~HealthTest() override
    {
        json_decref(all_);
    }

    static json_t *Parse(const char *text)
    {
        json_error_t error;
        json_t *value = json_loads(text, 0, &error);
        EXPECT_NE(value, nullptr) << error.text;
        return value;
    }

    void Change(const char *changes)
    {
        json_t *value = Parse(changes);
        json_object_update_recursive(all_, value);
        json_decref(value);
    }

    // "state: first finding", with what helps.
    std::string Health()
    {
        json_t *health = gfsi_master_health(all_);
        const json_t *first = json_array_get(json_object_get(health, "findings"), 0);
        std::string out = json_string_value(json_object_get(health, "state"));
        out += std::string(": ") + json_string_value(json_object_get(health, "text"));
        if (first != nullptr) {
            EXPECT_GT(json_string_length(json_object_get(first, "help")), 10u);
        }
        json_decref(health);
        return out;
    }

    json_t *all_;
};

bool Has(const std::string &text, const std::string &part)
{
    return text.find(part) != std::string::npos;
}

} // namespace

TEST_F(HealthTest, AClusterWithoutTroubleIsWell)
{
    EXPECT_EQ(Health(), "ok: No problems found.");
}

TEST_F(HealthTest, WithoutALeaderNothingElseOfTheMastersIsSaid)
{
    Change(R"({"leader": "", "isLeader": false, "diskFull": true})");
    EXPECT_TRUE(Has(Health(), "error: The masters have no leader"));
}

TEST_F(HealthTest, AThrottledOriginIsTheReasonWhyAMountIsSlow)
{
    Change(R"({"mounts": [{"path": "/data", "ufs": "s3://bucket/", "origin":
        {"silent": false, "error": "", "throttles": true, "refused": 0.5, "readMs": 2300}}]})");
    EXPECT_TRUE(Has(Health(), "warning: /data is throttled: its origin s3://bucket/ rejected 30 "
                              "requests in the last minute"))
        << Health();
}

TEST_F(HealthTest, AFewRefusedRequestsAmongManyAreNoNews)
{
    Change(R"({"mounts": [{"path": "/data", "ufs": "s3://bucket/", "origin":
        {"silent": false, "error": "", "refused": 0.5, "reads": 100, "readMs": 80}}]})");
    EXPECT_EQ(Health(), "ok: No problems found.");
}

TEST_F(HealthTest, SoIsOneThatAnswersLate)
{
    Change(R"({"mounts": [{"path": "/data", "ufs": "s3://bucket/", "origin":
        {"silent": false, "error": "", "refused": 0, "readMs": 1500}}]})");
    EXPECT_EQ(Health(),
              "warning: /data is slow: its origin s3://bucket/ needs 1.5 s for each read.");
}

TEST_F(HealthTest, ErrorsComeBeforeWarnings)
{
    Change(R"({"workers": [{"host": "w1", "live": false, "failingMounts": []}]})");
    EXPECT_EQ(Health(), "error: No worker is live.");
    Change(R"({"workers": [{"host": "w1", "live": false, "failingMounts": []},
        {"host": "w2", "live": true, "failingMounts": []}]})");
    EXPECT_EQ(Health(), "warning: Worker w1 is lost.");
}

TEST_F(HealthTest, ADecommissionedWorkerIsNotLost)
{
    const std::string well = Health();

    Change(R"({"workers": [{"host": "w1", "live": true},
        {"host": "w2", "live": false, "decommissioned": true}]})");
    EXPECT_EQ(Health(), well);
    Change(R"({"workers": [{"host": "w1", "live": true, "decommissioned": true}]})");
    EXPECT_TRUE(Has(Health(), "error: All live workers are decommissioned."));
}

TEST_F(HealthTest, WhatWorkersAndOriginsSayIsPassedOn)
{
    Change(R"({"workers": [{"host": "w1", "live": true, "failingMounts":
        [{"path": "/data", "error": "403: the key is refused"}]}]})");
    EXPECT_EQ(
        Health(),
        "error: 1 of the workers can't read from the origin of /data: 403: the key is refused");
    Change(R"({"workers": [{"host": "w1", "live": true, "failingMounts": []}],
        "unsaved": {"error": "/data/x: 500"}})");
    EXPECT_TRUE(Has(Health(), "error: Write-back is failing: /data/x: 500"));
}

TEST_F(HealthTest, ACacheIsTooSmallIfItForgetsWhatIsRead)
{
    Change(R"({"perSecond": {"hitRatio": 0.25, "evictedBytes": 50000000}})");
    EXPECT_TRUE(Has(Health(), "The cache is too small: 75 %")) << Health();
}

TEST_F(HealthTest, PinsThatAreNotCachedAreNoLoadOfAnybody)
{
    Change(
        R"({"loads": [{"id": "pinned", "paths": ["/a", "/b"], "state": "FAILED", "error": "why"}]})");
    EXPECT_EQ(Health(), "warning: Some pinned files are not cached: why");
}

TEST_F(HealthTest, AFailedLoadIsNewsForAnHour)
{
    Change(
        R"({"loads": [{"id": "l", "paths": ["/data"], "state": "FAILED", "endedMs": 9000000, "error": "why"}]})");
    EXPECT_EQ(Health(), "warning: The load of /data has failed: why");
    Change(R"({"timeMs": 99000000})");
    EXPECT_EQ(Health(), "ok: No problems found.");
}
