// The data server over real sockets: right bytes, right errors, bounded behaviour.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

#include "../server_fixture.h"
#include "support/eventually.h"
#include "support/net.h"

namespace
{

TEST_F(Server, AnswersPing)
{
    Start();

    DataClient c(port_);

    ASSERT_TRUE(c.Send(DataClient::Frame(GFS_DATA_PING, 7, "")));

    DataClient::Answer a = c.Receive();

    ASSERT_TRUE(a.ok);
    EXPECT_EQ(GFS_DATA_MAGIC, a.header.magic);
    EXPECT_EQ(GFS_DATA_PING, a.header.type);
    EXPECT_EQ(0, a.header.status);
    EXPECT_EQ(7u, a.header.id);
    EXPECT_EQ(0u, a.header.body_len);
}

TEST_F(Server, ProvesThatItIsTheWorker)
{
    const gfs_ticket_key key = DataClient::Key();
    gfs_data_challenge challenge = {};
    gfs_proof proof;

    server_config_.worker_id = 0x123456789abc;
    Start();
    ASSERT_EQ(gfs_proof_new(&key, &proof), 0);
    challenge.key = proof.key;
    memcpy(challenge.salt, proof.salt, sizeof(proof.salt));
    challenge.nonce[3] = 7;

    const auto ask = [&](DataClient &c) {
        const std::string body(reinterpret_cast<char *>(&challenge), sizeof(challenge));

        EXPECT_TRUE(c.Send(DataClient::Frame(GFS_DATA_PING, 7, body)));
        return c.Receive();
    };
    DataClient tcp(port_);
    DataClient local(socket_);

    for (DataClient *c : {&tcp, &local}) {
        DataClient::Answer a = ask(*c);

        ASSERT_EQ(a.header.status, 0) << a.body;
        ASSERT_EQ(a.body.size(), static_cast<size_t>(GFS_PROOF_ANSWER_SIZE));
        EXPECT_TRUE(gfs_proof_is_right(&proof, challenge.nonce, server_config_.worker_id,
                                       reinterpret_cast<const uint8_t *>(a.body.data())));
    }
    challenge.key = 2;
    EXPECT_EQ(ask(tcp).header.status, GFS_EUNAVAIL) << "it does not have that key yet";
    ASSERT_TRUE(tcp.Send(DataClient::Frame(GFS_DATA_PING, 7, "short")));
    EXPECT_TRUE(tcp.Closed());
}

TEST_F(Server, ReadsOverTcpAndUnix)
{
    Start();

    DataClient tcp(port_);
    DataClient local(socket_);

    for (DataClient *c : {&tcp, &local}) {
        DataClient::Answer a = c->Call(GFS_DATA_READ, 1, Target(1, 1000000, 1234, 200000));

        ASSERT_TRUE(a.ok);
        EXPECT_EQ(0, a.header.status) << a.body;
        EXPECT_EQ(Expected(1234, 200000), a.body);
    }
    EXPECT_EQ(4, origin_.fetches);
}

TEST_F(Server, LargestReadAcrossExtents)
{
    Start();

    DataClient c(port_);
    uint64_t length = 3 * kExtent;

    for (int i = 0; i < 3; i++) {
        DataClient::Answer a =
            c.Call(GFS_DATA_READ, 1, Target(1, length, kExtent / 2 + 5, GFS_DATA_READ_MAX));

        ASSERT_TRUE(a.ok);
        ASSERT_EQ(0, a.header.status) << a.body;
        EXPECT_EQ(Expected(kExtent / 2 + 5, GFS_DATA_READ_MAX), a.body);
    }
}

TEST_F(Server, PipelinedRequestsAreAllAnswered)
{
    Start();

    DataClient c(port_);
    std::set<uint64_t> ids;
    std::string frames;
    const int kRequests = 500; // far more than may be outstanding

    std::thread sender([&] {
        for (uint64_t id = 0; id < kRequests; id++) {
            ASSERT_TRUE(c.Request(GFS_DATA_READ, id, Target(1, 1000000, id * 1000, 5000)));
        }
    });

    for (int i = 0; i < kRequests; i++) {
        DataClient::Answer a = c.Receive();

        ASSERT_TRUE(a.ok);
        ASSERT_EQ(0, a.header.status) << a.body;
        ASSERT_EQ(Expected(a.header.id * 1000, 5000), a.body);
        ids.insert(a.header.id);
    }
    sender.join();
    EXPECT_EQ(static_cast<size_t>(kRequests), ids.size());
}

TEST_F(Server, CachedReadsDoNotWaitForSlowOnes)
{
    Start();

    DataClient c(port_);

    ASSERT_EQ(0, c.Call(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)).header.status);
    origin_.CloseGate();
    ASSERT_TRUE(c.Request(GFS_DATA_READ, 2, Target(2, 1000, 0, 1000)));
    ASSERT_TRUE(c.Request(GFS_DATA_READ, 3, Target(1, 1000, 0, 1000)));
    EXPECT_EQ(3u, c.Receive().header.id);
    origin_.OpenGate();

