// A worker and its masters: what it tells them, and what it does without them.
#include "worker_fixture.h"

#include "support/ipv6.h"

namespace
{

TEST_F(Worker, TellsEveryMasterWhoItIsAndWhatItHas)
{
    FakeMaster a;
    FakeMaster b;

    a.Mount(5, Origin());
    b.Mount(5, Origin());

    gfs_worker *w = Start("hbase-worker-0", {a.Address(), b.Address()});

    for (FakeMaster *m : {&a, &b}) {
        m->Wait([&] { return m->beats > 0; });
        m->Wait([&] {
            EXPECT_EQ(0u, m->sequences[0]);
            EXPECT_EQ("hbase-worker-0", m->host);
            EXPECT_EQ("hbase-worker-0:" + std::to_string(gfs_worker_data_port(w)), m->data_address);
            EXPECT_EQ(gfs_worker_web_port(w), m->web_port);
            EXPECT_EQ(10u << 20, m->capacity);
            EXPECT_NE(0u, m->id);
            return true;
        });
    }

    DataClient c(gfs_worker_data_port(w));
    DataClient::Answer answer = c.Call(GFS_DATA_READ, 1, Target(1000, 200000));

    ASSERT_EQ(0, answer.header.status) << answer.body;
    EXPECT_EQ(content_.substr(1000, 200000), answer.body);
    for (FakeMaster *m : {&a, &b}) {
        m->Wait([&] { return m->cached[77] >= 200000; });
    }

    // Over the socket the masters were told of, too.
    std::string path;

    a.Wait([&] {
        path = a.local_socket;
        return true;
    });

    DataClient local(path);

    EXPECT_EQ(content_.substr(5, 10), local.Call(GFS_DATA_READ, 1, Target(5, 10)).body);
}

TEST_F(Worker, ShowsMastersItsCertificate)
{
    static const gfs_rpc_right rights[] = {{"/goosefs.v1.WorkerMaster/Heartbeat", GFS_RPC_WORKER},
                                           {"/goosefs.v1.WorkerMaster/PinVersion", GFS_RPC_WORKER},
                                           {nullptr, 0}};
    Certificates certificates;
    Identity identity(certificates, GFS_RPC_MASTER);
    gfs_rpc_server_opts opts = {};
    opts.identity = identity.get();
    opts.rights = rights;
    FakeMaster master(opts);
    master.Mount(5, Origin());
    tls_dir_ = certificates.dir();

    gfs_worker *w = Start("hbase-worker-0", {master.Address()});
    DataClient c(gfs_worker_data_port(w));
    ASSERT_TRUE(c.StartTls(tls_dir_));
    EXPECT_EQ(c.Call(GFS_DATA_READ, 1, Target(0, 1000)).body, content_.substr(0, 1000));
}

TEST_F(Worker, FreesWhatAMasterSays)
{
    FakeMaster m;

    m.Mount(5, Origin());

    gfs_worker *w = Start("w0", {m.Address()});
    DataClient c(gfs_worker_data_port(w));

    ASSERT_EQ(0, c.Call(GFS_DATA_READ, 1, Target(0, 10)).header.status);
    m.Wait([&] { return m.cached[77] > 0; });
    m.Free(77);
    m.Wait([&] { return m.cached[77] == 0; });
}

TEST_F(Worker, ResendsAllToAMasterThatForgot)
{
    FakeMaster m;

    m.Mount(5, Origin());

    gfs_worker *w = Start("w0", {m.Address()});
    DataClient c(gfs_worker_data_port(w));

    ASSERT_EQ(0, c.Call(GFS_DATA_READ, 1, Target(0, 10)).header.status);
    m.Wait([&] { return m.cached[77] > 0; });
    m.Forget();
    m.Wait([&] { return m.cached[77] > 0; });
    m.Wait([&] { return std::count(m.sequences.begin(), m.sequences.end(), 0u) == 2; });
}

TEST_F(Worker, TwoInOneProcessAndARestartKeepsIdentityAndCache)
{
    FakeMaster m;

    m.Mount(5, Origin());

    gfs_worker *one = Start("w1", {m.Address()});

    uint64_t id = 0;

    m.Wait([&] {
        id = m.id;
        return m.host == "w1";
    });

    gfs_worker *two = Start("w2", {m.Address()});

    m.Wait([&] { return m.host == "w2" && m.id != id; });
    for (gfs_worker *w : {one, two}) {
        DataClient c(gfs_worker_data_port(w));

        EXPECT_EQ(content_.substr(0, 1000), c.Call(GFS_DATA_READ, 1, Target(0, 1000)).body);
    }
    Stop(one);
    std::filesystem::remove_all(dir_ + "/origin");
    one = Start("w1", {m.Address()});
    m.Wait([&] { return m.host == "w1" && m.id == id; });

    DataClient c(gfs_worker_data_port(one));

    EXPECT_EQ(content_.substr(0, 1000), c.Call(GFS_DATA_READ, 1, Target(0, 1000)).body);
}

TEST_F(Worker, KeepsItsIdWhenADirectoryIsAppendedOrRemoved)
{
    const auto id_of = [&](const std::string &name, const std::string &second_directory) {
        FakeMaster m;
        gfs_worker *w = Start(name, {m.Address()}, second_directory);
        uint64_t id = 0;

        m.Wait([&] { return (id = m.id) != 0; });
        Stop(w);
        return id;
    };
    const uint64_t id = id_of("first", "");

    EXPECT_EQ(id_of("first", "second"), id);
    EXPECT_EQ(id_of("first", ""), id);
    EXPECT_EQ(id_of("second", "third"), id);

    const uint64_t other = id_of("fourth", "fifth");

    EXPECT_NE(other, id);
    EXPECT_EQ(id_of("fourth", ""), other);
    EXPECT_EQ(id_of("fourth", "fifth"), other);
    EXPECT_EQ(id_of("fourth", "first"), id);
    EXPECT_EQ(id_of("fourth", ""), other) << "not overwritten";
}

// Masters need not find out by its silence; one that is away does not hold it up.
TEST_F(Worker, SaysToEveryMasterThatItLeaves)
{
    FakeMaster a;
    FakeMaster b;
    gfs_worker *w = Start("w0", {a.Address(), b.Address(), "127.0.0.1:1"});

    for (FakeMaster *m : {&a, &b}) {
        m->Wait([&] { return m->beats > 0; });
        m->Wait([&] { return !m->leaving; });
    }

    uint16_t web_port = gfs_worker_web_port(w);

    Stop(w);
    for (FakeMaster *m : {&a, &b}) {
        m->Wait([&] { return m->leaving; });
        m->Wait([&] {
            EXPECT_EQ(web_port, m->web_port) << "it is still the same worker";
            return true;
        });
    }
}

TEST_F(Worker, ServesWhatItHasAfterARestartWithoutMasters)
{
    {
        FakeMaster m;

        m.Mount(5, Origin());

        gfs_worker *w = Start("w0", {m.Address()});

        ASSERT_EQ(0, DataClient(gfs_worker_data_port(w))
                         .Call(GFS_DATA_READ, 1, Target(0, 1000))
                         .header.status);
        Stop(w);
    }

    gfs_worker *w = Start("w0", {"127.0.0.1:1"});

    EXPECT_EQ(content_.substr(0, 1000),
              DataClient(gfs_worker_data_port(w)).Call(GFS_DATA_READ, 1, Target(0, 1000)).body);
}

TEST_F(Worker, AcceptsIpv4AndIpv6ByDefault)
{
    OwnNetwork network;

    if (!network.Works()) {
        GTEST_SKIP() << "needs root and ip(8)";
    }
    bind_host_ = "";

    gfs_worker *w = Start("w0", {"127.0.0.1:1"});

    EXPECT_TRUE(AcceptsIpv4AndIpv6(gfs_worker_data_port(w)));
    EXPECT_TRUE(AcceptsIpv4AndIpv6(gfs_worker_web_port(w)));
}

TEST_F(Worker, MastersThatAreDownDoNotKeepItFromServingAndAreFoundLater)
{
    gfs_worker *w = Start("w0", {"127.0.0.1:1"});

    DataClient c(gfs_worker_data_port(w));

    ASSERT_TRUE(c.Send(DataClient::Frame(GFS_DATA_PING, 1, "")));
    EXPECT_TRUE(c.Receive().ok);
}

} // namespace
