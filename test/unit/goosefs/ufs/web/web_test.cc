// The web UFS against servers that behave, misbehave and change under it.
#include <condition_variable>
#include <string>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/ufs/ufs.h>

#include "../fake_server.h"

namespace
{

const char kLm[] = "Last-Modified: Sun, 19 May 2024 10:32:11 GMT\r\n";

class WebUfs : public testing::Test
{
  protected:
    void Open(const std::string &url, const gfs_props *props = nullptr)
    {
        gfs_ufs_limits limits;

        gfs_ufs_limits_init(&limits);
        limits.tries = 1; // repeats have tests of their own
        ASSERT_EQ(0,
                  gfs_ufs_open(url.c_str(), props, limits_set_ ? &limits_ : &limits, &ufs_, &err_))
            << err_.text;
    }

    void TearDown() override
    {
        gfs_ufs_close(ufs_);
    }

    gfs_ufs_limits *Limits()
    {
        gfs_ufs_limits_init(&limits_);
        limits_.tries = 1;
        limits_set_ = true;
        return &limits_;
    }

    int Stat(const char *path)
    {
        return gfs_ufs_stat_path(ufs_, path, &stat_, &err_);
    }

    int Read(const char *path, const char *version, uint64_t size, uint64_t offset, uint64_t length)
    {
        gfs_ufs_range range = {path, version, size, offset, length, nullptr, nullptr};

        data_.assign(length, '\0');
        return gfs_ufs_read(ufs_, &range, &data_[0], version_, &err_);
    }

    gfs_ufs *ufs_ = nullptr;
    gfs_ufs_limits limits_;
    bool limits_set_ = false;
    gfs_err err_ = GFS_ERR_INIT;
    gfs_ufs_stat stat_ = {};
    std::string data_;
    char version_[GFS_UFS_VERSION_MAX + 1] = "";
};

TEST_F(WebUfs, ConnectionRefusedIsSaid)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in addr = {};
    socklen_t len = sizeof(addr);

    // Bound but not listening: the port is ours, so nobody else answers on it.
    addr.sin_family = AF_INET;
    addr.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    ASSERT_EQ(0, bind(fd, reinterpret_cast<sockaddr *>(&addr), sizeof(addr)));
    ASSERT_EQ(0, getsockname(fd, reinterpret_cast<sockaddr *>(&addr), &len));

    std::string url = "127.0.0.1:" + std::to_string(ntohs(addr.sin_port)) + "/x/";

    Open("http://user:secret@" + url);
    EXPECT_EQ(GFS_EUNAVAIL, Stat(""));
    EXPECT_EQ("http://" + url + ": cannot connect: Connection refused", err_.text);
    EXPECT_EQ("http://" + url, gfs_ufs_display(ufs_));
    close(fd);
}

TEST_F(WebUfs, AServerWithoutTlsIsSaidToBeOne)
{
    uint16_t port = 0;
    int listener = Listen(&port);
    std::thread server([&] {
        static const char kAnswer[] = "HTTP/1.1 400 Bad Request\r\n\r\n";

        for (int fd = 0; (fd = accept(listener, nullptr, nullptr)) >= 0; close(fd)) {
            char hello[4096];

            EXPECT_GT(read(fd, hello, sizeof(hello)), 0);
            EXPECT_EQ(write(fd, kAnswer, sizeof(kAnswer) - 1), ssize_t{sizeof(kAnswer) - 1});
        }
    });

    Open("https://127.0.0.1:" + std::to_string(port) + "/");
    EXPECT_EQ(GFS_EUNAUTH, Stat(""));
    EXPECT_NE(nullptr, strstr(err_.text, "if the server has no TLS, write http://")) << err_.text;
    shutdown(listener, SHUT_RDWR);
    server.join();
    close(listener);
}

