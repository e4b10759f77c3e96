#include <fcntl.h>

#include <gfs/base/log.h>

#include "unit/goosefs/master/cluster_fixture.h"
#include "unit/goosefs/master/origin/inside_loader.h"

using namespace gfs_test;
using Names = std::vector<std::string>;

namespace
{

class FsService : public testing::Test
{
  protected:
    void SetUp() override
    {
        origin.Write("a file", "hello");
        origin.Write("dir/x", "12345678");
        origin.Write("dir/deep/y", "abc");
        origin.Write("100% \xc3\xa9+", "");
        cluster.StartAll();
    }
    std::string Uri(const std::string &sub = "") const
    {
        return "file://" + origin.path + sub;
    }
    Caller &master()
    {
        return cluster.At(1);
    }
    uint64_t Id(const std::string &path)
    {
        Reply reply = master().Stat(path);
        EXPECT_EQ(reply.code, 0) << reply.text;
        return reply.code == 0 ? reply.As<Goosefs__V1__GetStatusResponse>()->info->id : 0;
    }
    double Metric(const std::string &name)
    {
        std::string text = HttpGet(1, "/metrics");
        size_t at = text.find("\n" + name + " ");
        return at == std::string::npos ? -1 : std::stod(text.substr(at + name.size() + 2));
    }
    Scratch origin;
    Scratch state;
    Cluster cluster{1, state.path};
};

TEST_F(FsService, mounts_and_lists_on_first_access)
{
    Reply reply = master().Mount("/hbase", Uri());
    ASSERT_EQ(reply.code, 0) << reply.text;
    auto *mount = reply.As<Goosefs__V1__MountResponse>()->mount;
    EXPECT_STREQ(mount->path, "/hbase");
    EXPECT_TRUE(mount->read_only);
    EXPECT_EQ(master().Names("/"), Names{"hbase"});
    EXPECT_EQ(master().Names("/hbase"), (Names{"100% \xc3\xa9+", "a file", "dir"}));
    EXPECT_EQ(master().Names("/hbase/dir/deep"), Names{"y"});
    EXPECT_EQ(master().Names("/hbase/a file"), Names{"a file"});
    EXPECT_EQ(master().Names("/hbase/a file", true), Names{"/hbase/a file"});
}

TEST_F(FsService, tells_what_an_entry_is)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    Reply reply = master().Stat("/hbase/dir/deep/y"); // two directories not listed before
    ASSERT_EQ(reply.code, 0) << reply.text;
    auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_STREQ(info->path, "/hbase/dir/deep/y");
    EXPECT_STREQ(info->name, "y");
    EXPECT_STREQ(info->ufs_path, "dir/deep/y");
    EXPECT_EQ(std::string(info->ufs_uri), Uri("/dir/deep/y"));
    EXPECT_FALSE(info->directory);
    EXPECT_EQ(info->length, 3u);
    EXPECT_NE(info->version_id, 0u);
    EXPECT_STRNE(info->version, "");
    EXPECT_EQ(info->block_size, 4u << 20);
    uint64_t id = info->id;
    Reply by_id = master().StatId(id);
    ASSERT_EQ(by_id.code, 0);
    EXPECT_STREQ(by_id.As<Goosefs__V1__GetStatusResponse>()->info->path, "/hbase/dir/deep/y");
    Reply root = master().Stat("/");
    EXPECT_EQ(root.As<Goosefs__V1__GetStatusResponse>()->info->id, 1u);
    EXPECT_STREQ(root.As<Goosefs__V1__GetStatusResponse>()->info->path, "/");
}

TEST_F(FsService, looks_up_names_below_an_id)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    uint64_t dir = Id("/hbase/dir");
    Reply reply = master().Lookup(dir, "x");
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(reply.As<Goosefs__V1__LookupResponse>()->info->length, 8u);
    EXPECT_EQ(master().Lookup(dir, "none").code, GFS_ENOENT);
    EXPECT_EQ(master().Lookup(4711, "x").code, GFS_ESTALE);
    EXPECT_EQ(master().Lookup(Id("/hbase/a file"), "x").code, GFS_ENOTDIR);
    EXPECT_EQ(master().Lookup(dir, "").code, GFS_ENOENT);
}

TEST_F(FsService, one_who_knows_ids_waits_for_the_first_mount)
{
    EXPECT_EQ(master().StatId(4711).code, GFS_EUNAVAIL);
    EXPECT_EQ(master().Lookup(4711, "x").code, GFS_EUNAVAIL);
    EXPECT_EQ(master().Lookup(1, "hbase").code, GFS_EUNAVAIL);
    EXPECT_EQ(master().Stat("/hbase").code, GFS_ENOENT);
}

