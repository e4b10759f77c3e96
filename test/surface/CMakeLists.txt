add_test(NAME surface.check COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/surface check)
set_tests_properties(surface.check PROPERTIES LABELS unit TIMEOUT 180)
