brigade_room(adapt
  SOURCES baseline.cc brake.cc in_flight.cc missing_reports.cc probe.cc rate_controller.cc
    status.cc steering.cc tested_load.cc watch_rule.cc
  HOT controller.cc round.cc
  DEPS brigade_base)
