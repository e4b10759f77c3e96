// deploy/kubectl/kubectl-goosefs with a kubectl that plays a namespace with one data set.
#include <sys/wait.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>

#include "support/temp_dir.h"
#include "support/paths.h"

namespace
{

// Answers by what it is asked for; each call is a line of the file `calls`.
const char kFake[] = R"sh(#!/usr/bin/env bash
echo "$*" >>"$FAKE/calls"
case "$*" in
*"get datasets"*conditions*) cat "$FAKE/conditions" 2>/dev/null || true ;;
*"get datasets"*items*) cat "$FAKE/datasets" ;;
*"get datasets"*) echo "NAME PHASE" ;;
*"get pods"*"role=goosefs-master"*) cat "$FAKE/masters" ;;
*"get pods"*jsonpath*) cat "$FAKE/pods" ;;
*"get pods"*) echo "pods" ;;
*exec*) echo "ran"; exit "$(cat "$FAKE/code" 2>/dev/null || echo 0)" ;;
esac
)sh";

class Kubectl : public testing::Test
{
  protected:
    void SetUp() override
    {
        Write("kubectl", kFake);
        std::filesystem::permissions(dir_ / "kubectl", std::filesystem::perms::owner_all);
        Write("datasets", "hbase\n");
        Write("masters", "False hbase-master-0\nTrue hbase-master-1\n");
        Write("pods", "hbase-master-1 Running True\n");
    }

    void Write(const std::string &name, const std::string &text)
    {
        std::ofstream(dir_ / name) << text;
    }

    std::string Read(const std::string &name)
    {
        std::ostringstream text;
        text << std::ifstream(dir_ / name).rdbuf();
        return text.str();
    }

    int Run(const std::string &args)
    {
        std::filesystem::remove(dir_ / "calls");
        const std::string command = "FAKE=" + dir_.path() + " PATH=" + dir_.path() + ":$PATH " +
                                    std::string(GFS_SOURCE_DIR) +
                                    "/deploy/kubectl/kubectl-goosefs " + args + " >" +
                                    (dir_ / "out") + " 2>" + (dir_ / "err") + " </dev/null";
        const int status = system(command.c_str());
        return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    }

    TempDir dir_;
};

TEST_F(Kubectl, ACommandRunsInAMasterThatIsReady)
{
    EXPECT_EQ(Run("load -n data hbase /models --replicas 2"), 0) << Read("err");
    EXPECT_NE(
        Read("calls").find("-n data exec hbase-master-1 -- goosefs fs load /models --replicas 2\n"),
        std::string::npos)
        << Read("calls");
}

TEST_F(Kubectl, TheOnlyDataSetNeedsNoName)
{
    EXPECT_EQ(Run("doctor --context=lab"), 0) << Read("err");
    EXPECT_NE(Read("calls").find("--context=lab exec hbase-master-1 -- goosefs fsadmin doctor\n"),
              std::string::npos)
        << Read("calls");
    Write("datasets", "a\nb\n");
    EXPECT_EQ(Run("doctor"), 1);
    EXPECT_EQ(Read("err"), "kubectl goosefs: say which data set: a b\n");
    Write("datasets", "");
    EXPECT_EQ(Run("logs"), 1);
}

TEST_F(Kubectl, TheDoctorKnowsPodsAndConditionsToo)
{
    Write("pods", "hbase-master-1 Running True\nhbase-worker-x Pending \n");
    Write("conditions", "Ready False since 2026-12-24T00:00:00Z: no worker\n"
                        "OriginConflict False since 2026-12-24T00:00:00Z: \n"
                        "MetadataLoaded True since 2026-12-24T00:00:00Z: 3 files\n");
    EXPECT_EQ(Run("doctor hbase"), 1);
    EXPECT_EQ(Read("out"), "Ready False since 2026-12-24T00:00:00Z: no worker\n"
                           "pod hbase-worker-x is not ready (Pending): kubectl describe pod "
                           "hbase-worker-x says why\nran\n");
    Write("masters", "");
    EXPECT_EQ(Run("doctor hbase"), 1);
    EXPECT_NE(Read("out").find("no master runs\n"), std::string::npos);
}

TEST_F(Kubectl, WhatTheDoctorFindsInAMasterCounts)
{
    Write("code", "1");
    EXPECT_EQ(Run("doctor hbase"), 1);
}

TEST_F(Kubectl, StatusTopAndLogsNameTheirPodsByLabels)
{
    EXPECT_EQ(Run("status"), 0);
    EXPECT_EQ(Read("calls"), "get datasets.data.fluid.io -o wide\n");
    EXPECT_EQ(Run("status hbase"), 0) << Read("err");
    EXPECT_NE(Read("calls").find("goosefs fsadmin report\n"), std::string::npos);
    EXPECT_EQ(Run("top hbase"), 0) << Read("err");
    EXPECT_NE(Read("calls").find("goosefs fsadmin report capacity\n"), std::string::npos);
    EXPECT_EQ(Run("status hbase --format json"), 2);
    EXPECT_EQ(Run("logs worker --tail=1"), 0) << Read("err");
    EXPECT_NE(Read("calls").find("release=hbase,role=goosefs-worker "), std::string::npos);
    EXPECT_EQ(Run("logs hbase worker -f"), 0) << Read("err");
    EXPECT_NE(Read("calls").find("logs -l app=goosefs,release=hbase,role=goosefs-worker "),
              std::string::npos);
    EXPECT_NE(Read("calls").find(" -f\n"), std::string::npos) << Read("calls");
}

TEST_F(Kubectl, HelpAndWrongUsage)
{
    EXPECT_EQ(Run("--help"), 0);
    EXPECT_NE(Read("out").find("doctor [DATASET]"), std::string::npos);
    EXPECT_EQ(Run(""), 2);
    EXPECT_EQ(Run("nosuch"), 2);
    EXPECT_EQ(Run("load"), 2);
    EXPECT_EQ(Run("status -n"), 2);
}

} // namespace
