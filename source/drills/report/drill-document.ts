/** Builds the document of one drill, or of one measurement, in which the user causes the fault. */
import { formatRemedies } from '../../application/app-result.ts';
import { formatCount } from '../../base/format.ts';
import { formatWriteTargetTitle, proxyWriteSupportOf } from '../../ledger/measured-systems.ts';
import type { ClientResult } from '../../model/drills/client.ts';
import { formatDrillDuration, formatDurability } from '../../model/drills/format.ts';
import type { DrillReport, SystemDrillResult } from '../../model/drills/report.ts';
import { drawTopology } from '../../stack/topology/draw.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { overloadNotes } from '../observe/host-load.ts';
import { type AppSection, listAppSections } from './app-view.ts';
import { describeLoss, listVerdictCaveats } from './availability-view.ts';
import { laneNames, listClientFacts, listOtherLanes } from './client-view.ts';
import {
  type Block,
  type Chart,
  cellsOf,
  columnsOf,
  createDocument,
  type Fact,
  type Headline,
  type Lane,
  labelOnce,
  type ReportDocument,
  type ReportFormat,
  type Section,
  type Table,
  type Timeline,
  toFact,
} from './document.ts';
import { findLongestOutage } from './lane-view.ts';
import { explainPredictions } from './prediction-view.ts';
import { describeWritable, drillDurationMs, formatFaultOffset, formatUtcTime } from './result-view.ts';
import {
  explainVerdict,
  explainVerdictInFull,
  listAppFacts,
  listSystemFacts,
  mergeFacts,
  nameClient,
  summarizeEntryPoints,
  withSystemTitle,
} from './summary-view.ts';

/** What a report does not store, so that only the process that ran the drill has it. */
type UnsavedResults = Partial<Pick<DrillProgress, 'clientLanes' | 'comparisons'>>;

export function buildDrillDocument(
  report: DrillReport,
  format: ReportFormat,
  { clientLanes = [], comparisons }: UnsavedResults = {},
): ReportDocument {
  // A measurement's systems have a `client`, and get sections of their own.
  const drilled = { ...report, systems: report.systems.filter(({ client }) => client === undefined) };
  const verdict = [buildHeadline(report, format), ...buildVerdict(report, summarizeEntryPoints(drilled), format)];
  const facts = [
    ...overloadNotes(report).map((text): Fact => ({ label: 'note', text, mark: 'warning' })),
    ...listAppFacts(report),
    ...listSystemFacts(drilled, comparisons),
  ];
  const details: Section[] = [
    ...listAppSections(report).map((section) => buildAppSection(section, format)),
    [{ kind: 'facts', facts: formatRemedies(report).map((text) => ({ label: 'fix', text })) }],
    ...report.systems.map((result) => (result.client ? buildMeasurement(result, result.client, format) : [])),
    [buildChart(drilled, clientLanes, format)],
  ];
  // The screen has shown the plan before the drill, and fits the topology and the timeline into the room that is left.
  if (format === 'screen') return createDocument([verdict, [{ kind: 'facts', facts }], ...details]);

  const setup = [...listPredictionFacts(drilled.systems), ...listFaultFacts(report, format)];
  return createDocument([
    [...verdict, { kind: 'facts', facts: [...facts, ...setup] }],
    ...details,
    buildWrites(drilled.systems, format),
    ...(format === 'html' ? buildTopologies(report) : []),
    [buildTimeline(report.timeline)],
  ]);
}

function buildHeadline(report: DrillReport, format: ReportFormat): Headline {
  const { verdict, drill, stack, fault, target, command } = report;
  const caveats = listVerdictCaveats([report]);
  // The page's title already names the drill.
  if (format === 'screen')
    return { kind: 'headline', verdict, name: '', details: [...caveats, `${fault} of ${target}`] };

  const details = [...caveats, stack, formatDrillDuration(drillDurationMs(report))];
  return { kind: 'headline', verdict, name: drill, title: command === undefined ? undefined : 'Measurement', details };
}

function buildVerdict(
  report: DrillReport,
  entryPoints: ReturnType<typeof summarizeEntryPoints>,
  format: ReportFormat,
): Block[] {
  const table: Table = {
    kind: 'table',
    columns: [
      ...columnsOf('text', 'entry point'),
      ...columnsOf('figure', 'downtime (RTO)', 'data loss (RPO)', 'target', 'predicted'),
    ],
    rows: entryPoints.map(({ name, mark, downtime, dataLoss, target, predicted }) => ({
      mark,
      cells: cellsOf(name, downtime, dataLoss, target, predicted),
    })),
  };
  const isFile = format === 'markdown' || format === 'html';
  const why: Block = { kind: 'paragraph', text: isFile ? explainVerdictInFull(report) : explainVerdict(report) };
  if (format !== 'screen' || report.healed || report.verdict === 'not-run') return [table, why];
  return [{ kind: 'paragraph', text: 'some faults remain: press H to heal them', mark: 'failed' }, table, why];
}

export function listPredictionFacts(systems: readonly SystemDrillResult[]): Fact[] {
  const predictions = Object.fromEntries(systems.map(({ system, predicted }) => [system, predicted]));
  const texts = explainPredictions(predictions).map(({ system, why }) =>
    systems.length === 1 ? why : `${systemTitle(system)}: ${why}`,
  );
  return labelOnce('expected', texts);
}

