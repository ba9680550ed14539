# In place of limit.yaml, for nodes that run with --tls and --users. brg_TOKEN stands for the proxy's access token.
# Start the nodes with `--http-name brigade.internal`, so that their certificates cover that name.
# `drop-token` keeps the token from reaching your service.
http:
  middlewares:
    limit: {chain: {middlewares: [add-token, check, drop-token]}}
    add-token: {headers: {customRequestHeaders: {Brigade-Token: brg_TOKEN}}}
    check:
      forwardAuth:
        address: https://brigade.internal:7422/v1/check/web/
        tls: {ca: /etc/brigade/ca.pem}
        trustForwardHeader: false
        authRequestHeaders: [X-Customer, Brigade-Token]
    drop-token: {headers: {customRequestHeaders: {Brigade-Token: ""}}}
