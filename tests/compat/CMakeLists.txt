# Logs of released cluster versions. The other checks of this folder are run by scripts/test.
brigade_test(compat SOURCES random_limits.cc random_log.cc recorded_log.cc recorded_logs_test.cc
  DEPS brigade_wire brigade_zlib)
set_tests_properties(compat PROPERTIES WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})

add_executable(record-log EXCLUDE_FROM_ALL random_limits.cc random_log.cc record_log.cc recorded_log.cc)
target_include_directories(record-log PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(record-log PRIVATE brigade_wire brigade_zlib brigade_warnings)
brigade_together(record-log)
