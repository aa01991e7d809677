import type { JournalEntry, UndoStep } from '../../systems/kit/drills/types.ts';

/** Parses a journal entry, or returns why it is invalid. Strict, because entries decide what is done to containers. */
export function parseJournalEntry(text: string): JournalEntry | string {
  const value = parse(text);
  if (!isObject(value)) return 'invalid journal entry';
  if (typeof value.schema === 'number' && value.schema > 1)
    return `this entry was written by a newer paws-top (schema ${value.schema}); run heal with that version`;
  return isEntry(value) ? value : 'invalid journal entry';
}

type JsonObject = Readonly<Record<string, unknown>>;
type Validator = (value: unknown) => boolean;

const text: Validator = (value) => typeof value === 'string' && value !== '';
const textOrNull: Validator = (value) => value === null || text(value);
const number: Validator = (value) => typeof value === 'number' && Number.isFinite(value);
const numberOrNull: Validator = (value) => value === null || number(value);
const textOrMissing: Validator = (value) => value === undefined || text(value);
const listOf =
  (check: Validator): Validator =>
  (value) =>
    Array.isArray(value) && value.every(check);
const shape =
  (checks: Readonly<Record<string, Validator>>): Validator =>
  (value) =>
    isObject(value) && Object.entries(checks).every(([key, check]) => check(value[key]));

const container = shape({ container: text, name: text });
const texts = listOf(text);
const network = shape({ network: text, ipv4: textOrNull, ipv6: textOrNull, aliases: texts, links: texts });
const undos: Readonly<Record<UndoStep['op'], Validator>> = {
  start: container,
  end: container,
  unpause: container,
  'clear-network': container,
  'clear-host': shape({ engine: text, name: text }),
  connect: (value) => container(value) && shape({ networks: listOf(network) })(value),
  'redis-settle': shape({ name: text, priorities: listOf(shape({ member: text, priority: number })) }),
  'patroni-settle': shape({ name: text, patch: shape({ synchronous_node_count: numberOrNull }) }),
  system: shape({ system: text, action: text, name: text, data: isObject }),
  orchestrator: shape({
    name: text,
    data: (value) => isObject(value) && Object.values(value).every((each) => typeof each === 'string'),
  }),
  'clean-ledger': shape({ name: text, run: text, system: text, database: textOrMissing }),
};
const undo: Validator = (value) => {
  if (!isObject(value) || typeof value.op !== 'string' || !Object.hasOwn(undos, value.op)) return false;
  return undos[value.op as UndoStep['op']](value);
};
const entry = shape({
  schema: (value) => value === 1,
  id: text,
  project: text,
  host: textOrNull,
  engine: textOrMissing,
  drill: text,
  what: text,
  createdAt: number,
  deadlineAt: number,
  undo: listOf(undo),
  failure: textOrMissing,
  folder: textOrMissing,
  ssl: (value) => value === undefined || shape({ mode: textOrMissing, rootCert: textOrMissing })(value),
  owner: shape({ pid: number, startedAt: text }),
});

const isEntry = (value: JsonObject): value is JournalEntry & JsonObject => entry(value);

function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function parse(source: string): unknown {
  try {
    return JSON.parse(source);
  } catch {
    return null;
  }
}

/** True if the entry only cleans up a drill's own ledger writes, and the helper that sent them. */
export const isLedgerCleanupEntry = ({ undo }: JournalEntry): boolean =>
  undo.length === 0 || undo.some(({ op }) => op === 'clean-ledger');
