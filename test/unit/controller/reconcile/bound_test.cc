// A Dataset that is Bound: what changes in it, and what does not work.
#include "unit/controller/reconcile/rounds.h"

namespace
{

struct Bound : Reconcile {
    gfs_kv option = {"fs.s3a.endpoint.region", "one"};

    gfs_dataset_mount &mount()
    {
        return dataset.ptr->dataset->mounts[0];
    }
};

gfs_unsaved lacks(uint64_t changes, uint64_t bytes)
{
    gfs_unsaved unsaved = {};

    unsaved.known = true;
    unsaved.changes = changes;
    unsaved.bytes = bytes;
    return unsaved;
}

TEST_F(Bound, AClientThatDoesNotStartIsNamedBeforeAWorkerWhileTheDatasetStaysReady)
{
    bind();
    EXPECT_EQ(nullptr, gfs_conditions_get(&ds.conditions, "PodsStarted"));
    snprintf(seen.waits[GFS_ROLE_WORKER], GFS_WAITS_MAX, "pod hbase-worker-x: no node has room");
    snprintf(seen.waits[GFS_ROLE_FUSE], GFS_WAITS_MAX, "pod hbase-fuse-x: Insufficient cpu");
    round();

    const gfs_condition *started = gfs_conditions_get(&ds.conditions, "PodsStarted");

    ASSERT_NE(nullptr, started);
    EXPECT_FALSE(started->status);
    EXPECT_STREQ("pod hbase-fuse-x: Insufficient cpu", started->message);
    EXPECT_TRUE(ready().status);

    seen.waits[GFS_ROLE_WORKER][0] = seen.waits[GFS_ROLE_FUSE][0] = '\0';
    round();
    EXPECT_TRUE(started->status);
}

TEST_F(Bound, ADatasetWithoutAWorkerIsNotReadyAndSaysWhy)
{
    bind();
    seen.ready[GFS_ROLE_WORKER] = 0;
    snprintf(seen.waits[GFS_ROLE_WORKER], GFS_WAITS_MAX, "pod hbase-worker-x: no node has room");
    seen.now_ms += 1000;
    round();
    EXPECT_TRUE(ready().status) << "it may start again";

    seen.now_ms += GFS_LOST_GRACE_MS;
    round();
    EXPECT_FALSE(ready().status);
    EXPECT_STREQ(ready().message, "no worker is ready: pod hbase-worker-x: no node has room");
    EXPECT_NE(find(GFS_EFFECT_EVENT, "RuntimeNotReady"), nullptr);
    EXPECT_EQ(ds.phase, GFS_DATASET_BOUND);

    seen.ready[GFS_ROLE_WORKER] = 1;
    round();
    EXPECT_TRUE(ready().status) << "others do its work";
}

TEST_F(Bound, TheMastersAreToldOnceOfOtherOptions)
{
    mount().options = {&option, 1};
    bind();
    round();
    EXPECT_EQ(count(GFS_EFFECT_MOUNT), 0u);

    option.value = "two";
    round();
    ASSERT_EQ(count(GFS_EFFECT_MOUNT), 1u);
    gfs_reconcile_mounted(&ds, 0, 0, "", seen.now_ms);
    round();
    EXPECT_EQ(effects->n, 0u);

    mount().secrets = {&option, 1};
    round();
    EXPECT_EQ(count(GFS_EFFECT_MOUNT), 1u);
    gfs_reconcile_mounted(&ds, 0, 0, "", seen.now_ms);
    mount().read_only = !mount().read_only;
    round();
    EXPECT_EQ(count(GFS_EFFECT_MOUNT), 1u);
}

TEST_F(Bound, OptionsThatTheOriginRefusesAreSaidUntilTheyAreEdited)
{
    bind();
    mount().options = {&option, 1};
    round();
    gfs_reconcile_mounted(&ds, 0, GFS_EUNAUTH, "no such key", seen.now_ms);
    round();

    const gfs_condition *c = gfs_conditions_get(&ds.conditions, "OriginsMounted");

    ASSERT_NE(c, nullptr);
    EXPECT_FALSE(c->status);
    EXPECT_EQ(c->message, std::string(mount().path) + ": no such key");
    EXPECT_NE(find(GFS_EFFECT_EVENT, "RuntimeMountUfsFailed"), nullptr);
    EXPECT_TRUE(ready().status) << "readers have what they had";
    EXPECT_EQ(ds.phase, GFS_DATASET_BOUND);

    option.value = "two";
    round();
    EXPECT_EQ(count(GFS_EFFECT_MOUNT), 1u) << "without the pause after a failure";
    gfs_reconcile_mounted(&ds, 0, 0, "", seen.now_ms);
    round();
    EXPECT_TRUE(gfs_conditions_get(&ds.conditions, "OriginsMounted")->status);
}

TEST_F(Bound, WhatTheOriginRefusesToTakeIsSaidOnceAndUntilItFollows)
{
    auto saved = [&] { return gfs_conditions_get(&ds.conditions, GFS_CONDITION_SAVED); };

    bind();
    seen.unsaved = lacks(2, 1024);
    round();
    EXPECT_EQ(saved(), nullptr) << "it follows a moment later";

    snprintf(seen.unsaved.error, sizeof(seen.unsaved.error), "access denied");
    round();
    ASSERT_NE(saved(), nullptr);
    EXPECT_FALSE(saved()->status);
    EXPECT_STREQ(saved()->message,
                 "2 change(s), 1.00KiB, are not at the origin yet: access denied");
    const gfs_effect *event = find(GFS_EFFECT_EVENT, "OriginBehind");
    ASSERT_NE(event, nullptr);
    EXPECT_EQ(strstr(event->message, "lost"), nullptr)
        << "only the masters know: " << event->message;
    round();
    EXPECT_EQ(find(GFS_EFFECT_EVENT, "OriginBehind"), nullptr);

    seen.unsaved = lacks(0, 0);
    round();
    EXPECT_TRUE(saved()->status);
}

TEST_F(Bound, EachConflictAtAnOriginIsSaidOnce)
{
    bind();
    seen.unsaved = lacks(0, 0);
    snprintf(seen.unsaved.conflict, sizeof(seen.unsaved.conflict),
             "x was changed by two: x.conflict-1");
    round();
    const gfs_effect *event = find(GFS_EFFECT_EVENT, "OriginConflict");
    ASSERT_NE(event, nullptr);
    EXPECT_NE(strstr(event->message, "x.conflict-1. Compare both"), nullptr) << event->message;
    round();
    EXPECT_EQ(find(GFS_EFFECT_EVENT, "OriginConflict"), nullptr);
    seen.unsaved.conflict[0] = '\0'; // another leader
    round();
    EXPECT_EQ(find(GFS_EFFECT_EVENT, "OriginConflict"), nullptr);
    snprintf(seen.unsaved.conflict, sizeof(seen.unsaved.conflict), "y was changed by two");
    round();
    EXPECT_NE(find(GFS_EFFECT_EVENT, "OriginConflict"), nullptr);
}

TEST_F(Bound, OrphansAreAConditionAndOneEventAndKeepADeletionWaiting)
{
    bind();
    seen.unsaved = lacks(2, 10);
    seen.unsaved.orphans = 2;
    snprintf(seen.unsaved.orphan_path, sizeof(seen.unsaved.orphan_path), "/model.pt");
    round();
    const gfs_condition *orphans = gfs_conditions_get(&ds.conditions, GFS_CONDITION_ORPHANS);
    ASSERT_NE(orphans, nullptr);
    EXPECT_TRUE(orphans->status);
    EXPECT_NE(strstr(orphans->message, "such as /model.pt"), nullptr) << orphans->message;
    EXPECT_NE(find(GFS_EFFECT_EVENT, "OrphanedFiles"), nullptr);
    round();
    EXPECT_EQ(find(GFS_EFFECT_EVENT, "OrphanedFiles"), nullptr);

    EXPECT_TRUE(gfs_reconcile_leaving(&ds, &seen.unsaved, seen.now_ms));
    EXPECT_NE(
        strstr(gfs_conditions_get(&ds.conditions, GFS_CONDITION_SAVED)->message, "are orphaned"),
        nullptr);

    seen.unsaved = lacks(0, 0);
    round();
    EXPECT_FALSE(gfs_conditions_get(&ds.conditions, GFS_CONDITION_ORPHANS)->status);
}

TEST_F(Bound, ADeletionWaitsUntilTheMastersSayThatTheOriginHasAll)
{
    gfs_unsaved unsaved = {};
    auto reason = [&] {
        return std::string(gfs_conditions_get(&ds.conditions, GFS_CONDITION_SAVED)->reason);
    };

    bind();
    EXPECT_TRUE(gfs_reconcile_leaving(&ds, &unsaved, seen.now_ms));
    EXPECT_NE(reason(), GFS_REASON_ALL_SAVED);
    unsaved = lacks(1, 5);
    EXPECT_TRUE(gfs_reconcile_leaving(&ds, &unsaved, seen.now_ms)) << "another cause";
    unsaved = lacks(2, 7);
    EXPECT_FALSE(gfs_reconcile_leaving(&ds, &unsaved, seen.now_ms)) << "that is known";
    EXPECT_NE(reason(), GFS_REASON_ALL_SAVED);
    unsaved = lacks(0, 0);
    EXPECT_FALSE(gfs_reconcile_leaving(&ds, &unsaved, seen.now_ms));
    EXPECT_EQ(reason(), GFS_REASON_ALL_SAVED);
}

TEST_F(Bound, ADeletionTellsWhyItWaitsAlsoWhenTheOriginWasBehindBefore)
{
    bind();
    seen.unsaved = lacks(1, 5);
    snprintf(seen.unsaved.error, sizeof(seen.unsaved.error), "denied");
    round();
    ASSERT_FALSE(gfs_conditions_get(&ds.conditions, GFS_CONDITION_SAVED)->status);
    EXPECT_TRUE(gfs_reconcile_leaving(&ds, &seen.unsaved, seen.now_ms));
    EXPECT_FALSE(gfs_reconcile_leaving(&ds, &seen.unsaved, seen.now_ms));
    snprintf(seen.unsaved.error, sizeof(seen.unsaved.error), "no space");
    EXPECT_TRUE(gfs_reconcile_leaving(&ds, &seen.unsaved, seen.now_ms));
}

TEST_F(Bound, AfterItsMastersADatasetSaysWhatIsMissingAndHowToGoOn)
{
    auto message = [&] {
        return std::string(gfs_conditions_get(&ds.conditions, GFS_CONDITION_SAVED)->message);
    };
    gfs_unsaved unsaved = lacks(3, 1024);

    bind();
    unsaved.gone = true;
    unsaved.open = 1;
    EXPECT_TRUE(gfs_reconcile_leaving(&ds, &unsaved, seen.now_ms));
    EXPECT_NE(message().find(GFS_ANNOTATION_FORGET), std::string::npos);
    EXPECT_NE(message().find("3 change(s), 1.00KiB; 1 file is being written"), std::string::npos)
        << message();
    unsaved = {};
    unsaved.gone = true;
    EXPECT_FALSE(gfs_reconcile_leaving(&ds, &unsaved, seen.now_ms));
    EXPECT_NE(message().find("3 change(s)"), std::string::npos) << "a new controller knows less";
}

TEST_F(Bound, ADeletionNamesAFileThatWaitsForSomebody)
{
    gfs_unsaved unsaved = lacks(3, 1024);

    bind();
    unsaved.kept = 2;
    snprintf(unsaved.kept_path, sizeof(unsaved.kept_path), "/x");
    unsaved.open = 1;
    gfs_reconcile_leaving(&ds, &unsaved, seen.now_ms);
    EXPECT_STREQ(
        gfs_conditions_get(&ds.conditions, GFS_CONDITION_SAVED)->message,
        "3 change(s), 1.00KiB, are not at the origin yet; 1 file is being written; 2 files, such "
        "as /x, are to stay with the workers (MUST_CACHE) until 'goosefs fs persist PATH'");
}

TEST_F(Bound, PodsThatWaitForAnotherNodeAreNamed)
{
    auto one = [&] { return gfs_conditions_get(&ds.conditions, "WantedByOneNode"); };

    bind();
    round();
    EXPECT_EQ(one(), nullptr);
    snprintf(seen.crowd, sizeof(seen.crowd), "node2 waits");
    round();
    ASSERT_NE(one(), nullptr);
    EXPECT_FALSE(one()->status);
    EXPECT_STREQ(one()->message, "node2 waits");
    EXPECT_NE(find(GFS_EFFECT_EVENT, "OtherNodesWait"), nullptr);
    seen.crowd[0] = '\0';
    round();
    EXPECT_TRUE(one()->status);
}

TEST_F(Bound, ANodeWithFilesThatNobodyElseHasIsNamedOnce)
{
    auto there = [&] { return gfs_conditions_get(&ds.conditions, "WrittenFilesAvailable"); };

    bind();
    seen.unsaved.known = true;
    round();
    EXPECT_EQ(there(), nullptr);
    snprintf(seen.away, sizeof(seen.away), "node2 has 8 files");
    round();
    ASSERT_NE(there(), nullptr);
    EXPECT_FALSE(there()->status);
    EXPECT_STREQ(there()->message, "node2 has 8 files");
    EXPECT_NE(find(GFS_EFFECT_EVENT, "WorkerAway"), nullptr);
    snprintf(seen.away, sizeof(seen.away), "node2 has 9 files");
    round();
    EXPECT_EQ(find(GFS_EFFECT_EVENT, "WorkerAway"), nullptr);
    seen.away[0] = '\0';
    round();
    EXPECT_TRUE(there()->status);
}

} // namespace