TEST_F(FsService, what_does_not_exist_is_named)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    Reply reply = master().Stat("/hbase/none/x");
    EXPECT_EQ(reply.code, GFS_ENOENT);
    EXPECT_NE(reply.text.find("/hbase/none/x"), std::string::npos) << reply.text;
    EXPECT_EQ(master().Stat("/nothing").code, GFS_ENOENT);
    EXPECT_EQ(master().Stat("relative").code, GFS_EINVAL);
    EXPECT_EQ(master().StatId(4711).code, GFS_ESTALE);
}

TEST_F(FsService, a_mount_that_does_not_work_fails_and_leaves_nothing)
{
    Reply gone = master().Mount("/a", "file:///does/not/exist");
    EXPECT_EQ(gone.code, GFS_ENOENT) << gone.text;
    EXPECT_EQ(gone.text.rfind("mount /a: ", 0), 0u) << gone.text;
    Reply refused = master().Mount("/b", "http://127.0.0.1:1/");
    EXPECT_EQ(refused.code, GFS_EUNAVAIL) << refused.text;
    EXPECT_NE(refused.text.find("http://127.0.0.1:1/"), std::string::npos) << refused.text;
    Reply scheme = master().Mount("/c", "gopher://x/");
    EXPECT_EQ(scheme.code, GFS_EUNSUPPORTED) << scheme.text;
    EXPECT_EQ(master().Mount("c", Uri()).code, GFS_EINVAL);
    EXPECT_EQ(master().Mount("/d", "").code, GFS_EINVAL);
    EXPECT_EQ(master().Mount("/e", Uri("/a file")).code, GFS_ENOTDIR);
    EXPECT_EQ(master().Names("/"), Names{});
}

TEST_F(FsService, a_retried_mount_is_one_mount)
{
    Reply first = master().Mount("/hbase", Uri(), "0123456789abcdef");
    Reply again = master().Mount("/hbase", Uri(), "0123456789abcdef");
    ASSERT_EQ(first.code, 0) << first.text;
    ASSERT_EQ(again.code, 0) << again.text;
    EXPECT_EQ(first.As<Goosefs__V1__MountResponse>()->mount->id,
              again.As<Goosefs__V1__MountResponse>()->mount->id);
    Reply other = master().Mount("/hbase", Uri(), "another-retry-16");
    EXPECT_EQ(other.code, GFS_EEXIST) << other.text;
    EXPECT_EQ(master().Mount("/x", Uri(), "short").code, GFS_EINVAL);
}

TEST_F(FsService, a_mount_takes_over_other_options_and_goes_on)
{
    ASSERT_EQ(master().Update("/hbase", Uri(), "-1").code, 0) << "there was none";
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"}));
    uint64_t id = Id("/hbase/dir/x");
    origin.Write("dir/new", "");
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"}));

    Reply reply = master().Update("/hbase", Uri(), "0");
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "new", "x"}));
    EXPECT_EQ(Id("/hbase/dir/x"), id);

    const std::string away = origin.path + ".away";
    ASSERT_EQ(rename(origin.path.c_str(), away.c_str()), 0);
    EXPECT_EQ(master().Update("/hbase", Uri(), "0").code, 0) << "nothing is new, nobody is asked";
    EXPECT_NE(master().Update("/hbase", Uri(), "-1").code, 0);
    ASSERT_EQ(rename(away.c_str(), origin.path.c_str()), 0);
    EXPECT_EQ(master().Update("/hbase", Uri("/dir"), "0").code, GFS_EEXIST);
    EXPECT_EQ(master().Update("/hbase", Uri(), "often").code, GFS_EINVAL);
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "new", "x"}));
}

// The answer was lost, and somebody else was faster than the retry.
TEST_F(FsService, a_retried_mount_that_was_unmounted_since_has_happened)
{
    Reply first = master().Mount("/hbase", Uri(), "0123456789abcdef");
    ASSERT_EQ(first.code, 0) << first.text;
    ASSERT_EQ(master().Unmount("/hbase").code, 0);
    Reply again = master().Mount("/hbase", Uri(), "0123456789abcdef");
    ASSERT_EQ(again.code, 0) << again.text;
    auto *mount = again.As<Goosefs__V1__MountResponse>()->mount;
    EXPECT_EQ(mount->id, first.As<Goosefs__V1__MountResponse>()->mount->id);
    EXPECT_STREQ(mount->path, "/hbase");
    EXPECT_STREQ(mount->ufs_uri, Uri().c_str());
    EXPECT_EQ(master().Names("/"), Names{}) << "and did not happen again";
}