TEST_F(WebUfs, MissingForbiddenAndBrokenServersDiffer)
{
    std::string status = "404 Not Found";
    FakeServer server([&](const FakeRequest &) { return FakeServer::Answer(status, "", ""); });

    Open(server.Url());
    EXPECT_EQ(GFS_ENOENT, Stat(""));
    EXPECT_EQ(server.Url() + ": the server answers 404", err_.text);
    status = "403 Forbidden";
    EXPECT_EQ(GFS_EPERM, Stat("x"));
    status = "401 Unauthorized";
    EXPECT_EQ(GFS_EUNAUTH, Stat("x"));
    status = "503 Service Unavailable";
    EXPECT_EQ(GFS_EUNAVAIL, Stat("x"));
    status = "418 Teapot";
    EXPECT_EQ(GFS_EPROTO, Stat("x"));
}

TEST_F(WebUfs, PagesThatAreNoIndexAreSaidToBeNone)
{
    FakeServer server([&](const FakeRequest &request) {
        return request.path == "/plain/"
                   ? FakeServer::Answer("200 OK", "Content-Type: text/plain\r\n", "Index of x")
                   : FakeServer::Html("<title>Welcome</title><a href=x>x</a>");
    });
    gfs_ufs_listing *listing = nullptr;

    Open(server.Url());
    EXPECT_EQ(GFS_ENOTDIR, Stat(""));
    EXPECT_EQ(server.Url() + " is not a directory index", err_.text);
    EXPECT_EQ(GFS_ENOTDIR, gfs_ufs_list(ufs_, "plain", &listing, &err_));
    EXPECT_EQ(server.Url("/plain/") + " is not a directory index: its type is 'text/plain'",
              err_.text);
    EXPECT_EQ(nullptr, listing);
}

TEST_F(WebUfs, ServerThatNeverAnswersTimesOut)
{
    FakeServer server([](const FakeRequest &) { return ""; });

    Limits()->metadata_timeout_ns = 200 * GFS_NS_PER_MS;
    limits_.stall_timeout_ns = GFS_NS_PER_S;
    Open(server.Url());
    EXPECT_EQ(GFS_ETIMEOUT, Stat(""));
    EXPECT_EQ(server.Url() + ": the server did not answer in time", err_.text);
    // Reads have no total time limit, the stall does it.
    EXPECT_EQ(GFS_ETIMEOUT, Read("x", nullptr, 10, 0, 5));
}

TEST_F(WebUfs, CancelEndsWhatHangs)
{
    std::mutex mutex;
    std::condition_variable arrived;
    bool in_progress = false;
    FakeServer server([&](const FakeRequest &) {
        std::lock_guard<std::mutex> guard(mutex);

        in_progress = true;
        arrived.notify_all();
        return "";
    });

    Open(server.Url());

    std::thread reader([&] { EXPECT_EQ(GFS_ECANCELLED, Read("x", nullptr, 10, 0, 5)); });
    {
        std::unique_lock<std::mutex> lock(mutex);

        arrived.wait(lock, [&] { return in_progress; });
    }
    gfs_ufs_cancel(ufs_);
    reader.join();
}

TEST_F(WebUfs, ConnectionsAreKeptAlive)
{
    FakeObject object = {std::string(10000, 'x'), "ETag: \"v1\"\r\n"};
    FakeServer server([&](const FakeRequest &request) { return object.Answer(request); });

    Open(server.Url());
    for (int i = 0; i < 50; i++) {
        ASSERT_EQ(0, Stat("x")) << err_.text;
        ASSERT_EQ(0, Read("x", "\"v1\"", 10000, static_cast<uint64_t>(i) * 100, 100)) << err_.text;
    }
    EXPECT_EQ(100, server.Requests());
    EXPECT_EQ(1, server.Connections());
}

TEST_F(WebUfs, ReadsExactRangesAndTellsTheVersion)
{
    FakeObject object = {"0123456789", "ETag: \"v1\"\r\n"};
    FakeServer server([&](const FakeRequest &request) { return object.Answer(request); });

    Open(server.Url());
    ASSERT_EQ(0, Stat("a b%+?.bin")) << err_.text;
    EXPECT_EQ(10u, stat_.size);
    EXPECT_TRUE(stat_.version_exact);
    EXPECT_STREQ("\"v1\"", stat_.version);
    ASSERT_EQ(0, Read("x", stat_.version, 10, 3, 4)) << err_.text;
    EXPECT_EQ("3456", data_);
    EXPECT_STREQ("\"v1\"", version_);
    ASSERT_EQ(0, Read("x", nullptr, GFS_UFS_SIZE_ANY, 0, 10)) << err_.text;
    EXPECT_EQ("0123456789", data_);
}

