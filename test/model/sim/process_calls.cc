// What a process asks about itself and its machine, its signals, and its end. Faults use no signal
// that a process could catch, so waits for one last for ever.
#include <linux/capability.h>
#include <linux/openat2.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <csignal>
#include <cstdio>
#include <cstring>

#include "clock_calls.h"
#include "disk_tree.h"
#include "volume.h"

using namespace sim;

namespace
{

constexpr int PROCESSORS = 2;
constexpr long MEMORY_PAGES = 2 << 20;
constexpr rlim_t DESCRIPTORS = 65536;

class SignalFile : public File
{
  public:
    ssize_t read(std::span<const iovec>, off_t) override
    {
        return -EAGAIN;
    }
    uint32_t events() override
    {
        return 0;
    }
};

int open_with_rules(int fd, const char *path, const open_how &how)
{
    if ((how.resolve & ~RESOLVE_NO_SYMLINKS) != RESOLVE_BENEATH) {
        return -ENOSYS;
    }
    return volume::call({volume::Call::Lookup, disk::inode_of(fd), path}, [&] {
        return disk::open_beneath(fd, path, static_cast<int>(how.flags),
                                  (how.resolve & RESOLVE_NO_SYMLINKS) == 0);
    });
}

int get_capabilities(__user_cap_data_struct *sets)
{
    std::fill_n(sets, _LINUX_CAPABILITY_U32S_3, __user_cap_data_struct{~0U, ~0U, 0});
    return 0;
}

} // namespace

// ---- the end ----

SIM_LIBC(void, exit, (int status))
{
    SIM_OR_HOST(exit, status)
    exit_process(status);
}

SIM_LIBC(void, _exit, (int status))
{
    SIM_OR_HOST(_exit, status)
    exit_process(status);
}

SIM_LIBC(void, abort, ())
{
    SIM_OR_HOST(abort)
    exit_process(128 + SIGABRT);
}

// ---- signals ----

SIM_LIBC(int, sigaction, (int signal, const struct sigaction *action, struct sigaction *old))
{
    SIM_OR_HOST(sigaction, signal, action, old)
    if (old != nullptr) {
        *old = {};
    }
    if (action != nullptr && action->sa_handler != SIG_IGN && action->sa_handler != SIG_DFL) {
        current_process()->signal_handlers[signal] = action->sa_handler;
    }
    return 0;
}

SIM_LIBC(sighandler_t, signal, (int signal, sighandler_t handler))
{
    SIM_OR_HOST(signal, signal, handler)
    struct sigaction action = {};
    action.sa_handler = handler;
    sim_sigaction(signal, &action, nullptr);
    return SIG_DFL;
}

SIM_LIBC(int, pthread_sigmask, (int how, const sigset_t *signals, sigset_t *old))
{
    SIM_OR_HOST(pthread_sigmask, how, signals, old)
    return old != nullptr ? sigemptyset(old) : 0;
}

SIM_LIBC(int, sigprocmask, (int how, const sigset_t *signals, sigset_t *old))
{
    SIM_OR_HOST(sigprocmask, how, signals, old)
    return sim_pthread_sigmask(how, signals, old);
}

SIM_LIBC(int, sigtimedwait, (const sigset_t *signals, siginfo_t *info, const timespec *limit))
{
    SIM_OR_HOST(sigtimedwait, signals, info, limit)
    sim::sleep(limit != nullptr ? deadline_after(*limit) - now() : NEVER);
    return libc_result(-EAGAIN);
}

SIM_LIBC(int, sigwait, (const sigset_t *signals, int *signal))
{
    SIM_OR_HOST(sigwait, signals, signal)
    sim::sleep(NEVER);
    return EINTR;
}

SIM_LIBC(int, signalfd, (int fd, const sigset_t *signals, int flags))
{
    SIM_OR_HOST(signalfd, fd, signals, flags)
    return install(*current_process(), std::make_shared<SignalFile>(), flags);
}

// ---- identity and environment ----

SIM_LIBC(int, getpid, ())
{
    SIM_OR_HOST(getpid)
    return current_process()->pid;
}

// All processes are root's.
#define SIM_ROOT(name)                                                                             \
    SIM_LIBC(unsigned, name, ())                                                                   \
    {                                                                                              \
        SIM_OR_HOST(name)                                                                          \
        return 0;                                                                                  \
    }
SIM_ROOT(getuid)
SIM_ROOT(geteuid)
SIM_ROOT(getgid)
SIM_ROOT(getegid)

