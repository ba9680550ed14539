brigade_room(adapt
  SOURCES baseline.cc brake.cc ceiling.cc flight_bound.cc in_flight.cc missing_reports.cc
    open_requests.cc probe.cc rate_controller.cc status.cc steering.cc tested_load.cc watch_rule.cc
  HOT controller.cc round.cc
  DEPS brigade_base)
