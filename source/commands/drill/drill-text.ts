/** Formats one drill for the terminal: its plan before it runs, and its report afterwards. */
import { formatRemedies } from '../../application/app-result.ts';
import * as format from '../../base/format.ts';
import { overloadNotes } from '../../drills/observe/host-load.ts';
import { type AppSection, listAppSections } from '../../drills/report/app-view.ts';
import { describeLoss, listVerdictCaveats } from '../../drills/report/availability-view.ts';
import { laneNames, listClientFacts, listOtherLanes } from '../../drills/report/client-view.ts';
import { explainPredictions } from '../../drills/report/prediction-view.ts';
import {
  describeWritable,
  drillDurationMs,
  formatFaultOffset,
  formatUtcTime,
  formatVerdictLabel,
} from '../../drills/report/result-view.ts';
import {
  entryPointTitles,
  explainVerdict,
  listAppFacts,
  listSystemFacts,
  mergeFacts,
  nameClient,
  type ResultFact,
  summarizeEntryPoints,
  withSystemTitle,
} from '../../drills/report/summary-view.ts';
import { proxyWriteSupportOf } from '../../ledger/measured-systems.ts';
import {
  formatDrillDuration,
  formatDurability,
  formatPredictedRange,
  formatTimeLimit,
} from '../../model/drills/format.ts';
import type { DrillReport, DrillVerdict, SystemDrillResult } from '../../model/drills/report.ts';
import { formatFault } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillPlan, DrillProgress } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import {
  cell,
  colourize,
  formatHeading,
  formatTable,
  joinBlocks,
  rightAlignedCell,
  type TextOptions,
  wrapWithHangingIndent,
  wrapWords,
} from '../../text/plain-table.ts';
import { formatWriteTimeline } from './write-timeline.ts';

const colours = { passed: 'green', failed: 'red', inconclusive: 'yellow', 'not-run': 'magenta' } as const;
/** How many lost write ids to print; the JSON and HTML reports contain the first hundred. */
const maxLostShown = 5;

/**
 * A lane is one row of the chart of writes over time. These are the lanes of Kubernetes Services and applications,
 * which are not saved in a report, so only the process that ran the drill has them.
 */
export type ClientLanes = NonNullable<DrillProgress['clientLanes']>;

/** Formats a drill report for the terminal. Lines fit `width` (at least 40); there is no trailing space or newline. */
export function formatDrillReport(report: DrillReport, options: TextOptions, clientLanes: ClientLanes = []): string {
  const opts = { ...options, width: Math.max(40, options.width) };
  // A measurement is a report of `paws-top measure`, where the user causes the fault. Only its results have a `client`.
  const isMeasurement = report.systems.some(({ client }) => client !== undefined);
  const blocks = [
    headLines(report, isMeasurement, opts),
    ...listAppSections(report).map((section) => appSectionLines(section, opts)),
    formatRemedies(report).flatMap((text) => formatLabelledLines('fix', text, opts)),
    ...(isMeasurement
      ? report.systems.map((result) => measurementLines(result, opts))
      : [laneLines(report, clientLanes, opts), writeLines(report.systems, opts)]),
    report.timeline.length === 0 ? [] : eventLines(report, opts),
  ];
  return joinBlocks(
    blocks.filter((lines) => lines.length > 0),
    opts,
  );
}

/** Formats a report's first line, such as `PASSED  patroni-leader-kill · paws`. */
export function formatDrillVerdictLine(
  verdict: DrillVerdict,
  facts: readonly string[],
  { color, width }: TextOptions,
): string {
  const label = formatVerdictLabel(verdict);
  return `${colourize(label, colours[verdict], color)}  ${format.clip(facts.join(' · '), width - label.length - 2)}`;
}

/** Formats a label in a fixed-width column, with wrapped text next to it. */
export const formatLabelledLines = (name: string, text: string, { width }: TextOptions): string[] =>
  wrapWithHangingIndent(`  ${name.padEnd(12)}`, text, width);

const indented = (text: string, { width }: TextOptions): string[] => wrapWithHangingIndent('  ', text, width);

