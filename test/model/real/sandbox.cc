#include "sandbox.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <thread>

#include "support/paths.h"

namespace real
{
namespace
{

std::atomic<bool> is_ending;

void make_root()
{
    const std::string programs = std::filesystem::path(GOOSEFS_MASTER).parent_path();

    must(mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr), "private mounts");
    must(mount("model", ROOT.c_str(), "tmpfs", 0, "mode=755"), "a tmpfs at " + ROOT);
    for (const std::string &directory : {PROGRAMS, DISK, MOUNT_POINT}) {
        must(mkdir(directory.c_str(), 0755), directory);
    }
    must(mount(programs.c_str(), PROGRAMS.c_str(), nullptr, MS_BIND, nullptr), programs);
}

} // namespace

void fail(const std::string &why)
{
    while (is_ending) {
        pause();
    }
    fprintf(stderr, "real_model: %s\n", why.c_str());
    _exit(2);
}

int must(long result, const std::string &what)
{
    if (result < 0) {
        const char *reason = strerror(errno);
        fail(what + ": " + reason);
    }
    return static_cast<int>(result);
}

Nanos monotonic_time()
{
    return std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count();
}

void sleep_for(Nanos duration)
{
    std::this_thread::sleep_for(std::chrono::nanoseconds(duration));
}

void wait_for(const std::string &what, const std::function<bool()> &condition)
{
    const Nanos deadline = monotonic_time() + model::MINUTE;

    while (!condition()) {
        if (monotonic_time() > deadline) {
            fail("gave up after a minute waiting for " + what);
        }
        sleep_for(20 * model::MILLISECOND);
    }
}

std::string read_file(const std::string &path)
{
    const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    std::string text;
    char buffer[16384];

    for (ssize_t got = 0; (got = read(file.get(), buffer, sizeof(buffer))) > 0;) {
        text.append(buffer, got);
    }
    return text;
}

void write_file(const std::string &path, const std::string &text)
{
    const Descriptor file(
        must(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644), path));

    if (write(file.get(), text.data(), text.size()) != std::ssize(text)) {
        fail("could not write " + path);
    }
}

void run_at(Place place, const std::function<void()> &function)
{
    std::thread([&] {
        // Threads that share a root directory cannot have different mount namespaces.
        must(unshare(CLONE_FS), "unshare");
        if (place.network >= 0) {
            must(setns(place.network, CLONE_NEWNET), "entering a machine's network");
        }
        if (place.mounts >= 0) {
            must(setns(place.mounts, CLONE_NEWNS), "entering a machine's mounts");
        }
        function();
    }).join();
}

Descriptor new_namespace(int kind)
{
    const char *path =
        kind == CLONE_NEWNET ? "/proc/thread-self/ns/net" : "/proc/thread-self/ns/mnt";
    Descriptor made;

    run_at({}, [&] {
        must(unshare(kind), "a new namespace");
        made = Descriptor(must(open(path, O_RDONLY | O_CLOEXEC), path));
    });
    return made;
}

void abort_mount()
{
    while (umount2(MOUNT_POINT.c_str(), MNT_FORCE | MNT_DETACH | UMOUNT_NOFOLLOW) == 0) {
    }
}

Sandbox::Sandbox(const std::string &log_directory)
    : log_directory_(std::filesystem::absolute(log_directory)), notes_(open_log("world"))
{
    must(unshare(CLONE_NEWNS | CLONE_NEWNET), "namespaces, which need root");
    umask(022);
    make_root();
    // All are copied before any disk is mounted, so that no machine keeps another's disk in use.
    for (Descriptor &mounts : mounts_) {
        mounts = new_namespace(CLONE_NEWNS);
    }
    start_init();
}

void Sandbox::start_init()
{
    const Descriptor own(must(open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC), "/proc"));
    int ends[2];

    must(pipe2(ends, O_CLOEXEC), "pipe");
    const Descriptor other_end(ends[0]);
    lifeline_ = Descriptor(ends[1]);

    must(unshare(CLONE_NEWPID), "a namespace for processes");
    init_ = must(fork(), "fork");
    if (init_ == 0) {
        be_init(other_end.get());
    }
    processes_ =
        Descriptor(must(open("/proc/self/ns/pid_for_children", O_RDONLY | O_CLOEXEC), "/proc"));
    // Linux refuses new threads to a thread whose children go to another namespace.
    must(setns(own.get(), CLONE_NEWPID), "setns");
}

// The exit of process 1 kills all others. That alone would leave a FUSE client that waits for a
// page lock, and the program that holds the lock and waits for the client.
void Sandbox::be_init(int lifeline) const
{
    int highest = lifeline;

    setsid(); // A signal to the caller's process group must not prevent the cleanup.
    signal(SIGCHLD, SIG_IGN);
    for (const Descriptor &mounts : mounts_) {
        highest = std::max(highest, mounts.get());
    }
    for (int fd = 0; fd < highest; fd++) {
        if (fd != lifeline && !std::ranges::contains(mounts_, fd, &Descriptor::get)) {
            close(fd);
        }
    }
    closefrom(highest + 1);

    for (char byte = 0; read(lifeline, &byte, 1) < 0 && errno == EINTR;) {
    }
    for (const Descriptor &mounts : mounts_) {
        if (setns(mounts.get(), CLONE_NEWNS) == 0) {
            abort_mount();
        }
    }
    _exit(0);
}

void Sandbox::end()
{
    const Nanos deadline = monotonic_time() + model::MINUTE;

    note("the run ends");
    is_ending = true;
    lifeline_ = {};
    // Process 1 is the last to end, once the others have been reaped.
    for (pid_t ended = 0; (ended = waitpid(-1, nullptr, WNOHANG)) != init_ && ended >= 0;) {
        if (monotonic_time() > deadline) {
            fprintf(stderr, "real_model: processes are left a minute after SIGKILL\n");
            _exit(2);
        }
        if (ended == 0) {
            sleep_for(5 * model::MILLISECOND);
        }
    }
}

std::string Sandbox::log_path(const std::string &name) const
{
    return log_directory_ + "/" + name + ".log";
}

Descriptor Sandbox::open_log(const std::string &name) const
{
    const std::string path = log_path(name);

    return Descriptor(
        must(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644), path));
}

void Sandbox::note(const std::string &text) const
{
    timespec now = {};
    tm day = {};
    char date[32];

    clock_gettime(CLOCK_REALTIME, &now);
    strftime(date, sizeof(date), "%FT%T", gmtime_r(&now.tv_sec, &day));
    dprintf(notes_.get(), "%s.%03ldZ %s\n", date, now.tv_nsec / model::MILLISECOND, text.c_str());
}

} // namespace real
