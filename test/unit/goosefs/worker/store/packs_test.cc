// Small files, many to one file of the disk.
#include <fstream>

#include "../store_fixture.h"
#include "inside_packs.h"

namespace
{

constexpr uint64_t kSmall = 1000;

class Packs : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        config_.small_max = kBlock;
        config_.pack_size = 16 * kBlock;
        Open();
    }

    void Restart()
    {
        Close();
        Open();
    }

    std::string ReadSmall(uint64_t inode, uint64_t length = kSmall)
    {
        return Read(inode, length, 0, length);
    }

    // A file that turns out to be damaged is asked for again, as clients do.
    std::string ReadAgain(uint64_t inode)
    {
        std::string data = ReadSmall(inode);

        return data == "ABORTED" ? ReadSmall(inode) : data;
    }

    void Fill(uint64_t first, uint64_t last)
    {
        for (uint64_t i = first; i <= last; i++) {
            ASSERT_EQ(Expected(0, kSmall), ReadSmall(i)) << i;
        }
    }

    std::vector<std::filesystem::path> PackFiles(const std::string &dir)
    {
        std::vector<std::filesystem::path> files;

        for (const auto &e : std::filesystem::recursive_directory_iterator(dir)) {
            if (e.is_regular_file() && e.path().parent_path().filename() == "packs") {
                files.push_back(e.path());
            }
        }
        std::sort(files.begin(), files.end());
        return files;
    }

    uint64_t PackBytes()
    {
        uint64_t bytes = 0;

        for (const auto &path : PackFiles(dir_)) {
            struct stat st;

            if (stat(path.c_str(), &st) == 0) {
                bytes += static_cast<uint64_t>(st.st_blocks) * 512;
            }
        }
        return bytes;
    }

    // All of it fits into one pack of this.
    void UseOnePack()
    {
        Close();
        config_.pack_size = 100 * kBlock;
        Open();
    }
};

TEST_F(Packs, HaveManySmallFilesInOneFile)
{
    Fill(1, 40);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(2u, PackFiles(dir_).size()) << "the bytes, and the records";
    EXPECT_EQ(0, Files()) << "no extent is left of them";
    EXPECT_LE(PackBytes(), Used());
    Fill(1, 40);
    EXPECT_EQ(40, origin_.fetches);
    EXPECT_EQ(Expected(500, 100), Read(7, kSmall, 500, 100));
}

TEST_F(Packs, LeaveLargerFilesToExtents)
{
    EXPECT_EQ(Expected(0, kBlock + 1), Read(1, kBlock + 1, 0, kBlock + 1));
    EXPECT_EQ(1, Files());
    EXPECT_EQ(0u, PackFiles(dir_).size());
}

TEST_F(Packs, AreFoundAgainAfterARestart)
{
    Fill(1, 100);

    uint64_t used = Used();

    Restart();
    EXPECT_EQ(used, Used());
    Fill(1, 100);
    EXPECT_EQ(100, origin_.fetches);
    Fill(101, 120);
    Restart();
    Fill(1, 120);
    EXPECT_EQ(120, origin_.fetches);
}

TEST_F(Packs, OfAKilledWorkerAreGoodAsFarAsTheyWereRecorded)
{
    UseOnePack();
    Fill(1, 20);
    gfsi_worker_store_wait_idle(store_);
    Fill(21, 30);

    // What the disk has at this moment, or less of it: cut at any byte of the records, and at some of the data.
    TempDir temp{TempDir::Memory()};
    std::string copy = std::string(temp.path()) + "/copy";
    std::string original = tiers_[0].path;

    std::filesystem::copy(original, copy, std::filesystem::copy_options::recursive);
    Close();

    auto files = PackFiles(copy);

    ASSERT_EQ(2u, files.size());

    uint64_t data = std::filesystem::file_size(files[0]);
    uint64_t records = std::filesystem::file_size(files[1]);

    for (uint64_t cut = 0; cut <= records; cut += 31) {
        std::filesystem::remove_all(original);
        std::filesystem::copy(copy, original, std::filesystem::copy_options::recursive);

        auto now = PackFiles(original);

        std::filesystem::resize_file(now[1], cut);
        std::filesystem::resize_file(now[0], data - cut % (data / 2));
        origin_.fetches = 0;
        Open();
        EXPECT_LE(PackBytes(), Used());
        for (uint64_t i = 1; i <= 30; i++) {
            ASSERT_EQ(Expected(0, kSmall), ReadAgain(i)) << "cut at " << cut;
        }
        EXPECT_GE(30, origin_.fetches);
        gfsi_worker_store_wait_idle(store_);
        EXPECT_LE(PackBytes(), Used());
        Close();
    }
}

