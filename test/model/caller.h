// A program whose calls go into the history, and have to return.
#pragma once

#include <cerrno>

#include "world.h"

namespace model
{

class Scenario;

// The result of every call that ends after its program has died.
constexpr int DIED = -EOWNERDEAD;

// The call gave no answer about the file system's state, unlike ENOENT. It may have taken effect.
bool is_failure(int64_t result);
std::string result_name(int64_t result);

class Caller
{
  public:
    Caller(Scenario &scenario, int its_node, uint32_t its_uid);

    [[nodiscard]] bool is_alive() const;

    int open(const std::string &path, int flags, uint32_t mode = 0644);
    int close(int fd);
    // Closes a descriptor whose result no longer matters.
    void discard(int fd);
    // These return 0 when they have transferred everything. A negative offset appends.
    int read(int fd, int64_t offset, int64_t length, std::string &bytes);
    int read_all(int fd, std::string &bytes);
    int write(int fd, int64_t offset, std::string_view bytes, const std::string &label);
    int ftruncate(int fd, int64_t length);
    int fsync(int fd);
    int syncfs(int fd);
    int fstat(int fd, Attributes &attributes);
    int flock(int fd, int operation);
    int lock_range(int fd, int type, int64_t start, int64_t length, bool wait);

    int lstat(const std::string &path, Attributes &attributes);
    int list(const std::string &path, std::vector<std::string> &names); // sorted
    int mkdir(const std::string &path, uint32_t mode = 0755);
    int rmdir(const std::string &path);
    int unlink(const std::string &path);
    int rename(const std::string &from, const std::string &to, unsigned flags = 0);
    int link(const std::string &from, const std::string &to);
    int symlink(const std::string &target, const std::string &path);
    int readlink(const std::string &path, std::string &target);
    int chmod(const std::string &path, uint32_t mode);
    int setxattr(const std::string &path, const std::string &name, const std::string &value);

    // Each is a few calls, and returns 0 or the first error.
    int read_file(const std::string &path, std::string &bytes);
    int write_file(const std::string &path, int flags, std::string_view bytes, bool sync);
    int sync_directory(const std::string &path);
    int remove_tree(const std::string &path); // succeeds if the path is missing

    const int node;
    const uint32_t uid;
    std::string failed_call; // the last one that returned an error
    Nanos failed_call_begin = 0;

  private:
    int call(const std::string &what, const std::function<int64_t()> &make,
             const std::function<std::string()> &answer = nullptr);

    Scenario &scenario_;
    std::unique_ptr<Program> program_;
};

} // namespace model
