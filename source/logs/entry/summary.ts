/** Puts an entry on one row. The method, path, status and duration of a request come first. */
import { plural } from '../../base/format.ts';
import { formatHeadline, isErrorField, type LogEntry } from './entry.ts';
import type { LogField } from './fields.ts';

/** Its texts are not sanitized. `fields` is like `user=42 path="/a b"`, and `more` like `+40 lines`; both may be ''. */
export type EntrySummary = { readonly message: string; readonly fields: string; readonly more: string };

type FieldPattern = readonly [name: RegExp, value: RegExp];

/** pino-http nests its fields in `req` and `res`, and Caddy in `request`. */
const named = (names: string): RegExp => new RegExp(`^(?:(?:req|res|request|response|http)[._])?(?:${names})$`, 'i');

/** For each part of a request, the patterns that a field's name and value must match. */
const patterns = {
  method: [named('method'), /^[A-Z]{3,7}$/],
  path: [named('url|uri|path'), /^(\/|https?:)/],
  // django-structlog puts the method and the path in one field: `GET /orders`.
  methodAndPath: [/^request$/, /^[A-Z]{3,7} \//],
  status: [named('status(_?code)?'), /^[1-5]\d\d$/],
  // A fallback for `status`, because `code` may also be an application's own error code.
  code: [named('code'), /^[1-5]\d\d$/],
  duration: [named('(response_?time|duration|latency|elapsed|took)(_?ms|_s|_seconds)?'), /^\d[\w.µ+-]*$/],
} as const satisfies Record<string, FieldPattern>;

const findField = ({ fields }: LogEntry, [name, value]: FieldPattern): LogField | undefined =>
  fields.find((field) => value.test(field.value) && name.test(field.name));

/** Whether the entry reports a request that was answered with 5xx. */
export const hasFailedStatus = (entry: LogEntry): boolean =>
  findField(entry, patterns.status)?.value.startsWith('5') ??
  /\b[A-Z]{3,7} \/\S*(?: HTTP\S+)? 5\d\d\b/.test(entry.message);

/** Returns where the status begins in the shown text of such an entry, or -1. */
export const findFailedStatus = (text: string): number => text.search(/(?<=^| )5\d\d\b/);

/** `skippedLines` are those of the entry that were not read. */
export function summarizeEntry(entry: LogEntry, skippedLines = 0): EntrySummary {
  const request = entry.firstLine.format === 'record' ? listRequestFields(entry) : [];
  const parts = request.map((field) =>
    patterns.duration[0].test(field.name) ? formatDuration(field, entry) : field.value,
  );
  const isInHeadline = (field: LogField): boolean => field.value === entry.error && isErrorField(field);
  const rest = entry.fields.filter((field) => !field.isMinor && !request.includes(field) && !isInHeadline(field));
  const isNested = ({ name }: LogField): number => Number(name.includes('.'));
  const headline = formatHeadline(entry);
  return {
    message: parts.length === 0 ? headline : `${parts.join(' ')}  ${headline}`.trimEnd(),
    fields: rest
      .sort((a, b) => isNested(a) - isNested(b))
      .map(formatField)
      .join(' '),
    more: entry.body.length === 0 ? '' : `+${plural(entry.body.length + skippedLines, 'line')}`,
  };
}

/** Returns the text of the entry's row, without its count of further lines. */
export const joinSummary = ({ message, fields }: EntrySummary): string =>
  message === '' || fields === '' ? message + fields : `${message}  ${fields}`;

/** A list needs no quotes, because its brackets delimit it. */
export const formatField = ({ name, value, isJson }: LogField): string =>
  value === '' || (value.includes(' ') && !isJson) ? `${name}="${value}"` : `${name}=${value}`;

function listRequestFields(entry: LogEntry): readonly LogField[] {
  const combined = findField(entry, patterns.methodAndPath);
  const request = combined ? [combined] : [findField(entry, patterns.method), findField(entry, patterns.path)];
  const status = findField(entry, patterns.status) ?? findField(entry, patterns.code);
  const duration = findField(entry, patterns.duration);
  // Fastify logs the response on a line of its own, with `res.statusCode` and `responseTime`.
  const isResponse = status?.name.startsWith('res') && duration !== undefined;
  const isRequest = !request.includes(undefined);
  return isRequest || isResponse ? [...request, status, duration].filter((field) => field !== undefined) : [];
}

/** Formats a duration as `12 ms`. If its unit is unknown, it is shown with the field's name: `latency=12`. */
function formatDuration({ name, value }: LogField, { firstLine }: LogEntry): string {
  if (Number.isNaN(Number(value))) return value; // it has a unit already, as in `1.2ms`
  // pino-http's responseTime is in ms.
  const isMs = /ms$|^responseTime$/i.test(name);
  // A measured time is hardly ever whole seconds, so an integer is in a unit that the application chose.
  const isSeconds = /_s(econds)?$/.test(name) || (firstLine.countsSeconds === true && !/^\d+$/.test(value));
  if (!isMs && !isSeconds) return `${name}=${value}`;
  const ms = Number(value) * (isMs ? 1 : 1_000);
  return `${ms < 10 ? Number(ms.toPrecision(2)) : Math.round(ms)} ms`;
}