TEST_F(WebUfs, ServerWithoutRangesIsReadBySkipping)
{
    std::string content = "0123456789";
    FakeServer server(
        [&](const FakeRequest &) { return FakeServer::Answer("200 OK", kLm, content); });

    Open(server.Url());
    ASSERT_EQ(0, Read("x", "m1716114731000-10", 10, 6, 3)) << err_.text;
    EXPECT_EQ("678", data_);
}

TEST_F(WebUfs, ChangedObjectIsNeverRead)
{
    FakeObject object = {"0123456789", "ETag: \"v1\"\r\n"};
    FakeServer server([&](const FakeRequest &request) { return object.Answer(request); });

    Open(server.Url());
    ASSERT_EQ(0, Read("x", "\"v1\"", 10, 0, 4));
    object.headers = "ETag: \"v2\"\r\n";
    EXPECT_EQ(GFS_ECHANGED, Read("x", "\"v1\"", 10, 4, 4));
    EXPECT_EQ(server.Url("/x") + ": changed: version \"v2\" is not \"v1\"", err_.text);
    object = {"0123456", "ETag: \"v1\"\r\n"}; // a server that lies about its ETag
    EXPECT_EQ(GFS_ECHANGED, Read("x", "\"v1\"", 10, 0, 4));
    EXPECT_EQ(GFS_ECHANGED, Read("x", "\"v1\"", 10, 8, 2));
    object = {"0123456789", ""};
    EXPECT_EQ(GFS_ECHANGED, Read("x", "\"v1\"", 10, 0, 4));
}

TEST_F(WebUfs, TimesAndSizesAreVersionsWithoutEtags)
{
    FakeObject object = {"0123456789", kLm};
    FakeServer server([&](const FakeRequest &request) { return object.Answer(request); });

    Open(server.Url());
    ASSERT_EQ(0, Stat("x"));
    EXPECT_STREQ("m1716114731000-10", stat_.version);
    ASSERT_EQ(0, Read("x", stat_.version, 10, 0, 4));
    // A row tells the minute, in a zone it does not name.
    ASSERT_EQ(0, Read("x", "~1716114720000/60000-10", 10, 0, 4)) << err_.text;
    ASSERT_EQ(0, Read("x", "~1716143520000/60000-10", 10, 0, 4)) << err_.text; // UTC+8
    EXPECT_EQ(GFS_ECHANGED, Read("x", "~1716114780000/60000-10", 10, 0, 4));   // a minute later
    EXPECT_EQ(GFS_ECHANGED, Read("x", "~1716114720000/60000-11", GFS_UFS_SIZE_ANY, 0, 4));
    EXPECT_EQ(GFS_ECHANGED, Read("x", "~nonsense", 10, 0, 4));
    object.headers = "Last-Modified: Sun, 19 May 2024 10:32:12 GMT\r\n";
    EXPECT_EQ(GFS_ECHANGED, Read("x", "m1716114731000-10", 10, 0, 4));
}

TEST_F(WebUfs, EtagsCanBeSwitchedOff)
{
    FakeObject object = {"0123456789", std::string(kLm) + "ETag: \"backend-7\"\r\n"};
    FakeServer server([&](const FakeRequest &request) { return object.Answer(request); });
    gfs_props *props = gfs_props_new();

    ASSERT_EQ(0, gfs_props_set(props, "goosefs.underfs.web.etag.enabled", "false"));
    Open(server.Url(), props);
    gfs_props_free(props);
    ASSERT_EQ(0, Stat("x"));
    EXPECT_STREQ("m1716114731000-10", stat_.version);
    object.headers = std::string(kLm) + "ETag: \"backend-8\"\r\n";
    EXPECT_EQ(0, Read("x", stat_.version, 10, 0, 4)) << err_.text;
}

