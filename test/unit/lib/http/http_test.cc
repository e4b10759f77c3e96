#include <gfs/http/http.h>

#include <curl/curl.h>
#include <gtest/gtest.h>

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <gfs/base/clock.h>

#include "support/eventually.h"
#include "support/net.h"
#include "support/syscalls.h"

namespace
{
size_t Collect(char *data, size_t size, size_t n, void *user)
{
    static_cast<std::string *>(user)->append(data, size * n);
    return size * n;
}

struct Answer {
    long status = 0;
    std::string body;
    std::string type;
};

class Http : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        http = gfs_http_new();
        ASSERT_NE(nullptr, http);
    }

    void TearDown() override
    {
        gfs_http_free(http);
    }

    void Start(const char *address = "127.0.0.1:0")
    {
        struct gfs_err err = GFS_ERR_INIT;
        ASSERT_EQ(GFS_OK, gfs_http_start(http, address, &err)) << err.text;
    }

    Answer Get(const std::string &path, const char *method = "GET", const char *body = nullptr)
    {
        Answer a;
        CURL *c = curl_easy_init();
        std::string url = "http://127.0.0.1:" + std::to_string(gfs_http_port(http)) + path;
        curl_easy_setopt(c, CURLOPT_URL, url.c_str());
        curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, Collect);
        curl_easy_setopt(c, CURLOPT_WRITEDATA, &a.body);
        curl_easy_setopt(c, CURLOPT_TIMEOUT, 30L);
        if (body != nullptr) {
            curl_easy_setopt(c, CURLOPT_POSTFIELDS, body);
        }
        curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, method);
        curl_easy_perform(c);
        curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &a.status);
        char *type = nullptr;
        curl_easy_getinfo(c, CURLINFO_CONTENT_TYPE, &type);
        a.type = type != nullptr ? type : "";
        curl_easy_cleanup(c);
        return a;
    }

    struct sockaddr_in AddressOfServer() const
    {
        return Address(gfs_http_port(http));
    }

    int Connect()
    {
        const int fd = ::Connect(gfs_http_port(http));
        EXPECT_GE(fd, 0);
        return fd;
    }

    std::string Raw(const std::string &request)
    {
        return Exchange(gfs_http_port(http), request);
    }

    struct gfs_http *http = nullptr;
};

void Echo(const struct gfs_http_request *request, struct gfs_http_response *response, void *user)
{
    const char *q = gfs_http_query(request, "q");
    gfs_buf_printf(&response->body, "%s %s %s", static_cast<const char *>(user), request->path,
                   q != nullptr ? q : "-");
}

void Flood(const struct gfs_http_request *, struct gfs_http_response *response, void *)
{
    std::string lots(GFS_HTTP_BODY_MAX, 'x');
    gfs_buf_append(&response->body, lots.data(), lots.size());
    gfs_buf_puts(&response->body, "x");
}

TEST_F(Http, RoutesAnswerTheirPathAndDirectoriesWhatIsBelow)
{
    char a[] = "a", b[] = "b";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/b/", Echo, b));
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/", Echo, a));
    Start();
    EXPECT_EQ("a /a 1 2", Get("/a?q=1%202").body);
    EXPECT_EQ("b /b/c d -", Get("/b/c%20d").body);
    EXPECT_EQ("a / -", Get("/").body);
    EXPECT_EQ(404, Get("/ab").status);
    EXPECT_EQ(404, Get("/nothing").status);
}

TEST_F(Http, OnlyReadingMethodsWithoutABody)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    Start();
    EXPECT_EQ(405, Get("/a", "DELETE").status);
    EXPECT_NE(200, Get("/a", "POST", "x=1").status);
    EXPECT_EQ(200, Get("/a").status);
}

