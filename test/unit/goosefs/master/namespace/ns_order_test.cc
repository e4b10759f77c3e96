// The order in which changes reach the origin (docs/decisions/093-write-back-order.md).
#include <algorithm>
#include <random>
#include <set>

#include "change_fixture.h"

extern "C" {
#include "namespace/metadata_priv.h"
#include "namespace/order_priv.h"
}

using namespace gfs_test;

namespace
{

using Names = std::set<std::string>;

struct Report {
    uint64_t length = 10;
    bool opens = false, closes = false, synced = false, flushed = false;
    uint64_t mark = 0;
};

std::string Reported(uint64_t id, const Report &report)
{
    static uint64_t workers[] = {5};
    GFS_TEST_ENTRY(write, WRITE, Write, {
        write.inode_id = id;
        write.writer = WRITER;
        write.opens = report.opens;
        write.closes = report.closes;
        write.synced = report.synced;
        write.flushed = report.flushed;
        write.length = report.length;
        write.mark = report.mark;
        write.workers = workers;
        write.n_workers = 1;
    });
}

class Order : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns_.rc, 0) << ns_.error;
        ns_.Apply(KeyEntry('k'));
        ASSERT_EQ(ns_.Apply(WritableMount("/m", "s3://bucket/")), 1);
        root_ = ns_.Id("/m");
        ns_.Apply(SyncEntry(root_, {Exact("old", 100, "v1"), Exact("latest", 100, "v1"),
                                    Exact("other", 100, "v1")}));
    }

    int64_t Try(const std::string &entry)
    {
        return ns_.Apply(Tracked(Stamped(entry, {&Goosefs__V1__JournalEntry::keeps_order})));
    }

    uint64_t Do(const std::string &entry)
    {
        const int64_t result = Try(entry);

        EXPECT_GE(result, 0);
        return static_cast<uint64_t>(result);
    }

    uint64_t Id(const std::string &name)
    {
        return ns_.Id("/m/" + name);
    }

    uint64_t Save(const std::string &name, Report report = {}, uint64_t directory = 0)
    {
        const uint64_t id = Do(Create(directory != 0 ? directory : root_, name));

        report.closes = true;
        Do(Reported(id, report));
        return id;
    }

    void Overwrite(const std::string &name)
    {
        Do(Reported(Id(name), {.length = 0, .opens = true}));
        Do(Reported(Id(name), {.closes = true}));
    }

    std::vector<gfsi_master_work> ReadyWork()
    {
        std::vector<gfsi_master_work> work = AllWork(ns_.ns);
        gfsi_master_view *view = nullptr;

        EXPECT_EQ(gfsi_master_view_open(ns_.ns, &view, nullptr), 0);
        std::erase_if(work, [view](const gfsi_master_work &w) {
            return w.kind == GFSI_WORK_WAITS ||
                   (!w.aside && gfsi_master_view_predecessor(view, w.inode_id) != 0);
        });
        gfsi_master_view_close(view);
        return work;
    }

    Names Ready()
    {
        Names ready;

        for (const gfsi_master_work &work : ReadyWork()) {
            ready.insert(Describe(work));
        }
        return ready;
    }

    // `may_have_heir`: a delete may end with its begin.
    Step Begin(const gfsi_master_work &work, bool may_have_heir = false)
    {
        Step step = {.id = work.inode_id, .mark = work.mark, .aside = work.aside};

        EXPECT_TRUE(Do(Steps(false, step)) == 1 || may_have_heir) << Describe(work);
        step.mark = gfsi_master_ns_applied(ns_.ns);
        step.version = "v" + std::to_string(step.mark);
        step.write = work.kind == GFSI_WORK_UPLOAD
                         ? gfsi_master_write_number(work.inode_id, work.writer)
                         : 0;
        return step;
    }

    gfsi_master_work Find(const std::string &description)
    {
        const std::vector<gfsi_master_work> ready = ReadyWork();
        const auto found = std::ranges::find(ready, description, Describe);

        EXPECT_NE(found, ready.end()) << description;
        return found != ready.end() ? *found : gfsi_master_work{};
    }

    void Finish(const std::string &description)
    {
        Do(Steps(true, Begin(Find(description))));
    }

    bool HasRows()
    {
        gfsi_master_view *view = nullptr;
        bool any = false;

        EXPECT_EQ(gfsi_master_view_open(ns_.ns, &view, nullptr), 0);
        for (int list = GFSI_ORDER_NEW; list <= GFSI_ORDER_SKIPPED; list++) {
            gfsi_master_order_row row = {0, 0};

            any |= gfsi_master_view_next_in_order(
                       view, 1, static_cast<gfsi_master_order_list>(list), &row) != 0;
        }
        gfsi_master_view_close(view);
        return any;
    }

    TempDir tmp_;
    Namespace ns_{tmp_.path()};
    uint64_t root_ = 0;
};

