# Third-party libraries. Each is linked by the one room that may see it (ARCHITECTURE.md).
find_package(Threads REQUIRED)
find_package(doctest REQUIRED)

# Standalone Asio, compiled once: every room that sees it must see it with the same definitions.
add_library(brigade_asio STATIC ${CMAKE_CURRENT_LIST_DIR}/asio.cc)
target_compile_definitions(brigade_asio PUBLIC ASIO_STANDALONE ASIO_SEPARATE_COMPILATION)
target_link_libraries(brigade_asio PUBLIC Threads::Threads)
find_package(CLI11 REQUIRED)

# RocksDB: static, so that the program is one file to copy (Debian's imported target drags shared
# libraries in). Sanitizers need the shared one: they cannot look into uninstrumented archives.
add_library(brigade_rocksdb INTERFACE)
if(BRIGADE_SANITIZE)
  find_library(ROCKSDB_SHARED NAMES librocksdb.so REQUIRED)
  target_link_libraries(brigade_rocksdb INTERFACE ${ROCKSDB_SHARED})
else()
  foreach(archive rocksdb snappy bz2 z lz4 zstd)
    find_library(ARCHIVE_${archive} NAMES lib${archive}.a REQUIRED)
    target_link_libraries(brigade_rocksdb INTERFACE ${ARCHIVE_${archive}})
  endforeach()
endif()
target_link_libraries(brigade_rocksdb INTERFACE Threads::Threads ${CMAKE_DL_LIBS})

# zlib, for traces that are compressed with gzip.
find_library(ZLIB_ARCHIVE NAMES libz.a REQUIRED)
add_library(brigade_zlib INTERFACE)
target_link_libraries(brigade_zlib INTERFACE ${ZLIB_ARCHIVE})

# Cap'n Proto: the compiler for schema/, and static libraries.
find_package(CapnProto REQUIRED)
find_library(CAPNP_ARCHIVE NAMES libcapnp.a REQUIRED)
find_library(KJ_ARCHIVE NAMES libkj.a REQUIRED)
add_library(brigade_capnp INTERFACE)
target_link_libraries(brigade_capnp INTERFACE ${CAPNP_ARCHIVE} ${KJ_ARCHIVE} Threads::Threads)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  target_compile_options(brigade_capnp INTERFACE
    $<$<COMPILE_LANGUAGE:CXX>:SHELL:-include ${CMAKE_CURRENT_LIST_DIR}/kj_for_clang.h>)
endif()
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
if(BRIGADE_STATIC)
  # Debian's target names the shared fmt too.
  set_property(TARGET spdlog::spdlog_header_only PROPERTY INTERFACE_LINK_LIBRARIES fmt::fmt-header-only Threads::Threads)
endif()

# OpenSSL: static, so that the program is one file to copy.
find_library(SSL_ARCHIVE NAMES libssl.a REQUIRED)
find_library(CRYPTO_ARCHIVE NAMES libcrypto.a REQUIRED)
add_library(brigade_openssl INTERFACE)
target_link_libraries(brigade_openssl INTERFACE ${SSL_ARCHIVE} ${CRYPTO_ARCHIVE} Threads::Threads ${CMAKE_DL_LIBS})

# brigade_one_file(TARGET): a program to copy; of the machine it asks libc, libm and the loader.
# With BRIGADE_STATIC it asks nothing. Sanitizers bring an allocator of their own and want to see the C++ library.
function(brigade_one_file target)
  if(NOT BRIGADE_SANITIZE)
    find_library(JEMALLOC_ARCHIVE NAMES libjemalloc_pic.a REQUIRED)
    target_link_libraries(${target} PRIVATE ${JEMALLOC_ARCHIVE})
    if(BRIGADE_STATIC)
      target_link_options(${target} PRIVATE -static-pie -Wl,-z,now)
    else()
      target_link_options(${target} PRIVATE -static-libstdc++ -static-libgcc)
    endif()
  endif()
endfunction()

# YAML: static, so that the program is one file to copy (Debian's imported target is shared).
find_library(YAML_ARCHIVE NAMES libyaml-cpp.a REQUIRED)
add_library(brigade_yaml INTERFACE)
target_link_libraries(brigade_yaml INTERFACE ${YAML_ARCHIVE})

# http_parser: the grammar of HTTP/1.1 requests and replies.
find_library(HTTP_PARSER_ARCHIVE NAMES libhttp_parser.a REQUIRED)
add_library(brigade_http_parser INTERFACE)
target_link_libraries(brigade_http_parser INTERFACE ${HTTP_PARSER_ARCHIVE})
find_package(nlohmann_json REQUIRED)

# HTTP/2 and protobuf's encoding, for Envoy: nghttp2 is static, protozero has headers only.
find_library(NGHTTP2_ARCHIVE NAMES libnghttp2.a REQUIRED)
find_path(PROTOZERO_HEADERS protozero/pbf_reader.hpp REQUIRED)
add_library(brigade_nghttp2 INTERFACE)
target_link_libraries(brigade_nghttp2 INTERFACE ${NGHTTP2_ARCHIVE})
target_include_directories(brigade_nghttp2 SYSTEM INTERFACE ${PROTOZERO_HEADERS})

# Time zones: Abseil's copy of CCTZ, because Debian has CCTZ itself only as a shared library.
find_library(CCTZ_ARCHIVE NAMES libabsl_time_zone.a REQUIRED)
add_library(brigade_cctz INTERFACE)
target_link_libraries(brigade_cctz INTERFACE ${CCTZ_ARCHIVE} Threads::Threads)
