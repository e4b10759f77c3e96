// An owned file descriptor, and whole transfers on a stream socket.
#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <string_view>
#include <utility>

namespace real
{

class Descriptor
{
  public:
    Descriptor() = default;
    explicit Descriptor(int fd) : fd_(fd)
    {
    }
    Descriptor(Descriptor &&other) noexcept : fd_(std::exchange(other.fd_, -1))
    {
    }
    Descriptor &operator=(Descriptor &&other) noexcept
    {
        std::swap(fd_, other.fd_);
        return *this;
    }
    ~Descriptor()
    {
        if (fd_ >= 0) {
            close(fd_);
        }
    }

    [[nodiscard]] int get() const
    {
        return fd_;
    }

  private:
    int fd_ = -1;
};

// Both are false when the peer has gone.
inline bool send_all(int socket, std::string_view bytes)
{
    while (!bytes.empty()) {
        const ssize_t sent = send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
        if (sent < 0) {
            return false;
        }
        bytes.remove_prefix(sent);
    }
    return true;
}

inline bool receive_all(int socket, void *buffer, size_t length)
{
    for (size_t done = 0; done < length;) {
        const ssize_t got = recv(socket, static_cast<char *>(buffer) + done, length - done, 0);
        if (got <= 0) {
            return false;
        }
        done += got;
    }
    return true;
}

} // namespace real
