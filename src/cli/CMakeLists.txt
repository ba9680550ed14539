brigade_room(cli
  SOURCES
    adaptation_table.cc
    answer_text.cc
    api_call.cc
    backup_commands.cc
    backup_contents.cc
    command_tree.cc
    commands.cc
    completions.cc
    control_commands.cc
    decide_commands.cc
    document_commands.cc
    event_groups.cc
    flags.cc
    http_client.cc
    http_reply.cc
    json_read.cc
    key_commands.cc
    keys_status.cc
    limit_bodies.cc
    limit_changes.cc
    limit_commands.cc
    man_page.cc
    own_token.cc
    private_file.cc
    rate_unit.cc
    read_flags.cc
    show_commands.cc
    show_tables.cc
    table.cc
    terminal.cc
    top_command.cc
    top_figures.cc
    top_text.cc
    usage_errors.cc
    user_commands.cc
    users_edit.cc
    forecast/backtest.cc
    forecast/command.cc
    forecast/report.cc
    replay/analysis.cc
    replay/assignment.cc
    replay/command.cc
    replay/driver.cc
    replay/node_link.cc
    replay/over_admission.cc
    replay/pipeline.cc
    replay/protocol.cc
    replay/report.cc
    replay/target.cc
    replay/trace_summary.cc
  DEPS brigade_api brigade_envoy brigade_forecast brigade_recording brigade_host brigade_access brigade_secure brigade_net brigade_wire brigade_asio
       brigade_http_parser CLI11::CLI11 nlohmann_json::nlohmann_json)
# The demo's build compiles this room quickly.
if(NOT CMAKE_BUILD_TYPE STREQUAL Debug AND NOT BRIGADE_STATIC)
  target_compile_options(brigade_cli PRIVATE -Og)
endif()
