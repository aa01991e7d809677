/** Finds the included stacks that hold a port which the user's project needs. The user may have them stopped. */
import type { Blocker } from '../blockers.ts';

/** Names the included stacks whose stop would clear all these blockers. Empty if any blocker has another cause. */
export function listStacksInTheWay(blockers: readonly Blocker[]): readonly string[] {
  const stacks = blockers.map(({ includedStack }) => includedStack).filter((name) => name !== undefined);
  return stacks.length === blockers.length ? [...new Set(stacks)] : [];
}

export const describeStackInTheWay = (name: string): string =>
  `The included stack "${name}" holds a port that this project needs. Stopping it keeps its data.`;
