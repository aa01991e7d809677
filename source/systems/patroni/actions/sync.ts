import { StackError } from '../../../base/errors.ts';
import type { Access } from '../../../engine/types.ts';
import type { Fields } from '../../kit/fields.ts';
import { until } from '../../kit/until.ts';
import { namedIn, parseCluster, parsePatroni } from '../ask/probe.ts';
import { isSync } from '../rows.ts';
import { changePatroni, patroniWay, patroniWays, readPatroni } from './rest.ts';

/** How many standbys must confirm a commit, of those that stream; 1 where it is not set (replication_modes.rst). */
export const syncNodeCount = 'synchronous_node_count';

const changeDeadlineMs = 5_000;
/** Two of Patroni's rounds: Postgres is told first, and `/sync` once it waits for that standby. */
const syncDeadlineMs = 30_000;

/** What is set of it: how many confirm a commit, and whether commits wait even where there is nobody. @throws StackError when nobody tells */
export async function readSyncSettings(access: readonly Access[]): Promise<Fields> {
  const config = await fromAnybody(access, (way) => readPatroni(way, '/config'));
  return { [syncNodeCount]: config[syncNodeCount], synchronous_mode_strict: config.synchronous_mode_strict };
}

/** As it is set; null: it is not. @throws StackError when nobody tells */
export async function readSyncNodeCount(access: readonly Access[]): Promise<number | null> {
  const count = (await readSyncSettings(access))[syncNodeCount];
  return typeof count === 'number' ? count : null;
}

/** null takes the setting out. Sent to who leads, who then acts on it at once. @throws StackError */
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

/** Resolves once commits wait for this member, so that it may be switched over to. @throws StackError `timeout` */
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

/** The first answer there is. Somebody else may have changed the configuration in that moment (409): then once more. */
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
