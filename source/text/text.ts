import { clip, displayWidth, sanitizeLine } from '../base/format.ts';
import { singleWidthPattern } from '../base/single-width.ts';

/** Joiners are removed because terminals disagree on the width of a joined emoji, but agree on the widths of its parts. */
const joiners = /\u200b|\u200c|\u200d|\u2060|[\ufe00-\ufe0f]/g;
const defaultMaxLength = 400;

/** Sanitizes untrusted text so that it is safe to print and measure. Very long text is truncated first, to limit the cost. */
export function sanitizeText(text: string, maxLength = defaultMaxLength): string {
  const short = text.length > maxLength ? text.slice(0, maxLength) : text;
  return singleWidthPattern.test(short) ? short : sanitizeLine(short).replace(joiners, '');
}

/** Returns the display width of sanitized text. */
export const widthOf = displayWidth;

/** Truncates sanitized text to at most `columns`, ending in … if it was shortened. */
export function truncateEnd(text: string, columns: number): string {
  if (columns <= 0) return '';
  if (!singleWidthPattern.test(text)) return clip(text, columns);
  return text.length <= columns ? text : `${text.slice(0, columns - 1)}…`;
}

/** Removes the start of the text so that it fits in `columns`. This keeps the cursor of a text input visible. */
export function truncateStart(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;

  const letters = [...text];
  let from = letters.length;
  let room = columns - 1;
  while (from > 0) {
    room -= widthOf(letters[from - 1] ?? '');
    if (room < 0) break;
    from -= 1;
  }
  return `…${letters.slice(from).join('')}`;
}

/**
 * Returns a short form for the names that would look alike if their ends were cut off. These are cut in the part that
 * they share instead: `billing-wo…-emails`, `billing-w…-reports`.
 */
export function shortenSimilarNames(names: readonly string[], columns: number): ReadonlyMap<string, string> {
  const shortened = new Map<string, string>();
  // Measuring wide characters is slow, and Docker and Kubernetes allow none in a name.
  const tooLong = new Set(names.filter((name) => name.length > columns && singleWidthPattern.test(name)));
  const half = Math.floor(columns / 2);
  for (const similar of Map.groupBy(tooLong, (name) => name.slice(0, half)).values()) {
    const cutAtEnd = new Set(similar.map((name) => truncateEnd(name, columns)));
    if (cutAtEnd.size === similar.length || columns < 4) continue;

    // Keep the part in which the names differ, and shorten that too if needed. Two columns stay for the shared start.
    const start = findDistinctStart(similar, half);
    const ends = shortenSimilarNames(
      similar.map((name) => name.slice(start)),
      columns - 2,
    );
    for (const name of similar) {
      const end = ends.get(name.slice(start)) ?? truncateEnd(name.slice(start), columns - 2);
      shortened.set(name, truncateEnd(name, columns - end.length) + end);
    }
  }
  return shortened;
}

/** Returns the index at which the names differ, or that of a separator up to `maxShared` characters before it. */
function findDistinctStart(names: readonly string[], maxShared: number): number {
  let shared = '';
  for (const letter of names[0] ?? '') {
    if (!names.every((name) => name.startsWith(shared + letter))) break;
    shared += letter;
  }
  const lastWord = /[-_.][^-_.]*$/.exec(shared)?.[0] ?? '';
  return shared.length - (lastWord.length <= maxShared ? lastWord.length : 0);
}

/** Pads or truncates sanitized text to exactly `columns`. */
export function padToWidth(text: string, columns: number, align: 'left' | 'right' = 'left'): string {
  const fitted = truncateEnd(text, columns);
  const blank = ' '.repeat(Math.max(0, columns - widthOf(fitted)));
  return align === 'left' ? fitted + blank : blank + fitted;
}

/** A long word is `split` on the screen, where no line may be wider. In other output, it is better to `keep` it whole. */
type LongWords = 'split' | 'keep';

