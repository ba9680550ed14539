# Compiler, linker and sanitizer settings shared by every target.
# One source file per room compiles in a quarter of the time of many. To change code, compile them one by one:
# the preset "dev" does, and takes seconds for each change.
option(BRIGADE_UNITY "compile the sources of a folder together" ON)

set(BRIGADE_SANITIZE "" CACHE STRING "comma list for -fsanitize= (asan and tsan presets)")

# What a release is made of (the preset "dist"): the C library is linked too, and overflows of buffers end the program.
option(BRIGADE_STATIC "a program that asks nothing of the machine it runs on" OFF)
if(BRIGADE_STATIC)
  add_compile_options(-fPIE -fstack-protector-strong)
  add_compile_definitions(_FORTIFY_SOURCE=2)
  # A GCC that was built for a C library before 2.34, as conda-forge's is, refers to these weakly. They would stay null.
  foreach(name create detach join once sigmask key_create key_delete getspecific setspecific mutex_lock mutex_unlock
               cond_wait cond_signal cond_broadcast cond_destroy rwlock_rdlock rwlock_wrlock rwlock_unlock)
    add_link_options(LINKER:-u,pthread_${name})
  endforeach()
  add_link_options(LINKER:-u,__pthread_key_create LINKER:-u,sched_yield)
endif()

# Clang takes the C++ library of the system's GCC, which can be older than the g++ of the path.
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  include(CheckSourceCompiles)
  check_source_compiles(CXX "#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}" CLANG_HAS_LIBSTDCXX_16)
  if(NOT CLANG_HAS_LIBSTDCXX_16)
    execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
    cmake_path(GET libgcc PARENT_PATH gcc_folder)
    string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_folder}")
  endif()
endif()

option(BRIGADE_FUZZ "build the fuzzers; needs clang" OFF)
if(BRIGADE_FUZZ)
  set(BRIGADE_SANITIZE "fuzzer-no-link,address,undefined")
endif()

# Clang is about 15 % faster with jemalloc and huge pages. A build for another processor would find that processor's library.
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND NOT CMAKE_CROSSCOMPILING)
  find_library(COMPILERS_ALLOCATOR libjemalloc.so)
  if(COMPILERS_ALLOCATOR)
    set(allocator LD_PRELOAD=${COMPILERS_ALLOCATOR} MALLOC_CONF=thp:always)
  endif()
endif()
# No object names the folder of this clone, so ccache serves every clone. Precompiled headers need CCACHE_SLOPPINESS.
add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_SLOPPINESS=pch_defines,time_macros
      GLIBC_TUNABLES=glibc.malloc.hugetlb=1 ${allocator} ${CCACHE_PROGRAM})
endif()

# Ninja would start more compilers than there are processors, and each of them may take 2 GB.
include(ProcessorCount)
ProcessorCount(processors)
cmake_host_system_information(RESULT memory_mb QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR compilers "${memory_mb} / 2048")
if(compilers LESS 1)
  set(compilers 1)
elseif(processors GREATER 0 AND processors LESS compilers)
  set(compilers ${processors})
endif()
set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE compilers)
# GCC spends an eighth of its time on collecting garbage. Where each compiler has 3 GB, it begins at 1.5 GB, in place of
# 256 MB. A release would have the flag in its debug information, and so depend on the machine.
math(EXPR wanted_mb "3072 * ${compilers}")
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND memory_mb GREATER_EQUAL wanted_mb AND NOT BRIGADE_STATIC)
  add_compile_options(--param=ggc-min-heapsize=786432)
endif()

# lld cannot link GCC's intermediate code, and GCC for another processor does not find lld.
find_program(LLD_PROGRAM ld.lld)
if(CMAKE_INTERPROCEDURAL_OPTIMIZATION)
  # The linker then compiles, so it must not name the folder of this clone either.
  add_link_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/= -w)
elseif(LLD_PROGRAM AND NOT CMAKE_CROSSCOMPILING)
  add_link_options(-fuse-ld=lld)
endif()

# The same arithmetic on every compiler: simulator hashes must agree.
add_compile_options(-ffp-contract=off -fno-omit-frame-pointer)
# GCC clears a struct of 100 bytes with `rep stos`, which takes as long to start as a bucket takes to decide.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-mstringop-strategy=libcall)
endif()
# What is released has -O2 throughout, and line numbers in a file of their own. That takes twice as long to compile,
# so the build of the demo and the tests has -O2 only on the acquire path (HOT in room.cmake).
if(BRIGADE_STATIC)
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1 -DBRIGADE_DIST")
else()
  set(CMAKE_CXX_FLAGS_RELEASE "-O1")
endif()
set(CMAKE_CXX_FLAGS_DEBUG "-O1 -g1")

if(BRIGADE_SANITIZE)
  # What is left out would check every access to a member: half of the time to compile. A null pointer ends the program anyway.
  add_compile_options(-fsanitize=${BRIGADE_SANITIZE} -fno-sanitize=null,alignment,object-size,vptr -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${BRIGADE_SANITIZE})
  # Sanitizers do not see a read of an empty optional, or an index beyond a vector's size but within its capacity.
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
endif()

# Nothing is linked from outside: what is inlined everywhere is not compiled as well.
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

# The developers' presets set this. GCC needs a tenth more time for it, and a user's newer compiler may warn of more.
option(BRIGADE_WARNINGS "treat warnings as errors" OFF)
add_library(brigade_warnings INTERFACE)
if(BRIGADE_WARNINGS)
  target_compile_options(brigade_warnings INTERFACE
    -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror
    # Designated initializers leave the rest at their defaults on purpose.
    -Wno-missing-field-initializers
    # Clang 19 reports what libstdc++ 12 itself uses for std::stable_sort.
    $<$<CXX_COMPILER_ID:Clang>:-Wno-error=deprecated-declarations>
    # GCC 12 reports moved-from alternatives of std::variant (GCC bug 105562).
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
else()
  target_compile_options(brigade_warnings INTERFACE -w)
endif()
