// A TCP or Unix stream socket.
#pragma once

#include <sys/socket.h>

#include <deque>

#include "file.h"
#include "network.h"

namespace sim
{

class Socket : public File
{
  public:
    using Rights = std::vector<std::shared_ptr<File>>; // SCM_RIGHTS; each is retained

    Socket(Machine &machine, int address_family) : family(address_family), machine_(machine)
    {
    }

    // A name is a port in decimal, or `inode N` for the file of a Unix socket.
    int bind(const std::string &name);
    void listen()
    {
        is_listening_ = true;
    }
    int accept(std::shared_ptr<Socket> &accepted);
    int connect(Machine &server, const std::string &name);

    ssize_t send(std::span<const iovec> from, int options, Rights rights);
    ssize_t receive(std::span<const iovec> into, int options, Rights *rights);
    int shut_down(int how);
    int take_error()
    {
        return std::exchange(error_, 0);
    }
    void set_timers(); // after a change of `patience` or `keepalive`

    ssize_t read(std::span<const iovec> into, off_t) override
    {
        return receive(into, 0, nullptr);
    }
    ssize_t write(std::span<const iovec> from, off_t) override
    {
        return send(from, 0, {});
    }
    int stat(struct stat &status) override;
    uint32_t events() override;
    void closed() override;

    [[nodiscard]] const Machine *peer_machine() const;

    const int family;
    int port = 0;
    int peer_port = 0;
    Nanos receive_limit = NEVER;
    Nanos send_limit = NEVER;
    Nanos patience = 15 * MINUTE;
    Nanos keepalive = NEVER;
    bool resets_at_close = false;

  private:
    struct Segment {
        std::string bytes;
        size_t taken = 0;
        Rights rights;
    };

    std::shared_ptr<Socket> self()
    {
        return std::static_pointer_cast<Socket>(shared_from_this());
    }
    void attach(std::shared_ptr<Connection> connection, int side);
    void take_connection(Socket &client, const std::shared_ptr<Connection> &connection);
    void transmit(std::string bytes, Rights rights);
    size_t take_bytes(std::span<const iovec> into, Rights *rights);
    int wait_for(uint32_t wanted, int options, Nanos deadline);
    void send_end();

    Machine &machine_;
    std::string name_;
    bool is_listening_ = false;
    std::deque<std::shared_ptr<Socket>> backlog_;

    std::shared_ptr<Connection> connection_;
    int side_ = 0;
    std::weak_ptr<Socket> peer_;
    std::deque<Segment> received_;
    size_t unread_by_peer_ = 0;
    bool is_connected_ = false;
    bool is_broken_ = false;
    bool has_sent_end_ = false;
    bool has_received_end_ = false;
    int error_ = 0;
};

} // namespace sim