TEST_F(Http, MetricsAreServedInTheExpositionFormat)
{
    struct gfs_metrics *m = gfs_metrics_new();
    gfs_metric_add(gfs_metrics_get(m, GFS_METRIC_COUNTER, "x_total", "", "X."), 3);
    ASSERT_EQ(GFS_OK, gfs_http_route_metrics(http, m));
    Start();
    Answer a = Get("/metrics");
    EXPECT_EQ("# HELP x_total X.\n# TYPE x_total counter\nx_total 3\n", a.body);
    EXPECT_EQ("text/plain; version=0.0.4; charset=utf-8", a.type);
    gfs_http_stop(http);
    gfs_metrics_free(m);
}

TEST_F(Http, HealthSaysWhyItFails)
{
    bool healthy = true;
    auto check = [](struct gfs_buf *reason, void *user) {
        gfs_buf_puts(reason, "no leader\n");
        return *static_cast<bool *>(user);
    };
    ASSERT_EQ(GFS_OK, gfs_http_route_health(http, "/healthz", check, &healthy));
    Start();
    EXPECT_EQ(200, Get("/healthz").status);
    EXPECT_EQ("ok\n", Get("/healthz").body);
    healthy = false;
    EXPECT_EQ(503, Get("/healthz").status);
    EXPECT_EQ("no leader\n", Get("/healthz").body);
}

TEST_F(Http, OtherHostsGetNoLocalPageAndNoReason)
{
    OwnNetwork network;
    if (!network.Works()) {
        GTEST_SKIP() << "needs root and ip(8)";
    }
    char a[] = "names";
    auto check = [](struct gfs_buf *reason, void *) {
        gfs_buf_puts(reason, "no answer from 10.0.0.7\n");
        return false;
    };
    ASSERT_EQ(GFS_OK, gfs_http_route_local(http, "/", Echo, a));
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/all", Echo, a));
    ASSERT_EQ(GFS_OK, gfs_http_route_health(http, "/healthz", check, nullptr));
    Start("[::]:0"); // both kinds of addresses arrive there

    const uint16_t port = gfs_http_port(http);
    std::string page = HttpGet(port, "/", OwnNetwork::kAddress);
    EXPECT_EQ(page.find("HTTP/1.1 403 "), 0u) << page;
    EXPECT_NE(page.find("kubectl port-forward"), std::string::npos) << page;
    EXPECT_EQ(page.find("names"), std::string::npos) << page;
    EXPECT_NE(HttpGet(port, "/").find("names"), std::string::npos);
    EXPECT_NE(HttpGet(port, "/all", OwnNetwork::kAddress).find("names"), std::string::npos);

    std::string health = HttpGet(port, "/healthz", OwnNetwork::kAddress);
    EXPECT_EQ(health.find("HTTP/1.1 503 "), 0u) << health;
    EXPECT_EQ(health.find("10.0.0.7"), std::string::npos) << health;
    EXPECT_NE(HttpGet(port, "/healthz").find("10.0.0.7"), std::string::npos);
    gfs_http_stop(http);
}

TEST_F(Http, ACallerOfTheServersUserGetsLocalPagesAfterItHasShutItsSideDown)
{
    char a[] = "names";
    ASSERT_EQ(GFS_OK, gfs_http_route_local(http, "/", Echo, a));
    Start();

    const std::string request = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
    const int fd = Connect();
    char answer[16] = "";
    ASSERT_EQ(write(fd, request.data(), request.size()), static_cast<ssize_t>(request.size()));
    ASSERT_EQ(shutdown(fd, SHUT_WR), 0);
    EXPECT_EQ(recv(fd, answer, 12, MSG_WAITALL), 12);
    EXPECT_STREQ(answer, "HTTP/1.1 200");
    close(fd);
    gfs_http_stop(http);
}

TEST_F(Http, AnAnswerOverItsLimitIsAnErrorNotACutPage)
{
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/flood", Flood, nullptr));
    Start();
    Answer a = Get("/flood");
    EXPECT_EQ(500, a.status);
    EXPECT_EQ("the answer is too large\n", a.body);
}

TEST_F(Http, ALargeAnswerArrivesWhole)
{
    auto lots = [](const struct gfs_http_request *, struct gfs_http_response *response, void *) {
        for (int i = 0; i < 500000; i++) {
            gfs_buf_printf(&response->body, "%09d\n", i);
        }
    };
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/lots", lots, nullptr));
    Start();
    Answer a = Get("/lots");
    EXPECT_EQ(5000000u, a.body.size());
    EXPECT_EQ("000499999\n", a.body.substr(a.body.size() - 10));
}

