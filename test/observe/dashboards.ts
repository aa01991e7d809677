/** The source of compose/grafana/dashboards; `npm run unit -- test/observe -u` writes them. */
import type { Dashboard, Panel } from '@grafana/schema';
import { dashboard, graph, stat, states, type ValueLabels } from './panels.ts';

const verdicts: ValueLabels = [
  ['ok', 'green'],
  ['unknown', 'gray'],
  ['degraded', 'orange'],
  ['down', 'red'],
];
const yes: ValueLabels = [
  ['no', 'red'],
  ['yes', 'green'],
];
const roles: ValueLabels = [
  ['silent', 'red'],
  ['follows', 'blue'],
  ['leads', 'green'],
];
const spare: ValueLabels = [['none', 'orange']];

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
          `${own('member_leader')} == 1 or on () label_replace(max(${own('member_leader')}), "member", "nobody", "", "")`,
        ),
        'name',
      ),
      stat('Members it can lose', bySystem(own('tolerance_members')), spare),
      stat('Time without writes', bySystem(inRange(own('unwritable_seconds_total'))), 's'),
    ],
    [
      states('Members', byMember(`${own('member_up')} * (1 + ${own('member_leader')})`), roles),
      states('Takes writes', bySystem(own('writable')), yes),
    ],
  ];
}

export const dashboards: Readonly<Record<string, Dashboard>> = {
  overview: dashboard('Overview', [
    [
      stat('Verdict', { stack: 'paws_top_stack_verdict' }, verdicts),
      stat('Members they can lose', bySystem('paws_top_tolerance_members'), spare),
      stat('Time without writes', bySystem(inRange('paws_top_unwritable_seconds_total')), 's'),
    ],
    [
      states('Verdicts', bySystem('paws_top_verdict'), verdicts),
      states('Takes writes', bySystem('paws_top_writable'), yes),
    ],
    [stat('Incidents by cause', { '{{cause}}': `sum by (cause) (${inRange('paws_top_incidents_total')})` })],
    [
      stat('Drills', { '{{result}}': inRange('paws_top_drills_total') }),
      stat('Outage in drills', bySystem(inRange('paws_top_drill_outage_seconds_total')), 's'),
    ],
    [
      states(
        'Alerts',
        {
          '{{alertname}}':
            'max by (alertname) (ALERTS{alertstate="firing"}) or on () label_replace(vector(0), "alertname", "none", "", "")',
        },
        [
          ['calm', 'green'],
          ['fires', 'red'],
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
        'WAL held by slots',
        {
          '{{slot_name}}':
            'max by (slot_name) (pg_replication_slots_pg_wal_lsn_diff and on (member) patroni_primary == 1)',
        },
        'bytes',
      ),
      graph('Size of the databases', byMember('sum by (member) (pg_database_size_bytes)'), 'bytes'),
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
      states('Sentinels have a quorum', byMember('max by (member) (redis_sentinel_master_ckquorum_status)'), yes),
    ],
  ]),
  etcd: dashboard('etcd', [
    ...commonRows('etcd'),
    [
      graph('Proposals committed', byMember(rate('etcd_server_proposals_committed_total')), 'ops'),
      graph('Entries behind', byMember('paws_top_member_lag_entries')),
    ],
    [
      graph(
        'WAL fsync, 99th percentile',
        byMember('histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[2m]))'),
        's',
      ),
      graph('Size of the database', byMember('etcd_mvcc_db_total_size_in_bytes'), 'bytes'),
    ],
  ]),
  application: dashboard('Application', [
    [
      stat('Answers', { backend: 'up{job="backend"}' }, yes),
      stat('Requests', { '{{result}}': inRange('backend_requests_total') }),
      stat('Stranded clients', bySystem('paws_top_stranded_clients')),
    ],
    [graph('Requests a second', { '{{result}}': rate('backend_requests_total') }, 'reqps')],
    [states('Its databases take writes', bySystem('paws_top_writable{system!="etcd"}'), yes)],
    [graph('Its connections to PostgreSQL', byMember('pg_stat_database_numbackends{datname="paws"}'))],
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
      graph('Sessions of HAProxy', { '{{proxy}}': 'haproxy_backend_current_sessions' }),
      graph('Clients of PgBouncer', {
        active: 'sum(pgbouncer_pools_client_active_connections)',
        waiting: 'sum(pgbouncer_pools_client_waiting_connections)',
      }),
    ],
  ]),
};