TEST_F(FsService, unmount_takes_the_subtree_away)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    ASSERT_EQ(master().Mount("/hbase/dir/nested", Uri("/dir")).code, 0);
    Reply nested = master().Unmount("/hbase");
    EXPECT_EQ(nested.code, GFS_EPRECONDITION) << nested.text;
    EXPECT_EQ(master().Unmount("/hbase/dir/nested").code, 0);
    EXPECT_EQ(master().Unmount("/hbase").code, 0);
    EXPECT_EQ(master().Names("/"), Names{});
    Reply none = master().Unmount("/hbase");
    EXPECT_EQ(none.text, "/hbase is not a mount point");
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"}));
}

TEST_F(FsService, mounts_at_the_root_beside_others)
{
    ASSERT_EQ(master().Mount("/sub/m", Uri("/dir")).code, 0);
    Reply reply = master().Mount("/", Uri());
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(master().Names("/"), (Names{"100% \xc3\xa9+", "a file", "dir", "sub"}));
    EXPECT_EQ(master().Names("/dir/deep"), Names{"y"});
    EXPECT_EQ(master().Names("/sub/m"), (Names{"deep", "x"}));
    Reply stat = master().Stat("/dir/x");
    EXPECT_STREQ(stat.As<Goosefs__V1__GetStatusResponse>()->info->ufs_path, "dir/x");
    EXPECT_EQ(master().Mount("/", Uri()).code, GFS_EEXIST);
    EXPECT_EQ(master().Unmount("/").code, 0);
    EXPECT_EQ(master().Names("/"), Names{"sub"});
}

TEST_F(FsService, pages_go_on_where_the_one_before_ended)
{
    Names all;
    for (int i = 0; i < 2500; i++) {
        char name[16];
        snprintf(name, sizeof(name), "f%04d", i);
        origin.Write("many/" + std::string(name), "");
        all.emplace_back(name);
    }
    ASSERT_EQ(master().Mount("/m", Uri("/many")).code, 0);
    EXPECT_EQ(master().Names("/m"), all);
    EXPECT_EQ(master().Names("/m", false, 7), all);
    Reply page = master().List("/m", false, "f2498", 10);
    EXPECT_EQ(page.As<Goosefs__V1__ListStatusResponse>()->n_entries, 1u);
    EXPECT_EQ(page.As<Goosefs__V1__ListStatusResponse>()->directory->child_count, 2500u);
}

TEST_F(FsService, lists_and_counts_a_subtree_it_has_not_seen)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    Names all = {"/hbase/100% \xc3\xa9+", "/hbase/a file",     "/hbase/dir",
                 "/hbase/dir/deep",       "/hbase/dir/deep/y", "/hbase/dir/x"};
    EXPECT_EQ(master().Names("/hbase", true), all);
    EXPECT_EQ(master().Names("/hbase", true, 1), all);
    Reply reply = master().Count("/");
    ASSERT_EQ(reply.code, 0) << reply.text;
    auto *count = reply.As<Goosefs__V1__CountResponse>();
    EXPECT_EQ(count->files, 4u);
    EXPECT_EQ(count->directories, 4u);
    EXPECT_EQ(count->length, 16u);
    EXPECT_EQ(count->cached_bytes, 0u);
}

TEST_F(FsService, sees_changes_when_asked_to_compare)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    ASSERT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"}));
    uint64_t id = Id("/hbase/dir/x");
    origin.Write("dir/x", "changed length");
    origin.Write("dir/z", "");
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"})); // never compared by default
    Reply stat = master().Stat("/hbase/dir/x", 0);
    ASSERT_EQ(stat.code, 0) << stat.text;
    EXPECT_EQ(stat.As<Goosefs__V1__GetStatusResponse>()->info->length, 14u);
    EXPECT_EQ(stat.As<Goosefs__V1__GetStatusResponse>()->info->id, id);
    EXPECT_EQ(master().Stat("/hbase/dir/z").code, GFS_ENOENT);
    EXPECT_EQ(master().Stat("/hbase/dir/z", 0).code, 0);
    EXPECT_EQ(master().Names("/hbase/dir", false, 0, 0), (Names{"deep", "x", "z"}));
    std::filesystem::remove(origin.Sub("dir/x"));
    EXPECT_EQ(master().Stat("/hbase/dir/x", 0).code, GFS_ENOENT);
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "z"}));
    EXPECT_EQ(master().Names("/hbase/dir", false, 0, 3600 * 1000), (Names{"deep", "z"}));
}

