import type { DrillStage } from '../systems/contract/drills/types.ts';

/** Where the checks of an application report what they do. */
export type ProgressRecorder = {
  enter(stage: DrillStage, waitsFor: string): void;
  /** Adds an event to the timeline. `at` is monotonic ms, and defaults to now. */
  note(source: string, text: string, at?: number): void;
};
