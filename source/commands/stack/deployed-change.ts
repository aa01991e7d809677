/** The plan, the consent and the lock of `up` and `down` on Swarm and Kubernetes, which have no dry run to ask. */

import { plural } from '../../base/format.ts';
import { askGuard } from '../../changes/ask-guard.ts';
import { assertAccepted } from '../../changes/guard.ts';
import type { ProgressReporter } from '../../changes/progress.ts';
import { describeRemoval as describeToGuard } from '../../guard/removal.ts';
import { withStackLock } from '../../journal/stack-lock.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findRemoteName, type Platform } from '../../platform/platform.ts';
import { printPlan } from '../change/print-plan.ts';
import { requireConsent } from '../consent.ts';
import type { StackCommandOptions } from './options.ts';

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

/** Prints the guard's answer. @throws StackError `precondition` if data would be lost, and that is not allowed */
export async function assertRemovalIsSafe(
  { allowDataLoss, openDependencies, progress }: StackCommandOptions & { readonly progress: ProgressReporter },
  { platform, project }: Omit<Change, 'effects'>,
  containers: readonly ContainerDetails[],
): Promise<void> {
  const stack = { project, engine: { platform }, connection: null, openDependencies };
  for (const answer of await askGuard(stack, [[describeToGuard(containers)]])) {
    assertAccepted(answer, () => allowDataLoss === true, 'nothing was removed:');
    for (const text of [...answer.dangers.map((danger) => danger.text), ...answer.warnings]) progress.note(text);
  }
}
