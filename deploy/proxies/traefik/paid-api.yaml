# In place of limit.yaml: Traefik answers CORS preflights, rejects unknown API keys with 401, and charges the limit `calls` to the customer.
# It needs Traefik 3.4 or newer, started with --entrypoints.brigade.address=127.0.0.1:7429.
# Traefik has no map of keys, so auth.internal is your own service. It responds with 401, or with 200 and X-Customer.
# Traefik cannot make a request id. So the local router `brigade` sends each check to one node only,
# and lets the request pass if that node fails or responds with 503.
# For TLS and an access token: copy `add-token` from tls.yaml, and list it among the middlewares of the router `brigade`.
# Write the nodes' URLs with https://, and add `rootCAs: [/etc/brigade/ca.pem]` to the transport `brigade`.
http:
  middlewares:
    limit: {chain: {middlewares: [cors, customer, check]}}
    cors:
      headers:
        accessControlAllowOriginList: [https://app.example]
        accessControlAllowMethods: [GET, POST, PUT, PATCH, DELETE]
        accessControlAllowHeaders: [X-Api-Key, Content-Type]
        accessControlExposeHeaders: [Retry-After]
    customer: {forwardAuth: {address: http://auth.internal/, authResponseHeaders: [X-Customer]}}
    check:
      forwardAuth:
        address: http://127.0.0.1:7429/v1/check/calls&by=X-Customer/
        trustForwardHeader: false
        authRequestHeaders: [X-Customer]
    fail-open: {errors: {status: ["500-504"], statusRewrites: {"500-504": 200}, service: noop@internal}}
  routers:
    brigade: {entryPoints: [brigade], rule: PathPrefix(`/v1/check/`), middlewares: [fail-open], service: brigade}
  services:
    brigade:
      loadBalancer:
        servers: [{url: http://10.0.0.1:7422}, {url: http://10.0.0.2:7422}, {url: http://10.0.0.3:7422}]
        healthCheck: {path: /readyz, interval: 1s, timeout: 900ms}
        serversTransport: brigade
  serversTransports:
    brigade: {forwardingTimeouts: {dialTimeout: 100ms, responseHeaderTimeout: 1s}}