TEST_F(FsService, an_error_of_the_origin_is_told_and_not_remembered)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    std::filesystem::rename(origin.Sub("dir"), origin.Sub("away"));
    Names gone = master().Names("/hbase/dir");
    ASSERT_EQ(gone.size(), 1u);
    EXPECT_EQ(gone[0].rfind("!NOENT mount /hbase: ", 0), 0u) << gone[0];
    std::filesystem::rename(origin.Sub("away"), origin.Sub("dir"));
    EXPECT_EQ(master().Names("/hbase", false, 0, 0).back(), "dir");
    EXPECT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"}));
}

TEST_F(FsService, many_who_ask_at_once_cause_few_listings)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    std::vector<std::thread> threads;
    std::atomic<int> ok{0};
    for (int i = 0; i < 8; i++) {
        threads.emplace_back([&] {
            Caller caller(Cluster::Rpc(1));
            ok += caller.Names("/hbase/dir") == Names{"deep", "x"} ? 1 : 0;
        });
    }
    for (std::thread &t : threads) {
        t.join();
    }
    EXPECT_EQ(ok, 8);
    EXPECT_EQ(Metric("goosefs_master_ufs_loads_total"), 1);
}

TEST_F(FsService, a_request_that_has_just_missed_a_listing_causes_no_other)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    const uint64_t dir = Id("/hbase/dir");
    const int64_t before = gfs_clock_mono();
    ASSERT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"}));

    EXPECT_EQ(gfs_test_load(cluster.Master(1), dir, before), 0);
    EXPECT_EQ(Metric("goosefs_master_ufs_loads_total"), 1);
    EXPECT_EQ(gfs_test_load(cluster.Master(1), dir, gfs_clock_mono()), 0);
    EXPECT_EQ(Metric("goosefs_master_ufs_loads_total"), 2);
}

TEST_F(FsService, loads_metadata_on_request)
{
    Goosefs__V1__LoadMetadataRequest q = GOOSEFS__V1__LOAD_METADATA_REQUEST__INIT;
    char path[] = "/hbase";
    q.path = path;
    q.recursive = true;
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    Reply reply = master().Fs("LoadMetadata", &q.base);
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(reply.As<Goosefs__V1__LoadMetadataResponse>()->files, 4u);
    EXPECT_EQ(reply.As<Goosefs__V1__LoadMetadataResponse>()->directories, 3u);
    origin.Write("dir/deep/new", "1");
    reply = master().Fs("LoadMetadata", &q.base);
    EXPECT_EQ(reply.As<Goosefs__V1__LoadMetadataResponse>()->files, 4u);
    q.force = true;
    reply = master().Fs("LoadMetadata", &q.base);
    EXPECT_EQ(reply.As<Goosefs__V1__LoadMetadataResponse>()->files, 5u);

    q.recursive = false;
    reply = master().Fs("LoadMetadata", &q.base);
    EXPECT_EQ(reply.As<Goosefs__V1__LoadMetadataResponse>()->files, 2u);
    EXPECT_EQ(reply.As<Goosefs__V1__LoadMetadataResponse>()->directories, 2u)
        << "the root and what is directly in it";
}

TEST_F(FsService, survives_a_restart_and_a_lost_metastore)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    ASSERT_EQ(master().Names("/hbase/dir"), (Names{"deep", "x"}));
    uint64_t id = Id("/hbase/dir/x");
    for (const char *how : {"killed", "stopped", "metastore lost"}) {
        cluster.Stop(1, std::string(how) == "killed" ? 0 : 5000);
        if (std::string(how) == "metastore lost") {
            std::filesystem::remove_all(state.Sub("journal-1/metastore"));
        }
        ASSERT_EQ(cluster.Start(1), 0) << cluster.error;
        ASSERT_EQ(cluster.Leader(), 1);
        Reply stat = cluster.OnLeader([](Caller &c) { return c.Stat("/hbase/dir/x"); });
        ASSERT_EQ(stat.code, 0) << how << ": " << stat.text;
        EXPECT_EQ(stat.As<Goosefs__V1__GetStatusResponse>()->info->id, id) << how;
    }
}

