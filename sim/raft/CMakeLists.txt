# The consensus core alone.
brigade_room(sim_raft
  SOURCES campaign.cc history.cc world.cc world_disk.cc world_faults.cc world_network.cc
  DEPS brigade_base brigade_raft)
