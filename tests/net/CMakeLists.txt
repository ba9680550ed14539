brigade_test(net
  SOURCES address_test.cc frame_test.cc handshake_test.cc peer_keys_test.cc resolver_test.cc
  DEPS brigade_net)
