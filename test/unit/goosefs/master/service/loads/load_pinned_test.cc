// Pins: which files workers are told to spare.
#include "unit/goosefs/master/service/loads/load_fixture.h"

using namespace gfs_test;

namespace
{

class Pins : public LoadService
{
  protected:
    Reply Pin(std::string path, uint32_t copies = 1)
    {
        Goosefs__V1__PinRequest q = GOOSEFS__V1__PIN_REQUEST__INIT;

        q.path = path.data();
        q.copies = copies;
        return OnLeader([&](Caller &c) {
            return c.Call(goosefs__v1__load_master__descriptor, "Pin", &q.base);
        });
    }
    // Files that live workers would not evict, each copy counted.
    size_t Spared() const
    {
        size_t n = 0;
        for (const auto &w : workers) {
            for (const auto &mark : w.second.marks) {
                n += w.second.lives && mark.second >= w.second.spared_from ? 1 : 0;
            }
        }
        return n;
    }
    bool ComesTo(size_t spared)
    {
        return Eventually([&] {
            BeatAll();
            for (auto &entry : workers) {
                if (entry.second.lives) {
                    Work(entry.second);
                }
            }
            __atomic_add_fetch(&gfs_test_mono_jump_ms, 500, __ATOMIC_RELAXED);
            return Spared() == spared;
        });
    }
};

TEST_F(Pins, what_is_unpinned_loses_its_marks_and_the_rest_keeps_them)
{
    ASSERT_EQ(Pin("/m/d").code, 0);
    ASSERT_EQ(Pin("/m/f").code, 0);
    EXPECT_TRUE(ComesTo(21));
    ASSERT_EQ(Pin("/m/d", 0).code, 0);
    EXPECT_TRUE(ComesTo(1)) << Spared();
    EXPECT_GE(workers[1].marks["f"], workers[1].spared_from);
    ASSERT_EQ(Pin("/m/f", 0).code, 0);
    EXPECT_TRUE(ComesTo(0));
    EXPECT_EQ(Get("pinned").code, GFS_ENOENT);
}

TEST_F(Pins, a_worker_that_starts_again_gets_its_marks_back_from_another_leader)
{
    ASSERT_EQ(Pin("/m/d").code, 0);
    Finish("pinned");
    cluster.Stop(cluster.Leader(), 0);
    workers[1].marks.clear();
    EXPECT_TRUE(ComesTo(20));
    Finish("pinned");
    workers[1].marks.clear();
    workers[1].started_ms++;
    EXPECT_TRUE(ComesTo(20));
}

TEST_F(Pins, copies_follow_the_workers_that_there_are)
{
    Add(2);
    ASSERT_EQ(Pin("/m/d", 2).code, 0);
    EXPECT_TRUE(ComesTo(40));
    workers[2].lives = false;
    BeatAll();
    ASSERT_EQ(Pin("/m/f").code, 0);
    EXPECT_TRUE(ComesTo(21)) << "one worker keeps one copy";
    Add(3);
    EXPECT_TRUE(Eventually([&] { return ComesTo(41); })) << Spared();
}

TEST_F(Pins, a_new_file_is_found_by_the_next_run)
{
    ASSERT_EQ(Pin("/m/d").code, 0);
    Finish("pinned");
    origin.Write("d/new", "new");
    ASSERT_EQ(OnLeader([&](Caller &c) { return c.Stat("/m/d/new", 0); }).code, 0);
    __atomic_add_fetch(&gfs_test_clock_jump_ms, 601 * 1000, __ATOMIC_RELAXED);
    EXPECT_TRUE(ComesTo(21));
}

TEST_F(Pins, one_that_does_not_fit_takes_no_marks_from_the_others)
{
    workers[1].capacity = 20200;
    BeatAll();
    ASSERT_EQ(Pin("/m/d").code, 0);
    Finish("pinned");
    ASSERT_EQ(Pin("/m/f").code, 0);
    EXPECT_EQ(Load(Finish("pinned"))->state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    ASSERT_EQ(Pin("/m/f").code, 0); // so the leader has told what follows from the failure
    BeatAll();
    EXPECT_EQ(Spared(), 20u);
}

TEST_F(Pins, a_directory_that_outgrows_the_caches_costs_the_others_nothing)
{
    workers[1].capacity = 30000;
    BeatAll();
    for (const char *path : {"/m/d", "/m/d/7", "/m/f"}) {
        ASSERT_EQ(Pin(path).code, 0);
    }
    Finish("pinned");
    origin.Write("d/large", std::string(50000, 'z'));
    ASSERT_EQ(OnLeader([&](Caller &c) { return c.Stat("/m/d/large", 0); }).code, 0);
    workers[1].marks.clear();
    workers[1].started_ms++;
    EXPECT_TRUE(ComesTo(2));

    const Reply reply = Finish("pinned");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_EQ(std::string(Load(reply)->error).rfind("/m/d is left out", 0), 0u)
        << Load(reply)->error;
}

TEST_F(Pins, one_ends_with_its_file)
{
    ASSERT_EQ(Pin("/m/f").code, 0);
    EXPECT_TRUE(ComesTo(1));
    ASSERT_EQ(OnLeader([&](Caller &c) { return c.Unmount("/m"); }).code, 0);
    EXPECT_TRUE(ComesTo(0));
}

TEST_F(Pins, are_bounded_and_their_load_is_nobody_elses)
{
    for (int i = 0; i <= 64; i++) {
        origin.Write("many/" + std::to_string(i), "x");
    }
    ASSERT_EQ(OnLeader([&](Caller &c) { return c.Stat("/m/many", 0); }).code, 0);
    for (int i = 0; i < 64; i++) {
        ASSERT_EQ(Pin("/m/many/" + std::to_string(i)).code, 0);
    }
    EXPECT_EQ(Pin("/m/many/64").code, GFS_ENOSPC);
    EXPECT_EQ(Pin("/m/many/0", 2).code, 0);
    EXPECT_EQ(Pin("/m/many/0", 17).code, GFS_EINVAL);
    EXPECT_EQ(Pin("/m/nothing").code, GFS_ENOENT);
    EXPECT_EQ(Stop("pinned").code, GFS_EINVAL);
    EXPECT_EQ(Start("pinned", {{"/m"}}).code, GFS_EINVAL);
}

} // namespace
