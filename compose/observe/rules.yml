# Each rule is a figure and, last, a comparison: the figure alone has data on a healthy stack, and can be drawn.
groups:
  - name: paws-top
    rules:
      - alert: NoQuorum
        expr: (max(etcd_server_has_leader) or max(up{job="etcd"})) == 0
        for: 6s
        labels: { severity: critical }
        annotations:
          summary: etcd has no quorum
          description: No member of etcd knows a leader. Patroni cannot renew its lock, and demotes its primary.

      - alert: NoWritableLeader
        expr: paws_top_writable == 0
        for: 4s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.system }} takes no writes"
          description: Nobody leads, or the leader acknowledges no write. paws-top status says why.

      - alert: CannotLoseOneMore
        # A single member was never meant to be redundant.
        expr: (paws_top_tolerance_members and paws_top_members > 1) == 0
        for: 10s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.system }} cannot lose one more member"
          description: The next member that fails may leave nobody to take writes. Bring back those that are missing.

      - alert: ReplicaNotStreaming
        # Without a leader there is nothing to stream, which NoWritableLeader tells.
        expr: >-
          ((patroni_postgres_streaming and patroni_replica == 1 and on () patroni_primary == 1)
          or (redis_master_link_up and on () redis_instance_info{role="master"})) == 0
        for: 20s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} does not stream from its leader"
          description: It runs as a replica but receives nothing, so it falls behind and cannot take over.

      - alert: SlotHoldsWal
        # Half of max_slot_wal_keep_size (patroni/patroni.yml).
        expr: (pg_replication_slots_pg_wal_lsn_diff and on (member) patroni_primary == 1) > 134217728
        for: 20s
        labels: { severity: warning }
        annotations:
          summary: "the slot {{ $labels.slot_name }} holds {{ $value | humanize1024 }}B of WAL on {{ $labels.member }}"
          description: Its reader is away or slow. At 256 MiB the slot is given up, and the reader needs a new copy.

      - alert: ProxyOnWrongLeader
        expr: (haproxy_server_status{proxy="primary",state="UP"} * on (member) (1 - patroni_primary)) == 1
        for: 12s
        labels: { severity: critical }
        annotations:
          summary: "HAProxy sends writes to {{ $labels.member }}, which does not lead"
          description: Writes through the proxy fail as read-only. Look at the check of its backend primary.

      - alert: ApplicationFailing
        # The share of its requests that fail or hang; all of them where it has stopped answering in the last ten minutes.
        expr: >-
          ((1 - max(up{job="backend"} == 0 and max_over_time(up{job="backend"}[10m]) == 1)
          and on () paws_top_stack_info{profile!="minimal"})
          or sum(rate(backend_requests_total{result!="ok"}[20s])) / sum(rate(backend_requests_total[20s]))) > 0.1
        for: 4s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the application's requests fail"
          description: If its databases take writes, it may still hold connections to a former leader.

      - alert: WatcherAway
        expr: up{job="paws-top"} == 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: paws-top metrics does not answer
          description: NoWritableLeader and CannotLoseOneMore cannot fire without it. paws-top up --observe starts it again.
