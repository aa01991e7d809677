/** Keeps a real fault in place after the databases have failed over, until the applications have followed them. */

import type { AppProbe } from '../../application/probe.ts';
import { proveAppWork } from '../../application/proof.ts';
import { whenAborted, withTimeout } from '../../base/wait.ts';
import { assessAvailability } from '../../ledger/outages.ts';
import { appLimitMs } from '../../systems/contract/drills/durations.ts';
import { isNetworkDegradation } from '../../systems/contract/drills/fault-kinds.ts';
import type { WritingSession } from './session.ts';

/** In a drill of fixed length, an application should work again once the test writes have succeeded for this long. */
const appFollowMs = 5_000;
/** A gap in the test writes up to this long is no outage. */
const toleratedGapMs = 1_000;
/** How long to wait for an application's writes to be read back, which prolongs a fault of fixed length. */
const maxReadMs = 5_000;

/** Call this once the databases have failed over. It does nothing if they stay down until the fault is undone. */
export async function holdFaultForApps(session: WritingSession, faultAt: number): Promise<void> {
  const { plan, writers, probes, recorder, signal } = session;
  if (probes.length === 0 || signal.aborted || plan.breaks.every(({ fault }) => isNetworkDegradation(fault))) return;

  const rules = { faultAt, to: performance.now(), toleratedGapMs, steadyMs: appFollowMs };
  // Each database's state now: `steady` if its test writes have succeeded for `steadyMs`, `down` in a lasting outage.
  const endings = writers.map(({ ledger }) => assessAvailability(ledger.attempts(), rules).ending);
  if (plan.drill.hold === 'recovered' && !endings.includes('down')) {
    recorder.enter('recovering', 'the application to recover while the fault holds');
    return proveAppWork(probes, { limitMs: appLimitMs(plan), faultAt, signal });
  }

  // Otherwise the fault is not prolonged. An application that has not worked by now is only marked as `unproven` (not
  // shown to survive the fault), provided that its databases have been steady for long enough for it to follow them.
  if (endings.some((ending) => ending !== 'steady')) return;
  const checks = probes.map(async (probe) => {
    const hasWorked = await hasWorkedSince(probe, faultAt, signal);
    if (!hasWorked && !signal.aborted) probe.record({ unproven: 'undone-early' });
  });
  await Promise.race([Promise.all(checks), whenAborted(signal)]);
}

/** Whether a recent check of the application succeeded and, if it is sent writes, it has stored one since the fault. */
async function hasWorkedSince({ samples, writer }: AppProbe, faultAt: number, signal: AbortSignal): Promise<boolean> {
  const recent = samples().filter(({ endedAt }) => endedAt >= performance.now() - appFollowMs);
  if (recent.every(({ failure }) => failure !== null)) return false;
  // Read a write back too. Its acknowledgement may only mean that a job is queued, while the worker hangs.
  return (
    writer === null || withTimeout(writer.hasStoredSince(faultAt + toleratedGapMs, signal), maxReadMs, () => false)
  );
}
