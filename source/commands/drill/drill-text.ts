import * as format from '../../base/format.ts';
import { formatAppRecovery, formatRemedies, isFailing } from '../../drills/app/judge.ts';
import { formatDrillDuration, formatPredictedRange, formatTimeLimit } from '../../drills/format-durations.ts';
import { overloadNotes } from '../../drills/report/host-load.ts';
import type { DrillReport, DrillVerdict, SystemResult } from '../../systems/kit/drills/types.ts';
import {
  type Colour,
  cell,
  hangingIndent,
  heading,
  joinBlocks,
  paint,
  rightCell,
  type TextOptions,
  table,
  wrap,
} from '../../text/plain-table.ts';
import { bandLegend, bandLines, phaseLegend } from './drill-band.ts';

const colours: Readonly<Record<DrillVerdict, Colour>> = {
  ...{ passed: 'green', failed: 'red', inconclusive: 'yellow', 'not-run': 'magenta' },
};
/** How many lost write ids to print; the JSON and HTML reports contain the first hundred. */
const maxLostShown = 5;

/**
 * Formats a drill report: the verdict and its reason, the fault and its target, then per system the write timeline,
 * measured and predicted times, write counts and data loss, and finally the events. Lines fit `width` (at least 40) and
 * have no trailing spaces. There is no trailing newline.
 */
export function drillText(report: DrillReport, options: TextOptions): string {
  const opts = { ...options, width: Math.max(40, options.width) };
  const blocks = [
    headLines(report, opts),
    ...(report.apps === undefined ? [] : [appLines(report.apps, opts)]),
    ...(report.cures === undefined
      ? []
      : [formatRemedies(report).flatMap((text) => labelledLines('mend', text, opts))]),
    ...report.systems.map((result, index) => systemLines(result, index === 0, opts)),
    ...(report.timeline.length === 0 ? [] : [eventLines(report, opts)]),
  ];
  return joinBlocks(blocks, opts);
}

/** `PASSED  patroni-leader-kill · paws`. */
export function verdictLine(verdict: DrillVerdict, facts: readonly string[], { color, width }: TextOptions): string {
  const word = verdict.toUpperCase().replace('-', ' ');
  return `${paint(word, colours[verdict], color)}  ${format.clip(facts.join(' · '), width - word.length - 2)}`;
}

/** Formats a label in a fixed-width column, with wrapped text next to it. */
export const labelledLines = (name: string, text: string, { width }: TextOptions): string[] =>
  hangingIndent(`  ${name.padEnd(12)}`, text, width);

const indented = (text: string, { width }: TextOptions): string[] => hangingIndent('  ', text, width);

function headLines(report: DrillReport, opts: TextOptions): string[] {
  const { drill, does, stack, target, fault, injectedAt, startedAt, endedAt, healed, verdict, why } = report;
  const lasted = formatDrillDuration(Date.parse(endedAt) - Date.parse(startedAt));
  const when = injectedAt === null ? `not injected` : `injected ${injectedAt.replace('T', ' ').replace('Z', ' UTC')}`;
  return [
    verdictLine(verdict, [drill, stack, lasted], opts),
    ...indented(why, opts),
    ...overloadNotes(report).flatMap((text) =>
      labelledLines('note', text, opts).map((line) => paint(line, 'yellow', opts.color)),
    ),
    ...labelledLines('does', does, opts),
    ...labelledLines('fault', `${fault} of ${target}, ${when}`, opts),
    ...(injectedAt === null && healed
      ? []
      : labelledLines('healed', healed ? 'yes' : 'NO: paws-top heal undoes what is left', opts)),
  ];
}

/** Formats the table of application health checks. */
function appLines(apps: NonNullable<DrillReport['apps']>, opts: TextOptions): string[] {
  const titles = [
    'APPLICATION',
    ...['REQUESTS', 'FAILED', 'SLOWEST', 'OUTAGE', 'BACK AFTER', 'ITS OWN'].map((title) => rightCell(title)),
    '',
  ];
  const rows = apps.map((one) => [
    cell(format.clip(one.app, Math.max(20, opts.width - 60))),
    rightCell(format.count(one.requests)),
    rightCell(format.count(one.failed)),
    rightCell(formatDrillDuration(one.slowestMs)),
    rightCell(formatDrillDuration(one.outageMs)),
    rightCell(formatAppRecovery(one), isFailing(one) ? (one.excused === undefined ? 'red' : 'yellow') : undefined),
    rightCell(formatDrillDuration(one.ownMs)),
    cell(''),
  ]);
  return table(titles, rows, opts);
}

