# The model against real processes: `script/test model`.
model_sources(sources .)
add_executable(real_model EXCLUDE_FROM_ALL ${sources})
target_include_directories(real_model PRIVATE ${CMAKE_SOURCE_DIR}/test)
target_link_libraries(real_model PRIVATE gfs_flags gfs_pki gfs_test_paths model_core)
set_target_properties(real_model PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
model_compile_quickly(real_model)
