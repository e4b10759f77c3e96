// What people, scrapers and scripts get from the programs: csictl, /healthz, /metrics, the sockets.
#include "csi_keeper_fixture.h"
#include "support/net.h"
#include "support/paths.h"

namespace csi
{

class Program : public Keeper
{
  protected:
    uint16_t port = FreePort();

    void SetUp() override
    {
        extra_flags = {"--metrics-addr=127.0.0.1:" + std::to_string(port)};
        Keeper::SetUp();
    }
    // Status line and all, "" while nobody listens.
    std::string get(const std::string &path)
    {
        return HttpGet(port, path);
    }
    // Exit status and output (both streams).
    std::pair<int, std::string> csictl(std::vector<std::string> args, const std::string &at)
    {
        args.insert(args.begin(), {CSICTL_PATH, "--endpoint=unix://" + at});
        std::vector<char *> argv;
        for (auto &a : args) {
            argv.push_back(const_cast<char *>(a.c_str()));
        }
        argv.push_back(nullptr);
        int out[2];
        EXPECT_EQ(pipe2(out, O_CLOEXEC), 0);
        pid_t pid = fork();
        if (pid == 0) {
            dup2(out[1], 1);
            dup2(out[1], 2);
            execv(argv[0], argv.data());
            _exit(127);
        }
        close(out[1]);
        std::string text = ReadAll(out[0]);
        int status = 0;
        waitpid(pid, &status, 0);
        return {WIFEXITED(status) ? WEXITSTATUS(status) : -1, text};
    }
};

TEST_F(Program, HealthAndMetricsAreServedByThePluginItself)
{
    ASSERT_TRUE(eventually([&] { return !get("/healthz").empty(); })) << log_text();
    EXPECT_EQ(get("/healthz").find("HTTP/1.1 200 "), 0u) << get("/healthz");
    Volume v = goosefs("pod-1");
    ASSERT_EQ(client->stage(v), OK) << client->text;
    ASSERT_EQ(client->publish(v), OK) << client->text;
    Volume nobody;
    EXPECT_EQ(client->stage(nobody), INVALID_ARGUMENT);

    std::string metrics = get("/metrics");
    for (const char *line :
         {"\nfluid_csi_volumes 1\n", "\nfluid_csi_targets 1\n", "goosefs_rpc_server_seconds_count{",
          "NodePublishVolume", "goosefs_rpc_server_errors_total{", "fluid_csi_binds_dead 0",
          "{mount=\"default.hbase\""}) {
        EXPECT_NE(metrics.find(line), std::string::npos) << line << " not in\n" << metrics;
    }

    int status = 0;
    kill(keeper, SIGKILL);
    waitpid(keeper, &status, 0);
    unlink(keeper_socket.c_str());
    EXPECT_TRUE(eventually([&] { return get("/healthz").find("HTTP/1.1 503 ") == 0; }))
        << get("/healthz");
    start_keeper();
    EXPECT_TRUE(eventually([&] { return get("/healthz").find("HTTP/1.1 200 ") == 0; }))
        << get("/healthz");
}

class ProgramOfAnotherHost : public Program
{
  protected:
    OwnNetwork network;

