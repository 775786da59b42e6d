# Three Gramme nodes on one machine. The manual's page on containers has the steps.
x-node: &node
  image: gramme:0.6.0
  restart: unless-stopped
  read_only: true
  mem_limit: 1g
  stop_grace_period: 1m
  environment:
    GRAMME_DISCOVERY: gramme
    GRAMME_FOUNDERS: "3"
    GRAMME_AUTO_JOIN: "yes"
    GRAMME_REDIS_MODE: standalone # changes some replies, so leave it out for a cluster that ran without it
    GRAMME_DYNAMODB_PORT: "9001"
    GRAMME_DYNAMODB_TABLES_GROW: "yes"
    GRAMME_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
    GRAMME_REQUIREPASS_FILE: /run/secrets/password
  secrets: [cluster-secret, password]
  healthcheck:
    test: [CMD, curl, --fail, --silent, --noproxy, localhost, "http://localhost:8001/health/ready"]
    interval: 5s
    start_period: 1m

services:
  gramme-0:
    <<: *node
    hostname: gramme-0
    networks: {default: {aliases: [gramme, gramme-0.gramme]}}
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:8001:8001", "127.0.0.1:9001:9001"]
    volumes: ["data-0:/var/lib/gramme"]
  gramme-1:
    <<: *node
    hostname: gramme-1
    networks: {default: {aliases: [gramme, gramme-1.gramme]}}
    ports: ["127.0.0.1:7002:7001", "127.0.0.1:8002:8001", "127.0.0.1:9002:9001"]
    volumes: ["data-1:/var/lib/gramme"]
  gramme-2:
    <<: *node
    hostname: gramme-2
    networks: {default: {aliases: [gramme, gramme-2.gramme]}}
    ports: ["127.0.0.1:7003:7001", "127.0.0.1:8003:8001", "127.0.0.1:9003:9001"]
    volumes: ["data-2:/var/lib/gramme"]

volumes:
  data-0:
  data-1:
  data-2:

secrets:
  cluster-secret: {file: secrets/cluster-secret}
  password: {file: secrets/password}
