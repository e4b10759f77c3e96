// The names cache: late grants, large directories, and when the masters are asked for pages.
#include "dircache/names_priv.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

#include "names_info.h"

namespace
{

using names_test::File;
using names_test::Info;

// A directory of many files, whose masters answer at once. No change is made.
class Quiet
{
  public:
    Quiet(size_t files, size_t bytes_max) : files_(files)
    {
        gfsi_names_opts opts = {};
        opts.bytes_max = bytes_max;
        opts.by_inode = true;
        EXPECT_EQ(gfsi_names_new(&opts, &names), 0);
        gfsi_names_extend(names, INT64_MAX);
        gfsi_names_grant(names, 1, 1, INT64_MAX);
    }
    ~Quiet()
    {
        gfsi_names_free(names);
    }
    Quiet(const Quiet &) = delete;
    Quiet &operator=(const Quiet &) = delete;

    static std::string NameOf(size_t i)
    {
        return "file-" + std::to_string(10000 + i);
    }
    static uint64_t NodeOf(size_t i)
    {
        return i + 2;
    }
    // A page of the listing; `after`: a name, or "".
    void List(const std::string &after, bool tickets)
    {
        const size_t from = after.empty() ? 0 : std::stoul(after.substr(5)) - 10000 + 1;
        std::vector<std::unique_ptr<Info>> infos;
        std::vector<Goosefs__V1__FileInfo *> entries;
        for (size_t i = from; i < files_ && i < from + kPage; i++) {
            infos.push_back(std::make_unique<Info>(1, NameOf(i), File{NodeOf(i), 0644, false}));
            infos.back()->info.ticket = {tickets ? sizeof(ticket_) : 0, ticket_};
            entries.push_back(&infos.back()->info);
        }
        Goosefs__V1__ListStatusResponse page = GOOSEFS__V1__LIST_STATUS_RESPONSE__INIT;
        page.index = 2;
        page.n_entries = entries.size();
        page.entries = entries.data();
        page.more = from + kPage < files_;
        gfsi_names_learn_page(names, 1, after.c_str(), &page);
        gfsi_names_trim(names, 0);
    }
    void ListAll()
    {
        for (size_t i = 0; i < files_; i += kPage) {
            List(i == 0 ? "" : NameOf(i - 1), false);
        }
    }
    bool HasTicket(size_t i)
    {
        gfs_buf buf;
        uint64_t index = 0;
        gfs_buf_init(&buf, 1 << 20);
        const int rc = gfsi_names_find(names, 0, NodeOf(i), &buf, &index);
        Goosefs__V1__FileInfo *info =
            rc == 1 ? goosefs__v1__file_info__unpack(nullptr, buf.len,
                                                     reinterpret_cast<const uint8_t *>(buf.data))
                    : nullptr;
        const bool has = info != nullptr && info->ticket.len > 0;
        goosefs__v1__file_info__free_unpacked(info, nullptr);
        gfs_buf_fini(&buf);
        return has;
    }
    gfsi_names *names = nullptr;

  private:
    static constexpr size_t kPage = 100;
    const size_t files_;
    uint8_t ticket_[4] = {1, 2, 3, 4};
};

int LookUp(const Quiet &table, uint64_t dir, const char *name)
{
    gfs_buf buf;
    uint64_t index = 0;

    gfs_buf_init(&buf, 1 << 20);
    const int rc = gfsi_names_lookup(table.names, 0, dir, name, &buf, &index);
    gfs_buf_fini(&buf);
    return rc;
}

} // namespace

