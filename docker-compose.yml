# docker compose up                     the whole database in one container, on port 19530
# docker compose --profile cluster up   also a separate cluster, on ports 19531 and 19532 (docs/operating/cluster.md)
# Neither requires a login by default, so all ports are published on loopback only.
version: "3.7"

x-build: &build
  context: .
  args:
    BUILD: ${MINIMILVUS_BUILD:-Composite} # or Native (docs/operating/running.md)

x-cluster: &cluster
  profiles: [cluster]
  networks: [cluster]
  restart: unless-stopped

x-check: &check
  interval: 5s
  timeout: 5s
  retries: 3
  start_period: 2m

x-login: &login
  MINIMILVUS__Common__Security__DefaultAccess: Everybody

x-settings: &settings
  <<: *login
  MINIMILVUS__RoleSecret: ${MINIMILVUS_ROLE_SECRET:-local-role-secret}
  MINIMILVUS__CoordinatorAddress: coordinator-1:19540,coordinator-2:19540
  MINIMILVUS__Woodpecker__Storage__Type: Quorum
  MINIMILVUS__StorageType: Remote
  MINIMILVUS__Minio__CloudProvider: minio
  MINIMILVUS__Minio__Address: http://minio:9000
  MINIMILVUS__Minio__AccessKeyId: minimilvus
  MINIMILVUS__Minio__SecretAccessKey: ${MINIMILVUS_MINIO_PASSWORD:-local-minio-password}

x-node: &node
  <<: *cluster
  build: { <<: *build }
  init: true
  stop_grace_period: 330s
  environment: &node-settings
    <<: *settings
    MINIMILVUS_DETECT_ADDRESS: "1"
    MINIMILVUS__RolePort: "19540"
  healthcheck:
    <<: *check
    test: [CMD, /app/docker-healthcheck.sh]

# Nodes can start in any order. depends_on is for stopping: a node needs the coordinator and etcd to end its session.
x-coordinator: &coordinator
  <<: *node
  depends_on: [etcd, minio]
  command: [--roles, coordinator, --coordinator.enableActiveStandby, "true"]
  environment:
    <<: *node-settings
    MINIMILVUS__CoordinatorAddress: ""
    MINIMILVUS__MetaType: Etcd
    MINIMILVUS__Etcd__Endpoints: etcd:2379

x-logstore: &logstore
  <<: *node
  depends_on: [coordinator-1, coordinator-2]
  command: [--roles, logstore]

x-worker: &worker
  <<: *node
  depends_on: [logstore-1, logstore-2, logstore-3]

# Docker cannot publish ports from an internal network, so proxies join the default one too. They open no role port.
x-proxy: &proxy
  <<: *node
  depends_on: [streamingnode-1, streamingnode-2, querynode-1, querynode-2, datanode-1, datanode-2]
  command: [--roles, proxy]
  environment: { <<: *settings }
  networks: [cluster, default]

services:
  minimilvus:
    build: { <<: *build }
    image: minimilvus:local
    init: true
    environment: { <<: *login }
    ports:
      - "127.0.0.1:19530:19530"
      - "127.0.0.1:9091:9091"
    volumes:
      - data:/data
    healthcheck:
      <<: *check
      test: [CMD, /app/docker-healthcheck.sh]
    stop_grace_period: 30s
    restart: unless-stopped

  etcd:
    <<: *cluster
    image: quay.io/coreos/etcd:v3.5.18
    command:
      - etcd
      - --data-dir=/data/etcd
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://etcd:2379
      - --listen-peer-urls=http://127.0.0.1:2380
      - --auto-compaction-mode=periodic
      - --auto-compaction-retention=5m
    volumes: ["etcd:/data"]
    healthcheck:
      <<: *check
      test: [CMD, etcdctl, "--endpoints=127.0.0.1:2379", endpoint, health]

  minio:
    <<: *cluster
    # Silo is a maintained fork of MinIO, which no longer publishes images.
    image: docker.io/pgsty/silo:RELEASE.2026-11-12T00-00-00Z
    command: [server, /data/minio, "--address=0.0.0.0:9000"]
    environment:
      MINIO_ROOT_USER: minimilvus
      MINIO_ROOT_PASSWORD: ${MINIMILVUS_MINIO_PASSWORD:-local-minio-password}
      MINIO_BROWSER: "off"
      MINIO_UPDATE: "off"
    volumes: ["minio:/data"]
    healthcheck:
      <<: *check
      test: [CMD, curl, -fsS, "http://127.0.0.1:9000/minio/health/cluster"]

  coordinator-1: { <<: *coordinator }
  coordinator-2: { <<: *coordinator }
  logstore-1: { <<: *logstore, volumes: ["logstore-1:/data"] }
  logstore-2: { <<: *logstore, volumes: ["logstore-2:/data"] }
  logstore-3: { <<: *logstore, volumes: ["logstore-3:/data"] }
  streamingnode-1: { <<: *worker, command: [--roles, streamingnode] }
  streamingnode-2: { <<: *worker, command: [--roles, streamingnode] }
  querynode-1: { <<: *worker, command: [--roles, querynode] }
  querynode-2: { <<: *worker, command: [--roles, querynode] }
  datanode-1: { <<: *worker, command: [--roles, datanode] }
  datanode-2: { <<: *worker, command: [--roles, datanode] }
  proxy-1: { <<: *proxy, ports: ["127.0.0.1:19531:19530", "127.0.0.1:9092:9091"] }
  proxy-2: { <<: *proxy, ports: ["127.0.0.1:19532:19530", "127.0.0.1:9093:9091"] }

networks:
  # No route to or from other machines: etcd has no password, and the default secrets are public.
  cluster:
    internal: true

volumes:
  data: {}
  etcd: {}
  minio: {}
  logstore-1: {}
  logstore-2: {}
  logstore-3: {}
