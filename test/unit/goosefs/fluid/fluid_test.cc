// From what Fluid tells a pod to properties and calls; test/e2e/cases/fluid.sh has the real programs.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <fstream>
#include <functional>
#include <mutex>
#include <sstream>
#include <vector>

#include <jansson.h>

#include <gfs/base/clock.h>
#include <gfs/fluid/fluid.h>
#include <gfs/pki/pki.h>
#include <gfs/rpc/server.h>

#include "support/temp_dir.h"

extern "C" {
#include "fluid_priv.h"
#include "support/paths.h"
}

namespace
{

const std::string kGolden = std::string(GFS_SOURCE_DIR) + "/test/golden/fluid/";

std::string Slurp(const std::string &path)
{
    std::stringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
}

std::string Replace(std::string text, const std::string &what, const std::string &with)
{
    const size_t at = text.find(what);
    EXPECT_NE(at, std::string::npos) << what;
    return at == std::string::npos ? text : text.replace(at, what.size(), with);
}

struct Fluid {
    gfsi_fluid f = {};
    gfs_err err = GFS_ERR_INIT;
    int rc;

    explicit Fluid(const std::string &text, const char *component = "master", bool starts = false)
    {
        gfsi_fluid_env env = {};
        env.component = component;
        env.ns = "research";
        env.service = strcmp(component, "master") == 0 ? "svc-demo-master" : "";
        env.pod = "demo-pod-1";
        env.address = "10.1.2.3";
        env.starts = starts;
        rc = gfsi_fluid_read(text.data(), text.size(), &env, &f, &err);
    }
    ~Fluid()
    {
        gfsi_fluid_fini(&f);
    }
    Fluid(const Fluid &) = delete;
    Fluid &operator=(const Fluid &) = delete;

