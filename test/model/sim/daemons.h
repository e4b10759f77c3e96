/* The main() of each daemon, as the simulator's build renames it. */
#pragma once

#ifdef __cplusplus
extern "C" {
#endif

int goosefs_master_main(int argc, char **argv);
int goosefs_worker_main(int argc, char **argv);
int goosefs_fuse_main(int argc, char **argv);

#ifdef __cplusplus
}
#endif
