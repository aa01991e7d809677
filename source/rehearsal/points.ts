/**
 * Turns the statements of clean requests into *points*: the moments at which a trial cuts the connection. A statement
 * can have two, one before it reaches the server and one at its answer. A *trigger* is the text by which request-log.ts
 * recognises that moment in a later request. The code is pure.
 */
import { createHash } from 'node:crypto';
import { clip } from '../base/format.ts';
import { cutKinds, type TrialSubject } from '../model/drills/rehearsal.ts';
import type { LoggedStatement } from './request-log.ts';
import { isStored } from './trace/stored.ts';
import { type TracedStatement, toStatementKey } from './trace/types.ts';

const maxStatementColumns = 200;
/** If a request repeats a statement in a loop, only this many of its first runs are cut, and its last. */
const firstRunsToCut = 3;

export type CleanStatement = Pick<LoggedStatement, 'statement' | 'triggers' | 'commitTriggers' | 'isAfterResponse'>;

export type CutPoint = {
  readonly subject: TrialSubject;
  /** Names the moment within a request; see request-log.ts. */
  readonly trigger: string;
  /** The write at this point, or the writes that it commits, as a clean request sent them. */
  readonly writes: readonly TracedStatement[];
  /** The point is a write, the commit of one, or the answer that delivers a job. */
  readonly isWrite: boolean;
  /** An earlier point tests the same. */
  readonly isRedundant: boolean;
  readonly isAfterResponse: boolean;
};

/** Whether the statement is a worker's poll. Only its answer ties it to the request, so it cannot be cut beforehand. */
export const isPoll = ({ triggers }: CleanStatement): boolean =>
  triggers['cut-before'] === undefined && triggers['answer-lost'] !== undefined;

/** Removes each BEGIN whose transaction does nothing else for the request, because it belongs to a poller. */
function removeForeignBegins(trace: readonly CleanStatement[]): readonly CleanStatement[] {
  const work = trace.filter(({ statement }) => statement.role !== 'begin');
  const transactions = new Set(work.map(({ statement }) => statement.transaction));
  return trace.filter(({ statement }) => transactions.has(statement.transaction));
}

/**
 * Removes the triggers between the two phases of a two-phase commit. A prepared transaction and its locks outlast the
 * connection (PostgreSQL manual, "PREPARE TRANSACTION"), so a cut there could block other clients.
 */
function protectPreparedTransactions(trace: readonly CleanStatement[]): readonly CleanStatement[] {
  let prepared = 0;
  return trace.map((logged) => {
    const triggers = { ...logged.triggers };
    if (prepared > 0) delete triggers['cut-before'];
    if (logged.statement.role === 'prepare') prepared++;
    if (logged.statement.role === 'resolve') prepared = Math.max(0, prepared - 1);
    if (prepared > 0) delete triggers['answer-lost'];
    return { ...logged, triggers };
  });
}

/** Merges the traces into one list of statements, with only the triggers that at least half of the requests reached. */
export function selectRegularStatements(traces: readonly (readonly CleanStatement[])[]): CleanStatement[] {
  const own = traces.map(removeForeignBegins);
  const triggersByTrace = own.map((trace) => new Set(trace.flatMap(({ triggers }) => Object.values(triggers))));
  const isRegular = (trigger: string): boolean =>
    triggersByTrace.filter((reached) => reached.has(trigger)).length >= traces.length / 2;
  const taken = new Set<string>();
  const regular: CleanStatement[] = [];
  // The most typical request gives the order, because a stray COMMIT in another would take the number of a real one.
  const countStrays = (trace: readonly CleanStatement[]): number =>
    trace.filter(({ triggers }) => !Object.values(triggers).every(isRegular)).length;
  const mostTypicalFirst = own.toSorted((a, b) => countStrays(a) - countStrays(b) || b.length - a.length);
  for (const logged of mostTypicalFirst.flat()) {
    const kept = Object.entries(logged.triggers).filter(([, trigger]) => !taken.has(trigger) && isRegular(trigger));
    for (const [, trigger] of kept) taken.add(trigger);
    if (kept.length > 0) regular.push({ ...logged, triggers: Object.fromEntries(kept) });
  }
  return regular;
}

/** Lists the statements that stored something, but have no point, as when their text differs in each request. */
export function listUncutWrites(trace: readonly CleanStatement[], regular: readonly CleanStatement[]) {
  const cutKeys = new Set(regular.map(({ statement }) => toStatementKey(statement)));
  // A write without triggers is background work that shares the request's transaction, whose commit is cut.
  const reached = trace.filter(({ triggers }) => Object.keys(triggers).length > 0).map(({ statement }) => statement);
  return reached.filter((statement) => statement.changes.some(isStored) && !cutKeys.has(toStatementKey(statement)));
}