    DataClient::Answer slow = c.Receive();

    EXPECT_EQ(2u, slow.header.id);
    EXPECT_EQ(Expected(0, 1000), slow.body);
}

TEST_F(Server, SlowMountsLeaveThreadsToOthers)
{
    Start();
    DataClient slow(port_);
    DataClient other(port_);

    origin_.always_open = 9;
    origin_.CloseGate();
    for (uint32_t id = 0; id < 40; id++) {
        DataClient::Target target = Target(id + 10, 1000, 0, 1000);

        target.mount_id = id % 2 + 1;
        ASSERT_TRUE(slow.Request(GFS_DATA_READ, id, target));
    }
    origin_.WaitForFetches(4);

    DataClient::Target target = Target(1, 1000, 0, 1000);

    target.mount_id = 9;
    EXPECT_EQ(0, other.Call(GFS_DATA_READ, 1, target).header.status);
    origin_.OpenGate();
}

TEST_F(Server, ClientsTakeTurnsAtTheOrigin)
{
    store_config_.fetch_threads = 1;
    Start();
    DataClient greedy(port_);
    DataClient other(socket_);
    DataClient::Target target = Target(1, 1000, 0, 1000);

    origin_.CloseGate();
    for (uint32_t id = 0; id < 40; id++) {
        ASSERT_TRUE(greedy.Request(GFS_DATA_READ, id, Target(id + 10, 1000, 0, 1000)));
    }
    origin_.WaitForFetches(1);
    ASSERT_TRUE(greedy.Send(DataClient::Frame(GFS_DATA_PING, 99, "")));
    EXPECT_EQ(99U, greedy.Receive().header.id); // all of its requests are there
    target.mount_id = 9;
    ASSERT_TRUE(other.Request(GFS_DATA_READ, 1, target));
    ASSERT_TRUE(other.Send(DataClient::Frame(GFS_DATA_PING, 2, "")));
    EXPECT_EQ(2U, other.Receive().header.id);
    origin_.WaitForFetches(2); // a thread has it, and may be slow to begin
    origin_.OpenGate();
    EXPECT_EQ(0, other.Receive().header.status);

    const std::vector<uint32_t> mounts = origin_.Mounts();

    EXPECT_LE(std::find(mounts.begin(), mounts.end(), 9U) - mounts.begin(), 2);
}

TEST_F(Server, ErrorsCarryCodeAndText)
{
    Start();

    DataClient c(port_);
    DataClient::Answer a = c.Call(GFS_DATA_READ, 1, Target(1, 1000, 999, 2));

    EXPECT_EQ(GFS_ERANGE, a.header.status);
    EXPECT_NE(std::string::npos, a.body.find("not within the file's 1000")) << a.body;
    EXPECT_EQ(
        GFS_ERANGE,
        c.Call(GFS_DATA_READ, 1, Target(1, 100 << 20, 0, GFS_DATA_READ_MAX + 1)).header.status);
    origin_.SetVersion("\"v2\"");
    a = c.Call(GFS_DATA_READ, 2, Target(1, 1000, 0, 10));
    EXPECT_EQ(GFS_ECHANGED, a.header.status);
    EXPECT_EQ("dir/file changed", a.body);
    origin_.fail_next = 1;
    EXPECT_EQ(GFS_EUNAVAIL, c.Call(GFS_DATA_READ, 3, Target(2, 1000, 0, 10)).header.status);
    EXPECT_EQ(GFS_EUNSUPPORTED, c.Call(GFS_DATA_OPEN, 4, Target(2, 1000, 0, 0)).header.status);
}

