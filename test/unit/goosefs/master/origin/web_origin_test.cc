#include <atomic>
#include <condition_variable>
#include <mutex>

#include <gfs/http/http.h>

#include "support/certificates.h"
#include "unit/goosefs/master/cluster_fixture.h"
#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/ufs/fake_server.h"

using namespace gfs_test;
using Names = std::vector<std::string>;

namespace
{

// A web server whose index pages are as a test says.
class Origin
{
  public:
    Origin()
    {
        http_ = gfs_http_new();
        for (const char *path : {"/m/", "/page/"}) {
            gfs_http_route(http_, path, Handle, this);
        }
        gfs_err err = GFS_ERR_INIT;
        EXPECT_EQ(gfs_http_start(http_, "127.0.0.1:0", &err), 0) << err.text;
    }
    ~Origin()
    {
        Release();
        gfs_http_free(http_);
    }
    std::string Uri(const std::string &path) const
    {
        return "http://127.0.0.1:" + std::to_string(gfs_http_port(http_)) + path;
    }
    void Page(const std::string &path, const std::string &body)
    {
        std::lock_guard<std::mutex> lock(mutex_);
        pages_[path] = body;
    }
    // An nginx index of rows {name, date, size}.
    void Index(const std::string &path, const std::vector<std::array<std::string, 3>> &rows)
    {
        std::string body = "<html><head><title>Index of " + path + "</title></head><body><h1>" +
                           "Index of " + path + "</h1><hr><pre><a href=\"../\">../</a>\n";
        for (const auto &row : rows) {
            body += "<a href=\"" + row[0] + "\">" + row[0] + "</a>      " + row[1] + "      " +
                    row[2] + "\n";
        }
        Page(path, body + "</pre><hr></body></html>");
    }
    // Requests for this path hang until Release.
    void Hang(const std::string &path)
    {
        std::lock_guard<std::mutex> lock(mutex_);
        hang_ = path;
    }
    void Release()
    {
        std::lock_guard<std::mutex> lock(mutex_);
        hang_.clear();
        changed_.notify_all();
    }
    std::atomic<int> hanging{0};

