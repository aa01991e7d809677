import { toProblem } from '../../base/errors.ts';
import { toLedgerRunId } from '../../ledger/ledgers.ts';
import { findBackendSystem } from '../../ledger/measured-systems.ts';
import type { Ledger } from '../../model/drills/ledger.ts';
import type { DrillRecorder } from '../observe/recorder.ts';
import type { DrillSafetyNet } from './safety-net.ts';

/** The time that a drill may take, in addition to its fault, before the watchdog removes its test writes. */
const cleanupTimeoutMs = 900_000;

/** Journals the removal of the test writes, and resolves with the entry's id. */
export function journalLedgerCleanup(
  ledgers: readonly Pick<Ledger, 'system' | 'database'>[],
  run: string,
  safety: Pick<DrillSafetyNet, 'recordLedgerCleanup'>,
  faultMs: number,
) {
  const ledgersBySystem = Object.groupBy(ledgers, (ledger) => ledger.system);
  const undo = ledgers.map(({ system, database }) => ({
    op: 'clean-ledger' as const,
    name: `${system} test writes`,
    // The system that stores the writes, not the proxy in front of it.
    system: findBackendSystem(system, ledgersBySystem),
    run: toLedgerRunId(system, run),
    ...(database === undefined ? {} : { database }),
  }));
  return safety.recordLedgerCleanup(undo, faultMs + cleanupTimeoutMs);
}

export async function stopAndCleanLedgers(
  ledgers: readonly Ledger[],
  entryId: string,
  safety: DrillSafetyNet,
  recorder: DrillRecorder,
): Promise<void> {
  try {
    await Promise.all(ledgers.map((ledger) => ledger.stop().then(() => ledger.clean())));
    await safety.removeEntry(entryId);
  } catch (error) {
    // The entry stays in the journal, so the next heal retries the cleanup.
    recorder.note('paws-top', `cannot remove the test writes: ${toProblem(error).message}`);
  }
}
