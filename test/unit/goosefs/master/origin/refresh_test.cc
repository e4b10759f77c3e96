// When the origin is asked for missing names and for comparisons, and how often.
#include "unit/goosefs/master/origin/inside_loader.h"
#include "unit/goosefs/master/origin/refresh_fixture.h"

using namespace gfs_test;

namespace
{

class MissingName : public Refreshed
{
  protected:
    // Whether the first lookup of a new object finds it. A lookup waits only half a second, so a busy machine gets further objects.
    bool FirstLookupFinds(const std::string &before, const std::string &after = "")
    {
        return Eventually([&] {
            const std::string key = before + std::to_string(objects_++) + after;

            bucket.Put(key);
            Pass(10000);

            const int jobs = Jobs();
            const bool found = Walk(key).code == 0;

            return Eventually([&] { return Jobs() > jobs; }) && found;
        });
    }
    int Miss(uint64_t dir, const std::string &name, bool again = false)
    {
        Goosefs__V1__LookupRequest q = GOOSEFS__V1__LOOKUP_REQUEST__INIT;

        q.parent_id = dir;
        q.name = const_cast<char *>(name.c_str());
        q.again = again;
        return master().Fs("Lookup", &q.base).code;
    }
    // Repeats the call while the origin's answer is awaited, as clients do.
    template <typename Call> static int Answered(Call call)
    {
        int rc = 0;

        EXPECT_TRUE(Eventually([&] { return (rc = call()) != GFS_EABORTED; }));
        return rc;
    }
    // The most that a rate allows since the start of the test.
    int Refills(int64_t each_ms) const
    {
        return static_cast<int>((gfs_clock_mono() - begin_) / GFS_NS_PER_MS / each_ms) + 1;
    }

