# The model of the contract, and its two worlds. They are built for their suites only, with the release programs.
function(model_sources variable directory)
    file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/*.cc)
    list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
    set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# These flags and the precompiled header cut the time to compile to less than half.
add_library(model_flags INTERFACE)
target_link_libraries(model_flags INTERFACE gfs_flags)
target_compile_options(model_flags INTERFACE $<$<CONFIG:RelWithDebInfo>:-O1 -g1>)

function(model_compile_quickly target)
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${target} PRIVATE -fPIE)
    target_link_libraries(${target} PRIVATE model_flags)
    gfs_precompile_with(${target} model_pch
        HEADERS algorithm array deque format functional list map memory optional ranges set span string utility vector
        DEPS model_flags)
endfunction()

model_sources(sources .)
add_library(model_core STATIC EXCLUDE_FROM_ALL ${sources})
target_link_libraries(model_core PRIVATE gfs_flags)
set_source_files_properties(command_line.cc PROPERTIES
    COMPILE_DEFINITIONS MODEL_KNOWN_FAULTS="${CMAKE_CURRENT_SOURCE_DIR}/known-faults.txt")
model_compile_quickly(model_core)

gfs_test(model_test SOURCES unit/model_test.cc unit/memory_files.cc unit/memory_program.cc DEPS model_core)

add_subdirectory(real)
add_subdirectory(sim)