TEST_F(Order, like_changes_go_in_parallel)
{
    Do(Remove(root_, "old"));
    Overwrite("latest");
    Overwrite("other");
    Save("a");
    Save("b");
    EXPECT_EQ(Ready(), (Names{"delete from=old", "upload to=latest", "upload to=other",
                              "upload to=a", "upload to=b"}));
}

// The name of a file is never without an object (rule 4 of the contract).
class Heir : public Order
{
  protected:
    // The turn of a delete comes, and no request follows from it.
    void ExpectNoDelete(const std::string &name)
    {
        const gfsi_master_work work = Find("delete from=" + name);

        EXPECT_EQ(Do(Steps(false, {.id = work.inode_id, .mark = work.mark})), 0u);
        EXPECT_FALSE(Ready().contains("delete from=" + name));
    }

    gfsi_master_link_object LinkObject(const std::string &name)
    {
        gfsi_master_view *view = nullptr;
        gfsi_master_inode link{};
        gfsi_master_link_object object{};

        EXPECT_EQ(gfsi_master_view_open(ns_.ns, &view, nullptr), 0);
        EXPECT_EQ(gfsi_master_view_child(view, root_, name.data(), name.size(), &link), 0);
        EXPECT_EQ(gfsi_master_view_link_object(view, &link, &object), 0);
        gfsi_master_view_close(view);
        return object;
    }

    void ReplaceByLink(const std::string &name)
    {
        Do(HardLink(Id("other"), root_, "tmp"));
        Do(Rename(root_, "tmp", root_, name));
    }
};

TEST_F(Heir, a_file_replaces_the_object_of_one_that_a_reader_has_open)
{
    Save("tmp");
    Do(Rename(root_, "tmp", root_, "latest", KEEP));
    Finish("copy from=latest to=kept");
    ExpectNoDelete("latest");
    EXPECT_STREQ(Find("upload to=latest").expected.version, "v1");
}

TEST_F(Heir, a_file_replaces_the_object_of_one_that_was_renamed_and_then_removed)
{
    Do(Rename(root_, "latest", root_, "backup"));
    Save("latest");
    Do(Remove(root_, "backup"));
    ExpectNoDelete("latest");
    EXPECT_EQ(Ready(), Names{"upload to=latest"});
}

TEST_F(Heir, exchanged_files_replace_each_other)
{
    const uint64_t first = Id("old");
    const std::string aside = ".goosefs-moved-" + std::to_string(first);

    Do(Rename(root_, "old", root_, "other", EXCHANGE));
    Finish("copy aside from=old to=" + aside);
    ExpectNoDelete("old");
    Finish("copy from=other to=old");
    ExpectNoDelete("other");
    Finish("copy from=" + aside + " to=other");
    EXPECT_EQ(Ready(), Names{"delete from=" + aside});
}

TEST_F(Heir, the_object_is_deleted_if_its_heir_goes_too)
{
    Do(Rename(root_, "latest", root_, "backup"));
    Save("latest");
    Finish("copy from=latest to=backup");
    ExpectNoDelete("latest");
    Do(Remove(root_, "latest"));
    EXPECT_STREQ(Find("delete from=latest").expected.version, "v1");
}

TEST_F(Heir, a_directory_does_not_replace_an_object)
{
    Do(Remove(root_, "latest"));
    Do(Create(root_, "latest", DIRECTORY_KIND));
    Finish("delete from=latest");
    EXPECT_EQ(Ready(), Names{"mkdir to=latest"});
}

TEST_F(Heir, a_delete_that_may_have_been_sent_is_finished)
{
    Do(Remove(root_, "latest"));
    Begin(Find("delete from=latest"));
    Do(HardLink(Id("other"), root_, "latest"));
    Finish("delete from=latest");
}

TEST_F(Heir, the_copy_of_a_hard_link_replaces_the_object_until_the_link_goes)
{
    ReplaceByLink("latest");
    ExpectNoDelete("latest");
    EXPECT_STREQ(LinkObject("latest").version, "v1");
    Do(Remove(root_, "latest"));
    EXPECT_STREQ(Find("delete from=latest").expected.version, "v1");
}

