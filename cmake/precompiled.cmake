# Clang needs about 5 s for the standard library's headers in each unit, so it compiles them once for each level of optimisation.
# CMake's own precompiled headers name the folder of the clone, and ccache could then serve no other clone.
# The presets dev, gcc and asan have none, and so report a missing #include.
if(NOT (CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_BUILD_TYPE STREQUAL Release AND BRIGADE_UNITY)
   OR BRIGADE_STATIC OR BRIGADE_SANITIZE)
  return()
endif()

find_file(STANDARD_HEADERS bits/stdc++.h PATHS ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES} NO_DEFAULT_PATH NO_CACHE REQUIRED)
separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
get_directory_property(options COMPILE_OPTIONS)
foreach(level -O0 -O1 -O2)
  add_custom_command(OUTPUT std${level}.pch DEPENDS ${CMAKE_CXX_COMPILER} DEPFILE std${level}.d JOB_POOL compilers VERBATIM
    COMMAND ${CMAKE_CXX_COMPILER} ${flags} ${options} ${level} -std=c++${CMAKE_CXX_STANDARD} -w -fpch-instantiate-templates
            -Xclang -fno-pch-timestamp -MD -MF std${level}.d -x c++-header ${STANDARD_HEADERS} -o std${level}.pch)
  add_custom_target(brigade_std${level} DEPENDS std${level}.pch)
endforeach()

get_property(targets GLOBAL PROPERTY BRIGADE_TOGETHER)
foreach(target ${targets})
  get_target_property(options ${target} COMPILE_OPTIONS)
  string(REGEX MATCHALL "-O[0-2]" levels "${CMAKE_CXX_FLAGS_RELEASE};${options}")
  list(GET levels -1 level)
  target_compile_options(${target} PRIVATE -include-pch ${CMAKE_BINARY_DIR}/std${level}.pch)
  add_dependencies(${target} brigade_std${level})
endforeach()
