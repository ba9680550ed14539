brigade_room(adapt
  SOURCES baseline.cc brake.cc ceiling.cc first_answers.cc gates.cc in_flight.cc missing_reports.cc outer_queue.cc passing.cc probe.cc
    queue_signs.cc rate_controller.cc route_queues.cc server_queues.cc slow_visitors.cc spacing.cc stamp_clocks.cc
    status.cc steering.cc tested_load.cc watch_rule.cc
  HOT answers.cc bound.cc controller.cc demand.cc inner_queue.cc judge.cc workers.cc open_requests.cc overtaking.cc round.cc
  DEPS brigade_base)
