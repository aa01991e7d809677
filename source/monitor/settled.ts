import type { StackView } from './types.ts';

/** Whether every member has been polled once, which the first event signals, or the engine is known to have a problem. */
export const isFirstPollComplete = (view: StackView | null): view is StackView =>
  view !== null && (view.events.length > 0 || view.snapshot.engine.problem !== null);
