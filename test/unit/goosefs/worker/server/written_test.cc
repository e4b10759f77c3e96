// Writing over real sockets: what a client sees of the files that it writes.
#include <algorithm>
#include <thread>

#include "../server_fixture.h"
#include "support/eventually.h"

extern "C" {
#include "store/written.h"
}

namespace
{

class ServerWritten : public Server
{
  protected:
    static gfs_write_ticket Ticket(uint64_t file, uint64_t session = 1)
    {
        return {file + 1000, file,      session, session == 0 ? uint64_t{INT64_MAX} : 1 << 30,
                1,           "dir/new", nullptr};
    }

    static std::string Body(const gfs_write_ticket &ticket, uint64_t offset,
                            const std::string &data, uint16_t flags = GFS_DATA_CREATE,
                            uint32_t length = 0)
    {
        gfs_ticket_key key = DataClient::Key();
        uint8_t blob[GFS_TICKET_MAX];
        int n = gfs_write_ticket_sign(&key, &ticket, blob, sizeof(blob));
        gfs_data_target w = {};

        w.offset = offset;
        w.length = length != 0 ? length : static_cast<uint32_t>(data.size());
        w.ticket_len = static_cast<uint16_t>(n);
        w.flags = flags;
        return std::string(reinterpret_cast<char *>(&w), sizeof(w)) +
               std::string(reinterpret_cast<char *>(blob), static_cast<size_t>(n)) + data;
    }

    static std::string WriteFrame(uint32_t id, const gfs_write_ticket &ticket, uint64_t offset,
                                  const std::string &data)
    {
        return DataClient::Frame(GFS_DATA_WRITE, id, Body(ticket, offset, data));
    }

    static std::string OtherFrame(uint16_t type, uint32_t id, const gfs_write_ticket &ticket,
                                  uint64_t offset = 0, uint32_t length = 0)
    {
        return DataClient::Frame(type, id, Body(ticket, offset, "", 0, length));
    }

    static int Call(DataClient &c, const std::string &frame, DataClient::Answer *out = nullptr)
    {
        DataClient::Answer a;

        EXPECT_TRUE(c.Send(frame));
        a = c.Receive();
        EXPECT_TRUE(a.ok);
        if (out != nullptr) {
            *out = a;
        }
        return a.header.status;
    }

    static std::string Read(DataClient &c, uint64_t file, uint64_t offset, uint32_t length)
    {
        DataClient::Answer a;

        Call(c, OtherFrame(GFS_DATA_READ, 99, Ticket(file, 0), offset, length), &a);
        EXPECT_TRUE(a.header.status != 0 || a.matches);
        return a.header.status == 0 ? a.body : gfs_err_name(a.header.status);
    }

