// A worker on this machine that hands out its files instead of their bytes.
#include "support/temp_dir.h"
#include "unit/goosefs/client/fake_cluster.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>
#include <fstream>

#include <gfs/base/crc32c.h>

namespace
{

constexpr size_t kLength = 300000;

// Serves connections one after the other, as one reader makes them. Its file differs from what the worker sends by TCP.
class FilesHere
{
  public:
    FilesHere(const std::string &path, const std::string &file, uint32_t id, int mode = O_RDONLY)
        : id_(id)
    {
        sockaddr_un addr = {};
        addr.sun_family = AF_UNIX;
        path.copy(addr.sun_path, sizeof(addr.sun_path) - 1);
        listener_ = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        EXPECT_EQ(bind(listener_, reinterpret_cast<sockaddr *>(&addr), sizeof(addr)), 0);
        EXPECT_EQ(listen(listener_, 8), 0);
        file_ = open(file.c_str(), mode | O_CLOEXEC);
        thread_ = std::thread([this] {
            for (int fd; (fd = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
                while (Answer(fd)) {
                }
                close(fd);
            }
        });
    }
    ~FilesHere()
    {
        shutdown(listener_, SHUT_RDWR);
        thread_.join();
        close(listener_);
        close(file_);
    }

    std::atomic<int> reads{0};
    std::atomic<int> cut_reads{0}; // so many get a place behind the file's end

  private:
    static bool Send(int fd, gfs_data_header header, const std::string &body)
    {
        header.body_len = static_cast<uint32_t>(body.size());
        const std::string frame =
            std::string(reinterpret_cast<char *>(&header), sizeof(header)) + body;
        return send(fd, frame.data(), frame.size(), MSG_NOSIGNAL) > 0;
    }
    bool Answer(int fd)
    {
        gfs_data_header header;
        gfs_data_target target = {};
        char body[GFS_DATA_BODY_MAX];
        if (recv(fd, &header, sizeof(header), MSG_WAITALL) != sizeof(header) ||
            (header.body_len > 0 && recv(fd, body, header.body_len, MSG_WAITALL) <= 0)) {
            return false;
        }
        if (header.type == GFS_DATA_PING) {
            gfs_data_challenge challenge;
            memcpy(&challenge, body, sizeof(challenge));
            header.worker = id_;
            return Send(fd, header, ProofOf(id_, challenge));
        }
        memcpy(&target, body, sizeof(target));
        reads++;
        if (target.flags == 0) {
            const std::string bytes(target.length, 's');
            header.checksum = gfs_crc32c(0, bytes.data(), bytes.size());
            return Send(fd, header, bytes);
        }

        const gfs_data_place place = {cut_reads-- > 0 ? kLength : target.offset};
        header.body_len = sizeof(place);
        std::string bytes(target.length, '\0');
        bytes.resize(std::max<ssize_t>(
            0, pread(file_, bytes.data(), bytes.size(), static_cast<off_t>(target.offset))));
        header.checksum = gfs_crc32c(0, bytes.data(), bytes.size());
        iovec iov[2] = {{&header, sizeof(header)},
                        {const_cast<gfs_data_place *>(&place), header.body_len}};
        alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
        msghdr msg = {};
        msg.msg_iov = iov;
        msg.msg_iovlen = 2;
        msg.msg_control = control;
        msg.msg_controllen = sizeof(control);
        cmsghdr *c = CMSG_FIRSTHDR(&msg);
        c->cmsg_level = SOL_SOCKET;
        c->cmsg_type = SCM_RIGHTS;
        c->cmsg_len = CMSG_LEN(sizeof(int));
        memcpy(CMSG_DATA(c), &file_, sizeof(int));
        return sendmsg(fd, &msg, MSG_NOSIGNAL) > 0;
    }

    uint32_t id_;
    int listener_ = -1, file_ = -1;
    std::thread thread_;
};

class HereTest : public MasterTest
{
  protected:
    void SetUp() override
    {
        worker_.local_socket = dir_ + "/data.sock";
        cluster_.workers.push_back(&worker_);
        std::ofstream(dir_ + "/file") << std::string(kLength, 'h');
        MasterTest::SetUp();

        Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
        std::string ticket = "ticket";
        info.id = 77;
        info.version_id = 88;
        info.length = kLength;
        info.ticket = {ticket.size(), reinterpret_cast<uint8_t *>(ticket.data())};
        ASSERT_EQ(gfs_client_file_open(client_, &info, &file_, &err_), 0);
    }
    void TearDown() override
    {
        gfs_client_file_close(file_);
        MasterTest::TearDown();
    }
    std::string Read(size_t size, uint64_t offset)
    {
        std::string data(size, '\0');
        EXPECT_EQ(gfs_client_file_pread(file_, &data[0], size, offset, 0, &err_),
                  static_cast<ssize_t>(size))
            << err_.text;
        return data;
    }

    FakeWorker worker_{11};
    TempDir temp_;
    std::string dir_ = temp_.path();
    gfs_client_file *file_ = nullptr;
};

} // namespace

TEST_F(HereTest, BytesComeFromTheWorkersFile)
{
    FilesHere here(worker_.local_socket, dir_ + "/file", 11);
    EXPECT_EQ(Read(100000, 0), std::string(100000, 'h'));
    EXPECT_EQ(Read(kLength - 5, 5), std::string(kLength - 5, 'h'));
    EXPECT_EQ(here.reads, 2);
    EXPECT_EQ(worker_.requests, 0);
    // The server's thread waits for the connection to end.
    file_ = gfs_client_file_close(file_);
    gfs_client_free(client_);
    client_ = nullptr;
}

TEST_F(HereTest, AFileThatAWriterHasCutMeanwhileIsAskedForAgain)
{
    FilesHere here(worker_.local_socket, dir_ + "/file", 11);
    here.cut_reads = 1;
    EXPECT_EQ(Read(100000, 0), std::string(100000, 'h'));
    EXPECT_EQ(here.reads, 2);
    file_ = gfs_client_file_close(file_);
    client_ = gfs_client_free(client_);
}

TEST_F(HereTest, AFileThatCannotBeReadIsLeftToTheWorker)
{
    FilesHere here(worker_.local_socket, dir_ + "/file", 11, O_WRONLY);
    EXPECT_EQ(Read(100000, 0), std::string(100000, 's'));
    EXPECT_EQ(here.reads, 2);
    file_ = gfs_client_file_close(file_);
    client_ = gfs_client_free(client_);
}

TEST_F(HereTest, AnotherWorkerAtTheSamePathIsNotAsked)
{
    FilesHere here(worker_.local_socket, dir_ + "/file", 12);
    const std::string data = Read(1000, 7);
    for (size_t i = 0; i < data.size(); i++) {
        ASSERT_EQ(data[i], ByteAt(7 + i));
    }
    EXPECT_EQ(here.reads, 0);
}
