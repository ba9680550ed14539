# Changes to envoy.yaml: Envoy answers CORS preflights, and turns an API key into the customer's id (docs/envoy.md#a-paid-api).
---
# 1. Put these filters before the rate limit filter. They set the header `x-customer`, which envoy.yaml counts.
- name: envoy.filters.http.cors
  typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.cors.v3.Cors}
- name: envoy.filters.http.api_key_auth
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.filters.http.api_key_auth.v3.ApiKeyAuth
    credentials: [{key: sk_demo, client: acme}]
    key_sources: [{header: x-api-key}]
    forwarding: {header: x-customer}
---
# 2. Add to the virtual host, so that browsers can read a 429.
typed_per_filter_config:
  envoy.filters.http.cors:
    "@type": type.googleapis.com/envoy.extensions.filters.http.cors.v3.CorsPolicy
    allow_origin_string_match: [{exact: "https://app.example"}]
    allow_methods: GET, POST, PUT, PATCH, DELETE
    allow_headers: X-Api-Key, Content-Type
    expose_headers: X-RateLimit-Reset
---
# 3. Only with `failure_mode_deny: true`: bill after the response. Give the rule `charge: after`,
#    have your service respond with `X-Tokens: 1`, and add this next to the route's `match`.
typed_per_filter_config:
  envoy.filters.http.ratelimit:
    "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimitPerRoute
    rate_limits:
      - actions: [{request_headers: {header_name: x-customer, descriptor_key: client}}]
        hits_addend: {number: 0}
      - actions: [{request_headers: {header_name: x-customer, descriptor_key: client}}]
        hits_addend: {format: "%RESP(x-tokens)%"}
        apply_on_stream_done: true
