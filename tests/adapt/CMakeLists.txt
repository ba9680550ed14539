brigade_test(adapt
  SOURCES balanced_servers_test.cc bounds_test.cc brake_test.cc ceiling_test.cc server_queues_test.cc controller_test.cc rate_controller_test.cc
  DEPS brigade_adapt)
