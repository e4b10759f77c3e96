#include "process.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <csignal>
#include <cstdlib>
#include <cstring>

namespace real
{
namespace
{

std::vector<char *> pointers_to(const Arguments &words)
{
    std::vector<char *> pointers;

    pointers.reserve(words.size() + 1);
    for (const std::string &word : words) {
        pointers.push_back(const_cast<char *>(word.c_str()));
    }
    pointers.push_back(nullptr);
    return pointers;
}

pid_t spawn(const Arguments &arguments, int stream, Arguments environment)
{
    const char *path = getenv("PATH");
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    pid_t pid = -1;

    environment.push_back(std::string("PATH=/usr/sbin:/sbin:") + (path ? path : "/usr/bin:/bin"));
    environment.push_back("GOOSEFS_CONF_DIR=" + ROOT);
    posix_spawn_file_actions_init(&actions);
    for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
        posix_spawn_file_actions_adddup2(&actions, stream, standard);
    }
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    // In the caller's session, a stopped process could earn the whole process group a SIGHUP.
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);

    const int error = posix_spawn(&pid, arguments[0].c_str(), &actions, &attributes,
                                  pointers_to(arguments).data(), pointers_to(environment).data());
    if (error != 0) {
        fail(arguments[0] + ": " + strerror(error));
    }
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return pid;
}

} // namespace

Process::Process(const Sandbox &sandbox, Place place, const Arguments &arguments, int stream,
                 const Arguments &environment)
{
    run_at(place, [&] {
        must(setns(sandbox.process_namespace(), CLONE_NEWPID), "entering the sandbox");
        pid_ = spawn(arguments, stream, environment);
    });
    handle_ = Descriptor(must(syscall(SYS_pidfd_open, pid_, 0), "pidfd_open"));
}

Process::Process(pid_t pid) : pid_(pid), handle_(static_cast<int>(syscall(SYS_pidfd_open, pid, 0)))
{
}

Process::~Process()
{
    siginfo_t ended = {};

    if (handle_.get() >= 0) {
        waitid(P_PIDFD, handle_.get(), &ended, WEXITED | WNOHANG);
    }
}

void Process::signal(int number) const
{
    syscall(SYS_pidfd_send_signal, handle_.get(), number, nullptr, 0);
}

bool Process::has_ended(Nanos limit) const
{
    const timespec timeout = {.tv_sec = limit / model::SECOND, .tv_nsec = limit % model::SECOND};
    pollfd exit = {.fd = handle_.get(), .events = POLLIN, .revents = 0};

    return handle_.get() < 0 || ppoll(&exit, 1, limit < 0 ? nullptr : &timeout, nullptr) > 0;
}

int Process::status() const
{
    siginfo_t ended = {};

    must(waitid(P_PIDFD, handle_.get(), &ended, WEXITED | WNOWAIT), "waitid");
    return ended.si_code == CLD_EXITED ? ended.si_status : 128 + ended.si_status;
}

model::CommandResult run_command(const Sandbox &sandbox, Place place, const Arguments &arguments,
                                 Nanos limit)
{
    const Descriptor output(must(memfd_create("output", MFD_CLOEXEC), "memfd_create"));
    const Process command(sandbox, place, arguments, output.get());
    const bool is_in_time = command.has_ended(limit);

    command.signal(SIGKILL);
    const int status = command.status();
    return {.status = is_in_time ? status : -1,
            .output = read_file("/proc/self/fd/" + std::to_string(output.get()))};
}

void run_script(const Sandbox &sandbox, Place place, const std::string &script)
{
    const auto result = run_command(sandbox, place, {"/bin/sh", "-ec", script}, model::MINUTE);

    if (result.status != 0) {
        fail("status " + std::to_string(result.status) + " of:\n" + script + "\n" + result.output);
    }
}

} // namespace real
