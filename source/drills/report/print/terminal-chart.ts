/**
 * Draws a drill's test writes over time. Each row is a lane: the counts of acknowledged, failed and indeterminate
 * writes in consecutive slices of `sliceMs`. Times are relative to the fault, so they are negative before it.
 */
import { displayWidth, pad, sanitizeLine } from '../../../base/format.ts';
import type { WriteHistogram } from '../../../model/drills/ledger.ts';
import type { RecoveryPhases } from '../../../model/drills/report.ts';
import { colourize, type TextOptions, wrapWithHangingIndent } from '../../../text/plain-table.ts';
import type { Lane } from '../document.ts';
import {
  chooseTickMs,
  classifySlices,
  type LaneCell,
  laneCells,
  listLegendEntries,
  minColumnsPerTick,
} from '../lane-view.ts';

/** What one column of a lane shows. Null if the column is before the lane's start or after its end. */
type CellKind = LaneCell | null;
const colours = { good: 'green', bad: 'red', warning: 'yellow', faint: 'dim' } as const;

const phaseMarkers = [
  { letter: 'D', label: 'detected', phase: 'detectedMs' },
  { letter: 'E', label: 'elected', phase: 'electedMs' },
  { letter: 'W', label: 'writable', phase: 'writableMs' },
  { letter: 'R', label: 'redundant', phase: 'redundantMs' },
] as const;

type Scale = { readonly fromMs: number; readonly toMs: number; readonly columns: number };

/** Draws each lane on one line, below the markers of its phases, and then the common time axis and the legend. */
export function formatWriteTimeline(allLanes: readonly Lane[], { color, width }: TextOptions): string[] {
  const lanes = allLanes.filter(({ lane }) => lane.acked.length > 0);
  const longestName = Math.max(...lanes.map(({ name }) => displayWidth(sanitizeLine(name))));
  const nameWidth = Math.min(longestName, Math.floor(width / 2));
  const scale = {
    fromMs: Math.min(...lanes.map(({ lane }) => lane.fromMs)),
    toMs: Math.max(1_000, ...lanes.map(findEndMs)),
    columns: Math.min(width - 3 - nameWidth, 100),
  };
  const formatLine = (name: string, text: string): string =>
    `  ${pad(sanitizeLine(name), nameWidth)} ${text}`.trimEnd();

  const lines: string[] = [];
  let drawn = '';
  for (const named of lanes) {
    const cells = classifyColumns(named, scale);
    if (named.phases !== undefined) lines.push(formatLine('', formatMarkers(named.phases, scale)));
    lines.push(formatLine(named.name, formatBand(cells, color)));
    drawn += formatBand(cells, false);
  }

  const markers = phaseMarkers.filter(({ phase }) => lanes.some(({ phases }) => phases?.[phase] != null));
  const legend = [
    ['▲ injected', ...markers.map(({ letter, label }) => `${letter} ${label}`)],
    listLegendEntries(drawn).map(({ symbol, label }) => `${symbol} ${label}`),
  ].flatMap((entries) => wrapWithHangingIndent('  ', entries.join('  '), width));
  return [...lines, formatLine('', formatAxis(scale)), ...legend.map((line) => colourize(line, 'dim', color))];
}

/** Returns the time that the axis must reach to show all slices and markers. A phase that is null counts as 0. */
function findEndMs({ lane, phases }: Lane): number {
  const times = Object.values(phases ?? {}).map((ms) => Number(ms) + lane.sliceMs);
  return Math.max(lane.fromMs + lane.sliceMs * lane.acked.length, ...times);
}

const msPerColumn = ({ fromMs, toMs, columns }: Scale): number => (toMs - fromMs) / columns;

const findColumn = (ms: number, scale: Scale): number =>
  Math.max(0, Math.min(scale.columns - 1, Math.floor((ms - scale.fromMs) / msPerColumn(scale))));

function formatMarkers(phases: RecoveryPhases, scale: Scale): string {
  const markers = blank(scale.columns);
  putWhereFree(markers, findColumn(0, scale), '▲');
  for (const { letter, phase } of phaseMarkers) {
    const ms = phases[phase];
    if (ms !== null) putWhereFree(markers, findColumn(ms, scale), letter);
  }
  return markers.join('');
}

function classifyColumns({ lane, closedMs }: Lane, scale: Scale): readonly CellKind[] {
  const slicesByColumn = Array.from({ length: scale.columns }, (): number[] => []);
  for (const index of lane.acked.keys()) {
    // A slice that is wider than one column fills every column it covers.
    const startMs = lane.fromMs + index * lane.sliceMs;
    const from = findColumn(startMs, scale);
    const to = lane.sliceMs <= msPerColumn(scale) ? from : findColumn(startMs + lane.sliceMs - 1, scale);
    for (const slices of slicesByColumn.slice(from, to + 1)) slices.push(index);
  }

  const closedColumn = closedMs === undefined ? scale.columns : findColumn(closedMs, scale);
  return slicesByColumn.map((slices, column) => {
    if (slices.length === 0) return null;
    const cell = classifySlices(lane, slices);
    return cell === 'idle' && column >= closedColumn ? 'closed' : cell;
  });
}

function formatAxis(scale: Scale): string {
  const step = chooseTickMs(minColumnsPerTick * msPerColumn(scale)) / 1000;
  const ticks = blank(scale.columns);
  for (let seconds = 0; seconds * 1000 < scale.toMs; seconds += step) {
    const label = seconds === 0 ? '0' : `${seconds} s`;
    const column = findColumn(seconds * 1000, scale);
    if (column + label.length <= scale.columns) put(ticks, column, label);
  }
  return ticks.join('');
}

function formatBand(cells: readonly CellKind[], color: boolean): string {
  const runs = runLengthEncode(cells).map(({ kind, length }) => {
    if (kind === null) return ' '.repeat(length);
    const { symbol, tone } = laneCells[kind];
    return colourize(symbol.repeat(length), colours[tone], color);
  });
  return runs.join('');
}

/** Draws each slice of a lane as one cell. */
export function formatLaneBand(lane: WriteHistogram, color: boolean): string {
  const cells = lane.acked.map((_, index) => classifySlices(lane, [index]));
  return formatBand(cells, color);
}

function runLengthEncode(kinds: readonly CellKind[]): { kind: CellKind; length: number }[] {
  const runs: { kind: CellKind; length: number }[] = [];
  for (const kind of kinds) {
    const last = runs.at(-1);
    if (last?.kind === kind) last.length += 1;
    else runs.push({ kind, length: 1 });
  }
  return runs;
}

const blank = (columns: number): string[] => Array.from({ length: columns }, () => ' ');

function put(cells: string[], from: number, text: string): void {
  for (const [index, symbol] of [...text].entries()) cells[from + index] = symbol;
}

/** Puts a marker in the first free cell from `column` rightwards, or in the last free cell if there is none. */
function putWhereFree(cells: string[], column: number, symbol: string): void {
  const right = cells.findIndex((cell, index) => index >= column && cell === ' ');
  const at = right === -1 ? cells.lastIndexOf(' ') : right;
  if (at !== -1) cells[at] = symbol;
}
