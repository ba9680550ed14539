brigade_room(adapt
  SOURCES baseline.cc in_flight.cc missing_reports.cc probe.cc rate_controller.cc status.cc
    steering.cc watch_rule.cc
  HOT controller.cc round.cc
  DEPS brigade_base)
