// The simulated kernel: time, chance, threads, processes and machines. All threads are coroutines
// of one host thread, which runs until it blocks or is preempted in a call of the C library.
//
// A killed thread is dropped without unwinding, so nothing may point into a stack while its thread
// blocks, and nothing may depend on a destructor that a blocked thread would run.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "../format.h"
#include "../world.h"

namespace sim
{

using model::MICROSECOND;
using model::MILLISECOND;
using model::MINUTE;
using model::Nanos;
using model::NEVER;
using model::SECOND;

class Disk;
class File;
struct Process;
struct Thread;

// ---- time and chance ----

Nanos now();      // since the start of the simulation
Nanos wall_now(); // since 1970
uint64_t random_below(uint64_t bound);
Nanos random_between(Nanos low, Nanos high);
bool chance(double probability);

// Runs the event at that time, outside all threads, so it must not block. Events of one time run in
// the order in which they were added.
void at(Nanos when, std::function<void()> event);

// ---- threads ----

void sleep(Nanos duration);

// Threads that wait for a condition, which each checks again when it wakes. Any code may wake them.
class Waiters
{
  public:
    Waiters() = default;
    Waiters(const Waiters &) = delete;
    Waiters &operator=(const Waiters &) = delete;
    ~Waiters();

    // Returns false if the deadline has passed. It may also return true without a cause.
    bool wait(Nanos deadline = NEVER);
    void wake_one();
    void wake_all();

  private:
    friend struct Thread;
    Thread *first_ = nullptr;
    Thread *last_ = nullptr;
};

// True once after pthread_kill() has interrupted this thread; a blocking call then returns -EINTR.
bool take_interruption();

// Starts a thread. With a null process it is one of the simulator's own: no fault strikes it, and
// its calls of the C library go to the host.
void spawn(Process *process, std::string name, std::function<void()> body);

// ---- machines and processes ----

struct Machine {
    int number = 0;
    std::string address; // IPv4, which is also its host name
    std::shared_ptr<Disk> disk;
    bool is_on = true;
    unsigned boots = 0;
    Nanos booted_at = 0;
};

struct Descriptor {
    std::shared_ptr<File> file;
    int flags = 0; // FD_CLOEXEC
};

// Processes are never freed, so a pointer to a dead one stays valid.
struct Process {
    Machine *machine = nullptr;
    std::string name;
    int pid = 0;
    std::map<std::string, std::string> environment;
    std::vector<Descriptor> descriptors;
    std::string output; // what it wrote to descriptor 1, and to 2 if it is a command
    std::function<void(std::string_view line)> on_log;
    bool is_command = false;
    bool is_alive = true;
    bool is_frozen = false;
    bool was_killed = false;
    int status = 0;
    std::vector<std::function<void()>>
        at_exit; // run after its descriptors were closed; never block
    Waiters exited;
    std::list<Thread *> threads;
    std::map<int, void (*)(int)> signal_handlers;
};

// The process of the running thread. It is null in events and in the simulator's own threads.
Process *current_process();

// A process without threads, with descriptors 0 to 2. Its creator adds what it inherits, then calls exec().
Process *new_process(Machine &machine, std::string name);
void exec(Process &process, int (*main)(int, char **), std::vector<std::string> arguments);
void kill(Process &process); // does not return if the running thread belongs to it
[[noreturn]] void exit_process(int status);
void freeze(Process &process);
void thaw(Process &process);

// ---- the trace ----

extern bool is_tracing;
void write_trace(std::string_view line);

// A line of the run's log, after the time and the thread. It must not influence the run.
template <typename... Arguments>
void trace(std::format_string<Arguments...> format, Arguments &&...arguments)
{
    if (is_tracing) {
        write_trace(model::format(format, std::forward<Arguments>(arguments)...));
    }
}

// Ends the run: the product did something that the simulator does not implement.
[[noreturn]] void unsupported(std::string_view what);

} // namespace sim
