import type { SessionsState, SessionView } from '../../systems/contract/sessions.ts';

/** The sessions list. `session` is the key of the selected row, or null for the first. */
export type SessionListLayer = {
  readonly kind: 'sessions';
  readonly view: SessionView;
  readonly onlyMatches: 'all' | 'running' | 'waiting' | 'blocking';
  readonly session: string | null;
  readonly filter: string;
};

/** A snapshot of one row, taken when its details were opened. `fetched` holds the query and plan loaded later. */
export type SessionDetailLayer = {
  readonly kind: 'session';
  readonly view: SessionView;
  readonly sessionsState: SessionsState;
  readonly key: string;
  readonly fetched: { readonly query?: string; readonly plan?: string };
  readonly top: number;
};