TEST_F(WebUfs, ConnectionCutInTheMiddleIsUnavailable)
{
    std::string answer = "HTTP/1.1 200 OK\r\nX-Cut: 1\r\nContent-Length: 10\r\n\r\n0123";
    FakeServer server([&](const FakeRequest &) { return answer; });

    Open(server.Url());
    EXPECT_EQ(GFS_EUNAVAIL, Read("x", nullptr, 10, 0, 10));
    answer = "close";
    EXPECT_EQ(GFS_EUNAVAIL, Stat("x"));
}

// The server cuts whatever it can: readers see neither an error nor a byte too many.
TEST_F(WebUfs, BrokenPagesAndReadsAreCompleted)
{
    FakeObject object = {"0123456789", "ETag: \"v1\"\r\n"};
    std::string page = FakeServer::Html("<title>Index of /</title><pre><a href=\"a\">a</a> "
                                        "19-May-2024 10:32 10\n<a href=\"b\">b</a> "
                                        "19-May-2024 10:32 10\n</pre>");
    int pages = 0;
    FakeServer server([&](const FakeRequest &request) {
        if (request.path == "/") {
            return ++pages % 2 == 1 ? Cut(page, 80) : page;
        }
        return Cut(object.Answer(request), 6);
    });
    gfs_ufs_listing *listing = nullptr;

    Limits()->tries = 3;
    Open(server.Url());
    ASSERT_EQ(0, gfs_ufs_list(ufs_, "", &listing, &err_)) << err_.text;
    EXPECT_EQ(2, pages);
    EXPECT_EQ(2u, gfs_ufs_listing_count(listing));
    gfs_ufs_listing_free(listing);
    ASSERT_EQ(0, Read("a", "\"v1\"", 10, 0, 10)) << err_.text;
    EXPECT_EQ("0123456789", data_);
    EXPECT_STREQ("\"v1\"", version_);
}

TEST_F(WebUfs, AnswerForAnotherRangeIsRefused)
{
    FakeServer server([&](const FakeRequest &) {
        return FakeServer::Answer("206 Partial Content", "Content-Range: bytes 0-3/10\r\n", "0123");
    });

    Open(server.Url());
    EXPECT_EQ(GFS_EPROTO, Read("x", nullptr, 10, 4, 4));
}

TEST_F(WebUfs, DirectoriesAreToldByTheRedirect)
{
    FakeServer server([&](const FakeRequest &request) {
        if (request.path == "/a%20dir" || request.path == "/gone") {
            return FakeServer::Answer(
                "301 Moved",
                request.path == "/gone" ? "Location: /\r\n" : "Location: /a%20dir/\r\n", "");
        }
        return FakeServer::Html("<title>Index of</title>");
    });

    Open(server.Url());
    ASSERT_EQ(0, Stat("a dir")) << err_.text;
    EXPECT_EQ(GFS_UFS_DIRECTORY, stat_.type);
    ASSERT_EQ(0, Stat("page.html")) << err_.text;
    EXPECT_EQ(GFS_UFS_FILE, stat_.type);
    EXPECT_EQ(GFS_ENOENT, Stat("gone"));
}

TEST_F(WebUfs, RedirectsEnd)
{
    FakeServer server([&](const FakeRequest &request) {
        return FakeServer::Answer("302 Found",
                                  request.path == "/file" ? "Location: file:///etc/passwd\r\n"
                                                          : "Location: /again\r\n",
                                  "");
    });

    Open(server.Url());
    EXPECT_EQ(GFS_EPROTO, Stat("x"));
    EXPECT_EQ(server.Url("/x") + ": more than 5 redirects", err_.text);
    EXPECT_EQ(GFS_EPROTO, Stat("file"));
}

// The rule for each kind of address is in http/address_test.cc. Here a server on loopback stands for
// all that a mount must not reach: libcurl resolves every name below "localhost" to it, without DNS.
TEST_F(WebUfs, AnAddressThatTheMountMayNotReachGetsNoConnection)
{
    FakeServer secret([&](const FakeRequest &) { return FakeServer::Answer("200 OK", kLm, "x"); });
    std::string port = std::to_string(secret.port());

    Open("http://files.localhost:" + port + "/");
    EXPECT_EQ(GFS_EPERM, Stat("x")) << err_.text;
    EXPECT_EQ(0, secret.Connections());
    ufs_ = gfs_ufs_close(ufs_);

    Open("http://localhost:" + port + "/");
    EXPECT_EQ(0, Stat("x")) << err_.text;
    EXPECT_EQ(1, secret.Connections()) << "the same server is reached by a mount that names it";
}

