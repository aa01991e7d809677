import { age, bytes, duration, percent } from '../../base/format.ts';
import { serviceAt } from '../../base/topology.ts';
import type { StackView } from '../../monitor/types.ts';
import { describeHostTolerance } from '../../stack/hosts.ts';
import type { ContainerRow } from '../../stack/report.ts';
import { hasMonitoredTargets } from '../../stack/verdict.ts';
import { fiveMinutePoints, type Pane, viewAgeMs } from '../../systems/kit/pane.ts';
import { applyFilter } from '../../text/filter.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import { sparkline } from '../../text/sparkline.ts';
import { type Column, createTableSection } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';

type Row = ContainerRow & { readonly shownName: string };

export const containersPane: Pane = {
  title: 'Containers',
  usualLines: 14,
  present: () => true,
  content(view, { filter, sort, showStopped, selected, now }) {
    const { containers: all, engine } = view.report;
    const connected = engine.state === 'connected';
    const kept = showStopped ? all : all.filter((row) => !isCleanlyStopped(row) || containerKeyOf(row) === selected);
    const rows = applyFilter(filter, withNames(kept), matchText);
    const running = all.filter((row) => row.state === 'running').length;
    const hidden = all.length - kept.length;
    const hosts = describeHostTolerance(view.report);
    const table = (shown: readonly Row[]) =>
      createTableSection({
        columns: columnsFor(view),
        rows: shown,
        key: containerKeyOf,
        trouble: (row) => problemSpansOf(row, view, now),
        dim: (row) => row.reading === 'stale',
        sort,
      });
    return {
      level: !connected ? 'unknown' : all.some(hasProblem) ? 'degraded' : 'ok',
      facts: [
        span(running === all.length ? `${running} running` : `${running} of ${all.length} running`),
        hosts === null ? null : span(hosts),
        hidden > 0 ? span(`${hidden} stopped hidden`, 'faint') : null,
      ].filter((fact) => fact !== null),
      sections: [table(rows)],
      crowded: () => [table(sort === undefined ? problemsFirst(rows) : rows)],
      empty:
        all.length > 0
          ? 'no container matches'
          : connected
            ? hasMonitoredTargets(view.snapshot)
              ? 'no container engine: members are known by their addresses'
              : 'no stack is here: `paws-top up` starts one'
            : 'no container has been seen',
    };
  },
};

const matchText = (row: Row): string =>
  `${row.shownName} ${row.name} ${row.state} ${row.health} ${row.image} ${row.role ?? ''} ${row.host ?? ''}`;

/** Returns a container's unique row key: its name, or its id if it has no name. */
export const containerKeyOf = (row: { readonly name: string; readonly id: string }): string => row.name || row.id;

/** Orders containers with problems first. */
const problemsFirst = (rows: readonly Row[]): readonly Row[] => [
  ...rows.filter(hasProblem),
  ...rows.filter((row) => !hasProblem(row)),
];

const hasProblem = (row: ContainerRow): boolean =>
  row.state === 'running' ? row.health === 'unhealthy' : !isCleanlyStopped(row);

/** True for a non-member container that exited cleanly or never started. These can be hidden; crashed ones never are. */
const isCleanlyStopped = ({ role, state, exitCode }: ContainerRow): boolean =>
  role === null && (state === 'created' || (state === 'exited' && (exitCode ?? 0) === 0));

/** Names each row by its Compose service if that is unique. Older recordings have no `replica`. */
function withNames(rows: readonly ContainerRow[]): readonly Row[] {
  const uses = Map.groupBy(rows, serviceAt);
  return rows.map((row) => {
    const service = serviceAt(row);
    return {
      ...row,
      shownName:
        row.replica ??
        (service !== null && uses.get(service)?.length === 1 ? service : row.name || row.id.slice(0, 12)),
    };
  });
}

function problemSpansOf(row: ContainerRow, view: StackView, now: number): readonly TextSpan[] | null {
  const { engine } = view.snapshot;
  const lost =
    engine.state === 'reconnecting'
      ? engine
      : engine.hosts?.find(({ name, problem }) => name === row.host && problem !== null);
  if (lost !== undefined) {
    const since = view.snapshot.at - lost.since + viewAgeMs(view, now);
    return [span(`as of ${duration(since)} ago`, 'faint')];
  }
  if (row.state === 'missing') return [span('✖ its container is gone', 'strong'), span('✖ gone', 'strong')];
  if (row.state !== 'running' && row.state !== 'paused')
    return [span(row.error === undefined ? '' : sanitizeText(row.error).replace(/^container /, ''), 'faint')];
  return null;
}

