brigade_test(wire
  SOURCES backup_file_test.cc golden_test.cc hostile_test.cc pinned_test.cc round_trip_test.cc
  DEPS brigade_wire)
