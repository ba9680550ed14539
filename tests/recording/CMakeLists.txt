brigade_test(recording
  SOURCES costs_test.cc doubts_test.cc line_source_test.cc logs_test.cc plan_file_test.cc series_test.cc tables_test.cc values_test.cc
  DEPS brigade_recording brigade_zlib)
