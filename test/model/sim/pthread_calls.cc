// Threads and their locks. The locks replace the originals for all callers, since libraries share
// theirs between simulated processes and the simulator. Their state lives in the caller's
// pthread_mutex_t and so on, for which zeros are a valid start.
#include <pthread.h>
#include <semaphore.h>

#include <algorithm>
#include <cstdio>
#include <new>

#include "clock_calls.h"
#include "file.h"
#include "thread.h"

extern "C" const char __executable_start, etext; // NOLINT(bugprone-reserved-identifier)

namespace
{

using namespace sim;

struct Mutex {
    bool is_locked;
    Waiters waiters;
};

struct Condition {
    clockid_t clock; // CLOCK_REALTIME is 0
    Waiters waiters;
};

struct SharedLock {
    int readers;
    int waiting_writers;
    bool has_writer;
    bool prefers_writers;
    Waiters waiters;
};

struct Semaphore {
    unsigned value;
    Waiters waiters;
};

static_assert(sizeof(Mutex) <= sizeof(pthread_mutex_t) && sizeof(Semaphore) <= sizeof(sem_t));
static_assert(sizeof(Condition) <= sizeof(pthread_cond_t));
static_assert(sizeof(SharedLock) <= sizeof(pthread_rwlock_t));

using Destructor = void (*)(void *);
using Specific = std::vector<std::pair<unsigned, void *>>;

// Constructors of libraries create keys before ours have run.
std::vector<Destructor> &key_destructors()
{
    static auto *const destructors = new std::vector<Destructor>;
    return *destructors;
}

Specific &specific_values()
{
    static auto *const outside_threads = new Specific;
    return current_thread() != nullptr ? current_thread()->specific : *outside_threads;
}

void destroy_specific_values()
{
    for (const auto &[key, value] : std::exchange(specific_values(), {})) {
        if (value != nullptr && key_destructors()[key] != nullptr) {
            key_destructors()[key](value);
        }
    }
}

// A library may hold a lock that all processes share, which a kill during the pause would never release.
void preempt_product(const void *caller)
{
    if (caller >= &__executable_start && caller < &etext) {
        maybe_preempt();
    }
}

int lock(Mutex &mutex, Nanos deadline)
{
    while (mutex.is_locked) {
        if (!mutex.waiters.wait(deadline)) {
            return ETIMEDOUT;
        }
    }
    mutex.is_locked = true;
    return 0;
}

void unlock(Mutex &mutex)
{
    mutex.is_locked = false;
    mutex.waiters.wake_one();
}

int wait(Condition &condition, Mutex &mutex, Nanos deadline)
{
    unlock(mutex);
    const bool in_time = condition.waiters.wait(deadline);
    lock(mutex, NEVER);
    return in_time ? 0 : ETIMEDOUT;
}

int take(Semaphore &semaphore, Nanos deadline)
{
    while (semaphore.value == 0) {
        if (!semaphore.waiters.wait(deadline)) {
            return libc_result(-ETIMEDOUT);
        }
    }
    semaphore.value--;
    // Callers of the masters wait here, and answers of one connection would never change places.
    if (chance(0.12)) {
        sim::sleep(random_between(20 * MICROSECOND, 3 * MILLISECOND));
    }
    return 0;
}

int join(Thread &thread, void **result, Nanos deadline)
{
    while (thread.state != Thread::State::Ended) {
        if (!thread.joiners.wait(deadline)) {
            return ETIMEDOUT;
        }
    }
    if (result != nullptr) {
        *result = thread.result;
    }
    return 0;
}

} // namespace

// ---- threads ----

SIM_LIBC(int, pthread_create,
         (Thread * *out, const pthread_attr_t *, void *(*run)(void *), void *argument))
{
    if (current_process() == nullptr) {
        unsupported("a thread of the host");
    }
    *out = start_thread(current_process(), current_thread()->name, [run, argument] {
        current_thread()->result = run(argument);
        destroy_specific_values();
    });
    preempt_product(__builtin_return_address(0));
    return 0;
}

SIM_LIBC(int, pthread_join, (Thread * thread, void **result))
{
    return join(*thread, result, NEVER);
}

SIM_LIBC(int, pthread_clockjoin_np,
         (Thread * thread, void **result, clockid_t clock, const timespec *until))
{
    return join(*thread, result, deadline_of(clock, *until));
}

SIM_LIBC(int, pthread_detach, (Thread *))
{
    return 0;
}

SIM_LIBC(Thread *, pthread_self, ())
{
    if (current_thread() != nullptr) {
        return current_thread();
    }
    SIM_OR_HOST(pthread_self)
    return nullptr;
}

SIM_LIBC(int, pthread_setname_np, (Thread * thread, const char *name))
{
    thread->name = name;
    return 0;
}

SIM_LIBC(int, pthread_kill, (Thread * thread, int signal))
{
    const auto handler = thread->process->signal_handlers.find(signal);
    if (handler == thread->process->signal_handlers.end()) {
        unsupported("a signal without a handler");
    }
    handler->second(signal);
    thread->is_interrupted = true;
    wake(*thread);
    return 0;
}

