brigade_room(gossip
  SOURCES
    core.cc
    digest_table.cc
    bootstrap.cc
    bootstrap_paxos.cc
    bootstrap_messages.cc
    messages.cc
    member_update.cc
    failure_detector.cc
    member_table.cc
    merge_rules.cc
    broadcast_queue.cc
    suspicion.cc
    push_pull.cc
    dissemination.cc
    verifying.cc
  DEPS brigade_base)