function headLines(report: DrillReport, isMeasurement: boolean, opts: TextOptions): string[] {
  const { drill, does, stack, target, fault, injectedAt, healed, verdict } = report;
  const duration = formatDrillDuration(drillDurationMs(report));
  const when = injectedAt === null ? `not injected` : `injected ${formatUtcTime(injectedAt)}`;
  const why = explainVerdict(report);
  const facts = [...listAppFacts(report), ...(isMeasurement ? [] : listSystemFacts(report))];
  // Only a measurement has the field `command`. The user causes its failover, which leaves paws-top nothing to heal.
  const hasInjectedFault = injectedAt !== null && report.command === undefined;
  const healedText = healed ? 'yes' : 'NO: run paws-top heal';

  return [
    formatDrillVerdictLine(verdict, [drill, ...listVerdictCaveats([report]), stack, duration], opts),
    // A measurement gets no table rows for its systems, because `measurementLines` prints their figures.
    ...entryPointLines(isMeasurement ? { ...report, systems: [] } : report, opts),
    ...(why === '' ? [] : indented(why, opts)),
    ...overloadNotes(report).flatMap((text) => factLines({ label: 'note', text, mark: 'warning' }, opts)),
    ...facts.flatMap((fact) => factLines(fact, opts)),
    ...(isMeasurement ? [] : predictionLines(report, opts)),
    ...formatLabelledLines('drill', does, opts),
    ...formatLabelledLines('fault', `${fault}: ${target}, ${when}`, opts),
    ...(hasInjectedFault || !healed ? formatLabelledLines('healed', healedText, opts) : []),
  ];
}

function entryPointLines(report: DrillReport, opts: TextOptions): string[] {
  const figures = ['downtime', 'dataLoss', 'target', 'predicted'] as const;
  const rows = summarizeEntryPoints(report).map((row) => [
    cell(row.name, row.mark === 'passed' ? undefined : colours[row.mark]),
    ...figures.map((figure) => rightAlignedCell(row[figure])),
    cell(''),
  ]);
  if (rows.length === 0) return [];

  const titles = figures.map((figure) => rightAlignedCell(entryPointTitles[figure]));
  return formatTable([entryPointTitles.name, ...titles, ''], rows, opts);
}

function factLines({ label, text, mark }: ResultFact, opts: TextOptions): string[] {
  const lines = formatLabelledLines(label.toLowerCase(), text, opts);
  if (mark === null || mark === 'passed') return lines;
  return lines.map((line) => colourize(line, mark === 'warning' ? 'yellow' : colours[mark], opts.color));
}

function predictionLines({ systems }: DrillReport, opts: TextOptions): string[] {
  const predictions = Object.fromEntries(systems.map(({ system, predicted }) => [system, predicted]));
  return explainPredictions(predictions).flatMap(({ system, why }, index) => {
    const text = systems.length === 1 ? why : `${systemTitle(system)}: ${why}`;
    return formatLabelledLines(index === 0 ? 'expected' : '', text, opts);
  });
}

export function appSectionLines({ title, subject, facts, output }: AppSection, opts: TextOptions): string[] {
  // Wrap only the lines that do not fit, because wrapping removes their indentation.
  const outputLines = output.flatMap((line) => {
    const whole = `  | ${format.sanitizeLine(line)}`.trimEnd();
    return format.displayWidth(whole) <= opts.width ? whole : wrapWithHangingIndent('  | ', line, opts.width);
  });
  return [
    formatHeading(title.toLowerCase(), null, [subject], opts),
    ...facts.flatMap((fact) => factLines(fact, opts)),
    ...outputLines,
  ];
}

function laneLines(report: DrillReport, clientLanes: ClientLanes, opts: TextOptions): string[] {
  const lanes = report.systems.map(({ system, lane, phases }) => ({
    name: systemTitle(system),
    lane,
    // Draw no phase markers for a proxy, because they are the same as those of its backend above it.
    phases: proxyWriteSupportOf(system) === null ? phases : undefined,
  }));
  const clients = clientLanes.map(({ name, lane }) => ({ name: nameClient(name, report), lane }));
  return lanes.length === 0 ? [] : formatWriteTimeline([...lanes, ...clients], opts);
}

/** Formats the result of `paws-top measure`. */
function measurementLines(result: SystemDrillResult, opts: TextOptions): string[] {
  const { system, writes, lane, phases, client } = result;
  if (client === undefined) return [];

  const facts = [describeWritable(result), describeLoss(result), client.endpoint];
  return [
    formatHeading(systemTitle(system), null, facts, opts),
    ...formatWriteTimeline([{ name: laneNames.writes, lane, phases }, ...listOtherLanes(client)], opts),
    ...listClientFacts(result, client).flatMap(([label, text]) => formatLabelledLines(label, text, opts)),
    ...writeLines([result], opts),
    ...formatLabelledLines('durability', formatDurability(writes.durability), opts),
  ];
}