TEST_F(Http, AHeadRequestIsAnsweredWithoutTheBody)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    Start();
    std::string answer = Raw("HEAD /a HTTP/1.1\r\nHost: x\r\n\r\n");
    EXPECT_EQ(0u, answer.find("HTTP/1.1 200 OK\r\n")) << answer;
    EXPECT_NE(std::string::npos, answer.find("Content-Length: 6\r\n")) << answer;
    EXPECT_EQ(answer.size() - 4, answer.find("\r\n\r\n")) << answer;
}

TEST_F(Http, RequestsInPiecesAreServedAndNonsenseIsRefused)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    Start();
    int fd = Connect();
    for (char c : std::string("GET /a HTTP/1.1\r\nHost: x\r\n\r\n")) {
        ASSERT_EQ(1, send(fd, &c, 1, MSG_NOSIGNAL));
    }
    std::string answer = ReadAll(fd);
    EXPECT_NE(std::string::npos, answer.find("\r\n\r\na /a -")) << answer;

    EXPECT_EQ(0u, Raw("nonsense\r\n\r\n").find("HTTP/1.1 400 "));
    EXPECT_EQ(0u, Raw("GET /a%00b HTTP/1.1\r\n\r\n").find("HTTP/1.1 400 "));
    EXPECT_EQ(0u, Raw("GET /a HTTP/1.1\r\nX: " + std::string(8000, 'x') +
                      "\r\nY: " + std::string(400, 'y') + "\r\n\r\n")
                      .find("HTTP/1.1 4"));
    EXPECT_EQ(0u, Raw("GET /a HTTP/1.1\r\nContent-Length: 4\r\n\r\nbody").find("HTTP/1.1 413 "));
    EXPECT_EQ(0u, Raw("OPTIONS /a HTTP/1.1\r\n\r\n").find("HTTP/1.1 405 "));
    EXPECT_EQ(0u, Raw("GET http://host/a HTTP/1.0\n\n").find("HTTP/1.1 200 "));
    for (const char *bad : {"GET /a\r\n\r\n", "GET /a HTTP/2.0\r\n\r\n", "GET a HTTP/1.1\r\n\r\n",
                            "GET /a HTTP/1.1 x\r\n\r\n", "GET /a HTTP/1.1\r\nno field\r\n\r\n"}) {
        EXPECT_EQ(0u, Raw(bad).find("HTTP/1.1 400 ")) << bad;
    }
}

TEST_F(Http, QueriesAreDecoded)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    Start();
    EXPECT_EQ("a /a &", Get("/a?x=1&q=%26").body);
    EXPECT_EQ("a /a 1 2", Get("/a?q=1+2").body);
    EXPECT_EQ("a /a -", Get("/a?x=1").body);
    EXPECT_EQ("a /a -", Get("/a?").body);
    EXPECT_EQ(200, Get("/a?nothing").status);
}

TEST_F(Http, AClientThatLeavesBeforeTheAnswerHarmsNobody)
{
    char a[] = "a";
    std::string lots(GFS_HTTP_BODY_MAX, 'x');
    auto large = [](const struct gfs_http_request *, struct gfs_http_response *r, void *user) {
        gfs_buf_puts(&r->body, static_cast<std::string *>(user)->c_str());
    };
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/large", large, &lots));
    Start();
    for (int i = 0; i < 20; i++) {
        int fd = Connect();
        std::string request = "GET /large HTTP/1.1\r\n\r\n";
        ASSERT_EQ(static_cast<ssize_t>(request.size()),
                  send(fd, request.data(), request.size(), MSG_NOSIGNAL));
        char first;
        if (i % 2 == 0) {
            ASSERT_EQ(1, read(fd, &first, 1)); // the rest is unread: closing resets
        }
        close(fd);
    }
    EXPECT_EQ(200, Get("/a").status);
}

