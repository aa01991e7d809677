import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { numberOrZero } from '../../../base/fields.ts';
import { formatList } from '../../../base/format.ts';
import { mostFrequent } from '../../../base/members.ts';
import { pollUntilTrue } from '../../../base/wait.ts';
import type { ActionDependencies } from '../../contract/actions/types.ts';
import {
  findNodeByAddress,
  openRedisNodes,
  readReplicationStatus,
  readSentinelMasterAddress,
} from '../actions/nodes.ts';
import { findRedisMasters } from '../actions/switchover-cleanup.ts';
import { readSoleMasterName } from './failover.ts';
import { redisReplyToObject } from './probe.ts';

/** After a reset, a Sentinel queries the master at once and rediscovers its peers from their hello messages every 2 s. */
const rediscoveryTimeoutMs = 20_000;

/**
 * Runs SENTINEL RESET on each responding Sentinel in turn, and waits until it has rediscovered the master, the replicas
 * and its peers. Resolves with the names of the Sentinels that were reset.
 * @throws StackError if no Sentinel reports a working master, or if aborted
 */
export async function resetSentinels(
  dependencies: Pick<ActionDependencies, 'access'>,
  { log, signal }: { readonly log: (text: string) => void; readonly signal: AbortSignal },
): Promise<readonly string[]> {
  const nodes = openRedisNodes(await dependencies.access());
  try {
    const responses = await Promise.all(
      nodes.sentinels.map(async (node) => {
        const name = await readSoleMasterName(node.session).catch(ignoreError("read a Sentinel's master name", null));
        if (name === null) return null;
        return { node, name, address: await readSentinelMasterAddress(node, name) };
      }),
    );
    const sentinels = responses.filter((response) => response !== null);
    const masters = await findRedisMasters(nodes.redis);
    const master = mostFrequent(sentinels.map(({ address }) => findNodeByAddress(masters, address)))?.value;
    if (master === undefined) {
      const why = 'none of them reports a working master';
      throw new StackError('precondition.no-leader', `cannot reset the Sentinels: ${why}`);
    }

    const names = sentinels.map(({ node }) => node.member.name);
    const masterStatus = await readReplicationStatus(master);
    const replicaCount = masterStatus.replicas.length;
    for (const [index, { node, name }] of sentinels.entries()) {
      if (signal.aborted)
        throw new StackError('precondition.interrupted', `interrupted: ${formatList(names.slice(index))} not reset`);

      await node.session.send(['sentinel', 'reset', name]);

      const hasRediscovered = async (): Promise<boolean> => {
        const [reply] = await node.session.send(['sentinel', 'master', name]);
        const fields = redisReplyToObject(reply);
        const others = numberOrZero(fields['num-other-sentinels']);
        const replicas = numberOrZero(fields['num-slaves']);
        if (others < sentinels.length - 1 || replicas < replicaCount) return false;

        const address = await readSentinelMasterAddress(node, name);
        return findNodeByAddress(nodes.redis, address) === master;
      };

      const what = `${node.member.name} has rediscovered ${master.member.name}`;
      await pollUntilTrue(hasRediscovered, { intervalMs: 200, timeoutMs: rediscoveryTimeoutMs, what });
      log(`${node.member.name} was reset and has rediscovered ${master.member.name}`);
    }
    return names;
  } finally {
    nodes.close();
  }
}