TEST_F(Server, BrokenFramesEndTheConnection)
{
    std::string good = DataClient::Frame(GFS_DATA_PING, 1, "");
    std::string target = DataClient::Body(Target(1, 1000, 0, 10));
    std::vector<std::string> broken;
    auto damaged = [&](size_t at, char value) {
        std::string frame = good;

        frame[at] = value;
        return frame;
    };

    broken.push_back(damaged(0, 'X'));                                   // magic
    broken.push_back(damaged(4, 99));                                    // type
    broken.push_back(damaged(4, 0));                                     // type
    broken.push_back(damaged(6, 1));                                     // status
    broken.push_back(damaged(19, 1));                                    // body length
    broken.push_back(damaged(20, 1));                                    // reserved
    broken.push_back(DataClient::Frame(GFS_DATA_PING, 1, "x"));          // no body expected
    broken.push_back(DataClient::Frame(GFS_DATA_READ, 1, ""));           // none there
    broken.push_back(DataClient::Frame(GFS_DATA_READ, 1, target + "x")); // too long
    broken.push_back(DataClient::Frame(GFS_DATA_READ, 1, target.substr(0, target.size() - 1)));
    broken.push_back(
        DataClient::Frame(GFS_DATA_READ, 1, target.substr(0, sizeof(gfs_data_target))));
    Start();
    for (size_t i = 0; i < broken.size(); i++) {
        DataClient c(port_);

        ASSERT_TRUE(c.Send(broken[i]));
        EXPECT_TRUE(c.Closed()) << i;
    }
    DataClient c(port_);

    EXPECT_EQ(0, c.Call(GFS_DATA_READ, 1, Target(1, 1000, 0, 10)).header.status);
}

// Whoever has no ticket of the masters gets no byte, and makes the worker fetch none.
TEST_F(Server, NothingIsDoneWithoutAValidTicket)
{
    Start();
    for (uint16_t type : {GFS_DATA_READ, GFS_DATA_LOAD, GFS_DATA_OPEN}) {
        DataClient c(socket_);
        DataClient::Target foreign = Target(1, 1000, 0, 1000);
        DataClient::Target old = foreign;
        DataClient::Target early = foreign;

        foreign.key.key[0] ^= 1;
        old.key.number = 0;
        early.key.number = 2;
        EXPECT_EQ(GFS_EUNAUTH, c.Call(type, 1, foreign).header.status);
        EXPECT_EQ(GFS_EUNAUTH, c.Call(type, 2, old).header.status);
        EXPECT_EQ(GFS_EUNAVAIL, c.Call(type, 3, early).header.status);

        // Another file's path under the name of the victim, in a ticket that was right.
        std::string body = DataClient::Body(Target(1, 1000, 0, 1000));

        body[body.find("dir/file")] = 'x';
        ASSERT_TRUE(c.Send(DataClient::Frame(type, 4, body)));
        EXPECT_EQ(GFS_EUNAUTH, c.Receive().header.status);
    }
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0, origin_.fetches);
}

TEST_F(Server, ATicketEndsWithItsKeyAlsoOnAConnectionThatUsedItBefore)
{
    Start();

    DataClient c(port_);
    DataClient::Target t = Target(1, 1000, 0, 1000);

    for (int i = 0; i < 3; i++) {
        ASSERT_EQ(0, c.Call(GFS_DATA_READ, 1, t).header.status);
    }
    TakeKeys({3, 2, 1});
    EXPECT_EQ(0, c.Call(GFS_DATA_READ, 1, t).header.status);
    TakeKeys({4, 3, 2});
    EXPECT_EQ(GFS_EUNAUTH, c.Call(GFS_DATA_READ, 1, t).header.status);
    TakeKeys({3, 2, 1}); // of a master that is behind
    EXPECT_EQ(GFS_EUNAUTH, c.Call(GFS_DATA_READ, 1, t).header.status);
    t.key.number = 2;
    EXPECT_EQ(0, c.Call(GFS_DATA_READ, 1, t).header.status);
}