// A page that takes long, and knows how often it was made.
struct Slow {
    std::mutex mutex; // who holds it keeps the page from being made
    std::atomic<int> made{0};
    std::atomic<int> made_for_local{0};
    std::atomic<int> begun{0};
    int64_t cost = 0;

    static void Make(const struct gfs_http_request *request, struct gfs_http_response *response,
                     void *user)
    {
        Slow *slow = static_cast<Slow *>(user);
        slow->made_for_local += request->local ? 1 : 0;
        slow->begun++;
        std::lock_guard<std::mutex> guard(slow->mutex);
        gfs_clock_sleep_until(gfs_clock_mono() + slow->cost);
        gfs_buf_printf(&response->body, "%d", ++slow->made);
    }
};

TEST_F(Http, AProbeDoesNotWaitForAPageAndAllWhoWaitForItGetTheSame)
{
    Slow slow;
    auto fine = [](struct gfs_buf *, void *) { return true; };
    ASSERT_EQ(GFS_OK, gfs_http_route_page(http, "/slow", Slow::Make, &slow));
    ASSERT_EQ(GFS_OK, gfs_http_route_health(http, "/healthz", fine, nullptr));
    Start();

    std::vector<int> waiting;
    slow.mutex.lock();
    for (int i = 0; i < 20; i++) {
        waiting.push_back(Connect());
        std::string request = "GET /slow HTTP/1.1\r\n\r\n";
        ASSERT_EQ(static_cast<ssize_t>(request.size()),
                  send(waiting.back(), request.data(), request.size(), MSG_NOSIGNAL));
    }
    EXPECT_TRUE(Eventually([&] { return slow.begun == 1; }));
    EXPECT_EQ(200, Get("/healthz").status);
    EXPECT_EQ(0, slow.made);
    slow.mutex.unlock();
    for (int fd : waiting) {
        std::string answer = ReadAll(fd);
        EXPECT_NE(std::string::npos, answer.find("\r\n\r\n1")) << answer;
    }
    EXPECT_EQ("2", Get("/slow").body) << "who comes later gets a new one";
    EXPECT_EQ("3", Get("/slow").body);
    gfs_http_stop(http);
}

// Some 600 requests a second were enough to have kubelet restart a master.
TEST_F(Http, AProbeIsAnsweredWhileManyAskForMetrics)
{
    Slow slow;
    slow.cost = 10 * GFS_NS_PER_MS;
    auto fine = [](struct gfs_buf *, void *) { return true; };
    ASSERT_EQ(GFS_OK, gfs_http_route_page(http, "/metrics", Slow::Make, &slow));
    ASSERT_EQ(GFS_OK, gfs_http_route_health(http, "/healthz", fine, nullptr));
    Start();

    std::atomic<bool> stop{false};
    std::atomic<int> asked{0};
    std::thread flood([&] {
        std::vector<int> fds;
        while (!stop) {
            usleep(50000); // two thousand a second
            for (int i = 0; i < 100; i++) {
                fds.push_back(Connect());
                (void)!send(fds.back(), "GET /metrics HTTP/1.1\r\n\r\n", 25, MSG_NOSIGNAL);
                asked++;
            }
            for (int fd : fds) {
                close(fd);
            }
            fds.clear();
        }
    });
    int64_t from = gfs_clock_mono();
    int failures = 0; // in a row: kubelet restarts at three, and waits a second for each
    for (int i = 0; i < 50 || asked < 5000; i++) {
        int64_t before = gfs_clock_mono();
        const bool answered = Get("/healthz").status == 200;
        const int64_t waited = gfs_clock_mono() - before;
        EXPECT_TRUE(answered || waited >= 500 * GFS_NS_PER_MS) << i << ": a new one lost its place";
        failures = answered && waited < GFS_NS_PER_S ? 0 : failures + 1;
        EXPECT_LT(failures, 3) << i;
    }
    int64_t took = gfs_clock_mono() - from;
    stop = true;
    flood.join();
    gfs_http_stop(http);
    // A caller that has closed its socket has no user any more, and gets the page for strangers.
    for (const int made : {slow.made_for_local.load(), slow.made - slow.made_for_local}) {
        EXPECT_LE(made * slow.cost, took / 8 + 2 * GFS_NS_PER_S / 8) << asked << " requests";
    }
}

