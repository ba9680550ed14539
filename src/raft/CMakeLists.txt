brigade_room(raft
  SOURCES
    election.cc
    follower.cc
    leader.cc
    membership.cc
    progress.cc
    quorum.cc
    reads.cc
  HOT
    core.cc
    log.cc
  DEPS brigade_base)
