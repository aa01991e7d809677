/**
 * Changes the number of Patroni's sync standbys, and restores it. `scale-down.ts` raises that number for a moment, so
 * that the member which is to take over becomes a sync standby.
 */
import { StackError } from '../../../base/errors.ts';
import type { UnknownRecord } from '../../../base/fields.ts';
import { pollUntilTrue } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { PatroniConfigUndo } from '../../contract/actions/types.ts';
import type { RunUndo } from '../../system.ts';
import { findPatroniNameInCluster, parsePatroniCluster, parsePatroniStatus } from '../probes/probe.ts';
import { isSyncRole } from '../rows.ts';
import { fetchPatroniJson, patroniAccessList, requirePatroniAccess, sendPatroniChange } from './rest.ts';

/** The setting for how many streaming standbys must confirm a commit. Defaults to 1 (replication_modes.rst). */
export const syncNodeCountSetting = 'synchronous_node_count';

const changeTimeoutMs = 5_000;
/** Allows for two HA cycles: Patroni first reconfigures Postgres, then updates `/sync` once commits wait for the standby. */
const syncTimeoutMs = 30_000;

/** Reads `synchronous_node_count` and `synchronous_mode_strict`. @throws StackError if no member answers */
export async function readSyncSettings(access: readonly MemberAccess[]): Promise<UnknownRecord> {
  const config = await tryEachMember(access, (connection) => fetchPatroniJson(connection, '/config'));
  const { synchronous_node_count, synchronous_mode_strict } = config;
  return { synchronous_node_count, synchronous_mode_strict };
}

/** Returns null if the setting is not set. @throws StackError if no member answers */
export async function readSyncNodeCount(access: readonly MemberAccess[]): Promise<number | null> {
  const settings = await readSyncSettings(access);
  const count = settings[syncNodeCountSetting];
  return typeof count === 'number' ? count : null;
}

/** Sets the count; null removes the setting. Asks the leader first, so that it applies at once. @throws StackError */
export async function setSyncNodeCount(
  access: readonly MemberAccess[],
  leader: string | null,
  count: number | null,
): Promise<void> {
  const body = { [syncNodeCountSetting]: count };
  const patch = (connection: MemberAccess) =>
    sendPatroniChange(connection, { method: 'PATCH', path: '/config', body }, changeTimeoutMs);
  // Patroni answers with the configuration that it has written to the DCS (patroni/api.py, do_PATCH_config).
  const answer = await tryEachMember(access, patch, leader);
  const written = new RegExp(`"${syncNodeCountSetting}":\\s*(\\d+)`).exec(answer)?.[1];
  if (written !== count?.toString()) {
    const message = `Patroni accepted the change, but ${syncNodeCountSetting} is still ${written ?? 'unset'}`;
    throw new StackError('rejected.not-applied', message);
  }
}

/** Waits until the candidate is a sync standby, which a switchover requires. @throws StackError `timeout` */
export async function waitForSyncStandby(
  access: readonly MemberAccess[],
  { leader, candidate }: { readonly leader: string; readonly candidate: string },
  signal: AbortSignal,
): Promise<void> {
  const connection = requirePatroniAccess(access, candidate);
  // Patroni's name for the candidate may differ from paws-top's name. It is '' until a poll has found it.
  let patroniName = '';

  const checkIsSync = async (): Promise<boolean> => {
    signal.throwIfAborted();
    const body = await fetchPatroniJson(requirePatroniAccess(access, leader), '/cluster');
    if (patroniName === '') {
      const status = await fetchPatroniJson(connection, '/patroni');
      patroniName = parsePatroniStatus(status, candidate).name || findPatroniNameInCluster(body, connection.member);
    }

    const role = parsePatroniCluster(body)?.members.find((member) => member.name === patroniName)?.role;
    return isSyncRole(role);
  };

  await pollUntilTrue(checkIsSync, {
    intervalMs: 200,
    timeoutMs: syncTimeoutMs,
    what: `${candidate} is a sync standby`,
  });
}

/** Returns the first successful response. Tries each member twice, because a concurrent change causes HTTP 409. */
async function tryEachMember<T>(
  access: readonly MemberAccess[],
  request: (connection: MemberAccess) => Promise<T>,
  first: string | null = null,
): Promise<T> {
  let lastError: unknown;
  for (const connection of [...patroniAccessList(access, first), ...patroniAccessList(access, first)]) {
    try {
      return await request(connection);
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      lastError = error;
    }
  }
  throw lastError;
}

/** Records the current `synchronous_node_count` as a step that restores it later. @throws StackError if no member answers */
export async function createPatroniConfigUndo(access: readonly MemberAccess[]): Promise<PatroniConfigUndo> {
  const patch = { synchronous_node_count: await readSyncNodeCount(access) };
  return { op: 'patroni-settle', name: syncNodeCountSetting, patch };
}

/**
 * Restores `synchronous_node_count` after a change of Compose profile was interrupted. Idempotent. Resolves with a
 * message, or null if the value already appeared to be correct. @throws StackError if no member answers
 */
export async function undoPatroniConfigChange(
  { patch }: PatroniConfigUndo,
  access: readonly MemberAccess[],
): Promise<string | null> {
  const wanted = patch.synchronous_node_count;
  const reported = await readSyncNodeCount(access);
  // Always write: a member reports the value from its last HA cycle, which may predate the change.
  await setSyncNodeCount(access, null, wanted);
  return reported === wanted ? null : `${syncNodeCountSetting} is ${wanted ?? 'unset'} again`;
}

/** Restores `synchronous_node_count` from an entry of the undo journal, whose `data` holds the previous value. */
export const restoreSyncNodeCount: RunUndo = ({ name, data }, { access }) => {
  const count = typeof data.synchronous_node_count === 'number' ? data.synchronous_node_count : null;
  return undoPatroniConfigChange({ op: 'patroni-settle', name, patch: { synchronous_node_count: count } }, access);
};
