// A mount that can be written.
#ifndef GFS_TEST_SURVIVAL_WRITE_FIXTURE_H
#define GFS_TEST_SURVIVAL_WRITE_FIXTURE_H

#include "survival_fixture.h"

#include <sched.h>
#include <sys/fsuid.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#include <functional>
#include <map>
#include <set>
#include <sstream>

#include <gfs/base/name.h>

class Writing : public Survival
{
  protected:
    void SetUp() override
    {
        Survival::SetUp();
        if (!dir_.empty()) {
            MountWritable(0);
        }
    }
    void MountWritable(unsigned delay_us, const std::vector<std::string> &more = {})
    {
        Client c;
        c.options = GFS_KEEPER_ALLOW_OTHER | GFS_KEEPER_DEFAULT_PERMISSIONS;
        c.args = {"--writable", dir_, "--delay-us", std::to_string(delay_us)};
        c.args.insert(c.args.end(), more.begin(), more.end());
        gfs_err err = GFS_ERR_INIT;
        ASSERT_EQ(Mount(c, nullptr, &err), 0) << err.text;
    }
    // The same files, as another machine has them.
    std::string MountOther()
    {
        Client c;
        c.id = "other";
        c.mountpoint = dir_ + "/other";
        c.options = GFS_KEEPER_ALLOW_OTHER | GFS_KEEPER_DEFAULT_PERMISSIONS;
        c.args = {"--writable", dir_};
        EXPECT_EQ(Mount(c), 0);
        return c.mountpoint;
    }
    std::string At(const std::string &name)
    {
        return mountpoint_ + "/" + name;
    }
    int Open(const std::string &name, int flags)
    {
        const int fd = open(At(name).c_str(), flags | O_CLOEXEC, 0644);
        EXPECT_GE(fd, 0) << name << ": " << strerror(errno);
        return fd;
    }
    void Put(const std::string &name, const std::string &bytes, int flags = O_TRUNC)
    {
        const int fd = Open(name, O_WRONLY | O_CREAT | flags);
        ASSERT_EQ(write(fd, bytes.data(), bytes.size()), (ssize_t)bytes.size()) << strerror(errno);
        ASSERT_EQ(close(fd), 0) << strerror(errno);
    }
    std::string Get(const std::string &name)
    {
        std::ifstream in(At(name), std::ios::binary);
        EXPECT_TRUE(in.good()) << name;
        std::ostringstream bytes;
        in.exceptions(std::ios::badbit);
        for (char piece[4096]; in.read(piece, sizeof(piece)).gcount() > 0;) {
            bytes.write(piece, in.gcount());
        }
        return bytes.str();
    }
    static std::string ReadAll(int fd)
    {
        std::string got(1 << 20, '\0');
        const ssize_t n = pread(fd, got.data(), got.size(), 0);
        EXPECT_GE(n, 0) << strerror(errno);
        got.resize(n > 0 ? (size_t)n : 0);
        return got;
    }
    void Kill()
    {
        const uint32_t pid = Stat().pid;
        KillOne((pid_t)pid, SIGKILL);
        SuccessorOf(pid);
    }
    std::set<std::string> List(const std::string &dir)
    {
        std::set<std::string> names;
        for (const auto &e : std::filesystem::directory_iterator(At(dir))) {
            names.insert(e.path().filename());
        }
        return names;
    }
};

// Threads that write files in blocks larger than a slot of the session, and read them back.
class Writers
{
  public:
    Writers(const std::string &dir, unsigned n)
    {
        for (unsigned i = 0; i < n; i++) {
            threads_.emplace_back([this, path = dir + "/written" + std::to_string(i)] {
                // A child of the test must not inherit these files: closing one needs a client.
                EXPECT_EQ(unshare(CLONE_FILES), 0);
                for (char fill = 0; !stop_; fill++) {
                    WriteFile(path, std::string(128 << 10, fill));
                    files_++;
                }
            });
        }
    }
    ~Writers()
    {
        stop_ = true;
        for (auto &t : threads_) {
            t.join();
        }
    }
    bool Progress()
    {
        const uint64_t want = files_ + threads_.size();
        return eventually([&] { return files_ >= want; });
    }

  private:
    static void WriteFile(const std::string &path, const std::string &block)
    {
        const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
        ASSERT_GE(fd, 0) << strerror(errno);
        for (int i = 0; i < 4; i++) {
            EXPECT_EQ(write(fd, block.data(), block.size()), (ssize_t)block.size())
                << strerror(errno);
        }
        EXPECT_EQ(close(fd), 0) << strerror(errno);

        std::ostringstream got;
        got << std::ifstream(path, std::ios::binary).rdbuf();
        EXPECT_TRUE(got.str() == block + block + block + block) << path;
    }

    std::atomic<bool> stop_{false};
    std::atomic<uint64_t> files_{0};
    std::vector<std::thread> threads_;
};

#endif
