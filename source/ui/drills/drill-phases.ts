import { measuredSystems } from '../../drills/measured.ts';
import { limit, span as range, seconds } from '../../drills/words.ts';
import type {
  Counts,
  DrillProgress,
  DrillReport,
  Lane,
  Measured,
  Phases,
  Prediction,
} from '../../systems/kit/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { type Span, type Spans, span } from '../../text/spans.ts';
import { type Column, section } from '../../text/table.ts';
import { ticking } from './drill-words.ts';

/** The measurements of one system in a running or finished drill. */
export type Row = {
  readonly system: Measured;
  readonly phases: Phases;
  readonly predicted: Prediction | undefined;
  readonly targetMs: number;
  /** Time since the fault was injected. Null before the injection and after the drill has ended. */
  readonly elapsedMs: number | null;
  readonly over: boolean;
  readonly lane: Lane | undefined;
  readonly counts: Counts | undefined;
};

const order = ['detectedMs', 'electedMs', 'writableMs', 'redundantMs'] as const;
type Phase = (typeof order)[number];

/**
 * A completed phase shows its time. The pending phase and the writable phase (the drill's main result) show a running
 * timer. A skipped phase (for example, no election was needed) shows a dash, and a later phase shows a dot.
 */
function phaseCell({ phases, elapsedMs, over }: Row, phase: Phase): Span {
  const at = phases[phase];
  if (at !== null) return span(seconds(at), phase === 'writableMs' ? 'good' : 'plain');
  const index = order.indexOf(phase);
  const waitedFor = order.findLastIndex((earlier) => phases[earlier] !== null) + 1;
  if (over || index < waitedFor) return span('–', 'faint');
  const ticks = elapsedMs !== null && (index === waitedFor || phase === 'writableMs');
  return ticks ? span(`${ticking(elapsedMs)}…`, 'strong') : span('·', 'faint');
}

const phaseColumn = (phase: Phase, title: string, keep: number): Column<Row> => ({
  id: phase,
  title,
  kind: 'figure',
  width: 9,
  keep,
  cell: (row) => phaseCell(row, phase),
});

const columnsOf: readonly Column<Row>[] = [
  {
    id: 'system',
    title: 'AFTER',
    kind: 'identity',
    width: 8,
    keep: 9,
    cell: ({ system }) => span(systemTitle(system), 'strong'),
  },
  phaseColumn('detectedMs', 'DETECTED', 5),
  phaseColumn('electedMs', 'ELECTED', 6),
  phaseColumn('writableMs', 'WRITABLE', 8),
  phaseColumn('redundantMs', 'REDUNDANT', 4),
  {
    id: 'predicted',
    title: 'PREDICTED',
    kind: 'figure',
    width: 12,
    keep: 7,
    cell: ({ predicted }) => (predicted === undefined ? '–' : range(predicted)),
  },
  {
    id: 'target',
    title: 'TARGET',
    kind: 'figure',
    width: 6,
    keep: 3,
    cell: ({ targetMs }) => limit(targetMs),
  },
];

const never: Phases = { detectedMs: null, electedMs: null, writableMs: null, redundantMs: null };

/** Returns a row for each system that a running drill measures. */
export function rowsFor(
  { plan, phases, injectedAt, stage, lanes, counts }: DrillProgress,
  now: number,
): readonly Row[] {
  return measuredSystems().flatMap((system) => {
    const expected = plan.drill.expects[system];
    if (expected === undefined) return [];
    const over = stage === 'done';
    return {
      system,
      phases: phases[system] ?? never,
      predicted: plan.predictions[system],
      targetMs: expected.targetMs,
      over,
      elapsedMs: injectedAt === null || over ? null : Math.max(0, now - injectedAt),
      lane: lanes[system],
      counts: counts[system],
    };
  });
}

/** Returns a row for each system in a finished drill's report. */
export const rowsOf = ({ systems }: DrillReport): readonly Row[] =>
  systems.map((result) => ({ ...result, over: true, elapsedMs: null, counts: result.writes }));

/** Draws the table of each system's phases, with running timers and the predicted downtime. */
export function phaseLines(rows: readonly Row[], columns: number): readonly Spans[] {
  const table = section({
    columns: columnsOf,
    rows,
    key: ({ system }) => system,
    trouble: () => null,
    sort: undefined,
  });
  const width = Math.min(columns, 92);
  return [table.header(width), ...rows.map((_, index) => table.row(index, width))];
}

/** Returns a warning for each system whose downtime exceeds the prediction, noting if it also exceeds the target. */
export function overLines(rows: readonly Row[]): readonly Spans[] {
  return rows.flatMap(({ system, phases, predicted, targetMs, elapsedMs }): Spans[] => {
    const took = phases.writableMs ?? elapsedMs;
    if (predicted === undefined || predicted.maxMs === 0 || took === null || took <= predicted.maxMs) return [];
    const target = targetMs > 0 && took > targetMs ? `, and over its target of ${limit(targetMs)}` : '';
    const over = `${phases.writableMs === null ? 'is' : 'was'} ${ticking(took - predicted.maxMs)} over the prediction`;
    return [[span('▲', 'warning'), span(` ${systemTitle(system)} ${over}${target}`, 'strong')]];
  });
}