function listFaultFacts(report: DrillReport, format: ReportFormat): Fact[] {
  const { does, fault, target, startedAt, injectedAt, healed, command } = report;
  const when = injectedAt === null ? 'not injected' : `injected ${formatUtcTime(injectedAt)}`;
  const facts: Fact[] = [
    { label: 'drill', text: does },
    // A rehearsal has many faults, and so no time of injection.
    { label: 'fault', text: report.rehearsal ? `${fault}: ${target}` : `${fault}: ${target}, ${when}` },
  ];
  if (format === 'html' && injectedAt === null) facts.push({ label: 'started', text: formatUtcTime(startedAt) });
  if (!healed) return [...facts, { label: 'healed', text: 'NO: run paws-top heal', mark: 'failed' }];
  // Only a measurement has the field `command`. The user causes its failover, which leaves paws-top nothing to heal.
  return injectedAt === null || command !== undefined ? facts : [...facts, { label: 'healed', text: 'yes' }];
}

const maxOutputLinesOnScreen = 5;

export function buildAppSection({ title, subject, facts, output }: AppSection, format: ReportFormat): Section {
  return [
    { kind: 'heading', title, details: [subject] },
    { kind: 'facts', facts },
    { kind: 'output', lines: format === 'screen' ? output.slice(-maxOutputLinesOnScreen) : output },
  ];
}

function buildChart(
  report: DrillReport,
  clientLanes: NonNullable<DrillProgress['clientLanes']>,
  format: ReportFormat,
): Chart {
  const { systems, apps = [], services = [], injectedAt, healedMs = null } = report;
  const lanes = systems.map((result): Lane => {
    const { system, lane, phases, predicted } = result;
    const common = { lane, predicted, outage: findLongestOutage(result) };
    if (format === 'html') return { ...common, name: formatWriteTargetTitle(system, systems), phases };
    // At the resolution of a terminal, a proxy's phases are those of its backend above it.
    return { ...common, name: systemTitle(system), phases: proxyWriteSupportOf(system) === null ? phases : undefined };
  });
  const reported = [...apps.map(({ app }) => app), ...services.map(({ service }) => service)];
  const clients = clientLanes
    .filter(({ name }) => lanes.length > 0 && reported.includes(name))
    .map(({ name, lane }) => ({ name: nameClient(name, report), lane }));
  return { kind: 'chart', lanes: [...lanes, ...clients], isInjected: injectedAt !== null, healedMs };
}

function buildMeasurement(result: SystemDrillResult, client: ClientResult, format: ReportFormat): Section {
  const { system, writes, lane, phases } = result;
  const details = [describeWritable(result), describeLoss(result), client.endpoint];
  const lanes = [
    { name: laneNames.writes, lane, phases, outage: findLongestOutage(result) },
    ...listOtherLanes(client),
  ];
  return [
    { kind: 'heading', title: systemTitle(system), details },
    { kind: 'chart', lanes, isInjected: true, healedMs: null },
    { kind: 'facts', facts: listClientFacts(result, client).map(toFact) },
    ...buildWrites([result], format),
    { kind: 'facts', facts: [{ label: 'durability', text: formatDurability(writes.durability) }] },
  ];
}

function buildWrites(results: readonly SystemDrillResult[], format: ReportFormat): Section {
  const columns = [
    ...columnsOf('text', 'writes'),
    ...columnsOf('figure', 'attempted', 'acked', 'failed', 'indeterminate'),
  ];
  const rows = results.map(({ system, writes: { attempted, acked, failed, indeterminate } }) => ({
    cells: cellsOf(systemTitle(system), ...[attempted, acked, failed, indeterminate].map(formatCount)),
  }));
  return [
    { kind: 'table', columns, rows },
    { kind: 'facts', facts: listReadBackFacts(results, { isComplete: format === 'html' }) },
  ];
}

const maxLostShown = 5;

/** If `isComplete`, lists all lost writes that the report has, and says why a loss is unknown. */
export function listReadBackFacts(
  results: readonly SystemDrillResult[],
  { isComplete }: { readonly isComplete: boolean },
): Fact[] {
  const lost = results.flatMap(({ writes, lostWrites }) => {
    const texts = lostWrites
      .slice(0, isComplete ? undefined : maxLostShown)
      .map(({ id, member, ackedMs }) => `${id}, acked by ${member} at ${formatFaultOffset(ackedMs)} s`);
    const more = (writes.lost ?? 0) - texts.length;
    if (texts.length > 0 && more > 0) texts.push(`and ${formatCount(more)} more`);
    return labelOnce('lost', texts);
  });
  const unknown = isComplete
    ? mergeFacts('unknown', undefined, results, ({ writes }) => writes.lossUnknown?.text ?? '')
    : [];
  return [...mergeFacts('read back', undefined, results, describeReadBack), ...unknown, ...lost];
}

function describeReadBack({ writes: { lost, lossUnknown, unexpected, recovered } }: SystemDrillResult): string {
  if (lossUnknown !== undefined) return 'proves nothing about data loss';
  if (lost === null) return 'not completed, so data loss is unknown';
  return [
    `${formatCount(lost)} lost`,
    `${formatCount(unexpected)} unexpected`,
    `${formatCount(recovered)} recovered (indeterminate but stored)`,
  ].join(' · ');
}

const diagramColumns = 110;

/** Draws the screen's diagram of the stack before the fault, at its worst, and at the end. */
function buildTopologies({ topology }: DrillReport): Section[] {
  const moments = {
    'before the fault': topology?.before,
    'at its worst': topology?.during,
    'at the end': topology?.after,
  };
  return Object.entries(moments).map(([moment, groups]): Section => {
    if (groups == null) return [];
    return [
      { kind: 'heading', title: 'topology', details: [moment] },
      { kind: 'diagram', lines: drawTopology(groups, diagramColumns, Infinity) },
    ];
  });
}

export const buildTimeline = (events: DrillReport['timeline']): Timeline => ({
  kind: 'timeline',
  events: events.map(({ atMs, source, text }) => ({ atMs, source: systemTitle(source), text: withSystemTitle(text) })),
});
