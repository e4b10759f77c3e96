// Where the trace goes, and the guard that keeps simulated processes from the host.
#pragma once

#include <string>

namespace sim
{

void open_trace(const std::string &path);
void flush_trace();

// From now on a system call that could reach the host's files, network or clocks ends the run with
// a backtrace, and so does a crash.
void confine_to_simulation();

} // namespace sim
