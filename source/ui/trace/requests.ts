/**
 * Picks the statements of one request out of a live trace. The relay cannot see requests, so this goes by time:
 *
 *     clean run    ├─ 1 s ─ statement ─ 1 s ─┤
 *     cut run      ├─ 1 s ─ cut ──────── 3 s, for retries ────────┤
 *
 * The clean run is an undisturbed execution of the request. In the cut run, the relay closed the connection. The
 * *anchor* is the statement by which the request is recognised, and its *runs* are all statements of the same shape.
 */
import type { LiveStatement } from '../../rehearsal/attach/types.ts';

/** How far a request is assumed to extend on each side of its anchor. */
export const requestMs = 1_000;
export const retryWaitMs = 3_000;
/** Runs of one statement that are closer together than this belong to one request. */
const sameRequestMs = 300;
/** A statement that ran in this many requests shortly before the cut would probably have run again anyway. */
const frequent = { requests: 3, withinMs: 10_000 };

type Statements = readonly LiveStatement[];

/** Whether two statements differ at most in their values, which `text` leaves out. */
export const isSameShape = (a: LiveStatement, b: LiveStatement): boolean => a.text === b.text && a.system === b.system;

export const listTransaction = (all: Statements, { transaction }: LiveStatement): Statements =>
  all.filter((statement) => statement.transaction === transaction);

/**
 * Returns the anchor for a statement that the user has chosen. A read or a write is its own anchor. A COMMIT or the
 * like looks the same in every transaction, so its anchor is the transaction's last write, or else its last read.
 */
export function findAnchor(all: Statements, statement: LiveStatement): LiveStatement {
  if (statement.role === 'read' || statement.role === 'write') return statement;
  const transaction = listTransaction(all, statement);
  const findLast = (wanted: LiveStatement['role']) => transaction.findLast(({ role }) => role === wanted);
  return findLast('write') ?? findLast('read') ?? statement;
}

/** Returns the statement or, if it failed or ran close to an earlier cut, its latest run that did neither. */
export function findCleanRun(all: Statements, statement: LiveStatement): LiveStatement | undefined {
  const cuts = all.filter(({ cut }) => cut !== null);
  const isClean = ({ sentAt, error, fate }: LiveStatement): boolean =>
    error === null &&
    fate !== 'unknown' &&
    cuts.every((cut) => sentAt < cut.sentAt - sameRequestMs || sentAt > cut.sentAt + retryWaitMs);
  return isClean(statement) ? statement : all.findLast((other) => isSameShape(other, statement) && isClean(other));
}

/** Returns the whole transactions in a period that write, were cut, or contain a run of `anchor`. */
function selectTransactions(all: Statements, anchor: LiveStatement, from: number, to: number): Statements {
  const notable = all
    .filter(({ sentAt }) => sentAt >= from && sentAt <= to)
    .filter((statement) => statement.role === 'write' || statement.cut !== null || isSameShape(statement, anchor));
  const transactions = new Set(notable.map(({ transaction }) => transaction));
  return all.filter(({ transaction }) => transactions.has(transaction));
}

const listRunTimes = (all: Statements, anchor: LiveStatement): readonly number[] =>
  all.filter((statement) => isSameShape(statement, anchor)).map(({ sentAt }) => sentAt);

/** Returns the request around `anchor`: 1 s on each side, but at most halfway to the previous and next requests. */
export function selectCleanRequest(all: Statements, anchor: LiveStatement): Statements {
  const offsets = listRunTimes(all, anchor).map((at) => at - anchor.sentAt);
  const previousRequestOffset = offsets.findLast((ms) => ms < -sameRequestMs) ?? -Infinity;
  const nextRequestOffset = offsets.find((ms) => ms > sameRequestMs) ?? Infinity;
  const beforeMs = Math.min(requestMs, -previousRequestOffset / 2);
  const afterMs = Math.min(requestMs, nextRequestOffset / 2);
  return selectTransactions(all, anchor, anchor.sentAt - beforeMs, anchor.sentAt + afterMs);
}

