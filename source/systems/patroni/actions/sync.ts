import { StackError } from '../../../base/errors.ts';
import type { Access } from '../../../engine/types.ts';
import type { Fields } from '../../kit/fields.ts';
import { pollUntil } from '../../kit/until.ts';
import { findNameInCluster, parseCluster, parsePatroni } from '../ask/probe.ts';
import { isSyncRole } from '../rows.ts';
import { changePatroni, patroniConnections, patroniConnectionTo, readPatroni } from './rest.ts';

/** The setting for how many streaming standbys must confirm a commit. Defaults to 1 (replication_modes.rst). */
export const syncNodeCount = 'synchronous_node_count';

const changeTimeoutMs = 5_000;
/** Allows for two HA cycles: Patroni first reconfigures Postgres, then updates `/sync` once commits wait for the standby. */
const syncTimeoutMs = 30_000;

/** Reads `synchronous_node_count` and `synchronous_mode_strict`. @throws StackError if no member answers */
export async function readSyncSettings(access: readonly Access[]): Promise<Fields> {
  const config = await tryEachMember(access, (connection) => readPatroni(connection, '/config'));
  return { [syncNodeCount]: config[syncNodeCount], synchronous_mode_strict: config.synchronous_mode_strict };
}

/** Returns null if the setting is not set. @throws StackError if no member answers */
export async function readSyncNodeCount(access: readonly Access[]): Promise<number | null> {
  const count = (await readSyncSettings(access))[syncNodeCount];
  return typeof count === 'number' ? count : null;
}

/** A null count removes the setting. Tries the leader first, because it then applies the change at once. @throws StackError */
export async function setSyncNodeCount(
  access: readonly Access[],
  leader: string | null,
  count: number | null,
): Promise<void> {
  const body = { [syncNodeCount]: count };
  const patch = (connection: Access) =>
    changePatroni(connection, { method: 'PATCH', path: '/config', body }, changeTimeoutMs);
  // Patroni answers with the configuration that it has written to the DCS (patroni/api.py, do_PATCH_config).
  const answer = await tryEachMember(access, patch, leader);
  const [, written = null] = new RegExp(`"${syncNodeCount}":\\s*(\\d+)`).exec(answer) ?? [];
  if (written !== (count?.toString() ?? null)) {
    const message = `Patroni accepted the change, but ${syncNodeCount} is still ${written ?? 'unset'}`;
    throw new StackError('rejected.not-applied', message);
  }
}

/** Waits until the candidate is a sync standby and can therefore be switched over to. @throws StackError `timeout` */
export async function waitForSyncStandby(
  access: readonly Access[],
  { leader, candidate }: { readonly leader: string; readonly candidate: string },
  signal: AbortSignal,
): Promise<void> {
  const connection = patroniConnectionTo(access, candidate);
  let name = '';
  const checkIsSync = async (): Promise<true | null> => {
    signal.throwIfAborted();
    const cluster = parseCluster(await readPatroni(patroniConnectionTo(access, leader), '/cluster'));
    name ||=
      parsePatroni(await readPatroni(connection, '/patroni'), candidate).name ||
      findNameInCluster(cluster, connection.member);
    const role = cluster?.members.find((member) => member.name === name)?.role;
    return isSyncRole(role) ? true : null;
  };
  await pollUntil(checkIsSync, { everyMs: 200, deadlineMs: syncTimeoutMs, what: `${candidate} is a sync standby` });
}

/** Returns the first successful response. Tries each member twice, because a concurrent change causes HTTP 409. */
async function tryEachMember<T>(
  access: readonly Access[],
  request: (connection: Access) => Promise<T>,
  first: string | null = null,
): Promise<T> {
  let lastError: unknown;
  for (const connection of [...patroniConnections(access, first), ...patroniConnections(access, first)]) {
    try {
      return await request(connection);
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      lastError = error;
    }
  }
  throw lastError;
}
