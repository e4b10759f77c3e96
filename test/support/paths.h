// Where tests find the sources and the programs that they start. These are variables and not macros, so that a
// test compiles to the same object in every checkout and the compiler cache has it.
#pragma once

extern "C" {
extern const char GFS_SOURCE_DIR[];
extern const char SIM_GOLDEN[];
extern const char CSICTL_PATH[];
extern const char CSI_LABELER_PATH[];
extern const char CSI_PLUGIN_PATH[];
extern const char GFS_FLUID_CONTROLLER[];
extern const char GOOSEFS_FUSE_PATH[];
extern const char GOOSEFS_MASTER[];
extern const char KEEPER_PATH[];
extern const char GFS_CLOCK_LIBRARY[];
extern const char GFS_KUBE_CONTROLLER[];
extern const char SURVIVAL_CLIENT_PATH[];
}
