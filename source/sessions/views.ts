import { isIP } from 'node:net';
import type { MemberAccess } from '../engine/types.ts';
import { containersByAddress } from '../monitor/clients/names.ts';
import {
  type BlockingTreeSession,
  type ClientConnectionGroup,
  type RowMember,
  type Session,
  type SessionRow,
  type SessionsState,
  type SessionView,
  sessionKeyOf,
} from '../systems/kit/sessions.ts';
import type { OpenProbe, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { createClientNamer, type SessionContext } from './naming.ts';
import { toBlockingTree } from './order.ts';

const timeoutMs = 1_000;

/** One member's contribution to a sessions view. */
export type MemberSessionData = Omit<SessionsState, 'readFailures' | 'rows'> & {
  readonly rows?: readonly SessionRow[];
};
export type SessionSource = {
  poll(at: Omit<RowMember, 'key'>, context: SessionContext): Promise<MemberSessionData>;
  close(): void;
};

const withMember = <T extends { readonly id: string }>(
  at: Omit<RowMember, 'key'>,
  all: readonly T[],
): readonly (T & RowMember)[] => all.map((one) => ({ ...one, ...at, key: sessionKeyOf(at, one.id) }));

/** Opens a source that queries a member for only the data of one view. Returns null if the member has no such data. */
export async function openSessionSource(view: SessionView, access: MemberAccess): Promise<SessionSource | null> {
  const system: System = systems[access.member.system];
  const clients = await system.clients?.();
  const naming = createClientNamer(access);
  const from = <T>(
    open: OpenProbe<T> | undefined,
    part: (answer: T, ...more: Parameters<SessionSource['poll']>) => MemberSessionData | Promise<MemberSessionData>,
  ): SessionSource | null => {
    const probe = open?.(access, timeoutMs);
    return probe
      ? { poll: async (at, context) => part(await probe.query(), at, context), close: () => probe.close() }
      : null;
  };

  if (view === 'clients' && clients === undefined && system.writes?.backend !== undefined) {
    return {
      async poll(at, context) {
        const byClient = [...Map.groupBy(await naming.nameSockets(context), String)];
        return {
          connectionGroups: byClient.map(([client, { length }]) => ({
            ...summarizeClient(at, client, []),
            connections: length,
          })),
        };
      },
      close() {},
    };
  }
  switch (view) {
    case 'sessions':
    case 'clients':
      return from(clients?.sessions, async (sessions, at, context) => {
        const clientOf = await naming.nameSessions(sessions, context);
        const rows = sessions.map((one) => rowOf(one, at, clientOf(one)));
        if (view === 'sessions') return { rows };
        return {
          connectionGroups: [...Map.groupBy(rows, ({ client }) => client)].map(([client, of]) =>
            summarizeClient(at, client, of),
          ),
        };
      });
    case 'slow':
      return from(clients?.slow, (slow, at, { containers }) => {
        const byAddress = containersByAddress(containers);
        return {
          slow: withMember(at, slow).map((one) => ({
            ...one,
            client: byAddress.get(one.address) ?? (one.application || one.address),
          })),
        };
      });
    case 'refusals':
      return from(clients?.refusals, (refusals, at) => ({ refusals: withMember(at, refusals) }));
    case 'keys':
      return from(clients?.keys, ({ largest, ...scan }, at) => ({ keys: withMember(at, largest), scans: [scan] }));
  }
}

/** Lists every field, including the tree position: V8 makes a slow dictionary object if this many are spread or added. */
const rowOf = (one: Session, at: Omit<RowMember, 'key'>, client: string): Required<BlockingTreeSession> => ({
  key: sessionKeyOf(at, one.id),
  client,
  system: at.system,
  member: at.member,
  isLeader: at.isLeader,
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
  blockedCount: 0,
});

function summarizeClient(
  at: Omit<RowMember, 'key'>,
  client: string,
  sessions: readonly SessionRow[],
): ClientConnectionGroup {
  const states = Map.groupBy(sessions, ({ state, blockedBy }) => (blockedBy.length > 0 ? 'blocked' : state));
  return {
    ...at,
    key: sessionKeyOf(at, client),
    client,
    connections: sessions.length,
    states: [...states].sort(([a], [b]) => (a < b ? -1 : 1)).map(([state, { length }]) => `${length} ${state}`),
    applications: [...new Set(sessions.map(({ application }) => application))].filter((name) => name !== ''),
    ageMs: sessions.length === 0 ? null : Math.max(...sessions.map(({ ageMs }) => ageMs)),
  };
}

export const mergeSessionData = (
  parts: readonly MemberSessionData[],
  readFailures: readonly string[],
): SessionsState => ({
  rows: toBlockingTree(parts.flatMap(({ rows = [] }) => rows)),
  connectionGroups: parts
    .flatMap(({ connectionGroups = [] }) => connectionGroups)
    .sort((a, b) => a.client.localeCompare(b.client, 'en')),
  slow: parts.flatMap(({ slow = [] }) => slow).sort((a, b) => b.at - a.at),
  refusals: parts.flatMap(({ refusals = [] }) => refusals),
  keys: parts.flatMap(({ keys = [] }) => keys).sort((a, b) => b.bytes - a.bytes),
  scans: parts.flatMap(({ scans = [] }) => scans),
  readFailures,
});

/** Returns the client addresses that have no name. Each may belong to a container started since the last discovery. */
export const unnamedClientAddresses = ({ rows, connectionGroups = [], slow = [] }: SessionsState): string =>
  [...new Set([...rows, ...connectionGroups, ...slow].map(({ client }) => client))]
    .filter((client) => isIP(client) > 0)
    .sort()
    .join();
