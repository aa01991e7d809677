/** Tracks the text style that ANSI SGR (Select Graphic Rendition) sequences such as `ESC[1;31m` set. */

/** The supported text attributes. Colours are SGR parameters (`31`, `48;5;208`); '' is the terminal's default. */
type Style = {
  readonly foreground: string;
  readonly background: string;
  /** The active attributes among 1 bold, 2 faint, 3 italic, 4 underline and 7 inverse. */
  readonly on: readonly number[];
};

const unstyled: Style = { foreground: '', background: '', on: [] };

const underline = 4;
const doubleUnderline = 21;
/** The codes that are followed by a palette index or an RGB colour. */
const extendedColour = { foreground: 38, background: 48, underline: 58 } as const;

const supportedAttributes = new Set([1, 2, 3, 4, 7]);
/** Maps each code to the attributes that it turns off. */
const resetCodes = new Map([
  [22, [1, 2]],
  [23, [3]],
  [24, [4]],
  [27, [7]],
]);
/** The number of values that follow each extended colour mode: a palette index, or red, green and blue. */
const valueCountByColourMode = new Map([
  ['5', 1],
  ['2', 3],
]);
const sgrPattern = /^(?:\x1b\[|\x9b)([\d;:]*)m$/;
/** No realistic SGR sequence is longer than this. */
const maxSequenceLength = 128;
/** Caches the results of `applySgrSequence` by its two arguments. */
const transitionCache = new Map<string, string>();
const maxCachedTransitions = 1000;

/**
 * Applies an escape sequence to the style `sgr` and returns the new style as normalized SGR parameters (relative to a
 * reset; '' for none). Returns `sgr` unchanged if the sequence is not SGR or is too long.
 */
export function applySgrSequence(sgr: string, sequence: string): string {
  if (sequence.length > maxSequenceLength) return sgr;

  const transition = sgr + sequence;
  let after = transitionCache.get(transition);
  if (after === undefined) {
    const parameters = sgrPattern.exec(sequence)?.[1];
    after = parameters === undefined ? sgr : combineSgr(sgr, parameters);
    if (transitionCache.size > maxCachedTransitions) transitionCache.clear();
    transitionCache.set(transition, after);
  }
  return after;
}

function combineSgr(current: string, added: string): string {
  const style = applySgr(unstyled, current);
  return formatSgr(applySgr(style, added));
}

const formatSgr = (style: Style): string =>
  [...style.on, style.foreground, style.background].filter((part) => part !== '').join(';');

function applySgr(style: Style, parameters: string): Style {
  let next = style;
  const parts = parameters.split(';');
  while (parts.length > 0) next = applyNextAttribute(next, parts);
  return next;
}

/** Removes one attribute and its arguments from the front of `parts`, and applies it. */
function applyNextAttribute(style: Style, parts: string[]): Style {
  const [first = '', ...subparameters] = (parts.shift() ?? '').split(':');
  const code = Number(first);
  if (code === 0) return unstyled;

  if (code === extendedColour.foreground || code === extendedColour.background || code === extendedColour.underline) {
    // A colour is written as `38:5:208` or `38;5;208`. An underline colour is consumed, but not applied.
    const isColonForm = subparameters.length > 0;
    const colour = takeExtendedColour(isColonForm ? subparameters : parts, isColonForm);
    if (colour === null || code === extendedColour.underline) return style;

    const parameters = `${code};${colour}`;
    return code === extendedColour.foreground
      ? { ...style, foreground: parameters }
      : { ...style, background: parameters };
  }

  // `4:0` means no underline.
  if (code === underline && subparameters[0] === '0') return removeAttributes(style, [underline]);
  if (code === doubleUnderline) return addAttribute(style, underline);
  if (supportedAttributes.has(code)) return addAttribute(style, code);
  const attributesToReset = resetCodes.get(code);
  if (attributesToReset !== undefined) return removeAttributes(style, attributesToReset);

  return applyBasicColour(style, code);
}

/** Applies one of the 16 basic colours or the default colour. Other codes change nothing. */
function applyBasicColour(style: Style, code: number): Style {
  if (code === 39) return { ...style, foreground: '' };
  if (code === 49) return { ...style, background: '' };
  if ((code >= 30 && code <= 37) || (code >= 90 && code <= 97)) return { ...style, foreground: String(code) };
  if ((code >= 40 && code <= 47) || (code >= 100 && code <= 107)) return { ...style, background: String(code) };
  return style;
}

const addAttribute = (style: Style, code: number): Style =>
  style.on.includes(code) ? style : { ...style, on: [...style.on, code].sort((a, b) => a - b) };

const removeAttributes = (style: Style, codes: readonly number[]): Style => ({
  ...style,
  on: style.on.filter((code) => !codes.includes(code)),
});

/** Consumes a colour (`5;208` or `2;255;128;0`) from `parts`; null if invalid. The colon form may include a colour space. */
function takeExtendedColour(parts: string[], isColonForm: boolean): string | null {
  const colourMode = parts.shift() ?? '';
  const count = valueCountByColourMode.get(colourMode) ?? 0;
  if (isColonForm && count === 3 && parts.length > 3) parts.shift();

  const values = parts.splice(0, count).map((part) => (part === '' ? 0 : Number(part)));
  const isValid = values.length === count && count > 0 && values.every((value) => value <= 255);
  return isValid ? [colourMode, ...values].join(';') : null;
}
