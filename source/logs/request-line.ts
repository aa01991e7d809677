/** Prepares a log line for display. The method, path, status and duration of a JSON request log come first. */
import { forEachJsonPair, jsonValueText } from '../base/log-formats/scan-json.ts';
import { type ParsedLogLine, parseLogLine } from './parse-line.ts';

/** pino-http nests its fields in `req` and `res`, and Caddy in `request`. */
const nestingKeys = new Set(['req', 'res', 'request', 'response', 'http']);

type Field = readonly [name: string, value: string];
type FieldPattern = readonly [name: RegExp, value: RegExp];

/** For each part of a request, the patterns that a JSON field's name and value must match. */
const patterns = {
  method: [/^(http[._]|request_)?method$/, /^[A-Z]{3,7}$/],
  path: [/^(http[._]|request_)?(url|uri|path)$/, /^(\/|https?:)/],
  // django-structlog puts the method and the path in one field: `GET /orders`.
  methodAndPath: [/^request$/, /^[A-Z]{3,7} \//],
  status: [/^(http[._])?status(_?code)?$/i, /^[1-5]\d\d$/],
  // A fallback for `status`, because `code` may also be an application's own error code.
  code: [/^(http[._])?code$/i, /^[1-5]\d\d$/],
  duration: [/^(response_?time|duration|latency|elapsed|took)(_?ms|_s|_seconds)?$/i, /^\d[\w.µ+-]*$/],
} as const satisfies Record<string, FieldPattern>;

/** The time as Go's `log` package and nginx write it: `2027/01/04 23:28:49 `, with optional microseconds. */
const goTimestamp = /^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d(?:\.\d{6})? (?=\S)/;

/** Like `parseLogLine`, but drops a `goTimestamp`, and a request's message begins like `GET /orders 404 2 ms`. */
export function parseForDisplay(text: string): ParsedLogLine {
  const line = parseLogLine(text);
  if (line.format !== 'json') return { ...line, message: line.message.replace(goTimestamp, '') };

  const nested = line.fields.filter(([name, value]) => nestingKeys.has(name) && value.startsWith('{'));
  const all = [...line.fields, ...nested.flatMap(([, value]) => listFields(value))];
  const find = ([name, value]: FieldPattern) => all.find((field) => name.test(field[0]) && value.test(field[1]));
  const combined = find(patterns.methodAndPath);
  const request = combined ? [combined] : [find(patterns.method), find(patterns.path)];
  const status = find(patterns.status) ?? find(patterns.code);
  const duration = find(patterns.duration);
  // Fastify logs the response on a line of its own, with `res.statusCode` and `responseTime`.
  const hasNestedStatus = status !== undefined && !line.fields.includes(status);
  const isResponse = hasNestedStatus && duration !== undefined;
  const isRequest = !request.includes(undefined);
  if (!isRequest && !isResponse) return line;

  const leading = [...request, status, duration].filter((field) => field !== undefined);
  const summary = leading.map((field) => (field === duration ? formatDuration(field, text) : field[1])).join(' ');
  const rest = line.fields.filter((field) => !leading.includes(field) && !nested.includes(field));
  return { ...line, message: `${summary}  ${line.message}`.trimEnd(), fields: [...rest, ...nested] };
}

function listFields(json: string): readonly Field[] {
  const fields: Field[] = [];
  forEachJsonPair(json, (key, from, to) => {
    fields.push([key, jsonValueText(json, from, to)]);
    return false;
  });
  return fields;
}

/** Formats a duration as `12 ms`. If its unit is unknown, it is shown with the field's name: `latency=12`. */
function formatDuration([name, value]: Field, line: string): string {
  if (Number.isNaN(Number(value))) return value; // it has a unit already, as in `1.2ms`
  // pino-http's responseTime is in ms. zap's production encoder, which Caddy uses, writes durations and `ts` in seconds.
  const isMs = /ms$|^responseTime$/i.test(name);
  // A measured time is hardly ever whole seconds, so an integer is in a unit that the application chose.
  const isZapDuration = !/^\d+$/.test(value) && /"ts": ?\d{10}\./.test(line);
  const isSeconds = /_s(econds)?$/.test(name) || isZapDuration;
  if (!isMs && !isSeconds) return `${name}=${value}`;
  const ms = Number(value) * (isMs ? 1 : 1_000);
  return `${ms < 10 ? Number(ms.toPrecision(2)) : Math.round(ms)} ms`;
}
