// What a comparison in the background records, and what it leaves alone.
#include <sys/stat.h>

#include "unit/goosefs/master/origin/refresh_fixture.h"

using namespace gfs_test;

namespace
{

class Comparison : public Refreshed
{
  protected:
    Goosefs__V1__FileInfo Info(const std::string &path)
    {
        reply_ = master().Stat(path, -1);
        EXPECT_EQ(reply_.code, 0) << reply_.text;
        return *reply_.As<Goosefs__V1__GetStatusResponse>()->info;
    }

  private:
    Reply reply_;
};

TEST_F(Comparison, WithoutNewsCostsTheJournalNothing)
{
    PutMany("", 2500);
    bucket.Put("7/both"); // hides the object "7"
    bucket.Put("dir/f");
    Start({{"goosefs.underfs.default.uid", "5"}}, kForAll);
    ASSERT_EQ(Known("/b").size(), 2501U);

    const int entries = Counter("ufs_entries_total");
    const int64_t date = Info("/b").mtime_ms;

    // The leader has entries of its own now and then.
    EXPECT_TRUE(Eventually([&] {
        const uint64_t applied = Applied();

        Compare("/b", 3);
        return Applied() == applied;
    }));
    EXPECT_EQ(Counter("ufs_load_failures_total"), 0);
    EXPECT_EQ(Counter("ufs_entries_total"), entries);
    EXPECT_EQ(Info("/b").mtime_ms, date);
    EXPECT_TRUE(Info("/b/7").directory);
}

TEST_F(Comparison, RecordsOnlyTheDifferences)
{
    for (const char *key : {"changed", "gone", "gone-dir/f", "same", "to-dir", "to-file/f"}) {
        bucket.Put(key);
    }
    Start();

    const uint64_t same = Info("/b/same").node;
    const int entries = Counter("ufs_entries_total");

    for (const char *key : {"gone", "gone-dir/f", "to-dir", "to-file/f"}) {
        bucket.Delete(key);
    }
    for (const char *key : {"changed", "new", "to-dir/f", "to-file"}) {
        bucket.Put(key, 9);
    }
    Compare("/b");
    EXPECT_EQ(Counter("ufs_entries_total") - entries, 3);
    Compare("/b"); // a file takes the name of a directory once that is pruned
    EXPECT_EQ(Known("/b"), (Names{"changed", "new", "same", "to-dir", "to-file"}));
    EXPECT_EQ(Info("/b").child_count, 5U);
    EXPECT_EQ(Info("/b/changed").length, 9U);
    EXPECT_EQ(Info("/b/same").node, same);
    EXPECT_TRUE(Info("/b/to-dir").directory);
    EXPECT_FALSE(Info("/b/to-file").directory);
}

// This bucket refuses all write-back.
TEST_F(Comparison, KeepsChangesThatTheOriginLacks)
{
    for (const char *key : {"removed", "renamed", "emptied/f"}) {
        bucket.Put(key);
    }
    Start({}, kWritable);

    const uint64_t root = Node("/b");

    ASSERT_EQ(edit.Create(root, "file").code, 0);
    ASSERT_EQ(edit.Create(Node("/b/emptied"), "file").code, 0);
    ASSERT_EQ(edit.MakeDirectory(root, "dir").code, 0);
    ASSERT_EQ(edit.MakeSpecial(root, "fifo", S_IFIFO, 0).code, 0);
    ASSERT_EQ(edit.Remove(root, "removed").code, 0);
    ASSERT_EQ(edit.Rename(root, "renamed", root, "moved").code, 0);
    bucket.Put("file", 9);
    bucket.Delete("emptied/f");

    const int entries = Counter("ufs_entries_total");

    Compare("/b");
    EXPECT_EQ(Walk("removed").code, GFS_ENOENT);
    EXPECT_EQ(Known("/b"), (Names{"dir", "emptied", "fifo", "file", "moved"}));
    EXPECT_EQ(Info("/b/file").length, 0U);
    EXPECT_EQ(Counter("ufs_entries_total"), entries);
}

TEST_F(Comparison, KeepsAFileOfAClientThatOnlyTheListingLacks)
{
    bucket.Put("mine");
    Start({}, kWritable);
    ASSERT_EQ(edit.SetXattr(Node("/b/mine"), "user.a", "b").code, 0);
    bucket.lags = true;
    Compare("/b");
    EXPECT_EQ(Known("/b"), Names{"mine"});

    bucket.Delete("mine");
    Compare("/b");
    EXPECT_EQ(Known("/b"), Names{});
}

TEST_F(Comparison, KeepsWhatClientsHaveSetWhileALocalOriginIsNotMounted)
{
    origin.Write("data/dir/file", "x");
    uri = "file://" + origin.Sub("data");
    Start({}, kWritable);
    ASSERT_EQ(edit.SetXattr(Node("/b/dir/file"), "user.a", "b").code, 0);

    std::filesystem::rename(origin.Sub("data"), origin.Sub("away"));
    Compare("/b");
    std::filesystem::create_directory(origin.Sub("data"));
    Compare("/b");
    Compare("/b/dir");
    EXPECT_EQ(edit.GetXattr(Node("/b/dir/file"), "user.a").code, 0);
}

using DirectoryDate = Comparison;

TEST_F(DirectoryDate, IsThatOfTheFirstListingUntilNamesChange)
{
    const int64_t begin_ms = gfs_clock_wall_ms();

    bucket.Put("dir/f");
    Start();

    const int64_t first_ms = Info("/b/dir").mtime_ms;

    EXPECT_GE(first_ms, begin_ms);
    Pass(1000);
    ASSERT_EQ(Known("/b/dir"), Names{"f"});
    bucket.Put("dir/f", 9);
    Compare("/b/dir");
    EXPECT_EQ(Info("/b/dir").mtime_ms, first_ms);

    bucket.Put("dir/new");
    Compare("/b/dir");

    const int64_t added_ms = Info("/b/dir").mtime_ms;

    EXPECT_GT(added_ms, first_ms);
    ASSERT_EQ(master().List("/b", false, "", 0, 0).code, 0); // a full listing of the parent
    EXPECT_EQ(Info("/b/dir").mtime_ms, added_ms);

    bucket.Delete("dir/f");
    Pass(1);
    ASSERT_EQ(master().Names("/b/dir", false, 0, 0), Names{"new"});
    EXPECT_GT(Info("/b/dir").mtime_ms, added_ms);
}

TEST_F(DirectoryDate, SurvivesChmodAndCanBeSetToTheEpoch)
{
    bucket.Put("dir/f");
    Start({}, kWritable);

    const int64_t first_ms = Info("/b/dir").mtime_ms;

    Pass(1000);
    ASSERT_EQ(edit.SetMode(Node("/b/dir"), 0700).code, 0);
    EXPECT_EQ(Info("/b/dir").mtime_ms, first_ms);
    ASSERT_EQ(edit.SetToTheEpoch(Node("/b/dir")).code, 0);
    EXPECT_EQ(Info("/b/dir").mtime_ms, 0);
}

TEST_F(DirectoryDate, OfALocalOriginIsItsOwnUntilNamesChange)
{
    const timespec times[2] = {{1000000000, 0}, {1000000000, 0}};

    origin.Write("dir/f", "x");
    ASSERT_EQ(utimensat(AT_FDCWD, origin.Sub("dir").c_str(), times, 0), 0);
    uri = "file://" + origin.path;
    Start();
    ASSERT_EQ(Known("/b/dir"), Names{"f"});
    EXPECT_EQ(Info("/b/dir").mtime_ms, 1000000000000);

    origin.Write("dir/new", "x");
    ASSERT_EQ(utimensat(AT_FDCWD, origin.Sub("dir").c_str(), times, 0), 0);
    Compare("/b/dir");
    ASSERT_EQ(master().List("/b", false, "", 0, 0).code, 0);
    EXPECT_GT(Info("/b/dir").mtime_ms, 1000000000000);
}

} // namespace