// Connections that say nothing take all places, or send a byte now and then.
TEST_F(Http, SlowConnectionsDoNotKeepAProbeWaiting)
{
    auto fine = [](struct gfs_buf *, void *) { return true; };
    ASSERT_EQ(GFS_OK, gfs_http_route_health(http, "/healthz", fine, nullptr));
    Start();
    for (size_t n : {(size_t)GFS_HTTP_CONNECTIONS_MAX, (size_t)1000}) {
        std::vector<int> slow;
        for (size_t i = 0; i < n; i++) {
            slow.push_back(Connect());
            (void)!send(slow.back(), "G", 1, MSG_NOSIGNAL);
        }
        for (int i = 0; i < 20; i++) {
            int64_t from = gfs_clock_mono();
            EXPECT_EQ(200, Get("/healthz").status);
            EXPECT_LT(gfs_clock_mono() - from, 3 * GFS_NS_PER_S) << "they are given up after 5 s";
            for (int fd : slow) {
                (void)!send(fd, "E", 1, MSG_NOSIGNAL);
            }
        }
        for (int fd : slow) {
            close(fd);
        }
    }
}

// Who has one connection keeps it while another address takes all places.
TEST_F(Http, TheAddressWithTheMostConnectionsLosesOne)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    Start();
    int early = Connect();
    std::vector<int> greedy;
    for (int i = 0; i < 3 * GFS_HTTP_CONNECTIONS_MAX; i++) {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        sockaddr_in from = Address(0, "127.0.0.2");
        sockaddr_in to = Address(gfs_http_port(http));
        ASSERT_EQ(0, bind(fd, (sockaddr *)&from, sizeof(from)));
        ASSERT_EQ(0, connect(fd, (sockaddr *)&to, sizeof(to)));
        greedy.push_back(fd);
    }
    usleep(300 * 1000);
    std::string request = "GET /a HTTP/1.1\r\n\r\n";
    ASSERT_EQ(static_cast<ssize_t>(request.size()),
              send(early, request.data(), request.size(), MSG_NOSIGNAL));
    EXPECT_EQ(0u, ReadAll(early).find("HTTP/1.1 200 "));
    for (int fd : greedy) {
        close(fd);
    }
}

TEST_F(Http, ARequestThatTakesTooLongIsGivenUp)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    Start();
    int64_t from = gfs_clock_mono();
    int fd = Connect();
    struct pollfd ended = {.fd = fd, .events = POLLIN, .revents = 0};
    while (poll(&ended, 1, 500) == 0 && gfs_clock_mono() - from < 20 * GFS_NS_PER_S) {
        (void)!send(fd, "G", 1, MSG_NOSIGNAL); // a byte at a time
    }
    EXPECT_LT(gfs_clock_mono() - from, 8 * GFS_NS_PER_S);
    close(fd);
}

// Accepting fails; it is tried again, and what waited is served.
TEST_F(Http, ItOutlivesALackOfDescriptors)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    Start();
    const long idle = OpenDescriptors();
    EXPECT_EQ(200, Get("/a").status);
    // Or the descriptor of that connection could become free below the limit.
    ASSERT_TRUE(Eventually([&] { return OpenDescriptors() == idle; }));
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int lowest_free = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    ASSERT_GE(lowest_free, 0);
    close(lowest_free);
    struct rlimit before, none;
    ASSERT_EQ(0, getrlimit(RLIMIT_NOFILE, &before));
    none = before;
    none.rlim_cur = static_cast<rlim_t>(lowest_free);

    ASSERT_EQ(0, setrlimit(RLIMIT_NOFILE, &none));
    struct sockaddr_in sa = AddressOfServer();
    int connected = connect(fd, reinterpret_cast<struct sockaddr *>(&sa), sizeof sa);
    std::string request = "GET /a HTTP/1.1\r\n\r\n";
    ssize_t sent = send(fd, request.data(), request.size(), MSG_NOSIGNAL);
    struct pollfd waiting = {.fd = fd, .events = POLLIN, .revents = 0};
    int answered = poll(&waiting, 1, 300);
    ASSERT_EQ(0, setrlimit(RLIMIT_NOFILE, &before));

    EXPECT_EQ(0, connected);
    EXPECT_EQ(static_cast<ssize_t>(request.size()), sent);
    EXPECT_EQ(0, answered);
    EXPECT_EQ(0u, ReadAll(fd).find("HTTP/1.1 200 "));
}

