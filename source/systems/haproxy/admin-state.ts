import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { Access } from '../../engine/types.ts';
import { undoInMemory } from '../kit/actions/rollback.ts';
import { createPersistentProbe, subjectOf } from '../kit/connection.ts';
import type { SystemUndo } from '../kit/types.ts';
import type { ServerName } from './drains.ts';
import { type AdminState, adminStateOf, type HaproxyServer, hidesAdminState } from './parse-stats.ts';
import { isDenied, openStatistics, type Statistics } from './statistics.ts';

const timeoutMs = 6_000;

export const labelOf = ({ backend, server }: ServerName): string => sanitizeLine(`${backend}/${server}`);

export const formOf = ({ backend, server }: ServerName, action: string): string =>
  new URLSearchParams({ s: server, action, b: backend }).toString();

/** Runs one request on a new connection, within a timeout. @throws StackError */
async function withStatsPage<T>(access: Access, request: (page: Statistics) => Promise<T>): Promise<T> {
  const { member, endpoint } = access;
  const subject = subjectOf(member.name, endpoint);
  const open = () => openStatistics(access);
  const probe = createPersistentProbe({ subject, endpoint, deadlineMs: timeoutMs, open, ask: request });
  return probe.ask().finally(() => probe.close());
}

/** Reads a server's current state; null if HAProxy has no server of that name. @throws StackError */
export async function readServer(access: Access, { backend, server }: ServerName): Promise<HaproxyServer | null> {
  const { routes } = await withStatsPage(access, (page) => page.read());
  return routes.find(({ name }) => name === backend)?.servers.find(({ name }) => name === server) ?? null;
}

/**
 * Returns the form actions that put a server into a state. A server leaves maintenance as UP until its next check
 * (src/server.c, srv_update_status), which would send writes to a replica, so it is drained and marked down first.
 */
export const actionsFor = (server: HaproxyServer, state: AdminState): readonly string[] =>
  state === 'ready' && adminStateOf(server) === 'maint' ? ['drain', 'hdown', 'ready'] : [state];

/** Sets the state and reads it back. A DOWN server hides `drain`, so HAProxy's reply is trusted. @throws StackError */
export async function setAdminState(
  access: Access,
  name: ServerName,
  before: HaproxyServer,
  state: AdminState,
): Promise<HaproxyServer> {
  for (const action of actionsFor(before, state)) {
    // Without a health check, nothing would mark the server as up again.
    if (action === 'hdown' && (await readServer(access, name))?.check == null) continue;
    await withStatsPage(access, (page) => page.order(formOf(name, action)));
    if (action !== 'hdown')
      await withStatsPage(access, ({ drains }) => drains[action === 'drain' ? 'add' : 'delete'](name));
  }
  const after = await readServer(access, name);
  if (after !== null && adminStateOf(after) === state) return after;
  const reported = sanitizeLine(after?.status ?? 'missing');
  const message = `${access.member.name} accepted "${state}" but reports ${labelOf(name)} as ${reported}`;
  throw new StackError('rejected.not-applied', message);
}

export const restoreStep = ({ member }: Access, name: ServerName, state: AdminState, what: string): SystemUndo => ({
  op: 'system',
  system: 'haproxy',
  action: 'restore-state',
  name: what,
  data: { member: member.name, container: member.container, ...name, state },
});

export async function restoreState(access: Access, { data }: SystemUndo): Promise<string | null> {
  const name = { backend: String(data.backend), server: String(data.server) };
  const state = data.state === 'drain' || data.state === 'maint' ? data.state : 'ready';
  const server = await readServer(access, name);
  if (server === null || (adminStateOf(server) === state && !hidesAdminState(server))) return null;
  try {
    await setAdminState(access, name, server, state);
  } catch (error) {
    // A stats page that denies changes must also have denied the change that we are undoing.
    if (isDenied(error) && adminStateOf(server) === state) return null;
    throw error;
  }
  return `set ${labelOf(name)} on ${access.member.name} back to ${state}`;
}

export const runUndo = undoInMemory(restoreState);
