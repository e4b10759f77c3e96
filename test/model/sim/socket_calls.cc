// The C library's calls on sockets. The simulated machines have IPv4 only, and no name server.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/un.h>

#include <cstring>

#include "disk.h"
#include "socket.h"

using namespace sim;

namespace
{

// Calls the action with the socket of the descriptor.
template <typename Action> auto with_socket(int fd, Action action)
{
    const auto socket = file_as<Socket>(fd);
    using Result = decltype(action(*socket));
    return libc_result<Result>(socket ? action(*socket) : -ENOTSOCK);
}

// Calls the action with the socket's name, for which `find_file` creates or finds a Unix socket's file.
template <typename Action>
int with_name(const sockaddr *address, int64_t (*find_file)(const char *), Action action)
{
    if (address->sa_family != AF_UNIX) {
        return action(
            std::to_string(ntohs(reinterpret_cast<const sockaddr_in *>(address)->sin_port)));
    }
    const int64_t inode = find_file(reinterpret_cast<const sockaddr_un *>(address)->sun_path);
    return inode < 0 ? static_cast<int>(inode) : action(model::format("inode {}", inode));
}

Machine *machine_of(const sockaddr *address)
{
    Machine &here = *current_process()->machine;
    if (address->sa_family == AF_UNIX) {
        return &here;
    }
    return machine_with_address(inet_ntoa(reinterpret_cast<const sockaddr_in *>(address)->sin_addr),
                                here);
}

int tell_address(const Socket &socket, const Machine *machine, int port, void *out, socklen_t *size)
{
    if (machine == nullptr) {
        return -ENOTCONN;
    }

    sockaddr_in address = {};
    address.sin_family = static_cast<sa_family_t>(socket.family);
    if (socket.family == AF_INET) {
        address.sin_port = htons(static_cast<uint16_t>(port));
        inet_pton(AF_INET, machine->address.c_str(), &address.sin_addr);
    }
    std::memcpy(out, &address, std::min<size_t>(*size, sizeof address));
    *size = sizeof address;
    return 0;
}

int set_option(Socket &socket, int level, int name, const void *value)
{
    const int number = *static_cast<const int *>(value);

    if (level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO)) {
        const auto *time = static_cast<const timeval *>(value);
        const Nanos limit = time->tv_sec * SECOND + time->tv_usec * MICROSECOND;
        (name == SO_RCVTIMEO ? socket.receive_limit : socket.send_limit) =
            limit > 0 ? limit : NEVER;
    } else if (level == SOL_SOCKET && name == SO_LINGER) {
        socket.resets_at_close = number != 0;
    } else if (level == IPPROTO_TCP && name == TCP_KEEPIDLE) {
        socket.keepalive = number * SECOND;
    } else if (level == IPPROTO_TCP && name == TCP_USER_TIMEOUT && number > 0) {
        socket.patience = number * MILLISECOND;
    }
    socket.set_timers();
    return 0;
}

int get_option(Socket &socket, int level, int name, void *value)
{
    if (level == SOL_SOCKET && name == SO_ERROR) {
        *static_cast<int *>(value) = socket.take_error();
    } else if (level == SOL_SOCKET && name == SO_PEERCRED) {
        *static_cast<ucred *>(value) = {};
    } else {
        unsupported(model::format("getsockopt({}, {})", level, name));
    }
    return 0;
}

// The keeper's control socket is a file of another kind.
ssize_t send_message(int fd, const msghdr &message, int options)
{
    const auto file = file_of(fd);
    const std::span<const iovec> parts(message.msg_iov, message.msg_iovlen);
    auto *socket = dynamic_cast<Socket *>(file.get());
    if (socket == nullptr) {
        return file ? file->write(parts, -1) : -EBADF;
    }

    Socket::Rights rights;
    if (const cmsghdr *control = CMSG_FIRSTHDR(&message)) {
        const size_t count = (control->cmsg_len - CMSG_LEN(0)) / sizeof(int);
        for (const int passed : std::span(reinterpret_cast<const int *>(control + 1), count)) {
            rights.push_back(file_of(passed));
            rights.back()->retain();
        }
    }
    return socket->send(parts, options, std::move(rights));
}

void pass_rights(const Socket::Rights &rights, msghdr &message)
{
    const size_t bytes = rights.size() * sizeof(int);
    const bool fits = !rights.empty() && message.msg_controllen >= CMSG_LEN(bytes);

    if (fits) {
        auto *control = static_cast<cmsghdr *>(message.msg_control);
        auto *fds = reinterpret_cast<int *>(control + 1);
        control->cmsg_len = CMSG_LEN(bytes);
        control->cmsg_level = SOL_SOCKET;
        control->cmsg_type = SCM_RIGHTS;
        for (const auto &file : rights) {
            *fds++ = install(*current_process(), file, O_CLOEXEC);
        }
    }
    message.msg_controllen = fits ? CMSG_LEN(bytes) : 0;
    message.msg_flags = fits || rights.empty() ? 0 : MSG_CTRUNC;
    for (const auto &file : rights) {
        file->release();
    }
}

ssize_t receive_message(int fd, msghdr &message, int options)
{
    const auto file = file_of(fd);
    const std::span<const iovec> parts(message.msg_iov, message.msg_iovlen);
    auto *socket = dynamic_cast<Socket *>(file.get());
    Socket::Rights rights;

    if (!file) {
        return -EBADF;
    }
    const ssize_t result =
        socket != nullptr ? socket->receive(parts, options, &rights) : file->read(parts, -1);
    pass_rights(rights, message);
    return result;
}

