import type { ActionChoice, ActionPreview } from './types.ts';

/** Creates a preview with defaults: no diff and a single choice to continue. */
export const createActionPreview = (
  parts: Partial<ActionPreview> & Pick<ActionPreview, 'effects' | 'commands'>,
): ActionPreview => ({ diff: [], choices: [{ id: 'go', label: 'continue' }], refused: null, ...parts });

export const refusedPreview = (why: string): ActionPreview =>
  createActionPreview({ effects: [], commands: [], refused: why });

/** List this choice first when continuing would be destructive, so that pressing Enter does nothing. */
export const cancelChoice: ActionChoice = { id: 'leave', label: 'cancel' };
export const cancelledMessage = 'cancelled; nothing was changed';
