// A file system that a test can fill.
#ifndef GFS_TEST_SUPPORT_SMALL_DISK_H
#define GFS_TEST_SUPPORT_SMALL_DISK_H

#include <filesystem>
#include <string>

#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

// A tmpfs with these options, in a mount namespace of this process. False: it lacks the right.
inline bool MountSmallDisk(const std::string &path, const char *options)
{
    std::filesystem::create_directory(path);
    return geteuid() == 0 && unshare(CLONE_NEWNS) == 0 &&
           mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
           mount("none", path.c_str(), "tmpfs", 0, options) == 0;
}

#endif