TEST_F(WebUfs, AFileWhoseHeadIsRefusedIsAskedForOneByte)
{
    for (const char *status : {"403 Forbidden", "401 Unauthorized", "400 Bad Request"}) {
        FakeObject file = {"0123456789", "ETag: \"v1\"\r\n"};
        FakeObject empty = {"", "ETag: \"v2\"\r\n"};
        std::atomic<int> heads{0};
        FakeServer server([&](const FakeRequest &request) {
            heads += request.method == "HEAD" ? 1 : 0;
            return request.method == "HEAD" ? FakeServer::Answer(status, "", "")
                                            : (request.path == "/f" ? file : empty).Answer(request);
        });

        Open(server.Url());
        ASSERT_EQ(0, Stat("f")) << err_.text;
        EXPECT_EQ(10u, stat_.size);
        ASSERT_EQ(0, Stat("empty")) << err_.text;
        EXPECT_TRUE(stat_.size_known && stat_.size == 0);
        EXPECT_EQ(1, heads) << "it is learned once";
        ufs_ = gfs_ufs_close(ufs_);
    }
}

TEST_F(WebUfs, AFileIsNotReadInAnotherCoding)
{
    bool obeys = true;
    FakeServer server([&](const FakeRequest &request) {
        bool identity = request.head.find("\r\nAccept-Encoding: identity\r\n") != std::string::npos;

        return identity && obeys
                   ? FakeServer::Answer("200 OK", kLm, "plain")
                   : FakeServer::Answer("200 OK",
                                        "Content-Encoding: gzip\r\nVary: Accept-Encoding\r\n",
                                        "\x1f\x8bzip");
    });

    Open(server.Url());
    ASSERT_EQ(0, Read("f", nullptr, 5, 0, 5)) << err_.text;
    EXPECT_EQ("plain", data_);
    obeys = false;
    EXPECT_EQ(GFS_EPROTO, Read("f", nullptr, 5, 0, 5));
    EXPECT_EQ(0, Read("f.gz", nullptr, 5, 0, 5)) << "it is stored so";
}

TEST_F(WebUfs, AContentRangeWithStatus200IsBelievedIfTheLengthFits)
{
    const std::string range = "Content-Range: bytes 4-6/10\r\n";
    std::string answer;
    FakeServer server([&](const FakeRequest &) { return answer; });

    Open(server.Url());
    for (const char *body : {"456", "0123456789"}) {
        answer = FakeServer::Answer("200 OK", range, body);
        ASSERT_EQ(0, Read("f", nullptr, 10, 4, 3)) << err_.text;
        EXPECT_EQ("456", data_);
    }
    answer = "HTTP/1.1 200 OK\r\nX-Cut: 1\r\n" + range + "\r\n0123456789";
    EXPECT_EQ(GFS_EPROTO, Read("f", nullptr, 10, 4, 3)) << "it may be either";
}

TEST_F(WebUfs, CredentialsDoNotFollowARedirectToAnotherServer)
{
    std::string seen = "unset";
    FakeServer other([&](const FakeRequest &request) {
        seen = request.authorization;
        return FakeServer::Answer("200 OK", kLm, "x");
    });
    std::string first;
    FakeServer server([&](const FakeRequest &request) {
        first = request.authorization;
        return FakeServer::Answer("302 Found", "Location: " + other.Url("/x") + "\r\n", "");
    });
    std::string url = server.Url();

    Open(url.replace(0, 7, "http://user:secret@"));
    ASSERT_EQ(0, Stat("x")) << err_.text;
    EXPECT_EQ("Basic dXNlcjpzZWNyZXQ=", first);
    EXPECT_EQ("", seen);
}

