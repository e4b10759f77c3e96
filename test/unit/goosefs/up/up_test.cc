// goosefs up: which process is which, addresses, objects, caches.
#include <gtest/gtest.h>

#include <arpa/inet.h>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <memory>
#include <string>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

#include <gfs/base/file.h>

extern "C" {
#include "up_priv.h"
}

namespace
{

struct Up : testing::Test {
    std::string dir;
    char *text = nullptr; // what was printed for people
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    gfs_err err = GFS_ERR_INIT;
    gfsi_up_objects objects = {};

    void SetUp() override
    {
        char name[] = "/tmp/gfs-up-XXXXXX";

        ASSERT_NE(mkdtemp(name), nullptr);
        dir = name;
    }

    void TearDown() override
    {
        gfsi_up_objects_fini(&objects);
        fclose(out);
        free(text);
        EXPECT_EQ(gfsi_up_remove_tree(dir.c_str(), nullptr), 0);
        EXPECT_NE(access(dir.c_str(), F_OK), 0);
    }

    std::string write(const std::string &name, const std::string &content)
    {
        std::ofstream(dir + "/" + name) << content;
        return dir + "/" + name;
    }

    int load(const std::vector<std::string> &files)
    {
        std::vector<const char *> names;

        for (const std::string &file : files) {
            names.push_back(file.c_str());
        }

        gfs_up_opts opts = {};

        opts.files = names.data();
        opts.n_files = names.size();
        opts.err = out;
        return gfsi_up_objects_load(&opts, &objects, &err);
    }

    std::string told()
    {
        fflush(out);
        return text;
    }

    int make(const std::string &origin, const std::string &mount,
             const std::vector<const char *> &options = {}, int workers = 0,
             const std::vector<const char *> &properties = {})
    {
        gfs_up_opts opts = {};

        opts.workers = workers;
        opts.options = options.data();
        opts.n_options = options.size();
        opts.properties = properties.data();
        opts.n_properties = properties.size();
        opts.origin = origin.c_str();
        opts.mount = mount.c_str();
        opts.err = out;
        gfsi_up_objects_fini(&objects);
        return gfsi_up_objects_load(&opts, &objects, &err);
    }

