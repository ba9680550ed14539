brigade_room(recording
  SOURCES
    access_log.cc
    altered_keys.cc
    client_keys.cc
    cost_choice.cc
    csv_row.cc
    date_text.cc
    field_choice.cc
    json_line.cc
    layout.cc
    line_source.cc
    log_layout.cc
    number_text.cc
    plan_file.cc
    record_reader.cc
    series.cc
    table_layout.cc
    trace.cc
    value_reader.cc
  DEPS brigade_base brigade_bucket
  PRIVATE_DEPS brigade_zlib nlohmann_json::nlohmann_json)
