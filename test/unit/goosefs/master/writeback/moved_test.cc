// Directories that move at the origin while somebody else writes to it.
#include <functional>
#include <set>
#include <thread>

#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace
{

// Somebody else writes into a directory that has just left its place. The masters have still to clean up there.
class Moving : public Follow
{
  protected:
    std::function<void()> arrive = [this] { origin.Write("full/late", "late"); };
    // Once `there` exists. Where the content is in the end.
    std::string WriteWhenMoved(const std::string &to, const std::string &there)
    {
        bool before_cleanup =
            false; // else it is a new object like any other, which the next listing shows
        std::thread other([&] {
            while (!fs::exists(origin.Sub(there))) {
            }
            arrive();
            before_cleanup = fs::exists(origin.Sub("full/file")) || IsBehind("/m/" + to);
        });
        EXPECT_EQ(edit.Rename(dir, "full", dir, to).code, 0);
        other.join();
        EXPECT_TRUE(Eventually([&] {
            Jump(100);
            return !IsBehind("/m/" + to) && !fs::exists(origin.Sub("full/deep")) &&
                   !fs::exists(origin.Sub("full/file")) && Unsaved() == 0;
        }));
        const std::string late = "/m/full/late";
        EXPECT_TRUE(!before_cleanup || Content("full/late") != "late" || Eventually([&] {
            return Stat(late).code == 0;
        })) << "readers see it";
        return Content("full/late") == "late"    ? "full"
               : Content(to + "/late") == "late" ? to
                                                 : "lost";
    }
    static std::set<std::string> Names(const std::string &directory)
    {
        std::set<std::string> names;
        for (const auto &entry : fs::directory_iterator(directory)) {
            names.insert(entry.path().filename());
        }
        return names;
    }
};

TEST_F(Moving, what_others_write_at_the_old_place_of_a_renamed_directory_stays)
{
    EXPECT_NE(WriteWhenMoved("moved", "moved/deep/er"), "lost");
}

// This origin copies a directory where there is another one already, as buckets always do.
TEST_F(Moving, what_others_write_at_the_old_place_of_a_copied_directory_stays)
{
    origin.Write("taken/other", "z");
    EXPECT_NE(WriteWhenMoved("taken", "taken/file"), "lost");
}

// A write id survives a move by another program, and another data set gives ids, too.
TEST_F(Moving, what_others_move_to_the_old_place_stays_whatever_its_write_id_and_date)
{
    origin.Write("taken/other", "z");
    origin.Write("report", "late");
    fs::last_write_time(origin.Sub("report"), fs::file_time_type::clock::now() - 1h);
    const std::string by = "00000000000000aa-00000000000000bb/" + Version("report");
    ASSERT_EQ(setxattr(origin.Sub("report").c_str(), "user.goosefs.write", by.data(), by.size(), 0),
              0);
    arrive = [&] {
        std::error_code gone; // the directory, if the masters were faster
        fs::rename(origin.Sub("report"), origin.Sub("full/late"), gone);
        if (gone) {
            origin.Write("full/late", "late");
        }
    };
    EXPECT_NE(WriteWhenMoved("taken", "taken/file"), "lost");
}

TEST_F(Moving, a_directory_moves_without_what_has_moved_out_of_it)
{
    origin.Write("taken/other", "z");
    origin.Write("third/other", "z");
    ASSERT_EQ(edit.Rename(Node("/m/full"), "deep", dir, "taken").code, 0);
    ASSERT_EQ(edit.Rename(dir, "full", dir, "third").code, 0);
    EXPECT_TRUE(Eventually([&] {
        Jump(100);
        return Unsaved() == 0 && !fs::exists(origin.Sub("full"));
    }));
    EXPECT_EQ(Content("taken/er"), "y");
    EXPECT_EQ(Content("third/file"), "x");
    EXPECT_FALSE(fs::exists(origin.Sub("third/deep")));
}

TEST_F(Moving, what_others_have_at_the_new_place_of_a_directory_is_not_overwritten)
{
    origin.Write("taken/file", "somebody else's");
    origin.Write("taken/deep", "a file");
    ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    EXPECT_TRUE(Eventually([&] {
        Jump(100);
        return Unsaved() == 0;
    }));
    EXPECT_EQ(Content("taken/file"), "somebody else's");
    EXPECT_EQ(Content("taken/deep"), "a file");

    std::string file, deep;
    for (const std::string &name : Names(origin.Sub("taken"))) {
        file = name.find("file.conflict-") == 0 ? name : file;
        deep = name.find("deep.conflict-") == 0 ? name : deep;
    }
    EXPECT_EQ(Content("taken/" + file), "x");
    EXPECT_EQ(Content("taken/" + deep + "/er"), "y");
    EXPECT_TRUE(Eventually([&] {
        return cluster.At(1).Names("/m/taken", false, 0, 0) ==
               (std::vector<std::string>{"deep", deep, "file", file});
    })) << "readers see all of it";
}

TEST_F(Moving, a_directory_that_is_merged_into_another_keeps_modes_and_links)
{
    namespace fs = std::filesystem;

    origin.Write("taken/other", "somebody else's");
    fs::permissions(origin.Sub("full/file"), fs::perms(0500));
    fs::permissions(origin.Sub("full/deep"), fs::perms(0700));
    fs::permissions(origin.Sub("taken"), fs::perms(0750));
    fs::create_symlink("/usr/bin/python3", origin.Sub("full/python"));
    ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    EXPECT_TRUE(Eventually([&] {
        Jump(100);
        return Unsaved() == 0;
    }));
    EXPECT_EQ(Names(origin.Sub("taken")),
              (std::set<std::string>{"deep", "file", "other", "python"}));
    EXPECT_EQ(fs::status(origin.Sub("taken/file")).permissions(), fs::perms(0500));
    EXPECT_EQ(fs::status(origin.Sub("taken/deep")).permissions(), fs::perms(0700));
    EXPECT_EQ(fs::status(origin.Sub("taken")).permissions(), fs::perms(0750));
    EXPECT_TRUE(fs::is_symlink(origin.Sub("taken/python")));
    EXPECT_FALSE(fs::exists(origin.Sub("full")));
}

// As after an attempt that has made the directory, and failed to set its mode.
TEST_F(Moving, an_empty_directory_at_the_new_place_gets_the_mode_of_its_source)
{
    origin.Write("taken/other", "somebody else's");
    fs::create_directory(origin.Sub("taken/deep"));
    fs::permissions(origin.Sub("taken/deep"), fs::perms(0755));
    fs::permissions(origin.Sub("full/deep"), fs::perms(0700));
    ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    EXPECT_TRUE(Eventually([&] {
        Jump(100);
        return Unsaved() == 0;
    }));
    EXPECT_EQ(Content("taken/deep/er"), "y");
    EXPECT_EQ(fs::status(origin.Sub("taken/deep")).permissions(), fs::perms(0700));
}

// Threads get 2 MiB, as under `ulimit -s unlimited`.
class SmallStacks
{
  protected:
    SmallStacks()
    {
        pthread_attr_t small;

        pthread_getattr_default_np(&before_);
        pthread_attr_init(&small);
        pthread_attr_setstacksize(&small, size_t{2} << 20);
        EXPECT_EQ(0, pthread_setattr_default_np(&small));
        pthread_attr_destroy(&small);
    }
    ~SmallStacks()
    {
        pthread_setattr_default_np(&before_);
        pthread_attr_destroy(&before_);
    }

  private:
    pthread_attr_t before_{};
};

class DeepTree : public SmallStacks, public Moving
{
};

TEST_F(DeepTree, is_merged_into_another_directory)
{
    std::string deep;

    for (int i = 0; i < 200; i++) {
        deep += "/a";
    }
    origin.Write("taken/other", "z");
    origin.Write("full" + deep + "/file", "deep");
    ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    EXPECT_TRUE(Eventually([&] { return !fs::exists(origin.Sub("full")); }));
    EXPECT_EQ(Content("taken" + deep + "/file"), "deep");
}

// The objects get another version by that.
class Copied : public Moving
{
  protected:
    Copied()
    {
        rest_ms = 3600 * 1000;
    }
    void SetUp() override
    {
        ASSERT_NO_FATAL_FAILURE(Moving::SetUp());
        origin.Write("taken/other", "z");
        origin.Write("full/more", "more");
        ASSERT_EQ(cluster.At(1).Names("/m/full", false, 0, 0).size(), 3u);
        ASSERT_EQ(cluster.At(1).Names("/m/full/deep", false, 0, 0).size(), 1u);
        ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    }
    void LetFollow()
    {
        EXPECT_TRUE(Eventually([&] {
            Jump(rest_ms);
            Upload(1);
            return Unsaved() == 0;
        }));
    }
};

TEST_F(Copied, what_was_removed_or_renamed_before_its_copy_does_not_come_back)
{
    ASSERT_EQ(edit.Remove(Node("/m/taken"), "file").code, 0);
    ASSERT_EQ(edit.Rename(Node("/m/taken"), "more", Node("/m/taken"), "less").code, 0);
    ASSERT_EQ(edit.Rename(Node("/m/taken/deep"), "er", Node("/m/taken"), "er").code, 0);
    LetFollow();
    EXPECT_EQ(Names(origin.Sub("taken")), (std::set<std::string>{"deep", "er", "less", "other"}));
    EXPECT_EQ(Names(origin.Sub("taken/deep")), std::set<std::string>());
    EXPECT_EQ(Content("taken/less"), "more");
    EXPECT_EQ(Content("taken/er"), "y");
}

TEST_F(Copied, what_was_written_before_its_copy_keeps_its_name)
{
    Beat(1);
    ASSERT_EQ(edit.Remove(Node("/m/taken"), "file").code, 0);
    WriteFile(Node("/m/taken"), "file", "new");
    LetFollow();
    EXPECT_EQ(Content("taken/file"), "new");
    EXPECT_EQ(Names(origin.Sub("taken")), (std::set<std::string>{"deep", "file", "more", "other"}));
}

} // namespace
