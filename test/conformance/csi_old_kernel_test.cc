// Publishing on a kernel without mount_setattr (before Linux 5.12), or without openat2 (5.6).
#include <sys/statvfs.h>
#include <sys/syscall.h>

#include <future>
#include <thread>

#include "conformance/csi_fixture.h"
#include "support/syscalls.h"

namespace csi
{

class WithoutMountSetattr : public Fixture
{
  protected:
    // As in a pod, the plugin has a mount namespace of its own. The test sees what propagates from
    // there, as kubelet does.
    void SetUp() override
    {
        Fixture::SetUp();
        if (IsSkipped()) {
            return;
        }
        ASSERT_EQ(mount(dir.c_str(), dir.c_str(), nullptr, MS_BIND, nullptr), 0);
        ASSERT_EQ(mount(nullptr, dir.c_str(), nullptr, MS_SHARED, nullptr), 0);
        mount_tmpfs(fluid_path);

        auto started = started_.get_future();
        parent_ = std::thread([this, done = done_.get_future()] {
            EXPECT_EQ(unshare(CLONE_NEWNS), 0);
            EXPECT_TRUE(FailSyscall(Missing(), ENOSYS));
            EXPECT_EQ(syscall(Missing(), -1, "", 0, nullptr, 0), -1);
            EXPECT_EQ(errno, ENOSYS);
            spawn_plugin();
            started_.set_value();
            done.wait(); // the plugin is killed when this thread ends
        });
        started.wait();
        client = std::make_unique<Client>(socket);
        ASSERT_TRUE(eventually([&] { return probe(*client) == OK; })) << log_text();
    }

    void TearDown() override
    {
        Fixture::TearDown();
        if (parent_.joinable()) {
            done_.set_value();
            parent_.join();
        }
    }

    virtual int Missing() const
    {
        return SYS_mount_setattr;
    }

    static unsigned long Flags(const std::string &path)
    {
        struct statvfs st = {};
        EXPECT_EQ(statvfs(path.c_str(), &st), 0) << path;
        return st.f_flag &
               (ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC | ST_NOATIME | ST_NODIRATIME);
    }

  private:
    std::thread parent_;
    std::promise<void> started_, done_;
};

TEST_F(WithoutMountSetattr, EachTargetHasItsOwnFlagsOnTheHost)
{
    Volume writer = volume("writer");
    writer.flags = {"noexec", "noatime", "nodiratime"};
    Volume reader = at_pod(writer, "reader");
    reader.readonly = true;
    ASSERT_EQ(client->stage(writer), OK) << client->text;
    ASSERT_EQ(client->publish(reader), OK) << client->text;
    ASSERT_EQ(client->publish(writer), OK) << client->text;

    EXPECT_EQ(read_file(reader.target + "/hello"), "world");
    EXPECT_EQ(Flags(reader.target), Flags(writer.target) | ST_RDONLY);
    EXPECT_EQ(Flags(writer.target), ST_NOSUID | ST_NODEV | ST_NOEXEC | ST_NOATIME | ST_NODIRATIME);
    EXPECT_EQ(Flags(fluid_path), 0u);
    EXPECT_EQ(mkdir((reader.target + "/new").c_str(), 0700), -1);
    EXPECT_EQ(errno, EROFS);
    EXPECT_EQ(mkdir((writer.target + "/new").c_str(), 0700), 0) << strerror(errno);

    EXPECT_EQ(client->unpublish(reader), OK) << client->text;
    EXPECT_EQ(client->unpublish(writer), OK) << client->text;
    EXPECT_EQ(mounts_below(dir), (std::vector<std::string>{fluid_path, dir}));
}

TEST_F(WithoutMountSetattr, ATargetKeepsTheRestrictionsOfItsSource)
{
    // A remount would not reach the plugin's namespace, but a new mount does.
    ASSERT_EQ(mount("tmpfs", fluid_path.c_str(), "tmpfs", MS_NOEXEC | MS_NOATIME, "size=1m"), 0);
    Volume v = volume();
    ASSERT_EQ(client->stage(v), OK) << client->text;
    ASSERT_EQ(client->publish(v), OK) << client->text;
    EXPECT_EQ(Flags(v.target), ST_NOSUID | ST_NODEV | ST_NOEXEC | ST_NOATIME);
}

TEST_F(WithoutMountSetattr, ASubPathIsBoundAndLaterMountsAtTheSourceStayOut)
{
    std::filesystem::create_directories(fluid_path + "/part/inner");
    Volume v = volume();
    v.context.emplace_back("fluid_sub_path", "part");
    ASSERT_EQ(client->stage(v), OK) << client->text;
    ASSERT_EQ(client->publish(v), OK) << client->text;
    mount_tmpfs(fluid_path + "/part/inner");
    EXPECT_TRUE(exists(v.target + "/inner"));
    EXPECT_FALSE(exists(v.target + "/inner/hello"));
}

class WithoutOpenat2 : public WithoutMountSetattr
{
    int Missing() const override
    {
        return SYS_openat2;
    }
};

TEST_F(WithoutOpenat2, KubeletIsToldWhichKernelAMountNeeds)
{
    Volume v = volume();
    EXPECT_FALSE(client->stage(v) == OK && client->publish(v) == OK);
    EXPECT_NE(client->text.find("needs Linux 5.6; the node runs "), std::string::npos)
        << client->text;
}

} // namespace csi
