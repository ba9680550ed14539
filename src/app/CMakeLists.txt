brigade_room(app
  SOURCES
    client_certificate.cc
    client_listeners.cc
    exposure.cc
    log_format.cc
    node_metrics.cc
    options.cc
    own_names.cc
    process_metrics.cc
    program.cc
    run_node.cc
    runtime.cc
    runtime_start.cc
    storage_thread.cc
    watched_files.cc
    watched_users.cc
    cli/answer_text.cc
    cli/api_call.cc
    cli/command_tree.cc
    cli/commands.cc
    cli/completions.cc
    cli/control_commands.cc
    cli/decide_commands.cc
    cli/document_commands.cc
    cli/flags.cc
    cli/http_client.cc
    cli/http_reply.cc
    cli/json_read.cc
    cli/key_commands.cc
    cli/keys_status.cc
    cli/limit_changes.cc
    cli/limit_commands.cc
    cli/man_page.cc
    cli/own_token.cc
    cli/rate_unit.cc
    cli/show_commands.cc
    cli/show_tables.cc
    cli/table.cc
    cli/terminal.cc
    cli/top_command.cc
    cli/top_figures.cc
    cli/top_text.cc
    cli/usage_errors.cc
    cli/user_commands.cc
    cli/users_edit.cc
    cluster/bootstrap_driver.cc
    cluster/keys_file.cc
    cluster/membership.cc
    cluster/node_facts.cc
    cluster/peer_metrics.cc
    cluster/peers.cc
    cluster/seeds.cc
    envoy/data_fallback.cc
    envoy/envoy_port.cc
    envoy/envoy_server.cc
    envoy/ignored_variables.cc
    envoy/ratelimit_environment.cc
    envoy/rules_folder.cc
    envoy/rules_loader.cc
    envoy/xds_client.cc
    forecast/backtest.cc
    forecast/command.cc
    forecast/report.cc
    forecast/series.cc
    replay/access_log.cc
    replay/analysis.cc
    replay/assignment.cc
    replay/command.cc
    replay/decimal.cc
    replay/driver.cc
    replay/node_link.cc
    replay/over_admission.cc
    replay/pipeline.cc
    replay/protocol.cc
    replay/report.cc
    replay/target.cc
    replay/trace.cc
  HOT
    gateway.cc
  DEPS brigade_api brigade_envoy brigade_forecast brigade_gossip brigade_node brigade_wire brigade_storage brigade_host
       brigade_access brigade_secure brigade_net brigade_asio CLI11::CLI11 nlohmann_json::nlohmann_json
       spdlog::spdlog_header_only fmt::fmt-header-only)
target_compile_definitions(brigade_app PRIVATE BRIGADE_VERSION="${PROJECT_VERSION}" $<$<BOOL:${BRIGADE_STATIC}>:BRIGADE_STATIC>)
# The demo's build compiles this room quickly: a node needs no more CPU time for bench/run 1 and 2 than with -O1.
if(NOT CMAKE_BUILD_TYPE STREQUAL Debug AND NOT BRIGADE_STATIC)
  target_compile_options(brigade_app PRIVATE -Og)
endif()

add_executable(brigade main.cc)
target_compile_definitions(brigade PRIVATE BRIGADE_VERSION="${PROJECT_VERSION}" BRIGADE_PROCESSOR="${CMAKE_SYSTEM_PROCESSOR}")
# A new commit compiles a few lines anew, and links.
set(build_commit ${CMAKE_BINARY_DIR}/generated/app/build_commit.h)
add_custom_target(brigade_commit BYPRODUCTS ${build_commit} COMMENT ""
  COMMAND ${CMAKE_COMMAND} -D SOURCE=${CMAKE_SOURCE_DIR} -D OUTPUT=${build_commit} -P ${CMAKE_SOURCE_DIR}/cmake/commit.cmake)
add_dependencies(brigade brigade_commit)
target_include_directories(brigade PRIVATE ${CMAKE_BINARY_DIR}/generated/app)
target_link_libraries(brigade PRIVATE brigade_app brigade_warnings)
brigade_one_file(brigade)
set_target_properties(brigade PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
