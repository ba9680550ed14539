brigade_test(envoy
  SOURCES
    differing_limits_test.cc
    grpc_conversation_test.cc
    header_trimmer_test.cc
    http_conversation_test.cc
    message_cutter_test.cc
    messages_test.cc
    quota_stream_test.cc
    rate_limit_service_test.cc
    rule_terms_test.cc rules_files_test.cc
    rules_subscription_test.cc
    rules_test.cc
    slots_test.cc
  DEPS brigade_envoy brigade_nghttp2)
