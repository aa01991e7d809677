/**
 * Applies the drills' rule for recovery (`proveAppWork`) to a rehearsal. A rehearsal measures no downtime, so it also
 * accepts a late answer, which a busy machine can cause.
 */

import { startAppProbe } from '../application/probe.ts';
import { proveAppWork } from '../application/proof.ts';
import type { AppRequest } from '../base/app.ts';
import { waitUntil } from '../base/wait.ts';
import type { DrillReason } from '../model/drills/report.ts';
import { appSteadyMs } from '../systems/contract/drills/durations.ts';

const intervalMs = 20;

/** `send` resolves with null for a success, and with `app.timeout` if no answer comes within the limit. */
export type RecoveryCheck = { readonly request: AppRequest; send(): Promise<DrillReason | null> };

type RecoveryOptions = {
  /** How long the application may take to recover. */
  readonly limitMs: number;
  readonly hasExited: () => boolean;
  readonly signal: AbortSignal;
};

/**
 * Sends each check once. Only if one fails must the application prove its recovery, as after a fault. Returns why it
 * has not recovered, or null. The caller looks for an exit, which only ends the wait.
 */
export async function confirmRecovery(
  checks: readonly RecoveryCheck[],
  options: RecoveryOptions,
): Promise<DrillReason | null> {
  for (const { send } of checks) {
    options.signal.throwIfAborted();
    const failure = await send();
    if (failure === null) continue;
    if (failure.code === 'app.timeout' || options.hasExited()) return failure;
    return startRecoveryChecks(checks, options).waitForRecovery();
  }
  return null;
}

/** Repeats the checks at the application's pace, until `waitForRecovery` ends or `stop` is called. */
export function startRecoveryChecks(checks: readonly RecoveryCheck[], { limitMs, hasExited, signal }: RecoveryOptions) {
  let hang: DrillReason | null = null;
  let lastError: { readonly reason: DrillReason; readonly at: number } | null = null;

  async function sendAndRecord({ send }: RecoveryCheck): Promise<DrillReason | null> {
    const reason = await send();
    if (reason?.code === 'app.timeout') hang = reason;
    else if (reason !== null) lastError = { reason, at: performance.now() };
    return reason;
  }

  const probes = checks.map((check) => startAppProbe(check.request, () => sendAndRecord(check), limitMs));
  // Each request has its own timeout.
  const polling = { intervalMs, timeoutMs: Number.POSITIVE_INFINITY, signal };
  const waitForAnswers = () => waitUntil(() => hang !== null || probes.every((probe) => probe.isIdle()), polling);

  function stop(): void {
    for (const probe of probes) probe.stop();
  }

  /** Ends the checks. Returns why the application has not recovered, or null. */
  async function waitForRecovery(): Promise<DrillReason | null> {
    const limitAt = performance.now() + limitMs;
    const ended = new AbortController();
    const untilEnded = AbortSignal.any([signal, ended.signal]);
    const exit = waitUntil(hasExited, { ...polling, signal: untilEnded });
    await Promise.race([proveAppWork(probes, { limitMs, signal: untilEnded }), exit]);
    ended.abort();
    stop();

    // If recovery is unproven, only a recent error counts. Without one, the answers were merely late, which is
    // accepted.
    const recentSince = Math.min(limitAt, performance.now() - appSteadyMs);
    await waitForAnswers();
    signal.throwIfAborted();
    const isSteady = probes.every(({ findings }) => !findings.unrecovered && !findings.unproven);
    const recentError = lastError !== null && lastError.at >= recentSince ? lastError.reason : null;
    return hang ?? (isSteady ? null : recentError);
  }

  return { probes, waitForAnswers, waitForRecovery, stop };
}
