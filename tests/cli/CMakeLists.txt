brigade_test(cli WITH_PROGRAMS
  SOURCES
    adaptation_table_test.cc
    api_call_test.cc
    backup_contents_test.cc
    command_tree_test.cc
    http_reply_test.cc
    keys_status_test.cc
    limit_bodies_test.cc
    limit_changes_test.cc
    rate_unit_test.cc
    show_tables_test.cc
    status_text_test.cc
    table_test.cc
    top_test.cc
    usage_errors_test.cc
    usage_listing_test.cc
    users_edit_test.cc
    forecast/backtest_test.cc
    replay/analysis_test.cc
    replay/assignment_test.cc
    replay/over_admission_test.cc
    replay/protocol_test.cc
    replay/report_test.cc
    replay/target_test.cc
    simulate/search_test.cc
    simulate/trial_test.cc
  DEPS brigade_cli)