    void SetUp() override
    {
        if (!network.Works()) {
            GTEST_SKIP() << "needs root and ip(8)";
        }
        extra_flags = {"--metrics-addr=0.0.0.0:" + std::to_string(port)};
        Keeper::SetUp();
    }
    std::string metrics()
    {
        return HttpGet(port, "/metrics", OwnNetwork::kAddress);
    }
};

TEST_F(ProgramOfAnotherHost, MetricsNameNoDataSetsUnlessAsked)
{
    ASSERT_EQ(client->stage(goosefs("pod-1")), OK) << client->text;
    EXPECT_NE(metrics().find("\ngoosefs_keeper_mounts{state=\"serving\"} 1\n"), std::string::npos)
        << metrics();
    EXPECT_EQ(metrics().find("default.hbase"), std::string::npos) << metrics();
    EXPECT_NE(get("/metrics").find("default.hbase"), std::string::npos);

    EXPECT_EQ(stop_plugin(SIGTERM), 0);
    extra_flags.push_back("--metrics-names");
    start_plugin();
    EXPECT_TRUE(eventually([&] { return metrics().find("default.hbase") != std::string::npos; }));
}

TEST_F(Program, WithoutTheRegistrarOnlyCsiIsServed)
{
    std::string registration = kubelet + "/plugins_registry/fuse.csi.fluid.io-reg.sock";
    EXPECT_TRUE(exists(registration));
    EXPECT_EQ(stop_plugin(SIGTERM), 0);
    extra_flags.push_back("--no-registrar");
    start_plugin();
    EXPECT_FALSE(exists(registration));
    EXPECT_EQ(probe(*client), OK);
    size_t n = 0;
    for (const auto &e : std::filesystem::directory_iterator(dir + "/csi")) {
        n += e.path() == socket ? 0 : 1;
    }
    EXPECT_EQ(n, 0u) << "nothing lies beside the socket";
}

TEST_F(Program, AnotherNameOfTheDriverLeavesFluidsRegistrationAlone)
{
    EXPECT_EQ(stop_plugin(SIGTERM), 0);
    extra_flags.push_back("--driver=goosefs.csi.fluid.io");
    start_plugin();
    EXPECT_TRUE(exists(kubelet + "/plugins_registry/goosefs.csi.fluid.io-reg.sock"));
    EXPECT_FALSE(exists(kubelet + "/plugins_registry/fuse.csi.fluid.io-reg.sock"));

    EXPECT_EQ(stop_plugin(SIGTERM), 0);
    extra_flags.back() = "--driver=../x";
    spawn_plugin();
    EXPECT_TRUE(eventually([&] {
        return log_text().find("driver must have") != std::string::npos;
    })) << log_text();
    EXPECT_NE(stop_plugin(SIGTERM), 0);
}

TEST_F(Program, CsictlMakesEveryCall)
{
    Volume v = goosefs("pod-1");
    std::string registration = kubelet + "/plugins_registry/fuse.csi.fluid.io-reg.sock";
    std::vector<std::string> id = {"--volume-id", v.id}, staging = {"--staging-path", v.staging},
                             target = {"--target-path", v.target},
                             path = {"--volume-path", v.target}, attributes;
    for (const auto &kv : v.context) {
        attributes.insert(attributes.end(), {"--attr", kv.first + "=" + kv.second});
    }
    auto all = [](std::initializer_list<std::vector<std::string>> parts) {
        std::vector<std::string> out;
        for (const auto &p : parts) {
            out.insert(out.end(), p.begin(), p.end());
        }
        return out;
    };
    struct {
        std::vector<std::string> args;
        std::string expect;
        int status = 0;
        bool registration = false;
    } rows[] = {
        {{"identity", "info"}, "\"fuse.csi.fluid.io\""},
        {{"identity", "probe"}, "\"ready\""},
        {{"identity", "capabilities"}, "{"},
        {{"node", "info"}, "\"node-1\""},
        {{"node", "capabilities"}, "STAGE_UNSTAGE_VOLUME"},
        {all({{"node", "stage"}, id, staging, attributes}), "{"},
        {all({{"node", "publish"}, id, staging, target, attributes}), "{"},
        {all({{"node", "stats"}, id, path}), "\"BYTES\""},
        {all({{"node", "stats"}, id, {"--volume-path", "some/path"}}), "NOT_FOUND", 10 + NOT_FOUND},
        {all({{"node", "expand"}, id, path}), "UNIMPLEMENTED", 10 + UNIMPLEMENTED},
        {all({{"node", "unpublish"}, id, target}), "{"},
        {all({{"node", "unstage"}, id, staging}), "{"},
        {{"registration", "info"}, "CSIPlugin", 0, true},
        {{"registration", "notify"}, "{", 0, true},
        {{"node", "dance"}, "unknown command", 2},
    };
    for (const auto &row : rows) {
        auto [status, text] = csictl(row.args, row.registration ? registration : socket);
        std::string what = row.args[0] + " " + row.args[1];
        EXPECT_EQ(status, row.status) << what << ": " << text;
        EXPECT_NE(text.find(row.expect), std::string::npos) << what << ": " << text;
    }
    EXPECT_TRUE(mounts_below(dir).empty());
}

} // namespace csi
