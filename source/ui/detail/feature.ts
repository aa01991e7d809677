import { useEffect } from 'react';
import { toProblem } from '../../base/errors.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { isActivityPane } from '../overview/panes.ts';
import { findRowTarget } from './targets.ts';

const refreshMs = 5_000;

/** Reads a container's configuration and processes for as long as its details are open. */
export const detailFeature: Feature = {
  createEffects: (context) => ({
    useFrame({ state: { layers, past } }) {
      const view = context.view();
      const layer = layers.find((candidate) => candidate.kind === 'detail');
      const isOpen = view !== null && past === null && layer !== undefined && !isActivityPane(layer.pane);
      const container = isOpen ? findRowTarget(view, layer.pane, layer.key)?.container : null;
      useEffect(() => (container ? watchContainer(container, context) : undefined), [container, context]);
    },
  }),
};

function watchContainer(container: string, { dependencies, loaded, clock, redraw }: FeatureContext): () => void {
  let isStopped = false;
  let cancelRefresh = (): void => {};

  async function refresh(): Promise<void> {
    const blocks = await dependencies.services
      ?.describe(container)
      .catch((error: unknown) => [
        { title: 'Could not be read', entries: [['error', toProblem(error).message] as const] },
      ]);
    if (isStopped || blocks === undefined) return;

    loaded.current = { ...loaded.current, description: { container, blocks } };
    redraw();
    cancelRefresh = clock.after(refreshMs, refresh);
  }

  void refresh();
  return () => {
    isStopped = true;
    cancelRefresh();
  };
}
