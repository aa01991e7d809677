/** Reads the values in a row, whatever their columns' types. It is pure. */
import type { Row } from '../../systems/kit/relay/rows.ts';
import { hideId, hideUuids } from '../trace/values.ts';

/** A column, or a field of the JSON document in it. `field` may contain the application's data. */
export type Cell = { readonly column: string; readonly field: string; readonly value: string | null };

const maxDepth = 4;
const isoTimes = /\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z| ?[+-]\d\d(?::?\d\d)?)?)?/g;
/** From 2020 to 2039, in seconds since 1970 or a finer unit. */
const unixTimes = /\b(?:1[6-9]|2[01])\d{8}(?:\d{3}){0,3}(?:\.\d+)?\b/g;
const numbers = /-?\d+(?:\.\d+)?/g;

/** PostgreSQL writes bytea in hexadecimal. */
export const decodeBytes = (value: string): string =>
  value.startsWith('\\x') ? Buffer.from(value.slice(2), 'hex').toString('latin1') : value;

function parseDocument(text: string): unknown {
  if (!/^[[{]/.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** A document's size is a cell of its own, so that an append is a step. The keys identify the cells. */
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

/** Replaces what differs in any two requests: the id, other UUIDs, and times. */
export const generalize = (text: string, id: string | undefined): string =>
  hideUuids(hideId(text, id)).replace(isoTimes, '{time}').replace(unixTimes, '{time}');

/** Returns the seconds since 1970, or null if the value is no time. */
export function parseTime(value: string | null): number | null {
  if (value === null || generalize(value, undefined) !== '{time}') return null;
  return /^\d{10}/.test(value) ? Number(value.slice(0, 10)) : Date.parse(value) / 1_000;
}

function subtract(after: string, before: string): number {
  const areWhole = !`${after}${before}`.includes('.');
  return areWhole ? Number(BigInt(after) - BigInt(before)) : Number(after) - Number(before);
}

/** Returns by how much each number in a text has moved, or null if anything else differs. */
export function listSteps(before: string, after: string): number[] | null {
  if (before.replace(numbers, '0') !== after.replace(numbers, '0')) return null;
  const earlier = before.match(numbers) ?? [];
  return (after.match(numbers) ?? []).map((number, index) => subtract(number, earlier[index] ?? '0'));
}
