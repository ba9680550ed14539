brigade_room(storage
  SOURCES error_hints.cc stored_state.cc column_families.cc rocksdb_logger.cc commit_marker.cc
    log_ranges.cc old_directory.cc torn_tails.cc
  HOT disk.cc layout.cc replica_batch.cc
  DEPS brigade_base brigade_raft brigade_node
  PRIVATE_DEPS brigade_rocksdb)
