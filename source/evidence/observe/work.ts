/** Samples the servers' counters for the statements and commands that fail. A stack without errors is asked nothing. */

import { isDeepStrictEqual } from 'node:util';
import { toProblem } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import { findStatementTarget } from '../../systems/advice/client-errors/statement-target.ts';
import type { SystemInspection } from '../../systems/contract/diagnosis/inspection.ts';
import type {
  CatalogCause,
  CauseState,
  CommandCounts,
  FailedStatement,
  StatementTarget,
  WorkReading,
} from '../../systems/contract/diagnosis/work.ts';

const keptSampleMs = 90_000;

const maxHistory = 40;

type Sample<Reading> = Reading & { readonly at: number };

/** The readings of something that is sampled repeatedly, such as a table's counters. */
export class Series<Reading> {
  /** Those of the last minute or so, oldest first. */
  samples: readonly Sample<Reading>[] = [];
  /** Up to `maxHistory` readings of any age. Of consecutive equal readings, only the first and the last are kept. */
  history: readonly Sample<Reading>[];
  attempts = 0;
  triedAt = Number.NEGATIVE_INFINITY;
  /** Why the last read failed. It is listed as not checked. */
  failure: string | null = null;

  constructor(history: readonly Sample<Reading>[] = []) {
    this.history = history;
  }

  async add(at: number, read: () => Promise<Reading>): Promise<void> {
    this.triedAt = at;
    this.attempts++;
    this.samples = this.samples.filter((earlier) => at - earlier.at < keptSampleMs);
    try {
      const sample = { ...(await read()), at };
      this.samples = [...this.samples, sample];
      this.#remember(sample);
      this.failure = null;
    } catch (error) {
      this.failure = toProblem(error).message;
    }
  }

  #remember(sample: Sample<Reading>): void {
    const history = this.history.filter(({ at }) => at < sample.at);
    const equal = history.slice(-2).filter((other) => isDeepStrictEqual({ ...other, at: sample.at }, sample));
    if (equal.length === 2) history.pop();
    // The oldest reading stays, so that the history keeps its whole span.
    else if (history.length >= maxHistory) history.splice(1, 1);
    this.history = [...history, sample];
  }
}

export type StatementReading = Omit<WorkReading, 'catalog'> & {
  readonly operation: StatementTarget['operation'];
  readonly cause: CatalogCause | undefined;
  readonly causeState: CauseState;
};
export type StatementSeries = Series<StatementReading>;
export type CommandSeries = Series<CommandCounts>;

/**
 * Reads the counters of the object that a failed statement uses, and looks for the failure's cause in the catalog.
 * `pid` is the server process that had the error, if it is on this server. @throws StackError
 */
export async function readStatementWork(
  load: NonNullable<SystemInspection['loadStatementWork']>,
  access: MemberAccess,
  failure: FailedStatement,
  pid: string | undefined,
): Promise<StatementReading> {
  const work = await load();
  const target = { ...findStatementTarget(failure), hasDuplicateKey: failure.duplicateKey !== undefined };
  const reading = await work.read(access, target, pid);
  const { catalog: _, ...counted } = reading;
  return {
    ...counted,
    operation: target.operation,
    cause: work.findCause(failure, reading),
    causeState: work.checkCause(failure, reading),
  };
}
