/** The containers pane: one row for each service or container, with its state, ports, notes and resource usage. */
import { formatAge, formatBytes, formatDuration, formatPercent, plural } from '../../base/format.ts';
import { nameOneOff } from '../../base/replicas.ts';
import { serviceWithHostSuffix } from '../../base/topology.ts';
import type { ContainerRow, Report } from '../../model/report.ts';
import { isWithoutEngine } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import { describeHostTolerance } from '../../stack/hosts.ts';
import { systemNames } from '../../systems/by-system.ts';
import {
  historyPointsPerFiveMinutes,
  type Pane,
  type PaneOptions,
  viewAgeMs,
  wasStopped,
} from '../../systems/contract/pane.ts';
import { applyFilter } from '../../text/filter.ts';
import { fitSpans, type Spans, span, spansWidth, type TextSpan } from '../../text/spans.ts';
import { sparkline } from '../../text/sparkline.ts';
import { type Column, createTableSection, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { sanitizeText, shortenSimilarNames } from '../../text/text.ts';
import { describeWait, drawNotes, drawPorts, drawWatchNote } from './service-cells.ts';

type Row = ContainerRow & {
  readonly shownName: string;
  readonly isFailing: boolean;
  /** The user has stopped it, so its exit code says nothing. */
  readonly isStopped: boolean;
  readonly errorCount: number;
  readonly portsCell: Spans;
  readonly notesCell: Spans;
};

export const containersPane: Pane = {
  title: 'Containers',
  // Until a member is found, this pane explains why there is none.
  present: (report) => report.containers.length > 0 || systemNames.every((system) => report[system] == null),
  content(view, options) {
    const { filter, sort, showStopped, selected, now } = options;
    if (isWithoutEngine(view.snapshot)) {
      const emptyMessage = 'no member was found yet; press v for the reason';
      return { title: 'Members', level: 'unknown', facts: [], sections: [], emptyMessage };
    }

    const { report } = view;
    const all = listRows(report, options);
    const isSelected = (row: Row): boolean => containerKeyOf(row) === selected;
    // Someone who zooms, filters or sorts is looking at the containers. An empty pane would have nothing to select.
    const matching = applyFilter(filter, all, matchText);
    const own = all.filter((row) => !isClusterMember(row, report) || isSelected(row));
    const listsAll = options.isZoomed || matching !== all || sort !== undefined || own.length === 0;
    const listed = listsAll ? all : own;

    // A project that is down lists its services, so that the user can select one and start it.
    const notStartedCount = all.filter(({ isNotStarted }) => isNotStarted).length;
    const foldsNotStarted = notStartedCount > 1 && notStartedCount < all.length;
    const mayFold = (row: Row): boolean =>
      !listsAll && !showStopped && !isSelected(row) && (row.isNotStarted ? foldsNotStarted : mayRest(row, report));
    // Of several jobs that are not done, only those that have failed take a row, which a service would lose.
    const undone = listed.filter((row) => mayFold(row) && !row.isNotStarted && !isResting(row, report));
    const unfolded = undone.filter(({ isFailing }) => isFailing || undone.length === 1);
    const folded = listed.filter((row) => mayFold(row) && !unfolded.includes(row));
    const rows = (listsAll ? matching : own).filter((row) => !folded.includes(row));

    const table = (shown: readonly Row[]) => ({
      ...createTableSection({
        columns: columnsFor(view, all),
        rows: shown,
        key: containerKeyOf,
        problemMessages: (row) => describeProblem(row, view, now),
        dim: (row) => row.reading === 'stale',
        isFailing: (row) => row.isFailing,
        sort,
      }),
      note: folded.length === 0 ? undefined : (columns: number) => drawFolded(folded, report, columns),
    });

    const facts = [...listFacts(report, all)];
    if (listed.length < all.length) {
      facts.push(span(`${all.length - listed.length} in other panes`, 'faint'));
      if (options.isFocused) facts.push(span('z lists all', 'faint'));
    }

    const level = all.some(({ isFailing }) => isFailing) ? 'degraded' : 'ok';
    return {
      level: report.engine.state === 'connected' ? level : 'unknown',
      facts,
      // The heading, a row for each service, and the shared row. A job that runs or has failed takes that one.
      steadyLines: 1 + listed.filter((row) => !mayFold(row)).length + Number(listed.some(mayFold)),
      sections: [table(rows)],
      compact: () => [table(sort === undefined ? rows.toSorted((a, b) => rankRow(a) - rankRow(b)) : rows)],
      emptyMessage: all.length > 0 ? 'no container matches' : noContainersText(view, options),
    };
  },
};

/** Draws the row that the services without a running container share. */
function drawFolded(rows: readonly Row[], { project }: Report, columns: number): Spans {
  const describeRun = (row: Row): string =>
    project === undefined ? 'stopped' : isFinishedJob(row) ? 'finished' : 'unfinished';
  const groups = [...Map.groupBy(rows, (row) => (row.isNotStarted ? 'not started' : describeRun(row)))];
  const counts = groups.map(([state, group]) => `${group.length} ${state}`).join(', ');
  const names = groups.flatMap(([, group]) => group.map(({ shownName }) => shownName)).join(', ');
  const hint = [span('  '), span('a', 'key'), span(' lists them', 'faint')];
  return [...fitSpans([span(sanitizeText(`${counts}: ${names}`), 'faint')], columns - spansWidth(hint)), ...hint];
}

function listFacts(report: Report, all: readonly Row[]): Spans {
  const count = (matches: (row: Row) => boolean | undefined): number => all.filter(matches).length;
  const failing = count(({ isFailing }) => isFailing);
  const running = count(({ state }) => state === 'running');
  const stopped = count(({ isStoppedOnPurpose }) => isStoppedOnPurpose);
  const changed = count((row) => row.differsFromFile && isClusterMember(row, report));
  const expected = count((row) => !row.isNotStarted && !row.isStoppedOnPurpose && !isFinishedJob(row));
  const state = report.project?.state ?? 'running';
  const hosts = describeHostTolerance(report);
  return [
    failing > 0 ? span(`${failing} failing`, 'bad') : null,
    state === 'running' ? null : span(`project ${state}`, 'strong'),
    span(running === expected ? `${running} running` : `${running} of ${expected} running`),
    hosts === null ? null : span(hosts),
    changed > 0 ? span(`file changed for ${plural(changed, 'member')}`, 'strong') : null,
    stopped > 0 ? span(`${stopped} stopped`, 'faint') : null,
  ].filter((fact) => fact !== null);
}

function noContainersText({ report }: StackView, { isStarting }: PaneOptions): string {
  if (isStarting) return 'no container has been created yet';
  if (report.engine.state !== 'connected') return 'no container data received yet';
  if (report.engine.code === 'usage.ambiguous-stack') return 'press C to choose a stack';
  return 'no stack found; run `paws-top up`, or give an address like postgres://HOST';
}

const matchText = (row: Row): string =>
  `${row.shownName} ${row.name} ${row.state} ${stateCell(row).text} ${row.health} ${row.image} ${row.role ?? ''} ${row.host ?? ''}`;

/** Returns a container's unique row key: its name, or its id if it has no name. */
export const containerKeyOf = (row: { readonly name: string; readonly id: string }): string => row.name || row.id;

/** The order of the rows if not all fit. `published` is an application with a published port. */
const ranks = { failing: 0, withErrors: 1, published: 2, application: 3, server: 4, inactive: 5 };

/** Whether a container has a row in the pane of a system with several members. */
export function isClusterMember({ role, name }: Pick<ContainerRow, 'role' | 'name'>, report: Report): boolean {
  const members = role === null || role === 'backend' ? [] : (report[role]?.members ?? []);
  return members.length > 1 && members.some(({ container }) => container === name);
}

function rankRow(row: Row): number {
  if (row.isFailing) return ranks.failing;
  if (row.errorCount > 0) return ranks.withErrors;
  if (row.isNotStarted || isFinishedJob(row)) return ranks.inactive;
  if (row.role === null || row.role === 'backend') return row.ports ? ranks.published : ranks.application;
  return ranks.server;
}

/**
 * Whether a row's state is a failure. `state` comes from the engine, and `serviceState` is our judgement of the
 * service. A container that does not run has failed unless something explains that: it was not meant to start, it
 * waits for another, it was stopped or exited cleanly, `docker compose watch` is replacing it, or its project starts.
 */
function hasFailed(row: ContainerRow, report: Report): boolean {
  if (row.state === 'running' || row.serviceState === 'running') return row.serviceState === 'failing';
  if (row.isNotStarted || wasStopped(row, report) || row.waitsFor !== undefined || isCleanlyStopped(row)) return false;
  if (row.watch !== undefined && row.serviceState === 'starting') return false;
  return report.project?.state !== 'starting' || (row.state !== 'created' && row.state !== 'missing');
}

const isFinishedJob = ({ isJob, state, exitCode }: ContainerRow): boolean =>
  isJob === true && state === 'exited' && exitCode === 0;

/**
 * Whether a container has ended as it should, and so needs no row of its own. In a Compose project, those are only the
 * finished jobs, so that the user can select a stopped service and start it.
 */
function isResting(row: ContainerRow, { project }: Report): boolean {
  if (project !== undefined) return isFinishedJob(row) && !row.hasOldImage;
  return isCleanlyStopped(row) && row.waitsFor === undefined;
}

/** A job counts even while it runs, so that the pane has one height before, during and after each run. */
const mayRest = (row: ContainerRow, report: Report): boolean =>
  (report.project !== undefined && row.isJob === true) || isResting(row, report);

/** Whether a container that is no member (it has no `role`) has exited cleanly or has never started. */
function isCleanlyStopped({ role, state, exitCode, serviceState }: ContainerRow): boolean {
  if (role !== null || serviceState === 'failing') return false;
  return state === 'created' || (state === 'exited' && (exitCode ?? 0) === 0);
}

/** Names each row by its replica name if it has one, else by its service if that is unique, else by its container. */
function nameRow(row: ContainerRow, rowsByService: ReadonlyMap<string | null, readonly ContainerRow[]>): string {
  const service = serviceWithHostSuffix(row);
  const isUnique = service !== null && rowsByService.get(service)?.length === 1;
  return row.replica ?? (isUnique ? service : row.name || row.id.slice(0, 12));
}

function listRows(report: Report, { errors = [], findHost, now, isStarting }: PaneOptions): readonly Row[] {
  const rowsByService = Map.groupBy(report.containers, serviceWithHostSuffix);
  const applicationLinks = (report.evidence?.links ?? []).filter(({ kind }) => kind === 'application');
  const linksByClient = Map.groupBy(applicationLinks, ({ client }) => client);
  const errorsByClient = Map.groupBy(errors, ({ client }) => client);

  return [...report.containers, ...(report.oneOffs ?? []).map(nameOneOff)].map((row) => {
    const shownName = nameRow(row, rowsByService);
    const links = linksByClient.get(shownName) ?? [];
    const errorCount = errorsByClient.get(shownName)?.reduce((sum, { count }) => sum + count, 0) ?? 0;
    const isStopped = row.isStoppedOnPurpose ?? (row.state === 'exited' && report.project?.state === 'stopped');
    return {
      ...row,
      shownName,
      isStopped,
      errorCount,
      isFailing:
        (!isStarting && hasFailed(row, report)) ||
        (!wasStopped(row, report) && links.some(({ state }) => state === 'failing')),
      portsCell: row.ports === undefined ? [] : drawPorts(row, findHost?.(row.id) ?? null),
      notesCell: drawNotes(row, links, errorCount, now),
    };
  });
}

/**
 * Returns the message that replaces a row's metrics, as alternative wordings, longest first. Null keeps the metrics.
 */
function describeProblem(row: Row, view: StackView, now: number): readonly TextSpan[] | null {
  const { engine } = view.snapshot;
  // The row is out of date if the engine is disconnected or, in a stack on several hosts, the row's host is.
  const lostConnection =
    engine.state === 'reconnecting'
      ? engine
      : engine.hosts?.find(({ name, problem }) => name === row.host && problem !== null);
  if (lostConnection !== undefined) {
    const ageMs = view.snapshot.at - lostConnection.since + viewAgeMs(view, now);
    return [span(`as of ${formatDuration(ageMs)} ago`, 'faint')];
  }
  if (row.state === 'running' || row.state === 'paused') return null;
  if (row.waitsFor !== undefined) return [span(sanitizeText(describeWait(row)))];
  if (row.state === 'missing' && row.isFailing)
    return [span('✖ container was removed', 'strong'), span('✖ removed', 'strong')];

  if (row.hasOldImage) return [span('not run with its current image', 'strong'), span('old image', 'strong')];

  const ports = row.portsCell.map(({ text }) => text).join('');
  const showsError = (row.exitCode !== null && !row.isStopped) || row.isFailing;
  const notes = [
    drawWatchNote(row, now)?.text ?? '',
    // The state's cell already has the exit code.
    showsError ? sanitizeText(row.error ?? '').replace(/^(?:container )?(?:exited \(\d+\) ?)?/, '') : '',
    row.errorCount > 0 ? plural(row.errorCount, 'error') : '',
    row.differsFromFile ? 'file changed' : '',
    // The message has no column heading, so the ports need a label.
    ports === '' ? '' : `ports ${ports}`,
  ];
  return [span(notes.filter((note) => note !== '').join(' · '), 'faint')];
}

function stateCell(row: Row): TextSpan {
  if (row.state === 'running') return runningCell(row);
  if (row.waitsFor !== undefined) return span('waiting', 'strong');
  if (row.isNotStarted || (row.state === 'missing' && !row.isFailing)) return span('not started');
  if (isFinishedJob(row)) return span('finished');
  if (row.isStopped) return span('stopped');
  const code = row.exitCode === null || row.state === 'missing' ? '' : ` ${row.exitCode}`;
  return span(row.state + code, row.isFailing && row.state !== 'created' ? 'bad' : 'plain');
}

/** The state cell of a running container. It does not repeat what the HEALTH column shows. */
function runningCell({ serviceState, health, isFailing }: Row): TextSpan {
  if (serviceState === 'failing' && health !== 'unhealthy') return span('failing', 'bad');
  if (serviceState === 'starting' && health !== 'starting') return span('starting', 'strong');
  return span('running', isFailing || serviceState === 'starting' ? 'plain' : 'good');
}

function healthCell({ health }: ContainerRow): TextSpan {
  if (health === 'none') return span('–', 'faint');
  if (health === 'unhealthy') return span(health, 'bad');
  return span(health, health === 'starting' ? 'strong' : 'plain');
}

/** The cell and sort key of a column that shows a numeric field. */
const numeric = <Field extends keyof Row>(
  field: Field,
  format: (value: Row[Field], row: Row) => TextSpan | string,
) => ({ cell: (row: Row) => format(row[field], row), sort: (row: Row) => row[field] });

const hostColumn = leftAlignedColumn<Row>('host', 'HOST', 5, 75, {
  grows: { by: 'content', max: 16 },
  cell: (row) => sanitizeText(row.host ?? '–'),
  sort: (row) => row.host ?? null,
});

const portsColumn = leftAlignedColumn<Row>('ports', 'PORTS', 6, 88, {
  grows: { by: 'content', max: 22 },
  cell: (row) => row.portsCell,
  sort: (row) => row.ports?.[0]?.hostPort ?? null,
});

/** Its width does not follow its content, so the other columns stay in place as notes come and go. */
const notesColumn = leftAlignedColumn<Row>('notes', 'NOTES', 14, 87, {
  grows: { by: 'room', max: 28 },
  minShare: 0.29,
  cell: (row) => row.notesCell,
});

/** An image without a name is shown by the first 12 digits of its id, as Docker does. */
const shortenImage = (image: string): string =>
  image.startsWith('sha256:') ? image.slice('sha256:'.length).slice(0, 12) : image;

/** While any row is not ready, the HEALTH column gets a higher priority. */
const isUnready = ({ health }: Row): boolean => health === 'unhealthy' || health === 'starting';

const restartsCell = (restarts: number): TextSpan => span(String(restarts), restarts === 0 ? 'faint' : 'strong');
const limitCell = (limit: number | null): TextSpan => span(formatBytes(limit), 'faint');

/** Highlights memory use above 90 % of the limit. */
const memoryCell = (used: number | null, { memoryLimitBytes: limit }: Row): TextSpan =>
  span(formatBytes(used), used !== null && limit && used / limit > 0.9 ? 'bad' : 'plain');

function createNameColumn(rows: readonly Row[]): Column<Row> {
  const max = 28;
  const names = rows.map(({ shownName }) => shownName);
  const shortNames = shortenSimilarNames(names, max);
  const chooseStyle = (row: Row) => (row.isFailing ? 'bad' : 'plain');
  return leftAlignedColumn('name', 'NAME', 10, 100, {
    grows: { by: 'content', max },
    cell: (row) => span(sanitizeText(shortNames.get(row.shownName) ?? row.shownName), chooseStyle(row)),
    sort: (row) => row.shownName,
  });
}

/** The sparkline's scale reaches at least this far, so that a health check does not look like load. */
const minCpuScalePercent = 50;

/** A column's two numbers are its width and its priority. A narrow pane drops the lowest priorities first. */
const columnsFor = ({ report, history }: StackView, rows: readonly Row[]): readonly Column<Row>[] => [
  createNameColumn(rows),
  leftAlignedColumn('state', 'STATE', 11, 90, { cell: stateCell, sort: (row) => row.state }),
  ...(report.hosts === undefined ? [] : [hostColumn]),
  leftAlignedColumn('health', 'HEALTH', 9, rows.some(isUnready) ? 89 : 65, {
    cell: healthCell,
    sort: (row) => row.health,
  }),
  ...(rows.some(({ portsCell }) => portsCell.length > 0) ? [portsColumn] : []),
  ...(rows.some((row) => row.role === null || row.notesCell.length > 0) ? [notesColumn] : []),
  leftAlignedColumn('image', 'IMAGE', 14, 24, {
    grows: { by: 'content', max: 26 },
    cell: (row) => span(sanitizeText(shortenImage(row.image)), 'faint'),
    sort: (row) => row.image,
  }),
  rightAlignedColumn('restarts', 'RESTARTS', 8, 30, numeric('restarts', restartsCell)),
  rightAlignedColumn('up', 'UP', 4, 60, numeric('uptimeMs', formatAge)),
  rightAlignedColumn('limit', 'LIMIT', 5, 20, numeric('memoryLimitBytes', limitCell)),
  rightAlignedColumn('memory', 'MEM', 5, 70, numeric('memoryBytes', memoryCell)),
  rightAlignedColumn('spark', 'CPU 5 MIN', 11, 50, {
    grows: { by: 'room', max: 60 },
    cell: (row, columns) =>
      sparkline(history.series(`cpu:${containerKeyOf(row)}`), historyPointsPerFiveMinutes, columns, minCpuScalePercent),
  }),
  rightAlignedColumn('received', 'RX/s', 5, 45, numeric('receivedBytesPerSecond', formatBytes)),
  rightAlignedColumn('sent', 'TX/s', 5, 44, numeric('sentBytesPerSecond', formatBytes)),
  rightAlignedColumn('cpu', 'CPU%', 4, 85, numeric('cpuPercent', formatPercent)),
];
