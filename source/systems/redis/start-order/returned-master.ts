/** Keeps the writes of a node that has returned as a master, which its first sync as a replica would erase. */

import { StackError } from '../../../base/errors.ts';
import { formatList, sanitizeLine } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import { requireCapability } from '../../../platform/platform.ts';
import type { StartContext } from '../../contract/actions/start-order.ts';
import { type RedisNodeHandle, readReplicationStatus } from '../actions/nodes.ts';
import { saveConflict } from './conflicts.ts';
import { fence, saveData } from './fence.ts';
import { type Baseline, listForeignWrites } from './foreign-writes.ts';

type ReturnedMaster = {
  readonly node: RedisNodeHandle;
  readonly project: string | null;
  /** The name of the node that it is about to copy. */
  readonly leader: string;
  /** The node's state before its start. A comparison with it shows the writes since then. */
  readonly baseline: Baseline;
  /** The user has chosen the leader's data. */
  readonly isChosen: boolean;
};

/**
 * Stops the node's writes, and resolves only if it may copy the leader. If a copy could erase a write without the
 * user's consent, this stops the node instead. @throws StackError `precondition` in that case
 */
export async function releaseReturnedMaster(context: StartContext, request: ReturnedMaster): Promise<void> {
  const { node, leader, isChosen } = request;
  const { name } = node.member;
  // A Sentinel may have demoted the node since the poll. Its statistics would then include its master's writes.
  if ((await readReplicationStatus(node)).role !== 'master') return;
  // This makes it a replica of nothing, so that it rejects writes, but keeps its data.
  await fence(node);
  const problem = await describeWrites(context, request);
  if (problem === null) return;
  if (isChosen || context.isAccepted?.({ harm: 'data-loss', text: problem })) {
    context.log(`warning: ${problem}; it now copies ${leader}, as you chose`);
    return;
  }

  const warning = await recordConflict(request);
  const outcome = await stopWithData(context, node);
  const fix = `back up both volumes, and run paws-top up with ${shell`--leader ${leader}`} to discard those writes, or with ${shell`--leader ${name}`} to keep only its data`;
  throw new StackError('precondition.conflicting-writes', `${problem}; ${outcome}; ${fix}; ${warning}`);
}

/** Returns what the user must avoid until they have chosen, as a clause. */
async function recordConflict({ node, project, leader }: ReturnedMaster): Promise<string> {
  const { name, container } = node.member;
  const warning = `until then, do not run docker compose up, which may overwrite the data of ${leader} or ${name}`;
  try {
    await saveConflict({ project, name: container }, leader);
    return warning;
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    return `${warning}; do not remove the container of ${name} either, because only its log shows the conflict (${error.message})`;
  }
}

/** Returns null if no client has written. */
async function describeWrites({ dependencies }: StartContext, request: ReturnedMaster): Promise<string | null> {
  const { node, leader, baseline } = request;
  const { name } = node.member;
  try {
    const commands = await listForeignWrites(dependencies.platform, node, baseline);
    if (commands.length === 0) return null;
    return sanitizeLine(
      `${name} returned as a master, and accepted writes that ${leader} may lack (${formatList(commands)})`,
    );
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    return `${name} returned as a master, and may have accepted writes that ${leader} lacks (${error.message})`;
  }
}

/** Stops the node, because the Sentinels would make it copy their master. Returns what has become of it, as a clause. */
async function stopWithData({ dependencies }: StartContext, node: RedisNodeHandle): Promise<string> {
  const { name, container } = node.member;
  try {
    await saveData(node);
    await requireCapability(dependencies.platform, 'control').stop(container);
    return `${name} was stopped again, and keeps its data`;
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    return `${name} is read-only now, but cannot be stopped with its data (${error.message}); save its data and stop it before a Sentinel makes it sync`;
  }
}
