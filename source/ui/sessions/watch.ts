import type { SessionsState, SessionView } from '../../systems/contract/sessions.ts';
import type { FeatureContext } from '../feature.ts';

const largeListRows = 100;
const slowMs = 100;

type SessionWatch = {
  /** `showsActivity` is whether the last frame has a pane that needs the statements or the clients. */
  update(showsActivity?: boolean): void;
  start(): () => void;
};

/** Polls only the view that is open, even if a dialog covers it, or that the overview shows. */
export function createSessionWatch({ dependencies: { sessions }, state, view, redraw }: FeatureContext): SessionWatch {
  let watched: { readonly view: SessionView; readonly leave: () => void } | null = null;

  const findOpenView = (): SessionView | undefined => state().layers.find((layer) => 'view' in layer)?.view;
  const isInBackground = (): boolean => state().pane === 'containers' && state().layers.length === 0;

  return {
    // Until the next frame says otherwise, statements stay watched, because a restart would lose their figures.
    update(showsActivity = watched?.view === 'statements') {
      const wanted = findOpenView() ?? (showsActivity && state().past === null ? 'statements' : undefined);
      if (wanted === watched?.view) return;

      watched?.leave();
      watched =
        wanted && sessions
          ? { view: wanted, leave: sessions.watch(wanted, () => state().isPaused, isInBackground) }
          : null;
    },
    start() {
      let previousRows: number | undefined;
      let previousNews = '';
      const unsubscribe = sessions?.latest.subscribe(() => {
        const rows = sessions.latest.get()?.rows.length;
        // After their first result, the overview and a long list wait for the regular once-per-second frame.
        const isShortList = findOpenView() !== undefined && Math.min(previousRows ?? 0, rows ?? 0) < largeListRows;
        // An unattended screen has few regular frames.
        const news = view()?.isIdle ? summarizeNews(sessions.latest.get()) : '';
        if (isShortList || previousRows === undefined || news !== previousNews) redraw();
        previousRows = rows;
        previousNews = news;
      });
      return () => {
        unsubscribe?.();
        watched?.leave();
      };
    },
  };
}

/** Changes when a slow or blocked statement or an error appears. */
function summarizeNews(activity: SessionsState | null): string {
  const notable = activity?.statements?.filter(
    ({ current, meanMs }) => current !== undefined || (meanMs ?? 0) >= slowMs,
  );
  return `${notable?.length} ${activity?.errors?.length}`;
}
