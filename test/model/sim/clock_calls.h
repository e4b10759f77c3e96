// The clocks that simulated processes read.
#pragma once

#include <ctime>

#include "kernel.h"

namespace sim
{

// The time of the simulation at which that clock of the current machine shows `time`.
Nanos deadline_of(clockid_t clock, const timespec &time);
Nanos deadline_after(const timespec &duration);

// Moves the wall clocks of all machines and of the store.
void step_wall_clock(Nanos ahead);

} // namespace sim
