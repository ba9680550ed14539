# Logs of released cluster versions. The other checks of this folder are run by scripts/test.
set(log_sources random_limits.cc random_log.cc random_log_quotas.cc recorded_log.cc)
brigade_test(compat SOURCES ${log_sources} recorded_logs_test.cc DEPS brigade_wire brigade_zlib)
set_tests_properties(compat PROPERTIES WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})

add_executable(record-log EXCLUDE_FROM_ALL ${log_sources} record_log.cc)
target_include_directories(record-log PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(record-log PRIVATE brigade_wire brigade_zlib brigade_warnings)
brigade_together(record-log)
