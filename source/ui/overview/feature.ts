import { useEffect, useRef } from 'react';
import { reportInternalError } from '../../base/internal-errors.ts';
import type { StackView } from '../../model/view.ts';
import type { Monitor } from '../../monitor/types.ts';
import { pruneRowMarks } from '../actions/state-marks.ts';
import { withoutStatusMessage } from '../connections/state-connections.ts';
import type { Feature } from '../feature.ts';
import { ensureFocusedPaneExists, moveRowSelection, pinRowSelection, topologyPane } from '../layers.ts';

const statusMessageMs = 15_000;

/** Handles the topology's keys and manual refresh, clears status messages, and keeps the selection and marks consistent with the data. */
export const overviewFeature: Feature = {
  keys: {
    topology: {
      isAvailable: () => true,
      isEnabled: ({ layers }) => layers.length === 0,
      reduce: (state, _, { panes: [firstPane = 'containers'] }) => {
        const pane = state.pane === topologyPane && state.layers.length === 0 ? firstPane : topologyPane;
        return { ...state, pane, layers: [], typing: false, zoomed: false };
      },
    },
    'node-step': {
      isAvailable: () => true,
      isEnabled: ({ pane, layers }) => pane === topologyPane && layers.length === 0,
      reduce: (state, { by }, layout) => moveRowSelection(state, by, layout),
    },
  },
  scopes: { sort: () => ['dialog', 'list', 'global'] },
  createEffects: ({ monitor, clock, state, setState, view }) => ({
    perform({ ui }) {
      // Any key clears the previous status message, regardless of which feature handles the key.
      if (state().statusMessage !== null) setState(withoutStatusMessage(state()));
      if (ui !== 'refresh') return false;
      setState({ ...state(), refreshing: true });
      // Discovery also reads the project file again.
      monitor
        .refresh({ rediscovers: true })
        .catch((error: unknown) => reportInternalError('refresh the screen', error))
        .finally(() => setState({ ...state(), refreshing: false }));
      return false;
    },
    useFrame({ state: drawn, shown }) {
      const { statusMessage, past } = drawn;
      // Ordinary messages expire. Errors stay until the user presses a key.
      useEffect(() => {
        if (statusMessage === null || statusMessage.isError) return;
        return clock.after(statusMessageMs, () => {
          if (state().statusMessage === statusMessage) setState({ ...state(), statusMessage: null });
        });
      }, [statusMessage, clock.after, state, setState]);

      // Drop the marks of rows that no longer exist, and keep the selection on the row that was shown as selected.
      useEffect(() => {
        const currentView = view();
        // If a key has changed the state since this frame was drawn, the next frame does this instead.
        if (currentView === null || state() !== drawn) return;
        const focused = ensureFocusedPaneExists(drawn, shown().panes);
        const { keys, failingKeys } = shown();
        const next = past === null ? pinRowSelection(pruneRowMarks(focused, currentView), keys, failingKeys) : focused;
        if (next !== drawn) setState(next);
      });
      useSampling(monitor, view(), () => (past === null ? shown().containers : null));
    },
  }),
};

/** In stacks with at most this many containers, all of them are sampled, so that the header's totals are complete. */
const maxFullySampled = 60;

/**
 * Chooses the containers whose resource usage the monitor samples: all in a normal stack, or only members and visible
 * ones in a very large stack. While no container list is shown, the choice stays unchanged.
 */
function useSampling(
  monitor: Pick<Monitor, 'sampleOnly'>,
  view: StackView | null,
  listOnScreen: () => readonly string[] | null,
): void {
  // The last choice as a string, so that the monitor is told only of changes.
  const sampled = useRef<string>(null);
  useEffect(() => {
    const onScreen = listOnScreen();
    if (onScreen === null) return;
    const containers = view?.report.containers ?? [];
    const members = containers.filter((row) => row.role !== null).map((row) => row.name);
    // Null samples all containers.
    const wanted = containers.length <= maxFullySampled ? null : [...members, ...onScreen];
    if (sampled.current !== String(wanted)) monitor.sampleOnly(wanted && new Set(wanted));
    sampled.current = String(wanted);
  });
}