    gfs_plan *plan()
    {
        std::string pods = dir + "/pods";
        gfs_facts facts = {dir.c_str(), "", pods.c_str(), false, "", nullptr, false};
        gfs_plan *made = nullptr;

        EXPECT_EQ(gfs_desired(objects.dataset, objects.runtime, &facts, &made, &err), 0)
            << err.text;
        return made;
    }
};

std::string object(const std::string &kind, const std::string &name,
                   const std::string &ns = "default")
{
    return "apiVersion: data.fluid.io/v1alpha1\nkind: " + kind + "\nmetadata: {name: " + name +
           ", namespace: " + ns + "}\nspec: " +
           (kind == "Dataset" ? "{mounts: [{mountPoint: 'http://h/', name: x}]}\n"
                              : "{replicas: 2}\n");
}

bool recognise(const std::vector<std::string> &argv, gfsi_up_process *out)
{
    std::string line;

    for (const std::string &arg : argv) {
        line += arg + '\0';
    }
    return gfsi_up_recognise(line.data(), line.size(), "/state/hbase", out);
}

TEST_F(Up, ACommandLineSaysWhoseProcessItIs)
{
    const std::string file = "/state/hbase/run/hbase-master-0.00000000000000ff.properties";
    gfsi_up_process p = {};

    ASSERT_TRUE(recognise({"goosefs-master", "--properties", file}, &p));
    EXPECT_STREQ(p.name, "hbase-master-0");
    EXPECT_EQ(p.role, GFSI_UP_MASTER);
    EXPECT_EQ(p.hash, 255u);
    ASSERT_TRUE(recognise({"/usr/bin/goosefs-fuse", "--properties", file, "/mnt"}, &p));
    EXPECT_EQ(p.role, GFSI_UP_CLIENT);

    EXPECT_FALSE(recognise({"vi", file}, &p));
    EXPECT_FALSE(recognise({"goosefs-master"}, &p));
    EXPECT_FALSE(recognise({file}, &p));
    EXPECT_FALSE(recognise({"goosefs-master", "/state/hbase2" + file.substr(12)}, &p));
    EXPECT_FALSE(recognise({"goosefs-master", "/state/hbase/run/x.properties"}, &p));
    EXPECT_FALSE(
        recognise({"goosefs-master", "/state/hbase/run/x.00000000000000fg.properties"}, &p));
}

TEST_F(Up, TheNameOfAFileIsThatOfItsProcess)
{
    gfsi_up_process in = {};
    gfsi_up_process out_process = {};
    char path[GFSI_UP_PATH_MAX];

    snprintf(in.name, sizeof(in.name), "hbase-worker-x");
    in.hash = 0xfedcba9876543210;
    gfsi_up_file("/s", &in, path);
    ASSERT_TRUE(gfsi_up_parse_file(path + strlen("/s/run/"), &out_process));
    EXPECT_STREQ(out_process.name, in.name);
    EXPECT_EQ(out_process.hash, in.hash);
    for (const char *other : {"", ".", "a", "a.properties.new", ".0000000000000000.properties"}) {
        EXPECT_FALSE(gfsi_up_parse_file(other, &out_process)) << other;
    }
}

TEST_F(Up, TheNameOfAFileSaysWhatItsProcessIs)
{
    const auto role = [](const std::string &name) {
        gfsi_up_process process = {};
        EXPECT_TRUE(gfsi_up_parse_file((name + ".fedcba9876543210.properties").c_str(), &process));
        return process.role;
    };

    EXPECT_EQ(role("hbase-worker-cx8x7"), GFSI_UP_WORKER);
    EXPECT_EQ(role("my-worker-1-master-0"), GFSI_UP_MASTER);
    EXPECT_EQ(role("master-fuse-ab"), GFSI_UP_CLIENT);
    EXPECT_EQ(role("fuse-keeper"), GFSI_UP_KEEPER);
}

TEST_F(Up, WorkersOfTheLastTimeCountWhileTheOriginMayLackSomething)
{
    size_t n = 99;

    ASSERT_EQ(mkdir((dir + "/run").c_str(), 0755), 0);
    for (const char *name : {"a-worker-x.0000000000000001", "a-worker-x.0000000000000002",
                             "a-worker-y.0000000000000001", "a-master-0.0000000000000001"}) {
        write(std::string("run/") + name + ".properties", "");
    }

    EXPECT_EQ(gfsi_up_count_former_workers(dir.c_str(), &n, nullptr), 0);
    EXPECT_EQ(n, 0u);
    ASSERT_EQ(gfsi_up_note_unsaved(dir.c_str(), true, nullptr), 0);
    EXPECT_EQ(gfsi_up_count_former_workers(dir.c_str(), &n, nullptr), 0);
    EXPECT_EQ(n, 2u) << "one has the configuration of a killed `up`, too";
}

TEST_F(Up, TheLastErrorOfALogIsFound)
{
    char error[GFS_ERR_TEXT_MAX];
    std::string line =
        "2026-12-17T10:42:42.027Z ERROR master: cannot start why=\"no space left\"\n";

    ASSERT_EQ(gfs_mkdirs((dir + "/log").c_str(), 0755, nullptr), 0);
    for (const std::string &before : {std::string(), std::string(5000, 'x') + "\n", line}) {
        write("log/a.log", before + line);
        gfsi_up_logs_error(dir.c_str(), "a", error);
        EXPECT_STREQ(error, "master: cannot start why=\"no space left\"");
    }
    for (const std::string &all :
         {std::string(), std::string("\n"), line + "... INFO  master: up\n"}) {
        write("log/a.log", all);
        gfsi_up_logs_error(dir.c_str(), "a", error);
        EXPECT_STREQ(error, "");
    }
    gfsi_up_logs_error(dir.c_str(), "none", error);
    EXPECT_STREQ(error, "");
}

// An `up` that failed early leaves such a one.
TEST_F(Up, ADataSetMayHaveNoProcesses)
{
    gfsi_up_processes list = {};

    ASSERT_EQ(gfs_mkdirs((dir + "/run").c_str(), 0755, nullptr), 0);
    EXPECT_EQ(gfsi_up_list(dir.c_str(), &list, &err), 0) << err.text;
    EXPECT_EQ(list.n, 0u);
}

TEST_F(Up, BothObjectsAreNeededAndBelongTogether)
{
    std::string dataset = write("d.yaml", object("Dataset", "a"));
    std::string runtime = write("r.yaml", object("GooseFSRuntime", "a"));

    EXPECT_EQ(load({dataset}), GFS_EINVAL);
    EXPECT_NE(strstr(err.text, "no GooseFSRuntime"), nullptr) << err.text;
    EXPECT_EQ(load({dataset, dataset, runtime}), GFS_EINVAL);
    EXPECT_NE(strstr(err.text, "two objects of kind Dataset"), nullptr) << err.text;
    EXPECT_EQ(load({dataset, write("b.yaml", object("GooseFSRuntime", "b"))}), GFS_EINVAL);
    EXPECT_NE(strstr(err.text, "default/a and the GooseFSRuntime default/b"), nullptr) << err.text;
    EXPECT_EQ(load({write("bad.yaml", "kind: [")}), GFS_EINVAL);
    fflush(out);
    EXPECT_NE(strstr(text, "bad.yaml:"), nullptr) << text;
    EXPECT_EQ(load({dir + "/none"}), GFS_ENOENT);

    ASSERT_EQ(load({dataset, runtime}), 0) << err.text;
    EXPECT_STREQ(objects.key, "a");
    gfsi_up_objects_fini(&objects);
    ASSERT_EQ(load({write("all.yaml", object("Dataset", "a", "n") + "---\n" +
                                          object("GooseFSRuntime", "a", "n"))}),
              0)
        << err.text;
    EXPECT_STREQ(objects.key, "n.a");
}

TEST_F(Up, FieldsWithoutEffectAreToldWithTheirPlace)
{
    std::string runtime =
        write("r.yaml", "apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\n"
                        "metadata: {name: x}\nspec:\n  worker: {jvmOptions: [a], "
                        "nodeSelector: {a: b}}\n");

    ASSERT_EQ(load({write("d.yaml", object("Dataset", "x")), runtime}), 0) << err.text;
    EXPECT_EQ(told(), runtime +
                          ":5:12: warning: spec.worker.jvmOptions has no effect: nothing here "
                          "runs on a JVM\n" +
                          runtime +
                          ":5:29: warning: spec.worker.nodeSelector has no effect: "
                          "placement needs a cluster\n");
}

TEST_F(Up, AnOriginAndADirectoryAreEnough)
{
    ASSERT_EQ(make("https://h/x/", "/mnt/HBase 2/"), 0) << err.text;
    EXPECT_STREQ(objects.key, "hbase-2");
    EXPECT_STREQ(objects.dataset->dataset->mounts[0].mount_point, "https://h/x/");
    EXPECT_STREQ(objects.dataset->dataset->mounts[0].path, "/");
    EXPECT_EQ(objects.runtime->runtime->master.replicas, 3);
    EXPECT_EQ(objects.runtime->runtime->worker.replicas, 1);
    ASSERT_EQ(make("https://h/x/", "/mnt/a", {}, 3), 0) << err.text;
    EXPECT_EQ(objects.runtime->runtime->worker.replicas, 3);
    ASSERT_EQ(make("https://h/x/", "/42"), 0) << err.text;
    EXPECT_STREQ(objects.key, "data");
    ASSERT_EQ(make("https://h/\", path: /y}]}\\", "/mnt"), 0) << err.text;
    EXPECT_STREQ(objects.dataset->dataset->mounts[0].mount_point, "https://h/\", path: /y}]}\\");
    EXPECT_STREQ(objects.dataset->dataset->mounts[0].path, "/");
    EXPECT_EQ(make("https://h/\n", "/mnt"), GFS_EINVAL);
}

TEST_F(Up, PropertiesOfTheOriginGoWithIt)
{
    ASSERT_EQ(make("s3://b/", "/mnt/b", {"fs.s3a.endpoint=http://h:1/", "a=b=c, d: {e}"}), 0)
        << err.text;

    const gfs_kvs *made = &objects.dataset->dataset->mounts[0].options;

    EXPECT_EQ(made->n, 2u);
    EXPECT_STREQ(gfs_kvs_get(made, "fs.s3a.endpoint"), "http://h:1/");
    EXPECT_STREQ(gfs_kvs_get(made, "a"), "b=c, d: {e}");
    ASSERT_EQ(make("s3://b/", "/mnt/b", {R"(policy={"a": "\n"}", b: "c)"}), 0) << err.text;
    made = &objects.dataset->dataset->mounts[0].options;
    EXPECT_EQ(made->n, 1u);
    EXPECT_STREQ(gfs_kvs_get(made, "policy"), R"({"a": "\n"}", b: "c)");
    for (const char *bad : {"hunter2", "=hunter2", "a=hunter2\n"}) {
        EXPECT_EQ(make("s3://b/", "/mnt/b", {bad}), GFS_EINVAL);
        EXPECT_EQ(strstr(err.text, "hunter2"), nullptr) << err.text;
    }
}

TEST_F(Up, PropertiesOfProcessesGoToThem)
{
    ASSERT_EQ(make("s3://b/", "/mnt/b", {}, 1, {"goosefs.sdk.enabled=true"}), 0) << err.text;
    EXPECT_STREQ(gfs_kvs_get(&objects.runtime->runtime->properties, "goosefs.sdk.enabled"), "true");
    EXPECT_EQ(make("s3://b/", "/mnt/b", {}, 1, {"goosefs.sdk.enabled=perhaps"}), GFS_EINVAL);
    EXPECT_EQ(make("s3://b/", "/mnt/b", {}, 1, {"goosefs.sdk.enabled"}), GFS_EINVAL);
    EXPECT_STREQ(err.text, "a property is not NAME=VALUE");
}

// The user wrote no manifest, so nothing may speak of its lines.
TEST_F(Up, AWrongOriginIsOneSentence)
{
    EXPECT_EQ(make("ftp://h/", "/mnt/a"), GFS_EINVAL);
    EXPECT_EQ(std::string(err.text).find("mountPoint 'ftp://h/': unsupported scheme"), 0u)
        << err.text;
    fflush(out);
    EXPECT_STREQ(text, "");
}

// What `up` says about a mountpoint before it starts anything; "": it takes it.
struct UpMount : Up {
    std::string refusal(const std::string &mount, const std::string &key = "a")
    {
        auto up = std::make_unique<gfsi_up>();
        gfs_up_opts opts = {};

        opts.mount = mount.c_str();
        up->opts = &opts;
        err = GFS_ERR_INIT;
        gfsi_up_path(up->dir, "%s/state/%s", dir.c_str(), key.c_str());

        int rc = gfsi_up_find_mountpoint(up.get(), &err);

        rc = rc < 0 ? rc : gfsi_up_check_mountpoint(up.get(), (dir + "/state").c_str(), &err);
        EXPECT_EQ(rc < 0, err.text[0] != '\0');
        return err.text;
    }
};

TEST_F(UpMount, NothingIsHiddenByAMount)
{
    ASSERT_EQ(gfs_mkdirs((dir + "/empty").c_str(), 0755, nullptr), 0);
    ASSERT_EQ(gfs_mkdirs((dir + "/full").c_str(), 0755, nullptr), 0);
    write("full/file", "");
    EXPECT_EQ(refusal(dir + "/new/dir"), "");
    EXPECT_EQ(refusal(dir + "/empty"), "");
    EXPECT_NE(refusal("").find("name of a directory is empty"), std::string::npos);
    EXPECT_NE(refusal(dir + "/full").find("is not empty"), std::string::npos) << err.text;
    EXPECT_NE(refusal(dir + "/full/file").find("Not a directory"), std::string::npos) << err.text;
    EXPECT_NE(refusal(dir).find("keeps its state"), std::string::npos) << err.text;
    EXPECT_NE(refusal(dir + "/state").find("keeps its state"), std::string::npos) << err.text;
    EXPECT_NE(refusal(dir + "/state/a").find("keeps its state"), std::string::npos) << err.text;
    EXPECT_EQ(refusal(dir + "/state/a/mnt"), "");
    EXPECT_NE(refusal("/proc").find("is a mount already (proc)"), std::string::npos) << err.text;
}

TEST_F(UpMount, TheMountOfAnotherDataSetIsLeftAlone)
{
    std::string other = dir + "/state/other";
    std::string program = dir + "/fuse-keeper";
    std::string file = other + "/run/fuse-keeper.0000000000000000.properties";

    ASSERT_EQ(gfs_mkdirs((other + "/run").c_str(), 0755, nullptr), 0);
    ASSERT_EQ(symlink((dir + "/mnt").c_str(), (other + "/mount").c_str()), 0);
    EXPECT_EQ(refusal(dir + "/mnt"), "") << "the other one does not run";

    // Any program is one of its processes that is called like one.
    pid_t pid = fork();

    if (pid == 0) {
        setsid();
        execl("/bin/sh", program.c_str(), "-c", "kill -STOP $$", file.c_str(), nullptr);
        _exit(127);
    }

    int status = 0;

    ASSERT_EQ(waitpid(pid, &status, WUNTRACED), pid);
    ASSERT_TRUE(WIFSTOPPED(status)) << "the program runs";
    EXPECT_NE(refusal(dir + "/mnt").find("'goosefs down other'"), std::string::npos) << err.text;
    EXPECT_EQ(refusal(dir + "/mnt", "other"), "");
    kill(pid, SIGKILL);
    waitpid(pid, nullptr, 0);
}

TEST_F(Up, OnlyDirectoriesThatNobodyElseCanWriteToAreDataSets)
{
    std::string seen;
    auto each = [](void *arg, const char *key, const char *) {
        *static_cast<std::string *>(arg) += key;
        return 0;
    };

    for (const char *key : {"a", "b"}) {
        ASSERT_EQ(gfs_mkdirs((dir + "/" + key + "/run").c_str(), 0755, nullptr), 0);
    }

    ASSERT_EQ(chmod((dir + "/b").c_str(), 0777), 0);
    EXPECT_EQ(gfsi_up_each(dir.c_str(), each, &seen, &err), geteuid() == 0 ? 0 : GFS_EPERM);
    EXPECT_EQ(seen, "a");
}

// 40 columns are enough for processes with short names, and long ones keep the columns in line.
TEST_F(Up, TheTableIsAsWideAsItsNames)
{
    gfsi_up_process items[2] = {};
    gfsi_up_processes list = {items, 2};
    gfsi_up_view view = {};

    snprintf(items[0].name, sizeof(items[0].name), "a-master-0");
    snprintf(items[1].name, sizeof(items[1].name), "a-worker-12345");
    EXPECT_EQ(gfsi_up_table(out, "a", 0, "/m", &view, &list), 5);
    fflush(out);
    EXPECT_NE(strstr(text, "\n  a-master-0     stopped  -        -\n"
                           "  a-worker-12345 stopped  -        -\n"),
              nullptr)
        << text;
}

TEST_F(Up, ATierPathThatIsNotThereGetsAStandIn)
{
    ASSERT_EQ(make("https://h/x/", "/mnt/a"), 0) << err.text;
    ASSERT_EQ(gfsi_up_stand_in(objects.runtime, dir.c_str(), out), 0);
    EXPECT_EQ(objects.runtime->runtime->tiers[0].paths[0], dir + "/disks/cache");
    fflush(out);
    EXPECT_NE(strstr(text, "/cache does not exist on this machine"), nullptr) << text;
    gfs_mkdirs((dir + "/disks/cache").c_str(), 0700, nullptr);
    ASSERT_EQ(gfsi_up_stand_in(objects.runtime, "/other", out), 0);
    EXPECT_EQ(objects.runtime->runtime->tiers[0].paths[0], dir + "/disks/cache");
}

TEST_F(Up, TwoDataSetsNeverGetTheSameAddresses)
{
    gfsi_up_hosts one = {};
    gfsi_up_hosts two = {};
    gfsi_up_hosts again = {};
    gfs_buf hosts;

    ASSERT_EQ(make("https://h/x/", "/mnt/a"), 0) << err.text;

    gfs_plan *p = plan();

    ASSERT_EQ(gfsi_up_hosts_choose(dir.c_str(), p, false, &one, &err), 0) << err.text;
    EXPECT_EQ(one.block & 0xffc003ffu, 0x7f400000u);
    ASSERT_EQ(gfsi_up_hosts_choose(dir.c_str(), p, false, &two, &err), 0) << err.text;
    EXPECT_NE(two.block, one.block);

    // The file keeps the block for the next time.
    gfs_buf_init(&hosts, 65536);
    ASSERT_EQ(gfsi_up_hosts_print(&two, p, &hosts), 0);
    write("hosts", gfs_buf_str(&hosts));
    gfs_buf_fini(&hosts);
    close(one.guard);
    close(two.guard);
    ASSERT_EQ(gfsi_up_hosts_choose(dir.c_str(), p, true, &again, &err), 0) << err.text;
    EXPECT_EQ(again.block, two.block);
    close(again.guard);
    gfs_plan_free(p);
}

TEST_F(Up, TheLockEndsWithItsHolder)
{
    int fd = -1;
    int tell[2];

    ASSERT_EQ(pipe(tell), 0);

    pid_t pid = fork();

    if (pid == 0) {
        _exit(gfsi_up_lock(dir.c_str(), &fd, nullptr) != 0 || ::write(tell[1], "x", 1) != 1 ||
              pause());
    }

    char c;

    ASSERT_EQ(read(tell[0], &c, 1), 1);
    EXPECT_EQ(gfsi_up_supervisor(dir.c_str()), pid);
    EXPECT_EQ(gfsi_up_lock(dir.c_str(), &fd, &err), GFS_EBUSY);
    EXPECT_NE(strstr(err.text, ("pid " + std::to_string(pid)).c_str()), nullptr) << err.text;
    kill(pid, SIGKILL);
    waitpid(pid, nullptr, 0);
    EXPECT_EQ(gfsi_up_supervisor(dir.c_str()), 0);
    EXPECT_EQ(gfsi_up_lock(dir.c_str(), &fd, &err), 0) << err.text;
    close(fd);
    close(tell[0]);
    close(tell[1]);
}

TEST_F(Up, CachesGoWithTheDirectoriesThatWereMadeForThem)
{
    std::string cache = dir + "/disk/default/a/a-worker-x";
    std::string other = dir + "/disk/default/b";
    gfsi_up_process worker = {};

    snprintf(worker.name, sizeof(worker.name), "a-worker-x");
    ASSERT_EQ(gfs_mkdirs((cache + "/goosefsworker").c_str(), 0700, nullptr), 0);
    ASSERT_EQ(gfs_mkdirs(other.c_str(), 0700, nullptr), 0);
    ASSERT_EQ(gfs_mkdirs((dir + "/run").c_str(), 0700, nullptr), 0);
    ASSERT_EQ(gfs_mkdirs((dir + "/own/goosefsworker").c_str(), 0700, nullptr), 0);
    write("own/file", "of the user");
    write("run/a-worker-x.0000000000000000.properties",
          "goosefs.worker.tieredstore.level0.dirs.path=" + cache + "," + dir +
              "/own,/none/a/b/c\n");
    EXPECT_EQ(gfsi_up_remove_caches(dir.c_str(), &worker, &err), 0) << err.text;
    EXPECT_NE(access((dir + "/disk/default/a").c_str(), F_OK), 0);
    EXPECT_EQ(access(other.c_str(), F_OK), 0);
    EXPECT_EQ(access((dir + "/own/file").c_str(), F_OK), 0);
    EXPECT_NE(access((dir + "/own/goosefsworker").c_str(), F_OK), 0);
}

TEST_F(Up, ACacheWithWhatTheOriginLacksKeepsItsPath)
{
    gfs_buf properties;

    ASSERT_EQ(make("https://h/x/", "/mnt/a"), 0) << err.text;

    gfs_plan *p = plan();
    const gfs_pod *worker = p->pods;

    while (worker->role != GFS_ROLE_WORKER) {
        worker++;
    }

    const std::string file = std::string("run/") + worker->name + ".0000000000000000.properties";

    ASSERT_EQ(gfs_mkdirs((dir + "/run").c_str(), 0700, nullptr), 0);
    write(file, "goosefs.worker.tieredstore.level0.dirs.path=/old/place\n");
    EXPECT_EQ(gfsi_up_check_caches(dir.c_str(), p, &err), 0) << "the origin has everything";

    ASSERT_EQ(gfsi_up_note_unsaved(dir.c_str(), true, nullptr), 0);
    EXPECT_EQ(gfsi_up_check_caches(dir.c_str(), p, &err), GFS_EPRECONDITION);
    EXPECT_NE(strstr(err.text, "they are in /old/place: start it with this path"), nullptr)
        << err.text;

    gfs_buf_init(&properties, 65536);
    gfs_properties_print(&worker->properties, &properties);
    write(file, gfs_buf_str(&properties));
    gfs_buf_fini(&properties);
    EXPECT_EQ(gfsi_up_check_caches(dir.c_str(), p, &err), 0) << "it is the same path";
    gfs_plan_free(p);
}

TEST_F(Up, CertificatesAreMadeOnceAndKeysAreTheOwners)
{
    auto up = std::make_unique<gfsi_up>();
    struct stat st;

    if (geteuid() != 0) {
        GTEST_SKIP() << "gives files to the clients' group";
    }
    gfsi_up_path(up->tls_dir, "%s/tls", dir.c_str());
    ASSERT_EQ(gfsi_up_certify(up.get(), &err), 0) << err.text;
    for (const char *name : {"ca", "master", "worker", "client", "admin"}) {
        ASSERT_EQ(stat((dir + "/tls/" + name + ".key").c_str(), &st), 0) << name;
        EXPECT_EQ(st.st_mode & 0777, std::string(name) == "client" ? 0640u : 0600u) << name;
    }

    ino_t before = st.st_ino;

    ASSERT_EQ(gfsi_up_certify(up.get(), &err), 0) << err.text;
    ASSERT_EQ(stat((dir + "/tls/admin.key").c_str(), &st), 0);
    EXPECT_EQ(st.st_ino, before);
}

} // namespace
