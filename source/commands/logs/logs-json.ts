import { readLogEntry } from '../../logs/entry/entry.ts';
import type { LogField } from '../../logs/entry/fields.ts';
import { parseFirstLine } from '../../logs/entry/first-line.ts';
import { toJsonLogLine } from '../../logs/json-line.ts';
import { decodeLogLine, type QueuedEntry } from './logs-entries.ts';
import type { LogSourceRegistry } from './logs-sources.ts';
import type { LogFormatter } from './logs-text.ts';

/** jq 1.7 refuses a document that is nested more than 256 deep. */
const maxDepth = 100;

/**
 * JSON Lines format, as in files saved from the UI, plus each line's message and fields. An entry's first line also has
 * its `error` and its `body`, and its further lines have `continues`.
 */
export function createJsonLogFormatter(sources: LogSourceRegistry): LogFormatter {
  function formatEntry({ lines, level, isFragment }: QueuedEntry): string {
    const texts = lines.map(decodeLogLine);
    const entry = isFragment ? null : readLogEntry(texts);
    return lines
      .map(({ at, kind, cut, source }, index) => {
        const text = texts[index] ?? '';
        const first = index === 0 ? entry : null;
        const { message, fields } = first?.firstLine ?? parseFirstLine(text);
        const object = {
          ...toJsonLogLine({ at, kind, cut, text, level }, sources.get(source)),
          message,
          error: first?.error ?? undefined,
          body: first?.body.length ? first.body : undefined,
          continues: first === null ? true : undefined,
        };
        // The values are inserted as they were logged, because parsing would round a large number.
        return `${JSON.stringify(object).slice(0, -1)},"fields":{${fields.map(formatField).join(',')}}}\n`;
      })
      .join('');
  }
  return (entries) => Buffer.from(entries.map(formatEntry).join('').replace(eightBitControls, escapeForJson));
}

const formatField = ({ name, value, isJson }: LogField): string =>
  `${JSON.stringify(name)}:${isJson && isValidJson(value) ? value.replace(/[\r\n]/g, ' ') : JSON.stringify(value)}`;

function isValidJson(text: string): boolean {
  try {
    return isShallow(JSON.parse(text), maxDepth);
  } catch {
    // Python writes NaN, for example. Such a value becomes a string.
    return false;
  }
}

const isShallow = (value: unknown, depth: number): boolean =>
  typeof value !== 'object' ||
  value === null ||
  (depth > 0 && Object.values(value).every((inner) => isShallow(inner, depth - 1)));

/** `JSON.stringify` leaves these as they are, and a terminal takes some for the start of an escape sequence. */
const eightBitControls = /[\x80-\x9f]/g;
const escapeForJson = (control: string): string => `\\u00${control.charCodeAt(0).toString(16)}`;
