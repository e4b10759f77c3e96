// The clocks that simulated processes read.
#pragma once

#include <ctime>

#include "kernel.h"

namespace sim
{

// The time of the simulation at which that clock of the current machine shows `time`.
Nanos deadline_of(clockid_t clock, const timespec &time);
Nanos deadline_after(const timespec &duration);

} // namespace sim
