# Mirrors src/ and sim/. End-to-end tests with real processes are scripts under e2e/, run by scripts/test.
# Tests take longer to compile than to run: what they call is optimised, they are not.
add_compile_options(-O0)
if(BRIGADE_SANITIZE)
  add_compile_definitions(BRIGADE_SANITIZED)
endif()
add_subdirectory(base)
add_subdirectory(adapt)
add_subdirectory(bucket)
add_subdirectory(zones)
add_subdirectory(forecast)
add_subdirectory(recording)
add_subdirectory(gossip)
add_subdirectory(raft)
add_subdirectory(node)
add_subdirectory(wire)
add_subdirectory(storage)
add_subdirectory(legacy)
add_subdirectory(compat)
add_subdirectory(host)
add_subdirectory(access)
add_subdirectory(secure)
add_subdirectory(net)
add_subdirectory(api)
add_subdirectory(envoy)
add_subdirectory(sim)
# The node process and the client commands take sanitizers two minutes to compile.
if(NOT BRIGADE_SANITIZE)
  add_subdirectory(app)
  add_subdirectory(cli)
endif()
add_subdirectory(attack)

# Real sockets on loopback, ports chosen by the kernel.
add_executable(test_sockets
  e2e/client_tls_test.cc
  e2e/http_client_test.cc
  e2e/http_server_test.cc
  e2e/mesh_test.cc
  e2e/peers_test.cc
  e2e/redis_server_test.cc
  e2e/sealed_mesh_test.cc
  e2e/tcp_reader_test.cc)
target_include_directories(test_sockets PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(test_sockets PRIVATE brigade_app brigade_cli brigade_test_main brigade_warnings)
brigade_together(test_sockets)
add_test(NAME sockets COMMAND test_sockets)
set_tests_properties(sockets PROPERTIES LABELS e2e TIMEOUT 600)

add_executable(stolen-key EXCLUDE_FROM_ALL e2e/stolen_key.cc)
target_include_directories(stolen-key PRIVATE ${CMAKE_SOURCE_DIR})
target_compile_options(stolen-key PRIVATE -O0)
target_link_libraries(stolen-key PRIVATE brigade_app brigade_warnings)
