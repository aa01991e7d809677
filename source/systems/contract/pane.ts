/** Defines a pane of the overview, and the columns, cells and problem texts that the tables of all systems share. */
import { formatAge, formatCount, formatDuration, formatElapsed, formatList } from '../../base/format.ts';
import type { Level } from '../../base/levels.ts';
import { displayName } from '../../base/replicas.ts';
import type { SystemName } from '../../base/topology.ts';
import type { ErrorRow } from '../../model/errors.ts';
import { conditionOf, type Finding, problemsOf } from '../../model/finding.ts';
import { cutOffCode, isLoginFailure } from '../../model/presence.ts';
import type { ContainerRow, MemberRowBase, Report } from '../../model/report.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { MetricHistory, StackView } from '../../model/view.ts';
import type { TextFilter } from '../../text/filter.ts';
import { type Spans, span, type TextSpan } from '../../text/spans.ts';
import { sparkline } from '../../text/sparkline.ts';
import { type Column, createTableSection, type SortOrder, type TableSection } from '../../text/table.ts';
import { sanitizeText, shortenSimilarNames } from '../../text/text.ts';
import { assignServiceColours, type ServiceColour, type Style } from '../../text/theme.ts';
import type { HasNumericField } from './metrics.ts';
import type { SessionsState } from './sessions.ts';

/** Identifies a pane: the containers, the timeline, or a system by its name. */
export type PaneId = string;

/** `listStack` returns the lines of the error's stack trace. It is present if an application has logged the error. */
export type ListedError = ErrorRow & {
  readonly key: string;
  readonly listStack?: (() => readonly string[]) | undefined;
};

/** The inputs for rendering a pane, besides the view. */
export type PaneOptions = {
  readonly filter: TextFilter;
  readonly sort: SortOrder | undefined;
  readonly showStopped: boolean;
  /** The pane fills the screen, and shows its details. */
  readonly isZoomed?: boolean;
  readonly isFocused?: boolean;
  /** The key of the row that the user has selected, which stays visible whatever its state. */
  readonly selected: string | undefined;
  /** The current time in epoch ms, used to compute ages. */
  readonly now: number;
  /** The clients and statements now. Null until they have been read, and absent outside the live view. */
  readonly activity?: SessionsState | null | undefined;
  /** The recent errors of the servers and the applications, in display order. */
  readonly errors?: readonly ListedError[];
  /** Returns the host on which a container's ports are published. Absent in a replay. */
  readonly findHost?: ((containerId: string) => string | null) | undefined;
  /** A start that the user requested is in progress and explains every problem, so nothing is drawn as failing. */
  readonly isStarting?: boolean;
  /** Whether the user can trace a client. */
  readonly canTrace?: boolean;
  /** The cluster to draw, if there are several; the view holds only this one. `above`: row keys of the earlier clusters. */
  readonly cluster?: { readonly system: SystemName; readonly name: string; readonly above: readonly string[] };
};

/** What a pane's title line says. */
export type PaneHeading = {
  readonly title?: string;
  /** Summary items for the title bar, most important first. The last ones are dropped in a narrow pane. */
  readonly facts: readonly TextSpan[];
  readonly level: Level;
};

/** A pane's content for one view. It is cheap to create, because rows are rendered on demand. */
export type PaneContent = PaneHeading & {
  /** Replaces `facts` while the pane has only one line. */
  readonly summaryFacts?: readonly TextSpan[];
  /** Lets a wide screen draw the pane as two. The right one has the sections with a caption. */
  readonly halves?: readonly [PaneHeading, PaneHeading] | undefined;
  /** The lines that the pane needs whatever its rows' state, if they differ from those of its sections. */
  readonly steadyLines?: number;
  readonly sections: readonly TableSection[];
  /** Replaces the sections when not all rows fit. */
  readonly compact?: () => readonly TableSection[];
  readonly emptyMessage: string;
};

