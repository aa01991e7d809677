import type { PaneId, SystemPane } from '../systems/kit/pane.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

/** A pane with its ID and the digit key that selects it. */
export type NumberedPane = SystemPane & { readonly id: PaneId; readonly number: number };

/** The digit key of the timeline, the last pane on screen. Systems added later have higher digits. */
export const timelinePaneNumber = 5;

/** The panes of all systems, in the order of `systems`. */
export const systemPanes: readonly NumberedPane[] = Object.entries<System>(systems)
  .flatMap(([id, { pane }]) => (pane === undefined ? [] : { ...pane, id }))
  .map((pane, index) => ({ ...pane, number: index + (index + 2 < timelinePaneNumber ? 2 : 3) }));

/** Whether a pane exists only in stacks that have its system. The keys of the other panes are always available. */
export const isOptionalPane = ({ number }: { readonly number: number }): boolean => number > timelinePaneNumber;
