// A blocking client of the data protocol for tests.
#ifndef GFS_TEST_WORKER_DATA_CLIENT_H
#define GFS_TEST_WORKER_DATA_CLIENT_H

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/crc32c.h>
#include <gfs/base/err.h>
#include <gfs/client/data_proto.h>
#include <gfs/ticket/ticket.h>
#include <gfs/tls/tls.h>

class DataClient
{
  public:
    // `from`: another address of the loopback interface is another host for the worker.
    explicit DataClient(uint16_t port, const std::string &from = "127.0.0.1")
    {
        sockaddr_in own = {};
        sockaddr_in addr = {};

        own.sin_family = AF_INET;
        own.sin_addr.s_addr = inet_addr(from.c_str());
        addr.sin_family = AF_INET;
        addr.sin_port = htons(port);
        addr.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        fd_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        [[maybe_unused]] const int bound =
            bind(fd_, reinterpret_cast<sockaddr *>(&own), sizeof(own));
        Connect(reinterpret_cast<sockaddr *>(&addr), sizeof(addr));
    }

    explicit DataClient(const std::string &path)
    {
        sockaddr_un addr = {};

        addr.sun_family = AF_UNIX;
        snprintf(addr.sun_path, sizeof(addr.sun_path), "%s", path.c_str());
        fd_ = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        Connect(reinterpret_cast<sockaddr *>(&addr), sizeof(addr));
    }

    DataClient(const DataClient &) = delete;
    DataClient &operator=(const DataClient &) = delete;

    ~DataClient()
    {
        if (fd_ >= 0) {
            close(fd_);
        }
        gfs_tls_stream_free(stream_);
        gfs_tls_free(tls_);
    }

    // With the certificates of a directory; "": it stays plain text.
    bool StartTls(const std::string &dir, const char *role = "client")
    {
        const gfs_tls_opts opts = {dir.c_str(), role, nullptr};
        int rc = gfs_tls_new(&opts, &tls_, nullptr);

        stream_ = tls_ != nullptr ? gfs_tls_connect(tls_, "worker") : nullptr;
        while (rc == 0 && gfs_tls_handshake(stream_, fd_) < 0) {
            rc = errno == EINTR ? 0 : -1;
        }
        return rc == 0;
    }

    struct Target {
        uint64_t inode_id = 1;
        uint64_t version_id = 1;
        uint64_t file_length = 0;
        uint64_t offset = 0;
        uint32_t length = 0;
        uint32_t mount_id = 1;
        std::string path = "dir/file";
        std::string version = "\"v1\"";
        bool exact = false;
        bool settled = false;
        bool warm = false;
        uint16_t flags = 0;
        gfs_ticket_key key = Key();
    };

    // The key that the masters of tests sign with.
    static gfs_ticket_key Key(uint64_t number = 1)
    {
        return {number, {'t', 'e', 's', 't'}};
    }

    struct Answer {
        bool ok = false; // a frame came
        gfs_data_header header = {};
        std::string body;
        int fd = -1;
        bool matches = false; // the body of a READ has the header's checksum
    };

    // The body of a WRITE, with the checksums of its bytes behind the ticket.
    static std::string WithChecksums(std::string body)
    {
        gfs_data_target target = {};
        gfs_data_checksums checksums = {};

        memcpy(&target, body.data(), std::min(sizeof(target), body.size()));

        const size_t from = std::min(sizeof(target) + target.ticket_len, body.size());
        const size_t len = std::min<size_t>(body.size() - from, GFS_DATA_WRITE_MAX);

        for (size_t at = 0; at < len; at += GFS_DATA_CHUNK) {
            checksums.crcs[at / GFS_DATA_CHUNK] =
                gfs_crc32c(0, &body[from + at], std::min<size_t>(len - at, GFS_DATA_CHUNK));
        }
        return body.insert(from, reinterpret_cast<char *>(&checksums), sizeof(checksums));
    }

