import { toProblem } from '../../base/errors.ts';
import { actionBusyReason } from '../actions/state-actions.ts';
import { withStatusMessage } from '../connections/state-connections.ts';
import { drillBusyReason } from '../drills/state-drills.ts';
import type { Feature } from '../feature.ts';
import { type StackListing, toggleLayer, type UiState, updateTopLayer } from '../layers.ts';

const toggleStackPicker = (state: UiState): UiState =>
  toggleLayer(state, { kind: 'palette', index: 0, filter: '', stacks: { state: 'loading' } });

/**
 * The command palette, which also serves as the picker of stacks. Enter closes it and runs the selected entry. This
 * feature also opens the dialogs that only show something, such as the legend.
 */
export const paletteFeature: Feature = {
  keys: {
    dialog: {
      isAvailable: () => true,
      reduce: (state, { name }) => toggleLayer(state, { kind: 'dialog', name, top: 0 }),
    },
    stacks: {
      isAvailable: ({ canSwitchStack }) => canSwitchStack,
      reduce: toggleStackPicker,
    },
  },
  scopes: { palette: () => ['text', 'dialog', 'global'], dialog: () => ['dialog', 'list', 'global'] },
  createEffects({ state, setState, layout, monitor, dependencies: { stacks, drills, actions } }) {
    const findBusyReason = (): string | null => drillBusyReason(drills) ?? actionBusyReason(actions);
    async function listStacks(): Promise<StackListing> {
      const busyReason = findBusyReason();
      if (busyReason !== null) return { state: 'failed', message: busyReason };
      return { state: 'listed', choices: (await stacks?.list()) ?? [] };
    }
    const showStacks = (listing: StackListing): void =>
      setState(updateTopLayer(state(), 'palette', (layer) => (layer.stacks ? { stacks: listing } : {})));
    const loadStacks = (): void =>
      void listStacks().then(showStacks, (error) => showStacks({ state: 'failed', message: toProblem(error).message }));
    return {
      // If it is unclear which stack the user means, the picker opens by itself, once.
      start() {
        const unsubscribe = monitor.store.subscribe(() => {
          if (monitor.store.get()?.snapshot.engine.problem?.code !== 'usage.ambiguous-stack') return;
          unsubscribe();
          if (stacks === null || state().layers.length > 0) return;
          setState(toggleStackPicker(state()));
          loadStacks();
        });
        return unsubscribe;
      },
      perform(intent) {
        if (intent.ui === 'stacks') loadStacks();
        if (intent.ui === 'switch') {
          const busyReason = findBusyReason();
          if (busyReason !== null) {
            setState(withStatusMessage(state(), busyReason, true));
            return true;
          }
          // The restart cannot be cancelled, and `quit` would only close a page that lies under the picker.
          stacks?.restartOnExit(intent.flags);
          return { ui: 'quit-now' };
        }

        // Enter returns the selected entry's intent, which is dispatched next. False leaves the key to other features.
        const topLayer = state().layers.at(-1);
        if (intent.ui !== 'accept' || topLayer?.kind !== 'palette') return false;
        return layout().commands[topLayer.index] ?? false;
      },
    };
  },
};
