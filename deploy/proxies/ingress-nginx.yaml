# Annotate your Ingress, and ingress-nginx asks Brigade about each request (docs/reference/proxies.md#ingress-nginx). The limit is `web`.
metadata:
  annotations:
    nginx.ingress.kubernetes.io/auth-url: http://brigade.default.svc.cluster.local:7422/v1/check/web&refuse=403
