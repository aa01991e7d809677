/** The plan, the consent and the lock of `up` and `down` on Swarm and Kubernetes, which have no dry run to ask. */
import { plural } from '../../base/format.ts';
import { withStackLock } from '../../journal/stack-lock.ts';
import { findRemoteName, type Platform } from '../../platform/platform.ts';
import { requireConsent } from '../consent.ts';
import type { StackCommandOptions } from './options.ts';
import { printPlan } from './print-plan.ts';

type Change = {
  readonly platform: Platform;
  readonly project: string;
  /** What is replaced or removed. Without any, nobody is asked. */
  readonly effects: readonly string[];
};

export const describeUpdate = (existing: number): readonly string[] =>
  existing === 0 ? [] : [`Replaces those of the ${plural(existing, 'container')} whose definition has changed.`];

export function describeRemoval(existing: number, deletesVolumes: boolean): readonly string[] {
  const effects = existing === 0 ? [] : [`Stops and removes ${plural(existing, 'container')}.`];
  return deletesVolumes ? [...effects, "Deletes the stack's data."] : effects;
}

/** @throws StackError */
export async function confirmAndApply(
  options: Pick<StackCommandOptions, 'env' | 'stderr' | 'signal' | 'yes' | 'yesRemote'>,
  { platform, project, effects }: Change,
  apply: () => Promise<void>,
): Promise<void> {
  if (effects.length > 0) {
    printPlan(options.stderr, effects);
    await requireConsent(options, { remote: findRemoteName(platform), signal: options.signal });
  }
  await withStackLock(options.env, project, apply);
}
