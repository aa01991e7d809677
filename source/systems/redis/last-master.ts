/**
 * Finds out which Redis node was master last, so that a restart with fewer members does not leave it out. The profile
 * is the set of services that the user wants to start, and the result names those that must start in addition.
 * `fromStoredData` decides before anything starts, or returns null to leave the decision to `fromRunningMembers`.
 */
import { ignoreError } from '../../base/debug.ts';
import type { RunSubprocess } from '../../base/process/run.ts';
import { pollUntil } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import {
  type ColdStartContext,
  type ColdStartRequirements,
  type DeclaredMember,
  noRequiredMembers,
  type RequiredMembers,
  serviceNamesOfMembers,
} from '../contract/actions/cold-start.ts';

export const redisRestartRequirements: ColdStartRequirements = {
  /**
   * If most Sentinels are running, they determine the master themselves. Otherwise check their saved state: a Redis
   * that runs alone may be a former master that no Sentinel can demote, and it must not act as master.
   */
  async fromStoredData({ declaredMembers, services, running, volumes, cli, signal }) {
    const sentinels = serviceNamesOfMembers(declaredMembers.filter(({ role }) => role === 'sentinel'));
    const runningCount = sentinels.filter((service) => running.has(service)).length;
    if (runningCount > sentinels.length / 2) return null;

    const sentinelServices = services.filter(({ name }) => sentinels.includes(name));
    const states = await readSavedSentinelStates(cli, sentinelServices, volumes, signal);
    return requiredRedisServicesBySavedState(states, declaredMembers);
  },
  async fromRunningMembers({ declaredMembers, access, ...waitOptions }) {
    const staying = serviceNamesOfMembers(
      declaredMembers.filter(({ role, isInProfile }) => role === 'redis' && isInProfile),
    );
    const connections = access.filter(({ member }) => member.system !== 'redis' || staying.includes(member.name));
    const masterHosts = await readRedisMasters(connections, waitOptions);
    return requiredRedisServicesByRole(masterHosts, declaredMembers);
  },
};

/** The state saved in one Sentinel's config file: the last known master and the epoch of that failover. */
type SavedSentinelState = { readonly master: string; readonly epoch: number };

/** Parses the lines `sentinel monitor NAME HOST PORT QUORUM` and `sentinel config-epoch NAME N` of one config file. */
export function parseSavedSentinelState(text: string): SavedSentinelState | null {
  const master = /^sentinel monitor "?\S+"? "?([^\s"]+)"? \d+ /m.exec(text)?.[1];
  if (master === undefined) return null;

  const epoch = /^sentinel config-epoch "?\S+"? (\d+)/m.exec(text)?.[1];
  return { master: master.toLowerCase(), epoch: Number(epoch ?? 0) };
}

/**
 * Determines the required services from the Sentinels' newest saved state; null if it names no known member. Without
 * Sentinels, Redis starts in its configured role: a former replica stays a replica forever, and a former master that
 * missed a failover accepts writes that are lost when the Sentinels start again.
 */
export function requiredRedisServicesBySavedState(
  states: readonly SavedSentinelState[],
  declared: readonly DeclaredMember[],
): RequiredMembers | null {
  const newestEpoch = Math.max(...states.map(({ epoch }) => epoch));
  const masters = states.filter(({ epoch }) => epoch === newestEpoch).map(({ master }) => master);
  const declaredMasters = masters
    .map((address) => findDeclaredRedis(declared, address))
    .filter((member) => member != null);
  if (declaredMasters.length === 0) return null;
  const leaving = declaredMasters.find(({ isInProfile }) => !isInProfile);
  return leaving === undefined ? noRequiredMembers : requireRedisAndSentinels(leaving.service, declared);
}

/**
 * Determines the required services from the host that each remaining node replicates from, which is null for a master.
 * Returns null if no node has answered.
 */
export function requiredRedisServicesByRole(
  masterHosts: readonly (string | null)[],
  declared: readonly DeclaredMember[],
): RequiredMembers | null {
  if (masterHosts.length === 0) return null;
  const isMasterRemaining = masterHosts.includes(null);
  if (isMasterRemaining) return noRequiredMembers;

  const masters = masterHosts.map((address) => findDeclaredRedis(declared, address ?? ''));
  if (masters.some((member) => member?.isInProfile)) return noRequiredMembers;

  // A master that is no declared service is named by its address.
  const masterName = masters[0]?.service ?? masterHosts[0] ?? '';
  return requireRedisAndSentinels(masterName, declared);
}

