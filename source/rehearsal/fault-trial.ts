/**
 * Runs a fault: imitates an outage, a demotion or a black hole on one relay, and checks the application's recovery as a
 * drill does.
 */

import { classifyConnectionUse } from '../application/connection-use.ts';
import { type AppProbe, measureAppDowntime, waitForHealthyApps } from '../application/probe.ts';
import { StackError } from '../base/errors.ts';
import { pause } from '../base/wait.ts';
import type { RelayFault, TrialObservation } from '../model/drills/rehearsal.ts';
import { type Application, toHealth } from './application.ts';
import type { WritePath } from './learn.ts';
import { startRecoveryChecks } from './recovery.ts';
import type { HeldRelayFault, Relay } from './relay/relay.ts';
import type { TestWrites } from './writes.ts';

const outageMs = 2_000;
/** Lets an application close the connection of its last request, or notice that the relay has closed one. */
export const closingMs = 150;

type FaultContext = {
  readonly application: Application;
  /** How the application stores a test write. It and `writes` are null if the rehearsal has only health checks. */
  readonly path: WritePath | null;
  readonly writes: TestWrites | null;
  /** How long the application may take to answer, and to recover. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
  heldFault: HeldRelayFault | null;
};

/** Leaves its fault in `heldFault`, for the caller to release, also after an error. @throws StackError `precondition` */
export async function runFaultTrial(context: FaultContext, relay: Relay, fault: RelayFault): Promise<TrialObservation> {
  const { application, limitMs, signal } = context;
  const options = { limitMs, signal, hasExited: () => application.hasExited() };
  const { probes, waitForAnswers, waitForRecovery, stop } = startRecoveryChecks(application.checks, options);
  try {
    await requireHealthy(probes, signal);
    // Overlapping requests would make a pool open a new connection, on which a retry hides the read-only ones.
    if (fault === 'demotion') for (const probe of probes) probe.stopOverlapping();
    // The fault begins between two requests, so that each run gives the same result. Cuts cover the time within one.
    for (const probe of probes) probe.setPaused(true);
    await waitForAnswers();
    await pause(closingMs, signal);
    const lastClean = context.writes?.log.requests.at(-1);
    if (lastClean !== undefined) lastClean.precedesFault = true;
    const held = relay.hold(fault);
    context.heldFault = held;
    // A request that overtook the close would take the idle connection, and hide a crash at its loss.
    if (fault === 'outage') await pause(closingMs, signal);
    for (const probe of probes) probe.setPaused(false);

    const faultAt = performance.now();
    const acceptedBefore = relay.counts.accepted;
    if (fault === 'outage') {
      await pause(outageMs, signal);
      held.release();
    }

    // A demotion or a black hole affects only the connections that were open, so new ones work from now on.
    const writableAt = performance.now();
    const failure = await waitForRecovery();
    const health = failure === null ? await application.checkHealth() : application.preferExit(toHealth(failure));
    const results = probes.map((probe) => measureAppDowntime(probe, { injectedAt: faultAt, writableAt }));
    // `backMs` is the time from the fault to the recovery: 0 if there was no downtime, and null without a recovery.
    const backAt = faultAt + Math.max(...results.map(({ backMs }) => backMs ?? 0));
    const isTimed = health.health === 'working' && results.every(({ backMs }) => backMs !== null);
    const recoveryMs = isTimed ? Math.max(0, Math.round(backAt - writableAt)) : null;

    const hasFailed = health.health !== 'working' || results.some(({ backMs }) => backMs !== 0);
    // If health checks alone never fail during an outage, they do not use the database, and so prove nothing.
    const isUnnoticed = fault === 'outage' && context.path === null && !hasFailed;
    const use = classifyConnectionUse({
      requests: Math.min(...probes.map(({ samples }) => samples().filter(({ at }) => at >= writableAt).length)),
      opened: relay.counts.accepted - acceptedBefore,
      hasLasting: held.connections > 0,
    });
    const contact = held.wasMet() ? 'met' : explainUnmetFault(context, relay, use === 'per-request');
    return { ...health, contact: isUnnoticed ? 'missed' : contact, recoveryMs };
  } finally {
    stop();
  }
}

/** Says why no request ran into the fault. `missed` means that there is no good reason, so the trial proves nothing. */
function explainUnmetFault(
  { path }: FaultContext,
  relay: Relay,
  connectsPerRequest: boolean,
): TrialObservation['contact'] {
  if (connectsPerRequest) return 'no-connection';
  return path === null || path.written.has(relay) ? 'missed' : 'no-writes';
}

async function requireHealthy(probes: readonly AppProbe[], signal: AbortSignal): Promise<void> {
  await waitForHealthyApps(probes, signal);
  signal.throwIfAborted();
  const error = probes.map((probe) => probe.error()).find((text) => text !== null);
  if (error === undefined) return;
  const message = `Without any fault, the application fails when the request is repeated (${error}); check its log`;
  throw new StackError('precondition.app-unsteady', message);
}
