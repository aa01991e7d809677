import type { Action } from '../systems/kit/types.ts';
import { containerActions } from './container-actions.ts';
import { recreateActions } from './container-recreate.ts';
import { loadOperableSystems, sortDependentsFirst } from './operable-systems.ts';
import { rollingRestart } from './rolling-restart.ts';
import { freezeActions } from './stack-freeze.ts';
import { upDownActions } from './stack-up-down.ts';

/** Loads all actions in menu order, except those generated from the compose file's profiles. */
export async function loadActionCatalogue(): Promise<readonly Action[]> {
  const all = await loadOperableSystems();
  const bySystem = sortDependentsFirst(all).map(({ actions }) => actions);
  return [
    ...containerActions,
    ...recreateActions,
    ...bySystem.flatMap((actions) => actions?.above ?? []),
    ...all.map(rollingRestart),
    ...bySystem.flatMap((actions) => actions?.below ?? []),
    ...freezeActions,
    ...upDownActions,
  ];
}
