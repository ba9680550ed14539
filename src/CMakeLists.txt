# Rooms, as in scripts/checks/layers.py. Those that compile longest come first, so that no processor
# idles while another one ends: Ninja goes by this order.
foreach(room cli app api envoy node wire legacy net storage gossip raft bucket adapt secure access host base forecast recording zones program)
  add_subdirectory(${room})
endforeach()
# With four compilers or more, the largest units would set the build's time. With fewer, batches only add work: each reads the
# headers again. What is released stays whole: without link-time optimisation (arm64, the Dockerfile) no call is inlined from one
# batch into another, and the program and its profile must not depend on the machine that builds them.
if(compilers GREATER_EQUAL 4 AND NOT BRIGADE_STATIC)
  brigade_in_batches(brigade_api 3)
  brigade_in_batches(brigade_node 3)
  if(TARGET brigade_node_hot)
    brigade_in_batches(brigade_node_hot 2)
    brigade_in_batches(brigade_wire_hot 2)
  endif()
endif()
# Sanitizers make these twice as slow to compile, and tests run them for a moment only.
if(BRIGADE_SANITIZE)
  foreach(room program cli app api envoy net storage secure access host)
    target_compile_options(brigade_${room} PRIVATE -O0)
  endforeach()
endif()
if(CMAKE_BUILD_TYPE STREQUAL Release AND NOT BRIGADE_STATIC)
  # No request passes these, except for their HOT sources.
  foreach(room program cli app legacy)
    target_compile_options(brigade_${room} PRIVATE -O0)
  endforeach()
  # Of several copies of a template the linker takes the first, so optimised objects go first.
  add_library(brigade_templates OBJECT program/library_templates.cc)
  target_compile_options(brigade_templates PRIVATE -O2)
  foreach(part templates node_hot wire_hot api_hot app_hot net_hot raft_hot storage_hot bucket_hot node api envoy wire net storage raft
               gossip bucket base)
    target_sources(brigade PRIVATE $<TARGET_OBJECTS:brigade_${part}>)
  endforeach()
endif()
