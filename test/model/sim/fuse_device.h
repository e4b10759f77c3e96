// Linux's side of /dev/fuse: the queues of one connection, and the wire protocol.
#pragma once

#include <linux/fuse.h>

#include <algorithm>
#include <cstring>
#include <deque>

#include "file.h"

namespace sim::fuse
{

constexpr int64_t PAGE = 4096;
constexpr uint32_t MAX_READ = 1 << 20; // the mount option

template <typename Struct> std::string encode(const Struct &value)
{
    return {reinterpret_cast<const char *>(&value), sizeof(value)};
}

inline std::string encode_name(const std::string &name)
{
    return name + '\0';
}

// Fields that lie beyond the end of the bytes are zero.
template <typename Struct> Struct decode(std::string_view bytes, size_t offset = 0)
{
    Struct value{};
    if (offset < bytes.size()) {
        std::memcpy(&value, bytes.data() + offset, std::min(sizeof(value), bytes.size() - offset));
    }
    return value;
}

struct Credentials {
    uint32_t uid = 0; // also the group
    uint32_t pid = 0;
};

struct Reply {
    int error = 0; // 0 or -errno
    std::string body;

    template <typename Struct> [[nodiscard]] Struct as() const
    {
        return decode<Struct>(body);
    }
};

class Device : public File
{
  public:
    ssize_t read(std::span<const iovec> into, off_t offset) override;
    ssize_t write(std::span<const iovec> from, off_t offset) override;
    int stat(struct stat &status) override;
    uint32_t events() override;

    // Begins the connection, or begins it again before attach(). Returns the INIT request, which
    // counts as read.
    std::string take_init();
    // Lets callers in, after INIT was answered.
    void attach();
    // Fails all requests, now and later.
    void abort();
    [[nodiscard]] bool is_aborted() const
    {
        return is_aborted_;
    }

    // Blocks until the client has answered. A successful reply outside the sizes becomes EIO.
    Reply call(Credentials caller, fuse_opcode opcode, uint64_t node, std::string_view body,
               size_t min_reply = 0, size_t max_reply = 0);
    // No thread waits for the reply. The request holds `pinned` until then.
    void send_in_background(fuse_opcode opcode, uint64_t node, std::string_view body,
                            std::shared_ptr<void> pinned);
    void forget(uint64_t node, uint64_t lookups);

    [[nodiscard]] bool has(uint32_t init_flag) const
    {
        return (init_.flags & init_flag) != 0;
    }
    [[nodiscard]] int64_t max_write() const
    {
        return init_.max_write;
    }
    [[nodiscard]] int64_t max_pages() const
    {
        return has(FUSE_MAX_PAGES) ? init_.max_pages : 32;
    }

    // Gets the notifications that concern inodes, and returns 0 or -errno without blocking.
    std::function<int(int code, std::string_view body)> on_notification;

  private:
    struct Request {
        fuse_in_header header{};
        std::string body;
        std::optional<Reply> reply;
        std::shared_ptr<void> pinned;
        Waiters answered;
    };

    std::shared_ptr<Request> new_request(Credentials caller, fuse_opcode opcode, uint64_t node,
                                         std::string_view body);
    std::shared_ptr<Request> take_forgets();
    int answer(const fuse_out_header &header, std::string body);
    void resend();

    std::deque<std::shared_ptr<Request>> pending_;
    std::map<uint64_t, std::shared_ptr<Request>> processing_; // by unique
    std::deque<fuse_forget_one> forgets_;
    uint64_t last_unique_ = 0;
    fuse_init_out init_{};
    bool is_attached_ = false;
    bool is_aborted_ = false;
    Waiters attached_;
};

} // namespace sim::fuse