TEST_F(Server, ManyFilesTakeTurnsOnOneConnection)
{
    Start();

    DataClient c(port_);

    for (uint64_t i = 0; i < 100; i++) {
        ASSERT_EQ(Expected(i, 10), c.Call(GFS_DATA_READ, 1, Target(1 + i % 20, 1000, i, 10)).body);
    }
}

TEST_F(Server, KeysOutliveTheWorkerAndNobodyElseReadsThem)
{
    struct stat st;

    gfsi_worker_tickets_free(tickets_);
    tickets_ = gfsi_worker_tickets_new((dir_ + "/keys").c_str());
    server_config_.tickets = tickets_;
    Start();

    DataClient c(port_);

    EXPECT_EQ(0, c.Call(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)).header.status);
    ASSERT_EQ(0, stat((dir_ + "/keys").c_str(), &st));
    EXPECT_EQ(0600u, st.st_mode & 0777u);
}

TEST_F(Server, FramesMayArriveByteByByte)
{
    Start();

    DataClient c(port_);

    for (char byte : DataClient::Frame(GFS_DATA_READ, 9, DataClient::Body(Target(1, 99, 1, 98)))) {
        ASSERT_TRUE(c.Send(std::string(1, byte)));
    }
    EXPECT_EQ(Expected(1, 98), c.Receive().body);
}

TEST_F(Server, HandsOutSealedExtentsOverTheUnixSocket)
{
    const uint64_t last = 100000 * kExtent; // too long for a backing file

    Start();

    DataClient c(socket_);
    DataClient::Answer a = c.Call(GFS_DATA_OPEN, 1, Target(1, last + 1000, last + 5, 0));

    EXPECT_EQ(GFS_EPRECONDITION, a.header.status);
    EXPECT_EQ(-1, a.fd);
    gfsi_worker_store_wait_idle(store_);
    a = c.Call(GFS_DATA_OPEN, 2, Target(1, last + 1000, last + 5, 0));
    ASSERT_EQ(0, a.header.status) << a.body;
    ASSERT_EQ(sizeof(gfs_data_opened), a.body.size());
    ASSERT_GE(a.fd, 0);

    gfs_data_opened opened;
    std::string data(1000, '\0');

    memcpy(&opened, a.body.data(), sizeof(opened));
    EXPECT_EQ(last, opened.extent_offset);
    EXPECT_EQ(1000u, opened.extent_length);
    EXPECT_EQ(1000, pread(a.fd, &data[0], 1000, 0));
    EXPECT_EQ(Expected(last, 1000), data);
    EXPECT_EQ(-1, pwrite(a.fd, "x", 1, 0));
    close(a.fd);
}

TEST_F(Server, AFileThatAClientHasOpenCountsAsUsed)
{
    gfsi_worker_tier_usage usage = {};
    Start();
    DataClient c(socket_);

    ASSERT_EQ(0, c.Call(GFS_DATA_READ, 1, Target(1, kExtent, 0, kExtent)).header.status);

    DataClient::Answer opened = c.Call(GFS_DATA_OPEN, 2, Target(1, kExtent, 0, 1));

    ASSERT_GE(opened.fd, 0);
    gfsi_worker_store_free(store_, 1, 0);
    gfsi_worker_store_wait_idle(store_);
    ASSERT_EQ(1U, gfsi_worker_store_usage(store_, &usage, 1));
    EXPECT_EQ(kExtent, usage.used);
    EXPECT_TRUE(gfsi_worker_store_consistent(store_));

    close(opened.fd);
    EXPECT_TRUE(Eventually([&] {
        gfsi_worker_store_usage(store_, &usage, 1);
        return usage.used == 0;
    }));
}

TEST_F(Server, LoadAnswersAtOnceAndFills)
{
    Start();

    DataClient c(port_);

    origin_.CloseGate();
    EXPECT_EQ(0, c.Call(GFS_DATA_LOAD, 1, Target(1, 10 * kBlock, 0, 10 * kBlock)).header.status);
    origin_.OpenGate();
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(10, origin_.fetches);
}

