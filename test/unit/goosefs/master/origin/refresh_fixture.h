// A master that looks for changes at its origin, and a clock that the test moves.
#ifndef GFS_TEST_MASTER_REFRESH_FIXTURE_H
#define GFS_TEST_MASTER_REFRESH_FIXTURE_H

#include "unit/goosefs/master/origin/bucket_fixture.h"

namespace gfs_test
{

class Refreshed : public BucketMount
{
  protected:
    using Names = std::vector<std::string>;
    static constexpr int64_t kPeriodMs = 3600000; // no test takes that long by itself

    void Start(const Options &options = {}, Access access = kReadOnly)
    {
        cluster.StartAll([](gfs_master_opts &o) { o.refresh_ms = kPeriodMs; });

        const Reply reply = MountBucket(options, access);

        ASSERT_EQ(reply.code, 0) << reply.text;
    }
    static void Pass(int64_t ms)
    {
        __atomic_add_fetch(&gfs_test_clock_jump_ms, ms, __ATOMIC_RELAXED);
        __atomic_add_fetch(&gfs_test_mono_jump_ms, ms, __ATOMIC_RELAXED);
    }
    static int Counter(const std::string &name)
    {
        const std::string page = HttpGet(1, "/metrics");
        const std::string line = "\ngoosefs_master_" + name + " ";

        return std::stoi(page.substr(page.find(line) + line.size()));
    }
    // Comparisons and lookups that have ended, and first listings.
    static int Jobs()
    {
        return Counter("ufs_loads_total") + Counter("ufs_load_failures_total");
    }
    // Uses the directory after its period, and waits for the comparison.
    void Compare(const std::string &path, int64_t periods = 1)
    {
        const int before = Jobs();

        Pass(periods * kPeriodMs);
        ASSERT_EQ(master().List(path, false, "", 1).code, 0);
        ASSERT_TRUE(Eventually([&] { return Jobs() > before; }));
    }
    // Without using the directory, or asking its origin.
    Names Known(const std::string &path)
    {
        return master().Names(path, false, 0, -1);
    }
    uint64_t Applied()
    {
        return gfs_test_applied(cluster.Master(1));
    }
    void PutMany(const std::string &prefix, int n)
    {
        for (int i = 0; i < n; i++) {
            bucket.Put(prefix + std::to_string(i));
        }
    }
};

} // namespace gfs_test

#endif
