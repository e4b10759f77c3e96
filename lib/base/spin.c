#include <gfs/base/spin.h>

#include <poll.h>
#include <sched.h>

#include <gfs/base/clock.h>

#define SHARE    50                   /* of the time, one part in so many may be lost */
#define SAVED_NS (25 * GFS_NS_PER_US) /* by a thread that did not have to be woken */
#define NS_MAX   GFS_NS_PER_MS

/* The most credit that there is: 10 ms of polling in vain. */
#define CREDIT_NS (SHARE * 10 * GFS_NS_PER_MS)
/* A process that was stopped has not lost all that time by polling. */
#define REST_MAX_NS (200 * GFS_NS_PER_MS)

static bool poll_until(int fd, int64_t until)
{
    struct pollfd input = {.fd = fd, .events = POLLIN};

    while (poll(&input, 1, 0) <= 0) {
        sched_yield(); /* other threads of this processor run first */
        if (gfs_clock_mono() >= until) {
            return false;
        }
    }
    return true;
}

static bool poll_and_count(struct gfs_spin *spin, int fd, int64_t begin)
{
    const bool came = poll_until(fd, begin + (spin->ns < NS_MAX ? spin->ns : NS_MAX));
    const int64_t now = gfs_clock_mono();
    const int64_t from = spin->rest_until > now - CREDIT_NS ? spin->rest_until : now - CREDIT_NS;
    const int64_t until = from + SHARE * (came ? -SAVED_NS : now - begin);

    spin->rest_until = until < now + REST_MAX_NS ? until : now + REST_MAX_NS;
    return came;
}

bool gfs_spin_for_input(struct gfs_spin *spin, int fd)
{
    if (spin->ns == 0 || __atomic_load_n(&spin->taken, __ATOMIC_RELAXED) ||
        __atomic_exchange_n(&spin->taken, true, __ATOMIC_ACQUIRE)) {
        return false;
    }

    const int64_t now = gfs_clock_mono();
    const bool came = now >= spin->rest_until && poll_and_count(spin, fd, now);

    __atomic_store_n(&spin->taken, false, __ATOMIC_RELEASE);
    return came;
}