  private:
    int objects_ = 0;
    int64_t begin_ = gfs_clock_mono();
};

TEST_F(MissingName, IsFoundByItsFirstLookup)
{
    bucket.Put("in/first");
    Start();
    ASSERT_EQ(Known("/b/in"), Names{"first"});
    EXPECT_TRUE(FirstLookupFinds("in/file"));
    EXPECT_TRUE(FirstLookupFinds("new", "/dir/model.bin"));
}

TEST_F(MissingName, IsFoundByItsPath)
{
    Start();
    bucket.Put("new/dir/model.bin");
    EXPECT_TRUE(Eventually([&] { return master().Stat("/b/new/dir/model.bin").code == 0; }));
}

TEST_F(MissingName, IsAskedForAloneInALargeDirectory)
{
    PutMany("in/", 1000);
    Start();
    ASSERT_EQ(Known("/b/in").size(), 1000U);

    const int listings = bucket.listings;

    EXPECT_TRUE(FirstLookupFinds("in/file"));
    EXPECT_EQ(bucket.listings, listings);
    EXPECT_TRUE(FirstLookupFinds("in/new", "/model.bin"));
}

TEST_F(MissingName, CostsADirectoryFewRequests)
{
    PutMany("", 1000);
    Start();
    ASSERT_EQ(Known("/b").size(), 1000U);
    Pass(1000);

    const uint64_t dir = Node("/b");
    const int before = Jobs();

    for (int i = 0; i < 300; i++) {
        ASSERT_EQ(Answered([&] { return Miss(dir, "none" + std::to_string(i)); }), GFS_ENOENT);
    }
    ASSERT_TRUE(Eventually([&] { return Jobs() > before; }));
    EXPECT_LE(Jobs() - before, 3 + Refills(5000));

    bucket.Put("awaited");
    EXPECT_TRUE(Eventually([&] { return Miss(dir, "awaited", true) == 0; }));
}

TEST_F(MissingName, CostsAMountFewRequests)
{
    for (int i = 0; i < 100; i++) {
        bucket.Put("d" + std::to_string(i) + "/f");
    }
    Start();
    ASSERT_EQ(master().Names("/b", true).size(), 200U);
    Pass(1000);

    const int before = bucket.reads;

    for (int i = 0; i < 100; i++) {
        const std::string name = "d" + std::to_string(i) + "/__init__.so";

        ASSERT_EQ(Answered([&] { return Walk(name).code; }), GFS_ENOENT);
    }
    ASSERT_TRUE(Eventually([&] { return bucket.reads > before; }));
    EXPECT_LE(bucket.reads - before, 20 + Refills(500));
}

TEST_F(MissingName, IsAwaitedAndThenAnErrorWhileTheOriginHangs)
{
    bucket.Put("known");
    Start();
    Pass(kPeriodMs);
    bucket.Hold(true);
    bucket.Put("late");
    EXPECT_EQ(Answered([&] { return Walk("late").code; }), GFS_EIO);
    EXPECT_EQ(Walk("known").code, 0);
    EXPECT_EQ(master().Names("/b"), Names{"known"});
    EXPECT_EQ(Jobs(), 0);

    bucket.Hold(false);
    EXPECT_TRUE(Eventually([&] { return Walk("late").code == 0; }));
    EXPECT_EQ(Answered([&] { return Walk("none").code; }), GFS_ENOENT);
}

// There are more directories and names than the budgets admit.
TEST_F(MissingName, IsAnErrorInEveryDirectoryWhileTheOriginRefuses)
{
    PutMany("large/", 1000);
    for (int i = 0; i < 40; i++) {
        bucket.Put("d" + std::to_string(i) + "/f");
    }
    Start();
    ASSERT_EQ(master().Names("/b", true).size(), 1081U);
    Pass(10000);
    bucket.refuses = true;
    EXPECT_EQ(Answered([&] { return Walk("large/none").code; }), GFS_EIO);
    for (int i = 0; i < 200; i++) {
        const std::string name = "d" + std::to_string(i % 40) + "/none" + std::to_string(i);

        ASSERT_EQ(Answered([&] { return Walk(name).code; }), GFS_EIO) << name;
    }
    EXPECT_EQ(Answered([&] { return master().Stat("/b/d0/none/below").code; }), GFS_EIO);
    EXPECT_EQ(Walk("d0/f").code, 0);
    EXPECT_EQ(master().Names("/b/d0"), Names{"f"});

    bucket.refuses = false;
    Pass(30000);
    EXPECT_EQ(Answered([&] { return Walk("d0/none").code; }), GFS_ENOENT);
    EXPECT_EQ(Answered([&] { return Walk("large/none").code; }), GFS_ENOENT);
}

TEST_F(MissingName, CanBeCreatedWhileTheOriginRefuses)
{
    bucket.Put("known");
    Start({}, kWritable);
    Pass(1000);
    bucket.refuses = true;
    EXPECT_EQ(Walk("new").code, GFS_ENOENT);
    ASSERT_TRUE(Eventually([&] { return Counter("ufs_load_failures_total") == 1; }));
    EXPECT_EQ(Walk("new").code, GFS_ENOENT);

    Goosefs__V1__LookupRequest q = GOOSEFS__V1__LOOKUP_REQUEST__INIT;
    char name[] = "new";

    q.parent_id = Node("/b");
    q.name = name;
    q.read_only = true;
    EXPECT_EQ(Answered([&] { return master().Fs("Lookup", &q.base).code; }), GFS_EIO);
    EXPECT_EQ(edit.Create(q.parent_id, name).code, 0);
}

TEST_F(MissingName, FailsAnEmptyListingThatIsDueWhileTheOriginRefuses)
{
    Start({}, kWritable);
    ASSERT_EQ(master().List("/b").code, 0);
    bucket.Put("checkpoint");
    bucket.refuses = true;
    Pass(kPeriodMs);
    EXPECT_EQ(Answered([&] { return master().List("/b").code; }), GFS_EIO);
    EXPECT_EQ(Answered([&] { return master().List("/b").code; }), GFS_EIO);

    bucket.refuses = false;
    Pass(30000);
    ASSERT_EQ(Answered([&] { return master().List("/b").code; }), 0);
    EXPECT_EQ(Known("/b"), Names{"checkpoint"});
}

TEST_F(MissingName, IsNotAskedForIfItIsNoName)
{
    PutMany("in/", 1000);
    bucket.Put("outside");
    Start();
    ASSERT_EQ(Known("/b/in").size(), 1000U);
    Pass(1000);

    const int before = bucket.reads;

    for (const char *name : {"..", "../outside", "a/b", ".goosefs-new-1", "\x01"}) {
        EXPECT_EQ(Miss(Node("/b/in"), name), GFS_ENOENT) << name;
    }
    EXPECT_EQ(bucket.reads, before);
}

TEST_F(MissingName, IsNotTakenFromAListingThatBeganBeforeAFreshQuestion)
{
    static int results[3];

    Start();

    const uint64_t dir = Node("/b");
    const int before = bucket.listings;

    bucket.Hold(true);
    for (int &rc : results) {
        rc = 1;
        ASSERT_EQ(gfs_test_list_afresh(cluster.Master(1), dir, &rc), 0);
        ASSERT_TRUE(Eventually([&] { return bucket.listings > before; }));
    }
    bucket.Hold(false);
    for (int &rc : results) {
        ASSERT_TRUE(Eventually([&] { return __atomic_load_n(&rc, __ATOMIC_ACQUIRE) == 0; }));
    }
    EXPECT_GE(bucket.listings, before + 2);
}

TEST_F(MissingName, IsNotAskedForWithAnInterval)
{
    Start();
    bucket.Put("new");
    Pass(kPeriodMs);

    int before = bucket.reads;

    EXPECT_EQ(master().Stat("/b/new", -1).code, GFS_ENOENT);
    EXPECT_EQ(bucket.reads, before);

    for (const char *interval : {"-1", "1000h"}) {
        ASSERT_EQ(MountBucket({{"goosefs.user.file.metadata.sync.interval", interval}}).code, 0);
        bucket.Put(interval);
        Pass(kPeriodMs);
        before = bucket.reads;
        EXPECT_EQ(master().List("/b").code, 0);
        EXPECT_EQ(Walk(interval).code, GFS_ENOENT);
        EXPECT_EQ(bucket.reads, before);
    }
}

TEST_F(MissingName, IsNotAskedForIfTheMastersIntervalIsNever)
{
    cluster.StartAll([](gfs_master_opts &o) {
        o.refresh_ms = kPeriodMs;
        o.has_sync_interval = true;
        o.sync_interval_ms = -1;
    });
    ASSERT_EQ(MountBucket().code, 0);
    bucket.Put("new");
    Pass(kPeriodMs);
    EXPECT_EQ(Walk("new").code, GFS_ENOENT);
    EXPECT_EQ(bucket.listings, 1);
}

TEST_F(MissingName, NeedsARowInTheIndexOfAWebServer)
{
    std::atomic<bool> published{false};
    const FakeServer web([&](const FakeRequest &request) {
        const std::string row = "<a href=\"new\">new</a>  02-Nov-2026 11:30  7\n";

        // Like many servers, it has a page for every path.
        return request.method == "HEAD"
                   ? "HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n"
                   : FakeServer::Html("<html><head><title>Index of /</title></head><body><pre>" +
                                      (published ? row : "") + "</pre></body></html>");
    });

    uri = web.Url("/");
    Start();
    Pass(1000);
    EXPECT_EQ(Answered([&] { return Walk("phantom").code; }), GFS_ENOENT);
    ASSERT_TRUE(Eventually([&] { return Jobs() == 1; }));
    EXPECT_EQ(Known("/b"), Names{});

    published = true;
    EXPECT_TRUE(Eventually([&] { return Walk("new").code == 0; }));
    EXPECT_EQ(Known("/b"), Names{"new"});
}

using DirectoryInUse = Refreshed;

TEST_F(DirectoryInUse, IsComparedAloneAndOnlyAfterItsPeriod)
{
    bucket.Put("used/f");
    bucket.Put("idle/f");
    Start();
    ASSERT_EQ(master().Names("/b", true).size(), 4U);
    Pass(kPeriodMs / 2);

    const int before = bucket.reads;

    ASSERT_EQ(master().Names("/b", true).size(), 4U);
    Compare("/b/used");
    ASSERT_EQ(master().List("/b/used").code, 0);
    Compare("/b"); // jobs run in order, so this one is the last
    EXPECT_EQ(bucket.reads - before, 2);
}

TEST_F(DirectoryInUse, HasAPeriodForEachThousandNames)
{
    PutMany("large/", 4500);
    Start();
    ASSERT_EQ(Known("/b/large").size(), 4500U);

    const int before = bucket.listings;

    Pass(3 * kPeriodMs);
    ASSERT_EQ(master().List("/b/large").code, 0);
    Compare("/b");
    EXPECT_EQ(bucket.listings - before, 1);

    bucket.Put("large/new");
    Compare("/b/large");
    EXPECT_EQ(Known("/b/large").size(), 4501U);
}

TEST_F(DirectoryInUse, WaitsForTheBudgetOfItsMountAndIsDroppedWhenIdle)
{
    for (int i = 0; i < 200; i++) {
        bucket.Put("d" + std::to_string(i) + "/f");
    }
    Start();
    ASSERT_EQ(master().Names("/b", true).size(), 400U);
    Pass(kPeriodMs);

    const int64_t begin = gfs_clock_mono();
    const int before = Jobs();
    const auto allowed = [&] { return before + 22 + (gfs_clock_mono() - begin) / GFS_NS_PER_S; };

    ASSERT_EQ(master().Names("/b", true).size(), 400U);
    ASSERT_TRUE(Eventually([&] { return Jobs() >= before + 20; }));
    EXPECT_LE(Jobs(), allowed());

    bucket.Put("d99/new"); // the last one in the queue
    bucket.Put("new");
    Pass(kPeriodMs);
    ASSERT_EQ(master().List("/b").code, 0);
    ASSERT_TRUE(Eventually([&] { return Known("/b").size() == 201; }));
    EXPECT_LE(Jobs(), allowed() + 1);
    EXPECT_EQ(Known("/b/d99"), Names{"f"});
}

TEST_F(DirectoryInUse, IsComparedWhenItsLeaseIsRenewed)
{
    Start();
    bucket.Put("new");
    Pass(kPeriodMs - 10000);

    Goosefs__V1__LeaseRequest q = GOOSEFS__V1__LEASE_REQUEST__INIT;
    uint64_t dir = Node("/b");
    Reply reply;

    q.directories = &dir;
    q.n_directories = 1;
    ASSERT_TRUE(Eventually([&] {
        reply = master().Fs("Lease", &q.base);
        q.session = reply.code == 0 ? reply.As<Goosefs__V1__LeaseResponse>()->session : 0;
        return reply.code == 0 && reply.As<Goosefs__V1__LeaseResponse>()->n_grants == 1;
    }));
    EXPECT_TRUE(reply.As<Goosefs__V1__LeaseResponse>()->grants[0]->recheck);
    EXPECT_TRUE(Eventually([&] { return Known("/b") == Names{"new"}; }));
}

TEST_F(DirectoryInUse, IsNotLeasedAsEmptyWhileItsComparisonIsUnanswered)
{
    Start({}, kWritable);
    bucket.Hold(true);
    Pass(kPeriodMs);

    Goosefs__V1__LeaseRequest q = GOOSEFS__V1__LEASE_REQUEST__INIT;
    uint64_t dir = Node("/b");
    Reply reply;

    ASSERT_TRUE(Eventually([&] { return (reply = master().Fs("Lease", &q.base)).code == 0; }));
    q.session = reply.As<Goosefs__V1__LeaseResponse>()->session;
    ASSERT_EQ(master().List("/b").code, GFS_EABORTED);
    q.directories = &dir;
    q.n_directories = 1;
    reply = master().Fs("Lease", &q.base);
    ASSERT_EQ(reply.code, 0);
    EXPECT_EQ(reply.As<Goosefs__V1__LeaseResponse>()->n_grants, 0U);
    bucket.Hold(false);
}

} // namespace
