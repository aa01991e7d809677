/** Keeps a real fault in place after the databases have failed over, until the applications have followed them. */

import type { AppProbe } from '../../application/probe.ts';
import { proveAppWork } from '../../application/proof.ts';
import { whenAborted, withTimeout } from '../../base/wait.ts';
import { assessAvailability } from '../../ledger/outages.ts';
import { appLimitMs } from '../../systems/contract/drills/durations.ts';
import { isNetworkDegradation } from '../../systems/contract/drills/fault-kinds.ts';
import type { WritingSession } from './session.ts';

/** A fault of fixed length raises a doubt about an application that is this far behind its databases at the end. */
const minLagMs = 5_000;
const toleratedGapMs = 1_000;
/** Reads that hang prolong a fault of fixed length by this much. */
const maxReadMs = 5_000;

/** Call it when the databases no longer need the fault. If only the undo brings them back, there is nothing to prove. */
export async function holdFaultForApps(session: WritingSession, faultAt: number): Promise<void> {
  const { plan, writers, probes, recorder, signal } = session;
  if (probes.length === 0 || signal.aborted || plan.breaks.every(({ fault }) => isNetworkDegradation(fault))) return;

  const rules = { faultAt, to: performance.now(), toleratedGapMs, steadyMs: minLagMs };
  const endings = writers.map(({ ledger }) => assessAvailability(ledger.attempts(), rules).ending);
  if (plan.drill.hold === 'recovered' && !endings.includes('down')) {
    recorder.enter('recovering', 'the application to recover while the fault holds');
    return proveAppWork(probes, { limitMs: appLimitMs(plan), faultAt, signal });
  }

  if (endings.some((ending) => ending !== 'steady')) return;
  const checks = probes.map(async (probe) => {
    const hasWorked = await hasWorkedSince(probe, faultAt, signal);
    if (!hasWorked && !signal.aborted) probe.record({ unproven: 'undone-early' });
  });
  await Promise.race([Promise.all(checks), whenAborted(signal)]);
}

async function hasWorkedSince({ samples, writer }: AppProbe, faultAt: number, signal: AbortSignal): Promise<boolean> {
  const recent = samples().filter(({ endedAt }) => endedAt >= performance.now() - minLagMs);
  if (recent.every(({ failure }) => failure !== null)) return false;
  // An acknowledgement may only mean that a job is queued, for a worker that hangs until the undo.
  return (
    writer === null || withTimeout(writer.hasStoredSince(faultAt + toleratedGapMs, signal), maxReadMs, () => false)
  );
}
