# Third-party libraries. Each is linked by the one room that may see it (scripts/checks/layers.py).
find_package(Threads REQUIRED)
find_package(doctest REQUIRED)
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(CapnProto REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
# Debian's target names the shared fmt too.
set_property(TARGET spdlog::spdlog_header_only PROPERTY INTERFACE_LINK_LIBRARIES fmt::fmt-header-only Threads::Threads)

# Standalone Asio, compiled once: every room that sees it must see it with the same definitions.
add_library(brigade_asio STATIC ${CMAKE_CURRENT_LIST_DIR}/asio.cc)
target_compile_definitions(brigade_asio PUBLIC ASIO_STANDALONE ASIO_SEPARATE_COMPILATION)
target_link_libraries(brigade_asio PUBLIC Threads::Threads)

# Static archives make the program one file to copy; Debian's imported targets would bring shared libraries. If an archive
# is missing, all libraries are shared, so that the program has one copy of the C++ library.
option(BRIGADE_SHARED "link shared libraries, also where there are static ones" OFF)
set(absl_strings_needs absl_strings_internal absl_int128 absl_throw_delegate absl_raw_logging_internal)
find_library(ARCHIVE_absl_string_view NAMES libabsl_string_view.a) # Debian 12 has it within absl_strings
if(ARCHIVE_absl_string_view)
  list(PREPEND absl_strings_needs absl_string_view)
endif()
foreach(name rocksdb snappy bz2 z lz4 zstd capnp kj ssl crypto jemalloc_pic yaml-cpp http_parser nghttp2 absl_time_zone
             absl_strings ${absl_strings_needs})
  find_library(ARCHIVE_${name} NAMES lib${name}.a)
  if(NOT ARCHIVE_${name})
    list(APPEND missing_archives lib${name}.a)
  endif()
endforeach()
if(missing_archives AND BRIGADE_STATIC)
  message(FATAL_ERROR "The preset dist needs static libraries, unlike the preset release. Missing: ${missing_archives}")
elseif(missing_archives)
  message(STATUS "Linking shared libraries, because these are missing: ${missing_archives}")
  set(BRIGADE_SHARED ON)
endif()

# brigade_library(NAME libraries ... [SHARED] [STATIC_NEEDS archives ...]) defines the target brigade_NAME.
function(brigade_library target)
  cmake_parse_arguments(LIBRARY "SHARED" "" "STATIC_NEEDS" ${ARGN})
  add_library(brigade_${target} INTERFACE)
  if(BRIGADE_SHARED OR LIBRARY_SHARED)
    foreach(name ${LIBRARY_UNPARSED_ARGUMENTS})
      find_library(SHARED_${name} NAMES ${name} REQUIRED)
      target_link_libraries(brigade_${target} INTERFACE ${SHARED_${name}})
    endforeach()
  else()
    foreach(name ${LIBRARY_UNPARSED_ARGUMENTS} ${LIBRARY_STATIC_NEEDS})
      target_link_libraries(brigade_${target} INTERFACE ${ARCHIVE_${name}})
    endforeach()
  endif()
  target_link_libraries(brigade_${target} INTERFACE Threads::Threads ${CMAKE_DL_LIBS})
endfunction()

# Sanitizers cannot look into uninstrumented archives.
if(BRIGADE_SANITIZE)
  brigade_library(rocksdb rocksdb SHARED)
else()
  brigade_library(rocksdb rocksdb STATIC_NEEDS snappy bz2 z lz4 zstd)
endif()
brigade_library(zlib z)
brigade_library(openssl ssl crypto STATIC_NEEDS z zstd)
brigade_library(yaml yaml-cpp)
brigade_library(http_parser http_parser)
# Abseil's copy of CCTZ, because Debian has CCTZ itself only as a shared library.
brigade_library(cctz absl_time_zone)
# Base64, hex and Unicode. utfcpp has headers only.
brigade_library(text absl_strings STATIC_NEEDS ${absl_strings_needs})
find_path(UTFCPP_HEADERS utf8.h PATH_SUFFIXES utf8cpp REQUIRED)
target_include_directories(brigade_text SYSTEM INTERFACE ${UTFCPP_HEADERS})

# Debian's doctest and Abseil include <ciso646>, which warns that it is obsolete, and doctest's macros use __COUNTER__.
if(BRIGADE_WARNINGS)
  target_compile_options(doctest::doctest INTERFACE -Wno-cpp -Wno-c2y-extensions)
  target_compile_options(brigade_cctz INTERFACE -Wno-cpp)
  target_compile_options(brigade_text INTERFACE -Wno-cpp)
endif()

brigade_library(capnp capnp kj)
target_compile_options(brigade_capnp INTERFACE
  $<$<COMPILE_LANGUAGE:CXX>:SHELL:-include ${CMAKE_CURRENT_LIST_DIR}/kj_for_clang.h>)

# HTTP/2 and protobuf's encoding, for Envoy. protozero has headers only.
brigade_library(nghttp2 nghttp2)
find_path(PROTOZERO_HEADERS protozero/pbf_reader.hpp REQUIRED)
target_include_directories(brigade_nghttp2 SYSTEM INTERFACE ${PROTOZERO_HEADERS})

# brigade_one_file(TARGET): a program to copy; of the machine it asks libc, libm and the loader.
# With BRIGADE_STATIC it asks nothing. Sanitizers bring an allocator of their own and want to see the C++ library.
function(brigade_one_file target)
  if(BRIGADE_SANITIZE)
    return()
  elseif(BRIGADE_SHARED)
    find_library(SHARED_jemalloc NAMES jemalloc REQUIRED)
    target_link_libraries(${target} PRIVATE ${SHARED_jemalloc})
    return()
  endif()
  unset(SHARED_jemalloc CACHE) # scripts/checks/linkage.py looks for it
  target_link_libraries(${target} PRIVATE ${ARCHIVE_jemalloc_pic})
  if(BRIGADE_STATIC)
    target_link_options(${target} PRIVATE -static-pie -Wl,-z,now)
  else()
    target_link_options(${target} PRIVATE -static-libstdc++ -static-libgcc)
  endif()
endfunction()
