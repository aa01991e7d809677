import { useEffect } from 'react';
import { toProblem } from '../../base/errors.ts';
import type { KeyIntent } from '../../keys/types.ts';
import type { QueryRow, SessionView } from '../../systems/contract/sessions.ts';
import { withStatusMessage } from '../connections/state-connections.ts';
import type { Feature } from '../feature.ts';
import { selectedRowKey, toggleLayer, type UiState, updateTopLayer } from '../layers.ts';
import type { SessionDetailLayer, SessionListLayer } from './session-types.ts';
import { createSessionWatch, redrawOnUrgentResults } from './watch.ts';

export const sessionViews: readonly SessionView[] = ['sessions', 'clients', 'slow', 'refusals', 'keys', 'statements'];
const subsets: readonly SessionListLayer['onlyMatches'][] = ['all', 'running', 'waiting', 'blocking'];

const findListLayer = ({ layers }: UiState): SessionListLayer | undefined =>
  layers.find((layer) => layer.kind === 'sessions');
const isAvailable = ({ sessions }: UiState): boolean => sessions;
const isListOnTop = ({ layers }: UiState): boolean => layers.at(-1)?.kind === 'sessions';
const isStatementsPaneFocused = ({ layers, pane }: UiState): boolean => layers.length === 0 && pane === 'statements';
const cycle = <T>(all: readonly T[], item: T, by: number): T => all.at((all.indexOf(item) + by) % all.length) ?? item;

function canExplain(state: UiState): boolean {
  const view = state.layers.findLast((layer) => 'view' in layer)?.view;
  return view === 'sessions' || view === 'statements' || isStatementsPaneFocused(state);
}

/** Returns the query of the layer's session or statement. Undefined for a statement that has no example call. */
function findQuery({ sessionsState: { rows, statements = [] }, key }: SessionDetailLayer): QueryRow | undefined {
  const statement = statements.find((row) => row.key === key);
  if (statement === undefined) return rows.find((row) => row.key === key);

  const { example, system, member, text } = statement;
  return example && { ...example, system, member, query: text };
}

/**
 * Shows client activity in all databases. The layer `sessions` is the list, whose `view` is the open tab.
 * The layer `session` shows the details of one row.
 */
export const sessionsFeature: Feature = {
  keys: {
    sessions: {
      isAvailable,
      reduce: (state) =>
        toggleLayer(state, { kind: 'sessions', view: 'sessions', onlyMatches: 'all', session: null, filter: '' }),
    },
    'session-view': {
      isAvailable,
      isEnabled: isListOnTop,
      reduce: (state, { by }) =>
        updateTopLayer({ ...state, isPaused: false }, 'sessions', ({ view }) => ({
          view: cycle(sessionViews, view, by),
          session: null,
          filter: '',
        })),
    },
    'session-only': {
      isAvailable,
      isEnabled: (state) => isListOnTop(state) && findListLayer(state)?.view === 'sessions',
      reduce: (state) =>
        updateTopLayer(state, 'sessions', ({ onlyMatches }) => ({ onlyMatches: cycle(subsets, onlyMatches, 1) })),
    },
    'session-open': { isAvailable, isEnabled: (state) => isListOnTop(state) || isStatementsPaneFocused(state) },
    'session-explain': { isAvailable, isEnabled: canExplain },
  },
  scopes: {
    sessions: (_, { typing }) => (typing ? ['text', 'list', 'global'] : ['sessions', 'list', 'global']),
    session: () => ['sessions', 'list', 'global'],
  },
  createEffects: (context) => {
    const { dependencies, view, layout, state, setState } = context;
    const { sessions, actions } = dependencies;
    const watch = createSessionWatch(context);

    /** Returns the open details layer or, in a list, a new one for the selected row. */
    function findOrBuildDetailLayer(): SessionDetailLayer | null {
      const topLayer = state().layers.at(-1);
      if (topLayer?.kind === 'session') return topLayer;
      if (topLayer !== undefined && topLayer.kind !== 'sessions') return null;

      // The row is in the sessions list or, if no layer is open, in the overview's statements pane.
      const { keys } = layout();
      const selected = topLayer === undefined ? selectedRowKey(state(), keys) : topLayer.session;
      const key = keys.find((candidate) => candidate === selected) ?? keys[0];
      const sessionsState = context.model().sessions ?? null;
      if (key === undefined || sessionsState === null) return null;
      return { kind: 'session', view: topLayer?.view ?? 'statements', sessionsState, key, fetched: {}, top: 0 };
    }

    /** Adds a loaded query or plan to the details that asked for it. Does nothing if they have been closed. */
    function storeFetched({ sessionsState, key }: SessionDetailLayer, more: SessionDetailLayer['fetched']): void {
      const layers = state().layers.map((layer) =>
        layer.kind === 'session' && layer.sessionsState === sessionsState && layer.key === key
          ? { ...layer, fetched: { ...layer.fetched, ...more } }
          : layer,
      );
      setState({ ...state(), layers });
    }

    /** Opens the details unless they are open, and loads the full query and, if asked, its plan. */
    function openDetails(layer: SessionDetailLayer, loadsPlan: boolean): void {
      const row = findQuery(layer);
      if (state().layers.at(-1) !== layer) setState(toggleLayer(state(), layer));
      if (row === undefined && loadsPlan) storeFetched(layer, { plan: 'not available: this row has no SQL text' });
      if (row === undefined || sessions === null) return;

      const messageOf = (error: unknown): string => toProblem(error).message;
      if (layer.fetched.query === undefined) {
        void sessions
          .fullQuery(row)
          .catch((error: unknown) => `${row.query}\n… ${messageOf(error)}`)
          .then((query) => storeFetched(layer, { query }));
      }
      if (!loadsPlan) return;

      storeFetched(layer, { plan: 'loading …' });
      void sessions
        .explain(row)
        .catch((error: unknown) => `not available: ${messageOf(error)}`)
        .then((plan) => storeFetched(layer, { plan }));
    }

    /** Returns the intent that ends the row's session, or true after showing why there is none. */
    function requestSessionEnd({ sessionsState, key }: SessionDetailLayer): KeyIntent | true {
      const row = sessionsState.rows.find((candidate) => candidate.key === key);
      const action = `${row?.system}.end-session`;
      if (row === undefined || !actions?.list().some(({ id }) => id === action)) {
        setState(withStatusMessage(state(), 'select a database session to end'));
        return true;
      }

      const { system, member, id } = row;
      const container = view()?.snapshot[system]?.find(({ name }) => name === member)?.container ?? null;
      return { ui: 'act', actions: [action], on: [{ name: member, system, member, container }], input: id };
    }

    return {
      perform({ ui }): KeyIntent | boolean {
        const isHandled =
          ui === 'session-open' || ui === 'session-explain' || (ui === 'actions' && isListOnTop(state()));
        if (!isHandled) return false;

        const layer = findOrBuildDetailLayer();
        if (layer === null) return true;
        if (ui === 'actions') return requestSessionEnd(layer);

        openDetails(layer, ui === 'session-explain');
        return true;
      },
      afterIntent: watch.afterKey,
      useFrame({ shown }) {
        useEffect(() => watch.afterFrame(shown().showsActivity === true));
        useEffect(watch.start, []);
      },
      start: () => redrawOnUrgentResults(context),
    };
  },
};
