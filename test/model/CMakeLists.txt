# The model of the contract, and its two worlds. They are built for their suites only, with the release programs.
function(model_sources variable directory)
    file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/*.cc)
    list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
    set(${variable} ${sources} PARENT_SCOPE)
endfunction()

model_sources(sources .)
add_library(model_core STATIC EXCLUDE_FROM_ALL ${sources})
target_link_libraries(model_core PRIVATE gfs_flags)

add_subdirectory(real)
add_subdirectory(sim)
