// The life of simulated processes, and their output.
#include <fcntl.h>
#include <unistd.h>

#include <cstdio>

#include "file.h"
#include "network.h"
#include "thread.h"
#include "trace.h"

namespace sim
{

namespace
{

class Output : public File
{
  public:
    Output(Process &process, bool is_log) : process_(process), is_log_(is_log)
    {
    }

    ssize_t write(std::span<const iovec> from, off_t) override
    {
        const std::string text = gather(from);
        if (!is_log_ || process_.is_command) {
            process_.output += text;
        }
        if (is_log_) {
            const std::string line = text.substr(0, text.find_last_not_of('\n') + 1);
            trace("log {}", line);
            if (process_.on_log) {
                process_.on_log(line);
            }
        }
        return std::ssize(text);
    }

  private:
    Process &process_;
    bool is_log_;
};

void end_process(Process &process)
{
    if (!process.is_alive) {
        return;
    }
    const bool is_own = current_process() == &process;

    process.is_alive = false;
    while (!process.threads.empty()) {
        end_thread(*process.threads.front());
    }
    for (int fd = 0; fd < std::ssize(process.descriptors); fd++) {
        close_descriptor(process, fd);
    }
    for (const auto &action : std::exchange(process.at_exit, {})) {
        action();
    }
    process.exited.wake_all();
    if (is_own) {
        leave_thread();
    }
}

} // namespace

Process *new_process(Machine &machine, std::string name)
{
    static int last_pid = 100;
    auto *process = new Process;

    process->machine = &machine;
    process->name = std::move(name);
    process->pid = ++last_pid;
    install(*process, std::make_shared<File>(), 0);
    install(*process, std::make_shared<Output>(*process, false), 0);
    install(*process, std::make_shared<Output>(*process, true), 0);
    return process;
}

void exec(Process &process, int (*main)(int, char **), std::vector<std::string> arguments)
{
    spawn(&process, "main", [main, arguments = std::move(arguments)]() mutable {
        std::vector<char *> argv;
        argv.reserve(arguments.size() + 1);
        for (std::string &argument : arguments) {
            argv.push_back(argument.data());
        }
        argv.push_back(nullptr);
        exit_process(main(static_cast<int>(arguments.size()), argv.data()));
    });
}

void exit_process(int status)
{
    trace("exits with {}", status);
    current_process()->status = status;
    end_process(*current_process());
    std::unreachable();
}

void kill(Process &process)
{
    if (process.is_alive) {
        trace("SIGKILL for {}", process.name);
        process.was_killed = true;
        end_process(process);
        network_changed();
    }
}

void freeze(Process &process)
{
    trace("SIGSTOP for {}", process.name);
    process.is_frozen = true;
    network_changed();
}

void thaw(Process &process)
{
    trace("SIGCONT for {}", process.name);
    process.is_frozen = false;
    for (Thread *thread : process.threads) {
        if (thread->state == Thread::State::Stopped) {
            wake(*thread);
        }
    }
    network_changed();
}

} // namespace sim
