// The system calls that the model has a program make, as they cross the socket between the two.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace real
{

enum class Call : uint8_t {
    Open,
    Close,
    Pread,
    Pwrite,
    Write,
    Ftruncate,
    Fsync,
    Syncfs,
    Fstat,
    Flock,
    LockRange,
    Lstat,
    List,
    Mkdir,
    Rmdir,
    Unlink,
    Rename,
    Link,
    Symlink,
    Readlink,
    Chmod,
    Truncate,
    Setxattr,
};

// The arguments of each kind are in the order that the system call has them.
using Numbers = std::array<int64_t, 5>;
using Texts = std::array<std::string_view, 3>;

// The bytes of the texts follow.
struct RequestHead {
    Call call;
    Numbers numbers;
    std::array<size_t, 3> lengths;
};

// The bytes that the call has read follow.
struct ReplyHead {
    int64_t result;
    size_t length;
};

// `real_model --program UID` becomes that user, and makes the calls that arrive on its standard
// input until that ends. Returns the exit status.
constexpr std::string_view PROGRAM_OPTION = "--program";
int serve_calls(uint32_t uid);

} // namespace real
