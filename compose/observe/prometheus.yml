# Lists the members of all profiles, so that the profile can change. Absent members show as down, which triggers no alert.
global:
  # A failover takes about 20 s.
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 2s

rule_files: [rules.yml]

scrape_configs:
  - job_name: paws-top
    scrape_interval: 2s
    scrape_timeout: 2s
    static_configs: [{ targets: ["paws-top:9465"] }]

  - job_name: etcd
    static_configs: [{ targets: ["etcd1:2379", "etcd2:2379", "etcd3:2379"] }]
    relabel_configs:
      - &member { source_labels: [__address__], regex: "(.*):.*", target_label: member }
    # Drop the gRPC metrics, which have a series for every combination of method and status code.
    metric_relabel_configs: [{ source_labels: [__name__], regex: grpc_server_.*, action: drop }]

  - job_name: patroni
    static_configs: [{ targets: ["patroni1:8008", "patroni2:8008", "patroni3:8008"] }]
    relabel_configs: [*member]

  - job_name: postgres
    # The exporter opens a new connection for each scrape, and PostgreSQL starts a process for each connection.
    scrape_interval: 15s
    metrics_path: /probe
    static_configs: [{ targets: ["patroni1:5432", "patroni2:5432", "patroni3:5432"] }]
    relabel_configs:
      - *member
      - &target { source_labels: [__address__], target_label: __param_target }
      - &instance { source_labels: [__address__], target_label: instance }
      - { target_label: __address__, replacement: "postgres-exporter:9187" }

  - job_name: redis
    metrics_path: /scrape
    basic_auth: &redis-exporter-login { username: prometheus, password_file: /dev/shm/redis-password }
    static_configs: [{ targets: ["redis1:6379", "redis2:6379", "redis3:6379"] }]
    relabel_configs: &by-redis-exporter
      - *member
      - *target
      - *instance
      - { target_label: __address__, replacement: "redis-exporter:9121" }

  - job_name: sentinel
    metrics_path: /scrape
    basic_auth: *redis-exporter-login
    static_configs: [{ targets: ["sentinel1:26379", "sentinel2:26379", "sentinel3:26379"] }]
    relabel_configs: *by-redis-exporter

  - job_name: backend
    static_configs: [{ targets: ["backend:8080"] }]

  - job_name: haproxy
    static_configs: [{ targets: ["haproxy:7000"] }]
    metric_relabel_configs: [{ source_labels: [server], target_label: member }]

  - job_name: pgbouncer
    static_configs: [{ targets: ["pgbouncer-exporter:9127"] }]
