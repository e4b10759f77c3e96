// Names that are known, while their origin fails.
#include <atomic>
#include <mutex>

#include "unit/goosefs/master/cluster_fixture.h"
#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/ufs/fake_server.h"

using namespace gfs_test;
using Names = std::vector<std::string>;

namespace
{

constexpr int kDirectories = 20;

// A load that began before its origin was given up repeats its request so often.
constexpr int kTries = 5;

// A web server with directories d0 to d19, each with the file f, that may fail in several ways.
class Origin
{
  public:
    std::string Answer(const FakeRequest &request)
    {
        const bool question = request.path.find("goosefs-is-this-there") != std::string::npos;
        std::lock_guard<std::mutex> lock(mutex_);
        named_ += question ? 0 : 1;
        of_broken_ += broken_ == request.path ? 1 : 0;
        if (trouble_ != "-" && (broken_.empty() || broken_ == request.path)) {
            return trouble_;
        }
        if (question) {
            return FakeServer::Answer("404 Not Found", "", "");
        }
        if (request.path == "/m/") {
            std::string rows;
            for (int i = 0; i < kDirectories; i++) {
                rows += Row("d" + std::to_string(i) + "/", "-");
            }
            return Index(request, rows + (changed_ ? Row("new", "7") : ""));
        }
        if (request.path.back() == '/') {
            return Index(request, Row("f", "7"));
        }
        return FakeServer::Answer("200 OK", "ETag: \"1\"\r\n",
                                  request.method == "HEAD" ? "" : "1234567");
    }
    // Raw answers, "" for none, as FakeServer has it; "-": no trouble. For one path, or all.
    void Trouble(const std::string &answer, const std::string &path = "")
    {
        std::lock_guard<std::mutex> lock(mutex_);
        trouble_ = answer;
        broken_ = path;
    }
    void Change()
    {
        std::lock_guard<std::mutex> lock(mutex_);
        changed_ = true;
    }
    // Requests for what the mount has.
    int Named()
    {
        std::lock_guard<std::mutex> lock(mutex_);
        return named_;
    }
    // Requests for the path that has trouble. The masters' probe of the root is not among them.
    int OfBroken()
    {
        std::lock_guard<std::mutex> lock(mutex_);
        return of_broken_;
    }

  private:
    static std::string Row(const std::string &name, const std::string &size)
    {
        return "<a href=\"" + name + "\">" + name + "</a>      01-Nov-2026 10:00      " + size +
               "\n";
    }
    static std::string Index(const FakeRequest &request, const std::string &rows)
    {
        return FakeServer::Answer("200 OK", "Content-Type: text/html\r\n",
                                  "<html><head><title>Index of " + request.path +
                                      "</title></head><body><h1>Index of " + request.path +
                                      "</h1><hr><pre><a href=\"../\">../</a>\n" + rows +
                                      "</pre><hr></body></html>");
    }
    std::mutex mutex_;
    std::string trouble_ = "-";
    std::string broken_;
    bool changed_ = false;
    int named_ = 0;
    int of_broken_ = 0;
};

class Away : public testing::Test
{
  protected:
    // Names are compared each time, and all of them are known.
    void SetUp() override
    {
        cluster.StartAll([](gfs_master_opts &opts) {
            opts.has_sync_interval = true;
            opts.sync_interval_ms = 0;
        });
        const Reply mounted = master().Mount("/x", server.Url("/m/"));
        ASSERT_EQ(mounted.code, 0) << mounted.text;
        before = master().Names("/x", true);
        ASSERT_EQ(before.size(), 2u * kDirectories);
    }
    Caller &master()
    {
        return cluster.At(1);
    }
    static std::string Dir(int i)
    {
        return "/x/d" + std::to_string(i);
    }
    void ExpectAllIsServed()
    {
        EXPECT_EQ(master().Names("/x"), names);
        for (int i = 0; i < kDirectories; i++) {
            const Reply dir = master().Stat(Dir(i));
            ASSERT_EQ(dir.code, 0) << dir.text;
            const uint64_t id = dir.As<Goosefs__V1__GetStatusResponse>()->info->id;
            EXPECT_EQ(master().Lookup(id, "f").code, 0);
            EXPECT_EQ(master().StatId(id).code, 0);
            EXPECT_EQ(master().Names(Dir(i)), Names{"f"});
            EXPECT_EQ(master().Stat(Dir(i) + "/f").code, 0);
        }
        EXPECT_EQ(master().Names("/x", true), before);
        EXPECT_EQ(master().Count("/").code, 0);
    }

    Scratch scratch;
    Origin origin;
    FakeServer server{[this](const FakeRequest &request) { return origin.Answer(request); }};
    Cluster cluster{1, scratch.path};
    Names before;
    Names names = [] {
        Names all;
        for (int i = 0; i < kDirectories; i++) {
            all.push_back("d" + std::to_string(i));
        }
        std::sort(all.begin(), all.end());
        return all;
    }();
};

} // namespace

TEST_F(Away, ReadersWaitOnceForAnOriginThatIsSilentAndThenNoMore)
{
    origin.Trouble("");
    EXPECT_EQ(master().Stat(Dir(7)).code, 0);
    const int asked = origin.Named();
    ExpectAllIsServed();
    EXPECT_LE(origin.Named(), asked + kTries);
}

TEST_F(Away, WhatIsKnownIsServedWhileTheOriginClosesConnections)
{
    origin.Trouble("close");
    ExpectAllIsServed();
    const int asked = origin.Named();
    ExpectAllIsServed();
    EXPECT_LE(origin.Named(), asked + kTries);
}

TEST_F(Away, WhatIsKnownIsServedWhileTheOriginTakesNoKey)
{
    origin.Trouble(FakeServer::Answer("403 Forbidden", "", ""));
    ExpectAllIsServed();
}

