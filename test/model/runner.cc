#include "runner.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <filesystem>

#include "text.h"

namespace model
{
namespace
{

[[noreturn]] void give_up(const char *call)
{
    perror(call);
    exit(2);
}

// Of real time. Hangs of the product are found by the run itself, in the world's time.
Nanos time_limit(const Platform &platform)
{
    return platform.is_deterministic ? 15 * MINUTE
                                     : platform.run_time + 2 * platform.longest_fault + 30 * MINUTE;
}

void remove_directory(const std::string &path)
{
    std::error_code ignored;

    std::filesystem::remove_all(path, ignored);
}

} // namespace

Nanos wall_clock()
{
    timespec time = {};

    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * SECOND + time.tv_nsec;
}

Runner::Runner(const Platform &platform, Options options)
    : platform_(platform), options_(std::move(options))
{
}

Runner::~Runner()
{
    cancel();
}

bool Runner::is_full() const
{
    return children_.size() >= options_.jobs;
}

bool Runner::is_idle() const
{
    return children_.empty();
}

void Runner::be_child(const Child &child) const
{
    const Setup setup = {child.plan.seed,         child.plan.cache_bytes, child.plan.properties,
                         child.directory,         options_.verbose,       child.plan.origin,
                         child.plan.mount_options};

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    platform_.run(setup, [&](World &world) {
        run_plan(world, platform_, child.plan, options_.known, *child.outcome);
    });
    _exit(0);
}

void Runner::start(const Plan &plan)
{
    void *memory = mmap(nullptr, sizeof(Outcome), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (memory == MAP_FAILED) {
        give_up("mmap");
    }

    Child &child = children_.emplace_back(0, plan, static_cast<Outcome *>(memory),
                                          text(options_.directory, "/", plan.seed, "-", ++started_),
                                          wall_clock() + time_limit(platform_));
    std::error_code error;
    remove_directory(child.directory);
    if (!std::filesystem::create_directories(child.directory, error)) {
        give_up(child.directory.c_str());
    }
    fflush(nullptr);
    child.pid = fork();
    if (child.pid < 0) {
        give_up("fork");
    }
    if (child.pid == 0) {
        be_child(child);
    }
}

Result Runner::collect(const Child &child, int status, bool is_late)
{
    const Outcome &outcome = *child.outcome;
    Result result = {child.plan,
                     std::string(outcome.violation.view()),
                     std::string(outcome.message.view()),
                     std::string(outcome.history.view()),
                     child.directory,
                     {},
                     outcome.steps,
                     outcome.calls,
                     outcome.faults,
                     outcome.undecided,
                     outcome.time};

    for (std::string_view rest = outcome.known.view(); !rest.empty();
         rest.remove_prefix(rest.find('\n') + 1)) {
        result.known.emplace(rest.substr(0, rest.find('\n')));
    }
    if (result.violation.empty() && is_late) {
        result.violation = "run.out-of-time";
        result.message = "the run was killed at its limit of real time\n";
    } else if (result.violation.empty() && (status != 0 || !outcome.has_ended)) {
        result.violation = "run.crashed";
        result.message =
            WIFSIGNALED(status)
                ? text("the run has died of SIG", sigabbrev_np(WTERMSIG(status)), "\n")
                : text("the run has exited early with status ", WEXITSTATUS(status), "\n");
    }
    if (result.violation.empty()) {
        remove_directory(child.directory);
    }
    munmap(child.outcome, sizeof(Outcome));
    return result;
}

Result Runner::wait()
{
    for (;; usleep(2000)) {
        for (auto child = children_.begin(); child != children_.end(); ++child) {
            const bool is_late = wall_clock() > child->deadline;
            int status = 0;

            if (is_late) {
                kill(child->pid, SIGKILL);
            }
            if (waitpid(child->pid, &status, is_late ? 0 : WNOHANG) == child->pid) {
                Result result = collect(*child, status, is_late);

                children_.erase(child);
                return result;
            }
        }
    }
}

void Runner::cancel()
{
    for (const Child &child : children_) {
        kill(child.pid, SIGKILL);
        waitpid(child.pid, nullptr, 0);
        munmap(child.outcome, sizeof(Outcome));
        remove_directory(child.directory);
    }
    children_.clear();
}

} // namespace model
