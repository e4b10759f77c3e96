#include <condition_variable>
#include <deque>
#include <mutex>

#include <sys/mman.h>

#include <gfs/base/log.h>

#include "unit/goosefs/master/cluster_fixture.h"
#include "unit/goosefs/master/inside.h"
extern "C" {
#include "quorum/transport_priv.h"
}

using namespace gfs_test;

namespace
{

// One end, with what it saw.
class End
{
  public:
    End(int id, const std::string &cluster = "c", uint64_t group = 1) : id_(id), group_(group)
    {
        std::string listen = Address(id);
        gfsi_master_transport_opts opts{};
        opts.cluster = cluster.c_str();
        opts.self = static_cast<uint64_t>(id);
        opts.listen = listen.c_str();
        opts.max_frame = 1 << 20;
        opts.arg = this;
        opts.home = [](void *arg, gfsi_master_home *out) {
            *out = {};
            out->group = static_cast<End *>(arg)->group_;
        };
        opts.on_hello = [](void *arg, uint64_t, const gfsi_master_home *home) {
            return home->group == static_cast<End *>(arg)->group_;
        };
        opts.on_frame = [](void *arg, uint64_t peer, const void *data, size_t len) {
            auto *end = static_cast<End *>(arg);
            std::lock_guard<std::mutex> lock(end->mutex_);
            end->frames_.push_back(std::to_string(peer) + ":" +
                                   std::string(static_cast<const char *>(data), len));
        };
        opts.on_link = [](void *arg, uint64_t peer, bool up) {
            auto *end = static_cast<End *>(arg);
            std::lock_guard<std::mutex> lock(end->mutex_);
            end->links_.push_back(std::to_string(peer) + (up ? "+" : "-"));
        };
        gfs_err err = GFS_ERR_INIT;
        EXPECT_EQ(gfsi_master_transport_new(&opts, &t, &err), 0) << err.text;
    }
    ~End()
    {
        gfsi_master_transport_free(t);
    }
    static std::string Address(int id)
    {
        return Host(10 + id) + ":" + std::to_string(kJournal);
    }
    void Start(const std::vector<int> &peers)
    {
        Peers(peers); // first, or an early link is a stranger's and is not used for sending
        ASSERT_EQ(gfsi_master_transport_start(t, nullptr), 0);
    }
    void Peers(const std::vector<int> &peers)
    {
        std::vector<uint64_t> ids;
        std::vector<std::string> addresses;
        std::vector<const char *> list;
        for (int p : peers) {
            ids.push_back(static_cast<uint64_t>(p));
            addresses.push_back(Address(p));
        }
        for (const std::string &a : addresses) {
            list.push_back(a.c_str());
        }
        gfsi_master_transport_peers(t, ids.data(), list.data(), ids.size());
    }
    int Send(int to, std::vector<std::string> pieces)
    {
        std::vector<iovec> iov;
        for (std::string &p : pieces) {
            iov.push_back({p.data(), p.size()});
        }
        return gfsi_master_transport_send(t, static_cast<uint64_t>(to), iov.data(),
                                          static_cast<int>(iov.size()));
    }
    std::vector<std::string> Frames()
    {
        std::lock_guard<std::mutex> lock(mutex_);
        return frames_;
    }
    std::vector<std::string> Links()
    {
        std::lock_guard<std::mutex> lock(mutex_);
        return links_;
    }
    gfsi_master_transport *t = nullptr;