TEST_F(Packs, FetchAgainWhatIsDamaged)
{
    UseOnePack();
    Fill(1, 30);
    Close();

    auto files = PackFiles(dir_);
    std::fstream pack(files[0], std::ios::in | std::ios::out | std::ios::binary);
    std::fstream records(files[1], std::ios::in | std::ios::out | std::ios::binary);

    pack.seekp(4 * kSmall + 10);
    pack.put('\x7f').put('\x7e');
    records.seekp(40 * 9 + 20);
    records.put('\x7f').put('\x7e');
    pack.close();
    records.close();
    Open();
    EXPECT_EQ("ABORTED", ReadSmall(5)) << "ask again";
    Fill(1, 30);
    EXPECT_EQ(32, origin_.fetches);
}

TEST_F(Packs, GoAsAWholeWhenTheQuotaIsFull)
{
    for (uint64_t i = 1; i <= 1000; i++) {
        ASSERT_EQ(Expected(0, kSmall), ReadSmall(i));
        ASSERT_LE(Used(), 100 * kBlock);
        ASSERT_LE(PackBytes(), 100 * kBlock);
    }
    gfsi_worker_store_wait_idle(store_);
    EXPECT_GT(PackBytes(), 40 * kBlock);

    int fetches = origin_.fetches;

    Fill(900, 1000);
    EXPECT_EQ(fetches, origin_.fetches) << "the newest ones are there";
    Restart();
    EXPECT_LE(Used(), 100 * kBlock);
}

TEST_F(Packs, StayUnderTheirReaders)
{
    Pending p;
    gfsi_worker_target t = Target(1, kSmall, 0, kSmall);

    ReadSmall(1);
    ASSERT_EQ(1, gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_));
    Fill(2, 1000);
    gfsi_worker_store_free(store_, 1, 0);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(Expected(0, kSmall), Finish(1, &p));
}

TEST_F(Packs, AreReadThroughWhenTheDiskIsFull)
{
    g_write_errno = ENOSPC;
    config_.pwrite = FailingWrite;
    Restart();
    Fill(1, 10);
    EXPECT_EQ(10, memory_pieces_);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0u, Used());
    g_write_errno = 0;
    Fill(1, 10);
    EXPECT_EQ(10, memory_pieces_);
    Fill(1, 10);
    EXPECT_EQ(20, origin_.fetches);
}

TEST_F(Packs, ForgetWhatIsFreed)
{
    Fill(1, 30);
    gfsi_worker_store_wait_idle(store_);
    gfsi_worker_store_free(store_, 5, 0);
    gfsi_worker_store_free(store_, 6, 1);
    gfsi_worker_store_free(store_, 7, 2);
    Restart();
    Fill(1, 30);
    EXPECT_EQ(32, origin_.fetches);
    for (uint64_t i = 1; i <= 30; i++) {
        gfsi_worker_store_free(store_, i, 0);
    }
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0u, Used());
    EXPECT_EQ(0u, PackFiles(dir_).size());
}

TEST_F(Packs, KeepOnlyTheLastVersionsOfAFile)
{
    const auto fetches_of = [this](uint64_t first, uint64_t last) {
        const int before = origin_.fetches;
        gfsi_worker_target target = Target(1, kSmall, 0, kSmall);

        for (target.version_id = first; target.version_id <= last; target.version_id++) {
            EXPECT_EQ(Expected(0, kSmall), Read(target));
        }
        return origin_.fetches - before;
    };

    Fill(2, 2);
    EXPECT_EQ(40, fetches_of(1, 40));
    Restart();
    EXPECT_EQ(0, fetches_of(25, 40));
    EXPECT_EQ(1, fetches_of(24, 24));
    Fill(2, 2);
    EXPECT_EQ(42, origin_.fetches) << "another file has stayed";
}

TEST_F(Packs, ThatAreNearlyEmptyLeaveOnlyOnceManyFilesWereDropped)
{
    const uint64_t per_pack = config_.pack_size / kSmall;

    Fill(1, per_pack + 1);
    for (uint64_t i = 3; i <= per_pack; i++) {
        gfsi_worker_store_free(store_, i, 0);
    }
    gfsi_worker_store_wait_idle(store_);
    ASSERT_EQ(4u, PackFiles(dir_).size());
    gfs_test_fill_with_dropped(store_);
    Fill(1, 1);
    gfsi_worker_store_wait_idle(store_);
    ASSERT_EQ(4u, PackFiles(dir_).size()) << "a read evicts nothing";
    gfsi_worker_store_free(store_, 2, 0);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(2u, PackFiles(dir_).size());
    EXPECT_EQ(Expected(0, kSmall), ReadSmall(1));
}

