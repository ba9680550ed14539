cmake_minimum_required(VERSION 4.4)
# Clang makes the first build sooner. CXX chooses another compiler, and what is released is built by the system's.
find_program(CLANG_PROGRAM clang++-22)
if(CLANG_PROGRAM AND NOT CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX} AND NOT BRIGADE_STATIC AND NOT CMAKE_TOOLCHAIN_FILE)
  set(CMAKE_CXX_COMPILER ${CLANG_PROGRAM} CACHE FILEPATH "C++ compiler")
endif()
# C is here because Debian's CapnProto package probes libatomic with a C compiler.
project(brigade VERSION 0.5.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none, and the scan would preprocess each file once more
list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)

include(toolchain)
include(dependencies)
include(room)

enable_testing()
add_subdirectory(schema)
add_subdirectory(src)
add_subdirectory(sim)
add_subdirectory(tests)
# Its programs count allocations by operators of their own, which a sanitizer has too.
if(NOT BRIGADE_SANITIZE)
  add_subdirectory(bench)
endif()
add_subdirectory(fuzz)
include(precompiled)
include(packages)
