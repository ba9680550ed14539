server.address: 127.0.0.1
spring.datasource:
  url: jdbc:postgresql://127.0.0.1:${DATABASE}/postgres
  username: shop
  hikari: {maximum-pool-size: 1, connection-timeout: "${POOL_TIMEOUT_MS}"}
brigade:
  nodes: ${NODES}
  timeout-ms: 60000
  filter:
    pools: [dataSource]
    customer: header:X-User
    limits:
      - {name: quota, key: "header:X-User"}
      - {name: bill, key: "header:X-User"}
      - {name: pace, key: "header:X-User"}
      - {name: "${LIMIT}", priority: "header:X-Class"}
