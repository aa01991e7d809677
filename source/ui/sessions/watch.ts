import type { SessionsState, SessionView } from '../../systems/contract/sessions.ts';
import type { FeatureContext } from '../feature.ts';
import type { UiState } from '../layers.ts';

/** An open list with fewer rows than this is redrawn for each result. */
const largeListRows = 100;
/** A statement with at least this mean time counts as slow. */
const slowMs = 100;

/**
 * Starts and stops the polling of sessions, so that only what is shown is polled. That is at most one tab
 * (`SessionView`) of the sessions screen: the open one, even if a dialog covers it, or else the statements while a pane
 * needs them.
 */
export function createSessionWatch({ dependencies: { sessions }, monitor, state }: FeatureContext) {
  let polledView: SessionView | undefined;
  let stopPolling: (() => void) | undefined;

  /** The statements are polled less often while the user looks at the containers, and still less while nobody does. */
  function chooseSlowdown(): number {
    if (state().pane !== 'containers' || state().layers.length > 0) return 1;
    return monitor.store.get()?.isIdle ? 4 : 2;
  }

  function update(needsStatements: boolean): void {
    const shown = findOpenView(state()) ?? (needsStatements && state().past === null ? 'statements' : undefined);
    const wanted = monitor.store.get() === null ? undefined : shown;
    if (wanted === polledView) return;
    stopPolling?.();
    polledView = wanted;
    stopPolling = wanted && sessions?.watch(wanted, () => state().isPaused, chooseSlowdown);
  }
  return {
    afterFrame: update,
    /**
     * Keeps polling statements until the next frame shows whether they are needed. Stopping would lose their figures.
     */
    afterKey: () => update(polledView === 'statements'),
    /**
     * Stops polling when the monitor is suspended, which empties its store. Our connections would otherwise hold up a
     * server's shutdown.
     */
    start(): () => void {
      const unsubscribe = monitor.store.subscribe(() => monitor.store.get() === null && update(false));
      return () => {
        unsubscribe();
        stopPolling?.();
      };
    },
  };
}

const findOpenView = ({ layers }: UiState): SessionView | undefined => layers.find((layer) => 'view' in layer)?.view;

/** Redraws for a result that should not wait for the regular once-per-second frame. Returns the function that stops it. */
export function redrawOnUrgentResults({ dependencies: { sessions }, state, view, redraw }: FeatureContext) {
  let previous: SessionsState | null = null;
  return sessions?.latest.subscribe(() => {
    const latest = sessions.latest.get();
    const isFirst = previous === null;
    const rowCount = Math.min(previous?.rows.length ?? 0, latest?.rows.length ?? 0);
    const isShortListOpen = findOpenView(state()) !== undefined && rowCount < largeListRows;
    // An idle screen is rarely redrawn, so a new slow statement or error triggers a redraw.
    const hasNews = view()?.isIdle === true && summarizeNews(latest) !== summarizeNews(previous);
    previous = latest;
    if (isFirst || isShortListOpen || hasNews) redraw();
  });
}

/** Returns a string that changes when a slow or blocked statement or an error appears. */
function summarizeNews(activity: SessionsState | null): string {
  const notable = activity?.statements?.filter(
    ({ current, meanMs }) => current !== undefined || (meanMs ?? 0) >= slowMs,
  );
  return `${notable?.length} ${activity?.errors?.length}`;
}
