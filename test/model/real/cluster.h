// The world of real processes: six machines, MinIO, and the release programs with certificates.
#pragma once

#include "model/world.h"

namespace real
{

// As model::Platform::run. It needs root, /dev/fuse and loop devices.
void run_cluster(const model::Setup &setup, const std::function<void(model::World &)> &body);

} // namespace real
