# Rooms, as in the dependency table of ARCHITECTURE.md. Those that compile longest come first, so that no processor
# idles while another one ends: Ninja goes by this order.
foreach(room cli app api envoy node wire legacy net storage gossip raft bucket adapt secure access host base forecast recording zones program sim)
  add_subdirectory(${room})
endforeach()
# Sanitizers make these twice as slow to compile, and tests run them for a moment only.
if(BRIGADE_SANITIZE)
  foreach(room program cli app api envoy net storage secure access host)
    target_compile_options(brigade_${room} PRIVATE -O0)
  endforeach()
endif()
