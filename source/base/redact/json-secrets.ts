/** Masks the secrets in a line of JSON. It stays valid, and all that is not masked keeps its spelling. */
import { jsonValueText } from '../log-formats/scan-json.ts';
import type { Span } from './find-secrets.ts';
import { namesSecretValue } from './secret-words.ts';

/** Captures what precedes a token, the token, and the colon after a key. */
const jsonToken = /([\s,]*)("[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|true|false|null|[{}[\]])(\s*:)?/y;
const noDepth = Number.POSITIVE_INFINITY;

export const looksLikeJson = (line: string): boolean => /^\s*(?:\{\s*"|\[\s*["{[])/.test(line);

/**
 * Passes each string and number through `maskText`, and hides whole values: all under a key that names a secret, and
 * all in one of the `secretParts` that begins at a token. Returns null if the line is not JSON, as when it was cut off.
 */
export function maskJson(
  line: string,
  maskText: (text: string) => string,
  secretParts: readonly Span[],
): string | null {
  const partEnds = new Map(secretParts.map(({ start, end }) => [start, end]));
  let masked = '';
  let copiedEnd = 0;
  let position = 0;
  let hiddenEnd = 0;
  let depth = 0;
  /** The depth of the key whose value is being hidden. */
  let secretDepth = noDepth;

  for (let match = readToken(line, 0); match !== null; match = readToken(line, position)) {
    const { 0: whole, 1: gap = '', 2: token = '', 3: colon } = match;
    const start = position + gap.length;
    position += whole.length;
    hiddenEnd = Math.max(hiddenEnd, partEnds.get(start) ?? 0);
    depth += depthChanges.get(token[0] ?? '') ?? 0;
    if (depth < secretDepth) secretDepth = noDepth;

    const text = decodeToken(token);
    if (text === null) continue;
    const isKey = colon !== undefined;
    if (isKey) secretDepth = updateSecretDepth(secretDepth, depth, text);

    const isHidden = !isKey && (depth >= secretDepth || start < hiddenEnd);
    const shown = isHidden ? '***' : maskText(text);
    if (shown === text) continue;
    masked += line.slice(copiedEnd, start) + JSON.stringify(shown);
    copiedEnd = start + token.length;
  }
  return line.slice(position).trim() === '' ? masked + line.slice(copiedEnd) : null;
}

/** A key ends the value of the previous key in its object, but not that of an outer one. */
function updateSecretDepth(secretDepth: number, depth: number, key: string): number {
  if (depth > secretDepth) return secretDepth;
  return namesSecretValue(key) ? depth : noDepth;
}

const depthChanges = new Map([
  ['{', 1],
  ['[', 1],
  ['}', -1],
  [']', -1],
]);

function readToken(line: string, position: number): RegExpExecArray | null {
  jsonToken.lastIndex = position;
  return jsonToken.exec(line);
}

/** Returns the text of a string or a number, and null for any other token. */
function decodeToken(token: string): string | null {
  if (!token.startsWith('"')) return /^[\d-]/.test(token) ? token : null;
  return jsonValueText(token, 0, token.length);
}
