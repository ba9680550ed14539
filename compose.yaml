# Three nodes to try Brigade with: docker compose up. They are open to anyone on this machine, and to containers of their network.
x-node: &node
  build: .
  restart: unless-stopped
  stop_grace_period: 30s
  entrypoint: [/brigade, node, --data=/data, --insecure, "--seed=n1:7420,n2:7420,n3:7420",
               "--peer=0.0.0.0:7420", "--redis=0.0.0.0:7421", "--http=0.0.0.0:7422"]

services:
  n1:
    <<: *node
    command: [--name=n1, --http-name=n1, "--advertise=n1:7420"]
    ports: ["127.0.0.1:7421:7421", "127.0.0.1:7422:7422"]
    volumes: ["n1:/data"]
  n2:
    <<: *node
    command: [--name=n2, --http-name=n2, "--advertise=n2:7420"]
    ports: ["127.0.0.1:7431:7421", "127.0.0.1:7432:7422"]
    volumes: ["n2:/data"]
  n3:
    <<: *node
    command: [--name=n3, --http-name=n3, "--advertise=n3:7420"]
    ports: ["127.0.0.1:7441:7421", "127.0.0.1:7442:7422"]
    volumes: ["n3:/data"]

volumes: {n1: {}, n2: {}, n3: {}}
