import { isIP } from 'node:net';
import type { Access } from '../engine/types.ts';
import { containersByAddress } from '../monitor/clients/names.ts';
import {
  type At,
  keyOf,
  type PlacedSession,
  type Session,
  type SessionRow,
  type SessionsSeen,
  type SessionView,
  type Talk,
} from '../systems/kit/sessions.ts';
import type { Open, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { createNaming, type Ground } from './naming.ts';
import { inPlace } from './order.ts';

const deadlineMs = 1_000;

/** One member's contribution to a sessions view. */
export type Part = Omit<SessionsSeen, 'unread' | 'rows'> & { readonly rows?: readonly SessionRow[] };
export type Source = { ask(at: Omit<At, 'key'>, ground: Ground): Promise<Part>; close(): void };

const placed = <T extends { readonly id: string }>(at: Omit<At, 'key'>, all: readonly T[]): readonly (T & At)[] =>
  all.map((one) => ({ ...one, ...at, key: keyOf(at, one.id) }));

/** Opens a source that queries a member for only the data of one view. Returns null if the member has no such data. */
export async function openSource(view: SessionView, way: Access): Promise<Source | null> {
  const system: System = systems[way.member.system];
  const clients = await system.clients?.();
  const naming = createNaming(way);
  const from = <T>(
    open: Open<T> | undefined,
    part: (answer: T, ...more: Parameters<Source['ask']>) => Part | Promise<Part>,
  ): Source | null => {
    const probe = open?.(way, deadlineMs);
    return probe
      ? { ask: async (at, ground) => part(await probe.ask(), at, ground), close: () => probe.close() }
      : null;
  };

  if (view === 'clients' && clients === undefined && system.writes?.through !== undefined) {
    return {
      async ask(at, ground) {
        const byClient = [...Map.groupBy(await naming.ofSockets(ground), String)];
        return { talks: byClient.map(([client, { length }]) => ({ ...talkOf(at, client, []), connections: length })) };
      },
      close() {},
    };
  }
  switch (view) {
    case 'sessions':
    case 'clients':
      return from(clients?.sessions, async (sessions, at, ground) => {
        const clientOf = await naming.ofSessions(sessions, ground);
        const rows = sessions.map((one) => rowOf(one, at, clientOf(one)));
        if (view === 'sessions') return { rows };
        return { talks: [...Map.groupBy(rows, ({ client }) => client)].map(([client, of]) => talkOf(at, client, of)) };
      });
    case 'slow':
      return from(clients?.slow, (slow, at, { containers }) => {
        const byAddress = containersByAddress(containers);
        return {
          slow: placed(at, slow).map((one) => ({
            ...one,
            client: byAddress.get(one.address) ?? (one.application || one.address),
          })),
        };
      });
    case 'refusals':
      return from(clients?.refusals, (refusals, at) => ({ refusals: placed(at, refusals) }));
    case 'keys':
      return from(clients?.keys, ({ largest, ...scan }, at) => ({ keys: placed(at, largest), scans: [scan] }));
  }
}

/** Lists every field, including the tree position: V8 makes a slow dictionary object if this many are spread or added. */
const rowOf = (one: Session, at: Omit<At, 'key'>, client: string): Required<PlacedSession> => ({
  key: keyOf(at, one.id),
  client,
  system: at.system,
  member: at.member,
  leads: at.leads,
  role: at.role,
  id: one.id,
  user: one.user,
  database: one.database,
  application: one.application,
  address: one.address,
  port: one.port,
  ageMs: one.ageMs,
  transactionMs: one.transactionMs,
  state: one.state,
  sinceMs: one.sinceMs,
  waits: one.waits,
  blockedBy: one.blockedBy,
  query: one.query,
  statement: one.statement,
  depth: 0,
  holdsUp: 0,
});

function talkOf(at: Omit<At, 'key'>, client: string, sessions: readonly SessionRow[]): Talk {
  const states = Map.groupBy(sessions, ({ state, blockedBy }) => (blockedBy.length > 0 ? 'held up' : state));
  return {
    ...at,
    key: keyOf(at, client),
    client,
    connections: sessions.length,
    states: [...states].sort(([a], [b]) => (a < b ? -1 : 1)).map(([state, { length }]) => `${length} ${state}`),
    applications: [...new Set(sessions.map(({ application }) => application))].filter((name) => name !== ''),
    ageMs: sessions.length === 0 ? null : Math.max(...sessions.map(({ ageMs }) => ageMs)),
  };
}

/** Merges the results of all members and sorts each list. */
export const merged = (parts: readonly Part[], unread: readonly string[]): SessionsSeen => ({
  rows: inPlace(parts.flatMap(({ rows = [] }) => rows)),
  talks: parts.flatMap(({ talks = [] }) => talks).sort((a, b) => a.client.localeCompare(b.client, 'en')),
  slow: parts.flatMap(({ slow = [] }) => slow).sort((a, b) => b.at - a.at),
  refusals: parts.flatMap(({ refusals = [] }) => refusals),
  keys: parts.flatMap(({ keys = [] }) => keys).sort((a, b) => b.bytes - a.bytes),
  scans: parts.flatMap(({ scans = [] }) => scans),
  unread,
});

/** Returns the client addresses that have no name. Each may belong to a container started since the last discovery. */
export const unnamed = ({ rows, talks = [], slow = [] }: SessionsSeen): string =>
  [...new Set([...rows, ...talks, ...slow].map(({ client }) => client))]
    .filter((client) => isIP(client) > 0)
    .sort()
    .join();
