# Traefik asks Brigade about each request (docs/proxies.md). Give your router the middleware `limit`.
# brigade.internal stands for a DNS name of all nodes, or for a load balancer that checks /readyz. The limit is `web`.
http:
  middlewares:
    limit:
      forwardAuth:
        address: http://brigade.internal:7422/v1/check/web/
        trustForwardHeader: false
        authRequestHeaders: [X-Customer]   # list each header that `by` names: no other is passed on