TEST_F(Packs, AFullReportEndsHoweverManyFilesHaveGoneBefore)
{
    std::vector<gfsi_worker_cached> page(20);
    uint64_t since = 0;
    bool complete = false;
    uint64_t begun = 0;
    const auto next_page = [&] {
        return gfsi_worker_store_changes(store_, since, begun, page.data(), page.size(), &since,
                                         &complete);
    };

    Fill(1, 50);
    gfs_test_overflow_gone(store_);
    begun = gfsi_worker_store_last_change(store_);
    EXPECT_EQ(20u, next_page());
    gfsi_worker_store_free(store_, 1, 0);
    EXPECT_EQ(20u, next_page());
    EXPECT_TRUE(complete);
    ASSERT_EQ(11u, next_page());
    EXPECT_TRUE(complete);
    EXPECT_EQ(1u, page[10].inode_id);
    EXPECT_EQ(0u, page[10].bytes);

    gfs_test_overflow_gone(store_);
    next_page();
    EXPECT_FALSE(complete) << "this master has missed some";
}

TEST_F(Packs, TellMastersWhatCameAndWhatWent)
{
    std::vector<gfsi_worker_cached> list(20);
    uint64_t next = 0;
    bool complete = false;
    uint64_t since = 0;

    Fill(1, 50);
    ReadSmall(51, 2 * kBlock); // with an extent, between the others
    Fill(52, 70);

    std::vector<uint64_t> inodes;
    size_t n = 0;

    while ((n = gfsi_worker_store_changes(store_, since, 0, list.data(), list.size(), &next,
                                          &complete)) > 0) {
        EXPECT_TRUE(complete);
        for (size_t i = 0; i < n; i++) {
            EXPECT_EQ(list[i].inode_id == 51 ? 2 * kBlock : kSmall, list[i].bytes);
            inodes.push_back(list[i].inode_id);
        }
        since = next;
    }
    ASSERT_EQ(70u, inodes.size());
    for (uint64_t i = 0; i < 70; i++) {
        EXPECT_EQ(i + 1, inodes[i]);
    }
    gfsi_worker_store_free(store_, 9, 0);
    ASSERT_EQ(1u, gfsi_worker_store_changes(store_, since, 0, list.data(), list.size(), &next,
                                            &complete));
    EXPECT_EQ(9u, list[0].inode_id);
    EXPECT_EQ(0u, list[0].bytes);
}

TEST_F(Packs, CountWhatWasFetchedAheadAndNeverRead)
{
    gfs_metrics *metrics = gfs_metrics_new();

    Close();
    config_.metrics = metrics;
    Open();
    for (uint64_t i = 1; i <= 3; i++) {
        gfsi_worker_target t = Target(i, kSmall, 0, kSmall);

        ASSERT_EQ(0, gfsi_worker_store_load(store_, &t, &err_)) << err_.text;
    }
    gfsi_worker_store_wait_idle(store_);
    Fill(1, 1);
    EXPECT_EQ(3, origin_.fetches);
    for (uint64_t i = 1; i <= 3; i++) {
        gfsi_worker_store_free(store_, i, 0);
    }
    EXPECT_EQ(2 * static_cast<int64_t>(kSmall),
              gfs_metric_value(gfs_metrics_get(metrics, GFS_METRIC_COUNTER,
                                               "goosefs_worker_unused_bytes_total", "", "")));
    Close();
    gfs_metrics_free(metrics);
}

TEST_F(Packs, AreNeverHandedOut)
{
    Pending p;
    gfsi_worker_target t = Target(1, kSmall, 0, kSmall);
    gfs_data_opened opened;
    int fd = -1;

    ReadSmall(1);
    ASSERT_EQ(1, gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_));
    EXPECT_EQ(GFS_EUNSUPPORTED, gfsi_worker_read_hand_out(p.read, &fd));
    p.read = gfsi_worker_read_free(p.read);
    t.length = 0;
    EXPECT_EQ(GFS_EPRECONDITION, gfsi_worker_store_open_extent(store_, &t, &fd, &opened, &err_));
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(1, origin_.fetches);
}

} // namespace
