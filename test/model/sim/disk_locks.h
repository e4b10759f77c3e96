// The advisory locks of one file. Methods return 0 or -errno.
#pragma once

#include <fcntl.h>

#include "file.h"

namespace sim::disk
{

class Locks
{
  public:
    int flock(const File &owner, int operation);
    // F_GETLK, F_SETLK or F_SETLKW, for the current process.
    int fcntl(int command, struct flock &request);
    // Closing a file also ends the record locks that its process took through other descriptors.
    void release(const File &file, const Process *process);

  private:
    struct Lock {
        const void *owner;
        pid_t pid;
        short type;
        int64_t start;
        int64_t end;
    };

    static const Lock *find_conflict(const std::vector<Lock> &locks, const Lock &wanted);
    int acquire(std::vector<Lock> &locks, const Lock &wanted, bool waits);
    void unlock(std::vector<Lock> &locks, const void *owner, int64_t start, int64_t end);

    std::vector<Lock> whole_;   // of flock(2)
    std::vector<Lock> records_; // of fcntl(2)
    Waiters waiters_;
};

} // namespace sim::disk
