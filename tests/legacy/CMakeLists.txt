# Data directories that release b7c2029 wrote.
file(ARCHIVE_EXTRACT INPUT ${CMAKE_CURRENT_SOURCE_DIR}/history.tar.xz DESTINATION ${CMAKE_CURRENT_BINARY_DIR}/history)
file(ARCHIVE_EXTRACT INPUT ${CMAKE_SOURCE_DIR}/tests/compat/releases/b7c2029/killed.tar.xz
  DESTINATION ${CMAKE_CURRENT_BINARY_DIR}/killed)
brigade_test(legacy SOURCES converted_records_test.cc converted_shard_test.cc old_directory_test.cc DEPS brigade_legacy)
file(RELATIVE_PATH directories ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR})
target_compile_definitions(test_legacy PRIVATE OLD_DIRECTORIES="${directories}")
set_tests_properties(legacy PROPERTIES WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