    std::string Property(const char *key)
    {
        const char *value = gfsi_fluid_property(&f, key);
        return value != nullptr ? value : "(none)";
    }
};

TEST(Fluid, EachComponentGetsItsProperties)
{
    const std::string text = Slurp(kGolden + "runtime.json");
    std::ostringstream out;
    for (const char *component : {"master", "worker", "client"}) {
        Fluid fluid(text, component);
        ASSERT_EQ(fluid.rc, 0) << fluid.err.text;
        out << component << "\n";
        for (size_t i = 0; i < fluid.f.pod->properties.n; i++) {
            out << "  " << fluid.f.pod->properties.items[i].key << "="
                << fluid.f.pod->properties.items[i].value << "\n";
        }
    }
    if (getenv("GFS_UPDATE_GOLDEN") != nullptr) {
        std::ofstream(kGolden + "properties.txt") << out.str();
        return;
    }
    EXPECT_EQ(Slurp(kGolden + "properties.txt"), out.str()) << "GFS_UPDATE_GOLDEN=1 rewrites it";
}

TEST(Fluid, SecretsAreNamesOfFilesAndClaimsDirectories)
{
    Fluid fluid(Slurp(kGolden + "runtime.json"));
    ASSERT_EQ(fluid.rc, 0) << fluid.err.text;
    const gfs_dataset *dataset = fluid.f.dataset->dataset;
    ASSERT_EQ(dataset->n_mounts, 2u);
    EXPECT_STREQ(gfs_kvs_get(&dataset->mounts[0].secrets, "goosefs.underfs.web.password"),
                 "web/password");
    EXPECT_STREQ(gfs_kvs_get(&dataset->mounts[0].options, "goosefs.underfs.web.user"), "me");
    EXPECT_STREQ(dataset->mounts[1].origin, "file:///underFSStorage/models/big");
}

TEST(Fluid, WhatTheUserHasSetWins)
{
    const std::string text =
        Replace(Slurp(kGolden + "runtime.json"), "\"goosefs.master.rpc.port\": \"27000\"",
                "\"goosefs.master.rpc.addresses\": \"here:1\", \"goosefs.security.tls.dir\": \"\"");
    Fluid fluid(text);
    ASSERT_EQ(fluid.rc, 0) << fluid.err.text;
    EXPECT_EQ(fluid.Property("goosefs.master.rpc.addresses"), "here:1");
    EXPECT_STREQ(fluid.f.plan->tls_dir, "");
    EXPECT_EQ(fluid.Property("goosefs.master.hostname"), "demo-pod-1.svc-demo-master");
}

TEST(Fluid, AMistakeIsNamed)
{
    const std::string good = Slurp(kGolden + "runtime.json");
    const struct {
        std::string text, error;
    } cases[] = {
        {"", "JSON"},
        {"[]", "JSON"},
        {"{}", "master.replicas"},
        {Replace(good, "\"replicas\": 3", "\"replicas\": 2"), "positive odd"},
        {Replace(good, "svc-demo-master", ""), "topology.master.service.headless"},
        {Replace(good, "demo-master", "demo"), "not the name"},
        {Replace(good, "/etc/fluid/secrets/web/password", "/etc/shadow"), "not a file below"},
        {Replace(good, "https://", "ftp://"), "unsupported scheme"},
        {Replace(good, "pvc://models/big", "local:///etc"), "PersistentVolumeClaim"},
        {Replace(Replace(good, "ReadOnlyMany", "ReadWriteMany"), "\"readOnly\": true",
                 "\"readOnly\": false"),
         "web directories can't be written"},
        {Replace(good, "sync.interval", "sync.intervall"), "did you mean"},
        {Replace(good, "\"1h\"", "\"1h\\nroot=1\""), "control character"},
    };
    for (const auto &c : cases) {
        Fluid fluid(c.text);
        EXPECT_EQ(fluid.rc, GFS_EINVAL) << c.error;
        EXPECT_NE(std::string(fluid.err.text).find(c.error), std::string::npos) << fluid.err.text;
    }
    Fluid worker(Replace(good, "tieredStoreLevels", "other"), "worker");
    EXPECT_NE(std::string(worker.err.text).find("worker.tieredStore"), std::string::npos)
        << worker.err.text;
    EXPECT_EQ(Fluid(good, "fuse").rc, GFS_EINVAL);
}

// Else a worker that restarts could not serve the mounts that have nothing to do with the mistake.
TEST(Fluid, AMountAddedByMistakeKeepsNoPodFromStarting)
{
    const std::string text = Replace(Slurp(kGolden + "runtime.json"), "https://", "ftp://");
    for (const char *component : {"master", "worker", "client"}) {
        Fluid fluid(text, component, true);
        ASSERT_EQ(fluid.rc, 0) << fluid.err.text;
        EXPECT_EQ(fluid.f.dataset->dataset->n_mounts, 1u);
    }
}

TEST(Fluid, TargetsOfADataLoadAreSplitAsFluidJoinsThem)
{
    const struct {
        const char *paths, *copies;
        std::string expected; // "": refused
    } cases[] = {
        {nullptr, nullptr, "/ 1,"},
        {"", "", "/ 1,"},
        {"/a", "2", "/a 2,"},
        {"/a:/b/c", "1:3", "/a 1,/b/c 3,"},
        {"/a:/b", "2", "/a 2,/b 1,"},
        {"a", "1", ""},
        {"/a:", "1", ""},
        {"/a", "x", ""},
        {"/a", "-1", ""},
    };
    for (const auto &c : cases) {
        gfsi_fluid_targets targets = {};
        std::string text;
        if (gfsi_fluid_split(c.paths, c.copies, &targets, nullptr) == 0) {
            for (size_t i = 0; i < targets.n; i++) {
                text += std::string(targets.pointers[i]->path) + " " +
                        std::to_string(targets.pointers[i]->copies) + ",";
            }
        }
        EXPECT_EQ(text, c.expected) << (c.paths != nullptr ? c.paths : "(none)");
        free(targets.text);
    }
    std::string many;
    for (int i = 0; i < 65; i++) {
        many += i > 0 ? ":/x" : "/x";
    }
    gfsi_fluid_targets targets = {};
    EXPECT_EQ(gfsi_fluid_split(many.c_str(), nullptr, &targets, nullptr), GFS_EINVAL);
    free(targets.text);
}

TEST(Fluid, AllPodsOfAJobMeanOneLoad)
{
    char id[129], other[129];
    gfsi_fluid_load_id("warm-loader-job-x7k2p", id);
    gfsi_fluid_load_id("warm-loader-job-b4m9q", other);
    EXPECT_STREQ(id, "warm-loader-job");
    EXPECT_STREQ(other, id);
    gfsi_fluid_load_id("machine", id);
    EXPECT_STREQ(id, "machine");
}

// ---- commands ----

// Runs one of the functions; what it printed is in `out`.
struct Command {
    int rc;
    std::string out, error;

