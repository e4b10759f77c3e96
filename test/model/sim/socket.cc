#include "socket.h"

#include <fcntl.h>
#include <poll.h>

#include "thread.h"

namespace sim
{

namespace
{

constexpr size_t WINDOW = 2 << 20;

std::map<std::pair<int, std::string>, Socket *> bound; // by machine and name

int unused_port()
{
    static int count = 0;
    return 32768 + count++ % 28000;
}

Nanos deadline_in(Nanos limit)
{
    return limit == NEVER ? NEVER : now() + limit;
}

void release_all(const Socket::Rights &rights)
{
    for (const auto &file : rights) {
        file->release();
    }
}

} // namespace

int Socket::bind(const std::string &name)
{
    name_ = name == "0" ? std::to_string(unused_port()) : name;
    if (!bound.try_emplace({machine_.number, name_}, this).second) {
        name_.clear();
        return -EADDRINUSE;
    }
    port = family == AF_UNIX ? 0 : std::stoi(name_);
    return 0;
}

int Socket::accept(std::shared_ptr<Socket> &accepted)
{
    if (const int result = wait_for(POLLIN, 0, NEVER); result < 0) {
        return result;
    }
    if (backlog_.empty()) {
        return -EINVAL;
    }
    accepted = std::move(backlog_.front());
    backlog_.pop_front();
    return 0;
}

void Socket::attach(std::shared_ptr<Connection> connection, int side)
{
    connection_ = std::move(connection);
    side_ = side;
    connection_->open(side);
    connection_->ends[side].broken = [this](int error) {
        is_broken_ = true;
        error_ = error;
        changed();
    };
    set_timers();
}

void Socket::set_timers()
{
    if (connection_) {
        connection_->ends[side_].patience = patience;
        connection_->ends[side_].keepalive = keepalive;
    }
}

void Socket::take_connection(Socket &client, const std::shared_ptr<Connection> &connection)
{
    const auto accepted = std::make_shared<Socket>(machine_, family);

    accepted->attach(connection, Connection::SERVER);
    accepted->is_connected_ = true;
    accepted->port = port;
    accepted->peer_port = client.port;
    accepted->peer_ = client.self();
    client.peer_ = accepted;
    client.peer_port = port;
    backlog_.push_back(accepted);
    changed();
}

int Socket::connect(Machine &server, const std::string &name)
{
    const auto listener = [&server, name]() -> Socket * {
        const auto found = bound.find({server.number, name});
        return found != bound.end() && found->second->is_listening_ ? found->second : nullptr;
    };

    if (family == AF_UNIX) {
        if (listener() == nullptr) {
            return -ECONNREFUSED;
        }
        attach(Connection::create(machine_, server), Connection::CLIENT);
        listener()->take_connection(*this, connection_);
        is_connected_ = true;
        return 0;
    }

    port = unused_port();
    attach(Connection::create(machine_, server), Connection::CLIENT);
    connection_->connect([client = self(), listener] {
        if (listener() != nullptr && !client->is_closed()) {
            listener()->take_connection(*client, client->connection_);
            client->connection_->send(Connection::SERVER, 0, [client] {
                client->is_connected_ = true;
                client->changed();
            });
        }
    });
    return wait_for(POLLOUT, 0, deadline_in(send_limit)) < 0 ? -EINPROGRESS : -take_error();
}

int Socket::wait_for(uint32_t wanted, int options, Nanos deadline)
{
    const bool may_block = (flags & O_NONBLOCK) == 0 && (options & MSG_DONTWAIT) == 0;
    while ((events() & (wanted | POLLHUP)) == 0) {
        if (!may_block || !waiters.wait(deadline)) {
            return -EAGAIN;
        }
    }
    return 0;
}

void Socket::transmit(std::string bytes, Rights rights)
{
    const size_t size = bytes.size();
    unread_by_peer_ += size;
    connection_->send(
        side_, size,
        [peer = peer_, bytes = std::move(bytes), rights = std::move(rights)]() mutable {
            const auto socket = peer.lock();
            socket->received_.push_back({std::move(bytes), 0, std::move(rights)});
            socket->changed();
        });
}

ssize_t Socket::send(std::span<const iovec> from, int options, Rights rights)
{
    const Nanos deadline = deadline_in(send_limit);
    const size_t size = total_size(from);
    size_t done = 0;
    int result = 0;

    maybe_preempt();
    while (done < size && (result = wait_for(POLLOUT, options, deadline)) == 0) {
        if (!is_connected_ || is_broken_ || has_sent_end_) {
            result = error_ != 0 ? -take_error() : -EPIPE;
            break;
        }

        const size_t part = std::min(size - done, WINDOW - unread_by_peer_);
        std::string bytes;
        bytes.reserve(part);
        size_t skip = done;
        for (const iovec &piece : from) {
            const std::string_view view(static_cast<const char *>(piece.iov_base), piece.iov_len);
            bytes += view.substr(std::min(skip, view.size()), part - bytes.size());
            skip -= std::min(skip, view.size());
        }
        transmit(std::move(bytes), std::exchange(rights, {}));
        done += part;
    }
    release_all(rights);
    return done > 0 ? static_cast<ssize_t>(done) : result;
}

// Descriptors arrive with the first byte of their segment, and a read does not go beyond it.
size_t Socket::take_bytes(std::span<const iovec> into, Rights *rights)
{
    size_t done = 0;
    for (const iovec &part : into) {
        for (size_t filled = 0; filled < part.iov_len;) {
            if (received_.empty()) {
                return done;
            }
            Segment &segment = received_.front();
            const bool had_rights = !segment.rights.empty();
            if (had_rights && rights != nullptr) {
                *rights = std::exchange(segment.rights, {});
            }
            release_all(std::exchange(segment.rights, {}));

            const size_t count = segment.bytes.copy(static_cast<char *>(part.iov_base) + filled,
                                                    part.iov_len - filled, segment.taken);
            filled += count;
            done += count;
            segment.taken += count;
            if (segment.taken == segment.bytes.size()) {
                received_.pop_front();
            }
            if (had_rights) {
                return done;
            }
        }
    }
    return done;
}

ssize_t Socket::receive(std::span<const iovec> into, int options, Rights *rights)
{
    maybe_preempt();
    if (const int result = wait_for(POLLIN, options, deadline_in(receive_limit)); result < 0) {
        return result;
    }
    if (received_.empty()) {
        return has_received_end_ ? 0 : -take_error();
    }
    if ((options & MSG_PEEK) != 0) {
        const Segment &segment = received_.front();
        return static_cast<ssize_t>(
            scatter(std::string_view(segment.bytes).substr(segment.taken), into));
    }

    const size_t count = take_bytes(into, rights);
    if (const auto peer = peer_.lock()) {
        const bool was_full = (peer->events() & POLLOUT) == 0;
        peer->unread_by_peer_ -= count;
        if (was_full) {
            peer->changed();
        }
    }
    return static_cast<ssize_t>(count);
}

void Socket::send_end()
{
    if (!std::exchange(has_sent_end_, true)) {
        connection_->send(side_, 0, [peer = peer_] {
            peer.lock()->has_received_end_ = true;
            peer.lock()->changed();
        });
    }
}

int Socket::shut_down(int how)
{
    if (!is_connected_ && !is_listening_) {
        return -ENOTCONN;
    }
    if (is_listening_) {
        is_listening_ = false;
    } else if (how != SHUT_RD) {
        send_end();
    }
    has_received_end_ = has_received_end_ || how != SHUT_WR;
    changed();
    return 0;
}

int Socket::stat(struct stat &status)
{
    status = {};
    status.st_mode = S_IFSOCK | 0777;
    return 0;
}

uint32_t Socket::events()
{
    if (is_listening_) {
        return backlog_.empty() ? 0 : POLLIN;
    }
    if (is_broken_ || !connection_) {
        return POLLIN | POLLOUT | POLLHUP | POLLRDHUP | (error_ != 0 ? POLLERR : 0);
    }

    uint32_t bits = received_.empty() ? 0 : POLLIN;
    bits |= has_received_end_ ? POLLIN | POLLRDHUP : 0;
    bits |= has_received_end_ && has_sent_end_ ? POLLHUP : 0;
    bits |= is_connected_ && (unread_by_peer_ <= WINDOW / 2 || has_sent_end_) ? POLLOUT : 0;
    return bits;
}

void Socket::closed()
{
    if (!name_.empty()) {
        bound.erase({machine_.number, name_});
    }
    for (const auto &waiting : std::exchange(backlog_, {})) {
        waiting->connection_->reset(Connection::SERVER);
    }
    if (!connection_) {
        return;
    }

    if (resets_at_close || !received_.empty() || !is_connected_) {
        connection_->reset(side_);
    } else {
        send_end();
        connection_->close(side_);
    }
    for (const Segment &segment : std::exchange(received_, {})) {
        release_all(segment.rights);
    }
}

const Machine *Socket::peer_machine() const
{
    return is_connected_ ? connection_->ends[1 - side_].machine : nullptr;
}

} // namespace sim
