import type { PaneId, SystemPane } from '../systems/contract/pane.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

/** A pane with its ID and the digit key that selects it. */
export type NumberedPane = SystemPane & { readonly id: PaneId; readonly number: number };

/** The digit key that selects the timeline. Optional panes have higher digits. */
export const timelinePaneNumber = 5;

/** The containers pane is 1. The systems' panes follow it, and skip the timeline's number. */
function toPaneNumber(systemIndex: number): number {
  const number = systemIndex + 2;
  return number < timelinePaneNumber ? number : number + 1;
}

/** The panes of all systems, in the order of `systems`. */
export const systemPanes: readonly NumberedPane[] = Object.entries<System>(systems)
  .map(([id, { pane }]) => pane && { ...pane, id })
  .filter((pane) => pane !== undefined)
  .map((pane, index) => ({ ...pane, number: toPaneNumber(index) }));

/** Whether a pane is optional, which means that its key is offered only if the stack has the pane's system. */
export const isOptionalPane = ({ number }: { readonly number: number }): boolean => number > timelinePaneNumber;
