import { logIgnoredError } from '../base/debug.ts';
import { isUnknownRecord } from '../base/fields.ts';
import { formatCommand } from '../base/redact/arguments.ts';
import { listOf, objectWith, type Validator, validate } from '../base/validators.ts';
import { platformUndoValidators } from '../platform/faults/undo-steps.ts';
import type { JournalEntry, UndoStep } from '../systems/contract/drills/types.ts';

/** Parses a journal entry, or returns why it is invalid. Strict, because entries decide what is done to containers. */
export function parseJournalEntry(text: string): JournalEntry | string {
  const value = parseJsonOrNull(text);
  if (!isUnknownRecord(value)) return 'invalid journal entry';
  if (typeof value.schema === 'number' && value.schema > 1)
    return `this entry was written by a newer paws-top (schema ${value.schema}); run heal with that version`;
  return isEntry(value) ? value : 'invalid journal entry';
}

const { text, textOrNull, textOrMissing, number, numberOrNull } = validate;

const undoValidators: Readonly<Record<UndoStep['op'], Validator>> = {
  ...platformUndoValidators,
  'redis-settle': objectWith({ name: text, priorities: listOf(objectWith({ member: text, priority: number })) }),
  'patroni-settle': objectWith({ name: text, patch: objectWith({ synchronous_node_count: numberOrNull }) }),
  'revert-restore': objectWith({ name: text, images: listOf(text) }),
  system: objectWith({ system: text, action: text, name: text, data: isUnknownRecord }),
  'clean-ledger': objectWith({
    name: text,
    run: text,
    system: text,
    database: textOrMissing,
    address: textOrMissing,
    table: textOrMissing,
  }),
};

const isUndoStep: Validator = (value) => {
  if (!isUnknownRecord(value) || typeof value.op !== 'string' || !Object.hasOwn(undoValidators, value.op)) return false;
  return undoValidators[value.op as UndoStep['op']](value);
};

const entryValidator = objectWith({
  schema: (value) => value === 1,
  id: text,
  project: text,
  host: textOrNull,
  engine: textOrMissing,
  drill: text,
  what: text,
  createdAt: number,
  deadlineAt: number,
  undo: listOf(isUndoStep),
  failure: textOrMissing,
  folder: textOrMissing,
  containers: (value) => value === undefined || listOf(text)(value),
  ssl: (value) => value === undefined || objectWith({ mode: textOrMissing, rootCert: textOrMissing })(value),
  owner: objectWith({ pid: number, startedAt: text }),
});

const isEntry = (value: unknown): value is JournalEntry => entryValidator(value);

function parseJsonOrNull(source: string): unknown {
  try {
    return JSON.parse(source);
  } catch (error) {
    logIgnoredError('parse a journal entry', error);
    return null;
  }
}

/** Returns the commands that undoing an entry runs, without secrets. */
export const listUndoCommands = ({ undo }: Pick<JournalEntry, 'undo'>): readonly string[] =>
  undo.filter((step) => step.op === 'command').map(({ argv }) => formatCommand(argv));

/** The `drill` field of the entries that actions write. */
export const actionMarker = 'action';

/** How long other processes leave an entry alone while its owner is alive. No action takes nearly this long. */
export const defaultActionMaxMs = 3_600_000;

export const isActionEntry = ({ drill }: Pick<JournalEntry, 'drill'>): boolean => drill === actionMarker;

/** Whether the entry is for a relay (a proxy) in a client's container. A relay changes no member, so it blocks no drill. */
export const isAttachmentEntry = ({ undo }: JournalEntry): boolean => undo.some(({ op }) => op === 'detach');

/** Whether the entry has nothing to undo, or only removes a drill's test writes and the helper that sent them. */
export const isLedgerCleanupEntry = ({ undo }: JournalEntry): boolean =>
  undo.length === 0 || undo.some(({ op }) => op === 'clean-ledger');