// Masters that write debug lines into a file.
class DebugLines : public FsService
{
  protected:
    void SetUp() override
    {
        fd = open("/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        ASSERT_GE(fd, 0);
        gfs_log_set_fd(fd);
        gfs_log_configure("info,master=debug");
        FsService::SetUp();
    }
    void TearDown() override
    {
        cluster.Stop(1, 0);
        gfs_log_configure("info");
        gfs_log_set_fd(STDERR_FILENO);
        close(fd);
    }
    // What is written while `call` runs for request 0xabc.
    std::string During(const std::function<void()> &call)
    {
        off_t from = lseek(fd, 0, SEEK_CUR);
        std::string text(1 << 16, '\0');
        gfs_log_set_request(0xabc);
        call();
        gfs_log_set_request(0);
        text.resize(static_cast<size_t>(pread(fd, text.data(), text.size(), from)));
        return text;
    }
    int fd = -1;
};

TEST_F(DebugLines, tell_why_the_origin_was_asked)
{
    ASSERT_EQ(master().Mount("/hbase", Uri()).code, 0);
    std::string first = During([this] { Id("/hbase/dir/x"); });
    for (const char *step : {"path=/hbase/dir/x", "barrier passed", "why=\"never listed\"",
                             "origin listed", "what=listing"}) {
        size_t at = first.find(step);
        ASSERT_NE(at, std::string::npos) << step << " is not in\n" << first;
        std::string line = first.substr(at, first.find('\n', at) - at);
        EXPECT_NE(line.find("request=00000abc"), std::string::npos) << line;
    }
    std::string again = During([this] { Id("/hbase/dir/x"); });
    EXPECT_NE(again.find("barrier passed"), std::string::npos) << again;
    EXPECT_EQ(again.find("origin"), std::string::npos) << again;
    std::string refused = During([this] { master().Stat("/none"); });
    EXPECT_NE(refused.find("why=\"path /none does not exist\""), std::string::npos) << refused;
}

TEST_F(FsService, the_page_lists_no_directory_that_is_closed_to_others)
{
    origin.Write("closed/open/secret", "");
    origin.Write("open/public", "");
    ASSERT_EQ(chmod(origin.path.c_str(), 0755), 0);
    ASSERT_EQ(chmod((origin.path + "/closed").c_str(), 0700), 0);
    ASSERT_EQ(master().Mount("/m", Uri()).code, 0);
    ASSERT_EQ(master().Count("/m").code, 0);
    EXPECT_NE(HttpGet(1, "/api/v1/files?path=/m/open").find("public"), std::string::npos);
    for (const char *path :
         {"/m/closed", "/m/closed/open", "/m/closed/open/secret", "/m/closed/no"}) {
        const std::string answer = HttpGet(1, std::string("/api/v1/files?path=") + path);
        EXPECT_NE(answer.find("no such directory that all users may list"), std::string::npos)
            << answer;
    }
}

TEST_F(FsService, tells_metrics_health_and_status)
{
    origin.Write("<b>", "");
    ASSERT_EQ(master().Mount("/<b>", Uri()).code, 0);
    EXPECT_NE(HttpGet(1, "/healthz").find(" 200 "), std::string::npos);
    EXPECT_NE(HttpGet(1, "/readyz").find(" 200 "), std::string::npos);
    EXPECT_NE(HttpGet(1, "/").find("<title>GooseFS</title>"), std::string::npos);
    std::string overview = HttpGet(1, "/api/v1/overview");
    EXPECT_NE(overview.find("\"LEADER\""), std::string::npos) << overview;
    EXPECT_NE(overview.find("\"/<b>\""), std::string::npos) << overview;
    std::string files = HttpGet(1, "/api/v1/files?path=/");
    EXPECT_NE(files.find("{\"name\":\"<b>\",\"directory\":true"), std::string::npos) << files;
    EXPECT_NE(HttpGet(1, "/api/v1/files?path=/absent").find(" 404 "), std::string::npos);
    std::string json = HttpGet(1, "/api/v1/master/info");
    EXPECT_NE(json.find("\"isLeader\": true"), std::string::npos) << json;
    EXPECT_NE(HttpGet(1, "/nothing").find(" 404 "), std::string::npos);
    EXPECT_EQ(Metric("goosefs_master_is_leader"), 1);
    EXPECT_EQ(Metric("goosefs_master_mounts"), 1);
}

} // namespace