// Runs a command of ip(8).
void Ip(const std::string &arguments)
{
    pid_t pid = fork();
    if (pid == 0) {
        execl("/bin/sh", "sh", "-c", ("exec ip " + arguments).c_str(), nullptr);
        _exit(127);
    }
    int status = 0;
    waitpid(pid, &status, 0);
    ASSERT_EQ(0, status) << arguments;
}

// The client's machine is a network namespace, whose link is cut: nothing tells the worker.
TEST_F(Server, ConnectionsOfAMachineThatIsGoneEnd)
{
    int before = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    if (unshare(CLONE_NEWNET) != 0 || access("/usr/sbin/ip", X_OK) != 0) {
        close(before);
        GTEST_SKIP() << "needs root and ip(8)";
    }
    int pipe_fds[2];
    ASSERT_EQ(0, pipe(pipe_fds));
    pid_t machine = fork();
    if (machine == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        char port[8] = "";
        int ok = unshare(CLONE_NEWNET) == 0 ? 1 : 0;
        (void)!write(pipe_fds[1], &ok, 1);
        raise(SIGSTOP); // until the link is there
        (void)!read(pipe_fds[0], port, sizeof(port));
        std::vector<int> fds;
        for (int i = 0; i < 4; i++) {
            fds.push_back(Connect((uint16_t)atoi(port), "10.99.0.1"));
        }
        (void)!system("ip link set machine down");
        pause();
    }
    char ok = 0;
    ASSERT_EQ(1, read(pipe_fds[0], &ok, 1));
    int status;
    ASSERT_EQ(machine, waitpid(machine, &status, WUNTRACED));
    std::string ns = std::to_string(machine);
    Ip("link set lo up");
    Ip("link add worker type veth peer name machine netns " + ns);
    Ip("addr add 10.99.0.1/24 dev worker");
    Ip("link set worker up");
    pid_t helper = fork();
    if (helper == 0) {
        int there = open(("/proc/" + ns + "/ns/net").c_str(), O_RDONLY);
        _exit(setns(there, CLONE_NEWNET) == 0 &&
                      system("ip addr add 10.99.0.2/24 dev machine && ip link set machine up") == 0
                  ? 0
                  : 1);
    }
    waitpid(helper, &status, 0);
    ASSERT_EQ(0, status);

    server_config_.address = "10.99.0.1:0";
    server_config_.dead_ns = 2 * GFS_NS_PER_S;
    Start();
    std::string port = std::to_string(port_);
    ASSERT_GT(write(pipe_fds[1], port.c_str(), port.size() + 1), 0);
    kill(machine, SIGCONT);
    EXPECT_TRUE(Eventually([&] { return gfsi_worker_server_connections(server_) == 4; }));
    EXPECT_TRUE(Eventually([&] { return gfsi_worker_server_connections(server_) == 0; }, 20));
    kill(machine, SIGKILL);
    waitpid(machine, &status, 0);
    Stop();
    setns(before, CLONE_NEWNET);
    close(before);
    close(pipe_fds[0]);
    close(pipe_fds[1]);
}

TEST_F(Server, ClientThatTakesNothingIsCutOffAndDoesNotHoldOthersUp)
{
    server_config_.send_threads = 1;
    server_config_.stall_ns = 100 * GFS_NS_PER_MS;
    Start();

    DataClient lazy(port_);
    DataClient busy(port_);

    std::string requests;

    for (uint32_t id = 0; id < 16; id++) { // more than any socket buffer takes
        requests +=
            DataClient::Frame(GFS_DATA_READ, id, DataClient::Body(Target(1, kExtent, 0, 4 << 20)));
    }
    ASSERT_TRUE(lazy.Send(requests)); // at once: it may be cut off after the first ones
    for (uint64_t id = 0; id < 20; id++) {
        ASSERT_EQ(0, busy.Call(GFS_DATA_READ, id, Target(2, 1000, 0, 1000)).header.status);
    }
    // The end of the stream comes, before all answers have.
    int answers = 0;

    while (lazy.Receive().ok) {
        answers++;
        ASSERT_LT(answers, 16);
        if (answers == 1) {
            // Not reading any more until the worker has given up on us.
            while (gfsi_worker_server_connections(server_) == 2) {
                ASSERT_TRUE(busy.Send(DataClient::Frame(GFS_DATA_PING, 1, "")));
                ASSERT_TRUE(busy.Receive().ok);
            }
        }
    }
}