export type Pane = {
  readonly title: string;
  /** Whether the stack contains anything for this pane to show. */
  present(report: Report): boolean;
  /** Applies `options.filter` to the rows, and passes them and `options.sort` to `createTableSection`. */
  content(view: StackView, options: PaneOptions): PaneContent;
};

export type SystemPane = Pane & {
  /** The label and help text of the key binding that opens this pane. */
  readonly key: { readonly label: string; readonly help: string };
};

/** Returns what each of the other members reports about one member, so that disagreement is visible. */
export type ListPeerReports = (snapshot: Snapshot, self: string) => readonly PeerReport[];
export type PeerReport = readonly [peer: string, report: string];

/** Returns the age of the view in ms. An age of up to 1.5 s is normal rendering delay and is returned as 0. */
export const viewAgeMs = (view: StackView, now: number): number => {
  const elapsedMs = now - view.snapshot.at;
  return elapsedMs > 1500 ? elapsedMs : 0;
};

const levelStyles: Record<Level, Style> = { ok: 'good', degraded: 'warning', down: 'bad', unknown: 'warning' };
const levelMarks: Record<Level, string> = { ok: '●', degraded: '▲', down: '✖', unknown: '?' };

/** Returns the symbol and name of a level: `● OK`. */
export const levelSpans = (level: Level): Spans => [
  span(levelMarks[level], levelStyles[level]),
  span(` ${level.toUpperCase()}`, 'strong'),
];

/** Returns only the symbol of a level, for use before a message. */
export const levelMark = (level: Level): TextSpan => span(levelMarks[level], levelStyles[level]);

/** While the engine is unreachable, everything is dimmed, even members that still respond on their published ports. */
const isDim = ({ report }: StackView): boolean => report.engine.state === 'reconnecting';

/**
 * Returns the message that replaces a member's metrics when its last poll was not ok; otherwise null. The message comes
 * in several lengths, longest first, so that the table can pick one that fits.
 */
function listProblemTexts(row: MemberRowBase, view: StackView, now: number): readonly TextSpan[] | null {
  if (row.reading === 'ok') return null;

  const age = row.ageMs === null ? null : row.ageMs + viewAgeMs(view, now);
  if (row.reading === 'absent') {
    const why = sanitizeText(row.error ?? 'not running').replace(/^(its )?container (is )?/, '');
    const state = row.code === cutOffCode ? 'disconnected' : 'not running';
    return [span(`✖ ${why}`, 'strong'), span(`✖ ${state}`, 'strong'), span('✖ absent', 'strong')];
  }
  if (row.reading === 'failed' && isLoginFailure(row.code)) {
    const error = sanitizeText(row.error ?? '');
    return [`? cannot log in · ${error}`, '? cannot log in', '? no login'].map((text) => span(text, 'strong'));
  }
  if (row.reading === 'failed') {
    const silence = age === null ? 'never answered' : `no answer for ${formatDuration(age)}`;
    // Omit a timeout error, because `no answer` already conveys it.
    const why = row.error === undefined || row.code === 'timeout' ? [] : [`✖ ${silence} · ${sanitizeText(row.error)}`];
    const short = age === null ? '✖ no answer' : `✖ no answer ${formatDuration(age)}`;
    return [...why, `✖ ${silence}`, short, '✖ no answer'].map((text) => span(text, 'strong'));
  }
  return [span(age === null ? 'polling' : `stale ${formatDuration(age)}`, 'faint')];
}

const assignedColours = new Map<string, ServiceColour>();

/** Returns a service's colour, which is the same in every log, and stays when other services come or go. */
export function chooseServiceColour(name: string, view: Pick<StackView, 'snapshot'> | null): Style {
  if (view === null) return 'plain';
  const assigned = assignedColours.get(name);
  return assigned ?? assignServiceColours(view.snapshot.containers.map(displayName).sort(), assignedColours)(name);
}

