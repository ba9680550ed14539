# brigade_together(TARGET): its sources are compiled as one, see BRIGADE_UNITY.
function(brigade_together target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${BRIGADE_UNITY} UNITY_BUILD_BATCH_SIZE 0)
  set_property(GLOBAL APPEND PROPERTY BRIGADE_TOGETHER ${target}) # for precompiled.cmake
endfunction()

# brigade_in_batches(TARGET COUNT): its sources are compiled as COUNT units, each of sources that are listed next to each other.
function(brigade_in_batches target count)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  list(LENGTH sources length)
  math(EXPR size "(${length} + ${count} - 1) / ${count}")
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE ${size})
endfunction()

# brigade_room(NAME SOURCES ... [HOT sources ...] [DEPS rooms and libraries ...]): one static library per folder of src/ or sim/.
# HOT: sources that requests pass through. A release compiles them with -O2, together and apart from the others;
# not vectorized, because a load of two fields that were just stored one by one stalls the processor.
function(brigade_room name)
  cmake_parse_arguments(ROOM "" "" "SOURCES;HOT;DEPS;PRIVATE_DEPS" ${ARGN})
  set(parts brigade_${name})
  if(ROOM_HOT AND CMAKE_BUILD_TYPE STREQUAL Release)
    add_library(brigade_${name}_hot OBJECT ${ROOM_HOT})
    target_compile_options(brigade_${name}_hot PRIVATE -O2 -fno-tree-slp-vectorize)
    list(APPEND parts brigade_${name}_hot)
    set(ROOM_HOT $<TARGET_OBJECTS:brigade_${name}_hot>)
  endif()
  add_library(brigade_${name} STATIC ${ROOM_SOURCES} ${ROOM_HOT})
  foreach(part ${parts})
    target_include_directories(${part} PUBLIC ${CMAKE_SOURCE_DIR}/src)
    target_link_libraries(${part}
      PUBLIC ${ROOM_DEPS}
      PRIVATE brigade_warnings ${ROOM_PRIVATE_DEPS})
    brigade_together(${part})
  endforeach()
endfunction()

# brigade_test(ROOM SOURCES ... DEPS ...): one doctest executable per folder of tests/.
# Cases are compiled into the executable: doctest cases in a static library vanish silently. Each file has a
# namespace of its own name, so that files compile together. WITH_PROGRAMS: built with them; others only as `unit_tests`.
# BY_FILE: built only with the programs, and each file is a test of its own, so that long ones run beside each other.
add_custom_target(unit_tests)
add_library(brigade_test_main OBJECT ${CMAKE_SOURCE_DIR}/tests/support/main.cc)
target_link_libraries(brigade_test_main PUBLIC doctest::doctest)
target_compile_options(brigade_test_main PRIVATE -O0)
function(brigade_test room)
  cmake_parse_arguments(TEST "BY_FILE;WITH_PROGRAMS" "" "SOURCES;DEPS" ${ARGN})
  add_executable(test_${room} ${TEST_SOURCES})
  target_include_directories(test_${room} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(test_${room} PRIVATE ${TEST_DEPS} brigade_warnings brigade_test_main)
  brigade_together(test_${room})
  if(NOT TEST_BY_FILE)
    add_dependencies(unit_tests test_${room})
    if(NOT TEST_WITH_PROGRAMS)
      set_target_properties(test_${room} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
    add_test(NAME ${room} COMMAND test_${room})
    return()
  endif()
  # What is no matter for sanitizers, and takes most of the time: what an injected bug does, where replicas go, repetitions.
  if(BRIGADE_SANITIZE)
    set(without "--test-case-exclude=*caught*,*spread over machines*,*founders go one after another*,*same seed*")
  endif()
  foreach(file ${TEST_SOURCES})
    string(REPLACE "_test.cc" "" name ${file})
    add_test(NAME ${room}/${name} COMMAND test_${room} --source-file=*/${file} ${without})
  endforeach()
endfunction()
