import * as format from '../../base/format.ts';
import { backAfter, cureWords, isFailing } from '../../drills/app/judge.ts';
import { overloadNotes } from '../../drills/report/host-load.ts';
import { limit, seconds, span } from '../../drills/words.ts';
import type { DrillReport, DrillVerdict, SystemResult } from '../../systems/kit/drills/types.ts';
import {
  type Colour,
  cell,
  finish,
  heading,
  hung,
  paint,
  right,
  type TextOptions,
  table,
  wrap,
} from '../../text/plain-table.ts';
import { bandLegend, bandLines, momentLegend } from './drill-band.ts';

const colours: Readonly<Record<DrillVerdict, Colour>> = {
  ...{ passed: 'green', failed: 'red', inconclusive: 'yellow', 'not-run': 'magenta' },
};
/** How many lost write ids to print; the JSON and HTML reports contain the first hundred. */
const mostLost = 5;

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
    ...(report.cures === undefined ? [] : [cureWords(report).flatMap((text) => named('mend', text, opts))]),
    ...report.systems.map((result, index) => systemLines(result, index === 0, opts)),
    ...(report.timeline.length === 0 ? [] : [eventLines(report, opts)]),
  ];
  return finish(blocks, opts);
}

/** `PASSED  patroni-leader-kill · paws`. */
export function verdictLine(verdict: DrillVerdict, facts: readonly string[], { color, width }: TextOptions): string {
  const word = verdict.toUpperCase().replace('-', ' ');
  return `${paint(word, colours[verdict], color)}  ${format.clip(facts.join(' · '), width - word.length - 2)}`;
}

/** Formats a label in a fixed-width column, with wrapped text next to it. */
export const named = (name: string, text: string, { width }: TextOptions): string[] =>
  hung(`  ${name.padEnd(12)}`, text, width);

const indented = (text: string, { width }: TextOptions): string[] => hung('  ', text, width);

function headLines(report: DrillReport, opts: TextOptions): string[] {
  const { drill, does, stack, target, fault, injectedAt, startedAt, endedAt, healed, verdict, why } = report;
  const lasted = seconds(Date.parse(endedAt) - Date.parse(startedAt));
  const when = injectedAt === null ? `not injected` : `injected ${injectedAt.replace('T', ' ').replace('Z', ' UTC')}`;
  return [
    verdictLine(verdict, [drill, stack, lasted], opts),
    ...indented(why, opts),
    ...overloadNotes(report).flatMap((text) =>
      named('note', text, opts).map((line) => paint(line, 'yellow', opts.color)),
    ),
    ...named('does', does, opts),
    ...named('fault', `${fault} of ${target}, ${when}`, opts),
    ...(injectedAt === null && healed
      ? []
      : named('healed', healed ? 'yes' : 'NO: paws-top heal undoes what is left', opts)),
  ];
}

