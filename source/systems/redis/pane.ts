/** Lays out the overview's pane for Redis and Sentinel, and lists what its peers say about a member. */
import { formatBytes, formatCount, formatLag, formatRate, plural, roleDisplayName } from '../../base/format.ts';
import type { Level } from '../../base/levels.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { MetricHistory, StackView } from '../../model/view.ts';
import { applyFilter } from '../../text/filter.ts';
import { joinSpans, span, type TextSpan } from '../../text/spans.ts';
import { type Column, leftAlignedColumn, rightAlignedColumn, type TableSection } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import type { HasNumericField } from '../contract/metrics.ts';
import {
  describeLeader,
  formatNotWritable,
  isUndecided,
  type ListPeerReports,
  latencyColumn,
  memberNameColumn,
  memberTable,
  omitUnusedColumns,
  type PaneOptions,
  type PeerReport,
  roleCell,
  type SystemPane,
  sparklineColumn,
} from '../contract/pane.ts';
import { hasOnlyIndependentServers } from './replication-sets.ts';
import type { SentinelReport, SentinelRow } from './sentinel/types.ts';
import type { RedisReport, RedisRow } from './types.ts';

export const redisPane: SystemPane = {
  title: 'Redis · Sentinel',
  key: { label: 'redis and sentinel', help: 'Go to the Redis and Sentinel pane' },
  present: (report) => report.redis !== null || report.sentinel !== null,
  content(view, options) {
    const { redis, sentinel } = view.report;
    const sentinelFacts = listSentinelFacts(view);
    const redisFacts = redis === null ? [] : listRedisFacts(redis);
    return {
      title: redis === null ? 'Sentinel' : 'Redis',
      level: worstVerdictOf(view),
      facts: redis === null ? sentinelFacts : redisFacts,
      halves:
        redis === null || sentinel === null
          ? undefined
          : [
              { title: 'Redis', level: redis.verdict, facts: redisFacts },
              { title: 'Sentinel', level: sentinel.verdict, facts: sentinelFacts },
            ],
      summaryFacts: [
        ...redisFacts,
        ...sentinelFacts.map((fact, index) =>
          index === 0 && redis ? span(`Sentinel ${fact.text}`, fact.style) : fact,
        ),
        ...listSingleServerFigures(redis?.members ?? []),
      ],
      sections: buildSections(view, options),
      emptyMessage: 'no member matches the filter',
    };
  },
};

function listSingleServerFigures([server, ...others]: readonly RedisRow[]): readonly TextSpan[] {
  if (server?.reading !== 'ok' || others.length > 0) return [];
  const { memoryBytes, clients, opsPerSecond } = server;
  return [formatBytes(memoryBytes), `${formatCount(clients)} conn`, `${formatRate(opsPerSecond)} ops/s`].map((text) =>
    span(text),
  );
}

function worstVerdictOf({ report: { redis, sentinel } }: StackView): Level {
  const levels = [redis?.verdict ?? 'ok', sentinel?.verdict ?? 'ok'];
  return (['down', 'unknown', 'degraded'] as const).find((level) => levels.includes(level)) ?? 'ok';
}

function listRedisFacts(redis: RedisReport): readonly TextSpan[] {
  const unwritten = redis.unwrittenMs === undefined ? [] : [span(formatNotWritable(redis.unwrittenMs), 'bad')];
  return [span(describeMasters(redis)), ...unwritten];
}

const listSentinelFacts = ({ report: { redis, sentinel } }: StackView): readonly TextSpan[] =>
  sentinel === null ? [] : [formatAgreement(sentinel, redis), ...(sentinel.tilt ? [span('TILT', 'bad')] : [])];

/** Names the master, or counts the masters of a Redis Cluster, where each holds a share of the keys. */
function describeMasters(report: RedisReport): string {
  const { master, masters, members } = report;
  if (masters !== undefined) return `cluster of ${plural(masters.length, 'master')}`;
  if (master === null && hasOnlyIndependentServers(report)) return `${members.length} independent servers`;
  return describeLeader('master', master, report);
}

function formatAgreement(sentinel: SentinelReport, redis: RedisReport | null): TextSpan {
  const { size, majority } = sentinel.quorum;
  const agreeing = sentinel.members.filter(
    (row) => row.reading === 'ok' && row.masterSeen !== null && row.masterSeen === redis?.master,
  ).length;
  if (agreeing >= majority) return span(`${agreeing}/${size} agree`);

  const isMasterUnknown = redis?.master === null && isUndecided(redis);
  if (isMasterUnknown || isUndecided(sentinel)) return span('agreement unknown');
  return span(`${agreeing}/${size} agree`, 'bad');
}

function buildSections(view: StackView, options: PaneOptions): readonly TableSection[] {
  const { redis, sentinel } = view.report;
  const { filter } = options;
  const searchText = (row: RedisRow) => `${row.name} ${roleDisplayName(row.role)} ${row.container}`;
  const nodes = applyFilter(filter, redis?.members ?? [], searchText);
  const sentinels = applyFilter(filter, sentinel?.members ?? [], (row) => `${row.name} sentinel ${row.container}`);
  const columns = omitUnusedColumns(redisColumns(view.history), redis?.members ?? []);
  const facts = listSentinelFacts(view).map((fact) => [options.isStarting ? span(fact.text) : fact]);
  const caption = [span('Sentinel'), span(' ── ', 'faint'), ...joinSpans(facts, ' · ')];
  return [
    memberTable('redis', { columns, rows: nodes }, view, options),
    { ...memberTable('sentinel', { columns: sentinelColumns, rows: sentinels }, view, options), caption },
  ].filter((part) => part.keys.length > 0);
}

