import { formatCount } from '../../base/format.ts';
import { codePointsWidth, fitToColumns } from '../../text/text.ts';
import type { Style, Theme } from '../../text/theme.ts';

/** A styled range of text. `codes` holds the SGR parameters from the log line's own escape sequences. */
export type StyledRun = {
  readonly from: number;
  readonly to: number;
  readonly style: Style | { readonly codes: string };
};

/** The sanitized text of a log line. `runs` lists its styled ranges in order; all other text is unstyled. */
export type LogDisplayText = {
  readonly text: string;
  readonly runs: readonly StyledRun[];
  /** Number of bytes of the line that are not included in `text`. */
  readonly omittedBytes: number;
  /** Says how many further lines the entry has, as in ` +40 lines`. It stays visible if the text is cut off. */
  readonly more?: string;
};

/** One screen row of a log line: a range of its text, between `prefix` and a `hint` about hidden text. */
export type LogTextRow = {
  readonly from: number;
  readonly to: number;
  readonly prefix: string;
  readonly hint: string;
  /** Number of blank columns before the hint. */
  readonly blank: number;
};

/** Continuation rows are indented so that they are not mistaken for new lines. */
const indent = '  ';
/** If at least this many bytes of a line are hidden, the hint at the end of the row shows how many. */
const minBytesForSizeHint = 4096;
/** A narrower row only shows ›. */
const minColumnsForSizeHint = 40;

/** Formats how much of a line is hidden: `… 960 KB more`. */
function formatHiddenSize(bytes: number): string {
  if (bytes < 1024) return `… ${formatCount(bytes)} B more`;
  if (bytes < 1000 * 1024) return `… ${formatCount(bytes / 1024)} KB more`;
  return `… ${(bytes / 1024 / 1024).toFixed(1)} MB more`;
}

/** Lays out a line as one row, scrolled right by `shift` columns. ‹ and › indicate hidden text on that side. */
export function layOutScrolledRow(shown: LogDisplayText, columns: number, shift: number): LogTextRow {
  const { more = '' } = shown;
  if (more === '' || columns < 2 * more.length) return layOutRowText(shown, columns, shift);
  const row = layOutRowText(shown, columns - more.length, shift);
  return { ...row, hint: row.hint + more };
}

function layOutRowText(shown: LogDisplayText, columns: number, shift: number): LogTextRow {
  const { text, omittedBytes } = shown;
  const lead = shift > 0 ? '‹' : '';
  // One more column is skipped, because ‹ covers it. `fitToColumns` returns the index at which the text that fits ends
  // (`to`), and that text's width (`used`).
  const skipped = shift > 0 ? fitToColumns(text, 0, shift + 1) : { to: 0, used: 0 };

  // A wide character that would be cut in half is replaced by a blank.
  const isCut = shift > 0 && skipped.to < text.length && skipped.used === shift;
  const from = isCut ? fitToColumns(text, skipped.to, 2).to : skipped.to;
  const gap = isCut ? ' ' : '';
  const width = columns - lead.length - gap.length;
  const fitted = fitToColumns(text, from, width);
  const isEnd = fitted.to >= text.length;
  if (isEnd && omittedBytes === 0)
    return { from, to: fitted.to, prefix: lead + gap, hint: '', blank: width - fitted.used };

  const hidden = text.length - fitted.to + omittedBytes;
  const hasRoomForSize = isEnd && fitted.used + codePointsWidth(formatHiddenSize(hidden)) < width;
  const showsSize = columns >= minColumnsForSizeHint && (hidden >= minBytesForSizeHint || hasRoomForSize);
  const hint = showsSize ? ` ${formatHiddenSize(hidden)}` : '›';
  const part = fitToColumns(text, from, width - hint.length);
  const blank = width - part.used - hint.length;
  return { from, to: part.to, prefix: lead + gap, hint, blank };
}