SIM_LIBC(int, pthread_key_create, (unsigned *key, Destructor destructor))
{
    *key = static_cast<unsigned>(key_destructors().size());
    key_destructors().push_back(destructor);
    return 0;
}

SIM_LIBC(int, pthread_key_delete, (unsigned key))
{
    key_destructors()[key] = nullptr;
    return 0;
}

SIM_LIBC(void *, pthread_getspecific, (unsigned key))
{
    const Specific &values = specific_values();
    const auto found = std::ranges::find(values, key, &Specific::value_type::first);
    return found != values.end() ? found->second : nullptr;
}

SIM_LIBC(int, pthread_setspecific, (unsigned key, void *value))
{
    Specific &values = specific_values();
    std::erase_if(values, [key](const auto &entry) { return entry.first == key; });
    values.emplace_back(key, value);
    return 0;
}

// ---- mutexes and conditions ----

SIM_LIBC(int, pthread_mutex_init, (Mutex * mutex, const pthread_mutexattr_t *))
{
    new (mutex) Mutex{};
    return 0;
}

SIM_LIBC(int, pthread_mutex_destroy, (Mutex * mutex))
{
    return mutex->is_locked ? EBUSY : 0;
}

SIM_LIBC(int, pthread_mutex_lock, (Mutex * mutex))
{
    preempt_product(__builtin_return_address(0));
    return lock(*mutex, NEVER);
}

SIM_LIBC(int, pthread_mutex_timedlock, (Mutex * mutex, const timespec *until))
{
    return lock(*mutex, deadline_of(CLOCK_REALTIME, *until));
}

SIM_LIBC(int, pthread_mutex_trylock, (Mutex * mutex))
{
    return mutex->is_locked ? EBUSY : lock(*mutex, NEVER);
}

SIM_LIBC(int, pthread_mutex_unlock, (Mutex * mutex))
{
    unlock(*mutex);
    preempt_product(__builtin_return_address(0));
    return 0;
}

SIM_LIBC(int, pthread_cond_init, (Condition * condition, const pthread_condattr_t *attributes))
{
    new (condition) Condition{};
    return attributes != nullptr ? pthread_condattr_getclock(attributes, &condition->clock) : 0;
}

SIM_LIBC(int, pthread_cond_destroy, (Condition *))
{
    return 0;
}

SIM_LIBC(int, pthread_cond_wait, (Condition * condition, Mutex *mutex))
{
    return wait(*condition, *mutex, NEVER);
}

SIM_LIBC(int, pthread_cond_timedwait, (Condition * condition, Mutex *mutex, const timespec *until))
{
    return wait(*condition, *mutex, deadline_of(condition->clock, *until));
}

SIM_LIBC(int, pthread_cond_signal, (Condition * condition))
{
    condition->waiters.wake_one();
    return 0;
}

SIM_LIBC(int, pthread_cond_broadcast, (Condition * condition))
{
    condition->waiters.wake_all();
    return 0;
}

// ---- shared locks ----

SIM_LIBC(int, pthread_rwlock_init, (SharedLock * shared, const pthread_rwlockattr_t *attributes))
{
    int kind = PTHREAD_RWLOCK_DEFAULT_NP;
    if (attributes != nullptr) {
        pthread_rwlockattr_getkind_np(attributes, &kind);
    }
    new (shared) SharedLock{};
    shared->prefers_writers = kind == PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP;
    return 0;
}

SIM_LIBC(int, pthread_rwlock_destroy, (SharedLock *))
{
    return 0;
}

SIM_LIBC(int, pthread_rwlock_rdlock, (SharedLock * shared))
{
    preempt_product(__builtin_return_address(0));
    while (shared->has_writer || (shared->prefers_writers && shared->waiting_writers > 0)) {
        shared->waiters.wait();
    }
    shared->readers++;
    return 0;
}

SIM_LIBC(int, pthread_rwlock_wrlock, (SharedLock * shared))
{
    preempt_product(__builtin_return_address(0));
    shared->waiting_writers++;
    while (shared->has_writer || shared->readers > 0) {
        shared->waiters.wait();
    }
    shared->waiting_writers--;
    shared->has_writer = true;
    return 0;
}

SIM_LIBC(int, pthread_rwlock_unlock, (SharedLock * shared))
{
    if (!std::exchange(shared->has_writer, false)) {
        shared->readers--;
    }
    if (shared->readers == 0) {
        shared->waiters.wake_all();
    }
    return 0;
}

// ---- semaphores ----

SIM_LIBC(int, sem_init, (Semaphore * semaphore, int, unsigned value))
{
    new (semaphore) Semaphore{};
    semaphore->value = value;
    return 0;
}

SIM_LIBC(int, sem_destroy, (Semaphore *))
{
    return 0;
}

SIM_LIBC(int, sem_wait, (Semaphore * semaphore))
{
    return take(*semaphore, NEVER);
}

SIM_LIBC(int, sem_clockwait, (Semaphore * semaphore, clockid_t clock, const timespec *until))
{
    return take(*semaphore, deadline_of(clock, *until));
}

SIM_LIBC(int, sem_post, (Semaphore * semaphore))
{
    semaphore->value++;
    semaphore->waiters.wake_one();
    return 0;
}