function stateCell(row: ContainerRow): TextSpan {
  if (row.state === 'running') return span('running');
  const code = row.exitCode === null || row.state === 'missing' ? '' : ` ${row.exitCode}`;
  return span(row.state + code, row.state === 'created' ? 'plain' : 'bad');
}

function healthCell({ health }: ContainerRow): TextSpan {
  if (health === 'none') return span('–', 'faint');
  return span(health, health === 'unhealthy' ? 'bad' : health === 'starting' ? 'strong' : 'plain');
}

const shareOfLimit = (row: ContainerRow): number | null =>
  row.memoryBytes === null || row.memoryLimitBytes === null || row.memoryLimitBytes === 0
    ? null
    : (row.memoryBytes / row.memoryLimitBytes) * 100;

const hostColumn: Column<Row> = {
  id: 'host',
  title: 'HOST',
  kind: 'identity',
  width: 5,
  grows: { by: 'content', max: 16 },
  keep: 75,
  cell: (row) => sanitizeText(row.host ?? '–'),
  sort: (row) => row.host ?? null,
};

function columnsFor(view: StackView): readonly Column<Row>[] {
  return [
    {
      id: 'name',
      title: 'NAME',
      kind: 'identity',
      width: 10,
      grows: { by: 'content', max: 28 },
      keep: 100,
      cell: (row) => sanitizeText(row.shownName),
      sort: (row) => row.shownName,
    },
    { id: 'state', title: 'STATE', kind: 'identity', width: 11, keep: 90, cell: stateCell, sort: (row) => row.state },
    ...(view.report.hosts === undefined ? [] : [hostColumn]),
    {
      id: 'health',
      title: 'HEALTH',
      kind: 'identity',
      width: 9,
      keep: 80,
      cell: healthCell,
      sort: (row) => row.health,
    },
    {
      id: 'image',
      title: 'IMAGE',
      kind: 'identity',
      width: 14,
      grows: { by: 'content', max: 26 },
      keep: 24,
      cell: (row) => span(sanitizeText(row.image.startsWith('sha256:') ? row.image.slice(7, 19) : row.image), 'faint'),
      sort: (row) => row.image,
    },
    {
      id: 'restarts',
      title: 'RST',
      kind: 'figure',
      width: 4,
      keep: 30,
      cell: (row) => (row.restarts === 0 ? span('0', 'faint') : span(String(row.restarts), 'strong')),
      sort: (row) => row.restarts,
    },
    {
      id: 'up',
      title: 'UP',
      kind: 'figure',
      width: 4,
      keep: 60,
      cell: (row) => age(row.uptimeMs),
      sort: (row) => row.uptimeMs,
    },
    {
      id: 'limit',
      title: 'LIMIT',
      kind: 'figure',
      width: 5,
      keep: 20,
      cell: (row) => span(bytes(row.memoryLimitBytes), 'faint'),
      sort: (row) => row.memoryLimitBytes,
    },
    {
      id: 'memory',
      title: 'MEM',
      kind: 'figure',
      width: 5,
      keep: 70,
      cell: (row) => span(bytes(row.memoryBytes), (shareOfLimit(row) ?? 0) > 90 ? 'bad' : 'plain'),
      sort: (row) => row.memoryBytes,
    },
    {
      id: 'spark',
      title: 'CPU 5 MIN',
      kind: 'figure',
      width: 15,
      grows: { by: 'room', max: 60 },
      keep: 50,
      cell: (row, columns) =>
        sparkline(view.history.series(`cpu:${containerKeyOf(row)}`), fiveMinutePoints, columns, 10),
    },
    {
      id: 'received',
      title: 'RX/s',
      kind: 'figure',
      width: 5,
      keep: 45,
      cell: (row) => bytes(row.receivedBytesPerSecond),
      sort: (row) => row.receivedBytesPerSecond,
    },
    {
      id: 'sent',
      title: 'TX/s',
      kind: 'figure',
      width: 5,
      keep: 44,
      cell: (row) => bytes(row.sentBytesPerSecond),
      sort: (row) => row.sentBytesPerSecond,
    },
    {
      id: 'cpu',
      title: 'CPU%',
      kind: 'figure',
      width: 4,
      keep: 85,
      cell: (row) => percent(row.cpuPercent),
      sort: (row) => row.cpuPercent,
    },
  ];
}
