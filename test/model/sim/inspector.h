#pragma once

#include "../inspector.h"

namespace sim
{

constexpr const char *CACHE_DIRECTORY = "/var/goosefs/cache";

model::Inspector &disk_inspector();

} // namespace sim
