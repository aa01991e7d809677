import type { Action, ActionContext } from '../../systems/contract/actions/types.ts';
import type { Asked } from './asked.ts';

/** Builds the work of a key from its request. The planners are loaded on first use, because the keys load at the start. */
export const toWork = (ask: (context: ActionContext) => Asked | Promise<Asked>): Pick<Action, 'preview' | 'run'> => ({
  async preview(context) {
    const { plan: _, ...preview } = await (await import('./dialog.ts')).previewRequest(context, await ask(context));
    return preview;
  },
  run: async (running) => (await import('./dialog.ts')).runRequest(running, async () => ask(running)),
});