  private:
    int id_;
    uint64_t group_;
    std::mutex mutex_;
    std::vector<std::string> frames_;
    std::vector<std::string> links_;
};

using Strings = std::vector<std::string>;

TEST(Transport, frames_arrive_whole_and_in_order)
{
    End a(1), b(2);
    a.Start({1, 2});
    b.Start({1, 2});
    // Only one link keeps the order, and a changes to its own when that comes up.
    ASSERT_TRUE(Eventually([&] { return gfs_test_sends_over_own_link(a.t, 2); }));
    EXPECT_EQ(a.Send(2, {"one"}), 0);
    EXPECT_EQ(a.Send(2, {"t", "w", "o", ""}), 0);
    EXPECT_EQ(a.Send(2, {"th", "ree"}), 0);
    EXPECT_TRUE(Eventually([&] { return b.Frames() == Strings{"1:one", "1:two", "1:three"}; }));
    EXPECT_TRUE(Eventually([&] { return b.Send(1, {"back"}) == 0; }));
    EXPECT_TRUE(Eventually([&] { return a.Frames() == Strings{"2:back"}; }));
    EXPECT_EQ(a.Send(3, {"nobody"}), GFS_EUNAVAIL);
    EXPECT_NE(a.Send(2, {std::string(3 << 20, 'x')}), 0);
}

TEST(Transport, both_ends_use_the_same_link)
{
    End a(1), b(2);
    a.Start({1, 2});
    b.Start({1, 2});
    ASSERT_TRUE(Eventually(
        [&] { return gfs_test_has_both_links(a.t, 2) && gfs_test_has_both_links(b.t, 1); }));
    EXPECT_TRUE(gfs_test_sends_over_own_link(a.t, 2));
    EXPECT_FALSE(gfs_test_sends_over_own_link(b.t, 1));
}

TEST(Transport, a_peer_that_dies_is_reported_and_found_again)
{
    End a(1);
    a.Start({1, 2});
    EXPECT_EQ(a.Send(2, {"x"}), GFS_EUNAVAIL);
    {
        End b(2);
        b.Start({1, 2});
        ASSERT_TRUE(Eventually([&] { return a.Links() == Strings{"2+"}; }));
    }
    EXPECT_TRUE(Eventually([&] { return a.Links().back() == "2-"; }));
    EXPECT_EQ(a.Send(2, {"x"}), GFS_EUNAVAIL);
    End b(2);
    b.Start({1, 2});
    EXPECT_TRUE(Eventually([&] { return a.Send(2, {"again"}) == 0; }));
    EXPECT_TRUE(Eventually([&] { return b.Frames() == Strings{"1:again"}; }));
}

TEST(Transport, refused_hellos_do_not_fill_the_log)
{
    int fd = memfd_create("log", MFD_CLOEXEC);
    gfs_log_set_fd(fd);
    std::string text;
    {
        End a(1, "mine"), b(2, "other");
        a.Start({1, 2});
        b.Start({1, 2});
        EXPECT_TRUE(Eventually([&] {
            text.resize(static_cast<size_t>(lseek(fd, 0, SEEK_END)));
            return pread(fd, text.data(), text.size(), 0) > 0 &&
                   text.find("times=8") != std::string::npos;
        })) << text;
    }
    gfs_log_set_fd(2);
    close(fd);
    int lines = 0;
    for (size_t at = 0; (at = text.find("hello refused", at)) != std::string::npos; at++) {
        lines++;
    }
    EXPECT_LE(lines, 8) << text; // two masters: 1, 2, 4, 8 of each
}

TEST(Transport, another_cluster_is_not_talked_to)
{
    End a(1, "mine"), b(2, "theirs"), c(3, "mine");
    a.Start({1, 2, 3});
    b.Start({1, 2, 3});
    c.Start({1, 2, 3});
    ASSERT_TRUE(Eventually([&] { return a.Send(3, {"hello"}) == 0; }));
    ASSERT_TRUE(Eventually([&] { return c.Frames() == Strings{"1:hello"}; }));
    EXPECT_EQ(a.Send(2, {"hello"}), GFS_EUNAVAIL);
    EXPECT_TRUE(Eventually([&] { return a.Links() == Strings{"3+"}; }));
    EXPECT_TRUE(b.Links().empty());
}

TEST(Transport, another_group_is_not_talked_to)
{
    End a(1, "c", 1), b(2, "c", 2), c(3, "c", 1);
    a.Start({1, 2, 3});
    b.Start({1, 2, 3});
    c.Start({1, 2, 3});
    ASSERT_TRUE(Eventually([&] { return a.Send(3, {"hello"}) == 0; }));
    EXPECT_EQ(a.Send(2, {"hello"}), GFS_EUNAVAIL);
    EXPECT_TRUE(b.Links().empty());
}

TEST(Transport, a_removed_peer_is_let_go)
{
    End a(1), b(2);
    a.Start({1, 2});
    b.Start({2});
    ASSERT_TRUE(Eventually([&] { return a.Send(2, {"x"}) == 0; }));
    ASSERT_TRUE(Eventually([&] { return b.Frames().size() == 1; }));
    a.Peers({1});
    EXPECT_EQ(a.Send(2, {"x"}), GFS_EUNAVAIL);
    a.Peers({1, 2});
    EXPECT_TRUE(Eventually([&] { return a.Send(2, {"y"}) == 0; }));
    EXPECT_TRUE(Eventually([&] { return b.Frames().size() == 2; }));
}

TEST(Transport, peers_that_come_and_go_leave_room_for_others)
{
    End a(1), b(2);
    a.Start({1});
    b.Start({1, 2});
    for (int i = 0; i < 40; i++) {
        a.Peers({1, 20 + i});
        a.Peers({1});
        std::this_thread::yield();
    }
    // Its own link: the other one is not there before a knows b.
    EXPECT_TRUE(Eventually([&] {
        a.Peers({1, 2});
        return a.Send(2, {"x"}) == 0;
    }));
}

} // namespace
