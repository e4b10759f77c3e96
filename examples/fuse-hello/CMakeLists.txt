# An example, not installed: see README.md.
add_executable(fuse-hello hello.c)
target_link_libraries(fuse-hello PRIVATE gfs_flags gfs_fuse)
set_target_properties(fuse-hello PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

gfs_test(fuse_hello_test
    SOURCES ${CMAKE_SOURCE_DIR}/test/integration/fuse_hello_test.cc
    DEPS gfs_fuse gfs_keeper_client gfs_mounttable
    LABELS survival)
target_compile_definitions(fuse_hello_test PRIVATE SURVIVAL_CLIENT_PATH=FUSE_HELLO_PATH)
add_dependencies(fuse_hello_test fuse-keeper fuse-hello)