  private:
    static void Handle(const gfs_http_request *request, gfs_http_response *response, void *user)
    {
        auto *self = static_cast<Origin *>(user);
        std::unique_lock<std::mutex> lock(self->mutex_);
        if (self->hang_ == request->path) {
            self->hanging++;
            self->changed_.wait(lock, [&] { return self->hang_.empty(); });
        }
        auto page = self->pages_.find(request->path);
        if (page == self->pages_.end()) {
            response->status = 404;
            return;
        }
        response->content_type = "text/html";
        gfs_buf_append(&response->body, page->second.data(), page->second.size());
    }
    gfs_http *http_ = nullptr;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::map<std::string, std::string> pages_;
    std::string hang_;
};

class WebOrigin : public testing::Test
{
  protected:
    void SetUp() override
    {
        origin.Index("/m/",
                     {{"d/", "01-Nov-2026 10:00", "-"}, {"f.tgz", "02-Nov-2026 11:30", "7000"}});
        origin.Index("/m/d/", {{"g", "03-Nov-2026 00:00", "5"}});
        cluster.StartAll();
    }
    Caller &master()
    {
        return cluster.At(1);
    }
    struct Version {
        uint64_t id, version, length;
        bool operator==(const Version &o) const
        {
            return id == o.id && version == o.version && length == o.length;
        }
    };
    Version Of(const std::string &path)
    {
        Reply reply = master().Stat(path);
        EXPECT_EQ(reply.code, 0) << reply.text;
        auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
        return {info->id, info->version_id, info->length};
    }
    Reply MountWith(std::string uri, std::string key, std::string value)
    {
        Goosefs__V1__KeyValue property = GOOSEFS__V1__KEY_VALUE__INIT;
        Goosefs__V1__KeyValue *properties[] = {&property};
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        property.key = key.data();
        property.value = value.data();
        q.path = const_cast<char *>("/hbase");
        q.ufs_uri = uri.data();
        q.n_properties = 1;
        q.properties = properties;
        return master().Call(goosefs__v1__file_system_master__descriptor, "Mount", &q.base);
    }
    // What a worker tells that has read a version; the answer is the version in force, or an error.
    static std::string Pin(const Version &file, const std::string &exact)
    {
        Goosefs__V1__PinVersionRequest q = GOOSEFS__V1__PIN_VERSION_REQUEST__INIT;
        Goosefs__V1__PinnedVersion row = GOOSEFS__V1__PINNED_VERSION__INIT;
        Goosefs__V1__PinnedVersion *rows[] = {&row};
        q.n_pins = 1;
        q.pins = rows;
        row.inode_id = file.id;
        row.version_id = file.version;
        row.version = const_cast<char *>(exact.c_str());
        Caller caller(Cluster::Rpc(1));
        Reply reply = caller.Call(goosefs__v1__worker_master__descriptor, "PinVersion", &q.base);
        return reply.code != 0 ? std::to_string(reply.code)
                               : reply.As<Goosefs__V1__PinVersionResponse>()->versions[0];
    }
    void TearDown() override
    {
        gfs_test_clock_jump_ms = 0;
    }
    Origin origin;
    Scratch state;
    Cluster cluster{1, state.path};
};

// Workers get them with their heartbeat, and nobody else.
TEST_F(WebOrigin, has_secrets_that_are_not_told)
{
    std::string uri = origin.Uri("/m/");
    std::string key = "goosefs.underfs.web.password", secret = "hunter2";
    Reply mount =
        MountWith("http://user:" + secret + "@" + uri.substr(strlen("http://")), key, secret);
    ASSERT_EQ(mount.code, 0) << mount.text;

    Reply file = master().Stat("/hbase/f.tgz");
    ASSERT_EQ(file.code, 0) << file.text;
    EXPECT_EQ(file.As<Goosefs__V1__GetStatusResponse>()->info->ufs_uri, uri + "f.tgz");
    Goosefs__V1__ListMountsRequest list = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Reply mounts =
        master().Call(goosefs__v1__file_system_master__descriptor, "ListMounts", &list.base);
    ASSERT_EQ(mounts.code, 0) << mounts.text;
    auto *first = mounts.As<Goosefs__V1__ListMountsResponse>()->mounts[0];
    EXPECT_EQ(first->properties[0]->key, key);
    EXPECT_STREQ(first->properties[0]->value, "******");
}

TEST_F(WebOrigin, is_mounted_and_listed)
{
    Reply mount = master().Mount("/hbase", origin.Uri("/m/"));
    ASSERT_EQ(mount.code, 0) << mount.text;
    EXPECT_EQ(master().Names("/hbase", true), (Names{"/hbase/d", "/hbase/d/g", "/hbase/f.tgz"}));
    EXPECT_EQ(Of("/hbase/f.tgz").length, 7000u);
}

TEST_F(WebOrigin, is_compared_as_often_as_its_mount_says)
{
    // These masters compare nothing by themselves.
    Reply mount = MountWith(origin.Uri("/m/"), "goosefs.user.file.metadata.sync.interval", "0");
    ASSERT_EQ(mount.code, 0) << mount.text;
    EXPECT_EQ(master().Names("/hbase"), (Names{"d", "f.tgz"}));
    origin.Index("/m/", {{"new", "04-Nov-2026 10:00", "3"}});
    EXPECT_EQ(master().Names("/hbase"), Names{"new"});
}

// Of 60 directories, whether the origin was asked for the one with this number.
static bool IsListed(Caller &master, int i)
{
    Reply reply = master.Stat("/hbase/x" + std::to_string(100 + i));
    EXPECT_EQ(reply.code, 0) << reply.text;
    return reply.As<Goosefs__V1__GetStatusResponse>()->info->children_loaded;
}

TEST_F(WebOrigin, is_listed_ahead_of_a_reader_that_goes_through_it)
{
    std::vector<std::array<std::string, 3>> rows;
    for (int i = 0; i < 60; i++) {
        std::string name = "x" + std::to_string(100 + i);
        rows.push_back({name + "/", "01-Nov-2026 10:00", "-"});
        origin.Index("/m/" + name + "/", {{"f", "03-Nov-2026 00:00", "5"}});
    }
    origin.Index("/m/", rows);
    ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
    for (int i : {10, 11}) {
        EXPECT_EQ(master().Names("/hbase/x" + std::to_string(100 + i)), Names{"f"});
        EXPECT_FALSE(IsListed(master(), i + 1)) << "two are no habit";
    }
    EXPECT_EQ(master().Names("/hbase/x112"), Names{"f"});
    ASSERT_TRUE(Eventually([&] { return IsListed(master(), 13) && IsListed(master(), 28); }));
    EXPECT_FALSE(IsListed(master(), 29));
    EXPECT_FALSE(IsListed(master(), 0)) << "the reader goes by name";
}

// ---- equal questions about a subtree ----

class Counting : public WebOrigin
{
  protected:
    static std::string Count(int64_t timeout = kLong)
    {
        Goosefs__V1__CountRequest q = GOOSEFS__V1__COUNT_REQUEST__INIT;
        const gfs_rpc_channel_opts opts = {};
        gfs_rpc_channel *channel = nullptr;
        ProtobufCMessage *answer = nullptr;
        std::string text = "none";
        q.path = const_cast<char *>("/hbase");
        EXPECT_EQ(gfs_rpc_channel_new(Cluster::Rpc(1).c_str(), &opts, &channel, nullptr), 0);
        if (gfs_rpc_call_sync(channel, &goosefs__v1__file_system_master__descriptor, "Count",
                              &q.base, &answer, gfs_clock_mono() + timeout, nullptr) == 0) {
            const auto *sum = reinterpret_cast<const Goosefs__V1__CountResponse *>(answer);
            text = std::to_string(sum->files) + " " + std::to_string(sum->length);
            protobuf_c_message_free_unpacked(answer, nullptr);
        }
        gfs_rpc_channel_free(channel);
        return text;
    }
    static int Metric(const std::string &name)
    {
        const std::string text = HttpGet(1, "/metrics");
        const size_t at = text.find("\ngoosefs_master_" + name + " ");
        return at == std::string::npos ? -1 : std::stoi(text.substr(text.find(' ', at + 1)));
    }
    // The first one waits for the origin, the others for its end.
    void Ask(size_t n, int64_t first = kLong)
    {
        ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
        origin.Hang("/m/d/");
        answers.resize(n + 1);
        callers.emplace_back([this, first] { answers[0] = Count(first); });
        ASSERT_TRUE(Eventually([&] { return origin.hanging == 1; }));
        for (size_t i = 1; i <= n; i++) {
            callers.emplace_back([this, i] { answers[i] = Count(); });
        }
        ASSERT_TRUE(Eventually([&] { return Metric("walks_waiting") == static_cast<int>(n); }));
    }
    void Join()
    {
        origin.Release();
        for (std::thread &caller : callers) {
            caller.join();
        }
    }
    std::vector<std::string> answers;
    std::vector<std::thread> callers;
};

TEST_F(Counting, takes_two_walks_for_all_who_ask_the_same_at_the_same_time)
{
    Ask(20);
    Join();
    EXPECT_EQ(answers, std::vector<std::string>(21, "2 7005"));
    EXPECT_EQ(Count(), "2 7005") << "once more, alone";
    EXPECT_TRUE(Eventually([] { return Metric("walks_total") == 3; })) << Metric("walks_total");
    EXPECT_TRUE(Eventually([] { return Metric("walks_waiting") == 0; }));
}

TEST_F(Counting, goes_on_for_the_others_when_the_first_caller_has_gone)
{
    Ask(3, 3 * GFS_NS_PER_S);
    callers[0].join();
    callers.erase(callers.begin());
    Join();
    EXPECT_EQ(answers[0], "none");
    answers.erase(answers.begin());
    EXPECT_EQ(answers, std::vector<std::string>(3, "2 7005"));
}

TEST_F(WebOrigin, that_cannot_be_mounted_says_why)
{
    origin.Page("/page/", "<html><head><title>Welcome</title></head><body>hello</body></html>");
    Reply gone = master().Mount("/a", origin.Uri("/none/"));
    EXPECT_EQ(gone.code, GFS_ENOENT);
    EXPECT_NE(gone.text.find("mount /a: " + origin.Uri("/none/")), std::string::npos) << gone.text;
    EXPECT_NE(gone.text.find("404"), std::string::npos) << gone.text;
    Reply page = master().Mount("/b", origin.Uri("/page/"));
    EXPECT_EQ(page.code, GFS_ENOTDIR) << page.text;
    EXPECT_NE(page.text.find("index"), std::string::npos) << page.text;
    EXPECT_EQ(master().Names("/"), Names{});
}

TEST_F(WebOrigin, shows_changes_and_only_changes)
{
    ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
    Version before = Of("/hbase/f.tgz");
    ASSERT_EQ(master().Names("/hbase", false, 0, 0).size(), 2u);
    EXPECT_TRUE(Of("/hbase/f.tgz") == before); // compared, the same
    origin.Index("/m/", {{"f.tgz", "05-Nov-2026 11:30", "7000"}});
    EXPECT_EQ(master().Names("/hbase", false, 0, 0), Names{"f.tgz"});
    Version after = Of("/hbase/f.tgz");
    EXPECT_EQ(after.id, before.id);
    EXPECT_NE(after.version, before.version);
}

TEST_F(WebOrigin, the_first_worker_decides_which_exact_version_it_is)
{
    ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
    Version file = Of("/hbase/f.tgz");

    std::vector<std::string> answers(8);
    std::vector<std::thread> workers;
    for (size_t i = 0; i < answers.size(); i++) {
        workers.emplace_back([&, i] { answers[i] = Pin(file, "\"e" + std::to_string(i)); });
    }
    for (std::thread &worker : workers) {
        worker.join();
    }
    EXPECT_EQ(answers[0].substr(0, 2), "\"e");
    EXPECT_EQ(answers, std::vector<std::string>(8, answers[0]));

    EXPECT_TRUE(Of("/hbase/f.tgz") == file);
    ASSERT_EQ(master().Names("/hbase", false, 0, 0).size(), 2u); // the row tells nothing new
    EXPECT_TRUE(Of("/hbase/f.tgz") == file);
    EXPECT_EQ(Pin(file, "\"late"), answers[0]);
    EXPECT_EQ(Pin({file.id, file.version + 1, 0}, "\"other"), "")
        << "not the version that the file has";
    EXPECT_EQ(Pin(file, ""), std::to_string(GFS_EINVAL));
}

TEST_F(WebOrigin, shows_a_file_that_is_written_each_hour_with_the_same_size)
{
    ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
    Version file = Of("/hbase/f.tgz");
    ASSERT_EQ(Pin(file, "\"exact\""), "\"exact\"");
    master().Names("/hbase", false, 0, 0);
    EXPECT_TRUE(Of("/hbase/f.tgz") == file);
    origin.Index("/m/", {{"f.tgz", "02-Nov-2026 12:30", "7000"}});
    master().Names("/hbase", false, 0, 0);
    EXPECT_FALSE(Of("/hbase/f.tgz") == file);
}

// An index page shows the minute only.
TEST_F(WebOrigin, shows_a_file_that_is_written_twice_in_a_minute_with_the_same_size)
{
    std::atomic<int> version{1}, heads{0};
    const time_t now = time(nullptr) / 60 * 60;
    char row[32], date[64];
    tm parts;
    strftime(row, sizeof(row), "%d-%b-%Y %H:%M", gmtime_r(&now, &parts));
    strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S GMT", &parts);
    FakeServer server([&](const FakeRequest &request) {
        if (request.path == "/") {
            return FakeServer::Html("<title>Index of /</title><pre><a href=\"f\">f</a>  " +
                                    std::string(row) + "  4\n</pre>");
        }
        heads++;
        return FakeServer::Answer(
            "200 OK",
            "ETag: \"" + std::to_string(version) + "\"\r\nLast-Modified: " + date + "\r\n", "data");
    });
    auto look_at = [&](int64_t seconds) {
        gfs_test_clock_jump_ms = (now + seconds - time(nullptr)) * 1000;
        EXPECT_EQ(master().Names("/hbase", false, 0, 0), Names{"f"});
        return Of("/hbase/f");
    };

    ASSERT_EQ(master().Mount("/hbase", server.Url()).code, 0);
    const Version file = look_at(20);
    ASSERT_EQ(Pin(file, "\"1\""), "\"1\"");
    EXPECT_TRUE(look_at(30) == file);
    version = 2;
    const int before = heads;
    EXPECT_TRUE(look_at(40) == file);
    EXPECT_EQ(heads, before) << "it may still change";
    const Version second = look_at(100);
    EXPECT_FALSE(second == file);
    EXPECT_EQ(heads, before + 1);
    EXPECT_TRUE(look_at(110) == second);
    EXPECT_EQ(heads, before + 1) << "the minute is over, so the row says enough";
}

TEST_F(WebOrigin, shows_changes_also_when_the_clock_jumps)
{
    const int64_t hour = 3600 * 1000;
    int day = 10;
    ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
    for (int64_t jump : {-hour, int64_t{0}, hour, int64_t{0}}) {
        Version before = Of("/hbase/f.tgz");
        gfs_test_clock_jump_ms = jump;
        origin.Index("/m/", {{"f.tgz", std::to_string(day++) + "-Nov-2026 11:30", "7000"}});
        master().Names("/hbase", false, 0, 0);
        EXPECT_FALSE(Of("/hbase/f.tgz") == before) << "jump to " << jump;
    }
}

TEST_F(WebOrigin, a_changed_file_is_stale_by_its_former_number)
{
    ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
    auto node_of = [&](const Reply &reply) {
        return reply.code != 0 ? 0 : reply.As<Goosefs__V1__GetStatusResponse>()->info->node;
    };
    uint64_t first = node_of(master().Stat("/hbase/f.tgz"));
    EXPECT_EQ(node_of(master().StatId(first)), first);
    for (const char *date : {"05-Nov-2026 11:30", "06-Nov-2026 11:30"}) {
        uint64_t former = node_of(master().Stat("/hbase/f.tgz"));
        origin.Index("/m/", {{"f.tgz", date, "7000"}});
        master().Names("/hbase", false, 0, 0);
        uint64_t now = node_of(master().Stat("/hbase/f.tgz"));
        EXPECT_NE(now, former);
        EXPECT_EQ(node_of(master().StatId(now)), now);
        EXPECT_EQ(master().StatId(former).code, GFS_ESTALE);
        EXPECT_EQ(master().StatId(first).code, GFS_ESTALE);
    }
}

TEST_F(WebOrigin, that_hangs_does_not_keep_a_master_from_stopping)
{
    ASSERT_EQ(master().Mount("/hbase", origin.Uri("/m/")).code, 0);
    origin.Hang("/m/d/");
    std::vector<std::thread> callers;
    std::atomic<int> failed{0};
    for (int i = 0; i < 4; i++) {
        callers.emplace_back([&] {
            Caller caller(Cluster::Rpc(1));
            failed += caller.List("/hbase/d").code != 0 ? 1 : 0;
        });
    }
    ASSERT_TRUE(Eventually([&] { return origin.hanging > 0; }));
    EXPECT_EQ(master().Names("/hbase"), (Names{"d", "f.tgz"})); // others are served meanwhile
    cluster.Stop(1, 1000);
    for (std::thread &t : callers) {
        t.join();
    }
    EXPECT_EQ(failed, 4);
    EXPECT_EQ(origin.hanging, 1); // one listing for all four
}

TEST(WebOriginThatHangs, keeps_no_places_of_calls_that_were_given_up)
{
    Scratch state;
    Origin origin;
    Cluster cluster(1, state.path);
    origin.Index("/m/", {{"d/", "01-Nov-2026 10:00", "-"}});
    cluster.StartAll([](gfs_master_opts &opts) { opts.rpc_calls = 8; });
    Caller caller(Cluster::Rpc(1));
    ASSERT_EQ(caller.Mount("/slow", origin.Uri("/m/")).code, 0);
    ASSERT_EQ(caller.Names("/slow"), Names{"d"});

    origin.Hang("/m/d/");
    caller.patience = 100 * GFS_NS_PER_MS;
    for (int i = 0; i < 12; i++) {
        EXPECT_NE(caller.List("/slow/d").code, 0);
    }
    EXPECT_TRUE(Eventually([&] { return caller.Stat("/").code == 0; }, 20));
    origin.Release();
}

TEST(WebOriginThatHangs, takes_one_reader_no_more_than_its_share)
{
    Certificates certificates;
    Identity admin(certificates, GFS_RPC_ADMIN), client(certificates, GFS_RPC_CLIENT);
    const std::string dir = certificates.dir();
    Scratch state, files;
    Origin origin;
    Cluster cluster(1, state.path);
    std::vector<std::array<std::string, 3>> rows;
    for (int i = 0; i < 40; i++) {
        rows.push_back({"d" + std::to_string(i) + "/", "01-Nov-2026 10:00", "-"});
        files.Write("d" + std::to_string(i) + "/x", "");
    }
    origin.Index("/m/", rows);
    cluster.StartAll([&](gfs_master_opts &opts) { opts.tls_dir = dir.c_str(); });
    Caller other(Cluster::Rpc(1), admin.get()), reader(Cluster::Rpc(1), client.get());
    ASSERT_EQ(other.Mount("/slow", origin.Uri("/m/")).code, 0);
    ASSERT_EQ(other.Mount("/quick", "file://" + files.path).code, 0);

    origin.Hang("/m/d0/"); // this origin answers one request at a time
    std::atomic<int> answered{0};
    std::vector<std::thread> calls;
    for (int i = 0; i < 40; i++) {
        calls.emplace_back([&, i] {
            reader.List("/slow/d" + std::to_string(i));
            answered++;
        });
    }
    ASSERT_TRUE(Eventually([&] { return origin.hanging > 0; }));
    for (int i = 0; i < 40; i++) {
        EXPECT_EQ(other.Names("/quick/d" + std::to_string(i)), Names{"x"});
    }
    EXPECT_LT(answered, 40);
    origin.Release();
    for (std::thread &call : calls) {
        call.join();
    }
}

} // namespace
