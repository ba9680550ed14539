# The dashboard's files become string literals.
foreach(file index.html dashboard.css dashboard.js)
  get_filename_component(kind ${file} LAST_EXT)
  string(REPLACE "." "dashboard_" asset ${kind})
  file(READ dashboard/${file} ${asset})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS dashboard/${file})
endforeach()
configure_file(dashboard/assets.cc.in dashboard_assets.cc @ONLY)

brigade_room(api
  SOURCES
    admin_exchange.cc
    check_options.cc
    check_reader.cc
    cluster_history.cc
    connection_limiter.cc
    dashboard.cc
    ${CMAKE_CURRENT_BINARY_DIR}/dashboard_assets.cc
    http_access.cc
    http_acquire.cc
    http_admin.cc
    http_browser_rules.cc
    http_check.cc
    http_key_review.cc
    http_message.cc
    http_request_reader.cc
    http_routes.cc
    http_server.cc
    http_session.cc
    json_fields.cc
    json_history.cc
    json_limits.cc
    json_text.cc
    json_views.cc
    key_warnings.cc
    limit_changes.cc
    limits_file.cc
    listener.cc
    metrics_text.cc
    redis_connection_commands.cc
    users_file.cc
    visitor_keys.cc
    yaml_error.cc
    yaml_fields.cc
  HOT
    client_socket.cc
    decision_metrics.cc
    metrics_histogram.cc
    redis_arguments.cc
    redis_limit_commands.cc
    redis_server.cc
    redis_session.cc
  DEPS brigade_access brigade_secure brigade_node brigade_base brigade_asio nlohmann_json::nlohmann_json
  PRIVATE_DEPS brigade_http_parser brigade_yaml)