TEST_F(Server, AClientThatTakesNothingDoesNotKeepTheMemoryForReadingThrough)
{
    tier_.quota = kBlock; // nothing is cached
    store_config_.read_through_max = 8 << 20;
    Start();

    DataClient lazy(port_);
    DataClient busy(port_);

    const auto read = [&] {
        return busy.Call(GFS_DATA_READ, 1, Target(1, kExtent, 0, 4 << 20)).header.status;
    };

    // More than the socket's buffers take.
    for (uint32_t id = 0; read() != GFS_EBUSY; id++) {
        ASSERT_LT(id, GFS_DATA_PIPELINE_MAX);
        if (!lazy.Request(GFS_DATA_READ, id, Target(id + 10, kExtent, 0, 4 << 20))) {
            ASSERT_GT(id, 0u);
            break; // on a slow machine the worker cuts it off before `busy` is refused
        }
    }
    EXPECT_TRUE(Eventually([&] { return read() == 0; }));
}

TEST_F(Server, DeadClientsAreForgotten)
{
    Start();
    origin_.CloseGate();
    {
        DataClient c(port_);

        for (uint64_t id = 0; id < 10; id++) {
            ASSERT_TRUE(c.Request(GFS_DATA_READ, id, Target(id + 1, 1000, 0, 1000)));
        }
        origin_.WaitForFetches(4);
    }
    DataClient watcher(port_);

    while (gfsi_worker_server_connections(server_) != 1) {
        ASSERT_TRUE(watcher.Send(DataClient::Frame(GFS_DATA_PING, 1, "")));
        ASSERT_TRUE(watcher.Receive().ok);
    }
    origin_.OpenGate();
    gfsi_worker_store_wait_idle(store_);
}

TEST_F(Server, DrainFinishesWhatIsInProgress)
{
    Start();

    DataClient c(port_);

    origin_.CloseGate();
    ASSERT_TRUE(c.Request(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)));
    origin_.WaitForFetches(1);

    std::thread drainer(
        [&] { gfsi_worker_server_drain(server_, gfs_clock_mono() + 60 * GFS_NS_PER_S); });

    origin_.OpenGate();
    EXPECT_EQ(Expected(0, 1000), c.Receive().body);
    drainer.join();
    Stop();
    EXPECT_TRUE(c.Closed());

    DataClient late(port_);

    EXPECT_FALSE(late.Connected());
    EXPECT_FALSE(std::filesystem::exists(socket_));
}

TEST_F(Server, StopWhileTheOriginHangsAnswersNobodyButEnds)
{
    Start();

    DataClient c(port_);

    origin_.CloseGate();
    ASSERT_TRUE(c.Request(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)));
    origin_.WaitForFetches(1);
    gfsi_worker_server_drain(server_, gfs_clock_mono()); // no patience

    std::thread opener([&] { origin_.OpenGate(); });

    Stop();
    opener.join();
}

TEST_F(Server, AReadThatAStopCancelsMayGoToAnotherWorker)
{
    Start();

    DataClient c(port_);

    origin_.fail_code = GFS_ECANCELLED;
    origin_.fail_next = 1;
    EXPECT_EQ(GFS_EUNAVAIL, c.Call(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)).header.status);
}

TEST_F(Server, VanishedFileIsFetchedAgain)
{
    Start();

    DataClient c(port_);

    store_config_.open_files = 0;
    ASSERT_EQ(0, c.Call(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)).header.status);
    gfsi_worker_store_wait_idle(store_);
    Stop();
    Start();
    for (const auto &e : std::filesystem::recursive_directory_iterator(dir_ + "/w/extents")) {
        if (e.is_regular_file()) {
            std::filesystem::remove(e.path());
        }
    }

    DataClient again(port_);

    EXPECT_EQ(GFS_EABORTED, again.Call(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)).header.status);
    EXPECT_EQ(Expected(0, 1000), again.Call(GFS_DATA_READ, 2, Target(1, 1000, 0, 1000)).body);
}

