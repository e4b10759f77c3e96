#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "web/history_priv.h"
#include "web/series_priv.h"
}

namespace
{

constexpr int64_t kStart = 1000 * GFSI_STEP_MS;

class HistoryTest : public ::testing::Test
{
  protected:
    HistoryTest()
    {
        EXPECT_EQ(gfsi_history_new(kStart, &h_), 0);
    }
    ~HistoryTest() override
    {
        gfsi_history_free(h_);
    }

    void Worker(int64_t now, uint64_t id, uint64_t cached, uint32_t mount = 0, uint64_t ns = 0)
    {
        Goosefs__V1__WorkerFigures figures = GOOSEFS__V1__WORKER_FIGURES__INIT;
        Goosefs__V1__OriginFigures origin = GOOSEFS__V1__ORIGIN_FIGURES__INIT;
        Goosefs__V1__OriginFigures *origins[] = {&origin};
        figures.cached_bytes = cached;
        origin.mount_id = mount;
        origin.reads = 1;
        origin.ns = ns;
        figures.origins = origins;
        figures.n_origins = mount != 0 ? 1 : 0;
        gfsi_history_worker(h_, now, id, &figures);
    }

    void Client(int64_t now, uint64_t session, uint64_t read, const std::string &host = "pod")
    {
        Goosefs__V1__ClientFigures figures = GOOSEFS__V1__CLIENT_FIGURES__INIT;
        figures.host = const_cast<char *>(host.c_str());
        figures.read_bytes = read;
        gfsi_history_client(h_, now, session, &figures);
    }

    double Read(int64_t now)
    {
        gfsi_rates rates;
        gfsi_history_cluster_rates(h_, now, &rates);
        return rates.of[GFSI_FIGURE_READ];
    }

    std::string Print(int64_t now)
    {
        gfs_buf out;
        gfs_buf_init(&out, 8 << 20);
        EXPECT_EQ(gfsi_history_print(h_, now, 5, &out), 0);
        std::string text(out.data, out.len);
        gfs_buf_fini(&out);
        return text;
    }

    gfsi_history *h_ = nullptr;
};

} // namespace

TEST(Series, TheOldestRowMakesRoomForTheNewest)
{
    gfsi_series s;
    ASSERT_EQ(gfsi_series_init(&s, 8, 2, kStart), 0);
    for (int64_t i = 0; i < 20; i++) {
        gfsi_series_add(&s, kStart + i * GFSI_STEP_MS, 1, 100 + i);
    }
    EXPECT_EQ(gfsi_series_at(&s, 1019, 1), 119u);
    EXPECT_EQ(gfsi_series_at(&s, 1012, 1), 112u);
    EXPECT_EQ(gfsi_series_at(&s, 1011, 1), 0u);
    EXPECT_EQ(gfsi_series_at(&s, 1020, 1), 0u);
    EXPECT_EQ(gfsi_series_at(&s, 1019, 0), 0u);
    gfsi_series_fini(&s);
}

TEST(Series, APauseLeavesNothingOfBefore)
{
    gfsi_series s;
    ASSERT_EQ(gfsi_series_init(&s, 8, 1, kStart), 0);
    for (int64_t pause : {7, 8, 9, 1000}) {
        const int64_t now = s.last * GFSI_STEP_MS;
        gfsi_series_add(&s, now, 0, 5);
        gfsi_series_add(&s, now + pause * GFSI_STEP_MS, 0, 3);
        EXPECT_EQ(gfsi_series_recent(&s, now + pause * GFSI_STEP_MS, 0), 3u) << pause;
    }
    gfsi_series_fini(&s);
}

TEST(Series, ARateCountsFromTheBegin)
{
    gfsi_series s;
    ASSERT_EQ(gfsi_series_init(&s, 8, 1, kStart), 0);
    gfsi_series_add(&s, kStart + 9000, 0, 1000);
    EXPECT_DOUBLE_EQ(gfsi_series_rate(&s, kStart + 10000, 0), 100);
    EXPECT_DOUBLE_EQ(gfsi_series_rate(&s, kStart + 10 * GFSI_STEP_MS, 0), 0);
    gfsi_series_fini(&s);
}

TEST_F(HistoryTest, WorkersAddUp)
{
    Worker(kStart, 1, 1000);
    Worker(kStart + 10000, 2, 500);
    gfsi_rates all, second, none;
    gfsi_history_cluster_rates(h_, kStart + 10000, &all);
    gfsi_history_worker_rates(h_, kStart + 10000, 2, &second);
    gfsi_history_worker_rates(h_, kStart + 10000, 3, &none);
    EXPECT_DOUBLE_EQ(all.of[GFSI_FIGURE_CACHED], 150);
    EXPECT_DOUBLE_EQ(second.of[GFSI_FIGURE_CACHED], 50);
    EXPECT_DOUBLE_EQ(none.of[GFSI_FIGURE_CACHED], 0);
}

