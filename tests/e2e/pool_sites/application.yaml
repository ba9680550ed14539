server.address: 127.0.0.1
spring.datasource:
  url: jdbc:postgresql://127.0.0.1:${DATABASE}/postgres
  username: shop
  hikari: {maximum-pool-size: "${POOL_SIZE}", connection-timeout: "${POOL_TIMEOUT_MS}"}
spring.flyway: {user: shop, baseline-on-migrate: true, baseline-version: 0}  # another site may have made the table
spring.jdbc.template.fetch-size: 1
pools: {0: "", 1: dataSource}
brigade:
  nodes: ${NODES}
  timeout-ms: 60000
---
spring.config.activate.on-profile: "!own-beans"
brigade:
  filter:
    pools: ${pools.${GATE}}
    customer: header:X-User
    limits:
      - {name: quota, key: "header:X-User"}
      - {name: bill, key: "header:X-User"}
      - {name: pace, key: "header:X-User"}
      - {name: "${LIMIT}", priority: "header:X-Class"}