TEST_F(Heir, the_object_is_deleted_if_the_origin_refuses_that_copy_for_good)
{
    Goosefs__V1__MetadataSaved saved = GOOSEFS__V1__METADATA_SAVED__INIT;
    const std::string name = "latest";

    ReplaceByLink(name);
    ExpectNoDelete(name);

    gfsi_master_link_object object = LinkObject(name);
    const auto record = [&] {
        GFS_TEST_ENTRY(pin_versions, PIN_VERSIONS, PinVersions, pin_versions.saved = &saved);
    };

    saved.inode_id = Id("other");
    saved.link = 1;
    saved.directory_id = root_;
    saved.name = Bytes(name);
    saved.version = object.version;
    saved.version_id = object.version_id;
    Do(record()); // to be tried again
    EXPECT_EQ(Ready(), Names{});

    saved.index = gfsi_master_ns_applied(ns_.ns);
    Do(record());
    EXPECT_STREQ(Find("delete from=latest").expected.version, "v1");
    Finish("delete from=latest");
}

TEST_F(Order, marker_pointer_and_delete_follow_the_data_in_turn)
{
    Save("shard");
    Save("_SUCCESS", {.length = 0});
    Overwrite("latest");
    Do(Remove(root_, "old"));

    for (const char *next :
         {"upload to=shard", "upload to=_SUCCESS", "upload to=latest", "delete from=old"}) {
        ASSERT_EQ(Ready(), Names{next});
        Finish(next);
    }
    EXPECT_FALSE(HasRows());
}

TEST_F(Order, a_file_waits_for_those_that_were_synced_before_its_open)
{
    const uint64_t beside = Do(Create(root_, "beside"));

    Save("shard", {.synced = true});
    Do(Reported(beside, {.closes = true}));
    Save(".metadata");
    EXPECT_EQ(Ready(), (Names{"upload to=shard", "upload to=beside"}));
}

TEST_F(Order, a_rename_over_a_file_and_links_are_commits)
{
    Save("data");
    Save("latest.tmp");
    Do(Rename(root_, "latest.tmp", root_, "latest"));
    Do(HardLink(Save("commit.tmp"), root_, "1.json"));
    Do(Remove(root_, "commit.tmp"));
    Do(Create(root_, "symlink", LINK_KIND));
    EXPECT_EQ(Ready(), Names{"upload to=data"});
}

TEST_F(Order, nothing_waits_for_an_open_file_unless_its_program_has_closed_it)
{
    const uint64_t file = Do(Create(root_, "file"));

    Do(Reported(file, {.flushed = true}));
    Do(Remove(root_, "old"));
    Save("_SUCCESS", {.length = 0});
    EXPECT_EQ(Ready(), Names{});

    Do(Reported(file, {}));
    EXPECT_EQ(Ready(), (Names{"delete from=old", "upload to=_SUCCESS"}));
}

TEST_F(Order, a_close_that_arrives_late_keeps_the_place_of_its_flush)
{
    const uint64_t shard = Do(Create(root_, "shard"));

    Do(Reported(shard, {.flushed = true}));
    Save("_SUCCESS", {.length = 0});
    Do(Reported(shard, {.closes = true}));
    EXPECT_EQ(Ready(), Names{"upload to=shard"});
}

TEST_F(Order, a_delete_outwaits_checkpoints_that_are_removed_before_their_upload)
{
    Save("2");
    Do(Remove(root_, "old"));
    Save("3");
    Do(Remove(root_, "2"));
    Save("4");
    Do(Remove(root_, "3"));
    Save("unrelated");
    EXPECT_EQ(Ready(), (Names{"upload to=4", "upload to=unrelated"}));

    Finish("upload to=4");
    EXPECT_EQ(Ready(), (Names{"delete from=old", "upload to=unrelated"}));
}

TEST_F(Order, a_reopened_file_holds_only_the_deletes_that_were_waiting_for_it)
{
    const uint64_t database = Save("database");

    Do(Remove(root_, "old"));
    Do(Reported(database, {.opens = true}));
    Do(Remove(root_, "other"));
    EXPECT_EQ(Ready(), Names{"delete from=other"});
}

TEST_F(Order, an_overtaken_upload_releases_the_deletes_before_it)
{
    const uint64_t log = Save("log");

    Do(Remove(root_, "old"));

    const Step upload = Begin(Find("upload to=log"));

    Do(Reported(log, {.length = 20, .opens = true, .closes = true}));
    Do(Remove(root_, "other"));
    EXPECT_EQ(Ready(), Names{"upload to=log"});

    Do(Steps(true, upload));
    EXPECT_EQ(Ready(), (Names{"upload to=log", "delete from=old"}));
}

TEST_F(Order, the_object_of_a_renamed_and_edited_file_stays_until_its_upload)
{
    const uint64_t file = Id("old");

    Do(Reported(file, {.length = 110, .opens = true}));
    Do(Rename(root_, "old", root_, "new"));
    EXPECT_EQ(Ready(), Names{});

    Do(Reported(file, {.length = 120, .closes = true}));
    EXPECT_EQ(Ready(), Names{"upload to=new"});

    Finish("upload to=new");
    EXPECT_EQ(Ready(), Names{"delete from=old"});
}