TEST_F(WebUfs, HeadsAreSentOnlyWhereTheRowDoesNotTell)
{
    std::atomic<int> heads{0};
    FakeObject object = {"0123456789", "ETag: \"v1\"\r\n"};
    FakeServer server([&](const FakeRequest &request) {
        if (request.path == "/") {
            return FakeServer::Html(
                "<title>Index of /</title><pre><a href=\"../\">../</a>\n"
                "<a href=\"exact\">exact</a> 19-May-2024 10:32 10\n"
                "<a href=\"rounded\">rounded</a> 19-May-2024 10:32 1.2K\n"
                "<a href=\"gone\">gone</a>\n<a href=\"secret\">secret</a>\n</pre>");
        }
        heads += request.method == "HEAD" ? 1 : 0;
        if (request.path == "/gone") {
            return FakeServer::Answer("404 Not Found", "", "");
        }
        if (request.path == "/secret") {
            return FakeServer::Answer("403 Forbidden", "", "");
        }
        return object.Answer(request);
    });
    gfs_ufs_listing *listing = nullptr;

    Open(server.Url());
    ASSERT_EQ(0, gfs_ufs_list(ufs_, "", &listing, &err_)) << err_.text;
    EXPECT_EQ(3, heads);
    ASSERT_EQ(3u, gfs_ufs_listing_count(listing));

    const gfs_ufs_entry *exact = gfs_ufs_listing_at(listing, 0);
    const gfs_ufs_entry *rounded = gfs_ufs_listing_at(listing, 1);
    const gfs_ufs_entry *secret = gfs_ufs_listing_at(listing, 2);

    EXPECT_STREQ("exact", exact->name);
    EXPECT_EQ(10u, exact->stat.size);
    EXPECT_FALSE(exact->stat.version_exact);
    EXPECT_STREQ("~1716114720000/60000-10", exact->stat.version);
    EXPECT_STREQ("rounded", rounded->name);
    EXPECT_EQ(10u, rounded->stat.size);
    EXPECT_TRUE(rounded->stat.version_exact);
    EXPECT_STREQ("secret", secret->name);
    EXPECT_FALSE(secret->stat.size_known);
    gfs_ufs_listing_free(listing);
}

// "b" is the row that is doubted; a server that refuses HEAD for it leaves it as it is.
TEST_F(WebUfs, FilesWhoseRowIsDoubtedAreAsked)
{
    for (const bool refuses : {false, true}) {
        std::atomic<int> heads{0};
        FakeObject object = {"0123456789", "ETag: \"v1\"\r\n"};
        FakeServer server([&](const FakeRequest &request) {
            if (request.path == "/") {
                return FakeServer::Html("<title>Index of /</title><pre>"
                                        "<a href=\"a\">a</a> 19-May-2024 10:32 10\n"
                                        "<a href=\"b\">b</a> 19-May-2024 10:32 10\n</pre>");
            }
            heads += request.method == "HEAD" ? 1 : 0;
            return refuses ? FakeServer::Answer("403 Forbidden", "", "") : object.Answer(request);
        });
        gfs_ufs_pages pages = {};
        pages.doubt = [](void *, const char *name, const gfs_ufs_stat *row) {
            return *name == 'b' && row->mtime_granularity_ms == 60000;
        };
        gfs_ufs_listing *listing = nullptr;

        Open(server.Url());
        ASSERT_EQ(0, gfs_ufs_list_pages(ufs_, "", &pages, &listing, &err_)) << err_.text;
        EXPECT_EQ(1, heads);
        ASSERT_EQ(2u, gfs_ufs_listing_count(listing));
        EXPECT_FALSE(gfs_ufs_listing_at(listing, 0)->stat.version_exact);
        EXPECT_STREQ(refuses ? "~1716114720000/60000-10" : "\"v1\"",
                     gfs_ufs_listing_at(listing, 1)->stat.version);
        EXPECT_EQ(10u, gfs_ufs_listing_at(listing, 1)->stat.size);
        gfs_ufs_listing_free(listing);
        ufs_ = gfs_ufs_close(ufs_);
    }
}

