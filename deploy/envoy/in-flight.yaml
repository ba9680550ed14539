# Changes to envoy.yaml and its rules: limits concurrent requests (docs/envoy.md#requests-in-flight).
---
# 1. Add to the rules' `descriptors`.
- key: service
  value: orders
  metadata: {brigade: {in_flight: 400, hold: 30s, adapt: {min: 4}}}   # hold: at least the route's timeout
---
# 2. Add next to the route's `match`. Envoy then calls before each request, and when it has ended. The first action chooses the rule.
typed_per_filter_config:
  envoy.filters.http.ratelimit:
    "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
    rate_limits:
      - actions:
          - generic_key: {descriptor_key: service, descriptor_value: orders}
          - generic_key: {descriptor_key: brigade.save, descriptor_value: slot}
      - apply_on_stream_done: true
        actions:
          - metadata: {descriptor_key: brigade.saved, metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: slot}]}}
          - generic_key: {descriptor_key: brigade.done, descriptor_value: "true"}
          - extension:
              name: status
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.rate_limit_descriptors.expr.v3.Descriptor
                descriptor_key: brigade.status
                text: response.code
                skip_if_error: true
          - extension:
              name: details
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.rate_limit_descriptors.expr.v3.Descriptor
                descriptor_key: brigade.details
                text: response.code_details
                skip_if_error: true
          - extension:
              name: duration
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.rate_limit_descriptors.expr.v3.Descriptor
                descriptor_key: brigade.duration
                text: request.duration
                skip_if_error: true
---
# 3. Only for a gRPC service with `adapt`, whose errors would count as successes, or for a service with a gate,
#    where one customer's 503s would count as overload: add to `http_filters`, before the router.
- name: envoy.filters.http.header_to_metadata
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.filters.http.header_to_metadata.v3.Config
    response_rules:
      - {header: grpc-status, on_header_present: {metadata_namespace: brigade, key: grpc_status}}
      - {header: brigade-reason, on_header_present: {metadata_namespace: brigade, key: outcome, value: ignore}}
---
# 4. With step 3: add to the actions of the second call.
- metadata: {descriptor_key: brigade.grpc_status, skip_if_absent: true, metadata_key: {key: brigade, path: [{key: grpc_status}]}}
- metadata: {descriptor_key: brigade.outcome, skip_if_absent: true, metadata_key: {key: brigade, path: [{key: outcome}]}}