TEST_F(Away, WhoAsksForFreshNamesOrForWhatWasNeverListedGetsTheError)
{
    origin.Change();
    ASSERT_EQ(master().Stat("/x/new").code, 0);
    ASSERT_EQ(master().Mount("/y", server.Url("/m/")).code, 0);
    origin.Trouble("close");
    ASSERT_EQ(master().Stat("/x/new").code, 0);
    EXPECT_EQ(master().Stat("/x/new", 0).code, GFS_EUNAVAIL);
    EXPECT_EQ(master().List("/x", false, "", 0, 0).code, GFS_EUNAVAIL);
    EXPECT_EQ(master().List("/x", true, "", 0, 0).code, GFS_EUNAVAIL);
    EXPECT_EQ(master().Stat("/y/d3/f").code, GFS_EUNAVAIL);
}

TEST_F(Away, ANameThatTheLastListingLacksIsNotCalledAbsent)
{
    const uint64_t dir = master().Stat("/x").As<Goosefs__V1__GetStatusResponse>()->info->id;

    for (const std::string &trouble :
         {FakeServer::Answer("403 Forbidden", "", ""), std::string("close"), std::string()}) {
        origin.Trouble(trouble);
        EXPECT_EQ(master().Stat("/x/none").code, GFS_EIO) << trouble;
        EXPECT_EQ(master().Lookup(dir, "none").code, GFS_EIO) << trouble;
        EXPECT_EQ(master().Stat("/x/none", -1).code, GFS_ENOENT) << "it asks for what is known";
        origin.Trouble("-");
        ASSERT_TRUE(Eventually([&] { return master().Stat("/x/none").code == GFS_ENOENT; }));
    }
}

TEST_F(Away, WhoAsksForFreshNamesHearsThatTheOriginIsSilent)
{
    origin.Trouble("");
    const Reply reply = master().List("/x", false, "", 0, 0);
    EXPECT_EQ(reply.code, GFS_EUNAVAIL);
    EXPECT_NE(reply.text.find("the origin of /x does not answer"), std::string::npos) << reply.text;
    EXPECT_EQ(master().Names("/x"), names) << "others are served";
}

// Its listings go on, and keep their threads, when their readers have given up.
TEST_F(Away, ASilentOriginLeavesThreadsForOtherMounts)
{
    Scratch other;
    std::vector<std::thread> readers;

    other.Write("d/file", "x");
    origin.Trouble("");
    readers.reserve(kDirectories);
    for (int i = 0; i < kDirectories; i++) {
        readers.emplace_back([i] {
            EXPECT_EQ(Caller(Cluster::Rpc(1)).List(Dir(i), false, "", 0, 0).code, GFS_EUNAVAIL);
        });
    }
    for (std::thread &reader : readers) {
        reader.join();
    }

    const int asked = origin.Named();
    ASSERT_EQ(master().Mount("/y", "file://" + other.path).code, 0);
    EXPECT_EQ(master().Names("/y/d"), Names{"file"});
    EXPECT_EQ(origin.Named(), asked) << "no listing of the silent origin had to end first";
}

TEST_F(Away, WhatHasChangedMeanwhileIsSeenWhenTheOriginIsBack)
{
    origin.Trouble("");
    EXPECT_EQ(master().Names("/x"), names);
    origin.Change();
    EXPECT_EQ(master().Names("/x"), names);
    origin.Trouble("-");
    EXPECT_TRUE(Eventually([&] { return master().Names("/x").back() == "new"; }));
}

TEST_F(Away, OneBrokenDirectoryDoesNotKeepTheOthersFromBeingCompared)
{
    origin.Trouble(FakeServer::Answer("403 Forbidden", "", ""), "/m/d3/");
    EXPECT_EQ(master().Names(Dir(3)), Names{"f"});
    origin.Change();
    EXPECT_EQ(master().Names("/x").back(), "new");
    const int asked = origin.OfBroken();
    EXPECT_GT(asked, 0);
    EXPECT_EQ(master().Names(Dir(3)), Names{"f"});
    EXPECT_EQ(origin.OfBroken(), asked) << "it has just failed";
}

TEST_F(Away, AnOriginThatHasLostItsRootIsNoEmptyOne)
{
    origin.Trouble(FakeServer::Answer("404 Not Found", "", ""), "/m/");
    EXPECT_EQ(master().Names("/x", true), before);
    EXPECT_EQ(master().Names("/x"), names);
}

TEST_F(Away, ClientsGetLeasesOfWhatCanNotBeCompared)
{
    uint64_t session = 0;
    uint64_t dir = master().Stat("/x").As<Goosefs__V1__GetStatusResponse>()->info->id;
    uint32_t fresh_ms = 0;
    ASSERT_EQ(master().Update("/x", server.Url("/m/"), "1h").code, 0);
    origin.Trouble("close");
    gfs_test_clock_jump_ms += 2 * 3600 * 1000;
    EXPECT_EQ(master().Names("/x"), names);
    EXPECT_TRUE(Eventually([&] {
        Goosefs__V1__LeaseRequest q = GOOSEFS__V1__LEASE_REQUEST__INIT;
        q.session = session;
        q.directories = &dir;
        q.n_directories = 1;
        const Reply reply = master().Fs("Lease", &q.base);
        const auto *r = reply.As<Goosefs__V1__LeaseResponse>();
        session = reply.code == 0 ? r->session : 0;
        fresh_ms = reply.code == 0 && r->n_grants == 1 ? r->grants[0]->fresh_ms : 0;
        return fresh_ms != 0;
    }));
    EXPECT_LE(fresh_ms, 2000u) << "it may be back soon";
    gfs_test_clock_jump_ms = 0;
}