function writeLines(results: readonly SystemDrillResult[], opts: TextOptions): string[] {
  if (results.length === 0) return [];

  const rows = results.map(({ system, writes: { attempted, acked, failed, indeterminate } }) => [
    cell(systemTitle(system)),
    ...[attempted, acked, failed, indeterminate].map((value) => rightAlignedCell(format.formatCount(value))),
    cell(''),
  ]);
  const titles = ['ATTEMPTED', 'ACKED', 'FAILED', 'INDETERMINATE'].map((title) => rightAlignedCell(title));
  return [
    ...formatTable(['WRITES', ...titles, ''], rows, opts),
    ...mergeFacts('read back', null, results, describeReadBack).flatMap((fact) => factLines(fact, opts)),
    ...results.flatMap((result) => lostLines(result, opts)),
  ];
}

function describeReadBack({ writes: { lost, lossUnknown, unexpected, recovered } }: SystemDrillResult): string {
  if (lossUnknown !== undefined) return 'proves nothing about data loss';
  if (lost === null) return 'not completed, so data loss is unknown';
  return [
    `${format.formatCount(lost)} lost`,
    `${format.formatCount(unexpected)} unexpected`,
    `${format.formatCount(recovered)} recovered (indeterminate but stored)`,
  ].join(' · ');
}

function lostLines({ writes, lostWrites }: SystemDrillResult, opts: TextOptions): string[] {
  const texts = lostWrites
    .slice(0, maxLostShown)
    .map(({ id, member, ackedMs }) => `${id}, acked by ${member} at ${formatFaultOffset(ackedMs)} s`);
  const more = (writes.lost ?? 0) - texts.length;
  if (texts.length > 0 && more > 0) texts.push(`and ${format.formatCount(more)} more`);

  return texts.flatMap((text, index) => formatLabelledLines(index === 0 ? 'lost' : '', text, opts));
}

function eventLines({ timeline }: DrillReport, opts: TextOptions): string[] {
  const sourceWidths = timeline.map(({ source }) => format.displayWidth(format.sanitizeLine(systemTitle(source))));
  const sourceWidth = Math.min(12, Math.max(...sourceWidths));
  const timeWidth = 9;
  const indent = ' '.repeat(2 + timeWidth + 2 + sourceWidth + 2);

  const lines = [formatHeading('timeline', null, ['seconds since the fault'], opts)];
  for (const { atMs, source, text } of timeline) {
    const time = formatFaultOffset(atMs).padStart(timeWidth);
    const prefix = `  ${time}  ${format.pad(systemTitle(source), sourceWidth)}  `;
    const wrapped = wrapWords(withSystemTitle(text), opts.width - indent.length);
    lines.push(...wrapped.map((line, index) => (index === 0 ? prefix : indent) + line));
  }
  return lines.map((line) => line.trimEnd());
}

/** Formats a drill plan: the faults and their targets, the predicted downtime, and any blockers. */
export function formatDrillPlan(plan: DrillPlan): string {
  const { drill, breaks, predictions, tolerance, missing, warnings = [], commands = [] } = plan;
  const faults = breaks.map(({ fault, targets }) => {
    const names = targets
      .map(({ name, container }) => (container === '' ? name : `${name} (container ${container})`))
      .join(' and ');
    return `${formatFault(fault)}: ${names === '' ? 'no target' : names}`;
  });
  const explained = explainPredictions(predictions);
  const nameWidth = Math.max(...explained.map(({ system }) => systemTitle(system).length));
  const predicted = explained.map(({ system, prediction, why }) => {
    const target = formatTimeLimit(drill.limits?.[system]?.outageMs ?? drill.expects[system]?.targetMs ?? 0);
    return `  ${systemTitle(system).padEnd(nameWidth)}  ${formatPredictedRange(prediction)}, target ${target}: ${why}`;
  });
  const canLose = Object.entries(tolerance).map(([system, members]) => `${systemTitle(system)} can lose ${members}`);

  return [
    `${drill.id}: ${drill.does}`,
    ...faults.map((text) => `  ${text}`),
    ...(commands.length === 0 ? [] : ['commands:', ...commands.map((text) => `  ${text}`)]),
    ...(predicted.length === 0 ? [] : ['predicted downtime:', ...predicted]),
    `tolerance: ${canLose.join(', ')}`,
    ...warnings.map((text) => `warning: ${text}`),
    ...(missing.length === 0 ? [] : ['cannot run now:', ...missing.map((text) => `  ${text}`)]),
    '',
  ]
    .map(format.sanitizeLine)
    .join('\n');
}
