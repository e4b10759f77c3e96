// Clocks and sleeps. A machine's monotonic clock begins anew at each boot, and its wall clock is a
// little off.
#include "clock_calls.h"

#include <sys/time.h>

#include "file.h"
#include "thread.h"

namespace sim
{

namespace
{

constexpr Nanos UPTIME_AT_START = 20 * SECOND;
constexpr Nanos SKEW_PER_MACHINE = 3 * MILLISECOND;
constexpr Nanos READING = 100;
constexpr time_t FAR_FUTURE = 8'000'000'000;

Nanos offset_of(clockid_t clock)
{
    const Machine &machine = *current_process()->machine;
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) {
        return wall_now() - now() + machine.number * SKEW_PER_MACHINE;
    }
    return UPTIME_AT_START - machine.booted_at;
}

Nanos read_clock(clockid_t clock)
{
    spend(READING);
    return now() + offset_of(clock);
}

} // namespace

Nanos deadline_of(clockid_t clock, const timespec &time)
{
    if (time.tv_sec >= FAR_FUTURE) {
        return NEVER;
    }
    return time.tv_sec * SECOND + time.tv_nsec - offset_of(clock);
}

Nanos deadline_after(const timespec &duration)
{
    return duration.tv_sec >= FAR_FUTURE ? NEVER
                                         : now() + duration.tv_sec * SECOND + duration.tv_nsec;
}

} // namespace sim

using namespace sim;

SIM_LIBC(int, clock_gettime, (clockid_t clock, timespec *time))
{
    SIM_OR_HOST(clock_gettime, clock, time)
    const Nanos value = read_clock(clock);
    *time = {.tv_sec = value / SECOND, .tv_nsec = value % SECOND};
    return 0;
}

SIM_LIBC(int, gettimeofday, (timeval * time, void *zone))
{
    SIM_OR_HOST(gettimeofday, time, zone)
    const Nanos value = read_clock(CLOCK_REALTIME);
    *time = {.tv_sec = value / SECOND, .tv_usec = value % SECOND / MICROSECOND};
    return 0;
}

SIM_LIBC(time_t, time, (time_t * out))
{
    SIM_OR_HOST(time, out)
    const time_t seconds = read_clock(CLOCK_REALTIME) / SECOND;
    if (out != nullptr) {
        *out = seconds;
    }
    return seconds;
}

SIM_LIBC(int, clock_nanosleep, (clockid_t clock, int flags, const timespec *time, timespec *left))
{
    SIM_OR_HOST(clock_nanosleep, clock, flags, time, left)
    const bool is_absolute = (flags & TIMER_ABSTIME) != 0;
    sim::sleep((is_absolute ? deadline_of(clock, *time) : deadline_after(*time)) - now());
    return 0;
}

SIM_LIBC(int, nanosleep, (const timespec *duration, timespec *left))
{
    SIM_OR_HOST(nanosleep, duration, left)
    sim::sleep(deadline_after(*duration) - now());
    return 0;
}

SIM_LIBC(int, usleep, (unsigned microseconds))
{
    SIM_OR_HOST(usleep, microseconds)
    sim::sleep(microseconds * MICROSECOND);
    return 0;
}

SIM_LIBC(int, sched_yield, ())
{
    SIM_OR_HOST(sched_yield)
    sim::sleep(50 * MICROSECOND);
    return 0;
}