/** Wraps sanitized text into lines of at most `columns`, breaking between words where possible. */
export function wrapText(text: string, columns: number, longWords: LongWords = 'split'): string[] {
  if (columns <= 1 && longWords === 'split') return [text];

  const lines: string[] = [];
  let rest = text;
  do {
    const end = findLineEnd(rest, columns, longWords);
    lines.push(end < rest.length ? rest.slice(0, end).trimEnd() : rest);
    rest = rest.slice(end).trimStart();
  } while (rest !== '');
  return lines;
}

function findLineEnd(text: string, columns: number, longWords: LongWords): number {
  const { to } = fitToColumns(text, 0, columns);
  if (to === text.length) return to;

  if (longWords === 'split') {
    // Break inside a word if breaking at the space would leave the line mostly empty.
    const space = text.lastIndexOf(' ', to - 1);
    return space > columns / 3 ? space : to;
  }
  const spaces = [text.lastIndexOf(' ', to), text.indexOf(' ', to + 1)];
  return spaces.find((space) => space > 0) ?? text.length;
}

/** Matches an escape sequence for a style, such as `ESC[1;31m`, or for a hyperlink (OSC 8). */
const escapePattern = /(\x1b\[[\d;]*m|\x1b\]8;[^\x07]*\x07)/;

/** Cuts a styled line to the columns [from, to). All escape sequences are kept, so that no style is left open. */
export function sliceStyledLine(line: string, from: number, to: number): string {
  if (line === '' || to <= from) return ' '.repeat(Math.max(0, to - from));

  let column = 0;
  /** Keeps the text within the range. A wide character that the range cuts in two becomes a space. */
  function keepInRange(text: string): string {
    const start = column;
    const end = start + widthOf(text);
    const isInside = start >= from && end <= to;
    const letters = isInside ? [] : [...text];
    if (letters.length > 1) return letters.map(keepInRange).join('');
    column = end;
    return isInside ? text : ' '.repeat(Math.max(0, Math.min(end, to) - Math.max(start, from)));
  }
  const parts = line.split(escapePattern).map((part) => (part.startsWith('\x1b') ? part : keepInRange(part)));
  return parts.join('') + ' '.repeat(Math.max(0, to - Math.max(from, column)));
}

/** Matches printable ASCII, where each UTF-16 code unit takes one column. */
const asciiPattern = /^[ -~]*$/;

/**
 * Measures how much sanitized text, starting at index `from`, fits in `columns`. Returns the end index and the width
 * used. A double-width character is never split, so one column may stay unused. Takes time proportional to `columns`.
 */
export function fitToColumns(text: string, from: number, columns: number): Readonly<{ to: number; used: number }> {
  const candidate = text.slice(from, from + columns + 1);
  if (asciiPattern.test(candidate)) {
    const to = Math.min(text.length, from + Math.max(0, columns));
    return { to, used: to - from };
  }

  let to = from;
  let used = 0;
  while (to < text.length) {
    const code = text.codePointAt(to) ?? 0;
    const width = measureCodePoint(code);
    if (used + width > columns) break;
    used += width;
    to += code > 0xffff ? 2 : 1;
  }
  return { to, used };
}

/** Returns the display width of sanitized text, summed per code point; sanitized text has no joined sequences. */
export const codePointsWidth = (text: string): number =>
  asciiPattern.test(text) ? text.length : fitToColumns(text, 0, Number.MAX_SAFE_INTEGER).used;

const widthCache = new Map<number, number>();

function measureCodePoint(code: number): number {
  // Common ranges need no lookup. Everything before the combining marks is narrow.
  if (code < 0x300) return 1;
  // Hiragana and Katakana.
  if ((code >= 0x3041 && code <= 0x3096) || (code >= 0x30a0 && code <= 0x30ff)) return 2;
  // CJK ideographs and Hangul syllables.
  if ((code >= 0x4e00 && code <= 0x9fff) || (code >= 0xac00 && code <= 0xd7a3)) return 2;
  // Hangul vowels and final consonants share the cell of the preceding consonant.
  if (code >= 0x1160 && code <= 0x11ff) return 0;

  const cached = widthCache.get(code);
  if (cached !== undefined) return cached;
  if (widthCache.size > 5_000) widthCache.clear();
  const columns = displayWidth(String.fromCodePoint(code));
  widthCache.set(code, columns);
  return columns;
}
