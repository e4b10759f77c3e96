// A TCP proxy before a worker's data port, which counts, holds, cuts or damages the answers.
#ifndef GFS_TEST_WORKER_FANOUT_LINK_H
#define GFS_TEST_WORKER_FANOUT_LINK_H

#include <poll.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <thread>
#include <vector>

#include "support/net.h"

class Link
{
  public:
    static constexpr uint64_t kNever = UINT64_MAX;

    explicit Link(uint16_t to) : to_(to), listener_(Listen(&port_)), acceptor_([this] { Accept(); })
    {
    }

    ~Link()
    {
        stop_ = true;
        acceptor_.join();
        for (std::thread &thread : connections_) {
            thread.join();
        }
        close(listener_);
    }

    uint16_t port() const
    {
        return port_;
    }

    std::atomic<uint64_t> sent{0};           // bytes of answers, on all connections
    std::atomic<uint64_t> hold_from{kNever}; // no connection carries more bytes of answers
    std::atomic<uint64_t> flip_at{kNever};   // this byte of `sent` is damaged
    std::atomic<bool> cut{false};            // all connections end, also new ones

  private:
    static constexpr int kPollMs = 5;

    void Accept()
    {
        while (!stop_) {
            pollfd waiting = {listener_, POLLIN, 0};
            const int fd = poll(&waiting, 1, kPollMs) > 0
                               ? accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)
                               : -1;

            if (fd >= 0) {
                connections_.emplace_back([this, fd] { Serve(fd); });
            }
        }
    }

    // False: one side has closed.
    bool Forward(int from, int to, uint64_t most, uint64_t *answered)
    {
        std::array<char, 65536> bytes;
        const ssize_t n = recv(from, bytes.data(), std::min<uint64_t>(bytes.size(), most), 0);

        if (n <= 0) {
            return false;
        }
        if (answered != nullptr) {
            const uint64_t at = flip_at - sent.fetch_add(static_cast<uint64_t>(n));

            *answered += static_cast<uint64_t>(n);
            if (at < static_cast<uint64_t>(n)) {
                bytes[at] = static_cast<char>(~bytes[at]);
            }
        }
        return send(to, bytes.data(), static_cast<size_t>(n), MSG_NOSIGNAL) == n;
    }

    void Serve(int caller)
    {
        const int worker = Connect(to_);
        uint64_t answered = 0;

        for (bool open = worker >= 0; open && !stop_ && !cut;) {
            const uint64_t limit = hold_from;
            const uint64_t room = limit > answered ? limit - answered : 0;
            std::array<pollfd, 2> fds = {
                {{caller, POLLIN, 0}, {room > 0 ? worker : -1, POLLIN, 0}}};

            poll(fds.data(), fds.size(), kPollMs);
            open = (fds[0].revents == 0 || Forward(caller, worker, kNever, nullptr)) &&
                   (fds[1].revents == 0 || cut || Forward(worker, caller, room, &answered));
        }
        close(caller);
        if (worker >= 0) {
            close(worker);
        }
    }

    const uint16_t to_;
    uint16_t port_ = 0;
    const int listener_;
    std::atomic<bool> stop_{false};
    std::vector<std::thread> connections_;
    std::thread acceptor_;
};

#endif
