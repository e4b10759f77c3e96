// A simulated thread, for the scheduler and the replacements of the pthread calls.
#pragma once

#include <csetjmp>
#include <csignal>

#include "kernel.h"

namespace sim
{

// A thread is never freed, because timers and pthread_t values may still name it.
struct Thread {
    enum class State : uint8_t { Ready, Running, Blocked, Stopped, Ended };

    Process *process = nullptr;
    std::list<Thread *>::iterator place; // in the process's list
    std::string name;
    std::function<void()> body;
    State state = State::Ready;

    char *stack = nullptr;
    std::jmp_buf *context = nullptr; // on the stack; null before its first turn
    std::vector<char> locals;        // the program's thread-local variables, while others run

    Waiters *queue = nullptr;
    Thread *previous = nullptr;
    Thread *next = nullptr;
    uint64_t waits = 0; // tells the timer of an earlier wait from that of this one
    bool timed_out = false;
    bool is_interrupted = false;

    void *result = nullptr;
    Waiters joiners;
    std::vector<std::pair<unsigned, void *>> specific; // pthread_setspecific()

    void enqueue(Waiters &waiters);
    void dequeue();
};

Thread *current_thread(); // null in events
Thread *start_thread(Process *process, std::string name, std::function<void()> body);
void wake(Thread &thread);
// Drops the thread wherever it is. The running one goes on until it calls leave_thread().
void end_thread(Thread &thread);
[[noreturn]] void leave_thread();

// Lets other threads overtake this one, now and then, as often as the seed says.
void maybe_preempt();
// The time that the running thread computes. Without it a loop that watches the clock never ends.
void spend(Nanos duration);

// Runs threads and events until stop_scheduler().
void run_scheduler(uint64_t seed);
void stop_scheduler();

} // namespace sim
