brigade_test(app WITH_PROGRAMS
  SOURCES
    config_test.cc
    envoy_options_test.cc
    options_test.cc watch_flag_test.cc
    keys_file_test.cc
    log_format_test.cc
    relay_test.cc
    startup_limits_test.cc
  DEPS brigade_app nlohmann_json::nlohmann_json)