export const selectCutRequest = (all: Statements, anchor: LiveStatement, { sentAt }: LiveStatement): Statements =>
  selectTransactions(all, anchor, sentAt - requestMs, sentAt + retryWaitMs);

/** Whether `anchor` runs so often that a run after the cut may be the next request instead of a retry. */
export function isFrequent(earlier: Statements, anchor: LiveStatement, cut: LiveStatement): boolean {
  let requests = 0;
  let nextFrom = cut.sentAt - frequent.withinMs;
  for (const at of listRunTimes(earlier, anchor)) {
    if (at < nextFrom) continue;
    requests += 1;
    nextFrom = at + sameRequestMs;
  }
  return requests >= frequent.requests;
}

const toValuesKey = ({ changes }: LiveStatement): string =>
  JSON.stringify(changes.map(({ selector, values }) => [selector, values]));

/** Whether no two runs of `anchor` wrote the same values, so that its values identify a request. */
export function hasUniqueValues(earlier: Statements, anchor: LiveStatement): boolean {
  // Ignore runs that were cut, because their retries repeat their values.
  const runs = earlier.filter((run) => isSameShape(run, anchor) && run.cut === null && run.fate === 'committed');
  return anchor.role === 'write' && new Set(runs.map(toValuesKey)).size === runs.length;
}

/** Whether `run` has values that the cut run wrote and the clean run did not, so that it can only be a retry. */
export function repeatsOwnValues(run: LiveStatement, cutRun: Statements, cleanRun: Statements): boolean {
  const isEqual = (other: LiveStatement): boolean => isSameShape(other, run) && toValuesKey(other) === toValuesKey(run);
  return cutRun.some(isEqual) && !cleanRun.some(isEqual);
}

/** Returns the transaction that was cut, and those that run `anchor` with the same values. */
export function selectRetries(all: Statements, anchor: LiveStatement, cut: LiveStatement): Statements {
  const runs = all.filter((run) => isSameShape(run, anchor));
  const keys = new Set(listTransaction(runs, cut).map(toValuesKey));
  const transactions = new Set(runs.filter((run) => keys.has(toValuesKey(run))).map(({ transaction }) => transaction));
  return all.filter(({ transaction }) => transaction === cut.transaction || transactions.has(transaction));
}

/** Whether `anchor` wrote new values well after the cut, as the next request would. */
export function hasLateNewValues(request: Statements, anchor: LiveStatement, cut: LiveStatement): boolean {
  const runs = request.filter((run) => isSameShape(run, anchor));
  const earlyValues = new Set(runs.filter(({ sentAt }) => sentAt <= cut.sentAt + requestMs).map(toValuesKey));
  return earlyValues.size > 0 && runs.some((run) => !earlyValues.has(toValuesKey(run)));
}

/** Returns the texts of the writes that also ran repeatedly when `anchor` did not, such as those of a timer. */
export function listBackgroundWrites(all: Statements, anchor: LiveStatement): ReadonlySet<string> {
  const toSecond = (at: number): number => Math.floor(at / requestMs);
  // The seconds in which the anchor ran, and those next to them.
  const requestSeconds = new Set(listRunTimes(all, anchor).flatMap((at) => [-1, 0, 1].map((by) => toSecond(at) + by)));
  const unrelated = all.filter(({ role, sentAt }) => role === 'write' && !requestSeconds.has(toSecond(sentAt)));
  const repeated = [...Map.groupBy(unrelated, ({ text }) => text)].filter(
    ([, runs]) => (runs.at(-1)?.sentAt ?? 0) - (runs[0]?.sentAt ?? 0) > sameRequestMs,
  );
  return new Set(repeated.map(([text]) => text));
}

/** Removes the transactions that consist of background writes. */
export function withoutBackground(request: Statements, background: ReadonlySet<string>): Statements {
  return [...Map.groupBy(request, ({ transaction }) => transaction).values()]
    .filter((transaction) => {
      const writes = transaction.filter(({ role }) => role === 'write');
      const isBackground = writes.length > 0 && writes.every(({ text }) => background.has(text));
      return !isBackground || transaction.some(({ cut }) => cut !== null);
    })
    .flat()
    .sort((a, b) => a.number - b.number);
}
