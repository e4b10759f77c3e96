# A copy of the core with known bugs in it, of which a test can choose one: mutants.cmake.
set(copy ${CMAKE_CURRENT_BINARY_DIR}/core)
list(TRANSFORM RAFT_CORE_SOURCES REPLACE "^core/" "" OUTPUT_VARIABLE files)
list(TRANSFORM files PREPEND ${CMAKE_SOURCE_DIR}/raft/core/ OUTPUT_VARIABLE originals)
list(TRANSFORM files PREPEND ${copy}/ OUTPUT_VARIABLE copies)
list(JOIN files "," names)
add_custom_command(OUTPUT ${copies} ${copy}/mutants.h
    COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_SOURCE_DIR}/raft/core -DTO=${copy} -DFILES=${names}
        -P ${CMAKE_CURRENT_SOURCE_DIR}/mutate.cmake
    DEPENDS mutate.cmake mutants.cmake ${originals} VERBATIM)

# The simulator runs this copy, optimized in every variant: it is a search, and finds more the faster
# it runs.
add_library(raft_sim STATIC client.cc disk.cc host.cc nemesis.cc network.cc oracle.cc cases.cc world.cc
    ${copies} ${copy}/mutants.h)
target_compile_options(raft_sim PRIVATE -O2)
target_include_directories(raft_sim
    PUBLIC ${CMAKE_SOURCE_DIR}/test ${CMAKE_SOURCE_DIR}/raft/include ${copy}
    PRIVATE ${CMAKE_SOURCE_DIR}/raft ${CMAKE_SOURCE_DIR}/raft/core)
target_link_libraries(raft_sim PRIVATE gfs_flags)

gfs_test(raft_scenario_test
    SOURCES election_test.cc golden_test.cc group_test.cc membership_test.cc read_test.cc replication_test.cc
            snapshot_test.cc system_test.cc
    DEPS raft_sim LABELS raft-sim TIMEOUT 300)

# RAFT_SIM_SEEDS, RAFT_SIM_FIRST and RAFT_SIM_SEED change what it runs: swarm_test.cc.
gfs_test(raft_swarm_test SOURCES swarm_test.cc DEPS raft_sim LABELS raft-sim TIMEOUT 600)
gfs_test(raft_mutant_test SOURCES mutant_test.cc DEPS raft_sim LABELS raft-sim TIMEOUT 600)