/** Wraps a line into at most `maxRows` rows, breaking between words where possible. */
export function layOutWrappedRows(shown: LogDisplayText, columns: number, maxRows: number): readonly LogTextRow[] {
  const { text, omittedBytes } = shown;
  const rows: LogTextRow[] = [];
  let from = 0;
  do {
    const prefix = rows.length === 0 ? '' : indent;
    const width = columns - prefix.length;
    const fitted = fitToColumns(text, from, width);
    const isEnd = fitted.to >= text.length;
    if (isEnd && omittedBytes === 0) {
      rows.push({ from, to: fitted.to, prefix, hint: '', blank: width - fitted.used });
      return rows;
    }

    const canWrap = !isEnd && rows.length + 1 < maxRows && fitted.to > from;
    if (!canWrap) {
      const hint = ` ${formatHiddenSize(text.length - fitted.to + omittedBytes)}`;
      const part = fitToColumns(text, from, width - hint.length);
      rows.push({ from, to: part.to, prefix, hint, blank: width - part.used - hint.length });
      return rows;
    }

    const to = breakAt(text, from, fitted.to);
    const used = to === fitted.to ? fitted.used : codePointsWidth(text.slice(from, to));
    rows.push({ from, to, prefix, hint: '', blank: width - used });
    from = skipSpaces(text, to);
  } while (rows.length < maxRows);
  return rows;
}

/** Skips the spaces at a break, which would look like extra indentation. The last character is never skipped. */
function skipSpaces(text: string, from: number): number {
  let at = from;
  while (text[at] === ' ' && at + 1 < text.length) at += 1;
  return at;
}

/** Returns where to break a row: after the last space, unless that leaves a large gap. */
function breakAt(text: string, from: number, to: number): number {
  const space = text.lastIndexOf(' ', to);
  return space > from + (to - from) * 0.7 ? Math.min(to, space + 1) : to;
}

export type LogRowPaintOptions = {
  readonly theme: Theme;
  /** The style for text that has no style of its own. */
  readonly base: Style;
  /** The `[from, to)` ranges of the search matches, in order. */
  readonly matchRanges: readonly (readonly [number, number])[];
  /** Whether the cursor is on this row. The row is then drawn in inverse video, except for search matches. */
  readonly isSelected: boolean;
};

/** Renders a row at exactly the width it was laid out for. */
export function paintLogRow(shown: LogDisplayText, row: LogTextRow, options: LogRowPaintOptions): string {
  const { theme, isSelected } = options;
  const { paint } = theme;
  const faint = isSelected ? paint.inverse : paint.faint;

  const prefix = row.prefix === '' ? '' : faint(row.prefix);
  const text = paintRowText(shown, row, options);
  const blank = ' '.repeat(Math.max(0, row.blank));
  const padding = isSelected ? paint.inverse(blank) : blank;
  const hint = row.hint === '' ? '' : faint(row.hint);
  return prefix + text + padding + hint;
}

/** Splits a row's text wherever a style or a search match begins or ends, and paints the parts. */
function paintRowText({ text, runs }: LogDisplayText, row: LogTextRow, options: LogRowPaintOptions): string {
  const { base, matchRanges } = options;
  let line = '';
  let runIndex = 0;
  let matchIndex = 0;

  for (let at = row.from; at < row.to;) {
    while ((runs[runIndex]?.to ?? Infinity) <= at) runIndex += 1;
    while ((matchRanges[matchIndex]?.[1] ?? Infinity) <= at) matchIndex += 1;

    const styled = runs[runIndex];
    const match = matchRanges[matchIndex];
    const isStyled = styled !== undefined && styled.from <= at;
    const isMatch = match !== undefined && match[0] <= at;
    const styleEnd = isStyled ? styled.to : (styled?.from ?? row.to);
    const matchEnd = isMatch ? match[1] : (match?.[0] ?? row.to);
    const end = Math.min(row.to, styleEnd, matchEnd);

    line += paintPart(text.slice(at, end), isStyled ? styled.style : base, isMatch, options);
    at = end;
  }
  return line;
}

function paintPart(part: string, style: StyledRun['style'], isMatch: boolean, options: LogRowPaintOptions): string {
  const { theme, isSelected } = options;
  const { paint } = theme;
  if (isSelected) return isMatch ? paint.strong(part) : paint.inverse(part);

  const painted = typeof style === 'string' ? paint[style](part) : theme.sgr(part, style.codes);
  return isMatch ? paint.inverse(painted) : painted;
}
