# A whole site to try out: simulated SCOM and LAM, Primary, Secondary, witness. In the folder of a release, or after `make build`:
#
#	docker compose -f deploy/compose.yaml up --build
#
# (older ones: docker-compose) then http://localhost:8085/. What has arrived at the LAM, and what is missing: http://localhost:8082/. Kill a container, cut one off
# (docker network disconnect), and look again. `down --volumes` takes everything away.
#
# Only for trying out: all nodes share one volume, with each other's keys in it, and the passwords are the simulators'.
# The ports are published only on 127.0.0.1, so the pages need neither HTTPS nor a token.
x-node: &node
  image: ${IMAGE:-scomconnector:trial}
  restart: always # also until init has written the node's files
  stop_grace_period: 20s
  depends_on: [init, simulators]
  networks: [site]
  volumes:
    - nodes:/var/lib/scomconnector
    - ./compose:/compose:ro

services:
  simulators:
    image: ${IMAGE:-scomconnector:trial}
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: [demo, --simulators, 0.0.0.0]
    healthcheck:
      disable: true
    networks: [site]
    ports: ["127.0.0.1:${TALLY_PORT:-8082}:8082"]

  # Writes the nodes' folders, once: it never overwrites, and says so when it is run again.
  init:
    image: ${IMAGE:-scomconnector:trial}
    command: [init, --primary, primary, --secondary, secondary, --witness, witness, --scom, simulators, --lam, "https://simulators/",
      --no-https, --no-token-from, 0.0.0.0/0, --out, /var/lib/scomconnector/nodes]
    restart: "no"
    healthcheck:
      disable: true
    depends_on: [simulators]
    networks: [site]
    volumes: ["nodes:/var/lib/scomconnector"]

  primary:
    <<: *node
    command: [run, --node, /var/lib/scomconnector/nodes/primary/node.json, --config, /compose/SCOMConnectorConfig.json]
    healthcheck:
      test: [CMD, /scomconnector, status, --node, /var/lib/scomconnector/nodes/primary/node.json]
      interval: 5s
    ports: ["127.0.0.1:${PRIMARY_PORT:-8085}:8085"]

  secondary:
    <<: *node
    command: [run, --node, /var/lib/scomconnector/nodes/secondary/node.json, --config, /compose/SCOMConnectorConfig.json]
    healthcheck:
      test: [CMD, /scomconnector, status, --node, /var/lib/scomconnector/nodes/secondary/node.json]
      interval: 5s
    ports: ["127.0.0.1:${SECONDARY_PORT:-8185}:8085"]

  witness:
    <<: *node
    command: [run, --node, /var/lib/scomconnector/nodes/witness/node.json]
    healthcheck:
      test: [CMD, /scomconnector, status, --node, /var/lib/scomconnector/nodes/witness/node.json]
      interval: 5s
    ports: ["127.0.0.1:${WITNESS_PORT:-8285}:8085"]

networks:
  site: {}

volumes:
  nodes: {}
