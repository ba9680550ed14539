brigade_room(secure
  SOURCES crypto.cc key_ring.cc own_certificate.cc replay_window.cc sealed_datagram.cc secret_file.cc
          server_certificate.cc server_trust.cc
  HOT tls_session.cc
  DEPS brigade_base
  PRIVATE_DEPS brigade_openssl)
