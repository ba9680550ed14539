brigade_room(adapt
  SOURCES baseline.cc missing_reports.cc probe.cc status.cc steering.cc watch_rule.cc
  HOT controller.cc round.cc
  DEPS brigade_base)