function systemLines(result: SystemResult, first: boolean, opts: TextOptions): string[] {
  const { system, phases, predicted, writes, leaderBefore, leaderAfter, failures, lane } = result;
  const lost = writes.lost === null ? 'lost not known' : `${format.count(writes.lost)} lost`;
  const leaders =
    leaderBefore === leaderAfter ? `leader ${leaderBefore ?? '?'}` : `${leaderBefore ?? '?'} → ${leaderAfter ?? '?'}`;
  const writable =
    phases.writableMs === null ? 'not seen writable again' : `writable after ${formatDrillDuration(phases.writableMs)}`;
  return [
    heading(system, null, [writable, lost, leaders], opts),
    ...failures.flatMap((text) => labelledLines('failed', text, opts).map((line) => paint(line, 'red', opts.color))),
    ...(lane.acked.length === 0 ? [] : bandLines(result, opts)),
    ...(first
      ? [...indented(phaseLegend, opts), ...indented(bandLegend, opts)].map((line) => paint(line, 'dim', opts.color))
      : []),
    ...timeLines(result, opts),
    ...writeLines(result, opts),
    ...lostLines(result, opts),
    ...labelledLines('durability', writes.durability, opts),
    ...labelledLines('prediction', predicted.why, opts),
  ];
}

function timeLines(
  { phases, outageMs, twoPrimariesMs, predicted, targetMs, asPredicted, failures }: SystemResult,
  opts: TextOptions,
) {
  const expectsNoDowntime = predicted.maxMs === 0;
  const late = failures.length > 0 && phases.writableMs !== null && phases.writableMs > targetMs;
  const row = (name: string, ms: number | null, expected = '', target = '', note = '', colour?: Colour) => [
    cell(name),
    rightCell(formatDrillDuration(ms), colour),
    rightCell(expected),
    rightCell(target),
    cell(note, 'yellow'),
  ];
  const note = asPredicted === false ? 'outside the prediction' : '';
  return table(
    ['TIME', rightCell('MEASURED'), rightCell('PREDICTED'), rightCell('TARGET'), ''],
    [
      row('detected', phases.detectedMs),
      row('elected', phases.electedMs),
      row(
        'writable',
        phases.writableMs,
        expectsNoDowntime ? '' : formatPredictedRange(predicted),
        formatTimeLimit(targetMs),
        expectsNoDowntime ? '' : note,
        late ? 'red' : undefined,
      ),
      row('redundant', phases.redundantMs),
      row(
        'outage',
        outageMs,
        expectsNoDowntime ? formatPredictedRange(predicted) : '',
        '',
        expectsNoDowntime ? note : '',
      ),
      ...(twoPrimariesMs > 0 ? [row('two primaries', twoPrimariesMs, '', '', '', 'red')] : []),
    ],
    opts,
  );
}

function writeLines({ writes }: SystemResult, opts: TextOptions): string[] {
  const row = (name: string, { attempted, acked, failed, indeterminate }: SystemResult['writes']['viaOldPrimary']) => [
    cell(name),
    ...[attempted, acked, failed, indeterminate].map((value) => rightCell(format.count(value))),
    cell(''),
  ];
  const old = writes.viaOldPrimary;
  return table(
    ['WRITES', rightCell('ATTEMPTED'), rightCell('ACKED'), rightCell('FAILED'), rightCell('INDETERMINATE'), ''],
    [row('all', writes), ...(old.attempted > 0 ? [row('old primary', old)] : [])],
    opts,
  );
}

function lostLines({ writes, lostWrites }: SystemResult, opts: TextOptions): string[] {
  if (writes.lost === null) return labelledLines('read back', 'nobody could: what was lost is not known', opts);
  const facts = [
    `${format.count(writes.lost)} lost`,
    `${format.count(writes.unexpected)} unexpected`,
    `${format.count(writes.recovered)} recovered (indeterminate, and there)`,
  ];
  const shown = lostWrites.slice(0, maxLostShown);
  const more = writes.lost - shown.length;
  return [
    ...labelledLines('read back', facts.join(' · '), opts),
    ...shown.flatMap(({ id, member, ackedMs }, index) =>
      labelledLines(index === 0 ? 'lost' : '', `${id}, acked by ${member} at ${formatOffset(ackedMs)} s`, opts),
    ),
    ...(shown.length > 0 && more > 0 ? labelledLines('', `and ${format.count(more)} more`, opts) : []),
  ];
}

/** Formats the signed offset from fault injection, in seconds. */
const formatOffset = (ms: number): string => `${ms < 0 ? '−' : '+'}${(Math.abs(ms) / 1000).toFixed(3)}`;

function eventLines({ timeline }: DrillReport, opts: TextOptions): string[] {
  const widest = Math.min(12, Math.max(...timeline.map(({ source }) => format.width(format.sanitizeLine(source)))));
  const left = 2 + 9 + 2 + widest + 2;
  return [
    heading('what happened', null, ['seconds from the injection'], opts),
    ...timeline.flatMap(({ atMs, source, text }) =>
      wrap(text, opts.width - left).map((line, index) =>
        index > 0
          ? `${' '.repeat(left)}${line}`
          : `  ${formatOffset(atMs).padStart(9)}  ${format.pad(source, widest)}  ${line}`,
      ),
    ),
  ].map((line) => line.trimEnd());
}
