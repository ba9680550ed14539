brigade_room(net
  SOURCES address.cc connector.cc single_request.cc
          gossip_socket.cc handshake.cc inbound_peer.cc outbound_peer.cc mesh.cc peer_acceptor.cc
          peer_connector.cc peer_keys.cc peer_socket.cc peer_sockets.cc resolver.cc
  HOT deadline_timer.cc frame.cc frame_stream.cc
  DEPS brigade_base brigade_secure brigade_asio)