// Another master led before: what it was told of is no news.
TEST_F(HistoryTest, AClientThatIsNewHereCountsFromNowOn)
{
    Client(kStart, 7, 1000000);
    EXPECT_DOUBLE_EQ(Read(kStart + 10000), 0);
    Client(kStart + 10000, 7, 1000500);
    EXPECT_DOUBLE_EQ(Read(kStart + 10000), 50);
    Client(kStart + 10000, 7, 100); // it has begun anew
    EXPECT_DOUBLE_EQ(Read(kStart + 10000), 60);
}

TEST_F(HistoryTest, TheBusiestClientsComeFirst)
{
    for (uint64_t i = 1; i <= 20; i++) {
        Client(kStart, i, 0, "pod-" + std::to_string(i));
        Client(kStart + 1, i, i * 1000, "pod-" + std::to_string(i));
    }
    gfsi_busy_client out[3];
    size_t all = 0;
    ASSERT_EQ(gfsi_history_clients(h_, kStart + 1000, out, 3, &all), 3u);
    EXPECT_EQ(all, 20u);
    EXPECT_STREQ(out[0].host, "pod-20");
    EXPECT_STREQ(out[2].host, "pod-18");
}

TEST_F(HistoryTest, OnlyClientsThatReportAKernelWithoutResendAreListed)
{
    Goosefs__V1__ClientFigures old = GOOSEFS__V1__CLIENT_FIGURES__INIT;
    old.host = const_cast<char *>("old");
    old.kernel_without_resend = const_cast<char *>("6.1.0");
    gfsi_history_client(h_, kStart, 1, &old);
    Client(kStart, 2, 0);

    std::string listed;
    const auto list = [](void *to, const char *host, const char *kernel) {
        *static_cast<std::string *>(to) += std::string(host) + " " + kernel;
    };
    EXPECT_EQ(gfsi_history_without_resend(h_, list, &listed), 1u);
    EXPECT_EQ(listed, "old 6.1.0");
}

TEST_F(HistoryTest, ClientsAreForgottenAndNeverTooMany)
{
    gfsi_busy_client out[1];
    size_t all = 0;
    for (uint64_t i = 1; i <= GFSI_HISTORY_CLIENTS + 10; i++) {
        Client(kStart, i, 0, i % 2 == 0 ? std::string(100000, 'x') : "\xff\xfe");
    }
    gfsi_history_clients(h_, kStart, out, 1, &all);
    EXPECT_EQ(all, static_cast<size_t>(GFSI_HISTORY_CLIENTS));
    EXPECT_STREQ(out[0].host, "");
    Client(kStart + GFSI_HISTORY_SILENT + GFSI_STEP_MS, 1, 0);
    gfsi_history_clients(h_, kStart + GFSI_HISTORY_SILENT + GFSI_STEP_MS, out, 1, &all);
    EXPECT_EQ(all, 1u);
}

TEST_F(HistoryTest, AMountThatIsNotReadFromMakesRoom)
{
    const int64_t later = kStart + 2 * GFSI_HISTORY_STEPS * static_cast<int64_t>(GFSI_STEP_MS);
    for (uint32_t id = 1; id <= GFSI_HISTORY_MOUNTS + 5; id++) {
        Worker(kStart, 1, 0, id, 8000000);
    }
    gfsi_origin_rates rates;
    gfsi_history_origin_rates(h_, kStart + 1000, GFSI_HISTORY_MOUNTS, &rates);
    EXPECT_DOUBLE_EQ(rates.of[GFSI_FIGURE_FETCHES], 1);
    gfsi_history_origin_rates(h_, kStart + 1000, GFSI_HISTORY_MOUNTS + 1, &rates);
    EXPECT_DOUBLE_EQ(rates.of[GFSI_FIGURE_FETCHES], 0);
    Worker(later, 1, 0, 1000, 8000000);
    gfsi_history_origin_rates(h_, later, 1000, &rates);
    EXPECT_DOUBLE_EQ(rates.of[GFSI_FIGURE_FETCH_NS], 8000000);
}

TEST_F(HistoryTest, ThePageHasEachStepSinceTheBegin)
{
    Worker(kStart, 1, 10, 4, 70);
    Worker(kStart + 2 * GFSI_STEP_MS, 1, 30);
    const std::string text = Print(kStart + 2 * GFSI_STEP_MS);
    EXPECT_EQ(text.find("{\"stepMs\":15000,\"endMs\":5,\"cachedBytes\":[10,0,30],"), 0u) << text;
    EXPECT_NE(
        text.find("\"mounts\":[{\"id\":4,\"bytes\":[0,0,0],\"reads\":[1,0,0],\"ns\":[70,0,0]"),
        std::string::npos)
        << text;
}

TEST(History, AFewRefusedRequestsAreNoThrottling)
{
    const auto throttles = [](double refused_a_minute, double reads_a_minute) {
        gfsi_origin_rates r = {};
        r.of[GFSI_FIGURE_REFUSED] = refused_a_minute / 60;
        r.of[GFSI_FIGURE_FETCHES] = reads_a_minute / 60;
        return gfsi_history_origin_throttles(&r);
    };
    EXPECT_TRUE(throttles(6, 0));
    EXPECT_TRUE(throttles(30, 290));
    EXPECT_FALSE(throttles(4, 0));
    EXPECT_FALSE(throttles(30, 310));
}
