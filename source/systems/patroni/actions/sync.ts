import { StackError } from '../../../base/errors.ts';
import type { Access } from '../../../engine/types.ts';
import type { Fields } from '../../kit/fields.ts';
import { until } from '../../kit/until.ts';
import { namedIn, parseCluster, parsePatroni } from '../ask/probe.ts';
import { isSync } from '../rows.ts';
import { changePatroni, patroniWay, patroniWays, readPatroni } from './rest.ts';

/** The setting for how many streaming standbys must confirm a commit. Defaults to 1 (replication_modes.rst). */
export const syncNodeCount = 'synchronous_node_count';

const changeDeadlineMs = 5_000;
/** Allows for two HA cycles: Patroni first reconfigures Postgres, then updates `/sync` once commits wait for the standby. */
const syncDeadlineMs = 30_000;

/** Reads `synchronous_node_count` and `synchronous_mode_strict`. @throws StackError if no member answers */
export async function readSyncSettings(access: readonly Access[]): Promise<Fields> {
  const config = await fromAnybody(access, (way) => readPatroni(way, '/config'));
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
  const patch = (way: Access) => changePatroni(way, { method: 'PATCH', path: '/config', body }, changeDeadlineMs);
  // Patroni answers with the configuration that it has written to the DCS (patroni/api.py, do_PATCH_config).
  const answer = await fromAnybody(access, patch, { first: leader });
  const [, written = null] = new RegExp(`"${syncNodeCount}":\\s*(\\d+)`).exec(answer) ?? [];
  if (written !== (count?.toString() ?? null)) {
    throw new StackError(
      'rejected',
      `Patroni accepted the change, but ${syncNodeCount} is still ${written ?? 'unset'}`,
    );
  }
}

/** Waits until the candidate is a sync standby and can therefore be switched over to. @throws StackError `timeout` */
export async function awaitSync(
  access: readonly Access[],
  { leader, candidate }: { readonly leader: string; readonly candidate: string },
  signal: AbortSignal,
): Promise<void> {
  const way = patroniWay(access, candidate);
  let name = '';
  const confirms = async (): Promise<true | null> => {
    signal.throwIfAborted();
    const cluster = parseCluster(await readPatroni(patroniWay(access, leader), '/cluster'));
    name ||= parsePatroni(await readPatroni(way, '/patroni'), candidate).name || namedIn(cluster, way.member);
    const role = cluster?.members.find((member) => member.name === name)?.role;
    return isSync(role) ? true : null;
  };
  await until(confirms, { everyMs: 200, deadlineMs: syncDeadlineMs, what: `commits wait for ${candidate}` });
}

/** Returns the first successful response. Tries each member twice, because a concurrent change causes HTTP 409. */
async function fromAnybody<T>(
  access: readonly Access[],
  ask: (way: Access) => Promise<T>,
  { first = null }: { readonly first?: string | null } = {},
): Promise<T> {
  let last: unknown;
  for (const way of [...patroniWays(access, first), ...patroniWays(access, first)]) {
    try {
      return await ask(way);
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      last = error;
    }
  }
  throw last;
}
