# The mount table and its changes; links libmount.
gfs_component(mounttable
    SOURCES mounttable.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_dep_mount)

# The keeper's protocol and the client to it; libc only.
gfs_component(keeper_client
    SOURCES keeper_proto.c keeper_spec.c keeper_client.c client_exec.c packet.c stuck_exit.c
    DEPS gfs_base)

# The keeper's partner in another container: starts clients there and holds their devices.
gfs_component(launcher
    INCLUDE launcher/include
    SOURCES launcher/launcher.c launcher/child.c
    DEPS gfs_keeper_client)

# The keeper as a library for its program and tests. It reads mountinfo itself: libmount with what
# it pulls in would take more memory than all the rest.
gfs_component(keeper
    INCLUDE keeper
    SOURCES keeper/keeper.c keeper/children.c keeper/socket.c keeper/holder.c keeper/conn.c keeper/request.c keeper/mount.c keeper/client_io.c
            keeper/life.c keeper/fusedev.c keeper/place.c keeper/mounted.c keeper/spec_dup.c
            keeper/state.c keeper/recover.c keeper/backing.c keeper/launch.c keeper/launch_msg.c
            keeper/session_file.c
    DEPS gfs_keeper_client)

gfs_program(fuse-keeper
    SOURCES keeper/keeper_main.c
    DEPS gfs_keeper)

gfs_program(fuse-keeperctl
    SOURCES keeperctl_main.c
    DEPS gfs_keeper_client)

# Static where it can be: half the memory, and no library upgrade touches the process that must not
# restart.
if(NOT GFS_SANITIZE AND NOT GFS_COVERAGE)
    find_library(GFS_STATIC_LIBC libc.a)
    if(GFS_STATIC_LIBC)
        target_link_options(fuse-keeper PRIVATE -static)
    endif()
endif()

gfs_test(mounttable_test
    SOURCES mounttable_test.cc
    DEPS gfs_mounttable)

gfs_test(launcher_test SOURCES launcher/settled_test.cc DEPS gfs_launcher)

gfs_test(keeper_test
    SOURCES keeper_proto_test.cc packet_test.cc keeper/life_test.cc keeper/mounted_test.cc
            keeper/state_test.cc
    DEPS gfs_keeper)

if(EXISTS ${CMAKE_SOURCE_DIR}/test/fuzz/replay_main.c)
    gfs_fuzzer(keeper_proto_fuzz DEPS gfs_keeper_client)
    gfs_fuzzer(keeper_state_fuzz DEPS gfs_keeper)
endif()