SIM_LIBC(char *, getenv, (const char *name))
{
    SIM_OR_HOST(getenv, name)
    const auto found = current_process()->environment.find(name);
    return found != current_process()->environment.end() ? found->second.data() : nullptr;
}

SIM_LIBC(int, setenv, (const char *name, const char *value, int overwrite))
{
    SIM_OR_HOST(setenv, name, value, overwrite)
    if (overwrite != 0 || !current_process()->environment.contains(name)) {
        current_process()->environment[name] = value;
    }
    return 0;
}

SIM_LIBC(int, unsetenv, (const char *name))
{
    SIM_OR_HOST(unsetenv, name)
    current_process()->environment.erase(name);
    return 0;
}

SIM_LIBC(int, gethostname, (char *name, size_t size))
{
    SIM_OR_HOST(gethostname, name, size)
    std::snprintf(name, size, "%s", current_process()->machine->address.c_str());
    return 0;
}

SIM_LIBC(int, uname, (utsname * names))
{
    SIM_OR_HOST(uname, names)
    *names = {"Linux", "", "6.12.0", "simulated", "x86_64", ""};
    return sim_gethostname(names->nodename, sizeof names->nodename);
}

// ---- resources ----

SIM_LIBC(long, sysconf, (int name))
{
    static auto *const host = reinterpret_cast<long (*)(int)>(dlsym(RTLD_NEXT, "sysconf"));
    if (current_process() == nullptr || name == _SC_PAGESIZE) {
        return host(name);
    }
    switch (name) {
    case _SC_NPROCESSORS_ONLN:
    case _SC_NPROCESSORS_CONF: return PROCESSORS;
    case _SC_PHYS_PAGES: return MEMORY_PAGES;
    default: unsupported(model::format("sysconf({})", name));
    }
}

SIM_LIBC(int, sched_getaffinity, (pid_t pid, size_t size, cpu_set_t *set))
{
    SIM_OR_HOST(sched_getaffinity, pid, size, set)
    CPU_ZERO_S(size, set);
    for (int processor = 0; processor < PROCESSORS; processor++) {
        CPU_SET_S(processor, size, set);
    }
    return 0;
}

SIM_LIBC(int, getrlimit64, (int resource, rlimit *limit))
{
    SIM_OR_HOST(getrlimit64, resource, limit)
    const rlim_t value = resource == RLIMIT_NOFILE ? DESCRIPTORS : RLIM_INFINITY;
    *limit = {value, value};
    return 0;
}

// Calls that succeed, and change nothing that the simulation has.
#define SIM_IGNORED(name)                                                                          \
    SIM_LIBC(int, name, (long a, long b, long c, long d, long e))                                  \
    {                                                                                              \
        SIM_OR_HOST(name, a, b, c, d, e)                                                           \
        return 0;                                                                                  \
    }
SIM_IGNORED(setrlimit64)
SIM_IGNORED(setpriority)
SIM_IGNORED(getpriority)
SIM_IGNORED(prctl)
SIM_IGNORED(mallopt)
SIM_IGNORED(malloc_trim)
SIM_IGNORED(isatty)

SIM_LIBC(ssize_t, getrandom, (uint8_t * bytes, size_t size, unsigned flags))
{
    SIM_OR_HOST(getrandom, bytes, size, flags)
    for (uint8_t &byte : std::span(bytes, size)) {
        byte = static_cast<uint8_t>(random_below(256));
    }
    return static_cast<ssize_t>(size);
}

// The product calls it for what the C library or older kernels lack, and mostly copes with ENOSYS.
SIM_LIBC(long, syscall, (long number, long a, long b, long c, long d, long e, long f))
{
    SIM_OR_HOST(syscall, number, a, b, c, d, e, f)
    switch (number) {
    case SYS_seccomp: return 0;
    case SYS_capget: return get_capabilities(std::bit_cast<__user_cap_data_struct *>(b));
    case SYS_openat2:
        return libc_result(open_with_rules(static_cast<int>(a), std::bit_cast<const char *>(b),
                                           *std::bit_cast<const open_how *>(c)));
    default: return libc_result(-ENOSYS);
    }
}

// The listener feeds the masters' web page. It is a global, which would hear all processes.
extern "C" void __wrap_gfs_log_set_listener(void *, void *)
{
}

// Callers seed a backoff with an address, which differs from run to run.
extern "C" void __real_gfs_backoff_init(void *backoff, int64_t base, int64_t most, uint64_t seed);
extern "C" void __wrap_gfs_backoff_init(void *backoff, int64_t base, int64_t most, uint64_t)
{
    __real_gfs_backoff_init(backoff, base, most, random_below(UINT64_MAX));
}
