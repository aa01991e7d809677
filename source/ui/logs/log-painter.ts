import type { LogBuffer, LogFinder } from '../../logs/types.ts';
import type { Style, Theme } from '../../text/theme.ts';
import { type LogDisplayText, type LogTextRow, layOutScrolledRow, layOutWrappedRows, paintLogRow } from './log-rows.ts';
import { decodeLogDisplayText } from './log-text.ts';
import type { LogDisplayOptions } from './log-types.ts';

export type LogPainterOptions = {
  readonly display: LogDisplayOptions;
  readonly theme: Theme;
  /** Columns available for text. `rows` is the maximum number of rows per log line. */
  readonly columns: number;
  readonly rows: number;
  /** Columns scrolled to the right. */
  readonly shift: number;
  readonly pattern: string | null;
  readonly mask: (line: string) => string;
  /** Returns how many equal lines a line stands for. Absent if none are folded. */
  readonly countRepeats?: ((slot: number) => number) | undefined;
};

/** Renders log lines, given by their slots in the buffer, as styled rows. Unchanged lines are cached between frames. */
export type LogPainter = {
  height(slot: number): number;
  /** Renders a line as rows, applying the style `base` to text that has no style of its own. */
  rows(slot: number, base: Style): readonly string[];
  /** Renders the highlighted rows of the line under the cursor. */
  selectedRows(slot: number): readonly string[];
  /** Returns where a line's hidden match is: off screen, or in a part that the row leaves out. Null if it is visible or not found yet. */
  hiddenMatchPosition(slot: number): 'left' | 'right' | 'inside' | null;
};

type CachedLine = {
  /** The sequence number of the entry's last line. It shows whether the entry has grown, or the slot been reused. */
  readonly seq: number;
  readonly shown: LogDisplayText;
  readonly rows: readonly LogTextRow[];
  painted: { readonly base: Style; readonly rows: readonly string[] } | null;
};
/** The cache holds only a few pages, because lines that have scrolled past are rarely shown again. */
const maxCachedLines = 400;

function withCount(shown: LogDisplayText, count: number): LogDisplayText {
  if (count === 1) return shown;

  const prefix = `×${count} `;
  const runs = shown.runs.map((run) => ({ ...run, from: run.from + prefix.length, to: run.to + prefix.length }));
  return { ...shown, text: prefix + shown.text, runs: [{ from: 0, to: prefix.length, style: 'faint' }, ...runs] };
}

export function createLogPainter(buffer: LogBuffer, finder: LogFinder, options: LogPainterOptions): LogPainter {
  const { display, theme, columns, rows: maxRows, shift, pattern } = options;
  const lines = new Map<number, CachedLine>();

  const layOutLine = (slot: number): CachedLine => {
    const seq = buffer.shared.revision[slot] || buffer.idOf(slot).seq;
    const cached = lines.get(slot);
    if (cached?.seq === seq) return cached;

    const text = decodeLogDisplayText(
      buffer,
      slot,
      display,
      display.wrap ? columns * maxRows : columns + shift,
      options.mask,
    );
    const shown = withCount(text, options.countRepeats?.(slot) ?? 1);
    const rows = display.wrap ? layOutWrappedRows(shown, columns, maxRows) : [layOutScrolledRow(shown, columns, shift)];
    const line: CachedLine = { seq, shown, rows, painted: null };
    // A Map keeps its insertion order, so deleting first makes this the newest entry.
    lines.delete(slot);
    lines.set(slot, line);
    for (const oldest of lines.keys()) {
      if (lines.size <= maxCachedLines) break;
      lines.delete(oldest);
    }
    return line;
  };
  /** Returns where the search matches in the text, or null while that is not known yet. */
  const findMatchRanges = ({ text }: LogDisplayText) => (pattern === null ? [] : finder.matchRanges(text));

  return {
    height: (slot) => layOutLine(slot).rows.length,
    rows(slot, base) {
      const line = layOutLine(slot);
      if (line.painted?.base === base) return line.painted.rows;

      const matchRanges = findMatchRanges(line.shown);
      const rows = line.rows.map((row) =>
        paintLogRow(line.shown, row, { theme, base, matchRanges: matchRanges ?? [], isSelected: false }),
      );

      // Do not cache the rows while the match positions are unknown, so that the next frame retries.
      line.painted = matchRanges === null ? null : { base, rows };
      return rows;
    },
    hiddenMatchPosition(slot) {
      const { shown, rows } = layOutLine(slot);
      const matchRanges = findMatchRanges(shown);
      if (matchRanges === null) return null;

      const isVisible = rows.some((row) => matchRanges.some(([from, to]) => from < row.to && to > row.from));
      if (isVisible) return null;

      const end = rows.at(-1)?.to ?? 0;
      if (matchRanges.some(([from]) => from >= end)) return 'right';
      if (matchRanges.length > 0) return 'left';
      // The entry matches, but its row does not.
      if (!display.raw && (shown.more || shown.omittedBytes === 0)) return 'inside';
      return shown.text.length > end || shown.omittedBytes > 0 ? 'right' : null;
    },
    selectedRows(slot) {
      const { shown, rows } = layOutLine(slot);
      const matchRanges = findMatchRanges(shown) ?? [];
      return rows.map((row) => paintLogRow(shown, row, { theme, base: 'plain', matchRanges, isSelected: true }));
    },
  };
}
