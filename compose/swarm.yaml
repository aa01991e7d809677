# The `full` profile for Docker Swarm: three nodes, each with one member of every system. See README.md for deployment.
#
# Differences from compose.yaml:
#   - Members are addressed by name, because every new task gets a new address.
#   - A label pins each member to the node that has its volume.
#   - There are no health checks: Swarm's DNS lists only healthy tasks, and members need each other to become healthy.
#   - No port is published, because Swarm cannot bind one to loopback only. paws-top reaches the members by tunnels.
#   - Images are referenced by ID, so that no node tries to pull them.
version: "3.8"

x-service: &service
  init: true
  cap_drop: [ALL]
  logging:
    driver: json-file
    options: { max-size: 5m, max-file: "2" }

# Virtual IPs would hide which member a client uses. Restart delays are longer than a failover, so that drills can observe one.
x-deploy: &deploy
  endpoint_mode: dnsrr
  restart_policy: { delay: 10s }
  resources: { limits: { memory: 192m } }
x-deploy-patroni: &deploy-patroni
  <<: *deploy
  restart_policy: { delay: 30s }
  resources: { limits: { memory: 384m } }

x-nodes:
  - &node1 { constraints: [node.labels.paws-top.1 == true] }
  - &node2 { constraints: [node.labels.paws-top.2 == true] }
  - &node3 { constraints: [node.labels.paws-top.3 == true] }

x-etcd: &etcd
  <<: *service
  image: ${PAWS_ETCD_IMAGE:?see README.md}
  labels: { paws-top.system: etcd }
  stop_grace_period: 2s
x-etcd-env: &etcd-env
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER_TOKEN: paws
  ETCD_INITIAL_CLUSTER: etcd1=https://etcd1:2380,etcd2=https://etcd2:2380,etcd3=https://etcd3:2380
  ETCD_AUTO_COMPACTION_RETENTION: "1"
  ETCD_SNAPSHOT_COUNT: "5000"
  ETCD_QUOTA_BACKEND_BYTES: "268435456"
  ETCDCTL_USER: root
  ETCDCTL_PASSWORD: &etcd-password ${PAWS_ETCD_PASSWORD:?see README.md}

x-patroni: &patroni
  <<: *service
  image: ${PAWS_PATRONI_IMAGE:?see README.md}
  labels: { paws-top.system: patroni }
  stop_grace_period: 30s
x-patroni-env: &patroni-env
  PATRONI_SCOPE: paws
  PATRONI_ETCD3_HOSTS: etcd1:2379,etcd2:2379,etcd3:2379
  PATRONI_ETCD3_USERNAME: root
  PATRONI_ETCD3_PASSWORD: *etcd-password
  PATRONI_SUPERUSER_USERNAME: postgres
  PATRONI_SUPERUSER_PASSWORD: ${PAWS_POSTGRES_PASSWORD:?see README.md}
  PATRONI_REPLICATION_USERNAME: replicator
  PATRONI_REPLICATION_PASSWORD: ${PAWS_REPLICATION_PASSWORD:?see README.md}
  PATRONI_REWIND_USERNAME: rewinder
  PATRONI_REWIND_PASSWORD: ${PAWS_REWIND_PASSWORD:?see README.md}
  PATRONI_RESTAPI_USERNAME: patroni
  PATRONI_RESTAPI_PASSWORD: ${PAWS_PATRONI_PASSWORD:?see README.md}
  PAWS_APP_PASSWORD: ${PAWS_APP_PASSWORD:?see README.md}

x-redis: &redis
  <<: *service
  image: ${PAWS_REDIS_IMAGE:?see README.md}
  labels: { paws-top.system: redis }
x-redis-env: &redis-env
  REDIS_PASSWORD: ${PAWS_REDIS_PASSWORD:?see README.md}
  REDIS_INITIAL_MASTER: redis1
  REDIS_PEERS: redis1:6379,redis2:6379,redis3:6379
  SENTINEL_HOSTS: &sentinel-hosts sentinel1:26379,sentinel2:26379,sentinel3:26379
  MASTER_NAME: paws

x-sentinel: &sentinel
  <<: *redis
  command: [/etc/paws/sentinel/start]
  labels: { paws-top.system: sentinel }
  configs: [{ source: sentinel, target: /etc/paws/sentinel/sentinel.conf }]
x-sentinel-env: &sentinel-env
  <<: *redis-env
  SENTINEL_QUORUM: "2"
  SENTINEL_DOWN_AFTER: "2000"
  SENTINEL_FAILOVER_TIMEOUT: "10000"

