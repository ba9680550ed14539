# Sanitizers run most worlds for some seconds only.
set(worlds adaptive_test.cc allowance_test.cc bad_parts_test.cc changes_test.cc charges_test.cc classes_test.cc fairness_test.cc few_tokens_test.cc first_use_test.cc gone_members_test.cc guests_test.cc leader_death_test.cc lending_test.cc loads_test.cc
  lowered_test.cc one_bad_part_test.cc overload_test.cc own_terms_test.cc held_calls_test.cc injected_bugs_test.cc joint_requests_test.cc plan_keys_test.cc policies_test.cc prediction_test.cc prices_test.cc priorities_test.cc queues_test.cc quotas_test.cc reserve_test.cc slow_keys_test.cc throttle_test.cc
  repeated_checks_test.cc sequences_test.cc servers_test.cc spare_voters_test.cc stories_test.cc waited_calls_test.cc waits_test.cc windows_test.cc)
if(BRIGADE_SANITIZE)
  set(worlds short_worlds_test.cc)
endif()
brigade_test(sim BY_FILE
  SOURCES advances_test.cc backup_test.cc bans_test.cc clocks_test.cc cluster_test.cc crash_and_change_test.cc forgetting_test.cc hot_keys_test.cc key_leases_test.cc lost_shard_test.cc members_test.cc mix_test.cc raft_test.cc regions_test.cc state_check_test.cc
    patterns_test.cc slot_faults_test.cc slots_test.cc stops_test.cc ${worlds}
  DEPS brigade_sim_adaptive brigade_sim_mix brigade_sim_queues brigade_sim_raft brigade_sim_servers)
