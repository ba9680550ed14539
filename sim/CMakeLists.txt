# The simulator is no part of the product. Its includes begin with "sim/", which the sources of src/ cannot reach.
include_directories(${CMAKE_SOURCE_DIR})

# Conformance transcripts of the consensus core.
add_executable(raft-transcripts
  transcripts/datadriven.cc
  transcripts/delivery.cc
  transcripts/describe.cc
  transcripts/functions.cc
  transcripts/interaction.cc
  transcripts/main.cc)
target_link_libraries(raft-transcripts PRIVATE brigade_raft CLI11::CLI11 brigade_warnings)
target_compile_options(raft-transcripts PRIVATE -O0)
brigade_together(raft-transcripts)
set_target_properties(raft-transcripts PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# The whole cluster.
brigade_room(sim_cluster
  SOURCES
    cluster/backup_site.cc
    cluster/backup_world.cc
    cluster/price_loads.cc
    cluster/bug_names.cc
    cluster/campaign.cc
    cluster/checkers/admissions.cc
    cluster/checkers/backup_checker.cc
    cluster/checkers/bound_checker.cc
    cluster/checkers/checkers.cc
    cluster/checkers/class_checker.cc
    cluster/checkers/cluster_view.cc
    cluster/checkers/decision_tracker.cc
    cluster/checkers/known_limits.cc
    cluster/checkers/lease_tracker.cc
    cluster/checkers/loss_checker.cc
    cluster/checkers/lowering_checker.cc
    cluster/checkers/reservation_tracker.cc
    cluster/checkers/slot_checker.cc
    cluster/checkers/spendable_tokens.cc
    cluster/checkers/virtual_queue.cc
    cluster/checkers/window_checker.cc
    cluster/few_tokens.cc
    cluster/guest_list.cc
    cluster/loads.cc
    cluster/prediction.cc
    cluster/random_loads.cc
    cluster/recovery.cc
    cluster/slot_clients.cc
    cluster/world.cc
    cluster/world_changes.cc
    cluster/world_faults.cc
    cluster/world_hash.cc
    cluster/world_members.cc
    cluster/world_quota.cc
    cluster/world_reserve.cc
    cluster/world_throttle.cc
    cluster/world_windows.cc
    cluster/zone_loads.cc
    policies/policies.cc
  DEPS brigade_node brigade_wire)
# What users may see, by the manual alone.
brigade_room(sim_model
  SOURCES
    model/balance.cc model/balance_bills.cc
    model/bans.cc
    model/branches.cc
    model/key.cc
    model/key_advances.cc model/key_bans.cc model/key_bills.cc model/key_calls.cc
    model/key_slots.cc model/notices.cc
    model/purse.cc model/range.cc
    model/request.cc model/sliding.cc
    model/terms.cc model/usage.cc)
# The cluster with all features, judged by that model.
brigade_room(sim_mix
  SOURCES
    mix/additions.cc mix/ceilings.cc mix/census.cc
    mix/changes.cc
    mix/clients.cc
    mix/command.cc
    mix/console.cc
    mix/declaration.cc
    mix/draw.cc
    mix/draw_limits.cc
    mix/held_calls.cc
    mix/inquiries.cc
    mix/mishaps.cc
    mix/play.cc mix/reports.cc
    mix/servers.cc
    mix/shrink.cc
    mix/stage.cc
    mix/story.cc
    mix/upkeep.cc
  DEPS brigade_sim_cluster brigade_sim_model brigade_zones)
# Services behind adaptive limits.
brigade_room(sim_adaptive
  SOURCES
    adaptive/cluster_limiter.cc
    adaptive/contenders.cc
    adaptive/plot.cc
    adaptive/quick_limiters.cc
    adaptive/scenario.cc
    adaptive/server.cc
    adaptive/trial.cc
    adaptive/yardsticks.cc
  DEPS brigade_sim_cluster)
# Servers behind a balancer, each with its node.
brigade_room(sim_servers
  SOURCES
    servers/contenders.cc
    servers/farm.cc
    servers/plot.cc
    servers/promises.cc
    servers/traffic.cc
  DEPS brigade_sim_adaptive)
# Workers that wait, beside one central queue.
brigade_room(sim_queues SOURCES queues/judge.cc queues/plan.cc queues/play.cc DEPS brigade_sim_cluster)
add_executable(brigade-sim main.cc adaptive/command.cc queues/command.cc servers/command.cc traffic_command.cc cluster/loads_command.cc policies/policies_command.cc
  cluster/prediction_command.cc raft/command.cc)
target_link_libraries(brigade-sim PRIVATE brigade_recording brigade_sim_adaptive brigade_sim_cluster brigade_sim_gossip brigade_sim_mix brigade_sim_queues brigade_sim_raft brigade_sim_servers CLI11::CLI11 brigade_warnings)
# Command lines: optimising CLI11 takes longer than anything that they do.
target_compile_options(brigade-sim PRIVATE -O0)
brigade_together(brigade-sim)
set_target_properties(brigade-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

add_subdirectory(gossip)
add_subdirectory(raft)