services:
  etcd1:
    <<: *etcd
    hostname: etcd1
    environment:
      <<: *etcd-env
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd1:2380
    volumes: ["swarm-etcd1:/var/lib/etcd"]
    deploy: { <<: *deploy, placement: *node1 }

  etcd2:
    <<: *etcd
    hostname: etcd2
    environment:
      <<: *etcd-env
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd2:2380
    volumes: ["swarm-etcd2:/var/lib/etcd"]
    deploy: { <<: *deploy, placement: *node2 }

  etcd3:
    <<: *etcd
    hostname: etcd3
    environment:
      <<: *etcd-env
      ETCD_NAME: etcd3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd3:2380
    volumes: ["swarm-etcd3:/var/lib/etcd"]
    deploy: { <<: *deploy, placement: *node3 }

  patroni1:
    <<: *patroni
    hostname: patroni1
    environment:
      <<: *patroni-env
      PATRONI_NAME: patroni1
      PATRONI_RESTAPI_CONNECT_ADDRESS: patroni1:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: patroni1:5432
    volumes: ["swarm-patroni1:/var/lib/postgresql"]
    deploy: { <<: *deploy-patroni, placement: *node1 }

  patroni2:
    <<: *patroni
    hostname: patroni2
    environment:
      <<: *patroni-env
      PATRONI_NAME: patroni2
      PATRONI_RESTAPI_CONNECT_ADDRESS: patroni2:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: patroni2:5432
    volumes: ["swarm-patroni2:/var/lib/postgresql"]
    deploy: { <<: *deploy-patroni, placement: *node2 }

  patroni3:
    <<: *patroni
    hostname: patroni3
    environment:
      <<: *patroni-env
      PATRONI_NAME: patroni3
      PATRONI_RESTAPI_CONNECT_ADDRESS: patroni3:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: patroni3:5432
    volumes: ["swarm-patroni3:/var/lib/postgresql"]
    deploy: { <<: *deploy-patroni, placement: *node3 }

  redis1:
    <<: *redis
    hostname: redis1
    environment: { <<: *redis-env, REDIS_ANNOUNCE_IP: redis1 }
    volumes: ["swarm-redis1:/data"]
    deploy: { <<: *deploy, placement: *node1 }

  redis2:
    <<: *redis
    hostname: redis2
    environment: { <<: *redis-env, REDIS_ANNOUNCE_IP: redis2 }
    volumes: ["swarm-redis2:/data"]
    deploy: { <<: *deploy, placement: *node2 }

  redis3:
    <<: *redis
    hostname: redis3
    environment: { <<: *redis-env, REDIS_ANNOUNCE_IP: redis3 }
    volumes: ["swarm-redis3:/data"]
    deploy: { <<: *deploy, placement: *node3 }

  sentinel1:
    <<: *sentinel
    hostname: sentinel1
    environment: { <<: *sentinel-env, REDIS_ANNOUNCE_IP: sentinel1 }
    volumes: ["swarm-sentinel1:/data"]
    deploy: { <<: *deploy, placement: *node1 }

  sentinel2:
    <<: *sentinel
    hostname: sentinel2
    environment: { <<: *sentinel-env, REDIS_ANNOUNCE_IP: sentinel2 }
    volumes: ["swarm-sentinel2:/data"]
    deploy: { <<: *deploy, placement: *node2 }

  sentinel3:
    <<: *sentinel
    hostname: sentinel3
    environment: { <<: *sentinel-env, REDIS_ANNOUNCE_IP: sentinel3 }
    volumes: ["swarm-sentinel3:/data"]
    deploy: { <<: *deploy, placement: *node3 }

  backend:
    <<: *service
    image: ${PAWS_BACKEND_IMAGE:?see README.md}
    labels: { paws-top.system: backend }
    hostname: backend
    environment:
      PORT: "8080"
      POSTGRES_HOSTS: patroni1:5432,patroni2:5432,patroni3:5432
      POSTGRES_DB: paws
      POSTGRES_USER: paws
      POSTGRES_PASSWORD: ${PAWS_APP_PASSWORD:?see README.md}
      REDIS_HOST: redis1:6379
      REDIS_PASSWORD: ${PAWS_REDIS_PASSWORD:?see README.md}
      SENTINEL_HOSTS: *sentinel-hosts
      MASTER_NAME: paws
      TRAFFIC_RATE: ${PAWS_BACKEND_RATE:-2}
    deploy: { <<: *deploy, placement: *node1 }

configs:
  sentinel: { file: swarm-sentinel.conf }

# These names differ from the Compose volumes, whose data contains the members' static addresses.
volumes:
  swarm-etcd1:
  swarm-etcd2:
  swarm-etcd3:
  swarm-patroni1:
  swarm-patroni2:
  swarm-patroni3:
  swarm-redis1:
  swarm-redis2:
  swarm-redis3:
  swarm-sentinel1:
  swarm-sentinel2:
  swarm-sentinel3:
