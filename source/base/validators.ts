/** Checks the shape of stored JSON. The journal is read at every start, which is too early to load a schema library. */
import { isUnknownRecord } from './fields.ts';

export type Validator = (value: unknown) => boolean;

const isText: Validator = (value) => typeof value === 'string' && value !== '';

/** A `text` is a string that is not empty. */
export const validate = {
  string: (value) => typeof value === 'string',
  text: isText,
  textOrNull: (value) => value === null || isText(value),
  textOrMissing: (value) => value === undefined || isText(value),
  number: Number.isFinite,
  numberOrNull: (value) => value === null || Number.isFinite(value),
} satisfies Record<string, Validator>;

export const listOf =
  (check: Validator): Validator =>
  (value) =>
    Array.isArray(value) && value.every(check);

export const objectWith =
  (checks: Readonly<Record<string, Validator>>): Validator =>
  (value) =>
    isUnknownRecord(value) && Object.entries(checks).every(([key, check]) => check(value[key]));
