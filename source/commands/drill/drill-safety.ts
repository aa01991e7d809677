/** The safeguards that the commands which inject faults share. */
import process from 'node:process';
import { shellExitCodes } from '../../base/errors.ts';
import { setCancellableTimeout } from '../../base/wait.ts';
import type { Harm } from '../../model/guard.ts';

export type HarmFlags = { readonly allowDataLoss?: boolean; readonly allowSplitBrain?: boolean };

/** Returns the kinds of damage that the user has allowed a fault to cause. */
export function listAllowedHarms({ allowDataLoss, allowSplitBrain }: HarmFlags): readonly Harm[] {
  const allowed: Harm[] = [];
  if (allowDataLoss) allowed.push('data-loss');
  if (allowSplitBrain) allowed.push('split-brain');
  return allowed;
}

/** After an interrupt, the maximum time to wait for faults to be undone before the watchdog takes over. */
const maxHealMs = 15_000;

/** Exits the process if it is still healing long after an interrupt. Returns the function that cancels this. */
export function limitHealingAfterInterrupt(signal: AbortSignal): () => void {
  let stopWaiting = () => {};

  const startWaiting = () => {
    stopWaiting = setCancellableTimeout(maxHealMs, exitAndLeaveToWatchdog);
  };

  signal.addEventListener('abort', startWaiting, { once: true });
  return () => {
    signal.removeEventListener('abort', startWaiting);
    stopWaiting();
  };
}

function exitAndLeaveToWatchdog(): never {
  process.stderr.write('the watchdog will finish undoing the faults in the background; run paws-top heal to check\n');
  process.exit(shellExitCodes.interrupted);
}
