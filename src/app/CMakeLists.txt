brigade_room(app
  SOURCES
    adaptation_metrics.cc
    admin_gateway.cc
    ban_metrics.cc
    breaker_warnings.cc
    catch_up.cc
    ceiling_warnings.cc
    check_files.cc
    client_certificate.cc
    client_listeners.cc
    directory_conversion.cc
    config_file.cc
    config_flags.cc
    disk_watchdog.cc
    exposure.cc
    load_warnings.cc
    log_format.cc
    log_queue.cc
    log_warning.cc
    node_metrics.cc
    options.cc
    own_names.cc
    process_metrics.cc
    relay.cc
    run_node.cc
    runtime.cc
    runtime_start.cc
    service_watcher.cc
    startup_limits.cc
    watch_flag.cc
    watched_files.cc
    watched_users.cc
    zone_age.cc
    cluster/bootstrap_driver.cc
    cluster/data_directory.cc
    cluster/dead_members.cc
    cluster/keys_file.cc
    cluster/membership.cc
    cluster/node_facts.cc
    cluster/peer_metrics.cc
    cluster/seeds.cc
    envoy/data_fallback.cc
    envoy/envoy_port.cc
    envoy/envoy_server.cc
    envoy/ignored_variables.cc
    envoy/ratelimit_environment.cc
    envoy/rules_folder.cc
    envoy/rules_loader.cc
    envoy/xds_client.cc
  HOT
    cluster/peers.cc
    gateway.cc
    runtime_turn.cc
    storage_thread.cc
  DEPS brigade_api brigade_envoy brigade_gossip brigade_node brigade_wire brigade_storage brigade_legacy brigade_host
       brigade_access brigade_secure brigade_net brigade_asio CLI11::CLI11 nlohmann_json::nlohmann_json
       spdlog::spdlog_header_only fmt::fmt-header-only)
target_compile_definitions(brigade_app PRIVATE BRIGADE_VERSION="${PROJECT_VERSION}")
# The demo's build compiles the rest of this room quickly: a node needs no more CPU time for bench/run 1 and 2 than with -O1.
if(NOT CMAKE_BUILD_TYPE STREQUAL Debug AND NOT BRIGADE_STATIC)
  target_compile_options(brigade_app PRIVATE -Og)
endif()
