/**
 * Learns from clean requests, which met no fault, which writes a request makes, which of their values are constant, and
 * what they are for. In `UPDATE stock SET sold = 8 WHERE id = 3`, the *target* is `stock`, the *selector* is 3, and the
 * stored value is 8. Only a write to Redis has an `exactKey`. "The id" is the unique value that each request carries.
 */

import { computedValue, timeValue } from '../../systems/contract/relay/effects.ts';
import { type Loop, learnLoop } from './loops.ts';
import {
  findPurposeByName,
  holdsJobResults,
  holdsLogins,
  isActivityColumn,
  maxRateWindowMs,
  type WritePurpose,
} from './purpose.ts';
import { areEqual, listAllValues, listStoredWrites, nameObject, type RequestTrace, type Write } from './stored.ts';
import { idValue } from './values.ts';

export type ExpectedWrite = {
  /** The write as one clean request made it. */
  readonly example: Write;
  readonly purpose: WritePurpose;
  /** A difference in this write can fail a trial. That holds for `data`; see `markJudged` for the other purposes. */
  readonly isJudged: boolean;
  /** Every clean request made this write. */
  readonly isRequired: boolean;
  /** Every clean request made the same number of such writes. If not, this entry stands for all of them. */
  readonly isRegular: boolean;
  /** The values of the selector, and then the stored values. An entry is null if it varies between clean requests. */
  readonly constants: readonly (string | null)[];
  /** The same write in the next clean request, which shows how its numbers move. */
  readonly successor: Write;
  /** How often, and in what way, one clean request repeats the write. */
  readonly loop: Loop;
  /** The number of affected rows; null if it varies. */
  readonly rows: number | null;
  /** The write's transaction carries the id, so a late repetition can be told from the next request's write. */
  readonly isTraceable: boolean;
};

/**
 * Returns how often a clean request runs the write with this key. `writes` has one entry for each run, except that a
 * write whose count varies has a single entry.
 */
export const countUsualRuns = (writes: readonly ExpectedWrite[], key: string): number =>
  writes.filter(({ example }) => example.key === key).length;

export const hasGuessedPurpose = ({ purpose }: ExpectedWrite): boolean =>
  purpose === 'cache' || purpose === 'bookkeeping';

/** Whether the write sets nothing but times such as `last_seen`. */
export const recordsActivity = ({ action, columns, values }: Write): boolean =>
  action === 'set' &&
  columns.length > 0 &&
  values.length > 0 &&
  columns.every(isActivityColumn) &&
  values.every((value) => value === timeValue);

/** Whether the write only records a time of use. An ORM may write a session's or a token's whole row for that. */
function isBookkeeping(write: Write, isConstant: boolean): boolean {
  if (recordsActivity(write)) return true;
  if (!holdsLogins(write.target)) return false;
  if (write.action !== 'set' || !write.values.some((value) => value.includes(timeValue))) return false;
  return isConstant && !listAllValues(write).some((value) => value.includes(idValue) || value === computedValue);
}

/** Whether a request removes what it has added, as with a job or a lock. `writes` are its writes to one table or key. */
function isTransient(writes: readonly Write[]): boolean {
  const added = writes.find(({ action, columns }) => action === 'add' || (action === 'set' && columns.length === 0));
  const removed = writes.findLast(({ action }) => action === 'remove');
  if (added === undefined || removed === undefined) return false;
  const isRedis = removed.exactKey !== undefined;
  const isByWorker = removed.statement.connection !== added.statement.connection;
  // A worker's blocking Redis command is sent before the job that it receives, so the order does not count there.
  if (isRedis && isByWorker) return true;
  const countRows = (wanted: Write['action']): number =>
    writes.filter(({ action }) => action === wanted).reduce((sum, { rows }) => sum + (rows ?? 1), 0);
  // A table that gains more rows than it loses holds data.
  if (!isRedis && countRows('add') > countRows('remove')) return false;
  // A request that adds its own row and removes another one, such as the oldest, leaves data.
  const isSameField =
    added.selector.length > 1 &&
    writes.some((write) => write.action === 'remove' && areEqual(write.selector, added.selector));
  const isSameItem = isByWorker || isSameField || removed.statement.carriesId === added.statement.carriesId;
  return isSameItem && removed.statement.number > added.statement.number;
}

/** Whether one request's `writes` to a key suggest a cache or a rate limit. Items that add up, as in a cart, do not. */
function isExpiringCopy(writes: readonly Write[]): boolean {
  const expiry = writes.find(({ expires }) => expires);
  if (expiry === undefined || writes.some(({ action }) => action === 'add')) return false;
  if (!writes.some(({ action }) => action === 'adjust')) return true;
  // The key is a counter (INCR and EXPIRE), which is a rate limit only if it expires soon.
  const ttlMs = Number(expiry.values[0]) * (expiry.verb === 'PEXPIRE' ? 1 : 1_000);
  return ttlMs <= maxRateWindowMs;
}

/**
 * `accepted` has the user's patterns for the tables and keys whose differences do not matter. `ofTables` has, by table
 * id, the purposes that were learned from the changed rows.
 */
type PurposeContext = { readonly accepted: readonly string[]; readonly ofTables: ReadonlyMap<string, WritePurpose> };