/** Returns how a column displays and sorts a numeric field. */
const numericCell = <Field extends string>(field: Field, format = formatCount) => ({
  cell: (row: HasNumericField<Field>) => format(row[field]),
  sort: (row: HasNumericField<Field>): number | null => row[field],
});

/** A column's two numbers are its width and its priority. If not all columns fit, a higher priority wins. */
const redisColumns = (history: MetricHistory): readonly Column<RedisRow>[] => [
  { ...memberNameColumn<RedisRow>((row) => row.role === 'master' && row.reading === 'ok'), width: 9 },
  leftAlignedColumn('role', 'ROLE', 7, 90, {
    cell: (row) => roleCell(roleDisplayName(row.role)),
    sort: (row) => row.role,
  }),
  leftAlignedColumn('link', 'LINK', 4, 65, {
    cell: (row) =>
      row.link === null ? span('–', 'faint') : span(sanitizeText(row.link), row.link === 'up' ? 'good' : 'bad'),
    sort: (row) => row.link,
  }),
  rightAlignedColumn('clients', 'CLIENTS', 7, 30, numericCell('clients')),
  rightAlignedColumn('memory', 'MEM', 5, 50, numericCell('memoryBytes', formatBytes)),
  rightAlignedColumn('lag', 'LAG', 5, 70, {
    cell: (row) => (row.role === 'master' ? span('–', 'faint') : formatLag(row.lagBytes)),
    sort: (row) => row.lagBytes,
  }),
  sparklineColumn('OPS 5m', history, 'ops', 200),
  rightAlignedColumn('ops', 'OPS/s', 6, 68, numericCell('opsPerSecond', formatRate)),
  latencyColumn(),
];

/**
 * The master's state according to a Sentinel, in Redis terminology. `s_down`: this Sentinel considers it down.
 * `o_down`: a quorum agrees. `tilt`: the Sentinel distrusts its own clock, and does not act.
 */
function masterStateOf(row: SentinelRow): TextSpan {
  if (row.tilt) return span('tilt', 'bad');
  if (row.odown) return span('o_down', 'bad');
  if (row.sdown) return span('s_down', 'bad');
  return row.sdown === null ? span('–') : span('up', 'good');
}

const sentinelColumns: readonly Column<SentinelRow>[] = [
  { ...memberNameColumn<SentinelRow>(() => false), width: 9 },
  leftAlignedColumn('sees', 'MASTER', 12, 90, {
    cell: (row) => sanitizeText(row.masterSeen ?? '–'),
    sort: (row) => row.masterSeen,
  }),
  leftAlignedColumn('opinion', 'STATUS', 6, 80, {
    cell: masterStateOf,
    sort: (row) => Number(row.odown),
  }),
  rightAlignedColumn('epoch', 'EPOCH', 5, 60, numericCell('epoch')),
  latencyColumn(),
];

/** Lists what each other server and each Sentinel says about the server `self`, so that disagreement is visible. */
export const redisPeerReports: ListPeerReports = ({ redis, sentinel }, self) => {
  const isSelf = (address: string | null) => findMemberByAddress(redis ?? [], address)?.name === self;

  const serverReports = (redis ?? []).flatMap((row): PeerReport[] => {
    if (row.name === self || row.reading.value === null) return [];
    const { masterAddress, replicas } = row.reading.value;
    if (isSelf(masterAddress)) return [[row.name, 'its master']];
    const replica = replicas.find((entry) => isSelf(entry.address));
    return replica === undefined ? [] : [[row.name, `its replica, ${replica.state}, ${replica.lagSeconds} s behind`]];
  });

  const sentinelReports = (sentinel ?? []).flatMap((row): PeerReport[] =>
    (row.reading.value?.masters ?? []).flatMap((master): PeerReport[] => {
      if (isSelf(master.address)) return [[row.name, `master of ${master.name}: ${master.flags.join(', ')}`]];
      const replica = master.replicas.find((entry) => isSelf(entry.address));
      if (replica === undefined) return [];
      const flags = replica.flags.filter((flag) => flag !== 'slave').map((flag) => `, ${flag}`);
      return [[row.name, `replica of ${master.name}${flags.join('')}`]];
    }),
  );
  return [...serverReports, ...sentinelReports];
};

export const sentinelPeerReports: ListPeerReports = (snapshot, self) => {
  const sentinels = snapshot.sentinel ?? [];
  const reports: PeerReport[] = [];
  for (const { name, reading } of sentinels) {
    if (name === self || reading.value === null) continue;

    for (const master of reading.value.masters) {
      const peer = master.sentinels.find(({ address }) => findMemberByAddress(sentinels, address)?.name === self);
      if (peer === undefined) continue;
      const suffix = peer.sdown ? ' (s_down)' : '';
      reports.push([name, `${master.name}: ${peer.flags.join(', ')}${suffix}`]);
    }
  }
  return reports;
};