TEST_F(Http, AProcessMayHaveSeveral)
{
    char a[] = "a", b[] = "b";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/", Echo, a));
    Start();
    struct gfs_http *first = http;
    http = gfs_http_new();
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/", Echo, b));
    Start();
    EXPECT_NE(gfs_http_port(first), gfs_http_port(http));
    EXPECT_EQ("b / -", Get("/").body);
    std::swap(first, http);
    EXPECT_EQ("a / -", Get("/").body);
    gfs_http_free(first);
    EXPECT_EQ("a / -", Get("/").body);
}

TEST_F(Http, EveryAddressIncludesIPv4WhereSocketsAreIPv6OnlyByDefault)
{
    OwnNetwork network;
    if (!network.Works()) {
        GTEST_SKIP() << "needs root and ip(8)";
    }
    std::ofstream("/proc/sys/net/ipv6/bindv6only") << 1; // of this network namespace
    char text[] = "served";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/", Echo, text));
    Start("[::]:8080");
    EXPECT_NE(HttpGet(8080, "/", OwnNetwork::kAddress).find("served"), std::string::npos);
    gfs_http_stop(http);
}

TEST_F(Http, EveryAddressMeansIPv4OnAKernelWithoutIPv6)
{
    OwnNetwork network;
    if (!network.Works()) {
        GTEST_SKIP() << "needs root and ip(8)";
    }
    char text[] = "served";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/", Echo, text));
    std::thread([this] {
        ASSERT_TRUE(FailSyscall(SYS_socket, EAFNOSUPPORT, AF_INET6));
        EXPECT_LT(gfs_http_start(http, "[::1]:8080", nullptr), 0);
        Start("[::]:8080");
    }).join();
    EXPECT_NE(HttpGet(8080, "/", OwnNetwork::kAddress).find("served"), std::string::npos);
    gfs_http_stop(http);
}

TEST_F(Http, APortInUseIsNamed)
{
    Start();
    struct gfs_http *other = gfs_http_new();
    std::string address = "127.0.0.1:" + std::to_string(gfs_http_port(http));
    struct gfs_err err = GFS_ERR_INIT;
    EXPECT_LT(gfs_http_start(other, address.c_str(), &err), 0);
    EXPECT_NE(std::string::npos, std::string(err.text).find(address)) << err.text;
    EXPECT_NE(std::string::npos, std::string(err.text).find("another process has the port"));
    EXPECT_EQ(GFS_EINVAL, gfs_http_start(other, "nonsense", &err));
    EXPECT_EQ(GFS_EINVAL, gfs_http_start(other, "name:1", &err));
    gfs_http_free(other);
}

TEST_F(Http, ItStopsAndStartsAgain)
{
    char a[] = "a";
    ASSERT_EQ(GFS_OK, gfs_http_route(http, "/a", Echo, a));
    for (int i = 0; i < 5; i++) {
        Start();
        EXPECT_EQ(200, Get("/a").status);
        gfs_http_stop(http);
        EXPECT_EQ(0, gfs_http_port(http));
    }
}

TEST(HttpEscape, MarkupIsEscaped)
{
    struct gfs_buf b;
    gfs_buf_init(&b, 100);
    ASSERT_EQ(GFS_OK, gfs_http_escape(&b, "<a href=\"x\">&'</a>"));
    EXPECT_STREQ("&lt;a href=&quot;x&quot;&gt;&amp;&#39;&lt;/a&gt;", gfs_buf_str(&b));
    gfs_buf_fini(&b);
}
} // namespace
