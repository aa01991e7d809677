/** Selects entries by a request's id or by a field's value. */

import { stripEscapeSequences } from '../ansi.ts';
import type { EntrySelector, FieldValue } from '../types.ts';
import { type LogEntry, withoutNumbers } from './entry.ts';
import { findInlineFields, type LogField } from './fields.ts';
import { isErrorLevel } from './levels.ts';
import { hasFailedStatus } from './summary.ts';

const requestIdName =
  /(?:^|[._-])(?:(?:req|request|correlation|trace|transaction|operation)[._-]?(?:id|uuid)|rid|traceparent)$/i;
/** A UUID, 16 or more hexadecimal digits, or a ULID. */
const idShape =
  /(?<![\w-])(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?=\d*[a-f])[\da-f]{16,32}|0[\dA-HJKMNP-TV-Z]{25})(?![\w-])/i;
/** These have the shape of an id, but outlast a request. */
const lastingName =
  /host|member|cluster|peer|node|container|instance|user|account|tenant|session|version|commit|hash|etag/i;

/** Returns the ids of the entry's request: those that a field's name announces, or else the first value that looks like one. */
export function findRequestIds({ fields, message, body }: LogEntry): readonly string[] {
  // sqlcommenter and Rails put the id in a comment of the statement, which PostgreSQL logs below its error.
  const statements = body.filter((line) => line.includes('/*')).map((line) => line.replace(/\/\*|\*\//g, ' '));
  const named = [...fields, ...statements.flatMap(findInlineFields), ...listIndentedFields(body)]
    .filter(isRequestId)
    .map(toId);
  if (named.length > 0) return [...new Set(named)];

  const candidates = fields.filter(({ name }) => !lastingName.test(name));
  const lasting = fields.filter((field) => !candidates.includes(field)).map(({ value }) => value);
  const whole = candidates.find(({ value }) => idShape.exec(value)?.[0] === value)?.value;
  const inText = stripEscapeSequences(message).matchAll(new RegExp(idShape, 'gi'));
  const id = whole ?? inText.map(([text]) => text).find((text) => !lasting.includes(text));
  return id === undefined ? [] : [id];
}

/** pino-pretty and Node.js's console print an object's fields on lines of their own, as in `  reqId: "…"`. */
const listIndentedFields = (body: readonly string[]): readonly LogField[] =>
  body
    .map((line) => /^ +"?([\w.-]+)"?: ["']?([\w.-]+)["']?,?$/.exec(line))
    .filter((match) => match !== null)
    .map(([, name = '', value = '']) => ({ name, value }));

/** A trace id of zeros means that there is no trace (W3C Trace Context). */
const isRequestId = ({ name, value }: LogField): boolean =>
  requestIdName.test(name) && !/^(?:|-|null|none|undefined|0{8,}|\*{3})$/i.test(value);

/** A traceparent is `VERSION-TRACE-SPAN-FLAGS`, and only its trace is the same in every service. */
const toId = ({ value }: LogField): string => /^00-([\da-f]{32})-/.exec(value)?.[1] ?? value;

/** A counter, such as pino-http's `5` or Fastify's `req-1`, means something only in its own service and field. */
const isCounter = (id: string): boolean => id.length < 6 || /^(?:req-\w{1,4}|\d{1,7})$/.test(id);

/** An entry as a test sees it. `read` is costly. */
export type EntryCandidate = { readonly source: number; readonly text: () => string; readonly read: () => LogEntry };

export type EntryTest = {
  /** An entry can pass only if its logged lines have one of these texts. */
  readonly needles: readonly string[];
  passes(candidate: EntryCandidate): boolean;
};

export function createSelectorTest(selector: EntrySelector): EntryTest {
  if (selector.kind === 'field')
    return { needles: [findNeedle(selector)], passes: ({ read }) => hasFieldValue(read(), selector) };

  const counters = selector.ids.filter(isCounter);
  const patterns = selector.ids
    .filter((id) => !isCounter(id))
    .map((id) => new RegExp(`(?<![a-z\\d])${RegExp.escape(id)}(?![a-z\\d])`, 'i'));
  const hasCounter = (field: LogField): boolean => counters.includes(field.value) && isRequestId(field);
  return {
    needles: selector.ids.map((value) => findNeedle({ name: '', value })),
    passes: ({ source, text, read }) =>
      patterns.some((pattern) => pattern.test(stripEscapeSequences(text()))) ||
      (counters.length > 0 && source === selector.source && read().fields.some(hasCounter)),
  };
}

/** Passes the entries that the mutes hide. Whatever reports a failure is never hidden. */
export function createMuteTest(mutes: readonly FieldValue[]): EntryTest {
  return {
    needles: mutes.map(findNeedle),
    passes({ read }) {
      const entry = read();
      const isFailure = isErrorLevel(entry.level) || entry.error !== null || hasFailedStatus(entry);
      return !isFailure && mutes.some((mute) => hasFieldValue(entry, mute));
    },
  };
}

const toTemplate = (message: string): string => withoutNumbers(stripEscapeSequences(message));

const hasFieldValue = ({ fields, message }: LogEntry, { name, value }: FieldValue): boolean =>
  name === null
    ? toTemplate(message) === toTemplate(value)
    : fields.some((field) => field.name === name && field.value === value);

/** Returns the longest part of a value that every logger writes as it is. Redis's role is logged as one letter. */
function findNeedle({ name, value }: FieldValue): string {
  const parts = name === null ? toTemplate(value).match(/[a-z_]+/gi) : value.match(/[\w.-]+/g);
  return name === 'role' ? '' : (parts?.toSorted((a, b) => b.length - a.length)[0] ?? '');
}
