brigade_room(raft
  SOURCES
    election.cc
    membership.cc
    progress.cc
    quorum.cc
    reads.cc
  HOT
    core.cc
    follower.cc
    leader.cc
    log.cc
    spares.cc
  DEPS brigade_base)