    explicit Command(int (*function)(gfs_command *), std::vector<const char *> operands = {})
    {
        char *text = nullptr;
        size_t size = 0;
        gfs_command cmd = {};
        operands.push_back(nullptr);
        cmd.operands = operands.data();
        cmd.n_operands = operands.size() - 1;
        cmd.out = open_memstream(&text, &size);
        rc = function(&cmd);
        fclose(cmd.out);
        out = text;
        error = cmd.error.text;
        free(text);
    }
};

TEST(FluidCertificates, EachPodGetsItsOwnAndTheKeyOfTheCaIsNowhere)
{
    const Command run(gfs_fluid_certificates, {"research"});
    ASSERT_EQ(run.rc, 0) << run.error;
    json_t *list = json_loads(run.out.c_str(), 0, nullptr);
    std::vector<std::string> files;
    json_t *item;
    size_t i;
    json_array_foreach(json_object_get(list, "items"), i, item)
    {
        json_t *metadata = json_object_get(item, "metadata");
        json_t *data = json_object_get(item, "stringData");
        const char *ca = json_string_value(json_object_get(data, "ca.crt"));
        const char *key;
        json_t *value;
        EXPECT_STREQ(json_string_value(json_object_get(metadata, "namespace")), "research");
        json_object_foreach(data, key, value)
        {
            files.push_back(json_string_value(json_object_get(metadata, "name")) +
                            std::string(" ") + key);
            if (strstr(key, ".crt") != nullptr) {
                const int64_t later = gfs_clock_wall_ms() + INT64_C(4) * 365 * 86400000;
                EXPECT_FALSE(gfs_pki_due(ca, json_string_value(value), later)) << key;
            }
        }
    }
    json_decref(list);
    std::sort(files.begin(), files.end());
    EXPECT_EQ(files, (std::vector<std::string>{
                         "goosefs-fluid-client ca.crt", "goosefs-fluid-client client.crt",
                         "goosefs-fluid-client client.key", "goosefs-fluid-loader ca.crt",
                         "goosefs-fluid-loader loader.crt", "goosefs-fluid-loader loader.key",
                         "goosefs-fluid-master admin.crt", "goosefs-fluid-master admin.key",
                         "goosefs-fluid-master ca.crt", "goosefs-fluid-master master.crt",
                         "goosefs-fluid-master master.key", "goosefs-fluid-worker ca.crt",
                         "goosefs-fluid-worker worker.crt", "goosefs-fluid-worker worker.key"}));
    EXPECT_EQ(Command(gfs_fluid_certificates, {"a\nb"}).rc, GFS_EINVAL);
}

// A master that has loads only, and answers as a test tells it.
class LoadMaster
{
  public:
    LoadMaster()
    {
        gfs_err err = GFS_ERR_INIT;
        uint16_t port = 0;
        const gfs_rpc_method methods[] = {
            {"StartLoad", Start}, {"GetLoads", Get}, {"StopLoad", Stop}, {nullptr, nullptr}};
        EXPECT_EQ(gfs_rpc_server_new(nullptr, &server_, &err), 0);
        EXPECT_EQ(gfs_rpc_server_listen(server_, "127.0.0.1:0", nullptr, 0, &port, &err), 0);
        EXPECT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__load_master__descriptor,
                                             methods, this, &err),
                  0);
        EXPECT_EQ(gfs_rpc_server_start(server_, &err), 0) << err.text;