    static gfs_data_written State(const DataClient::Answer &a)
    {
        gfs_data_written state = {};

        EXPECT_EQ(sizeof(state), a.body.size()) << a.body;
        memcpy(&state, a.body.data(), std::min(sizeof(state), a.body.size()));
        return state;
    }
};

TEST_F(ServerWritten, a_file_is_written_synced_closed_and_read)
{
    Start();

    DataClient writer(port_);
    DataClient reader(socket_);
    DataClient::Answer a;

    ASSERT_EQ(0, Call(writer, WriteFrame(1, Ticket(7), 0, "hello "), &a)) << a.body;
    EXPECT_EQ(6u, State(a).length);
    EXPECT_EQ("hello ", Read(reader, 7, 0, 6));
    ASSERT_EQ(0, Call(writer, WriteFrame(2, Ticket(7), 6, "world")));
    ASSERT_EQ(0, Call(writer, OtherFrame(GFS_DATA_SYNC, 3, Ticket(7))));
    ASSERT_EQ(0, Call(writer, OtherFrame(GFS_DATA_TRUNCATE, 4, Ticket(7), 20)));
    ASSERT_EQ(0, Call(writer, OtherFrame(GFS_DATA_CLOSE, 5, Ticket(7)), &a));
    EXPECT_EQ(20u, State(a).length);
    EXPECT_EQ(GFS_DATA_ENDED, State(a).flags);
    EXPECT_EQ(std::string("world\0\0\0", 8), Read(reader, 7, 6, 8));
    EXPECT_EQ(GFS_EPRECONDITION, Call(writer, WriteFrame(6, Ticket(7), 0, "x")));
    ASSERT_EQ(0, Call(reader, OtherFrame(GFS_DATA_STAT, 7, Ticket(7, 0)), &a));
    EXPECT_EQ(20u, State(a).length);
    EXPECT_EQ("RANGE", Read(reader, 7, 19, 2));
    EXPECT_EQ("STALE", Read(reader, 8, 0, 1));
}

TEST_F(ServerWritten, a_chunk_that_was_damaged_on_its_way_is_not_stored)
{
    const std::string before(3 * GFS_DATA_CHUNK, 'a');
    std::string frame = WriteFrame(2, Ticket(7), 0, std::string(before.size(), 'b'));

    Start();

    DataClient writer(port_);

    ASSERT_EQ(0, Call(writer, WriteFrame(1, Ticket(7), 0, before)));
    frame[frame.size() - GFS_DATA_CHUNK - 5] ^= 1;
    EXPECT_EQ(GFS_EUNAVAIL, Call(writer, frame));
    EXPECT_TRUE(std::string(GFS_DATA_CHUNK, 'b') + before.substr(GFS_DATA_CHUNK) ==
                Read(writer, 7, 0, 3 * GFS_DATA_CHUNK));
}

TEST_F(ServerWritten, a_closed_file_does_not_change_once_it_was_read)
{
    Start();

    DataClient writer(port_), reader(socket_);
    gfs_write_ticket closed = Ticket(7, 0);
    DataClient::Answer a;

    ASSERT_EQ(0, Call(writer, WriteFrame(1, Ticket(7, 5), 0, "hello")));
    ASSERT_EQ(0, Call(writer, OtherFrame(GFS_DATA_CLOSE, 2, Ticket(7, 5))));
    ASSERT_EQ(0, Call(writer, WriteFrame(3, Ticket(7, 6), 0, "H")))
        << "a successor goes on until the masters have closed the file";
    ASSERT_EQ(0, Call(writer, OtherFrame(GFS_DATA_CLOSE, 4, Ticket(7, 6))));

    closed.length_max = 5;
    ASSERT_EQ(0, Call(reader, OtherFrame(GFS_DATA_READ, 5, closed, 0, 5), &a));
    EXPECT_EQ("Hello", a.body);
    EXPECT_EQ(0, Call(writer, OtherFrame(GFS_DATA_CLOSE, 6, Ticket(7, 6)))) << "a repeat";
    for (uint64_t session : {5, 6, 7, 1 << 30}) { // the last ones were kept back
        EXPECT_EQ(GFS_EPRECONDITION, Call(writer, WriteFrame(7, Ticket(7, session), 0, "x")));
        EXPECT_EQ(GFS_EPRECONDITION,
                  Call(writer, OtherFrame(GFS_DATA_TRUNCATE, 8, Ticket(7, session), 0)));
    }
    EXPECT_EQ("Hello", Read(reader, 7, 0, 5));
    ASSERT_EQ(0, Call(reader, OtherFrame(GFS_DATA_STAT, 9, closed), &a));
    EXPECT_EQ(5u, State(a).length);
}

TEST_F(ServerWritten, a_worker_that_lacks_bytes_of_a_closed_file_leaves_the_read_to_the_others)
{
    Start();

    DataClient writer(port_), reader(socket_);
    gfs_write_ticket closed = Ticket(7, 0);

    ASSERT_EQ(0, Call(writer, WriteFrame(1, Ticket(7), 0, "hello")));
    ASSERT_EQ(0, Call(writer, OtherFrame(GFS_DATA_CLOSE, 2, Ticket(7))));
    closed.length_max = 9; // as its writer told the masters
    EXPECT_EQ(0, Call(reader, OtherFrame(GFS_DATA_READ, 3, closed, 0, 5)));
    EXPECT_EQ(GFS_ESTALE, Call(reader, OtherFrame(GFS_DATA_READ, 4, closed, 0, 9)));
    EXPECT_EQ(GFS_ESTALE, Call(reader, OtherFrame(GFS_DATA_READ, 5, closed, 6, 1)));
    EXPECT_EQ(GFS_ERANGE, Call(reader, OtherFrame(GFS_DATA_READ, 6, closed, 6, 4)));
    EXPECT_EQ(GFS_ERANGE, Call(reader, OtherFrame(GFS_DATA_READ, 7, closed, UINT64_MAX, 4)));
}

TEST_F(ServerWritten, a_small_file_goes_in_one_send)
{
    Start();

    DataClient c(port_);

    ASSERT_TRUE(
        c.Send(WriteFrame(1, Ticket(1), 0, "small") + OtherFrame(GFS_DATA_SYNC, 2, Ticket(1)) +
               OtherFrame(GFS_DATA_CLOSE, 3, Ticket(1)) + DataClient::Frame(GFS_DATA_PING, 4, "")));
    for (uint32_t id = 1; id <= 4; id++) {
        DataClient::Answer a = c.Receive();

        EXPECT_EQ(id, a.header.id);
        EXPECT_EQ(0, a.header.status) << a.body;
    }
    EXPECT_EQ("small", Read(c, 1, 0, 5));
}

TEST_F(ServerWritten, a_close_can_go_without_an_answer_even_if_it_fails)
{
    Start();

    DataClient c(port_);
    DataClient::Answer a;
    const auto unanswered = [&](uint64_t file) {
        std::string frame = OtherFrame(GFS_DATA_CLOSE, 0, Ticket(file));

        frame[sizeof(gfs_data_header) + offsetof(gfs_data_target, flags)] = GFS_DATA_NO_ANSWER;
        return frame;
    };
    std::string forged = unanswered(1), frames;

    forged.back() ^= 1;
    for (int i = 0; i < GFS_DATA_PIPELINE_MAX; i++) {
        frames += forged + unanswered(2);
    }
    ASSERT_EQ(0, Call(c, WriteFrame(1, Ticket(1), 0, "small")));
    ASSERT_EQ(0, Call(c, frames + OtherFrame(GFS_DATA_STAT, 2, Ticket(1)), &a));
    EXPECT_EQ(0u, State(a).flags);
    ASSERT_EQ(0, Call(c, unanswered(1) + OtherFrame(GFS_DATA_STAT, 3, Ticket(1)), &a));
    EXPECT_EQ(3u, a.header.id);
    EXPECT_EQ(GFS_DATA_ENDED, State(a).flags);
}

TEST_F(ServerWritten, a_close_that_a_reader_has_overtaken_ends_the_session)
{
    Start();

    DataClient c(port_);
    DataClient::Answer a;
    gfs_write_ticket closed = Ticket(1, 0);

    closed.length_max = 5;
    ASSERT_EQ(0, Call(c, WriteFrame(1, Ticket(1), 0, "small")));
    ASSERT_EQ(0, Call(c, OtherFrame(GFS_DATA_READ, 2, closed, 0, 5)));
    ASSERT_EQ(0, Call(c, OtherFrame(GFS_DATA_CLOSE, 3, Ticket(1)), &a));
    EXPECT_EQ(GFS_DATA_ENDED, State(a).flags);
}

TEST_F(ServerWritten, the_largest_writes_arrive_whole)
{
    tier_.quota = 256 << 20;
    Start();

    DataClient c(port_);
    std::string data(GFS_DATA_WRITE_MAX, '\0');

    for (size_t i = 0; i < data.size(); i++) {
        data[i] = static_cast<char>(i * 7 + i / 1000);
    }

    std::thread sender([&] {
        for (uint32_t i = 0; i < 8; i++) {
            ASSERT_TRUE(c.Send(WriteFrame(i, Ticket(1), uint64_t{i} * data.size(), data)));
        }
    });

    for (int i = 0; i < 8; i++) {
        ASSERT_EQ(0, c.Receive().header.status);
    }
    sender.join();
    for (uint64_t i = 0; i < 8; i++) {
        ASSERT_EQ(data, Read(c, 1, i * data.size(), GFS_DATA_READ_MAX)) << i;
    }
}

// Far more of them than receivers.
TEST_F(ServerWritten, clients_that_stop_in_the_middle_hold_up_nobody)
{
    server_config_.connections_max = 200;
    Start();

    std::vector<std::unique_ptr<DataClient>> stopped;
    std::string frame = WriteFrame(1, Ticket(5), 0, std::string(100000, 'd'));

    for (size_t i = 0; i < 80; i++) {
        stopped.push_back(std::make_unique<DataClient>(port_));
        ASSERT_TRUE(stopped.back()->Send(frame.substr(0, 1 + i * 1100)));
    }

    DataClient c(port_);

    for (uint32_t i = 0; i < 20; i++) {
        ASSERT_EQ(0, Call(c, WriteFrame(i, Ticket(6), i, "x")));
    }

    // And they can go on.
    for (size_t i = 0; i < 80; i++) {
        ASSERT_TRUE(stopped[i]->Send(frame.substr(1 + i * 1100)));
        ASSERT_EQ(0, stopped[i]->Receive().header.status);
    }
    EXPECT_EQ(std::string(100000, 'd'), Read(c, 5, 0, 100000));
}

TEST_F(ServerWritten, a_worker_stops_while_many_write)
{
    for (int round = 0; round < 5; round++) {
        std::vector<std::thread> writers;
        std::atomic<int> answers{0};

        Start();
        for (uint64_t id = 1; id <= 12; id++) {
            writers.emplace_back([&, id] {
                DataClient c(port_);
                std::string frames = WriteFrame(1, Ticket(id), 0, std::string(70000, 'd')) +
                                     OtherFrame(GFS_DATA_SYNC, 2, Ticket(id));

                while (c.Send(frames) && c.Receive().ok && c.Receive().ok) {
                    answers++;
                }
            });
        }
        EXPECT_TRUE(Eventually([&] { return answers > 30; }));
        Stop();
        for (std::thread &writer : writers) {
            writer.join();
        }
    }
}

TEST_F(ServerWritten, a_client_that_never_sends_the_rest_is_cut_off)
{
    server_config_.stall_ns = 1;
    Start();

    DataClient c(port_);

    ASSERT_TRUE(c.Send(
        WriteFrame(1, Ticket(5), 0, "half of it").substr(0, 135 + sizeof(gfs_data_checksums))));
    EXPECT_TRUE(c.Closed());
}

TEST_F(ServerWritten, half_a_write_gives_its_place_to_others)
{
    server_config_.connections_max = 4;
    Start();

    std::vector<std::unique_ptr<DataClient>> halves;

    for (int i = 0; i < 12; i++) {
        halves.push_back(std::make_unique<DataClient>(port_));
        halves.back()->Send(
            WriteFrame(1, Ticket(5), 0, "half of it").substr(0, 135 + sizeof(gfs_data_checksums)));
    }
    EXPECT_TRUE(Eventually([&] {
        DataClient c(port_);

        return c.Send(WriteFrame(1, Ticket(6), 0, "x")) && c.Receive().ok;
    }));
}

TEST_F(ServerWritten, a_write_that_is_refused_leaves_the_connection_in_order)
{
    Start();

    DataClient c(port_);
    std::string big(3000000, 'd');
    std::string forged = Body(Ticket(1), 0, big);

    forged[forged.find("dir/new")] = 'x';
    EXPECT_EQ(GFS_EUNAUTH, Call(c, DataClient::Frame(GFS_DATA_WRITE, 1, forged)));
    EXPECT_EQ(GFS_ESTALE,
              Call(c, DataClient::Frame(GFS_DATA_WRITE, 2, Body(Ticket(1), 0, big, 0))));
    EXPECT_EQ(GFS_EPERM, Call(c, WriteFrame(3, Ticket(1), 0, "x")) == 0
                             ? Call(c, WriteFrame(4, Ticket(1, 0), 0, big))
                             : 0);
    EXPECT_EQ(GFS_ENOSPC, Call(c, WriteFrame(5, Ticket(1), 1 << 30, big)));
    EXPECT_EQ("x", Read(c, 1, 0, 1));
}

TEST_F(ServerWritten, tickets_are_good_for_their_own_requests_only)
{
    Start();

    DataClient c(socket_);
    DataClient::Target read = Target(1, 1000, 0, 0);

    EXPECT_EQ(GFS_EINVAL, Call(c, DataClient::Frame(GFS_DATA_SYNC, 1, DataClient::Body(read))));
    EXPECT_EQ(GFS_EUNSUPPORTED, Call(c, OtherFrame(GFS_DATA_OPEN, 2, Ticket(1))));
    EXPECT_EQ(GFS_EUNSUPPORTED, Call(c, OtherFrame(GFS_DATA_LOAD, 3, Ticket(1), 0, 5)));
    EXPECT_EQ(0, origin_.fetches);
}

TEST_F(ServerWritten, a_writer_cannot_read_a_copy_from_before_a_reboot)
{
    const gfs_write_ticket ticket = Ticket(1);

    Start();
    {
        DataClient before(socket_);

        ASSERT_EQ(0, Call(before, WriteFrame(1, ticket, 0, "data")));
    }
    Stop();
    store_config_.boot_id = "another boot";
    Start();

    DataClient c(socket_);

    DataClient::Answer a;

    ASSERT_EQ(0, Call(c, OtherFrame(GFS_DATA_STAT, 3, ticket), &a));
    EXPECT_EQ(GFS_DATA_ENDED | GFS_DATA_REBOOTED, State(a).flags);
    EXPECT_EQ(GFS_EUNKNOWN, Call(c, OtherFrame(GFS_DATA_READ, 1, ticket, 0, 4)));
    EXPECT_EQ(0, Call(c, OtherFrame(GFS_DATA_READ, 2, Ticket(1, 2), 0, 4)));
    EXPECT_EQ("data", Read(c, 1, 0, 4));
}

TEST_F(ServerWritten, a_snapshot_needs_a_valid_read_ticket_of_the_same_inode)
{
    Start();

    DataClient c(socket_);
    const auto ask = [&](const DataClient::Target &former) {
        const std::string second = DataClient::Body(former).substr(sizeof(gfs_data_target));

        return Call(c, DataClient::Frame(GFS_DATA_SNAPSHOT, 1, Body(Ticket(1), 0, "", 0) + second));
    };
    DataClient::Target former = Target(1001, 1 << 29, 0, 0);

    former.mount_id = 1;
    EXPECT_EQ(GFS_EPRECONDITION, ask(former)) << "this worker has no origin";
    former.inode_id++;
    EXPECT_EQ(GFS_EINVAL, ask(former));
    former.key.key[0] ^= 1;
    EXPECT_EQ(GFS_EUNAUTH, ask(former));
    ASSERT_TRUE(c.Send(OtherFrame(GFS_DATA_SNAPSHOT, 2, Ticket(1))));
    EXPECT_TRUE(c.Closed());
}

TEST_F(ServerWritten, frames_that_lie_about_their_bytes_end_the_connection)
{
    std::string body = Body(Ticket(1), 0, "data");
    std::vector<std::string> broken = {
        DataClient::Frame(GFS_DATA_WRITE, 1, body + "x"),
        DataClient::Frame(GFS_DATA_WRITE, 1, body.substr(0, body.size() - 1)),
        DataClient::Frame(GFS_DATA_WRITE, 1, Body(Ticket(1), 0, "")),
        DataClient::Frame(GFS_DATA_WRITE, 1, Body(Ticket(1), 0, "data", 0, 0xffffffff)),
        DataClient::Frame(GFS_DATA_WRITE, 1, Body(Ticket(1), 0, "data", 2)),
        DataClient::Frame(GFS_DATA_WRITE, 1, "short"),
        DataClient::Frame(GFS_DATA_SYNC, 1, Body(Ticket(1), 0, "", GFS_DATA_CREATE)),
        DataClient::Frame(GFS_DATA_TYPES, 1, body),
    };

    Start();
    for (size_t i = 0; i < broken.size(); i++) {
        DataClient c(port_);

        ASSERT_TRUE(c.Send(broken[i]));
        EXPECT_TRUE(c.Closed()) << i;
    }
}

TEST_F(ServerWritten, a_read_of_a_file_that_is_emptied_meanwhile_gets_no_zeros)
{
    Start();

    DataClient writer(port_);
    const std::string data(GFS_DATA_READ_MAX, 'd');

    for (int i = 0; i < 3; i++) {
        DataClient reader(port_);

        ASSERT_EQ(0, Call(writer, WriteFrame(1, Ticket(1), 0, data)));
        for (uint32_t id = 0; id < 8; id++) {
            ASSERT_TRUE(
                reader.Send(OtherFrame(GFS_DATA_READ, id, Ticket(1, 0), 0, GFS_DATA_READ_MAX)));
        }
        ASSERT_EQ(0, reader.Receive().header.status);
        // Any other length makes the kernel clear the rest of a folio, also in a socket's queue: semantics.md.
        ASSERT_EQ(0, Call(writer, OtherFrame(GFS_DATA_TRUNCATE, 4, Ticket(1), 0)));

        int whole = 0;
        for (DataClient::Answer a = reader.Receive(); a.ok && a.header.status == 0;
             a = reader.Receive()) {
            EXPECT_TRUE(a.body == data);
            ASSERT_LT(++whole, 7) << "no socket holds them all";
        }
        EXPECT_EQ("RANGE", Read(writer, 1, 0, 1));
    }
}

} // namespace