TEST_F(WebUfs, RowsHideChangesWithinTheirMinuteInAnyTimeZone)
{
    const int64_t minute = 60000, hour = 60 * minute, at = 29000000 * minute;
    gfs_ufs_stat row = {};
    row.mtime_ms = at;
    row.mtime_granularity_ms = minute;
    for (const int64_t zone : {int64_t{0}, 8 * hour, -7 * hour, 5 * hour + 45 * minute}) {
        EXPECT_TRUE(gfs_ufs_row_may_hide(&row, at + zone)) << zone;
        EXPECT_TRUE(gfs_ufs_row_may_hide(&row, at + zone + minute + 5000)) << "clocks differ";
        EXPECT_FALSE(gfs_ufs_row_may_hide(&row, at + zone + 2 * minute)) << zone;
        EXPECT_FALSE(gfs_ufs_row_may_hide(&row, at + zone - minute)) << zone;
    }
    EXPECT_FALSE(gfs_ufs_row_may_hide(&row, at + 48 * hour));
    EXPECT_FALSE(gfs_ufs_row_may_hide(&row, at - 48 * hour));
    row.mtime_granularity_ms = 0;
    EXPECT_FALSE(gfs_ufs_row_may_hide(&row, at));
}

TEST_F(WebUfs, JsonIndexesNeedNoHead)
{
    std::string accept;
    FakeServer server([&](const FakeRequest &request) {
        accept = request.head;
        return FakeServer::Answer("200 OK", "Content-Type: application/json\r\n",
                                  "[{\"name\":\"a\",\"type\":\"file\",\"size\":1234,"
                                  "\"mtime\":\"Sun, 19 May 2024 10:32:11 GMT\"}]");
    });
    gfs_ufs_listing *listing = nullptr;

    Open(server.Url());
    ASSERT_EQ(0, gfs_ufs_list(ufs_, "", &listing, &err_)) << err_.text;
    EXPECT_EQ(1, server.Requests());
    EXPECT_NE(std::string::npos, accept.find("application/json"));
    ASSERT_EQ(1u, gfs_ufs_listing_count(listing));
    EXPECT_STREQ("~1716114731000/1000-1234", gfs_ufs_listing_at(listing, 0)->stat.version);
    gfs_ufs_listing_free(listing);
}

// A server that has an interface for programs at the same address.
TEST_F(WebUfs, JsonThatIsNoIndexIsAskedForAsAPage)
{
    FakeServer server([&](const FakeRequest &request) {
        return request.head.find("json") != std::string::npos
                   ? FakeServer::Answer("200 OK", "Content-Type: application/json\r\n",
                                        "[{\"name\":\"a\",\"type\":\"file\"},{\"api\":1}]")
                   : FakeServer::Html("<title>Index of /</title><a href=\"b/\">b</a>");
    });
    gfs_ufs_listing *listing = nullptr;

    Open(server.Url());
    ASSERT_EQ(0, gfs_ufs_list(ufs_, "", &listing, &err_)) << err_.text;
    ASSERT_EQ(1u, gfs_ufs_listing_count(listing));
    EXPECT_STREQ("b", gfs_ufs_listing_at(listing, 0)->name);
    gfs_ufs_listing_free(listing);
}

TEST_F(WebUfs, ServerWithoutHeadIsAskedForOneByte)
{
    FakeObject object = {"0123456789", "ETag: \"v1\"\r\n"};
    FakeServer server([&](const FakeRequest &request) {
        return request.method == "HEAD" ? FakeServer::Answer("405 Method Not Allowed", "", "")
                                        : object.Answer(request);
    });

    Open(server.Url());
    ASSERT_EQ(0, Stat("x")) << err_.text;
    EXPECT_EQ(10u, stat_.size);
    EXPECT_TRUE(stat_.size_known);
}

