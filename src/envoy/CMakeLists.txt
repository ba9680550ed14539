brigade_room(envoy
  SOURCES
    call_decider.cc
    call_part.cc
    call_response.cc
    differing_limits.cc
    dynamic_metadata.cc
    grpc_conversation.cc
    grpc_session.cc
    grpc_stream.cc
    header_trimmer.cc
    http_conversation.cc
    json_messages.cc
    message_cutter.cc
    messages.cc
    quota_messages.cc
    quota_stream.cc
    rate_limit_service.cc
    request_facts.cc
    rule_counters.cc
    rule_slots.cc rule_terms.cc
    rules.cc
    rules_files.cc
    rules_subscription.cc
    saved_descriptor.cc
  DEPS brigade_access brigade_api brigade_node brigade_base
  PRIVATE_DEPS brigade_nghttp2)