/** Shortens the names in the first column, and marks the failing ones. With several clusters, its heading is the cluster's name. */
function toNameColumn<Row extends Named>(
  column: Column<Row>,
  rows: readonly Row[],
  isFailing: (row: Row) => boolean,
  cluster: string | null,
): Column<Row> {
  const names = rows.map(({ name }) => name);
  const shortNames = shortenSimilarNames(names, (column.grows?.max ?? column.width) - ' ★'.length);
  return {
    ...column,
    title: cluster === null ? column.title : sanitizeText(cluster),
    cell(row, columns) {
      const cell = column.cell(row, columns);
      if (typeof cell !== 'string') return cell;
      const text = cell.replace(row.name, (name) => shortNames.get(name) ?? name);
      return span(sanitizeText(text), isFailing(row) ? 'bad' : 'plain');
    },
  };
}

/** Renders a member's role. The one that accepts writes stands out. */
export const roleCell = (role: string): TextSpan =>
  span(sanitizeText(role), ['leader', 'primary', 'master'].includes(role) ? 'strong' : 'plain');

/** Returns a unique row key. It includes the cluster only if an earlier cluster has the same key, so keys stay stable. */
export function memberKey(system: SystemName, name: string, cluster: PaneOptions['cluster']): string {
  const key = `${system}:${name}`;
  return cluster?.above.includes(key) ? `${key}${clusterSeparator}${cluster.name}` : key;
}

/** A character that cannot occur in a name. */
const clusterSeparator = '\n';

export function parseMemberRowKey(key: string): { readonly system: SystemName; readonly name: string } {
  const [member = ''] = key.split(clusterSeparator, 1);
  const end = member.indexOf(':');
  return { system: member.slice(0, end) as SystemName, name: member.slice(end + 1) };
}

/** Counters and round trips say nothing at a glance, so only the zoomed pane has them. */
const detailColumns: readonly string[] = ['raft', 'term', 'epoch', 'rtt'];

/** Builds the table of a system's members. A member whose last poll failed shows its problem in place of its figures. */
export function memberTable<Row extends MemberRowBase>(
  system: SystemName,
  { columns, rows }: { readonly columns: readonly Column<Row>[]; readonly rows: readonly Row[] },
  view: StackView,
  { sort, now, cluster, isZoomed, isStarting = false }: PaneOptions,
): TableSection {
  const clusterName = cluster?.system === system ? cluster.name : null;
  const problems = problemsOf(view.report.verdict).filter(
    (problem) => problem.system === system && (clusterName === null || problem.cluster === clusterName),
  );
  const listProblems = (row: Row): readonly Finding[] =>
    problems.filter(({ member, members }) => member === row.name || members?.includes(row.name));
  const isStopped = ({ reading, container }: Row): boolean =>
    reading !== 'ok' && view.report.containers.some((row) => row.name === container && wasStopped(row, view.report));
  const isFailing = (row: Row): boolean => !isStarting && !isStopped(row) && listProblems(row).some(marksAsFailing);

  function listMessages(row: Row): readonly TextSpan[] | null {
    const texts = listProblemTexts(row, view, now);
    if (texts === null) return null;
    if (isFailing(row)) return texts.map(({ text, style }) => span(text, style === 'strong' ? 'bad' : style));
    if (isStarting && row.reading === 'absent') return [span('not started')];
    if (isStopped(row)) return [span('stopped', 'faint')];
    return isStarting || listProblems(row).some(isAboutStart) ? [span('starting', 'strong')] : texts;
  }

  return createTableSection({
    columns: columns
      .filter(({ id }) => isZoomed || !detailColumns.includes(id))
      .map((column, index) => (index === 0 ? toNameColumn(column, rows, isFailing, clusterName) : column)),
    rows,
    key: ({ name }) => memberKey(system, name, cluster),
    problemMessages: listMessages,
    dim: () => isDim(view),
    isFailing,
    sort,
  });
}

const isAboutStart = ({ code }: Finding): boolean => conditionOf(code) === 'member-starting';

/** A problem does not mark its member as failing if the member's state is unknown, or if it is starting. */
const marksAsFailing = (problem: Finding): boolean => problem.level !== 'unknown' && !isAboutStart(problem);

