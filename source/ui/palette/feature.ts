import type { Feature } from '../feature.ts';

/** The command palette. Enter closes it and runs the selected command. */
export const paletteFeature: Feature = {
  scopes: { palette: () => ['text', 'dialog', 'global'] },
  createEffects: ({ state, layout }) => ({
    perform({ ui }) {
      const top = state().layers.at(-1);
      return ui === 'accept' && top?.kind === 'palette' && (layout().commands[top.index] ?? false);
    },
  }),
};
