import type { View } from './types.ts';

/** Everybody has been asked once, which the first event tells, or it is known that nobody can be. */
export const isSettled = (view: View | null): view is View =>
  view !== null && (view.events.length > 0 || view.snapshot.engine.problem !== null);
