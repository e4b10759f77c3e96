// poll, level-triggered epoll, and eventfd.
#include <fcntl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <cstring>

#include "file.h"

using namespace sim;

namespace
{

constexpr uint32_t ALWAYS_REPORTED = POLLERR | POLLHUP;

uint64_t watchers_added = 0;

Nanos deadline_in(int milliseconds)
{
    return milliseconds < 0 ? NEVER : now() + milliseconds * MILLISECOND;
}

class Counter : public File
{
  public:
    explicit Counter(uint64_t value) : value_(value)
    {
    }

    ssize_t read(std::span<const iovec> into, off_t) override
    {
        while (value_ == 0) {
            if ((flags & O_NONBLOCK) != 0) {
                return -EAGAIN;
            }
            waiters.wait();
        }
        std::memcpy(into[0].iov_base, &value_, sizeof value_);
        value_ = 0;
        return sizeof value_;
    }

    ssize_t write(std::span<const iovec> from, off_t) override
    {
        uint64_t more = 0;
        std::memcpy(&more, from[0].iov_base, sizeof more);
        value_ += more;
        changed();
        return sizeof more;
    }

    uint32_t events() override
    {
        return value_ > 0 ? POLLIN | POLLOUT : POLLOUT;
    }

  private:
    uint64_t value_;
};

class Epoll : public File
{
  public:
    int control(int operation, int fd, const epoll_event *event)
    {
        const auto file = file_of(fd);
        if (!file) {
            return -EBADF;
        }

        const auto found = interests_.find(fd);
        const bool is_known = found != interests_.end() && found->second.file == file;
        if (is_known == (operation == EPOLL_CTL_ADD)) {
            return is_known ? -EEXIST : -ENOENT;
        }
        if (operation == EPOLL_CTL_DEL) {
            file->watchers.erase(number_);
            interests_.erase(found);
            return 0;
        }
        if ((event->events & (EPOLLET | EPOLLONESHOT | EPOLLEXCLUSIVE)) != 0) {
            unsupported("epoll that is not level-triggered");
        }

        interests_[fd] = {file, *event};
        file->watchers[number_] = [this] { changed(); };
        if ((file->events() & (event->events | ALWAYS_REPORTED)) != 0) {
            changed();
        }
        return 0;
    }

    int wait(std::span<epoll_event> out, Nanos deadline)
    {
        for (;;) {
            const int count = collect(out);
            if (count > 0 || deadline <= now() || !waiters.wait(deadline)) {
                return count;
            }
        }
    }

    uint32_t events() override
    {
        epoll_event one;
        return collect({&one, 1}) > 0 ? POLLIN : 0;
    }

    void closed() override
    {
        for (const auto &[fd, interest] : std::exchange(interests_, {})) {
            interest.file->watchers.erase(number_);
        }
    }

  private:
    struct Interest {
        std::shared_ptr<File> file;
        epoll_event event;
    };

    int collect(std::span<epoll_event> out)
    {
        size_t count = 0;
        for (auto next = interests_.begin(); next != interests_.end() && count < out.size();) {
            const auto here = next++;
            const auto &[file, event] = here->second;
            if (file->is_closed()) {
                file->watchers.erase(number_);
                interests_.erase(here);
            } else if (const uint32_t bits = file->events() & (event.events | ALWAYS_REPORTED)) {
                out[count++] = {bits, event.data};
            }
        }
        if (count > 1) {
            std::swap(out[0], out[random_below(count)]);
        }
        return static_cast<int>(count);
    }

    const uint64_t number_ = ++watchers_added;
    std::map<int, Interest> interests_;
};

int check(std::span<pollfd> entries)
{
    int count = 0;
    for (pollfd &entry : entries) {
        const auto file = file_of(entry.fd);
        const uint32_t wanted = static_cast<uint16_t>(entry.events) | ALWAYS_REPORTED;
        const uint32_t absent = entry.fd < 0 ? 0 : POLLNVAL;
        entry.revents = static_cast<short>(file ? file->events() & wanted : absent);
        count += entry.revents != 0 ? 1 : 0;
    }
    return count;
}

int wait_for_events(std::span<pollfd> entries, Nanos deadline)
{
    const auto waiters = std::make_shared<Waiters>();
    const uint64_t number = ++watchers_added;
    std::vector<std::shared_ptr<File>> files;
    int result = 0;

    for (const pollfd &entry : entries) {
        if (const auto file = file_of(entry.fd)) {
            file->watchers[number] = [waiters] { waiters->wake_all(); };
            files.push_back(file);
        }
    }
    while (result == 0 && waiters->wait(deadline)) {
        result = take_interruption() ? -EINTR : check(entries);
    }
    for (const auto &file : files) {
        file->watchers.erase(number);
    }
    return result;
}

} // namespace

SIM_LIBC(int, poll, (pollfd * entries, nfds_t count, int milliseconds))
{
    SIM_OR_HOST(poll, entries, count, milliseconds)
    const int ready = check({entries, count});
    if (ready > 0 || milliseconds == 0) {
        return ready;
    }
    return libc_result(wait_for_events({entries, count}, deadline_in(milliseconds)));
}

SIM_LIBC(int, eventfd, (unsigned value, int flags))
{
    SIM_OR_HOST(eventfd, value, flags)
    if ((flags & EFD_SEMAPHORE) != 0) {
        unsupported("EFD_SEMAPHORE");
    }
    const auto counter = std::make_shared<Counter>(value);
    counter->flags = O_RDWR | (flags & O_NONBLOCK);
    return install(*current_process(), counter, flags);
}

SIM_LIBC(int, epoll_create1, (int flags))
{
    SIM_OR_HOST(epoll_create1, flags)
    return install(*current_process(), std::make_shared<Epoll>(), flags);
}

SIM_LIBC(int, epoll_ctl, (int epoll, int operation, int fd, epoll_event *event))
{
    SIM_OR_HOST(epoll_ctl, epoll, operation, fd, event)
    const auto file = file_as<Epoll>(epoll);
    return libc_result(file ? file->control(operation, fd, event) : -EBADF);
}

SIM_LIBC(int, epoll_wait, (int epoll, epoll_event *out, int count, int milliseconds))
{
    SIM_OR_HOST(epoll_wait, epoll, out, count, milliseconds)
    const auto file = file_as<Epoll>(epoll);
    const std::span room(out, static_cast<size_t>(count));
    return libc_result(file ? file->wait(room, deadline_in(milliseconds)) : -EBADF);
}

// Pipes serve only to splice into /dev/fuse, which the simulated kernel does not offer.
SIM_LIBC(int, pipe2, (int *fds, int flags))
{
    SIM_OR_HOST(pipe2, fds, flags)
    return libc_result(-EMFILE);
}
