# Changes to envoy.yaml and its rules: charges a cost that only the response reveals (docs/envoy.md#charging-after-the-response).
---
# 1. Add to the rules' `descriptors`.
- key: tenant
  rate_limit: {unit: hour, requests_per_unit: 100000}
  metadata: {brigade: {charge: after}}
---
# 2. Add next to the route's `match`. In `rate_limits` next to the route's `cluster`, `hits_addend` would have no effect.
#    The second call is charged to the saved descriptor. It uses x-tenant only if Envoy passed the request without a response from Brigade.
typed_per_filter_config:
  envoy.filters.http.ratelimit:
    "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
    rate_limits:
      - actions:
          - request_headers: {header_name: x-tenant, descriptor_key: tenant}
          - generic_key: {descriptor_key: brigade.save, descriptor_value: budget}
        hits_addend: {number: 0}                    # before: is anything left?
      - actions:
          - request_headers: {header_name: x-tenant, descriptor_key: tenant, skip_if_absent: true}
          - metadata:
              descriptor_key: brigade.saved
              metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: budget}]}
              skip_if_absent: true
        hits_addend: {format: "%RESP(x-tokens)%"}   # after: the cost, from a response header
        apply_on_stream_done: true
