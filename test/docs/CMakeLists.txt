# The manual against the tree: README.md in this directory.
foreach(name kernels links limits pages)
    add_test(NAME docs.${name} COMMAND python3 -B test/docs/${name}.py
        WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
endforeach()
add_test(NAME docs.reference
    COMMAND ${CMAKE_SOURCE_DIR}/script/reference --check ${CMAKE_BINARY_DIR}/bin)
set_tests_properties(docs.kernels docs.links docs.limits docs.pages docs.reference PROPERTIES
    LABELS unit TIMEOUT 120 ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/script/lib)
gfs_suite(programs unit CMakeLists.txt)
