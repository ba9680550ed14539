# Changes to envoy.yaml and its rules: load shedding by an Envoy on each server (docs/envoy.md#load-shedding).
# List only this server's node in the cluster `brigade`. Apply step 2 of in-flight.yaml too, so that the ceiling also follows the response time.
# If routes differ in their work, name the route in both calls:
#   generic_key: {descriptor_key: brigade.route, descriptor_value: search}
# To keep one slow client from causing refusals for others, also add:
#   request_headers: {descriptor_key: brigade.visitor, header_name: x-forwarded-for, skip_if_absent: true}
---
# 1. Add to the rules' `descriptors`. If each level of the rule has a `value`, you may omit `rate_limit`.
- key: service
  value: orders
  rate_limit: {unit: second, requests_per_unit: 1000}
  metadata: {brigade: {adapt: {per: node}}}
---
# 2. Make this the first route, or a busy server fails its health check.
- {match: {path: /health}, route: {cluster: upstream}}
---
# 3. Add next to `http_filters`. Envoy responds to every refusal with 429. This makes a busy server's a 503, which the balancer retries.
local_reply_config:
  mappers:
    - filter:
        extension_filter:
          name: envoy.access_loggers.extension_filters.cel
          typed_config:
            "@type": type.googleapis.com/envoy.extensions.access_loggers.filters.cel.v3.ExpressionFilter
            expression: "response.headers['brigade-reason'] == 'server_busy'"
      status_code: 503
      headers_to_add: [{header: {key: retry-after, value: "1"}}]
---
# 4. If the balancer is an Envoy too, add to the rate limit filter. Envoy never retries a response that has the header x-envoy-ratelimited.
disable_x_envoy_ratelimited_header: true
