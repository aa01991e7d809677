import type { Report } from '../model/report.ts';
import {
  type ClientConnectionGroup,
  type MemberRowFields,
  type Session,
  type SessionRow,
  type SessionsState,
  sessionKeyOf,
} from '../systems/contract/sessions.ts';
import type { SessionContext } from './naming.ts';

/** The member that a row was read from, with its system and role. */
export type Origin = Omit<MemberRowFields, 'key'>;
/** One member's share of what a view of sessions shows. */
export type MemberSessionData = Omit<SessionsState, 'readFailures' | 'rows'> & {
  readonly rows?: readonly SessionRow[];
};
/** Reads one view's data from one member, and holds the connection for that until it is closed. */
export type SessionSource = {
  poll(origin: Origin, context: SessionContext, report?: Report | null): Promise<MemberSessionData>;
  close(): void;
};

export function summarizeClient(origin: Origin, client: string, sessions: readonly Session[]): ClientConnectionGroup {
  const states = Map.groupBy(sessions, ({ state, blockedBy }) => (blockedBy.length > 0 ? 'blocked' : state));
  return {
    ...origin,
    key: sessionKeyOf(origin, client),
    client,
    connections: sessions.length,
    states: [...states].sort(([a], [b]) => (a < b ? -1 : 1)).map(([state, { length }]) => `${length} ${state}`),
    applications: [...new Set(sessions.map(({ application }) => application))].filter((name) => name !== ''),
    ageMs: sessions.length === 0 ? null : Math.max(...sessions.map(({ ageMs }) => ageMs)),
  };
}
