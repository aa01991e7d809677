import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { MemberAccess } from '../../model/access.ts';
import { createPersistentProbe, formatMemberWithAddress } from '../clients/connection.ts';
import { undoIfStillRunning } from '../contract/actions/rollback.ts';
import type { SystemUndo } from '../contract/actions/types.ts';
import type { BackendServerName } from './drains.ts';
import { type AdminState, adminStateOf, type HaproxyServer, isAdminStateHidden } from './stats.ts';
import { isStatsPageReadOnlyError, openStatsPage, type StatsPageClient } from './stats-page.ts';

const timeoutMs = 6_000;

export const formatServerName = ({ backend, server }: BackendServerName): string =>
  sanitizeLine(`${backend}/${server}`);

export const encodeAdminForm = ({ backend, server }: BackendServerName, action: string): string =>
  new URLSearchParams({ s: server, action, b: backend }).toString();

/** Runs one request on a new connection, within a timeout. @throws StackError */
async function withStatsPage<T>(access: MemberAccess, request: (page: StatsPageClient) => Promise<T>): Promise<T> {
  const { member, endpoint } = access;
  const subject = formatMemberWithAddress(member.name, endpoint);
  const open = () => openStatsPage(access);
  const probe = createPersistentProbe({ subject, endpoint, timeoutMs, open, query: request });
  return probe.query().finally(() => probe.close());
}

/** Reads a server's current state; null if HAProxy has no server of that name. @throws StackError */
export async function readHaproxyServer(
  access: MemberAccess,
  { backend, server }: BackendServerName,
): Promise<HaproxyServer | null> {
  const { routes } = await withStatsPage(access, (page) => page.read());
  return routes.find(({ name }) => name === backend)?.servers.find(({ name }) => name === server) ?? null;
}

/**
 * Returns the form actions that put a server into a state. After maintenance, a server counts as UP until its next check
 * (src/server.c, srv_update_status), so a replica could get writes. To prevent that, it is first drained and marked down
 * (`hdown`).
 */
export const adminActionsForState = (server: HaproxyServer, state: AdminState): readonly string[] =>
  state === 'ready' && adminStateOf(server) === 'maint' ? ['drain', 'hdown', 'ready'] : [state];

/** Sets the state and verifies it, except a drain of a DOWN server, which HAProxy does not show. @throws StackError */
export async function setAdminState(
  access: MemberAccess,
  name: BackendServerName,
  before: HaproxyServer,
  state: AdminState,
): Promise<HaproxyServer> {
  for (const action of adminActionsForState(before, state)) {
    if (action === 'hdown') {
      const server = await readHaproxyServer(access, name);
      // Without a health check, nothing would mark the server as up again.
      if (server?.check == null) continue;
    }

    await withStatsPage(access, (page) => page.submit(encodeAdminForm(name, action)));
    // The stats page hides the drain of a server that is DOWN, so `drains` keeps a record of it on this machine.
    if (action === 'drain') await withStatsPage(access, ({ drains }) => drains.add(name));
    else if (action !== 'hdown') await withStatsPage(access, ({ drains }) => drains.delete(name));
  }

  const after = await readHaproxyServer(access, name);
  if (after !== null && adminStateOf(after) === state) return after;

  const reported = sanitizeLine(after?.status ?? 'missing');
  const message = `${access.member.name} accepted "${state}" but reports ${formatServerName(name)} as ${reported}`;
  throw new StackError('rejected.not-applied', message);
}

export const createAdminStateUndo = (
  { member }: MemberAccess,
  name: BackendServerName,
  state: AdminState,
  what: string,
): SystemUndo => ({
  op: 'system',
  system: 'haproxy',
  action: 'restore-state',
  name: what,
  data: { member: member.name, container: member.container, ...name, state },
});

/** Runs an undo step from `createAdminStateUndo`. Returns what it did, or null if there was nothing to undo. */
export async function restoreAdminState(access: MemberAccess, { data }: SystemUndo): Promise<string | null> {
  const name = { backend: String(data.backend), server: String(data.server) };
  const state = data.state === 'drain' || data.state === 'maint' ? data.state : 'ready';
  const server = await readHaproxyServer(access, name);
  // A status such as DOWN may hide a drain, so the state is then set even if it seems to be right.
  if (server === null || (adminStateOf(server) === state && !isAdminStateHidden(server))) return null;

  try {
    await setAdminState(access, name, server, state);
  } catch (error) {
    // A stats page that denies changes must also have denied the change that we are undoing.
    if (isStatsPageReadOnlyError(error) && adminStateOf(server) === state) return null;
    throw error;
  }
  return `set ${formatServerName(name)} on ${access.member.name} back to ${state}`;
}

export const runAdminStateUndo = undoIfStillRunning(restoreAdminState);