    // `request`: the operation that the frame belongs to, for logs.
    static std::string Frame(uint16_t type, uint32_t id, const std::string &plain,
                             uint32_t request = 0)
    {
        const std::string body = type == GFS_DATA_WRITE ? WithChecksums(plain) : plain;
        gfs_data_header h = {};

        h.magic = GFS_DATA_MAGIC;
        h.type = type;
        h.id = id;
        h.request = request;
        h.body_len = static_cast<uint32_t>(body.size());
        return std::string(reinterpret_cast<char *>(&h), sizeof(h)) + body;
    }

    static std::string Body(const Target &t)
    {
        gfs_data_target w = {};
        gfs_ticket ticket = {};
        uint8_t blob[GFS_TICKET_MAX];

        ticket.inode_id = t.inode_id;
        ticket.version_id = t.version_id;
        ticket.length = t.file_length;
        ticket.mount_id = t.mount_id;
        ticket.exact = t.exact;
        ticket.settled = t.settled;
        ticket.warm = t.warm;
        ticket.path = t.path.c_str();
        ticket.version = t.version.c_str();

        int n = gfs_ticket_sign(&t.key, &ticket, blob, sizeof(blob));

        w.offset = t.offset;
        w.length = t.length;
        w.flags = t.flags;
        w.ticket_len = static_cast<uint16_t>(n);
        return std::string(reinterpret_cast<char *>(&w), sizeof(w)) +
               std::string(reinterpret_cast<char *>(blob), static_cast<size_t>(n));
    }

    bool Send(const std::string &bytes)
    {
        size_t sent = 0;

        for (ssize_t n = 1; n > 0 && sent < bytes.size();) {
            n = gfs_tls_send(stream_, fd_, bytes.data() + sent, bytes.size() - sent);
            sent += n > 0 ? static_cast<size_t>(n) : 0;
        }
        return sent == bytes.size();
    }

    bool Request(uint16_t type, uint32_t id, const Target &t)
    {
        return Send(Frame(type, id, Body(t)));
    }

    Answer Receive()
    {
        Answer a;
        char control[CMSG_SPACE(sizeof(int))];
        iovec iov = {&a.header, 1};
        msghdr msg = {};

        msg.msg_iov = &iov;
        msg.msg_iovlen = 1;
        msg.msg_control = control;
        msg.msg_controllen = sizeof(control);
        if (stream_ != nullptr) {
            msg.msg_controllen = 0;
        }
        if (stream_ != nullptr ? !ReadAll(reinterpret_cast<char *>(&a.header), 1)
                               : recvmsg(fd_, &msg, MSG_CMSG_CLOEXEC) != 1) {
            return a;
        }
        for (cmsghdr *c = CMSG_FIRSTHDR(&msg); c != nullptr; c = CMSG_NXTHDR(&msg, c)) {
            if (c->cmsg_type == SCM_RIGHTS) {
                memcpy(&a.fd, CMSG_DATA(c), sizeof(int));
            }
        }
        if (!ReadAll(reinterpret_cast<char *>(&a.header) + 1, sizeof(a.header) - 1)) {
            return a;
        }
        a.body.resize(a.header.body_len);
        a.ok = ReadAll(&a.body[0], a.body.size());
        a.matches = gfs_crc32c(0, a.body.data(), a.body.size()) == a.header.checksum;
        return a;
    }

    Answer Call(uint16_t type, uint32_t id, const Target &t)
    {
        Request(type, id, t);
        return Receive();
    }

    // True when the worker ends the connection.
    bool Closed()
    {
        char byte;

        return !ReadAll(&byte, 1);
    }

    bool Connected() const
    {
        return connected_;
    }

    int fd() const
    {
        return fd_;
    }

  private:
    void Connect(const sockaddr *addr, socklen_t len)
    {
        connected_ = connect(fd_, addr, len) == 0;
    }

    bool ReadAll(char *p, size_t len)
    {
        while (len > 0) {
            ssize_t n = gfs_tls_recv(stream_, fd_, p, len);

            if (n < 0 && errno == EINTR) {
                continue;
            }
            if (n <= 0) {
                return false;
            }
            p += n;
            len -= static_cast<size_t>(n);
        }
        return true;
    }

    int fd_ = -1;
    gfs_tls *tls_ = nullptr;
    gfs_tls_stream *stream_ = nullptr;
    bool connected_ = false;
};

#endif