TEST(Names, ALateGrantAdmitsNoAnswerFromBeforeAnOwnChange)
{
    Quiet table(0, 1 << 20);
    Info removed(7, "f", File{70, 0644, false});
    Info dir(1, "d", File{7, 0755, false});
    gfsi_names_change change = {};

    gfsi_names_touch(table.names, &change, 7, "f");
    const uint64_t asked = gfsi_names_stamp(table.names);
    gfsi_names_changed(table.names, &change, 11);
    EXPECT_NE(gfsi_names_stamp(table.names), asked) << "or a late delegation finds no names";
    for (const bool delegated : {false, true, false}) {
        if (delegated) {
            gfsi_names_trust(table.names, 0, &dir.info, 10, INT64_MAX, false);
        } else {
            gfsi_names_grant(table.names, 7, 10, INT64_MAX);
        }
        gfsi_names_learn(table.names, 7, "f", &removed.info, 10);
        EXPECT_EQ(LookUp(table, 7, "f"), 0);
        gfsi_names_learn(table.names, 7, "f", nullptr, 11);
        EXPECT_EQ(LookUp(table, 7, "f"), GFS_ENOENT);
        gfsi_names_recall(table.names, 0, 0); // as after RENAME_EXCHANGE
    }

    gfsi_names_reset(table.names, 0); // the masters start from a backup
    gfsi_names_grant(table.names, 7, 3, INT64_MAX);
    gfsi_names_learn(table.names, 7, "f", &removed.info, 3);
    EXPECT_EQ(LookUp(table, 7, "f"), 1);
}

// Between the commit of a removal and the answer to its retry, another node may take the name.
TEST(Names, ARemovedNameIsKnownAsAbsentOnlyUnderAnUnbrokenLease)
{
    for (const bool recalled : {false, true}) {
        Quiet table(0, 1 << 20);
        gfsi_names_change change = {};

        gfsi_names_touch(table.names, &change, 1, "lock");
        if (recalled) {
            gfsi_names_recall(table.names, 1, 0);
        }
        gfsi_names_grant(table.names, 1, 20, INT64_MAX);
        gfsi_names_changed(table.names, &change, 20);
        gfsi_names_result(table.names, &change, 1, "lock", nullptr, 20);
        EXPECT_EQ(LookUp(table, 1, "lock"), recalled ? 0 : GFS_ENOENT);

        Goosefs__V1__ListStatusResponse page = GOOSEFS__V1__LIST_STATUS_RESPONSE__INIT;
        page.index = 20;
        gfsi_names_learn_page(table.names, 1, "", &page);
        EXPECT_TRUE(gfsi_names_is_empty(table.names, 0, 1));
    }
}

// As `ls -l` does it: it reads the names, and then asks for each.
TEST(Names, WhoGoesThroughALargeDirectoryAsksTheMastersForPages)
{
    const size_t n = 5000, bytes_max = 50000; // some hundred names
    Quiet dir(n, bytes_max);
    dir.ListAll();

    size_t asked = 0;
    for (size_t i = 0; i < n; i++) {
        gfs_buf buf;
        uint64_t index = 0;
        gfs_buf_init(&buf, 1 << 20);
        const int rc = gfsi_names_lookup(dir.names, 0, 1, Quiet::NameOf(i).c_str(), &buf, &index);
        ASSERT_NE(rc, GFS_ENOENT) << i;
        const char *after = nullptr;
        if (rc == 0) {
            asked++;
            if (gfsi_names_wants_list(dir.names, 1, &after)) {
                dir.List(after, false);
            }
        }
        gfs_buf_fini(&buf);
    }
    EXPECT_LT(asked, n / 5);
    EXPECT_LE(gfsi_names_bytes(dir.names), bytes_max);
}

// As training does it: it lists a directory, and reads the files in any order.
TEST(Names, WhoReadsTheFilesOfADirectoryGetsTheirTicketsByThePage)
{
    const size_t n = 5000;
    for (const bool listed : {true, false}) { // before the lease, or under it
        Quiet dir(n, 100 << 20);
        if (listed) {
            dir.ListAll();
        }
        std::vector<size_t> order(n);
        std::iota(order.begin(), order.end(), 0);
        std::shuffle(order.begin(), order.end(), std::mt19937(7));

        size_t asked = 0;
        for (const size_t i : order) {
            if (dir.HasTicket(i)) {
                continue;
            }
            asked++;
            gfsi_names_asked_ticket(dir.names, 1, Quiet::NodeOf(i));
            const char *after = nullptr;
            if (gfsi_names_wants_list(dir.names, 1, &after)) {
                dir.List(after, true);
            }
        }
        EXPECT_LT(asked, n / 8) << listed;
        EXPECT_GE(asked, 4u) << listed;
    }
}