/** Formats the table of application health checks. */
function appLines(apps: NonNullable<DrillReport['apps']>, opts: TextOptions): string[] {
  const titles = [
    'APPLICATION',
    ...['REQUESTS', 'FAILED', 'SLOWEST', 'OUTAGE', 'BACK AFTER', 'ITS OWN'].map((title) => right(title)),
    '',
  ];
  const rows = apps.map((one) => [
    cell(format.clip(one.app, Math.max(20, opts.width - 60))),
    right(format.count(one.requests)),
    right(format.count(one.failed)),
    right(seconds(one.slowestMs)),
    right(seconds(one.outageMs)),
    right(backAfter(one), isFailing(one) ? (one.excused === undefined ? 'red' : 'yellow') : undefined),
    right(seconds(one.ownMs)),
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
    phases.writableMs === null ? 'not seen writable again' : `writable after ${seconds(phases.writableMs)}`;
  return [
    heading(system, null, [writable, lost, leaders], opts),
    ...failures.flatMap((text) => named('failed', text, opts).map((line) => paint(line, 'red', opts.color))),
    ...(lane.acked.length === 0 ? [] : bandLines(result, opts)),
    ...(first
      ? [...indented(momentLegend, opts), ...indented(bandLegend, opts)].map((line) => paint(line, 'dim', opts.color))
      : []),
    ...timeLines(result, opts),
    ...writeLines(result, opts),
    ...lostLines(result, opts),
    ...named('durability', writes.durability, opts),
    ...named('prediction', predicted.why, opts),
  ];
}

function timeLines(
  { phases, outageMs, twoPrimariesMs, predicted, targetMs, asPredicted, failures }: SystemResult,
  opts: TextOptions,
) {
  const goesOn = predicted.maxMs === 0;
  const late = failures.length > 0 && phases.writableMs !== null && phases.writableMs > targetMs;
  const row = (name: string, ms: number | null, expected = '', target = '', note = '', colour?: Colour) => [
    cell(name),
    right(seconds(ms), colour),
    right(expected),
    right(target),
    cell(note, 'yellow'),
  ];
  const note = asPredicted === false ? 'outside the prediction' : '';
  return table(
    ['TIME', right('MEASURED'), right('PREDICTED'), right('TARGET'), ''],
    [
      row('detected', phases.detectedMs),
      row('elected', phases.electedMs),
      row(
        'writable',
        phases.writableMs,
        goesOn ? '' : span(predicted),
        limit(targetMs),
        goesOn ? '' : note,
        late ? 'red' : undefined,
      ),
      row('redundant', phases.redundantMs),
      row('outage', outageMs, goesOn ? span(predicted) : '', '', goesOn ? note : ''),
      ...(twoPrimariesMs > 0 ? [row('two primaries', twoPrimariesMs, '', '', '', 'red')] : []),
    ],
    opts,
  );
}

function writeLines({ writes }: SystemResult, opts: TextOptions): string[] {
  const row = (name: string, { attempted, acked, failed, indeterminate }: SystemResult['writes']['viaOldPrimary']) => [
    cell(name),
    ...[attempted, acked, failed, indeterminate].map((value) => right(format.count(value))),
    cell(''),
  ];
  const old = writes.viaOldPrimary;
  return table(
    ['WRITES', right('ATTEMPTED'), right('ACKED'), right('FAILED'), right('INDETERMINATE'), ''],
    [row('all', writes), ...(old.attempted > 0 ? [row('old primary', old)] : [])],
    opts,
  );
}

function lostLines({ writes, lostWrites }: SystemResult, opts: TextOptions): string[] {
  if (writes.lost === null) return named('read back', 'nobody could: what was lost is not known', opts);
  const facts = [
    `${format.count(writes.lost)} lost`,
    `${format.count(writes.unexpected)} unexpected`,
    `${format.count(writes.recovered)} recovered (indeterminate, and there)`,
  ];
  const shown = lostWrites.slice(0, mostLost);
  const more = writes.lost - shown.length;
  return [
    ...named('read back', facts.join(' · '), opts),
    ...shown.flatMap(({ id, member, ackedMs }, index) =>
      named(index === 0 ? 'lost' : '', `${id}, acked by ${member} at ${at(ackedMs)} s`, opts),
    ),
    ...(shown.length > 0 && more > 0 ? named('', `and ${format.count(more)} more`, opts) : []),
  ];
}

/** Formats the signed offset from fault injection, in seconds. */
const at = (ms: number): string => `${ms < 0 ? '−' : '+'}${(Math.abs(ms) / 1000).toFixed(3)}`;

function eventLines({ timeline }: DrillReport, opts: TextOptions): string[] {
  const widest = Math.min(12, Math.max(...timeline.map(({ source }) => format.width(format.plain(source)))));
  const left = 2 + 9 + 2 + widest + 2;
  return [
    heading('what happened', null, ['seconds from the injection'], opts),
    ...timeline.flatMap(({ atMs, source, text }) =>
      wrap(text, opts.width - left).map((line, index) =>
        index > 0 ? `${' '.repeat(left)}${line}` : `  ${at(atMs).padStart(9)}  ${format.pad(source, widest)}  ${line}`,
      ),
    ),
  ].map((line) => line.trimEnd());
}
