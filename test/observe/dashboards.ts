/** The source of compose/grafana/dashboards; `npm run unit -- test/observe -u` writes them. */
import type { Dashboard, Panel } from '@grafana/schema';
import { dashboard, graph, stat, states, type ValueLabels } from './panels.ts';

const verdicts: ValueLabels = [
  ['ok', 'green'],
  ['unknown', 'gray'],
  ['degraded', 'orange'],
  ['down', 'red'],
];
const yesNo: ValueLabels = [
  ['no', 'red'],
  ['yes', 'green'],
];
const roles: ValueLabels = [
  ['no answer', 'red'],
  ['replica', 'blue'],
  ['leader', 'green'],
];
const tolerance: ValueLabels = [['none', 'orange']];

const rate = (counter: string): string => `rate(${counter}[$__rate_interval])`;
const inRange = (counter: string): string => `increase(${counter}[$__range])`;
const byMember = (expr: string) => ({ '{{member}}': expr });
const bySystem = (expr: string) => ({ '{{system}} {{cluster}}': expr });

/** The rows at the top of every system's dashboard. */
function commonRows(system: string): readonly (readonly Panel[])[] {
  const own = (name: string): string => `paws_top_${name}{system="${system}"}`;
  return [
    [
      stat('Verdict', bySystem(own('verdict')), verdicts),
      stat(
        'Leader',
        byMember(
          `${own('member_leader')} == 1 or on () label_replace(max(${own('member_leader')}), "member", "none", "", "")`,
        ),
        'name',
      ),
      stat('Can lose (members)', bySystem(own('tolerance_members')), tolerance),
      stat('Downtime', bySystem(inRange(own('unwritable_seconds_total'))), 's'),
    ],
    [
      states('Members', byMember(`${own('member_up')} * (1 + ${own('member_leader')})`), roles),
      states('Accepts writes', bySystem(own('writable')), yesNo),
    ],
  ];
}

export const dashboards: Readonly<Record<string, Dashboard>> = {
  overview: dashboard('Overview', [
    [
      stat('Verdict', { stack: 'paws_top_stack_verdict' }, verdicts),
      stat('Can lose (members)', bySystem('paws_top_tolerance_members'), tolerance),
      stat('Downtime', bySystem(inRange('paws_top_unwritable_seconds_total')), 's'),
    ],
    [
      states('Verdicts', bySystem('paws_top_verdict'), verdicts),
      states('Accepts writes', bySystem('paws_top_writable'), yesNo),
    ],
    [stat('Incidents by cause', { '{{cause}}': `sum by (cause) (${inRange('paws_top_incidents_total')})` })],
    [
      stat('Drills', { '{{result}}': inRange('paws_top_drills_total') }),
      stat('Downtime in drills', bySystem(inRange('paws_top_drill_outage_seconds_total')), 's'),
    ],
    [
      states(
        'Alerts',
        {
          '{{alertname}}':
            'max by (alertname) (ALERTS{alertstate="firing"}) or on () label_replace(vector(0), "alertname", "none", "", "")',
        },
        [
          ['ok', 'green'],
          ['firing', 'red'],
        ],
      ),
      graph('Replication lag', byMember('paws_top_member_lag_bytes'), 'bytes'),
    ],
  ]),
  patroni: dashboard('Patroni', [
    ...commonRows('patroni'),
    [
      graph('Commits', byMember('sum by (member) (rate(pg_stat_database_xact_commit[1m]))'), 'ops'),
      graph('Connections', byMember('sum by (member) (pg_stat_database_numbackends)')),
      graph('Timeline', byMember('patroni_postgres_timeline > 0')),
    ],
    [
      graph('Replay lag', byMember('paws_top_member_lag_bytes{system="patroni"}'), 'bytes'),
      graph(
        'WAL retained by slots',
        {
          '{{slot_name}}':
            'max by (slot_name) (pg_replication_slots_pg_wal_lsn_diff and on (member) patroni_primary == 1)',
        },
        'bytes',
      ),
      graph('Database size', byMember('sum by (member) (pg_database_size_bytes)'), 'bytes'),
    ],
  ]),
  redis: dashboard('Redis', [
    ...commonRows('redis'),
    [
      graph('Commands', byMember(rate('redis_commands_processed_total{job="redis"}')), 'ops'),
      graph('Clients', byMember('redis_connected_clients{job="redis"}')),
      graph('Memory', byMember('redis_memory_used_bytes{job="redis"}'), 'bytes'),
    ],
    [
      graph('Replication lag', byMember('paws_top_member_lag_bytes{system="redis"}'), 'bytes'),
      states('Sentinels have a quorum', byMember('max by (member) (redis_sentinel_master_ckquorum_status)'), yesNo),
    ],
  ]),
  etcd: dashboard('etcd', [
    ...commonRows('etcd'),
    [
      graph('Proposals committed', byMember(rate('etcd_server_proposals_committed_total')), 'ops'),
      graph('Lag in Raft entries', byMember('paws_top_member_lag_entries')),
    ],
    [
      graph(
        'WAL fsync, 99th percentile',
        byMember('histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[2m]))'),
        's',
      ),
      graph('Database size', byMember('etcd_mvcc_db_total_size_in_bytes'), 'bytes'),
    ],
  ]),
  application: dashboard('Application', [
    [
      stat('Responding', { backend: 'up{job="backend"}' }, yesNo),
      stat('Requests', { '{{result}}': inRange('backend_requests_total') }),
      stat('Stranded clients', bySystem('paws_top_stranded_clients')),
    ],
    [graph('Requests per second', { '{{result}}': rate('backend_requests_total') }, 'reqps')],
    [states('Databases accept writes', bySystem('paws_top_writable{system!="etcd"}'), yesNo)],
    [graph('Connections to PostgreSQL', byMember('pg_stat_database_numbackends{datname="paws"}'))],
  ]),
  proxies: dashboard('Proxies', [
    [
      states('Verdicts', bySystem('paws_top_verdict{system=~"haproxy|pgbouncer"}'), verdicts),
      states('HAProxy sends writes to', byMember('haproxy_server_status{proxy="primary",state="UP"}'), [
        ['no', 'gray'],
        ['yes', 'green'],
      ]),
    ],
    [
      graph('HAProxy sessions', { '{{proxy}}': 'haproxy_backend_current_sessions' }),
      graph('PgBouncer clients', {
        active: 'sum(pgbouncer_pools_client_active_connections)',
        waiting: 'sum(pgbouncer_pools_client_waiting_connections)',
      }),
    ],
  ]),
};