/** Tells what a write is for, from its target's name, its changed rows, and the other writes of its `request`. */
function findPurpose(
  write: Write,
  request: readonly Write[],
  isConstant: boolean,
  context: PurposeContext,
): WritePurpose {
  const related = request.filter((other) => nameObject(other) === nameObject(write));
  const object = { name: write.target, exactKey: write.exactKey && write.selector[0] };
  const traits = { isExpiringCopy: isExpiringCopy(related), isCounter: write.verb === 'INCR' };
  const byName = findPurposeByName(object, context.accepted, traits);
  const byRows = (write.statement.tables ?? []).map((tableId) => context.ofTables.get(tableId) ?? byName);
  const purpose = byRows.includes('data') ? 'data' : (byRows[0] ?? byName);
  if (byName === 'accepted' || purpose === 'accepted') return 'accepted';

  const polls = related.filter(({ statement }) => statement.deliversJob);
  const isPoll = write.action !== 'add' && polls.some(({ key }) => key === write.key);
  // A function may have added the job, so that no INSERT matches its DELETE.
  const removesJob = write.verb === 'DELETE' && polls.length > 0;
  if (isPoll || removesJob || isTransient(related)) return 'transient';
  if (purpose !== 'data') return purpose;
  return isBookkeeping(write, isConstant) ? 'bookkeeping' : 'data';
}

/** `samples` are the same write in different requests. */
function describeSamples(example: Write, samples: readonly Write[]) {
  const valueLists = samples.map(listAllValues);
  const isConstant = (value: string, index: number): boolean => valueLists.every((list) => list[index] === value);
  return {
    constants: listAllValues(example).map((value, index) => (isConstant(value, index) ? value : null)),
    successor: samples[1] ?? example,
    rows: samples.every(({ rows }) => rows === example.rows) ? example.rows : null,
  };
}

/**
 * The purposes by importance. Differences are judged down to the first group that has a write in every request. So a
 * cache counts only if the request stores no data.
 */
const judgedPurposes: readonly (readonly WritePurpose[])[] = [
  ['data', 'accepted'],
  ['cache', 'transient'],
  ['bookkeeping'],
];

type LearnedWrite = Omit<ExpectedWrite, 'isJudged'>;

/** Whether data is stored after the job. If not, as when the worker sends a mail, the job is the only sign of that work. */
function leadsToData({ example }: LearnedWrite, writes: readonly LearnedWrite[]): boolean {
  const related = writes.filter((other) => nameObject(other.example) === nameObject(example));
  const delivery = related.find((other) => other.example.statement.deliversJob) ?? related[0];
  const later = writes
    .slice(delivery === undefined ? 0 : writes.indexOf(delivery))
    .filter((write) => !holdsJobResults(write.example.target));
  return later.some(({ purpose, isRequired }) => isRequired && (purpose === 'data' || purpose === 'accepted'));
}

/** Whether the write only notes a job in progress, in a key beside the queue, as Celery does in `unacked`. */
function tracksDelivery({ example }: LearnedWrite, writes: readonly LearnedWrite[]): boolean {
  const deliveries = writes
    .map((write) => write.example)
    .filter(({ action, statement }) => action === 'remove' && statement.deliversJob);
  const isHashOrSortedSet = example.exactKey !== undefined && /^[HZ]/.test(example.verb);
  return isHashOrSortedSet && deliveries.length > 0 && deliveries.every(({ target }) => target !== example.target);
}

function markJudged(writes: readonly LearnedWrite[]): ExpectedWrite[] {
  const lastJudgedGroup = judgedPurposes.findIndex((group) =>
    writes.some(({ purpose, isRequired }) => isRequired && group.includes(purpose)),
  );
  const judged = judgedPurposes.slice(0, Math.max(0, lastJudgedGroup) + 1).flat();
  function isJudged(write: LearnedWrite): boolean {
    // A job or a lock is judged only if it is the sole sign of its work.
    if (write.purpose === 'transient' && write.isRegular)
      return !leadsToData(write, writes) && !tracksDelivery(write, writes);
    return write.purpose !== 'accepted' && judged.includes(write.purpose);
  }
  return writes.map((write) => ({ ...write, isJudged: isJudged(write) }));
}

/** Learns the writes of the clean requests in `traces`, and returns them in the order in which they were first seen. */
export function learnWrites(
  traces: readonly RequestTrace[],
  accepted: readonly string[],
  ofTables: PurposeContext['ofTables'],
): ExpectedWrite[] {
  const requests = traces.map(listStoredWrites);
  const requestsByKey = requests.map((writes) => Map.groupBy(writes, ({ key }) => key));
  const carriers = traces.flatMap(({ statements }) => statements.filter(({ carriesId }) => carriesId));
  const traceable = new Set(carriers.map(({ transaction }) => transaction));
  const learned: LearnedWrite[] = [];

  for (const key of new Set(requests.flat().map((write) => write.key))) {
    // Each clean request has one list, with its runs of this write.
    const lists = requestsByKey.map((byKey) => byKey.get(key) ?? []);
    const isRegular = lists.every(({ length }) => length === lists[0]?.length);
    const isRequired = lists.every(({ length }) => length > 0);
    const request = requests[lists.findIndex(({ length }) => length > 0)] ?? [];
    const loop = learnLoop(lists);
    const examples = isRegular ? (lists[0] ?? []) : lists.flat().slice(0, 1);

    for (const [position, example] of examples.entries()) {
      const samples = isRegular ? lists.map((list) => list[position] ?? example) : lists.flat();
      const described = describeSamples(example, samples);
      const isConstant = samples.length > 1 && !described.constants.includes(null);
      const purpose = findPurpose(example, request, isConstant, { accepted, ofTables });
      const isTraceable = traceable.has(example.statement.transaction);
      learned.push({ ...described, example, purpose, isRequired, isRegular, isTraceable, loop });
    }
  }
  const positions = new Map(requests.flat().map((write, position) => [write, position]));
  const findPosition = ({ example }: LearnedWrite): number => positions.get(example) ?? 0;
  return markJudged(learned.toSorted((a, b) => findPosition(a) - findPosition(b)));
}
