brigade_test(gossip
  SOURCES
    bootstrap_test.cc
    guests_test.cc membership_test.cc
    merge_rules_test.cc
    strangers_test.cc
  DEPS brigade_gossip brigade_sim_gossip)