/**
 * Requires every Redis node and Sentinel that has data but is outside the profile. All are needed, because moving the
 * master's role back into the profile takes a majority of all known Sentinels. Only the Sentinels may move it, because
 * every start relies on their saved state. If the master's data is gone, no service can help, and `why` says what to
 * look at.
 */
function requireRedisAndSentinels(master: string, declared: readonly DeclaredMember[]): RequiredMembers {
  const absent = declared.filter(({ role, isInProfile }) => (role === 'redis' || role === 'sentinel') && !isInProfile);
  const withData = absent.filter(({ hasData }) => hasData);
  if (withData.some(({ role, service }) => role === 'redis' && service === master)) {
    return { services: serviceNamesOfMembers(withData), why: `the last Redis master is ${master}` };
  }

  const staying = declared.find(({ role, isInProfile }) => role === 'redis' && isInProfile)?.service ?? 'another node';
  const fix = `compare INFO replication on ${staying} and the other nodes to see which has the most data, before you choose a new master`;
  return { services: [], why: `the last Redis master was ${master}, and its data is gone; ${fix}` };
}

function findDeclaredRedis(declared: readonly DeclaredMember[], address: string): DeclaredMember | null {
  return declared.find(({ role, addresses }) => role === 'redis' && addresses.includes(address)) ?? null;
}

/** Prints the saved master and epoch from each mounted volume, with an empty line between volumes. */
const printSavedStatesScript =
  'for at in /sentinels/*; do echo; grep -rhE "^sentinel (monitor|config-epoch) " "$at"; done; true';

/**
 * Reads the Sentinels' saved state from their volumes with a temporary container, because their own containers may no
 * longer exist. Returns an empty list if the volumes cannot be read.
 */
export async function readSavedSentinelStates(
  cli: RunSubprocess,
  services: readonly ComposeService[],
  volumes: ReadonlyMap<string, string>,
  signal?: AbortSignal,
): Promise<readonly SavedSentinelState[]> {
  const mounts = services
    .flatMap((service) => service.volumes)
    .map(({ name }) => volumes.get(name))
    .filter((volume) => volume !== undefined)
    .map((volume) => `${volume}:/sentinels/${volume}:ro`);
  const image = services.find(({ image }) => image !== null)?.image ?? null;
  if (mounts.length === 0 || image === null) return [];

  const runArgs = ['run', '--rm', '--pull', 'never', '--network', 'none', '--entrypoint', 'sh'];
  const volumeArgs = [...new Set(mounts)].flatMap((mount) => ['--volume', mount]);
  const args = [...runArgs, ...volumeArgs, image, '-c', printSavedStatesScript];
  const { exitCode, stdout } = await cli(args, { timeoutMs: 20_000, signal });
  if (exitCode !== 0) return [];

  return stdout
    .split(/\n\s*\n/)
    .map((text) => parseSavedSentinelState(text))
    .filter((state) => state != null);
}

/** Returns each node's master address, or null for a master. Nodes that do not answer within the timeout are omitted. */
async function readRedisMasters(
  access: readonly MemberAccess[],
  { timeoutMs, signal }: Pick<ColdStartContext, 'timeoutMs' | 'signal'>,
): Promise<readonly (string | null)[]> {
  const { openRedisNodes, readReplicationStatus } = await import('./actions/nodes.ts');
  const nodes = openRedisNodes(access);
  try {
    const answers = nodes.redis.map((node) => {
      const query = async () => {
        signal?.throwIfAborted();
        return readReplicationStatus(node);
      };
      return pollUntil(query, { intervalMs: 200, timeoutMs, what: `${node.member.name} responds` }).catch(
        ignoreError('reach a node', null),
      );
    });

    const statuses = await Promise.all(answers);
    return statuses
      .filter((status) => status !== null)
      .map(({ role, masterAddress }) =>
        role === 'master' ? null : (masterAddress ?? '').replace(/:\d+$/, '').toLowerCase(),
      );
  } finally {
    nodes.close();
  }
}