// So that one search finds a request in the logs of the origin, too.
TEST_F(WebUfs, EveryRequestCarriesTheIdThatItsThreadWorksFor)
{
    std::mutex mutex;
    std::vector<std::string> ids;
    FakeServer server([&](const FakeRequest &request) {
        std::lock_guard<std::mutex> guard(mutex);

        ids.push_back(request.request_id);
        return FakeServer::Html("<title>Index of /</title><a href=\"a\">a</a><br>"
                                "<a href=\"b\">b</a><br><a href=\"c\">c</a>");
    });
    gfs_ufs_listing *listing = nullptr;

    Open(server.Url());
    gfs_log_set_request(0xbeef);

    int rc = gfs_ufs_list(ufs_, "", &listing, &err_);

    gfs_log_set_request(0);
    ASSERT_EQ(0, rc) << err_.text;
    EXPECT_EQ(3u, gfs_ufs_listing_count(listing));
    gfs_ufs_listing_free(listing);
    EXPECT_EQ(std::vector<std::string>(4, "0000beef"), ids); // the page and a HEAD for each file
    EXPECT_EQ(0, Stat("a"));
    EXPECT_EQ("", ids.back()) << "without one there is no header";
}

TEST_F(WebUfs, IndexPagesHaveALimit)
{
    FakeServer server([&](const FakeRequest &) {
        return FakeServer::Html("<title>Index of</title>" + std::string(100000, ' '));
    });

    Limits()->index_bytes = 50000;
    Open(server.Url());
    EXPECT_EQ(GFS_ERANGE, Stat(""));
    EXPECT_EQ(server.Url() + ": the index page is larger than 50000 bytes", err_.text);
}

TEST_F(WebUfs, ManyReadersShareFewConnections)
{
    FakeObject object = {std::string(1000, 'y'), "ETag: \"v1\"\r\n"};
    FakeServer server([&](const FakeRequest &request) { return object.Answer(request); });
    std::vector<std::thread> readers;

    Limits()->connections = 3;
    Open(server.Url());
    for (int i = 0; i < 12; i++) {
        readers.emplace_back([&] {
            char buf[100];
            gfs_ufs_range range = {"x", "\"v1\"", 1000, 500, sizeof(buf), nullptr, nullptr};

            for (int n = 0; n < 20; n++) {
                EXPECT_EQ(0, gfs_ufs_read(ufs_, &range, buf, nullptr, nullptr));
            }
        });
    }
    for (std::thread &t : readers) {
        t.join();
    }
    EXPECT_EQ(240, server.Requests());
    EXPECT_LE(server.Connections(), 3);
}

TEST_F(WebUfs, BadPropertiesAreRefusedByName)
{
    struct {
        const char *key;
        const char *value;
    } bad[] = {{"goosefs.underfs.web.connnection.timeout", "soon"},
               {"goosefs.underfs.web.stall.timeout", "-1"},
               {"goosefs.underfs.web.connections", "0"},
               {"goosefs.underfs.web.etag.enabled", "maybe"}};

    for (const auto &b : bad) {
        gfs_props *props = gfs_props_new();

        ASSERT_EQ(0, gfs_props_set(props, b.key, b.value));
        EXPECT_EQ(GFS_EINVAL, gfs_ufs_open("http://h/", props, nullptr, &ufs_, &err_)) << b.key;
        EXPECT_NE(nullptr, strstr(err_.text, b.key)) << err_.text;
        gfs_props_free(props);
    }
    EXPECT_EQ(nullptr, ufs_);
}

// A file of fixed size that is written anew each hour. Its exact version was learnt from a read, its
// date from the row before: the same page shows the same object with the same date.
TEST(WebVersion, ARowOfTheSamePageWithAnotherDateIsAnotherObject)
{
    gfs_ufs_stat known = {};
    gfs_ufs_stat row = {};

    known.type = row.type = GFS_UFS_FILE;
    known.size_known = row.size_known = true;
    known.size = row.size = 7000;
    known.version_exact = true;
    known.mtime_granularity_ms = row.mtime_granularity_ms = 60000;
    known.mtime_ms = row.mtime_ms = 1700000040000;
    snprintf(known.version, sizeof(known.version), "\"etag\"");
    EXPECT_TRUE(gfs_ufs_stat_same(&known, &row));
    row.mtime_ms += 3600000;
    EXPECT_FALSE(gfs_ufs_stat_same(&known, &row));
}

} // namespace