TEST_F(Server, PortInUseNamesIt)
{
    Start();

    std::string address = "127.0.0.1:" + std::to_string(port_);
    gfsi_worker_server_config config = server_config_;
    gfsi_worker_server *other = nullptr;

    config.address = address.c_str();
    config.local_socket = "";
    EXPECT_EQ(GFS_EBUSY, gfsi_worker_server_start(&config, &other, &err_));
    EXPECT_EQ("address " + address + " is in use by process " + std::to_string(getpid()) +
                  " (worker_test) of user " + std::to_string(getuid()),
              err_.text);
    config.address = "127.0.0.1:0";
    config.local_socket = socket_.c_str();
    EXPECT_EQ(GFS_EBUSY, gfsi_worker_server_start(&config, &other, &err_));
    EXPECT_NE(nullptr, strstr(err_.text, socket_.c_str())) << err_.text;
}

TEST_F(Server, SocketFileLeftBehindIsReplacedAndOtherFilesAreNot)
{
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    sockaddr_un addr = {};

    addr.sun_family = AF_UNIX;
    snprintf(addr.sun_path, sizeof(addr.sun_path), "%s", socket_.c_str());
    ASSERT_EQ(0, bind(fd, reinterpret_cast<sockaddr *>(&addr), sizeof(addr)));
    close(fd);
    Start();
    EXPECT_TRUE(DataClient(socket_).Connected());
    Stop();
    std::ofstream(socket_.c_str()) << "precious";
    ASSERT_EQ(0, gfsi_worker_store_open(&store_config_, &store_, &err_)) << err_.text;
    server_config_.store = store_;
    EXPECT_EQ(GFS_EEXIST, gfsi_worker_server_start(&server_config_, &server_, &err_));
    EXPECT_TRUE(std::filesystem::exists(socket_));
}

// A READ whose answer may be a descriptor.
std::string ByFile(uint32_t id, const DataClient::Target &t)
{
    std::string body = DataClient::Body(t);
    uint16_t flags = GFS_DATA_BY_FILE;

    memcpy(&body[offsetof(gfs_data_target, flags)], &flags, sizeof(flags));
    return DataClient::Frame(GFS_DATA_READ, id, body);
}

TEST_F(Server, AClientOnThisMachineGetsAFileInsteadOfItsBytes)
{
    Start();
    DataClient c(socket_);
    ASSERT_TRUE(c.Send(ByFile(1, Target(1, kExtent, kBlock, kBlock))));
    DataClient::Answer a = c.Receive();

    ASSERT_GE(a.fd, 0);
    ASSERT_EQ(sizeof(gfs_data_place), a.body.size());
    EXPECT_EQ(O_RDONLY, fcntl(a.fd, F_GETFL) & O_ACCMODE);

    gfs_data_place place;
    std::string data(kBlock, '\0');
    memcpy(&place, a.body.data(), sizeof(place));
    EXPECT_EQ(ssize_t{kBlock}, pread(a.fd, &data[0], kBlock, static_cast<off_t>(place.offset)));
    EXPECT_EQ(FakeOrigin::Expected("dir/file", "\"v1\"", kBlock, kBlock), data);
    close(a.fd);

    ASSERT_TRUE(c.Send(ByFile(2, Target(1, kExtent, kBlock, 100))));
    a = c.Receive();
    EXPECT_EQ(-1, a.fd) << "a few bytes are sent";
    EXPECT_EQ(data.substr(0, 100), a.body);

    DataClient tcp(gfsi_worker_server_port(server_));
    ASSERT_TRUE(tcp.Send(ByFile(1, Target(1, kExtent, 0, kBlock))));
    EXPECT_FALSE(tcp.Receive().ok) << "no descriptor can be sent there";
}

TEST_F(Server, TellsItsIdAtItsUnixSocket)
{
    server_config_.worker_id = 0x1234567890abcdef;
    Start();
    DataClient here(socket_);
    ASSERT_TRUE(here.Send(DataClient::Frame(GFS_DATA_PING, 1, "")));
    EXPECT_EQ(0x90abcdefu, here.Receive().header.worker);
    DataClient tcp(gfsi_worker_server_port(server_));
    ASSERT_TRUE(tcp.Send(DataClient::Frame(GFS_DATA_PING, 1, "")));
    EXPECT_EQ(0u, tcp.Receive().header.worker);
}

} // namespace