msghdr message_of(iovec &part)
{
    msghdr message = {};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    return message;
}

} // namespace

SIM_LIBC(int, socket, (int family, int type, int protocol))
{
    SIM_OR_HOST(socket, family, type, protocol)
    if (family != AF_INET && family != AF_UNIX) {
        return libc_result(-EAFNOSUPPORT);
    }
    const auto socket = std::make_shared<Socket>(*current_process()->machine, family);
    socket->flags = O_RDWR | (type & SOCK_NONBLOCK);
    return install(*current_process(), socket, type);
}

SIM_LIBC(int, bind, (int fd, const sockaddr *address, socklen_t size))
{
    SIM_OR_HOST(bind, fd, address, size)
    return with_socket(fd, [&](Socket &socket) {
        return with_name(address, create_socket_file,
                         [&](const std::string &name) { return socket.bind(name); });
    });
}

SIM_LIBC(int, listen, (int fd, int backlog))
{
    SIM_OR_HOST(listen, fd, backlog)
    return with_socket(fd, [](Socket &socket) {
        socket.listen();
        return 0;
    });
}

SIM_LIBC(int, accept4, (int fd, sockaddr *address, socklen_t *size, int flags))
{
    SIM_OR_HOST(accept4, fd, address, size, flags)
    return with_socket(fd, [&](Socket &listener) {
        std::shared_ptr<Socket> socket;
        if (const int result = listener.accept(socket); result < 0) {
            return result;
        }
        socket->flags = O_RDWR | (flags & SOCK_NONBLOCK);
        if (address != nullptr) {
            tell_address(*socket, socket->peer_machine(), socket->peer_port, address, size);
        }
        return install(*current_process(), socket, flags);
    });
}

SIM_LIBC(int, connect, (int fd, const sockaddr *address, socklen_t size))
{
    SIM_OR_HOST(connect, fd, address, size)
    return with_socket(fd, [&](Socket &socket) {
        Machine *server = machine_of(address);
        return with_name(address, find_socket_file, [&](const std::string &name) {
            return server != nullptr ? socket.connect(*server, name) : -EHOSTUNREACH;
        });
    });
}

SIM_LIBC(int, shutdown, (int fd, int how))
{
    SIM_OR_HOST(shutdown, fd, how)
    return with_socket(fd, [&](Socket &socket) { return socket.shut_down(how); });
}

SIM_LIBC(int, getsockname, (int fd, sockaddr *address, socklen_t *size))
{
    SIM_OR_HOST(getsockname, fd, address, size)
    return with_socket(fd, [&](Socket &socket) {
        return tell_address(socket, current_process()->machine, socket.port, address, size);
    });
}

SIM_LIBC(int, getpeername, (int fd, sockaddr *address, socklen_t *size))
{
    SIM_OR_HOST(getpeername, fd, address, size)
    return with_socket(fd, [&](Socket &socket) {
        return tell_address(socket, socket.peer_machine(), socket.peer_port, address, size);
    });
}

SIM_LIBC(int, setsockopt, (int fd, int level, int name, const void *value, socklen_t size))
{
    SIM_OR_HOST(setsockopt, fd, level, name, value, size)
    return with_socket(fd, [&](Socket &socket) { return set_option(socket, level, name, value); });
}

SIM_LIBC(int, getsockopt, (int fd, int level, int name, void *value, socklen_t *size))
{
    SIM_OR_HOST(getsockopt, fd, level, name, value, size)
    return with_socket(fd, [&](Socket &socket) { return get_option(socket, level, name, value); });
}

SIM_LIBC(ssize_t, sendmsg, (int fd, const msghdr *message, int options))
{
    SIM_OR_HOST(sendmsg, fd, message, options)
    return libc_result(send_message(fd, *message, options));
}

SIM_LIBC(ssize_t, send, (int fd, void *bytes, size_t size, int options))
{
    SIM_OR_HOST(send, fd, bytes, size, options)
    iovec part = {bytes, size};
    return libc_result(send_message(fd, message_of(part), options));
}

SIM_LIBC(ssize_t, recvmsg, (int fd, msghdr *message, int options))
{
    SIM_OR_HOST(recvmsg, fd, message, options)
    return libc_result(receive_message(fd, *message, options));
}

SIM_LIBC(ssize_t, recv, (int fd, void *bytes, size_t size, int options))
{
    SIM_OR_HOST(recv, fd, bytes, size, options)
    iovec part = {bytes, size};
    msghdr message = message_of(part);
    return libc_result(receive_message(fd, message, options));
}

SIM_LIBC(ssize_t, __recv_chk, (int fd, void *bytes, size_t size, size_t, int options))
{
    return sim_recv(fd, bytes, size, options);
}

// The original parses numbers without the kernel, unless it has several results to sort.
SIM_LIBC(int, getaddrinfo,
         (const char *host, const char *service, const addrinfo *hints, addrinfo **out))
{
    static auto *const original =
        reinterpret_cast<decltype(&sim_getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
    if (current_process() == nullptr) {
        return original(host, service, hints, out);
    }

    addrinfo numeric = {};
    numeric.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    numeric.ai_socktype = SOCK_STREAM;
    numeric.ai_family = hints != nullptr ? hints->ai_family : AF_UNSPEC;
    return original(host != nullptr ? host : "0.0.0.0", service, &numeric, out);
}
