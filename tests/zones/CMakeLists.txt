brigade_test(zones SOURCES database_test.cc DEPS brigade_zones)
target_compile_definitions(test_zones PRIVATE BRIGADE_ZONEINFO="${BRIGADE_ZONEINFO}")
set_tests_properties(zones PROPERTIES WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
