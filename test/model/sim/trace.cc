#include "trace.h"

#include <execinfo.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstring>

#include "file.h"
#include "thread.h"

namespace sim
{

bool is_tracing = false;

namespace
{

constexpr int EXIT_UNSUPPORTED = 70;

// The C library's streams call the kernel directly, so they reach the host from any thread.
FILE *trace_file = nullptr;

std::string who()
{
    const Thread *thread = current_thread();
    if (thread == nullptr) {
        return "event";
    }
    return thread->process != nullptr ? thread->process->name + "/" + thread->name : thread->name;
}

void on_fatal_signal(int signal, siginfo_t *info, void *)
{
    unsupported(signal == SIGSYS ? model::format("the host's system call {}", info->si_syscall)
                                 : model::format("a crash, SIG{}", sigabbrev_np(signal)));
}

void catch_fatal_signals()
{
    static std::array<char, 256 << 10> memory;
    const stack_t stack = {.ss_sp = memory.data(), .ss_flags = 0, .ss_size = memory.size()};
    struct sigaction action = {};
    void *frame = nullptr;

    backtrace(&frame, 1); // loads the unwinder
    sigaltstack(&stack, nullptr);
    action.sa_sigaction = on_fatal_signal;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESETHAND;
    for (const int signal : {SIGSYS, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) {
        sigaction(signal, &action, nullptr);
    }
}

// What memory, coroutines, mapped files, the model's reports and a crash need.
constexpr std::array HARMLESS_CALLS = {
    SYS_mmap,       SYS_munmap,       SYS_mprotect,     SYS_madvise,        SYS_brk,
    SYS_mremap,     SYS_memfd_create, SYS_ftruncate,    SYS_fallocate,      SYS_pread64,
    SYS_pwrite64,   SYS_write,        SYS_writev,       SYS_close,          SYS_futex,
    SYS_fstat,      SYS_lseek,        SYS_rt_sigreturn, SYS_rt_sigprocmask, SYS_rt_sigaction,
    SYS_exit_group, SYS_getpid,       SYS_gettid,       SYS_tgkill,         SYS_clock_gettime,
    SYS_sysinfo,
};

} // namespace

void open_trace(const std::string &path)
{
    trace_file = std::fopen(path.c_str(), "we");
    if (trace_file == nullptr) {
        unsupported("a trace in " + path);
    }
    is_tracing = true;
    write_trace("the simulation begins");
}

void flush_trace()
{
    std::fflush(nullptr);
}

void write_trace(std::string_view line)
{
    const std::string text =
        model::format("{:4}.{:06} {:<26} {}\n", now() / SECOND, now() % SECOND / 1000, who(), line);
    std::fputs(text.c_str(), trace_file);
}

void unsupported(std::string_view what)
{
    std::array<void *, 40> frames;
    const std::string text = model::format("the simulation ends at {:.6f} s in {}: {}\n",
                                           static_cast<double>(now()) / SECOND, who(), what);

    std::fputs(text.c_str(), stderr);
    flush_trace();
    backtrace_symbols_fd(frames.data(), backtrace(frames.data(), frames.size()), 2);
    std::_Exit(EXIT_UNSUPPORTED);
}

void confine_to_simulation()
{
    std::vector<sock_filter> filter = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr))};
    for (const unsigned call : HARMLESS_CALLS) {
        filter.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1));
        filter.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
    }
    filter.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_TRAP));

    const sock_fprog program = {static_cast<unsigned short>(filter.size()), filter.data()};
    catch_fatal_signals();
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0) != 0) {
        unsupported("a host without seccomp filters");
    }
}

} // namespace sim
