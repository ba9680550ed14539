# The schemas' generated accessors; only the rooms wire and legacy may include them.
set(CAPNPC_SRC_PREFIX ${CMAKE_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${CMAKE_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR}/schema)
capnp_generate_cpp(SCHEMA_SOURCES SCHEMA_HEADERS
  common.capnp adapt.capnp commands.capnp records.capnp raft.capnp peer.capnp gossip.capnp node.capnp
  reports.capnp slots.capnp backup.capnp bans.capnp history.capnp usage.capnp counters.capnp advances.capnp
  queues.capnp relay.capnp)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR}/schema/b7c2029)
capnp_generate_cpp(OLD_SOURCES OLD_HEADERS b7c2029/common.capnp b7c2029/commands.capnp b7c2029/records.capnp)
add_library(brigade_schema STATIC ${SCHEMA_SOURCES} ${OLD_SOURCES})
target_include_directories(brigade_schema SYSTEM PUBLIC ${CAPNPC_OUTPUT_DIR})
target_link_libraries(brigade_schema PUBLIC brigade_capnp)
brigade_together(brigade_schema)
