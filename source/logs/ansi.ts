import { applySgrSequence } from './ansi-style.ts';

/** A run of text in one style. `sgr` holds the parameters that set the style after a reset (`1;31`); '' for none. */
export type AnsiSpan = { readonly text: string; readonly sgr: string };

const esc = 0x1b;
const bell = 0x07;
const cancel = 0x18;
const substitute = 0x1a;
const backslash = 0x5c;

// The 8-bit control characters of ECMA-48 that begin or end a sequence.
const dcs = 0x90;
const sos = 0x98;
const csi = 0x9b;
const stringTerminator = 0x9c;
const osc = 0x9d;
const pm = 0x9e;
const apc = 0x9f;

const sequenceStart = /[\x1b\x90\x98\x9b-\x9f]/;
const nextSequenceStart = new RegExp(sequenceStart, 'g');

/**
 * Splits a line into non-empty spans, removing complete and truncated escape sequences: CSI, OSC (titles, links), DCS,
 * SOS, PM, APC, their 8-bit forms, and two-character escapes. With `keepsStyles`, spans retain colours, bold, faint, italic,
 * underline and inverse, but never blink or conceal. Runs in linear time and stops after `maxLength` code units of text.
 * Other control characters are kept; see sanitize.ts.
 */
export function parseAnsiSpans(
  text: string,
  keepsStyles: boolean,
  maxLength = Number.POSITIVE_INFINITY,
): readonly AnsiSpan[] {
  if (!sequenceStart.test(text))
    return text === '' || maxLength <= 0 ? [] : [{ text: text.slice(0, maxLength), sgr: '' }];

  const pieces: AnsiSpan[] = [];
  let sgr = '';
  let spanText = '';
  let remaining = maxLength;

  for (let at = 0; at < text.length && remaining > 0;) {
    nextSequenceStart.lastIndex = at;
    const start = nextSequenceStart.exec(text)?.index ?? text.length;
    spanText += text.slice(at, Math.min(start, at + remaining));
    remaining -= start - at;
    if (start === text.length) break;

    at = sequenceEnd(text, start);
    // Only a sequence that ends in `m` can set a style.
    if (!keepsStyles || text[at - 1] !== 'm') continue;

    const next = applySgrSequence(sgr, text.slice(start, at));
    if (next === sgr) continue;

    if (spanText !== '') pieces.push({ text: spanText, sgr });
    spanText = '';
    sgr = next;
  }
  if (spanText !== '') pieces.push({ text: spanText, sgr });
  return pieces;
}

export function stripEscapeSequences(text: string): string {
  if (!sequenceStart.test(text)) return text;
  return parseAnsiSpans(text, false)
    .map((piece) => piece.text)
    .join('');
}

/** Returns the index after the sequence at `from`. A truncated sequence ends before the first invalid character. */
function sequenceEnd(text: string, from: number): number {
  let code = text.charCodeAt(from);
  let at = from + 1;
  if (code === esc) {
    code = text.charCodeAt(at);
    const isPrintable = code >= 0x20 && code <= 0x7e;
    if (!isPrintable) return at;

    at += 1;
    if (code < 0x30) {
      // Intermediate characters and a final one, as in ESC ( B.
      while (isInRange(text, at, 0x20, 0x2f)) at += 1;
      return isInRange(text, at, 0x30, 0x7e) ? at + 1 : at;
    }
    code += 0x40; // ESC [ is the same as 0x9b, and so on
  }

  if (code === csi) return controlSequenceEnd(text, at);

  // OSC, DCS, SOS, PM and APC carry a string terminated by ST or (OSC only) BEL. Skip all of it, as a terminal does.
  const hasString = code === osc || code === dcs || code === sos || code === pm || code === apc;
  return hasString ? stringEnd(text, at, code === osc) : at;
}

/** Skips the parameters, the intermediate characters and the final character of a CSI sequence. */
function controlSequenceEnd(text: string, from: number): number {
  let at = from;
  while (isInRange(text, at, 0x30, 0x3f)) at += 1;
  while (isInRange(text, at, 0x20, 0x2f)) at += 1;
  return isInRange(text, at, 0x40, 0x7e) ? at + 1 : at;
}

function stringEnd(text: string, from: number, endsAtBell: boolean): number {
  for (let at = from; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code === stringTerminator || code === cancel || code === substitute || (endsAtBell && code === bell))
      return at + 1;
    if (code === esc) return text.charCodeAt(at + 1) === backslash ? at + 2 : at;
  }
  return text.length;
}

function isInRange(text: string, at: number, low: number, high: number): boolean {
  const code = text.charCodeAt(at);
  return code >= low && code <= high;
}
