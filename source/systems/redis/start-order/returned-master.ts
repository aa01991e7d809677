/** Keeps the writes of a node that has returned as a master, which its first sync as a replica would erase. */

import { StackError, toProblem } from '../../../base/errors.ts';
import { arrayOrEmpty } from '../../../base/fields.ts';
import { shell } from '../../../base/quoting.ts';
import { requireCapability } from '../../../platform/platform.ts';
import type { TaskContext } from '../../contract/actions/start-order.ts';
import { type RedisNodeHandle, readReplicationStatus } from '../actions/nodes.ts';
import { parseInfoReply } from '../probes/client.ts';
import { readOwnSuccesses } from '../probes/own-commands.ts';
import { saveConflict } from './conflicts.ts';
import { fence } from './hand-over.ts';
import type { NodeFacts } from './read.ts';

type ReturnedMaster = {
  readonly node: RedisNodeHandle;
  readonly facts: NodeFacts;
  readonly leader: string;
  readonly isChosen: boolean;
};

/** Stops the node's writes, and resolves if it may copy the leader. Otherwise stops the node. @throws StackError */
export async function releaseReturnedMaster(context: TaskContext, request: ReturnedMaster): Promise<void> {
  const { node, facts, leader, isChosen } = request;
  const { name, container } = node.member;
  // A Sentinel may have demoted the node since the poll. Its statistics would then include its master's writes.
  if ((await readReplicationStatus(node)).role !== 'master') return;
  await fence(node);
  if (!(await hasClientWrites(request).catch(() => true))) return;

  const problem = `${name} returned as a master, and may have accepted writes that ${leader} lacks`;
  if (isChosen || context.isAccepted?.({ harm: 'data-loss', text: problem })) return context.saveData([container]);

  // The Sentinels would make a running node copy their master.
  const outcome = await node.session
    .send(['save'])
    .then(() => requireCapability(context.dependencies.platform, 'control').stop(container))
    .then(() => `${name} was stopped again, and keeps its data`)
    .catch((error: unknown) => `${name} is read-only now; save its data and stop it (${toProblem(error).message})`);
  const warning = await saveConflict({ project: facts.project, name: container }, leader).then(
    () => 'until then, do not run docker compose up, which may overwrite either',
    (error: unknown) =>
      `start it in no other way, because this conflict cannot be stored (${toProblem(error).message})`,
  );
  const fix = `repeat up with ${shell`--leader ${leader}`} or ${shell`--leader ${name}`}, which saves the other's data as a snapshot`;
  throw new StackError('precondition.conflicting-writes', `${problem}; ${outcome}; ${fix}; ${warning}`);
}

/** The statistics omit the replay of an append-only file, and have `failed_calls` from 6.2 on (redis.io, INFO). */
async function hasClientWrites({ node, facts }: ReturnedMaster): Promise<boolean> {
  const text = String((await node.session.send(['info', 'all']))[0]);
  const info = parseInfoReply(text);
  // A write command may have changed nothing, as the BRPOP of an idle worker. FLUSHALL resets the count of changes.
  const isCounted = info.get('rdb_saves') === '0' && !info.has('cmdstat_flushall');
  if (isCounted && info.get('rdb_changes_since_last_save') === '0') return false;
  const isLogIdle = info.get('aof_rewrites') === '0' && info.get('aof_buffer_length') === '0';
  if (isLogIdle && Number(info.get('aof_current_size')) === facts.files.bytes) return false;
  if (facts.files.kind === 'empty' && !/^db\d+:/m.test(text)) return false;

  const own = readOwnSuccesses(node.member.container);
  const names = [...text.matchAll(/^cmdstat_([^:]+):calls=(\d+)(?:.*failed_calls=(\d+))?/gm)]
    .filter(([, name = '', calls, failures = 0]) => Number(calls) - Number(failures) > (own.get(name) ?? 0))
    .map(([, name = '']) => name);
  const [descriptions] = await node.session.send(['command', 'info', ...names]);
  // A renamed command has no description. The flags are the third item (redis.io, COMMAND).
  return arrayOrEmpty(descriptions).some((entry) => !Array.isArray(entry) || arrayOrEmpty(entry[2]).includes('write'));
}
