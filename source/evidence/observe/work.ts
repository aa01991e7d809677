/** Asks the servers about the work that meets errors. A stack without errors is asked nothing. */

import { toProblem } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import { findStatementTarget } from '../../systems/advice/client-errors/statement-target.ts';
import type { SystemInspection } from '../../systems/contract/diagnosis/inspection.ts';
import type {
  CatalogCause,
  CommandCounts,
  FailedStatement,
  StatementTarget,
  WorkReading,
} from '../../systems/contract/diagnosis/work.ts';

const keptSampleMs = 90_000;

/** The readings of a counter over the last minute or so. */
export class Series<Reading> {
  /** Oldest first. */
  samples: readonly (Reading & { readonly at: number })[] = [];
  attempts = 0;
  triedAt = Number.NEGATIVE_INFINITY;
  /** Why the last read failed. It is listed as not checked. */
  failure: string | null = null;

  async add(at: number, read: () => Promise<Reading>): Promise<void> {
    this.triedAt = at;
    this.attempts++;
    this.samples = this.samples.filter((earlier) => at - earlier.at < keptSampleMs);
    try {
      const sample = { ...(await read()), at };
      this.samples = [...this.samples, sample];
      this.failure = null;
    } catch (error) {
      this.failure = toProblem(error).message;
    }
  }
}

export type StatementReading = Omit<WorkReading, 'catalog'> & {
  readonly operation: StatementTarget['operation'];
  readonly cause: CatalogCause | undefined;
  readonly isCauseInPlace: boolean;
};
export type StatementSeries = Series<StatementReading>;
export type CommandSeries = Series<CommandCounts>;

/** @throws StackError */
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
    isCauseInPlace: work.isCauseInPlace(failure, reading),
  };
}
