import { formatTimer } from '../../base/format.ts';
import { measuredSystems } from '../../ledger/measured-systems.ts';
import { formatDrillDuration, formatPredictedRange, formatTimeLimit } from '../../model/drills/format.ts';
import type { MeasuredSystem, WriteCounts, WriteHistogram } from '../../model/drills/ledger.ts';
import type { DowntimePrediction, RecoveryPhases } from '../../model/drills/report.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { type Spans, span, type TextSpan } from '../../text/spans.ts';
import { type Column, createTableSection, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';

/** The measurements of one system in a running drill. */
export type DrillSystemRow = {
  readonly system: MeasuredSystem;
  readonly phases: RecoveryPhases;
  readonly predicted: DowntimePrediction | undefined;
  readonly targetMs: number;
  /** Time since the fault was injected. Null before the injection and after the drill has ended. */
  readonly elapsedMs: number | null;
  readonly isFinished: boolean;
  /** The write attempts per time slice, for the system's chart. */
  readonly lane: WriteHistogram | undefined;
  readonly counts: WriteCounts | undefined;
};

const phaseOrder = ['detectedMs', 'electedMs', 'writableMs', 'redundantMs'] as const;
type Phase = (typeof phaseOrder)[number];

/**
 * A completed phase shows its time. The pending phase and the writable phase (the drill's main result) show a running
 * timer. A skipped phase (for example, no election was needed) shows a dash, and a later phase shows a dot.
 */
function phaseCell({ phases, elapsedMs, isFinished }: DrillSystemRow, phase: Phase): TextSpan {
  const at = phases[phase];
  if (at !== null) return span(formatDrillDuration(at), phase === 'writableMs' ? 'good' : 'plain');

  const index = phaseOrder.indexOf(phase);
  const pendingIndex = phaseOrder.findLastIndex((earlier) => phases[earlier] !== null) + 1;
  if (isFinished || index < pendingIndex) return span('–', 'faint');

  const showsTimer = elapsedMs !== null && (index === pendingIndex || phase === 'writableMs');
  return showsTimer ? span(`${formatTimer(elapsedMs)}…`, 'strong') : span('·', 'faint');
}

const phaseColumn = (phase: Phase, title: string, priority: number): Column<DrillSystemRow> =>
  rightAlignedColumn(phase, title, 9, priority, { cell: (row) => phaseCell(row, phase) });

const phaseTableColumns: readonly Column<DrillSystemRow>[] = [
  leftAlignedColumn('system', 'SYSTEM', 8, 9, {
    grows: { by: 'content', max: 20 },
    cell: ({ system }) => span(systemTitle(system), 'strong'),
  }),
  phaseColumn('detectedMs', 'DETECTED', 5),
  phaseColumn('electedMs', 'ELECTED', 6),
  phaseColumn('writableMs', 'WRITABLE', 8),
  phaseColumn('redundantMs', 'REDUNDANT', 4),
  rightAlignedColumn('predicted', 'PREDICTED', 12, 7, {
    cell: (row) => (row.predicted ? formatPredictedRange(row.predicted) : '–'),
  }),
  rightAlignedColumn('target', 'TARGET', 6, 3, { cell: ({ targetMs }) => formatTimeLimit(targetMs) }),
];

const noPhasesReached: RecoveryPhases = { detectedMs: null, electedMs: null, writableMs: null, redundantMs: null };

export function drillRowsFromProgress(progress: DrillProgress, now: number): readonly DrillSystemRow[] {
  const { plan, phases, injectedAt, stage, lanes, counts } = progress;
  const isFinished = stage === 'done';

  const rows: DrillSystemRow[] = [];
  for (const system of measuredSystems()) {
    const expected = plan.drill.expects[system];
    if (expected === undefined) continue;

    rows.push({
      system,
      phases: phases[system] ?? noPhasesReached,
      predicted: plan.predictions[system],
      targetMs: expected.targetMs,
      isFinished,
      elapsedMs: injectedAt === null || isFinished ? null : Math.max(0, now - injectedAt),
      lane: lanes[system],
      counts: counts[system],
    });
  }
  return rows;
}

/** Draws the table of each system's phases, with running timers and the predicted downtime. */
export function drawDrillPhaseTable(rows: readonly DrillSystemRow[], columns: number): readonly Spans[] {
  const table = createTableSection({ columns: phaseTableColumns, rows, key: ({ system }) => system });
  const width = Math.min(columns, 92);
  return [table.header(width), ...rows.map((_, index) => table.row(index, width))];
}

/** Returns a warning for each system whose downtime exceeds the prediction, noting if it also exceeds the target. */
export function slowRecoveryWarnings(rows: readonly DrillSystemRow[]): readonly Spans[] {
  const warnings: Spans[] = [];
  for (const { system, phases, predicted, targetMs, elapsedMs } of rows) {
    const downtimeMs = phases.writableMs ?? elapsedMs;
    if (predicted === undefined || predicted.maxMs === 0) continue;
    if (downtimeMs === null || downtimeMs <= predicted.maxMs) continue;

    const verb = phases.writableMs === null ? 'has taken' : 'took';
    const excess = formatTimer(downtimeMs - predicted.maxMs);
    const missed = targetMs > 0 && downtimeMs > targetMs ? ` and missed the ${formatTimeLimit(targetMs)} target` : '';
    const text = ` ${systemTitle(system)} ${verb} ${excess} longer than predicted${missed}`;
    warnings.push([span('▲', 'warning'), span(text, 'strong')]);
  }
  return warnings;
}