TEST_F(Order, deletes_that_are_in_the_way_of_their_successor_go_first)
{
    const uint64_t out = Do(Create(root_, "out", DIRECTORY_KIND));

    Save("a", {}, out);
    Save("b", {}, out);
    for (const char *next : {"mkdir to=out", "upload to=out/a", "upload to=out/b"}) {
        Finish(next);
    }

    Save("a", {}, Do(Create(root_, "out.new", DIRECTORY_KIND)));
    Do(Remove(root_, "old"));
    Do(Remove(out, "a"));
    Do(Remove(out, "b"));
    Do(Remove(root_, "out", true));
    Do(Rename(root_, "out.new", root_, "out"));
    EXPECT_EQ(Ready(), (Names{"delete from=out/a", "delete from=out/b"}));
}

TEST_F(Order, a_pointer_that_such_a_delete_waits_for_still_follows_its_data)
{
    const auto replace_pointer = [this] {
        Save("latest.tmp");
        Do(Rename(root_, "latest.tmp", root_, "latest"));
    };

    replace_pointer();
    Save("a", {}, Do(Create(root_, "directory", DIRECTORY_KIND)));
    Do(Remove(root_, "old"));
    Do(Rename(root_, "directory", root_, "old"));
    Save("shard");
    replace_pointer();

    EXPECT_EQ(Ready(), (Names{"delete from=old", "upload to=shard"}));
}

TEST_F(Order, only_a_truncation_that_no_program_has_finished_is_unfinished)
{
    const auto is_unfinished_after = [this](const std::string &name, const Report &report) {
        const auto work = [&] {
            const std::vector<gfsi_master_work> all = AllWork(ns_.ns);

            return *std::ranges::find(all, Id(name), &gfsi_master_work::inode_id);
        };

        Do(Reported(Id(name), {.length = 0, .opens = true}));
        Do(Reported(Id(name), report));
        Do(Reported(Id(name), {.closes = true, .mark = work().mark}));
        return work().unfinished;
    };

    EXPECT_TRUE(is_unfinished_after("old", {}));
    EXPECT_FALSE(is_unfinished_after("latest", {.synced = true}));
    EXPECT_FALSE(is_unfinished_after("other", {.flushed = true}));
    Save("new");
    EXPECT_FALSE(is_unfinished_after("new", {})) << "the origin has nothing to lose";
}

TEST_F(Order, any_history_drains_and_leaves_no_rows)
{
    std::mt19937 random(93);
    const auto name = [&] { return std::string(1, static_cast<char>('a' + random() % 4)); };
    const auto directory = [&] { return random() % 2 == 0 ? root_ : Id(name()); };
    const auto file = [&] { return Id(random() % 2 == 0 ? name() : name() + "/" + name()); };
    const auto work_once = [&] {
        const std::vector<gfsi_master_work> ready = ReadyWork();

        if (!ready.empty()) {
            const gfsi_master_work &work = ready[random() % ready.size()];

            Do(Steps(true, Begin(work, work.kind == GFSI_WORK_DELETE)));
        }
        return !ready.empty();
    };

    for (int round = 0; round < 60; round++) {
        for (int i = 0; i < 60; i++) {
            const uint64_t in = directory(), to = directory(), id = file();
            const std::string first = name(), second = name();
            const Report report = {.length = random() % 3,
                                   .opens = true,
                                   .closes = random() % 4 != 0,
                                   .synced = random() % 3 == 0};

            switch (random() % 9) {
            case 0: Try(Create(in, first, static_cast<Kind>(random() % 3))); break;
            case 1: Try(Create(in, first, FILE_KIND)); break;
            case 2: Try(Reported(id, report)); break;
            case 3: Try(Remove(in, first, random() % 2 == 0)); break;
            case 4: Try(Rename(in, first, to, second, REPLACE)); break;
            case 5: Try(Rename(in, first, to, second, EXCHANGE)); break;
            case 6: Try(HardLink(id, in, first)); break;
            case 7: Try(Create(in, first, DIRECTORY_KIND)); break;
            default: work_once(); break;
            }
            ASSERT_EQ(ns_.rc == GFS_EIO, false) << ns_.error;
        }

        for (const gfsi_master_work &work : AllWork(ns_.ns)) {
            Try(Reported(work.inode_id, {.closes = true}));
        }
        while (work_once()) {
        }
        ASSERT_EQ(Plan(ns_.ns), std::vector<std::string>{}) << "round " << round;
        ASSERT_FALSE(HasRows()) << "round " << round;
    }
}

} // namespace
