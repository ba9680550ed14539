brigade_room(wire
  SOURCES backup_file.cc bootstrap_codec.cc gossip_codec.cc publish_codec.cc
  HOT envelope.cc peer_codec.cc store_codec.cc
  DEPS brigade_zones brigade_node brigade_raft brigade_gossip brigade_bucket brigade_base
  PRIVATE_DEPS brigade_schema)
