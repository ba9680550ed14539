# Changes to your Envoy: it balances over servers that shed load (docs/proxies.md#balancers).
---
# 1. Add to the `route`.
retry_policy:
  retry_on: retriable-headers,connect-failure,reset-before-request
  retriable_headers: [{name: brigade-try, string_match: {exact: "1:server_busy"}}]
  num_retries: 10                            # only for stopped servers: a refusal is retried only after the first try
  retry_back_off: {base_interval: 0.001s}
  host_selection_retry_max_attempts: 20      # a server that refuses has few requests, and is often picked again
  retry_host_predicate:
    - name: envoy.retry_host_predicates.previous_hosts
      typed_config: {"@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate}
---
# 2. Add to the cluster of the servers.
lb_policy: LEAST_REQUEST
connect_timeout: 0.25s
common_lb_config: {update_merge_window: 0s}  # or an ejection takes up to a second
circuit_breakers: {thresholds: [{max_retries: 1024}]}
outlier_detection:                           # ejects a server that cannot be reached, but none for its 503s
  split_external_local_origin_errors: true
  enforcing_consecutive_5xx: 0
  enforcing_success_rate: 0
  max_ejection_percent: 50
  interval: 1s
  base_ejection_time: 2s
  max_ejection_time: 4s
typed_extension_protocol_options:
  envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
    "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
    explicit_http_config: {http_protocol_options: {}}
    http_filters:
      - name: number_the_tries
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
          mutations:
            response_mutations:
              - append: {header: {key: brigade-try, value: "%UPSTREAM_REQUEST_ATTEMPT_COUNT%:%RESP(brigade-reason)%"}}
      - name: codec
        typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.upstream_codec.v3.UpstreamCodec}
---
# 3. Add next to the route's `match`.
request_headers_to_add:
  - header: {key: x-request-start, value: "t=%EMIT_TIME(%s.%3f)%"}
    append_action: OVERWRITE_IF_EXISTS_OR_ADD
response_headers_to_remove: [brigade-try]