/**
 * Finds the statements whose cut would test nothing new: the middle runs of a loop, and a read that is repeated with
 * only reads in between.
 */
function findRedundant(statements: readonly TracedStatement[]): ReadonlySet<TracedStatement> {
  const redundant = new Set<TracedStatement>();
  let lastWrite = '';
  // Runs are grouped by the preceding write too, since a read or a COMMIT after another write tests another state.
  const repetitions = Map.groupBy(statements, (statement) => {
    if (statement.role === 'write') lastWrite = toStatementKey(statement);
    return `${lastWrite}\0${toStatementKey(statement)}`;
  });
  for (const runs of repetitions.values()) {
    for (const run of runs.slice(firstRunsToCut, -1)) redundant.add(run);
  }

  const readSinceWrite = new Set<string>();
  for (const statement of statements) {
    const key = toStatementKey(statement);
    if (statement.role !== 'read') readSinceWrite.clear();
    else if (readSinceWrite.has(key)) redundant.add(statement);
    else readSinceWrite.add(key);
  }
  return redundant;
}

/** An id such as `commit-1f3a:answer-lost` stays the same when other statements are added. */
function formatTrialId({ text }: TracedStatement, trigger: string, kind: TrialSubject['kind']): string {
  const verb = /[a-z]+/.exec(text.toLowerCase())?.[0] ?? 'statement';
  const digest = createHash('sha256').update(trigger).digest('hex').slice(0, 4);
  return `${verb}-${digest}:${kind}`;
}

export function listPoints(regular: readonly CleanStatement[]): CutPoint[] {
  const statements = regular.map(({ statement }) => statement);
  const transactions = Map.groupBy(statements, ({ transaction }) => transaction);
  const transactionOrder = [...transactions.keys()];
  const redundant = findRedundant(statements);
  const points: CutPoint[] = [];

  for (const [index, logged] of protectPreparedTransactions(regular).entries()) {
    const { role, text, summary, system, transaction } = logged.statement;
    const endsTransaction = role === 'end' || role === 'prepare';
    const covered = endsTransaction ? (transactions.get(transaction) ?? []) : [logged.statement];
    const writes = covered.filter((statement) => statement.role === 'write');
    const isWrite = writes.length > 0 || isPoll(logged);
    const tables = [...new Set(writes.flatMap(({ changes }) => changes.map(({ target }) => target)))];
    // A plain write names its table itself. A COMMIT or a WITH does not, so the report lists its tables.
    const hidesTables = role !== 'write' || /^with\b/i.test(text);
    const statement = {
      number: index + 1,
      text: clip(text, maxStatementColumns),
      summary: clip(summary, maxStatementColumns),
      transaction: transactionOrder.indexOf(transaction) + 1,
      isRead: role === 'read' && !isWrite,
      ...(hidesTables && tables.length > 0 && { tables }),
    };
    for (const kind of cutKinds) {
      const trigger = logged.triggers[kind];
      if (trigger === undefined) continue;
      const subject = { id: formatTrialId(logged.statement, trigger, kind), system, kind, statement };
      const isRedundant = redundant.has(logged.statement);
      points.push({
        subject,
        // A COMMIT's trigger also names its first write, so that another transaction's COMMIT is not cut in its place.
        trigger: logged.commitTriggers[kind] ?? trigger,
        writes,
        isWrite,
        isRedundant,
        isAfterResponse: logged.isAfterResponse,
      });
    }
  }
  return points;
}

/** Races are run only before the response, because a client repeats only a request that has no answer yet. */
export function listRacePoints(points: readonly CutPoint[]): CutPoint[] {
  return points
    .filter(({ subject, isWrite, isAfterResponse }) => subject.kind === 'cut-before' && isWrite && !isAfterResponse)
    .map((point) => ({
      ...point,
      subject: { ...point.subject, kind: 'race', id: point.subject.id.replace(/:.*/, ':race') },
    }));
}

/** Whether a value of `--only` selects the point. */
export const isPointNamed = ({ subject, isWrite }: CutPoint, name: string): boolean =>
  name === subject.id || name === subject.kind || (name === 'writes' && isWrite);

/** Returns the points to cut, with the writes first. A read is cut once, since both kinds look alike to the application. */
export function selectPoints(points: readonly CutPoint[], only: readonly string[]): CutPoint[] {
  const named = points.filter((point) => only.length === 0 || only.some((name) => isPointNamed(point, name)));
  const selected = named.filter(({ subject, isRedundant }, index) => {
    if (only.includes(subject.id)) return true;
    const isSecondCutOfRead = subject.statement?.isRead && named[index - 1]?.subject.statement === subject.statement;
    return !isRedundant && !isSecondCutOfRead;
  });
  return selected.toSorted((a, b) => Number(b.isWrite) - Number(a.isWrite));
}
