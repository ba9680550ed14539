# The dashboard's files become string literals.
foreach(file index.html dashboard.css dashboard.js)
  get_filename_component(kind ${file} LAST_EXT)
  string(REPLACE "." "dashboard_" asset ${kind})
  file(READ http/dashboard/${file} ${asset})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS http/dashboard/${file})
endforeach()
foreach(module adaptive address api charts choice cluster dom events format limit_details limits lookup panels quotas rates servers shares)
  set(file http/dashboard/dashboard/${module}.js)
  file(READ ${file} text)
  string(APPEND dashboard_modules "    {\"/dashboard/${module}.js\", R\"asset(${text})asset\"},\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
endforeach()
configure_file(http/dashboard/assets.cc.in dashboard_assets.cc @ONLY)

brigade_room(api
  SOURCES
    customer_copies.cc
    one_layer.cc
    http/admin_exchange.cc
    http/check_options.cc
    http/check_reader.cc
    http/dashboard.cc
    metrics/cluster_history.cc
    socket/connection_limiter.cc
    ${CMAKE_CURRENT_BINARY_DIR}/dashboard_assets.cc
    config/ban_field.cc
    config/input_file.cc
    config/json_events.cc
    config/limits_file.cc
    config/mistakes.cc
    config/number_warnings.cc
    config/quota_fields.cc
    config/terms_file.cc
    config/users_file.cc
    config/window_fields.cc
    config/yaml_builder.cc
    config/yaml_error.cc
    config/yaml_escapes.cc
    config/yaml_fields.cc
    config/yaml_tree.cc
    http/hash_veil.cc
    http/http_access.cc
    http/http_acquire.cc
    http/http_admin.cc
    http/http_backup.cc
    http/http_bans.cc
    http/http_browser_rules.cc
    http/http_check.cc
    http/http_customers.cc
    http/http_done.cc
    http/http_plans.cc
    http/http_key_review.cc
    http/http_message.cc
    http/http_notices.cc
    http/http_overrides.cc
    http/http_pause.cc
    http/http_report.cc
    http/http_request_reader.cc
    redis/redis_replies.cc
    redis/redis_report.cc
    http/http_routes.cc
    http/http_server.cc
    http/http_session.cc
    http/http_usage.cc
    http/http_explain.cc
    http/explanation_text.cc
    http/json_adaptation.cc
    http/json_fields.cc
    http/json_history.cc
    http/json_limits.cc
    http/json_text.cc
    http/json_views.cc
    http/key_warnings.cc
    http/visitor_keys.cc
    adapt_events.cc
    differing_terms.cc
    limit_changes.cc
    load_text.cc
    plan_rows.cc
    metrics/limit_levels.cc
    metrics/limit_servers.cc
    metrics/limit_shares.cc
    metrics/metrics_text.cc
    redis/redis_cluster_commands.cc
    redis/redis_connection_commands.cc
    redis/slot_map.cc
    decision_summary.cc
    request_end.cc
    socket/listener.cc
  HOT
    metrics/decision_metrics.cc
    metrics/metrics_histogram.cc
    redis/redis_arguments.cc
    redis/redis_limit_commands.cc
    redis/redis_server.cc
    redis/redis_session.cc
    redis/redis_tags.cc
    socket/client_socket.cc
    socket/intake.cc
    socket/intake_queue.cc
  DEPS brigade_zones brigade_access brigade_secure brigade_node brigade_base brigade_asio nlohmann_json::nlohmann_json
  PRIVATE_DEPS brigade_http_parser brigade_yaml)