/** Whether a container was asked to stop, alone or with its project. That is never drawn in red. */
export const wasStopped = (row: ContainerRow, { project }: Report): boolean =>
  project?.state === 'stopped' ||
  project?.state === 'stopping' ||
  (row.state === 'exited' && row.serviceState === 'stopped');

const replicationColumns: readonly string[] = ['upstream', 'link', 'lag'];

/** Leaves out the columns about replication if the only server is no replica, because they cannot have a value. */
export function omitUnusedColumns<Row extends { readonly role: string | null }>(
  columns: readonly Column<Row>[],
  members: readonly Row[],
): readonly Column<Row>[] {
  const isAlone = members.length === 1 && ['primary', 'master', null].includes(members[0]?.role ?? null);
  return isAlone ? columns.filter(({ id }) => !replicationColumns.includes(id)) : columns;
}

type Named = { readonly name: string };

export const memberNameColumn = <Row extends Named>(isLeader: (row: Row) => boolean): Column<Row> => ({
  id: 'name',
  title: 'NAME',
  kind: 'identity',
  width: 8,
  grows: { by: 'content', max: 24 },
  priority: 100,
  cell: (row) => `${row.name}${isLeader(row) ? ' ★' : ''}`,
  sort: (row) => row.name,
});

export const historyPointsPerFiveMinutes = 60;

/** A column with a sparkline of up to five minutes of a member's metric; its scale reaches at least `floor`. */
export const sparklineColumn = (
  title: string,
  history: MetricHistory,
  metric: string,
  floor: number,
): Column<Named> => ({
  id: 'spark',
  title,
  kind: 'figure',
  width: 6,
  grows: { by: 'room', max: 30 },
  priority: 55,
  cell: (row, columns) =>
    sparkline(history.series(`${metric}:${row.name}`), historyPointsPerFiveMinutes, columns, floor),
});

export const countColumn = <F extends string>(id: F, title: string, priority: number): Column<HasNumericField<F>> => ({
  id,
  title,
  kind: 'figure',
  width: title.length,
  priority,
  cell: (row) => formatCount(row[id]),
  sort: (row) => row[id],
});

/** Formats a latency in at most five characters: `<1ms`, `38ms`, `1.2s`, `15s`. */
function formatLatency(ms: number | null): string {
  if (ms === null) return '–';
  if (ms < 1) return '<1ms';
  if (Math.round(ms) < 1_000) return `${Math.round(ms)}ms`;
  return ms < 10_000 ? `${(ms / 1_000).toFixed(1)}s` : formatAge(ms);
}

/** The last column of a member table: the latency of the last response. */
export const latencyColumn = <Row extends { readonly latencyMs: number | null }>(): Column<Row> => ({
  id: 'rtt',
  title: 'RTT',
  kind: 'figure',
  width: 5,
  priority: 40,
  cell: (row) => formatLatency(row.latencyMs),
  sort: (row) => row.latencyMs,
});

type ClusterState = { readonly verdict: Level; readonly members: readonly MemberRowBase[] };

/** Whether a cluster may have a leader or a quorum that was not seen, because a member has not answered. */
export const isUndecided = ({ verdict, members }: ClusterState): boolean =>
  verdict !== 'down' && members.some(({ reading }) => reading === 'stale' || reading === 'failed');

/** Formats `leader etcd1`, `no leader` or `leader unknown`. `role` is the system's word for its leader. */
export function describeLeader(role: string, name: string | null, cluster: ClusterState): string {
  if (name !== null) return `${role} ${sanitizeText(name)}`;
  return isUndecided(cluster) ? `${role} unknown` : `no ${role}`;
}

/** Formats the first few names for a title, or a dash if there are none. */
export const formatRowNames = (rows: readonly Named[]): string =>
  rows.length === 0 ? '–' : sanitizeText(formatList(rows.map((row) => row.name)));

/** Formats "not writable", with the duration if the heartbeat writes have measured it. */
export const formatNotWritable = (ms: number | undefined): string =>
  `not writable${ms === undefined ? '' : ` for ${formatElapsed(ms)}`}`;
