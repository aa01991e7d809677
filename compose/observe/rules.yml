# Each rule is a value followed by a comparison. Without the comparison, it has data on a healthy stack and can be graphed.
groups:
  - name: paws-top
    rules:
      - alert: NoQuorum
        expr: (max(etcd_server_has_leader) or max(up{job="etcd"})) == 0
        for: 6s
        labels: { severity: critical }
        annotations:
          summary: etcd has no quorum
          description: No etcd member has a leader. Patroni cannot renew its leader lock and will demote its primary.

      - alert: NoWritableLeader
        expr: paws_top_writable == 0
        for: 4s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.system }} does not accept writes"
          description: There is no leader, or the leader does not acknowledge writes. Run paws-top status for the reason.

      - alert: CannotLoseOneMore
        # Ignore single-member clusters, which are not meant to be redundant.
        expr: (paws_top_tolerance_members and paws_top_members > 1) == 0
        for: 10s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.system }} cannot lose another member"
          description: If another member fails, writes may stop. Restore the missing members.

      - alert: ReplicaNotStreaming
        # Without a leader there is nothing to stream from; NoWritableLeader covers that case.
        expr: >-
          ((patroni_postgres_streaming and patroni_replica == 1 and on () patroni_primary == 1)
          or (redis_master_link_up and on () redis_instance_info{role="master"})) == 0
        for: 20s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} is not streaming from its leader"
          description: The replica is running but receives no changes, so it falls behind and cannot take over.

      - alert: SlotHoldsWal
        # Half of max_slot_wal_keep_size (patroni/patroni.yml).
        expr: (pg_replication_slots_pg_wal_lsn_diff and on (member) patroni_primary == 1) > 134217728
        for: 20s
        labels: { severity: warning }
        annotations:
          summary: "replication slot {{ $labels.slot_name }} retains {{ $value | humanize1024 }}B of WAL on {{ $labels.member }}"
          description: The slot's consumer is disconnected or slow. At 256 MiB the slot is invalidated, and the consumer must be reinitialised.

      - alert: ProxyOnWrongLeader
        expr: (haproxy_server_status{proxy="primary",state="UP"} * on (member) (1 - patroni_primary)) == 1
        for: 12s
        labels: { severity: critical }
        annotations:
          summary: "HAProxy sends writes to {{ $labels.member }}, which is not the leader"
          description: Writes through the proxy fail with read-only errors. Review the health check of HAProxy's "primary" backend.

      - alert: ApplicationFailing
        # The fraction of requests that fail or hang. It is 1 if the application stopped responding in the last ten minutes.
        expr: >-
          ((1 - max(up{job="backend"} == 0 and max_over_time(up{job="backend"}[10m]) == 1)
          and on () paws_top_stack_info{profile!="minimal"})
          or sum(rate(backend_requests_total{result!="ok"}[20s])) / sum(rate(backend_requests_total[20s]))) > 0.1
        for: 4s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the application's requests fail"
          description: If the databases accept writes, the application may still be connected to a former leader.

      - alert: WatcherAway
        expr: up{job="paws-top"} == 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: the paws-top metrics exporter is not responding
          description: NoWritableLeader and CannotLoseOneMore cannot fire without it. Run paws-top up --observe to restart it.
