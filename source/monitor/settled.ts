import type { View } from './types.ts';

/** Whether every member has been polled once, which the first event signals, or the engine is known to have a problem. */
export const isSettled = (view: View | null): view is View =>
  view !== null && (view.events.length > 0 || view.snapshot.engine.problem !== null);
