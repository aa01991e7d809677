/** Makes the `saveSnapshot` of a request for consent; undefined on a platform without snapshots. */
import type { ActionDependenciesOpener } from '../../actions/project/leadership-mover.ts';
import type { ProgressOutput } from '../../actions/project/progress.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { printPlan } from './print-plan.ts';

type Context = { readonly stderr: ProgressOutput; readonly signal?: AbortSignal | undefined };
type Offer = (() => Promise<void>) | undefined;

async function save(
  { stderr, signal = new AbortController().signal }: Context,
  dependencies: ActionDependencies,
): Promise<void> {
  const { planSnapshotChange } = await import('../../actions/snapshots/request.ts');
  const log = (text: string): void => void stderr.write(`${text}\n`);
  const saving = await planSnapshotChange(dependencies, { verb: 'save', signal });
  printPlan(stderr, saving.effects);
  log((await saving.run({ dependencies, signal, log })).text);
}

export const offerOpenSnapshot = (context: Context, dependencies: ActionDependencies): Offer =>
  dependencies.platform.openVolumes && (() => save(context, dependencies));

export function offerSnapshot(
  context: Context & { readonly openDependencies: ActionDependenciesOpener },
  platform: Platform,
  project: string,
): Offer {
  if (platform.openVolumes === undefined) return undefined;
  return async () => {
    const { dependencies, close } = await context.openDependencies(project);
    await save(context, dependencies).finally(close);
  };
}
