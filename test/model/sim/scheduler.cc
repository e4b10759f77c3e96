// Time, chance, and the choice of the next thread.

// The checked longjmp refuses to change stacks.
#undef _FORTIFY_SOURCE // NOLINT(bugprone-reserved-identifier)

#include <link.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#include <cerrno>
#include <cmath>
#include <cstring>
#include <queue>
#include <span>

#include "../splitmix.h"
#include "clock_calls.h"
#include "thread.h"

namespace sim
{

namespace
{

constexpr size_t STACK_BYTES = 1 << 20;
constexpr size_t GUARD_BYTES = 64 << 10;
constexpr Nanos WALL_START = 1'800'000'000 * SECOND;
constexpr Nanos TURN = 2 * MICROSECOND;

// Either the deadline of a thread's wait, or an event.
struct Timer {
    Nanos when;
    uint64_t order;
    Thread *thread;
    uint64_t wait_or_event;

    bool operator>(const Timer &other) const
    {
        return when != other.when ? when > other.when : order > other.order;
    }
};

// These are read before any constructor has run.
constinit Nanos clock_now = 0;
constinit Nanos wall_steps = 0;
constinit Thread *running = nullptr;
constinit Process *running_process = nullptr;
constinit uint64_t random_state = 0;

std::priority_queue<Timer, std::vector<Timer>, std::greater<>> timers;
uint64_t timers_added = 0;
std::vector<std::function<void()>> events;
std::vector<size_t> free_events;
std::vector<Thread *> ready;
std::vector<char *> free_stacks;
std::jmp_buf scheduler_context;
bool is_stopping = false;
double preemption_rate = 0;
double longest_preemption = 0;

std::span<char> live_locals;
std::vector<char> initial_locals;

uint64_t next_random()
{
    return model::splitmix(random_state);
}

double random_fraction()
{
    return static_cast<double>(next_random() >> 11) * 0x1p-53;
}

// The first object is the program, which holds all of the product's code.
int find_locals(dl_phdr_info *object, size_t, void *)
{
    for (const auto &header : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
        if (header.p_type == PT_TLS) {
            live_locals = {static_cast<char *>(object->dlpi_tls_data), header.p_memsz};
        }
    }
    return 1;
}

char *take_stack()
{
    if (!free_stacks.empty()) {
        char *stack = free_stacks.back();
        free_stacks.pop_back();
        return stack;
    }

    void *memory = mmap(nullptr, GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED || mprotect(memory, GUARD_BYTES, PROT_NONE) != 0) {
        unsupported("more stacks than the host has memory for");
    }
    return static_cast<char *>(memory) + GUARD_BYTES;
}

void thread_main()
{
    Thread &thread = *running;
    thread.body();
    thread.body = nullptr;
    end_thread(thread);
    leave_thread();
}

[[noreturn]] void enter(Thread &thread)
{
    if (thread.context != nullptr) {
        _longjmp(*thread.context, 1);
    }

    static ucontext_t start;
    getcontext(&start);
    start.uc_stack = {.ss_sp = thread.stack, .ss_flags = 0, .ss_size = STACK_BYTES};
    makecontext(&start, thread_main, 0);
    setcontext(&start);
    std::abort();
}

[[gnu::noinline]] void give_turn(Thread &thread)
{
    if (thread.stack == nullptr) {
        thread.stack = take_stack();
    }
    thread.state = Thread::State::Running;
    std::memcpy(live_locals.data(), thread.locals.data(), live_locals.size());
    running = &thread;
    running_process = thread.process;
    clock_now += TURN;

    if (_setjmp(scheduler_context) == 0) {
        enter(thread);
    }

    if (running->state != Thread::State::Ended) {
        std::memcpy(running->locals.data(), live_locals.data(), live_locals.size());
    }
    running = nullptr;
    running_process = nullptr;
}

[[gnu::noinline]] void end_turn()
{
    const int error = errno;
    std::jmp_buf context;

    running->context = &context;
    if (_setjmp(context) == 0) {
        _longjmp(scheduler_context, 1);
    }
    errno = error;
}

bool block(Waiters *waiters, Nanos deadline)
{
    if (running == nullptr) {
        unsupported("a wait outside all threads");
    }

    Thread &thread = *running;
    thread.state = Thread::State::Blocked;
    thread.timed_out = false;
    if (waiters != nullptr) {
        thread.enqueue(*waiters);
    }
    if (deadline != NEVER) {
        timers.push({deadline, timers_added++, &thread, thread.waits});
    }
    end_turn();
    return !thread.timed_out;
}

void fire_timer()
{
    const Timer timer = timers.top();
    timers.pop();
    clock_now = std::max(clock_now, timer.when);

    if (timer.thread == nullptr) {
        const auto event = std::move(events[timer.wait_or_event]);
        free_events.push_back(timer.wait_or_event);
        event();
    } else if (timer.thread->state == Thread::State::Blocked &&
               timer.thread->waits == timer.wait_or_event) {
        timer.thread->timed_out = true;
        wake(*timer.thread);
    }
}

void run_some_thread()
{
    std::swap(ready[random_below(ready.size())], ready.back());
    Thread &thread = *ready.back();
    ready.pop_back();

    if (thread.state != Thread::State::Ready) {
        return;
    }
    if (thread.process != nullptr && thread.process->is_frozen) {
        thread.state = Thread::State::Stopped;
        return;
    }
    give_turn(thread);
}

} // namespace

Nanos now()
{
    return clock_now;
}

Nanos wall_now()
{
    return WALL_START + wall_steps + clock_now;
}

void step_wall_clock(Nanos ahead)
{
    wall_steps += ahead;
}

void spend(Nanos duration)
{
    clock_now += duration;
}

uint64_t random_below(uint64_t bound)
{
    return static_cast<uint64_t>((static_cast<unsigned __int128>(next_random()) * bound) >> 64);
}

Nanos random_between(Nanos low, Nanos high)
{
    return low + static_cast<Nanos>(random_below(static_cast<uint64_t>(high - low) + 1));
}

bool chance(double probability)
{
    return random_fraction() < probability;
}

void at(Nanos when, std::function<void()> event)
{
    if (free_events.empty()) {
        free_events.push_back(events.size());
        events.emplace_back();
    }
    events[free_events.back()] = std::move(event);
    timers.push({when, timers_added++, nullptr, free_events.back()});
    free_events.pop_back();
}

Thread *current_thread()
{
    return running;
}

Process *current_process()
{
    return running_process;
}

void sleep(Nanos duration)
{
    const Nanos deadline = duration >= NEVER - now() ? NEVER : now() + duration;
    while (block(nullptr, deadline)) {
    }
}

void maybe_preempt()
{
    if (running_process != nullptr && chance(preemption_rate)) {
        // Short pauses are the most frequent, as on a machine that is busy now and then.
        const double fraction = random_fraction();
        sleep(static_cast<Nanos>(MICROSECOND * std::pow(longest_preemption, fraction * fraction)));
    }
}

bool take_interruption()
{
    return running != nullptr && std::exchange(running->is_interrupted, false);
}

void Thread::enqueue(Waiters &waiters)
{
    queue = &waiters;
    previous = waiters.last_;
    next = nullptr;
    (previous != nullptr ? previous->next : waiters.first_) = this;
    waiters.last_ = this;
}

void Thread::dequeue()
{
    if (queue != nullptr) {
        (previous != nullptr ? previous->next : queue->first_) = next;
        (next != nullptr ? next->previous : queue->last_) = previous;
        queue = nullptr;
    }
}

Waiters::~Waiters()
{
    wake_all();
}

bool Waiters::wait(Nanos deadline)
{
    return block(this, deadline);
}

void Waiters::wake_one()
{
    if (first_ != nullptr) {
        wake(*first_);
    }
}

void Waiters::wake_all()
{
    while (first_ != nullptr) {
        wake(*first_);
    }
}

void wake(Thread &thread)
{
    if (thread.state == Thread::State::Blocked || thread.state == Thread::State::Stopped) {
        thread.dequeue();
        thread.waits++;
        thread.state = Thread::State::Ready;
        ready.push_back(&thread);
    }
}

Thread *start_thread(Process *process, std::string name, std::function<void()> body)
{
    if (live_locals.empty()) {
        dl_iterate_phdr(find_locals, nullptr);
        initial_locals.assign(live_locals.begin(), live_locals.end());
    }

    auto *thread = new Thread;
    thread->process = process;
    thread->name = std::move(name);
    thread->body = std::move(body);
    thread->locals = initial_locals;
    if (process != nullptr) {
        thread->place = process->threads.insert(process->threads.end(), thread);
    }
    ready.push_back(thread);
    return thread;
}

void spawn(Process *process, std::string name, std::function<void()> body)
{
    start_thread(process, std::move(name), std::move(body));
}

void end_thread(Thread &thread)
{
    thread.dequeue();
    thread.state = Thread::State::Ended;
    thread.locals = std::vector<char>();
    if (thread.process != nullptr) {
        thread.process->threads.erase(thread.place);
    }
    if (thread.stack != nullptr) {
        free_stacks.push_back(thread.stack); // no thread takes it before the next turn
    }
    thread.joiners.wake_all();
}

void leave_thread()
{
    _longjmp(scheduler_context, 1);
}

void run_scheduler(uint64_t seed)
{
    random_state = seed;
    random_state = next_random();
    preemption_rate = std::pow(10, -1.3 - 2.2 * random_fraction());
    longest_preemption = std::pow(10, 2 + 2.7 * random_fraction());

    while (!is_stopping) {
        if (!timers.empty() && (ready.empty() || timers.top().when <= clock_now)) {
            fire_timer();
        } else if (!ready.empty()) {
            run_some_thread();
        } else {
            unsupported("a world in which every thread waits for ever");
        }
    }
}

void stop_scheduler()
{
    is_stopping = true;
}

} // namespace sim
