/**
 * Splits a row into *cells*, its single values, and hides the ids and times in them so that two requests can be
 * compared. A JSON document has a cell for each field. The code is pure.
 */
import type { Row } from '../../systems/contract/relay/rows.ts';
import { hideId, hideTimes, hideUuids, toSeconds } from '../trace/values.ts';

/** A column, or a field of the JSON document in it. `field` may contain the application's data. */
export type Cell = { readonly column: string; readonly field: string; readonly value: string | null };

const maxDepth = 4;

/** PostgreSQL writes bytea in hexadecimal. */
export const decodeBytes = (value: string): string =>
  value.startsWith('\\x') ? Buffer.from(value.slice(2), 'hex').toString('latin1') : value;

/** A JSON reviver that keeps a long number as text, because a double has only 15 reliable digits. */
function keepDigits(_key: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  return typeof value === 'number' && (source.length > 15 || String(value).includes('e')) ? source : value;
}

function parseDocument(text: string): unknown {
  if (!/^[[{]/.test(text)) return text;
  try {
    return JSON.parse(text, keepDigits);
  } catch {
    return text;
  }
}

/**
 * Returns the cells by column and field. The size of each object or array is a cell of its own, with the field `#`, so
 * that appending to it shows as a number that has gone up.
 */
export function listCells(row: Row | null): Map<string, Cell> {
  const cells = new Map<string, Cell>();
  function visit(column: string, path: readonly string[], given: unknown): void {
    const add = (field: string, value: string | null) => cells.set(`${column}\0${field}`, { column, field, value });
    const content = typeof given === 'string' ? parseDocument(decodeBytes(given)) : given;
    if (typeof content !== 'object' || content === null) {
      add(path.join('.'), content === null ? null : String(content));
      return;
    }
    add([...path, '#'].join('.'), String(Object.keys(content).length));
    if (Array.isArray(content) || path.length === maxDepth) add(path.join('.'), JSON.stringify(content));
    else for (const [name, value] of Object.entries(content)) visit(column, [...path, name], value);
  }
  for (const [column, value] of Object.entries(row ?? {})) visit(column, [], value);
  return cells;
}

/**
 * Replaces what differs in any two requests: the request's id, other UUIDs, and times. A number such as 1800000000
 * counts as a time only if `isClock`, which means that the cell is known to follow the time, as `updated_at` does.
 */
export const generalize = (text: string, id: string | undefined, isClock: boolean): string =>
  hideTimes(hideUuids(hideId(text, id)), isClock);

/** Replaces each part of a JSON field's path that may be an id. */
export const generalizeField = (field: string, id?: string): string =>
  generalize(field, id, true).replace(/[^.]*\d[^.]*/g, '?');

/** Returns the seconds since 1970, or null if the value is no time. */
export const parseTime = (value: string | null, isClock: boolean): number | null =>
  value !== null && hideTimes(value, isClock) === '{time}' ? toSeconds(value) : null;