        const std::string options =
            "\"goosefs.master.rpc.addresses\": \"127.0.0.1:" + std::to_string(port) +
            "\", \"goosefs.security.tls.dir\": \"\"";
        std::ofstream(dir_ / "runtime.json") << Replace(
            Slurp(kGolden + "runtime.json"), "\"goosefs.master.rpc.port\": \"27000\"", options);
        setenv("FLUID_RUNTIME_CONFIG_PATH", (dir_ / "runtime.json").c_str(), 1);
        setenv("FLUID_DATALOAD_METADATA", "true", 1);
        setenv("FLUID_DATALOAD_DATA_PATH", "/data/a:/models", 1);
        setenv("FLUID_DATALOAD_PATH_REPLICAS", "1:2", 1);
    }
    ~LoadMaster()
    {
        gfs_rpc_server_free(server_);
        for (const char *name : {"FLUID_RUNTIME_CONFIG_PATH", "FLUID_DATALOAD_METADATA",
                                 "FLUID_DATALOAD_DATA_PATH", "FLUID_DATALOAD_PATH_REPLICAS"}) {
            unsetenv(name);
        }
    }
    LoadMaster(const LoadMaster &) = delete;
    LoadMaster &operator=(const LoadMaster &) = delete;

    std::vector<std::string> calls()
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return calls_;
    }

    Goosefs__V1__LoadState end = GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE; // after one look
    bool former = false; // a load of this name with other targets is there

  private:
    static LoadMaster *Note(void *user, const std::string &call)
    {
        auto *self = static_cast<LoadMaster *>(user);
        std::lock_guard<std::mutex> guard(self->mutex_);
        self->calls_.push_back(call);
        return self;
    }
    static void Start(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        const auto *q = reinterpret_cast<const Goosefs__V1__StartLoadRequest *>(message);
        std::string text = q->refresh ? "start refresh" : "start";
        for (size_t i = 0; i < q->n_targets; i++) {
            text += std::string(" ") + q->targets[i]->path + "*" +
                    std::to_string(q->targets[i]->copies);
        }
        if (Note(user, text)->former) {
            gfs_rpc_fail(call, GFS_EEXIST, nullptr);
            return;
        }
        Goosefs__V1__StartLoadResponse answer = GOOSEFS__V1__START_LOAD_RESPONSE__INIT;
        gfs_rpc_reply(call, &answer.base);
    }
    static void Get(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        const auto *q = reinterpret_cast<const Goosefs__V1__GetLoadsRequest *>(message);
        LoadMaster *self = Note(user, "get");
        Goosefs__V1__LoadInfo info = GOOSEFS__V1__LOAD_INFO__INIT;
        Goosefs__V1__LoadInfo *infos[] = {&info};
        Goosefs__V1__LoadMissing missing = GOOSEFS__V1__LOAD_MISSING__INIT;
        Goosefs__V1__LoadMissing *list[] = {&missing};
        char path[] = "/data/a/lost", error[] = "404";
        missing.path = path;
        missing.error = error;
        info.id = q->id;
        info.bytes = 1000;
        info.bytes_done = 400;
        info.files = 3;
        info.files_done = 2;
        if (self->looks_++ > 0) {
            info.state = self->end;
        }
        if (info.state == GOOSEFS__V1__LOAD_STATE__LOAD_FAILED) {
            info.files_missing = info.n_missing = 1;
            info.missing = list;
        }
        Goosefs__V1__GetLoadsResponse answer = GOOSEFS__V1__GET_LOADS_RESPONSE__INIT;
        answer.n_loads = 1;
        answer.loads = infos;
        gfs_rpc_reply(call, &answer.base);
    }
    static void Stop(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        const auto *q = reinterpret_cast<const Goosefs__V1__StopLoadRequest *>(message);
        Note(user, q->forget ? "forget" : "stop")->former = false;
        Goosefs__V1__StopLoadResponse answer = GOOSEFS__V1__STOP_LOAD_RESPONSE__INIT;
        gfs_rpc_reply(call, &answer.base);
    }

    TempDir dir_;
    gfs_rpc_server *server_ = nullptr;
    std::mutex mutex_;
    std::vector<std::string> calls_;
    std::atomic<int> looks_{0};
};

TEST(FluidLoad, SucceedsWhenTheMastersHaveEverything)
{
    LoadMaster master;
    const Command run(gfs_fluid_load);
    EXPECT_EQ(run.rc, 0) << run.error;
    EXPECT_NE(run.out.find("2 of 3 files"), std::string::npos) << run.out;
    EXPECT_EQ(master.calls(), (std::vector<std::string>{"start refresh /data/a*1 /models*2", "get",
                                                        "get", "forget"}));
}

TEST(FluidLoad, FailsWithNumbersAndTheFirstFilesThatAreMissing)
{
    LoadMaster master;
    master.end = GOOSEFS__V1__LOAD_STATE__LOAD_FAILED;
    const Command run(gfs_fluid_load);
    EXPECT_EQ(run.rc, GFS_EIO);
    EXPECT_NE(run.error.find("400 of 1000 bytes"), std::string::npos) << run.error;
    EXPECT_NE(run.out.find("missing: /data/a/lost: 404"), std::string::npos) << run.out;
    EXPECT_EQ(master.calls().back(), "forget") << "the next attempt would be told the same";
}

TEST(FluidLoad, TakesThePlaceOfAFormerOneWithOtherTargets)
{
    LoadMaster master;
    master.former = true;
    const Command run(gfs_fluid_load);
    EXPECT_EQ(run.rc, 0) << run.error;
    EXPECT_EQ(master.calls()[1], "forget");
}

} // namespace
