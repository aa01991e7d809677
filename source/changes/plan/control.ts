import { findHooks, type Hooks } from '../containers/hooks.ts';
import type { Controlled, ControlStep } from '../steps/control.ts';

/** Returns a step for each service whose hooks Compose must run, and one in which the engine changes all the others. */
export function planControl(
  base: Omit<ControlStep, 'kind' | 'containers' | 'compose'>,
  containers: readonly Controlled[],
  hooks: Hooks,
): readonly ControlStep[] {
  // A pause runs no hook (docs.docker.com/compose/how-tos/lifecycle).
  const runsHooks = base.verb !== 'pause' && base.verb !== 'unpause';
  const groups = Map.groupBy(containers, ({ service }) => (runsHooks ? findHooks(hooks, service, containers) : null));
  return [...groups].map(([compose, own]) => ({ ...base, kind: 'control', containers: own, compose }));
}
